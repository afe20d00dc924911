"""Explain why a request lacked rooms: what blocked each suitable room, and what would help now."""

from collections.abc import Iterator, Sequence
from datetime import date
from enum import StrEnum
from functools import cached_property
from itertools import groupby
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import LAB, Room, positions_in
from projections.rooms.domain.headcount import with_headcount
from projections.rooms.domain.meeting_times import Hours, hours_from_spans, without_weeks
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.requested_dates import is_single_date, resolve_dates, span_on_date
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.taken_dates import TakenDate, may_have_taken_dates
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence, exchanges_of
from projections.rooms.history.columns import CONFIRMED, HELD
from projections.rooms.history.records import OccupiedRoom
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.base import RoomSelection
from projections.rooms.policies.best_fit import available_rooms, best_fit, catalog_index, rooms_suitable_for
from projections.rooms.policies.departments import preferred_department_rooms
from projections.rooms.policies.fewest_rooms import choose_by_fit
from projections.rooms.policies.other_times import TeachingHours, moves_into_break
from projections.rooms.policies.planned import planned_room
from projections.rooms.queries.clashes import classes_of
from projections.rooms.queries.explanations import (
    NOT_ENOUGH,
    BlockingRequest,
    ResultExplanation,
    find_blocking_requests,
)
from projections.rooms.queries.occupancy import Occupancy
from projections.rooms.queries.pending_decisions import open_denials
from projections.rooms.queries.taken_dates import taken_meetings_by_room
from projections.rooms.queries.upcoming import (
    are_meetings_over,
    first_remaining_day,
    remaining_requirements,
    searched_hours,
    without_ended_meetings,
)

ROWS_MAX: Final = 10
MOVES_MAX: Final = 2


class BlockedRooms(NamedTuple):
    """Suitable rooms that the same requests occupied, with each room's capacity. `by` is empty if they were closed."""

    rooms: Sequence[str]
    seats: Sequence[int]
    by: Sequence[BlockingRequest]


class RemedyKind(StrEnum):
    """A way for a denied request to get rooms."""

    ASK_AGAIN = "ask_again"
    MOVE_OTHER = "move_other"
    OTHER_TIME = "other_time"
    WITHOUT_FEATURE = "without_feature"
    FEWER_ROOMS = "fewer_rooms"
    SEVERAL_ROOMS = "several_rooms"
    NEARLY_FREE = "nearly_free"


class Remedy(NamedTuple):
    """One change after which a denied request would get `rooms`, if it were sent again now.

    Depending on `kind`, the change is other `hours`, doing without `feature`, moving the request named `other` to the
    room `to`, or meeting elsewhere on `taken_dates`.
    """

    kind: RemedyKind
    rooms: Sequence[str]
    hours: Hours = ()
    seats: int = 0
    feature: str = ""
    other: str = ""
    to: str = ""
    taken_dates: Sequence[TakenDate] = ()

    def applied_to(self, requirements: Requirements) -> Requirements:
        """Return the requirements with this remedy's change."""
        if self.kind == RemedyKind.SEVERAL_ROOMS:
            return with_headcount(requirements, requirements.seats)
        return requirements._replace(
            hours=without_weeks(self.hours) or requirements.hours,
            seats=self.seats or requirements.seats,
            needs=tuple(need for need in requirements.needs if need != self.feature),
        )


class Shortfall(NamedTuple):
    """The details behind a `ResultExplanation`.

    - `blocked`, `more_blocked`: if rooms were missing, up to ROWS_MAX groups of suitable rooms, those with the fewest
      conflicts first, and the number of further rooms
    - `competitors`: those of `ResultExplanation.others` that had a suitable room. Empty for a request with meeting
      times, whose competitors are in `blocked`, however long before it they were decided
    - `remedies`: only for a denial in a term that is still open, until its section gets rooms or its meetings are over
    """

    blocked: Sequence[BlockedRooms]
    more_blocked: int
    competitors: Sequence[int]
    remedies: Sequence[Remedy]


