"""The order of test files, and which of them run together on one worker."""

from collections import Counter
from collections.abc import Iterable
from itertools import groupby

import pytest
from xdist.scheduler import LoadFileScheduling

SHARE_A_CLUSTER = (
    "tests/acceptance/test_corrections_case.py",
    "tests/acceptance/test_direct_client_case.py",
    "tests/acceptance/test_direct_commands_case.py",
    "tests/acceptance/test_lists_case.py",
    "tests/acceptance/test_outage_cases.py",
    "tests/acceptance/test_questions_case.py",
)
"""Files that run on one cluster with the default options. Their tests use their own terms and kill none of its
processes."""

SHARED = "shared cluster"

WAITING = (
    "tests/acceptance/",
    "tests/api/",
    "tests/links/",
    "tests/observability/",
    "tests/process/",
    "tests/security/",
    "tests/test_main_uses.py",
)
COMPUTING = (
    "tests/web/",
    "tests/simulation/",
    "tests/crash/",
    "tests/packaging/",
    "tests/laws/",
    "tests/property/",
    "tests/replay/",
    "tests/unit/ops/",
)
"""Folders with long files, the longest first."""

SHORT_IF_FEW_TESTS = ("tests/api/", "tests/web/")
FEW_TESTS = 3


def group_of(nodeid: str) -> str:
    """Return the name of the group of tests that one worker runs in a row: usually the file."""
    file = nodeid.partition("::")[0]
    return SHARED if file in SHARE_A_CLUSTER else file


class GroupScheduling(LoadFileScheduling):
    """Like `--dist loadfile`, but files that share a cluster go to the same worker."""

    def _split_scope(self, nodeid: str) -> str:
        return group_of(nodeid)


def interleave(items: list[pytest.Item]) -> None:
    """Alternate test files that mostly wait for clusters with CPU-bound ones, so that no core is idle.

    Short files come last, so that the workers finish together. The random order within a file is kept.
    """
    groups = Counter(group_of(item.nodeid) for item in items)
    long = [group for group, size in groups.items() if size > FEW_TESTS or not group.startswith(SHORT_IF_FEW_TESTS)]
    waiting = [SHARED] * (SHARED in groups) + [group for group in long if group.startswith(WAITING)]
    computing = [group for folder in COMPUTING for group in long if group.startswith(folder)]
    positions = dict([*_spread(waiting), *_spread(computing)])
    rank = {group: (positions.get(group, 1.0), index) for index, group in enumerate(groups)}
    items.sort(key=lambda item: rank[group_of(item.nodeid)])


def move_summaries_last(items: list[pytest.Item]) -> None:
    """Run each test marked `summary` after the rest of its group, whose work it would otherwise do all by itself."""
    ordered = []
    for _, group in groupby(items, key=lambda item: group_of(item.nodeid)):
        ordered += sorted(group, key=lambda item: item.get_closest_marker("summary") is not None)
    items[:] = ordered


def _spread(groups: list[str]) -> Iterable[tuple[str, float]]:
    """Give the groups evenly spaced positions from 0 to less than 1."""
    return ((group, index / len(groups)) for index, group in enumerate(groups))
