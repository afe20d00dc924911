"""Compare three versions of a row, as a merge does: the row, its last import, and its booking as it is now.

The last import is the booking's `Origin`. The row differs from it in `changed_fields`, and the booking in
`corrected_fields`. A field that is in both is a conflict, unless the two agree: see `pending_fields`.
"""

from collections.abc import Sequence
from typing import Any, Final, NamedTuple

from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.enrollments import meeting_days
from projections.rooms.domain.meeting_times import hours_overlap, is_weekly
from projections.rooms.domain.origin import Origin, stated_times
from projections.rooms.domain.periods import Times
from projections.rooms.domain.questions import ROOM_FIELD
from projections.rooms.domain.requested_dates import is_single_date
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.meeting_edits import (
    MeetingEdits,
    is_booked_by_date,
)
from projections.rooms.planning.matching.raised_enrollments import EnrollmentMerge, merge_enrollments
from projections.rooms.planning.matching.row_instructors import RowInstructors
from projections.rooms.planning.matching.unstated_fields import (
    keeps_dates,
    states_field,
)
from projections.rooms.planning.row_dates import remaining_meetings, was_rounded_to_weeks
from projections.rooms.planning.term_bookings import TermBooking
from projections.rooms.policies.best_fit import rooms_suitable_for
from projections.rooms.state.term import Term

SEATS, HOURS, DATES, ROOMS, NEEDS = "seats", "hours", "dates", "rooms", "needs"
FACULTY: Final = "faculty"
ACCOUNTS: Final = "accounts"
ROOM: Final = ROOM_FIELD
"""The room that a row names. `ROOMS` is its numbers of classrooms and labs."""

SECTIONS: Final = "sections"
"""The section's name, and those of cross-listed sections."""

DETAILS: Final = "details."
"""Precedes the name of a detail in the name of its field."""

INSTRUCTOR: Final = DETAILS + "instructor"

TIMES, LIST = "times", "list"
"""Further fields of a `FieldChange`. Hours and dates are merged separately, but shown together as times."""


class FieldChange(NamedTuple):
    """A value of a booking and the one that its row has. `is_conflict` means that the booking keeps its own."""

    field: str
    before: Any
    after: Any
    is_conflict: bool = False


