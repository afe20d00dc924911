"""Build the corrections that move, swap, close and reopen rooms, for commands and pages alike."""

from collections.abc import Iterable, Sequence
from datetime import date
from typing import NamedTuple, TypeAlias

from ops.services.bookings.correction_scope import WHOLE_TERM, CorrectionScope, InvalidCorrection
from ops.services.bookings.swaps import Swap, find_swaps
from ops.services.plans import Actor
from projections.rooms.commands import Change, CorrectPlacements, PlacementChange, Release
from projections.rooms.decisions.read_position import bookings_named_by
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.periods import ALWAYS, Times
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import Occupant, PlacedSection, PlacementQuery, occupants_of

SectionKey: TypeAlias = tuple[int, str]
"""A faculty id and a transaction id."""


class CorrectionBuilder:
    """Build corrections from the state of a term after event `seq`, or now. Raises InvalidCorrection.

    `base` supplies the id, term, actor and reason. Unknown terms and rooms are left for the servers to refuse.
    """

    def __init__(
        self,
        history: RequestHistory,
        base: CorrectPlacements,
        scope: CorrectionScope = WHOLE_TERM,
        seq: int | None = None,
    ) -> None:
        self.history = history
        self.seq = history.seq if seq is None else seq
        term = history.terms.get(base.term)
        is_open = term is not None and term.opened_seq <= self.seq
        self.query = PlacementQuery(history, base.term, self.seq) if is_open else None
        self.calendar = self.query.calendar if self.query else None
        self.base_command = scope.apply_to_command(base, self.calendar)
        self._scope = scope
        self.date_scope = scope.resolve_times(self.calendar)
        offered = term.catalog_at(self.seq).current_rooms if term and is_open else ()
        self._parts_by_room = {room.id: frozenset(room.parts or (room.id,)) for room in offered}
        self._room_ids_by_spelling = {normalize_name(room): room for room in self._parts_by_room}

    @property
    def sections(self) -> Sequence[PlacedSection]:
        return self.query.sections if self.query else ()

    def canonical_room_name(self, room: str) -> str:
        """Return a room's name as spelled in the term's catalog."""
        return room if room in self._parts_by_room else self._room_ids_by_spelling.get(normalize_name(room), room)

    def parts_of(self, room: str) -> frozenset[str]:
        """Return the single rooms of which a room consists."""
        return self._parts_by_room.get(self.canonical_room_name(room), frozenset((room,)))

    def occupants(self, rooms: Iterable[str], meeting_at: Hours = ()) -> list[Occupant]:
        """Return the sections that use any part of these rooms within the scope, and also at `meeting_at` if given."""
        parts = {part for room in rooms for part in self.parts_of(room)}
        overlapping_rooms = {room for room, room_parts in self._parts_by_room.items() if parts & room_parts}
        occupants = occupants_of(self.sections, overlapping_rooms, self.date_scope)
        return [occupant for occupant in occupants if occupant.when.stored.overlaps(Times.of(meeting_at))]

    def pending_requests(self, rooms: Iterable[str], meeting_at: Hours = ()) -> list[Booking]:
        """Like `occupants`, for the pending requests, which cannot be moved before they are approved."""
        parts = {part for room in rooms for part in self.parts_of(room)}
        times = self.date_scope.times & Times.of(meeting_at)
        requests = []
        for request in self.history.pending_requests(self.base_command.term):
            is_in_rooms = any(parts & self.parts_of(room) for room in request.proposed_room_ids)
            if is_in_rooms and times.overlaps(Times.of(request.hours)):
                requests.append(request)
        return requests

    def move(self, room: str, destination: str | None, meeting_at: Hours = ()) -> CorrectPlacements:
        """Move the occupants of a room to `destination` or, if that is None, to rooms that the servers choose."""
        return self.base_command._replace(
            changes=self._moves_out_of_room(room, destination and self.canonical_room_name(destination), meeting_at)
        )

    def swap(self, room: str, other: str) -> CorrectPlacements:
        changes = (
            *self._moves_out_of_room(room, self.canonical_room_name(other)),
            *self._moves_out_of_room(other, self.canonical_room_name(room)),
        )
        return self.base_command._replace(changes=changes)

    def swaps_for(self, actor: Actor, occupants: Sequence[Occupant]) -> list[Swap]:
        """Return the possible swaps of a room's only occupant. Several occupants have none."""
        if len(occupants) != 1:
            return []
        [(section, room, when)] = occupants
        booking = self.history.booking_by_number(section.request)
        return list(find_swaps(self.history, actor, booking, room, when.stored))

    def close(self, rooms: Sequence[str], *, move: bool) -> CorrectPlacements:
        changes = _moves_for_occupants(self.occupants(rooms), None) if move else ()
        return self.base_command._replace(closes=tuple(map(self.canonical_room_name, rooms)), changes=changes)

    def reopen(self, rooms: Sequence[str]) -> CorrectPlacements:
        return self.base_command._replace(reopens=tuple(map(self.canonical_room_name, rooms)))

    def _moves_out_of_room(self, room: str, destination: str | None, meeting_at: Hours = ()) -> tuple[Change, ...]:
        if occupants := self.occupants([room], meeting_at):
            return _moves_for_occupants(occupants, destination)
        if self.date_scope.is_default:
            raise InvalidCorrection("unused_from_today", {"room": room})
        if self.date_scope.times == ALWAYS:
            raise InvalidCorrection("unused_at_hours" if meeting_at else "unused", {"room": room})
        raise InvalidCorrection("unused_then", {"room": room}, self._nearest_meeting_date(room))

    def _nearest_meeting_date(self, room: str) -> date | None:
        """Return the next date on which a room is used at the scope's hours or, if there is none, the previous one."""
        if (first := self._scope.first) is None:
            return None
        parts = self.parts_of(room)
        hours = Times.of(self._scope.hours)
        days = (
            occurrence.day
            for section in self.sections
            for name, dated_times in section.placements
            if parts & self.parts_of(name)
            for occurrence in dated_times._replace(stored=dated_times.stored & hours).occurrences()
        )
        return suggest_day(days, first, self.calendar)


