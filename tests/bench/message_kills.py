"""Kill processes of a messenger while users write, and measure the effects.

The figures are the time until the next message is delivered, lost and duplicate messages, messages that a client
misses without notice, and false presence notices.

python -m tests.bench.message_kills leader --kills 20
"""

import asyncio
import os
import signal
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any, Final

import click

from nodes.chat.clients import ChatEvent, DeliveryUnknown, User
from nodes.chat.message_database import MessageRecord
from nodes.chat.principals import MANAGER, USER
from nodes.chat.quorum_client import STORES
from nodes.chat.rpc_client import RequestFailed, RpcClient, open_rpc_client, open_sockets
from nodes.chat.wire import Read
from nodes.config.cluster import ClusterConfig
from nodes.config.file import render_toml
from nodes.keys.principals import Principal
from nodes.process.interrupts import interrupt_on_signals
from ops.chat.bootstrap import OPERATOR, add_person, new_config
from ops.cluster.status_polling import fetch_cluster_status, why_cluster_not_ready
from ops.commands.terminal.output import output_option, print_rows
from ops.config.directory import config_path
from ops.lab.consistency_check import poll_until
from ops.lab.scratch_directory import find_free_base_port, scratch_directory
from ops.text.output_formats import JSON, TABLE
from projections.chat.group_membership import CreateGroup
from tests.bench.bench_cluster import up

GROUP: Final = "Avisos"
PEOPLE: Final = 10
WITHIN_S: Final = 60.0
VICTIMS: Final[Mapping[str, Callable[[Mapping[str, Any], int], int]]] = {
    "leader": lambda status, _: next(server["pid"] for server in status["servers"] if server["active"]),
    "locks": lambda status, _: next(part["pid"] for part in _parts(status, "lock-") if part["alive"]),
    "store": lambda status, kill: _parts(status, "store-")[kill % len(STORES)]["pid"],
}
"""What is killed -> its process id, in a status."""


def _parts(status: Mapping[str, Any], prefix: str) -> list[Mapping[str, Any]]:
    return [part for part in status["parts"] if part["part"].startswith(prefix)]


@click.command()
@click.argument("victim", type=click.Choice(sorted(VICTIMS)))
@click.option("--kills", default=20, show_default=True, type=click.IntRange(1))
@output_option(TABLE, JSON)
def message_kills(victim: str, kills: int, output: str) -> None:
    """Kill processes of a scratch messenger, one after the other."""
    interrupt_on_signals()
    with scratch_directory("message-kills") as scratch, _chat(scratch.path / "chat") as config:
        row = asyncio.run(_measure(config, victim, kills))
    print_rows([row], tuple(row), output)


@contextmanager
def _chat(directory: Path) -> Iterator[ClusterConfig]:
    """Run a chat cluster that restarts its processes when they die."""
    directory.mkdir()
    config_path(directory).write_text(render_toml(new_config(directory, "kills", find_free_base_port()), directory))
    with up(directory, "--no-web", "--restart") as config:
        yield config


