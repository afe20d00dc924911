"""Merge a list's new enrollment with those that were raised above it by hand."""

from collections.abc import Collection
from datetime import date, timedelta
from enum import Enum, auto
from typing import NamedTuple

from projections.rooms.domain.enrollments import with_enrollment
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import parse_date


class EnrollmentMerge(Enum):
    """Which of a booking's coming meetings get the list's new enrollment."""

    ALL = auto()
    """No meeting has a number that neither the previous list nor this one states."""
    SOME = auto()
    """The others were raised above the list's number, and stay."""
    NONE = auto()
    """All were raised above it. The origin keeps its number, so that the list can still be made to win."""
    CONFLICT = auto()


def merge_enrollments(enrollments: Collection[int], base: int, listed: int) -> EnrollmentMerge:
    """Compare the coming meetings' enrollments with the numbers of the previous list and the new one."""
    edited = set(enrollments) - {base, listed}
    if not edited:
        return EnrollmentMerge.ALL
    if min(edited) < max(base, listed):
        return EnrollmentMerge.CONFLICT
    return EnrollmentMerge.NONE if edited == set(enrollments) else EnrollmentMerge.SOME


class ListedEnrollment(NamedTuple):
    """The numbers of the previous list and the new one."""

    base: int
    listed: int

    def apply_to(self, requirements: Requirements, first_day: date | None) -> Requirements:
        """Set the new number from `first_day` on, except on the days that were raised above it."""
        merged = requirements
        first = first_day
        for end, seats in (*requirements.earlier_seats, ("", requirements.seats)):
            last = parse_date(end) - timedelta(days=1) if end else None
            if first is not None and last is not None and last < first:
                continue
            if seats <= max(self.base, self.listed):
                merged = with_enrollment(merged, self.listed, first, last)
            if end:
                first = parse_date(end)
        return merged