class RowDifferences:
    """Compare rows with bookings, ignoring the meetings before `since`.

    Earlier releases stored no details and rounded dates to weeks. Unless `completes_details` or `corrects_rounding` is
    set, that alone does not make a row a changed row, so that a list that is sent again needs no operator's key.
    """

    def __init__(self, term: Term, since: str, *, completes_details: bool, corrects_rounding: bool) -> None:
        self._term = term
        self._effective_from = since
        self._completes_details = completes_details
        self._corrects_rounding = corrects_rounding
        self.instructors = RowInstructors(term.calendar, since)

    def is_unchanged(self, row: ListRow, booking: TermBooking) -> bool:
        return not self.changed_fields(row, booking)

    def booking_matches_row(self, row: ListRow, booking: TermBooking) -> bool:
        """Return whether a booking, as it is now, serves a row without a change."""
        current = booking.outcome.fit
        listed = row.request.requirements
        # An exam at the hours of its class's last meeting would lose its room with the class.
        if (listed.class_event or current.class_event) and is_single_date(listed) != is_single_date(current):
            return False
        fields = self._differing_fields(row, booking, Origin.of(current))
        has_needs = set(row.request.requirements.needs) <= set(current.needs) or self._are_rooms_suitable(row, booking)
        return has_needs and all(field in (NEEDS, ACCOUNTS) or field.startswith(DETAILS) for field in fields)

    def may_change(self, row: ListRow, booking: TermBooking) -> bool:
        """Return false for an event that is over and a row for a later one, such as a midterm and the final."""
        if not booking.is_short or self.has_coming_meetings(booking):
            return True
        # The event is over. Its row may add dates to it, or correct it to another past date.
        is_extended = hours_overlap(row.origin.times.times, booking.origin.times.times)
        return is_extended or not self.meetings(row.origin.times, booking)

    def meetings(self, times: Requirements, booking: TermBooking) -> Times:
        return remaining_meetings(times, booking.outcome.fit, self._term.calendar, self._effective_from)

    def overlaps(self, row: ListRow, booking: TermBooking) -> bool:
        """Return whether a row and a booking's last import have coming meetings at the same time."""
        return self.meetings(row.origin.times, booking).overlaps(self.meetings(booking.origin.times, booking))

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
            if edits is None or edits.are_new_times(imported, current, meetings, is_event=not booking.was_weekly):
                return None
            return edits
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
        # A list that only now begins to keep its rooms must not move every class.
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
        # This shortcut must cover every field that is compared below, or a change of that field alone is missed.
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
                is_stated = name in new_details or request.has_detail_column(name)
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
        # Single dates have their own hours, so they cannot be kept if the hours change.
        return new if has_own_dates or (old.dates and old.hours != new.hours) else old._replace(hours=new.hours)

    def _differing_times(self, new: Requirements, old: Requirements, booking: TermBooking) -> list[str]:
        if not (is_regular_series(new) and is_regular_series(old)):
            return [DATES] if self.meetings(new, booking) != self.meetings(old, booking) else []
        fields = [HOURS] if new.hours != old.hours else []
        if self.meetings(new, booking) != self.meetings(old._replace(hours=new.hours), booking):
            fields.append(DATES)
        return fields

    def corrected_fields(self, booking: TermBooking) -> set[str]:
        """Return the fields that were changed by hand since the last import."""
        # Only a denied row that someone requested again by hand has its room counts in its origin.
        is_requested_by_hand = bool(booking.origin.room_counts)
        if booking.outcome.now is None and not is_requested_by_hand:
            return self._inherited_fields(booking) if booking.origin.replaces else set()
        current = Origin.of(booking.outcome.fit)
        imported = booking.origin
        fields = set(self._differing_times(self._regular_times(booking), imported.times, booking))
        if HOURS in fields and not (self.has_coming_meetings(booking) or self.meetings(imported.times, booking)):
            fields.remove(HOURS)  # the class is over at both the imported and the edited hours
        if DATES in fields and not is_regular_series(current.times):
            fields.add(HOURS)
        fields |= self._inherited_fields(booking)
        # Until features could be amended, an import recorded new ones only in the origin.
        is_amended = booking.outcome.fit.needs != booking.request.requirements.needs
        if current.needs != imported.needs and (is_amended or is_requested_by_hand):
            fields.add(NEEDS)
        if booking.room_counts != booking.request.room_counts:
            fields.add(ROOMS)
        if booking.displayed_name != booking.names[0]:
            fields.add(SECTIONS)
        details = set(current.details) ^ set(imported.details)
        return fields | {DETAILS + name for name, _ in details if _is_listed_detail(name, booking)}

    def _inherited_fields(self, booking: TermBooking) -> set[str]:
        """Return the edited fields that a replacement can have without ever being corrected."""
        fit = booking.outcome.fit
        imported = booking.origin
        fields = set()
        if {fit.seats, *self._later_enrollments(booking)} != {imported.seats}:
            fields.add(SEATS)
        # A substitute whose meetings are over is no longer a correction.
        if not (imported.has_accounts(fit.accounts) or imported.has_accounts(self.instructors.remaining(fit))):
            fields.add(ACCOUNTS)
        if booking.is_moved_by_hand and imported.has_kept_rooms and imported.room not in self._current_rooms(booking):
            fields.add(ROOM)
        return fields

    def protected_fields(self, row: ListRow, booking: TermBooking, pending: Sequence[str]) -> set[str]:
        """Return the fields that a row may not change, because of edits by hand."""
        corrected = self.corrected_fields(booking)
        if self.meeting_edits(booking, row):  # single cancelled or moved meetings merge with any new times
            corrected -= {HOURS, DATES}
        if SEATS in corrected and self.merge_enrollments(row, booking) != EnrollmentMerge.CONFLICT:
            corrected.remove(SEATS)
        # A short course or a list of dates gets its dates and hours together.
        if HOURS in corrected and (is_short_event(row.origin.times) or row.origin.times.dates):
            corrected.add(DATES)
        if self.instructors.substitutes(booking.outcome.fit, booking.origin):  # they survive a handover
            corrected.discard(ACCOUNTS)
        # A row with new times is pending even if it names the instructors that were set by hand.
        if ACCOUNTS in pending and not self.instructors.differ(row.request.requirements, booking.outcome.fit):
            corrected.discard(ACCOUNTS)
        if corrected.intersection(pending, (ACCOUNTS, INSTRUCTOR)):  # a name and its account change together
            corrected.update((ACCOUNTS, INSTRUCTOR))
        return corrected

    def merge_enrollments(self, row: ListRow, booking: TermBooking) -> EnrollmentMerge:
        enrollments = self._later_enrollments(booking) or [booking.outcome.fit.seats]
        merge = merge_enrollments(enrollments, booking.origin.seats, row.origin.seats)
        # Only an origin can keep the list's earlier number.
        return merge if booking.has_origin or merge == EnrollmentMerge.ALL else EnrollmentMerge.CONFLICT

    def _later_enrollments(self, booking: TermBooking) -> list[int]:
        """Only later days count as edits, because imports and their undos leave other enrollments until today."""
        today = self._effective_from
        if today in ("", WHOLE_TERM):
            return []
        return [seats for day, seats in self._dated_enrollments(booking) if day > today]

    def _replaced_enrollments(self, row: ListRow, booking: TermBooking) -> list[int]:
        """Return the enrollments that differ from a row's: the booking's last one, and those of coming meetings."""
        enrollments = [booking.outcome.fit.seats]
        if row.origin.seats != booking.origin.seats:
            enrollments += [seats for day, seats in self._dated_enrollments(booking) if day >= self._effective_from]
        return [seats for seats in enrollments if seats != row.origin.seats]

    def _dated_enrollments(self, booking: TermBooking) -> list[tuple[str, int]]:
        """Return the day and enrollment of each meeting, if the enrollment depends on the date."""
        current = booking.outcome.fit
        if not current.earlier_seats or self._term.calendar is None:
            return []
        return [(str(day), current.seats_on(day)) for day in sorted(meeting_days(current, self._term.calendar))]

    def pending_fields(self, row: ListRow, booking: TermBooking, fields: Sequence[str]) -> list[str]:
        """Return those of the row's changed fields in which the booking does not have the row's value yet."""
        differing = self._differing_fields(row, booking, Origin.of(booking.outcome.fit))
        if DATES in differing and not is_regular_series(stated_times(booking.outcome.fit)):
            differing.append(HOURS)
        if edits := self.meeting_edits(booking, row):
            # A series takes new hours even if no coming meeting has them. Its old ones would pass for an edit by hand.
            has_new_pattern = HOURS in fields and HOURS in differing and is_weekly(booking.outcome.fit.times)
            if not has_new_pattern:
                differing = [field for field in differing if field not in (HOURS, DATES)]
            listed = edits.meetings_of(self._row_times(row, booking, booking.origin.times))
            if edits.merge(listed) != edits.booked:
                differing += [HOURS, DATES]
        if SEATS in fields and row.request.has_stated_field(SEATS) and self._replaced_enrollments(row, booking):
            differing.append(SEATS)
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

    def _current_rooms(self, booking: TermBooking) -> tuple[str, ...]:
        return booking.rooms(self._term, self._effective_from)

    def _are_rooms_suitable(self, row: ListRow, booking: TermBooking) -> bool:
        suitable = rooms_suitable_for(self._term.catalog, Requirements(needs=row.request.requirements.needs))
        return all(suitable >> room & 1 for room in booking.outcome.positions)


def _has_kept_rooms(booking: TermBooking, room: str) -> bool:
    # Older releases merged parallel classes, and recorded their named rooms only as preferences.
    preferences = booking.outcome.fit.wishes if booking.has_origin and not booking.origin.rooms_kept else ()
    return booking.origin.has_kept_rooms or (len(preferences) > 1 and room in preferences)


def _is_listed_detail(name: str, booking: TermBooking) -> bool:
    """Return False for the headcount of a spread booking, which follows the row's size and not its detail."""
    return name != "headcount" or not booking.request.is_spread


def is_regular_series(times: Requirements) -> bool:
    """Return whether hours and dates can change independently of each other."""
    return not (times.dates or is_short_event(times))
