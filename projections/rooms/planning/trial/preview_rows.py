"""Turn the comparison of each row into the request that a preview decides."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from datetime import date
from typing import Final

from projections.rooms.commands import CONFLICT, DENIED, INVALID, Result
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.limits import LABELS_ASKED_MAX
from projections.rooms.domain.name_matching import normalize_name
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requested_dates import resolve_dates
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import InvalidDates, TermCalendar
from projections.rooms.planning.borrowed_meetings import find_borrowed_times, rooms_of_borrowed_times
from projections.rooms.planning.import_ids import derive_next_id
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.matching.comparison_results import RowComparison
from projections.rooms.planning.matching.list_comparison import ListComparison
from projections.rooms.planning.matching.row_changes import FACULTY, FieldChange
from projections.rooms.planning.preview_results import PreviewRow, RowsByIndex, UnlistedMember, UnpairedBooking
from projections.rooms.planning.row_dates import limit_row_from_today
from projections.rooms.planning.term_bookings import ImportHistory, SupersededAllocation, TermBooking
from projections.rooms.planning.trial.dry_run import DryRun
from projections.rooms.policies.best_fit import catalog_index
from projections.rooms.state.outcomes import CONFIRMED
from projections.rooms.state.term import Term

_NO_RESULT: Final = Result("", "")


class RowPreparer:
    """Build a `PreviewRow` without a result for each row.

    `retried` gets, by index, the stored row of each request that is tried again although its row is unchanged.
    """

    def __init__(self, dry_run: DryRun, term: Term, options: ImportOptions, history: ImportHistory) -> None:
        self._dry_run = dry_run
        self._term = term
        self._options = options
        self._history = history
        self._withdrawn_seqs = history.withdrawn
        self._rooms_by_label = catalog_index(term.catalog).labelled
        new_names = {normalize_name(old): new for old, new in history.renamed_rooms.items()}
        self._renamed_rooms = {old: new for old, new in new_names.items() if old not in self._rooms_by_label}
        self.retried: dict[int, PreviewRow] = {}

    def prepare(self, index: int, comparison: RowComparison) -> PreviewRow:
        if comparison.changes:
            comparison = comparison._replace(changes=list(map(self._with_faculty_names, comparison.changes)))
        request, booking = comparison.request, comparison.booking
        if booking is not None:
            return self._row_for_booking(comparison, booking)
        self._dry_run.program_id(request.faculty_id, request.program)
        # `spread` is for new rows. A row that replaces a booking is spread only if that booking was.
        keeps_kind = self._options.changes_bookings and any(each.is_active for each in comparison.former)
        if request.is_spread or (self._options.spread and not keeps_kind):
            request = request._replace(is_spread=request.can_be_spread)
        row = PreviewRow(
            request,
            _NO_RESULT,
            is_known=False,
            had=0,
            alike=self._dry_run.names[request.faculty_id].similar_names(request.program),
            former=self._superseded_allocations(comparison.former),
            changes=comparison.changes,
            conflict=comparison.conflict,
            corrections=comparison.corrections,
            hand_bookings=self._superseded_allocations(comparison.hand_bookings),
            other_lists=self._superseded_allocations(comparison.other_lists),
        )
        if comparison.conflict is not None:
            return row._replace(result=Result(request.transaction_id, DENIED, CONFLICT), is_refused=True)
        if not request.requirements.hours:
            return self._prepare_untimed_row(index, row)
        if comparison.retries is not None:
            stored_row = self._row_for_booking(comparison, comparison.retries)
            is_newly_spread = request.is_spread and not comparison.retries.request.is_spread
            if not self._should_retry(index, stored_row, is_newly_spread):
                return stored_row
        if comparison.former_room and sum(request.room_counts) == 1 and not request.is_spread:
            row = row._replace(planned=comparison.former_room)
        return self._as_new_request(row, comparison.first_day)

    def _with_faculty_names(self, change: FieldChange) -> FieldChange:
        if change.field != FACULTY:
            return change
        names = self._dry_run.faculties
        return change._replace(before=names.get(change.before, change.before), after=names[change.after])

    def describe_unpaired(self, booking: TermBooking) -> UnpairedBooking:
        request = booking.request
        rooms = booking.rooms(self._term, self._options.since)
        return UnpairedBooking(
            request.transaction_id,
            request.faculty_id,
            request.program,
            booking.outcome.fit,
            rooms,
            not booking.is_active,
        )

    def describe_missing_members(self, comparison: ListComparison, rows: RowsByIndex) -> Iterator[UnlistedMember]:
        """Call this once the replacements have been tried."""
        replaced = set[int]()
        for row in (rows[index] for exchange in comparison.exchanges for index in exchange.indexes):
            origin = None if row.is_refused else Origin.from_stored(row.request.requirements.origin)
            replaced.update(origin.replaces if origin else ())
        for booking, members in comparison.missing_members.items():
            sizes = dict(zip(booking.names, (seats for _, seats in booking.origin.members), strict=False))
            whole = self.describe_unpaired(booking)
            for faculty_id, name in members:
                own = whole._replace(fit=whole.fit._replace(seats=sizes.get(name, 0)))
                yield UnlistedMember(faculty_id, name, own, booking.outcome.seq in replaced)

    def _superseded_allocations(self, bookings: Iterable[TermBooking]) -> tuple[SupersededAllocation, ...]:
        return tuple([booking.as_superseded(self._term, self._options.since) for booking in bookings])

    def _should_retry(self, index: int, stored_row: PreviewRow, is_newly_spread: bool = False) -> bool:
        """Decide whether to try a request without rooms again. One that no room could satisfy always is."""
        if self._options.again or is_newly_spread or stored_row.result.status == INVALID:
            self.retried[index] = stored_row
        return index in self.retried

    def _row_for_booking(self, comparison: RowComparison, booking: TermBooking) -> PreviewRow:
        """Return a row that an existing request serves."""
        row, outcome = comparison.request, booking.outcome
        original = booking.request._replace(line=row.line)
        if row.key != original.key:
            row = row._replace(transaction_id=original.transaction_id, faculty_id=original.faculty_id)
        is_amended = comparison.amendment is not None or comparison.room_amendment is not None
        # The outcome of a spread booking has its headcount as seats, unlike the one that the servers answer from.
        result = self._dry_run.stored_result(original, None if original.is_spread else outcome)
        borrowed = find_borrowed_times(comparison, self._term, self._history)
        if borrowed:
            result = result._replace(now=rooms_of_borrowed_times(borrowed, booking, self._term))
        has_other_room = not row.keeps_room and bool(row.room) and booking.origin.room not in ("", row.room)
        return PreviewRow(
            _with_dates(row, row.fit, self._term.calendar),
            result,
            is_known=not is_amended,
            had=0,
            alike=(),
            former=self._superseded_allocations(comparison.former),
            is_released=booking.is_released if borrowed is None else not borrowed,
            original=original,
            is_amended=is_amended,
            has_other_features=self._has_other_features(row, booking),
            seq=0 if is_amended else outcome.seq,
            changes=comparison.changes,
            conflict=comparison.conflict,
            corrections=comparison.corrections,
            postponed=comparison.postponed,
            has_other_room=has_other_room and booking.is_active,
            is_dismissed=outcome.seq in self._history.dismissed,
        )

    def _has_other_features(self, row: ImportedRequest, booking: TermBooking) -> bool:
        requirements, current = row.requirements, booking.outcome.fit
        has_same_features = requirements.needs == current.needs and requirements.wishes == current.wishes
        if has_same_features or not booking.is_active or requirements.also != current.also:
            return False
        room_mask = sum(1 << room for room in booking.outcome.positions)
        applied = (*current.wishes, row.room) if booking.origin.room else current.wishes
        preferences = (normalize_name(label) for label in requirements.wishes if label not in applied)
        return any(room_mask & ~self._rooms_by_label.get(label, room_mask) for label in preferences)

    def _prepare_untimed_row(self, index: int, row: PreviewRow) -> PreviewRow:
        """Return a row without meeting times. It was sent before if its id, or one derived from it, is known."""
        request, latest = row.wish, None
        while (outcome := self._dry_run.outcome(request)) is not None:
            latest = row._replace(
                wish=request,
                result=self._dry_run.stored_result(request, outcome),
                is_known=True,
                is_released=bool(outcome.released_seq),
                seq=outcome.seq,
                is_dismissed=outcome.seq in self._history.dismissed,
            )
            if outcome.ending == CONFIRMED and outcome.seq not in self._withdrawn_seqs:
                return latest
            if outcome.seq in self._withdrawn_seqs:  # the row left the list and has returned, so it counts as new
                latest = None
            request = request._replace(transaction_id=derive_next_id(request.transaction_id))
        if self._dry_run.is_held(request) or latest is None or self._should_retry(index, latest):
            return row._replace(wish=request, is_known=self._dry_run.is_held(request))
        return latest

    def _as_new_request(self, row: PreviewRow, first_day: date | None) -> PreviewRow:
        """Give a section an unused id and the meetings that the primary will book, and drop unknown preferences."""
        request = self._dry_run.with_unused_id(row.wish)
        calendar = self._term.calendar
        since = self._dry_run.since
        requirements = self._with_present_names(request.requirements)
        missing_labels = [label for label in requirements.wishes if normalize_name(label) not in self._rooms_by_label]
        if missing_labels or requirements.wishes[LABELS_ASKED_MAX:]:
            preferences = [label for label in requirements.wishes if label not in missing_labels]
            requirements = requirements._replace(wishes=tuple(preferences[:LABELS_ASKED_MAX]))
        if row.former and self._options.changes_bookings:
            requirements = limit_row_from_today(requirements, calendar, since)
        elif first_day is not None:
            requirements = limit_row_from_today(requirements, calendar, str(first_day))
            if str(first_day) > self._options.since and not (requirements.weeks or requirements.first):
                requirements = requirements._replace(first=str(first_day))  # it would begin today by default
        if self._options.is_past_locked:
            requirements = limit_row_from_today(requirements, calendar, since)
        if date_scope(calendar, since).is_default:
            requirements = requirements._replace(since=since)
        request = _with_dates(request, requirements, calendar)
        return row._replace(wish=request, is_known=self._dry_run.is_held(request), gone=missing_labels)

    def _with_present_names(self, requirements: Requirements) -> Requirements:
        """Let a preference for a renamed room follow it, unless the former name is also a feature or a building."""
        if not self._renamed_rooms:
            return requirements
        wishes = (self._renamed_rooms.get(normalize_name(label), label) for label in requirements.wishes)
        return requirements._replace(wishes=tuple(dict.fromkeys(wishes)))


def _is_limited_to_dates(requirements: Requirements) -> bool:
    has_range = requirements.since or requirements.first or requirements.last
    return bool(has_range or requirements.weeks or requirements.dates)


def _with_dates(
    request: ImportedRequest, requirements: Requirements | None, calendar: TermCalendar | None
) -> ImportedRequest:
    """Return a request with these requirements, and with the schedule that their dates mean."""
    if requirements and _is_limited_to_dates(requirements):
        with suppress(InvalidDates):  # the request's result reports them
            requirements = resolve_dates(requirements, calendar)
    return request if requirements is request.fit else request._replace(fit=requirements)
