"""List what needs a decision in a term: sections with a problem of rooms or people, and closed rooms."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from datetime import date
from functools import cache
from typing import Final, NamedTuple

from es.name_validation import fold_for_search
from projections.rooms import events
from projections.rooms.domain.catalog import LAB, Catalog, Room, positions_in
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.instructors import taught_meetings
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.placements import whole_meetings
from projections.rooms.domain.requested_dates import seats_during, times_by_enrollment
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED, DENIED, RELEASED
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.best_fit import best_fit
from projections.rooms.policies.departments import preferred_department_rooms
from projections.rooms.policies.fewest_rooms import choose_by_fit, rooms_for_headcount
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.denial_trace import DenialTrace
from projections.rooms.queries.lost_features import find_lost_features
from projections.rooms.queries.placements import PlacedSection, PlacementQuery, RoomShortage
from projections.rooms.queries.room_uses import RoomUse, occupants, uses_in_other_terms
from projections.rooms.queries.unplaced_meetings import UnplacedMeetings
from projections.rooms.queries.upcoming import are_meetings_over, first_remaining_day

NO_ROOM: Final = "no_room"
SOME_DATES: Final = "no_room_on_some_dates"
OVER_CAPACITY: Final = "over_capacity"
LACKS_FEATURE: Final = "lacks_feature"
CLOSED_ROOM: Final = "closed_room"
COLLISION: Final = "room_in_other_term"
"""Older releases could give one room to two terms at once."""
REMOVED_PERSON: Final = "removed_person"
KINDS: Final = (NO_ROOM, SOME_DATES, OVER_CAPACITY, LACKS_FEATURE, CLOSED_ROOM, COLLISION, REMOVED_PERSON)


class PendingSection(NamedTuple):
    """A section that needs a room, a better one, one that no other term uses, or a removed person's successor.

    fit                its requirements; if it is over capacity, with the largest enrollment at `when`
    when               the remaining meetings that this concerns
    room               the smallest of its rooms, if it is over capacity; for a collision, the contested room
    larger             a suitable room that is free at `when`
    granted            the number of rooms that it should have, if it lacks some of several
    is_unsatisfiable   whether no room of the term meets its requirements
    other_term         for a collision, the other term
    other_name         for a collision, the other section; empty if the other term has closed the room
    free_rooms         if it lacks rooms or has `unseated` people, suitable ones that are free at `when`
    removed_account    the removed person who teaches at `when`, or who asked for the room
    unseated           the most people of its headcount who lack a seat. `fit.seats` is then the headcount
    has_free_dates     whether a room is free for some of its meetings without one, although there are no `free_rooms`
    lost_features      the required features that `room` has lost
    """

    kind: str
    request: int
    transaction_id: str
    faculty_id: int
    name: str
    fit: Requirements
    when: DatedTimes
    is_denied: bool = False
    room: Room | None = None
    larger: Room | None = None
    granted: int = 0
    is_unsatisfiable: bool = False
    other_term: str = ""
    other_name: str = ""
    free_rooms: tuple[str, ...] = ()
    removed_account: str = ""
    unseated: int = 0
    has_free_dates: bool = False
    lost_features: tuple[str, ...] = ()

    @property
    def could_get_room(self) -> bool:
        """Whether it has meetings without any room, and one is free for at least one of them."""
        return not self.unseated and (bool(self.free_rooms) or self.has_free_dates)


class PendingClosure(NamedTuple):
    """Rooms that are closed for the same reason, and the remaining times of their closure."""

    rooms: tuple[str, ...]
    when: DatedTimes
    reason: str


class PendingDecisions(NamedTuple):
    """Sections in the order of KINDS, largest first, and closures in order of their next date."""

    sections: tuple[PendingSection, ...] = ()
    closures: tuple[PendingClosure, ...] = ()


def pending_decisions(
    history: RequestHistory, term: str, availability: Availability, today: date, minute: int = 0
) -> PendingDecisions:
    """Return what needs a decision from `today` on, at `minute` of that day. Raises KeyError for an unknown term."""
    calendar = availability.calendar
    if history.terms[term].closed_seq is not None or (calendar is not None and today > calendar.last):
        return PendingDecisions()
    remaining_times = ALWAYS if calendar is None else calendar.times(max(today, calendar.first), calendar.last)
    query = PlacementQuery(history, term)
    candidates = list(_denied_sections(history, term, remaining_times))
    crowded = {
        booking.number: _build_crowded_exam(booking, unseated, availability)
        for booking, unseated in query.bookings_above_headcount(remaining_times)
    }
    for shortage in query.shortages():
        section = _build_unplaced_section(shortage, remaining_times)
        if section.request not in crowded or shortage.section.unplaced:
            candidates.append(section)
        elif section.when.times.overlaps(remaining_times):
            crowded[section.request] = crowded[section.request]._replace(
                kind=section.kind, granted=section.granted, room=None
            )
    candidates += crowded.values()
    for booking, room, features, when in find_lost_features(history, term):
        candidates.append(_pending_booking(LACKS_FEATURE, booking, when)._replace(room=room, lost_features=features))
    candidates += _cross_term_collisions(history, term)
    candidates += _sections_of_removed_people(history, term, today, minute)
    for placed_section in query.over_capacity_sections():
        if pending_section := _build_over_capacity_section(history, placed_section, availability, remaining_times):
            candidates.append(pending_section)
    upcoming_sections = (
        pending_section for pending_section in candidates if pending_section.when.times.overlaps(remaining_times)
    )
    free_during = cache(availability.free_during)  # many sections have the same times
    now = Moment(today, minute)
    sections = []
    for section in upcoming_sections:
        if section.kind in (NO_ROOM, SOME_DATES) and not (section.granted or section.unseated):
            first_day = first_remaining_day(section.when.hours, calendar, today, minute)
            free_mask = free_during(section.when.times & (calendar.days(first_day) if calendar else ALWAYS))
            if not are_meetings_over(section.when.hours, calendar, now):
                free_rooms = _choose_free_rooms(history, section, availability.catalog, free_mask)
                section = section._replace(free_rooms=free_rooms)
                if not section.is_denied:
                    booking = history.booking_by_number(section.request)
                    section = _with_rooms_by_date(section, UnplacedMeetings(booking, now, availability))
            if section.fit.headcount and (people := history.booking_by_number(section.request).headcount):
                section = section._replace(fit=section.fit._replace(seats=people))
        sections.append(section._replace(when=_without_past_dates(section.when, remaining_times)))
    sections.sort(
        key=lambda pending_section: (
            KINDS.index(pending_section.kind),
            pending_section.larger is None and not pending_section.free_rooms and not pending_section.has_free_dates,
            -pending_section.fit.seats,
            pending_section.request,
        )
    )
    return PendingDecisions(tuple(sections), tuple(_pending_closures(query, today, remaining_times)))


def _denied_sections(history: RequestHistory, term: str, remaining_times: Times) -> Iterator[PendingSection]:
    trace = DenialTrace(_requests_that_may_replace_denials(history, term))
    denials = [history.booking(row) for row in sorted(trace.open_rows)]
    # A denial that an undo has reopened does not get back the meetings that ended earlier that day.
    has_reopened = any(denial.number in trace.successors for denial in denials)
    superseded = trace.superseded_meetings() if has_reopened else {}
    for denial in denials:
        section = _build_denied_section(denial)
        if section.when.times.overlaps(remaining_times - superseded.get(denial.row, NEVER)):
            yield section


def is_accepted_over_capacity(history: RequestHistory, section: PendingSection, today: date) -> bool:
    """Return whether an operator chose a crowded section's room, and it has neither grown nor moved since."""
    if section.kind != OVER_CAPACITY:
        return False
    booking = history.booking_by_number(section.request)
    accepted = booking.at(0)
    if accepted.parameters.policy != events.OVER_CAPACITY or section.fit.seats > accepted.requirements.seats:
        return False
    remaining_times = ALWAYS if booking.calendar is None else booking.calendar.days(today)
    state = booking.to_state()
    # A few meetings in a room that is large enough, as during a closure, leave nothing new to decide.
    return all(
        room.id in booking.proposed_room_ids
        or room.seats >= seats_during(booking.requirements, times, booking.calendar)
        for room, times in state.rooms_during(state.meetings & remaining_times).items()
    )


