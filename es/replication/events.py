"""The kernel's own events, stored in the same log as application events under the application name `es`."""

from typing import Any, NamedTuple, TypeAlias

from es.codec import LogEntry
from es.machine import Event, UnknownEvent

APPLICATION = "es"
ACTOR = "es"


class EpochStarted(NamedTuple):
    """The first event of every epoch.

    `cause` is `start`, `failover`, `switchover`, `shrink` or `grow`. `silence_ms` is the time from the previous
    primary's last heartbeat until the new primary began to take over, and `promote_ms` is the time from then until its
    first batch (R5).
    """

    primary: str
    in_sync: tuple[str, ...]
    cause: str
    silence_ms: int
    promote_ms: int


class OutageExtended(NamedTuple):
    """Event: all deadlines were postponed by `by_us`, so that nothing expires because of a server outage (R13)."""

    by_us: int


class InSyncChanged(NamedTuple):
    """The set of nodes that must acknowledge a batch before it commits has changed to `in_sync`."""

    in_sync: tuple[str, ...]


class ClockAnomaly(NamedTuple):
    """The primary's wall clock jumped by `jump_us` relative to its boot clock. This is informational only (R13)."""

    jump_us: int


class ReadConfirmed(NamedTuple):
    """An empty event, written so that a server can confirm that it is still the primary before it answers a read.

    If the event commits, no other server had taken over when the read arrived. It is needed only in a batch that has no
    other event: for a read if an external service stores the log (`es.external_log`), or for a probe (R21).
    """


KernelEvent: TypeAlias = EpochStarted | OutageExtended | InSyncChanged | ClockAnomaly | ReadConfirmed

TYPES: dict[tuple[str, int], type[Any]] = {
    (event.__name__, 1): event for event in (EpochStarted, OutageExtended, InSyncChanged, ClockAnomaly, ReadConfirmed)
}


def encode_event(event: KernelEvent) -> Event:
    """Convert a kernel event to the generic form that the log stores."""
    return Event(type(event).__name__, 1, ACTOR, "", tuple(event))


def decode_event(entry: LogEntry) -> KernelEvent:
    """Decode the kernel event in a log entry. Raise UnknownEvent for an unknown type or version."""
    event_class = TYPES.get((entry.type, entry.version))
    if event_class is None:
        raise UnknownEvent(f"{entry.application}/{entry.type} version {entry.version}")
    return event_class(*entry.body)  # type: ignore[no-any-return]
