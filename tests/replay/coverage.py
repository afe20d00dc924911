"""What the generated histories must contain: every event version, amendment and kind of failure."""

from __future__ import annotations

from collections import Counter

from projections.rooms import events
from projections.rooms.commands import Amendment
from projections.rooms.event_encoding import ATTRIBUTED, VERSIONS
from projections.rooms.upcast import record_of
from tests.property.bookings import histories, lifecycles

AMENDMENT_FIELDS = set(Amendment._fields) - {"faculty_id", "transaction_id"}
REQUIRED = {
    *(kind for kind in histories.WEIGHTS if kind.startswith("amend")),
    *lifecycles.WEIGHTS,
    *(f"{name} {version}" for name, latest in VERSIONS.items() for version in range(1, latest + 1)),
    *(f"amendment of {field}" for field in AMENDMENT_FIELDS),
    *(f"correction with {field}" for field in events.Corrected._fields),
    *(f"epoch after {cause}" for cause in ("start", "failover", "switchover")),
    "OutageExtended 1",
    "pending request",
    "lost",
    "discarded events",
}


def occurrences(campus):
    """Count the items of REQUIRED in the log and the commands of a `ReplicatedCampus`."""
    seen = Counter(campus.cluster.counts)
    for batch in campus.batches_after(0):
        for entry in batch.entries:
            seen[f"{entry.type} {entry.version % ATTRIBUTED}"] += 1
            if entry.type == "Corrected":
                seen.update(f"correction with {field}" for field, value in record_of(entry)._asdict().items() if value)
    if campus.history.owners:
        seen["pending request"] += 1
    for note in campus.history.notes.values:
        if note.type == "EpochStarted":
            seen[f"epoch after {dict(note.body)['cause']}"] += 1
    for exchange in campus.exchanges:
        seen.update(amended_fields(exchange.command))
    return seen


def amended_fields(command):
    for amendment in getattr(command, "amendments", ()):
        fields = [*amendment.values, *(name for name in ("cancels", "restores") if getattr(amendment, name))]
        yield from (f"amendment of {field}" for field in fields)
