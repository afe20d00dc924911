"""Baselines for comparison: Redis with a replica and `WAIT 1`, and PostgreSQL with a synchronous standby.

Both do the same two steps as Aulario: hold nine rooms, then confirm them. Each step is stored on two servers before it
is answered. They only store the given rooms, and neither search for free ones nor refuse a request. "postgresql-1"
writes the confirmed hold in one statement, which corresponds to one round trip.
"""

import re
import shutil
import socket
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path
from selectors import EVENT_READ, DefaultSelector
from typing import Any, Final, NamedTuple

import click

from tests.bench.load import percentile
from tests.bench.postgresql import HOLDS_TABLE, ONE_COMMIT, ROOMS, TWO_COMMITS, running_postgresql

READY_WITHIN_S: Final = 30.0
REPLICATED_WITHIN_MS: Final = 10_000
POSTGRESQL: Final = "postgresql"

Run = Callable[[int, float], dict[str, Any]]
"""Given how many are in flight and for how long: the figures of one run."""


@contextmanager
def running_peers(directory: Path) -> Iterator[dict[str, Run]]:
    """Run Redis and PostgreSQL until the block ends. Raises ClickException that names any missing Debian package."""
    with ExitStack() as stack:
        yield {
            "redis": stack.enter_context(_redis(directory / "redis")),
            **stack.enter_context(_postgresql()),
        }


def _figures(seconds: float, took_ms: list[float]) -> dict[str, Any]:
    took_ms.sort()
    return {
        "per_second": len(took_ms) / seconds,
        "p50_ms": percentile(took_ms, 0.5),
        "p99_ms": percentile(took_ms, 0.99),
    }


def _free_port() -> int:
    with closing(socket.create_server(("127.0.0.1", 0))) as listener:
        port: int = listener.getsockname()[1]
        return port


def _await(condition: Callable[[], bool], what: str) -> None:
    deadline_s = time.monotonic() + READY_WITHIN_S
    while not condition():
        if time.monotonic() > deadline_s:
            raise click.ClickException(f"{what} was not ready within {READY_WITHIN_S:g} s")
        time.sleep(0.05)


# --- Redis: its protocol is a few lines


class _Redis:
    """A connection to Redis."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), READY_WITHIN_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._read = self.socket.makefile("rb")

    def send(self, *commands: Sequence[object]) -> None:
        """Send several commands in one write."""
        words = (f"*{len(command)}\r\n" + "".join(map(_bulk, command)) for command in commands)
        self.socket.sendall("".join(words).encode())

    def answer(self) -> bytes:
        """Return the next reply, which must not be an error."""
        line = self._read.readline()
        if line.startswith(b"-"):
            raise click.ClickException(f"redis: {line.decode().strip()}")
        return self._read.read(int(line[1:]) + 2) if line.startswith(b"$") else line[1:]

    def close(self) -> None:
        self._read.close()
        self.socket.close()


def _bulk(word: object) -> str:
    text = str(word)
    return f"${len(text.encode())}\r\n{text}\r\n"


@contextmanager
def _redis(directory: Path) -> Iterator[Run]:
    program = shutil.which("redis-server")
    if program is None:
        raise click.ClickException("there is no redis-server: apt-get install redis-server")
    ports = _free_port(), _free_port()
    servers = []
    try:
        for name, port in zip(("primary", "replica"), ports, strict=True):
            (directory / name).mkdir(parents=True)
            replica_options = ["--replicaof", "127.0.0.1", str(ports[0])] if name == "replica" else []
            command = [program, "--port", str(port), "--bind", "127.0.0.1", "--dir", str(directory / name)]
            command += ["--save", "", "--appendonly", "yes", "--appendfsync", "always", *replica_options]
            servers.append(subprocess.Popen(command, stdout=subprocess.DEVNULL))
        _await(lambda: _has_replica(ports[0]), "redis")
        yield lambda in_flight, seconds: _load_redis(ports[0], in_flight, seconds)
    finally:
        for server in servers:
            server.terminate()
        for server in servers:
            server.wait(READY_WITHIN_S)


def _has_replica(port: int) -> bool:
    try:
        with closing(_Redis(port)) as connection:
            connection.send(["INFO", "replication"])
            return b"state=online" in connection.answer()
    except OSError:
        return False


class _Hold(NamedTuple):
    key: str
    began_s: float
    is_confirmed: bool


def _load_redis(port: int, in_flight: int, seconds: float) -> dict[str, Any]:
    """Load Redis with one transaction per connection at a time: two writes, each followed by a WAIT for the replica."""
    took_ms: list[float] = []
    wait = "WAIT", 1, REPLICATED_WITHIN_MS
    holds: dict[_Redis, _Hold] = {}
    number = time.monotonic_ns()
    with ExitStack() as stack, DefaultSelector() as selector:

        def begin(connection: _Redis) -> None:
            nonlocal number
            number += 1
            holds[connection] = hold = _Hold(f"hold:{number}", time.monotonic(), is_confirmed=False)
            connection.send(("HSET", hold.key, "rooms", ROOMS, "state", "held"), wait)

        for _ in range(in_flight):
            connection = stack.enter_context(closing(_Redis(port)))
            selector.register(connection.socket, EVENT_READ, connection)
            begin(connection)
        until_s = time.monotonic() + seconds
        while time.monotonic() < until_s:
            for key, _ in selector.select(1.0):
                connection = key.data
                connection.answer()
                if int(connection.answer()) < 1:
                    raise click.ClickException("redis: the replica did not follow")
                hold = holds[connection]
                if hold.is_confirmed:
                    took_ms.append((time.monotonic() - hold.began_s) * 1_000)
                    begin(connection)
                else:
                    holds[connection] = hold._replace(is_confirmed=True)
                    connection.send(("HSET", hold.key, "state", "confirmed"), wait)
    return _figures(seconds, took_ms)


# --- PostgreSQL: its own benchmark program runs the two statements


@contextmanager
def _postgresql() -> Iterator[dict[str, Run]]:
    with running_postgresql() as database:
        database.sql(HOLDS_TABLE)

        def load(statements: str, in_flight: int, seconds: float) -> dict[str, Any]:
            script = database.directory / "transaction.sql"
            script.write_text(statements, encoding="utf-8")
            whole_s = max(round(seconds), 1)
            database.run("pgbench", "-n", "-f", script, "-c", in_flight, "-T", whole_s, "-l", database.address)
            logs = list(database.directory.glob("pgbench_log.*"))
            rows = [line.split() for log in logs for line in log.read_text(encoding="utf-8").splitlines()]
            for log in logs:
                log.unlink()
            return _figures(whole_s, [int(row[2]) / 1_000 for row in rows if re.fullmatch(r"\d+", row[2])])

        yield {POSTGRESQL: partial(load, TWO_COMMITS), f"{POSTGRESQL}-1": partial(load, ONE_COMMIT)}
