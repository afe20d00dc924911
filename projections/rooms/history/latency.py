"""A read model of request latencies, built from the log and from the measurements of processes (requirement A19).

Each request is one row with three sources, which may arrive in any order. The log provides the request and its result.
Servers and faculties provide the duration of each leg, such as from request to proposal (`LatencySample`, in serial
order). The program provides the reply that it received (`FinalReply`). Timestamps are µs since boot on a single host. A
duration is None if no process measured it.
"""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, fields
from typing import Any, Final, NamedTuple, TypeAlias

from es.codec import GENESIS_HASH, Batch, LogEntry
from es.replication import events as kernel
from projections.rooms import events
from projections.rooms.commands import ACCEPTED, CANCELED, DENIED
from projections.rooms.domain.transaction_ids import request_id_key, request_id_of, transaction_id_of
from projections.rooms.event_encoding import stamp_of
from projections.rooms.events import NAME
from projections.rooms.upcast import record_of

LEGS: Final = ("sol_prop", "ack_res", "sol_res", "program")
"""The measured intervals: request to proposal, answer to result, request to result, and a program's whole wait."""

SERVER: Final = "server"
FACULTY: Final = "faculty"

REQUESTS_MAX: Final = 100_000
"""Default maximum number of requests to keep. The oldest is evicted first."""

DEFINITE: Final = (ACCEPTED, DENIED, CANCELED)
_ENDINGS: Final[Mapping[str, str]] = {"Confirmed": ACCEPTED, "Rejected": CANCELED, "Expired": CANCELED}


Measured: TypeAlias = tuple[str, str, str, int, int, str, int, int]
"""The fields of a `LatencySample` without `number` and `code`."""

MeasuredResult: TypeAlias = tuple[str, str, str, int, int, str, int, int, str]
"""The fields of `Measured` followed by the result code, which only faculties know."""


class LatencySample(NamedTuple):
    """One latency measurement: how long a process saw one leg of a request take, such as request to proposal.

    - `number`: a serial number within that process
    - `ended_us`, `us`: the time since boot at which the leg ended, and its duration
    - `status`: empty if the leg ended without a result
    - `code`: empty if there is none or the process does not know it
    - `program_id`: 0 if the process does not know it
    """

    number: int
    leg: str
    pattern: str
    status: str
    faculty_id: int
    program_id: int
    transaction_id: str
    ended_us: int
    us: int
    code: str = ""


class LatencySource(NamedTuple):
    """The process that took a measurement.

    `kind` is SERVER or FACULTY. `since_us` is the wall-clock time at which its serial numbers started.
    """

    kind: str
    name: str
    since_us: int


class FinalReply(NamedTuple):
    """The last reply that a program received, and when it first sent the request. `code` explains a refusal."""

    faculty_id: int
    program: str
    transaction_id: str
    term: str | None
    classrooms: int
    labs: int
    pattern: str
    status: str
    code: str | None
    epoch: int | None
    attempts: int
    began_us: int
    us: int
    """The time from the first attempt to the reply, in µs."""


class FailoverTiming(NamedTuple):
    """The duration of a failover (replication rule R5), in three phases.

    `detect_ms` is how long the old primary was silent, `promote_ms` lasts from then until the first batch of the new
    epoch, and `first_event_ms` from that batch until the first client event. `ts_us` is the log time of that batch.
    """

    epoch: int
    primary: str
    seq: int
    ts_us: int
    detect_ms: int
    promote_ms: int
    first_event_ms: float | None = None


@dataclass(slots=True)
class RequestLatency:
    """One request, with its result and the duration of each step (leg) on the server, faculty and program.

    - `ended`: the status in the log
    - `told`: the status that the program received
    - `code`: the reason for a refusal
    - `seq`, `epoch`: the event that ended the request; if these and `term` are None, the request is not in the log
    """

    faculty_id: int
    transaction_id: str | None = None
    program_id: int | None = None
    program: str | None = None
    term: str | None = None
    classrooms: int | None = None
    labs: int | None = None
    pattern: str | None = None
    ended: str | None = None
    told: str | None = None
    code: str | None = None
    epoch: int | None = None
    seq: int | None = None
    attempts: int | None = None
    began_us: int | None = None
    program_us: int | None = None
    faculty_us: int | None = None
    faculty_sol_prop_us: int | None = None
    faculty_ack_res_us: int | None = None
    faculty_sol_res_us: int | None = None
    server: str | None = None
    server_began_us: int | None = None
    server_sol_prop_us: int | None = None
    server_ack_res_us: int | None = None
    server_sol_res_us: int | None = None

    @property
    def status(self) -> str | None:
        """The status that the program received, falling back to the status in the log."""
        return self.told or self.ended

    @property
    def is_satisfied(self) -> bool:
        """Whether the request was accepted."""
        return self.status == ACCEPTED


