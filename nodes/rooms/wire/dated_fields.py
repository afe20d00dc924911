"""The field types of term dates (FEC), of limited corrections, amendments and dismissals (COR), and of substitutes."""

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from nodes.rooms.wire.field_types import HOURS, ID, LABELS, ROOM_IDS, WEEKS
from nodes.rooms.wire.fields import (
    BOOL,
    NONEMPTY,
    TEXT,
    Field,
    FieldError,
    FieldType,
    MessageSchema,
    declare_message,
    integer_type,
    is_nonempty_text,
    list_reader,
    read,
    write,
)
from nodes.rooms.wire.requirement_fields import (
    ACCOUNTS,
    ASSIGNMENTS,
    CANCELLED_DAYS,
    CHANGED_DETAILS,
    DATE,
    DATED_SPAN,
    DATED_SPANS,
    EARLIER_SEATS,
    ORIGIN,
    SCHEDULE,
    SERIES,
)
from nodes.transport.encoding import DEPTH_MAX
from projections.rooms.commands import Amendment, ClosurePart, PlacementChange, RoomPeriod
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.limits import DATES_MAX, PLACEMENT_CHANGES_MAX
from projections.rooms.domain.periods import PERIODS_MAX, Period
from projections.rooms.domain.taken_dates import Substitute
from projections.rooms.domain.term_calendar import BREAKS_MAX

ALL: Final = "todas"
"""The value of `horario` or `semanas` with which an amendment asks for all hours or all weeks."""


def _nonempty_type(field_type: FieldType, *, allows_all: bool = False) -> FieldType:
    """Return a variant of HOURS or WEEKS that refuses an empty list, which must never mean "always"."""

    def read_value(value: Any) -> Any:
        if value == []:
            raise ValueError("must not be empty")
        return field_type.read([] if allows_all and value == ALL else value)

    def write_value(value: Any) -> Any:
        assert field_type.write is not None
        return field_type.write(value) or (ALL if allows_all else [])

    return FieldType(read_value, write_value, field_type.words)


def _read_map(schema: MessageSchema, value: Any) -> Any:
    if type(value) is not dict:
        raise ValueError("must be a map")
    return read(schema, value, DEPTH_MAX - 2)


def _check_period(period: Period | RoomPeriod, _fields: Mapping[str, Any]) -> None:
    if not period.hours and not period.weeks:
        raise FieldError("needs hours (horario), weeks (semanas) or both")


_DATE_OR_EMPTY: Final = FieldType(lambda value: "" if value == "" else DATE.read(value))
_TIMES: Final = (
    Field("horario", "hours", _nonempty_type(HOURS), ()),
    Field("semanas", "weeks", _nonempty_type(WEEKS), 0),
)
_OWNER: Final = Field("faculty_id", "faculty_id", ID), Field("transaccion", "transaction_id", NONEMPTY)
_PERIOD: Final = declare_message(Period, None, *_TIMES, rule=_check_period)
_CHANGE: Final = declare_message(
    PlacementChange, None, *_OWNER, Field("de", "room", TEXT), Field("a", "to", TEXT, None), *_TIMES
)
_CLOSURE: Final = declare_message(
    RoomPeriod, None, Field("aula", "room", NONEMPTY), Field("cerrada", "closes", BOOL), *_TIMES, rule=_check_period
)
_AMENDMENT: Final = declare_message(
    Amendment,
    None,
    *_OWNER,
    Field("puestos", "seats", integer_type(0, SEATS_MAX), None),
    Field("horario", "hours", _nonempty_type(HOURS, allows_all=True), None),
    Field("semanas", "weeks", _nonempty_type(WEEKS, allows_all=True), None),
    Field("desde", "first", _DATE_OR_EMPTY, None),
    Field("hasta", "last", _DATE_OR_EMPTY, None),
    Field("fechas", "dates", DATED_SPANS, None),
    Field("cancela", "cancels", BOOL, False),
    Field("serie", "skips_breaks", BOOL, None),
    Field("detalles", "details", CHANGED_DETAILS, None),
    Field("origen", "origin", ORIGIN, None),
    Field("calendario", "schedule", SCHEDULE, None),
    Field("hoy", "since", _DATE_OR_EMPTY, None),
    Field("inicio", "term_start", _DATE_OR_EMPTY, None),
    Field("canceladas", "cancelled", CANCELLED_DAYS, None),
    Field("puestos_antes", "earlier_seats", EARLIER_SEATS, None),
    Field("restaura", "restores", DATED_SPANS, ()),
    Field("requiere", "needs", LABELS, None),
    Field("nombre", "name", TEXT, None),
    Field("pauta", "series", SERIES, None),
    Field("cuentas", "accounts", ACCOUNTS, None),
    Field("docencia", "assignments", ASSIGNMENTS, None),
    Field("sin_aula", "unplaced", DATED_SPANS, ()),
)


