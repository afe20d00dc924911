"""Run the real booking code in one process, and convert its values to and from those of the reference model."""

from collections import defaultdict
from dataclasses import replace
from datetime import date, datetime, time
from functools import lru_cache
from itertools import pairwise
from typing import Any, NamedTuple

from es.machine import Accepted
from es.replication.fold import Fold
from ops.services.bookings.correction_scope import CorrectionScope
from projections.rooms.commands import CorrectPlacements
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.series import Series
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.machine import RoomsMachine
from projections.rooms.queries.effects import current_booking
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.replay import VerifiedReplay
from tests.property.bookings.model import DAYS, LABS, MINUTES, SEATS, Meeting, Term, weekly
from tests.unit.rooms.driver import Driver

OPERATOR = "operator:ana"
FACULTY = 1
CATALOG = Catalog.in_given_order(
    [
        Room(room, "lab" if room in LABS else "classroom", room[0], seats, parts=("A1", "A2") if "+" in room else ())
        for room, seats in SEATS.items()
    ]
)
WEEKDAYS = ("MO", "TU", "WE", "TH", "FR", "SA", "SU")
CONFIGURED_DATES = {"configured": TermCalendar(date(2026, 9, 7), date(2026, 10, 2))}


class Exchange(NamedTuple):
    """A command that was logged, its answer, and the event that the answer refers to."""

    command: Any
    answer: Any
    seq: int


class Campus:
    """An in-process primary, plus a log reader that replays and audits each batch as `aulario replay` does."""

    def __init__(self, today, format_level=NEWEST_LEVEL):
        self.today, self.time_of_day = today, time()
        self.replay = VerifiedReplay()
        self.history = self.replay.history
        self.exchanges = []
        self._ids = 0
        self._format_level = format_level
        self._start(
            RoomsMachine(
                CATALOG,
                calendars=CONFIGURED_DATES,
                today=lambda _: self.today,
                local_time=lambda _: datetime.combine(self.today, self.time_of_day),
                time_in_zone=lambda zone, _: datetime.combine(self.today, self.time_of_day, zone),
            )
        )
        self.send(ChangeDirectory("activate", FormatLevelRaised(format_level), OPERATOR))

    def send(self, command, is_recorded=True):
        """Execute a command. Return its answer and the number of its event, or 0 if nothing was logged."""
        return self.send_together([command], is_recorded)[0]

    def send_together(self, commands, is_recorded=True):
        """Execute commands without waiting for each other's answers, and return the result of `send` for each."""
        last_seq, results = self.history.seq, []
        for command, (answer, seq) in zip(commands, self._execute(commands), strict=True):
            is_logged = seq is not None and seq > last_seq
            if is_logged and is_recorded:
                self.exchanges.append(Exchange(command, answer, seq))
            results.append((answer, seq if is_logged else 0))
        self.read_log()
        return results

    def read_log(self):
        violation = self.replay.apply(self.batches_after(self.history.seq))
        assert violation is None, f"the audit fails: {violation}"

    # -- the server, which `tests.replay.cluster` replaces with a replicated one

    def _start(self, machine):
        self._driver = Driver(machine)
        self._driver.format_level = self._format_level
        self._driver.begin_epoch()

    def _execute(self, commands):
        for command in commands:
            decision = self._driver.decide(command)
            if isinstance(decision, Accepted):
                batch = self._driver.batches[-1]
                yield decision.answer, range(batch.first_seq, batch.last_seq + 1)[decision.reports]
            else:
                yield decision.answer, None

    @property
    def machine(self):
        return self._driver.machine

    def batches_after(self, seq):
        return [batch for batch in self._driver.batches if batch.first_seq > seq]

    def wait(self, duration_ms):
        """Let time pass, so that unanswered proposals expire."""
        self._driver.now_us += duration_ms * 1_000
        self._driver.expire()
        self.read_log()

    # -- queries

    def restored(self):
        """Return the state after saving it to a snapshot and loading it again, as a server would."""
        state = Fold([self.machine])
        state.machines[self.machine.name].restore(self.machine.to_plain())
        state.seq = self.history.seq
        return state

    def new_id(self):
        self._ids += 1
        return f"t{self._ids}"

    def correction(self, term):
        return CorrectPlacements(self.new_id(), term, OPERATOR, "test")

    def booking(self, name):
        return current_booking(self.history, FACULTY, name)[1]

    def calendar(self, term):
        return self.history.terms[term].calendar_at(self.history.seq)

    def sections(self, term):
        query = PlacementQuery(self.history, term)
        return (*query.sections, *query.released_sections)


