"""Aggregate resource samples into time series: one per server with its workers, the witness, and all faculties."""

from collections.abc import Mapping, Sequence
from itertools import pairwise
from statistics import median
from typing import Any, Final

BINS: Final = 60
"""The maximum number of points per series."""

SAMPLES_A_BIN: Final = 2
"""The minimum bin width in sampling intervals, so that an empty bin means that the process was not running."""

FACULTIES: Final = "faculties"
"""The name of the group of all faculties. Other groups are named after their process."""


def usage_time_series(usage: Sequence[Mapping[str, Any]], values: str) -> dict[str, list[tuple[float, float | None]]]:
    """Return a time series of the `values` samples for each process group.

    Each point is the seconds since the first sample and the sum of the group's per-process means in that bin. The sum
    is None if no process of the group was running.
    """
    sampled = [record for record in usage if record["samples"]]
    if not sampled:
        return {}
    began_us = min(record["began_us"] for record in sampled)
    bin_s = _bin_width_s([_sample_times_s(record, began_us) for record in sampled])
    bins: dict[str, dict[int, dict[str, list[float]]]] = {}
    for record in sampled:
        group = bins.setdefault(_process_group_name(record["process"]), {})
        for at_s, value in zip(_sample_times_s(record, began_us), record[values], strict=True):
            group.setdefault(int(at_s / bin_s), {}).setdefault(record["process"], []).append(value)
    series: dict[str, list[tuple[float, float | None]]] = {}
    for name, group in sorted(bins.items(), key=lambda item: (item[0] == FACULTIES, item[0])):
        series[name] = []
        for number in range(min(group), max(group) + 1):
            middle_s = round((number + 0.5) * bin_s, 2)
            total = _sum_of_means(group[number]) if number in group else None
            series[name].append((middle_s, total))
    return series


def _bin_width_s(sampled_at_s: Sequence[Sequence[float]]) -> float:
    intervals_s = [later - earlier for at_s in sampled_at_s for earlier, later in pairwise(at_s)]
    least_s = SAMPLES_A_BIN * median(intervals_s) if intervals_s else 0.0
    return max(max(at_s[-1] for at_s in sampled_at_s) / BINS, least_s) or 1.0


def _sum_of_means(parts: Mapping[str, Sequence[float]]) -> float:
    return round(sum(sum(values) / len(values) for values in parts.values()), 1)


def _sample_times_s(record: Mapping[str, Any], began_us: int) -> list[float]:
    return [(record["began_us"] - began_us) / 1e6 + at_ms / 1_000 for at_ms in record["at_ms"]]


def _process_group_name(process: str) -> str:
    name = process.removesuffix(" workers")
    return FACULTIES if name.startswith("faculty-") else name
