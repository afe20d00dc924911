"""Tell the bookings of a list of exams from those of a list of classes.

A booking keeps the list that it came from. The log does not name that list's kind, but an origin shows it: a list of
classes marks its short rows with `is_beside_classes`.
"""

from projections.rooms.domain.limits import TEST_WEEKS_MAX
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.planning.row_dates import is_short_event


def has_consecutive_weeks(times: Requirements) -> bool:
    return bool(times.weeks & (times.weeks >> 1))


def may_be_tests(times: Requirements) -> bool:
    """Return whether these are a few separate dates, as a course's tests are, and not a series of consecutive weeks."""
    is_series = is_weekly(times.times) and has_consecutive_weeks(times)
    return 0 < times.weeks.bit_count() <= TEST_WEEKS_MAX and not is_series


def is_exam_booking(origin: Origin, first_requirements: Requirements) -> bool:
    """Return whether an imported booking belongs to a list of exams, given the requirements of its first request.

    It stays there while it gains a few dates.
    """
    if origin.is_beside_classes:
        return False
    if is_short_event(origin.times):
        return True
    if not may_be_tests(origin.times):
        return False
    first = Origin.from_stored(first_requirements.origin) or Origin.of(first_requirements)
    return is_short_event(first.times) and not first.is_beside_classes