def suggest_day(days: Iterable[date], requested_day: date, calendar: TermCalendar | None) -> date | None:
    """Return the one of `days` that a user probably meant.

    That is the date to which a holiday's classes have moved, or else the next date, or else the previous one.
    """
    days = list(days)
    holiday = None if calendar is None else calendar.break_moved_from(requested_day)
    if holiday is not None and holiday.classes_meet_on in days:
        return holiday.classes_meet_on
    return min(days, key=lambda day: (day < requested_day, abs(day - requested_day)), default=None)


def _moves_for_occupants(occupants: Iterable[Occupant], destination: str | None) -> tuple[Change, ...]:
    return tuple(
        Change(section.faculty_id, section.transaction_id, room, destination) for section, room, _ in occupants
    )


def room_search(base: CorrectPlacements, key: SectionKey) -> CorrectPlacements:
    """Return the correction that finds rooms for as many as possible of the meetings for which a section has none."""
    return base._replace(changes=(PlacementChange(*key, "", None),), allow_unplaced=True)


def sections_in_correction(
    history: RequestHistory, command: CorrectPlacements | Release, seq: int | None = None
) -> dict[SectionKey, PlacedSection]:
    """Return the sections that a correction or release names, as they were after event `seq` or are now."""
    keys = set(bookings_named_by(command))
    if isinstance(command, Release):
        bookings = history.bookings_with_id(command.transaction_id, command.faculty_id)
        term = max(bookings, key=lambda booking: booking.number).term if bookings else None
    else:
        term = history.terms.get(command.term)
    if not keys or term is None or (seq is not None and seq < term.opened_seq):
        return {}
    sections = PlacementQuery(history, term.name, seq).sections
    named_sections = {}
    for section in sections:
        key = section.faculty_id, section.transaction_id
        if key in keys:
            named_sections[key] = section
    return named_sections


class ConcurrentChange(NamedTuple):
    """A section as a user saw it, and as someone else has left it. `current_section` is None if it was released."""

    shown_section: PlacedSection
    current_section: PlacedSection | None


def find_concurrent_changes(
    history: RequestHistory, command: CorrectPlacements | Release, seq: int
) -> list[ConcurrentChange]:
    """Return the sections of a correction that have changed since event `seq`."""
    if seq >= history.seq:
        return []
    now = sections_in_correction(history, command)
    pairs = (
        ConcurrentChange(previewed_section, now.get(key))
        for key, previewed_section in sections_in_correction(history, command, seq).items()
    )
    return [
        pair
        for pair in pairs
        if pair.current_section is None
        or _comparable_section_state(pair.shown_section) != _comparable_section_state(pair.current_section)
    ]


def _comparable_section_state(section: PlacedSection) -> object:
    return section.fit, [(room, dated_times.stored) for room, dated_times in section.placements]
