"""A request that was read from a row of a list."""

import re
from typing import Final, NamedTuple

from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.enrolled_counts import EnrolledCounts
from projections.rooms.domain.headcount import headcount_as_seats, with_headcount
from projections.rooms.domain.meeting_times import Hours, Weeks, is_weekly
from projections.rooms.domain.origin import short_digest
from projections.rooms.domain.requirements import ANY, Requirements, section_name
from projections.rooms.domain.section_titles import OTHER_TITLES

CALENDAR_DATES: Final = "calendar_dates"
"""In `ImportedRequest.stated` if the list gives dates instead of weeks."""

_ROW_ID_CHARS_MAX: Final = 64
_FURTHER_ID: Final = re.compile(r"[0-9A-Za-z][!-~]{0,19}")
"""The ids of all further members share one text of an origin, whose size is limited."""


class ImportedRequest(NamedTuple):
    """A request read from an import file.

    - `transaction_id`: derived from the term and the row's content, so that importing a file again is idempotent
    - `row_id`: the row's own id, such as a registration number; empty if it has none
    - `stated`: the fields that the list has a column for, among `seats`, `needs`, `wishes`, `rooms` (the numbers of
      classrooms and labs), `dates` (weeks or dates), `cross_listing`, `accounts` and `details.NAME`; None if that is
      unknown. An empty cell states that there is no value, except for `seats`, where it means an unknown enrollment.
      See also `unstated_fields.WITHDRAWN`
    - `members`: for a cross-listed class, the faculty id and enrollment of each section, in the order of `names`
    - `room`: the room that the row names, if it needs only one. `keeps_room` means that it should get that room
    - `meanings`, `sources`: as in `Origin`
    - `former_keys`: its faculty id and name under earlier tables of columns. A row without meeting times has its
      transaction id instead of its name
    - `is_spread`: it is sent as a spread request. Until then it has one classroom and its seats, like its row
    - `has_crn`: `row_id` is a registration number, so it is no row number, however small it is
    - `member_ids`: for a cross-listed class, the `stored_row_id` of each section, in the order of `names`
    - `former_times`: the hours and weeks with which releases up to 0.9.0 booked its rows, if they were others
    - `enrolled`: as in `Origin`
    """

    line: int
    transaction_id: str
    faculty_id: int
    program: str
    classrooms: int
    labs: int
    fit: Requirements | None = None
    row_id: str = ""
    stated: frozenset[str] | None = None
    members: tuple[tuple[int, int], ...] = ()
    room: str = ""
    keeps_room: bool = False
    meanings: tuple[str, ...] = ()
    sources: tuple[str, ...] = ()
    former_keys: tuple[tuple[int, str], ...] = ()
    is_spread: bool = False
    has_crn: bool = False
    member_ids: tuple[str, ...] = ()
    former_times: tuple[tuple[Hours, Weeks], ...] = ()
    enrolled: EnrolledCounts = ()

    @property
    def key(self) -> tuple[int, str]:
        return self.faculty_id, self.transaction_id

    @property
    def course(self) -> tuple[int, str]:
        return self.faculty_id, self.program

    @property
    def requirements(self) -> Requirements:
        """Its `fit`, or empty requirements if the row has none."""
        return self.fit or ANY

    @property
    def room_counts(self) -> tuple[int, int]:
        return self.classrooms, self.labs

    @property
    def section(self) -> tuple[int, str]:
        """The faculty id and name of its first section."""
        return self.faculty_id, self.names[0]

    @property
    def names(self) -> tuple[str, ...]:
        """The name of its section, such as `CHEM 3400 A`, followed by those of cross-listed sections."""
        requirements = self.requirements
        return section_name(self.program, requirements.group), *requirements.also

    @property
    def can_be_spread(self) -> bool:
        """Whether it asks for one classroom and has a size, and is for single dates or succeeds a spread request."""
        fit = self.requirements
        is_dated = is_short_event(fit) and not is_weekly(fit.times)  # the rows of an exam's sittings are merged
        return self.room_counts == (1, 0) and fit.seats > 0 and (self.is_spread or is_dated)

    @property
    def stored_row_id(self) -> str:
        return shorten_row_id(self.row_id)

    @property
    def stored_further_ids(self) -> tuple[str, ...]:
        """The value of `Origin.further_ids`. An id that several members share identifies only the first."""
        row_ids = []
        for position, row_id in enumerate(self.member_ids[1:], 1):
            is_storable = _FURTHER_ID.fullmatch(row_id) and row_id not in self.member_ids[:position]
            row_ids.append(row_id if is_storable else "")
        return tuple(row_ids) if any(row_ids) else ()

    def as_sent(self) -> ImportedRequest:
        """Return the request with the room counts and requirements that the servers receive."""
        fit = self.requirements
        return self._replace(classrooms=0, fit=with_headcount(fit, fit.seats)) if self.is_spread else self

    def as_listed(self) -> ImportedRequest:
        """Reverse `as_sent`, so that a logged request can be compared with a row."""
        if not self.is_spread and (self.classrooms or self.labs):
            return self
        return self._replace(classrooms=1, fit=headcount_as_seats(self.requirements), is_spread=True)

    def has_stated_field(self, field: str) -> bool:
        return self.stated is None or field in self.stated

    def has_detail_column(self, name: str) -> bool:
        """Return whether the list has a column for a detail. The column of titles also gives OTHER_TITLES."""
        columns = (name, "title") if name == OTHER_TITLES else (name,)
        return any(f"details.{column}" in (self.stated or ()) for column in columns)


def shorten_row_id(row_id: str) -> str:
    """Return an id as an origin records it: a long one becomes a digest."""
    return row_id if len(row_id) <= _ROW_ID_CHARS_MAX else short_digest(row_id)
