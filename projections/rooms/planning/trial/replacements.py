"""Dry-run the replacement of bookings by new requests, all together or not at all.

A new booking gets the cancelled and moved meetings of its predecessors.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import date
from typing import Final

from projections.rooms.commands import ACCEPTED, DENIED, Amendment, CorrectPlacements, Result
from projections.rooms.decisions.amendments import apply_amendment_or_cancel
from projections.rooms.domain.date_scope import WHOLE
from projections.rooms.domain.effects import BookingState
from projections.rooms.domain.enrollments import carry_enrollments
from projections.rooms.domain.instructors import carry_instructors
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.periods import ALWAYS, Period, Times, union
from projections.rooms.domain.requested_dates import merged_spans, span_on_date
from projections.rooms.domain.requirements import DatedSpan, Requirements, display_name
from projections.rooms.domain.series import Series, dated_span_of, pair_meetings
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence, TermCalendar
from projections.rooms.planning.import_ids import derive_next_id
from projections.rooms.planning.matching.meeting_edits import (
    MeetingEdits,
    Meetings,
    booked_meetings,
    is_booked_by_date,
    with_meetings,
)
from projections.rooms.planning.matching.raised_enrollments import ListedEnrollment
from projections.rooms.planning.matching.row_changes import SECTIONS
from projections.rooms.planning.preview_results import PreviewRow, ReplacementStep, RowsByIndex
from projections.rooms.planning.trial.dry_run import NO_CORRECTION, DryRun
from projections.rooms.planning.trial.kept_rooms import is_suitable
from projections.rooms.planning.trial.taken_dates import best_nearly_free_room, is_only_nearly_free, with_planned_room
from projections.rooms.state.term import Term

OTHER_PART_REFUSED: Final = "another part of the same change gets no room"


class ReplacementTrial:
    """Try replacements on a dry run. A failed one is reversed, because a copy of the state would take too long.

    `refusals` has the latest refusal of each row, by index. `handovers` are as in `MovedMeetingMatcher`.
    `released` has the predecessors of the rows that return to their list.
    """

    def __init__(
        self,
        dry_run: DryRun,
        term: str,
        first_day: date | None,
        handovers: Mapping[int, Mapping[Occurrence, int]],
        released: Mapping[int, Sequence[BookingState]],
    ) -> None:
        self._released = released
        self._dry_run = dry_run
        self._term = term
        self._rows: dict[int, PreviewRow] = {}  # those of the current attempt
        self._copied_meetings: dict[tuple[str, tuple[str, ...]], set[DatedSpan]] = {}
        self._last_enrollments: dict[int, int] = {}  # of the rows that are requested with a lower one
        self._first_day = first_day
        self._handed_over = defaultdict[int, set[Occurrence]](set)
        for holders in handovers.values():
            for meeting, index in holders.items():
                self._handed_over[index].add(meeting)
        self.refusals: dict[int, Result] = {}
        self._books_around_dates = False

    def run(
        self, rows: RowsByIndex, *, may_release_first: bool, books_around_dates: bool = False
    ) -> tuple[ReplacementStep | None, RowsByIndex]:
        """Replace the bookings of these rows. Return the step, or None if the bookings stay, and the updated rows.

        Even a failed attempt updates the rows, because it uses up transaction ids.
        """
        self._rows = dict(rows)
        self._copied_meetings = {}
        self._books_around_dates = books_around_dates
        self._last_enrollments = {}
        for index in () if may_release_first else rows:  # no enrollments are copied after a release
            self._request_lowest_enrollment(index)
        step = self._replace_bookings(list(rows), may_release_first)
        if step is None:
            for index, seats in self._last_enrollments.items():
                self._rows[index] = _with_seats(self._rows[index], seats)
        return step, self._rows

    def _request_lowest_enrollment(self, index: int) -> None:
        """Request only the seats that every meeting needs, if a person has raised the enrollment from a later date on.

        The larger meetings get their rooms once the old booking has freed them, and so need no second one.
        """
        row = self._rows[index]
        if row.original is not None or len(row.replaced_allocations) != 1:
            return
        [allocation] = row.replaced_allocations
        old = self._dry_run.booking(allocation.faculty_id, allocation.transaction_id).requirements
        new = row.wish.requirements
        lowest = min((seats for _, seats in _enrollments_to_copy(old, new, self._first_day)), default=new.seats)
        if 0 < lowest < new.seats:
            self._last_enrollments[index] = new.seats
            self._rows[index] = _with_seats(row, lowest)

    def _replace_bookings(self, indexes: Sequence[int], may_release_first: bool) -> ReplacementStep | None:
        dry_run, rows = self._dry_run, self._rows
        replaced = list({allocation: None for index in indexes for allocation in rows[index].replaced_allocations})
        new_indexes = [index for index in indexes if rows[index].original is None]
        if may_release_first:  # the largest part has the fewest rooms to choose from
            new_indexes.sort(key=lambda index: -rows[index].wish.requirements.seats)
        waiting = [index for index in new_indexes if not self._reserve_if_free(index)]
        # Releasing the old bookings can help only the parts that lack nothing but a free room.
        lack_only_rooms = all(self.refusals[index].status == DENIED for index in waiting)
        if waiting and not (may_release_first and lack_only_rooms):
            self._withdraw(new_indexes)
            return None
        attempts = {index: self._denied_attempt(index) for index in waiting}
        if not waiting and not all(self._copy_exceptions(index, indexes) for index in indexes):
            self._withdraw(new_indexes)
            return None
        for allocation in replaced:
            dry_run.release(allocation.transaction_id, allocation.faculty_id)
        if not all(map(self._reserve_if_free, waiting)):
            self._withdraw(new_indexes)
            for allocation in replaced:
                dry_run.reverse_release(allocation.transaction_id, allocation.faculty_id)
            return None
        parts = [attempts.get(index, rows[index]) for index in dict.fromkeys((*new_indexes, *indexes))]
        return ReplacementStep(parts, replaced, [rows[index] for index in waiting])

    def _reserve_if_free(self, index: int) -> bool:
        term = self._dry_run.term(self._term)
        row = self._rows[index] = with_planned_room(self._rows[index], None, term)
        answer = self._dry_run.decide_request(row.wish, None, self._term).answer
        if isinstance(answer, Result) and answer.status != ACCEPTED:
            room = self._nearly_free_room(row, term) if self._books_around_dates and answer.status == DENIED else None
            if room is None:
                self.refusals[index] = answer
                return False
            row = with_planned_room(row, room, term)
        self.refusals.pop(index, None)
        result = self._dry_run.reserve(row.wish, row.planned, self._term, elsewhere=row.elsewhere)
        self._rows[index] = row._replace(result=result)
        return True

    def _nearly_free_room(self, row: PreviewRow, term: Term) -> str | None:
        """Return the row's named room, a room of the bookings that it replaces, or else the best one."""
        request = row.wish
        named_rooms = [request.room] if request.keeps_room else []
        former_rooms = [room for allocation in row.replaced_allocations for room in allocation.rooms]
        for room in (*named_rooms, *former_rooms):
            if is_suitable(room, request, term) and is_only_nearly_free(request, room, term, self._dry_run.since):
                return room
        return best_nearly_free_room(request, term, self._dry_run)

    def _denied_attempt(self, index: int) -> PreviewRow:
        """Return a row's request before the release. It needs its own id, because its denial is final."""
        row = self._rows[index]
        request = row.wish._replace(transaction_id=derive_next_id(f"before {row.wish.transaction_id}"))
        return row._replace(wish=self._dry_run.with_unused_id(request), result=self.refusals[index])

    def _withdraw(self, indexes: Sequence[int]) -> None:
        for index in indexes:
            request = self._rows[index].wish
            if self._dry_run.outcome(request) is not None:
                self._dry_run.release(request.transaction_id, request.faculty_id)
                self._rows[index] = self._rows[index]._replace(wish=self._dry_run.with_unused_id(request))

    def _copy_exceptions(self, index: int, indexes: Sequence[int]) -> bool:
        """Give a row's new booking the exceptions of those that it replaces. Return False if regular meetings fail.

        Any other failed copy loses an edit, which `import_check` reports as a conflict that a person can overrule.
        """
        dry_run, row, corrections = self._dry_run, self._rows[index], []
        keeps_name = not any(change.field == SECTIONS for change in row.changes)
        old_states = [dry_run.booking(each.faculty_id, each.transaction_id) for each in row.replaced_allocations]
        old_states += self._released.get(index, ())
        siblings = [self._rows[other].wish for other in indexes if {*self._rows[other].wish.names} & {*row.wish.names}]
        section_times = union(Times.of(request.requirements.hours) for request in siblings)
        handed_over = {meeting for other in indexes for meeting in self._handed_over[other]}
        for old in old_states:
            shared = union(other.meetings for other in old_states if other is not old)
            new = dry_run.booking(*row.wish.key)
            # Parallel parts of a section cannot both continue one moved meeting.
            copied = self._copied_meetings.setdefault((old.transaction_id, row.wish.names), set())
            proposed = corrections_for_exceptions(
                old, new, self._first_day, section_times, shared, keeps_name=keeps_name, handed_over=handed_over
            )
            for correction in proposed:
                moved = set(correction.amendments[0].dates or ()).intersection(old.requirements.dates)
                if moved & copied:
                    continue
                refusal = dry_run.apply(self._term, correction)
                if refusal is None:
                    corrections.append(correction)
                    copied |= moved
                elif _copies_regular_meeting(correction, old):
                    self.refusals[index] = refusal
                    return False
            # The enrollments follow the meetings, so they are copied once those have their final dates.
            new = dry_run.booking(*row.wish.key)
            seats = self._last_enrollments.get(index, new.requirements.seats)
            enrollments = _correction_for_enrollments(old, new, seats, self._first_day)
            if enrollments is not None and dry_run.apply(self._term, enrollments) is None:
                corrections.append(enrollments)
        self._rows[index] = row._replace(exceptions=tuple(corrections))
        return True


