"""The recovery time runs from the kill to the first result of the other server."""

from dataclasses import replace

import pytest

from ops.lab.report import aggregation, tables
from ops.lab.report.load_driver import first_result_after_failover
from ops.lab.report.run_record import AcceptanceResult
from ops.lab.report.translations import load_report_translations
from projections.rooms.history.latency import FinalReply
from tests.unit.ops.lab.report.sample_run import RUN, STRIKE

KILLED_EPOCH, KILLED_US = 3, 1_000


@pytest.mark.parametrize(
    ("history", "expected_us"),
    [
        pytest.param([(3, 0, 10), (4, 990, 1_500), (4, 1_500, 1_510)], 1_500, id="failover"),
        pytest.param([(5, 0, 10), (5, 990, 1_001), (6, 995, 1_500), (6, 1_001, 1_510)], 1_500, id="backup readmitted"),
        pytest.param([(4, 990, 1_001), (None, 1_001, 9_000)], None, id="no takeover"),
        pytest.param([(3, 0, 10), (3, 1_001, 1_010)], None, id="the primary survived"),
        pytest.param([(4, 0, 10), (4, 1_001, 1_010)], None, id="takeover before the kill"),
    ],
)
def test_recovery_time_ends_at_the_first_result_from_the_new_primary(history, expected_us):
    results = [
        FinalReply(1, "Physics", "t", None, 7, 2, "async", "ACCEPTED", None, epoch, 1, began_us, ended_us - began_us)
        for epoch, began_us, ended_us in history
    ]
    assert first_result_after_failover(results, KILLED_EPOCH, KILLED_US) == expected_us


def test_a_stored_negative_time_is_not_reported_as_a_pass():
    run = replace(RUN, strike=replace(STRIKE, first_reply_us=STRIKE.killed_us - 10_429_000))
    case = aggregation._acceptance_case_data(AcceptanceResult("CP8", True, "observed_CP8", {"ms": -10_429}), run)
    assert (run.strike.first_reply_ms, case["is_met"], case["told"]["ms"]) == (None, None, None)


def test_recovery_time_is_reported_with_the_failover_that_followed_the_kill():
    phases = {"primary": "b", "detect_ms": 500, "promote_ms": 5, "first_event_ms": 1}
    recoveries = [{"epoch": epoch, **phases} for epoch in (2, 4, 6)]
    table = tables.build_failover_table(
        {"strike": {"epoch": 3, "first_reply_ms": 520}, "recoveries": recoveries}, load_report_translations("en")
    )
    assert [row[-1] for row in table.rows] == ["–", "520", "–"]
