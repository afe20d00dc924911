"""Decide what to do for one row, given the bookings that it stands for."""

from collections import defaultdict
from collections.abc import Collection, Hashable, Sequence
from dataclasses import replace
from itertools import chain

from projections.rooms.domain.booking_kinds import is_short_event
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.origin import MEANS_WEEKS, Origin, stated_times
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.requested_dates import has_past_meeting, is_single_date
from projections.rooms.domain.term_calendar import parse_date
from projections.rooms.planning.import_options import ImportOptions, ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.answers import FieldMerge, RowAnswers
from projections.rooms.planning.matching.booking_updates import BookingUpdates
from projections.rooms.planning.matching.changed_meanings import have_same_hours
from projections.rooms.planning.matching.comparison_results import Conflict, RowComparison
from projections.rooms.planning.matching.cross_listed_rows import merge_cross_listed_rows, without_members
from projections.rooms.planning.matching.inherited_edits import EditInheritance
from projections.rooms.planning.matching.inherited_values import with_kept_values, with_origin
from projections.rooms.planning.matching.list_ownership import ListOwnership
from projections.rooms.planning.matching.list_row import ListRow, is_same_activity, room_kind
from projections.rooms.planning.matching.meeting_edits import listed_meetings, with_meetings
from projections.rooms.planning.matching.raised_enrollments import EnrollmentMerge
from projections.rooms.planning.matching.regrouping import is_part_of
from projections.rooms.planning.matching.released_edits import ReleasedEdits
from projections.rooms.planning.matching.returning_rows import ReleasedSections
from projections.rooms.planning.matching.row_changes import (
    ACCOUNTS,
    DATES,
    DETAILS,
    FACULTY,
    HOURS,
    INSTRUCTOR,
    LIST,
    ROOM,
    SEATS,
    SECTIONS,
    TIMES,
    FieldChange,
)
from projections.rooms.planning.matching.row_merger import RowMerger
from projections.rooms.planning.matching.row_pairing import RowPairing
from projections.rooms.planning.row_dates import is_over
from projections.rooms.planning.term_bookings import TermBooking
from projections.rooms.state.outcomes import CONFIRMED, DENIED
from projections.rooms.state.term import Term


