"""After random changes, every command, download, page and feed shows the same meetings under the same names."""

import csv
import re
from collections import Counter
from contextlib import closing
from datetime import date, timedelta
from random import Random
from typing import NamedTuple

import pytest
from icalendar import Calendar
from selectolax.lexbor import LexborHTMLParser

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from es.machine import Accepted
from nodes.rooms.principals import REQUESTER
from ops.cluster.grants.model import AccessGrant, hash_secret, now_us
from ops.services.export_rows import COLUMNS
from ops.web.api.handler_context import ApiContext
from ops.web.authentication import UserSessions
from ops.web.live.log_follower import FollowerStatus, LogFollower
from projections.rooms.commands import Amendment, CorrectPlacements, PlacementChange, Release, Reserve
from projections.rooms.directory.grants import FEED
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import Requirements
from projections.rooms.queries.undo import UndoRefused, inverse_of
from tests.unit.ops.command import aulario, json_lines
from tests.unit.ops.web.dated_site import Site
from tests.unit.rooms.attributed_campus import AttributedCampus
from tests.unit.rooms.spring_campus import OPERATOR, ROOMS, TERM, TODAY

FIRST_DAY, LAST_DAY, BREAK_WEEK = date(2027, 2, 22), date(2027, 4, 9), 5
CLASS_DAYS = [
    FIRST_DAY + timedelta(weekday, weeks=week - 1) for week in range(1, 8) if week != BREAK_WEEK for weekday in (0, 2)
]
"""All bookings meet on Mondays and Wednesdays."""
UPCOMING_DAYS = [day for day in CLASS_DAYS if str(day) >= TODAY]
HOURS = (["MO 10:00-12:00"], ["MO 14:00-15:30", "WE 14:00-15:30"], ["WE 11:00-12:00"], ["WE 16:00-18:00"])
KINDS = ("book", "rename", "move", "reschedule", "cancel", "release", "undo")
LECTURERS = "ana@example.edu", "bo@example.edu"


class Meeting(NamedTuple):
    day: date
    start: str
    end: str
    room: str
    name: str


def lecturers_of(key):
    """Return one lecturer, the other or both."""
    return (LECTURERS[:1], LECTURERS[1:], LECTURERS)[int(key[1:]) % 3]


class History:
    """Random operations on a running term. `names` holds each booking's name according to the commands alone."""

    def __init__(self, seed):
        self.random, self.campus, self.succeeded = Random(seed), AttributedCampus(), Counter()
        self.names, self.released, self._names_before_correction = {}, set(), {}

    def play(self, count):
        for number in range(count):
            kind = "book" if number < 4 else self.random.choices(KINDS, (2, 3, 4, 2, 2, 1, 3))[0]
            key = self.random.choice(sorted(self.names) or [None])
            self.succeeded[kind] += bool(getattr(self, kind)(key, f"t{number}"))
        return self

    def book(self, _, key):
        requirements = Requirements(hours=parse_meeting_times(self.random.choice(HOURS)), group="01")
        requirements = requirements._replace(accounts=lecturers_of(key))
        program_id = len(self.campus.batches)
        request = Reserve(key, 1, "F1", program_id, f"Art {key}", TERM, 1, 0, fit=requirements, accept=True)
        answer = self.campus.do(request)
        if answer.classrooms:
            self.names[key] = f"Art {key} 01"
        return answer.classrooms

    def rename(self, key, new_id):
        name = f"Drawing {new_id} 02"
        if is_renamed := self._correct(new_id, amendments=(Amendment(1, key, name=name),)):
            self._names_before_correction[self.campus.batches[-1].last_seq] = {key: self.names[key]}
            self.names[key] = name
        return is_renamed

    def move(self, key, new_id):
        [booking] = self.campus.history().bookings_with_id(key)
        rooms = [ROOMS.ids[placement.room] for placement in booking.placements] or [""]
        change = PlacementChange(1, key, self.random.choice(rooms), self.random.choice(ROOMS.ids))
        return self._correct(new_id, changes=(change,), **self._some_days())

    def reschedule(self, key, new_id):
        amendment = Amendment(1, key, hours=parse_meeting_times(self.random.choice(HOURS)))
        return self._correct(new_id, amendments=(amendment,), since=TODAY)

    def cancel(self, key, new_id):
        day = str(self.random.choice(UPCOMING_DAYS))
        return self._correct(new_id, amendments=(Amendment(1, key, cancels=True),), since=TODAY, first=day, last=day)

    def release(self, key, _):
        is_released = isinstance(self.campus.decide(Release(key, 1, OPERATOR, "ended", since=TODAY)), Accepted)
        if is_released:
            self.released.add(key)
        return is_released

    def undo(self, _, new_id):
        seq = max(self._names_before_correction, default=0)
        try:
            command = inverse_of(self.campus.history(), seq, new_id, OPERATOR, "undo")
        except UndoRefused:
            return False
        if is_undone := isinstance(self.campus.decide(command), Accepted):
            self.names |= self._names_before_correction.pop(seq)
        return is_undone

    def _some_days(self):
        first, last = sorted(map(str, self.random.choices(UPCOMING_DAYS, k=2)))
        return self.random.choice([{}, {"since": TODAY}, {"since": TODAY, "first": first, "last": last}])

    def _correct(self, new_id, **fields):
        command = CorrectPlacements(new_id, TERM, OPERATOR, "test", **fields)
        if is_corrected := isinstance(self.campus.decide(command), Accepted):
            self._names_before_correction[self.campus.batches[-1].last_seq] = {}
        return is_corrected


