"""`python -m tests.prove.laws`: the application's laws, on histories with new seeds.

The laws describe so much that some new histories break them, each for another rare cause. So each kind of history has
a budget of failures for each group of laws. Every rate and every failing history is printed, even within the budgets.
"""

import os
import re
from collections import Counter, defaultdict
from dataclasses import replace
from typing import Final

from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.prove.budgets import FULL_SEED_COUNT, budget_for_rate, scale_budget
from tests.prove.command import command, start
from tests.prove.new_seeds import run_seeds

STRICT, HARMFUL, OTHER = "strict", "harmful", "other"
CRASH, ROOM_TWICE = "crash", "room_twice"
LAWS_OF_GROUP: Final = {
    STRICT: (CRASH, ROOM_TWICE, "pages", "seats", "preview", "undo", "export", "exchange"),
    HARMFUL: ("past", "cancelled", "twice", "complete", "edits", "lost", "other_list"),
}
"""Every other law is in the group `OTHER`."""

BUDGETS: Final = {
    "test_random_history": {STRICT: 0, HARMFUL: 12, OTHER: 22},
    "test_random_history_of_exams": {STRICT: 0, HARMFUL: 5, OTHER: 6},
    "test_random_history_in_each_spelling": {STRICT: 0, HARMFUL: 0, OTHER: 12},
    "test_random_history_after_talks": {STRICT: 0, HARMFUL: 12, OTHER: 22},
    "test_random_history_with_exchanged_days": {STRICT: 0, HARMFUL: 12, OTHER: 22},
    "test_random_history_of_two_lists": {STRICT: 0, HARMFUL: 12, OTHER: 12},
    "test_random_history_obeys_the_model": {STRICT: 0, HARMFUL: 0, OTHER: 0},
}
"""The failures allowed in 500 seeds. Lower a budget when its rate falls, and never raise it."""


def check_laws(count: int, seed: int) -> RunSeriesSummary:
    workers = f"--numprocesses={min(count, os.cpu_count() or 1)}"
    return apply_budgets(run_seeds("prove.laws", "tests/laws", count, seed, options=[workers]), count)


def apply_budgets(summary: RunSeriesSummary, seed_count: int) -> RunSeriesSummary:
    """Move the failures that are within their budgets to the summary's details, and add the rates.

    A failure that has no budget, such as an error in collecting the tests, always fails the run.
    """
    failures_by_budget = defaultdict(list)
    for failure in summary.failures:
        failures_by_budget[_test_of(failure), _group_of(_law_of(failure))].append(failure)

    rates, tolerated = [], []
    for test, budgets in BUDGETS.items():
        for group, budget in budgets.items():
            failures = failures_by_budget[test, group]
            allowed = scale_budget(budget, seed_count)
            rates.append(f"{test}, {group} laws: {_describe_rate(failures, allowed, seed_count)}")
            if len(failures) <= allowed:
                tolerated += failures

    details = {
        "rates": "".join(f"\n    {line}" for line in rates),
        "rare_failures": "".join(f"\n\n{failure.what}\n  replay: {failure.replay}" for failure in tolerated),
    }
    remaining = tuple(failure for failure in summary.failures if failure not in tolerated)
    return replace(summary, failures=remaining, details={**summary.details, **details})


def _describe_rate(failures: list[CheckFailure], allowed: int, seed_count: int) -> str:
    rate = len(failures) / seed_count
    verdict = "within" if len(failures) <= allowed else "OVER"
    parts = [f"{len(failures)} in {seed_count} seeds ({rate:.1%}), {verdict} the budget of {allowed}"]
    for law, count in Counter(map(_law_of, failures)).most_common():
        parts.append(f"{law} {count} ({count / seed_count:.1%})")
    # A shorter run measures the rate too roughly to set a budget.
    if failures and seed_count >= FULL_SEED_COUNT:
        parts.append(f"this rate needs {budget_for_rate(min(rate, 1), FULL_SEED_COUNT)} in {FULL_SEED_COUNT} seeds")
    return "; ".join(parts)


def _test_of(failure: CheckFailure) -> str:
    match = re.match(r"FAILED \S+::(\w+)\[", failure.what)
    return match[1] if match else ""


def _law_of(failure: CheckFailure) -> str:
    match = re.match(r"FAILED \S+ - Failed: the law '(\w+)' is violated: (.*)", failure.what)
    if not match:
        return CRASH
    law, violation = match.groups()
    return ROOM_TWICE if law == "twice" and _shares_room(violation) else law


def _shares_room(violation: str) -> bool:
    """The law `twice` covers both a section with two rooms and, which is worse, a room with two bookings."""
    match = re.fullmatch(r".* in (.+) collides with .* in (.+)", violation)
    if not match or "no room" in match.groups():
        return False
    return not set(match[1].split()).isdisjoint(match[2].split())


def _group_of(law: str) -> str:
    return next((group for group, laws in LAWS_OF_GROUP.items() if law in laws), OTHER)


if __name__ == "__main__":
    start(command("prove.laws", check_laws, count=100, what="Mix every use case at random, with new seeds."))
