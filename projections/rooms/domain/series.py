"""A booking's meetings as the user described them: weekly hours, a range of days, and exceptions.

As in iCalendar (RFC 5545, RECURRENCE-ID), an exception names a regular meeting by its original date and time. The
stored schedule stays authoritative, so replay does not depend on this module.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from functools import lru_cache
from itertools import chain, product

from projections.rooms.domain.limits import SCHEDULE_MAX, WEEKS_MAX
from projections.rooms.domain.meeting_times import (
    ALL_WEEKS,
    SLOTS_A_DAY,
    Hours,
    Span,
    each_week,
    is_weekly,
    sorted_hours,
    spans_of,
    week_mask,
)
from projections.rooms.domain.periods import ALWAYS, NEVER, WHOLE_DAYS, Times, union
from projections.rooms.domain.requested_dates import (
    all_day_times,
    merged_spans,
    series_days,
    span_on_date,
    spans_outside,
    spans_overlapping,
    weekly_spans,
)
from projections.rooms.domain.requirements import (
    DatedSpan,
    NamedTexts,
    Requirements,
    dated_span_text,
    parse_dated_span,
    parse_span,
    span_text,
)
from projections.rooms.domain.term_calendar import (
    InvalidDates,
    MeetingsOverlap,
    Occurrence,
    TermCalendar,
    occurrences_of,
    parse_date,
)


@dataclass(slots=True, frozen=True)
class Series:
    """The parts from which a booking's schedule is expanded. Each edit returns a new series.

    - `pattern`: the weekly hours in force in each week, also outside the range
    - `days`: the range, as whole days. `Requirements` has the first day, last day and weeks that were stated last
    - `paused`: the days that were cancelled as a range, whatever the pattern becomes
    - `exceptions`: for a regular meeting, the date and time that it was moved to, or None if it was cancelled.
      A cancellation is *dormant* while the pattern lacks its meeting, and applies again if that meeting returns
    - `added`, `cancelled_dates`: the meetings that replace none, and those of them that were cancelled
    - `restored`: the days that were taken out of `paused` for a restored meeting
    """

    calendar: TermCalendar
    skips_breaks: bool
    pattern: tuple[Span, ...] = ()
    days: Times = NEVER
    paused: Times = NEVER
    exceptions: Mapping[Occurrence, Occurrence | None] = field(default_factory=dict)
    added: frozenset[Occurrence] = frozenset()
    cancelled_dates: frozenset[Occurrence] = frozenset()
    restored: Times = NEVER

    # -- Conversion

    @staticmethod
    def of(requirements: Requirements, calendar: TermCalendar) -> Series:
        """Return the stored series of a booking with meeting times, unless it has none that matches its schedule."""
        if requirements.series:
            with suppress(ValueError):  # an exact amendment may have stored any text
                series = _parse_series(dict(requirements.series), calendar)
                if series.to_schedule() == spans_of(requirements.times):
                    return series
                if requirements.is_cancelled and not series.meetings:
                    return series
        return Series.from_schedule(requirements, calendar)

    @staticmethod
    def from_schedule(requirements: Requirements, calendar: TermCalendar) -> Series:
        """Return a series with the same meetings. Cancelled days become pauses, and moved meetings added dates."""
        series = Series(calendar, is_weekly(requirements.times))
        spans = () if requirements.is_cancelled else spans_of(requirements.times)
        listed = set(map(occurrence_of, requirements.dates))
        if listed:
            series = replace(series, added=frozenset(listed.intersection(series.occurrences(spans))))
            spans = spans_outside(spans, series._times_of(sorted(series.added)))
            if not spans and not series.skips_breaks:
                return series
        regular_days = whole_days_overlapping(Times.of_spans(spans))
        days = series_days(requirements._replace(cancelled=()), calendar) | regular_days
        paused = all_day_times(map(parse_date, requirements.cancelled), calendar) - regular_days
        pattern = merged_spans((*spans, *spans_outside(spans_of(requirements.hours), days - paused)))
        return replace(series, pattern=pattern, days=days, paused=paused)

    def to_stored(self) -> NamedTexts:
        moves = sorted((original, actual) for actual, original in self.moved_meetings.items())
        parts = {
            "added": map(_meeting_text, sorted(self.added)),
            "cancelled": [_meeting_text(key) for key in sorted(self.exceptions) if self.exceptions[key] is None],
            "cancelled_dates": map(_meeting_text, sorted(self.cancelled_dates)),
            "moved": [f"{_meeting_text(original)}>{_meeting_text(actual)}" for original, actual in moves],
            "patterns": map(span_text, self.pattern),
            "pauses": _format_day_ranges(self.calendar, self.paused),
            "range": _format_day_ranges(self.calendar, self.days),
            "restored": _format_day_ranges(self.calendar, self.restored),
            "skips_breaks": ["yes"] if self.skips_breaks else [],
        }
        texts = ((name, ";".join(items)) for name, items in parts.items())
        return tuple((name, text) for name, text in texts if text)

    # -- Meetings

    def to_schedule(self) -> tuple[Span, ...]:
        """Return the schedule. It includes the meetings in breaks, because the breaks may change."""
        return merged_spans((*self.regular_spans, *map(self._span_of, self.irregular_meetings)))

    @property
    def regular_spans(self) -> tuple[Span, ...]:
        return spans_outside(spans_overlapping(self.pattern, self.days - self.paused), self._times_of(self.exceptions))

    @property
    def irregular_meetings(self) -> list[Occurrence]:
        return sorted((*self.added, *filter(None, self.exceptions.values())))

    @property
    def meetings(self) -> list[Occurrence]:
        """The meetings that take place."""
        days = self.calendar.class_days if self.skips_breaks else self.calendar.term_days
        return self.occurrences(
            (start, end, weeks & days[start // SLOTS_A_DAY]) for start, end, weeks in self.to_schedule()
        )

    @property
    def moved_meetings(self) -> dict[Occurrence, Occurrence]:
        """The original date and time of each moved meeting."""
        return {actual: original for original, actual in self.exceptions.items() if actual is not None}

    @property
    def cancelled_meetings(self) -> list[Occurrence]:
        """The cancelled meetings within the range that would take place."""
        paused = (
            set(self.occurrences(spans_overlapping(self.pattern, self.days & self.paused))) - self.exceptions.keys()
        )
        cancelled = {
            key for key, actual in self.exceptions.items() if actual is None and self._overlaps_times(self.days, key)
        }
        cancelled -= self.dormant_cancellations
        meetings = (paused | cancelled | self.cancelled_dates).difference(self.meetings)
        return sorted(meeting for meeting in meetings if self.meets_on(meeting.day))

    @property
    def dormant_cancellations(self) -> frozenset[Occurrence]:
        """The cancelled meetings that the pattern no longer has. They can be neither shown nor restored."""
        cancelled = (key for key, actual in self.exceptions.items() if actual is None)
        return frozenset(key for key in cancelled if not self._is_in_pattern(key))

    @property
    def restored_meetings(self) -> list[Occurrence]:
        """The regular meetings that were restored within a pause."""
        return self.occurrences(spans_overlapping(self.regular_spans, self.restored))

    @property
    def latest_hours(self) -> Hours:
        return sorted_hours((start, end) for start, end, weeks in self.pattern if weeks & week_mask([WEEKS_MAX]))

    def meets_on(self, day: date) -> bool:
        return day in self.calendar and not (self.skips_breaks and self.calendar.break_on(day))

    def meetings_during(self, times: Times) -> list[Occurrence]:
        return [meeting for meeting in self.meetings if self._overlaps_times(times, meeting)]

    def occurrences(self, spans: Iterable[Span]) -> list[Occurrence]:
        """List weekly meetings by date, including those outside the term."""
        return list(occurrences_of(self.calendar, tuple(spans)))

    def _span_of(self, meeting: Occurrence) -> Span:
        return span_on_date(*meeting, self.calendar)

    def _times_of(self, meetings: Iterable[Occurrence]) -> Times:
        return Times.of_spans(merged_spans(map(self._span_of, meetings)))

    def _overlaps_times(self, times: Times, meeting: Occurrence) -> bool:
        start, end, week = self._span_of(meeting)
        return bool(times.weeks_during(start, end) & week)

    def _is_in_pattern(self, meeting: Occurrence) -> bool:
        start, end, week = self._span_of(meeting)
        return any(span[:2] == (start, end) and span[2] & week for span in self.pattern)

    # -- Edits

    def with_hours(self, hours: Hours, scope: Times) -> Series:
        """Replace every pattern in `scope`."""
        new_spans = spans_outside(spans_of(hours), ALWAYS - scope)
        # On a day that is partly over, a meeting that has ended must not take place again at its new time.
        partial_days = whole_days_overlapping(scope) - whole_days_within(scope)
        old_meetings = self.occurrences(spans_overlapping(self.pattern, partial_days))
        new_meetings = self.occurrences(spans_overlapping(spans_of(hours), partial_days))
        for old, new in pair_meetings(old_meetings, new_meetings).items():
            if not self._overlaps_times(scope, old):
                new_spans = spans_outside(new_spans, self._times_of([new]))
        return self.with_pattern((*spans_outside(self.pattern, scope), *new_spans))

    def with_hours_on_exchanged_days(self, hours: Hours, scope: Times) -> Series:
        """Give the exchanged days in `scope` these hours, whose weekdays mean other dates outside a series."""
        days = all_day_times(chain(*self.calendar.exchanges), self.calendar) & whole_days_within(scope)
        if not (days and self.pattern):
            return self
        spans = weekly_spans(hours, self.days, self.calendar, self.skips_breaks)
        return self.with_pattern((*spans_outside(self.pattern, days), *spans_overlapping(spans, days)))

    def with_pattern(self, spans: Iterable[Span]) -> Series:
        """Replace the pattern. Exceptions follow their meetings.

        Without a partner, a moved meeting is added, and the cancellation of the original time becomes dormant.
        """
        series = replace(self, pattern=merged_spans(spans))
        exceptions = {}
        added = set(self.added)
        unmatched = []
        for original, successor in self.match_exceptions_to(series).items():
            actual = self.exceptions[original]
            if successor is not None:
                exceptions[successor] = actual
                continue
            if actual is not None:
                added.add(actual)
            if actual != original:
                unmatched.append(original)
        series = replace(series, exceptions=exceptions, added=frozenset(added)).with_dormant_cancellations(unmatched)
        return self._carry_restored_meetings_to(series)._without_overlaps()

    def with_dormant_cancellations(self, meetings: Iterable[Occurrence]) -> Series:
        """Replace the dormant cancellations. One that would suppress a meeting of the series is left out."""
        former = self.dormant_cancellations
        exceptions = {key: actual for key, actual in self.exceptions.items() if key not in former}
        pattern_times = Times.of_spans(self.pattern)
        for meeting in sorted(meetings):
            is_outside_range = self._is_in_pattern(meeting) and not self._overlaps_times(self.days, meeting)
            if is_outside_range or not self._overlaps_times(pattern_times, meeting):
                exceptions[meeting] = None
        return replace(self, exceptions=exceptions)

    def _carry_restored_meetings_to(self, new: Series) -> Series:
        """Let each gap in a pause follow its restored meeting to the pattern of `new`."""
        successors = self.match_meetings_to(new, self.restored_meetings).values()
        new = replace(new, paused=self.paused | self.restored, restored=NEVER)
        return new._without_pause_for(set(filter(None, successors)))

    def match_exceptions_to(self, new: Series) -> dict[Occurrence, Occurrence | None]:
        """Return the regular meeting of `new` that corresponds to each meeting with an exception, if there is one."""
        successors = self.match_meetings_to(new, sorted(self.exceptions))
        taken = set(successors.values())
        unmatched = [key for key in successors if successors[key] is None and self.exceptions[key] is None]
        days = all_day_times((meeting.day for meeting in unmatched), self.calendar)
        old_meetings = self.occurrences(spans_overlapping(self.pattern, days))
        new_meetings = self.occurrences(spans_overlapping(new.pattern, days))
        for original, successor in match_dormant_cancellations(unmatched, old_meetings, new_meetings).items():
            if successor not in taken:
                successors[original] = successor
        return successors

    def match_meetings_to(self, new: Series, meetings: Sequence[Occurrence]) -> dict[Occurrence, Occurrence | None]:
        """Return the meeting of the pattern of `new` that corresponds to each regular meeting, if there is one."""
        partners: dict[Occurrence, Occurrence] = {}
        for week in sorted({self._span_of(meeting)[2] for meeting in meetings}):
            partners |= self._pair_in_week(self._meetings_in_week(self, week), self._meetings_in_week(new, week))
        return {meeting: partners.get(meeting) for meeting in meetings}

    def _pair_in_week(self, old: Iterable[Occurrence], new: Iterable[Occurrence]) -> dict[Occurrence, Occurrence]:
        """Pair the meetings of one stored week like those of any other, although an exchange reorders their dates."""
        if not self.calendar.exchanges:
            return pair_meetings(old, new)

        def exchange(meeting: Occurrence) -> Occurrence:
            return meeting._replace(day=self.calendar.exchanged_date(meeting.day))

        pairs = pair_meetings(map(exchange, old), map(exchange, new))
        return {exchange(source): exchange(meeting) for source, meeting in pairs.items()}

    def _meetings_in_week(self, series: Series, week: int) -> list[Occurrence]:
        meetings = self.occurrences((start, end, weeks & week) for start, end, weeks in series.pattern)
        return [
            meeting for meeting in meetings if meeting in self.exceptions or self._overlaps_times(self.days, meeting)
        ]

    def predecessors_in(self, old: Series) -> tuple[dict[Occurrence, Occurrence], dict[Occurrence, Occurrence]]:
        """Return the meeting of `old` that each meeting continues: for the pattern, and for those that take place."""
        regular: dict[Occurrence, Occurrence] = {}
        for week in each_week(ALL_WEEKS) if self.pattern != old.pattern else ():
            regular |= self._regular_predecessors(old, week)
        old_meetings = set(old.meetings)
        originals = self.moved_meetings
        actual: dict[Occurrence, Occurrence] = {}
        for meeting in self.meetings:
            if meeting in old_meetings:
                actual[meeting] = meeting
            elif meeting not in self.added:
                original = originals.get(meeting, meeting)
                old_original = regular.get(original, original)
                actual[meeting] = old.exceptions.get(old_original) or old_original
        # Meetings that are listed by date do not record what they replace.
        pairs = pair_meetings(sorted(old_meetings.difference(actual.values())), sorted(self.added.difference(actual)))
        return regular, actual | {meeting: source for source, meeting in pairs.items()}

    def _regular_predecessors(self, old: Series, week: int) -> dict[Occurrence, Occurrence]:
        def in_week(spans: Iterable[Span]) -> list[Occurrence]:
            return self.occurrences((start, end, weeks & week) for start, end, weeks in spans)

        old_meetings = in_week(old.pattern)
        meetings = in_week(self.pattern)
        sources = {meeting: source for source, meeting in self._pair_in_week(old_meetings, meetings).items()}
        # New hours may begin in the middle of a week, whose meetings must be paired like those of later weeks.
        usual_pairs = self._pair_in_week(in_week(spans_of(old.latest_hours)), in_week(spans_of(self.latest_hours)))
        for source, meeting in usual_pairs.items():
            if source in old_meetings and meeting in meetings and meeting not in old_meetings:
                # If the old meeting has taken place too, the new one is more like next week's.
                source_week = week.bit_length() + (source in meetings)
                day = self.calendar.date_of(source_week, self.calendar.stored_weekday(source.day))
                sources[meeting] = source._replace(day=day)
        return sources

    def with_days_added(self, days: Times) -> Series:
        """Extend the range by these whole days."""
        return replace(self, days=self.days | days)._without_overlaps()

    def with_shorter_range(self, scope: Times) -> Series:
        """Like `without_days`, but forget the moves within `scope`. They must not return as cancellations."""
        days = whole_days_within(scope)
        exceptions = dict(self.exceptions)
        for actual, original in self.moved_meetings.items():
            if self._overlaps_times(days, actual) and self._overlaps_times(days, original):
                del exceptions[original]
        return replace(self, exceptions=exceptions).without_days(scope)

    def without_days(self, scope: Times) -> Series:
        """Take `scope` out of the range, with the meetings that were moved into it."""
        days = whole_days_within(scope)
        series = self.cancel(scope - days)
        exceptions = dict(series.exceptions)
        for actual, original in series.moved_meetings.items():
            if self._overlaps_times(days, actual):
                exceptions[original] = None
        added = frozenset(each for each in series.added if not self._overlaps_times(days, each))
        cancelled_dates = frozenset(each for each in series.cancelled_dates if not self._overlaps_times(days, each))
        return replace(
            series, days=self.days - days, exceptions=exceptions, added=added, cancelled_dates=cancelled_dates
        )

    def cancel(self, scope: Times) -> Series:
        """Cancel each meeting whose actual date and time is in `scope`."""
        exceptions = dict(self.exceptions)
        for original in self.occurrences(spans_overlapping(self.regular_spans, scope)):
            exceptions[original] = None
        for actual, original in self.moved_meetings.items():
            if self._overlaps_times(scope, actual):
                exceptions[original] = None
        dates = frozenset(meeting for meeting in self.added if self._overlaps_times(scope, meeting))
        return replace(
            self, exceptions=exceptions, added=self.added - dates, cancelled_dates=self.cancelled_dates | dates
        )

    def pause(self, scope: Times) -> Series:
        """Cancel the meetings in `scope`, and any that a later pattern puts on its whole days."""
        return replace(self, paused=self.paused | whole_days_within(scope)).cancel(scope)

    def with_replacement_meetings(
        self, removed: Mapping[Occurrence, Occurrence], meetings: Iterable[Occurrence]
    ) -> Series:
        """Add meetings in the place of those that were just removed, which are given with their original times."""
        exceptions = dict(self.exceptions)
        added = set(meetings)
        cancelled_dates = set(self.cancelled_dates)
        if added.intersection(self.meetings):
            raise MeetingsOverlap("the request already meets at one of the new times")
        for old, new in pair_meetings(removed, sorted(added)).items():
            if old in cancelled_dates:
                cancelled_dates.remove(old)
            elif self._is_in_pattern(removed[old]) and exceptions.get(removed[old]) is None:
                exceptions[removed[old]] = new
                added.remove(new)
        series = replace(
            self, exceptions=exceptions, added=self.added | added, cancelled_dates=frozenset(cancelled_dates - added)
        )
        return series._without_idle_moves()

    def restore(self, original: Occurrence) -> Series:
        """Let one cancelled or moved meeting take place at its original time. Raises InvalidDates."""
        if self.skips_breaks and (term_break := self.calendar.break_on(original.day)):
            raise InvalidDates(f"{original.day} is in the break {term_break.name}")
        is_moved = self.exceptions.get(original) not in (None, original) and self._overlaps_times(self.days, original)
        if not (is_moved and original not in self.meetings) and original not in self.cancelled_meetings:
            raise InvalidDates(f"{_meeting_text(original)} is not a cancelled or moved meeting of the series")
        if original in self.cancelled_dates and not is_moved:
            return replace(self, added=self.added | {original}, cancelled_dates=self.cancelled_dates - {original})
        exceptions = {key: actual for key, actual in self.exceptions.items() if key != original}
        return replace(self, exceptions=exceptions)._without_pause_for({original})

    def _without_pause_for(self, meetings: set[Occurrence]) -> Series:
        """Take the days of some meetings out of their pause. Other meetings on those days are cancelled one by one."""
        days = self.paused & all_day_times(sorted(meeting.day for meeting in meetings), self.calendar)
        others = set(self.occurrences(spans_overlapping(self.pattern, days))) - meetings
        exceptions = dict.fromkeys(sorted(others)) | dict(self.exceptions)
        return replace(self, paused=self.paused - days, exceptions=exceptions, restored=self.restored | days)

    def as_dates(self) -> Series:
        """Return the same meetings as a booking for single dates."""
        return Series(
            self.calendar,
            False,
            exceptions=dict.fromkeys(sorted(self.dormant_cancellations)),
            added=frozenset(self.meetings),
            cancelled_dates=frozenset(self.cancelled_meetings),
        )

    def _without_idle_moves(self) -> Series:
        """Drop the exceptions of meetings that are back at their regular time."""
        running_days = self.days - self.paused
        exceptions = {
            original: actual
            for original, actual in self.exceptions.items()
            if actual != original or not self._overlaps_times(running_days, original)
        }
        return replace(self, exceptions=exceptions)

    def _without_overlaps(self) -> Series:
        """Drop the moved and added meetings that a regular meeting now overlaps."""
        series = self._without_idle_moves()
        regular_times = Times.of_spans(series.regular_spans)
        exceptions = dict(series.exceptions)
        for actual, original in series.moved_meetings.items():
            if self._overlaps_times(regular_times, actual):
                exceptions[original] = None
        added = frozenset(meeting for meeting in series.added if not self._overlaps_times(regular_times, meeting))
        return replace(series, exceptions=exceptions, added=added)


def pair_meetings(old: Iterable[Occurrence], new: Iterable[Occurrence]) -> dict[Occurrence, Occurrence]:
    """Pair old with new meetings one to one: on the same day by the nearest start, then the rest in order."""
    old_meetings = set(old)
    new_meetings = set(new)
    pairs = _pair_on_same_day(sorted(old_meetings), sorted(new_meetings))
    unpaired_old = sorted(old_meetings.difference(pairs))
    unpaired_new = sorted(new_meetings.difference(pairs.values()))
    return pairs | dict(zip(unpaired_old, unpaired_new, strict=False))


def _pair_on_same_day(old: Iterable[Occurrence], new: Iterable[Occurrence]) -> dict[Occurrence, Occurrence]:
    unpaired_old = set(old)
    unpaired_new = set(new)
    candidates = product(sorted(unpaired_old), sorted(unpaired_new))
    same_day = [(left, right) for left, right in candidates if left.day == right.day]
    pairs = {}
    for left, right in sorted(same_day, key=lambda pair: (abs(pair[0].start - pair[1].start), pair)):
        if left in unpaired_old and right in unpaired_new:
            pairs[left] = right
            unpaired_old.remove(left)
            unpaired_new.remove(right)
    return pairs


def match_dormant_cancellations(
    cancelled: Collection[Occurrence], old: Iterable[Occurrence], new: Iterable[Occurrence]
) -> dict[Occurrence, Occurrence]:
    """Return the `new` meeting to which each dormant cancellation applies: one on its own day, at any hours.

    The `old` meetings compete for the new ones, so that a day's other meeting can move without being cancelled.
    """
    pairs = _pair_on_same_day((*old, *cancelled), new)
    return {meeting: pairs[meeting] for meeting in cancelled if meeting in pairs}


def whole_days_overlapping(times: Times) -> Times:
    return Times.of_spans(spans_overlapping(spans_of(WHOLE_DAYS), times))


def whole_days_within(times: Times) -> Times:
    return ALWAYS - whole_days_overlapping(ALWAYS - times)


def occurrence_of(meeting: DatedSpan) -> Occurrence:
    return Occurrence(parse_date(meeting[0]), meeting[1], meeting[2])


def dated_span_of(meeting: Occurrence) -> DatedSpan:
    return str(meeting.day), meeting.start, meeting.end


def _meeting_text(meeting: Occurrence) -> str:
    return dated_span_text(dated_span_of(meeting))


@lru_cache(maxsize=256)  # most series run on the same days, and listing a year of them is slow
def _format_day_ranges(calendar: TermCalendar, days: Times) -> tuple[str, ...]:
    ranges: list[tuple[date, date]] = []
    for day, _, _ in occurrences_of(calendar, days.spans):
        continues = ranges and ranges[-1][1] == day - timedelta(days=1)
        ranges.append((ranges.pop()[0] if continues else day, day))
    return tuple(f"{first}..{last}" for first, last in ranges)


def _parse_series(texts: Mapping[str, str], calendar: TermCalendar) -> Series:
    """Reverse `Series.to_stored`. Raises ValueError."""

    def items(name: str) -> list[str]:
        return texts[name].split(";") if name in texts else []

    def parse_meeting(text: str) -> Occurrence:
        occurrence = occurrence_of(parse_dated_span(text))
        if not 1 <= calendar.week_of(occurrence.day) <= WEEKS_MAX:
            raise ValueError(f"{text} is in no week of the term")
        return occurrence

    def parse_days(name: str) -> Times:
        ranges = (text.partition("..") for text in items(name))
        return union(calendar.days(parse_date(first), parse_date(last)) for first, _, last in ranges)

    if len(items("patterns")) > SCHEDULE_MAX:
        raise ValueError("too many patterns")
    exceptions: dict[Occurrence, Occurrence | None] = dict.fromkeys(map(parse_meeting, items("cancelled")))
    for text in items("moved"):
        original, _, actual = text.partition(">")
        exceptions[parse_meeting(original)] = parse_meeting(actual)
    return Series(
        calendar=calendar,
        skips_breaks="skips_breaks" in texts,
        pattern=merged_spans(map(parse_span, items("patterns"))),
        days=parse_days("range"),
        paused=parse_days("pauses"),
        exceptions=exceptions,
        added=frozenset(map(parse_meeting, items("added"))),
        cancelled_dates=frozenset(map(parse_meeting, items("cancelled_dates"))),
        restored=parse_days("restored"),
    )