class _Dismissal(NamedTuple):
    faculty_id: int
    transaction_id: str


_DISMISSAL: Final = declare_message(_Dismissal, None, *_OWNER)
_SUBSTITUTE: Final = declare_message(
    Substitute, None, Field("fecha", "meeting", DATED_SPAN), Field("aula", "room", TEXT, "")
)

SUBSTITUTES: Final = FieldType(
    list_reader(lambda value: _read_map(_SUBSTITUTE, value), "meeting", 0, DATES_MAX),
    lambda substitutes: [write(_SUBSTITUTE, Substitute(*substitute)) for substitute in substitutes],
    words=f"up to {DATES_MAX} maps",
)
PERIODS: Final = FieldType(
    list_reader(lambda value: _read_map(_PERIOD, value), "period", 1, PERIODS_MAX),
    lambda periods: [write(_PERIOD, period) for period in periods],
)
PLACEMENT_CHANGES: Final = FieldType(
    # One change can result in several, so a reply may have more than a request.
    list_reader(lambda value: _read_map(_CHANGE, value).as_simple_change(), "change", 0, 8 * PLACEMENT_CHANGES_MAX),
    lambda changes: [write(_CHANGE, PlacementChange(*change)) for change in changes],
)
CLOSURES: Final = FieldType(
    list_reader(lambda value: _read_map(_CLOSURE, value), "closure", 0, PLACEMENT_CHANGES_MAX),
    lambda closures: [write(_CLOSURE, closure) for closure in closures],
)
_CLOSURE_PART: Final = declare_message(
    ClosurePart,
    None,
    Field("evento", "seq", integer_type(1, 2**63 - 1)),
    Field("aulas", "rooms", ROOM_IDS),
    *_TIMES,
)
CLOSURE_PARTS: Final = FieldType(
    list_reader(lambda value: _read_map(_CLOSURE_PART, value), "closure", 0, PLACEMENT_CHANGES_MAX),
    lambda parts: [write(_CLOSURE_PART, part) for part in parts],
)
AMENDMENTS: Final = FieldType(
    list_reader(lambda value: _read_map(_AMENDMENT, value), "amendment", 0, PLACEMENT_CHANGES_MAX),
    lambda amendments: [write(_AMENDMENT, amendment) for amendment in amendments],
)
DISMISSALS: Final = FieldType(
    list_reader(lambda value: tuple(_read_map(_DISMISSAL, value)), "request", 0, PLACEMENT_CHANGES_MAX),
    lambda dismissals: [write(_DISMISSAL, dismissal) for dismissal in dismissals],
)


def _read_break(value: Any) -> tuple[str, ...]:
    if type(value) is not list or len(value) not in (3, 4) or not is_nonempty_text(value[2]):
        raise ValueError("must be a list of the first day, the last day, a name and optionally the date of its classes")
    return DATE.read(value[0]), DATE.read(value[1]), value[2], *map(DATE.read, value[3:])


DATES: Final = FieldType(list_reader(DATE.read, "date", 0, BREAKS_MAX))
BREAKS: Final = FieldType(list_reader(_read_break, "break", 0, BREAKS_MAX))
