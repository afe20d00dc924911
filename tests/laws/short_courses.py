"""Decide which sections of a list of classes have rows that the manual takes for exams."""

from tests.laws.course_list import times_of_row
from tests.laws.timetable import week_of

EXAM_WEEKS_MAX = 3


def is_short(row):
    return len({week_of(day) for day, _, _ in times_of_row(row)}) <= EXAM_WEEKS_MAX


def has_only_short_rows(listed):
    return all(is_short(row) for rows in listed.sections.values() for row in rows)


def looks_like_exams(story, listed):
    """Return whether a list has only short rows, and none of them continues a weekly class."""
    for section, rows in listed.sections.items():
        if _continues_class(story, section, rows):
            return False
    return has_only_short_rows(listed)


def find_short_courses(story, listed):
    """Return the sections whose rows continue no booking, and either change their length or all look like exams."""
    found = set()
    for section, rows in listed.sections.items():
        former_rows = story.rows.get(section, [])
        lengths = {is_short(row) for row in (*rows, *former_rows)}
        has_changed_length = former_rows and len(lengths) > 1 and not _continues(rows, former_rows, story.today)
        if has_changed_length or (has_only_short_rows(listed) and not _continues_class(story, section, rows)):
            found.add(section)
    return found


def _continues_class(story, section, rows):
    was_weekly = section not in story.short_courses and not all(map(is_short, story.earlier_rows.get(section, ())))
    return was_weekly and _continues(rows, story.rows[section], story.today)


def _continues(rows, former_rows, today):
    """Return whether rows share half of the meetings of the former ones, or one side is the other's beginning."""
    if {row["Faculty"] for row in rows} != {row["Faculty"] for row in former_rows}:
        return False
    new = {time for row in rows for time in times_of_row(row)}
    old = {time for row in former_rows for time in times_of_row(row)}
    shared = new & old
    # An omitted past meeting does not count.
    new, old = (sorted(time for time in side if time[0] >= today or time in shared) for side in (new, old))
    if len(shared) < 2:  # one date may be an exam
        return bool(shared) and new == old
    return 2 * len(shared) >= len({*new, *old}) or all(one == other for one, other in zip(new, old, strict=False))
