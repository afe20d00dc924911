"""A well-behaved client that starts transactions at a fixed rate and measures their latency.

`python -m tests.bench.paced_load` reads its settings from stdin and prints its figures, both as JSON. Each transaction
is due on schedule even if the previous one has not ended. Latency counts from the due time, so a stall shows in every
transaction that it delays.
"""

import json
import sys
import time
from collections import Counter
from dataclasses import dataclass
from typing import Any, Final

import msgpack
import zmq

from nodes.process.loop import Socket
from tests.bench.target import Caller, Target

ANSWER_LIMIT_S: Final = 20.0
"""How long what is under way at the end is waited for."""


@dataclass(slots=True)
class Settings:
    """The settings of a fixed-rate load on one target.

    When the client acts as a faculty, `pattern` is `async` (one persistent connection) or `lbb` (a new connection for
    each transaction, which programs always use). `run` makes transaction ids unique across runs. Each run starts a new
    term every `per_term` transactions.
    """

    target: Target
    pattern: str
    run: str
    per_second: float
    seconds: float
    per_term: int = 190


class PacedLoad:
    """A fixed-rate client and its results.

    `latencies_ms` has the time from when each request was due to its result. `statuses` counts the results by status.
    """

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._caller = Caller(settings.target)
        self._poller = zmq.Poller()
        self._dealer: Socket | None = None
        if settings.pattern == "async" and not self._caller.is_program:
            self._dealer = self._caller.lasting()
        self._due_s: dict[str, float] = {}
        self.latencies_ms: list[float] = []
        self.statuses: Counter[str] = Counter()

    def run(self) -> None:
        """Send requests as they become due and answer their proposals, until the last request has a result."""
        settings = self._settings
        if self._dealer is not None:
            if not self._dealer.poll(int(ANSWER_LIMIT_S * 1_000), zmq.POLLOUT):
                raise TimeoutError("the server does not let this client in")
            self._poller.register(self._dealer, zmq.POLLIN)
        began_s, number = time.perf_counter(), 0
        total = int(settings.seconds * settings.per_second)
        while number < total or self._due_s:
            due_s = began_s + number / settings.per_second
            wait_s = due_s - time.perf_counter() if number < total else ANSWER_LIMIT_S
            if number < total and wait_s <= 0:
                self._ask(number, due_s)
                number += 1
            elif ready := self._poller.poll(max(1, int(wait_s * 1_000))):
                for source, _ in ready:
                    self._take(source)
            elif number == total:
                return

    @property
    def unanswered(self) -> int:
        """The number of transactions that have no result yet."""
        return len(self._due_s)

    def _ask(self, number: int, due_s: float) -> None:
        settings = self._settings
        transaction_id = f"{settings.run}-{number}"
        term = f"{settings.run}-{number // settings.per_term}"
        self._due_s[transaction_id] = due_s
        source = self._dealer
        if source is None:
            source = self._caller.fresh()
            self._poller.register(source, zmq.POLLIN)
        self._send(source, self._caller.request(transaction_id, term))

    def _take(self, source: Socket) -> None:
        answer: dict[str, Any] = msgpack.unpackb(source.recv_multipart()[-1])
        transaction_id = answer["transaction_id"]
        if answer["tipo"] == "PROP":
            self._send(source, self._caller.accept(transaction_id))
            return
        due_s = self._due_s.pop(transaction_id, None)
        if due_s is not None:  # a hold that expired is ended twice: by the expiry, and by the answer that came too late
            self.latencies_ms.append((time.perf_counter() - due_s) * 1_000)
            self.statuses[answer["status"]] += 1
        if source is not self._dealer:
            self._poller.unregister(source)
            source.close()

    def _send(self, source: Socket, payload: bytes) -> None:
        source.send_multipart((b"", payload) if source is self._dealer else (payload,))

    def close(self) -> None:
        """Close the connections."""
        for source, _ in list(self._poller.sockets):
            source.close()
        self._caller.context.term()


def main() -> None:
    """Read the settings from stdin, run the load, and print the figures."""
    settings = json.load(sys.stdin)
    client = PacedLoad(Settings(target=Target(**settings.pop("target")), **settings))
    try:
        client.run()
    finally:
        client.close()
    latencies_ms = [round(latency_ms, 3) for latency_ms in client.latencies_ms]
    json.dump({"latencies_ms": latencies_ms, "statuses": client.statuses, "unanswered": client.unanswered}, sys.stdout)


if __name__ == "__main__":
    main()
