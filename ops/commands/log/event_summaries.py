"""Summarize exported events as table rows."""

import json
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Final

from es.codec import Batch
from ops.config.time_zone import local_datetime
from ops.text.formatting import format_count, format_timestamp, join_names
from ops.text.room_ranges import room_cell
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.meeting_times import format_hours_compactly, parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import section_name
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.export import EventExporter, read_room_differences
lazy from ops.text.dates import meetings_in_words
lazy from ops.text.room_differences import difference_counts_in_words, difference_in_words
lazy from ops.text.translations import get_translations

COLUMNS = ("seq", "time", "epoch", "actor", "type", "what")
ROOM_LISTS = ("classrooms", "labs", "mobile")
OMITTED_FIELDS = frozenset(
    ("policy", "catalog_id", "faculty_id", "program_id", "schedule", "origin", "attribution", "moment", "series")
) | {"is_reversible"}  # every release of a current cluster has it
_ROOM_DIFFERENCE_FIELDS: Final = frozenset(("renamed", "changed", "added", "removed"))
_ROOM_DIFFERENCES_MAX: Final = 3
_YEAR_9999_US: Final = 253_370_764_800_000_000

_DESCRIBED_BY_STEPS: Final = frozenset(("transaction_id", "term", "changes", "amendments", "dismissed", "since"))


def export_events_with_calendars(exporter: EventExporter, batch: Batch) -> Iterator[dict[str, Any]]:
    """Yield a batch's exported events, each with the dates of its term under `calendar`."""
    for event in exporter.export_batch(batch):
        term = event["body"].get("term") if isinstance(event["body"], dict) else None
        yield event | {"calendar": exporter.calendars.get(term) if isinstance(term, str) else None}


def event_row(event: Mapping[str, Any]) -> dict[str, Any]:
    """Return the table row for an event.

    A catalog is reduced to its number of rooms, and many changes to their number; `log show` prints the details. Bodies
    of other applications' events are printed unchanged.
    """
    body = event["body"]
    calendar = event.get("calendar")
    return {
        "seq": event["seq"],
        "time": local_datetime(event["ts"]).strftime("%Y-%m-%d %H:%M:%S.%f")[:-3],
        "epoch": event["epoch"],
        "actor": event["actor"],
        "type": event["type"],
        "what": " ".join(_describe_fields(body, calendar))
        if isinstance(body, dict)
        else json.dumps(body, ensure_ascii=False),
    }


def brief_event_row(event: Mapping[str, Any], short_ids: Mapping[str, str]) -> dict[str, Any]:
    """Return the row of an event of `StepExporter` for a terminal, which says what it changed for a booking."""
    cells = event_row(event) | {"time": format_timestamp(event["ts"])}
    body = event["body"]
    if not isinstance(body, dict):
        return cells
    if "step" not in event:
        return cells | {"what": ", ".join(_describe_fields(body, event.get("calendar")))}
    transaction_id, text = event["step"]
    if "asked" in body:
        phrases = [_describe_request(body), *_describe_person(body)]
    else:
        fields = {name: value for name, value in body.items() if name not in _DESCRIBED_BY_STEPS}
        if not (body.get("closed") or body.get("reopened")):
            fields.pop("at", None)
        phrases = [text, *_describe_fields(fields, event.get("calendar"))]
    return cells | {"what": f"{short_ids[transaction_id]} {', '.join(phrases)}"}


def _describe_request(body: Mapping[str, Any]) -> str:
    """Describe a Reserved or Denied event."""
    parts = [section_name(body["program"], body.get("group"))]
    parts += _describe_meeting_times(body)
    rooms = room_cell([room for name in ROOM_LISTS for room in body.get(name, ())])
    requested_counts = [
        format_count(number, kind.removesuffix("s")) for kind, number in body["asked"].items() if number
    ]
    if not rooms and body.get("hours") and requested_counts == ["1 classroom"]:
        return ", ".join(parts)  # a denied section, for which the number of rooms goes without saying
    return f"{', '.join(parts)}: {rooms or 'requested ' + ' and '.join(requested_counts)}"


def _describe_meeting_times(body: Mapping[str, Any]) -> list[str]:
    if dates := body.get("dates"):
        return [dates[0] if len(dates) == 1 else f"{len(dates)} dates from {dates[0].split()[0]}"]
    parts = [format_hours_compactly(parse_meeting_times(body["hours"]))] if body.get("hours") else []
    first = body.get("first") or body.get("since")
    last = body.get("last")
    if days := " ".join(f"{word} {day}" for word, day in (("from", first), ("until", last)) if day):
        parts.append(days)
    if body.get("weeks") and not (first and last):
        parts.append(f"weeks {','.join(body['weeks'])}")
    return parts


def _describe_person(body: Mapping[str, Any]) -> list[str]:
    name = body.get("attribution", {}).get("name")
    return [f"by {name}"] if name else []


