"""Explain the result of a request.

The policy that decided the request is run again on the rooms that were free just before it. Suitable rooms that the
request did not get are listed with the requests that occupied them.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import reduce
from itertools import chain, islice
from operator import or_
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Catalog, positions_in
from projections.rooms.domain.headcount import seats_in
from projections.rooms.domain.meeting_times import (
    Hours,
    Span,
    has_weeks_per_meeting,
    hours_from_spans,
    hours_overlap,
    meetings,
    restrict_to_weeks,
    sorted_hours,
    spans_of,
    weeks_in,
)
from projections.rooms.domain.requested_dates import spans_overlapping
from projections.rooms.domain.requirements import ANY, Requirements, allocation_requirements, section_name
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.events import OVER_CAPACITY
from projections.rooms.history.booking import Booking
from projections.rooms.history.records import OccupiedRoom, RequestParameters
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.base import PLANNED, POLICIES, POLICY_NAMES, RoomSelection
from projections.rooms.policies.best_fit import (
    BY_FIT,
    available_rooms,
    catalog_index,
    choose_rooms,
    reserved_for_others,
    rooms_suitable_for,
)
from projections.rooms.policies.departments import preferred_department_rooms
from projections.rooms.policies.fewest_rooms import choose_by_fit
from projections.rooms.queries.occupancy import Occupancy
from projections.rooms.queries.room_uses import RoomUse

SHOWN_MAX: Final = 5

WHOLE: Final = "whole"
MOBILE: Final = "mobile"
FEWER: Final = "fewer"
NOT_ENOUGH: Final = "not_enough"
"""Values of `ResultExplanation.code`: all rooms; all rooms, some as mobile labs; fewer rooms, as the request allowed;
no rooms.
"""

NEAR_US: Final = 60_000_000
OTHERS_MAX: Final = 20
LOOKED_AT_MAX: Final = 1_000


class BlockingRequest(NamedTuple):
    """A request that occupied a room.

    `hours` holds its conflicting meetings, and is empty if it had the room all week. `term` is set if it belongs to
    another term; the weeks of `hours` are still those of the explained request's term.
    `new_name` is its displayed name, if that was changed.
    """

    request: int
    program: str
    group: str
    hours: Hours
    term: str = ""
    new_name: str = ""

    @property
    def display_label(self) -> str:
        """The section's display name, followed by its term if that is another."""
        name = self.new_name or section_name(self.program, self.group)
        return f"{name} ({self.term})" if self.term else name


class UnavailableRooms(NamedTuple):
    """Rooms that were occupied by the same requests. `by` is empty if the rooms were closed."""

    rooms: Sequence[str]
    by: Sequence[BlockingRequest]


def find_blocking_requests(
    past: RequestHistory,
    catalog: Catalog,
    holders: Sequence[OccupiedRoom],
    wish: RequestParameters,
    rooms: int,
    shown_max: int = SHOWN_MAX,
    seq: int | None = None,
    other_uses: Sequence[RoomUse] = (),
) -> tuple[Sequence[UnavailableRooms], int]:
    """Return the requests that occupied the suitable `rooms`, and the number of rooms omitted beyond `shown_max`.

    `holders` lists the occupants of all rooms at the time of the decision, which followed event `seq`, and
    `other_uses` the result of `Occupancy.conflicting_uses`.
    """
    requirements = wish.fit or ANY
    occupants = defaultdict[int, list[BlockingRequest]](list)
    seq = past.seq if seq is None else seq
    for holder in holders:
        if past.is_occupying(holder, seq, requirements.times):
            for position in positions_in(catalog.bits[holder.position]):
                occupants[position].append(_build_blocking_request(past, holder, requirements.times, seq))
    wanted_times = requested_times(past.terms[wish.term].calendar_at(seq), requirements.times)
    for use in other_uses:
        if use.holder is not None:
            blocker = _blocker_at(past.booking(use.holder.row), spans_overlapping(use.times.spans, wanted_times))
            for position in positions_in(use.rooms):
                occupants[position].append(blocker if use.term == wish.term else blocker._replace(term=use.term))
    rooms_by_occupants = defaultdict[tuple[BlockingRequest, ...], list[str]](list)
    distinct_rooms = list(_non_overlapping_rooms(catalog, rooms, wish))
    for room in distinct_rooms[:shown_max]:
        blockers = {occupant: None for position in positions_in(catalog.bits[room]) for occupant in occupants[position]}
        rooms_by_occupants[tuple(blockers)].append(catalog.ids[room])
    groups = [
        UnavailableRooms(ids, sorted(blockers, key=_occupant_sort_key)) for blockers, ids in rooms_by_occupants.items()
    ]
    return groups, len(distinct_rooms[shown_max:])


