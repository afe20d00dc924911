"""Find the times and rooms at which readers have seen a booking's meetings, and what became of those meetings.

A meeting that a reader has seen is either still there, or is reported there as moved or cancelled. Only the report of
a permanent change expires, so that a class does not appear twice for the rest of its term.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import date, timedelta
from functools import cached_property, lru_cache
from itertools import pairwise
from typing import Final, NamedTuple

from projections.rooms.domain.catalog import Room
from projections.rooms.domain.dated_times import DatedTimes, times_on
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.requested_dates import is_single_date
from projections.rooms.domain.term_calendar import Occurrence, TermCalendar
from projections.rooms.domain.term_rules import OTHER_ROOM
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import DENIED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.denial_trace import is_failed_replacement

MOVED: Final = "moved"
RESCHEDULED: Final = "rescheduled"
CANCELLED: Final = "cancelled"
UNLISTED: Final = "unlisted"
"""A class without a room was dismissed. That may mean that it is cancelled, or that it needs no room."""

NOTICE_WEEKS: Final = 2
"""A permanent change is reported on all its dates for this many weeks, and afterwards only in its first weeks."""


class MeetingChange(NamedTuple):
    """The change to a meeting: it was MOVED to other rooms, RESCHEDULED, CANCELLED or UNLISTED.

    to                its present time; None if it was cancelled, or if no single new meeting corresponds to it
    rooms             its present rooms or, if it was MOVED, the new ones among them; none if it has no room
    request           the number of the booking that has it now, or 0
    is_expected_room  false for a room that a meeting only had between two moves
    """

    kind: str
    to: Occurrence | None = None
    rooms: tuple[Room, ...] = ()
    request: int = 0
    is_expected_room: bool = True


class MeetingSlot(NamedTuple):
    """A room's position, or None for a meeting without a room, and a time of day in minutes."""

    room: int | None
    start: int
    end: int

    @property
    def times(self) -> tuple[int, int]:
        return self.start, self.end


class FormerMeeting(NamedTuple):
    slot: MeetingSlot
    change: MeetingChange
    was_single_date: bool


class _BookingVersion(NamedTuple):
    """A booking's meetings from event `seq` on. The room None has the meetings without a room."""

    hours: Hours
    times_by_room: tuple[tuple[int | None, Times], ...]
    is_single_date: bool
    seq: int
    was_published: bool = True

    def slots_on(self, calendar: TermCalendar, day: date) -> list[MeetingSlot]:
        return [
            MeetingSlot(room, start, end)
            for room, times in self.times_by_room
            for start, end in times_on(times, self.hours, calendar, day)
        ]

    def meetings(self, calendar: TermCalendar) -> frozenset[Occurrence]:
        return _occurrences(union(times for _, times in self.times_by_room), self.hours, calendar)


class _ClassBooking(NamedTuple):
    booking: Booking
    version: _BookingVersion
    meetings: frozenset[Occurrence]


class ScheduleReader(NamedTuple):
    """The criteria for the former meetings that a schedule reports.

    hides_drafts        omit what a booking only had while its term was a draft
    account             a requester, who has also seen the rooms that they only asked for
    bookings_of_class   returns all bookings of a booking's class, oldest first
    """

    today: date
    hides_drafts: bool = False
    account: str = ""
    bookings_of_class: Callable[[Booking], Iterable[Booking]] = lambda _booking: ()


