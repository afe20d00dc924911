"""Convert committed events to JSON for `aulario log export`, resolving stored numbers to names."""

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import lru_cache
from typing import Any, Final

from es.codec import Batch, LogEntry
from es.replication import events as kernel
from projections.rooms import events
from projections.rooms.directory.events import FormatLevelRaised, public_fields
from projections.rooms.directory.format_levels import require_known_level
from projections.rooms.domain.catalog import PLAIN_FIELDS, Catalog, CatalogRows, OwningFaculty, Room
from projections.rooms.domain.meeting_times import hour_texts, week_texts
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.room_differences import RoomDifference, compare_catalogs
from projections.rooms.domain.term_calendar import Break, TermCalendar
from projections.rooms.domain.term_rules import TermRules
from projections.rooms.domain.transaction_ids import transaction_id_of
from projections.rooms.event_encoding import STORED_FORMS, attribution_of, has_suffix, moment_of, stamp_of
from projections.rooms.events import NAME
from projections.rooms.policies.base import POLICY_NAMES
from projections.rooms.upcast import record_of

Body = dict[str, Any]
Row = tuple[int, int, int, str, str, str, str]
"""An exported event: the values of the dict from `EventExporter.export_batch`, with the body encoded as JSON."""

_SKIPPABLE_EVENTS: Final = frozenset(
    (name, version)
    for name, version in STORED_FORMS
    if name in ("Reserved", "Denied", "Confirmed", "Rejected", "Expired", "Released", "Reinstated")
)
"""The (type, version) pairs of events that define no names needed to export later events."""


