"""Compare a list with a term's bookings: what to do for each row, and which bookings have no row any more."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator, Sequence
from datetime import date
from enum import StrEnum
from functools import cached_property
from typing import Final, NamedTuple

from projections.rooms.commands import Amendment
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.date_scope import date_scope, is_term_over
from projections.rooms.domain.instructors import combined_times, with_instructors
from projections.rooms.domain.name_matching import name_key
from projections.rooms.domain.origin import MEANS_WEEKS, Origin, short_digest, stated_times
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.requested_dates import has_past_meeting
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import parse_date
from projections.rooms.domain.tuple_compatibility import added_fields
from projections.rooms.planning.changed_meanings import find_reinterpreted_groups, have_same_hours, source_key
from projections.rooms.planning.import_options import ImportOptions, ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.returning_rows import ReleasedSections
from projections.rooms.planning.row_changes import (
    ACCOUNTS,
    DATES,
    DETAILS,
    FACULTY,
    HOURS,
    LIST,
    NEEDS,
    ROOM,
    ROOMS,
    SECTIONS,
    TIMES,
    FieldChange,
    RowMerger,
)
from projections.rooms.planning.row_dates import is_over, is_short_event
from projections.rooms.planning.row_identity import RowIds
from projections.rooms.planning.row_pairing import ListRow, RowPairing, room_kind
from projections.rooms.planning.section_spelling import with_known_spellings
from projections.rooms.planning.term_bookings import Outcomes, TermBooking, released_bookings, term_bookings, used_keys
from projections.rooms.planning.unstated_fields import is_in_exam_list, kept_values, with_kept_meanings
from projections.rooms.state.outcomes import CONFIRMED, DENIED
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel

_ROW_ID_CHARS_MAX: Final = 64
"""A longer id is stored as a digest."""

_INSTRUCTOR: Final = DETAILS + "instructor"


class Conflict(StrEnum):
    """Why a row is not applied, or only in part."""

    CORRECTED = "corrected"
    """A field was changed both in the row and by hand."""
    RELEASED = "released"
    """The row has new times, but its booking was released by hand."""
    HAND_BOOKING = "hand_booking"
    """The row overlaps a booking of the same section that was made by hand."""
    SHARED = "shared"
    """The row has new times for a cross-listed class, whose other sections the list does not mention."""
    MISREAD = "misread"
    """An earlier release imported the row under another name, or without its date."""
    AMBIGUOUS = "ambiguous"
    """Several bookings or rows of a section could belong together."""
    FORBIDDEN = "forbidden"
    """The booking belongs to a faculty for which the sender may not act."""
    OTHER_FACULTY = "other_faculty"
    """A faculty that has no rows in this list has imported the same section, and may still list it."""
    ROOM_UNAVAILABLE = "room_unavailable"
    """The row names a new room that is taken or does not suit it."""
    TERM_OVER = "term_over"
    """The row would change meetings of a term that has ended, or book its ended meetings again."""
    ACCOUNTS_UNKNOWN = "accounts_unknown"
    """The row names another instructor but no account, so the former instructor's account would keep the class."""

    @property
    def can_be_overruled(self) -> bool:
        """Whether the user can let the list win."""
        return self not in (
            Conflict.AMBIGUOUS,
            Conflict.FORBIDDEN,
            Conflict.ROOM_UNAVAILABLE,
            Conflict.TERM_OVER,
            Conflict.ACCOUNTS_UNKNOWN,
        )


@added_fields("first_day")
class RowComparison(NamedTuple):
    """What to do for a row. Without a `booking` or a `conflict`, `request` is sent as a new request.

    - `booking`: the existing request that serves the row, after the `amendment` if there is one
    - `former`: the bookings that the row changes, replaces or conflicts with
    - `changes`: how the row differs from them
    - `corrections`: for an unchanged row, the values that were changed by hand and stay
    - `postponed`: for an unchanged row, the fields that an earlier release left out of its booking
    - `retries`: the request without rooms that `request` repeats. It is worth sending only if it now gets a room
    - `same_as`: the index of the row that changes the cross-listed class of both
    - `hand_bookings`: for a new row, its section's bookings by hand that no row stands for
    - `other_lists`: for a new row, its section's bookings at overlapping times that other lists made
    - `room_amendment`: if the booking is to move to the row's room, the amendment that records this
    - `first_day`: for a row whose section was released before, the day from which it is booked again
    """

    request: ImportedRequest
    booking: TermBooking | None = None
    amendment: Amendment | None = None
    former: Sequence[TermBooking] = ()
    changes: Sequence[FieldChange] = ()
    conflict: Conflict | None = None
    corrections: Sequence[FieldChange] = ()
    postponed: Sequence[str] = ()
    retries: TermBooking | None = None
    same_as: int | None = None
    hand_bookings: Sequence[TermBooking] = ()
    other_lists: Sequence[TermBooking] = ()
    room_amendment: Amendment | None = None
    first_day: date | None = None


