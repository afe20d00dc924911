"""Build the commands that change one booking."""

from collections.abc import Collection, Sequence
from datetime import date, timedelta
from functools import cached_property
from typing import Any, Final, NamedTuple

from ops.services.bookings.correction_effects import build_exact_amendment
from ops.services.bookings.correction_scope import CorrectionScope, InvalidCorrection
from ops.services.bookings.corrections import SectionKey, suggest_day
from projections.rooms.commands import Amendment, Change, CorrectPlacements, PlacementChange, Release
from projections.rooms.decisions.amendments import apply_amendment_or_cancel
from projections.rooms.domain.date_scope import DateScope, date_scope
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.instructors import taught_meetings, with_successors
from projections.rooms.domain.meeting_times import (
    SLOT_MINUTES,
    SLOTS_A_DAY,
    Hours,
    are_valid_hours,
    is_weekly,
    meetings,
    sorted_hours,
)
from projections.rooms.domain.origin import short_digest
from projections.rooms.domain.periods import ALWAYS, NEVER, Times
from projections.rooms.domain.placements import (
    meeting_periods,
    reschedule_placements,
    unchanged_meetings,
    whole_meetings,
)
from projections.rooms.domain.requested_dates import dated_spans, has_several_meetings, span_on_date, weekly_summary
from projections.rooms.domain.requirements import Requirements, display_name
from projections.rooms.domain.series import Series, dated_span_of
from projections.rooms.domain.term_calendar import (
    InvalidDates,
    MeetingsOverlap,
    Occurrence,
    OtherWeekdays,
    TermCalendar,
    parse_date,
    requested_times,
)

_DATED_FIELDS: Final = {"seats", "hours", "weeks", "first", "last", "dates", "skips_breaks", "accounts", "assignments"}
"""The values that can differ from date to date. Every other value applies to all of a booking's meetings."""


