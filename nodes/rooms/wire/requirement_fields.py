"""The wire fields of `Requirements`, in requests and in the replies that repeat them.

A request has its dates inside `horario`, and a reply has them beside it.
"""

from collections.abc import Callable, Mapping
from functools import partial
from itertools import chain
from typing import Any, Final

from es.name_validation import TEXT_CHARS_MAX, is_name
from nodes.rooms.wire.field_types import HOURS, LABELS, WEEKS
from nodes.rooms.wire.fields import (
    BOOL,
    NAME,
    Field,
    FieldError,
    FieldType,
    MessageSchema,
    declare_message,
    integer_type,
    is_text,
    list_reader,
    nullable,
    read,
    write,
)
from nodes.transport.encoding import DEPTH_MAX
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.limits import (
    ACCOUNTS_MAX,
    ASSIGNMENTS_MAX,
    DATES_MAX,
    DETAILS_BYTES_MAX,
    DETAILS_MAX,
    ORIGIN_BYTES_MAX,
    ORIGIN_VALUES_MAX,
    SCHEDULE_MAX,
    SERIES_BYTES_MAX,
    SERIES_PARTS_MAX,
    WEEKS_MAX,
)
from projections.rooms.domain.meeting_times import DAYS
from projections.rooms.domain.requirements import (
    ANY,
    FURTHER_NAMES_MAX,
    InstructorPeriod,
    NamedTexts,
    Requirements,
    dated_span_text,
    parse_dated_span,
    parse_span,
    span_text,
)
from projections.rooms.domain.term_calendar import parse_date

# --- Values


def _text_reader(parse: Callable[[str], Any], example: str) -> Callable[[Any], Any]:
    """Return a reader for texts that `parse` accepts, whose error message shows an example."""

    def read_value(value: Any) -> Any:
        try:
            if is_text(value):
                return parse(value)
        except ValueError:
            pass
        raise ValueError(f"must be a text such as {example}")

    return read_value


def _parse_earlier_seats(text: str) -> tuple[str, int]:
    day, seats = text.split(" ")
    if not (seats.isascii() and seats.isdigit() and int(seats) <= SEATS_MAX):
        raise ValueError(seats)
    return str(parse_date(day)), int(seats)


def _list_type(
    read_item: Callable[[Any], Any], write_item: Callable[[Any], str], noun: str, max_length: int
) -> FieldType:
    return FieldType(list_reader(read_item, noun, 0, max_length), lambda items: list(map(write_item, items)))


def _named_texts_type(count_max: int, bytes_max: int) -> FieldType:
    """Return the type of a map from names to texts.

    A text that is longer than TEXT_CHARS_MAX is sent as a list of pieces, because no text on the wire may be longer.
    """
    rule = f"must be a map of up to {count_max} names to texts of up to {TEXT_CHARS_MAX} characters"

    def read_value(value: Any) -> NamedTexts:
        if type(value) is not dict or len(value) > count_max:
            raise ValueError(rule)
        pairs = []
        for name, text in value.items():
            if type(name) is not str or not is_name(name):
                raise ValueError(rule)
            if type(text) is str and len(text) <= TEXT_CHARS_MAX:
                pairs.append((name, text))
            elif type(text) is list and all(map(is_text, text)):
                pairs.append((name, "".join(text)))
            else:
                raise ValueError(rule)
        if len("".join(chain.from_iterable(pairs)).encode()) > bytes_max:
            raise ValueError(f"must have at most {bytes_max} bytes in all")
        return tuple(sorted(pairs))

    return FieldType(read_value, _write_named_texts, f"a map of up to {count_max} texts")


def _write_named_texts(pairs: NamedTexts) -> dict[str, str | list[str]]:
    fields: dict[str, str | list[str]] = dict(pairs)
    for name, text in pairs:
        if len(text) > TEXT_CHARS_MAX:
            fields[name] = [text[start : start + TEXT_CHARS_MAX] for start in range(0, len(text), TEXT_CHARS_MAX)]
    return fields


