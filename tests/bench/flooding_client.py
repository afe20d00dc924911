"""Clients that flood a server or a faculty as fast as TCP allows.

Each client is a process, `python -m tests.bench.flooding_client`. It reads one JSON line of settings from stdin and
prints FLOODING once it has started. When stdin closes, it prints its counters as JSON. There are three kinds:

- requests: sends arrays of 1,000 valid room requests that it never confirms, or a program's valid requests,
  alternately single and in full arrays.
- garbage: sends meaningless frames of all sizes and never reads a reply.
- burn: sends nothing and only uses CPU time, to distinguish the effect of a flood from that of a busy machine.
"""

import json
import random
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass
from itertools import cycle
from threading import Event, Thread
from typing import Any, Final

import click
import msgpack
import zmq

from nodes.process.loop import Socket
from nodes.rooms.wire import PROGRAM_ARRAY_MESSAGES_MAX
from nodes.transport.encoding import ARRAY_MESSAGES_MAX, Encoding, pack_single_payload
from tests.bench.target import Caller, Target

REQUESTS, GARBAGE, BURN = "requests", "garbage", "burn"
KINDS: Final = (REQUESTS, GARBAGE, BURN)
FLOODING: Final = "flooding"
"""Printed after the first reply, or after the first frame if the flooder reads no replies."""

ENDED_WITHIN_S: Final = 30
FRAMES_AHEAD_MAX: Final = 4
"""Frames that wait in this process, each way; the rest of the flood waits in the kernel's and the server's buffers."""

FRESH: Final = 16
"""Connections at one time of one that floods in the request-reply pattern, where each waits for its answer."""

FRESH_LIMIT_S: Final = 1.0
"""One that was not answered by then is given up, and another one made."""

POLL_MS: Final = 50
_ROUND: Final = b"RRRRRRRR"
"""The placeholder for the frame number in every transaction id."""


@dataclass(slots=True)
class Settings:
    """The settings of one flooding client.

    `pattern` is `async` (one persistent connection) or `lbb` (many request-reply connections, each of which waits for
    its reply). `run` makes transaction ids unique across runs.
    """

    target: Target
    kind: str
    pattern: str
    run: str


class Flood:
    """A flooding client and its counters.

    `frames` and `bytes` count the data sent. `answers` counts replies by status, with proposals under the key "PROP".
    """

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._caller = Caller(settings.target)
        self._payloads = _of_kind(settings, self._caller)
        self._poller = zmq.Poller()
        self._since_s: dict[Socket, float] = {}
        self._has_announced = False
        self.frames = self.bytes = 0
        self.answers: Counter[str] = Counter()

    def run(self, stop: Event) -> None:
        """Flood the target until `stop` is set."""
        if self._settings.kind == BURN:
            self._announce_flooding()
            while not stop.is_set():
                sum(range(10_000))
        elif self._settings.pattern == "async":
            self._stream(stop)
        else:
            self._ask(stop)

    def _stream(self, stop: Event) -> None:
        """Send continuously on one connection without waiting for replies. Replies to garbage are never read."""
        reads = zmq.POLLIN if self._settings.kind == REQUESTS else 0
        dealer = self._caller.lasting(FRAMES_AHEAD_MAX)
        self._poller.register(dealer, zmq.POLLOUT | reads)
        while not stop.is_set():
            for _, events in self._poller.poll(POLL_MS):
                if events & zmq.POLLIN:
                    self._count(dealer.recv_multipart()[-1])
                if events & zmq.POLLOUT:
                    with suppress(zmq.Again):  # the connection has ended meanwhile
                        self._send(dealer, b"")

    def _ask(self, stop: Event) -> None:
        """Keep many request-reply connections open, each waiting for the reply to one message."""
        while not stop.is_set():
            now_s = time.perf_counter()
            for late in [socket for socket, since_s in self._since_s.items() if now_s - since_s > FRESH_LIMIT_S]:
                self._give_up(late)
            while len(self._since_s) < FRESH:
                fresh = self._caller.fresh()
                self._poller.register(fresh, zmq.POLLIN)
                self._send(fresh)
            for source, _ in self._poller.poll(POLL_MS):
                self._count(source.recv_multipart()[-1])
                self._send(source)

    def _send(self, socket: Socket, *envelope: bytes) -> None:
        payload = next(self._payloads)
        socket.send_multipart((*envelope, payload))
        self._since_s[socket] = time.perf_counter()
        self.frames += 1
        self.bytes += len(payload)
        if self._settings.kind == GARBAGE:
            self._announce_flooding()

    def _give_up(self, socket: Socket) -> None:
        del self._since_s[socket]
        self._poller.unregister(socket)
        socket.close()

    def _count(self, payload: bytes) -> None:
        answers = msgpack.unpackb(payload)
        for answer in answers if isinstance(answers, list) else [answers]:
            self.answers[answer.get("code") or answer.get("status") or answer["tipo"]] += 1
        self._announce_flooding()

    def _announce_flooding(self) -> None:
        if not self._has_announced:
            self._has_announced = True
            sys.stdout.write(f"{FLOODING}\n")
            sys.stdout.flush()

    def close(self) -> None:
        """Close the connections."""
        for socket, _ in list(self._poller.sockets):
            socket.close()
        self._caller.context.term()