COLUMNS: Final = tuple(column.name for column in fields(RequestLatency))


@dataclass(slots=True)
class ReadPosition:
    """How far the latency model has read: the last batch's `seq` and `hash`, and each process's last sample number."""

    seq: int = 0
    hash: bytes = GENESIS_HASH
    numbers: dict[LatencySource, int] = field(default_factory=dict)


class LatencyReadModel:
    """Join the log with latency measurements, producing one row per request.

    Pass it every committed batch after `checkpoint.seq`, and each source's measurements in serial order. Measurements
    that it has already read are skipped.
    """

    def __init__(self, requests_max: int = REQUESTS_MAX) -> None:
        self._requests_max = requests_max
        self.checkpoint = ReadPosition()
        self.requests: dict[tuple[int, bytes], RequestLatency] = {}
        self.recoveries: list[FailoverTiming] = []
        self.forgotten = 0
        self._term_names_by_number: dict[int, str] = {}
        self._program_names_by_id: dict[tuple[int, int], str] = {}

    # -- Log events

    def apply_batch(self, batch: Batch) -> None:
        """Apply the next committed batch. Raises UnknownEvent."""
        checkpoint = self.checkpoint
        assert batch.first_seq == checkpoint.seq + 1, f"expected seq {checkpoint.seq + 1}, not {batch.first_seq}"
        for entry in batch.entries:
            if entry.application == kernel.APPLICATION:
                self._on_kernel_event(entry, batch)
            elif entry.application == NAME:
                self._on_event(entry, batch)
        checkpoint.seq, checkpoint.hash = batch.last_seq, batch.hash

    def _on_kernel_event(self, entry: LogEntry, batch: Batch) -> None:
        event = kernel.decode_event(entry)
        if isinstance(event, kernel.EpochStarted) and event.cause == "failover":
            seq = batch.first_seq + entry.offset
            self.recoveries.append(
                FailoverTiming(batch.epoch, event.primary, seq, batch.ts_us, event.silence_ms, event.promote_ms)
            )

    def _on_event(self, entry: LogEntry, batch: Batch) -> None:
        match record_of(entry):
            case events.TermOpened(term, number):
                self._term_names_by_number[number] = term
            case events.ProgramRegistered(faculty_id, program_id, program):
                self._program_names_by_id.setdefault((faculty_id, program_id), program)
            case events.Reserved() as reserved_event:
                if (stamp := stamp_of(entry)) is None or not stamp.owner:  # a person answers a request in days
                    self._on_request(reserved_event, entry, batch)
            case events.Denied() as denied_event:
                row = self._on_request(denied_event, entry, batch)
                if row.told in (None, DENIED):
                    row.code = denied_event.code
                self._on_request_ended(row, DENIED, entry, batch)
            case events.Confirmed(faculty_id) | events.Rejected(faculty_id) | events.Expired(faculty_id):
                if (held_row := self.requests.get((faculty_id, request_id_key(entry.request_id)))) is not None:
                    self._on_request_ended(held_row, _ENDINGS[entry.type], entry, batch)
            case _:
                return
        self._record_first_event_time(batch)

    def _on_request(self, record: events.Reserved | events.Denied, entry: LogEntry, batch: Batch) -> RequestLatency:
        row = self._row_of(record.faculty_id, entry.request_id)
        row.program_id = record.program_id
        row.program = self._program_names_by_id[record.faculty_id, record.program_id]
        row.term = self._term_names_by_number[record.term]
        row.classrooms, row.labs = record.asked_classrooms, record.asked_labs
        return row

    def _on_request_ended(self, row: RequestLatency, status: str, entry: LogEntry, batch: Batch) -> None:
        row.seq, row.epoch = batch.first_seq + entry.offset, batch.epoch
        row.ended = status

    def _record_first_event_time(self, batch: Batch) -> None:
        if self.recoveries and self.recoveries[-1].first_event_ms is None:
            waited_ms = (batch.ts_us - self.recoveries[-1].ts_us) / 1_000
            self.recoveries[-1] = self.recoveries[-1]._replace(first_event_ms=waited_ms)

    # -- Measurements

    def add_sample(self, source: LatencySource, timing: LatencySample) -> None:
        """Add a latency measurement to its request's row.

        For a retried request the first measurement of each leg is kept, because it starts at the program's first
        attempt.
        """
        if timing.number <= self.checkpoint.numbers.get(source, 0):
            return
        self.checkpoint.numbers[source] = timing.number
        row = self._row_of(timing.faculty_id, request_id_of(timing.transaction_id))
        row.pattern = row.pattern or timing.pattern
        if source.kind == SERVER:
            _add_server_sample(row, source.name, timing)
            return
        row.program_id = row.program_id or timing.program_id
        row.program = row.program or self._program_names_by_id.get((timing.faculty_id, timing.program_id))
        column = "faculty_us" if timing.leg == "program" else f"faculty_{timing.leg}_us"
        if getattr(row, column) is None:
            setattr(row, column, timing.us)
        if timing.leg == "program":
            if row.began_us is None:
                row.began_us = timing.ended_us - timing.us
            if row.told not in DEFINITE:  # a retry can turn an indefinite result into a definite one
                row.told, row.code = timing.status, timing.code or (row.code if timing.status == row.ended else None)

    def add_final_reply(self, told: FinalReply) -> None:
        """Update a request's row with the program's final reply, replacing values from the log and samples."""
        row = self._row_of(told.faculty_id, request_id_of(told.transaction_id))
        row.program = told.program
        row.term, row.pattern = told.term or row.term, told.pattern
        row.classrooms, row.labs = told.classrooms, told.labs
        row.told, row.code = told.status, told.code
        row.began_us, row.program_us, row.attempts = told.began_us, told.us, told.attempts

    def _row_of(self, faculty_id: int, request_id: str | bytes) -> RequestLatency:
        key = request_id_key(request_id)
        row = self.requests.get((faculty_id, key))
        if row is None:
            row = self.requests[faculty_id, key] = RequestLatency(faculty_id, transaction_id_of(request_id))
            if len(self.requests) > self._requests_max:
                del self.requests[next(iter(self.requests))]
                self.forgotten += 1
        return row

    # -- Serialization

    def to_plain(self) -> dict[str, Any]:
        """Return all rows and the read position as JSON-ready data for `from_plain`."""
        checkpoint = self.checkpoint
        return {
            "checkpoint": {
                "seq": checkpoint.seq,
                "hash": checkpoint.hash.hex(),
                "numbers": [[*source, number] for source, number in checkpoint.numbers.items()],
            },
            "terms": [[number, term] for number, term in self._term_names_by_number.items()],
            "programs": [[*ids, program] for ids, program in self._program_names_by_id.items()],
            "recoveries": [recovery._asdict() for recovery in self.recoveries],
            "forgotten": self.forgotten,
            "requests": [{"key": key.hex(), **asdict(row)} for (_, key), row in self.requests.items()],
        }

    @classmethod
    def from_plain(cls, plain: Mapping[str, Any], requests_max: int = REQUESTS_MAX) -> LatencyReadModel:
        """Rebuild the model from the output of `to_plain`. Raises KeyError, TypeError or ValueError for other input."""
        model = cls(requests_max)
        position = plain["checkpoint"]
        numbers = {LatencySource(kind, name, since_us): number for kind, name, since_us, number in position["numbers"]}
        model.checkpoint = ReadPosition(position["seq"], bytes.fromhex(position["hash"]), numbers)
        model._term_names_by_number = dict(plain["terms"])
        model._program_names_by_id = {
            (faculty_id, program_id): name for faculty_id, program_id, name in plain["programs"]
        }
        model.recoveries = [FailoverTiming(**recovery) for recovery in plain["recoveries"]]
        model.forgotten = plain["forgotten"]
        for row in plain["requests"]:
            columns = {name: value for name, value in row.items() if name != "key"}
            model.requests[row["faculty_id"], bytes.fromhex(row["key"])] = RequestLatency(**columns)
        return model


def _add_server_sample(row: RequestLatency, server: str, sample: LatencySample) -> None:
    """Add a server's latency measurement to a request's row.

    The time from request to result (`sol_res`) is known only if one server handled the whole transaction, so it is
    missing after a failover.
    """
    match sample.leg:
        case "sol_prop" if row.server_sol_prop_us is None:
            row.server_sol_prop_us = sample.us
            row.server, row.server_began_us = server, sample.ended_us - sample.us
        case "ack_res" if row.server_ack_res_us is None:
            row.server_ack_res_us = sample.us
            if row.server == server and row.server_began_us is not None:
                row.server_sol_res_us = sample.ended_us - row.server_began_us
        case "sol_res" if row.server_sol_res_us is None:
            row.server, row.server_began_us = server, sample.ended_us - sample.us
            row.server_sol_res_us = sample.us
