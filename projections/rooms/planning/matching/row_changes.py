"""Compare three versions of a row, as a merge does: the row, its last import, and its booking as it is now."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final, NamedTuple

from projections.rooms.commands import Amendment
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.meeting_times import Hours, hours_overlap, is_weekly
from projections.rooms.domain.origin import KEPT_LATER, Origin, stated_times
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import resolve_dates, week_numbering_calendar
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.domain.term_calendar import InvalidDates, parse_date
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.meeting_edits import (
    MeetingEdits,
    amend_to_meetings,
    booked_meetings,
    is_booked_by_date,
    times_after,
)
from projections.rooms.planning.matching.row_instructors import RowInstructors
from projections.rooms.planning.matching.unstated_fields import (
    is_exam_of_short_course,
    is_in_exam_list,
    keeps_dates,
    states_field,
    with_kept_meanings,
)
from projections.rooms.planning.row_dates import (
    is_short_event,
    limit_row_from_today,
    remaining_meetings,
    was_rounded_to_weeks,
    with_new_times,
)
from projections.rooms.planning.term_bookings import TermBooking
from projections.rooms.policies.best_fit import rooms_suitable_for
from projections.rooms.state.term import Term

SEATS, HOURS, DATES, ROOMS, NEEDS = "seats", "hours", "dates", "rooms", "needs"
FACULTY: Final = "faculty"
ACCOUNTS: Final = "accounts"
ROOM: Final = "room"
"""The room that a row names. `ROOMS` is its numbers of classrooms and labs."""

SECTIONS: Final = "sections"
"""The section's name, and those of cross-listed sections."""

DETAILS: Final = "details."
"""Precedes the name of a detail in the name of its field."""

TIMES, LIST = "times", "list"
"""Further fields of a `FieldChange`. Hours and dates are merged separately, but shown together as times."""


class FieldChange(NamedTuple):
    """A value of a booking and the one that its row has. `is_conflict` means that the booking keeps its own."""

    field: str
    before: Any
    after: Any
    is_conflict: bool = False


