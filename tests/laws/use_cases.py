"""Turn a step into a command or a call, with what its user means to touch and to achieve.

A step is a dictionary of plain values. `meeting` names a section, a date and a start, never an id, so that earlier
steps can be deleted. `scope` is "on" for that date, "from" for that date and later ones, or "" for the rest of the
term. `choice` is a small number that selects a variant.
"""

import json
import shlex
from collections.abc import Callable
from datetime import date
from itertools import combinations
from pathlib import Path
from typing import NamedTuple

from tests.laws.calls import make_call
from tests.laws.campus import LAST_DAY, NEW_VERSION, TERM, run_command
from tests.laws.course_list import CourseList, changed_aspects, overlap, times_in_breaks, times_of, weekly_hours_of
from tests.laws.timetable import ASPECTS, DETAILS, EXAM, PEOPLE, ROOM, SIZE, TIME, differences, section_of

REASON, JSON = ("--reason", "test"), ("-o", "json")
_FIELD_OF_COLUMN = {
    "Faculty": "faculty", "Course": "program", "Section": "group", "Students": "seats", "Hours": "hours", "CRN": "id",
    "Weeks": "weeks", "Needs": "needs", "Date": "on", "Taught with": "cross_list",
}  # fmt: skip


class Action(NamedTuple):
    """A command's `words` or a `call`, which may change the `aspects` of sections from day `first` to `last`.

    If it is accepted, `effect` must hold for the list of those sections' meetings on these days that have not ended.
    With `crashes_after`, a first attempt ends after that many calls to the server.
    """

    aspects: dict[str, set[str]]
    words: tuple = ()
    call: tuple = ()
    first: date | None = None
    last: date | None = None
    effect: Callable = lambda _meetings: True
    listed: CourseList | None = None
    crashes_after: int = 0

    def run(self, *options):
        if self.call:
            return make_call(*self.call)
        if self.listed:
            Path("list.csv").write_text(self.listed.text)
        return run_command(*self.words, *options)

    def covers(self, day):
        return (self.first or date.min) <= day <= (self.last or date.max)

    @property
    def shell_line(self):
        if self.call:
            return f"python -m tests.laws.calls {shlex.quote(json.dumps(self.call))}"
        file = f"cat > list.csv <<'END'\n{self.listed.text}END\n" if self.listed else ""
        file += f"# Kill a first attempt after {self.crashes_after} commands.\n" if self.crashes_after else ""
        return file + shlex.join(["aulario", *map(str, self.words)])


class NoSuchMeeting(Exception):
    """The step names a meeting that does not exist, because an earlier step was deleted."""


