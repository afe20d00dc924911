"""The generated histories must contain every command, event version and failure, and no constant field."""

from collections import Counter, defaultdict
from collections.abc import Mapping
from typing import get_args, get_type_hints

from projections.rooms import events
from projections.rooms.commands import Amendment, Command
from projections.rooms.directory.events import DirectoryChange
from projections.rooms.directory.grants import Grant
from projections.rooms.domain.catalog import Catalog
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.taken_dates import Substitute
from projections.rooms.domain.transaction_ids import ACT_KEY_PREFIX
from projections.rooms.event_encoding import VERSIONS, Stamp, attribution_of, fields_version, stamp_of
from projections.rooms.policies.base import FEWEST_ROOMS, PLANNED
from projections.rooms.state import outcomes
from projections.rooms.upcast import record_of
from tests.property.bookings import histories, lifecycles
from tests.replay import exam_operations, generated_history
from tests.replay.dict_orders import name_of_attribute

AMENDMENT_FIELDS = set(Amendment._fields) - {"faculty_id", "transaction_id"}
_AMENDED_FIELDS = "cancelled", "earlier_seats", "series"
_INHERITED_SERIES_PARTS = "[0][0]", "[1][0]", "[2][0]", "[3]"
_AMENDMENT_ACTIONS = "cancels", "restores", "unplaced"
_COMMAND_TYPES = *get_args(Command), *get_args(DirectoryChange)
_PLANNED_EXAM = "an exam in its planned rooms"
_SPREAD_EXAM = "a spread exam in several rooms"
REQUIRED = {
    *(f"command {kind.__name__}" for kind in _COMMAND_TYPES),
    _PLANNED_EXAM,
    _SPREAD_EXAM,
    *(kind for kind in histories.WEIGHTS if kind.startswith("amend")),
    *lifecycles.WEIGHTS,
    *generated_history.WEIGHTS,
    *(f"{name} {version}" for name, latest in VERSIONS.items() for version in range(1, latest + 1)),
    *(f"amendment of {field}" for field in AMENDMENT_FIELDS),
    *(f"epoch after {cause}" for cause in ("start", "failover", "switchover")),
    "OutageExtended 1",
    "lost",
    "discarded events",
} - {"DirectoryActivated 1"}  # only the stored logs have it
CONSTANTS = {
    **dict.fromkeys(
        (f"{event}: Requirements.earlier_seats" for event in ("Reserved", "Denied")), "only an amendment sets it"
    ),
    **dict.fromkeys(
        (f"command: Requirements.{name}" for name in (*_AMENDED_FIELDS, "schedule", "name")),
        "a request's message has no such field",
    ),
    **dict.fromkeys(
        (f"{event}: Requirements.series{part}" for event in ("Reserved", "Denied") for part in _INHERITED_SERIES_PARTS),
        "a series that inherits cancellations always has the same four parts, of which the last is a flag",
    ),
    "command: FormatLevelRaised.level": "no command raises a log to an older level",
    "command: TimeZoneChosen.previous": "the primary sets it",
    "stamp: Attribution.role": "it is logged only as the actor",
    "history: Attribution.role": "it is logged only as the actor",
    "history: RequestHistory.zone": "a snapshot omits it",
    "history: NameIndex._indexes": "a snapshot omits it",
    "history: NameIndex._writer": "a snapshot omits it",
    "state: Hold.ended": "a snapshot has only active holds",
    "state: Holds._ended_count": "a snapshot has only active holds",
    "state: Holds._total_extension_us": "a snapshot adds it to each deadline",
}
"""The fields that cannot take two values in a generated history, with the reason."""

_SCALARS = int, str, bytes
_COLLECTIONS = tuple, list, set, frozenset


class Coverage:
    """Collects the operations, logged commands, events and saved states of histories."""

    def __init__(self):
        self.occurrences = Counter()
        self.samples = defaultdict(list)

    def add_history(self, operations):
        self.occurrences += operations.succeeded
        self.add_log(operations.campus)
        self._add_commands(operations.commands)

    def _add_commands(self, commands):
        for command in commands:
            self.samples["command"].append(command)
            self.occurrences[f"command {type(getattr(command, 'change', command)).__name__}"] += 1
            for amendment in getattr(command, "amendments", ()):
                fields = [*amendment.values, *(name for name in _AMENDMENT_ACTIONS if getattr(amendment, name))]
                self.occurrences.update(f"amendment of {field}" for field in fields)

    def add_log(self, campus):
        self._add_commands(exchange.command for exchange in campus.exchanges)
        for batch in campus.batches_after(0):
            for entry in batch.entries:
                self.occurrences[f"{entry.type} {fields_version(entry.version)}"] += 1
                if entry.application == events.NAME:
                    self._add_event(entry)
                elif entry.type == "EpochStarted":
                    self.occurrences[f"epoch after {entry.body[2]}"] += 1

    def _add_event(self, entry):
        record = named_record(entry)
        self.samples[entry.type].append(record)
        if entry.type == "Reserved" and _is_planned_exam(record):
            self.occurrences[_PLANNED_EXAM] += 1
        if entry.type == "Reserved" and record.policy == FEWEST_ROOMS and record.classrooms[1:]:
            self.occurrences[_SPREAD_EXAM] += 1
        self.samples["stamp"].append((stamp_of(entry) or Stamp())._replace(attribution=attribution_of(entry)))

    def add_restored(self, copy):
        """Add a copy that was loaded from snapshots, and that will not change."""
        state = copy.machine.inventory
        self.samples["state"].append(state)
        self.samples["history"].append(copy.history)
        for term in state.terms.values():
            for key, packed in state.sessions.items_in(term.number):
                outcome = (outcomes.unpack_admin_outcome if key.startswith(ACT_KEY_PREFIX) else outcomes.unpack)(packed)
                self.samples["state"].append(outcome)


