"""The message that changes the directory (wire type DIR), and the formats of its changes."""

import json
import re
from collections.abc import Mapping
from datetime import date
from typing import Any, Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from es.name_validation import TEXT_CHARS_MAX
from nodes.rooms.principals import PERSON_ROLE_KINDS, principal
from nodes.rooms.wire.field_types import ATTRIBUTION, ID, NUMBER
from nodes.rooms.wire.fields import (
    BOOL,
    MAP,
    NAME,
    NONEMPTY,
    TEXT,
    Field,
    FieldError,
    FieldType,
    MessageSchema,
    declare_message,
    list_reader,
    read,
    record_type,
    validated_type,
    write,
)
from nodes.rooms.wire.messages import DirectoryRequest
from projections.rooms.directory import events
from projections.rooms.directory.erasure import ERASED_NAMES_MAX
from projections.rooms.directory.grants import (
    FEED,
    GRANTS_MAX,
    ID_LENGTH,
    REVOKED_AT_ONCE_MAX,
    SCOPE_MAX,
    Grant,
    grant_id_of,
)
from projections.rooms.directory.import_answers import (
    ANSWERS_BYTES_MAX,
    MEANINGS_MAX,
    TABLES_MAX,
    TITLES_MAX,
    are_within_limits,
)
from projections.rooms.directory.left_out_rows import (
    LEFT_OUT_BYTES_MAX,
    LEFT_OUT_ROWS_MAX,
    REMARK_VALUES_MAX,
    REMARKS_MAX,
    LeftOutRow,
    Remark,
)
from projections.rooms.domain.accounts import ACCOUNT_RULE, is_account
from projections.rooms.domain.limits import Quotas

FACULTIES_AT_ONCE_MAX: Final = 250
"""Maximum number of faculties that one message adds, so that they fit in one event."""


def _hex_type(count: int) -> FieldType:
    pattern = re.compile(f"[0-9a-f]{{{count}}}")
    rule = f"must be {count} lowercase hexadecimal digits"
    return validated_type("hex", rule, lambda value: type(value) is str and pattern.fullmatch(value) is not None)


def _pair_list_type(first: FieldType, second: FieldType, noun: str, min_length: int, max_length: int) -> FieldType:
    def read_pair(value: Any) -> tuple[Any, Any]:
        if type(value) is not list or len(value) != 2:
            raise ValueError("must be a list of two values")
        return first.read(value[0]), second.read(value[1])

    return FieldType(list_reader(read_pair, noun, min_length, max_length), lambda pairs: list(map(list, pairs)))


def _check_grant(grant: Grant, _fields: Mapping[str, Any]) -> None:
    if grant.id != grant_id_of(grant.secret_hash):
        raise FieldError("id", f"must be the first {ID_LENGTH} digits of hash")
    if bool(grant.scope) == (grant.kind == FEED):
        raise FieldError("alcance", "must be empty for a feed, and only for a feed")


def _read_role(value: Any) -> str:
    role = principal(NAME.read(value))
    if role.kind not in PERSON_ROLE_KINDS:
        raise ValueError(f"must start with one of {', '.join(PERSON_ROLE_KINDS)}")
    return str(role)


_ACCOUNT: Final = Field(
    "cuenta", "account", validated_type("text", ACCOUNT_RULE, lambda value: type(value) is str and is_account(value))
)


def _read_meaning(value: Any) -> tuple[str, ...]:
    if type(value) is not list or len(value) != 3:
        raise ValueError("must be a list of a column, a value and a meaning")
    return tuple(map(TEXT.read, value))


def _read_column_role(value: Any) -> tuple[int, str]:
    if type(value) is not list or len(value) != 2:
        raise ValueError("must be a list of a title's index and a role")
    return ID.read(value[0]), TEXT.read(value[1])


def _check_answers(answers: events.ImportAnswersSaved, _fields: Mapping[str, Any]) -> None:
    if not are_within_limits(answers):
        raise FieldError("valores", f"must have at most {ANSWERS_BYTES_MAX} bytes, together with columnas and titulos")
    if answers.lists_exams and not answers.titles:
        raise FieldError("examenes", "needs titulos")
    if answers.week_numbers and answers.list_name is None:
        raise FieldError("semanas", "needs lista")
    if any(index >= len(answers.titles) for table in answers.tables for index, _ in table):
        raise FieldError("tablas", "must refer to titulos")


def _is_week_numbering(value: Any) -> bool:
    try:
        return value in ("", "term", "teaching", "calendar") or str(date.fromisoformat(value)) == value
    except TypeError, ValueError:
        return False