class ListComparison:
    """The comparison of a list with a term. Its attributes are the result.

    - `rows`: one comparison for each request, in order
    - `missing`: the requests that this list made and that no row stands for any more
    - `unlisted`: other bookings of the list's faculties that no row names, such as those made by hand
    - `unclear`: each entry of `ListContext.unclear` with each booking that its row may stand for
    """

    def __init__(
        self,
        requests: Sequence[ImportedRequest],
        state: WriteModel,
        term: Term,
        outcomes: Outcomes,
        options: ImportOptions,
        context: ListContext,
    ) -> None:
        self._options, self._context, self._term = options, context, term
        self._is_term_over = is_term_over(term.calendar, options.since)
        replaces = bool(options.replaces)
        self._merger = merger = RowMerger(
            term,
            options.since,
            completes_details=replaces,
            corrects_rounding=replaces and not options.by_faculty,
            is_activated=state.directory.is_active,
        )
        known = term_bookings(state, term, outcomes, requests, context.history._replace(withdrawn=()))
        withdrawn = {each for each in known if not each.is_active and each.outcome.seq in context.history.withdrawn}
        bookings = [booking for booking in known if booking not in withdrawn]
        requests = with_known_spellings(requests, bookings, term.name)
        rows = list(self._build_list_rows(requests))
        timed_bookings = [booking for booking in bookings if booking.outcome.fit.hours]
        self._pairing = RowPairing(
            rows, timed_bookings, options.list_name, merger.is_unchanged, merger.booking_matches_row, merger.may_change
        )
        self._pairing.run()
        if options.replaces is None or options.adopts:  # it could be a class, so only a person may decide
            self._pairing.pair_misread_exams()
        self._withdrawn_by_row = self._pairing.find_returning_rows(withdrawn) if withdrawn else {}
        unpaired = [booking for booking in bookings if booking not in self._pairing.paired]
        self._manual_bookings = defaultdict[Hashable, list[TermBooking]](list)
        self._other_list_bookings = defaultdict[Hashable, list[TermBooking]](list)
        self._index_bookings_outside_list(unpaired)
        self._unpaired_bookings = {booking.outcome.seq: booking for booking in unpaired if booking.is_active}
        compared = {
            row.index: self._check_permission(row, self._without_past_changes(row, self._compare(row))) for row in rows
        }
        if term.calendar is not None and options.since >= str(term.calendar.first):
            released = released_bookings(state, term, outcomes, requests, context.history)
            sections = ReleasedSections(released, term, context.history, RowIds(rows, released))
            for row in rows:
                compared[row.index] = self._without_repeated_past(row, compared[row.index], sections)
        self.rows = [
            compared.get(index) or self._compare_untimed_row(request) for index, request in enumerate(requests)
        ]
        untimed = (request for request in requests if not (request.fit or ANY).hours)
        self._has_no_timed_rows = bool(requests) and not rows
        self._untimed_keys = {key for request in untimed for key in used_keys(state, *request.key)}
        if self._has_no_timed_rows and options.replaces is not False:
            self._replace_reinterpreted_untimed_rows(state, unpaired)
        self.missing: list[TermBooking] = []
        self.unlisted: list[TermBooking] = []
        self.unclear: list[tuple[tuple[int | None, str], TermBooking]] = []
        self._faculty_ids_by_unclear_section = defaultdict[str, list[int | None]](list)
        for faculty_id, name in context.unclear:
            self._faculty_ids_by_unclear_section[name].append(faculty_id)
        if unpaired:
            self._classify_unpaired_bookings(unpaired, requests, rows)

    def _index_bookings_outside_list(self, unpaired: Sequence[TermBooking]) -> None:
        """Index by faculty and name the active bookings that were made by hand or by other lists."""
        for booking in unpaired:
            if booking.is_active and not self._pairing.is_from_this_list(booking):
                by_name = self._other_list_bookings if booking.is_imported else self._manual_bookings
                for name in {*booking.names, booking.displayed_name}:
                    by_name[booking.request.faculty_id, name].append(booking)

    def _build_list_rows(self, requests: Sequence[ImportedRequest]) -> Iterator[ListRow]:
        has_classes = any(request.fit and request.fit.hours and not is_short_event(request.fit) for request in requests)
        for index, request in enumerate(requests):
            if (requirements := request.fit) is not None and requirements.hours:
                # The requests of an earlier preview have their rows' values in their origin.
                origin = Origin.from_stored(requirements.origin) or Origin.of(requirements)._replace(
                    members=request.members,
                    list_name=self._options.list_name,
                    row_id=_shorten_row_id(request.row_id),
                    is_beside_classes=has_classes and is_short_event(requirements),
                    room=request.room if request.keeps_room else "",
                    meanings=request.meanings,
                    sources=request.sources,
                )
                yield ListRow(index, request, request.names, origin)

    def _compare_untimed_row(self, request: ImportedRequest) -> RowComparison:
        """Pass on a row without meeting times, which only its id identifies.

        A plain row of an unnamed list gets no origin, so that its event keeps the form that older releases read.
        """
        if request.fit is not None or self._options.list_name or request.meanings:
            requirements = request.fit or ANY
            origin = Origin.of(requirements)._replace(
                list_name=self._options.list_name, meanings=request.meanings, sources=request.sources
            )
            request = _with_origin(request, requirements, origin)
        return RowComparison(request)

    def _replace_reinterpreted_untimed_rows(self, state: WriteModel, unpaired: Sequence[TermBooking]) -> None:
        """Let a row without meeting times replace its booking if a meaning or a role has given the row another id."""
        own = [booking for booking in unpaired if booking.is_active and self._pairing.is_from_this_list(booking)]
        bookings = [booking for booking in own if booking.request.key not in self._untimed_keys]
        active_keys, rows = {booking.request.key for booking in own}, []
        for index, comparison in enumerate(self.rows if bookings else ()):
            request = comparison.request
            if active_keys.isdisjoint(used_keys(state, *request.key)):
                origin = Origin.from_stored((request.fit or ANY).origin) or Origin(ANY)
                rows.append(ListRow(index, request, request.names, origin))
        by_key, groups, other_rows = {booking.request.key: booking for booking in bookings}, [], []
        for row in rows:
            keys = [key for former in row.request.former_keys for key in used_keys(state, *former) if key in by_key]
            if keys:
                groups.append(([row], [by_key.pop(keys[0])]))
            else:
                other_rows.append(row)
        groups += find_reinterpreted_groups(other_rows, [*by_key.values()], have_same_hours)
        for group_rows, group_bookings in groups:
            for row, booking in zip(group_rows, group_bookings, strict=False):
                changes = list(self._merger.describe(row, booking, self._merger.changed_fields(row, booking)))
                comparison = RowComparison(self._new_request(row, [booking]), former=[booking], changes=changes)
                if not changes and not comparison.request.meanings and row.names == booking.names:
                    comparison = RowComparison(row.request, booking)  # the list only lacks the meaning's column
                self.rows[row.index] = self._check_permission(row, self._without_past_changes(row, comparison))
                self._pairing.paired.add(booking)

    def _compare(self, row: ListRow) -> RowComparison:
        if self._options.replaces is False and (earlier_booking := _booking_from_older_release(row)):
            return RowComparison(row.request, earlier_booking)
        if row.candidates:
            return self._report_conflict(row, Conflict.AMBIGUOUS, row.candidates)
        if row.former:
            return self._compare_regrouped_row(row)
        if (booking := row.booking) is None:
            return (
                self._compare_new_row(row) if row.misread_as is None else self._compare_misread_row(row, row.misread_as)
            )
        if row.classmates:
            return self._compare_cross_listed(row, booking)
        if not booking.is_active:
            return self._compare_with_ended_request(row, booking)
        if self._pairing.is_from_this_list(booking):
            is_misread = not booking.has_origin and is_short_event(row.origin.times) and not booking.origin.times.weeks
            is_misread = is_misread and MEANS_WEEKS not in row.origin.meanings
            if is_misread and not booking.outcome.fit.weeks and not self._may_adopt_booking(row):
                changes = list(self._merger.describe(row, booking, [DATES]))
                return self._report_conflict(row, Conflict.MISREAD, [booking], changes)
            return self._compare_booked(row, booking)
        if booking.is_imported and not booking.origin.list_name and self._options.replaces is not False:
            return self._adopt_booking(row, booking, [FieldChange(LIST, "", self._options.list_name)])
        return RowComparison(row.request, booking)

    def _list_overrides_booking(self, row: ListRow) -> bool:
        return bool(self._options.replaces) or row.index in self._options.overruled

    def _may_adopt_booking(self, row: ListRow) -> bool:
        return self._options.adopts or row.index in self._options.overruled

    def _new_request(self, row: ListRow, replaced: Sequence[TermBooking] = ()) -> ImportedRequest:
        earlier = replaced or self._withdrawn_by_row.get(row.index, ())
        row = _with_kept_values(row, earlier) if earlier else row
        replaces = tuple(booking.outcome.seq for booking in replaced)
        requirements, origin = row.request.fit or ANY, row.origin._replace(replaces=replaces)
        # A list without accounts removes none, but an ended booking's accounts do not pass to another instructor.
        sources = [each.outcome.fit for each in earlier if each.is_active or not _names_other_instructor(row, each)]
        if sources and not row.request.has_stated_field(ACCOUNTS):
            requirements = self._merger.instructors.inherit(requirements, sources)
            origin = origin.with_accounts(requirements.accounts)
        return _with_origin(row.request, requirements, origin)

    def _report_conflict(
        self, row: ListRow, conflict: Conflict, bookings: Sequence[TermBooking], changes: Sequence[FieldChange] = ()
    ) -> RowComparison:
        """Leave the bookings alone. If the user chose to add changed rows, the row is a further request instead."""
        if self._options.replaces is False:
            return RowComparison(self._new_request(row), former=bookings, changes=changes)
        return RowComparison(row.request, former=bookings, changes=changes, conflict=conflict)

    def _overlapping_manual_bookings(self, row: ListRow) -> list[TermBooking]:
        return self._overlapping_bookings(row, self._manual_bookings_of(row))

    def _overlapping_bookings(self, row: ListRow, bookings: Sequence[TermBooking]) -> list[TermBooking]:
        meetings = self._merger.meetings
        return [
            booking
            for booking in bookings
            if is_short_event(booking.origin.times) == is_short_event(row.origin.times)
            and room_kind(booking) == room_kind(row)
            and meetings(row.origin.times, booking).overlaps(meetings(booking.origin.times, booking))
        ]

    def _manual_bookings_of(self, row: ListRow) -> list[TermBooking]:
        bookings = (self._manual_bookings.get((row.request.faculty_id, name), ()) for name in row.names)
        unpaired = (booking for group in bookings for booking in group if booking not in self._pairing.paired)
        return list(dict.fromkeys(unpaired))

    def _compare_new_row(self, row: ListRow) -> RowComparison:
        if not (overlapping := self._overlapping_manual_bookings(row)):
            others = self._overlapping_bookings(
                row, self._other_list_bookings.get((row.request.faculty_id, row.names[0]), ())
            )
            request = self._new_request(row)
            return RowComparison(request, hand_bookings=self._manual_bookings_of(row), other_lists=others)
        booking = overlapping[0]
        fields = self._merger.changed_fields(row, booking)
        changes = list(self._merger.describe(row, booking, fields))
        if not self._may_adopt_booking(row) or overlapping[1:] or booking.names != row.names:
            return self._report_conflict(row, Conflict.HAND_BOOKING, overlapping, changes)
        self._pairing.paired.add(booking)
        return self._change_booking(row, booking, fields, fields, changes)

    def _adopt_booking(self, row: ListRow, booking: TermBooking, changes: Sequence[FieldChange]) -> RowComparison:
        """Record in a booking that already has a row's values that it now belongs to this list."""
        origin = self._merger.merged_origin(row, booking, ())
        return RowComparison(row.request, booking, self._merger.amendment(row, booking, (), origin), [booking], changes)

    def _compare_booked(self, row: ListRow, booking: TermBooking) -> RowComparison:
        merger = self._merger
        fields = merger.changed_fields(row, booking)
        if not fields:
            if self._may_take_exam_from_class_list(row, booking):
                return self._adopt_booking(row, booking, [])
            return self._compare_unchanged(row, booking)
        if self._options.replaces is False:
            return self._compare_without_replacing(row, booking, fields)
        pending = merger.pending_fields(row, booking, fields)
        corrected = merger.corrected_fields(booking)
        if HOURS in corrected and is_short_event(row.origin.times):  # a short course gets its dates and hours together
            corrected.add(DATES)
        if merger.instructors.substitutes(booking.outcome.fit, booking.origin):  # they survive a handover
            corrected.discard(ACCOUNTS)
        if corrected.intersection(pending, (ACCOUNTS, _INSTRUCTOR)):  # a name and its account change together
            corrected.update((ACCOUNTS, _INSTRUCTOR))
        conflicts = [] if self._list_overrides_booking(row) else [field for field in pending if field in corrected]
        conflict = Conflict.CORRECTED
        if _INSTRUCTOR in pending and ACCOUNTS not in corrected and _keeps_former_accounts(row, booking):
            conflict = conflict if conflicts else Conflict.ACCOUNTS_UNKNOWN
            conflicts.append(_INSTRUCTOR)
        changes = list(merger.describe(row, booking, pending, conflicts))
        if (
            FACULTY in fields
            and booking.request.faculty_id not in self._pairing.faculty_ids
            and not self._may_adopt_booking(row)
        ):
            return self._report_conflict(row, Conflict.OTHER_FACULTY, [booking], changes)
        has_new_times = HOURS in pending or DATES in pending
        if has_new_times and not self._may_adopt_booking(row) and self._overlapping_manual_bookings(row):
            return self._report_conflict(row, Conflict.HAND_BOOKING, [booking], changes)
        applied = [field for field in pending if field not in conflicts]
        if merger.needs_new_request(row, booking, applied) and conflicts:
            return self._report_conflict(row, conflict, [booking], changes)
        imported = [field for field in fields if field not in conflicts]
        if not imported:
            return self._report_conflict(row, conflict, [booking], changes)
        comparison = self._change_booking(row, booking, imported, applied, changes)
        return comparison._replace(conflict=conflict) if conflicts else comparison

    def _may_take_exam_from_class_list(self, row: ListRow, booking: TermBooking) -> bool:
        """Return whether an exam has moved to a list of its own. Its old list would otherwise report it as missing."""
        allowed = self._context.faculty_ids
        may_amend = self._options.replaces is not False and (allowed is None or booking.request.faculty_id in allowed)
        return may_amend and booking.origin.is_beside_classes and is_in_exam_list(row)

    def _compare_without_replacing(self, row: ListRow, booking: TermBooking, fields: list[str]) -> RowComparison:
        """Compare a changed row when the user chose to add such rows as further requests."""
        if all(field in (ROOM, ACCOUNTS) or field.startswith(DETAILS) for field in fields):
            return self._compare_unchanged(row, booking)  # these are no reason for a further room
        pending = self._merger.pending_fields(row, booking, fields)
        if not pending:
            return self._compare_unchanged(row, booking)
        return self._report_conflict(
            row, Conflict.CORRECTED, [booking], list(self._merger.describe(row, booking, pending))
        )

    def _compare_unchanged(self, row: ListRow, booking: TermBooking) -> RowComparison:
        merger, corrections = self._merger, []
        if corrected := merger.corrected_fields(booking):
            corrections = list(merger.describe(row, booking, merger.pending_fields(row, booking, list(corrected))))
        # An interrupted import may have requested the new rooms without releasing the old ones.
        left_over = [self._unpaired_bookings[seq] for seq in booking.origin.replaces if seq in self._unpaired_bookings]
        if self._options.replaces is False:
            left_over = []
        self._pairing.paired.update(left_over)
        postponed = merger.postponed_fields(row, booking)
        return RowComparison(row.request, booking, former=left_over, corrections=corrections, postponed=postponed)

    def _change_booking(
        self,
        row: ListRow,
        booking: TermBooking,
        imported: Sequence[str],
        applied: Sequence[str],
        changes: Sequence[FieldChange],
    ) -> RowComparison:
        """Give a booking the `applied` fields of its row, and record the `imported` ones in its origin."""
        merger = self._merger
        origin = merger.merged_origin(row, booking, imported)
        if not merger.needs_new_request(row, booking, applied):
            if ROOM in applied:
                return self._change_booking_and_room(row, booking, imported, applied, changes)
            amendment = merger.amendment(row, booking, applied, origin)
            plain_amendment = amendment._replace(origin=None)
            is_older_import = booking.is_imported and not booking.has_origin and imported == applied
            if (
                is_older_import
                and not origin.meanings
                and NEEDS not in applied
                and len(plain_amendment) < len(amendment)
                and plain_amendment.values
            ):
                amendment = plain_amendment  # older servers accept it, and its reason marks it as imported
            return RowComparison(row.request, booking, amendment, [booking], changes)
        request = row.request
        if ROOMS not in applied:
            request = request._replace(classrooms=booking.request.classrooms, labs=booking.request.labs)
        requirements = merger.merged_requirements(row, booking, applied)
        request = _with_origin(request, requirements, origin._replace(replaces=(booking.outcome.seq,)))
        return RowComparison(request, former=[booking], changes=changes)

    def _change_booking_and_room(
        self,
        row: ListRow,
        booking: TermBooking,
        imported: Sequence[str],
        applied: Sequence[str],
        changes: Sequence[FieldChange],
    ) -> RowComparison:
        """Apply the other fields first, because the new room may be free only at the new times."""
        origin = self._merger.merged_origin(row, booking, imported)
        amendment = self._merger.amendment(row, booking, applied, origin._replace(room=booking.origin.room))
        return RowComparison(
            row.request,
            booking,
            amendment if imported != [ROOM] else None,
            [booking],
            changes,
            room_amendment=Amendment(*booking.request.key, origin=origin.to_stored()),
        )

    def _compare_with_ended_request(self, row: ListRow, booking: TermBooking) -> RowComparison:
        """Compare a row with a request that got no rooms, or whose rooms were released by hand."""
        fields = self._merger.changed_fields(row, booking)
        has_new_instructors = ACCOUNTS in fields and booking.outcome.ending == DENIED
        fields = [field for field in fields if field not in (ROOM, ACCOUNTS) and not field.startswith(DETAILS)]
        has_new_times = HOURS in fields or DATES in fields
        changes = list(self._merger.describe(row, booking, fields))
        if booking.outcome.ending == CONFIRMED:
            if not has_new_times:  # a new enrollment does not revive a class that was cancelled
                return RowComparison(row.request, booking)
            if self._options.replaces is None and not self._list_overrides_booking(row):
                return self._report_conflict(row, Conflict.RELEASED, [booking], changes)
        elif self._overlapping_manual_bookings(row):
            return self._compare_new_row(row)
        is_dismissed = booking.outcome.seq in self._context.history.dismissed
        if is_dismissed and not fields:
            return RowComparison(row.request, booking)
        if has_new_instructors and not fields and self._options.replaces is not False:
            # A denied request cannot be amended, and its class still has meetings. The new one has the remaining ones.
            first_day = date_scope(self._term.calendar, self._options.since).first
            changes = list(self._merger.describe(row, booking, [ACCOUNTS]))
            return RowComparison(self._new_request(row, [booking]), changes=changes, first_day=first_day)
        if not fields or (is_dismissed and not has_new_times):
            return RowComparison(self._new_request(row, [booking]), retries=booking)
        return RowComparison(self._new_request(row, [booking]), changes=changes)

    def _compare_misread_row(self, row: ListRow, booking: TermBooking) -> RowComparison:
        """Compare a row that an earlier release denied under another name, or took for a repetition of another row."""
        is_retried = self._options.again and not booking.outcome.released_seq
        if not (is_retried or self._list_overrides_booking(row) or self._options.replaces is False):
            return self._report_conflict(
                row, Conflict.MISREAD, [booking], [FieldChange(SECTIONS, booking.names, row.names)]
            )
        comparison = self._compare_new_row(row)
        if booking.is_active or comparison.former:
            return comparison
        return comparison._replace(request=self._new_request(row, [booking]))

    def _compare_regrouped_row(self, row: ListRow) -> RowComparison:
        """Compare a row with bookings that have other sections or names, and must be replaced."""
        changes = [FieldChange(SECTIONS, tuple(name for booking in row.former for name in booking.names), row.names)]
        if self._options.replaces is False:
            return self._report_conflict(row, Conflict.MISREAD, row.former, changes)
        if not self._list_overrides_booking(row):
            if any(not booking.has_origin and len(booking.names) == len(row.names) == 1 for booking in row.former):
                return self._report_conflict(row, Conflict.MISREAD, row.former, changes)
            for booking in row.former:
                current = booking.outcome.fit
                has_exceptions = current.cancelled or current.dates != stated_times(current).dates
                # Sections that are combined into one class cannot each keep their own exceptions.
                if self._merger.corrected_fields(booking) or (has_exceptions and len(row.former) > 1):
                    return self._report_conflict(row, Conflict.CORRECTED, row.former, changes)
        return RowComparison(self._new_request(row, row.former), former=row.former, changes=changes)

    def _compare_cross_listed(self, row: ListRow, booking: TermBooking) -> RowComparison:
        """Compare the rows of some sections of a cross-listed class, as one row, with the class's booking."""
        if row is not row.classmates[0] and self._options.replaces is not False:
            return RowComparison(row.request, booking, same_as=row.classmates[0].index)
        comparison = self._compare_booked(_merge_cross_listed_rows(row.classmates, booking), booking)
        is_listed_whole = {name for classmate in row.classmates for name in classmate.names} == set(booking.names)
        fields = {change.field for change in comparison.changes}
        if comparison.former and self._options.replaces is False:
            return self._report_conflict(row, Conflict.SHARED, [booking], comparison.changes)
        if TIMES in fields and not is_listed_whole and not self._list_overrides_booking(row):
            return self._report_conflict(row, Conflict.SHARED, [booking], comparison.changes)
        return comparison._replace(request=row.request) if comparison.booking or comparison.conflict else comparison

    def _without_past_changes(self, row: ListRow, comparison: RowComparison) -> RowComparison:
        """After the term's last day, leave every booking alone. Only rows that never met are requested."""
        if not self._is_term_over or self._options.replaces is False:
            return comparison
        if comparison.former:
            return self._report_conflict(row, Conflict.TERM_OVER, comparison.former, comparison.changes)
        return comparison

    def _without_repeated_past(
        self, row: ListRow, comparison: RowComparison, sections: ReleasedSections
    ) -> RowComparison:
        """Book a section that had a booking before from today on, or not at all if its meetings are over."""
        if comparison.booking is not None or comparison.conflict is not None:
            return comparison
        calendar, today = self._term.calendar, parse_date(self._options.since)
        assert calendar is not None
        if comparison.former:  # a replacement, which `RowPreparer` limits to the remaining meetings
            has_met = any(has_past_meeting(booking.outcome.hours, calendar, today) for booking in comparison.former)
            if has_met and self._options.replaces is not False and is_over(row.origin.times, calendar, today):
                return self._report_conflict(row, Conflict.TERM_OVER, comparison.former, comparison.changes)
            return comparison
        if not (bookings := sections.bookings_of(row)):
            return comparison
        first_day = sections.first_free_day(bookings, today)
        if not is_over(stated_times(comparison.request.fit or ANY), calendar, first_day):
            return comparison._replace(first_day=first_day)
        if self._is_term_over:
            return self._report_conflict(row, Conflict.TERM_OVER, ())
        return RowComparison(row.request, bookings[-1])

    def _check_permission(self, row: ListRow, comparison: RowComparison) -> RowComparison:
        """Report a change to another faculty's booking for its row, if the sender may not make it."""
        allowed = self._context.faculty_ids
        if (
            not comparison.former
            or allowed is None
            or self._options.replaces is False
            or (comparison.conflict and not (comparison.amendment or comparison.room_amendment))
        ):
            return comparison
        if {booking.request.faculty_id for booking in comparison.former} <= {*allowed, row.request.faculty_id}:
            return comparison
        return self._report_conflict(row, Conflict.FORBIDDEN, comparison.former, comparison.changes)

    def _classify_unpaired_bookings(
        self, bookings: Sequence[TermBooking], requests: Sequence[ImportedRequest], rows: Sequence[ListRow]
    ) -> None:
        """Sort the bookings without a row into `unclear`, `missing` and `unlisted`."""
        faculty_ids = {request.faculty_id for request in requests}
        faculty_ids.update(faculty_id for faculty_id, _ in self._context.unclear if faculty_id is not None)
        is_class_list = _is_class_list(rows)
        listed_names = {(request.faculty_id, name) for request in requests for name in request.names}
        for booking in bookings:
            if booking in self._pairing.paired or booking.request.faculty_id not in faculty_ids:
                continue
            if keys := self._unclear_keys(booking):
                self.unclear += [(key, booking) for key in keys]
            elif self._is_missing_from_list(booking, faculty_ids, is_class_list):
                self.missing.append(booking)
            elif booking.is_active and booking.outcome.fit.hours:
                is_named = any((booking.request.faculty_id, name) in listed_names for name in booking.names)
                if not is_named and booking.origin.list_name == self._options.list_name:
                    self.unlisted.append(booking)

    def _unclear_keys(self, booking: TermBooking) -> list[tuple[int | None, str]]:
        if not self._context.unclear or not booking.is_active:
            return []
        # A meaning may have given the booking another name than its row has now.
        keys = [
            self._unclear_by_source[source] for source in booking.origin.sources if source in self._unclear_by_source
        ]
        for name in booking.names:
            for faculty_id in self._faculty_ids_by_unclear_section.get(name_key(name), ()):
                if faculty_id is None or booking.belongs_to(name, faculty_id):
                    keys.append((faculty_id, name_key(name)))
        return list(dict.fromkeys(keys))

    @cached_property
    def _unclear_by_source(self) -> dict[str, tuple[int | None, str]]:
        return {source_key(*key, is_short=is_short): key for key in self._context.unclear for is_short in (False, True)}

    def _is_missing_from_list(
        self, booking: TermBooking, faculty_ids: Collection[int], is_class_list: bool | None
    ) -> bool:
        """Return whether a booking came from a list like this one, and still needs a room or a decision."""
        outcome, origin = booking.outcome, booking.origin
        if not self._pairing.is_from_this_list(booking) or not (
            booking.is_active or self._is_unresolved_denial(booking)
        ):
            return False
        if self._is_term_over:
            return False
        if not outcome.fit.hours:
            return self._has_no_timed_rows and booking.request.key not in self._untimed_keys
        # Lists of classes and of exams say nothing about each other, nor one faculty's list about another's sections.
        is_covered = is_class_list == (origin.is_beside_classes or not is_short_event(origin.times))
        has_all_faculties = all(faculty_id in faculty_ids for faculty_id, _ in origin.members)
        return is_covered and has_all_faculties and bool(self._merger.meetings(stated_times(outcome.fit), booking))

    def _is_unresolved_denial(self, booking: TermBooking) -> bool:
        open_denials = self._context.history.open_denials
        is_denial = booking.has_origin and booking.outcome.ending == DENIED
        return is_denial and (open_denials is None or booking.outcome.seq in open_denials)