def _is_planned_exam(reserved):
    has_enough_rooms = len(reserved.classrooms + reserved.labs + reserved.mobile) >= exam_operations.ROOMS_MIN
    return has_enough_rooms and reserved.policy == PLANNED and bool((reserved.extra or ANY).headcount)


def named_record(entry):
    """Return the record of an event, with named tuples in place of the plain ones that the log stores."""
    record = record_of(entry)
    if entry.type == "GrantCreated":
        record = record._replace(grant=Grant(*record.grant))
    elif entry.type == "Corrected":
        record = record._replace(
            changes=[events.PlacementMoved(*change) for change in record.changes],
            amendments=[events.Amended(*amendment) for amendment in record.amendments],
            closures=[events.ClosedFor(*closure) for closure in record.closures],
            lifts=[events.ClosureNamed(*part) for part in record.lifts],
            restores=[events.ClosureNamed(*part) for part in record.restores],
        )
    elif entry.type in ("Reserved", "Denied"):
        record = record._replace(extra=events.recorded_requirements_of(record))
    return record


def largest_collections(coverage):
    """Return the most members that each collection in a command or an event ever had."""
    sizes = Counter()
    types_by_source = {name: [record_type] for name, record_type in events.TYPES.items()}
    types_by_source["command"] = [*_COMMAND_TYPES, Amendment]
    for name, record_types in types_by_source.items():
        # The declarations reveal a collection that is always None, or whose command or event never occurs.
        for record_type in record_types:
            for field, annotation in get_type_hints(record_type).items():
                if "tuple[" in str(annotation):
                    sizes[f"{name}: {record_type.__name__}.{field}"] = 0
        for instance in _instances_in(coverage.samples[name], set()):
            if isinstance(instance, Substitute):  # its tuple is one meeting, not a collection
                continue
            values = instance._asdict()
            if isinstance(instance, events.Amended):
                values = (
                    {field: getattr(ANY, field) for field in AMENDMENT_FIELDS & set(ANY._fields)}
                    | values
                    | dict(instance.extra)
                )
            for field, value in values.items():
                if isinstance(value, _COLLECTIONS):
                    path = f"{name}: {type(instance).__name__}.{field}"
                    sizes[path] = max(sizes[path], len(value))
    return sizes


def constant_fields(coverages):
    """Return the fields of commands, events and saved states that have the same value in all histories."""
    values_by_field, seen_ids = defaultdict(list), defaultdict(set)
    for coverage in coverages:
        for source, samples in coverage.samples.items():
            for instance in _instances_in(samples, seen_ids[source]):
                for name in _field_names(instance):
                    values_by_field[f"{source}: {type(instance).__name__}.{name}"].append(getattr(instance, name))
    return {part for field, values in values_by_field.items() for part in _constant_parts(field, values)}


def dicts_in(samples):
    """Return the names of all attributes that hold dicts, in these objects or in any inside them."""
    names = set()
    for instance in _instances_in(samples, set()):
        for field in _field_names(instance):
            if _has_dict(getattr(instance, field)):
                names.add(name_of_attribute(instance, field))
    return names


def _has_dict(value):
    if type(value) in _COLLECTIONS:
        return any(map(_has_dict, value))
    return isinstance(value, Mapping)


def _instances_in(value, seen_ids):
    """Yield each instance of the project's classes that a value contains, however deeply it is nested."""
    if fields := _field_names(value):
        if id(value) not in seen_ids:  # terms refer to each other
            seen_ids.add(id(value))
            yield value
            yield from _instances_in([getattr(value, name) for name in fields], seen_ids)
    elif isinstance(value, Mapping):
        yield from _instances_in([*value, *value.values()], seen_ids)
    elif isinstance(value, _COLLECTIONS):
        for item in value:
            if not isinstance(item, _SCALARS):
                yield from _instances_in(item, seen_ids)


def _constant_parts(path, values):
    """Yield the path if all values are equal, and likewise those of the keys and items of collections."""
    if any(map(_field_names, {type(value): value for value in values}.values())):  # their fields are checked by class
        return
    if all(value == values[0] for value in values):
        yield path
        return
    parts = defaultdict(list)
    collections = [value for value in values if isinstance(value, _COLLECTIONS) and value]
    # Tuples that always have the same length are records, whose items must each vary.
    is_record = all(type(value) is tuple and len(value) == len(collections[0]) for value in collections)
    for collection in collections:
        for index, item in enumerate(collection):
            parts[f"[{index}]" if is_record else "[]"].append(item)
    for mapping in (value for value in values if isinstance(value, Mapping)):
        parts[" keys"] += mapping
        parts[" values"] += filter(lambda value: value is not None, mapping.values())  # a dict may be an ordered set
    for name, part in parts.items():
        if part:
            yield from _constant_parts(path + name, part)


def _field_names(value):
    if isinstance(value, Catalog):  # its other attributes are derived from these
        return ["rooms", "missing"]
    if not type(value).__module__.startswith(("projections.", "es.")):
        return []
    attributes = [name for name in getattr(value, "__dict__", ()) if not name.startswith("__")]
    return getattr(value, "_fields", None) or [*getattr(value, "__slots__", ()), *attributes]
