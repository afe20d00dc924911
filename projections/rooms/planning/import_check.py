"""Check that an import's dry run loses no meeting and no edit by hand.

The check compares a section's coming meetings before and after the dry run. It finds bookings by name and by
`Origin.replaces`, and shares no code with `matching`, whose mistakes it must catch. An edit is the difference between a
booking and its origin.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import date
from enum import StrEnum
from functools import cached_property, lru_cache
from itertools import chain
from typing import NamedTuple, TypeAlias

from projections.rooms.decisions.blocking_requests import suitable_rooms
from projections.rooms.decisions.scratch_occupancy import FreeRooms
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import Hours, week_mask
from projections.rooms.domain.origin import Origin, stated_times
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requested_dates import merged_spans, resolve_dates, span_on_date
from projections.rooms.domain.requirements import Requirements, section_name, shown_program
from projections.rooms.domain.series import Series, dated_span_of
from projections.rooms.domain.term_calendar import InvalidDates, Occurrence, TermCalendar
from projections.rooms.domain.transaction_ids import request_id_of
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.term_bookings import ImportHistory, Outcomes, TermBooking, term_bookings
from projections.rooms.state.outcomes import DENIED, TransactionOutcome
from projections.rooms.state.term import Term, TransactionKey
from projections.rooms.state.write_model import WriteModel

SectionKey: TypeAlias = tuple[int, str]
"""A faculty id and a name."""

_RequestKey: TypeAlias = tuple[int, str]
_Meetings: TypeAlias = frozenset[Occurrence]


class CheckRule(StrEnum):
    """What an import must not do to a section that it lists."""

    LOST_MEETING = "lost_meeting"
    """Drop a meeting that was booked and is still listed."""
    INVENTED_MEETING = "invented_meeting"
    """Add a meeting that was neither booked nor listed."""
    CANCELLATION = "cancellation"
    """Book a cancelled meeting again, even at new hours on its day."""
    EDITED_TIME = "edited_time"
    """Drop a time that was set by hand, unless the list drops its week or puts a new meeting over it."""
    EDITED_ENROLLMENT = "edited_enrollment"
    """Change a meeting's enrollment that was set by hand."""
    EDITED_ROOM = "edited_room"
    """Take a meeting out of a room that was chosen by hand, and is still free and suitable."""


class Violation(NamedTuple):
    """A meeting for which an import would break a rule. `is_waived_by_replace` means that `--replace` allows that."""

    rule: CheckRule
    section: str
    meeting: Occurrence
    is_waived_by_replace: bool = False


class CheckedRow(NamedTuple):
    """A row as it is listed, with its sections.

    `changed_keys` are the bookings that it is to change or replace. It is None if the row sends nothing. `replaces`
    means that a person has let the list win the row's conflict, which waives the same rules as `--replace`.
    """

    request: ImportedRequest
    sections: Sequence[SectionKey]
    changed_keys: Collection[_RequestKey] | None
    replaces: bool = False


class StoppedSection(NamedTuple):
    """A section's first violation, and the bookings that it keeps."""

    violation: Violation
    bookings: Sequence[TermBooking]