class EventExporter:
    """Convert committed batches to JSON-ready dicts, one per event. Pass it every batch, starting at event 1.

        {seq, epoch, ts (µs), actor, type, hash (of the batch, hex), body}

    Rooms, terms, programs and policies appear by name, and deadlines in µs. Every body with a `transaction_id` has a
    `faculty_id`. `program` is the registered name; `asked_as` is present only if the request used a different name, and
    `attribution` and `moment` only if the event has them. The body of another application's event is a list.
    """

    def __init__(self) -> None:
        self._next_seq = 1
        self._catalogs: dict[str, Catalog] = {}
        self._name_and_catalog_by_term: dict[int, tuple[str, Catalog]] = {}
        self._program_names_by_id: dict[tuple[int, int], str] = {}
        self._last_sent_names: dict[tuple[int, int], str] = {}
        self.calendars: dict[str, TermCalendar] = {}
        """The dates of each term as of the last event, by name."""

    def export_batch(self, batch: Batch) -> Iterator[Body]:
        """Yield the events of the next batch as dicts. Raises UnknownEvent."""
        self._advance_seq(batch)
        digest = batch.hash.hex()
        for entry in batch.entries:
            yield {
                "seq": batch.first_seq + entry.offset,
                "epoch": batch.epoch,
                "ts": batch.ts_us,
                "actor": entry.actor,
                "type": entry.type,
                "hash": digest,
                "body": self._event_body(entry, batch.ts_us),
            }

    def rows(self, batch: Batch, encode: Callable[[Any], str]) -> Iterator[Row]:
        """Yield the events of the next batch as tuples, using `encode` for the JSON body. Raises UnknownEvent."""
        self._advance_seq(batch)
        digest = batch.hash.hex()
        for entry in batch.entries:
            body = encode(self._event_body(entry, batch.ts_us))
            yield batch.first_seq + entry.offset, batch.epoch, batch.ts_us, entry.actor, entry.type, digest, body

    def skip(self, batch: Batch) -> None:
        """Skip the next batch, recording only the names that later events need. Raises UnknownEvent."""
        self._advance_seq(batch)
        for entry in batch.entries:
            if (entry.type, entry.version) not in _SKIPPABLE_EVENTS:
                self._event_body(entry, batch.ts_us)

    def _advance_seq(self, batch: Batch) -> None:
        assert batch.first_seq == self._next_seq, f"expected seq {self._next_seq}, not {batch.first_seq}"
        self._next_seq = batch.last_seq + 1

    def _event_body(self, entry: LogEntry, ts_us: int) -> Any:
        if entry.application == kernel.APPLICATION:
            return _to_json_types(kernel.decode_event(entry)._asdict())
        if entry.application != NAME:
            return _to_json_types(entry.body)
        body = self._rooms_event_body(record_of(entry), entry.request_id, ts_us)
        if not has_suffix(entry.version):
            return body
        if (attribution := attribution_of(entry)) is not None:
            body["attribution"] = {name: value for name, value in attribution._asdict().items() if value}
        if (moment := moment_of(entry)) is not None:
            body["moment"] = str(moment)
        if (stamp := stamp_of(entry)) is not None:
            for name in ("role", "owner", "cause", "reason"):
                if value := getattr(stamp, name):
                    body[name] = value
        return body

    def _rooms_event_body(self, record: events.Record, request_id: str | bytes, ts_us: int) -> Body:
        match record:
            case events.Reserved():
                body = self._request_fields(record, request_id)
                body |= self._requirement_fields(record)
                body |= self._proposal_fields(record, ts_us)
                return body
            case events.Confirmed() | events.Rejected() | events.Expired():
                return {"transaction_id": transaction_id_of(request_id), "faculty_id": record.faculty_id}
            case events.Released() | events.Reinstated():
                return _release_body(record, request_id)
            case events.Denied():
                return (
                    self._request_fields(record, request_id) | self._requirement_fields(record) | {"code": record.code}
                )
            case events.CatalogAdopted():
                catalog = Catalog.from_rows(CatalogRows(record.rooms, record.words, record.missing, record.kept))
                self._catalogs[record.catalog_id] = catalog
                return {"catalog_id": record.catalog_id, "rooms": _room_bodies(catalog)}
            case events.TermOpened():
                catalog = self._catalogs[record.catalog_id]
                self._name_and_catalog_by_term[record.number] = record.term, catalog
                return {"term": record.term, "catalog_id": record.catalog_id, "rooms": _room_bodies(catalog)}
            case events.TermRelisted():
                (term, old_catalog), catalog = (
                    self._name_and_catalog_by_term[record.number],
                    self._catalogs[record.catalog_id],
                )
                self._name_and_catalog_by_term[record.number] = term, catalog
                names = {old_catalog.ids[position]: catalog.ids[position] for position in record.renamed}
                optional_fields: Body = {"renamed": names} if names else {}
                optional_fields |= _difference_fields(compare_catalogs(old_catalog, catalog, names))
                return {
                    "term": term,
                    "catalog_id": record.catalog_id,
                    "rooms": _room_bodies(catalog),
                    **optional_fields,
                }
            case events.TermDated():
                term = self._name_and_catalog_by_term[record.number][0]
                self.calendars[term] = calendar = record.to_calendar()
                breaks = [dict(zip(Break._fields, each.to_plain(), strict=False)) for each in calendar.breaks]
                return {"term": term, "first": record.first, "last": record.last, "pauses": breaks}
            case events.TermRulesSet():
                term = self._name_and_catalog_by_term[record.number][0]
                rules = TermRules(**{field: getattr(record, field) for field in TermRules._fields})
                # An event of version 1 has only the first fields.
                return {"term": term, **dict(list(rules.to_json_fields().items())[: len(rules.to_stored())])}
            case events.Corrected():
                return self._correction_body(record)
            case events.TermClosed():
                return {"term": self._name_and_catalog_by_term[record.number][0]}
            case events.ProgramRegistered():
                program = record.faculty_id, record.program_id
                self._program_names_by_id.setdefault(program, record.program)
                self._last_sent_names[program] = record.program
                return record._asdict()
            case events.FacultyRegistered() | events.AlertRaised():
                return record._asdict()
            case FormatLevelRaised():
                require_known_level(record.level)
        return {name: _to_json_types(value) for name, value in public_fields(record).items()}

    def _correction_body(self, record: events.Corrected) -> Body:
        term, catalog = self._name_and_catalog_by_term[record.number]
        body: Body = {
            "term": term,
            "changes": [_change_body(catalog, events.PlacementMoved(*change)) for change in record.changes],
            "closed": list(catalog.names(record.closed)),
            "reopened": list(catalog.names(record.reopened)),
            "reason": record.reason,
        }
        if record.at is not None:
            body["at"] = [Period(*period).texts() for period in record.at]
        if record.amendments:
            body["amendments"] = [_amendment_body(events.Amended(*amendment)) for amendment in record.amendments]
        if record.closures:
            body["closures"] = [
                {"room": catalog.ids[room], "closed": is_closing, **Period(hours, weeks).texts()}
                for room, is_closing, hours, weeks in record.closures
            ]
        if record.dismissed:
            body["dismissed"] = [
                {"transaction_id": transaction_id_of(request_id), "faculty_id": faculty_id}
                for faculty_id, request_id in record.dismissed
            ]
        # The rooms that it closes itself are listed already.
        closed_rooms = catalog.mask((*record.closed, *(closure[0] for closure in record.closures)))
        vacated_rooms = tuple(room for room in record.vacates if not closed_rooms >> room & 1)
        for name, rooms in (("vacates", vacated_rooms), ("refills", record.refills)):
            if rooms:
                body[name] = list(catalog.names(rooms))
        for name, parts in (("lifts", record.lifts), ("restores", record.restores)):
            if parts:
                body[name] = [_closure_part_body(catalog, events.ClosureNamed(*part)) for part in parts]
        return body

    def _request_fields(self, record: events.Reserved | events.Denied, request_id: str | bytes) -> Body:
        program = record.faculty_id, record.program_id
        registered_name, asked_as = self._program_names_by_id[program], self._last_sent_names[program]
        return {
            "transaction_id": transaction_id_of(request_id),
            "faculty_id": record.faculty_id,
            "program_id": record.program_id,
            "program": registered_name,
            **({} if asked_as == registered_name else {"asked_as": asked_as}),
            "term": self._name_and_catalog_by_term[record.term][0],
            "asked": {"classrooms": record.asked_classrooms, "labs": record.asked_labs},
            "partial": record.partial,
            "policy": POLICY_NAMES[record.policy],
        }

    def _requirement_fields(self, record: events.Reserved | events.Denied) -> Body:
        """Return the request's requirements, or an empty dict if it has none."""
        requirements = events.recorded_requirements_of(record)
        return {} if requirements is None else requirements.to_message_fields()

    def _proposal_fields(self, record: events.Reserved, ts_us: int) -> Body:
        catalog = self._name_and_catalog_by_term[record.term][1]
        return {
            "classrooms": list(catalog.names(record.classrooms)),
            "labs": list(catalog.names(record.labs)) if record.labs else [],
            "mobile": list(catalog.names(record.mobile)) if record.mobile else [],
            "deadline": ts_us + record.hold_ms * 1_000,
        }


