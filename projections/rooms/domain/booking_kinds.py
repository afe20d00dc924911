"""Tell a booking of exams from one of a class, and find the list that it belongs to."""

from typing import Final

from projections.rooms.domain.limits import EXAM_WEEKS_MAX, TEST_WEEKS_MAX
from projections.rooms.domain.meeting_times import is_weekly
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements

UNNAMED_EXAMS: Final = "\nunnamed exams"
"""The list of the exams that releases up to 0.11.0 imported without a name. No user can give a list this name.

Those releases told such a list from the unnamed list of classes, whose short rows have `Origin.is_beside_classes`.
"""


def is_short_event(requirements: Requirements) -> bool:
    """Return whether a request is for an exam or another short event, rather than for a section's classes."""
    return 0 < requirements.weeks.bit_count() <= EXAM_WEEKS_MAX


def may_be_tests(times: Requirements) -> bool:
    """Return whether these are a few separate dates, as a course's tests are, and not a series of consecutive weeks."""
    is_series = is_weekly(times.times) and bool(times.weeks & (times.weeks >> 1))
    return 0 < times.weeks.bit_count() <= TEST_WEEKS_MAX and not is_series


def is_exam_booking(origin: Origin, first_requirements: Requirements) -> bool:
    """Return whether an imported booking is from a list without classes, given the requirements of its first request.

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


def list_name_of(origin: Origin, first_requirements: Requirements) -> str:
    return origin.list_name or (UNNAMED_EXAMS if is_exam_booking(origin, first_requirements) else "")
