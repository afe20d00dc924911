"""Validate and convert the values of the rooms protocol: counts, room ids, meeting times, reasons and room lists."""

from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Annotated, Any, Final, Literal, NamedTuple

from msgspec import Meta

from es.name_validation import ID_MAX, TEXT_CHARS_MAX, is_name
from nodes.rooms.wire.fields import (
    NAME,
    NONEMPTY,
    TEXT,
    Field,
    FieldError,
    FieldType,
    declare_message,
    integer_type,
    is_text,
    nullable,
    read,
    record_type,
    validated_type,
    write,
)
from nodes.rooms.wire.messages import STATUSES
from nodes.transport.encoding import DEPTH_MAX
from projections.rooms.commands import Change, DetailedReason
from projections.rooms.domain.attribution import CHANNELS, Attribution
from projections.rooms.domain.catalog import OwningFaculty, Room, reserved_rooms_by_faculty, room_error
from projections.rooms.domain.limits import (
    CHANGES_MAX,
    HOLD_MS_MAX,
    HOLD_MS_MIN,
    LABELS_ASKED_MAX,
    MEETINGS_MAX,
    ROOMS_MAX,
    ROOMS_PER_REQUEST_MAX,
    WEEK_TEXTS_MAX,
)
from projections.rooms.domain.meeting_times import (
    HOURS_RULE,
    WEEKS_RULE,
    Hours,
    Weeks,
    hour_texts,
    parse_meeting_times,
    parse_week_ranges,
    week_texts,
)

ID: Final = integer_type(0, ID_MAX)
ROOM_COUNT: Final = integer_type(0, ROOMS_PER_REQUEST_MAX)
NUMBER: Final = integer_type(0, (1 << 63) - 1, "must be a non-negative integer")
HOLD_MS: Final = integer_type(HOLD_MS_MIN, HOLD_MS_MAX)
STATUS: Final = validated_type(
    "status", f"must be one of {', '.join(STATUSES)}", lambda value: value in STATUSES, Literal[STATUSES]
)


def _read_rooms(value: Any) -> tuple[str, ...]:
    if type(value) is list and len(value) <= ROOMS_MAX and _are_texts(value):
        return tuple(value)
    raise ValueError(f"must be a list of at most {ROOMS_MAX} room ids")


def _is_valid_room_list(value: Any) -> bool:
    return type(value) is list and len(value) <= ROOMS_MAX and _are_texts(value)


def _are_texts(values: Iterable[Any]) -> bool:
    for value in values:  # noqa: SIM110 - a PROP may name 1 000 rooms, and `all` takes twice as long
        if type(value) is not str or not 0 < len(value) <= TEXT_CHARS_MAX:
            return False
    return True


def _read_labels(value: Any) -> tuple[str, ...]:
    is_short = type(value) is list and len(value) <= LABELS_ASKED_MAX
    if not is_short or not all(type(label) is str and is_name(label) for label in value):
        raise ValueError(f"must be a list of at most {LABELS_ASKED_MAX} labels, printable and composed (Unicode NFC)")
    return tuple(value)


_are_strings: Final = frozenset([str]).issuperset
_cached_hours_of: Final = lru_cache(maxsize=4_096)(parse_meeting_times)
"""A term's requests repeat few patterns of hours, and each is decoded several times."""


def _read_hours(value: Any) -> Hours:
    if type(value) is not list or not _are_strings(map(type, value)):
        raise ValueError(HOURS_RULE)
    return _cached_hours_of(tuple(value))


def _read_weeks(value: Any) -> Weeks:
    if type(value) is not list or not all(type(text) is str for text in value):
        raise ValueError(WEEKS_RULE)
    return parse_week_ranges(value)


HOURS: Final = FieldType(_read_hours, hour_texts, words=f"up to {MEETINGS_MAX} texts such as `MO 08:00-09:50`")
WEEKS: Final = FieldType(_read_weeks, week_texts, words=f"up to {WEEK_TEXTS_MAX} texts such as `1-7` or `9`")
_RoomId = Annotated[str, Meta(min_length=1, max_length=TEXT_CHARS_MAX)]
ROOM_IDS: Final = FieldType(
    _read_rooms, words="room ids", annotation=Annotated[tuple[_RoomId, ...], Meta(max_length=ROOMS_MAX)]
)
LABELS: Final = FieldType(_read_labels, words=f"up to {LABELS_ASKED_MAX} labels")
OPTIONAL_NAME: Final = nullable(NAME)
_ANSWERS: Final = {"ACCEPT": True, "REJECT": False}


def _read_confirm(value: Any) -> bool:
    if type(value) is str and value in _ANSWERS:
        return _ANSWERS[value]
    raise ValueError("must be ACCEPT or REJECT")


CONFIRM: Final = FieldType(_read_confirm, {True: "ACCEPT", False: "REJECT"}.get)