def _release_body(record: events.Released | events.Reinstated, request_id: str | bytes) -> Body:
    body = {"transaction_id": transaction_id_of(request_id), "faculty_id": record.faculty_id, "reason": record.reason}
    if isinstance(record, events.Reinstated):
        optional_fields: Body = {"skipped": [Period(*period).texts() for period in record.skipped]}
    else:
        periods = [Period(*period).texts() for period in record.at or ()]
        optional_fields = {
            "since": record.since,
            "at": periods,
            "by_import": record.by_import,
            "is_undo": record.is_undo,
            "is_reversible": record.is_reversible,
        }
    return body | {name: value for name, value in optional_fields.items() if value}


def _closure_part_body(catalog: Catalog, part: events.ClosureNamed) -> Body:
    return {"seq": part.seq, "rooms": list(catalog.names(part.rooms)), **Period(part.hours, part.weeks).texts()}


def _change_body(catalog: Catalog, change: events.PlacementMoved) -> Body:
    faculty_id, request_id, room, destination, hours, weeks, as_lab = change
    return {
        "transaction_id": transaction_id_of(request_id),
        "faculty_id": faculty_id,
        "room": None if room is None else catalog.ids[room],
        "to": None if destination is None else catalog.ids[destination],
        "to_kind": None if destination is None else catalog.rooms[destination].kind,
        **Period(hours, weeks).texts(),
        **({"as_lab": True} if as_lab else {}),
    }


def _amendment_body(amendment: events.Amended) -> Body:
    """Return an amendment's enrollment, hours and weeks, and each other field that changed. None clears a field."""
    new_values = amendment.applied_to(ANY).to_message_fields() if amendment.extra else {}
    return {
        "transaction_id": transaction_id_of(amendment.request_id),
        "faculty_id": amendment.faculty_id,
        "seats": amendment.seats,
        "hours": hour_texts(amendment.hours),
        "weeks": week_texts(amendment.weeks),
        **{name: new_values.get(name) for name, _ in amendment.extra},
    }


@lru_cache(maxsize=1)  # most terms use the same catalog as the previous term
def _room_bodies(catalog: Catalog) -> list[Body]:
    return [_room_body(room) for room in catalog.current_rooms]


def _room_body(room: Room) -> Body:
    """Return the fields of a room, omitting the optional ones that are empty."""
    kept_for = [faculty._asdict() for faculty in room.kept_for]
    optional_fields = {
        "labels": list(room.labels),
        "parts": list(room.parts),
        "kept_for": kept_for,
        "departments": list(room.departments),
    }
    optional_fields = {name: value for name, value in optional_fields.items() if value}
    return dict(zip(Room._fields[:PLAIN_FIELDS], room, strict=False)) | optional_fields


def _difference_fields(differences: Iterable[RoomDifference]) -> Body:
    """Return the fields `changed`, `added` and `removed`, omitting those that are empty."""
    fields = defaultdict[str, list[Body]](list)
    for old, new in differences:
        if old and new:
            fields["changed"].append({"old": _room_body(old), "new": _room_body(new)})
        elif new:
            fields["added"].append(_room_body(new))
        elif old:
            fields["removed"].append(_room_body(old))
    return fields


def read_room_differences(body: Mapping[str, Any]) -> list[RoomDifference]:
    """Return what the exported body of an event says about changed, added and removed rooms."""
    differences = [RoomDifference(_read_room(each["old"]), _read_room(each["new"])) for each in body.get("changed", ())]
    differences += [RoomDifference(None, _read_room(room)) for room in body.get("added", ())]
    differences += [RoomDifference(_read_room(room), None) for room in body.get("removed", ())]
    return differences


def _read_room(body: Body) -> Room:
    kept_for = tuple(OwningFaculty(**faculty) for faculty in body.get("kept_for", ()))
    labels = tuple(body.get("labels", ()))
    parts = tuple(body.get("parts", ()))
    departments = tuple(body.get("departments", ()))
    return Room(body["id"], body["kind"], body["building"], body["seats"], labels, parts, kept_for, departments)


def _to_json_types(value: Any) -> Any:
    """Convert a log value to JSON types. Bytes become hexadecimal strings."""
    if isinstance(value, dict):
        return {name: _to_json_types(item) for name, item in value.items()}
    if isinstance(value, tuple | list):
        return [_to_json_types(item) for item in value]
    return value.hex() if isinstance(value, bytes) else value
