"""Generate random booking operations, each with the command to send and the expected result."""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import timedelta
from typing import Any

from ops.services.bookings.booking_editor import BookingEditor, build_release_command
from ops.services.bookings.corrections import CorrectionBuilder, room_search
from ops.services.bookings.displaced_sections import moves_back_to_reopened_rooms
from ops.services.bookings.new_requests import apply_date_range
from projections.rooms.commands import Release, Reserve, SetTermDates
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.queries.undo import inverse_of
from tests.property.bookings import room_rules
from tests.property.bookings.campus import FACULTY, OPERATOR, to_dates, to_hours, to_scope, to_weeks
from tests.property.bookings.model import (
    ALL_WEEK,
    DAYS,
    SEATS,
    Meeting,
    Model,
    Scope,
    Section,
    days_between,
    facts,
    parts,
    weekly,
)

TIMES = ((480, 600), (480, 600), (540, 660), (600, 720), (570, 600), (660, 720))
PATTERNS = (
    ((0, 480, 600),),
    ((0, 480, 600), (2, 480, 600)),
    ((0, 540, 660), (0, 660, 720)),
    ((2, 570, 660),),
    ((0, 600, 720), (6, 480, 540)),
    ((2, 480, 600), (3, 540, 660)),
    ((6, 480, 600),),
)
ENROLLMENTS = (20, 25, 35, 45, 65, 90)
ROOMS = list(SEATS)


class NotApplicable(Exception):
    """Raised if the current state has nothing that the chosen operation could apply to."""


@dataclass
class Operation:
    """A command, and the expected state of the model after the command succeeds."""

    command: Any
    expected: Model
    check_rooms: Callable[[Model, Model], None]
    """Checks the rooms that the server chose, given the models before and after."""
    stated_days: set = field(default_factory=set)
    """The days that may change even if they are over."""
    must_find_rooms: bool = False
    """Whether the model knows that the rooms are free."""
    scope: Scope | None = None
    kept_days: set = field(default_factory=set)
    """The days on which a late undo leaves everything as it is, whatever `expected` says."""


def _stated_days(scope):
    return days_between(scope.first, scope.last) if scope.first or not scope.today else set()


