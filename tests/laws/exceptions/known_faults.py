"""Behavior that is wrong, but excused so that a history can go on. `saved/unfixed` has a history for each."""

from itertools import combinations

from tests.laws.exceptions.table import known_fault


@known_fault("mail", "a lecturer gets a mail when their parallel groups swap rooms")
def _(case):
    are_parallel = case.has_parallel_rows or any(one.time == other.time for one, other in combinations(case.before, 2))
    return case.text.startswith("needless") and case.kind.startswith(("swap", "undo_correction")) and are_parallel