class BookingEditor:
    """Builds the corrections of one booking. Methods raise InvalidCorrection.

    `base` supplies the correction's id, term, actor and reason, and the position at which `booking` was read.
    """

    def __init__(self, booking: BookingState, base: CorrectPlacements) -> None:
        self.booking = booking
        self.base_command = base
        self.key: SectionKey = booking.faculty_id, booking.transaction_id

    @property
    def section_names(self) -> tuple[str, ...]:
        """The sections that a change affects: the booking's own and those that are cross-listed with it."""
        return display_name(self.booking.program, self.booking.requirements), *self.booking.requirements.also

    @property
    def version(self) -> str:
        """A text that changes with the booking, by which a form is recognized as outdated."""
        return short_digest(repr((self.booking.requirements, self.booking.placements)))

    @cached_property
    def meetings(self) -> list[Occurrence]:
        return self.booking.dated_times(self.booking.meetings).occurrences()

    @cached_property
    def series(self) -> Series | None:
        """None for a booking without meeting times, or in a term without dates."""
        requirements, calendar = self.booking.requirements, self.booking.calendar
        return Series.of(requirements, calendar) if calendar is not None and requirements.hours else None

    @property
    def cancelled_meetings(self) -> list[Occurrence]:
        return self.series.cancelled_meetings if self.series else []

    @property
    def moved_meetings(self) -> dict[Occurrence, Occurrence]:
        """The original date and time of each moved meeting."""
        moved = self.series.moved_meetings if self.series else {}
        return {actual: original for actual, original in moved.items() if actual != original}

    def require_version(self, version: str) -> None:
        if version and version != self.version:
            raise self.error("outdated")

    def error(self, code: str, suggestion: date | None = None, **values: object) -> InvalidCorrection:
        return InvalidCorrection(code, {"section": " / ".join(self.section_names), **values}, suggestion)

    # -- The whole booking

    def build_amendment(self, scope: CorrectionScope, **values: Any) -> CorrectPlacements:
        """Amend the booking on the dates of `scope`. `values` are fields of `Amendment`; None keeps a value."""
        command = scope.apply_to_command(self.base_command, self.booking.calendar, amends=True)
        return command._replace(amendments=(self.validate_amendment(Amendment(*self.key, **values), scope),))

    def validate_amendment(self, amendment: Amendment, scope: CorrectionScope) -> Amendment:
        """Return an amendment as it is sent, unless it is ambiguous or cannot be limited to `scope`."""
        undated_fields = amendment.values.keys() - _DATED_FIELDS
        has_no_other_use = scope.first and undated_fields == amendment.values.keys() and not amendment.cancels
        if undated_fields and (scope.last or scope.hours or has_no_other_use):
            raise self.error("dated_details")
        if amendment.restores:
            return amendment
        if amendment.hours and (calendar := self.booking.calendar):
            amendment = amendment._replace(hours=calendar.stored_hours(amendment.hours, scope.first, scope.last))
        if amendment.accounts is not None and self._states_all_instructors(amendment, scope):
            amendment = amendment._replace(assignments=())
        elif self._confirms_instructors(amendment):
            amendment = self._without_replaced_instructors(amendment, scope)
        if amendment.cancels or scope.last is not None or (scope.hours and amendment.accounts is not None):
            selected = self.booking.dated_times(self.require_meetings(scope)).occurrences()
            if selected and scope.first is not None and scope.first == scope.last:
                self._require_time_for_each_meeting(selected, amendment)
        if amendment.dates:
            return self._with_date_as_hours_and_week(amendment, scope)
        if self.series and self.meetings and amendment.weeks is None and not amendment.cancels:
            self._require_achievable_times(amendment, scope)
        hours = amendment.hours or self.booking.requirements.hours
        is_series = has_several_meetings(Requirements(hours=hours, weeks=amendment.weeks or 0))
        return amendment._replace(skips_breaks=True) if is_series else amendment

    def _states_all_instructors(self, amendment: Amendment, scope: CorrectionScope) -> bool:
        """Return whether an amendment's accounts teach every meeting in `scope`, rather than edit the list."""
        if scope.last or scope.hours:
            return True
        if scope.first:  # a program that changes something else may write the accounts back as it read them
            return amendment.values.keys() & _DATED_FIELDS == {"accounts"}
        requirements = self.booking.requirements
        if not requirements.assignments or len(amendment.accounts or ()) != 1:
            return False
        # A sole instructor teaches every meeting, unless the account may merely have been written back.
        is_new_list = amendment.accounts != requirements.accounts
        return scope.today is None or is_new_list or self._confirms_instructors(amendment)

    def _confirms_instructors(self, amendment: Amendment) -> bool:
        """Return whether an amendment repeats the booking's accounts, and has no other purpose."""
        if amendment.cancels or amendment.values.keys() != {"accounts"}:
            return False
        return amendment.accounts == self.booking.requirements.accounts

    def _without_replaced_instructors(self, amendment: Amendment, scope: CorrectionScope) -> Amendment:
        """Give the listed instructors the meetings of the `outgoing_instructors`."""
        old = new = self.booking.requirements
        for account in self.outgoing_instructors(scope):
            new = with_successors(new, account, old.accounts)
        return amendment if new == old else amendment._replace(assignments=new.assignments)

    def outgoing_instructors(self, scope: CorrectionScope) -> list[str]:
        """Return the instructors who were replaced from a later day on, and still teach a meeting in `scope`."""
        requirements = self.booking.requirements
        meetings = self.booking.meetings & self._resolve_scope_times(scope)
        replaced = sorted(set(requirements.instructors) - set(requirements.accounts))
        return [account for account in replaced if taught_meetings(requirements, account).overlaps(meetings)]

    def _require_time_for_each_meeting(self, selected: Sequence[Occurrence], amendment: Amendment) -> None:
        """Refuse fewer new times than a day has meetings, because the others would be cancelled unasked."""
        weekday = self._require_calendar_containing(selected[0].day).stored_weekday(selected[0].day)
        new_hours = [start for start, _ in meetings(amendment.hours or ()) if start // SLOTS_A_DAY == weekday]
        if 0 < len(amendment.dates or new_hours) < len(selected):
            raise self.error("ambiguous", day=selected[0].day, count=len(selected))

    def _require_achievable_times(self, amendment: Amendment, scope: CorrectionScope) -> None:
        """Refuse new hours, or a new first or last day, that the servers would store without booking the meetings."""
        old, calendar = self.booking.requirements, self.booking.calendar
        times = Amendment(*self.key, hours=amendment.hours, first=amendment.first, last=amendment.last)
        if calendar is None or not times.values or amendment.hours == ():
            return
        command = scope.apply_to_command(self.base_command, calendar, amends=True)._replace(amendments=(times,))
        try:
            new = self.requirements_after(command)
        except InvalidCorrection:
            return  # the servers refuse it
        series = Series.of(new, calendar)
        # A day that the booking has already is in effect, even if its weeks end earlier.
        first = parse_date(times.first) if times.first and times.first != old.first else None
        last = parse_date(times.last) if times.last and times.last != old.last else None
        is_single = len(self.meetings) == 1 and not is_weekly(old.times)
        if is_single and times.hours and scope.last and scope.first != scope.last:
            last = scope.last  # "weekly until then" is meant, because there is no series to limit
        if self._is_extension_incomplete(series, new.hours, first, last, scope.today):
            raise self.error("single_date" if is_single else "fixed_dates")
        if times.hours and times.hours != old.hours and series.meetings == self.meetings:
            self.require_meetings(scope)

    def _is_extension_incomplete(
        self, new: Series, hours: Hours, first: date | None, last: date | None, today: date | None
    ) -> bool:
        """Return whether a series stops short of an earlier first day or a later last day."""
        calendar = new.calendar
        new_meetings = new.meetings or self.meetings
        day = timedelta(days=1)
        gaps = NEVER
        if first is not None and first < self.meetings[0].day:
            gaps |= calendar.days(first, new_meetings[0].day - day)
        if last is not None and last > self.meetings[-1].day:
            gaps |= calendar.days(new_meetings[-1].day + day, last)
        if today is not None:
            gaps &= calendar.days(today + day)
        # Within the series' days, a gap is a cancellation.
        return bool(requested_times(calendar, hours) & (gaps - new.days))

    def _with_date_as_hours_and_week(self, amendment: Amendment, scope: CorrectionScope) -> Amendment:
        """State a booking's single new date as hours and a week if possible, as new requests do."""
        requirements, calendar, dates = self.booking.requirements, self.booking.calendar, amendment.dates
        is_whole = not (scope.first or scope.last) and self._resolve_scope_times(scope) == ALWAYS
        if not (dates and calendar and is_whole) or requirements.has_extended_fields or dates[0][0] != dates[-1][0]:
            return amendment
        if amendment.hours is not None or amendment.weeks is not None or parse_date(dates[0][0]) not in calendar:
            return amendment  # the servers refuse it
        hours, weeks = weekly_summary(dated_spans(dates, calendar), calendar)
        return amendment._replace(hours=hours, weeks=weeks, dates=None)

    def change_date_range(self, scope: CorrectionScope) -> CorrectPlacements:
        """Make the days of `scope` the series' own first and last day. A day that is over changes past meetings too."""
        scope._replace(today=None).check(self.base_command.term, self.booking.calendar)
        first = str(scope.first) if scope.first else None
        last = str(scope.last) if scope.last else None
        is_past = any(day and scope.today and day < scope.today for day in (scope.first, scope.last))
        remaining = scope._replace(first=None, last=None, hours=(), today=None if is_past else scope.today)
        return self.build_amendment(remaining, first=first, last=last)

    def require_meetings(self, scope: CorrectionScope) -> Times:
        """Return the meetings in `scope`, of which there must be one."""
        booking = self.booking
        if times := booking.meetings & whole_meetings(booking.requirements.times, self._resolve_scope_times(scope)):
            return times
        days = (meeting.day for meeting in booking.dated_times(booking.meetings & Times.of(scope.hours)).occurrences())
        raise self.error("no_meeting", scope.first and suggest_day(days, scope.first, booking.calendar))

    def _resolve_scope_times(self, scope: CorrectionScope) -> Times:
        calendar = self.booking.calendar
        return scope.resolve_times(calendar).for_request(self.booking.requirements, calendar).times

    # -- Single meetings

    def select_meeting(
        self, on: date, start: int | None = None, during: Hours = (), room: str = "", *, includes_later: bool = False
    ) -> SelectedMeetings:
        """Select the one meeting on a day that starts at `start` and overlaps `during`, as far as those are given."""
        calendar = self._require_calendar_containing(on)
        occurrence = self._choose_occurrence(self.meetings, on, start, during, "no_meeting")
        return SelectedMeetings(self, calendar, occurrence, room, includes_later)

    def restore_meeting(self, on: date, start: int | None = None, during: Hours = ()) -> CorrectPlacements:
        """Let a cancelled meeting take place again, or a moved one at its original date, `on`."""
        self._require_class_day(on)
        moves = {original: actual for actual, original in self.moved_meetings.items()}
        original = self._choose_occurrence([*self.cancelled_meetings, *moves], on, start, during, "not_cancelled")
        first, last = sorted((on, moves.get(original, original).day))
        command = self.build_amendment(CorrectionScope(first, last), restores=(dated_span_of(original),))
        self.requirements_after(command)
        return command

    def _require_class_day(self, day: date) -> None:
        if (
            (term_break := self._require_calendar_containing(day).break_on(day))
            and self.series
            and self.series.skips_breaks
        ):
            raise self.error("in_break", day=day, name=term_break.name)

    def _require_calendar_containing(self, day: date) -> TermCalendar:
        CorrectionScope(day, day).check(self.base_command.term, self.booking.calendar)
        assert self.booking.calendar is not None, "the check refuses a term without dates"
        return self.booking.calendar

    def _choose_occurrence(
        self, candidates: Sequence[Occurrence], day: date, start: int | None, during: Hours, code_if_none: str
    ) -> Occurrence:
        calendar = self._require_calendar_containing(day)
        hours = calendar.days_at(day, day, during)
        matches = [
            meeting
            for meeting in candidates
            if meeting.day == day
            and start in (None, meeting.start)
            and hours.overlaps(_meeting_to_times(meeting, calendar))
        ]
        if not matches:
            raise self.error(code_if_none, suggest_day({meeting.day for meeting in candidates} - {day}, day, calendar))
        if len(matches) > 1:
            raise self.error("ambiguous", day=day, count=len(matches))
        return matches[0]

    # -- Results

    def requirements_after(self, command: CorrectPlacements) -> Requirements:
        """Return the booking's requirements after a command of this editor."""
        old, calendar = self.booking.requirements, self.booking.calendar
        if not command.amendments:
            return old
        if command.exact:
            return old._replace(**command.amendments[0].values)
        try:
            scope = date_scope(calendar, command.since, command.first, command.last, command.since_minute)
            scope = scope._replace(times=scope.times & Times.during(command.at)).for_request(old, calendar)
            return apply_amendment_or_cancel(old, command.amendments[0], scope, calendar)
        except MeetingsOverlap:
            raise self.error("overlap") from None
        except OtherWeekdays:
            raise self.error("needs_dates") from None
        except InvalidDates as error:
            for day, _, _ in command.amendments[0].dates or ():
                self._require_class_day(parse_date(day))
            raise self.error("invalid", problem=error) from None

    def added_times(self, command: CorrectPlacements) -> Times:
        """Return the meetings that a command adds, and that therefore need a room."""
        new_hours = self.requirements_after(command).times
        unchanged_times = unchanged_meetings(self.booking.requirements.times, new_hours)
        return requested_times(self.booking.calendar, new_hours) - unchanged_times

    def with_destination_room(self, command: CorrectPlacements, *destinations: str) -> CorrectPlacements:
        """Return the same change, with the new meetings in exactly these rooms."""
        new = self.requirements_after(command)
        added = Times.of(new.times) - unchanged_meetings(self.booking.requirements.times, new.times)
        return self.build_exact_amend_command(new)._replace(changes=self.changes_to_rooms(new, added, destinations))

    def changes_to_rooms(
        self, new: Requirements, added: Times, destinations: Sequence[str]
    ) -> tuple[PlacementChange, ...]:
        """Return the changes that put some of the meetings that `new` adds in exactly these rooms."""
        old = self.booking.requirements
        # A room that served all old meetings follows the booking to its new times, so the change must start from it.
        placements = reschedule_placements(self.booking.placements, old.times, new.times)
        rooms = [self.booking.catalog.ids[room] for room, times, _ in placements if times.overlaps(added)]
        pairs = [(room, "") for room in rooms if room not in destinations]
        pairs += [("", room) for room in destinations if room not in rooms]
        if pairs and len(rooms) == len(destinations) == 1:
            pairs = [(rooms[0], destinations[0])]
        periods = meeting_periods(new.times, added)
        return tuple(PlacementChange(*self.key, *pair, *period) for pair in pairs for period in periods)

    def build_exact_amend_command(self, new: Requirements) -> CorrectPlacements:
        return self.base_command._replace(
            amendments=(build_exact_amendment(self.key, self.booking.requirements, new),), exact=True
        )


class SelectedMeetings(NamedTuple):
    """One meeting of a booking and, if `includes_later`, all that follow. `room` is empty if the meeting has none."""

    editor: BookingEditor
    calendar: TermCalendar
    occurrence: Occurrence
    room: str
    includes_later: bool

    @property
    def scope(self) -> DateScope:
        """The selected days, without the booking's other meetings on the first day."""
        day = self.occurrence.day
        scope = date_scope(self.calendar, first=str(day), last="" if self.includes_later else str(day))
        return scope._replace(times=scope.times - self._unselected_meetings_on_day())

    @property
    def times_in_same_room(self) -> Times:
        """The selected meetings that are in the same room as the first, or that lack a room like it."""
        times = self.editor.booking.meetings & self.scope.times
        for room, room_times in self.editor.booking.rooms_during(times).items():
            if room.id == self.room:
                return room_times
            if not self.room:
                times -= room_times
        return times

    @property
    def weekdays(self) -> list[int]:
        """The weekdays on which the series meets at this time; empty if the meeting is not part of a weekly pattern."""
        series, (day, start, end) = self.editor.series, self.occurrence
        if series is None or not series.skips_breaks or self.occurrence in series.irregular_meetings:
            return []
        hours = self.editor.booking.requirements.hours
        weekdays = [span[0] // SLOTS_A_DAY for span in meetings(hours) if _slots_to_minutes(*span) == (start, end)]
        return weekdays if self.calendar.stored_weekday(day) in weekdays else []

    def cancel(self) -> CorrectPlacements:
        """Cancel the meetings. A booking that loses them all is kept, because a release could not be undone."""
        command = self._build_amendment(cancels=True)
        new = self.editor.requirements_after(command)
        if new.is_cancelled:
            return self.editor.build_exact_amend_command(new)
        if self.scope.first is None:
            # From the term's first day, the servers would drop the weekly hours, which a restoration needs.
            scope = self.scope._replace(first=self.occurrence.day)
            old = self.editor.booking.requirements
            new = apply_amendment_or_cancel(old, command.amendments[0], scope, self.calendar)
            return self.editor.build_exact_amend_command(new)
        return command

    def move(self, destination: str) -> CorrectPlacements:
        return self._scoped_empty_correction()._replace(changes=(Change(*self.editor.key, self.room, destination),))

    def reschedule(self, new: Occurrence, weekdays: Collection[int] = ()) -> CorrectPlacements:
        """Give the meeting a new date and time. The servers keep the room if they can, and otherwise choose another.

        With `includes_later`, later meetings at the same time of day get the new time too. They keep their dates,
        unless they form a weekly pattern, which moves to `weekdays`.
        """
        editor = self.editor
        if not self.includes_later:
            command = self._build_amendment(dates=(dated_span_of(new),))
        elif self.weekdays:
            command = self._build_amendment(hours=self._rescheduled_hours(new, weekdays))._replace(at=None)
        else:
            dates = []
            for meeting in editor.meetings[editor.meetings.index(self.occurrence) :]:
                has_same_time = (meeting.start, meeting.end) == (self.occurrence.start, self.occurrence.end)
                dates.append(dated_span_of(new._replace(day=meeting.day) if has_same_time else meeting))
            command = self._build_amendment(dates=tuple(sorted(dates)))
        if editor.booking._replace(requirements=editor.requirements_after(command)).meetings == editor.booking.meetings:
            raise editor.error("unchanged")
        return command

    def _rescheduled_hours(self, new: Occurrence, weekdays: Collection[int]) -> Hours:
        if not weekdays:
            raise self.editor.error("no_weekday")
        old_hours = self.editor.booking.requirements.hours
        old_time = self.occurrence.start, self.occurrence.end
        spans = [span for span in meetings(old_hours) if _slots_to_minutes(*span) != old_time]
        for weekday in weekdays:
            midnight = weekday * SLOTS_A_DAY
            spans.append((midnight + new.start // SLOT_MINUTES, midnight + new.end // SLOT_MINUTES))
        if len(set(spans)) < len(spans) or not are_valid_hours(sorted_hours(spans)):
            raise self.editor.error("overlap")
        return sorted_hours(spans)

    def _build_amendment(self, **values: Any) -> CorrectPlacements:
        return self._scoped_empty_correction()._replace(amendments=(Amendment(*self.editor.key, **values),))

    def _scoped_empty_correction(self) -> CorrectPlacements:
        day = str(self.occurrence.day)
        periods = self.scope.times.periods() if self._unselected_meetings_on_day() else None
        return self.editor.base_command._replace(first=day, last="" if self.includes_later else day, at=periods)

    def _unselected_meetings_on_day(self) -> Times:
        times = NEVER
        for other in self.editor.meetings:
            is_selected = other >= self.occurrence if self.includes_later else other == self.occurrence
            if other.day == self.occurrence.day and not is_selected:
                times |= _meeting_to_times(other, self.calendar)
        return times


def release_needs_calendar(scope: CorrectionScope) -> bool:
    """Return whether a release names anything but a first day that has come, and so needs the booking's state."""
    is_future = scope.first is not None and (scope.today is None or scope.first > scope.today)
    return bool(is_future or scope.last or scope.hours)


def build_release_command(
    base: CorrectPlacements,
    key: SectionKey,
    booking: BookingState | None,
    scope: CorrectionScope,
    rooms: Sequence[str] = (),
) -> Release | CorrectPlacements:
    """Return the command that releases a booking, or only some of its `rooms`, within `scope`.

    If later meetings or others from today on remain, the booking stays and those in `scope` are cancelled. `booking`
    may be None unless `release_needs_calendar`; the servers then check the dates. Raises InvalidCorrection.
    """
    faculty_id, transaction_id = key
    first = str(scope.first or "")
    if booking is None:
        assert rooms or not release_needs_calendar(scope)
        limited = base._replace(since=str(scope.today or ""), since_minute=scope.minute, first=first)
    else:
        limited = scope.apply_to_command(base, booking.calendar)
    if rooms:
        return limited._replace(changes=tuple(Change(faculty_id, transaction_id, room, "") for room in rooms))
    release = Release(transaction_id, faculty_id, base.actor, base.reason, read_seq=base.read_seq)
    if booking is None or not release_needs_calendar(scope):
        return release._replace(since=limited.since, since_minute=limited.since_minute, first=first)
    editor = BookingEditor(booking, base)
    if not booking.meetings - editor.require_meetings(scope):
        return release
    if not booking.requirements.times:
        raise editor.error("all_week")
    return editor.build_amendment(scope, cancels=True)


def _meeting_to_times(meeting: Occurrence, calendar: TermCalendar) -> Times:
    return Times((span_on_date(*meeting, calendar),))


def _slots_to_minutes(start_slot: int, end_slot: int) -> tuple[int, int]:
    """Convert a weekly meeting to minutes since midnight."""
    start = start_slot % SLOTS_A_DAY
    return start * SLOT_MINUTES, (start + end_slot - start_slot) * SLOT_MINUTES
