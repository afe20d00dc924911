"""Query when one request has each of its rooms, how corrections changed that, and when each room is booked."""

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import date
from typing import NamedTuple

from projections.rooms.domain.dated_times import DatedTimes, RoomPlacement
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import ALWAYS, NEVER, Times, union
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import requested_times
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CLOSED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.placements import PlacementQuery, RoomClosure
from projections.rooms.queries.room_uses import occupants
from projections.rooms.queries.upcoming import upcoming_placements, upcoming_times


class Schedule(NamedTuple):
    """When a request meets, and when it has each room. `unplaced` is None unless it lacks a room at some times."""

    when: DatedTimes
    placements: Sequence[RoomPlacement]
    unplaced: DatedTimes | None

    @property
    def is_split(self) -> bool:
        """Whether it has any room for only some of its meetings."""
        return not all(placement.when.covers_all_times for placement in self.placements)


class DatedMove(NamedTuple):
    """A move from `room` to `to`. `room` is empty if the request had none, and `to` is None if it gets none."""

    room: str
    to: str | None
    when: DatedTimes


class Revision(NamedTuple):
    """The effect of the correction `seq` on a request: its moves, and its requirements before and after."""

    request: int
    seq: int
    ts_us: int
    reason: str
    moves: Sequence[DatedMove]
    before: Requirements
    after: Requirements
    result: Schedule


class BookedTimes(NamedTuple):
    """The times at which a request occupies a room."""

    request: int
    when: DatedTimes

    def overlaps(self, hours: Hours) -> bool:
        """Return whether it conflicts with a request for these times (`Requirements.times`)."""
        return not hours or self.when.times.overlaps(requested_times(self.when.calendar, hours))


class ClosureUpdate(NamedTuple):
    """The times at which a correction closed or reopened a room."""

    room: str
    closes: bool
    when: DatedTimes


def schedule_of(history: RequestHistory, request: int, seq: int | None = None, today: date | None = None) -> Schedule:
    """Return a request's schedule after event `seq`, by default the latest. An ended request keeps its last rooms.

    With `today`, a request that still has meetings is described from that day on (see `queries.upcoming`).
    One that met and then ended with its term has only the meetings that took place.
    """
    booking = history.booking_by_number(request, seq)
    dropped_times = booking.dropped_times if booking.state == CLOSED else NEVER

    def until_closing(when: DatedTimes) -> DatedTimes:
        return when._replace(stored=when.stored - dropped_times)

    if not dropped_times or not until_closing(booking.dated_times(Times.of(booking.hours))).times:
        return schedule_of_booking(booking, today)
    when, placements, unplaced = schedule_of_booking(booking)
    placements = [RoomPlacement(room, until_closing(times)) for room, times in placements if until_closing(times).times]
    unplaced = until_closing(unplaced) if unplaced and until_closing(unplaced).times else None
    return Schedule(until_closing(when), placements, unplaced)


def schedule_of_booking(booking: Booking, today: date | None = None) -> Schedule:
    requirements, hours, placements = booking.requirements, booking.hours, booking.placements
    ids = booking.term.catalog.ids
    dated_times = booking.dated_times(Times.of(hours))
    room_placements = [RoomPlacement(ids[room], booking.dated_times(times)) for room, times, _ in placements]
    unplaced_dates = booking.dated_times(booking.unplaced_times)
    if today is None or (upcoming := upcoming_times(dated_times, requirements, today)) is None:
        return Schedule(dated_times, room_placements, unplaced_dates if unplaced_dates.times else None)
    return Schedule(
        upcoming,
        upcoming_placements(room_placements, requirements, today),
        upcoming_times(unplaced_dates, requirements, today) if unplaced_dates.times else None,
    )


def room_ids_of(booking: Booking, today: date | None = None) -> tuple[str, ...]:
    """Return a booking's current or last rooms; with `today`, those from then on."""
    if not booking.revision_seqs:
        return booking.proposed_room_ids
    return tuple(room for room, _ in schedule_of_booking(booking, today).placements)


def past_placements_of(history: RequestHistory, request: int) -> list[RoomPlacement]:
    """Return the rooms that a released request keeps for the meetings before its release."""
    booking = history.booking_by_number(request)
    ids = booking.term.catalog.ids
    return [RoomPlacement(ids[room], booking.dated_times(times)) for room, times, _ in booking.past_placements]


