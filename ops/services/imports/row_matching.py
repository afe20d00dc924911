"""Find the booking of each row of a list, as an import of that list would, to show the rows' results."""

from collections import defaultdict
from collections.abc import Collection, Hashable
from datetime import date
from enum import IntEnum
from functools import cached_property
from typing import NamedTuple, TypeAlias

from ops.lists.request_import import RequestImport
from ops.services.imports.import_preview import unreadable_row_sections
from ops.services.imports.list_reader import ListReader
from ops.services.imports.recorded_state import RecordedState
from ops.services.imports.term_for_import import read_import_history
from ops.services.listings import viewed_day
from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.dated_times import RoomPlacement
from projections.rooms.domain.name_matching import name_key
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.requirements import Requirements, section_name
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.borrowed_meetings import find_borrowed_times
from projections.rooms.planning.import_ids import derive_next_id
from projections.rooms.planning.import_options import ImportOptions, ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.comparison_results import Conflict, RowComparison
from projections.rooms.planning.matching.list_comparison import ListComparison
from projections.rooms.planning.matching.row_changes import TIMES
from projections.rooms.planning.term_bookings import TermBooking
from projections.rooms.queries.placements import PlacedSection, PlacementQuery

_Keys: TypeAlias = Collection[tuple[int, str]]


class Agreement(IntEnum):
    """How closely a row agrees with its request."""

    NONE = 0
    OTHER_TIMES = 1
    SAME_TIMES = 2
    UNCHANGED = 3


class BookedRow(NamedTuple):
    """A row and its request, if it has one.

    `borrowed_times` are the row's meetings if that request was made for other rows; see `find_borrowed_times`.
    `line_times` are the meetings of one line, if the row combines lines with different times.
    """

    row: ImportedRequest
    booking: Booking | None = None
    agreement: Agreement = Agreement.NONE
    borrowed_times: Times | None = None
    line_times: Times | None = None

    @property
    def is_unchanged(self) -> bool:
        return self.agreement == Agreement.UNCHANGED

    @property
    def has_other_name(self) -> bool:
        """Whether the booking has had none of the row's names, so that only an id or the times link them."""
        if self.booking is None or self.is_unchanged:
            return False
        names = *self.row.names, *(name for _, name in self.row.former_keys)
        known_keys = set[str]()
        for version in map(self.booking.at, (self.booking.number, *self.booking.revision_seqs)):
            known_keys.update(_name_keys_of(version), map(name_key, version.requirements.also))
        return known_keys.isdisjoint(map(name_key, names))


class BookedList(NamedTuple):
    """A faculty's requests under one list name. `sections` has the `name_key` of each name that they have had."""

    faculty_id: int
    name: str
    sections: set[str]
    has_kept_rooms: bool


