"""Compare a list with a term's bookings: what to do for each row, and which bookings have no row any more."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property

from projections.rooms.commands import Amendment
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.origin import KEPT, NOT_KEPT, Origin
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.import_options import ImportOptions, ListContext
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.answers import RowAnswers
from projections.rooms.planning.matching.comparison_results import Conflict, RowComparison
from projections.rooms.planning.matching.continued_bookings import ListedMeetings
from projections.rooms.planning.matching.cross_listed_rows import row_of_booking, without_members
from projections.rooms.planning.matching.edited_parts import EditedParts
from projections.rooms.planning.matching.exchanges import ExchangeFinder
from projections.rooms.planning.matching.last_meetings import pair_last_rows
from projections.rooms.planning.matching.list_changes import ListChanges, count_changes
from projections.rooms.planning.matching.list_coverage import ListCoverage
from projections.rooms.planning.matching.list_ownership import ListOwnership
from projections.rooms.planning.matching.list_row import ListRow
from projections.rooms.planning.matching.meeting_edits import MeetingEdits, is_booked_by_date
from projections.rooms.planning.matching.moved_meetings import MeetingInstructors, MovedMeetingMatcher
from projections.rooms.planning.matching.regrouping import Exchange, Section, sections_of
from projections.rooms.planning.matching.returning_rows import ReleasedSections
from projections.rooms.planning.matching.row_comparer import RowComparer
from projections.rooms.planning.matching.row_identity import RowIds
from projections.rooms.planning.matching.row_kinds import RowKinds, are_tests_of_class
from projections.rooms.planning.matching.row_merger import RowMerger
from projections.rooms.planning.matching.row_pairing import RowPairing
from projections.rooms.planning.matching.section_spelling import with_known_spellings
from projections.rooms.planning.matching.unfinished_bookings import find_unfinished_bookings
from projections.rooms.planning.matching.untimed_rows import (
    UntimedPairing,
    is_amended,
    pair_reinterpreted_rows,
    untimed_keys,
    untimed_list_rows,
    untimed_request,
)
from projections.rooms.planning.term_bookings import (
    Outcomes,
    SupersededAllocation,
    TermBooking,
    released_bookings,
    term_bookings,
)
from projections.rooms.state.outcomes import DENIED
from projections.rooms.state.term import Term
from projections.rooms.state.write_model import WriteModel


class ListComparison:
    """The comparison of a list with a term. Its attributes are the result.

    - `rows`: one comparison for each request, in order
    - `missing`: the requests that this list made and that no row stands for any more
    - `unlisted`: other bookings of the list's faculties that no row names, such as those made by hand
    - `left_behind`: the bookings without a row that stay in the unnamed list from which this one takes over others
    - `changes`: how far the rows depart from the list's bookings
    - `unclear`: each entry of `ListContext.unclear` with each booking that its row may stand for
    - `missing_members`: by cross-listed class, the sections that have left the list while others stay
    - `remainders`: the new requests of such classes if only other faculties' members stay. They continue `rows`
    - `exchanges`: the groups of rows that replace bookings together
    - `awaiting_rooms`: by index, the bookings that move to their named rooms if those are free
    - `settled_denials`: by index, the denial to dismiss if the row takes over a booking that was made by hand
    - `rows_that_start_keeping`: the indexes of the rows that keep their rooms, whereas their bookings did not
    - `origin_updates`: by index, the amendments that only record kept rooms or a member's faculty for an unchanged row
    - `handovers`: as in `MovedMeetingMatcher`
    - `meeting_instructors`: the instructors that rows give to moved meetings
    - `meeting_edits`: by index, the edits by hand of the bookings that get new dates
    - `unseated`: by index, the meetings of the rows' bookings that may be waiting for a room, or a larger one
    - `interrupted_replacements`: the indexes of the rows whose bookings still await their predecessors' chosen rooms
    - `answers`: the answers that apply
    - `merges`, `listed_enrollments`: as in `RowComparer` and `BookingUpdates`
    - `list_rows`: the rows with meeting times, by index
    - `askable`: by faculty id and transaction id, the bookings in which this import may record a question
    - `questioned`: the keys of those that have one, and whose rows this list has or lacks
    - `unfinished`: the new bookings of an interrupted import. Withdraw them, and compare the list again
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
        self._state = state
        self._term = term
        self._outcomes = outcomes
        self._options = options
        self._context = context
        self._merger = RowMerger(
            term,
            options.since,
            completes_details=bool(options.replaces),
            corrects_rounding=bool(options.replaces) and not options.by_faculty,
        )
        self._meetings = ListedMeetings(term.calendar, options.since)
        self.rows: list[RowComparison] = []
        self.missing: list[TermBooking] = []
        self.unlisted: list[TermBooking] = []
        self.left_behind: list[TermBooking] = []
        self.unclear: list[tuple[tuple[int | None, str], TermBooking]] = []
        self.missing_members: dict[TermBooking, list[Section]] = {}
        self.remainders: list[RowComparison] = []
        self.exchanges: list[Exchange] = []
        self.awaiting_rooms: dict[int, SupersededAllocation] = {}
        self.settled_denials: dict[int, tuple[int, str]] = {}
        self.origin_updates: dict[int, Amendment] = {}
        self.rows_that_start_keeping: set[int] = set()
        self.handovers: dict[int, dict[Occurrence, int]] = {}
        self.meeting_instructors: list[MeetingInstructors] = []
        self.meeting_edits: dict[int, MeetingEdits] = {}
        self.unseated: dict[int, Times] = {}
        self.interrupted_replacements: list[int] = []
        self.questioned: list[tuple[int, str]] = []
        self.unfinished: list[TermBooking] = []
        self._compare(requests)

    def _compare(self, requests: Sequence[ImportedRequest]) -> None:
        # Find each row's booking.
        bookings, withdrawn = self._read_bookings(requests)
        self._bookings = bookings
        exported = _compare_exported_rows(requests, self._state, self._context.exported)
        requests = with_known_spellings(requests, bookings, self._term.name)
        timed_bookings = [booking for booking in bookings if booking.outcome.fit.hours]
        rows = list(self._build_list_rows(requests))
        self._has_no_timed_rows = bool(requests) and not rows
        rows = [row for row in rows if row.index not in exported]
        untimed = untimed_list_rows(requests) if self._has_no_timed_rows else []
        self._ownership = ListOwnership(
            self._options.list_name, rows or untimed, [*bookings, *withdrawn], self._meetings
        )
        self._coverage = ListCoverage(requests, self._context)
        rows, joined = self._pair_rows(rows, timed_bookings)
        unpaired = [booking for booking in bookings if booking not in self._pairing.paired]
        self.missing_members = dict(self._find_missing_members(unpaired))

        # Decide what to do for each row on its own.
        self.list_rows = {row.index: row for row in rows}
        answered_keys = {key for key, _ in self._options.answers}
        questioned = [each for each in bookings if each.origin.question or each.request.key in answered_keys]
        self.answers = RowAnswers(rows, [*bookings, *withdrawn], self._options, self._context.history)
        released = released_bookings(self._state, self._term, self._outcomes, requests, self._context.history)
        unfinished = find_unfinished_bookings(bookings, self._outcomes)
        self._comparer = RowComparer(
            self._term,
            self._options,
            self._context,
            self._merger,
            self._ownership,
            self._pairing,
            rows,
            unpaired,
            withdrawn,
            released,
            self.answers,
            unfinished,
        )
        remainders = self._remove_missing_members(rows, bookings, len(requests))
        rows += remainders
        compared = self._compare_timed_rows(rows, released) | exported
        rows += self._compare_untimed_rows(requests, unpaired, compared)
        self.settled_denials = self._comparer.settled_denials
        self.merges = self._comparer.merges
        self.listed_enrollments = self._comparer.updates.listed_enrollments

        # Revise the decisions that depend on those of other rows.
        self._avoid_edited_parts(rows, unpaired, compared)
        self._group_replacements(rows, compared)
        self._classify_unpaired_bookings(unpaired, requests)
        self.handovers = self._match_moved_meetings(rows, timed_bookings, compared)
        self.meeting_edits = dict(self._find_meeting_edits(rows, compared))
        for row in rows:
            if row.origin.rooms_kept and row.index < len(requests) and row.index not in self.answers.kept_rows:
                self._add_optional_changes(row, compared[row.index])
        for index, (first, booking) in joined.items():
            compared[index] = RowComparison(requests[index], booking, same_as=first.index)

        self.rows = [compared[index] for index in range(len(requests))]
        self.remainders = [compared[row.index] for row in remainders]
        self.askable = {booking.request.key: booking for booking in self._find_askable_bookings(bookings)}
        self._find_addressed_bookings(questioned, unfinished)
        self.changes = self._count_changes(untimed, len(exported))
        self._take_over_remaining_bookings()

    def _count_changes(self, untimed: Sequence[ListRow], exported_count: int) -> ListChanges:
        sent_keys = untimed_keys([row.request for row in untimed], self._state)
        listed = {*self._pairing.paired, *self._comparer.claimed, *(booking for _, booking in self.unclear)}
        listed.update(booking for booking in self._bookings if booking.request.key in sent_keys)
        changes = count_changes(self.rows, self.list_rows, listed, self._ownership, self._meetings)
        new_count = sum(row.request.key not in sent_keys and not self.rows[row.index].former for row in untimed)
        absent = {booking: sections_of(booking) for booking in self.missing} | self.missing_members
        # A cancelled row releases its section, but it still shows that the file is this list.
        cancelled_count = sum(
            all(self._coverage.has_roomless_row(booking, section) for section in sections)
            for booking, sections in absent.items()
        )
        return changes._replace(
            kept=changes.kept + exported_count + cancelled_count,
            missing=len(absent) - cancelled_count,
            added=changes.added + new_count,
        )

    def _take_over_remaining_bookings(self) -> None:
        """Name also the bookings whose rows are absent or not applied, or the next import would not find them."""
        released = set(self.missing) if self._options.releases_missing else set()
        for booking in self._bookings if self._ownership.offered else ():
            if not self._ownership.must_record(booking) or booking in released:
                continue
            if booking not in self._pairing.paired and not self._covers(booking):
                if self._is_left_behind(booking):
                    self.left_behind.append(booking)
            elif booking.request.key in self.askable:
                is_marked = booking.origin.is_beside_classes or (booking.is_exam and not self._ownership.name)
                booking.origin = booking.origin._replace(list_name=self._options.list_name, is_beside_classes=is_marked)
                self.questioned.append(booking.request.key)

    def _covers(self, booking: TermBooking) -> bool:
        coverage = self._coverage
        is_roomless = all(coverage.has_roomless_row(booking, section) for section in sections_of(booking))
        return self._ownership.covers(booking, is_mentioned=is_roomless or bool(coverage.unclear_keys(booking)))

    def _is_left_behind(self, booking: TermBooking) -> bool:
        if not booking.is_active or booking in self._comparer.claimed:
            return False
        is_over = booking.outcome.fit.hours and not self._merger.has_coming_meetings(booking)
        return self._ownership.is_from_former_list(booking) and not is_over

    def unbooked_sections(self, rows: Sequence[ListRow]) -> tuple[str, ...]:
        """Return the sections of these rows that had no booking at all before the import."""
        names = (name for row in rows if not row.has_similar_name for name in row.names)
        return tuple(dict.fromkeys(name for name in names if name not in self._booked_names))

    def is_unrelated_class(self, row: ListRow) -> bool:
        return row.names in self._context.unrelated_classes

    @cached_property
    def _booked_names(self) -> set[str]:
        return {name for booking in self._bookings if booking.is_active for name in booking.names}

    def _find_addressed_bookings(
        self, questioned: Sequence[TermBooking], unfinished: Mapping[TermBooking, Sequence[TermBooking]]
    ) -> None:
        """Fill `questioned` and `unfinished` with those of the bookings that this list has a row for, or lacks."""
        paired = self._pairing.paired
        missing = {*self.missing, *self.missing_members}
        released = missing if self._options.releases_missing else set()
        for booking in questioned:
            if booking.request.key in self.askable and (booking in paired or booking in missing):
                self.questioned.append(booking.request.key)
        for booking, replaced in unfinished.items():
            is_addressed = any(each in paired or each in released for each in (booking, *replaced))
            if is_addressed and booking.request.key in self.askable:
                if booking.outcome.seq not in self._context.history.edited:
                    self.unfinished.append(booking)
                elif self._options.replaces and booking.origin.is_unfinished:
                    booking.origin = booking.origin._replace(is_unfinished=False)
                    self.questioned.append(booking.request.key)

    def _find_askable_bookings(self, bookings: Sequence[TermBooking]) -> list[TermBooking]:
        if not self._context.is_operator:
            return []
        own = [each for each in bookings if each.has_origin and self._ownership.may_change(each)]
        return [booking for booking in own if booking.is_active and self._comparer.may_amend(booking)]

    def _read_bookings(self, requests: Sequence[ImportedRequest]) -> tuple[list[TermBooking], set[TermBooking]]:
        """Return the bookings that a row may stand for, and those that an earlier import withdrew."""
        history = self._context.history
        known = term_bookings(
            self._state, self._term, self._outcomes, requests, history._replace(withdrawn=()), self._options.since
        )
        withdrawn = {each for each in known if not each.is_active and each.outcome.seq in history.withdrawn}
        bookings = [booking for booking in known if booking not in withdrawn]
        if self._context.exported:
            bookings = [booking for booking in bookings if booking.request.key not in self._context.exported]
        return bookings, withdrawn

    def _pair_rows(
        self, rows: Sequence[ListRow], bookings: Sequence[TermBooking]
    ) -> tuple[list[ListRow], dict[int, tuple[ListRow, TermBooking]]]:
        """Return the rows with meeting times, with their bookings, and those that have joined another row."""
        options = self._options
        self._row_kinds = RowKinds(rows, list(filter(self._ownership.may_change, bookings)), self._meetings)
        self._row_kinds.mark_rows(is_unnamed=not self._ownership.name)
        joined = self._pair_last_rows()
        rows = [row for row in rows if row.index not in joined]
        self._pairing = RowPairing(
            rows,
            bookings,
            self._ownership.may_change,
            is_unchanged=self._merger.is_unchanged,
            has_values=self._merger.booking_matches_row,
            may_change=self._may_change,
            exact_times=self._meetings.times,
            is_complete=lambda section: options.releases_missing and self._coverage.covers_section(section),
            coming_meetings=self._meetings.coming,
        )
        self._pairing.run(self._row_kinds.misread_bookings)
        # A weekly booking with an exam's hours could also be a class, so only a person may decide.
        if options.replaces is None or options.adopts:
            self._pairing.pair_misread_exams()
        self._pairing.mark_rows_beside_missing_bookings(self._overlaps_own_booking)
        return rows, joined

    def _overlaps_own_booking(self, row: ListRow, booking: TermBooking) -> bool:
        return self._ownership.owns(booking) and self._merger.overlaps(row, booking)

    def _compare_timed_rows(self, rows: Sequence[ListRow], released: Sequence[TermBooking]) -> dict[int, RowComparison]:
        compared = {row.index: self._comparer.compare(row) for row in rows}
        calendar = self._term.calendar
        if calendar is None or self._options.since < str(calendar.first):
            return compared
        history = self._context.history
        replacing = (each for each in compared.values() if not (each.booking or each.conflict))
        replaced = [booking for each in replacing for booking in each.former]
        sections = ReleasedSections(released, replaced, self._term, history, RowIds(rows, released))
        return {row.index: self._comparer.without_repeated_past(row, compared[row.index], sections) for row in rows}

    def _compare_untimed_rows(
        self, requests: Sequence[ImportedRequest], unpaired: Sequence[TermBooking], compared: dict[int, RowComparison]
    ) -> list[ListRow]:
        """Add the rows without meeting times to `compared`. Return those that have a booking under another id."""
        for index, request in enumerate(requests):
            if index not in compared:
                compared[index] = RowComparison(untimed_request(request, self._options.list_name))
        if not self._has_no_timed_rows:
            return []
        own = list(filter(self._pairing.is_from_this_list, unpaired))
        untimed = [compared[index].request for index in range(len(requests))]
        rows = []
        replaceable = [booking for booking in own if booking.is_active and self._options.changes_bookings]
        for row, booking in pair_reinterpreted_rows(untimed, replaceable, self._state):
            compared[row.index] = self._comparer.replace_untimed_row(row, booking)
            rows.append(row)
        pairing = UntimedPairing(
            [each for each in own if not each.outcome.fit.hours and each not in self._comparer.claimed],
            self._state,
            self._merger.is_unchanged,
            may_change=lambda _row, booking: not self._coverage.unclear_keys(booking),
            is_complete=lambda section: self._options.releases_missing and self._coverage.covers_section(section),
        )
        reinterpreted = {row.index for row in rows}
        others = {index: request for index, request in enumerate(untimed) if index not in reinterpreted}
        for row in pairing.run(others, retries_denials=self._options.again):
            compared[row.index] = self._comparer.compare_untimed_row(row)
            rows.append(row)
        return rows

    def _pair_last_rows(self) -> dict[int, tuple[ListRow, TermBooking]]:
        """Pair the last rows of classes. Return, by index, each row that joins another one, with that and the class."""
        calendar = self._term.calendar
        options = self._options
        if calendar is None or not options.changes_bookings or not date_scope(calendar, options.since).is_default:
            return {}
        joined: dict[int, tuple[ListRow, TermBooking]] = {}
        for rows, booking in self._row_kinds.last_rows_of_classes():
            if booking.has_origin and pair_last_rows(rows, booking, calendar, options.since):
                joined |= {row.index: (rows[0], booking) for row in rows[1:]}
        return joined

    def _may_change(self, row: ListRow, booking: TermBooking) -> bool:
        return not are_tests_of_class(row, booking) and self._merger.may_change(row, booking)

    def _avoid_edited_parts(
        self, rows: Sequence[ListRow], unpaired: Sequence[TermBooking], compared: dict[int, RowComparison]
    ) -> None:
        """Update the rows that would book a meeting which another booking of their section already has."""
        if self._term.calendar is None or not self._options.changes_bookings:
            return
        unlisted = () if self._options.releases_missing else filter(self._pairing.is_from_this_list, unpaired)
        parts = EditedParts(self._term.calendar, self._options.since, rows, compared, unlisted)
        for row in rows:
            comparison = compared[row.index]
            if (comparison.booking or comparison.conflict) and not comparison.amendment:
                continue
            holder = parts.find_past_holder(row)
            if holder is not None:
                compared[row.index] = RowComparison(row.request, holder)
                continue
            overlapped = parts.find_overlapped(row)
            if overlapped is not None and not self._comparer.list_overrides_booking(row):
                compared[row.index] = self._comparer.report_conflict(
                    row, Conflict.HAND_BOOKING, comparison.former or [overlapped], comparison.changes
                )

    def _match_moved_meetings(
        self, rows: Sequence[ListRow], bookings: Sequence[TermBooking], compared: dict[int, RowComparison]
    ) -> dict[int, dict[Occurrence, int]]:
        """Update the rows that state moved meetings, and return `MovedMeetingMatcher.handovers`."""
        if self._term.calendar is None or not self._options.changes_bookings:
            return {}
        released = self.missing if self._options.releases_missing else ()
        cancelled = self._context.history.cancelled_dates
        moved = MovedMeetingMatcher(self._term, self._options.since, bookings, compared, released, cancelled)
        compared.update({row.index: moved.match(row) for row in rows})
        self.meeting_instructors = list(filter(self._may_reassign, moved.instructors))
        return moved.handovers

    def _may_reassign(self, listed: MeetingInstructors) -> bool:
        """Return False if the sender may not change the booking, or if a person chose the meeting's instructors."""
        is_edited = listed.meeting in self._context.history.reassigned.get(listed.booking.outcome.seq, ())
        may_amend = self._context.is_operator and self._comparer.may_amend(listed.booking)
        return may_amend and (not is_edited or self._comparer.list_overrides_booking(listed.row))

    def _find_meeting_edits(
        self, rows: Sequence[ListRow], compared: dict[int, RowComparison]
    ) -> Iterator[tuple[int, MeetingEdits]]:
        for row in rows:
            comparison = compared[row.index]
            booking, amendment = comparison.booking, comparison.amendment
            if booking is None or amendment is None:
                continue
            # Dates at the same weekly time can arrive as weeks.
            if amendment.dates or (amendment.weeks and is_booked_by_date(booking.outcome.fit)):
                edits = self._merger.meeting_edits(booking, row)
                if edits and (edits.removed or edits.dormant):
                    yield row.index, edits

    def _remove_missing_members(
        self, rows: Sequence[ListRow], bookings: Sequence[TermBooking], first_index: int
    ) -> list[ListRow]:
        """Let a class without its missing members replace each booking. Return the rows of those that had none."""
        if not (self.missing_members and self._options.releases_missing) or not self._options.changes_bookings:
            return []
        for row in rows:
            if row.booking in self.missing_members and row.classmates and row is row.classmates[0]:
                row.former = [row.booking]
                row.leaving = self.missing_members[row.booking]
        successors = {seq: booking for booking in bookings if booking.is_active for seq in booking.origin.replaces}
        remainders: list[ListRow] = []
        for booking, members in self.missing_members.items():
            if booking in self._pairing.paired or not self._comparer.may_amend(booking):
                continue
            index = first_index + len(remainders)
            row = replace(without_members(row_of_booking(booking, index), members, ()), former=[booking])
            if (successor := successors.get(booking.outcome.seq)) and successor.names == row.names:
                row = replace(row_of_booking(successor, index), booking=successor)  # the import was interrupted
            if self._context.faculty_ids is None or row.request.faculty_id in self._context.faculty_ids:
                remainders.append(row)
        return remainders

    def _build_list_rows(self, requests: Sequence[ImportedRequest]) -> Iterator[ListRow]:
        for index, request in enumerate(requests):
            if (requirements := request.fit) is not None and requirements.hours:
                rooms_kept = KEPT if self._context.keeps_rooms_of(request) else NOT_KEPT
                # The requests of an earlier preview have their rows' values in their origin.
                origin = Origin.from_stored(requirements.origin) or Origin.of(requirements)._replace(
                    members=request.members,
                    list_name=self._options.list_name,
                    row_id=request.stored_row_id,
                    further_ids=request.stored_further_ids,
                    enrolled=request.enrolled,
                    room=request.room if request.keeps_room else "",
                    meanings=request.meanings,
                    sources=request.sources,
                    rooms_kept=rooms_kept,
                )
                yield ListRow(index, request, request.names, origin)

    def _group_replacements(self, rows: Sequence[ListRow], compared: dict[int, RowComparison]) -> None:
        """Fill `exchanges`. If one row of a group has a conflict, the others get it too."""
        if self._options.changes_bookings:
            finder = ExchangeFinder(self._term, self._options.since, self._merger, self._comparer, compared)
            self.exchanges = finder.find(rows)

    def _add_optional_changes(self, row: ListRow, comparison: RowComparison) -> None:
        """Note the changes that a row's booking may need although the row is unchanged."""
        booking = comparison.booking
        room = row.origin.room
        if booking is None or comparison.same_as is not None:
            return
        if row.is_unpaired and not comparison.amendment:  # it only states a moved meeting of the booking
            return
        if not (booking.is_active and self._pairing.is_from_this_list(booking) and self._comparer.may_amend(booking)):
            return
        if not comparison.conflict and (times := self._context.history.unseated.get(booking.request.key)):
            self.unseated[row.index] = times
        if not comparison.conflict and booking.origin.awaits_rooms:
            self.interrupted_replacements.append(row.index)
        # A sender who has only programs' keys can still send an unchanged list.
        if comparison.room_amendment or not self._context.is_operator:
            return
        origin = old = booking.origin
        if old.members and row.names == booking.names and sections_of(row) != sections_of(booking):
            origin = old._replace(members=row.origin.members)  # or the member's former faculty could remove it
        if old.has_kept_rooms:
            is_entitled = room and room == old.room and booking.may_return_to_named_room
            # An amendment may take a booking out of its room.
            if is_entitled and (comparison.amendment or booking.rooms(self._term, self._options.since) != (room,)):
                self.awaiting_rooms[row.index] = booking.as_superseded(self._term, self._options.since)
        elif booking.has_origin and row.origin.rooms_kept == KEPT and (room or old.rooms_kept):
            # An older origin without a room may have kept rooms, so it waits for its row's next change.
            new = self._merger.merged_origin(row, booking, ())
            origin = origin._replace(room=new.room, rooms_kept=new.rooms_kept)
            self.rows_that_start_keeping.add(row.index)
        if origin != old and not comparison.amendment:
            self.origin_updates[row.index] = Amendment(*booking.request.key, origin=origin.to_stored())

    def _classify_unpaired_bookings(self, bookings: Sequence[TermBooking], requests: Sequence[ImportedRequest]) -> None:
        """Sort the bookings without a row into `unclear`, `missing` and `unlisted`."""
        if not bookings:
            return
        sent_keys = untimed_keys(requests, self._state) - {each.request.key for each in bookings if is_amended(each)}
        listed_names = {(request.faculty_id, name) for request in requests for name in request.names}
        # A grid's unclear row stands for an exam, although the class itself has the same name.
        if any(request.requirements.class_event for request in requests):
            bookings = list(filter(self._ownership.may_change, bookings))
        for booking in bookings:
            if booking in self._comparer.claimed or not self._coverage.includes_booking(booking):
                continue
            has_all_members = self._coverage.includes_all_members(booking)
            if keys := self._coverage.unclear_keys(booking):
                self.unclear += [(key, booking) for key in keys]
            elif has_all_members and booking.request.key not in sent_keys and self._may_be_missing(booking):
                self.missing.append(booking)
            elif booking.is_active and booking.outcome.fit.hours and booking not in self.missing_members:
                is_named = any((booking.request.faculty_id, name) in listed_names for name in booking.names)
                if not is_named and booking.list_name == self._ownership.name:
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
        """Return whether a booking came from this list, and still needs a room or a decision."""
        outcome = booking.outcome
        open_denials = self._context.history.open_denials
        releasable = self._context.releasable
        # An export cannot list a class without a room.
        is_denial = booking.has_origin and outcome.ending == DENIED and self._context.exported is None
        is_open = booking.is_active or (is_denial and (open_denials is None or outcome.seq in open_denials))
        if not (is_open and self._covers(booking)):
            return False
        if booking.is_exam and not booking.has_origin:  # it may have come from another list
            return False
        if releasable is not None and booking.request.transaction_id not in releasable:
            return False
        if not outcome.fit.hours:
            return self._has_no_timed_rows
        return not self._has_no_timed_rows and self._merger.has_coming_meetings(booking)


def _compare_exported_rows(
    requests: Sequence[ImportedRequest], state: WriteModel, keys: Collection[tuple[int, str]] | None
) -> dict[int, RowComparison]:
    """Pair the unchanged rows of an export with their bookings, including those that `term_bookings` omits."""
    if not keys:
        return {}
    compared = {}
    for index, request in enumerate(requests):
        outcome = state.find_outcome(request.faculty_id, request_id_of(request.transaction_id))
        if request.key in keys and outcome is not None:
            booking = TermBooking(request, outcome, request.names, Origin.of(outcome.fit), is_imported=False)
            compared[index] = RowComparison(request, booking)
    return compared