def _check_left_out_rows(record: events.RowsLeftOut, _fields: Mapping[str, Any]) -> None:
    if len(json.dumps(record.rows)) > LEFT_OUT_BYTES_MAX:
        raise FieldError("filas", f"must have at most {LEFT_OUT_BYTES_MAX} bytes")


def _record_list_type(schema: MessageSchema, noun: str, max_length: int) -> FieldType:
    read_records = list_reader(record_type(schema).read, noun, 0, max_length)
    return FieldType(read_records, lambda records: [write(schema, record) for record in records])


def _is_time_zone(value: Any) -> bool:
    try:
        # Files such as `localtime` and `posix/…` load too, but differ between machines.
        return type(value) is str and ZoneInfo(value).key[0].isupper()
    except ValueError, OSError, ZoneInfoNotFoundError:
        return False


TIME_ZONE: Final = validated_type("text", "must be the IANA name of a time zone", _is_time_zone)
_FACULTY_IDS: Final = FieldType(list_reader(ID.read, "id", 1, Quotas().faculties_max), list)
_COLUMNS: Final = validated_type(
    "text", "must be printable text", lambda value: type(value) is str and value.isprintable()
)
_WEEK_NUMBERS: Final = validated_type("weeks", "must be term, teaching, calendar or a date", _is_week_numbering)
_TABLES: Final = FieldType(
    list_reader(list_reader(_read_column_role, "column", 0, TITLES_MAX), "table", 0, TABLES_MAX),
    lambda tables: [list(map(list, table)) for table in tables],
)
_MEANINGS: Final = FieldType(list_reader(_read_meaning, "value", 0, MEANINGS_MAX), lambda rows: list(map(list, rows)))
_GRANT_ID: Final = _hex_type(ID_LENGTH)
_HASH: Final = _hex_type(64)
_KIND: Final = validated_type("text", "must be link, token or feed", lambda value: value in tuple(GRANTS_MAX))
_RECIPIENT_CHARS_MAX: Final = 3 * TEXT_CHARS_MAX  # a prefix and a name, which may be longer in lower case
_RECIPIENT: Final = validated_type(
    "text",
    f"must be text of at most {_RECIPIENT_CHARS_MAX} characters",
    lambda value: type(value) is str and len(value) <= _RECIPIENT_CHARS_MAX,
)
_RECIPIENTS: Final = FieldType(list_reader(_RECIPIENT.read, "recipient", 0, events.MAIL_DEFERRED_MAX), list)

_GRANT: Final = declare_message(
    Grant,
    None,
    Field("id", "id", _GRANT_ID),
    Field("clase", "kind", _KIND),
    Field("nombre", "name", NONEMPTY),
    Field("hash", "secret_hash", _HASH),
    Field("alcance", "scope", _pair_list_type(NONEMPTY, TEXT, "principal", 0, SCOPE_MAX), ()),
    Field("creador", "creator", TEXT, ""),
    Field("maquina", "machine", TEXT, ""),
    Field("creada", "created_us", NUMBER, 0),
    Field("vence", "expires_us", NUMBER, 0),
    Field("asunto", "subject", TEXT, ""),
    Field("usada", "redeemed_us", NUMBER, 0),
    Field("sesion", "session_hash", _HASH, ""),
    rule=_check_grant,
)

_REMARK: Final = declare_message(
    Remark,
    None,
    Field("codigo", "code", NAME),
    Field("valores", "values", FieldType(list_reader(TEXT.read, "value", 0, REMARK_VALUES_MAX), list), ()),
)
_LEFT_OUT_ROW: Final = declare_message(
    LeftOutRow,
    None,
    Field("facultad", "faculty_id", ID),
    Field("nombre", "name", TEXT),
    Field("horario", "times", TEXT, ""),
    Field("reservada", "has_booking", BOOL, False),
    Field("causa", "cause", TEXT, ""),
    Field("observaciones", "remarks", _record_list_type(_REMARK, "remark", REMARKS_MAX), ()),
)