def _choose_free_rooms(
    history: RequestHistory, section: PendingSection, catalog: Catalog, free_mask: int
) -> tuple[str, ...]:
    """Return the rooms that a section would get among the free ones, or none."""
    booking = history.booking_by_number(section.request)
    counts = booking.parameters.classrooms, booking.parameters.labs
    if booking.headcount and not (section.is_denied or booking.parameters.labs):
        counts = 0, 0  # the granted number of rooms might not seat everyone
    free_mask &= catalog.rooms_open_to(section.faculty_id)
    own_rooms = preferred_department_rooms(catalog, booking.course_names, section.fit)
    selection = choose_by_fit(catalog, free_mask, *counts, False, section.fit, own_rooms)
    return tuple(catalog.ids[position] for positions in selection or () for position in positions)


def _with_rooms_by_date(section: PendingSection, unplaced: UnplacedMeetings) -> PendingSection:
    """Name a booking's usual room if that is free again, or else note whether single meetings could get a room."""
    usual_room = unplaced.usual_room
    if unplaced.times and usual_room is not None and unplaced.times_free_in(usual_room.id) == unplaced.times:
        return section._replace(free_rooms=(usual_room.id,))
    return section._replace(has_free_dates=not section.free_rooms and unplaced.has_any_free_room)


