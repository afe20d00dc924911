"""Measure the messenger's delivery latency and throughput on a scratch cluster.

Optionally compare it with an MQTT broker that neither stores nor encrypts messages.

python -m tests.bench.messages --screens 50 --beside mosquitto

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

With 50 open screens in a group, one sender's messages reach the last screen in 5 ms, at 10 100 deliveries a second.
With 12 senders, the figures are 32 ms and 19 300.
"""

import asyncio
import os
import shutil
import subprocess
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple

import click

from nodes.chat.clients import ChatEvent, User
from nodes.chat.principals import MANAGER, USER
from nodes.chat.rpc_client import open_rpc_client, open_sockets
from nodes.config.cluster import HOST, ClusterConfig
from nodes.config.file import render_toml
from nodes.keys.principals import Principal
from nodes.process.interrupts import interrupt_on_signals
from nodes.replication.status_client import fetch_status
from ops.chat.bootstrap import OPERATOR, add_person, new_config
from ops.cluster.launcher import running_cluster
from ops.commands.terminal.output import output_option, print_rows
from ops.config.directory import config_path, prepare_cluster
from ops.lab.scratch_directory import find_free_base_port, scratch_directory
from ops.text.output_formats import JSON, TABLE
from projections.chat.group_membership import CreateGroup
from tests.bench.load import percentile

GROUP: Final = "Avisos"
ALONE: Final = 100
COLUMNS: Final = ("what", "messages_per_s", "deliveries_per_s", "sent_ms", "last_screen_ms", "last_screen_p99_ms")


class Room(NamedTuple):
    """A chat system under test, with `screens` receiving clients.

    Each function in `senders` sends one message and returns when it is done. `seen` maps each text to its arrival
    times.
    """

    senders: Sequence[Callable[[str], Awaitable[object]]]
    seen: dict[str, list[float]]
    screens: int


@click.command(help=__doc__)
@click.option("--screens", default=50, show_default=True, type=click.IntRange(1), help="People in one group.")
@click.option("--senders", default=12, show_default=True, type=click.IntRange(1), help="Of them, those who write.")
@click.option("--seconds", default=10.0, show_default=True, help="How long all of them write.")
@click.option("--beside", type=click.Choice(["mosquitto"]), help="Measure this broker, too, before and after.")
@output_option(TABLE, JSON)
def messages(screens: int, senders: int, seconds: float, beside: str | None, output: str) -> None:
    interrupt_on_signals()
    rows: list[dict[str, Any]] = []
    with scratch_directory("messages") as scratch:
        if beside is not None:
            rows += _broker(scratch.path, screens, senders, seconds)
        with _chat(scratch.path / "chat") as config:
            rows += asyncio.run(_measure_chat(config, screens, senders, seconds))
        if beside is not None:
            rows += _broker(scratch.path, screens, senders, seconds)
    print_rows(rows, COLUMNS, output)


async def _measure(name: str, room: Room, seconds: float) -> list[dict[str, Any]]:
    """Measure sequential messages from one sender, then concurrent messages from all senders."""

    async def write(index: int, count: int, until_s: float) -> list[tuple[str, float, float]]:
        sent = []
        number = 0
        while number < count and time.perf_counter() < until_s:
            number += 1
            text, began_s = f"{index}/{number}/{until_s}", time.perf_counter()
            await room.senders[index](text)
            sent.append((text, began_s, time.perf_counter()))
        return sent

    async def run(label: str, senders: int, count: int) -> dict[str, Any]:
        began_s = time.perf_counter()
        written = await asyncio.gather(*(write(index, count, began_s + seconds) for index in range(senders)))
        took_s = time.perf_counter() - began_s
        sent = [message for sender_messages in written for message in sender_messages]
        async with asyncio.timeout(seconds):
            while any(len(room.seen.get(text, ())) < room.screens for text, _, _ in sent):
                await asyncio.sleep(0.01)
        last_ms = sorted(1_000 * (max(room.seen[text]) - at_s) for text, at_s, _ in sent)
        return {
            "what": f"{name}, {label}",
            "messages_per_s": round(len(sent) / took_s),
            "deliveries_per_s": round(room.screens * len(sent) / took_s),
            "sent_ms": round(percentile(sorted(1_000 * (done_s - at_s) for _, at_s, done_s in sent), 0.5), 1),
            "last_screen_ms": round(percentile(last_ms, 0.5), 1),
            "last_screen_p99_ms": round(percentile(last_ms, 0.99), 1),
        }

    return [await run("one sender", 1, ALONE), await run(f"{len(room.senders)} senders", len(room.senders), 1 << 30)]


# --- the messenger


@contextmanager
def _chat(directory: Path) -> Iterator[ClusterConfig]:
    directory.mkdir()
    config = new_config(directory, "messages", find_free_base_port())
    config_path(directory).write_text(render_toml(config, directory), encoding="utf-8")
    with running_cluster(directory, prepare_cluster(directory, overrides={})) as cluster:
        yield cluster.config