class ImportCheck:
    """Create it before the dry run changes `state`, and call `find_violations` afterwards.

    `missing` are the bookings that the import releases because their rows have left the list.
    """

    def __init__(
        self,
        state: WriteModel,
        term: Term,
        outcomes: Outcomes,
        options: ImportOptions,
        history: ImportHistory,
        rows: Sequence[CheckedRow],
        missing: Collection[TermBooking],
    ) -> None:
        self._state = state
        self._term = term
        self._options = options
        self._history = history
        self._rows = rows
        self._missing_keys = {booking.request.key for booking in missing}
        self._indexes = _changed_sections(rows, missing, options.overruled)
        self._before = self._read_earlier_bookings(outcomes) if self._indexes else {}
        self._free_before = FreeRooms(term) if self._before and history.moved else None

    @property
    def is_needed(self) -> bool:
        """Whether the import changes a section that already has a booking."""
        return bool(self._before)

    def find_violations(self, sent_keys: Sequence[_RequestKey]) -> dict[SectionKey, StoppedSection]:
        """Return the sections that the dry run has harmed. `sent_keys` has the request that serves each row."""
        keys = {booking.key for bookings in self._before.values() for booking in bookings}
        keys.update(sent_keys[index] for section in self._before for index in self._indexes[section])
        history = ImportHistory(renamed_rooms=self._history.renamed_rooms)
        current = {booking.key: booking for booking in self._read(self._find_outcomes(keys), history)}
        free_after = self._free_before and FreeRooms(self._term)
        stopped = {}
        for section, before in self._before.items():
            indexes = self._indexes[section]
            row_keys = [sent_keys[index] for index in indexes]
            after = []
            for key in dict.fromkeys((*row_keys, *(booking.key for booking in before))):
                booking = current.get(key)
                # A denied row is reported, and waits under Today, so its meetings are not lost silently.
                if booking and (booking.stored.is_active or (booking.is_denied and key in row_keys)):
                    after.append(booking)
            is_waived = any(self._rows[index].replaces for index in indexes)
            check = _SectionCheck(
                name=section[1],
                rows=[self._rows[index].request for index in indexes],
                before=[booking for booking in before if not booking.is_denied],
                denials=[booking for booking in before if booking.is_denied],
                after=[booking for booking in after if section[1] in booking.stored.names],
                missing_keys=self._missing_keys,
                options=self._options._replace(replaces=True) if is_waived else self._options,
                term=self._term,
                free_rooms=list(filter(None, (self._free_before, free_after))),
            )
            if violation := check.first_violation():
                stopped[section] = StoppedSection(violation, [each.stored for each in before if each.stored.is_active])
        return stopped

    def _read_earlier_bookings(self, outcomes: Outcomes) -> dict[SectionKey, list[_BookedMeetings]]:
        """Return the bookings of each changed section that has any, with its denials and releases by hand."""
        names = {name for _, name in self._indexes}
        changed_keys = {key for row in self._rows for key in row.changed_keys or ()}
        selected = dict(self._find_outcomes(changed_keys))
        for key, outcome in outcomes:  # reading every booking of a large term would be slow
            if not names.isdisjoint(self._possible_names(key, outcome)):
                selected[key] = outcome
        bookings = self._read(list(selected.items()), self._history)
        by_key = {booking.key: booking for booking in bookings}
        by_name = defaultdict[str, list[_BookedMeetings]](list)
        for booking in bookings:
            for name in booking.stored.names:
                by_name[name].append(booking)
        before = {}
        for (faculty_id, name), indexes in self._indexes.items():
            own = [booking for booking in by_name[name] if booking.belongs_to(name, faculty_id)]
            for row in (self._rows[index] for index in indexes):
                changed = [by_key[key] for key in row.changed_keys or () if key in by_key]
                own += [booking for booking in changed if _is_same_section(name, row, booking.stored)]
                # A section that passes to another faculty keeps its id, even if its booking is taken for missing.
                missing = [booking for booking in by_name[name] if booking.key in self._missing_keys]
                row_ids = {row.request.stored_row_id, *row.request.member_ids} - {""}
                own += [booking for booking in missing if booking.origin.row_id in row_ids]
            if not all(booking.is_denied for booking in own):
                before[faculty_id, name] = list(dict.fromkeys(own))
        return before

    def _possible_names(self, key: TransactionKey, outcome: TransactionOutcome) -> tuple[str, ...]:
        first = self._state.original_requirements(key, outcome)
        program = shown_program(self._state.programs[key[0], outcome.program_id], first)
        return section_name(program, first.group), dict(outcome.fit.origin).get("name", ""), *first.also

    def _find_outcomes(self, keys: Iterable[_RequestKey]) -> Outcomes:
        outcomes = []
        for faculty_id, transaction_id in keys:
            key = faculty_id, request_id_of(transaction_id)
            if outcome := self._state.find_outcome(*key):
                outcomes.append((key, outcome))
        return outcomes

    def _read(self, outcomes: Outcomes, history: ImportHistory) -> list[_BookedMeetings]:
        term, since = self._term, self._options.since
        assert term.calendar is not None
        first_day = date_scope(term.calendar, since).first or date.min
        requests = [row.request for row in self._rows]
        bookings = []
        for stored in term_bookings(self._state, term, outcomes, requests, history, since):
            cancelled = history.cancelled_dates.get(stored.outcome.seq, ())
            booking = _BookedMeetings(stored, term.calendar, first_day, cancelled, chosen_rooms={})
            # Until a replacement has got its predecessors' rooms, it may be in a chosen one by chance.
            has_chosen_rooms = stored.is_moved_by_hand and not stored.origin.awaits_rooms
            if has_chosen_rooms and (sources := history.room_sources.get(stored.outcome.seq)):
                booking.record_chosen_rooms(term, sources.by_hand)
            bookings.append(booking)
        return bookings