def _copies_regular_meeting(correction: CorrectPlacements, old: BookingState) -> bool:
    """A replacement is requested with a class's latest hours, so meetings at earlier hours are copied one by one."""
    [amendment] = correction.amendments
    return any(meeting not in old.requirements.dates for meeting in amendment.dates or ())


def _with_seats(row: PreviewRow, seats: int) -> PreviewRow:
    return row._replace(wish=row.wish._replace(fit=row.wish.requirements._replace(seats=seats)))


def _enrollments_to_copy(old: Requirements, new: Requirements, first_day: date | None) -> tuple[tuple[str, int], ...]:
    """Return the `earlier_seats` that concern coming dates, unless the list states a new enrollment."""
    if not old.earlier_seats or old.seats != new.seats:
        return ()
    old_origin = Origin.from_stored(old.origin)
    new_origin = Origin.from_stored(new.origin)
    if old_origin and new_origin and old_origin.seats != new_origin.seats == new.seats:
        return ()
    return tuple((end, seats) for end, seats in old.earlier_seats if end > str(first_day or ""))


def _correction_for_enrollments(
    old: BookingState, new: BookingState, seats: int, first_day: date | None
) -> CorrectPlacements | None:
    """Return the correction that copies the enrollments of some coming dates. `seats` is that of the last meetings."""
    enrollments = _enrollments_to_copy(old.requirements, new.requirements._replace(seats=seats), first_day)
    if not enrollments or new.calendar is None:
        return None
    carried = carry_enrollments(old.requirements._replace(earlier_seats=enrollments), new.requirements, new.calendar)
    if carried == new.requirements:  # an interrupted import has copied them
        return None
    return exact_correction(Amendment(new.faculty_id, new.transaction_id), new.requirements, carried)