def _is_class_list(rows: Sequence[ListRow]) -> bool | None:
    """Return True for a list with weekly rows, False for a list of exams, and None if the rows do not show its kind."""
    if any(not is_short_event(row.origin.times) for row in rows):
        return True
    # Only a class list's short courses remain if its weekly rows are all unclear.
    for row in rows:
        if is_in_exam_list(row) or row.booking is None or not row.booking.origin.is_beside_classes:
            return False
    return None


def _booking_from_older_release(row: ListRow) -> TermBooking | None:
    """Return the booking that has a row's id but other times, if the row's meetings are all booked already.

    An earlier release read the row differently (see `ops.lists.courses.released_ids`), so it needs no further room.
    """
    bookings = [booking for booking in (row.booking, *row.candidates) if booking and booking.is_active]
    if Times.of(row.origin.times.hours) - union(Times.of(booking.origin.times.hours) for booking in bookings):
        return None
    for booking in bookings:
        if booking.request.key == row.request.key and booking.origin.times.hours != row.origin.times.hours:
            return booking
    return None


def _names_other_instructor(row: ListRow, booking: TermBooking) -> bool:
    return len({text for name, text in (*row.origin.details, *booking.origin.details) if name == "instructor"}) > 1


def _keeps_former_accounts(row: ListRow, booking: TermBooking) -> bool:
    """Return whether an import gave a booking an instructor and accounts, and its row has no readable accounts."""
    had_both = bool(booking.origin.accounts) and "instructor" in dict(booking.outcome.fit.details)
    return had_both and not row.request.has_stated_field(ACCOUNTS)