def _of_kind(settings: Settings, caller: Caller) -> Iterator[bytes]:
    if settings.kind != REQUESTS:
        return _garbage(settings.target.own)
    principal = settings.target.own
    requests = [
        caller.request(f"{settings.run}-{principal}-{_ROUND.decode()}-{number}", f"flood-{principal}", 1, 0)
        for number in range(PROGRAM_ARRAY_MESSAGES_MAX if caller.is_program else ARRAY_MESSAGES_MAX)
    ]
    payloads = [pack_single_payload(requests, Encoding.MSGPACK)]
    if caller.is_program:
        payloads = [requests[0], *payloads] if settings.pattern == "async" else [requests[0]]
    return _numbered(payloads)


def _numbered(payloads: Sequence[bytes]) -> Iterator[bytes]:
    """Yield payloads with new transaction ids. Replacing a counter in the bytes is cheaper than encoding again."""
    for frame, payload in enumerate(cycle(payloads), start=1):
        yield payload.replace(_ROUND, b"%08d" % frame)


def _garbage(seed: str) -> Iterator[bytes]:
    """Yield random bytes of all sizes, and malformed messages whose valid id makes the target send a reply."""
    rng = random.Random(seed)
    frames = [rng.randbytes(rng.choice((20, 200, 2_000, 20_000))) for _ in range(50)]
    frames += [json.dumps({"tipo": "SOL", "transaction_id": f"garbage-{number}"}).encode() for number in range(50)]
    while True:
        yield rng.choice(frames)


def _await_end(stop: Event) -> None:
    sys.stdin.read()
    stop.set()


@contextmanager
def flooding(clients: Sequence[Settings], enter: Callable[[], object]) -> Iterator[list[dict[str, Any]]]:
    """Run flooding processes during the block. Each process first calls `enter`.

    Yield a list that receives their reports when the block ends.
    """
    reports: list[dict[str, Any]] = []
    command = (sys.executable, "-m", "tests.bench.flooding_client")
    processes = [
        subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True, preexec_fn=enter
        )
        for _ in clients
    ]
    try:
        for client, process in zip(clients, processes, strict=True):
            assert process.stdin is not None
            process.stdin.write(json.dumps(asdict(client)) + "\n")
            process.stdin.flush()
        for process in processes:
            assert process.stdout is not None
            if process.stdout.readline().strip() != FLOODING:
                raise click.ClickException("a flooder ended before it flooded")
        yield reports
        reports += [json.loads(process.communicate(timeout=ENDED_WITHIN_S)[0]) for process in processes]
    finally:
        for process in processes:
            process.kill()
            process.communicate()


def main() -> None:
    """Read the settings from stdin, flood until stdin closes, and print the counters."""
    settings = json.loads(sys.stdin.readline())
    flood = Flood(Settings(target=Target(**settings.pop("target")), **settings))
    stop = Event()
    Thread(target=_await_end, args=(stop,), daemon=True).start()
    began_s = time.perf_counter()
    try:
        flood.run(stop)
    finally:
        flood.close()
    seconds = round(time.perf_counter() - began_s, 2)
    json.dump({"seconds": seconds, "frames": flood.frames, "bytes": flood.bytes, "answers": flood.answers}, sys.stdout)


if __name__ == "__main__":
    main()