def _changed_sections(
    rows: Sequence[CheckedRow], missing: Collection[TermBooking], overruled: frozenset[int]
) -> dict[SectionKey, list[int]]:
    """Return the indexes of all rows of each section that may change, unless a person has overruled one of them."""
    changed_names = {name for booking in missing for name in booking.names}
    changed_names.update(name for row in rows if row.changed_keys is not None for _, name in row.sections)
    indexes = defaultdict[SectionKey, list[int]](list)
    for index, row in enumerate(rows):
        for section in row.sections:
            if section[1] in changed_names:
                indexes[section].append(index)
    return {section: own for section, own in indexes.items() if overruled.isdisjoint(own)}


def _is_same_section(name: str, row: CheckedRow, booking: TermBooking) -> bool:
    """Return whether a booking that a row changes has this section of the row, in any faculty or under an old name."""
    names = [each for _, each in row.sections]
    is_renamed = name == names[0] and names[1:] == list(booking.names[1:])
    row_ids = dict(zip(names, row.request.member_ids or (row.request.stored_row_id,), strict=False))
    old_ids = {booking.origin.row_id, *booking.origin.further_ids} - {""}
    has_same_crn = row.request.has_crn and row_ids.get(name) in old_ids
    return name in booking.names or is_renamed or has_same_crn


@dataclass(eq=False)
class _BookedMeetings:
    """A booking's meetings from `first_day` on. `chosen_rooms` has the rooms that they were given by hand."""

    stored: TermBooking
    calendar: TermCalendar
    first_day: date
    dates_cancelled_by_hand: Collection[Occurrence]
    chosen_rooms: dict[Occurrence, set[str]]

    @property
    def key(self) -> _RequestKey:
        return self.stored.request.key

    @property
    def origin(self) -> Origin:
        return self.stored.origin

    @property
    def requirements(self) -> Requirements:
        return self.stored.outcome.fit

    @property
    def is_denied(self) -> bool:
        return self.stored.outcome.ending == DENIED

    @property
    def is_exam(self) -> bool:
        return self.stored.is_exam

    @property
    def is_lab(self) -> bool:
        return self.stored.request.labs > 0

    @cached_property
    def meetings(self) -> _Meetings:
        if self.stored.is_released:
            return frozenset()
        return _meetings_at(self.requirements.times, self.calendar, self.first_day)

    @cached_property
    def imported_meetings(self) -> _Meetings:
        return _listed_meetings(self.origin.times, self.calendar, self.first_day)

    @cached_property
    def cancelled_meetings(self) -> list[Occurrence]:
        outcome = self.stored.outcome
        if outcome.released_seq:
            # Cancelling a booking's only meeting releases it. Releasing several at once cancels the class itself.
            dates = _meetings_at(outcome.hours, self.calendar, date.min)
            cancelled = list(dates) if len(dates) == 1 else []
        elif outcome.now is not None and outcome.fit.hours:
            series = Series.of(outcome.fit, self.calendar)
            # In a running term, a date that a list has dropped is stored like one that was cancelled by hand.
            dropped = series.cancelled_dates.difference(self.imported_meetings, self.dates_cancelled_by_hand)
            cancelled = [meeting for meeting in series.cancelled_meetings if meeting not in dropped]
        else:
            cancelled = []
        weeks = _weeks_of(self.imported_meetings, self.calendar)
        return [each for each in cancelled if each.day >= self.first_day and self.calendar.week_of(each.day) in weeks]

    def belongs_to(self, name: str, faculty_id: int) -> bool:
        # A cross-listed class may still record a member's former faculty.
        return self.stored.belongs_to(name, faculty_id) or self.key[0] == faculty_id

    def succeeds(self, old: _BookedMeetings) -> bool:
        return self.key == old.key or old.stored.outcome.seq in self.origin.replaces

    def has_edited_enrollment(self, day: date) -> bool:
        # Imports and their undos leave other enrollments on the days until today.
        return day > self.first_day and self.requirements.seats_on(day) != self.origin.seats

    def rooms_at(self, meeting: Occurrence, term: Term) -> set[str]:
        return set(self.stored.rooms_during(term, _times_of([meeting], self.calendar)))

    def record_chosen_rooms(self, term: Term, positions: Collection[int]) -> None:
        chosen = {term.catalog.ids[position] for position in positions} - {self.origin.room}
        # Nobody chose a room that follows from a new time or enrollment.
        for meeting in self.meetings & self.imported_meetings:
            if not self.has_edited_enrollment(meeting.day):
                self.chosen_rooms[meeting] = chosen & self.rooms_at(meeting, term)


