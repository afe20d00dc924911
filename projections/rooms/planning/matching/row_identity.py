"""Decide whether a row with another name, or with much fewer or more weeks, is still the same section."""

import re
from collections import defaultdict
from collections.abc import Hashable, Sequence
from difflib import SequenceMatcher
from typing import Final, Protocol

from projections.rooms.domain.meeting_times import ALL_WEEKS
from projections.rooms.domain.name_matching import course_key, normalize_name
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requested_dates import is_single_date
from projections.rooms.planning.imported_request import CALENDAR_DATES, ImportedRequest

_LAST_NUMBER: Final = re.compile(r"(?<!\d)\d{1,9}$")
LEVELS: Final = re.compile(r"\d+|\b(?:[ivx]+|\w)\b")
"""The parts of a name in which one character makes another course: Physics 2, Physics II, Physics B."""

_COURSE_CODE: Final = re.compile(r"\s*([^\W\d_]+)[\s-]*(\d{3,}[^\W_]*(?:[.-]\d+)*)")
"""Letters and at least three digits, as in `BIOL 1400`. `Year 1` is no code."""

_TYPO_SIMILARITY_MIN: Final = 0.85


class Listed(Protocol):
    """A row, or the booking that an earlier row made."""

    request: ImportedRequest
    names: tuple[str, ...]
    origin: Origin

    @property
    def is_short(self) -> bool: ...


class RowIds:
    """Tell stable ids from row numbers, which pass to other sections. A CRN is always stable."""

    def __init__(self, rows: Sequence[Listed], bookings: Sequence[Listed]) -> None:
        # Row numbers also count titles and the rows that need no room.
        self._row_number_max = 2 * max(len(rows), len(bookings)) + 100
        ids_by_section = defaultdict[Hashable, set[str]](set)
        for booking in bookings:
            ids_by_section[booking.names, booking.origin.times.hours].add(booking.origin.row_id)
        known_ids = {booking.origin.row_id for booking in bookings} - {""}
        rows_without_crn = [row for row in rows if not row.request.has_crn]
        self._has_crns = len(rows_without_crn) < len(rows)
        self._other_ids = {row.origin.row_id for row in rows_without_crn} | {""}
        self._have_ids_shifted = False
        for row in rows_without_crn:
            own_ids = ids_by_section.get((row.names, row.origin.times.hours))
            # A section has the id that another one had, as happens after a line is inserted into a numbered list.
            if own_ids and row.origin.row_id in known_ids and row.origin.row_id not in own_ids:
                self._have_ids_shifted = True

    def is_stable(self, row_id: str) -> bool:
        if self._has_crns and row_id not in self._other_ids:
            return True
        number = _LAST_NUMBER.search(row_id)
        is_row_number = number is not None and len(row_id) < 16 and int(number.group()) <= self._row_number_max
        return bool(row_id) and not is_row_number and not self._have_ids_shifted

    def stable_id(self, item: Listed) -> str | None:
        return item.origin.row_id if self.is_stable(item.origin.row_id) else None

    def are_different_sections(self, row: Listed, booking: Listed) -> bool:
        """Return whether their ids prove that a row and a booking are different sections."""
        row_id, old_id = row.origin.row_id, booking.origin.row_id
        return row_id != old_id and self.is_stable(row_id) and self.is_stable(old_id)


def course_code(name: str) -> str:
    """Return the code that begins a course's name, or else its whole normalized name."""
    code = _COURSE_CODE.match(name)
    return normalize_name("".join(code.groups())) if code else course_key(name)


def is_renamed(row: Listed, booking: Listed, *, has_stable_id: bool) -> bool:
    """Return whether anything besides their common id shows that a row is a booking's section under a new name."""
    old, new = booking.request, row.request
    has_same_hours = row.origin.times.hours == booking.origin.times.hours
    is_same_course = course_code(new.program) == course_code(old.program)
    is_related = is_same_course or _is_typo(new.program, old.program) or _is_typo(row.names[0], booking.names[0])
    if has_stable_id:
        return is_related or has_same_hours
    # Row 7 is often another section after an edit, so a row number needs two clues.
    return (is_related and has_same_hours) or (is_same_course and new.requirements.group == old.requirements.group)


def _is_typo(name: str, other: str) -> bool:
    name = normalize_name(name)
    other = normalize_name(other)
    has_same_level = LEVELS.findall(name) == LEVELS.findall(other)
    return has_same_level and SequenceMatcher(None, name, other).ratio() >= _TYPO_SIMILARITY_MIN


def has_become_exam_or_course(row: Listed, booking: Listed, *, has_same_id: bool) -> bool:
    """Return whether a course has become so short that it looks like an exam, or the reverse.

    An exam can have the hours and the id of its class, but it takes place neither in the first week nor weekly.
    """
    if not (has_same_id or booking.origin.is_beside_classes) and is_single_date(booking.request.requirements):
        return False  # it came from a list of exams, and never was a course
    if CALENDAR_DATES in (row.request.stated or ()) and is_single_date(row.origin.times):
        return False
    weeks = (item.origin.times.weeks or ALL_WEEKS for item in (row, booking))
    short, long = sorted(weeks, key=int.bit_count)
    has_same_hours = row.origin.times.hours == booking.origin.times.hours
    # Weeks are bit masks: `x & -x` is the first week, and `x >> 1` has each week one earlier.
    has_same_start = short & -short == long & -long
    has_consecutive_weeks = bool(short & (short >> 1))
    if has_same_id and has_consecutive_weeks:
        is_beside_classes = row.origin.is_beside_classes or booking.origin.is_beside_classes
        return has_same_hours or has_same_start or is_beside_classes
    shares_half_of_weeks = 2 * (short & long).bit_count() >= (short | long).bit_count()
    return has_same_hours and (has_same_start or shares_half_of_weeks)