async def _measure(config: ClusterConfig, victim: str, kills: int) -> dict[str, Any]:
    """Measure while all users send messages continuously."""
    people = {f"user-{number}": Counter[str]() for number in range(PEOPLE)}
    delivered: dict[str, float] = {}
    back, notices, missed = Counter[str](), Counter[str](), Counter[str]()

    def screen(name: str) -> Callable[[ChatEvent], None]:
        def see(event: ChatEvent) -> None:
            if "text" in event.said:
                people[name][event.said["text"]] += 1
            back[name] += event.kind == "BACK"
            missed[name] += event.said["count"] if event.kind == "MISSED" else 0
            notices[event.kind] += event.kind in ("HERE", "GONE")

        return see

    async def write(user: User, name: str) -> None:
        for number in count():
            began_s = time.monotonic()
            try:
                await user.send(GROUP, f"{name} {number}")
            except DeliveryUnknown as error:
                notices["NOT_KNOWN"] += 1
                await _send_again(user, error)
            except RequestFailed:
                continue
            delivered[f"{name} {number}"] = began_s

    async with open_rpc_client(config, OPERATOR) as operator:
        await operator.ask(MANAGER, CreateGroup(GROUP), WITHIN_S)
        for name in people:
            await add_person(config, operator, Principal(USER, name), [GROUP])
        with open_sockets() as sockets:
            users = {name: User(config, name, sockets, screen(name)) for name in people}
            for user in users.values():
                await user.login()
            writing = [asyncio.create_task(write(user, name)) for name, user in users.items()]
            await _until(lambda: notices["HERE"] == PEOPLE * (PEOPLE + 1) // 2)
            silences, returns = [], []
            for kill in range(kills):
                await _until(lambda: why_cluster_not_ready(fetch_cluster_status(config)) is None)
                os.kill(VICTIMS[victim](await asyncio.to_thread(fetch_cluster_status, config), kill), signal.SIGKILL)
                began_s, before = time.monotonic(), Counter(back)
                await _until(partial(_is_any_after, delivered, began_s))
                silences.append(time.monotonic() - began_s)
                if victim == "leader":
                    await _until(partial(_are_all_more, back, before, people))
                    returns.append(time.monotonic() - began_s)
                await asyncio.sleep(1.0)
            for task in writing:
                task.cancel()
            await asyncio.gather(*writing, return_exceptions=True)
            ended_s, stored = time.monotonic(), await _stored_texts(operator)
            while any(texts != stored[0] for texts in stored) and time.monotonic() < ended_s + WITHIN_S:
                stored = await _stored_texts(operator)
            equal_s = time.monotonic() - ended_s
            for user in users.values():
                await user.close()
    return {
        "killed": victim,
        "kills": kills,
        "messages": len(delivered),
        "lost": len(delivered.keys() - stored[0]),
        "twice": sum(times > 1 for seen in people.values() for times in seen.values()),
        "sent_again": notices["NOT_KNOWN"],
        "missed": missed.total(),
        "missed_in_silence": sum(
            max(0, len(delivered.keys() - seen.keys()) - missed[name]) for name, seen in people.items()
        ),
        "notices": notices["HERE"] + notices["GONE"] - PEOPLE * (PEOPLE + 1) // 2,
        "next_message_max_s": round(max(silences), 1),
        "all_back_max_s": round(max(returns), 1) if returns else None,
        "copies_equal_s": round(equal_s, 1),
    }


async def _send_again(user: User, error: DeliveryUnknown) -> None:
    """Resend a message until it is acknowledged."""
    while True:
        try:
            await user.send_again(error.message)
            return
        except DeliveryUnknown:
            pass


async def _stored_texts(operator: RpcClient) -> list[set[str]]:
    """Return the message texts in each store."""
    return [{record.text for record in await _all_of(operator, store)} for store in STORES]


async def _all_of(operator: RpcClient, store: str) -> list[MessageRecord]:
    records: list[MessageRecord] = []
    while True:
        answer = await operator.ask(store, Read(GROUP, records[-1].number if records else 0), WITHIN_S)
        if not answer["records"]:
            return records
        records += [MessageRecord(*fields) for fields in answer["records"]]


def _is_any_after(delivered: Mapping[str, float], began_s: float) -> bool:
    return any(at_s > began_s for at_s in list(delivered.values()))


def _are_all_more(now: Counter[str], before: Counter[str], names: Iterable[str]) -> bool:
    return all(now[name] > before[name] for name in names)


async def _until(condition: Callable[[], bool]) -> None:
    if not await asyncio.to_thread(poll_until, condition, WITHIN_S):
        raise click.ClickException(f"people or processes were not back within {WITHIN_S:g} s")


if __name__ == "__main__":
    message_kills()