class RowMerger:
    """Compare rows with bookings, ignoring the meetings before `since`.

    Earlier releases stored no details and rounded dates to weeks. Unless `completes_details` or `corrects_rounding` is
    set, that alone does not make a row a changed row, so that a list that is sent again needs no operator's key.
    `is_activated` means that the servers can amend names and features.
    """

    def __init__(
        self, term: Term, since: str, *, completes_details: bool, corrects_rounding: bool, is_activated: bool = False
    ) -> None:
        self._term = term
        self._effective_from = since
        self._is_activated = is_activated
        self._completes_details = completes_details
        self._corrects_rounding = corrects_rounding
        self.instructors = RowInstructors(term.calendar, since)

    def is_unchanged(self, row: ListRow, booking: TermBooking) -> bool:
        return not self.changed_fields(row, booking)

    def booking_matches_row(self, row: ListRow, booking: TermBooking) -> bool:
        """Return whether a booking, as it is now, serves a row without a change."""
        current = booking.outcome.fit
        fields = self._differing_fields(row, booking, Origin.of(current))
        has_needs = set(row.request.requirements.needs) <= set(current.needs) or self._are_rooms_suitable(row, booking)
        return has_needs and all(field in (NEEDS, ACCOUNTS) or field.startswith(DETAILS) for field in fields)

    def may_change(self, row: ListRow, booking: TermBooking) -> bool:
        """Return false for an event that is over and a row for a later one, such as a midterm and the final."""
        if is_exam_of_short_course(row, booking) or is_exam_of_short_course(booking, row):
            return False
        if is_in_exam_list(row) and booking.was_weekly and is_short_event(booking.origin.times):
            return hours_overlap(row.origin.times.hours, booking.origin.times.hours)  # the class is in its last week
        if not is_short_event(booking.origin.times) or self.has_coming_meetings(booking):
            return True
        is_extended = hours_overlap(row.origin.times.times, booking.origin.times.times)
        return is_extended or not self.meetings(row.origin.times, booking)

    def meetings(self, times: Requirements, booking: TermBooking) -> Times:
        return remaining_meetings(times, booking.outcome.fit, self._term.calendar, self._effective_from)

    def has_coming_meetings(self, booking: TermBooking) -> bool:
        """Return whether a booking's times go on. A meeting that was moved past a class's end does not count."""
        current = booking.outcome.fit
        if booking.was_weekly and is_booked_by_date(current):
            return current.dates[-1][0] >= self._effective_from and bool(self.meetings(booking.origin.times, booking))
        return bool(self.meetings(stated_times(current), booking))

    def meeting_edits(self, booking: TermBooking, row: ListRow | None = None) -> MeetingEdits | None:
        """Return the edits of single meetings, if the booking or the row lists dates.

        Otherwise the booking's series keeps them. None also means that the times as a whole were changed by hand.
        """
        current = booking.outcome.fit
        imported = booking.origin.times
        if not booking.has_origin:
            return None
        if is_booked_by_date(current):
            edits = MeetingEdits.between(imported, current, self._term.calendar, self._effective_from)
            meetings = edits.meetings_of(row.origin.times) if edits and row else frozenset()
            return None if edits is None or edits.are_new_times(imported, current, meetings) else edits
        if row is None or self._differing_times(stated_times(current), imported, booking):
            return None
        # Rows for single dates can arrive as weeks. The series then becomes a list, if it has a moved meeting.
        listed = row.origin.times
        if is_weekly(listed.times) or not (listed.dates or current.dates):
            return None
        return MeetingEdits.between(imported, current, self._term.calendar, self._effective_from)

    def _regular_times(self, booking: TermBooking) -> Requirements:
        """Return a booking's times as a row would state them, without the edits of single meetings."""
        return booking.origin.times if self.meeting_edits(booking) else stated_times(booking.outcome.fit)

    def changed_fields(self, row: ListRow, booking: TermBooking) -> list[str]:
        """Return the fields in which a row differs from its last import."""
        fields = self._differing_fields(row, booking, booking.origin)
        if row.names[0] != booking.names[0]:
            fields.append(SECTIONS)
        if row.request.faculty_id != booking.request.faculty_id:
            fields.append(FACULTY)
        if row.origin.room not in ("", booking.origin.room) and _has_kept_rooms(booking, row.origin.room):
            fields.append(ROOM)
        if fields and booking.is_imported and not booking.has_origin:
            if not self._corrects_rounding and was_rounded_to_weeks(row.origin.times, booking.origin.times):
                fields = [field for field in fields if field != DATES]
            if not self._completes_details and all(field.startswith(DETAILS) for field in fields):
                return []
        return fields

    def postponed_fields(self, row: ListRow, booking: TermBooking) -> list[str]:
        """Return what an earlier release left out of an unchanged row's booking."""
        is_older_import = booking.is_imported and not booking.has_origin
        return self._differing_fields(row, booking, booking.origin) if is_older_import else []

    def _differing_fields(self, row: ListRow, booking: TermBooking, old: Origin) -> list[str]:
        request = row.request
        new = row.origin
        fields = list[str]()
        room_counts = old.room_counts or booking.request.room_counts
        states_accounts = bool(new.accounts) if request.stated is None else ACCOUNTS in request.stated
        if states_accounts and new.accounts != old.accounts:
            fields.append(ACCOUNTS)
        is_unchanged = (new.times, new.seats, new.needs, new.details) == (old.times, old.seats, old.needs, old.details)
        if is_unchanged and request.room_counts == room_counts:
            return fields
        if new.seats != old.seats and request.has_stated_field(SEATS):
            fields.append(SEATS)
        if new.times != old.times:
            fields += self._differing_times(self._row_times(row, booking, old.times), old.times, booking)
        if request.room_counts != room_counts and states_field(row, booking, ROOMS):
            fields.append(ROOMS)
        if new.needs != old.needs and request.has_stated_field(NEEDS):
            fields.append(NEEDS)
        if new.details != old.details:
            new_details = dict(new.details)
            old_details = dict(old.details)
            for name in sorted(new_details.keys() | old_details.keys()):
                is_stated = name in new_details or DETAILS + name in (request.stated or ())
                if is_stated and new_details.get(name) != old_details.get(name) and _is_listed_detail(name, booking):
                    fields.append(DETAILS + name)
        return fields

    def _row_times(self, row: ListRow, booking: TermBooking | None, old: Requirements) -> Requirements:
        """Return a row's times. If its list has no column for dates, the old ones still apply."""
        new = row.origin.times
        if booking is None:
            has_own_dates = row.request.has_stated_field(DATES) or bool(new.weeks) or is_short_event(old)
        else:
            has_own_dates = not keeps_dates(row, booking)
        return new if has_own_dates or (old.dates and old.hours != new.hours) else old._replace(hours=new.hours)

    def _differing_times(self, new: Requirements, old: Requirements, booking: TermBooking) -> list[str]:
        if not (_is_series(new) and _is_series(old)):
            return [DATES] if self.meetings(new, booking) != self.meetings(old, booking) else []
        fields = [HOURS] if new.hours != old.hours else []
        if self.meetings(new, booking) != self.meetings(old._replace(hours=new.hours), booking):
            fields.append(DATES)
        return fields

    def corrected_fields(self, booking: TermBooking) -> set[str]:
        """Return the fields that were changed by hand since the last import."""
        is_requested_by_hand = bool(booking.origin.room_counts)
        if booking.outcome.now is None and not is_requested_by_hand:
            return set()
        current = Origin.of(booking.outcome.fit)
        imported = booking.origin
        fields = set(self._differing_times(self._regular_times(booking), imported.times, booking))
        if HOURS in fields and not (self.has_coming_meetings(booking) or self.meetings(imported.times, booking)):
            fields.remove(HOURS)  # the class is over at both the imported and the edited hours
        if DATES in fields and not _is_series(current.times):
            fields.add(HOURS)
        if current.seats != imported.seats or self._has_enrollment_for_some_dates(booking):
            fields.add(SEATS)
        # A substitute whose meetings are over is no longer a correction.
        fit = booking.outcome.fit
        if not (imported.has_accounts(fit.accounts) or imported.has_accounts(self.instructors.remaining(fit))):
            fields.add(ACCOUNTS)
        # Until features could be amended, an import recorded new ones only in the origin.
        is_amended = booking.outcome.fit.needs != booking.request.requirements.needs
        if current.needs != imported.needs and (is_amended or is_requested_by_hand):
            fields.add(NEEDS)
        if booking.room_counts != booking.request.room_counts:
            fields.add(ROOMS)
        if booking.displayed_name != booking.names[0]:
            fields.add(SECTIONS)
        if booking.is_moved_by_hand and imported.has_kept_rooms and imported.room not in self._current_rooms(booking):
            fields.add(ROOM)
        details = set(current.details) ^ set(imported.details)
        return fields | {DETAILS + name for name, _ in details if _is_listed_detail(name, booking)}

    def _has_enrollment_for_some_dates(self, booking: TermBooking) -> bool:
        """Only later days count, because imports and their undos leave other enrollments on those until today."""
        current = booking.outcome.fit
        today = self._effective_from
        if not current.earlier_seats or self._term.calendar is None or today in ("", WHOLE_TERM):
            return False
        days = (meeting.day for meeting in booked_meetings(current.times, self._term.calendar))
        return any(current.seats_on(day) != current.seats for day in days if str(day) > today)

    def pending_fields(self, row: ListRow, booking: TermBooking, fields: Sequence[str]) -> list[str]:
        """Return those of the row's changed fields in which the booking does not have the row's value yet."""
        differing = self._differing_fields(row, booking, Origin.of(booking.outcome.fit))
        if DATES in differing and not _is_series(stated_times(booking.outcome.fit)):
            differing.append(HOURS)
        if edits := self.meeting_edits(booking, row):
            # A series takes new hours even if no coming meeting has them. Its old ones would pass for an edit by hand.
            has_new_pattern = HOURS in fields and HOURS in differing and is_weekly(booking.outcome.fit.times)
            if not has_new_pattern:
                differing = [field for field in differing if field not in (HOURS, DATES)]
            listed = edits.meetings_of(self._row_times(row, booking, booking.origin.times))
            if edits.merge(listed) != edits.booked:
                differing += [HOURS, DATES]
        if ACCOUNTS in differing and not self._changes_instructors(row, booking, fields):
            differing.remove(ACCOUNTS)
        if row.names[0] != booking.displayed_name:
            differing.append(SECTIONS)
        if ROOM in fields and row.origin.room and self._current_rooms(booking) != (row.origin.room,):
            differing.append(ROOM)
        return [field for field in fields if field in differing or field == FACULTY]

    def _changes_instructors(self, row: ListRow, booking: TermBooking, fields: Sequence[str]) -> bool:
        requirements = row.request.requirements
        adds_periods = bool(requirements.assignments) and (HOURS in fields or DATES in fields)
        return adds_periods or self.instructors.differ(requirements, booking.outcome.fit)

    def _with_substitutes(self, row: ListRow, booking: TermBooking) -> Requirements:
        return self.instructors.with_substitutes(row.request.requirements, booking.outcome.fit, booking.origin)

    def _current_rooms(self, booking: TermBooking) -> tuple[str, ...]:
        return booking.rooms(self._term, self._effective_from)

    def needs_new_request(self, row: ListRow, booking: TermBooking, fields: Sequence[str]) -> bool:
        """Return whether no amendment can make a change, which needs a new request instead."""
        if ROOMS in fields or FACULTY in fields or (SECTIONS in fields and not self._is_activated):
            return True
        if DATES in fields and self._adds_date_in_break(row, booking):
            return True
        if self._is_activated or set(self._merge_required_features(row, booking, fields)) <= set(
            booking.outcome.fit.needs
        ):
            return False
        if HOURS in fields or DATES in fields:  # the section might get a room without the new features
            return True
        return (NEEDS in fields or SEATS in fields) and not self._are_rooms_suitable(
            row, booking, has_grown=SEATS in fields
        )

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

    def _are_rooms_suitable(self, row: ListRow, booking: TermBooking, *, has_grown: bool = False) -> bool:
        requirements = row.request.requirements
        suitable = rooms_suitable_for(
            self._term.catalog, Requirements(requirements.seats if has_grown else 0, requirements.needs)
        )
        return all(suitable >> room & 1 for room in booking.outcome.positions)

    def merged_times(
        self, row: ListRow, old: Requirements, fields: Sequence[str], booking: TermBooking | None = None
    ) -> Requirements:
        """Return the stated times `old` with the row's hours and dates, as far as `fields` names them."""
        if HOURS not in fields and DATES not in fields:
            return old
        new = self._row_times(row, booking, old)
        if not (_is_series(new) and _is_series(old)):
            return new
        return (new if DATES in fields else old)._replace(hours=new.hours if HOURS in fields else old.hours)

    def merged_origin(self, row: ListRow, booking: TermBooking, fields: Sequence[str]) -> Origin:
        """Return a booking's origin after these fields of its row were imported."""
        old, new = booking.origin, row.origin
        details = {name: text for name, text in old.details if booking.is_imported and DETAILS + name not in fields}
        details |= {name: text for name, text in new.details if DETAILS + name in fields}
        times = self.merged_times(row, old.times, fields, booking)
        is_short_class = is_short_event(times) and (old.is_beside_classes or not is_short_event(old.times))
        room, rooms_kept = new.room, new.rooms_kept
        if old.has_kept_rooms and ROOM not in fields:
            room, rooms_kept = old.room, old.rooms_kept
        elif rooms_kept and room and ROOM not in fields and self._current_rooms(booking) != (room,):
            rooms_kept = KEPT_LATER
        return with_kept_meanings(new, row, booking)._replace(
            times=times,
            seats=new.seats if SEATS in fields else old.seats,
            needs=new.needs if NEEDS in fields else old.needs,
            details=tuple(sorted(details.items())),
            accounts=new.accounts if ACCOUNTS in fields else old.accounts,
            row_id=new.row_id or old.row_id,
            replaces=old.replaces,
            is_beside_classes=new.is_beside_classes or (is_short_class and not is_in_exam_list(row)),
            name=row.names[0] if SECTIONS in fields else old.name,
            room=room,
            rooms_kept=rooms_kept,
            room_counts=row.request.room_counts if old.room_counts and ROOMS in fields else old.room_counts,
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
        if self._is_activated and set(needs := self._merge_required_features(row, booking, fields)) != set(
            current.needs
        ):
            amendment = amendment._replace(needs=needs)
        if HOURS not in fields and DATES not in fields:
            return amendment
        times = self.merged_times(row, self._regular_times(booking), fields, booking)
        amendment = self._with_times(amendment, times, booking, fields)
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
        is_series = _is_series(times) and _is_series(stated_times(current))
        if is_series and DATES not in fields:
            return amendment._replace(hours=times.hours)
        scope = date_scope(self._term.calendar, self._effective_from).for_request(current, self._term.calendar)
        if scope.first is None and (booking.origin.replaces or current.since):
            # The booking has not met yet, so the change would include the weeks that its predecessor had.
            times = limit_row_from_today(times, self._term.calendar, self._effective_from)
        amendment = with_new_times(amendment, times, current, self._term.calendar, self._effective_from)
        return amendment._replace(hours=None) if is_series and HOURS not in fields else amendment

    def merged_requirements(self, row: ListRow, booking: TermBooking, fields: Sequence[str]) -> Requirements:
        """Return the requirements of a row's new request: its changed fields, and otherwise those of its booking."""
        requirements, current = row.request.requirements, booking.outcome.fit
        times = self.merged_times(row, self._regular_times(booking), fields, booking)
        details = dict(current.details) | dict(_row_details(row, fields))
        merged = times._replace(
            seats=requirements.seats if SEATS in fields else current.seats,
            needs=self._merge_required_features(row, booking, fields),
            wishes=requirements.wishes
            if row.request.has_stated_field("wishes")
            else requirements.wishes or current.wishes,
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
        requirements, current = row.request.requirements, booking.outcome.fit
        if SECTIONS in fields:
            yield FieldChange(SECTIONS, (booking.displayed_name, *booking.names[1:]), row.names, SECTIONS in conflicts)
        if FACULTY in fields:
            yield FieldChange(FACULTY, booking.request.faculty_id, row.request.faculty_id)
        if SEATS in fields:
            yield FieldChange(SEATS, current.seats, requirements.seats, SEATS in conflicts)
        if HOURS in fields or DATES in fields:
            old = self._regular_times(booking)
            before, after = (
                self._resolve_times(times, current) for times in (old, self.merged_times(row, old, fields, booking))
            )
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


def _has_kept_rooms(booking: TermBooking, room: str) -> bool:
    # Older releases merged parallel classes, and recorded their named rooms only as preferences.
    preferences = booking.outcome.fit.wishes if booking.has_origin and not booking.origin.rooms_kept else ()
    return booking.origin.has_kept_rooms or (len(preferences) > 1 and room in preferences)


def _is_listed_detail(name: str, booking: TermBooking) -> bool:
    """Return False for the headcount of a spread booking, which follows the row's size and not its detail."""
    return name != "headcount" or not booking.request.is_spread


def _is_series(times: Requirements) -> bool:
    """Return whether hours and dates can change independently of each other."""
    return not (times.dates or is_short_event(times))


def _row_details(row: ListRow, fields: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield the row's text for each detail among `fields`, which is empty if the row has none."""
    details = dict(row.request.requirements.details)
    for name in sorted(field.removeprefix(DETAILS) for field in fields if field.startswith(DETAILS)):
        yield name, details.get(name, "")
