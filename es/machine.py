"""The interface that an application implements for the kernel: a deterministic state machine.

`decide` checks a command against the state and returns the events that it causes. `evolve` applies an event and cannot
reject it. The kernel calls `decide` only on the primary. It calls `evolve` on every node, in the same order and with
the same arguments, so the state is a function of the log alone (I8).

`decide` returns one of three decisions:

    Accepted   The command causes events. The reply is sent once they are committed (R1).
    ReadResult A read: the reply depends on the state but does not change it (a duplicate, a conflict, an
               unknown transaction). It is sent once that state is committed (R1, R7).
    Refused    The command is not executed. The reply is sent at once, even by a primary that has been replaced, so it
               must not depend on the state, unless it only tells the client to try again.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from es.codec import Plain
from es.errors import EsError


class Event(NamedTuple):
    """An application event, before the kernel assigns it a sequence number.

    `body` is the application's own record, as a tuple of plain data (see `es.codec`).
    """

    type: str
    version: int
    actor: str
    request_id: str | bytes
    body: Any


@dataclass(slots=True, frozen=True)
class Accepted:
    """A decision to append `events` to the log and send `answer` once they are committed.

    `reports` is the index in `events` of the event that the answer refers to. The answer to a retry of the command must
    refer to the same event.
    """

    events: Sequence[Event]
    answer: Any
    reports: int = -1


@dataclass(slots=True, frozen=True)
class ReadResult:
    """A decision to answer from the current state without writing any event.

    `seq` is the sequence number of the earlier event whose result the answer repeats, or None.
    """

    answer: Any
    seq: int | None = None


@dataclass(slots=True, frozen=True)
class Refused:
    """A decision to reject a command without any effect. The client can safely retry it on any server.

    The answer is sent without waiting for a commit. Use `ReadResult` for a final answer that depends on the state.
    """

    answer: Any


Decision = Accepted | ReadResult | Refused


class Machine(Protocol):
    """A deterministic state machine. Each instance holds one state; `fresh` returns an empty one."""

    name: str
    """The `application` field of this machine's log entries. It must be short, stable and unique in a cluster."""

    layout: int
    """The version of the format that `to_plain` returns.

    Increase it whenever that format changes, or `evolve` treats existing events differently. Snapshots with a different
    version are ignored.
    """

    def fresh(self) -> Machine:
        """Return an empty machine of the same type and configuration."""
        ...

    def decide(self, command: Any, now_us: int) -> Decision:
        """Return the decision on `command` at log time `now_us`: events, a read result or a refusal.

        This method must not change the state. The kernel applies the returned events immediately, before they commit,
        so the next decision sees their effect. If this method raises, or returns events that the log cannot store, the
        request is refused with FAILED.
        """
        ...

    def evolve(self, event: Event, seq: int, ts_us: int) -> None:
        """Apply one event to the state.

        Raise UnknownEvent for an unknown type or version. After any exception for an event in the log, the node halts
        rather than skip the event. If the event is new, the primary refuses the request with FAILED instead, and
        replaces this machine with one rebuilt from the log.
        """
        ...

    def next_deadline(self) -> int | None:
        """Return the earliest log time (µs) at which `due` will return an event, or None."""
        ...

    def due(self, now_us: int, events_max: int) -> Sequence[Event]:
        """Return up to `events_max` timer events, such as expiries, that are due at `now_us`.

        Events are ordered by deadline, earliest first. This method must not change the state.
        """
        ...

    def extend(self, by_us: int) -> None:
        """Postpone every deadline by `by_us`, to compensate for a server outage (R13)."""
        ...

    def to_plain(self) -> Plain:
        """Return the whole state as plain data, for snapshots and for comparing nodes.

        Equal event histories must produce equal results.
        """
        ...

    def restore(self, plain: Any) -> None:
        """Load a state returned by `to_plain`. This is called only on an empty machine."""
        ...


def get_evolve_pair(machine: Machine) -> Callable[[Any, Event, Event, int, int], bool] | None:
    """Return a machine's optional method `evolve_pair(self, first, second, seq, ts_us)`, unbound, or None.

    The kernel offers it two consecutive events of one request, the first of which is event `seq`. It either applies
    both, with exactly the result of two calls of `evolve`, or returns False without changing anything.

    The method is not inherited, because it would bypass a subclass's own `evolve`.
    """
    return type(machine).__dict__.get("evolve_pair")


def has_short_deadlines(machine: Machine) -> bool:
    """Return the result of a machine's optional method `has_short_deadlines(self)`, or else whether it has a deadline.

    The kernel does not correct log time while this is true, so that the deadlines keep their length (R13). A machine
    with deadlines that are days away needs the method, or its log time might never be corrected.
    """
    method = getattr(machine, "has_short_deadlines", None)
    return machine.next_deadline() is not None if method is None else bool(method())


class UnknownEvent(EsError):
    """The log contains an event that this software version does not know. The node must halt, not skip it."""

    code = "UNKNOWN_EVENT"

    where = ""
    """The event's sequence number, application, type and version. The kernel sets it."""

    def __str__(self) -> str:
        text = f"the log holds an event this program does not know: {super().__str__()}"
        return f"{text}; it is {self.where}; upgrade to the version that wrote it" if self.where else text


class EventNotApplicable(UnknownEvent):
    """The application raised an exception for an event in the log. The node must halt, not skip the event."""

    code = "EVENT_NOT_APPLICABLE"

    def __str__(self) -> str:
        return (
            f"cannot apply {self.where}: {self.args[0]}; keep the log, and run the version that wrote it "
            "or fix the application to read it (an event whose body changes needs a new version)"
        )