@dataclass
class _SectionCheck:
    """One section's rows, and its bookings before and after the dry run. Each rule yields its violations."""

    name: str
    rows: Sequence[ImportedRequest]
    before: Sequence[_BookedMeetings]
    denials: Sequence[_BookedMeetings]
    after: Sequence[_BookedMeetings]
    missing_keys: Collection[_RequestKey]
    options: ImportOptions
    term: Term
    free_rooms: Sequence[FreeRooms]

    def __post_init__(self) -> None:
        self._calendar = self.before[0].calendar
        first_day = self.before[0].first_day
        self._listed = Counter[Occurrence]()
        for row in self.rows:
            self._listed.update(_listed_meetings(_times_of_row(row), self._calendar, first_day))
        self._booked_before = _meetings_of(self.before)
        self._booked_after = _meetings_of(self.after)

    def first_violation(self) -> Violation | None:
        # Edits come first, because they explain more than the meetings that are lost with them.
        list_name = self.options.list_name
        own = [each for each in self.before if each.stored.is_imported and each.origin.list_name == list_name]
        violations = list(self._revived_meetings(own))
        for old in own:
            if old.key not in self.missing_keys:
                violations += chain(self._lost_times(old), self._lost_enrollments(old), self._lost_rooms(old))
        violations += chain(self._lost_meetings(), self._invented_meetings())
        binding = [each for each in violations if not each.is_waived_by_replace]
        if binding or self.options.replaces:
            return next(iter(binding), None)
        return next(iter(violations), None)

    def _lost_meetings(self) -> Iterator[Violation]:
        # If a parallel group leaves, the row may be that of another group, which does not meet then.
        removed = {meeting for old in self.before for meeting in old.imported_meetings - old.meetings}
        states_kind = any(row.has_stated_field("rooms") for row in self.rows)
        for old in self.before:
            keepers = self.after
            if not states_kind and old.key not in self.missing_keys and any(new.key == old.key for new in self.after):
                # The list cannot have asked for a lab's meeting to be left to a classroom, or the reverse.
                keepers = [new for new in self.after if new.is_lab == old.is_lab]
            for meeting in sorted(old.meetings - removed - _meetings_of(keepers)):
                if meeting in self._listed:
                    yield Violation(CheckRule.LOST_MEETING, self.name, meeting)

    def _invented_meetings(self) -> Iterator[Violation]:
        for new in self.after:
            predecessors = [old for old in self.before if new.succeeds(old)]
            booked = _meetings_of(predecessors)
            if not booked:
                continue
            first = min(booked).day
            last = max(booked).day
            booked_weeks = _weeks_of(booked, self._calendar)
            for meeting in sorted(new.meetings - self._booked_before):
                week = self._calendar.week_of(meeting.day)
                if meeting in self._listed:
                    is_invented = week not in booked_weeks and self._is_outside_kept_weeks(week, predecessors)
                else:
                    # Hours that were set by hand extend into new weeks, and a few weeks can include a break.
                    is_within_class = week in booked_weeks and first <= meeting.day <= last
                    is_invented = is_within_class and not self._calendar.break_on(meeting.day)
                if is_invented:
                    yield Violation(CheckRule.INVENTED_MEETING, self.name, meeting)

    def _is_outside_kept_weeks(self, week: int, predecessors: Sequence[_BookedMeetings]) -> bool:
        """Return whether a week only seems to be listed, because the list omits its column of weeks."""
        if any(row.has_stated_field("dates") or row.requirements.weeks for row in self.rows):
            return False
        for old in predecessors:
            times = old.origin.times
            if times.dates or old.origin.meanings or old.is_exam:  # these do not outlast their column
                return False
            if any(not weeks or weeks & week_mask([week]) for weeks in (times.weeks, old.requirements.weeks)):
                return False
        return True

    def _revived_meetings(self, own: Sequence[_BookedMeetings]) -> Iterator[Violation]:
        """Count the meetings of each day, because a parallel group or a further row may meet beside a cancelled one."""
        requested_before = self._booked_before | _meetings_of(self.denials)
        for old in filter(self._is_addressed, own):
            for cancelled in old.cancelled_meetings:
                peers = [each for each in own if _is_same_activity(each, old)]
                if old.stored.outcome.released_seq and not _meetings_of(peers):
                    continue
                # A class keeps hours that were set by hand, so a row on that day is a further meeting.
                kept = [new.cancelled_meetings for new in self.after if new.succeeds(old)]
                if cancelled not in old.imported_meetings and cancelled in chain(*kept):
                    continue
                holders = [new for new in self.after if new.succeeds(old) or _is_same_activity(new, old)]
                held = [each for new in holders for each in new.meetings if each.day == cancelled.day]
                held = [meeting for meeting in held if meeting in self._listed]
                listed_count = sum(count for meeting, count in self._listed.items() if meeting.day == cancelled.day)
                if len(held) >= listed_count and not requested_before.issuperset(held):
                    yield Violation(CheckRule.CANCELLATION, self.name, cancelled, is_waived_by_replace=not old.meetings)

    def _is_addressed(self, old: _BookedMeetings) -> bool:
        """Return False for a booking that the list neither changes nor repeats, as for a class and its exams' list."""
        is_untouched = any(new.stored.outcome == old.stored.outcome for new in self.after)
        return not is_untouched or all(meeting in self._listed for meeting in old.meetings)

    def _lost_times(self, old: _BookedMeetings) -> Iterator[Violation]:
        successors = [new for new in self.after if new.succeeds(old)]
        for meeting in sorted(old.meetings - old.imported_meetings - self._booked_after):
            is_overlapped = any(_overlap(meeting, other) for other in self._booked_after)
            if not is_overlapped and any(self._lists_week_of(meeting, new) for new in successors):
                is_rescheduled = dated_span_of(meeting) in old.requirements.dates and not old.is_exam
                yield Violation(CheckRule.EDITED_TIME, self.name, meeting, is_waived_by_replace=not is_rescheduled)

    def _lists_week_of(self, meeting: Occurrence, new: _BookedMeetings) -> bool:
        times = new.origin.times
        day = str(meeting.day)
        is_in_range = times.first <= day <= (times.last or day)
        return is_in_range and self._calendar.week_of(meeting.day) in _weeks_of(new.imported_meetings, self._calendar)

    def _lost_enrollments(self, old: _BookedMeetings) -> Iterator[Violation]:
        for meeting in sorted(each for each in old.meetings if old.has_edited_enrollment(each.day)):
            enrollments = {new.requirements.seats_on(meeting.day) for new, _ in self._find_successors(old, meeting)}
            if enrollments and old.requirements.seats_on(meeting.day) not in enrollments:
                yield Violation(CheckRule.EDITED_ENROLLMENT, self.name, meeting, is_waived_by_replace=True)

    def _lost_rooms(self, old: _BookedMeetings) -> Iterator[Violation]:
        for meeting, rooms in sorted(old.chosen_rooms.items()):
            successors = self._find_successors(old, meeting)
            if not successors or any(rooms <= new.rooms_at(other, self.term) for new, other in successors):
                continue
            if all(self._could_have_rooms(new, other, old, rooms) for new, other in successors):
                yield Violation(CheckRule.EDITED_ROOM, self.name, meeting, is_waived_by_replace=True)

    def _could_have_rooms(
        self, new: _BookedMeetings, meeting: Occurrence, old: _BookedMeetings, rooms: Collection[str]
    ) -> bool:
        if new.origin.room not in ("", old.origin.room) or new.is_lab != old.is_lab:
            return False
        catalog = self.term.catalog
        hours = new.requirements.times
        free_before, free_after = self.free_rooms
        # A class gets one room for all its new times. Rows are applied in turn, so that room may be vacated too late.
        new_times = _times_of(new.meetings - old.meetings, self._calendar)
        available = suitable_rooms(catalog, new.key[0], new.requirements, is_lab=new.is_lab)
        available &= free_after.free_during(new_times | _times_of([meeting], self._calendar), hours)
        available &= free_before.free_during(new_times - _times_of(old.meetings, self._calendar), hours)
        return all(available >> catalog.ids.index(room) & 1 for room in rooms)

    def _find_successors(self, old: _BookedMeetings, meeting: Occurrence) -> list[tuple[_BookedMeetings, Occurrence]]:
        """Return the meetings that continue one, with their bookings. New hours on the same day continue it too."""
        earlier_keys = {each.key for each in self.before}
        same_time, same_day = [], []
        for new in self.after:
            is_new_part = new.key not in earlier_keys and _is_same_activity(new, old)
            if meeting in new.meetings and (new.succeeds(old) or is_new_part):
                same_time.append((new, meeting))
            elif new.succeeds(old) and len(new.stored.names) >= len(old.stored.names):  # unless it left its class
                same_day += [(new, other) for other in new.meetings - old.meetings if other.day == meeting.day]
        return same_time or same_day