class FormerMeetings:
    """The former meetings of a confirmed booking, or of a list's class without a room, in a term with dates.

    `denied_times` are the meetings that a denied class still has.
    """

    def __init__(
        self,
        history: RequestHistory,
        booking: Booking,
        calendar: TermCalendar,
        reader: ScheduleReader,
        denied_times: Times = NEVER,
    ) -> None:
        self._history = history
        self._booking = booking
        self._calendar = calendar
        self._reader = reader
        if booking.state == DENIED:
            self._versions = _versions_of_denial(history, booking, denied_times, reader)
        else:
            self._versions = _versions_of_booking(history, booking, reader)

    def on(self, day: date, is_room_closed: Callable[[int], bool]) -> Iterator[FormerMeeting]:
        """Yield the meetings that are no longer at their time and room on a date, the most recently seen first.

        `is_room_closed` takes a room's position.
        """
        if len(self._versions) < 2:
            return
        newer_slots = set(self._versions[-1].slots_on(self._calendar, day))
        found = []
        for index in reversed(range(len(self._versions) - 1)):
            slots = self._versions[index].slots_on(self._calendar, day)
            for slot in slots:
                if slot in newer_slots or not self._needs_notice(index, slot, day, is_room_closed):
                    continue
                change = self._find_change(index, slot, day)
                # A meeting that has left its time is reported only in the rooms that it had last.
                has_left_room = any(newer.times == slot.times for newer in newer_slots)
                if change is not None and (change.kind == MOVED or not has_left_room):
                    found.append((index, FormerMeeting(slot, change, self._versions[index].is_single_date)))
            newer_slots.update(slots)
        yield from self._mark_expected_rooms(found)

    def days_with_lost_meetings(self) -> list[date]:
        """Return the dates on which a meeting has left its time. `on` may no longer report it."""
        *earlier, current = [version.meetings(self._calendar) for version in self._versions]
        return sorted({meeting.day for meetings in earlier for meeting in sorted(meetings - current)})

    def _needs_notice(self, index: int, slot: MeetingSlot, day: date, is_room_closed: Callable[[int], bool]) -> bool:
        """Return whether people may still look for a meeting in a slot that the version after `index` dropped."""
        old, new = self._versions[index : index + 2]
        calendar = self._calendar

        def meets(version: _BookingVersion, weeks_later: int) -> bool:
            other_day = calendar.date_of(calendar.week_of(day) + weeks_later, calendar.stored_weekday(day))
            return slot in version.slots_on(calendar, other_day if weeks_later else day)

        if old.is_single_date:
            return True
        earlier_weeks = range(1 - calendar.week_of(day), 0)
        change_day = self._history.moment(new.seq).day
        if old.was_published and day >= change_day:
            if self._reader.today - change_day <= timedelta(weeks=NOTICE_WEEKS):
                return True
            weeks_since_change = range(max(earlier_weeks.start, -((day - change_day).days // 7)), 1 - NOTICE_WEEKS)
            if not any(meets(old, week) and not meets(new, week) for week in weeks_since_change):
                return True
        # The class has just met in this slot, or will return to it. A closed room keeps saying where its classes are.
        is_closed = slot.room is not None and is_room_closed(slot.room)
        first_week = earlier_weeks.start if is_closed else -NOTICE_WEEKS
        return any(meets(new, week) for week in range(first_week, calendar.week_count - calendar.week_of(day) + 1))

    def _find_change(self, index: int, slot: MeetingSlot, day: date) -> MeetingChange | None:
        """Return what became of a meeting of the version at `index`, or None if that is no news to a reader."""
        version = self._versions[index]
        when = Occurrence(day, slot.start, slot.end)
        # A booking for the whole week has no meetings that could be rescheduled or cancelled.
        if not version.hours and self._booking.ended_seq:
            return None
        kind, now = self._follow_meeting(index, when) if version.hours else (MOVED, when)
        if now is None:
            return MeetingChange(UNLISTED if kind == CANCELLED and self._has_left_list(when) else kind)
        request, positions = self._rooms_of_meeting(index, now)
        if now == when:
            if slot.room is None or (slot.room in positions and request != self._booking.number):
                return None
            former_slots = version.slots_on(self._calendar, day)
            former_positions = {other.room for other in former_slots if other.times == slot.times}
            positions = [position for position in positions if position not in former_positions] or positions
        rooms = tuple(self._booking.term.catalog.rooms[position] for position in positions)
        return MeetingChange(MOVED if now == when else RESCHEDULED, now, rooms, request)

    def _has_left_list(self, meeting: Occurrence) -> bool:
        """Return whether a lost meeting belongs to a class without a room, and is not cancelled."""
        booking = self._booking
        return booking.state == DENIED and meeting in _build_version(booking).meetings(self._calendar)

    def _follow_meeting(self, index: int, when: Occurrence) -> tuple[str, Occurrence | None]:
        """Follow a meeting through the later versions and the successors. Return its kind of change and its time."""
        steps = [version.meetings(self._calendar) for version in self._versions[index:]]
        if self._booking.ended_seq:  # its successors took over when it ended
            steps[-1] = steps[-1].union(*(successor.meetings for successor in self._successors(index)))
        last_time = when
        kind = MOVED
        is_lost = False
        for old, new in pairwise(steps):
            if last_time in new:
                is_lost = False
                continue
            lost = sorted(old - new)
            gained = sorted(new - old)
            same_day = [meeting for meeting in gained if meeting.day == last_time.day]
            if not is_lost and len(lost) == len(gained) and len(same_day) != 1 and last_time in lost:
                last_time = gained[lost.index(last_time)]
            elif same_day:  # a cancelled meeting is restored at the hours that its class has by then
                last_time = same_day[0]
                is_lost = False
            elif not is_lost:
                kind = RESCHEDULED if gained else CANCELLED
                is_lost = True
        # An import may divide a class, and give some meetings of a booking that goes on to a new one.
        if is_lost and not any(last_time in successor.meetings for successor in self._successors(index)):
            return kind, None
        return kind, last_time

    def _rooms_of_meeting(self, index: int, meeting: Occurrence) -> tuple[int, list[int]]:
        """Return the number of the booking that has a meeting now, and the positions of the meeting's rooms."""
        number = self._booking.number
        version = self._versions[-1]
        if version.hours and meeting not in version.meetings(self._calendar):
            for successor in self._successors(index):
                if meeting in successor.meetings:
                    number = successor.booking.number
                    version = successor.version
        slots = version.slots_on(self._calendar, meeting.day)
        overlapping = [room for room, start, end in slots if start < meeting.end and meeting.start < end]
        return number, [room for room in overlapping if room is not None]

    def _successors(self, index: int) -> Iterator[_ClassBooking]:
        """Yield the bookings that may have taken over from the version at `index`, oldest first."""
        booking = self._booking
        end_seq = max(self._versions[index + 1].seq, booking.ended_seq)
        for related in self._other_bookings:
            other = related.booking
            # A namesake that already had its meetings is a parallel class, whose lecturer may be someone else.
            is_parallel = other.number < end_seq and not other.at(end_seq).ended_seq
            if not is_parallel or _is_replacement(booking, other) or _is_replacement(other, booking):
                yield related

    @cached_property
    def _other_bookings(self) -> list[_ClassBooking]:
        booking = self._booking
        others = []
        for other in self._reader.bookings_of_class(booking):
            other = other.at(booking.seq)
            if other.row != booking.row and _is_shown(other, booking):
                version = _build_version(other)
                others.append(_ClassBooking(other, version, version.meetings(self._calendar)))
        return others

    def _mark_expected_rooms(self, found: Sequence[tuple[int, FormerMeeting]]) -> Iterator[FormerMeeting]:
        """After several moves, readers expect a meeting in its class's usual room, or else where it was last."""
        usual_rooms = {room for room, _ in self._versions[-1].times_by_room}
        best_ranks: dict[tuple[int, int], tuple[bool, int]] = {}
        for index, (slot, _, _) in found:
            rank = slot.room in usual_rooms, index
            best_ranks[slot.times] = max(rank, best_ranks.get(slot.times, rank))
        for index, meeting in found:
            _, expected_index = best_ranks[meeting.slot.times]
            yield meeting._replace(change=meeting.change._replace(is_expected_room=index == expected_index))


def slots_lost_to_breaks(
    calendar: TermCalendar, earlier_versions: Iterable[Booking], denied_times: Times
) -> Iterator[tuple[date, MeetingSlot]]:
    """Yield the meetings that a booking had when their days became breaks, or got the classes of another day.

    `earlier_versions` are the booking before each change of its term's dates, oldest first.
    """
    days: list[date] = []
    for first, last, *_ in calendar.breaks:
        days += (first + timedelta(offset) for offset in range((last - first).days + 1))
    earlier_versions = list(earlier_versions)
    calendars = [calendar, *filter(None, (booking.calendar for booking in earlier_versions))]
    days += (target for each in calendars for _, target in each.exchanges)

    def had_other_classes(earlier: TermCalendar, day: date) -> bool:
        is_changed = calendar.break_on(day) or earlier.exchanged_date(day) != calendar.exchanged_date(day)
        return bool(is_changed) and day in earlier and not earlier.break_on(day)

    last_versions: dict[date, tuple[_BookingVersion, TermCalendar]] = {}
    for booking in earlier_versions:
        earlier = booking.calendar
        assert earlier is not None, "a term without dates has no meetings"
        version = _build_version(booking)
        if booking.state == DENIED:
            version = version._replace(times_by_room=((None, denied_times),))
        last_versions |= {day: (version, earlier) for day in days if had_other_classes(earlier, day)}
    for day, (version, earlier) in last_versions.items():
        remaining = version.slots_on(calendar, day)  # a booking for particular dates ignores breaks
        yield from ((day, slot) for slot in version.slots_on(earlier, day) if slot not in remaining)


def times_without_rooms(booking: Booking) -> Times:
    """Return the meetings of a confirmed booking that take place, or took place, without a room."""
    unplaced = booking.unplaced_times
    return unplaced - booking.to_state().released if unplaced and booking.ended_seq else unplaced


def _build_version(booking: Booking) -> _BookingVersion:
    times_by_room: list[tuple[int | None, Times]] = []
    if booking.state == DENIED:
        times_by_room.append((None, Times.of(booking.hours)))
    else:
        placements = booking.past_placements if booking.ended_seq else booking.placements
        times_by_room += [(placement.room, placement.times) for placement in placements]
        if unplaced := times_without_rooms(booking):
            times_by_room.append((None, unplaced))
    return _BookingVersion(booking.hours, tuple(times_by_room), is_single_date(booking.requirements), booking.seq)


def _versions_of_booking(history: RequestHistory, booking: Booking, reader: ScheduleReader) -> list[_BookingVersion]:
    """Return the versions that differ in their meetings, oldest first. The last one is the present."""
    term = booking.term.name
    seqs = {step.seq for step in booking.timeline()}
    seqs.update(history.rule_change_seqs(term))  # one of them may have published the term
    first_seq = booking.answered_seq if reader.account == booking.owner else _approval_seq(booking)
    versions: list[_BookingVersion] = []
    last_values = None
    for seq in sorted(seq for seq in {*seqs, booking.seq} if first_seq <= seq <= booking.seq):
        is_published = history.is_published(term, seq)
        if reader.hides_drafts and not is_published and seq < booking.seq:
            continue
        version = booking.at(seq)
        # Most corrections only change the enrollment.
        values = version.hours, version.placements, version.ended_seq and version.past_placements
        if values != last_values:
            versions.append(_build_version(version)._replace(was_published=is_published))
        elif is_published and not versions[-1].was_published:
            versions[-1] = versions[-1]._replace(was_published=True)
        last_values = values
    return versions


def _approval_seq(booking: Booking) -> int:
    """Return the event that completed a booking's confirmation. An approval with another room ends with a move."""
    corrections = booking.correction_seqs
    if booking.owner and corrections and booking.step_at(corrections[0]).reason == OTHER_ROOM:
        return corrections[0]
    return booking.answered_seq


def _versions_of_denial(
    history: RequestHistory, denial: Booking, remaining_times: Times, reader: ScheduleReader
) -> list[_BookingVersion]:
    """Return a denied class as it was listed, after each cancellation and, if it was replaced, as it is now."""
    listed = _build_version(denial)
    if is_failed_replacement(denial):
        return [listed]
    earlier = []
    for seq, next_seq in pairwise((denial.number, *denial.revision_seqs)):
        was_published = history.was_published_during(denial.term.name, seq, next_seq)
        if was_published or not reader.hides_drafts:
            earlier.append(_build_version(denial.at(seq))._replace(was_published=was_published))
        listed = listed._replace(seq=next_seq)
    if remaining_times == Times.of(denial.hours):
        return [*earlier, listed]
    end_seqs = [denial.dismissed_seq]
    for other in reader.bookings_of_class(denial):
        if other.number > denial.number and not other.is_undone:
            # A request by hand that was denied too changes nothing until it is dismissed.
            is_listed = other.confirmed_seq or other.requirements.has_list_row
            end_seqs.append(other.number if is_listed else other.dismissed_seq)
    end_seq = min(filter(None, end_seqs), default=denial.number)
    was_published = history.was_published_during(denial.term.name, denial.number, end_seq)
    current = listed._replace(times_by_room=((None, remaining_times),), seq=end_seq)
    if reader.hides_drafts and not was_published:
        return [current]
    return [*earlier, listed._replace(was_published=was_published), current]


def _is_replacement(booking: Booking, other: Booking) -> bool:
    return any(replaced.row == booking.row for replaced in other.replaced_bookings)


def _is_shown(other: Booking, booking: Booking) -> bool:
    """Return whether readers see the meetings of `other`. An earlier denial has given its meetings to `booking`."""
    if other.state != DENIED:
        return bool(other.confirmed_seq)
    is_current = other.number > booking.number or (booking.is_undone and _is_replacement(other, booking))
    return is_current and other.requirements.has_list_row and not (other.dismissed_seq or is_failed_replacement(other))


@lru_cache(maxsize=1_024)
def _occurrences(times: Times, hours: Hours, calendar: TermCalendar) -> frozenset[Occurrence]:
    return frozenset(DatedTimes(times, hours, calendar).occurrences())