def _describe_fields(body: Mapping[str, Any], calendar: TermCalendar | None) -> list[str]:
    omitted_fields = OMITTED_FIELDS
    if "since" in body:  # a release's periods repeat its day
        omitted_fields |= {"at"}
    if body.keys() & {"schedule", "skips_breaks"}:  # its weeks alone do not give the dates of such a request
        calendar = None
    if "catalog_id" in body:
        omitted_fields |= _ROOM_DIFFERENCE_FIELDS
    words = _describe_person(body)
    for name, value in body.items():
        if not value or name in omitted_fields:
            continue
        if name in _ITEM_WORDS:
            words += (_ITEM_WORDS[name](item, calendar) for item in value)
        elif name == "weeks" and calendar is not None:
            words.append(f"weeks {join_names(value)} ({_describe_periods([body], calendar)})")
        elif name == "at":
            words.append(f"only {_describe_periods(value, calendar)}")
        elif name == "skipped":
            words.append(f"except {_describe_periods(value, calendar)}")
        else:
            words.append(_describe_field(name, value))
    return words + _describe_room_differences(body) if "catalog_id" in body else words


def _describe_room_differences(body: Mapping[str, Any]) -> list[str]:
    differences = read_room_differences(body)
    translate = get_translations("en")
    if len(differences) > _ROOM_DIFFERENCES_MAX:
        return [f"({difference_counts_in_words(differences, translate)})"]
    return [f"({difference_in_words(difference, translate)})" for difference in differences]


def _describe_field(name: str, value: Any) -> str:
    match name, value:
        case "rooms" | "rows", list():
            return format_count(len(value), name.removesuffix("s"))
        case _, list() if name in (*ROOM_LISTS, "closed", "reopened"):
            return f"{name} {room_cell(value)}"
        case "deadline", _:
            return f"until {local_datetime(value):%H:%M:%S}"
        case "expires_us", _:
            return f"until {format_timestamp(value)}" if value < _YEAR_9999_US else "without expiry"
        case "faculties", _:
            return f"faculties {join_names([f'{faculty_id} {faculty}' for faculty_id, faculty in value])}"
        case "faculty_ids", _:
            return f"faculties {' '.join(map(str, value))}"
        case "tables", _:
            return f"roles {','.join(role for _, role in sorted(value[0]))}"
        case "asked", _:
            return "asked " + "+".join(map(str, value.values()))
        case "asked_as", _:
            return f"asked as {value}"
        case "transaction_id", _:
            return f"tx {value}"
        case "is_undo", _:
            return "as an undo"
        case "skips_breaks" | "by_import", _:
            return name.replace("_", " ")
        case _, dict():
            return f"{name} {', '.join(f'{key}={text}' for key, text in value.items())}"
        case _, list() | tuple():
            return f"{name} {join_names(value)}"
    return f"{name} {value}"


def _describe_closure(closure: Mapping[str, Any], calendar: TermCalendar | None) -> str:
    return f"{closure['room']} {'closed' if closure['closed'] else 'open'} {_describe_periods([closure], calendar)}"


def _describe_closure_part(part: Mapping[str, Any], calendar: TermCalendar | None) -> str:
    return f"closure {part['seq']} of {', '.join(part['rooms'])} ({_describe_periods([part], calendar)})"


def _describe_assignment(assignment: Mapping[str, Any], calendar: TermCalendar | None) -> str:
    return f"{assignment['account']} teaches {_describe_periods([assignment], calendar)}"


def _describe_room_change(change: Mapping[str, Any], calendar: TermCalendar | None) -> str:
    text = f"{change['room'] or 'no room'} {'given back' if change['to'] is None else 'to ' + change['to']}"
    return f"{text} ({_describe_periods([change], calendar)})" if change.keys() & {"hours", "weeks"} else text


def _describe_periods(periods: Iterable[Mapping[str, Any]], calendar: TermCalendar | None) -> str:
    """Describe exported hours and weeks, with dates if the term has any."""
    times = Times.during(
        (parse_meeting_times(period.get("hours", ())), parse_week_ranges(period.get("weeks", ()))) for period in periods
    )
    return meetings_in_words(DatedTimes(times, (), calendar), get_translations("en")) or "the whole term"


def _describe_break(term_break: Mapping[str, str]) -> str:
    text = f"break {term_break['first']}..{term_break['last']} {term_break['name']}"
    return f"{text} (classes meet on {day})" if (day := term_break.get("classes_meet_on")) else text


_ITEM_WORDS: Final[Mapping[str, Callable[[Any, TermCalendar | None], str]]] = {
    "changes": _describe_room_change,
    "closures": _describe_closure,
    "amendments": lambda amendment, calendar: f"amended {' '.join(_describe_fields(amendment, calendar))}",
    "assignments": _describe_assignment,
    "meanings": lambda answer, _: f"value {answer[0]}:{answer[1]}={answer[2]}",
    "vacates": lambda room, _: f"vacates {room} for a closure",
    "refills": lambda room, _: f"refills {room} after a closure",
    "lifts": lambda part, calendar: f"lifts {_describe_closure_part(part, calendar)}",
    "restores": lambda part, calendar: f"restores {_describe_closure_part(part, calendar)}",
    "dismissed": lambda request, _: f"dismissed tx {request['transaction_id']}",
    "earlier_seats": lambda step, _: f"{step[1]} seats before {step[0]}",
    "pauses": lambda pause, _: _describe_break(pause),
}
"""For each field that holds a list, the function that describes one item."""