async def _measure_chat(config: ClusterConfig, screens: int, senders: int, seconds: float) -> list[dict[str, Any]]:
    """Measure the messenger. Each sender writes to its own group, and all users are in all groups."""
    seen: dict[str, list[float]] = {}

    def see(event: ChatEvent) -> None:
        if "text" in event.said:
            seen.setdefault(event.said["text"], []).append(time.perf_counter())

    groups = [f"{GROUP} {number}" for number in range(senders)]
    async with open_rpc_client(config, OPERATOR) as operator:
        for group in groups:
            await operator.ask(MANAGER, CreateGroup(group), 10.0)
        for number in range(screens):
            await add_person(config, operator, Principal(USER, f"user-{number}"), groups)
    with open_sockets() as sockets:
        users = [User(config, f"user-{number}", sockets, see) for number in range(screens)]
        for user in users:
            await user.login()
        before = _processor_s(config)
        await asyncio.sleep(seconds)
        renewing = (_processor_s(config) - before) / seconds
        writers = [
            (lambda text, user=user, group=group: user.send(group, text))
            for user, group in zip(users, groups, strict=False)
        ]
        rows = await _measure("messenger", Room(writers, seen, screens), seconds)
        for user in users:
            await user.close()
    click.echo(f"the leading server takes {renewing:.1%} of a core while {screens} people are silent", err=True)
    return rows


def _processor_s(config: ClusterConfig) -> float:
    """Return the CPU seconds that the primary server has used."""
    statuses = [status for server in config.servers if (status := fetch_status(server.http))]
    pid = next(status["pid"] for status in statuses if status["active"])
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


# --- MQTT 3.1.1, as far as it is needed


def _broker(directory: Path, screens: int, senders: int, seconds: float) -> list[dict[str, Any]]:
    program = shutil.which("mosquitto", path=f"{os.environ['PATH']}:/usr/sbin")
    if program is None:
        raise click.ClickException("mosquitto is missing: apt-get install mosquitto")
    port = find_free_base_port()
    settings = directory / "mosquitto.conf"
    settings.write_text(f"listener {port} {HOST}\nallow_anonymous true\nset_tcp_nodelay true\n")
    broker = subprocess.Popen([program, "-c", settings], stderr=subprocess.DEVNULL)
    try:
        return asyncio.run(_measure_broker(port, screens, senders, seconds))
    finally:
        broker.terminate()
        broker.wait()


async def _measure_broker(port: int, screens: int, senders: int, seconds: float) -> list[dict[str, Any]]:
    """Measure the MQTT broker. It does not acknowledge messages, so a send ends when the sender receives its copy."""
    seen: dict[str, list[float]] = {}
    pending: dict[str, asyncio.Future[None]] = {}

    def see(index: int, text: str) -> None:
        seen.setdefault(text, []).append(time.perf_counter())
        if index == int(text.partition("/")[0]):
            pending[text].set_result(None)

    async with _subscribers(port, screens, see) as writers:

        def sender(index: int) -> Callable[[str], Awaitable[object]]:
            async def send(text: str) -> None:
                pending[text] = asyncio.get_running_loop().create_future()
                topic = f"group/{index}".encode()
                writers[index].write(_packet(0x30, _text(topic) + text.encode()))
                await pending[text]

            return send

        return await _measure("mosquitto", Room([sender(index) for index in range(senders)], seen, screens), seconds)


@asynccontextmanager
async def _subscribers(
    port: int, screens: int, see: Callable[[int, str], None]
) -> AsyncIterator[Sequence[asyncio.StreamWriter]]:
    writers, reading = [], []
    for index in range(screens):
        reader, writer = await _connected(port)
        writer.write(_packet(0x10, _text(b"MQTT") + b"\x04\x02\x00\x00" + _text(f"screen-{index}".encode())))
        await _read_packet(reader)
        writer.write(_packet(0x82, b"\x00\x01" + _text(b"group/#") + b"\x00"))
        await _read_packet(reader)
        writers.append(writer)
        reading.append(asyncio.create_task(_read(reader, index, see)))
    yield writers
    for task in reading:
        task.cancel()
    for writer in writers:
        writer.close()


async def _connected(port: int) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    async with asyncio.timeout(10.0):
        while True:
            try:
                return await asyncio.open_connection(HOST, port)
            except ConnectionRefusedError:
                await asyncio.sleep(0.05)


async def _read(reader: asyncio.StreamReader, index: int, see: Callable[[int, str], None]) -> None:
    while True:
        payload = await _read_packet(reader)
        see(index, payload[2 + int.from_bytes(payload[:2]) :].decode())


async def _read_packet(reader: asyncio.StreamReader) -> bytes:
    await reader.readexactly(1)
    length = shift = 0
    while True:
        [byte] = await reader.readexactly(1)
        length |= (byte & 0x7F) << shift
        shift += 7
        if byte < 0x80:
            return await reader.readexactly(length)


def _packet(kind: int, payload: bytes) -> bytes:
    length, head = len(payload), bytearray([kind])
    while length > 0x7F:
        head.append(length & 0x7F | 0x80)
        length >>= 7
    return bytes([*head, length]) + payload


def _text(value: bytes) -> bytes:
    return len(value).to_bytes(2) + value


if __name__ == "__main__":
    messages()