_CHANGES: Final = (
    declare_message(events.FormatLevelRaised, "formato", Field("nivel", "level", NUMBER)),
    declare_message(events.GrantCreated, "conceder", Field("concesion", "grant", record_type(_GRANT))),
    declare_message(
        events.LinkRedeemed,
        "canjear",
        Field("id", "grant_id", _GRANT_ID),
        Field("sesion", "session_hash", _HASH),
        Field("vence", "expires_us", NUMBER),
    ),
    declare_message(
        events.GrantsRevoked,
        "revocar",
        Field("ids", "grant_ids", FieldType(list_reader(_GRANT_ID.read, "id", 1, REVOKED_AT_ONCE_MAX), list)),
        Field("reason", "reason", NAME),
    ),
    declare_message(
        events.KeyRevoked,
        "revocar_clave",
        Field("titular", "principal", NONEMPTY),
        Field("huella", "fingerprint", NONEMPTY),
    ),
    declare_message(
        events.FacultiesAdded,
        "facultades",
        Field("facultades", "faculties", _pair_list_type(ID, NAME, "pair", 1, FACULTIES_AT_ONCE_MAX)),
    ),
    declare_message(events.CurrentTermChosen, "semestre", Field("semester", "term", NAME)),
    declare_message(events.TimeZoneChosen, "zona", Field("zona", "zone", TIME_ZONE)),
    declare_message(
        events.ImportStarted,
        "importar",
        Field("lista", "import_id", NAME),
        Field("semester", "term", NAME),
        Field("facultades", "faculty_ids", _FACULTY_IDS),
        Field("huella", "digest", NAME, ""),
        Field("archivo_sha256", "file_sha256", _HASH, ""),
    ),
    declare_message(
        events.ImportAnswersSaved,
        "respuestas",
        Field("encabezado", "header", NAME),
        Field("facultades", "faculty_ids", _FACULTY_IDS),
        Field("columnas", "columns", _COLUMNS, ""),
        Field("valores", "meanings", _MEANINGS, ()),
        Field("titulos", "titles", FieldType(list_reader(TEXT.read, "title", 0, TITLES_MAX), list), ()),
        Field("examenes", "lists_exams", BOOL, False),
        Field("tablas", "tables", _TABLES, ()),
        Field("lista", "list_name", TEXT, None),
        Field("semanas", "week_numbers", _WEEK_NUMBERS, ""),
        rule=_check_answers,
    ),
    declare_message(
        events.RowsLeftOut,
        "omitidas",
        Field("semester", "term", NAME),
        Field("facultad", "faculty_id", ID),
        Field("nombre", "list_name", NAME, ""),
        Field("filas", "rows", _record_list_type(_LEFT_OUT_ROW, "row", LEFT_OUT_ROWS_MAX), ()),
        Field("otras", "omitted_count", ID, 0),
        Field("exportacion", "is_own_export", BOOL, False),
        rule=_check_left_out_rows,
    ),
    declare_message(
        events.MailPositionSaved,
        "correo",
        Field("cluster", "cluster_id", NAME),
        Field("remitente", "sender", NAME),
        Field("plazo_ms", "lease_ms", ID),
        Field("desde", "first_seq", NUMBER),
        Field("hasta", "last_seq", NUMBER),
        Field("destinatario", "recipient", _RECIPIENT, ""),
        Field("aplazados", "deferred", _RECIPIENTS, ()),
        Field("terminado", "is_finished", BOOL, False),
    ),
    declare_message(
        events.RolesAssigned,
        "persona",
        _ACCOUNT,
        Field("roles", "roles", FieldType(list_reader(_read_role, "role", 0, SCOPE_MAX), list)),
    ),
    declare_message(
        events.PersonRemoved,
        "retirar",
        _ACCOUNT,
        Field(
            "conserva", "kept_grant_ids", FieldType(list_reader(_GRANT_ID.read, "id", 0, REVOKED_AT_ONCE_MAX), list), ()
        ),
    ),
    declare_message(events.SubjectBound, "vincular", _ACCOUNT, Field("sujeto", "subject_hash", _HASH)),
    declare_message(events.BindingCleared, "desvincular", _ACCOUNT),
    declare_message(events.AllBindingsCleared, "desvincular_todos"),
    declare_message(events.SessionsEnded, "salir", _ACCOUNT),
    declare_message(
        events.ErasureOrdered,
        "borrar",
        _ACCOUNT,
        Field("nombres", "names", FieldType(list_reader(NAME.read, "name", 0, ERASED_NAMES_MAX), list), ()),
    ),
)
_SCHEMA_BY_TAG: Final = {schema.tipo: schema for schema in _CHANGES}
_SCHEMA_BY_TYPE: Final = {schema.kind: schema for schema in _CHANGES}


def _read_change(value: Any) -> Any:
    tag = MAP.read(value).get("tipo")
    if type(tag) is not str or tag not in _SCHEMA_BY_TAG:
        raise ValueError(f"tipo must be one of {', '.join(map(str, _SCHEMA_BY_TAG))}")
    return read(_SCHEMA_BY_TAG[tag], value)


DIR: Final = declare_message(
    DirectoryRequest,
    "DIR",
    Field("transaction_id", "transaction_id", NONEMPTY),
    Field("cambio", "change", FieldType(_read_change, lambda change: write(_SCHEMA_BY_TYPE[type(change)], change))),
    Field("autor", "attribution", ATTRIBUTION, None),
    Field("esperado", "expected", NAME, ""),
)