class RowComparer:
    """Compare the rows of a finished `pairing`. `withdrawn` are the bookings whose rows left the list earlier.

    `claimed` gets the `unpaired` bookings that a row takes over or releases after all, and which are thus not missing.
    `merges` gets the fields of the changed rows, by index.
    """

    def __init__(
        self,
        term: Term,
        options: ImportOptions,
        context: ListContext,
        merger: RowMerger,
        ownership: ListOwnership,
        pairing: RowPairing,
        rows: Sequence[ListRow],
        unpaired: Sequence[TermBooking],
        withdrawn: Collection[TermBooking],
        released: Collection[TermBooking],
        answers: RowAnswers,
        unfinished: Collection[TermBooking],
    ) -> None:
        self._unfinished = unfinished
        self._answers = answers
        self._term = term
        self._options = options
        self._context = context
        self._merger = merger
        self._ownership = ownership
        self._pairing = pairing
        self._withdrawn_by_row = pairing.find_returning_rows(withdrawn) if withdrawn else {}
        predecessors = chain((row.former for row in rows), self._withdrawn_by_row.values())
        self.inheritance = EditInheritance(term, options.since, merger, context.history, predecessors)
        self._released_edits = ReleasedEdits(self.inheritance, released, filter(pairing.is_from_this_list, withdrawn))
        self.updates = BookingUpdates(merger, self.inheritance)
        self._manual_bookings = defaultdict[Hashable, list[TermBooking]](list)
        self._other_list_bookings = defaultdict[Hashable, list[TermBooking]](list)
        self._index_bookings_outside_list(unpaired)
        replaceable = chain(unpaired, *(row.former for row in rows))
        self._replaceable = {booking.outcome.seq: booking for booking in replaceable if booking.is_active}
        self.claimed: set[TermBooking] = set()
        self.settled_denials: dict[int, tuple[int, str]] = {}
        self.merges: dict[int, FieldMerge] = {}

    def compare(self, row: ListRow) -> RowComparison:
        if (kept := self._answers.kept_rows.get(row.index)) is not None:
            self.claimed.update(self._left_over(row))
            row.former = row.candidates = ()
            return RowComparison(row.request, kept)
        comparison = self._compare(row)
        comparison = self._with_left_over(row, comparison)
        return self._check_permission(row, comparison)

    def _index_bookings_outside_list(self, unpaired: Sequence[TermBooking]) -> None:
        """Index by faculty and name the active bookings that were made by hand or by other lists."""
        for booking in unpaired:
            if booking.is_active and not self._pairing.is_from_this_list(booking):
                by_name = self._other_list_bookings if booking.is_imported else self._manual_bookings
                for name in {*booking.names, booking.displayed_name}:
                    by_name[booking.request.faculty_id, name].append(booking)

    def replace_untimed_row(self, row: ListRow, booking: TermBooking) -> RowComparison:
        changes = list(self._merger.describe(row, booking, self._merger.changed_fields(row, booking)))
        comparison = RowComparison(self._new_request(row, [booking]), former=[booking], changes=changes)
        if not changes and not comparison.request.meanings and row.names == booking.names:
            comparison = RowComparison(row.request, booking)  # the list only lacks the meaning's column
        self.claimed.add(booking)
        return self._check_permission(row, comparison)

    def compare_untimed_row(self, row: ListRow) -> RowComparison:
        if row.is_unpaired:
            return RowComparison(row.request)
        self.claimed.update([row.booking] if row.booking else row.candidates)
        return self.compare(row)

    def _with_left_over(self, row: ListRow, comparison: RowComparison) -> RowComparison:
        """Add the bookings that an interrupted import did not release after it had requested the row's rooms."""
        if row.booking is None or comparison.conflict or not self._options.changes_bookings:
            return comparison
        left_over = self._left_over(row)
        is_edited = row.booking.outcome.seq in self._context.history.edited
        if row.booking in self._unfinished and is_edited and not self.list_overrides_booking(row):
            self.claimed.update(left_over)
            return self.report_conflict(row, Conflict.UNFINISHED, [row.booking, *left_over], comparison.changes)
        if not left_over or not (row.booking.is_active or row.booking.is_interrupted):
            return comparison
        self.claimed.update(left_over)
        return comparison._replace(former=[*comparison.former, *left_over])

    def _left_over(self, row: ListRow) -> list[TermBooking]:
        replaced = row.booking.origin.replaces if row.booking else ()
        return [self._replaceable[seq] for seq in replaced if seq in self._replaceable]

    def may_amend(self, booking: TermBooking) -> bool:
        allowed = self._context.faculty_ids
        return self._options.changes_bookings and (allowed is None or booking.request.faculty_id in allowed)

    def _compare(self, row: ListRow) -> RowComparison:
        if not self._options.changes_bookings and (earlier_booking := _booking_from_older_release(row)):
            return RowComparison(row.request, earlier_booking)
        if row.candidates:
            return self.report_conflict(row, Conflict.AMBIGUOUS, row.candidates)
        if row.has_similar_name and (similar := self._find_booking_in_doubt(row)):
            changes = list(self._merger.describe(row, similar, self._merger.changed_fields(row, similar)))
            return self.report_conflict(row, Conflict.SIMILAR_NAME, [similar], changes)
        if row.former and not row.classmates:
            return self._compare_regrouped_row(row)
        booking = row.booking
        if booking is None:
            if row.misread_as is not None:
                return self._compare_misread_row(row, row.misread_as)
            return self._compare_new_row(row)
        if row.classmates:
            return self._compare_cross_listed(row, booking)
        if not booking.is_active:
            return self._compare_with_ended_request(row, booking)
        if self._pairing.is_from_this_list(booking):
            if _is_exam_booked_weekly(row, booking) and not self._may_adopt_booking(row):
                changes = list(self._merger.describe(row, booking, [DATES]))
                return self.report_conflict(row, Conflict.MISREAD, [booking], changes)
            return self._compare_booked(row, booking)
        return RowComparison(row.request, booking)  # it equals a booking from outside its list

    def _find_booking_in_doubt(self, row: ListRow) -> TermBooking | None:
        """Return the booking with nearly a row's name, if it matters whether the two are the same class."""
        if self._may_adopt_booking(row):
            return None
        booking = row.booking or row.former[0]
        # A complete list would release the booking anyway, so only a person's edits and decisions are at stake.
        has_stake = self.inheritance.has_edits(booking) or booking.origin.question
        return booking if has_stake or not self._options.releases_missing else None

    def list_overrides_booking(self, row: ListRow) -> bool:
        return bool(self._options.replaces) or row.index in self._answers.overruled

    def _may_adopt_booking(self, row: ListRow) -> bool:
        return self._options.adopts or row.index in self._answers.overruled

    def _new_request(self, row: ListRow, replaced: Sequence[TermBooking] = ()) -> ImportedRequest:
        earlier = replaced or self._withdrawn_by_row.get(row.index, ())
        row = with_kept_values(row, earlier) if earlier else row
        # The request also succeeds the bookings that were released for an interrupted attempt.
        released = [seq for booking in replaced if booking.is_interrupted for seq in booking.origin.replaces]
        replaces = tuple(dict.fromkeys((*(booking.outcome.seq for booking in replaced), *released)))
        requirements = row.request.requirements
        origin = row.origin._replace(replaces=replaces)
        # A list without accounts removes none, but an ended booking's accounts do not pass to another instructor.
        sources = [each.outcome.fit for each in earlier if each.is_active or not _names_other_instructor(row, each)]
        if sources and not row.request.has_stated_field(ACCOUNTS):
            requirements = self._merger.instructors.inherit(requirements, sources)
            origin = origin.with_accounts(requirements.accounts)
        request = row.request._replace(is_spread=any(booking.request.is_spread for booking in earlier))
        return with_origin(request, requirements, origin)

    def report_conflict(
        self, row: ListRow, conflict: Conflict, bookings: Sequence[TermBooking], changes: Sequence[FieldChange] = ()
    ) -> RowComparison:
        """Leave the bookings alone. If the user chose to add changed rows, the row is a further request instead."""
        if not self._options.changes_bookings:
            return RowComparison(self._new_request(row), former=bookings, changes=changes)
        return RowComparison(row.request, former=bookings, changes=changes, conflict=conflict)

    def _overlapping_manual_bookings(self, row: ListRow) -> list[TermBooking]:
        return self._overlapping_bookings(row, self._manual_bookings_of(row))

    def _overlapping_bookings(self, row: ListRow, bookings: Sequence[TermBooking]) -> list[TermBooking]:
        """A section's lab is another class than its lecture, unless they have the same hours."""
        overlapping = []
        for booking in bookings:
            is_same_kind = room_kind(booking) == room_kind(row) or have_same_hours(row, booking)
            # A booking from outside the list has no kind that a row could follow, so equal lengths count too.
            has_same_length = is_short_event(row.origin.times) == is_short_event(booking.origin.times)
            if not (is_same_kind and (has_same_length or is_same_activity(row, booking))):
                continue
            if self._merger.overlaps(row, booking):
                overlapping.append(booking)
        return overlapping

    def _manual_bookings_of(self, row: ListRow) -> list[TermBooking]:
        bookings = (self._manual_bookings.get((row.request.faculty_id, name), ()) for name in row.names)
        unpaired = (booking for group in bookings for booking in group if booking not in self.claimed)
        return list(dict.fromkeys(unpaired))

    def _compare_new_row(self, row: ListRow) -> RowComparison:
        if not (overlapping := self._overlapping_manual_bookings(row)):
            others = self._overlapping_bookings(
                row, self._other_list_bookings.get((row.request.faculty_id, row.names[0]), ())
            )
            comparison = self._with_edits_of_released_bookings(row, self._new_request(row))
            return comparison._replace(hand_bookings=self._manual_bookings_of(row), other_lists=others)
        booking = overlapping[0]
        fields = self._merger.changed_fields(row, booking)
        changes = list(self._merger.describe(row, booking, fields))
        if not self._may_adopt_booking(row) or overlapping[1:] or booking.names != row.names:
            return self.report_conflict(row, Conflict.HAND_BOOKING, overlapping, changes)
        self.claimed.add(booking)
        return self.updates.change(row, booking, fields, fields, changes)

    def _with_edits_of_released_bookings(self, row: ListRow, request: ImportedRequest) -> RowComparison:
        """Let a row that returns to its list take over the edits of the bookings that were released as missing."""
        earlier = self._withdrawn_by_row.get(row.index, ())
        for booking in earlier:
            self._keep_answered_fields(row, booking)
        if not (edited := self._find_edits_to_inherit(earlier)):
            # If the row names no room, or one that is taken, the rest of the timetable should not change either.
            rooms = {room for booking in earlier if booking.origin.has_kept_rooms for room in booking.outcome.positions}
            is_clear = len(rooms) == 1 and self._context.keeps_rooms_of(row.request)
            return RowComparison(request, former_room=self._term.catalog.ids[min(rooms)] if is_clear else "")
        return self._inherit_edits(row, request, edited)

    def _find_edits_to_inherit(self, requests: Sequence[TermBooking]) -> list[TermBooking]:
        """Return the edited bookings behind a row's ended requests, if the sender may copy their edits."""
        edited = self._released_edits.behind(requests)
        return edited if self._context.is_operator and all(map(self.may_amend, edited)) else []

    def _retry_returning_row(self, row: ListRow, denial: TermBooking, edited: Sequence[TermBooking]) -> RowComparison:
        """Compare a row that found no room when it returned. Its edits are still those of its released bookings."""
        comparison = self._inherit_edits(row, self._new_request(row, [denial]), edited)
        # The denial keeps the old base of an edited field, so the row alone would differ from it every night.
        origin = Origin.from_stored(comparison.request.requirements.origin)
        assert origin is not None
        merged_row = replace(row, origin=origin)
        fields = [field for field in self._merger.changed_fields(merged_row, denial) if field != ROOM]
        if not fields:
            return comparison._replace(retries=denial)
        return comparison._replace(changes=list(self._merger.describe(row, denial, fields)))

    def _inherit_edits(self, row: ListRow, request: ImportedRequest, edited: Sequence[TermBooking]) -> RowComparison:
        list_wins = self.list_overrides_booking(row)
        request, edits = self.inheritance.for_returning_row(row, request, edited, list_wins=list_wins)
        conflicting = {change.field for change in edits.conflicts}
        kept = []
        if len(edited) == 1 and row.names == edited[0].names and not list_wins:
            kept = [change for change in self._describe_edits(row, edited[0]) if change.field not in conflicting]
        return RowComparison(request, corrections=kept, inherited=edits)

    def _adopt_booking(self, row: ListRow, booking: TermBooking) -> RowComparison:
        """Record in a booking that already has a row's values that it now belongs to this list."""
        origin = self._merger.merged_origin(row, booking, ())
        old, new = booking.origin.list_name, origin.list_name
        changes = [FieldChange(LIST, old, new)] if old != new else []
        return RowComparison(row.request, booking, self._merger.amendment(row, booking, (), origin), [booking], changes)

    def _compare_booked(self, row: ListRow, booking: TermBooking) -> RowComparison:
        """Merge a row with its active booking, field by field.

        Suppose that the list changes the enrollment, the hours and the room: these are its `fields`. The booking
        already got that enrollment by hand, so only the other two are `pending`. It also got a third room by hand, so
        the room is among the `conflicts`. The hours are `applied`, and they and the enrollment count as `imported`.
        """
        merger = self._merger
        self._keep_answered_fields(row, booking)
        winning = self._answers.let_row_win(row, booking)
        fields = merger.changed_fields(row, booking)
        may_keep_enrollment = SEATS in fields and SEATS not in winning and not self.list_overrides_booking(row)
        enrollments = merger.merge_enrollments(row, booking) if may_keep_enrollment else None
        if enrollments == EnrollmentMerge.NONE:
            fields.remove(SEATS)
        if not fields:
            if self._ownership.must_record(booking) and self.may_amend(booking):
                return self._adopt_booking(row, booking)
            return self._compare_unchanged(row, booking)
        if not self._options.changes_bookings:
            return self._compare_without_replacing(row, booking, fields)
        pending = merger.pending_fields(row, booking, fields)
        corrected = merger.protected_fields(row, booking, pending).difference(winning)
        conflicts = [] if self.list_overrides_booking(row) else [field for field in pending if field in corrected]
        conflict = Conflict.CORRECTED
        if INSTRUCTOR in pending and ACCOUNTS not in corrected and _keeps_old_accounts(row, booking):
            conflict = conflict if conflicts else Conflict.ACCOUNTS_UNKNOWN
            conflicts.append(INSTRUCTOR)
        changes = list(merger.describe(row, booking, pending, conflicts))
        self.merges[row.index] = FieldMerge(row, booking, pending, conflicts, winning)
        leaves_unlisted_faculty = FACULTY in fields and booking.request.faculty_id not in self._pairing.faculty_ids
        if leaves_unlisted_faculty and not self._may_adopt_booking(row):
            return self.report_conflict(row, Conflict.OTHER_FACULTY, [booking], changes)
        has_new_times = HOURS in pending or DATES in pending
        if has_new_times and not self._may_adopt_booking(row) and self._overlapping_manual_bookings(row):
            return self.report_conflict(row, Conflict.HAND_BOOKING, [booking], changes)
        applied = [field for field in pending if field not in conflicts]
        # An amendment can apply a part of a row, but a replacement must wait until the conflict is settled.
        if merger.needs_new_request(row, booking, applied) and conflicts:
            return self.report_conflict(row, conflict, [booking], changes)
        imported = [field for field in fields if field not in conflicts]
        if not imported:
            return self.report_conflict(row, conflict, [booking], changes)
        if enrollments == EnrollmentMerge.SOME and SEATS in applied:
            comparison = self.updates.change_some_enrollments(row, booking, imported, applied, changes)
        else:
            comparison = self.updates.change(row, booking, imported, applied, changes)
        return comparison._replace(conflict=conflict) if conflicts else comparison

    def _keep_answered_fields(self, row: ListRow, booking: TermBooking) -> None:
        """Make the row's values the base of the fields in which someone has chosen the booking's."""
        if kept := self._answers.kept_fields(row, booking):
            booking.origin = self._merger.merged_origin(row, booking, kept)._replace(question=())

    def _compare_without_replacing(self, row: ListRow, booking: TermBooking, fields: list[str]) -> RowComparison:
        """Compare a changed row when the user chose to add such rows as further requests."""
        if all(field in (ROOM, ACCOUNTS) or field.startswith(DETAILS) for field in fields):
            return self._compare_unchanged(row, booking)  # these are no reason for a further room
        pending = self._merger.pending_fields(row, booking, fields)
        if not pending:
            return self._compare_unchanged(row, booking)
        return self.report_conflict(
            row, Conflict.CORRECTED, [booking], list(self._merger.describe(row, booking, pending))
        )

    def _compare_unchanged(self, row: ListRow, booking: TermBooking) -> RowComparison:
        postponed = self._merger.postponed_fields(row, booking)
        return RowComparison(row.request, booking, corrections=self._describe_edits(row, booking), postponed=postponed)

    def _describe_edits(self, row: ListRow, booking: TermBooking) -> list[FieldChange]:
        """Return the values that were changed by hand, and differ from the row's."""
        merger = self._merger
        if not (corrected := merger.corrected_fields(booking)):
            return []
        return list(merger.describe(row, booking, merger.pending_fields(row, booking, list(corrected))))

    def _compare_with_ended_request(self, row: ListRow, booking: TermBooking) -> RowComparison:
        """Compare a row with a request that got no rooms, or whose rooms were released by hand."""
        fields = self._merger.changed_fields(row, booking)
        has_new_instructors = ACCOUNTS in fields and booking.outcome.ending == DENIED
        fields = [field for field in fields if field not in (ROOM, ACCOUNTS) and not field.startswith(DETAILS)]
        has_new_times = HOURS in fields or DATES in fields
        changes = list(self._merger.describe(row, booking, fields))
        if booking.outcome.ending == CONFIRMED:  # and then released by hand
            if not has_new_times:  # a new enrollment does not revive a class that was cancelled
                return RowComparison(row.request, booking)
            keeps_cancellations = self._options.changes_bookings and row.index not in self._answers.overruled
            if keeps_cancellations and (request := self._request_for_added_dates(row, booking)):
                return RowComparison(request, changes=changes)
            if self._options.replaces is None and not self.list_overrides_booking(row):
                return self.report_conflict(row, Conflict.RELEASED, [booking], changes)
            if self._overlapping_manual_bookings(row):  # someone has booked the section again
                return self._compare_new_row(row)
        elif self._is_settled_by_hand(row, booking):
            if booking.outcome.seq in (self._context.history.open_denials or ()):
                self.settled_denials[row.index] = booking.request.key
            return self._compare_new_row(row)
        is_dismissed = booking.outcome.seq in self._context.history.dismissed
        if is_dismissed and not fields:
            return RowComparison(row.request, booking)
        keeps_dismissal = is_dismissed and not has_new_times
        if booking.outcome.ending == DENIED and (edited := self._find_edits_to_inherit([booking])):
            comparison = self._retry_returning_row(row, booking, edited)
            return comparison._replace(retries=booking, changes=()) if keeps_dismissal else comparison
        if has_new_instructors and not fields and self._options.changes_bookings:
            # A denied request cannot be amended, and its class still has meetings. The new one has the remaining ones.
            first_day = date_scope(self._term.calendar, self._options.since).first
            changes = list(self._merger.describe(row, booking, [ACCOUNTS]))
            return RowComparison(self._new_request(row, [booking]), changes=changes, first_day=first_day)
        if booking.is_interrupted:
            return RowComparison(self._new_request(row, [booking]), changes=changes)
        if not fields or keeps_dismissal:
            return RowComparison(self._new_request(row, [booking]), retries=booking)
        return RowComparison(self._new_request(row, [booking]), changes=changes)

    def _is_settled_by_hand(self, row: ListRow, denial: TermBooking) -> bool:
        bookings = self._overlapping_manual_bookings(row)
        if denial.is_interrupted:  # an older booking did not stop the replacement, which must now be finished
            return any(booking.outcome.seq > denial.outcome.seq for booking in bookings)
        return bool(bookings)

    def _request_for_added_dates(self, row: ListRow, booking: TermBooking) -> ImportedRequest | None:
        """Return a request for the dates that a row adds to a booking which ended with its cancelled meetings."""
        calendar = self._term.calendar
        if calendar is None or self._overlapping_manual_bookings(row):
            return None
        cancelled = listed_meetings(booking.origin.times, calendar)
        if len(cancelled) != 1 and not is_single_date(booking.origin.times):  # breaks can leave a series one meeting
            return None
        listed = listed_meetings(row.origin.times, calendar)
        added = listed_meetings(row.origin.times, calendar, self._options.since) - cancelled
        # Releasing several meetings at once cancels the class itself.
        is_class_released = len(cancelled) > 1 and booking.outcome.released_seq
        if is_class_released or not added or not cancelled <= listed:
            return None
        request = self._new_request(row, [booking])
        return request._replace(fit=with_meetings(request.requirements, added, calendar))

    def _compare_misread_row(self, row: ListRow, booking: TermBooking) -> RowComparison:
        """Compare a row that an earlier release denied under another name, or took for a repetition of another row."""
        is_retried = self._options.again and not booking.outcome.released_seq
        if not (is_retried or self.list_overrides_booking(row) or not self._options.changes_bookings):
            return self.report_conflict(
                row, Conflict.MISREAD, [booking], [FieldChange(SECTIONS, booking.names, row.names)]
            )
        comparison = self._compare_new_row(row)
        if booking.is_active or comparison.former:
            return comparison
        return comparison._replace(request=self._new_request(row, [booking]))

    def _compare_regrouped_row(self, row: ListRow) -> RowComparison:
        """Compare a row with the bookings and denied requests whose meetings it takes over."""
        active = [booking for booking in row.former if booking.is_active]
        released = [booking for booking in row.former if booking.is_released]
        changes = self._merger.describe_regrouping(row)
        if not self._options.changes_bookings:
            return self.report_conflict(row, Conflict.MISREAD, active, changes)
        if len(released) == len(row.former) and is_part_of(row, released):
            return RowComparison(row.request, released[0])  # regrouping does not revive a class that was cancelled
        if not self.list_overrides_booking(row):
            # Without an origin, it is unknown whether the list has changed or is only read differently now.
            if any(not booking.has_origin and len(booking.names) == len(row.names) == 1 for booking in active):
                return self.report_conflict(row, Conflict.MISREAD, active, changes)
            if released:
                return self.report_conflict(row, Conflict.RELEASED, [*active, *released], changes)
            if self._released_edits.are_lost_by(row):
                return self.report_conflict(row, Conflict.RETURNING, active, changes)
        booked_names = {name for booking in active for name in booking.names}
        by_hand = [each for each in self._overlapping_manual_bookings(row) if booked_names.isdisjoint(each.names)]
        if by_hand:  # a section that joins the class would be booked twice
            return self.report_conflict(row, Conflict.HAND_BOOKING, [*active, *by_hand], changes)
        first_day = date_scope(self._term.calendar, self._options.since).first
        request, edits = self.inheritance.for_regrouped_row(
            row, self._new_request(row, row.former), active, list_wins=self.list_overrides_booking(row)
        )
        return RowComparison(request, former=active, changes=changes, first_day=first_day, inherited=edits)

    def _compare_cross_listed(self, row: ListRow, booking: TermBooking) -> RowComparison:
        """Compare the rows of some sections of a cross-listed class, as one row, with the class's booking."""
        if row is not row.classmates[0] and self._options.changes_bookings:
            return RowComparison(row.request, booking, same_as=row.classmates[0].index)
        whole = merge_cross_listed_rows(row.classmates, booking)
        if row.former:
            whole = without_members(whole, row.leaving, row.classmates)
            comparison = self._compare_regrouped_row(
                replace(row if row.names == whole.names else whole, former=row.former)
            )
        elif booking.is_active:
            comparison = self._compare_booked(whole, booking)
        else:
            comparison = self._compare_with_ended_request(whole, booking)
        is_listed_whole = {name for classmate in row.classmates for name in classmate.names} == set(whole.names)
        fields = {change.field for change in comparison.changes}
        if comparison.former and not self._options.changes_bookings:
            return self.report_conflict(row, Conflict.SHARED, [booking], comparison.changes)
        if TIMES in fields and not is_listed_whole and not self.list_overrides_booking(row):
            return self.report_conflict(row, Conflict.SHARED, [booking], comparison.changes)
        request = row.request._replace(room=whole.request.room, keeps_room=whole.request.keeps_room)
        return comparison._replace(request=request) if comparison.booking or comparison.conflict else comparison

    def without_repeated_past(
        self, row: ListRow, comparison: RowComparison, sections: ReleasedSections
    ) -> RowComparison:
        """Book a section that had a booking before from today on, or not at all if its meetings are over."""
        if comparison.amendment is not None and comparison.conflict is None:
            comparison = self._release_if_over(row, comparison, sections)
        booking, amendment = comparison.booking, comparison.amendment
        if booking and amendment and self._merger.adds_past_meetings(amendment, booking):
            # The booking has not met, and its row is over. That may be a mistyped date, so the room is kept.
            return self.report_conflict(row, Conflict.TERM_OVER, comparison.former, comparison.changes)
        if comparison.conflict is not None or booking is not None:
            return comparison
        calendar = self._term.calendar
        today = parse_date(self._options.since)
        assert calendar is not None
        if comparison.former:  # a replacement, which `RowPreparer` limits to the remaining meetings
            if self._options.changes_bookings and is_over(comparison.request.requirements, calendar, today):
                return self.report_conflict(row, Conflict.TERM_OVER, comparison.former, comparison.changes)
            return comparison
        if not (bookings := sections.bookings_of(row)):
            if sections.is_being_replaced(row) and not is_over(row.origin.times, calendar, today):
                return comparison._replace(first_day=today)
            return comparison
        first_day = sections.first_free_day(bookings, today)
        if not is_over(stated_times(comparison.request.requirements), calendar, first_day):
            return comparison._replace(first_day=first_day)
        return RowComparison(row.request, sections.last_holder(row, bookings))

    def _release_if_over(self, row: ListRow, comparison: RowComparison, sections: ReleasedSections) -> RowComparison:
        """Release a booking that has not met, if its row now has only meetings that an earlier booking had."""
        calendar = self._term.calendar
        today = parse_date(self._options.since)
        booking = comparison.booking
        assert calendar is not None and booking is not None
        has_new_times = any(change.field == TIMES for change in comparison.changes)
        if not has_new_times or row.classmates or not is_over(row.origin.times, calendar, today):
            return comparison
        earlier = sections.bookings_of(row)
        if not earlier or has_past_meeting(booking.outcome.hours, calendar, today):
            return comparison
        holder = sections.last_holder(row, earlier)
        if not holder.past_times(self._term).overlaps(Times.of(row.origin.times.times)):
            return comparison
        return RowComparison(row.request, holder, former=comparison.former, changes=comparison.changes)

    def _check_permission(self, row: ListRow, comparison: RowComparison) -> RowComparison:
        """Report a change to another faculty's booking for its row, if the sender may not make it."""
        allowed = self._context.faculty_ids
        if allowed is None or not comparison.former or not self._options.changes_bookings:
            return comparison
        if comparison.conflict and not (comparison.amendment or comparison.room_amendment):  # it changes nothing
            return comparison
        if {booking.request.faculty_id for booking in comparison.former} <= {*allowed, row.request.faculty_id}:
            return comparison
        return self.report_conflict(row, Conflict.FORBIDDEN, comparison.former, comparison.changes)


