"""Summarize exported events as table rows."""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from es.codec import Batch
from ops.terminal.output import count, in_a_row, time_text
from ops.terminal.time_zone import local
from ops.text.room_ranges import shortened
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import hours_in_short, hours_of, weeks_of
from projections.rooms.domain.periods import Times
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.export import EventExporter

COLUMNS = ("seq", "time", "epoch", "actor", "type", "what")
ROOM_LISTS = ("classrooms", "labs", "mobile")


def with_calendars(exporter: EventExporter, batch: Batch) -> Iterator[dict[str, Any]]:
    """Yield a batch's exported events, each with the dates of its term under `calendar`."""
    for event in exporter.feed(batch):
        term = event["body"].get("term") if isinstance(event["body"], dict) else None
        yield event | {"calendar": exporter.calendars.get(term) if isinstance(term, str) else None}


def row(event: Mapping[str, Any]) -> dict[str, Any]:
    """Return the table row for an event.

    A catalog is reduced to its number of rooms; `log show` prints the details. Bodies of other applications' events
    are printed unchanged.
    """
    body, calendar = event["body"], event.get("calendar")
    return {
        "seq": event["seq"],
        "time": local(event["ts"]).strftime("%Y-%m-%d %H:%M:%S.%f")[:-3],
        "epoch": event["epoch"],
        "actor": event["actor"],
        "type": event["type"],
        "what": " ".join(_words(body, calendar)) if isinstance(body, dict) else json.dumps(body, ensure_ascii=False),
    }


def brief_row(event: Mapping[str, Any], short_ids: Mapping[str, str]) -> dict[str, Any]:
    """Return an event's row for a terminal, where a request is reduced to its id, course, times and rooms."""
    cells = row(event) | {"time": time_text(event["ts"])}
    body, calendar = event["body"], event.get("calendar")
    if not isinstance(body, dict):
        return cells
    words = [short_ids[body["transaction_id"]]] if "transaction_id" in body else []
    if "asked" in body:
        words.append(_request(body))
    else:
        omitted = ("transaction_id", "term") if "changes" in body else ("transaction_id",)
        fields = {name: value for name, value in body.items() if name not in omitted}
        words.append(", ".join(_words(fields, calendar)))
    return cells | {"what": " ".join(words).rstrip()}


def _request(body: Mapping[str, Any]) -> str:
    """Describe a Reserved or Denied event."""
    parts = [f"{body['program']} {body.get('group') or ''}".rstrip()]
    if body.get("hours"):
        parts.append(hours_in_short(hours_of(body["hours"])))
    if body.get("weeks"):
        parts.append(f"weeks {','.join(body['weeks'])}")
    rooms = shortened([room for name in ROOM_LISTS for room in body.get(name, ())])
    requested = [count(number, kind.removesuffix("s")) for kind, number in body["asked"].items() if number]
    if not rooms and body.get("hours") and requested == ["1 classroom"]:
        return ", ".join(parts)  # a denied section, for which the number of rooms goes without saying
    return f"{', '.join(parts)}: {rooms or 'requested ' + ' and '.join(requested)}"


def _words(body: Mapping[str, Any], calendar: TermCalendar | None) -> list[str]:
    words = []
    for name, value in body.items():
        if value is None or value in ("", [], False):
            continue
        if isinstance(value, list) and name == "rooms":
            words.append(f"{len(value)} rooms")
        elif isinstance(value, list) and name in ROOM_LISTS:
            words.append(f"{name} {shortened(value)}")
        elif name == "deadline":
            words.append(f"until {local(value):%H:%M:%S}")
        elif name == "asked":
            words.append("asked " + "+".join(str(number) for number in value.values()))
        elif name == "changes":
            words += (_change(one, calendar) for one in value)
        elif name == "at":
            words.append(f"only {_when(value, calendar)}")
        elif name == "weeks" and calendar is not None:
            words.append(f"weeks {in_a_row(value)} ({_when([body], calendar)})")
        elif name == "closures":
            for one in value:
                words.append(f"{one['room']} {'closed' if one['closed'] else 'open'} {_when([one], calendar)}")
        elif name == "amendments":
            words += (f"amended {' '.join(_words(one, calendar))}" for one in value)
        elif name == "pauses":
            words += (f"break {one['first']}..{one['last']} {one['name']}" for one in value)
        elif name == "asked_as":
            words.append(f"asked as {value}")
        elif name == "transaction_id":
            words.append(f"tx {value}")
        elif name not in ("policy", "catalog_id", "faculty_id", "program_id"):
            words.append(f"{name} {in_a_row(value) if isinstance(value, list) else value}")
    return words


def _change(change: Mapping[str, Any], calendar: TermCalendar | None) -> str:
    text = f"{change['room'] or 'no room'} {'given back' if change['to'] is None else 'to ' + change['to']}"
    return f"{text} ({_when([change], calendar)})" if change.keys() & {"hours", "weeks"} else text


def _when(periods: Iterable[Mapping[str, Any]], calendar: TermCalendar | None) -> str:
    """Describe exported hours and weeks, with dates if the term has any."""
    from ops.text.dates import meetings_in_words
    from ops.text.translations import texts_of

    times = Times.during((hours_of(one.get("hours", ())), weeks_of(one.get("weeks", ()))) for one in periods)
    return meetings_in_words(DatedTimes(times, (), calendar), texts_of("en")) or "the whole term"
