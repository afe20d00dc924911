"""Behavior that is wrong, but excused so that a history can go on. `saved/unfixed` has a history for each."""

from __future__ import annotations

from itertools import combinations

from tests.laws.course_list import times_of_row
from tests.laws.exceptions.table import known_fault


@known_fault("mail", "a lecturer gets a mail when their parallel groups swap rooms")
def _(case):
    are_parallel = case.has_parallel_rows or any(one.time == other.time for one, other in combinations(case.before, 2))
    return case.text.startswith("needless") and case.kind.startswith(("swap", "undo_correction")) and are_parallel


@known_fault("into", "a row whose meetings are over or cancelled is reported with the room of other meetings")
def _(case):
    line = case.listed.lines[case.subject["line"] - 2]
    # A result names only the first of a row's dated lines.
    rows = [row for row in case.rows if times_of_row(line) <= times_of_row(row)]
    cancelled = {each.time for each in case.story.cancelled if each.section == case.section}
    return any(case.change.wanted_times([row]) <= cancelled for row in rows)


@known_fault("into", "--into may swap the results of a section's lines that have equal times and were imported apart")
def _(case):
    times = times_of_row(case.listed.lines[case.subject["line"] - 2])
    return "--apart" in case.options and sum(times_of_row(row) == times for row in case.rows) > 1
