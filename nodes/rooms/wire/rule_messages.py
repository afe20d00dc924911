"""The message that sets the rules of a term (wire type REG)."""

from typing import Final

from nodes.rooms.wire.field_types import ATTRIBUTION, HOURS
from nodes.rooms.wire.fields import (
    BOOL,
    NAME,
    NONEMPTY,
    Field,
    FieldType,
    declare_message,
    integer_type,
    list_reader,
    validated_type,
)
from nodes.rooms.wire.messages import RulesRequest
from projections.rooms.domain.term_rules import (
    ANSWER_DAYS,
    DAYS_AHEAD,
    LONGEST_HOURS,
    NOTICE_HOURS,
    OPEN_TO,
    PENDING_MAX,
    ROOM_NAMES_MAX,
)

_OPEN_TO: Final = validated_type("text", f"must be one of {', '.join(OPEN_TO)}", lambda value: value in OPEN_TO)
_ROOM_NAMES: Final = FieldType(list_reader(NAME.read, "name", 0, ROOM_NAMES_MAX), list)

REG: Final = declare_message(
    RulesRequest,
    "REG",
    Field("transaction_id", "transaction_id", NONEMPTY),
    Field("semester", "term", NONEMPTY),
    Field("abierto", "open_to", _OPEN_TO, None),
    Field("horario", "hours", HOURS, None),
    Field("fija_pasado", "lock_past", BOOL, None),
    Field("solicitables", "request_rooms", _ROOM_NAMES, None),
    Field("sin_aprobacion", "without_approval", _ROOM_NAMES, None),
    Field("horas_aviso", "notice_hours", integer_type(NOTICE_HOURS[0], NOTICE_HOURS[-1]), None),
    Field("dias_respuesta", "answer_days", integer_type(ANSWER_DAYS[0], ANSWER_DAYS[-1]), None),
    Field("pendientes", "pending_max", integer_type(PENDING_MAX[0], PENDING_MAX[-1]), None),
    Field("autor", "attribution", ATTRIBUTION, None),
    Field("publicado", "published", BOOL, None),
    Field("horas_max", "longest_hours", integer_type(0, LONGEST_HOURS[-1]), None),
    Field("dias_max", "days_ahead", integer_type(0, DAYS_AHEAD[-1]), None),
    Field("esperado", "expected", NAME, ""),
)
