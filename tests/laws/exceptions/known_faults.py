"""Behavior that is wrong, but excused so that a history can go on. `saved/unfixed` has a history for each."""

from __future__ import annotations

from itertools import combinations

from projections.rooms.domain.meeting_times import hour_texts
from tests.laws.course_list import WEEKDAYS, times_of_row
from tests.laws.exceptions.table import known_fault


@known_fault("effect", "naming only a class's future instructor again does not bring the handover forward")
def _(case):
    if case.kind != "hand_over" or case.change.differences:
        return False
    own = [each for each in case.change.before if each.section == case.step["meeting"][0]]
    return any(case.booking_before(each).requirements.accounts == (case.step["person"],) for each in own)


@known_fault("effect", "editing a list of accounts gives a former substitute no meetings that have no instructor")
def _(case):
    if case.kind != "hand_over" or case.step["scope"]:
        return False
    own = [each for each in case.change.before if each.section == case.step["meeting"][0]]
    return any(
        not each.people and case.step["person"] in case.booking_before(each).requirements.accounts for each in own
    )


@known_fault("cancelled", "a weekday that returns to a class has no cancellations")
def _(case):
    if (case.section, *case.subject.time) in case.story.moved:
        return False
    pattern = hour_texts(case.booking_before(case.subject).requirements.hours)
    return case.listed and not any(text.startswith(WEEKDAYS[case.subject.day.weekday()].upper()) for text in pattern)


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