def _non_overlapping_rooms(catalog: Catalog, room_mask: int, parameters: RequestParameters) -> Iterator[int]:
    """Yield rooms that share no physical space, in the order in which the allocation policy would choose them."""
    index = catalog_index(catalog)
    used_space = 0
    if not parameters.labs:
        room_mask &= ~index.labs
    preferred_kind = index.labs if not parameters.classrooms else 0
    area = index.everywhere
    order = area.by_seats if parameters.fit and parameters.fit.seats else area.positions
    for position in sorted(
        order, key=lambda position: (index.joined >> position & 1, not preferred_kind >> position & 1)
    ):
        if room_mask >> position & 1 and not catalog.bits[position] & used_space:
            used_space |= catalog.bits[position]
            yield position


def _build_blocking_request(
    history: RequestHistory, holder: OccupiedRoom, requested_hours: Hours, seq: int
) -> BlockingRequest:
    """Return an occupant's meetings that conflict with `requested_hours`, in the weeks in which it has the room."""
    booking = history.booking(holder.row, seq)
    requirements = booking.requirements
    if has_weeks_per_meeting(booking.hours):
        times = booking.dated_times(booking.times_in(holder.position)).times
        conflicting_times = times & requested_times(booking.calendar, requested_hours)
        return _blocker_at(history.booking(holder.row), spans_overlapping(spans_of(booking.hours), conflicting_times))
    hours_in_room = [hours for hours in history.occupied_hours(holder, seq) if hours_overlap(hours, requested_hours)]
    occupant_meetings = (
        meetings(requirements.hours) if requirements.hours else chain.from_iterable(map(meetings, hours_in_room))
    )
    conflicts = set()
    for meeting in occupant_meetings:
        if hours_overlap(meeting, requested_hours) and any(hours_overlap(meeting, hours) for hours in hours_in_room):
            conflicts.add(meeting)
    weeks = reduce(or_, map(weeks_in, hours_in_room), 0) if all(map(weeks_in, hours_in_room)) else 0
    return _blocker(history.booking(holder.row), restrict_to_weeks(sorted_hours(conflicts), weeks))


def _blocker(booking: Booking, hours: Hours) -> BlockingRequest:
    requirements = booking.requirements
    return BlockingRequest(booking.number, booking.program, requirements.group, hours, new_name=requirements.name)


def _blocker_at(booking: Booking, spans: tuple[Span, ...]) -> BlockingRequest:
    weeks = {weeks for _, _, weeks in spans}
    hours = (
        restrict_to_weeks(sorted_hours(span[:2] for span in spans), *weeks)
        if len(weeks) == 1
        else hours_from_spans(spans, False)
    )
    return _blocker(booking, hours if spans else ())


def _occupant_sort_key(occupant: BlockingRequest) -> tuple[Hours, int]:
    return occupant.hours, occupant.request


