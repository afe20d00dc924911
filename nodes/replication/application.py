"""The interface between an application and a server process (nodes.replication.server).

    Application(Lockers(100), Desk, ROLES)

An application consists of a state machine, a front end that talks to clients, and an authorization table.

An exception in the front end costs one message:

- `on_ready`: the message is dropped. Handle each message before reading the next, or those already read are lost too.
- `on_answers`, `on_committed`: the method is called again with the items that its loop has not reached. The events
  stay committed, so a retry gets its result.
- `admit`, `on_turn`, `deadline`: the method is called again in the next iteration. Remove a message from your own
  queue before handling it: after ten seconds without a successful call, the server stops.

The server also stops if the log or the disk fails, or if `replica.submit` itself raises, which is a bug in `es`.
Callbacks that are registered with the event loop are not protected.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

from prometheus_client.registry import Collector

from es.codec import Batch
from es.log.base import EventLog
from es.log.snapshot import Projection
from es.machine import Machine
from es.replication.clock_reading import ClockReading
from es.replication.effects import SendAnswers
from es.replication.fold import Fold
from es.replication.replica import Replica
from nodes.process.jobs import JobStatus
from nodes.process.loop import Loop
from nodes.replication.application_failures import OnFailure
from nodes.transport.authorization import RolePermissions
from nodes.transport.listener import Listener
from nodes.transport.sockets import Context


class FrontendContext(NamedTuple):
    """The server resources that an `ApplicationFrontend` uses: the replica, the event loop and the ZeroMQ context."""

    replica: Replica
    loop: Loop
    context: Context


class ApplicationFrontend:
    """The base class of an application's client-facing code. Each server process has one instance.

    Implement `on_ready` to submit client requests to the replica and `on_answers` to send the replies; the other
    methods are optional. All methods except `status` and `ignored` run in the event loop, and none may block. An
    exception in one of them costs the message or answer being handled (nodes.replication.frontend_guard).
    """

    door: Listener
    """The listening socket for clients. The server replaces it when the process's keys change."""

    contain_failure: OnFailure
    """Set by the server. A front end that queues messages calls it with an exception that it caught for one of them."""

    metrics: Sequence[Collector] = ()
    """Collectors to export on `/metrics` in addition to the server's own."""

    def on_ready(self, now: ClockReading) -> None:
        """Handle incoming client messages. Read them from the listening socket with `door.messages()`."""
        raise NotImplementedError

    def on_answers(self, effect: SendAnswers, now: ClockReading) -> None:
        """Send the state machine's answers to their clients. The events that they depend on have committed."""
        raise NotImplementedError

    def on_committed(self, batches: Sequence[Batch]) -> None:
        """Handle newly committed batches, whichever server received the requests."""

    def deadline(self) -> int | None:
        """Return the time, in µs since boot, at which `on_turn` must be called, or None if there is no deadline."""
        return None

    def admit(self, now: ClockReading) -> object:
        """Submit queued requests to the replica.

        Called at the end of each loop iteration, before its events are batched.
        """

    def on_turn(self, now: ClockReading) -> None:
        """Send buffered replies. Called at the end of each loop iteration, after its batch of events is sent out."""

    def documents(self) -> Mapping[str, Callable[[], bytes]]:
        """Return additional JSON documents for the server's HTTP port, as functions keyed by path.

        The functions run in another thread and must not modify anything.
        """
        return {}

    def status(self) -> Mapping[str, Any]:
        """Return additional fields for `/status`. Runs in another thread and must not modify anything."""
        return {}

    def background_jobs(self) -> Mapping[str, JobStatus]:
        """Return the application's background jobs by name. Runs in another thread and must not modify anything."""
        return {}

    def ignored(self) -> Mapping[str, int]:
        """Count refused or dropped messages by reason. Runs in another thread and must not modify anything."""
        return {}

    def explain_different_history(self, log: EventLog) -> str:
        """Return the cause and remedy if the application knows why another node's hashes may differ from `log`'s."""
        return ""

    def close(self) -> None:
        """Release all resources at shutdown. The server itself closes the listening socket (`door`)."""


class Application(NamedTuple):
    """Everything that a server process needs to run an application.

    `machine` and `read_models` must be empty; they are filled from the log. The server writes snapshots of the read
    models for commands that read the log.
    """

    machine: Machine
    front: Callable[[FrontendContext], ApplicationFrontend]
    """Creates the frontend, which serves the application's clients."""
    roles: RolePermissions
    read_models: Sequence[Projection] = ()

    def projections(self) -> Sequence[Projection]:
        """Return the empty, picklable projections that have snapshots: the state, then the read models."""
        return Fold([self.machine]), *self.read_models
