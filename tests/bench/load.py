"""Generate a load of complete transactions over persistent connections.

The load either acts as faculties towards one server (request, proposal, acceptance, result) or as programs towards the
faculties (request, result).

`python -m tests.bench.load` reads its settings from stdin and prints its figures, both as JSON. It runs in a separate
process so that it does not share an interpreter with the code being measured.
"""

import json
import sys
import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

import msgpack
import msgspec
import zmq

from nodes.config.file import load
from nodes.process.loop import drain
from nodes.rooms import principals
from nodes.rooms.permissions import PROGRAMS
from nodes.transport import sockets
from nodes.transport.authorization import REQUESTS
from tests.bench.target import Caller, Target

ANSWER_LIMIT_S = 10.0


class Reply(msgspec.Struct):
    """The fields of a proposal or result message that the load generator needs. Other fields are not decoded."""

    tipo: str
    transaction_id: str
    status: str = ""


_decode = msgspec.msgpack.Decoder(Reply | list[Reply]).decode


@dataclass(slots=True)
class Settings:
    """The settings of a load that keeps `in_flight` transactions running over `connections` connections.

    The connections go to `server` and act as faculties 1, 2 and so on. With `through_faculties`, they act as programs
    spread over the faculties, and `server` is ignored.

    The paths in `config_file` are relative to `root`. A new term starts every `per_term` transactions, so that rooms
    never run out. With `lone`, each message has its own frame. `first` is the first transaction number, which keeps ids
    unique across runs.
    """

    config_file: str
    root: str
    server: str
    in_flight: int
    seconds: float
    connections: int = 10
    per_term: int = 200
    lone: bool = False
    first: int = 0
    warmup_s: float = 0.5
    through_faculties: bool = False


@dataclass(slots=True)
class Figures:
    """The results of a load, with durations in milliseconds.

    `transaction_ms` runs from sending a request to receiving its result. `step_ms` is one round trip.
    """

    transactions: int = 0
    seconds: float = 0.0
    transaction_ms: list[float] = field(default_factory=list)
    step_ms: list[float] = field(default_factory=list)
    statuses: Counter[str] = field(default_factory=Counter)