class ResultExplanation(NamedTuple):
    """The explanation of a result: the rooms that were requested, free and granted.

    A room is suitable if it meets the requirements in `fit`.

    - `free_classrooms`, `free_labs`: suitable rooms that were free, including joined rooms
    - `classrooms`, `labs`, `mobile`: rooms granted
    - `missing`: how many of the requested rooms were not available
    - `building`: the building of all granted rooms; None if there are no rooms or several buildings
    - `others`: up to OTHERS_MAX other requests for the term that were pending or were decided in the preceding minute,
      by number, newest first
    - `shared`: for an all-week request, suitable rooms that were free only at some times
    - `kept`, `kept_for`: suitable free rooms reserved for other faculties, and the names of those faculties
    - `taken`, `taken_more`: if rooms were missing, some suitable rooms with the requests that occupied them, and the
      number of further such rooms
    - `is_planned`: whether the sender chose the room: a user, or the plan of an import
    - `is_over_capacity`: whether an operator chose it although it has too few seats. Free rooms are then of any size
    - `seats`: for a spread request, the seats that it got, or the most that were free. If too few, `missing` is 1
    - `has_taken_dates`: whether it got a room that was taken on some of its dates. That room does not count as free
    - `largest_seats`: if every room of the term had too few seats, those of the largest one
    """

    code: str
    asked_classrooms: int
    asked_labs: int
    free_classrooms: int
    free_labs: int
    classrooms: int
    labs: int
    mobile: int
    missing: int
    building: str | None
    others: Sequence[int]
    fit: Requirements | None = None
    shared: int = 0
    kept: int = 0
    kept_for: Sequence[str] = ()
    taken: Sequence[UnavailableRooms] = ()
    taken_more: int = 0
    is_planned: bool = False
    is_over_capacity: bool = False
    seats: int = 0
    has_taken_dates: bool = False
    largest_seats: int = 0


def build_explanation(chronicle: RequestHistory, number: int) -> ResultExplanation:
    """Explain the result of the request with this number. Raises KeyError if there is no such request."""
    booking = chronicle.booking_by_number(number, at=number)
    parameters, term, faculty_id = booking.parameters, booking.term, booking.faculty_id
    if parameters.policy != BY_FIT.number and booking.room_count:
        parameters = parameters._replace(fit=allocation_requirements(parameters.fit))
    requirements = parameters.fit or ANY
    hours = requirements.times
    catalog = term.catalog_at(number)
    allowed_rooms = catalog.rooms_open_to(faculty_id)
    occupancy = Occupancy(chronicle, term, number - 1)
    granted_rooms = catalog.mask(chain.from_iterable(booking.proposed_rooms))
    has_taken_dates = bool(booking.completion_seq)
    if not has_taken_dates and any(use.rooms & granted_rooms for use in occupancy.conflicting_uses(hours)):
        occupancy.other_uses = []  # an older release decided without regard to other terms
    vacant_rooms = catalog.every & ~(occupancy.occupied_during(hours) | term.closed_rooms_during(number - 1, hours))
    free_rooms = vacant_rooms & allowed_rooms

    planned_selection = booking.proposed_rooms if parameters.policy in (PLANNED, OVER_CAPACITY) else None
    if booking.room_count:
        seats = 0
        own_rooms = preferred_department_rooms(catalog, booking.course_names, requirements)
        selection, missing_count = _rerun_policy(catalog, free_rooms, own_rooms, parameters, planned_selection)
    else:
        obtainable = planned_selection or choose_by_fit(catalog, free_rooms, 0, 0, True, requirements) or _NO_ROOMS
        seats = seats_in(catalog, obtainable.classrooms)
        selection = booking.proposed_rooms
        missing_count = int(seats < booking.headcount)

    suitable_free, suitable_vacant, labs = free_rooms, vacant_rooms, catalog.labs
    if parameters.fit is not None:  # only a request with requirements can get a joined room
        enforced = requirements._replace(seats=0) if parameters.policy == OVER_CAPACITY else requirements
        suitable_free = available_rooms(catalog, free_rooms, enforced)
        suitable_vacant = available_rooms(catalog, vacant_rooms, requirements)
        labs = catalog_index(catalog).labs
    reserved_rooms = 0
    if catalog.kept:
        reserved_rooms = suitable_vacant & reserved_for_others(catalog, faculty_id, parameters.labs, requirements)

    unavailable: Sequence[UnavailableRooms] = ()
    omitted_count = shared_count = largest_seats = 0
    if missing_count:
        if booking.room_count and not rooms_suitable_for(catalog, Requirements(seats=requirements.seats)):
            largest_seats = max((room.seats for room in catalog.current_rooms), default=0)
        suitable_rooms = rooms_suitable_for(catalog, requirements) & allowed_rooms
        occupied_rooms = suitable_rooms & ~available_rooms(catalog, free_rooms, requirements)
        listed_rooms = catalog.mask(islice(_non_overlapping_rooms(catalog, occupied_rooms, parameters), SHOWN_MAX))
        occupants = list(occupancy.conflicting_occupants(hours, listed_rooms))
        unavailable, omitted_count = find_blocking_requests(
            chronicle,
            catalog,
            occupants,
            parameters,
            occupied_rooms,
            seq=number - 1,
            other_uses=occupancy.conflicting_uses(hours),
        )
        if not hours:
            hourly_rooms = (rooms for occupant, rooms in occupancy.groups if chronicle.booking(occupant.row).hours)
            shared_count = (suitable_rooms & reduce(or_, hourly_rooms, 0)).bit_count()

    return ResultExplanation(
        code=_result_code(selection, missing_count),
        asked_classrooms=parameters.classrooms,
        asked_labs=parameters.labs,
        free_classrooms=(suitable_free & ~labs).bit_count(),
        free_labs=(suitable_free & labs).bit_count(),
        classrooms=len(selection.classrooms),
        labs=len(selection.labs),
        mobile=len(selection.mobile),
        missing=missing_count,
        building=_common_building(catalog, selection),
        others=_concurrent_requests(chronicle, booking, occupancy.waiting),
        fit=parameters.fit,
        shared=shared_count,
        kept=reserved_rooms.bit_count(),
        kept_for=catalog.owning_faculties(reserved_rooms),
        taken=unavailable,
        taken_more=omitted_count,
        is_planned=planned_selection is not None,
        is_over_capacity=parameters.policy == OVER_CAPACITY,
        seats=seats,
        has_taken_dates=has_taken_dates,
        largest_seats=largest_seats,
    )


