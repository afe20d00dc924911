"""Read and write `run.json`, the facts about a run that its cluster does not record.

The file holds the term of each load round, the time at which a server was killed, the processes' resource usage and the
acceptance results. Timestamps are in µs since boot.
"""

import csv
import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Final

from es.atomic_files import write_file
from es.durable_files import attach_path_to_errors
from projections.rooms.history.latency import FinalReply

RUN_FILE: Final = "run.json"
PROGRAMS_FILE: Final = "programs.csv"
CLUSTER: Final = "cluster"
FORMAT: Final = 1


@dataclass(slots=True, frozen=True)
class LoadSpec:
    """A workload for one column of the latency table: a messaging pattern and the rooms that each program requests."""

    pattern: str
    classrooms: int
    labs: int


@dataclass(slots=True, frozen=True)
class LoadRound:
    """One repetition of a workload, which runs in an academic term of its own."""

    load: LoadSpec
    term: str
    began_us: int
    ended_us: int


@dataclass(slots=True, frozen=True)
class PrimaryKill:
    """A record of killing the primary while requests were in flight.

    `first_reply_us` is when the first result from a new primary arrived.
    """

    server: str
    epoch: int
    killed_us: int
    first_reply_us: int | None
    terms: Sequence[str]

    @property
    def first_reply_ms(self) -> float | None:
        """The time from the kill until a program received the first result from the new primary."""
        if self.first_reply_us is None or self.first_reply_us < self.killed_us:  # earlier versions could store this
            return None
        return (self.first_reply_us - self.killed_us) / 1_000


@dataclass(slots=True, frozen=True)
class ConcurrencyStep:
    """One step of the stress test.

    It sends `in_flight` concurrent requests, in terms that start with `term_prefix`.
    """

    in_flight: int
    term_prefix: str
    began_us: int
    ended_us: int


@dataclass(slots=True, frozen=True)
class AcceptanceResult:
    """The result of an acceptance case.

    `is_met` is None if the case was not measured. `sentence` is the key of a message template, and `told` holds the
    values for its placeholders.
    """

    name: str
    is_met: bool | None
    sentence: str
    told: Mapping[str, Any] = field(default_factory=dict)


@dataclass(slots=True, frozen=True)
class ResourceUsage:
    """Resource samples of one process: CPU use since the previous sample (100 is one core) and resident memory."""

    process: str
    at_us: Sequence[int]
    cpu_percent: Sequence[float]
    resident_bytes: Sequence[int]


@dataclass(slots=True, frozen=True)
class RunRecord:
    """A finished run. `began` is an ISO 8601 UTC time; `host` describes the machine and `settings` the cluster."""

    began: str
    seconds: float
    repeat: int
    host: Mapping[str, Any]
    settings: Mapping[str, Any]
    rounds: Sequence[LoadRound] = ()
    strike: PrimaryKill | None = None
    steps: Sequence[ConcurrencyStep] = ()
    cases: Sequence[AcceptanceResult] = ()
    usage: Sequence[ResourceUsage] = ()


class InvalidRunFile(ValueError):
    """A run's file is malformed or has an unsupported format."""


def write_run(directory: Path, run: RunRecord, replies: Iterable[FinalReply]) -> None:
    """Save a run and the results that its programs received. Raise `OSError` on failure."""
    write_file(directory / RUN_FILE, json.dumps({"format": FORMAT, **asdict(run)}, ensure_ascii=False) + "\n")
    path = directory / PROGRAMS_FILE
    with attach_path_to_errors(path), path.open("w", encoding="utf-8", newline="") as file:
        rows = csv.writer(file, lineterminator="\n")
        rows.writerow(FinalReply._fields)
        rows.writerows(replies)


def read_run(directory: Path) -> RunRecord | None:
    """Load the run in a directory, or return None if there is none. May raise `InvalidRunFile` or `OSError`."""
    path = directory / RUN_FILE
    if not path.exists():
        return None
    try:
        data = json.loads(path.read_text(encoding="utf-8"))
        if data.pop("format") != FORMAT:
            raise ValueError("unsupported format version")
        primary_kill = data["strike"]
        rounds = [LoadRound(**{**item, "load": LoadSpec(**item["load"])}) for item in data["rounds"]]
        return RunRecord(
            **{
                **data,
                "rounds": rounds,
                "strike": None if primary_kill is None else PrimaryKill(**primary_kill),
                "steps": [ConcurrencyStep(**item) for item in data["steps"]],
                "cases": [AcceptanceResult(**item) for item in data["cases"]],
                "usage": [ResourceUsage(**item) for item in data["usage"]],
            }
        )
    except (ValueError, KeyError, TypeError) as error:
        raise InvalidRunFile(f"{path} is not a valid run file: {error}") from None


def read_saved_replies(directory: Path) -> list[FinalReply]:
    """Load the results that a run's programs received, if they were saved. May raise `InvalidRunFile` or `OSError`."""
    path = directory / PROGRAMS_FILE
    if not path.exists():
        return []
    try:
        with path.open(encoding="utf-8", newline="") as file:
            return [_parse_result(row) for row in csv.DictReader(file)]
    except (ValueError, KeyError) as error:
        raise InvalidRunFile(f"{path} is not a valid run file: {error}") from None


def _parse_result(row: Mapping[str, str]) -> FinalReply:
    return FinalReply(
        faculty_id=int(row["faculty_id"]),
        program=row["program"],
        transaction_id=row["transaction_id"],
        term=row["term"] or None,
        classrooms=int(row["classrooms"]),
        labs=int(row["labs"]),
        pattern=row["pattern"],
        status=row["status"],
        code=row["code"] or None,
        epoch=int(row["epoch"]) if row["epoch"] else None,
        attempts=int(row["attempts"]),
        began_us=int(row["began_us"]),
        us=int(row["us"]),
    )
