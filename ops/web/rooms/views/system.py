"""The recent latency and the last failovers, as the system page shows them."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping
from itertools import accumulate
from typing import Final, NamedTuple

from ops.text.translations import Translations
from projections.rooms.history.store import RequestHistory

PERCENTILES: Final = {"median": 50, "p95": 95, "p99": 99, "slowest": 100}
FAILOVERS_SHOWN: Final = 10


class FailoverRow(NamedTuple):
    """A failover, with its formatted durations. `seq` is the event that records it."""

    seq: int
    ts_us: int
    primary: str
    total: str
    detect: str
    promote: str


def latency_cells(latencies_us: Mapping[int, int], translate: Translations) -> dict[str, str]:
    """Format the number of requests and their nearest-rank percentiles, given the number of requests by latency."""
    if not latencies_us:
        return {}
    ascending_us = sorted(latencies_us)
    ranks = list(accumulate(latencies_us[latency_us] for latency_us in ascending_us))
    requests = ranks[-1]
    cells = {"requests": translate.format_number(requests)}
    for name, percent in PERCENTILES.items():
        latency_us = ascending_us[bisect_left(ranks, requests * percent / 100)]
        cells[name] = _format_milliseconds(latency_us / 1_000, translate)
    return cells


def last_failovers(history: RequestHistory, translate: Translations) -> list[FailoverRow]:
    """Return the last failovers in the log, newest first. Switchovers and restarts are not failovers."""
    rows: list[FailoverRow] = []
    for seq, _ in reversed(history.epochs):
        event = history.event_summary(seq)
        fields = {} if event is None else dict(event.body)
        if fields.get("cause") != "failover":
            continue
        detect_ms, promote_ms = fields["silence_ms"], fields["promote_ms"]
        row = FailoverRow(
            seq=seq,
            ts_us=history.ts_us(seq),
            primary=fields["primary"],
            total=_format_milliseconds(detect_ms + promote_ms, translate),
            detect=_format_milliseconds(detect_ms, translate),
            promote=_format_milliseconds(promote_ms, translate),
        )
        rows.append(row)
        if len(rows) == FAILOVERS_SHOWN:
            break
    return rows


def _format_milliseconds(milliseconds: float, translate: Translations) -> str:
    number = round(milliseconds) if milliseconds % 1 == 0 else milliseconds
    return f"{translate.format_number(number)}\N{NO-BREAK SPACE}ms"