def _rerun_policy(
    catalog: Catalog,
    free_rooms: int,
    own_rooms: int,
    parameters: RequestParameters,
    planned_selection: RoomSelection | None,
) -> tuple[RoomSelection, int]:
    """Return the rooms that a request got, and the number of requested rooms that were not available."""
    policy = POLICIES.get(POLICY_NAMES[parameters.policy], BY_FIT)
    classrooms, labs = parameters.classrooms, parameters.labs

    def select(*, partial: bool) -> RoomSelection:
        return (
            choose_rooms(policy, catalog, free_rooms, classrooms, labs, partial, parameters.fit, own_rooms) or _NO_ROOMS
        )

    selection = planned_selection or select(partial=parameters.partial)
    # For a denied request, count the rooms that it would have received as a partial request.
    obtainable = select(partial=True) if selection == _NO_ROOMS else selection
    return selection, classrooms + labs - sum(map(len, obtainable))


_NO_ROOMS: Final = RoomSelection((), (), ())


def _result_code(selection: RoomSelection, missing_count: int) -> str:
    if selection == _NO_ROOMS:
        return NOT_ENOUGH
    if missing_count:
        return FEWER
    return MOBILE if selection.mobile else WHOLE


def _common_building(catalog: Catalog, selection: RoomSelection) -> str | None:
    buildings = {catalog.building_at[position] for rooms in selection for position in rooms}
    return catalog.buildings[buildings.pop()].name if len(buildings) == 1 else None


def _concurrent_requests(history: RequestHistory, booking: Booking, waiting: set[int]) -> Sequence[int]:
    """Return the numbers of the term's other requests that were pending or decided shortly before this request."""
    since_us = history.ts_us(booking.number) - NEAR_US
    numbers = set[int]()
    for other in islice(history.search(lambda _: True, before=booking.number), LOOKED_AT_MAX):
        if len(numbers) == OTHERS_MAX or history.ts_us(other.number) < since_us:
            break
        if other.term is booking.term:
            numbers.add(other.number)
    numbers.update(history.booking(row).number for row in waiting)
    return sorted(numbers, reverse=True)[:OTHERS_MAX]