def _without_past_dates(dated_times: DatedTimes, remaining_times: Times) -> DatedTimes:
    """Drop past dates, unless the times cover the whole term and are therefore shown without dates."""
    return (
        dated_times
        if dated_times.covers_all_times
        else dated_times._replace(stored=dated_times.stored & remaining_times)
    )


def open_denials(history: RequestHistory, term: str) -> list[int]:
    """Return the rows of the denied requests that nobody has dismissed and no later request has replaced.

    A request replaces an earlier one of the same section, also at other hours, if it was confirmed or denied in turn.
    It must be for the same weeks and kind of room, so that an exam or a lab does not hide a lecture without a room.
    """
    return sorted(DenialTrace(_requests_that_may_replace_denials(history, term)).open_rows)


def open_denials_among(history: RequestHistory, bookings: Iterable[Booking]) -> set[int]:
    """Return the rows of a few bookings that are `open_denials`, without tracing every other denial of their terms."""
    bookings = list(bookings)
    return DenialTrace.around(history, bookings).open_rows.intersection(booking.row for booking in bookings)


def replacement_of(history: RequestHistory, denial: Booking) -> Booking | None:
    """Return the request that has taken the place of a denied one, if any (see `open_denials`)."""
    latest = DenialTrace(_requests_that_may_replace_denials(history, denial.term.name)).last_replacement(denial)
    return None if latest is denial else latest


def denial_replaced_by(history: RequestHistory, booking: Booking) -> Booking | None:
    """Return the latest denied request of a booking's program whose place the booking took, if any."""
    term = booking.term.name
    earlier = list(history.search(lambda other: other.program == booking.program, term, [DENIED], booking.number))
    if not earlier:
        return None
    replacements = DenialTrace(_requests_that_may_replace_denials(history, term)).replacements
    for denial in earlier:
        if denial.number in replacements and replacements[denial.number].number == booking.number:
            return denial
    return None


def _requests_that_may_replace_denials(history: RequestHistory, term: str) -> Iterator[Booking]:
    """Yield a term's requests from its first denial on, if their name or their origin lets them replace a denial."""
    if not (denials := list(history.bookings(term, [DENIED]))):
        return
    denied_names = {fold_for_search(denial.registered_names[0]) for denial in denials}
    prefixes = {name[:end] for name in denied_names for end in range(1, len(name) + 1)}
    programs = {name for name in history.programs.values() if fold_for_search(name) in prefixes}
    for booking in history.bookings(term, (DENIED, CONFIRMED, RELEASED), after=denials[0].number - 1):
        requirements = booking.requirements
        if booking.program in programs or requirements.further_names or "replaces" in dict(requirements.origin):
            yield booking


def _pending_booking(kind: str, booking: Booking, dated_times: DatedTimes) -> PendingSection:
    return PendingSection(
        kind,
        booking.number,
        booking.transaction_id,
        booking.faculty_id,
        booking.name,
        booking.requirements,
        dated_times,
    )


def _build_denied_section(denial: Booking) -> PendingSection:
    section = _pending_booking(NO_ROOM, denial, denial.dated_times(Times.of(denial.hours)))
    return section._replace(is_denied=True, is_unsatisfiable=denial.is_unsatisfiable)


def _build_crowded_exam(booking: Booking, unseated: dict[int, Times], availability: Availability) -> PendingSection:
    """Describe the meetings at which the most people lack a seat, with the free rooms that would seat more."""
    catalog = availability.catalog
    times = unseated[max(unseated)]
    fit = booking.requirements
    kept = [placement.room for placement in booking.placements if placement.times.overlaps(times)]
    free_mask = (availability.free_during(times) | catalog.mask(kept)) & catalog.rooms_open_to(booking.faculty_id)
    counts = booking.parameters.classrooms, booking.parameters.labs
    rooms = rooms_for_headcount(catalog, free_mask, fit, booking.headcount, kept, counts)
    return _pending_booking(OVER_CAPACITY, booking, booking.dated_times(times))._replace(
        fit=fit._replace(seats=booking.headcount),
        room=min((catalog.rooms[room] for room in kept), key=lambda room: room.seats),
        free_rooms=tuple(catalog.ids[room] for room in rooms if room not in kept),
        unseated=max(unseated),
    )


