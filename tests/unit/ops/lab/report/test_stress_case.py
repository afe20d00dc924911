"""The stress test (acceptance case CP9) passes with documented losses, but not with others or an unstable cluster."""

from dataclasses import asdict

import pytest

from ops.lab.report import tables
from ops.lab.report.acceptance_runner import check_stress_test
from ops.lab.report.translations import load_report_translations
from tests.unit.ops.lab.report.sample_run import ASYNC, STEPS, final_reply


def stress_case(statuses: list[str], *, alive: bool = True):
    """Judge a run of two steps of 400 requests. The first is fully answered; the second has these outcomes."""
    results = [final_reply(1, "stress-10-0", ASYNC)] * 400 + [
        final_reply(2, "stress-50-0", ASYNC, status) for status in statuses
    ]
    return check_stress_test(STEPS, results, alive=alive)


@pytest.mark.parametrize(
    ("statuses", "alive", "is_met"),
    [
        (["ACCEPTED"] * 400, True, True),
        (["ACCEPTED"] * 399 + ["UNKNOWN"], True, True),
        (["ACCEPTED"] * 399, True, False),
        (["UNKNOWN"] * 400, True, False),
        ([], True, False),
        (["ACCEPTED"] * 400, False, False),
    ],
    ids=["no loss", "documented loss", "undocumented loss", "no answers", "no records", "process died"],
)
def test_cp9_is_met_only_without_undocumented_losses_or_dead_processes(
    statuses: list[str], alive: bool, is_met: bool
) -> None:
    assert stress_case(statuses, alive=alive).is_met is is_met


@pytest.mark.parametrize(
    ("language", "expected"),
    [
        ("en", "797 of 800 answered, 2 recorded as refused or unanswered, 1 unaccounted for"),
        ("es", "797 de 800 respondidas, 2 registradas como rechazadas o sin respuesta, 1 sin registrar"),
    ],
)
def test_report_states_the_number_of_lost_requests(language: str, expected: str) -> None:
    case = stress_case(["DENIED"] * 397 + ["UNKNOWN", "UNAVAILABLE"])
    assert expected in str(tables.build_acceptance_table({"cases": [asdict(case)]}, load_report_translations(language)))