def correction_for_listed_enrollment(
    booking: BookingState, enrollment: ListedEnrollment, first_day: date | None
) -> CorrectPlacements:
    """Return the correction that gives the list's number to the origin, and to the meetings that are not above it."""
    origin = Origin.from_stored(booking.requirements.origin)
    assert origin is not None
    requirements = booking.requirements
    merged = enrollment.apply_to(requirements, first_day)
    merged = merged._replace(origin=origin._replace(seats=enrollment.listed).to_stored())
    return exact_correction(Amendment(booking.faculty_id, booking.transaction_id), requirements, merged)


def corrections_for_exceptions(
    old: BookingState,
    new: BookingState,
    first_day: date | None,
    section_times: Times,
    shared: Times,
    *,
    keeps_name: bool,
    handed_over: Collection[Occurrence] = (),
) -> Iterator[CorrectPlacements]:
    """Yield corrections for the name, the cancellations and each move, which may find no room.

    `section_times` are the weekly hours of all new bookings of the section. `shared` are the meetings that `new` takes
    over from other bookings, which stay as they are. `handed_over` are moved meetings that other rows book.
    """
    amendment = Amendment(new.faculty_id, new.transaction_id)
    name = display_name(old.program, old.requirements)
    if keeps_name and old.requirements.name and name != display_name(new.program, new.requirements):
        yield NO_CORRECTION._replace(amendments=(amendment._replace(name=name),))
    calendar = new.calendar
    if calendar is None or not (old.requirements.hours and new.requirements.hours):
        return
    booked = Series.of(new.requirements, calendar)
    other_parts = section_times - Times.of(new.requirements.hours)
    since = str(first_day or "")
    actual = frozenset(meeting for meeting in booked.meetings if str(meeting.day) >= since)
    edited = _edited_meetings(old.requirements, new.requirements, other_parts, calendar, since)
    wanted = {meeting for meeting in edited if str(meeting.day) >= since} - (set(handed_over) - actual)
    originals = {meeting: edited[meeting] for meeting in sorted(wanted - actual)}
    cancelled = sorted(actual - wanted - set(originals.values()))
    cancelled = [meeting for meeting in cancelled if not _is_during(meeting, shared, calendar)]
    if originals and cancelled == booked.meetings:
        # The new booking has hours that begin only after its end. It cannot lose every meeting before it gets others.
        unpaired = [meeting for meeting, original in originals.items() if original is None]
        originals |= pair_meetings(unpaired, cancelled)
        cancelled = [meeting for meeting in cancelled if meeting not in originals.values()]
    # Only an exact correction can cancel every meeting.
    if cancelled and cancelled == booked.meetings and not originals:
        empty = apply_amendment_or_cancel(new.requirements, amendment._replace(cancels=True), WHOLE, calendar)
        yield exact_correction(amendment, new.requirements, empty)
    elif cancelled:
        yield NO_CORRECTION._replace(
            amendments=(amendment._replace(cancels=True),), at=_meeting_periods(cancelled, calendar)
        )
    for meeting, original in originals.items():
        if shared and (original is None or _is_during(original, shared, calendar)):
            continue
        replaced = original if original is not None and original in actual - wanted else meeting
        move = amendment._replace(dates=(dated_span_of(meeting),))
        yield NO_CORRECTION._replace(amendments=(move,), at=_meeting_periods([replaced], calendar))