def to_hours(hours):
    texts = (
        f"{WEEKDAYS[day]} {start // 60:02}:{start % 60:02}-{end // 60:02}:{end % 60:02}" for day, start, end in hours
    )
    return parse_meeting_times(list(texts)) if hours else ()


def to_weeks(weeks):
    return parse_week_ranges([str(week) for week in sorted(weeks)]) if weeks else 0


def to_dates(meetings):
    return tuple((str(day), start, end) for day, start, end in sorted(meetings))


def to_scope(scope):
    return CorrectionScope(scope.first, scope.last, to_hours(scope.hours), scope.today)


def stored_section(section, term, requirements):
    """Return the model's section for stored requirements that have no series, by reading their fields."""

    def day_of(text):
        return date.fromisoformat(text) if text else None

    def weekly_time(start, end):
        return start // 288, start % 288 * 5, (start % 288 + end - start) * 5

    hours = tuple(map(weekly_time, requirements.hours[::2], requirements.hours[1::2]))
    weeks = frozenset(week for week in range(1, 54) if requirements.weeks >> week - 1 & 1)
    meetings = weekly(hours, [day for day in DAYS if not weeks or term.week_of(day) in weeks])
    if requirements.schedule:
        meetings = set()
        for start, end, mask in requirements.schedule:
            days = [day for day in DAYS if term.week_of(day) > 0 and mask >> term.week_of(day) - 1 & 1]
            meetings |= weekly([weekly_time(start, end)], days)
    if not hours or section.is_all_week:
        return section
    skips_breaks = requirements.skips_breaks or not (weeks or requirements.schedule)
    stated = replace(
        section,
        hours=hours,
        weeks=weeks,
        first=day_of(requirements.first),
        last=day_of(requirements.last),
        since=day_of(requirements.since),
        skips_breaks=skips_breaks,
    )
    listed = {Meeting(day_of(day), start, end) for day, start, end in requirements.dates}
    return stated.as_stored_without_series(term, meetings, listed, map(day_of, requirements.cancelled))


def section_as_stored(section, requirements, calendar):
    """Return the model's section for a series whose parts the model does not predict, by reading them."""
    series = Series.of(requirements, calendar)

    def days_of(times):
        return frozenset(meeting.day for meeting in series.occurrences(times.spans)).intersection(DAYS)

    def meeting_set(occurrences):
        return frozenset(Meeting(*occurrence) for occurrence in occurrences if occurrence.day in DAYS)

    stated = stored_section(section, Term(calendar.first, calendar.last, ()), requirements)
    return replace(
        stated,
        seats={day: requirements.seats_on(day) for day in DAYS},
        skips_breaks=series.skips_breaks,
        pattern=meeting_set(series.occurrences(series.pattern)),
        running=days_of(series.days),
        paused=days_of(series.paused),
        restored_days=days_of(series.restored),
        exceptions={Meeting(*key): actual and Meeting(*actual) for key, actual in series.exceptions.items()},
        added=meeting_set(series.added),
        cancelled_dates=meeting_set(series.cancelled_dates),
    )


def split(day, start, end):
    """Split a time range at the boundaries in MINUTES, as the model does for a section that books whole days."""
    return [Meeting(day, *minutes) for minutes in pairwise(MINUTES) if start <= minutes[0] < end]


@lru_cache(maxsize=1_024)
def meetings_of(when, is_all_week):
    if is_all_week:
        return [meeting for occurrence in when.occurrences() for meeting in split(*occurrence)]
    return [Meeting(*occurrence) for occurrence in when.occurrences()]


def rooms_of(section):
    """Return the rooms of each meeting of a `PlacedSection`."""
    return _rooms_of(tuple(section.placements), section.unplaced, not section.fit.hours)


@lru_cache(maxsize=256)
def _rooms_of(placements, unplaced, is_all_week):
    rooms = defaultdict(frozenset)
    for meeting in meetings_of(unplaced, is_all_week) if unplaced else ():
        rooms[meeting] = frozenset()
    for room, when in placements:
        for meeting in meetings_of(when, is_all_week):
            rooms[meeting] |= {room}
    return dict(rooms)
