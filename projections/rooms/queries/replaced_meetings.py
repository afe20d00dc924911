"""Compare bookings with their replacements meeting by meeting, however they are divided or combined."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import product

from projections.rooms.domain.effects import BookingState, effect_between
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.history.booking import Booking, BookingStep
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.queries.effects import without_ended_meetings
from projections.rooms.queries.personal_bookings import limited_to


def is_provisional(booking: Booking) -> bool:
    """Return whether an import has made a booking, but has not yet released any of those that it replaces.

    The class still meets as before, and the new booking may be in a temporary room, so notices wait for the release.
    """
    if booking.state != CONFIRMED or not (replaced := booking.replaced_bookings):
        return False
    former = [each for each in replaced if each.confirmed_seq]
    if not former or not all(each.reported_state == CONFIRMED for each in former):
        return False
    # An undo that leaves the new booking alone, or a change by hand, makes it a booking like any other.
    was_released = any(
        step.kind == "Released" and step.seq > booking.number for old in former for step in old.timeline()
    )
    return not was_released and all(step.import_id for step in booking.timeline())


def count_meetings(bookings: Iterable[Booking], now: Moment) -> Counter[tuple[str, Occurrence | Times, str | None]]:
    """Count the coming meetings by section and time, and by section, time and room."""
    counts = Counter[tuple[str, Occurrence | Times, str | None]]()
    for booking in bookings:
        state = without_ended_meetings(booking.to_state(), now)
        times_by_room = {room.id: times for room, times in state.rooms_during(state.meetings).items()}
        for room, times in [(None, state.meetings), *times_by_room.items()]:
            # A term without dates has only weekly times.
            meetings: Sequence[Occurrence | Times] = [times] if times else []
            if state.calendar is not None:
                meetings = state.dated_times(times).occurrences()
            counts.update((booking.full_name, meeting, room) for meeting in meetings)
    return counts


def changed_meetings(ended: Sequence[BookingStep], new: Sequence[BookingStep], now: Moment) -> Iterator[BookingStep]:
    """Yield steps that have only the coming meetings whose time or room differs.

    A step from one booking to another has meetings that moved. Within one booking, they were dropped or added.
    """
    old_bookings, new_bookings = [step.before for step in ended], [step.after for step in new]
    states = {each: without_ended_meetings(each.to_state(), now) for each in (*old_bookings, *new_bookings)}
    # A booking that is released from a later day keeps the meetings until then.
    unmatched = {before: states[before].meetings - after.to_state().meetings for before, after in ended}
    unmatched |= {booking: states[booking].meetings for booking in new_bookings}
    common = {pair: _common_meetings(*map(states.__getitem__, pair)) for pair in product(old_bookings, new_bookings)}
    meetings = dict(unmatched)
    moves = dict[tuple[Booking, Times, Booking, Times], None]()
    for olds, news in _group_by_section(old_bookings, new_bookings):
        rest = {booking: meetings[booking] for booking in (*olds, *news)}
        # Parallel classes meet at the same time, so those that keep their rooms are matched first.
        for has_moved, before, after in product((False, True), olds, news):
            times = common[before, after][has_moved] & rest[before] & rest[after]
            rest[before] -= times
            rest[after] -= times
            if has_moved and times:
                moves[before, times, after, times] = None
        sources, targets = [each for each in olds if rest[each]], [each for each in news if rest[each]]
        if sources and targets:
            for index in range(max(len(sources), len(targets))):
                before = sources[min(index, len(sources) - 1)]
                after = targets[min(index, len(targets) - 1)]
                moves[before, rest[before], after, rest[after]] = None
            rest = dict.fromkeys(rest, NEVER)
        for booking, times in rest.items():
            unmatched[booking] &= times
    for before, old_times, after, new_times in moves:
        yield BookingStep(limited_to(before, old_times), limited_to(after, new_times))
    # A section that leaves or joins a class changes no meeting that the class has anyway.
    for before, after in ended:
        if dropped := unmatched[before] - union(common[before, each][0] for each in new_bookings):
            yield BookingStep(limited_to(before, dropped), limited_to(after, NEVER))
    for before, after in new:
        added = unmatched[after] - union(common[each, after][0] for each in old_bookings)
        if added := added - before.to_state().meetings:
            yield BookingStep(limited_to(after, NEVER), limited_to(after, added))


def _common_meetings(old: BookingState, new: BookingState) -> tuple[Times, Times]:
    """Return the meetings at the same time in the same rooms, and those at the same time in other rooms."""
    effect = effect_between(old._replace(calendar=new.calendar), new)
    moved = union(move.when.times for move in effect.moved)
    return new.meetings - union(when.times for _, when in effect.added) - moved, moved


def _group_by_section(old: Sequence[Booking], new: Sequence[Booking]) -> list[tuple[list[Booking], list[Booking]]]:
    """Return each section's old and new bookings. Those of renamed sections form one group."""
    shared = {name for each in old for name in each.names} & {name for each in new for name in each.names}
    groups = defaultdict[str, tuple[list[Booking], list[Booking]]](lambda: ([], []))
    for side, bookings in enumerate((old, new)):
        for booking in bookings:
            for name in [name for name in booking.names if name in shared] or [""]:
                groups[name][side].append(booking)
    return list(groups.values())