def _booking_from_older_release(row: ListRow) -> TermBooking | None:
    """Return the booking that has a row's id but other times, if the row's meetings are all booked already.

    An earlier release read the row differently (see `ops.lists.courses.legacy_ids`), so it needs no further room.
    """
    bookings = [booking for booking in (row.booking, *row.candidates, *row.former) if booking and booking.is_active]
    if Times.of(row.origin.times.hours) - union(Times.of(booking.origin.times.hours) for booking in bookings):
        return None
    for booking in bookings:
        if booking.request.key == row.request.key and booking.origin.times.hours != row.origin.times.hours:
            return booking
    return None


def _is_exam_booked_weekly(row: ListRow, booking: TermBooking) -> bool:
    """Return whether an earlier release may have ignored an exam's date, and booked its hours for the whole term."""
    if booking.has_origin or booking.origin.times.weeks or booking.outcome.fit.weeks:
        return False
    return is_short_event(row.origin.times) and MEANS_WEEKS not in row.origin.meanings


def _names_other_instructor(row: ListRow, booking: TermBooking) -> bool:
    return len({text for name, text in (*row.origin.details, *booking.origin.details) if name == "instructor"}) > 1


def _keeps_old_accounts(row: ListRow, booking: TermBooking) -> bool:
    """Return whether an import gave a booking an instructor and accounts, and its row has no readable accounts."""
    had_both = bool(booking.origin.accounts) and "instructor" in dict(booking.outcome.fit.details)
    return had_both and not row.request.has_stated_field(ACCOUNTS)
