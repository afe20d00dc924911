"""Measure room transactions beside a messenger that is idle, flooded, frozen or killed on the same machine.

python -m tests.bench.rooms_beside_messages
"""

import asyncio
import os
import signal
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from itertools import count
from typing import Final

import click

from nodes.chat.clients import User
from nodes.chat.principals import MANAGER, USER
from nodes.chat.rpc_client import RequestFailed, open_rpc_client, open_sockets
from nodes.config.cluster import BASE_PORTS, CHAT, ClusterConfig
from nodes.keys.principals import Principal
from nodes.process.interrupts import interrupt_on_signals
from nodes.rooms import principals
from nodes.transport.authorization import REQUESTS
from ops.chat.bootstrap import OPERATOR, add_person
from ops.cluster.status_polling import fetch_cluster_status, process_entries, why_cluster_not_ready
from ops.commands.terminal.output import output_option, print_rows
from ops.config.directory import config_in_force, config_path
from ops.lab.consistency_check import poll_until
from ops.lab.scratch_directory import find_free_base_port, scratch_directory
from ops.text.output_formats import JSON, TABLE
from projections.chat.group_membership import CreateGroup
from tests.bench.bench_cluster import run_client, up
from tests.bench.load import percentile
from tests.bench.paced_load import Settings
from tests.bench.target import Target

GROUP: Final = "Avisos"
WRITERS: Final = 12
WITHIN_S: Final = 30.0
_NUMBERS: Final = count()
COLUMNS: Final = ("messenger", "p50_ms", "p99_ms", "messages")


@click.command()
@click.option("--per-second", default=50.0, show_default=True, help="Transactions.")
@click.option("--seconds", default=10.0, show_default=True, help="Length of one window.")
@click.option("--rounds", default=3, show_default=True, help="Windows of each kind, but for the killed messenger.")
@output_option(TABLE, JSON)
def rooms_beside_messages(per_second: float, seconds: float, rounds: int, output: str) -> None:
    """Measure both on one scratch campus."""
    interrupt_on_signals()
    took_ms: dict[str, list[float]] = defaultdict(list)
    messages: dict[str, int] = defaultdict(int)
    with (
        scratch_directory("campus") as scratch,
        up(
            scratch.path / "campus", "--chat", "--no-web", "--base-port", str(find_free_base_port(2 * BASE_PORTS))
        ) as rooms,
    ):
        directory, principal = scratch.path / "campus", str(principals.faculty(1))
        chat = config_in_force(directory / CHAT)
        target = Target(str(config_path(directory)), str(directory), REQUESTS, rooms.preferred, principal)
        pids = [process["pid"] for process in process_entries(fetch_cluster_status(chat)) if process["pid"]]

        def measure(state: str, number: int) -> None:
            figures = run_client(Settings(target, "async", f"{state}-{number}", per_second, seconds))
            took_ms[state] += figures["latencies_ms"]

        measure("silent", -1)
        took_ms.clear()  # processes that have just started are slower
        for number in range(rounds):
            measure("silent", number)
            with _flood(chat, seconds + 2, messages):
                measure("flooded", number)
            for pid in pids:
                os.kill(pid, signal.SIGSTOP)
            measure("frozen", number)
            for pid in pids:
                os.kill(pid, signal.SIGCONT)
            poll_until(lambda: why_cluster_not_ready(fetch_cluster_status(chat)) is None, WITHIN_S)
        for pid in pids:
            with suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        for number in range(rounds):
            measure("killed", number)
    print_rows(
        [
            {
                "messenger": state,
                "p50_ms": round(percentile(sorted(latencies_ms), 0.5), 1),
                "p99_ms": round(percentile(sorted(latencies_ms), 0.99), 1),
                "messages": messages.get(state),
            }
            for state, latencies_ms in took_ms.items()
        ],
        COLUMNS,
        output,
    )


@contextmanager
def _flood(chat: ClusterConfig, seconds: float, messages: dict[str, int]) -> Iterator[None]:
    """All write one message after the other, in one group."""
    flooding = threading.Thread(target=lambda: asyncio.run(_write(chat, seconds, messages)))
    flooding.start()
    yield
    flooding.join()


async def _write(chat: ClusterConfig, seconds: float, messages: dict[str, int]) -> None:
    names = [f"writer-{number}" for number in range(WRITERS)]
    async with open_rpc_client(chat, OPERATOR) as operator:
        with suppress(RequestFailed):  # they are there since the first time
            await operator.ask(MANAGER, CreateGroup(GROUP), 10.0)
        for name in names:
            with suppress(RequestFailed):
                await add_person(chat, operator, Principal(USER, name), [GROUP])
    until_s = time.monotonic() + seconds
    with open_sockets() as sockets:
        users = [User(chat, name, sockets, lambda _: None) for name in names]

        async def write(user: User) -> None:
            await user.login()
            while time.monotonic() < until_s:
                with suppress(RequestFailed):
                    await user.send(GROUP, f"{next(_NUMBERS)}")
                    messages["flooded"] += 1

        await asyncio.gather(*map(write, users))
        for user in users:
            await user.close()


if __name__ == "__main__":
    rooms_beside_messages()