def _read_additional_name(value: Any) -> str:
    if type(value) is not str or not is_name(value):
        raise ValueError("must be printable and composed (Unicode NFC) text")
    return value


_DAYS_MAX: Final = WEEKS_MAX * len(DAYS)


def _read_date(value: Any) -> Any:
    parse_date(value)
    return value


DATE: Final = FieldType(_read_date, words="date")
DATED_SPAN: Final = FieldType(
    _text_reader(parse_dated_span, "2026-10-14 08:00-09:50, in five-minute steps"), dated_span_text
)
DATED_SPANS: Final = _list_type(
    DATED_SPAN.read,
    dated_span_text,
    "meeting",
    DATES_MAX,
)
SCHEDULE: Final = _list_type(_text_reader(parse_span, "MO 08:00-09:50 1-7,9"), span_text, "meeting", SCHEDULE_MAX)
CANCELLED_DAYS: Final = _list_type(DATE.read, str, "date", _DAYS_MAX)
EARLIER_SEATS: Final = _list_type(
    _text_reader(_parse_earlier_seats, "2026-10-14 40"), lambda step: f"{step[0]} {step[1]}", "enrollment", _DAYS_MAX
)
DETAILS: Final = _named_texts_type(DETAILS_MAX, DETAILS_BYTES_MAX)
CHANGED_DETAILS: Final = _named_texts_type(2 * DETAILS_MAX, 2 * DETAILS_BYTES_MAX)
"""The details of an amendment, which may remove all existing ones and add as many."""

ORIGIN: Final = _named_texts_type(ORIGIN_VALUES_MAX, ORIGIN_BYTES_MAX)
SERIES: Final = _named_texts_type(SERIES_PARTS_MAX, SERIES_BYTES_MAX)
FURTHER_NAMES: Final = FieldType(
    list_reader(_read_additional_name, "name", 0, FURTHER_NAMES_MAX), words=f"up to {FURTHER_NAMES_MAX} [names](#names)"
)
_read_accounts: Final = list_reader(NAME.read, "account", 0, ACCOUNTS_MAX)
ACCOUNTS: Final = FieldType(
    lambda value: tuple(sorted(set(_read_accounts(value)))), list, f"up to {ACCOUNTS_MAX} texts"
)
_ASSIGNMENT: Final = declare_message(
    InstructorPeriod,
    None,
    Field("cuenta", "account", NAME),
    Field("horario", "hours", HOURS, ()),
    Field("semanas", "weeks", WEEKS, 0),
)


def _read_assignment(value: Any) -> tuple[Any, ...]:
    if type(value) is not dict:
        raise ValueError("must be a map")
    return tuple(read(_ASSIGNMENT, value, DEPTH_MAX - 2))


ASSIGNMENTS: Final = FieldType(
    list_reader(_read_assignment, "period", 0, ASSIGNMENTS_MAX),
    lambda assignments: [write(_ASSIGNMENT, InstructorPeriod(*assignment)) for assignment in assignments],
    "maps",
)

# --- Requirements: several wire fields that decode to one `Requirements` value, or to None if none is set