def _with_kept_values(row: ListRow, bookings: Sequence[TermBooking]) -> ListRow:
    """Return a row with the values that its list does not state, and on which the bookings that it replaces agree."""
    first, *others = (kept_values(row, booking) for booking in bookings)
    values = {name: value for name, value in first.items() if all(other.get(name) == value for other in others)}
    if not others and row.names == bookings[0].names:
        listed, old, is_stated = row.request.fit or ANY, bookings[0].outcome.fit, row.request.has_stated_field
        values["seats"] = listed.seats if is_stated("seats") else old.seats
        values["wishes"] = listed.wishes if is_stated("wishes") else listed.wishes or old.wishes
        details = {name: text for name, text in old.details if not is_stated(DETAILS + name)}
        values["details"] = tuple(sorted((details | dict(listed.details)).items()))
    counts = [values.pop(name, None) for name in ("classrooms", "labs")]
    request = row.request._replace(fit=(row.request.fit or ANY)._replace(**values))
    if None not in counts:
        request = request._replace(classrooms=counts[0], labs=counts[1])
    new = Origin.of(request.fit or ANY)
    origin = row.origin._replace(times=new.times, seats=new.seats, needs=new.needs, details=new.details)
    return ListRow(row.index, request, row.names, with_kept_meanings(origin, row, bookings[0]))