class UseCases:
    """Each public method is a kind of step. Its parameters are the values that the step has."""

    def __init__(self, story):
        self._story = story

    # -- Lists

    def import_list(self, rows, columns, options):
        listed = CourseList(rows, columns, options)
        name = ("--list", listed.name) if listed.name else ()
        # The laws know a list's choice only from its options, whereas the default depends on its bookings.
        rooms = () if "--keep-rooms" in options else ("--no-keep-rooms",)
        # A row without dates is weekly, which the import would ask about if most other rows have a single date.
        has_undated_row = "Dates" in columns and not all(row.get("Dates") for row in rows)
        roles = ("--column", "Dates=dates") if has_undated_row else ()
        words = "import", "list.csv", "--yes", *NEW_VERSION, *name, *options, *rooms, *roles, *JSON
        return Action(self._named_by(listed), words, listed=listed)

    def import_after_crash(self, rows, columns, options, choice):
        return self.import_list(rows, columns, options)._replace(crashes_after=2 + choice)

    def import_rows(self, rows, columns, options):
        """The API retries denials. It combines rows only by their codes."""
        releases_missing = "--release-missing" in options
        replace = "--replace" in options
        columns = [column for column in columns if column in {*_FIELD_OF_COLUMN, "Title", "accounts"}]
        rows = [row for row in rows if row.get("Status") != "Cancelled"]
        options = ["--again", "--cross-listed", *["--replace"] * replace, *["--release-missing"] * releases_missing]
        listed = CourseList(rows, columns, options)
        sections = []
        for row in rows:
            fields = {_FIELD_OF_COLUMN[name]: row.get(name) for name in columns if name in _FIELD_OF_COLUMN}
            fields |= {"details": {"title": row.get("Title")}} if "Title" in columns else {}
            sections.append(fields | ({"accounts": row.get("accounts", "").split()} if "accounts" in columns else {}))
        call = "import_rows", "", sections, releases_missing, listed.name, replace
        return Action(self._named_by(listed), call=call, listed=listed)

    def undo_import(self):
        return self._undo("import", ("undo-import", "--yes", *JSON))

    def _named_by(self, listed):
        story, aspects = self._story, {}
        for section, rows in listed.sections.items():
            former_rows = story.rows.get(section)
            aspects[section] = changed_aspects(former_rows, rows, story.today) if former_rows else set(ASPECTS)
            # A range that omits its past meetings may be left with only holidays, and then asks for those.
            if times_in_breaks(rows, story.holidays) - times_in_breaks(former_rows or (), story.holidays):
                aspects[section] |= set(ASPECTS)
            new_options = set(listed.options) ^ set(story.options.get(section, ()))
            if new_options & {"--keep-rooms", "--apart"}:
                aspects[section] |= {ROOM}
            # Overlapping rows may become one class or several, and each part has the details of its first row.
            is_regrouped = aspects[section] or rows[0].keys() != story.rows[section][0].keys()
            if is_regrouped and rows[1:]:
                aspects[section] |= set(ASPECTS) if any(overlap(*pair) for pair in combinations(rows, 2)) else {DETAILS}
            if "--cross-listed" in new_options and len(listed.possible_partners(section)) > 1:
                aspects[section] |= {ROOM, SIZE, DETAILS, PEOPLE}
        if "--release-missing" in listed.options:
            aspects |= {section: set(ASPECTS) for section in story.missing_from(listed)}
        return aspects

    # -- New bookings

    def book(self, name, size, hours, person, choice):
        program, group = name.split()
        words = "request", program, 1, 0, "--faculty", 1 + choice % 2, "--group", group
        words += "--seats", size, "--when", hours
        words += "--account", person, "--transaction-id", self._new_id(), "--new", *JSON
        return self._new_booking(section_of(name), hours, lambda each: person in each.people, words=words)

    def book_talk(self, name, room, when):
        program, group = name.split()
        words = "request", program, 1, 0, "--faculty", 2, "--group", group, "--need", room, "--when", when
        words += "--transaction-id", self._new_id(), "--new", *JSON
        return self._new_booking(section_of(name), when, lambda each: each.rooms == (room,), words=words)

    def book_exam(self, name, size, when, rooms, person):
        values = {"seats": size, "when": when, "title": EXAM, "account": person}
        call = "book_rooms", "", self._new_id(), name, rooms, values
        return self._new_booking(section_of(name, EXAM), when, lambda each: set(each.rooms) == set(rooms), call=call)

    def spread_exam(self, name, size, when, person):
        program, group = name.split()
        words = "request", program, "--spread", "--faculty", 1, "--group", group, "--seats", size, "--when", when
        words += "--detail", f"title={EXAM}", "--account", person, "--transaction-id", self._new_id(), "--new", *JSON
        return self._new_booking(section_of(name, EXAM), when, lambda each: each.seats >= size, words=words)

    def hold(self, name, size, hours, choice):
        call = "hold", "", self._new_id(), name, [], {"seats": size, "when": hours}, choice % 3 > 0
        action = self._new_booking(section_of(name), hours, lambda each: each.seats >= size, call=call)
        return action if call[-1] else Action(action.aspects, call=call)

    def ask(self, when, room, person):
        name = f"Talk {self._new_id()}"
        call = "hold", person, self._new_id(), name, [room], {"seats": 10, "when": when}, None
        return self._new_booking(section_of(name), when, lambda each: each.people == (person,), call=call)

    def approve(self, meeting, room, choice):
        _, booking = self._find(meeting)
        words = "approve", booking.transaction_id, *(("--room", room) if choice % 2 else ())
        return self._change(meeting, "", [ROOM], lambda each: each.rooms == (room,) or not choice % 2, words=words)

    def reject(self, meeting):
        return self._removal(meeting, "", words=("reject", self._find(meeting)[1].transaction_id, *REASON))

    def withdraw(self, meeting):
        _, booking = self._find(meeting)
        return self._removal(meeting, "", call=("answer", booking.owner, booking.transaction_id, False))

    def _new_id(self):
        return self._story.now.strftime("%m%d%H%M")

    def _new_booking(self, section, when, has_effect, **how):
        wanted = {
            time for time in times_of(when) if time[0] > self._story.today and time[0] not in self._story.holidays
        }

        def effect(meetings):
            return wanted <= {each.time for each in meetings if has_effect(each)}

        return Action({section: set(ASPECTS)}, effect=effect, **how)

    # -- Changes of one booking

    def resize(self, meeting, scope, size):
        return self._amend(meeting, scope, [SIZE, ROOM], lambda each: each.size == size, "--seats", size)

    def resize_exam(self, meeting, size):
        return self._amend(meeting, "", [SIZE, ROOM], lambda each: each.size == size, "--detail", f"headcount={size}")

    def resize_spread(self, meeting, size):
        return self.resize(meeting, "", size)

    def resize_by_api(self, meeting, size):
        call = "correct", "", [self._find(meeting)[1].transaction_id], {"seats": size}
        return self._change(meeting, "", [SIZE, ROOM], lambda each: each.size == size, call=call)

    def require_feature(self, meeting):
        return self._amend(meeting, "", [ROOM], lambda each: set(each.rooms) <= {"Medium", "Lab"}, "--need", "pc")

    def rename(self, meeting):
        former = self._find(meeting)[1].name
        name = f"{former[:3]}istry {former.split()[-1]}"
        return self._amend(meeting, "", [DETAILS], lambda each: each.details[0] == name, "--name", name)

    def hand_over(self, meeting, scope, person):
        def has_effect(each):
            return set(each.people) - {self._find(meeting)[1].owner} <= {person} <= set(each.people)

        return self._amend(meeting, scope, [PEOPLE], has_effect, "--account", person)

    def substitute(self, meeting, scope, person):
        former = "".join(self._find(meeting)[0].people[:1])

        def has_effect(each):
            return former == person or former not in each.people or former == self._find(meeting)[1].owner

        return self._amend(meeting, scope, [PEOPLE], has_effect, "--account", person, "--instead-of", former)

    def change_hours(self, meeting, scope, hours):
        def has_effect(each):
            return each.time in times_of(hours) or (each.section, *each.time) in self._story.moved

        return self._amend(meeting, scope.replace("on", ""), [TIME, ROOM], has_effect, "--when", hours)

    def change_last_day(self, meeting, choice):
        last = LAST_DAY if choice % 2 else date.fromisoformat(meeting[1])
        return self._amend(meeting, "", [TIME, ROOM], lambda each: each.day <= last, "--until", last)

    def reschedule(self, meeting, when, by_page):
        [(day, start, end)] = times_of(when)
        if by_page:
            action = self._change(
                meeting, "on", [TIME, ROOM], call=self._page_call("reschedule", meeting, "on", str(day), start, end)
            )
        else:
            action = self._amend(meeting, "on", [TIME, ROOM], None, "--when", when)
        days = day, action.first

        def effect(meetings):
            return day <= self._story.today or (day, start, end) in [each.time for each in meetings]

        return action._replace(first=min(days), last=max(days), effect=effect)

    def move_meeting(self, meeting, scope, room):
        former, scope = self._find(meeting)[0], scope or "from"
        call = self._page_call("move", meeting, scope, room)
        return self._change(
            meeting, scope, [ROOM], lambda each: each.time != former.time or room in each.rooms, call=call
        )

    def swap_meeting(self, meeting, scope, choice):
        former, scope = self._find(meeting)[0], scope or "from"
        call = self._page_call("swap", meeting, scope, choice)
        return self._change(
            meeting, scope, [ROOM], lambda each: each.time != former.time or each.rooms != former.rooms, call=call
        )

    def cancel(self, meeting, by_page, choice):
        found, booking = self._find(meeting)
        if by_page:
            lecturer = "".join(found.people[:1]) if choice % 2 and self._story.has_rules else ""
            name, _, *arguments = self._page_call("cancel", meeting, "on")
            return self._removal(meeting, "on", call=(name, lecturer, *arguments))
        during = weekly_hours_of(found.day, found.hours)
        return self._removal(
            meeting, "on", words=(*self._release_words(booking), "--on", found.day, "--during", during)
        )

    def restore(self, meeting, by_page):
        found, booking = self._find(meeting, self._story.cancelled)
        how = {"words": ("change", booking.transaction_id, "--on", found.day, "--restore", *JSON)}
        if by_page:
            how = {"call": ("restore_meeting", "", [booking.transaction_id, str(found.day), found.start])}

        def effect(meetings):
            return found.has_ended(self._story.now) or bool(meetings)

        return Action({found.section: {TIME}}, first=found.day, last=found.day, effect=effect, **how)

    def release(self, meeting, scope):
        scope = scope.replace("on", "")
        return self._removal(
            meeting, scope, words=(*self._release_words(self._find(meeting)[1]), *self._days(meeting, scope))
        )

    def release_room(self, meeting):
        found, booking = self._find(meeting)
        room = "".join(found.rooms[:1])
        words = *self._release_words(booking), "--room", room
        return self._change(meeting, "", [ROOM], lambda each: room not in each.rooms, words=words)

    def dismiss(self, meeting):
        return self._removal(meeting, "", words=("dismiss", self._find(meeting)[1].transaction_id))

    def accept_offer(self, meeting, choice):
        found, booking = self._find(meeting)
        call = "accept_offer", "", booking.transaction_id, choice, self._new_id()

        def effect(meetings):
            return found.number not in [each.number for each in meetings if each.day > self._story.today]

        return Action({found.section: {TIME, ROOM}}, call=call, effect=effect)

    def undo_offer(self, meeting):
        found, booking = self._find(meeting)
        return self._removal(meeting, "", call=("undo_offer", "", booking.transaction_id))._replace(
            aspects={found.section: {TIME, ROOM}}
        )

    def _find(self, meeting, candidates=None):
        for each in self._story.timetable if candidates is None else candidates:
            if [each.section, str(each.day), each.start] == list(meeting):
                return each, self._story.campus.history.booking_by_number(each.number)
        raise NoSuchMeeting

    def _change(self, meeting, scope, aspects, has_effect=None, **how):
        """`has_effect` must hold for each of the booking's meetings in the scope."""
        found = self._find(meeting)[0]

        def effect(meetings):
            return all(has_effect(each) for each in meetings if each.number == found.number and has_effect)

        first, last = found.day if scope else None, found.day if scope == "on" else None
        return Action({found.section: set(aspects)}, first=first, last=last, effect=effect, **how)

    def _amend(self, meeting, scope, aspects, has_effect, *options):
        words = "change", self._find(meeting)[1].transaction_id, *options, *self._days(meeting, scope), *JSON
        return self._change(meeting, scope, aspects, has_effect, words=words)

    def _removal(self, meeting, scope, **how):
        start = meeting[2]

        def has_effect(each):
            return each.start != start if scope == "on" else each.day <= self._story.today

        return self._change(meeting, scope, [TIME], has_effect, **how)

    def _page_call(self, verb, meeting, scope, *arguments):
        found, booking = self._find(meeting)
        choice = [booking.transaction_id, str(found.day), found.start, "".join(found.rooms[:1]), scope == "from"]
        return f"{verb}_meeting", "", choice, *arguments

    def _release_words(self, booking):
        return "release", booking.transaction_id, "--faculty", booking.faculty_id, *REASON, *JSON

    def _days(self, meeting, scope):
        return (f"--{scope}", meeting[1]) if scope else ()

    # -- Changes of rooms and of the term

    def move_room(self, meeting, scope, room, choice):
        source = "".join(self._find(meeting)[0].rooms[:1])
        return self._correct_rooms(meeting, scope, [source], "move", source, *[room] * (choice % 2))

    def swap_rooms(self, meeting, scope, room):
        rooms = ["".join(self._find(meeting)[0].rooms[:1]), room]
        history = self._story.campus.history
        confirmed = [each for each in self._story.timetable if history.booking_by_number(each.number).confirmed_seq]
        moved = {(each.number, each.time) for each in confirmed if each.rooms == (room,)}

        def effect(meetings):
            return all(each.rooms != (room,) for each in meetings if (each.number, each.time) in moved)

        action = self._correct_rooms(meeting, scope, rooms, "swap", *rooms)
        return action._replace(effect=effect) if rooms[0] != room else action

    def close_room(self, meeting, scope, choice):
        rooms = self._find(meeting)[0].rooms or ["Large"]
        room = rooms[choice % len(rooms)]
        return self._correct_rooms(
            meeting, scope, [room], "close", room, "--move", *["--allow-unplaced"] * (choice % 3 > 0)
        )

    def reopen_room(self, room, choice):
        displaced = self._story.displaced.get(room, ()) if choice % 3 else ()
        words = "room", "reopen", room, "--all", "--return" if choice % 3 else "--no-return", *REASON, *JSON
        return Action({section: {ROOM} for section in displaced}, words)

    def undo_correction(self):
        """Without a number, the command reverses only the last change, and no part of an import."""
        last = self._story.undoable.get("correction")
        needs_number = last and (last.is_partial or last.last_seq != self._story.campus.history.seq)
        return self._undo("correction", ("room", "undo", *([last.seq] if needs_number else []), *REASON, *JSON))

    def add_holiday(self, day):
        day = date.fromisoformat(day)
        words = self._story.campus.dates_command({*self._story.holidays, day}, self._story.calendar.exchanges)
        aspects = {each.section: {TIME} for each in self._story.timetable if each.day == day}
        return Action(aspects, (*words, *JSON), first=day, last=day)

    def exchange_days(self, day, target):
        """Let a holiday's classes meet on the date `target` or, without one, not at all. See the law `exchange`."""
        day, calendar = date.fromisoformat(day), self._story.calendar
        exchanges = {holiday: other for holiday, other in calendar.exchanges.items() if holiday != day}
        if target:
            exchanges[day] = date.fromisoformat(target)
        sections = *self._story.rows, *(each.section for each in self._story.timetable)
        aspects = {section: {TIME} for section in sections}
        return Action(aspects, (*self._story.campus.dates_command({*calendar.holidays, day}, exchanges), *JSON))

    def set_rules(self, choice):
        lock = "--lock-past" if choice % 2 else "--no-lock-past"
        return Action({}, ("term", "rules", TERM, "--open-to", "everyone", "--notice-hours", 0, lock))

    def close_term(self):
        aspects = {each.section: {TIME} for each in self._story.timetable}

        def effect(meetings):
            return all(each.day <= self._story.today for each in meetings)

        return Action(aspects, ("term", "close", TERM, "--drop-meetings", "--yes"), effect=effect)

    def _correct_rooms(self, meeting, scope, rooms, *words):
        action = self._change(meeting, scope, [], words=("room", *words, *self._days(meeting, scope), *REASON, *JSON))
        occupants = [each for each in self._story.timetable if set(each.rooms) & set(rooms) and action.covers(each.day)]

        def effect(meetings):
            return words.count(rooms[0]) > 1 or not any(rooms[0] in each.rooms for each in meetings)

        return action._replace(aspects={each.section: {ROOM} for each in occupants}, effect=effect)

    def _undo(self, kind, words):
        """If nothing else has happened since the change, the coming meetings must return to their former state."""
        story, aspects = self._story, {}
        _, before, after, is_partial, *_ = story.undoable.get(kind, (None, (), (), False))
        for difference in differences(before, after):
            aspects[difference.section] = set(ASPECTS)
        if is_partial:  # an import may move a class and move it back
            aspects = {each.section: set(ASPECTS) for each in after}
        former = [each for each in before if each.section in aspects and each.day > story.today]

        def effect(meetings):
            return (
                is_partial
                or after != story.timetable
                or not differences(former, [each for each in meetings if each.day > story.today])
            )

        return Action(aspects, words, effect=effect)
