"""Compare snapshots byte for byte, and name the field in which they differ. A snapshot itself stores no names."""

from itertools import chain, count

import msgpack

from projections.rooms.history import columns
from tests.replay.differences import assert_equal

STATE_FIELDS = (
    "catalogs", "faculties", "programs", "asked_as", "closed_terms", "sessions", "shares", "terms", "holds",
    "replaced_catalogs",
)  # fmt: skip
TERM_FIELDS = "name", "number", "catalog", "closed", "is_listed", "transactions", "opener", "takers", "alerts"
DIRECTORY_FIELDS = (
    "seq", "grants", "revoked", "revoked_keys", "faculties", "current_term", "latest_imports", "superseded_imports",
    "program_aliases", "format_level", "mail_position", "mail_lease_end_us", "people", "import_answers", "time_zone",
    "earlier_time_zones", "pending_erasures", "first_session_generation",
)  # fmt: skip
HISTORY_FIELDS = (
    "columns", "tables", "values", "catalogs", "terms", "versions", "moves", "epochs", "deadline_extensions",
    "later_fields", "directory", "rule_records",
)  # fmt: skip
HISTORY_GROUPS = {
    "columns": (*columns._COLUMNS, *columns._MOMENT_COLUMNS),
    "tables": columns._TABLES,
    "values": ("askers", "wishes", *columns._INTERNED),
    "later_fields": (
        "dated_releases",
        "unsatisfiable",
        "dismissed",
        "reinstatements",
        "undone_dismissals",
        "reversible_since",
    ),
    "directory": DIRECTORY_FIELDS,
}
STATE, HISTORY = "the state's snapshot", "the read model's snapshot"


def assert_same_snapshots(kind, bodies_by_copy):
    """Assert that all copies have the same result of `encode_state`. `kind` is STATE or HISTORY."""
    if len(set(bodies_by_copy.values())) > 1:
        name_fields = _state_fields if kind == STATE else _history_fields
        assert_equal(kind, {name: name_fields(_decode(body)) for name, body in bodies_by_copy.items()})
        assert_equal(f"the encoding of {kind}", {name: bytearray(body) for name, body in bodies_by_copy.items()})


def _decode(body):
    return _with_distinct_types(msgpack.unpackb(body, object_pairs_hook=list, strict_map_key=False))


def _with_distinct_types(value):
    """Python considers 1, 1.0 and True equal, but they are stored differently."""
    if isinstance(value, list | tuple):
        return [_with_distinct_types(item) for item in value]
    return f"{type(value).__name__} {value}" if isinstance(value, bool | float) else value


def _state_fields(machines):
    [saved] = machines
    fields = _named(STATE_FIELDS, saved[: len(STATE_FIELDS)])
    fields["terms"] = [_named(TERM_FIELDS, term) for term in fields["terms"]]
    optional_fields = saved[len(STATE_FIELDS) :]
    for key, value in optional_fields:
        name = key if isinstance(key, str) else f"dates of term {key}"
        fields[name] = _named(DIRECTORY_FIELDS, value) if name == "directory" else value
    return fields | {"order of the optional fields": [key for key, _ in optional_fields]}


def _history_fields(saved):
    fields = _named(HISTORY_FIELDS, saved)
    return fields | {group: _named(names, fields[group]) for group, names in HISTORY_GROUPS.items() if group in fields}


def _named(names, values):
    """Values beyond the names keep their positions, so that a new field cannot hide a difference."""
    return dict(zip(chain(names, count(len(names))), values, strict=False))
