"""Decide which sections of a list of classes count as exams, because a row meets in at most three weeks."""

from __future__ import annotations

from tests.laws.course_list import changed_aspects, times_of_row
from tests.laws.edits import Fact
from tests.laws.timetable import TIME, week_of

EXAM_WEEKS_MAX = 3


def is_short(row):
    return len({week_of(day) for day, _, _ in times_of_row(row)}) <= EXAM_WEEKS_MAX


def find_short_courses(story, listed):
    """Return the sections with a short row that states neither a rescheduled meeting nor a class's last meetings."""
    is_in_last_weeks = has_last_weeks(story, listed)
    found = set()
    for section, rows in listed.sections.items():
        if _repeats_class(story, section, rows) or (is_in_last_weeks and _continues_class(story, section, rows)):
            continue
        regular_rows = [row for row in rows if not _states_rescheduled_meeting(story, section, row)]
        if any(map(is_short, regular_rows or rows)):
            found.add(section)
    return found


def has_only_short_rows(listed):
    return all(is_short(row) for rows in listed.sections.values() for row in rows)


def has_last_weeks(story, listed):
    """Return whether a list without weekly rows is one of classes, because half of its rows repeat weekly classes."""
    repeat_count = other_count = 0
    for section, rows in listed.sections.items():
        if _repeats_class(story, section, rows):
            repeat_count += 1
        else:  # each weekday may count as a row
            other_count += sum(len(row["Hours"].split()) - 1 for row in rows)
    return has_only_short_rows(listed) and repeat_count >= other_count


def _continues_class(story, section, rows):
    """Return whether a weekly class's only row has exactly the dates of its remaining weeks, at any hours."""
    former_rows = story.rows.get(section, [])
    if section in story.short_courses or story.pending[section] or not len(rows) == len(former_rows) == 1:
        return False
    [row] = rows
    [former] = former_rows
    remaining_days = {day for day, _, _ in times_of_row(former) if day >= story.today}
    is_same_booking = all(row.get(column) == former.get(column) for column in ("Faculty", "Course", "Labs"))
    return is_same_booking and row.get("Dates") and {day for day, _, _ in times_of_row(row)} == remaining_days


def _repeats_class(story, section, rows):
    return _continues_class(story, section, rows) and not changed_aspects(story.rows[section], rows, story.today)


def _states_rescheduled_meeting(story, section, row):
    facts = [Fact(section, week_of(time[0]), TIME, time) for time in times_of_row(row)]
    return all(story.edits.added.get(fact) == "reschedule" for fact in facts)