def _check_attribution(attribution: Attribution, _fields: Mapping[str, Any]) -> None:
    if attribution.names_person and not (attribution.name and attribution.via):
        raise FieldError("autor", "a person or token needs both a name (nombre) and a channel (via)")


_CHANNEL: Final = validated_type("text", f"must be one of {', '.join(CHANNELS)}", lambda value: value in CHANNELS)
_ATTRIBUTION_MAP: Final = record_type(
    declare_message(
        Attribution,
        None,
        Field("nombre", "name", NAME, ""),
        Field("via", "via", _CHANNEL, ""),
        Field("acceso", "grant_id", NAME, ""),
        Field("importacion", "import_id", NAME, ""),
        Field("deshace", "undone_import_id", NAME, ""),
        Field("huella", "request_digest", NAME, ""),
        Field("rol", "role", NAME, ""),
        rule=_check_attribution,
    )
)


@lru_cache(maxsize=64)  # an import gives thousands of requests the same attribution
def _read_attribution_texts(items: tuple[tuple[str, str], ...]) -> Any:
    return _ATTRIBUTION_MAP.read(dict(items))


def _read_attribution(value: Any) -> Any:
    if type(value) is dict and _are_texts(value.values()):
        return _read_attribution_texts(tuple(value.items()))
    return _ATTRIBUTION_MAP.read(value)


ATTRIBUTION: Final = _ATTRIBUTION_MAP._replace(read=_read_attribution, words="map")


# --- The reason of a RES: English text, with an optional code (`motivo`) and values (`valores`)


def _is_reason_value(value: Any) -> bool:
    if type(value) is list:
        return all(map(is_text, value))
    return is_text(value) or (type(value) is int and 0 <= value < 1 << 63)


def _read_reason_values(value: Any) -> dict[str, Any]:
    if type(value) is dict and all(map(is_text, value)) and all(map(_is_reason_value, value.values())):
        return value
    raise ValueError("must be a map from names to strings, non-negative integers or lists of strings")


class _ReasonFields(NamedTuple):
    text: str | None
    code: str | None
    values: dict[str, Any] | None


_REASON_FIELDS: Final = declare_message(
    _ReasonFields,
    None,
    Field("reason", "text", nullable(TEXT), None),
    Field("motivo", "code", nullable(NONEMPTY), None),
    Field("valores", "values", nullable(FieldType(_read_reason_values)), None),
)


def _read_reason(fields: Mapping[str, Any]) -> str | None:
    text: str | None = fields.get("reason")
    if "motivo" not in fields and "valores" not in fields and is_text(text):
        return text  # fast path for denials, which can be most of the traffic
    text, code, values = read(_REASON_FIELDS, {name: fields[name] for name in fields.keys() & _REASON_FIELDS.names})
    return text if text is None or code is None else DetailedReason.of(text, code, values or {})


def _write_reason(reason: str) -> dict[str, Any]:
    if isinstance(reason, DetailedReason):
        return {"reason": str(reason), "motivo": reason.code, "valores": dict(reason.values)}
    return {"reason": reason}


REASON: Final = FieldType(_read_reason, _write_reason)


# --- The room list of an ABR, and the changes of a CAM or HEC

_SEPARATOR: Final = "\t"


def format_room_entry(room: Room) -> str:
    """Format a room as a tab-separated entry in a request to open a term (ABR).

    Its parts, the faculties that it is reserved for and its `departments` are sent in separate fields.
    """
    return _SEPARATOR.join((room.id, room.kind, room.building, str(room.seats), *room.labels))


class _FacultyRooms(NamedTuple):
    """The rooms reserved for one faculty."""

    faculty_id: int
    faculty: str
    rooms: tuple[str, ...]


_RESERVED_ROOMS: Final = declare_message(
    _FacultyRooms,
    None,
    Field("faculty_id", "faculty_id", ID),
    Field("facultad", "faculty", NAME),
    Field("aulas", "rooms", ROOM_IDS),
)


def _read_reserved_rooms(value: Any) -> Mapping[str, set[OwningFaculty]]:
    """Parse the field `reservadas` (reserved rooms) into a map from room id to its faculties."""
    if type(value) is not list or len(value) > ROOMS_MAX or not all(type(entry) is dict for entry in value):
        raise FieldError("reservadas", f"must be a list of at most {ROOMS_MAX} maps")
    faculties_by_room: dict[str, set[OwningFaculty]] = {}
    for number, entry in enumerate(value, start=1):
        try:
            faculty_id, faculty, rooms = read(_RESERVED_ROOMS, entry, DEPTH_MAX - 2)
        except FieldError as error:
            raise FieldError("reservadas", f"faculty {number}: {' '.join(error.args)}") from None
        for room in rooms:
            faculties_by_room.setdefault(room, set()).add(OwningFaculty(faculty_id, faculty))
    return faculties_by_room