class Operations:
    """Generates random operations. Each public method returns one kind of operation for the current state."""

    def __init__(self, random, campus, model, corrections):
        self._random, self._campus, self._model, self._corrections = random, campus, model, corrections
        self._choice, self._today = random.choice, model.today

    def new_series(self):
        weeks = self._weeks() if self._random.random() < 0.25 else frozenset()
        return self._request(self._term(), hours=self._choice(PATTERNS), weeks=weeks)

    def new_part_term(self):
        term = self._term()
        first, last = sorted((self._day(term), self._day(term)))
        first, last = self._choice([(first, last), (first, last), (first, None), (None, last)])
        return self._request(term, hours=self._choice(PATTERNS), first=first, last=last)

    def new_dates(self):
        term = self._term()
        days = sorted({self._day(term) for _ in range(self._choice([1, 1, 2, 4]))})
        return self._request(term, dates={Meeting(day, *self._choice(TIMES)) for day in days})

    def new_all_week(self):
        return self._request(self._term(), hours=ALL_WEEK)

    def new_without_day(self):
        return self._request(self._term(), hours=self._choice(PATTERNS), has_day=False)

    def move(self):
        term, room, scope = self._used_room()
        to = self._choice([None, None, *self._random.sample(ROOMS, 3)])
        command = self._builder(term, scope).move(room, to)
        return self._relocation(term, scope, self._maybe_unplaced(command), {room: to})

    def swap(self):
        term, room, scope = self._used_room()
        used = {other for name in self._model.active(term) for other in self._rooms_of(name)}
        other = self._pick(sorted(other for other in used if not parts(other) & parts(room)))
        return self._relocation(term, scope, self._builder(term, scope).swap(room, other), {room: other, other: room})

    def close(self):
        term, room, scope = self._used_room()
        moves = self._random.random() < 0.85
        command = self._maybe_unplaced(self._builder(term, scope).close([room], move=moves))
        operation = self._relocation(term, scope, command, {room: None} if moves else {})
        operation.expected.set_closure((term, command.transaction_id), self._closure(term, room, scope))
        operation.must_find_rooms = False
        return operation

    def reopen(self):
        closings = [entry for entry in self._corrections if entry.operation.scope and entry.operation.command.closes]
        closing = self._pick(closings[-2:])
        term, room = closing.operation.command.term, closing.operation.command.closes[0]
        scope = self._choice([closing.operation.scope, closing.operation.scope, self._scope(term)])
        scope = replace(scope, today=scope.today and self._today)
        builder, expected = self._builder(term, scope), self._model.copy()
        command, returns = builder.reopen([room]), self._random.random() < 0.8
        if returns:
            command = command._replace(changes=moves_back_to_reopened_rooms(builder, [room]))
        expected.reopen(term, self._closure(term, room, scope))
        reverses = closing.seq == self._campus.history.seq and scope == closing.operation.scope
        reverses = reverses and expected.closed == closing.before.closed
        if not returns:
            rule = room_rules.unchanged
        elif reverses:
            rule = room_rules.restored(closing.before)
        else:
            rule = room_rules.returned(term, room, scope)
        return Operation(command, expected, rule, _stated_days(scope), must_find_rooms=True)

    def release_room(self):
        name = self._section()
        room, scope = self._pick(self._rooms_of(name)), self._scope_of(name)
        command = self._release_command(name, scope, [room])
        rule = room_rules.relocated([name], scope, {room: ""}, overlapping=False)
        return Operation(command, self._model.copy(), rule, _stated_days(scope))

    def find_room(self):
        def lacks_room(name, section):
            return any(len(rooms) < section.room_count for rooms in self._model.rooms[name].values())

        name = self._section(lacks_room)
        term, scope = self._model.sections[name].term, Scope(self._today)
        base = to_scope(scope).apply_to_command(self._campus.correction(term), self._campus.calendar(term))
        return Operation(room_search(base, (FACULTY, name)), self._model.copy(), room_rules.filled(name, scope))

    def amend_seats(self):
        name = self._section()
        section, scope, seats = self._model.sections[name], self._scope_of(name), self._choice(ENROLLMENTS)
        days = self._days(name, scope)
        dates = section.single_dates(self._model.terms[section.term])
        amended = replace(
            section, seats=section.seats | dict.fromkeys(DAYS if dates and dates <= days else days, seats)
        )
        return self._amendment(name, scope, amended, seats=seats)

    def amend_details(self):
        name = self._section()
        section, detail, text = (
            self._model.sections[name],
            self._choice(["title", "note"]),
            self._choice(["a", "b", ""]),
        )
        details = {key: value for key, value in (section.details | {detail: text}).items() if value}
        scope = Scope(self._choice([self._today, None]))
        operation = self._amendment(name, scope, replace(section, details=details), details=((detail, text),))
        return replace(operation, check_rooms=room_rules.unchanged, must_find_rooms=True)

    def amend_hours(self):
        name = self._section(lambda _, section: not section.is_all_week)
        section, scope, hours = self._model.sections[name], self._scope_of(name), self._choice(PATTERNS)
        term = self._model.terms[section.term]
        if not section.hours:
            scope, time = replace(scope, last=None), self._choice(TIMES)
            hours = tuple(sorted({(meeting.day.weekday(), *time) for meeting in section.planned}))
            if to_hours(hours) == self._campus.booking(name).requirements.hours:
                raise NotApplicable  # these are the hours that summarize its dates, so they mean "no change"
        amended = section.with_hours(term, self._days(name, scope), hours)
        if amended.has_met(term, self._today):
            amended = section.with_hours(term, scope.days(term), hours)
        return self._amendment(name, scope, amended, hours=to_hours(hours))

    def amend_weeks(self):
        name, weeks = self._series(), self._weeks()
        section, scope = self._model.sections[name], replace(self._scope_of(name), last=None)
        if weeks == section.weeks:
            raise NotApplicable
        stated_days = set() if scope.first else set(DAYS)
        return self._other_series_days(name, scope, {"weeks": weeks}, stated_days, weeks=to_weeks(weeks))

    def amend_first_or_last(self):
        name = self._series()
        section = self._model.sections[name]
        bound, day = self._choice(["first", "last"]), self._day(section.term)
        scope = Scope(self._today if day >= self._today else None)
        stated_days = set(DAYS) if bound == "first" else set()
        operation = self._other_series_days(name, scope, {bound: day}, stated_days, seats=0)
        stated = to_scope(Scope(self._today, **{bound: day}))
        command = BookingEditor(self._campus.booking(name), self._campus.correction(section.term)).change_date_range(
            stated
        )
        return replace(operation, command=command)

    def move_meeting(self):
        name = self._section(lambda _, section: not section.is_all_week)
        section, day = self._model.sections[name], self._meeting_day(name)
        scope = Scope(self._today, day, day) if section.hours or self._choice([True, False]) else Scope(self._today)
        meetings = {Meeting(self._choice([day, self._day(section.term)]), *self._choice(TIMES))}
        amended = section.with_meetings(self._model.terms[section.term], self._days(name, scope), meetings)
        operation = self._amendment(name, scope, amended, dates=to_dates(meetings))
        operation.stated_days |= {meeting.day for meeting in meetings}
        return operation

    def reschedule_one_meeting(self):
        name, section, term, meeting = self._one_meeting()
        new = Meeting(self._choice([meeting.day, self._day(section.term)]), *self._choice(TIMES))
        command = self._editor(name).select_meeting(meeting.day, meeting.start).reschedule(Occurrence(*new))
        amended = section.with_meetings(term, {meeting.day}, {new}, only=meeting)
        return self._edit(name, command, amended, {meeting.day, new.day})

    def cancel_one_meeting(self):
        name, section, term, meeting = self._one_meeting()
        if len(section.meetings(term)) == 1:
            raise NotApplicable
        during = to_hours([(meeting.day.weekday(), meeting.start, meeting.end)])
        command = self._editor(name).select_meeting(meeting.day, during=during).cancel()
        return self._edit(name, command, section.with_meetings(term, {meeting.day}, only=meeting), {meeting.day})

    def restore_meeting(self):
        name = self._section(lambda _, section: section.exceptions or section.paused or section.cancelled_dates)
        section, editor = self._model.sections[name], self._editor(name)
        term = self._model.terms[section.term]
        cancelled = section.cancelled_meetings(term)
        assert set(editor.cancelled_meetings) == cancelled, f"{name} lists other cancelled meetings"
        meeting = self._pick(sorted(cancelled | {key for key, actual in section.exceptions.items() if actual}))
        command = editor.restore_meeting(meeting.day, meeting.start)
        days = sorted((meeting.day, (section.exceptions.get(meeting) or meeting).day))
        return self._edit(name, command, section.restoring(term, meeting), days_between(*days))

    def _one_meeting(self):
        name = self._section(lambda _, section: not section.is_all_week)
        section = self._model.sections[name]
        return name, section, self._model.terms[section.term], self._pick(sorted(self._model.rooms[name]))

    def _editor(self, name):
        return BookingEditor(self._campus.booking(name), self._campus.correction(self._model.sections[name].term))

    def _edit(self, name, command, amended, days):
        return Operation(command, self._model.with_amended(name, amended), room_rules.amended(name, days), days)

    def cancel_meetings(self):
        name = self._section(lambda _, section: not section.is_all_week)
        first = self._meeting_day(name)
        last = min(first + timedelta(self._choice([0, 0, 8])), self._model.terms[self._model.sections[name].term].last)
        return self._release(name, Scope(self._today, first, last))

    def end_series(self):
        name = self._section(lambda _, section: not section.is_all_week)
        return self._release(name, Scope(self._today, self._day(self._model.sections[name].term)))

    def release(self):
        return self._release(self._section(), Scope(self._choice([self._today, self._today, None])))

    def release_without_day(self):
        name = self._section()
        return replace(self._release(name, Scope()), command=Release(name, FACULTY, OPERATOR, "test"))

    def undo(self):
        """Undo a correction with `--whole-term`."""
        undone = self._pick(self._corrections[-self._choice([1, 1, 5]) :])
        return self._undo(undone, None)

    def late_undo(self):
        """Undo a correction of an earlier day. Of the past, only what the correction itself changed may change."""
        earlier = [entry for entry in self._corrections if entry.after.today < self._today]
        undone = self._pick(earlier[-self._choice([1, 3, 8]) :])
        operation = self._undo(undone, Moment(self._today, 0))
        kept_days = days_between(undone.after.today, self._today - timedelta(1))
        return replace(
            operation,
            check_rooms=room_rules.undone(undone.before, undone.after, kept_days),
            stated_days={day for day in undone.operation.stated_days if day < undone.after.today},
            must_find_rooms=False,
            kept_days=kept_days,
        )

    def _undo(self, undone, now):
        command = inverse_of(self._campus.history, undone.seq, self._campus.new_id(), OPERATOR, "undo", now)
        expected = self._model.copy()
        for name, section in undone.before.sections.items():
            if section != undone.after.sections[name] and name in undone.changed_requirements:
                expected.sections[name] = section
        for key, after in undone.after.closures.items():
            if (before := undone.before.closures.get(key, frozenset())) != after:
                expected.set_closure(key, (expected.closures[key] - (after - before)) | (before - after))
        is_last = undone.seq == self._campus.history.seq
        return Operation(command, expected, room_rules.undone(undone.before, undone.after), set(DAYS), is_last)

    def change_term_dates(self):
        name = self._term()
        term, command = self._model.terms[name], SetTermDates(self._campus.new_id(), name, OPERATOR)
        change = self._choice(["first", "last", "last", "add", "add", "drop", "drop"])
        if change in ("first", "last"):
            day = getattr(term, change) + timedelta(self._choice([-7, -2, -1, 1, 2, 7]))
            if not DAYS[7] <= day <= DAYS[-8] or (change == "first" and day > term.last - timedelta(14)):
                raise NotApplicable
            changed, command = replace(term, **{change: day}), command._replace(**{change: str(day)})
        elif change == "add":
            first = self._day(name)
            last = first + timedelta(self._choice([0, 2, 6]))
            changed = replace(term, breaks=tuple(sorted({*term.breaks, (first, last)})))
            command = command._replace(pauses=((str(first), str(last), "Holiday"),))
        else:
            dropped = self._pick(term.breaks)
            changed = replace(term, breaks=tuple(other for other in term.breaks if other != dropped))
            command = command._replace(drops=(str(dropped[0]),))
        expected = self._model.copy()
        expected.terms[name] = changed
        stated_days = set(term.days(skips_breaks=True) ^ changed.days(skips_breaks=True) | term.days() ^ changed.days())
        return Operation(command, expected, room_rules.followed_calendar, stated_days)

    def _request(self, term_name, *, dates=(), has_day=True, **series):
        name, term = self._campus.new_id(), self._model.terms[term_name]
        classrooms, labs = self._choice([(1, 0)] * 5 + [(2, 0), (1, 1), (0, 1)])
        seats, whole_term = self._choice([0, *ENROLLMENTS[:4]]), self._random.random() < 0.2
        section = Section(term_name, classrooms + labs, dict.fromkeys(DAYS, seats), **series)
        section = section.as_dates(dates) if dates else section.as_series(term)
        hours = () if section.is_all_week else to_hours(section.hours)
        requirements = Requirements(
            seats, hours=hours, group=name, weeks=to_weeks(section.weeks), dates=to_dates(dates)
        )
        if has_day:
            calendar = self._campus.calendar(term_name)
            requirements = apply_date_range(requirements, calendar, section.first, section.last, whole_term=whole_term)
        is_stated = dates or section.weeks or section.first or (section.last and section.last < self._today)
        may_start_today = not is_stated and section.has_met(term, self._today)
        if may_start_today and not (has_day and whole_term):
            # Without a day or without hours, only a conflict in the past makes a request start today.
            is_default = has_day and not section.is_all_week
            if is_default or not self._has_rooms(section, classrooms, labs):
                section = replace(section, since=self._today).as_series(term)
        expected = self._model.copy()
        expected.sections[name] = section
        return Operation(
            command=Reserve(name, FACULTY, "F", 1, "P", term_name, classrooms, labs, fit=requirements, accept=True),
            expected=expected,
            check_rooms=room_rules.granted(name),
            stated_days=set(DAYS) if is_stated or whole_term or not has_day else set(),
            must_find_rooms=self._has_rooms(section, classrooms, labs),
        )

    def _has_rooms(self, section, classrooms, labs):
        rooms = ROOMS
        if section.is_all_week and not section.since:
            # It takes its rooms outright, so even a meeting that a break or the term's end suppresses is in the way.
            used = {room for placed in self._campus.sections(section.term) for room, _ in placed.placements}
            used |= {room for room, _, _ in self._model.closed[section.term]}
            rooms = [room for room in ROOMS if not any(parts(room) & parts(other) for other in used)]
        return room_rules.has_rooms(self._model, section, rooms, classrooms, labs)

    def _relocation(self, term, scope, command, targets):
        names = self._model.active(term)
        rule = room_rules.relocated(names, scope, targets, may_lack_rooms=command.allow_unplaced)
        is_free = all(targets.values()) and room_rules.can_relocate(self._model, names, scope, targets)
        return Operation(command, self._model.copy(), rule, _stated_days(scope), is_free, scope)

    def _amendment(self, name, scope, amended, **values):
        command = self._editor(name).build_amendment(to_scope(scope), **values)
        rule = room_rules.amended(name, self._days(name, scope))
        return Operation(command, self._model.with_amended(name, amended), rule, _stated_days(scope))

    def _other_series_days(self, name, scope, bounds, stated_days, **values):
        section = self._model.sections[name]
        term = self._model.terms[section.term]
        amended = section.with_range(term, self._days(name, scope), stated_days, **bounds)
        if not stated_days and amended.has_met(term, self._today):
            amended = section.with_range(term, scope.days(term), stated_days, **bounds)
        operation = self._amendment(name, scope, amended, **values)
        old_days = section.running & term.days(skips_breaks=section.skips_breaks)
        operation.stated_days |= stated_days - old_days
        return operation

    def _release(self, name, scope):
        section, days = self._model.sections[name], self._days(name, scope)
        term, expected = self._model.terms[section.term], self._model.copy()
        if not section.without(days).meetings(term):
            expected.sections[name] = replace(section.without(set(DAYS)), is_released=True)
        elif scope.last or (scope.first and scope.first > self._today):
            expected.sections[name] = section.with_meetings(term, days)
        else:
            expected.sections[name] = replace(section.without(days), is_released=True)
        return Operation(self._release_command(name, scope), expected, room_rules.unchanged, _stated_days(scope), True)

    def _release_command(self, name, scope, rooms=()):
        base = self._campus.correction(self._model.sections[name].term)
        return build_release_command(base, (FACULTY, name), self._campus.booking(name), to_scope(scope), rooms)

    def _builder(self, term, scope):
        return CorrectionBuilder(self._campus.history, self._campus.correction(term), to_scope(scope))

    def _maybe_unplaced(self, command):
        return command._replace(allow_unplaced=self._random.random() < 0.5)

    def _closure(self, term, room, scope):
        days = scope.days(self._model.terms[term])
        return frozenset().union(*(facts(room, meeting) for meeting in weekly(scope.hours or ALL_WEEK, days)))

    def _pick(self, candidates):
        if not candidates:
            raise NotApplicable
        return self._choice(candidates)

    def _term(self):
        return self._choice(list(self._model.terms))

    def _day(self, term):
        days = sorted(self._model.terms[term].days())
        return self._choice([day for day in days if day.weekday() in (0, 2, 6)] if self._choice([0, 1]) else days)

    def _weeks(self):
        return frozenset(self._choice([[2], [3], [2, 3], [1, 3, 5], [3, 4, 5], [1, 2, 3, 4]]))

    def _section(self, condition=lambda name, section: True):
        return self._pick([name for name in self._model.active() if condition(name, self._model.sections[name])])

    def _series(self):
        return self._section(lambda _, section: section.hours and not section.is_all_week)

    def _rooms_of(self, name):
        return sorted(set().union(*self._model.rooms[name].values()))

    def _meeting_day(self, name):
        return self._pick(sorted(self._model.rooms[name])).day

    def _days(self, name, scope):
        section = self._model.sections[name]
        return scope.days(self._model.terms[section.term], section)

    def _scope(self, term, day=None):
        today, day = self._today, day or self._day(term)
        later = max(day, self._day(term))
        dated = [Scope(today, day), Scope(today, day, day), Scope(today, day, later), Scope(today, last=later)]
        return self._choice([Scope(today), Scope(today), Scope(today), Scope(), *dated])

    def _scope_of(self, name):
        return self._scope(self._model.sections[name].term, self._meeting_day(name))

    def _used_room(self):
        name = self._section()
        scope = self._scope_of(name)
        if self._random.random() < 0.15:
            scope = replace(scope, hours=((self._meeting_day(name).weekday(), 540, 600),))
        return self._model.sections[name].term, self._pick(self._rooms_of(name)), scope
