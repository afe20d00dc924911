"""The effects that the pure replication core asks its I/O shell to perform.

The shell must carry them out in the order in which they are returned:

    PersistWrite Write durably, in order and from a single writer, then call `on_persisted(serial)`. If
                 `write.truncate_after` is set, first export the removed batches to a quarantine file. A failed
                 write must end the process.
    PublishFrame Send the frame to every subscriber of the batch stream. It may be lost.
    EmitBeacon   Send the primary's heartbeat to the backups. It may be lost.
    SendMessage  Send the message to one data node or to the witness. It may be lost.
    SendAnswers  Send each answer to its waiting client. The answers depend only on committed state.
    Committed    Pass the batches to the read models. They arrive in order and once each, except for those that
                 the log had already marked as committed at startup.
    RoleChanged  Log the change and update the metrics.
    ApplicationFailed
                 Log and count the failure. The node keeps running.
    Halt         Report the message and stop the process. The node must send nothing more.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Literal, NamedTuple, TypeAlias, get_args

from es.codec import Batch
from es.log.base import LogWrite
from es.replication.messages import Beacon, Frame, Message
from es.replication.role_transitions import Role

WITNESS = "\x00witness"
"""The witness's address in `SendMessage`. It is not a valid node name."""


@dataclass(slots=True, frozen=True)
class PersistWrite:
    serial: int
    write: LogWrite


@dataclass(slots=True, frozen=True)
class PublishFrame:
    frame: Frame


@dataclass(slots=True, frozen=True)
class EmitBeacon:
    beacon: Beacon


@dataclass(slots=True, frozen=True)
class SendMessage:
    node: str
    message: Message


class ClientAnswer(NamedTuple):
    """The reply to one request. `seq` is the event that it refers to, or None."""

    waiter: Any
    answer: Any
    seq: int | None


@dataclass(slots=True, frozen=True)
class SendAnswers:
    """Replies that are ready to be sent to clients.

    For replies to writes, `batch` is the newly committed batch that contains their events, and `sealed_us` is when it
    was closed for writing, in µs since boot. For replies to reads, `batch` is None, and the caller looks up each
    reply's event in the log. `copies` is the number of nodes that currently store the data durably.
    """

    batch: Batch | None
    copies: int
    answers: Sequence[ClientAnswer]
    sealed_us: int = 0


@dataclass(slots=True, frozen=True)
class Committed:
    batches: Sequence[Batch]


@dataclass(slots=True, frozen=True)
class RoleChanged:
    before: Role
    after: Role
    epoch: int
    reason: str


@dataclass(slots=True, frozen=True)
class Halt:
    code: str
    sentence: str


FailedStep: TypeAlias = Literal["decide", "evolve", "due", "extend"]
FAILED_STEPS: tuple[FailedStep, ...] = get_args(FailedStep)


@dataclass(slots=True, frozen=True)
class ApplicationFailed:
    """A state machine on the primary raised an exception or returned something invalid. Nothing was recorded.

    `step` is the machine's method; `due` includes `next_deadline`. `message` is one line.
    """

    application: str
    step: FailedStep
    message: str


Effect: TypeAlias = (
    PersistWrite
    | PublishFrame
    | EmitBeacon
    | SendMessage
    | SendAnswers
    | Committed
    | RoleChanged
    | Halt
    | ApplicationFailed
)


class Refusal(NamedTuple):
    """The kernel's rejection of a request, which had no effect. `primary` is the node to retry on, if known."""

    code: str
    primary: str | None = None


BUSY = Refusal("BUSY")
FAILED = Refusal("FAILED")
"""The application failed on this request. Clients must not retry, because it would fail again."""
