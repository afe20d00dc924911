"""Which fields of the events hold personal data. Visibility, erasure and the manual follow this declaration.

Every field that can hold text is declared in FIELDS, and a test fails for one that is not. No decision about a booking
uses this module. Auditors keep event digests for years, so a released field must stay personal or not personal.
"""

from collections.abc import Callable, Mapping
from enum import Enum
from functools import cache
from operator import itemgetter
from typing import Any, Final, NamedTuple, TypeAlias

from es.codec import LogEntry
from es.replication import events as kernel
from projections.rooms import events
from projections.rooms.directory import events as directory
from projections.rooms.directory.grants import Grant
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.requirements import FLAT_FIELDS, InstructorPeriod, Requirements
from projections.rooms.domain.section_titles import OTHER_TITLES
from projections.rooms.event_encoding import Stamp, has_stamp, has_suffix


class DataClass(Enum):
    ACCOUNT = "account"
    """An address in any letter case, or another name under which a person or token acts."""
    NAME = "name"
    TEXT = "free text"
    TITLE = "published text"
    """Free text that the timetable shows."""
    DIGEST = "digest"
    """A digest of personal data, which would confirm a guess."""
    NOT_PERSONAL = "not personal"


ACCOUNT, NAME, TEXT, TITLE, DIGEST, NOT_PERSONAL = DataClass


class ByKey(NamedTuple):
    """Pairs of a key and a text, whose class depends on the key. The entry `#` covers all keys that begin with it."""

    classes: Mapping[str, DataClass]
    default: DataClass

    def class_of(self, key: str) -> DataClass:
        return self.classes.get("#" if key.startswith("#") else key, self.default)


class Each(NamedTuple):
    """A tuple of records."""

    record: type


class Tail(NamedTuple):
    """The fields of a record from position `start` on."""

    record: type
    start: int


class Changes(NamedTuple):
    """Pairs of the name of a record's field and its new value."""

    record: type


Content: TypeAlias = DataClass | type | ByKey | Each | Tail | Changes
"""A field's content. A class covers all texts in the field, however deeply nested. A type is one declared record."""


def _fields(not_personal: str = "", **others: Content) -> dict[str, Content]:
    return dict.fromkeys(not_personal.split(), NOT_PERSONAL) | others


DETAILS: Final = ByKey({"title": TITLE, OTHER_TITLES: TITLE, "instructor": NAME}, default=TEXT)

_ORIGIN_FACTS: Final = (
    "beside_classes", "dates", "first", "hours", "id", "last", "members", "needs", "replaces", "room", "room_counts",
    "rooms_kept", "seats", "series", "sources", "weeks",
)  # fmt: skip
_ORIGIN_DIGESTS: Final = ("#", "accounts", "meanings", "question_digests")
# These name no person. But release 0.10.0 takes every unknown key for free text, and its event digests must stay equal.
_ORIGIN_TEXTS: Final = ("answer", "awaits_rooms", "enrolled", "further_ids", "question", "unfinished")
_ORIGIN: Final = ByKey(
    {
        **dict.fromkeys(_ORIGIN_FACTS, NOT_PERSONAL),
        **dict.fromkeys(_ORIGIN_DIGESTS, DIGEST),
        **dict.fromkeys(_ORIGIN_TEXTS, TEXT),
        "name": TITLE,
    },
    default=TEXT,
)

