"""The arguments of each call, and their validation."""

from collections.abc import Mapping
from datetime import date
from functools import cache
from typing import Annotated, Any, Final, get_type_hints
from uuid import NAMESPACE_OID, uuid5

import msgspec

from es.name_validation import normalize_nfc
from nodes.config.cluster import ClusterConfig
from ops.log.event_criteria import KINDS
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.book import NewBooking
from ops.services.bookings.fields import BookingFields
from ops.services.bookings.times import parse_weeks
from ops.services.days import DayRange
from ops.services.errors import InvalidInput, parsing, require_name
from projections.rooms.domain.catalog import SEATS_MAX
from projections.rooms.domain.limits import LABELS_ASKED_MAX

_NAMES: Final = ("change_id", "id", "list_name", "program", "reason", "room", "term")
_LATER_ARGUMENTS: Final = ("accounts", "during", "spread")
"""The arguments that are part of an id only if they are used. The log has ids that were derived without them."""

_Position = Annotated[int, msgspec.Meta(ge=0)]
_Count = Annotated[int, msgspec.Meta(ge=0, le=1_000)]
_Seats = Annotated[int, msgspec.Meta(ge=1, le=SEATS_MAX)]
_Labels = Annotated[tuple[str, ...], msgspec.Meta(max_length=LABELS_ASKED_MAX)]


class BookingsCall(msgspec.Struct):
    term: str | None
    faculty: int | None
    program: str | None
    room: str | None
    at: int | str | None
    include_ended: bool


class MeetingsCall(msgspec.Struct):
    id: str
    faculty: int
    at: _Position | None


class EventsCall(msgspec.Struct):
    """`hash` is that of event `after`, if it is known. `timeout` limits how long a follower waits out an outage."""

    after: _Position
    hash: str = ""
    types: tuple[str, ...] | None = None
    follow: bool = False
    timeout: float | None = None

    def __post_init__(self) -> None:
        for name in self.types or ():
            if not any(name in types for types in KINDS.values()):
                raise invalid_argument("types", f"there is no event type {name}; see docs/reference/storage.md#events")


class WriteCall(msgspec.Struct, kw_only=True):
    """The arguments of all methods that book or change one booking. Each method passes only its own."""

    id: str
    faculty: int
    program: str = ""
    term: str | None = None
    classrooms: _Count | None = None
    labs: _Count = 0
    partial: bool = False
    spread: bool | None = None
    seats: _Seats | None = None
    needs: _Labels | None = None
    prefers: _Labels = ()
    group: str | None = None
    name: str | None = None
    details: dict[str, str] | None = None
    accounts: tuple[str, ...] | None = None
    when: str | None = None
    weeks: str | None = None
    on: date | None = None
    first: date | None = None
    last: date | None = None
    during: str | None = None
    reason: str | None = None
    change_id: str = ""
    is_retry: bool = False

    def to_fields(self) -> BookingFields:
        if self.when is not None and not self.when.strip():
            raise invalid_argument("when", "must not be empty")
        details = tuple(self.details.items()) if self.details else None
        parsed = {"wishes": self.prefers or None, "details": details, "weeks": parse_weeks(self.weeks)}
        return BookingFields.from_mapping(msgspec.structs.asdict(self) | parsed)

    def to_days(self) -> DayRange:
        days = DayRange(self.first, self.last, self.on)
        days.require_order()
        return days

    def to_booking(self) -> NewBooking:
        return NewBooking(
            id=self.id,
            faculty=self.faculty,
            program=self.program,
            term=self.term,
            classrooms=int(not (self.labs or self.spread)) if self.classrooms is None else self.classrooms,
            labs=self.labs,
            partial=self.partial,
            spread=bool(self.spread),
            fields=self.to_fields(),
            days=self.to_days(),
        )

    def to_attempt(self, read_seq: int | None = None) -> Attempt:
        return Attempt(reason=self.reason, id=self.correction_id(), read_seq=read_seq, may_be_retry=self.is_retry)

    def correction_id(self) -> str:
        """Return an id that covers all arguments, because the primary repeats its first reply to any use of an id."""
        arguments = {name: value for name, value in msgspec.structs.asdict(self).items() if name != "is_retry"}
        for name in _LATER_ARGUMENTS:
            if arguments[name] is None:
                del arguments[name]
        return str(uuid5(NAMESPACE_OID, msgspec.json.encode(arguments, order="sorted").decode()))


def parse_arguments[Call: msgspec.Struct](call_type: type[Call], arguments: Mapping[str, object]) -> Call:
    """Convert a call's arguments. Raises InvalidInput."""
    types = _argument_types(call_type)
    values = {}
    for name, value in arguments.items():
        if name in types:
            with parsing(name):
                values[name] = _normalize(msgspec.convert(value, types[name]))
            if name in _NAMES:
                require_name(name, values[name])
        elif value is not None:  # a newer client also sends the arguments that its caller did not use
            raise invalid_argument(name, "this release does not know the argument; upgrade the cluster")
    try:
        return call_type(**values)
    except TypeError as error:  # an argument is missing
        raise invalid_argument("arguments", str(error)) from None


def require_faculty(config: ClusterConfig, faculty: int) -> None:
    if faculty not in config.faculty_names():
        raise invalid_argument("faculty", config.describe_unknown_faculty(faculty))


def invalid_argument(name: str, problem: str) -> InvalidInput:
    return InvalidInput(name, "invalid_input.value", {"problem": problem})


def argument_of_field(field: str) -> str:
    """Return the name of the argument that supplies a field of the use cases."""
    return "prefers" if field == "wishes" else field


@cache
def _argument_types(call_type: type) -> dict[str, Any]:
    return get_type_hints(call_type, include_extras=True)


def _normalize(value: Any) -> Any:
    if isinstance(value, tuple):
        return tuple(map(_normalize, value))
    return normalize_nfc(value) if isinstance(value, str) else value