def _cross_term_collisions(history: RequestHistory, term: str) -> Iterator[PendingSection]:
    """Yield a row for each of the term's sections and each use of its room by another term at the same time."""
    term_history = history.terms[term]
    uses_by_room = defaultdict[int, list[RoomUse]](list)
    for use in uses_in_other_terms(history, term_history, history.seq):
        for room in positions_in(use.rooms):
            uses_by_room[room].append(use)
    catalog = term_history.catalog
    for holder, dated_times in occupants(history, term_history, history.seq) if uses_by_room else ():
        uses = (use for room in positions_in(catalog.bits[holder.position]) for use in uses_by_room.get(room, ()))
        for use in dict.fromkeys(use for use in uses if dated_times.times.overlaps(use.times)):
            meetings = dated_times._replace(stored=dated_times.stored & whole_meetings(dated_times.hours, use.times))
            yield _pending_booking(COLLISION, history.booking(holder.row), meetings)._replace(
                room=catalog.rooms[holder.position],
                other_term=use.term,
                other_name="" if use.holder is None else history.booking(use.holder.row).name,
            )


def _sections_of_removed_people(
    history: RequestHistory, term: str, today: date, minute: int
) -> Iterator[PendingSection]:
    """Yield a row for each booking in which a removed person still has a meeting."""
    people = list(history.directory.people.values())  # a copy, because another thread may apply an event
    for account in [person.account for person in people if person.is_blocked]:
        bookings = history.bookings_of_instructor(account)
        times_by_booking = {booking: taught_meetings(booking.requirements, account) for booking in bookings}
        for booking in history.bookings_of_owner(account):
            if not booking.requirements.accounts:  # otherwise it has been handed over
                times_by_booking[booking] = Times.of(booking.hours)
        for booking, times in times_by_booking.items():
            if booking.term.name != term or booking.reported_state != CONFIRMED:
                continue
            when = booking.dated_times(times)
            if when.calendar is None or any((day, end) > (today, minute) for day, _, end in when.occurrences()):
                yield _pending_booking(REMOVED_PERSON, booking, when)._replace(removed_account=account)


def _build_pending_section(kind: str, section: PlacedSection, dated_times: DatedTimes) -> PendingSection:
    return PendingSection(
        kind=kind,
        request=section.request,
        transaction_id=section.transaction_id,
        faculty_id=section.faculty_id,
        name=section.name,
        fit=section.fit,
        when=dated_times,
    )


def _build_unplaced_section(shortage: RoomShortage, remaining_times: Times) -> PendingSection:
    section, when, grant = shortage
    has_room = any(dated_times.times.overlaps(remaining_times) for _, dated_times in section.placements)
    pending_section = _build_pending_section(SOME_DATES if has_room else NO_ROOM, section, when)
    return pending_section._replace(granted=grant) if has_room and grant > 1 else pending_section


def _build_over_capacity_section(
    history: RequestHistory, section: PlacedSection, availability: Availability, remaining_times: Times
) -> PendingSection | None:
    """Describe the smallest room that the section still outgrows, with the room that an amendment would choose."""
    catalog = availability.catalog
    dates_by_room = dict(section.placements)
    for room in sorted(section.over_capacity, key=lambda candidate: candidate.seats):
        dated_times = dates_by_room[room.id]
        too_large = [
            (seats, times)
            for seats, times in times_by_enrollment(section.fit, dated_times.stored, dated_times.calendar)
            if seats > room.seats and dated_times._replace(stored=times).times.overlaps(remaining_times)
        ]
        if too_large:
            break
    else:
        return None
    dated_times = dated_times._replace(stored=union(times for _, times in too_large))
    requirements = section.fit._replace(seats=max(seats for seats, _ in too_large))
    free_mask = availability.free_during(dated_times.times & remaining_times) | catalog.bits[catalog.ids.index(room.id)]
    labs = int(room.kind == LAB)
    free_mask &= catalog.rooms_open_to(section.faculty_id)
    own_rooms = preferred_department_rooms(
        catalog, history.booking_by_number(section.request).course_names, requirements
    )
    selection = best_fit(catalog, free_mask, 1 - labs, labs, False, requirements, own_rooms)
    larger = next((catalog.rooms[position] for positions in selection or () for position in positions), None)
    return _build_pending_section(OVER_CAPACITY, section, dated_times)._replace(
        fit=requirements, room=room, larger=larger
    )


def _pending_closures(query: PlacementQuery, today: date, remaining_times: Times) -> Iterator[PendingClosure]:
    rooms_by_closure: defaultdict[tuple[DatedTimes, str], list[str]] = defaultdict(list)
    for room, dated_times, _, reason in query.closures(today):
        if dated_times.times.overlaps(remaining_times):
            rooms_by_closure[_without_past_dates(dated_times, remaining_times), reason].append(room)
    for dated_times, reason in sorted(rooms_by_closure, key=lambda key: key[0].occurrences()[:1]):
        yield PendingClosure(tuple(rooms_by_closure[dated_times, reason]), dated_times, reason)