FIELDS: Final[dict[type, dict[str, Content]]] = {
    # The names of keys and programs, and the ids that clients chose, count as not personal: decisions depend on them.
    LogEntry: _fields("application type actor request_id"),
    Attribution: _fields("via grant_id import_id undone_import_id role", name=ACCOUNT, request_digest=DIGEST),
    Stamp: _fields("day role cause", attribution=Attribution, owner=ACCOUNT, reason=TEXT),
    kernel.EpochStarted: _fields("primary in_sync cause"),
    kernel.InSyncChanged: _fields("in_sync"),
    # Terms and bookings
    Requirements: _fields(
        "needs wishes group also since first last dates term_start cancelled earlier_seats series",
        details=DETAILS,
        origin=_ORIGIN,
        name=TITLE,
        accounts=ACCOUNT,
        assignments=Each(InstructorPeriod),
    ),
    InstructorPeriod: _fields(account=ACCOUNT),
    events.CatalogAdopted: _fields("catalog_id rooms words kept"),
    events.TermOpened: _fields("term catalog_id"),
    events.TermRelisted: _fields("catalog_id listed_id"),
    events.TermDated: _fields("first last pauses exchanges"),
    events.TermRulesSet: _fields("open_to request_rooms without_approval"),
    events.FacultyRegistered: _fields("faculty"),
    events.ProgramRegistered: _fields("program"),
    events.Reserved: _fields("needs wishes group also", extra=Tail(Requirements, FLAT_FIELDS)),
    events.Denied: _fields("code needs wishes group also", extra=Tail(Requirements, FLAT_FIELDS)),
    events.Released: _fields("since", reason=TEXT),
    events.Reinstated: _fields(reason=TEXT),
    events.Corrected: _fields("changes dismissed", reason=TEXT, amendments=Each(events.Amended)),
    events.Amended: _fields("request_id", extra=Changes(Requirements)),
    events.AlertRaised: _fields("code term"),
    # The directory
    Grant: _fields("id kind secret_hash scope machine subject session_hash", name=ACCOUNT, creator=ACCOUNT),
    directory.GrantCreated: _fields(grant=Grant),
    directory.LinkRedeemed: _fields("grant_id session_hash"),
    directory.GrantsRevoked: _fields("grant_ids reason"),  # the code chooses the reason
    directory.KeyRevoked: _fields("principal fingerprint"),
    directory.FacultiesAdded: _fields("faculties"),
    directory.CurrentTermChosen: _fields("term"),
    directory.TimeZoneChosen: _fields("zone previous"),
    directory.ImportStarted: _fields("import_id term", digest=DIGEST, file_sha256=DIGEST),
    directory.ImportAnswersSaved: _fields("header columns titles tables week_numbers", meanings=TEXT, list_name=TEXT),
    directory.RowsLeftOut: _fields("term", list_name=TEXT, rows=TEXT),
    # A recipient has a prefix: `owner:ana@example.edu` or `faculty:3`.
    directory.MailPositionSaved: _fields("cluster_id sender", recipient=ACCOUNT, deferred=ACCOUNT),
    directory.RolesAssigned: _fields("roles", account=ACCOUNT),
    directory.PersonRemoved: _fields("kept_grant_ids", account=ACCOUNT),
    directory.SubjectBound: _fields(account=ACCOUNT, subject_hash=DIGEST),
    directory.BindingCleared: _fields(account=ACCOUNT),
    directory.SessionsEnded: _fields(account=ACCOUNT),
    directory.ErasureOrdered: _fields(account=ACCOUNT, names=NAME),
}


class PersonalField(NamedTuple):
    """The place of a personal text. `key` is its key in `details` or `origin`."""

    record: type
    name: str
    data_class: DataClass
    key: str = ""


Replace: TypeAlias = Callable[[PersonalField, str], str]


def rewrite_event(entry: LogEntry, replace: Replace) -> LogEntry:
    """Return an event in which `replace` has replaced each personal text that is not empty.

    The event keeps its stored version and its number of fields. Raises KeyError for an unknown type of event.
    """
    if entry.application != events.NAME:
        return entry
    # The fields of an older version are a prefix of the latest one's, so no conversion is needed.
    record = events.TYPES[entry.type]
    if has_suffix(entry.version):
        suffix = _rewrite_record(Stamp if has_stamp(entry.version) else Attribution, entry.body[-1], replace)
        body = (*_rewrite_record(record, entry.body[:-1], replace), suffix)
    else:
        body = _rewrite_record(record, entry.body, replace)
    return entry if body == entry.body else entry._replace(body=body)


