"""The result of each row of an import, in words. The terminal, the pages and the API only lay these out."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from enum import StrEnum
from functools import cached_property
from typing import Final, NamedTuple

from nodes.rooms.wire import result_message
from nodes.rooms.wire.messages import Res
from ops.lists.courses.sections import SkippedRow
from ops.lists.request_import import CrossListing, RequestImport
from ops.services.imports.bulk_submit import BulkSubmission, current_rooms
from ops.services.imports.import_preview import unreadable_row_section
from ops.text.diagnostics import diagnostics_in_words
from ops.text.import_plans import other_times_in_words, section_name
from ops.text.instructors import clashes_in_words
from ops.text.meeting_times import join_with_and
from ops.text.row_changes import ValueChange, allocations_in_words, change_in_words, meetings_in_words, reason_in_words
from ops.text.taken_dates import taken_dates_in_words
from ops.text.translations import Translations
from projections.rooms.commands import ACCEPTED, CANCELED, DENIED, Result
from projections.rooms.domain.meeting_times import Hours
from projections.rooms.domain.requirements import ANY, dated_span_text
from projections.rooms.domain.series import dated_span_of
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.comparison_results import Conflict
from projections.rooms.planning.matching.row_changes import DATES, DETAILS
from projections.rooms.planning.preview_results import ListPreview, PreviewRow, UnlistedMember, UnpairedBooking

UNCLEAR: Final = "UNCLEAR"
"""The status of a row that could not be read, or could mean several bookings."""

PENDING: Final = ""
"""The status of a row that has not been sent, and has no preview."""


class RowKind(StrEnum):
    """What an import does with a row. Each row is of one kind."""

    NEW = "new"
    CHANGED = "changed"
    UNCHANGED = "unchanged"
    MISSING = "missing"
    CONFLICTING = "conflicting"
    UNPLACED = "unplaced"
    UNCLEAR = "unclear"


class RowResult(NamedTuple):
    """What happens, or has happened, to one row.

    - `request`: what the row asks for; None if it is unclear. A missing row has line 0 and its booking's values
    - `rooms`, `former_rooms`: its section's rooms after and before the import
    - `reason`: why it does not get what it asks for, or ""
    - `result`: the servers' reply, or the previewed one
    - `is_repeated`: an earlier import already had this result
    - `times`: the meetings that are booked, if it is accepted
    - `meetings`: for a changed row, the meetings that change, in words
    - `room_problem`: for a new row that is to keep the room that it names, why it does not
    - `blocking_request`: the number of the pending request that `reason` or `room_problem` names
    - `taken_dates`: if this import gives it a nearly free room, that room and the exceptions, in words
    - `unplaced`: its booking's coming meetings without a room
    - `newly_unplaced_count`: how many of them this import leaves without a room
    - `is_dismissed`: it was denied before, and someone has dismissed the denial
    """

    kind: RowKind
    line: int
    name: str
    status: str
    request: ImportedRequest | None = None
    transaction_id: str | None = None
    rooms: Sequence[str] = ()
    former_rooms: Sequence[str] = ()
    changes: Sequence[ValueChange] = ()
    reason: str = ""
    notes: Sequence[str] = ()
    other_times: Sequence[str] = ()
    result: Result | Res | None = None
    is_repeated: bool = False
    times: Hours = ()
    meetings: Sequence[str] = ()
    room_problem: str = ""
    blocking_request: int | None = None
    taken_dates: str = ""
    unplaced: Sequence[Occurrence] = ()
    newly_unplaced_count: int = 0
    is_dismissed: bool = False

    @property
    def all_notes(self) -> list[str]:
        """The notes for a reader who sees no separate groups of rows."""
        return list(filter(None, (self.room_problem, self.taken_dates, *self.notes)))

    @property
    def unplaced_texts(self) -> list[str]:
        """`unplaced` for programs, such as `2026-10-13 10:00-12:00`."""
        return [dated_span_text(dated_span_of(meeting)) for meeting in self.unplaced]


class ImportReport:
    """The results of an import: previewed ones, or with a `submission`, actual ones.

    `preview` is the one that the user saw first. `rows` has a result for each request of `parsed_file`, and
    `unreadable_rows` for each row that it leaves out.
    """

    def __init__(
        self,
        parsed_file: RequestImport,
        preview: ListPreview | None,
        translate: Translations,
        submission: BulkSubmission | None = None,
    ) -> None:
        self._parsed_file = parsed_file
        self._preview = preview
        self._translate = translate
        self._submission = submission
        self._sections_of_classes = {
            request.transaction_id: members for members, request in parsed_file.combined_listings
        }
        self.calendar = None if preview is None else preview.calendar
        self._room_shortages = (
            {} if preview is None else (submission.preview if submission else preview).unassigned_reasons
        )
        if preview is None:
            self.rows = [self._result_without_preview(request) for request in parsed_file.requests]
        else:
            latest_rows = (submission.preview if submission else preview).rows
            self.rows = [
                self._build_row_result(index, row, latest_rows[index]) for index, row in enumerate(preview.rows)
            ]
        self.missing_bookings = list(map(self._missing_booking_result, preview.missing if preview else ()))
        self.missing_members = list(map(self._missing_member_result, preview.missing_members if preview else ()))
        self._bookings_of_unreadable_rows = defaultdict[tuple[int | None, str], list[UnpairedBooking]](list)
        for key, booking in preview.unclear if preview else ():
            self._bookings_of_unreadable_rows[key].append(booking)
        self.unreadable_rows = list(map(self._unreadable_row_result, parsed_file.skipped_rows))

    @cached_property
    def results_by_kind(self) -> Mapping[RowKind, Sequence[RowResult]]:
        """All results by kind, including the kinds that do not occur."""
        groups: dict[RowKind, list[RowResult]] = {kind: [] for kind in RowKind}
        for row in (*self.rows, *self.missing_bookings, *self.missing_members, *self.unreadable_rows):
            groups[row.kind].append(row)
        return groups

    @property
    def counts_by_kind(self) -> Mapping[RowKind, int]:
        return {kind: len(rows) for kind, rows in self.results_by_kind.items()}

    @property
    def rows_losing_named_rooms(self) -> Sequence[RowResult]:
        """The new rows that do not keep the rooms that they name."""
        return [row for row in self.rows if row.room_problem]

    @property
    def rows_with_taken_dates(self) -> Sequence[RowResult]:
        """The rows that get a nearly free room, beginning with those that have meetings without any."""
        return sorted((row for row in self.rows if row.taken_dates), key=lambda row: not row.newly_unplaced_count)

    @property
    def would_keeping_rooms_matter(self) -> bool:
        """Whether keeping the file's rooms would make a difference."""
        if self._preview is not None and any(row.has_other_room for row in self._preview.rows):
            return True
        file = self._parsed_file
        rows = zip(file.requests, self.rows, strict=True)
        return any(
            row.kind == RowKind.NEW and request.transaction_id in file.room_choices and not file.keeps_rooms_of(request)
            for request, row in rows
        )

    @property
    def would_releasing_matter(self) -> bool:
        """Whether the plan may depend on releasing missing sections, which also declares the list complete."""
        rows = self._preview.rows if self._preview else ()
        lacks_second_room = any(row.is_refused and row.replaced_allocations for row in rows)
        is_unclear = any(row.conflict == Conflict.AMBIGUOUS for row in rows)
        return lacks_second_room or is_unclear or bool(self.results_by_kind[RowKind.MISSING])

    @property
    def newly_combined_classes(self) -> Sequence[CrossListing]:
        """The cross-listed classes that the import requests or changes."""
        rows = zip(self._parsed_file.requests, self.rows, strict=True)
        repeated_ids = {request.transaction_id for request, row in rows if row.is_repeated}
        return [
            group for group in self._parsed_file.combined_listings if group.request.transaction_id not in repeated_ids
        ]

    @cached_property
    def clashes(self) -> list[str]:
        """Those of the rows' notes that warn of an instructor's clash."""
        rows = self._preview.rows if self._preview else ()
        return clashes_in_words((clash for row in rows for clash in row.clashes), self._translate)

    def notes_for_kinds(self, *kinds: RowKind) -> Mapping[str, Sequence[RowResult]]:
        """Return the distinct notes on the rows of these kinds, each with its rows."""
        notes = defaultdict[str, list[RowResult]](list)
        for row in (row for kind in kinds for row in self.results_by_kind[kind]):
            for note in row.notes:
                notes[note].append(row)
        return notes

    def _result_without_preview(self, request: ImportedRequest) -> RowResult:
        return self._build_row_result(0, row := PreviewRow(request, Result("", PENDING), False, 0, ()), row)

    def _build_row_result(self, index: int, first: PreviewRow, latest: PreviewRow) -> RowResult:
        request = latest.wish
        result = self._current_result(latest)
        name = section_name(request.program, request.fit)
        former_rooms = list(dict.fromkeys(room for allocation in first.former for room in allocation.rooms))
        status, transaction_id, rooms = self._status_and_booking(latest, result, former_rooms)
        changes = [change_in_words(change, self.calendar, self._translate) for change in first.changes]
        has_problem = status not in (ACCEPTED, PENDING) or (status == ACCEPTED and not rooms)
        shortage = self._room_shortages.get(index) if has_problem else None
        reason = reason_in_words(latest, result, shortage, self.calendar, self._translate) if has_problem else ""
        room_problem = self._describe_room_problem(index, first, rooms) if status != PENDING else ""
        held = first.held_room if reason or room_problem else None
        if held is not None:
            cause = self._translate("imports.reasons.held", room=held.room, request=held.request, name=held.name)
            if reason:
                reason += f"; {cause}"
            else:
                room_problem += f"; {cause}"
        dated = self._row_with_booked_dates(latest, result, status)
        return RowResult(
            self._classify_row(first, latest, status),
            request.line,
            name,
            status,
            request,
            transaction_id,
            sorted(rooms, key=lambda room: room != dated.usual_room) if dated.usual_room else rooms,
            former_rooms,
            changes,
            reason,
            list(self._row_notes(first, latest, status)),
            other_times_in_words(shortage, self._translate, self.calendar),
            result,
            first.is_known and not first.former,
            self._booked_times(latest, result) if status == ACCEPTED else (),
            list(meetings_in_words(first, self._translate)) if not latest.is_refused else (),
            room_problem,
            held.request if held else None,
            taken_dates_in_words(dated.usual_room, dated.taken_dates, self._translate) if dated.taken_dates else "",
            dated.unplaced,
            sum(not taken.room for taken in dated.taken_dates),
            latest.is_dismissed,
        )

    def _row_with_booked_dates(self, row: PreviewRow, result: Result | Res | None, status: str) -> PreviewRow:
        """Return the row with the `taken_dates` and `unplaced` meetings that its result has."""
        if self._submission is not None:
            row = self._submission.rows_around_dates.get(row.wish.transaction_id, row)
        is_divided = status == ACCEPTED and result is not None and result.now is not None
        return row if is_divided or not (row.taken_dates or row.unplaced) else row._replace(taken_dates=(), unplaced=())

    def _status_and_booking(
        self, latest: PreviewRow, result: Result | Res | None, former_rooms: Sequence[str]
    ) -> tuple[str, str, Sequence[str]]:
        """Return a row's status, and the transaction id and rooms of the booking that it has afterwards."""
        status = PENDING if result is None else result.status
        transaction_id = latest.wish.transaction_id
        rooms: Sequence[str] = current_rooms(result) if result is not None and status == ACCEPTED else ()
        if latest.is_released:
            status, rooms = CANCELED, ()
        elif latest.former and self._may_change_bookings and status != ACCEPTED:
            # The change was refused or is still pending, so the section has its old booking.
            rooms, transaction_id = former_rooms, latest.former[0].transaction_id
        if latest.conflict is not None and status != PENDING:
            status = UNCLEAR if latest.conflict == Conflict.AMBIGUOUS else DENIED
        return status, transaction_id, rooms

    def _describe_room_problem(self, index: int, row: PreviewRow, rooms: Sequence[str]) -> str:
        request = row.wish
        keeps_rooms = request.keeps_room or self._parsed_file.keeps_rooms_of(request)
        is_new = not (row.is_known or row.former or row.conflict or row.is_returning)
        if not (keeps_rooms and is_new):
            return ""
        problems = list(self._describe_other_named_rooms(self._parsed_file.requests[index], rooms))
        if request.keeps_room and request.room not in rooms:
            key = "imports.room_taken"
            if row.is_room_a_lab:
                key = "imports.room_is_lab"
            elif row.is_room_unsuitable:
                key = "imports.room_too_small" if row.small_room_seats else "imports.room_unsuitable"
            students = request.requirements.seats
            problems.insert(0, self._translate(key, room=request.room, students=students, seats=row.small_room_seats))
        return "; ".join(problems)

    def _describe_other_named_rooms(self, request: ImportedRequest, rooms: Sequence[str]) -> Iterator[str]:
        """Describe the named rooms that a request cannot keep, because it has several or the term lacks them."""
        parsed_file, translate = self._parsed_file, self._translate
        for section in self._sections_of_classes.get(request.transaction_id, [request]):
            named_rooms = () if request.keeps_room else parsed_file.room_choices.get(section.transaction_id, ())
            if lost_rooms := [room for room in named_rooms if room not in rooms]:
                name = section_name(section.program, section.fit)
                yield translate("imports.room_left", name=name, rooms=join_with_and(lost_rooms, translate))
            for room in parsed_file.unknown_rooms.get(section.transaction_id, ()):
                yield translate("imports.room_unknown", room=room)

    def _booked_times(self, row: PreviewRow, result: Result | Res | None) -> Hours:
        """Return a row's booked meetings. A reply repeats those that its request first had."""
        return row.times or ((result and result.fit) or ANY).times

    @property
    def _may_change_bookings(self) -> bool:
        return self._preview is not None and self._preview.options.changes_bookings

    def _current_result(self, row: PreviewRow) -> Result | Res | None:
        if self._submission is None:
            return row.result if row.result.status else None
        response = self._submission.results.get(row.wish.transaction_id)
        if row.seq or row.is_refused:
            return row.result if response is None or row.is_refused else result_message(row.result, response.receipt)
        return response

    def _classify_row(self, first: PreviewRow, latest: PreviewRow, status: str) -> RowKind:
        if latest.conflict is not None:
            return RowKind.CONFLICTING
        if status not in (ACCEPTED, PENDING) and not latest.is_released:
            return RowKind.UNPLACED
        if first.former and self._may_change_bookings:
            return RowKind.CHANGED
        if first.is_known:
            return RowKind.UNCHANGED
        return RowKind.CHANGED if first.changes and not first.former else RowKind.NEW

    def _row_notes(self, first: PreviewRow, latest: PreviewRow, status: str) -> Iterator[str]:
        translate, calendar, request = self._translate, self.calendar, first.wish
        yield from clashes_in_words(first.clashes, translate)
        if latest.unseated:
            yield translate("effects.unseated", rooms=join_with_and(latest.too_small, translate), count=latest.unseated)
        elif latest.too_small:
            yield translate(
                "imports.notes.too_small", rooms=join_with_and(latest.too_small, translate), count=len(latest.too_small)
            )
        if latest.nearly_free_room:
            yield translate("taken_dates.again", room=latest.nearly_free_room)
        for label in first.gone:
            yield translate("imports.notes.gone", label=label)
        if first.is_returning:
            yield translate("imports.notes.returning")
        if first.is_kept:
            yield translate("imports.notes.kept")
        if first.unbooked:
            names = join_with_and(first.unbooked, translate)
            yield translate("imports.notes.unbooked", names=names, count=len(first.unbooked))
        if first.has_other_features:
            yield translate("imports.notes.other_features")
        if first.starts_keeping_rooms:
            yield translate("imports.notes.starts_keeping_rooms")
        if first.has_other_room:
            yield translate("imports.notes.other_room", room=request.room)
        if DATES in first.postponed:
            yield translate("imports.notes.rounded_dates")
        if any(field.startswith(DETAILS) for field in first.postponed):
            yield translate("imports.notes.no_details")
        for correction in first.corrections:
            change = change_in_words(correction, calendar, translate)
            yield translate("imports.notes.corrected", label=change.label, kept=change.before, listed=change.after)
        if first.hand_bookings:
            yield translate(
                "imports.notes.by_hand", bookings=allocations_in_words(first.hand_bookings, calendar, translate)
            )
        if first.other_lists:
            bookings = allocations_in_words(first.other_lists, calendar, translate)
            yield translate("imports.notes.other_list", bookings=bookings)
        if first.former and not self._may_change_bookings:
            yield translate("imports.notes.added", bookings=allocations_in_words(first.former, calendar, translate))
        elif first.is_amended and not first.changes:
            yield translate("imports.notes.caught_up")
        if first.original and first.changes and (others := self._cross_listed_sections(first.original, request)):
            yield translate("imports.notes.shared", names=join_with_and(sorted(others), translate))
        if self._submission and any(each in self._submission.lost_bookings for each in first.former):
            yield translate("imports.lost_room", name=section_name(request.program, request.fit))
        if first.alike:
            yield translate("imports.notes.alike", program=request.program, others=", ".join(first.alike))

    def _cross_listed_sections(self, original: ImportedRequest, request: ImportedRequest) -> set[str]:
        """Return the other sections of a row's cross-listed class. A row with all its names may have a new one."""
        return set(original.names) - set(request.names) if len(original.names) > len(request.names) else set()

    def _missing_booking_result(self, booking: UnpairedBooking) -> RowResult:
        assert self._preview is not None
        if self._submission is None:
            is_withdrawn = self._preview.options.releases_missing
        else:
            is_withdrawn = booking.transaction_id in self._submission.withdrawn_ids
        status = _missing_booking_status(booking, is_withdrawn)
        request = ImportedRequest(0, booking.transaction_id, booking.faculty_id, booking.program, 0, 0, booking.fit)
        return RowResult(
            RowKind.MISSING,
            0,
            section_name(booking.program, booking.fit),
            status,
            request,
            booking.transaction_id,
            () if is_withdrawn else booking.rooms,
            booking.rooms,
        )

    @cached_property
    def _remaining_members(self) -> set[tuple[str, str]]:
        """The missing members that stay, with their classes. A new plan omits those that have been removed."""
        latest = self._submission.preview if self._submission else self._preview
        is_applied = self._submission is None or self._submission.is_complete
        members = latest.missing_members if latest else ()
        return {(each.name, each.booking.transaction_id) for each in members if not (each.is_removed and is_applied)}

    def _missing_member_result(self, member: UnlistedMember) -> RowResult:
        """The result has no transaction id, because releasing that would end the whole class."""
        assert self._preview is not None
        result = self._missing_booking_result(member.booking)
        is_removed = (member.name, member.booking.transaction_id) not in self._remaining_members
        if is_removed:
            note = "removed"
        elif self._preview.options.releases_missing:
            note = "stuck"
        else:
            note = "kept"
        return result._replace(
            name=member.name,
            status=_missing_booking_status(member.booking, is_removed),
            transaction_id=None,
            rooms=() if is_removed else member.booking.rooms,
            notes=[self._translate(f"imports.notes.member_{note}", name=result.name)],
        )

    def _unreadable_row_result(self, row: SkippedRow) -> RowResult:
        bookings = self._bookings_of_unreadable_rows.get(unreadable_row_section(row), [])
        rooms = list(dict.fromkeys(room for booking in bookings for room in booking.rooms))
        remarks = [remark._replace(lines=(), sheet=None) for remark in row.reasons]
        return RowResult(
            RowKind.UNCLEAR,
            row.row.line,
            f"{row.program} {row.group}".strip(),
            UNCLEAR,
            None,
            bookings[0].transaction_id if bookings else None,
            rooms,
            rooms,
            reason="; ".join(diagnostics_in_words(remarks, self._translate)),
        )


def _missing_booking_status(booking: UnpairedBooking, is_withdrawn: bool) -> str:
    if is_withdrawn:
        return CANCELED
    return DENIED if booking.is_denied else ACCEPTED
