"""The stored form of events, with their versions, attributions and stamps.

Only this module knows that a stored version also says whether the body ends with an attribution or a stamp.
"""

from datetime import date
from functools import lru_cache
from typing import Any, Final, NamedTuple

from es.codec import LogEntry, new_tuple
from es.machine import Event
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.event_declarations import DECLARATIONS, lowest_version
from projections.rooms.domain.moment import Moment
from projections.rooms.events import SYSTEM_ACTOR, TYPES, Corrected, Moved, Record, is_operator

_OLDER_LENGTHS: Final = {name: DECLARATIONS[record_type].older_lengths for name, record_type in TYPES.items()}

VERSIONS: Final[dict[str, int]] = {name: 1 + len(_OLDER_LENGTHS[name]) for name in TYPES}
"""The latest version of each event type. `upcast` converts older versions to it."""

ATTRIBUTED: Final = 100
"""Added to the version of an event whose body ends with an `Attribution`, after the fields of the version itself."""

STAMPED: Final = 200
"""Added instead if the body ends with a `Stamp`.

A later format level can append further facts about a command to the stamp, without a new version of any event.
"""

_STAMP_FIELDS_MIN: Final = 3

_NOT_ATTRIBUTED: Final = frozenset(name for name in TYPES if not DECLARATIONS[TYPES[name]].is_attributed)

ADDED: Final[dict[tuple[str, int], tuple[Any, ...]]] = {
    (name, version): defaults
    for name, record_type in TYPES.items()
    for version, defaults in enumerate(DECLARATIONS[record_type].added_defaults, start=1)
}
"""The default values of the fields added after each (event type, version)."""

STORED_FORMS: Final = {
    (name, offset + version): (offset > 0, ADDED.get((name, version), ()))
    for name, latest_version in VERSIONS.items()
    for version in range(1, latest_version + 1)
    for offset in (0, ATTRIBUTED, STAMPED)
}
"""By event type and stored version: whether the body has a suffix, and the defaults of the fields that it lacks."""


def has_suffix(stored_version: int) -> bool:
    """Return whether the body of an event ends with an attribution or a stamp."""
    return stored_version > ATTRIBUTED


def has_stamp(stored_version: int) -> bool:
    return stored_version > STAMPED


def fields_version(stored_version: int) -> int:
    """Return the version of an event's own fields."""
    if stored_version > STAMPED:
        return stored_version - STAMPED
    return stored_version - ATTRIBUTED if stored_version > ATTRIBUTED else stored_version


def event_of(record: Record, actor: str, request_id: str | bytes) -> Event:
    """Wrap `record` in an `Event`, using the lowest version that can represent it.

    During an upgrade, the previous release would halt at a version that it does not know.
    """
    version, fields = lowest_version(record)
    return new_tuple(Event, (type(record).__name__, version, actor, request_id, fields))


def correction_event(record: Corrected, actor: str, request_id: str | bytes) -> Event:
    """Wrap a correction like `event_of`, but in a later version if the lowest does not allow one of its items."""
    amended_fields = {name for amendment in record.amendments for name, _ in amendment.extra}
    stored_amendments: tuple[Any, ...] = tuple(amendment.to_stored() for amendment in record.amendments)
    record = record._replace(amendments=stored_amendments)
    event = event_of(record, actor, request_id)
    if amended_fields:
        has_later_fields = amended_fields & {"needs", "name", "series", "accounts", "assignments"}
        return _in_version_at_least(4 if has_later_fields else 3, event, record)
    by_operator = is_operator(actor)
    is_plain = all(
        len(change) == len(Moved._fields) and (by_operator or change.to is None) for change in record.changes
    )
    return event if is_plain else _in_version_at_least(2, event, record)


def _in_version_at_least(version: int, event: Event, record: Corrected) -> Event:
    if event.version >= version:
        return event
    return event._replace(version=version, body=record[: _OLDER_LENGTHS["Corrected"][version - 1]])


class Stamp(NamedTuple):
    """The facts about its command that a STAMPED event ends with. Empty fields after `attribution` are not stored.

    - `day`, `minute`: the primary's local time
    - `attribution`: the stored form of an `Attribution`
    - `role`: the sender's role, in a term with rules (`term_rules.ROLES`)
    - `owner`: a requester's name, as `term_rules.owner_of` gives it
    - `cause`, `reason`: the `term_rules.Rejection` of a pending request
    """

    day: str = ""
    minute: int = 0
    attribution: tuple[str, ...] = ()
    role: str = ""
    owner: str = ""
    cause: str = ""
    reason: str = ""


def stamp_of(event: Event | LogEntry) -> Stamp | None:
    return Stamp(*event.body[-1]) if event.version > STAMPED else None


def with_stamp(event: Event, **fields: Any) -> Event:
    """Return an event whose stamp has these values, besides those that it had."""
    return _with_stamp_fields(event, None, tuple(fields.items()))


def _with_stamp_fields(event: Event, moment: Moment | None, fields: tuple[tuple[str, Any], ...]) -> Event:
    name, version, actor, request_id, body = event
    stamp: tuple[Any, ...] = ()
    if version > STAMPED:
        version, body, stamp = version - STAMPED, body[:-1], body[-1]
    elif version > ATTRIBUTED:
        version, body, stamp = version - ATTRIBUTED, body[:-1], ("", 0, body[-1])
    stamp = _updated_stamp(stamp, moment, fields)
    return new_tuple(Event, (name, STAMPED + version, actor, request_id, (*body, stamp)))


@lru_cache(maxsize=64)  # an import gives thousands of events the same stamp
def _updated_stamp(
    stored: tuple[Any, ...], moment: Moment | None, fields: tuple[tuple[str, Any], ...]
) -> tuple[Any, ...]:
    """Return the stored form of a stamp after setting its time and other fields."""
    stamp = Stamp(*stored)._replace(**dict(fields))
    if moment is not None:
        stamp = stamp._replace(day=str(moment.day), minute=moment.minute)
    length = len(stamp)
    while length > _STAMP_FIELDS_MIN and not stamp[length - 1]:
        length -= 1
    return stamp[:length]


def with_attribution(event: Event, attribution: Attribution) -> Event:
    """Return an event that also records who caused it. Alerts, expirations and registrations stay as they are."""
    name, version, actor, request_id, body = event
    stored_attribution = attribution.to_stored()
    if name not in TYPES or name in _NOT_ATTRIBUTED or actor == SYSTEM_ACTOR or not stored_attribution:
        return event
    if version > STAMPED:
        return with_stamp(event, attribution=stored_attribution)
    return new_tuple(Event, (name, ATTRIBUTED + version, actor, request_id, (*body, stored_attribution)))


def with_moment(event: Event, moment: Moment, **fields: str) -> Event:
    """Return an event that also records the primary's local time, and further fields of its stamp.

    It skips the same events as `with_attribution`.
    """
    if event.type in _NOT_ATTRIBUTED or event.actor == SYSTEM_ACTOR:
        return event
    return _with_stamp_fields(event, moment, tuple(fields.items()))


def attribution_of(event: Event | LogEntry) -> Attribution | None:
    """Return the attribution of an event of this application, or None if it has none."""
    if event.version <= ATTRIBUTED:
        return None
    stored_attribution = event.body[-1][2] if event.version > STAMPED else event.body[-1]
    return Attribution(*stored_attribution) if stored_attribution else None


def moment_of(event: Event | LogEntry) -> Moment | None:
    """Return the primary's local time at an event of this application, or None if it was not recorded."""
    if event.version <= STAMPED:
        return None
    day, minute = event.body[-1][:2]
    return Moment(date.fromisoformat(day), minute)