def shortfall_of(
    history: RequestHistory, number: int, reason: ResultExplanation, today: date | None = None, minute: int = 0
) -> Shortfall:
    """Return the details for the request with this number, given its explanation. Raises KeyError if it is unknown.

    With `today`, the remedies are for the meetings that remain at `minute` of that day (see `remaining_requirements`).
    """
    booking = history.booking_by_number(number, at=number)
    parameters, requirements, faculty_id = booking.parameters, booking.requirements, booking.faculty_id
    term = booking.term
    catalog = booking.term.catalog_at(number)
    suitable = (
        rooms_suitable_for(catalog, requirements)
        & catalog.rooms_open_to(faculty_id)
        & (-1 if parameters.labs else ~catalog_index(catalog).labs)
    )
    groups = []
    if reason.missing:
        occupancy = _OccupancyInCatalog(history, parameters.term, number - 1, number)
        occupied_mask = suitable & ~available_rooms(
            catalog, occupancy.free_rooms(faculty_id, requirements.times), requirements
        )
        holders = list(occupancy.conflicting_occupants(requirements.times, catalog.mask(positions_in(occupied_mask))))
        unavailable_rooms, _ = find_blocking_requests(
            history,
            catalog,
            holders,
            parameters,
            occupied_mask,
            len(catalog.rooms),
            seq=number - 1,
            other_uses=occupancy.conflicting_uses(requirements.times),
        )
        seats = {room.id: room.seats for room in catalog.rooms}
        groups = [
            BlockedRooms(rooms, [seats[room] for room in rooms], blockers) for rooms, blockers in unavailable_rooms
        ]
        groups.sort(key=lambda group: len(group.by))
    suitable_space = catalog.mask(positions_in(suitable))
    occupants = () if requirements.hours else history.room_occupants(term, number - 1)
    competing_requests = {
        history.booking(holder.row).number for holder in occupants if catalog.bits[holder.position] & suitable_space
    }
    has_remedies = reason.code == NOT_ENOUGH and term.closed_seq is None
    return Shortfall(
        blocked=groups[:ROWS_MAX],
        more_blocked=sum(len(group.rooms) for group in groups[ROWS_MAX:]),
        competitors=() if requirements.hours else [other for other in reason.others if other in competing_requests],
        remedies=list(_Remedies(history, number, today, minute).find_all()) if has_remedies else (),
    )


def remedies_for_lost_room(history: RequestHistory, number: int, today: date, minute: int = 0) -> list[Remedy]:
    """Return the best nearly free room for a booking that has lost its own, followed by `other_times_for`."""
    remedies = _Remedies(history, number, today, minute).find_all()
    return [remedy for remedy in remedies if remedy.kind in (RemedyKind.NEARLY_FREE, RemedyKind.OTHER_TIME)]


def smaller_rooms_for(history: RequestHistory, number: int, today: date, minute: int = 0) -> list[Room]:
    """Return the free rooms that lack nothing but seats for a denied request for one room, largest first."""
    return _Remedies(history, number, today, minute).find_smaller_rooms()


class _OccupancyInCatalog(Occupancy):
    """A term's occupants after event `seq`, in the catalog that is in force at event `catalog_seq`."""

    def __init__(self, history: RequestHistory, term_name: str, seq: int, catalog_seq: int) -> None:
        super().__init__(history, history.terms[term_name], seq)
        self.catalog = self._term.catalog_at(catalog_seq)

    def free_rooms(self, faculty_id: int, times: Hours) -> int:
        """Return the single rooms that are free at these times and that the faculty may use."""
        free_mask = self.catalog.every & self.catalog.rooms_open_to(faculty_id) & ~self.occupied_during(times)
        return free_mask & ~self._term.closed_rooms_during(self._seq, times)