class TermRequests:
    """A term's requests, with which rows are matched as by an import on `today`. It defaults to the current day.

    `first_day` is the day from which the rows' rooms are shown: `today`, or None for the `whole_term`.
    """

    def __init__(
        self, history: RequestHistory, term: str, today: date | None = None, *, whole_term: bool = False
    ) -> None:
        self._query = PlacementQuery(history, term)
        self.term = term
        self.calendar = self._query.calendar
        self.catalog = history.terms[term].catalog
        self.reader = ListReader.for_term(history, None, term, list_name=None)
        self._state = RecordedState(history, term)
        today = today or viewed_day(history)
        is_closed = history.terms[term].closed_seq is not None  # it has no coming meetings
        self.first_day = None if whole_term or is_closed else today
        has_ended = self.calendar is not None and today > self.calendar.last
        self.is_over = is_closed or has_ended
        # An import tells exams from classes by their coming meetings, so it must be one from before the term's end.
        if self.calendar is not None and has_ended:
            today = min(history.moment(self._state.last_change_seq).day, self.calendar.last)
        self._since = str(today)
        self._import_history = read_import_history(history, term)
        self._bookings = {booking.key: booking for booking in history.bookings(term) if not booking.owner}
        self._bookings_by_seq = {booking.answered_seq: booking for booking in self._bookings.values()}

    @cached_property
    def booked_lists(self) -> list[BookedList]:
        """The term's lists. Requests that were made by hand count for their faculty's unnamed list."""
        sections = defaultdict[tuple[int, str], set[str]](set)
        with_kept_rooms = set()
        for booking in self._bookings.values():
            origin = booking.origin or Origin(booking.requirements)
            key = booking.faculty_id, origin.list_name
            sections[key].update(_name_keys_of(booking))
            for (faculty_id, _), name in zip(origin.members[1:], booking.requirements.also, strict=False):
                sections[faculty_id, origin.list_name].add(name_key(name))
            if origin.has_kept_rooms:
                with_kept_rooms.add(origin.list_name)
        return [BookedList(*key, names, key[1] in with_kept_rooms) for key, names in sections.items()]

    def match_rows(self, parsed_file: RequestImport, list_name: str = "") -> list[BookedRow]:
        """Return a match for each request of a file, in order."""
        state = self._state
        options = ImportOptions(replaces=None, since=self._since, list_name=list_name)
        context = ListContext(
            self._import_history,
            unreadable_row_sections(parsed_file),
            keeps_rooms=parsed_file.keeps_rooms,
            roomless_sections=parsed_file.roomless_sections,
        )
        outcomes = list(state.outcomes_in(state.term))
        compared = ListComparison(parsed_file.requests, state, state.term, outcomes, options, context).rows
        taken = {each.booking.request.key for each in compared if each.booking}
        matches = []
        for row, own in zip(parsed_file.requests, compared, strict=True):
            # The first row of a cross-listed class is compared for all of them.
            comparison = own if own.same_as is None else compared[own.same_as]
            match = self._match_row(row, comparison, list_name, taken) or self._match_new_row(row, comparison, taken)
            if match.booking is not None:
                taken.add(match.booking.key)
            matches.append(match)
        return matches

    def section_of(self, match: BookedRow) -> PlacedSection | None:
        """Return the meetings and rooms of a row, or None if its request is not confirmed or they were cancelled."""
        times = match.borrowed_times
        if match.booking is None or times == NEVER:
            return None
        section = self._query.section(match.booking.number)
        if times is None:
            return section
        section = section or self._released_sections[match.booking.number]
        placements = []
        for room, when in section.placements:
            if when.times.overlaps(times):
                placements.append(RoomPlacement(room, when._replace(stored=when.stored & times)))
        fit = section.fit
        requirements = match.row.requirements
        if times.overlaps(Times.of(requirements.times)):
            fit = fit._replace(hours=requirements.hours, weeks=requirements.weeks)
        return section._replace(fit=fit, placements=placements, unplaced=None)

    @cached_property
    def _released_sections(self) -> dict[int, PlacedSection]:
        return {section.request: section for section in self._query.released_sections}

    def _match_row(
        self, row: ImportedRequest, comparison: RowComparison, list_name: str, taken: _Keys
    ) -> BookedRow | None:
        """Return the request that the import has paired with a row, or None if the row counts as new."""
        agreement = _agreement_of(comparison)
        paired = comparison.booking or _closest_former_booking(comparison, taken)
        if paired is not None:
            # The import overlooks these differences, but they suggest that it had other options.
            is_from_other_list = paired.is_imported and paired.origin.list_name != list_name
            has_other_room = row.room and paired.origin.room not in ("", row.room)
            if is_from_other_list or has_other_room:
                agreement = min(agreement, Agreement.SAME_TIMES)
            times = find_borrowed_times(comparison, self._state.term, self._import_history)
            return BookedRow(row, self._bookings[paired.request.key], agreement, times)
        if not row.requirements.hours:
            booking = self._find_untimed_request(comparison.request)
            return None if booking is None else BookedRow(row, booking, Agreement.UNCHANGED)
        # The request that the import would send succeeds the row's denial, if it has one.
        origin = Origin.from_stored(comparison.request.requirements.origin)
        if origin is not None and origin.replaces and not origin.is_unfinished:
            return BookedRow(row, self._bookings_by_seq[origin.replaces[0]], agreement)
        return None

    def _match_new_row(self, row: ImportedRequest, comparison: RowComparison, taken: _Keys) -> BookedRow:
        """Find a request that tells where a new row's meetings took place, or why they have no room."""
        requirements = row.requirements
        times = Times.of(requirements.times)
        # A booking by hand stops no import once its meetings are over.
        for booking in comparison.hand_bookings:
            is_same_activity = is_short_event(booking.origin.times) == is_short_event(requirements)
            if is_same_activity and times.overlaps(Times.of(booking.outcome.hours)):
                return BookedRow(row, self._bookings[booking.request.key], Agreement.OTHER_TIMES)
        for ended in self._requests_without_rooms.get(_times_key(row.names[0], requirements), ()):
            # The sections of a cross-listed class share its request, and may belong to different faculties.
            if ended.requirements.also or (ended.faculty_id == row.faculty_id and ended.key not in taken):
                return BookedRow(row, ended)
        return BookedRow(row)

    def _find_untimed_request(self, row: ImportedRequest) -> Booking | None:
        """Return the latest request of a row without meeting times. Each further attempt has a derived id."""
        latest = None
        transaction_id = row.transaction_id
        while (booking := self._bookings.get((row.faculty_id, transaction_id))) is not None:
            latest = booking
            transaction_id = derive_next_id(transaction_id)
        return latest

    @cached_property
    def _requests_without_rooms(self) -> dict[Hashable, list[Booking]]:
        """The pending and ended requests by `_times_key`, newest first."""
        requests = defaultdict[Hashable, list[Booking]](list)
        for booking in reversed(self._bookings.values()):
            if self._query.section(booking.number) is None:
                origin = booking.origin or Origin(booking.requirements)
                for name in (origin.name or booking.registered_names[0], *booking.requirements.also):
                    requests[_times_key(name, origin.times)].append(booking)
        return requests


def _name_keys_of(booking: Booking) -> set[str]:
    listed_name = booking.origin.name if booking.origin else ""
    names = booking.name, listed_name, section_name(booking.sent_program, booking.requirements.group)
    return set(map(name_key, (*names, *booking.registered_names)))


def _times_key(name: str, requirements: Requirements) -> Hashable:
    return name_key(name), requirements.hours, requirements.weeks


def _agreement_of(comparison: RowComparison) -> Agreement:
    if not comparison.former and not comparison.changes:
        return Agreement.UNCHANGED
    has_new_times = any(change.field == TIMES for change in comparison.changes)
    is_regrouped = len(comparison.former) > 1 or (comparison.booking is None and not comparison.changes)
    return Agreement.OTHER_TIMES if has_new_times or is_regrouped else Agreement.SAME_TIMES


def _closest_former_booking(comparison: RowComparison, taken: _Keys) -> TermBooking | None:
    """Of the bookings that a changed row would replace, prefer one at its times that no other row shows."""
    times = Times.of(comparison.request.requirements.times)

    def closeness(booking: TermBooking) -> tuple[bool, ...]:
        return times.overlaps(Times.of(booking.outcome.hours)), booking.request.key not in taken, booking.is_active

    candidates = comparison.former
    if comparison.conflict == Conflict.AMBIGUOUS:  # each belongs to only one of the rows
        candidates = [booking for booking in candidates if booking.request.key not in taken]
    return max(candidates, key=closeness, default=None)