def _with_origin(request: ImportedRequest, requirements: Requirements, origin: Origin) -> ImportedRequest:
    return request._replace(fit=requirements._replace(origin=origin.to_stored()))


def _shorten_row_id(row_id: str) -> str:
    return row_id if len(row_id) <= _ROW_ID_CHARS_MAX else short_digest(row_id)


def _merge_cross_listed_rows(rows: Sequence[ListRow], booking: TermBooking) -> ListRow:
    """Return one row for a cross-listed class. The sections that these rows do not mention keep their students."""
    lead, old = rows[0], booking.origin
    members = dict(zip(booking.names, old.members, strict=False))
    for row in rows if members else ():
        if row.request.has_stated_field("seats"):
            own_members = row.origin.members or ((row.request.faculty_id, row.origin.seats),)
            members.update(zip(row.names, own_members, strict=False))
    enrollments = [seats for _, seats in members.values()]
    if members and old.seats >= sum(seats for _, seats in old.members):
        seats = min(sum(enrollments), SEATS_MAX)
    else:  # the sum was capped at the size of an earlier room, or an earlier release did not record its parts
        seats = max(old.seats, *(row.origin.seats for row in rows))
    requirements, first = lead.request.fit or ANY, booking.request.fit or ANY
    is_first = lead.names[0] == booking.names[0]
    accounts = {account for row in rows for account in (row.request.fit or ANY).accounts}
    instructors, changes_accounts = [row.request.fit or ANY for row in rows], True
    if {name for row in rows if row.request.has_stated_field(ACCOUNTS) for name in row.names} != set(booking.names):
        # The class does not record which section gave each account, so a part of its sections can only add some.
        changes_accounts = not accounts.issubset(booking.outcome.fit.accounts)
        accounts.update(booking.outcome.fit.accounts)
        instructors.append(booking.outcome.fit)
    requirements = with_instructors(requirements, combined_times(instructors), accounts)._replace(
        seats=seats,
        needs=tuple(dict.fromkeys((*first.needs, *(need for row in rows for need in (row.request.fit or ANY).needs)))),
        group=first.group,
        also=first.also,
        details=requirements.details if is_first else (),
    )
    stated = lead.request.stated
    if stated is not None:
        stated = frozenset(field for field in stated if is_first or not field.startswith(DETAILS)) | {"seats"}
    request = lead.request._replace(
        faculty_id=booking.request.faculty_id, program=booking.request.program, fit=requirements, stated=stated
    )
    values = Origin.of(requirements)
    origin = old._replace(
        times=lead.origin.times,
        seats=seats,
        needs=values.needs,
        details=values.details,
        accounts=values.accounts if changes_accounts else old.accounts,
        members=tuple(members.values()),
        room=lead.origin.room,
        meanings=lead.origin.meanings,
    )
    return ListRow(lead.index, request, booking.names, origin, booking)
