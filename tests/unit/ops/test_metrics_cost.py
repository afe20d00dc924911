"""The benchmark of the cost of metrics: which methods it disables, and how it compares time slices."""

from pathlib import Path

import pytest

from nodes.rooms.latency_file import LatencyFileWriter, read_timings
from nodes.rooms.server.frontend_core import FrontendCore
from tests.bench.metrics_cost import compared, pairs
from tests.bench.metrics_switch import WHAT_IS_MEASURED, Slice, Switch


def test_disabled_methods_are_exactly_the_measuring_methods() -> None:
    for measured_class, methods in WHAT_IS_MEASURED.items():
        measuring_methods = {name for name in vars(measured_class) if name.startswith(("on_", "observe_", "add"))}
        assert set(methods) == measuring_methods, measured_class


def test_metrics_switch_also_disables_previously_bound_methods(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(FrontendCore, "on_answers", FrontendCore.on_answers)  # restored afterwards, like the others
    for measured_class, names in WHAT_IS_MEASURED.items():
        for name in names:
            monkeypatch.setattr(measured_class, name, vars(measured_class)[name])
    switch = Switch()
    switch.install()
    writer = LatencyFileWriter(tmp_path)
    add = writer.add
    for is_on, us in ((True, 1), (False, 2), (True, 3)):
        switch.is_on = is_on
        add([("ack_res", "lbb", "ACCEPTED", 3, 17, "t1", 1_000, us)])
    writer.close()
    recorded = read_timings(tmp_path)
    assert recorded is not None and [timing.us for timing in recorded.timings] == [1, 3]


def test_metrics_cost_is_computed_from_adjacent_time_slices_under_load() -> None:
    idle, busy, free = Slice(False, 10, 0, 1), Slice(True, 2_200_000, 2_000, 250), Slice(False, 2_000_000, 2_000, 245)
    slice_pairs = list(pairs([idle, busy, free, busy, idle]))
    assert slice_pairs == [(busy, free), (busy, free)]
    row = compared(slice_pairs)
    assert (row["pairs"], row["cpu_us"], row["unmeasured_us"]) == (2, 2.2, 2.0)
    assert (row["cpu_cost"], row["rate_cost"]) == ("10.0%", "2.0%")
