"""Write sections as an iCalendar file (RFC 5545).

Importing `icalendar` takes a tenth of a second, so import this module only when a calendar is needed.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC, date, datetime, time, timedelta
from functools import cache
from typing import Any, Final, NamedTuple

from icalendar import Calendar, Timezone, TimezoneStandard, vDDDLists, vDDDTypes, vDuration, vInt, vRecur, vText
from icalendar.parser import Contentline

from ops.config.time_zone import local_interval, today
from ops.services.calendars.calendar_events import (
    CalendarEvent,
    Rooms,
    build_dated_events,
    build_feed_events,
    build_weekly_events,
)
from ops.services.calendars.calendar_sections import ChangeStamp, TermSections
from ops.services.calendars.feed_window import FEED_BYTES_MAX, select_nearest_events
from ops.text.formatting import printable_text
from ops.text.places import place_in_words
from projections.rooms.domain.meeting_times import DAYS

_DAY: Final = timedelta(days=1)
_REFRESH_HOURS: Final = 1
_LINE_BYTES_MAX: Final = 75
_PLAIN_UID: Final = re.compile(rf"[A-Za-z0-9-]{{1,{_LINE_BYTES_MAX - len('UID:')}}}")
_END: Final = b"END:VCALENDAR\r\n"
_NOTICE_BYTES_MAX: Final = 2_000
"""Space for the description and the event that mark a limited feed."""


class FeedFile(NamedTuple):
    """A feed's content. If it was too large for all its events, `days` are the first and last day that it has."""

    content: bytes
    days: tuple[date, date] | None = None


def render_dated_calendar(terms: Iterable[TermSections]) -> bytes:
    """Return a calendar with one event for each meeting date.

    Times are in UTC, because some applications read times without a zone as UTC.
    """
    events = (event for term in terms for section in term.sections for event in build_dated_events(term, section))
    return _render_icalendar(_EventWriter(in_utc=True).write(events))


def render_feed_calendar(terms: Iterable[TermSections], name: str) -> FeedFile:
    """Return a subscription with the title `name`. Its only cancelled events are the sections' notices."""
    events = (event for term in terms for section in term.sections for event in build_feed_events(term, section))
    return render_subscription(events, name)


def render_subscription(events: Iterable[CalendarEvent], name: str, *, is_complete: bool = False) -> FeedFile:
    """Return a feed. Unless it must be complete, it has only as many days around today as fit in FEED_BYTES_MAX."""
    all_events = list(events)
    encoded = list(_EventWriter(in_utc=True).write(all_events))
    content = _render_icalendar(encoded, name)
    if is_complete or len(content) < FEED_BYTES_MAX:
        return FeedFile(content)
    return _render_limited_feed(all_events, encoded, name)


def _render_limited_feed(events: Sequence[CalendarEvent], encoded: Sequence[bytes], name: str) -> FeedFile:
    day = today()
    free_bytes = FEED_BYTES_MAX - len(_render_icalendar((), name)) - _NOTICE_BYTES_MAX
    selected = set(select_nearest_events(events, list(map(len, encoded)), day, free_bytes))
    days = [events[position].day for position in selected]
    first = min(days)
    last = max(days)
    # A calendar application does not state its user's language.
    description = f"Solo del {first} al {last} / Only from {first} to {last}"
    content = [encoded[position] for position in sorted(selected)]
    omitted_days = {event.day for position, event in enumerate(events) if position not in selected}
    if later_days := [omitted for omitted in omitted_days if omitted >= last]:
        # Few applications show the description, and the later days would look free.
        stamp = ChangeStamp(0, int(datetime.combine(day, time(), UTC).timestamp()) * 1_000_000)
        summary = f"Calendario incompleto / Incomplete calendar ({description})"
        notice = CalendarEvent(f"aulario-limit-{day:%Y%m%d}", min(later_days), None, (), summary=summary, stamp=stamp)
        content += _EventWriter(in_utc=True).write([notice])
    return FeedFile(_render_icalendar(content, name, description), (first, last))


def render_weekly_calendar(term: TermSections, first: date, last: date) -> bytes:
    """Return a calendar with weekly events from `first` to `last`. Raises InvalidDates.

    Times have no zone, so daylight saving changes do not shift a series.
    """
    events = (event for section in term.sections for event in build_weekly_events(term, section, first, last))
    return _render_icalendar(_EventWriter(in_utc=False).write(events))