def _read_lists_by_room(fields: Mapping[str, Any], name: str, items: str) -> Mapping[str, list[str]]:
    value = fields.get(name, {})
    if type(value) is not dict or not _are_texts(value) or not all(map(_is_valid_room_list, value.values())):
        raise FieldError(name, f"must be a map from room ids to lists of {items}")
    return value


def _read_room_list(fields: Mapping[str, Any]) -> tuple[Room, ...]:
    rooms = []
    texts = fields.get("aulas")
    if type(texts) is not list or not 0 < len(texts) <= ROOMS_MAX or not _are_texts(texts):
        rule = f"must be a list of 1 to {ROOMS_MAX} texts of at most {TEXT_CHARS_MAX} characters"
        raise FieldError("aulas", rule if "aulas" in fields else "is missing")
    joined_rooms = _read_lists_by_room(fields, "unidas", "room ids")
    departments = _read_lists_by_room(fields, "departamentos", "departments")
    faculties_by_room = _read_reserved_rooms(fields.get("reservadas", []))
    for number, line in enumerate(texts, start=1):
        room_id, *columns = line.split(_SEPARATOR)
        if len(columns) < 3:
            raise FieldError("aulas", f"room {number} needs id, kind, building and seats, separated by tabs")
        kind, building, seats, *labels = columns
        seat_count = int(seats) if seats.isascii() and seats.isdigit() else -1
        parts = tuple(joined_rooms.get(room_id, ()))
        kept_for = tuple(sorted(faculties_by_room.get(room_id, ())))
        room = Room(
            room_id,
            kind,
            building,
            seat_count,
            labels=tuple(labels),
            parts=parts,
            kept_for=kept_for,
            departments=tuple(departments.get(room_id, ())),
        ).with_separate_departments()
        if error := room_error(room, seats):
            raise FieldError("aulas", f"room {number}: {error}")
        rooms.append(room)
    for name, by_room in (("unidas", joined_rooms), ("reservadas", faculties_by_room), ("departamentos", departments)):
        if unknown_ids := by_room.keys() - {room.id for room in rooms}:
            raise FieldError(name, f"{min(unknown_ids)} is not in aulas")
    return tuple(rooms)


def _with_departments_as_labels(room: Room) -> Room:
    """Servers before format level 7 ignore `departamentos`, but store these labels. Most rooms have space for them."""
    stored = room.with_stored_labels()
    return room if room_error(stored) or len(format_room_entry(stored)) > TEXT_CHARS_MAX else stored


def _write_room_list(rooms: tuple[Room, ...]) -> dict[str, Any]:
    rooms = tuple(_with_departments_as_labels(room) if room.departments else room for room in rooms)
    joined_rooms = {room.id: list(room.parts) for room in rooms if room.parts}
    reservations = []
    for faculty, positions in reserved_rooms_by_faculty(rooms):
        room_ids = tuple(rooms[position].id for position in positions)
        reservations.append(write(_RESERVED_ROOMS, _FacultyRooms(*faculty, room_ids)))
    departments = {room.id: list(room.departments) for room in rooms if room.departments}
    optional_fields = {"unidas": joined_rooms, "reservadas": reservations, "departamentos": departments}
    return {
        "aulas": list(map(format_room_entry, rooms)),
        **{name: value for name, value in optional_fields.items() if value},
    }


ROOM_LIST: Final = FieldType(_read_room_list, _write_room_list)


def _read_renamed_rooms(value: Any) -> tuple[tuple[str, str], ...]:
    if type(value) is not dict or len(value) > ROOMS_MAX or not _are_texts((*value, *value.values())):
        raise ValueError("must be a map from room ids to room ids")
    return tuple(value.items())


RENAMED_ROOMS: Final = FieldType(_read_renamed_rooms, dict)

_CHANGE: Final = declare_message(
    Change,
    None,
    Field("faculty_id", "faculty_id", ID),
    Field("transaccion", "transaction_id", NONEMPTY),
    Field("de", "room", NONEMPTY),
    Field("a", "to", TEXT, None),
)


def _read_changes(value: Any) -> tuple[Change, ...]:
    if type(value) is not list or len(value) > CHANGES_MAX:
        raise ValueError(f"must be a list of at most {CHANGES_MAX} changes")
    changes = []
    for number, entry in enumerate(value, start=1):
        if type(entry) is not dict:
            raise ValueError(f"change {number} must be a map")
        try:
            changes.append(read(_CHANGE, entry, DEPTH_MAX - 2))
        except FieldError as error:
            raise ValueError(f"change {number}: {' '.join(error.args)}") from None
    return tuple(changes)


CHANGES: Final = FieldType(_read_changes, lambda changes: [write(_CHANGE, change) for change in changes])
