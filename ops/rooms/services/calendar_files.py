"""Write sections as an iCalendar file (RFC 5545).

Importing `icalendar` takes a tenth of a second, so import this module only when a calendar is needed.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from datetime import UTC, date, datetime, time, timedelta
from functools import cache
from typing import Any, Final

from icalendar import Calendar, Timezone, TimezoneStandard, vDDDLists, vDDDTypes, vInt, vRecur, vText
from icalendar.parser import Contentline

from ops.rooms.services.calendar_events import CalendarEvent, dated_events, weekly_events
from ops.rooms.services.calendar_sections import CalendarSection, TermSections
from ops.terminal.output import printable
from ops.terminal.time_zone import with_zone
from projections.rooms.domain.meeting_times import DAYS

_DAY: Final = timedelta(days=1)
_LINE_BYTES_MAX: Final = 75
_PLAIN_UID: Final = re.compile(rf"[A-Za-z0-9-]{{1,{_LINE_BYTES_MAX - len('UID:')}}}")
_END: Final = b"END:VCALENDAR\r\n"


def dated_calendar(terms: Iterable[TermSections], name: str | None = None) -> bytes:
    """Return a calendar with one event for each meeting date. `name` is the title that a subscription gets.

    Times are in UTC, because some applications read times without a zone as UTC.
    """
    writer = _EventWriter(in_utc=True)
    sections = ((term, section) for term in terms for section in term.sections)
    return _calendar((writer.write(section, dated_events(term, section)) for term, section in sections), name)


def weekly_calendar(term: TermSections, first: date, last: date) -> bytes:
    """Return a calendar with weekly events from `first` to `last`. Raises InvalidDates.

    Times have no zone, so daylight saving changes do not shift a series.
    """
    writer = _EventWriter(in_utc=False)
    return _calendar(writer.write(section, weekly_events(term, section, first, last)) for section in term.sections)


def _calendar(events: Iterable[bytes], name: str | None = None) -> bytes:
    calendar, content = Calendar(), list(filter(None, events))
    calendar.add("version", "2.0")
    calendar.add("prodid", "-//Aulario//Aulario//EN")
    if name is not None:
        calendar.add("x-wr-calname", vText(printable(name)))
    if not content:
        calendar.add_component(_utc_zone())  # RFC 5545 requires a component, and users do not see this one
    header: bytes = calendar.to_ical().removesuffix(_END)
    return b"".join((header, *content, _END))


def _utc_zone() -> Timezone:
    zone, standard = Timezone(), TimezoneStandard()
    zone.add("tzid", "UTC")
    standard.add("dtstart", datetime.combine(date(1970, 1, 1), time()))
    standard.add("tzoffsetfrom", timedelta())
    standard.add("tzoffsetto", timedelta())
    zone.add_component(standard)
    return zone


class _Rule(vRecur):
    """A recurrence rule whose parts are in the order that earlier releases wrote."""

    canonical_order = ("FREQ", "BYDAY", "UNTIL")  # type: ignore[assignment]


class _EventWriter:
    """Serialize events property by property.

    Most properties repeat, so each is serialized once. `icalendar.Event` would take seconds for a large building.
    """

    def __init__(self, in_utc: bool) -> None:
        self._in_utc = in_utc
        self._text = cache(_text_property)
        self._version = cache(_version_properties)
        self._start_and_end = cache(self._time_properties)

    def write(self, section: CalendarSection, events: Iterable[CalendarEvent]) -> bytes:
        version = self._version(section.changed_us // 1_000_000, section.sequence)
        shared = version + self._text("SUMMARY", " / ".join(section.names))
        return b"".join(line for event in events for line in self._lines(event, shared))

    def _lines(self, event: CalendarEvent, shared: bytes) -> Iterator[bytes]:
        yield self._text("BEGIN", "VEVENT")
        yield _uid_property(event.uid)
        yield shared
        rule = event.recurrence
        if rule is None:
            yield self._start_and_end(event.day, event.day, event.time)
        elif event.time is None and not rule.excluded and len(rule.weekdays) == min(
            len(DAYS), (rule.until - event.day).days + 1
        ):  # fmt: skip
            yield self._start_and_end(event.day, rule.until, None)  # every day in a row is one long event
        else:
            yield self._start_and_end(event.day, event.day, event.time)
            until = rule.until if event.time is None else datetime.combine(rule.until, time(23, 59, 59))
            yield _property("RRULE", _Rule(freq="WEEKLY", byday=[DAYS[day] for day in rule.weekdays], until=until))
            if rule.excluded:
                starts = [day if event.time is None else self._moment(day, event.time[0]) for day in rule.excluded]
                yield _property("EXDATE", vDDDLists(starts))
        if event.rooms:
            yield self._text("LOCATION", ", ".join(event.rooms))
        if event.is_cancelled:
            yield self._text("STATUS", "CANCELLED")
        yield self._text("END", "VEVENT")

    def _time_properties(self, first: date, last: date, minutes: tuple[int, int] | None) -> bytes:
        start, end = (first, last + _DAY) if minutes is None else (self._moment(first, minute) for minute in minutes)
        return _property("DTSTART", vDDDTypes(start)) + _property("DTEND", vDDDTypes(end))

    def _moment(self, day: date, minutes: int) -> datetime:
        local = datetime.combine(day, time()) + timedelta(minutes=minutes)
        return with_zone(local).astimezone(UTC) if self._in_utc else local


def _version_properties(changed_s: int, sequence: int) -> bytes:
    changed = datetime.fromtimestamp(changed_s, UTC)
    return _property("DTSTAMP", vDDDTypes(changed)) + _property("SEQUENCE", vInt(sequence))


def _uid_property(uid: str) -> bytes:
    # Every event has its own UID, so this line would take half of the time. Most need no escaping or folding.
    return f"UID:{uid}\r\n".encode() if _PLAIN_UID.fullmatch(uid) else _text_property("UID", uid)


def _text_property(name: str, text: str) -> bytes:
    return _property(name, vText(printable(text)))


def _property(name: str, value: Any) -> bytes:
    line = Contentline.from_parts(name, value.params, value)
    encoded: bytes = line.encode()
    if len(encoded) > _LINE_BYTES_MAX:  # folding is slow even if it changes nothing
        encoded = line.to_ical()
    return encoded + b"\r\n"