def weekly_meetings(hours, weeks, room, name):
    """Expand `MO 10:00-12:00` in weeks such as `1-3, 6`, or in all weeks."""
    weekday, start, end = re.split("[ -]", hours)
    mask = parse_week_ranges(weeks) if weeks else -1
    days = (day for day in CLASS_DAYS if DAYS[day.weekday()] == weekday and mask >> (day - FIRST_DAY).days // 7 & 1)
    return {Meeting(day, start, end, room, name) for day in days}


def from_allocations(rows):
    meetings = set()
    for row in rows:
        whole = [{"room": room, "times": [row]} for room in row["classrooms"]]
        for placement in row.get("placements", whole):
            for period in placement["times"] if placement["room"] else ():
                for hours in period["hours"]:
                    meetings |= weekly_meetings(hours, period.get("weeks"), placement["room"], row["display_name"])
    return meetings


def from_timetable(rows):
    meetings = set()
    for row in rows:
        hours, weeks = "{day} {start}-{end}".format(**row), row["weeks"] and row["weeks"].split(", ")
        meetings |= weekly_meetings(hours, weeks, row["room"], row["display_name"])
    return meetings


def from_calendar(text):
    meetings = set()
    for event in Calendar.from_ical(text).walk("VEVENT"):
        start, end = event["DTSTART"].dt, event["DTEND"].dt
        if event.get("STATUS") != "CANCELLED" and event.get("LOCATION") in ROOMS.ids:
            meetings.add(Meeting(start.date(), f"{start:%H:%M}", f"{end:%H:%M}", event["LOCATION"], event["SUMMARY"]))
    return meetings


def from_blocks(element, day, room):
    """Read the meetings of a dated page, without the notices of those that no longer take place there."""
    blocks = element.css(".track .entry:not(.is-changed)")
    texts = ((block.css_first(".entry-times").text(), block.css_first("b").text(deep=False)) for block in blocks)
    return {Meeting(day, *times.split("–"), room, name.strip()) for times, name in texts}


def on_days(meetings, days):
    return {meeting for meeting in meetings if meeting.day in days}


def check_commands(history, directory, expected, days):
    assert aulario("init", "--dir", directory).returncode == 0
    with closing(LmdbLog.open(directory / "server-a")) as log:
        log.write(LogWrite(history.campus.batches, commit_seq=history.campus.batches[-1].last_seq))

    def rows(*words):
        process = aulario(*words, "--dir", directory, "-o", "json")
        assert process.returncode == 0, process.stderr
        return json_lines(process.stdout)

    released_names = {history.names[key] for key in history.released}
    active = {meeting for meeting in expected if meeting.name not in released_names}
    for command in ("allocations", "replay"):
        assert on_days(from_allocations(rows(command)), UPCOMING_DAYS) == on_days(expected, UPCOMING_DAYS), command
        assert from_allocations(rows(command, "--whole-term")) == active, command
    assert from_timetable(rows("room", "week", "--term", TERM, "--whole-term")) == expected
    for day in days:
        listed = [row for row in rows("room", "week", "--on", day) if row["room"]]
        meetings = {Meeting(day, row["start"], row["end"], row["room"], row["display_name"]) for row in listed}
        assert meetings == on_days(expected, [day])
    name = min(meeting.name for meeting in active)
    selected = {meeting for meeting in expected if meeting.name == name}
    for command, read in ((("allocations",), from_allocations), (("room", "week"), from_timetable)):
        assert read(rows(*command, "--term", TERM, "--whole-term", "--program", name[:-3])) == selected, command


def check_api_and_downloads(site, expected):
    assert from_timetable(site.api("/meetings?whole_term=true&limit=1000")["meetings"]) == expected
    assert from_calendar(site.get("/api/calendar.ics")) == from_calendar(site.get("/aulas/semana.ics")) == expected
    for day in CLASS_DAYS:
        meetings = {
            Meeting(day, row["start"][11:16], row["end"][11:16], room, row["display_name"])
            for room in ROOMS.ids
            for row in site.api(f"/day?room={room}&date={day}")["classes"]
        }
        assert meetings == on_days(expected, [day])
    _, *lines = csv.reader(site.get("/aulas/semana.csv").splitlines())
    rows = (dict(zip(COLUMNS, line, strict=False), display_name=line[-1]) for line in lines)
    assert on_days(from_timetable(rows), UPCOMING_DAYS) == on_days(expected, UPCOMING_DAYS)


def check_pages(site, expected, days):
    for day in days:
        grid = LexborHTMLParser(site.get(f"/aulas?fecha={day}")).css(".room-row")
        meetings = set().union(*(from_blocks(row, day, row.css_first("h3").text()) for row in grid))
        assert meetings == on_days(expected, [day])
        for room in ROOMS.ids:
            columns = LexborHTMLParser(site.get(f"/aulas/semana?aula={room}&fecha={day}")).css("[data-column]")
            assert from_blocks(columns[day.weekday()], day, room) == {each for each in meetings if each.room == room}
    for room in ROOMS.ids:
        shown = set()
        door_sign = LexborHTMLParser(site.get(f"/aulas/semana?aula={room}&vista=tipica"))
        for weekday, column in enumerate(door_sign.css(".day")):
            for block in column.css(".meets .lines"):
                times, *group = (span.text() for span in block.css("b ~ span"))
                name = " ".join((block.css_first("b").text(deep=False).strip(), *group))
                shown.add((weekday, *times.split("–"), name))
        upcoming = (each for each in on_days(expected, UPCOMING_DAYS) if each.room == room)
        assert shown == {(day.weekday(), start, end, name) for day, start, end, _, name in upcoming}, "the door sign"


def check_personal_outputs(history, site, expected, account):
    names = {name for key, name in history.names.items() if account in lecturers_of(key)}
    own = {meeting for meeting in expected if meeting.name in names}
    sessions = UserSessions(site.config, site.directory)
    site.headers["cookie"] = f"aulario-http={sessions.sign_in(sessions.create_named_link(None, account, [REQUESTER]))}"
    # Only a primary creates personal feeds, and none runs here.
    sessions.grants.files.write(AccessGrant(FEED, hash_secret(account), account, now_us(), subject="person"))
    feed = site.get(f"/calendario/{account}.ics")
    assert from_calendar(feed) == from_calendar(site.get("/mi-semana.ics")) == own
    shown = set()
    for week in range(7):
        page = LexborHTMLParser(site.get(f"/mi-semana?fecha={FIRST_DAY + timedelta(weeks=week)}"))
        for entry in page.css("#week li:has(strong)"):
            day = date.fromisoformat(entry.parent.id.removeprefix("day-"))
            times, room, name = (entry.css_first(selector).text() for selector in (".num", "strong", "b"))
            shown.add(Meeting(day, *times.split("–"), room, name))
    assert shown == own


def read_feeds(site):
    grants = UserSessions(site.config, site.directory).grants
    paths = (grants.create_feed("room", room).path for room in ROOMS.ids)
    return set().union(*(from_calendar(site.get(path)) for path in paths))


@pytest.mark.slow
def test_all_outputs_agree_on_the_name_room_and_time_of_each_meeting(tmp_path, monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 07:00")
    # No process follows a log here; `Site` applies the batches itself.
    monkeypatch.setattr(ApiContext, "require_current_data", lambda _: None)
    monkeypatch.setattr(LogFollower, "has_caught_up", lambda _: True)
    monkeypatch.setattr(LogFollower, "freshness", lambda _: FollowerStatus(True, 1, 0, 0, None, {}))
    succeeded = Counter()
    for seed in range(4):
        history = History(seed).play(30)
        (directory := tmp_path / str(seed)).mkdir()
        site, days = Site(history.campus, directory), history.random.sample(CLASS_DAYS, 3)
        expected = read_feeds(site)
        assert {meeting.name for meeting in expected} == set(history.names.values())
        check_api_and_downloads(site, expected)
        check_pages(site, expected, days)
        check_commands(history, directory / "cluster", expected, days)
        for account in LECTURERS:
            check_personal_outputs(history, site, expected, account)
        succeeded += history.succeeded
    assert set(succeeded) == set(KINDS), "some kinds of operation never succeed, so they are not tested"