def rewrite_amendment(amendment: events.Amended, replace: Replace) -> events.Amended:
    return events.Amended(*_rewrite_record(events.Amended, amendment, replace))


@cache
def _personal_positions(record: Any, start: int) -> list[tuple[int, str]]:
    declared = FIELDS.get(record, {})
    fields = enumerate(record._fields[start:])
    return [(position, name) for position, name in fields if declared.get(name, NOT_PERSONAL) is not NOT_PERSONAL]


def _rewrite_record(record: type, values: tuple[Any, ...], replace: Replace, start: int = 0) -> tuple[Any, ...]:
    for position, name in _personal_positions(record, start):
        if position < len(values) and values[position]:
            new_value = _rewrite_field(record, name, values[position], replace)
            values = (*values[:position], new_value, *values[position + 1 :])
    return values


def _rewrite_field(record: type, name: str, value: Any, replace: Replace) -> Any:
    content = FIELDS[record].get(name, NOT_PERSONAL)
    if isinstance(content, DataClass):
        new_value = _rewrite_texts(PersonalField(record, name, content), value, replace)
        if content is ACCOUNT and isinstance(value, tuple) and new_value != value:
            return tuple(sorted(set(new_value) - {""}))  # lists of accounts are stored in order
        return new_value
    if isinstance(content, ByKey):
        return tuple(
            (key, _rewrite_texts(PersonalField(record, name, content.class_of(key), key), text, replace))
            for key, text in value
        )
    if isinstance(content, Each):
        items = tuple(_rewrite_record(content.record, item, replace) for item in value)
        if content.record is InstructorPeriod and items != value:  # as for a list of accounts
            return tuple(sorted((item for item in items if item[0]), key=itemgetter(0)))
        return items
    if isinstance(content, Tail):
        return _rewrite_record(content.record, value, replace, content.start)
    if isinstance(content, Changes):
        return tuple((field, _rewrite_field(content.record, field, new, replace)) for field, new in value)
    return _rewrite_record(content, value, replace)


def _rewrite_texts(field: PersonalField, value: Any, replace: Replace) -> Any:
    if field.data_class is NOT_PERSONAL or not value:
        return value
    if isinstance(value, tuple):
        return tuple(_rewrite_texts(field, item, replace) for item in value)
    return replace(field, value) if isinstance(value, str) else value


def body_without_personal_fields(entry: LogEntry) -> Any:
    """Return an event's stored body with None in each field that an erasure may rewrite."""
    if entry.application != events.NAME:
        return entry.body
    record = events.TYPES[entry.type]
    if not has_suffix(entry.version):
        return _mask_record(record, entry.body)
    suffix = _mask_record(Stamp if has_stamp(entry.version) else Attribution, entry.body[-1])
    return [*_mask_record(record, entry.body[:-1]), suffix]


def _mask_record(record: type, values: tuple[Any, ...], start: int = 0) -> list[Any]:
    if record is directory.ErasureOrdered:  # an erasure also sets `is_done`, which is no text
        return [None] * len(values)
    masked = list(values)
    for position, name in _personal_positions(record, start):
        if position < len(values):
            masked[position] = _mask_field(record, name, values[position])
    return masked


def _mask_field(record: type, name: str, value: Any) -> Any:
    content = FIELDS[record].get(name, NOT_PERSONAL)
    if isinstance(content, DataClass):
        return value if content is NOT_PERSONAL else None
    if isinstance(content, ByKey):
        return [(key, text) for key, text in value if content.class_of(key) is NOT_PERSONAL]
    if isinstance(content, Each):
        if content.record is InstructorPeriod:  # an erasure sorts the periods by their new accounts
            return None
        return [_mask_record(content.record, item) for item in value]
    if isinstance(content, Tail):
        return _mask_record(content.record, value, content.start)
    if isinstance(content, Changes):
        return [(field, _mask_field(content.record, field, new)) for field, new in value]
    return _mask_record(content, value)