def revisions_at(history: RequestHistory, seq: int) -> list[Revision]:
    """Return the effect of event `seq` on each request that it moved or amended, in the order of its moves."""
    steps = {step.after.row: step for step in history.logged_steps_at(seq) if step.kind == "Corrected"}
    rows = dict.fromkeys((*(move.row for move in history.moves_at(seq)), *steps))
    return [_build_revision(steps[row]) for row in rows]


def bookings_of(
    history: RequestHistory,
    term: str,
    rooms: Collection[str] | None = None,
    *,
    today: date | None = None,
    with_past: bool = False,
) -> Mapping[str, Sequence[BookedTimes]]:
    """Return the bookings and proposals of each occupied single room in weekly order; for a closed term, its last.

    `rooms` limits the result to these rooms, and `today` to that day onward (see `queries.upcoming`). `with_past` adds
    the past meetings of released requests, for questions about dates.
    """
    term_history = history.terms[term]
    seq = term_history.last_seq or history.seq
    bookings = defaultdict[str, list[BookedTimes]](list)
    uses = occupants(history, term_history, seq, rooms, today=today, with_past=with_past, until_closing=True)
    for holder, dated_times in uses:
        room = term_history.catalog.rooms[holder.position]
        for single_room in room.parts or (room.id,):
            bookings[single_room].append(BookedTimes(history.booking(holder.row).number, dated_times))
    return {
        room: sorted(room_bookings, key=weekly_order)
        for room, room_bookings in bookings.items()
        if rooms is None or room in rooms
    }


def weekly_order(booking: BookedTimes) -> tuple[object, ...]:
    return booking.when.stored.spans, booking.request


def limited_closures(
    history: RequestHistory, term: str, seq: int | None = None, today: date | None = None
) -> Mapping[str, RoomClosure]:
    """Return the closures that cover only some dates or hours, by room. A term that is not open has none.

    With `today`, a closure that is over is left out, and so is one that covers the rest of the term.
    """
    closures = PlacementQuery(history, term, seq).closures(today) if term in history.terms else ()
    limited = {}
    for closure in closures:
        upcoming = upcoming_times(closure.when, ANY, today)
        if upcoming is not None and upcoming.stored != ALWAYS:
            limited[closure.room] = closure
    return limited


def closure_updates(history: RequestHistory, term: str, seq: int) -> Iterator[ClosureUpdate]:
    """Yield what event `seq` closed and reopened. A closure counts even where another already covered it."""
    term_history = history.terms[term]
    scopes = {each.room: each.scope for each in term_history.closure_changes if each.seq == seq and each.closes}
    old_closures = term_history.closures_at(seq - 1)
    new_closures = term_history.closures_at(seq)
    for room in sorted(old_closures.keys() | new_closures.keys()):
        old_times = old_closures.get(room, NEVER)
        new_times = new_closures.get(room, NEVER)
        closed_times = (new_times - old_times) | (new_times & scopes.get(room, NEVER))
        for is_closing, times in ((True, closed_times), (False, old_times - new_times)):
            if times:
                yield ClosureUpdate(
                    term_history.latest_id(room, seq), is_closing, DatedTimes(times, (), term_history.calendar_at(seq))
                )


def _build_revision(step: BookingStep) -> Revision:
    ids = step.after.term.catalog.ids
    previous_schedule, result = map(schedule_of_booking, step)
    old_times = {room: dated_times.stored for room, dated_times in previous_schedule.placements}
    new_times = {room: dated_times.stored for room, dated_times in result.placements}
    moves = []
    for move in step.moves:
        room, destination = "" if move.room is None else ids[move.room], None if move.to is None else ids[move.to]
        vacated_times = old_times.get(room, NEVER) - new_times.get(room, NEVER)
        gained_times = new_times.get(destination or "", NEVER) - old_times.get(destination or "", NEVER)
        if destination is None:  # other moves may have taken it from this room to another at some times
            vacated_times = (
                vacated_times - union(times - old_times.get(other, NEVER) for other, times in new_times.items())
                or vacated_times
            )
        # If the meeting times changed too, the times that it left and gained differ.
        times = gained_times if previous_schedule.when != result.when else vacated_times & gained_times
        moves.append(
            DatedMove(
                room,
                destination,
                result.when._replace(stored=times or gained_times or vacated_times or result.when.stored),
            )
        )
    before, after = step.before.requirements, step.after.requirements
    return Revision(step.after.number, step.seq, step.ts_us, step.reason or "", moves, before, after, result)