class Generator:
    """Keeps `in_flight` transactions running. Each connection acts as one faculty."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._is_lone = settings.lone or settings.through_faculties  # no program sends arrays
        self._context = sockets.context()
        self._callers = [Caller(target, self._context) for target in _targets(settings)]
        self._dealers = [caller.lasting() for caller in self._callers]
        self._poller = zmq.Poller()
        for dealer in self._dealers:
            self._poller.register(dealer, zmq.POLLIN | zmq.POLLOUT)
        self._began: dict[str, tuple[float, float]] = {}
        self.next_number = settings.first
        self.figures = Figures()

    def run(self) -> Figures:
        """Warm up, measure, and then wait for the remaining transactions to finish."""
        settings, figures = self._settings, self.figures
        self._await_connections()
        outbox = [
            [self._request(index) for index in range(settings.in_flight) if index % len(self._dealers) == faculty]
            for faculty in range(len(self._dealers))
        ]
        began = time.perf_counter()
        measured_from, until = began + settings.warmup_s, began + settings.warmup_s + settings.seconds
        self._send(outbox)
        counted_from: int | None = None
        while (now := time.perf_counter()) < until:
            if counted_from is None and now >= measured_from:
                counted_from, measured_from = figures.transactions, now
                figures.transaction_ms.clear()
                figures.step_ms.clear()
            if not self._turn(more=True):
                raise TimeoutError(f"nothing came within {ANSWER_LIMIT_S:g} s; {len(self._began)} in flight")
        figures.seconds = time.perf_counter() - measured_from
        figures.transactions -= counted_from or 0
        while self._began and self._turn(more=False):
            pass
        return figures

    def _await_connections(self) -> None:
        """Wait for each connection, because these DEALER sockets accept no message before they are connected."""
        waiting = set(self._dealers)
        while waiting:
            waiting -= {socket for socket, events in self._poller.poll(1_000) if events & zmq.POLLOUT}
        for dealer in self._dealers:
            self._poller.modify(dealer, zmq.POLLIN)

    def _turn(self, *, more: bool) -> bool:
        ready = dict(self._poller.poll(int(ANSWER_LIMIT_S * 1000)))
        outbox: list[list[bytes]] = [[] for _ in self._dealers]
        for faculty, dealer in enumerate(self._dealers):
            if dealer not in ready:
                continue
            for _, payload in drain(dealer):
                answers = _decode(payload)
                for answer in answers if isinstance(answers, list) else [answers]:
                    self._take(faculty, answer, outbox[faculty], more)
        self._send(outbox)
        return bool(ready)

    def _take(self, faculty: int, answer: Reply, outbox: list[bytes], more: bool) -> None:
        now = time.perf_counter()
        transaction_id = answer.transaction_id
        sol_sent, step_sent = self._began[transaction_id]
        self.figures.step_ms.append((now - step_sent) * 1000)
        if answer.tipo == "PROP":
            self._began[transaction_id] = (sol_sent, now)
            outbox.append(self._callers[faculty].accept(transaction_id))
            return
        del self._began[transaction_id]
        self.figures.statuses[answer.status] += 1
        self.figures.transactions += 1
        self.figures.transaction_ms.append((now - sol_sent) * 1000)
        if more:
            outbox.append(self._request(faculty))

    def _request(self, index: int) -> bytes:
        faculty = index % len(self._dealers)
        number = self.next_number
        self.next_number += 1
        transaction_id = f"{number:08x}-0000-4000-8000-{faculty:012x}"
        now = time.perf_counter()
        self._began[transaction_id] = (now, now)
        return self._callers[faculty].request(transaction_id, f"bench-{number // self._settings.per_term}")

    def _send(self, outbox: list[list[bytes]]) -> None:
        for dealer, messages in zip(self._dealers, outbox, strict=True):
            if len(messages) > 1 and not self._is_lone:
                payloads = [msgpack.Packer().pack_array_header(len(messages)) + b"".join(messages)]
            else:
                payloads = messages
            for payload in payloads:
                sockets.send_parts(dealer, b"", payload)

    def close(self) -> None:
        """Close the connections."""
        for dealer in self._dealers:
            dealer.close()
        self._context.term()


def _targets(settings: Settings) -> list[Target]:
    """Return the target of each connection."""
    cluster_paths, numbers = (settings.config_file, settings.root), range(settings.connections)
    if not settings.through_faculties:
        faculty_principals = [str(principals.faculty(1 + number)) for number in numbers]
        return [Target(*cluster_paths, REQUESTS, settings.server, principal) for principal in faculty_principals]
    faculties = load(Path(settings.config_file), {}, {}, root=Path(settings.root)).faculties
    ids = [faculties[number % len(faculties)].id for number in numbers]
    return [
        Target(*cluster_paths, PROGRAMS, str(faculty_id), str(principals.program(faculty_id))) for faculty_id in ids
    ]


def percentile(ordered: list[float], share: float) -> float:
    """Return the value below which the given share of a sorted list lies, or 0 if the list is empty."""
    return ordered[min(len(ordered) - 1, int(len(ordered) * share))] if ordered else 0.0


def main() -> None:
    """Read the settings from stdin, run the load, and print the figures."""
    settings = Settings(**json.load(sys.stdin))
    generator = Generator(settings)
    try:
        figures = generator.run()
    finally:
        generator.close()
    figures.transaction_ms.sort()
    figures.step_ms.sort()
    sys.stdout.write(
        json.dumps(
            {
                "transactions": figures.transactions,
                "seconds": round(figures.seconds, 3),
                "per_second": round(figures.transactions / figures.seconds, 1),
                "p50_ms": round(percentile(figures.transaction_ms, 0.5), 3),
                "p99_ms": round(percentile(figures.transaction_ms, 0.99), 3),
                "step_p50_ms": round(percentile(figures.step_ms, 0.5), 3),
                "step_p99_ms": round(percentile(figures.step_ms, 0.99), 3),
                "statuses": figures.statuses,
                "next": generator.next_number,
            }
        )
    )


if __name__ == "__main__":
    main()
