"""Read the dated meetings that a campus's pages, API, feeds and downloads show."""

import csv
import json
import re
from contextlib import contextmanager
from datetime import date, datetime, timedelta
from functools import cache
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch
from urllib.parse import parse_qsl, urlencode, urlsplit

from dateutil.rrule import rruleset, rrulestr
from icalendar import Event
from selectolax.lexbor import LexborHTMLParser

from ops.cluster.sign_in_codes import create_sign_in_code
from ops.web.api.tokens import READ_ONLY, create_token
from tests.laws.campus import TERM, run_command
from tests.web.public_site import PublicSite

SHOWN_BLOCKS = "li.entry:not(.is-changed, .is-closed)"


class ShownMeeting(NamedTuple):
    """Times are minutes."""

    day: date
    start: int
    end: int
    room: str
    name: str


@contextmanager
def published(campus):
    with (
        patch("ops.web.api.handler_context.ApiContext.require_current_data"),  # no process follows a log here
        patch("ops.web.live.log_verification.LogVerifier.verify_if_stale"),
    ):
        yield Publications(campus)


class Publications:
    """Each public method yields the meetings of one kind of output."""

    def __init__(self, campus):
        directory = Path("cluster").absolute()
        self.campus = campus
        self.site = PublicSite(campus.driver, directory, term=TERM)
        people = self.site.people
        self.staff_headers = {
            "cookie": f"aulario-http={people.sign_in(create_sign_in_code(directory, ''))}",
            "authorization": f"Bearer {create_token(people, 'test', [READ_ONLY]).secret}",
        }
        self._feed_paths = {}

    def get(self, path, **query):
        is_public = path.startswith(("/horario", "/calendario/"))
        reply = self.site.send(f"{path}?{urlencode(query)}", **({} if is_public else self.staff_headers))
        assert reply.status == 200, (path, query, reply)
        return reply.text

    def day_page(self, path, day):
        page = LexborHTMLParser(self.get(path, fecha=day))
        for row in page.css(".room-row"):
            for block in row.css(SHOWN_BLOCKS):
                yield _meeting_of_block(block, day, row.css_first("h3").text())

    def week_page(self, path, day, **subject):
        """Read the week of a room (`aula`) or of a class (`grupo`)."""
        page = LexborHTMLParser(self.get(path, fecha=day, **subject))
        for column in page.css("[data-column]"):
            column_day = _date_in(column.css_first("h2 a").attributes["href"])
            for block in column.css(SHOWN_BLOCKS):
                yield _meeting_of_block(block, column_day, subject.get("aula"))

    def booking_page(self, name, day):
        [booking] = [each for each in self.campus.history.bookings(TERM, ["confirmed"]) if each.name == name]
        page = LexborHTMLParser(
            self.get("/reunion", solicitud=booking.number, fecha=day, hora="00:00", sesiones="todas")
        )
        for link in page.css(".meeting-list a:not(.cancelled)"):
            _, hours, room = (span.text() for span in link.css("span"))
            yield ShownMeeting(_date_in(link.attributes["href"]), *_minutes_in(hours), room, name)

    def api_day(self, room, day):
        for row in json.loads(self.get("/api/day", room=room, date=day))["classes"]:
            start, end = (datetime.fromisoformat(row[name]) for name in ("start", "end"))
            yield _meeting_between(start, end, room, row["display_name"])

    def command_day(self, day):
        for row in csv.DictReader(run_command("room", "week", "--on", day, "-o", "csv").stdout.splitlines()):
            minutes = _minutes_in(f"{row['start']}-{row['end']}")
            yield ShownMeeting(date.fromisoformat(row["date"]), *minutes, row["room"], row["display_name"])

    def feed(self, room):
        if room not in self._feed_paths:
            self._feed_paths[room] = self.site.people.grants.create_feed("room", room)[1]
        return self.calendar_file(self._feed_paths[room])

    def calendar_file(self, path, **query):
        for text in re.findall(r"BEGIN:VEVENT.*?END:VEVENT", self.get(path, **query), re.DOTALL):
            if "STATUS:CANCELLED" not in text:
                yield from _meetings_of_event(text)


@cache  # parsing is slow, and most events are in several files
def _meetings_of_event(text):
    event = Event.from_ical(text)
    first_start = event["DTSTART"].dt
    starts = rruleset()
    starts.rdate(first_start)
    if "RRULE" in event:
        starts.rrule(rrulestr(event["RRULE"].to_ical().decode(), dtstart=first_start))
    for start in event.exdates:
        starts.exdate(start)
    duration = event["DTEND"].dt - first_start
    room, name = str(event.get("LOCATION", "")), str(event["SUMMARY"])
    return [_meeting_between(start, start + duration, room, name) for start in starts]


def _meeting_between(start, end, room, name):
    return ShownMeeting(start.date(), 60 * start.hour + start.minute, 60 * end.hour + end.minute, room, name)


def _meeting_of_block(block, day, room):
    minutes = _minutes_in(block.css_first(".entry-times").text())
    if not room:  # a meeting that has moved names its room only in the note
        room = (block.css_first(".entry-room") or block.css_first("em")).text().partition(" instead of ")[0]
    return ShownMeeting(day, *minutes, room, block.css_first("b").text(deep=False))


def _minutes_in(text):
    return [60 * int(hour) + int(minute) for hour, minute in re.findall(r"(\d+):(\d+)", text)]


def _date_in(url):
    return date.fromisoformat(dict(parse_qsl(urlsplit(url).query))["fecha"])


def compare_outputs(publications, expected, days, rooms, names):
    """Yield the name of each output, the meetings that it shows, and those of `expected` that it should show.

    Calendars are read whole, and pages only for some days. Some outputs are read for a few rooms and classes.
    """
    read = publications

    def on_days(first, count):
        return [each for each in expected if 0 <= (each.day - first).days < count]

    def in_room(meetings, room):
        return [each for each in meetings if each.room == room]

    def of_class(meetings, name):
        return [each for each in meetings if each.name == name]

    for day in days:
        yield "staff day", read.day_page("/aulas", day), on_days(day, 1)
        yield "public day", read.day_page("/horario", day), on_days(day, 1)
        yield "room week --on", read.command_day(day), on_days(day, 1)
        for room in rooms:
            yield "API day", read.api_day(room, day), in_room(on_days(day, 1), room)
    for monday in sorted({day - timedelta(day.weekday()) for day in days}):
        week = on_days(monday, 7)
        for room in rooms:
            yield "staff week", read.week_page("/aulas/semana", monday, aula=room), in_room(week, room)
            yield "public week", read.week_page("/horario/semana", monday, aula=room), in_room(week, room)
        for name in names:
            yield "class's week", read.week_page("/horario/semana", monday, grupo=name), of_class(week, name)
    for name in names:
        yield "class's page", read.booking_page(name, days[0]), of_class(expected, name)
        yield "class's feed", read.calendar_file("/horario/semana.ics", grupo=name), of_class(expected, name)
    for room in rooms:
        yield "room's feed", read.feed(room), in_room(expected, room)
        yield "public feed", read.calendar_file("/horario/semana.ics", aula=room), in_room(expected, room)
    term_days = read.campus.calendar.days
    yield "API calendar", read.calendar_file("/api/calendar.ics"), expected
    yield "download", read.calendar_file("/aulas/semana.ics"), expected
    yield "weekly download", read.calendar_file("/aulas/semana.ics", desde=term_days[0], hasta=term_days[-1]), expected
