"""Compare a list with a term's bookings: what to do for each row, and which bookings have no row any more."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator, Sequence
from dataclasses import replace
from datetime import date
from enum import StrEnum
from itertools import chain
from typing import Final, NamedTuple

from projections.rooms.commands import Amendment
from projections.rooms.directory.format_levels import SIXTH_LEVEL
from projections.rooms.domain.date_scope import date_scope, is_term_over
from projections.rooms.domain.origin import KEPT, KEPT_LATER, MEANS_WEEKS, NOT_KEPT, Origin, short_digest, stated_times
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.requested_dates import has_past_meeting
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import parse_date
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.domain.tuple_compatibility import added_fields
from projections.rooms.planning.cross_listed_rows import merge_cross_listed_rows, row_of_booking, without_members
from projections.rooms.planning.import_options import ImportOptions, ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.inherited_values import with_kept_values, with_origin
from projections.rooms.planning.list_coverage import ListCoverage
from projections.rooms.planning.regrouping import (
    Exchange,
    Section,
    connected_groups,
    has_exceptions,
    is_part_of,
    sections_of,
    would_lose_exceptions,
)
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
from projections.rooms.planning.term_bookings import (
    Outcomes,
    SupersededAllocation,
    TermBooking,
    released_bookings,
    term_bookings,
)
from projections.rooms.planning.unstated_fields import is_in_exam_list
from projections.rooms.planning.untimed_rows import pair_reinterpreted_rows, untimed_keys, untimed_request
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
    - `missing_members`: by cross-listed class, the sections that have left the list while others stay
    - `remainders`: the new requests of such classes if only other faculties' members stay. They continue `rows`
    - `exchanges`: the groups of rows that replace bookings together
    - `awaiting_rooms`: by index, the bookings that move to their named rooms if those are free
    - `settled_denials`: by index, the denial to dismiss if the row takes over a booking that was made by hand
    - `origin_updates`: by index, the amendments that only record that an unchanged row's rooms are now kept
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
        exported = _compare_exported_rows(requests, state, context.exported) if context.exported else {}
        if context.exported:
            bookings = [booking for booking in bookings if booking.request.key not in context.exported]
        requests = with_known_spellings(requests, bookings, term.name)
        rows = list(self._build_list_rows(requests, state.directory.format_level >= SIXTH_LEVEL))
        self._has_no_timed_rows = bool(requests) and not rows
        self._coverage = coverage = ListCoverage(requests, rows, context)
        rows = [row for row in rows if row.index not in exported]
        timed_bookings = [booking for booking in bookings if booking.outcome.fit.hours]
        self._pairing = RowPairing(
            rows,
            timed_bookings,
            options.list_name,
            merger.is_unchanged,
            merger.booking_matches_row,
            merger.may_change,
            lambda section: options.releases_missing and coverage.covers_section(section),
        )
        self._pairing.run()
        if options.replaces is None or options.adopts:  # it could be a class, so only a person may decide
            self._pairing.pair_misread_exams()
        self._withdrawn_by_row = self._pairing.find_returning_rows(withdrawn) if withdrawn else {}
        unpaired = [booking for booking in bookings if booking not in self._pairing.paired]
        self._manual_bookings = defaultdict[Hashable, list[TermBooking]](list)
        self._other_list_bookings = defaultdict[Hashable, list[TermBooking]](list)
        self._index_bookings_outside_list(unpaired)
        replaceable = chain(unpaired, *(row.former for row in rows))
        self._replaceable = {booking.outcome.seq: booking for booking in replaceable if booking.is_active}
        self.settled_denials: dict[int, tuple[int, str]] = {}
        self.missing_members = dict(self._find_missing_members(unpaired))
        remainders = self._remove_missing_members(rows, bookings, len(requests))
        rows += remainders
        compared = {row.index: self._if_allowed(row, self._with_left_over(row, self._compare(row))) for row in rows}
        if term.calendar is not None and options.since >= str(term.calendar.first):
            released = released_bookings(state, term, outcomes, requests, context.history)
            sections = ReleasedSections(released, term, context.history, RowIds(rows, released))
            for row in rows:
                compared[row.index] = self._without_repeated_past(row, compared[row.index], sections)
        for index, request in enumerate(requests):
            if index not in compared:
                compared[index] = exported.get(index) or RowComparison(untimed_request(request, options.list_name))
        if self._has_no_timed_rows and options.replaces is not False:
            own = [booking for booking in unpaired if booking.is_active and self._pairing.is_from_this_list(booking)]
            for row, booking in pair_reinterpreted_rows([each.request for each in compared.values()], own, state):
                compared[row.index] = self._replace_untimed_row(row, booking)
                rows.append(row)
        self.exchanges: list[Exchange] = []
        self._group_replacements(rows, compared)
        self.rows = [compared[index] for index in range(len(requests))]
        self.remainders = [compared[row.index] for row in remainders]
        self.awaiting_rooms: dict[int, SupersededAllocation] = {}
        self.origin_updates: dict[int, Amendment] = {}
        # A sender who has only programs' keys can still send an unchanged list.
        for row in rows if context.is_operator and not self._is_term_over else ():
            if row.origin.rooms_kept == KEPT and row.index < len(requests):
                self._follow_named_rooms(row, compared[row.index])
        self.missing: list[TermBooking] = []
        self.unlisted: list[TermBooking] = []
        self.unclear: list[tuple[tuple[int | None, str], TermBooking]] = []
        if unpaired:
            self._classify_unpaired_bookings(unpaired, requests, state)

    def _remove_missing_members(
        self, rows: Sequence[ListRow], bookings: Sequence[TermBooking], first_index: int
    ) -> list[ListRow]:
        """Let a class without its missing members replace each booking. Return the rows of those that had none."""
        if not (self.missing_members and self._options.releases_missing) or self._options.replaces is False:
            return []
        for row in rows:
            if row.booking in self.missing_members and row.classmates and row is row.classmates[0]:
                row.former = [row.booking]
        successors = {seq: booking for booking in bookings if booking.is_active for seq in booking.origin.replaces}
        remainders: list[ListRow] = []
        for booking, members in self.missing_members.items():
            if booking in self._pairing.paired or not (self._context.follows_steps and self._may_amend(booking)):
                continue
            index = first_index + len(remainders)
            row = replace(without_members(row_of_booking(booking, index), members, ()), former=[booking])
            if (successor := successors.get(booking.outcome.seq)) and successor.names == row.names:
                row = replace(row_of_booking(successor, index), booking=successor)  # the import was interrupted
            if self._context.faculty_ids is None or row.request.faculty_id in self._context.faculty_ids:
                remainders.append(row)
        return remainders

    def _index_bookings_outside_list(self, unpaired: Sequence[TermBooking]) -> None:
        """Index by faculty and name the active bookings that were made by hand or by other lists."""
        for booking in unpaired:
            if booking.is_active and not self._pairing.is_from_this_list(booking):
                by_name = self._other_list_bookings if booking.is_imported else self._manual_bookings
                for name in {*booking.names, booking.displayed_name}:
                    by_name[booking.request.faculty_id, name].append(booking)

    def _build_list_rows(self, requests: Sequence[ImportedRequest], records_kept_rooms: bool) -> Iterator[ListRow]:
        has_classes = any(request.fit and request.fit.hours and not is_short_event(request.fit) for request in requests)
        for index, request in enumerate(requests):
            if (requirements := request.fit) is not None and requirements.hours:
                rooms_kept = KEPT if request.keeps_room or self._context.keeps_rooms else NOT_KEPT
                # The requests of an earlier preview have their rows' values in their origin.
                origin = Origin.from_stored(requirements.origin) or Origin.of(requirements)._replace(
                    members=request.members,
                    list_name=self._options.list_name,
                    row_id=_shorten_row_id(request.row_id),
                    is_beside_classes=has_classes and is_short_event(requirements),
                    room=request.room if request.keeps_room else "",
                    meanings=request.meanings,
                    sources=request.sources,
                    rooms_kept=rooms_kept if records_kept_rooms else "",
                )
                yield ListRow(index, request, request.names, origin)

    def _replace_untimed_row(self, row: ListRow, booking: TermBooking) -> RowComparison:
        changes = list(self._merger.describe(row, booking, self._merger.changed_fields(row, booking)))
        comparison = RowComparison(self._new_request(row, [booking]), former=[booking], changes=changes)
        if not changes and not comparison.request.meanings and row.names == booking.names:
            comparison = RowComparison(row.request, booking)  # the list only lacks the meaning's column
        self._pairing.paired.add(booking)
        return self._if_allowed(row, comparison)

    def _if_allowed(self, row: ListRow, comparison: RowComparison) -> RowComparison:
        return self._check_permission(row, self._without_past_changes(row, comparison))

    def _with_left_over(self, row: ListRow, comparison: RowComparison) -> RowComparison:
        """Add the bookings that an interrupted import did not release after it had requested the row's rooms."""
        if row.booking is None or comparison.conflict or self._options.replaces is False:
            return comparison
        left_over = [self._replaceable[seq] for seq in row.booking.origin.replaces if seq in self._replaceable]
        if not left_over or not (row.booking.is_active or row.booking.is_interrupted):
            return comparison
        self._pairing.paired.update(left_over)
        if row.booking.is_interrupted:
            comparison = comparison._replace(request=self._new_request(row, [row.booking, *left_over]))
        return comparison._replace(former=[*comparison.former, *left_over])

    def _group_replacements(self, rows: Sequence[ListRow], compared: dict[int, RowComparison]) -> None:
        """Fill `exchanges`. If one row of a group has a conflict, the others get it too."""
        replaced = {}
        for row in rows if self._options.replaces is not False else ():
            comparison = compared[row.index]
            if (row.former or comparison.former) and (
                bookings := {*row.former, *comparison.former} - {comparison.booking}
            ):
                replaced[row] = sorted(bookings, key=lambda booking: booking.outcome.seq)
        for group in connected_groups(replaced):
            bookings_in_force = list({each: None for row in group for each in replaced[row] if each.is_active})
            is_edited = any(map(self._is_edited, bookings_in_force))
            # A part that is over needs no request, and must not stop the others.
            past = [row for row in group if compared[row.index].conflict == Conflict.TERM_OVER]
            going_on = {booking for row in group if row not in past for booking in replaced[row]}
            for row in past if going_on.issuperset(bookings_in_force) else ():
                compared[row.index] = RowComparison(row.request, replaced[row][0])
            conflict = next(filter(None, (compared[row.index].conflict for row in group)), None)
            is_protected = any(row.former for row in group) and not any(map(self._list_overrides_booking, group))
            if is_protected and (is_edited or would_lose_exceptions(group, bookings_in_force)):
                conflict = conflict or Conflict.CORRECTED
            if conflict is None:
                is_edited = is_edited or any(map(has_exceptions, bookings_in_force))
                self.exchanges.append(Exchange(sorted(row.index for row in group), is_edited))
                continue
            for row in group:
                comparison = compared[row.index]
                if comparison.booking is not None:
                    compared[row.index] = comparison._replace(former=[*{comparison.booking} & {*comparison.former}])
                elif comparison.conflict is None:
                    compared[row.index] = self._report_conflict(row, conflict, replaced[row], comparison.changes)

    def _is_edited(self, booking: TermBooking) -> bool:
        rooms = booking.rooms(self._term, self._options.since)
        has_room_for_some_dates = booking.is_moved_by_hand and len(rooms) > sum(booking.room_counts)
        return has_room_for_some_dates or bool(self._merger.corrected_fields(booking))

    def _follow_named_rooms(self, row: ListRow, comparison: RowComparison) -> None:
        """Add a row that keeps rooms to `awaiting_rooms` or `origin_updates`, if it belongs there."""
        booking, room = comparison.booking, row.origin.room
        if booking is None or comparison.room_amendment or comparison.same_as is not None:
            return
        if not (booking.is_active and self._pairing.is_from_this_list(booking) and self._may_amend(booking)):
            return
        old = booking.origin
        if old.has_kept_rooms:
            is_entitled = room and room == old.room and old.rooms_kept != KEPT_LATER and not booking.is_moved_by_hand
            # An amendment may take a booking out of its room.
            if is_entitled and (comparison.amendment or booking.rooms(self._term, self._options.since) != (room,)):
                self.awaiting_rooms[row.index] = booking.as_superseded(self._term, self._options.since)
        elif booking.has_origin and (room or old.rooms_kept) and not comparison.amendment:
            # An older origin without a room may have kept rooms, so it waits for its row's next change.
            new = self._merger.merged_origin(row, booking, ())
            origin = old._replace(room=new.room, rooms_kept=new.rooms_kept)
            self.origin_updates[row.index] = Amendment(*booking.request.key, origin=origin.to_stored())

    def _may_amend(self, booking: TermBooking) -> bool:
        allowed = self._context.faculty_ids
        return self._options.replaces is not False and (allowed is None or booking.request.faculty_id in allowed)

    def _compare(self, row: ListRow) -> RowComparison:
        if self._options.replaces is False and (earlier_booking := _booking_from_older_release(row)):
            return RowComparison(row.request, earlier_booking)
        if row.candidates:
            return self._report_conflict(row, Conflict.AMBIGUOUS, row.candidates)
        if row.former and not row.classmates:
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
        row = with_kept_values(row, earlier) if earlier else row
        replaces = tuple(booking.outcome.seq for booking in replaced)
        requirements, origin = row.request.fit or ANY, row.origin._replace(replaces=replaces)
        # A list without accounts removes none, but an ended booking's accounts do not pass to another instructor.
        sources = [each.outcome.fit for each in earlier if each.is_active or not _names_other_instructor(row, each)]
        if sources and not row.request.has_stated_field(ACCOUNTS):
            requirements = self._merger.instructors.inherit(requirements, sources)
            origin = origin.with_accounts(requirements.accounts)
        return with_origin(row.request, requirements, origin)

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
        return self._may_amend(booking) and booking.origin.is_beside_classes and is_in_exam_list(row)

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
        postponed = merger.postponed_fields(row, booking)
        return RowComparison(row.request, booking, corrections=corrections, postponed=postponed)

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
        request = with_origin(request, requirements, origin._replace(replaces=(booking.outcome.seq,)))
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
            if booking.outcome.seq in (self._context.history.open_denials or ()) and self._context.follows_steps:
                self.settled_denials[row.index] = booking.request.key
            return self._compare_new_row(row)
        is_dismissed = booking.outcome.seq in self._context.history.dismissed
        if is_dismissed and not fields:
            return RowComparison(row.request, booking)
        if has_new_instructors and not fields and self._options.replaces is not False:
            # A denied request cannot be amended, and its class still has meetings. The new one has the remaining ones.
            first_day = date_scope(self._term.calendar, self._options.since).first
            changes = list(self._merger.describe(row, booking, [ACCOUNTS]))
            return RowComparison(self._new_request(row, [booking]), changes=changes, first_day=first_day)
        if booking.is_interrupted:
            return RowComparison(self._new_request(row, [booking]), changes=changes)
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
        """Compare a row with the bookings and denied requests whose meetings it takes over."""
        active = [booking for booking in row.former if booking.is_active]
        released = [booking for booking in row.former if booking.is_released]
        changes = self._merger.describe_regrouping(row)
        if self._options.replaces is False:
            return self._report_conflict(row, Conflict.MISREAD, active, changes)
        if len(released) == len(row.former) and is_part_of(row, released):
            return RowComparison(row.request, released[0])  # regrouping does not revive a class that was cancelled
        if not self._list_overrides_booking(row):
            if any(not booking.has_origin and len(booking.names) == len(row.names) == 1 for booking in active):
                return self._report_conflict(row, Conflict.MISREAD, active, changes)
            if released:
                return self._report_conflict(row, Conflict.RELEASED, [*active, *released], changes)
        first_day = date_scope(self._term.calendar, self._options.since).first
        return RowComparison(self._new_request(row, row.former), former=active, changes=changes, first_day=first_day)

    def _compare_cross_listed(self, row: ListRow, booking: TermBooking) -> RowComparison:
        """Compare the rows of some sections of a cross-listed class, as one row, with the class's booking."""
        if row is not row.classmates[0] and self._options.replaces is not False:
            return RowComparison(row.request, booking, same_as=row.classmates[0].index)
        whole = merge_cross_listed_rows(row.classmates, booking)
        if row.former:
            whole = without_members(whole, self.missing_members[booking], row.classmates)
            comparison = self._compare_regrouped_row(
                replace(row if row.names == whole.names else whole, former=row.former)
            )
        elif booking.is_active:
            comparison = self._compare_booked(whole, booking)
        else:
            comparison = self._compare_with_ended_request(whole, booking)
        is_listed_whole = {name for classmate in row.classmates for name in classmate.names} == set(whole.names)
        fields = {change.field for change in comparison.changes}
        if comparison.former and self._options.replaces is False:
            return self._report_conflict(row, Conflict.SHARED, [booking], comparison.changes)
        if TIMES in fields and not is_listed_whole and not self._list_overrides_booking(row):
            return self._report_conflict(row, Conflict.SHARED, [booking], comparison.changes)
        request = row.request._replace(room=whole.request.room, keeps_room=whole.request.keeps_room)
        return comparison._replace(request=request) if comparison.booking or comparison.conflict else comparison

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
            if (
                has_met
                and self._options.replaces is not False
                and is_over(comparison.request.fit or ANY, calendar, today)
            ):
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
        self, bookings: Sequence[TermBooking], requests: Sequence[ImportedRequest], state: WriteModel
    ) -> None:
        """Sort the bookings without a row into `unclear`, `missing` and `unlisted`."""
        faculty_ids, sent_keys = self._coverage.faculty_ids, untimed_keys(requests, state)
        listed_names = {(request.faculty_id, name) for request in requests for name in request.names}
        for booking in bookings:
            if booking in self._pairing.paired or booking.request.faculty_id not in faculty_ids:
                continue
            has_all_faculties = all(faculty_id in faculty_ids for faculty_id, _ in booking.origin.members)
            if keys := self._coverage.unclear_keys(booking):
                self.unclear += [(key, booking) for key in keys]
            elif has_all_faculties and booking.request.key not in sent_keys and self._may_be_missing(booking):
                self.missing.append(booking)
            elif booking.is_active and booking.outcome.fit.hours and booking not in self.missing_members:
                is_named = any((booking.request.faculty_id, name) in listed_names for name in booking.names)
                if not is_named and booking.origin.list_name == self._options.list_name:
                    self.unlisted.append(booking)

    def _find_missing_members(self, unpaired: Sequence[TermBooking]) -> Iterator[tuple[TermBooking, list[Section]]]:
        """Yield the cross-listed classes that go on although some of their members have left the list."""
        absent = {
            each: sections_of(each)
            for each in unpaired
            if each.origin.members and not self._coverage.unclear_keys(each)
        }
        for booking, sections in (absent | self._pairing.absent_members).items():
            members = list(filter(self._coverage.covers_section, sections))
            if 0 < len(members) < len(booking.names) and self._may_be_missing(booking):
                yield booking, members

    def _may_be_missing(self, booking: TermBooking) -> bool:
        """Return whether a booking came from a list like this one, and still needs a room or a decision."""
        outcome, open_denials, releasable = (
            booking.outcome,
            self._context.history.open_denials,
            self._context.releasable,
        )
        # An export cannot list a class without a room.
        is_denial = booking.has_origin and outcome.ending == DENIED and self._context.exported is None
        is_open = booking.is_active or (is_denial and (open_denials is None or outcome.seq in open_denials))
        if self._is_term_over or not (is_open and self._pairing.is_from_this_list(booking)):
            return False
        if releasable is not None and booking.request.transaction_id not in releasable:
            return False
        if not outcome.fit.hours:
            return self._has_no_timed_rows
        return self._coverage.covers_activity(booking.origin) and bool(
            self._merger.meetings(stated_times(outcome.fit), booking)
        )


def _compare_exported_rows(
    requests: Sequence[ImportedRequest], state: WriteModel, keys: Collection[tuple[int, str]]
) -> dict[int, RowComparison]:
    """Pair the unchanged rows of an export with their bookings, including those that `term_bookings` omits."""
    compared = {}
    for index, request in enumerate(requests):
        outcome = state.find_outcome(request.faculty_id, request_id_of(request.transaction_id))
        if request.key in keys and outcome is not None:
            booking = TermBooking(request, outcome, request.names, Origin.of(outcome.fit), is_imported=False)
            compared[index] = RowComparison(request, booking)
    return compared


def _booking_from_older_release(row: ListRow) -> TermBooking | None:
    """Return the booking that has a row's id but other times, if the row's meetings are all booked already.

    An earlier release read the row differently (see `ops.lists.courses.released_ids`), so it needs no further room.
    """
    bookings = [booking for booking in (row.booking, *row.candidates, *row.former) if booking and booking.is_active]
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


def _shorten_row_id(row_id: str) -> str:
    return row_id if len(row_id) <= _ROW_ID_CHARS_MAX else short_digest(row_id)