def _render_icalendar(events: Iterable[bytes], name: str | None = None, description: str = "") -> bytes:
    calendar = Calendar()
    content = list(events)
    calendar.add("version", "2.0")
    calendar.add("prodid", "-//Aulario//Aulario//EN")
    if name is not None:
        calendar.add("x-wr-calname", vText(printable_text(name)))
        # Applications that follow RFC 7986 read the first property, and Outlook the second.
        calendar.add("refresh-interval", vDuration(timedelta(hours=_REFRESH_HOURS)), parameters={"VALUE": "DURATION"})
        calendar.add("x-published-ttl", f"PT{_REFRESH_HOURS}H")
    if description:
        # The first property is from RFC 7986. Google and Apple read the second.
        calendar.add("description", vText(description))
        calendar.add("x-wr-caldesc", vText(description))
    if not content:
        # RFC 5545 requires a component, and users do not see this one.
        calendar.add_component(_utc_timezone_component())
    header: bytes = calendar.to_ical().removesuffix(_END)
    return b"".join((header, *content, _END))


def _utc_timezone_component() -> Timezone:
    zone = Timezone()
    standard = TimezoneStandard()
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
        self._uses_utc = in_utc
        self._cached_text_property = cache(_encode_text_property)
        self._cached_location_property = cache(_encode_location_property)
        self._cached_version_properties = cache(_encode_version_properties)
        self._cached_time_properties = cache(self._encode_time_properties)

    def write(self, events: Iterable[CalendarEvent]) -> Iterator[bytes]:
        return (b"".join(self._event_lines(event)) for event in events)

    def _event_lines(self, event: CalendarEvent) -> Iterator[bytes]:
        yield self._cached_text_property("BEGIN", "VEVENT")
        yield _encode_uid_property(event.uid)
        yield self._cached_version_properties(event.stamp.changed_us // 1_000_000, event.stamp.sequence)
        yield self._cached_text_property("SUMMARY", event.summary)
        rule = event.recurrence
        if rule is None:
            yield self._cached_time_properties(event.day, event.day, event.time)
        elif (
            event.time is None
            and not rule.excluded
            and len(rule.weekdays) == min(len(DAYS), (rule.until - event.day).days + 1)
        ):
            yield self._cached_time_properties(event.day, rule.until, None)  # every day in a row is one long event
        else:
            yield self._cached_time_properties(event.day, event.day, event.time)
            end_time = rule.until if event.time is None else datetime.combine(rule.until, time(23, 59, 59))
            yield _encode_property(
                "RRULE", _Rule(freq="WEEKLY", byday=[DAYS[day] for day in rule.weekdays], until=end_time)
            )
            if rule.excluded:
                starts = [
                    day if event.time is None else self._meeting_interval(day, event.time)[0] for day in rule.excluded
                ]
                yield _encode_property("EXDATE", vDDDLists(starts))
        if event.rooms:
            yield self._cached_location_property(event.rooms)
        if event.is_cancelled:
            yield self._cached_text_property("STATUS", "CANCELLED")
        yield self._cached_text_property("END", "VEVENT")

    def _encode_time_properties(self, first: date, last: date, minutes: tuple[int, int] | None) -> bytes:
        start, end = (first, last + _DAY) if minutes is None else self._meeting_interval(first, minutes)
        if self._uses_utc and minutes is not None:
            # No time repeats in a personal feed, where the library would spend most of its time on these lines.
            return f"DTSTART:{start:%Y%m%dT%H%M%SZ}\r\nDTEND:{end:%Y%m%dT%H%M%SZ}\r\n".encode()
        return _encode_property("DTSTART", vDDDTypes(start)) + _encode_property("DTEND", vDDDTypes(end))

    def _meeting_interval(self, day: date, minutes: tuple[int, int]) -> tuple[datetime, datetime]:
        if self._uses_utc:
            start, end = local_interval(day, *minutes)
            return start.astimezone(UTC), end.astimezone(UTC)
        midnight = datetime.combine(day, time())
        return midnight + timedelta(minutes=minutes[0]), midnight + timedelta(minutes=minutes[1])


def _encode_version_properties(changed_s: int, sequence: int) -> bytes:
    changed_at = datetime.fromtimestamp(changed_s, UTC)
    return _encode_property("DTSTAMP", vDDDTypes(changed_at)) + _encode_property("SEQUENCE", vInt(sequence))


def _encode_location_property(rooms: Rooms) -> bytes:
    return _encode_text_property("LOCATION", place_in_words(rooms))


def _encode_uid_property(uid: str) -> bytes:
    # Every event has its own UID, so this line would take half of the time. Most need no escaping or folding.
    return f"UID:{uid}\r\n".encode() if _PLAIN_UID.fullmatch(uid) else _encode_text_property("UID", uid)


def _encode_text_property(name: str, text: str) -> bytes:
    return _encode_property(name, vText(printable_text(text)))


def _encode_property(name: str, value: Any) -> bytes:
    line = Contentline.from_parts(name, value.params, value)
    encoded_bytes: bytes = line.encode()
    if len(encoded_bytes) > _LINE_BYTES_MAX:  # folding is slow even if it changes nothing
        encoded_bytes = line.to_ical()
    return encoded_bytes + b"\r\n"
