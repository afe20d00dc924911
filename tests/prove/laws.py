"""`python -m tests.prove.laws`: the application's laws, on histories with new seeds.

Four laws describe so much that some new histories break them, each for another rare cause. Such failures are reported,
and fail the run only if they are frequent. The other laws allow no failure, and neither does a crash.
"""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import replace
from typing import Final

from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.prove.command import command, start
from tests.prove.new_seeds import run_seeds

TOLERANT_LAWS: Final = ("named", "effect", "mail", "edits")
FAILURE_PERCENT_MAX: Final = 3


def check_laws(count: int, seed: int) -> RunSeriesSummary:
    return tolerate_rare_failures(run_seeds("prove.laws", "tests/laws", count, seed), count)


def tolerate_rare_failures(summary: RunSeriesSummary, seed_count: int) -> RunSeriesSummary:
    """Move the failures of `TOLERANT_LAWS` to the summary's details, unless there are too many.

    The rate is per seed, so that a seed's simpler histories, such as that of exams, do not dilute it.
    """
    tolerable = [failure for failure in summary.failures if _law_of(failure) in TOLERANT_LAWS]
    percent = 100 * len(tolerable) / seed_count
    report = [f"{len(tolerable)} in {seed_count} seeds ({percent:.1f} %; the limit is {FAILURE_PERCENT_MAX} %)"]
    failures = summary.failures
    if len(tolerable) <= 1 or percent <= FAILURE_PERCENT_MAX:
        failures = tuple(failure for failure in failures if failure not in tolerable)
        report += [f"{failure.what}\n  replay: {failure.replay}" for failure in tolerable]
    details = {"failures_by_law": dict(Counter(map(_law_of, summary.failures))), "rare_failures": "\n\n".join(report)}
    return replace(summary, failures=failures, details={**summary.details, **details})


def _law_of(failure: CheckFailure) -> str:
    match = re.match(r"FAILED \S+ - Failed: the law '(\w+)' is violated", failure.what)
    return match[1] if match else "crash"


if __name__ == "__main__":
    start(command("prove.laws", check_laws, count=100, what="Mix every use case at random, with new seeds."))