def _is_same_activity(one: _BookedMeetings, other: _BookedMeetings) -> bool:
    """A section's lectures, labs and exams are separate, and so are the bookings of different lists."""
    return (one.is_exam, one.is_lab, one.origin.list_name) == (other.is_exam, other.is_lab, other.origin.list_name)


def _times_of_row(row: ImportedRequest) -> Requirements:
    # The requests of an earlier preview have their rows' values in their origin.
    origin = Origin.from_stored(row.requirements.origin)
    return origin.times if origin else stated_times(row.requirements)


def _listed_meetings(times: Requirements, calendar: TermCalendar, first_day: date) -> _Meetings:
    try:
        return _meetings_at(resolve_dates(times, calendar).times, calendar, first_day)
    except InvalidDates:
        return frozenset()


@lru_cache(maxsize=4_096)  # the sections of a term have few distinct times
def _meetings_at(hours: Hours, calendar: TermCalendar, first_day: date) -> _Meetings:
    meetings = DatedTimes(Times.of(hours), hours, calendar).occurrences() if hours else ()
    return frozenset(meeting for meeting in meetings if meeting.day >= first_day)


def _meetings_of(bookings: Iterable[_BookedMeetings]) -> _Meetings:
    return frozenset(chain.from_iterable(booking.meetings for booking in bookings))


def _weeks_of(meetings: Iterable[Occurrence], calendar: TermCalendar) -> set[int]:
    return {calendar.week_of(meeting.day) for meeting in meetings}


def _times_of(meetings: Iterable[Occurrence], calendar: TermCalendar) -> Times:
    return Times.of_spans(merged_spans(span_on_date(*meeting, calendar) for meeting in meetings))


def _overlap(one: Occurrence, other: Occurrence) -> bool:
    return one.day == other.day and one.start < other.end and other.start < one.end
