"""Give a booking the chosen fields of its row, by an amendment or a new request."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace

from projections.rooms.commands import Amendment
from projections.rooms.domain.booking_kinds import is_short_event, may_be_tests
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.enrolled_counts import updated_counts
from projections.rooms.domain.meeting_times import Hours, is_weekly
from projections.rooms.domain.origin import KEPT_LATER, Origin, stated_times
from projections.rooms.domain.requested_dates import has_past_meeting, resolve_dates, week_numbering_calendar
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, parse_date, requested_times
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.meeting_edits import (
    MeetingEdits,
    amend_to_meetings,
    booked_meetings,
    is_booked_by_date,
    times_after,
)
from projections.rooms.planning.matching.row_changes import (
    ACCOUNTS,
    DATES,
    DETAILS,
    FACULTY,
    HOURS,
    NEEDS,
    ROOM,
    ROOMS,
    SEATS,
    SECTIONS,
    TIMES,
    FieldChange,
    RowDifferences,
    is_regular_series,
)
from projections.rooms.planning.matching.unstated_fields import (
    with_kept_meanings,
)
from projections.rooms.planning.row_dates import limit_row_from_today, with_new_times
from projections.rooms.planning.term_bookings import TermBooking


class RowMerger(RowDifferences):
    """Build and describe the changes for a row's `fields`, which `RowComparer` chooses among the differences."""

    def needs_new_request(self, row: ListRow, booking: TermBooking, fields: Sequence[str]) -> bool:
        """Return whether no amendment can make a change, which needs a new request instead."""
        if ROOMS in fields or FACULTY in fields:
            return True
        return DATES in fields and self._adds_date_in_break(row, booking)

    def _adds_date_in_break(self, row: ListRow, booking: TermBooking) -> bool:
        """Return whether a row lists a date in a break for a series that has begun, and so must go on skipping them."""
        calendar = self._term.calendar
        current = booking.outcome.fit
        today = date_scope(calendar, self._effective_from).for_request(current, calendar).first
        if calendar is None or today is None or not is_weekly(current.times):
            return False
        days = (parse_date(day) for day, _, _ in row.origin.times.dates)
        return any(day >= today and calendar.break_on(day) for day in days)

    def _merge_required_features(self, row: ListRow, booking: TermBooking, fields: Sequence[str]) -> tuple[str, ...]:
        """Return the row's features, unless the list has no such column or they were changed by hand."""
        is_imported = row.request.has_stated_field(NEEDS) and row.origin.needs == booking.origin.needs
        if NEEDS in fields or (is_imported and NEEDS not in self.corrected_fields(booking)):
            return row.request.requirements.needs
        return booking.outcome.fit.needs

    def merged_times(
        self, row: ListRow, old: Requirements, fields: Sequence[str], booking: TermBooking | None = None
    ) -> Requirements:
        """Return the stated times `old` with the row's hours and dates, as far as `fields` names them."""
        if HOURS not in fields and DATES not in fields:
            return old
        new = self._row_times(row, booking, old)
        if not (is_regular_series(new) and is_regular_series(old)):
            return new
        return (new if DATES in fields else old)._replace(hours=new.hours if HOURS in fields else old.hours)

    def merged_origin(self, row: ListRow, booking: TermBooking, fields: Sequence[str]) -> Origin:
        """Return a booking's origin after these fields of its row were imported."""
        old, new = booking.origin, row.origin
        details = {name: text for name, text in old.details if booking.is_imported and DETAILS + name not in fields}
        details |= {name: text for name, text in new.details if DETAILS + name in fields}
        times = self.merged_times(row, old.times, fields, booking)
        is_short_class = (is_short_event(times) and not booking.is_exam) or (
            old.is_beside_classes and may_be_tests(times)
        )
        room, rooms_kept = new.room, new.rooms_kept
        if old.has_kept_rooms and ROOM not in fields:
            room, rooms_kept = old.room, old.rooms_kept
        elif rooms_kept and room and ROOM not in fields and self._current_rooms(booking) != (room,):
            rooms_kept = KEPT_LATER  # it got its room before the list kept rooms, and stays there
        return with_kept_meanings(new, row, booking)._replace(
            times=times,
            seats=new.seats if SEATS in fields else old.seats,
            needs=new.needs if NEEDS in fields else old.needs,
            details=tuple(sorted(details.items())),
            accounts=new.accounts if ACCOUNTS in fields else old.accounts,
            row_id=new.row_id or old.row_id,
            further_ids=new.further_ids or old.further_ids,
            enrolled=updated_counts(old.enrolled, new.enrolled),
            replaces=old.replaces,
            is_beside_classes=new.is_beside_classes or is_short_class,
            name=row.names[0] if SECTIONS in fields else old.name,
            room=room,
            rooms_kept=rooms_kept,
            room_counts=row.request.room_counts if old.room_counts and ROOMS in fields else old.room_counts,
            question=old.question,
            is_unfinished=old.is_unfinished,
        )

    def amendment(self, row: ListRow, booking: TermBooking, fields: Sequence[str], origin: Origin) -> Amendment:
        """Return the amendment that gives a booking these fields of its row, and a new origin."""
        amendment = self._amendment_without_instructors(row, booking, fields, origin)
        if ACCOUNTS not in fields:
            return amendment
        return self.instructors.add_to_amendment(amendment, self._with_substitutes(row, booking), booking.outcome.fit)

    def _amendment_without_instructors(
        self, row: ListRow, booking: TermBooking, fields: Sequence[str], origin: Origin
    ) -> Amendment:
        current = booking.outcome.fit
        amendment = Amendment(
            *booking.request.key,
            seats=row.origin.seats if SEATS in fields else None,
            details=tuple(_row_details(row, fields)) or None,
            origin=origin.to_stored(),
        )
        if SECTIONS in fields:
            amendment = amendment._replace(name="" if row.names[0] == booking.request.names[0] else row.names[0])
        needs = self._merge_required_features(row, booking, fields)
        if set(needs) != set(current.needs):
            amendment = amendment._replace(needs=needs)
        if HOURS not in fields and DATES not in fields:
            return amendment
        times = self.merged_times(row, self._regular_times(booking), fields, booking)
        amendment = self._without_added_past(self._with_times(amendment, times, booking, fields), times, booking)
        edits = self.meeting_edits(booking, row)
        if edits is None and is_booked_by_date(current):  # the row overrides the edits
            edits = MeetingEdits.between(times, current, self._term.calendar, self._effective_from)
            edits = edits and replace(edits, imported=edits.booked)
        if edits is None or not edits.meetings_of(times):  # the servers report invalid dates
            return amendment
        merged = edits.merge(edits.meetings_of(times))
        past = booked_meetings(current.times, edits.calendar) - edits.booked
        amended_times = times_after(amendment, current, self._term.calendar, self._effective_from)
        amended = booked_meetings(amended_times, edits.calendar)
        # The row's own form is better if it gives the same meetings, because a series follows the term's dates.
        if edits.coming(amended) == merged and (not past or amended - merged == past):
            return amendment
        return amend_to_meetings(amendment, merged)

    def _with_times(
        self, amendment: Amendment, times: Requirements, booking: TermBooking, fields: Sequence[str]
    ) -> Amendment:
        current = booking.outcome.fit
        is_series = is_regular_series(times) and is_regular_series(stated_times(current))
        if is_series and DATES not in fields:
            return amendment._replace(hours=times.hours)
        scope = date_scope(self._term.calendar, self._effective_from).for_request(current, self._term.calendar)
        if scope.first is None and (booking.origin.replaces or current.since):
            # The booking has not met yet, so the change would include the weeks that its predecessor had.
            times = limit_row_from_today(times, self._term.calendar, self._effective_from)
        amendment = with_new_times(amendment, times, current, self._term.calendar, self._effective_from)
        return amendment._replace(hours=None) if is_series and HOURS not in fields else amendment

    def adds_past_meetings(self, amendment: Amendment, booking: TermBooking) -> bool:
        """Return whether an amendment would give a booking a meeting on a day that is over."""
        calendar = self._term.calendar
        scope = date_scope(calendar, self._effective_from)
        if not scope.is_default:
            return False
        current = booking.outcome.fit
        amended_times = times_after(amendment, current, calendar, self._effective_from)
        added = requested_times(calendar, amended_times) - requested_times(calendar, current.times)
        return bool(added - scope.times)

    def _without_added_past(self, amendment: Amendment, times: Requirements, booking: TermBooking) -> Amendment:
        """Limit an amendment to the meetings that `times` has from today on.

        The servers book stated weeks and dates even if they are over, and change all of a booking that has not met.
        """
        if not self.adds_past_meetings(amendment, booking):
            return amendment
        calendar = self._term.calendar
        since = self._effective_from
        assert calendar is not None
        if not self.meetings(times, booking):
            # A booking cannot lose all its meetings, so `RowComparer` reports one that has not met.
            has_met = has_past_meeting(booking.outcome.fit.times, calendar, parse_date(since))
            return amend_to_meetings(amendment, frozenset()) if has_met else amendment
        if amendment.dates:
            return amendment._replace(dates=tuple(meeting for meeting in amendment.dates if meeting[0] >= since))
        return amendment._replace(first=since)

    def merged_requirements(self, row: ListRow, booking: TermBooking, fields: Sequence[str]) -> Requirements:
        """Return the requirements of a row's new request: its changed fields, and otherwise those of its booking."""
        requirements = row.request.requirements
        current = booking.outcome.fit
        times = self.merged_times(row, self._regular_times(booking), fields, booking)
        details = dict(current.details) | dict(_row_details(row, fields))
        states_wishes = requirements.wishes or row.request.has_stated_field("wishes")
        merged = times._replace(
            seats=requirements.seats if SEATS in fields else current.seats,
            needs=self._merge_required_features(row, booking, fields),
            wishes=requirements.wishes if states_wishes else current.wishes,
            group=requirements.group,
            also=requirements.also,
            details=tuple(sorted(pair for pair in details.items() if pair[1])),
            term_start=requirements.term_start or current.term_start,
        )
        if ACCOUNTS in fields:
            return self.instructors.copy_from_row(self._with_substitutes(row, booking), merged)
        return self.instructors.inherit(merged, [current])

    def describe(
        self, row: ListRow, booking: TermBooking, fields: Sequence[str], conflicts: Sequence[str] = ()
    ) -> Iterator[FieldChange]:
        """Yield the booking's and the row's value of each field."""
        requirements = row.request.requirements
        current = booking.outcome.fit
        if SECTIONS in fields:
            yield FieldChange(SECTIONS, (booking.displayed_name, *booking.names[1:]), row.names, SECTIONS in conflicts)
        if FACULTY in fields:
            yield FieldChange(FACULTY, booking.request.faculty_id, row.request.faculty_id)
        if SEATS in fields:
            enrollments = self._replaced_enrollments(row, booking)
            if SEATS in conflicts:  # show the number that was set by hand, even if only one date has it
                enrollments.sort(key=lambda seats: seats == booking.origin.seats)
            seats = next(iter(enrollments), current.seats)
            yield FieldChange(SEATS, seats, requirements.seats, SEATS in conflicts)
        if HOURS in fields or DATES in fields:
            old = self._regular_times(booking)
            before = self._resolve_times(old, current)
            after = self._resolve_times(self.merged_times(row, old, fields, booking), current)
            yield FieldChange(TIMES, before, after, HOURS in conflicts or DATES in conflicts)
        if ROOMS in fields:
            yield FieldChange(ROOMS, booking.request.room_counts, row.request.room_counts, ROOMS in conflicts)
        if NEEDS in fields:
            yield FieldChange(NEEDS, current.needs, requirements.needs, NEEDS in conflicts)
        if ROOM in fields:
            yield FieldChange(ROOM, self._current_rooms(booking), (row.origin.room,), ROOM in conflicts)
        if ACCOUNTS in fields and (current.assignments or requirements.assignments):
            if row.origin.accounts != booking.origin.accounts:  # otherwise the substitute is the difference to show
                requirements = self._with_substitutes(row, booking)
            yield FieldChange(ACCOUNTS, current, self.instructors.resolve(requirements), ACCOUNTS in conflicts)
        elif ACCOUNTS in fields:
            yield FieldChange(ACCOUNTS, current.accounts, requirements.accounts, ACCOUNTS in conflicts)
        for name, text in _row_details(row, fields):
            yield FieldChange(DETAILS + name, dict(current.details).get(name, ""), text, DETAILS + name in conflicts)

    def describe_regrouping(self, row: ListRow) -> list[FieldChange]:
        """Return how a row differs from the bookings that it replaces. Times and rooms are those of the first one."""
        first = row.former[0]
        names = tuple({name: None for booking in row.former for name in booking.names})
        fields = [field for field in self.changed_fields(row, first) if field in (HOURS, DATES, ROOM, ROOMS)]
        changes = list(self.describe(row, first, self.pending_fields(row, first, fields)))
        if not changes or any(booking.names != row.names for booking in row.former):
            changes.insert(0, FieldChange(SECTIONS, names, row.names))
        return changes

    def _resolve_times(self, times: Requirements, current: Requirements) -> Hours:
        with suppress(InvalidDates):
            return resolve_dates(times, week_numbering_calendar(current, self._term.calendar)).times
        return times.times

    def _with_substitutes(self, row: ListRow, booking: TermBooking) -> Requirements:
        return self.instructors.with_substitutes(row.request.requirements, booking.outcome.fit, booking.origin)


def _row_details(row: ListRow, fields: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield the row's text for each detail among `fields`, which is empty if the row has none."""
    details = dict(row.request.requirements.details)
    for name in sorted(field.removeprefix(DETAILS) for field in fields if field.startswith(DETAILS)):
        yield name, details.get(name, "")
