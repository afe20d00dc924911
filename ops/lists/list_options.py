"""The choices and facts with which a list of requests is read."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import Final, NamedTuple

from ops.lists.answers.meanings import ValueMeaning
from ops.lists.times.week_numbering import WeekNumbering
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.meeting_times import Hours, Weeks
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar

ANY_FACULTY: Final = -1
"""The faculty id of rows that name none. They match the requests of every faculty."""


class BookedPart(NamedTuple):
    """One of a section's bookings. `values` are named as in `ImportedRequest.stated`."""

    times: Times
    values: tuple[tuple[str, object], ...]
    has_meanings: bool


class ListedBooking(NamedTuple):
    """A request that an earlier import of the same list made, with the hours that its rows had."""

    hours: Hours
    is_short_event: bool
    has_kept_rooms: bool


class BookedRooms(NamedTuple):
    """The room that a booking's rows named, or its preferences if they may have named several."""

    times: Requirements
    named_room: str = ""
    preferences: frozenset[str] = frozenset()


class RoomRecord(NamedTuple):
    """Whether a section's booking keeps its named rooms. `is_own` means that it has this list's name."""

    name: str
    hours: Hours
    weeks: Weeks
    is_kept: bool
    is_own: bool


class TermDetails(NamedTuple):
    """A term's dates, rooms and bookings, and the cluster's time zone."""

    calendar: TermCalendar | None = None
    catalog: Catalog | None = None
    cross_listed_sections: Mapping[str, frozenset[int]] = frozendict()
    """The numbers of the requests that each section shares with others, by its name."""
    time_zone: str | None = None
    listed_bookings: Mapping[tuple[int, str], Sequence[ListedBooking]] = frozendict()
    """This list's bookings and open denials, by each section's faculty id and name."""
    booked_parts: Mapping[tuple[int, str], Sequence[BookedPart]] = frozendict()
    """The imported bookings of each section that has several, by faculty id and name."""
    account_domains: tuple[str, ...] = ()
    """The university's domains, if any are configured."""
    timed_programs: frozenset[tuple[int, str]] = frozenset()
    """The faculty id and name of each program for which an import booked meeting times."""
    imported_sections: frozenset[tuple[int, str]] = frozenset()
    """The faculty id and name of each section that has a request."""
    listed_sections: frozenset[tuple[int, str]] = frozenset()
    """Those of `imported_sections` that were not released for leaving their list."""
    booked_faculty_ids: frozenset[int] = frozenset()
    """The faculties that have bookings under the list's name."""
    booked_rooms: Mapping[tuple[int, str], Sequence[BookedRooms]] = frozendict()
    """The named rooms of the requests of all lists, by each section's faculty id and name."""
    stored_names: frozenset[tuple[int, str]] = frozenset()
    """`imported_sections`, with the programs of plain rows, and cross-listed sections under their own faculties."""
    other_lists: Mapping[str, Collection[tuple[str, Hours]]] = frozendict()
    """The names and hours of the sections and courses of the term's other lists, by the list's name."""
    sections_to_divide: frozenset[str] = frozenset()
    """The names of the sections that share a booking which someone has chosen to divide."""
    room_records: Mapping[int, Sequence[RoomRecord]] = frozendict()
    """By faculty id, those of this list's bookings or, if it has none, of the faculty's other bookings."""
    renamed_rooms: Mapping[str, str] = frozendict()
    """The present name of each renamed room, by its former names."""


@dataclass(frozen=True, slots=True)
class ListOptions:
    """How `read_list` reads a file.

    faculties: Faculty names by id.
    faculty_id: The faculty of rows that do not name one.
    columns: The fields in column order, overriding the header (`faculty,program,-,seats`).
    sheets: The sheets to read together. By default, the longest sheet with a program column is read.
    apart: Make each row with meeting times a separate request, instead of one room for all meetings of a section.
    first_day: The first day of the term, needed to convert dates to term weeks if it has no calendar.
    details: What is known about the term. Cross-listed sections that already share a request are combined again.
    cross_listing: Whether to look for cross-listed sections.
    by_room: Divide every section by its named rooms, which saves `with_named_rooms` a second reading.
    ignored_rooms: The faculty id and name of the sections to which `by_room` does not apply.
    books_all_rooms: Also separate the rooms of a section that has one booking for them. See `simultaneous_rooms`.
    rooms_and_instructors: By line, for a table without such columns. They only separate rows at the same time.
    dividing_rooms: By line, for such a table, the rooms of the rows whose sections are to be divided by room.
    duration: The minutes for which a meeting lasts if its row has a start, but neither an end nor a duration.
    week_numbers: What the plain numbers in a column of weeks count. By default, the column decides.
    is_own_export: Whether the file was recognized as an export of this term.
    saved_answers: The answers of earlier imports, or None without a log.
    list_name: The name under which answers are kept. None if it is unknown, or before format level 7.

    `read_with_answers` sets the remaining fields:

    meanings, kept_meanings: The meanings of values that the user gives now, and gave in earlier imports.
    kept_week_numbers: The `week_numbers` of an earlier import of the list.
    roles: As in `find_table`.
    earlier_tables: The `identifying_roles` of the tables with which its rows may have been booked.
    stated_fields: What the list states through meanings that it no longer has. See `ImportedRequest.stated`.
    """

    term: str
    faculties: Mapping[int, str]
    faculty_id: int | None = None
    columns: str | None = None
    sheets: Sequence[str] = ()
    apart: bool = False
    first_day: date | None = None
    duration: int | None = None
    details: TermDetails = field(default_factory=TermDetails)
    cross_listing: bool = True
    by_room: bool = False
    ignored_rooms: frozenset[tuple[int, str]] = frozenset()
    rooms_and_instructors: Mapping[int, tuple[str, str]] | None = None
    dividing_rooms: Mapping[int, Sequence[str]] | None = None
    saved_answers: Sequence[ImportAnswersSaved] | None = None
    list_name: str | None = None
    week_numbers: WeekNumbering | None = None
    is_own_export: bool = False
    books_all_rooms: bool = False

    meanings: Sequence[ValueMeaning] = ()
    kept_meanings: Sequence[ValueMeaning] = ()
    kept_week_numbers: WeekNumbering | None = None
    roles: Mapping[str, str] = field(default_factory=dict)
    stated_fields: frozenset[str] = frozenset()
    earlier_tables: Sequence[tuple[tuple[str, str], ...]] = ()

    def is_divided_by_room(self, section: tuple[int, str]) -> bool:
        return self.by_room and section not in self.ignored_rooms

    def keeps_rooms(self, section: tuple[int, str]) -> bool:
        """Return whether a section gets the rooms that its rows name. JSON rows always do."""
        return self.is_divided_by_room(section) or self.rooms_and_instructors is not None