def exact_correction(amendment: Amendment, old: Requirements, new: Requirements) -> CorrectPlacements:
    """Return the correction that stores `new` in the booking that an empty amendment names."""
    values = {name: value for name, value in new._asdict().items() if value != getattr(old, name)}
    return NO_CORRECTION._replace(amendments=(amendment._replace(**values),), exact=True)


def with_edited_meetings(
    new: Requirements, old_states: Sequence[BookingState], calendar: TermCalendar | None, first_day: date | None
) -> Requirements:
    """Return a request that lists its dates, with the cancellations and moves of its predecessors, if they had any.

    A denied request cannot be corrected, so this is the only form in which a later booking of it gets those edits.
    """
    if calendar is None:
        return new
    since = str(first_day or "")
    listed = booked_meetings(new.times, calendar, since)
    meetings = set(listed)
    for old in old_states:
        others = union(other.meetings for other in old_states if other is not old)
        edited = _edited_meetings(old.requirements, new, others - old.meetings, calendar, since)
        meetings -= {meeting for meeting in listed.difference(edited) if not _is_during(meeting, others, calendar)}
        meetings |= {meeting for meeting in edited.keys() - listed if str(meeting.day) >= since}
    if meetings and meetings != listed:
        with suppress(InvalidDates):  # there are too many
            return carry_instructors(new, with_meetings(new, frozenset(meetings), calendar), calendar)
    return new


