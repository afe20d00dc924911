"""Split an event into the parts that erasure rewrites, so that each holds the texts of one booking."""

from collections.abc import Sequence
from typing import TypeAlias

from es.codec import LogEntry
from projections.rooms import events
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.event_encoding import has_suffix
from projections.rooms.personal_data import PersonalField, Replace, rewrite_amendment, rewrite_event
from projections.rooms.upcast import record_of

EventPart: TypeAlias = LogEntry | events.Amended
"""One amendment of a correction, or an event without its amendments."""


def split_event(entry: LogEntry) -> Sequence[EventPart]:
    """Return an event's amendments, followed by the rest of it."""
    record = record_of(entry) if entry.type == events.Corrected.__name__ else None
    if not isinstance(record, events.Corrected):
        return [entry]
    return [*(events.Amended(*each) for each in record.amendments), with_fields(entry, amendments=())]


def join_parts(original: LogEntry, parts: Sequence[EventPart]) -> LogEntry:
    *amendments, rest = parts
    assert isinstance(rest, LogEntry)
    if not amendments:
        return rest
    # An amendment that was stored without its last field must not gain it.
    stored = original.body[events.Corrected._fields.index("amendments")]
    return with_fields(rest, amendments=tuple(new[: len(old)] for old, new in zip(stored, amendments, strict=True)))


def with_fields(entry: LogEntry, **fields: object) -> LogEntry:
    """Replace those of the fields that an event's stored version has."""
    body = list(entry.body)
    for position, name in enumerate(events.TYPES[entry.type]._fields[: len(body) - has_suffix(entry.version)]):
        body[position] = fields.get(name, body[position])
    return entry._replace(body=tuple(body))


def rewrite_part(part: EventPart, replace: Replace) -> EventPart:
    return rewrite_event(part, replace) if isinstance(part, LogEntry) else rewrite_amendment(part, replace)


def personal_texts_in(part: EventPart) -> list[tuple[PersonalField, str]]:
    texts = []

    def collect(field: PersonalField, text: str) -> str:
        texts.append((field, text))
        return text

    rewrite_part(part, collect)
    return texts


def requirements_in(part: EventPart) -> Requirements:
    if isinstance(part, events.Amended):
        return part.applied_to(ANY)
    if isinstance(record := record_of(part), events.Reserved | events.Denied):
        return events.recorded_requirements_of(record) or ANY
    return ANY