_BASIC_FIELDS: Final = (
    Field("puestos", "seats", nullable(integer_type(1, SEATS_MAX), 0), 0, "the minimum capacity of each room"),
    Field("requiere", "needs", LABELS, (), "features that each room must have"),
    Field("prefiere", "wishes", LABELS, (), "rooms with more of these are preferred"),
    Field("horario", "hours", HOURS, (), "weekly meeting times, or [a map with dates](#dates); defaults to all week"),
    Field("grupo", "group", nullable(NAME, ""), "", "distinguishes a program's requests, such as course sections"),
    Field("semanas", "weeks", WEEKS, 0, "the weeks of the term in which the meetings take place, numbered from 1"),
    Field("tambien", "also", FURTHER_NAMES, (), "further names of cross-listed sections that share the rooms"),
)
_ADDED_FIELDS: Final = (
    Field("detalles", "details", DETAILS, (), "[details](#details) such as `title` or `instructor`"),
    Field("serie", "skips_breaks", BOOL, False, "`true`: the meetings in `semanas` skip the term's breaks"),
    Field("hoy", "since", DATE, "", "your current date; in a running term, weekly meetings [begin then](#dates)"),
    Field("inicio", "term_start", DATE, "", "in a term without dates, the day from which you counted weeks"),
    Field("origen", "origin", ORIGIN, (), "the values of the list row that made the request; servers only store them"),
    Field("cuentas", "accounts", ACCOUNTS, (), "the instructors' addresses, in lower case"),
    Field(
        "docencia",
        "assignments",
        ASSIGNMENTS,
        (),
        "[who teaches when](../internals/server-protocol.md#changes-from-a-date)",
    ),
    Field("desde", "first", DATE, ""),
    Field("hasta", "last", DATE, ""),
    Field("fechas", "dates", DATED_SPANS, ()),
)
_PRIMARY_FIELDS: Final = (
    Field("calendario", "schedule", SCHEDULE, ()),
    Field("canceladas", "cancelled", CANCELLED_DAYS, ()),
    Field("puestos_antes", "earlier_seats", EARLIER_SEATS, ()),
)
_STATED_DATES: Final = ("desde", "hasta", "fechas")
_WEEKLY: Final = "semanal"

FIT: Final = declare_message(Requirements, None, *_BASIC_FIELDS, *_ADDED_FIELDS)
"""The requirements that a sender sets."""

_RESOLVED: Final = declare_message(Requirements, None, *_BASIC_FIELDS, *_ADDED_FIELDS, *_PRIMARY_FIELDS)


def _read_requirements(schema: MessageSchema, fields: Mapping[str, Any]) -> Requirements | None:
    if schema.names.isdisjoint(fields):
        return None
    requirements: Requirements = read(schema, fields, None)
    if requirements.weeks and not requirements.hours:
        raise FieldError("semanas", "can only be given together with hours (horario)")
    return None if requirements == ANY else requirements


def _read_requested_requirements(fields: Mapping[str, Any]) -> Requirements | None:
    if FIT.names.isdisjoint(fields):
        return None
    for name in _STATED_DATES:
        if name in fields:
            raise FieldError(name, "must be inside the map horario")
    times = fields.get("horario")
    if type(times) is not dict:
        return _read_requirements(FIT, fields)
    if not times.keys() <= {_WEEKLY, *_STATED_DATES}:
        raise FieldError("horario", f"as a map, may contain only {_WEEKLY}, desde, hasta and fechas")
    if times.get("fechas") == [] or not (times.get(_WEEKLY) or "fechas" in times):  # must never mean all week
        raise FieldError("horario", f"as a map, needs at least one meeting in {_WEEKLY} or fechas")
    try:
        return _read_requirements(FIT, {**fields, **times, "horario": times.get(_WEEKLY, [])})
    except FieldError as error:
        name, rule = error.args
        raise FieldError(_WEEKLY if name == "horario" else name, rule) from None


def _write_requested_requirements(requirements: Requirements) -> dict[str, Any]:
    fields = write(FIT, requirements)
    if not fields.keys().isdisjoint(_STATED_DATES):
        dates = {name: fields.pop(name) for name in _STATED_DATES if name in fields}
        fields["horario"] = {_WEEKLY: fields["horario"], **dates} if requirements.hours else dates
    return fields


def _field_names(schema: MessageSchema) -> tuple[str, ...]:
    return tuple(str(field.name) for field in schema.fields)


REQUESTED: Final = Field(
    _field_names(FIT), "fit", FieldType(_read_requested_requirements, _write_requested_requirements), None
)
RESOLVED: Final = Field(
    _field_names(_RESOLVED), "fit", FieldType(partial(_read_requirements, _RESOLVED), partial(write, _RESOLVED)), None
)