def _edited_meetings(
    old: Requirements, new: Requirements, other_parts: Times, calendar: TermCalendar, since: str
) -> dict[Occurrence, Occurrence | None]:
    booked = Series.of(new, calendar)
    if booked.pattern and not is_booked_by_date(old):
        return _edited_series(old, new, other_parts, calendar)
    coming = frozenset(meeting for meeting in booked.meetings if str(meeting.day) >= since)
    return _edited_dates(old, coming, other_parts, calendar, since)


def _edited_series(
    old: Requirements, new: Requirements, other_parts: Times, calendar: TermCalendar
) -> dict[Occurrence, Occurrence | None]:
    """Return the meetings of `new` with the exceptions of `old`, each with its original time if it was moved."""
    series = Series.of(old, calendar)
    if other_parts and series.exceptions:
        # An exception would otherwise follow its meeting into every part of a divided class.
        own = {key: value for key, value in series.exceptions.items() if not _is_during(key, other_parts, calendar)}
        series = replace(series, exceptions=own)
    days = Series.of(new, calendar).days
    if new.hours != old.hours:  # the new weekday may be outside the old range
        series = replace(series, days=series.days | days).with_hours(new.hours, ALWAYS)
    series = series.without_days(series.days - days).with_days_added(days)
    originals = series.moved_meetings
    return {meeting: originals.get(meeting) for meeting in series.meetings}


def _edited_dates(
    old: Requirements, listed: Meetings, other_parts: Times, calendar: TermCalendar, since: str
) -> dict[Occurrence, Occurrence | None]:
    """Like `_edited_series`, if either booking lists its dates."""
    origin = Origin.from_stored(old.origin)
    edits = MeetingEdits.between(origin.times, old, calendar, since) if origin else None
    if origin is None or edits is None or edits.are_new_times(origin.times, old, listed):
        return dict.fromkeys(listed)
    foreign = {meeting for meeting in edits.imported - listed if _is_during(meeting, other_parts, calendar)}
    foreign |= {meeting for meeting, original in edits.originals.items() if original in foreign}
    edits = replace(edits, imported=edits.imported - foreign, booked=edits.booked - foreign)
    successors = edits.successors(listed)
    originals = {meeting: successors.get(original) for meeting, original in edits.originals.items()}
    return {meeting: originals.get(meeting) for meeting in edits.merge(listed)}


def _is_during(meeting: Occurrence, times: Times, calendar: TermCalendar) -> bool:
    return Times.of_spans([span_on_date(*meeting, calendar)]).overlaps(times)


def _meeting_periods(meetings: Iterable[Occurrence], calendar: TermCalendar) -> tuple[Period, ...]:
    return Times.of_spans(merged_spans(span_on_date(*meeting, calendar) for meeting in meetings)).periods()