class _Remedies:
    """Tries variations of a denied request against the rooms that are free now."""

    def __init__(self, history: RequestHistory, number: int, today: date | None, minute: int) -> None:
        self._history = history
        self._booking = history.booking_by_number(number)
        self._parameters, self._requirements = self._booking.parameters, self._booking.requirements
        self._faculty_id = self._booking.faculty_id
        self._occupancy = _OccupancyInCatalog(history, self._parameters.term, history.seq, history.seq)
        self._catalog = self._occupancy.catalog
        self._calendar = self._booking.calendar
        self._now = self._first_day = None
        if today is not None:
            self._now = Moment(today, minute)
            self._first_day = first_remaining_day(self._booking.hours, self._calendar, today, minute)
            self._requirements = remaining_requirements(self._requirements, self._calendar, self._first_day)
        self._times = self._times_at(self._requirements.hours)
        self._free_room_mask = self._occupancy.free_rooms(self._faculty_id, self._times)

    def _times_at(self, hours: Hours) -> Hours:
        """Return the meetings that the request would have if it were sent again now with these weekly hours."""
        requirements = self._requirements._replace(hours=hours)
        if self._now is not None and hours != self._requirements.hours:
            requirements = without_ended_meetings(requirements, self._calendar, self._now)
        if requirements.schedule or requirements.since or (requirements.weeks and exchanges_of(self._calendar)):
            try:
                requirements = resolve_dates(requirements, self._calendar)
            except InvalidDates:  # no meeting falls within its dates, so test the hours in all of its weeks
                requirements = requirements._replace(schedule=())
        return searched_hours(requirements.times, self._calendar, self._first_day)

    def _is_over(self, times: Hours) -> bool:
        return self._now is not None and are_meetings_over(times, self._calendar, self._now)

    def find_all(self) -> Iterator[Remedy]:
        """Yield the remedies, starting with those that leave the request as it is."""
        requirements = self._requirements
        if self._is_over(self._booking.hours) or self._got_rooms_later():
            return
        if rooms := self._choose_rooms(requirements, self._free_room_mask):
            yield Remedy(RemedyKind.ASK_AGAIN, rooms)
            return
        if self._parameters.classrooms + self._parameters.labs == 1:
            yield from self._nearly_free_room()
            yield from self._several_rooms()
            yield from self._find_move_remedies()
        if requirements.hours and not requirements.dates:
            yield from self._other_times()
        for need in requirements.needs:
            if rooms := self._choose_rooms(
                requirements._replace(
                    needs=tuple(other_need for other_need in requirements.needs if other_need != need)
                ),
                self._free_room_mask,
            ):
                yield Remedy(RemedyKind.WITHOUT_FEATURE, rooms, feature=need)
        if rooms := self._choose_rooms(requirements, self._free_room_mask, partial=True):
            yield Remedy(RemedyKind.FEWER_ROOMS, rooms)

    def find_smaller_rooms(self) -> list[Room]:
        parameters, requirements = self._parameters, self._requirements
        if self._booking.term.closed_seq is not None or self._is_over(self._booking.hours) or self._got_rooms_later():
            return []
        any_size = requirements._replace(seats=0)
        rooms = []
        for position in positions_in(available_rooms(self._catalog, self._free_room_mask, any_size)):
            room = self._catalog.rooms[position]
            if 0 < room.seats < requirements.seats and planned_room(
                self._catalog, self._free_room_mask, parameters.classrooms, parameters.labs, any_size, room.id
            ):
                rooms.append(room)
        return sorted(rooms, key=lambda room: -room.seats)

    def _nearly_free_room(self) -> Iterator[Remedy]:
        """Yield the suitable room with the fewest taken dates, and a substitute for each date that has one."""
        catalog, requirements = self._catalog, self._requirements
        if self._calendar is None or not may_have_taken_dates(self._booking.requirements, self._booking.room_count):
            return
        suitable = rooms_suitable_for(catalog, requirements)
        taken_meetings = taken_meetings_by_room(catalog, self._calendar, self._times, suitable, self._free_rooms_during)
        for _, positions in groupby(taken_meetings, key=lambda position: len(taken_meetings[position])):
            rooms = self._choose_rooms(requirements, catalog.mask(positions))
            # A preference may select a joined room, which can be taken more often than each of its parts.
            if rooms and (position := catalog.ids.index(rooms[0])) in taken_meetings:
                taken_dates = self._find_substitutes(position, taken_meetings[position])
                yield Remedy(RemedyKind.NEARLY_FREE, rooms, taken_dates=tuple(taken_dates))
                return

    def _find_substitutes(self, position: int, meetings: Sequence[Occurrence]) -> Iterator[TakenDate]:
        assert self._calendar is not None
        earlier_substitutes = 0
        for meeting in meetings:
            times = Times((span_on_date(*meeting, self._calendar),))
            free_mask = self._free_rooms_during(times)
            # Students should have to find as few rooms as possible.
            rooms = self._choose_rooms(self._requirements, free_mask & earlier_substitutes)
            rooms = rooms or self._choose_rooms(self._requirements, free_mask)
            earlier_substitutes |= self._catalog.mask(map(self._catalog.ids.index, rooms))
            yield TakenDate(meeting, rooms[0] if rooms else "", self._occupant_name(position, times))

    def _free_rooms_during(self, meeting: Times) -> int:
        return self._occupancy.free_rooms(self._faculty_id, hours_from_spans(meeting.spans, skips_breaks=False))

    def _occupant_name(self, position: int, meeting: Times) -> str:
        """Return the name of a booking that has a room during a meeting, or "" if the room is merely closed."""
        hours = hours_from_spans(meeting.spans, skips_breaks=False)
        parts = self._catalog.bits[position]
        holders = list(self._occupancy.conflicting_occupants(hours, parts))
        holders += [use.holder for use in self._occupancy.conflicting_uses(hours) if use.holder and use.rooms & parts]
        return self._history.booking(holders[0].row).name if holders else ""

    def _several_rooms(self) -> Iterator[Remedy]:
        """Yield the classrooms over which an exam or another event could be spread."""
        booking = self._booking
        fit = with_headcount(self._requirements, self._requirements.seats)
        is_event = (
            is_single_date(booking.requirements) or len(booking.dated_times(Times.of(booking.hours)).occurrences()) == 1
        )
        may_spread = not (self._parameters.labs or booking.owner)
        if is_event and may_spread and (rooms := choose_by_fit(self._catalog, self._free_room_mask, 0, 0, False, fit)):
            yield Remedy(RemedyKind.SEVERAL_ROOMS, self._room_names(rooms))

    def _other_times(self) -> Iterator[Remedy]:
        pattern = self._requirements._replace(schedule=(), skips_breaks=False)
        if not self._choose_rooms(pattern, self._catalog.every & self._catalog.rooms_open_to(self._faculty_id)):
            return  # no time can help a request that would not fit in an empty term
        bookings = (booking.requirements for booking in self._history.bookings(self._parameters.term, [CONFIRMED]))
        teaching_hours = TeachingHours.usual(bookings, for_series=not is_single_date(self._booking.requirements))
        rules = self._history.rules(self._parameters.term)
        for hours, _ in teaching_hours.other_times(pattern, self._first_free_room, rules=rules):
            free_mask = self._occupancy.free_rooms(self._faculty_id, self._times_at(without_weeks(hours)))
            yield Remedy(RemedyKind.OTHER_TIME, self._choose_rooms(pattern, free_mask), hours=hours)

    def _got_rooms_later(self) -> bool:
        """Return whether the same section of the same program has since got rooms, perhaps with other requirements."""
        denial, term = self._booking, self._parameters.term
        section = denial.faculty_id, denial.program_id, denial.requirements.group
        states = {
            later.state
            for later in self._history.bookings(term, (HELD, CONFIRMED), after=denial.number)
            if (later.faculty_id, later.program_id, later.requirements.group) == section and later.placements
        }
        # The section's exam or lab leaves the denial of its lecture open.
        return HELD in states or (CONFIRMED in states and denial.row not in open_denials(self._history, term))

    def _choose_rooms(self, requirements: Requirements, free_mask: int, *, partial: bool = False) -> Sequence[str]:
        counts = self._parameters.classrooms, self._parameters.labs
        own_rooms = preferred_department_rooms(self._catalog, self._booking.course_names, requirements)
        return self._room_names(choose_by_fit(self._catalog, free_mask, *counts, partial, requirements, own_rooms))

    def _first_free_room(self, requirements: Requirements) -> str | None:
        times = self._times_at(requirements.hours)
        if self._is_over(times) or moves_into_break(self._times, times, self._calendar):
            return None
        rooms = self._choose_rooms(requirements, self._occupancy.free_rooms(self._faculty_id, times))
        return rooms[0] if rooms and not self._instructors_times.overlaps(Times.of(times)) else None

    @cached_property
    def _instructors_times(self) -> Times:
        """The meetings of the other classes of the request's instructors."""
        return union(
            other.times_of(account, self._parameters.term, self._calendar)
            for account in self._requirements.accounts
            for other in classes_of(self._history, account)
            if other.key != self._booking.key
        )

    def _room_names(self, selection: RoomSelection | None) -> Sequence[str]:
        return [self._catalog.ids[position] for rooms in selection or () for position in rooms]

    def _find_move_remedies(self) -> Iterator[Remedy]:
        """Yield moves of one confirmed allocation to a free room, after which the request fits into its old room."""
        catalog, history = self._catalog, self._history
        conflicting_occupants = list(self._occupancy.conflicting_occupants(self._times))
        occupied_rooms = shared_rooms = 0
        for use in self._occupancy.conflicting_uses(self._times):
            occupied_rooms |= use.rooms
        for holder in conflicting_occupants:
            shared_rooms |= occupied_rooms & catalog.bits[holder.position]
            occupied_rooms |= catalog.bits[holder.position]
        moves_left = MOVES_MAX
        for holder in sorted(conflicting_occupants, key=lambda holder: catalog.rooms[holder.position].seats):
            vacated_rooms = catalog.bits[holder.position] & ~shared_rooms & catalog.rooms_open_to(self._faculty_id)
            if (
                holder.waits
                or not available_rooms(catalog, self._free_room_mask | vacated_rooms, self._requirements)
                & ~self._free_room_mask
            ):
                continue
            rooms = self._choose_rooms(self._requirements, self._free_room_mask | vacated_rooms)
            if rooms and (
                destination := self._find_replacement_room(holder, catalog.bits[catalog.ids.index(rooms[0])])
            ):
                yield Remedy(RemedyKind.MOVE_OTHER, rooms, other=history.booking(holder.row).name, to=destination[0])
                if not (moves_left := moves_left - 1):
                    return

    def _find_replacement_room(self, holder: OccupiedRoom, excluded_rooms: int) -> Sequence[str]:
        """Return the room, if any, that a correction would choose for an occupant, other than `excluded_rooms`."""
        booking = self._history.booking(holder.row)
        room, requirements = self._catalog.rooms[holder.position], booking.requirements
        if not (requirements.seats or requirements.needs or requirements.wishes):
            requirements = requirements._replace(seats=room.seats)
        times = searched_hours(requirements.times, self._calendar, self._first_day)
        free_mask = self._occupancy.free_rooms(booking.faculty_id, times) & ~excluded_rooms
        labs = int(room.kind == LAB or holder.mobile)
        own_rooms = preferred_department_rooms(self._catalog, booking.course_names, requirements)
        return self._room_names(best_fit(self._catalog, free_mask, 1 - labs, labs, False, requirements, own_rooms))
