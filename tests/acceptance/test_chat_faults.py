"""What people notice of a chat whose processes are killed or frozen while they write."""

from __future__ import annotations

import asyncio
import shutil
import signal
from collections.abc import Iterator

import pytest

from nodes.chat.message_database import MessageRecord
from nodes.chat.principals import LOCKS, MANAGER
from nodes.chat.quorum_client import STORES
from nodes.chat.rpc_client import RequestFailed, RpcClient
from nodes.chat.wire import Lock, Login, Read, Renew
from tests.process.running_chat import Party, RunningChat, party, running_chat, until
from tests.process.running_cluster import wait_for
from tests.waiting import WITHIN_S


@pytest.fixture(scope="module")
def chat(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningChat]:
    with running_chat(tmp_path_factory.mktemp("chat") / "c", "--restart") as running:
        yield running


async def copies(made: Party, group: str) -> list[list[MessageRecord]]:
    """What each store has of a group."""
    return [await copy(made, store, group) for store in STORES]


async def copy(made: Party, store: str, group: str) -> list[MessageRecord]:
    """All pages of it."""
    records: list[MessageRecord] = []
    after = 0
    while True:
        page = await made.operator.ask(store, Read(group, after), WITHIN_S)
        records += [MessageRecord(*one) for one in page["records"]]
        if page["is_all"]:
            return records
        after = page["last"]


async def killed_and_back(chat: RunningChat, store: str, *, loses_its_directory: bool = False) -> None:
    """Kill a store; `up` starts it again."""
    before = await asyncio.to_thread(wait_for, lambda: (one := chat.part(store))["pid"] and one, f"{store} answers")
    await asyncio.to_thread(chat.kill, before["pid"])
    if loses_its_directory:
        shutil.rmtree(before["data"])
    await asyncio.to_thread(
        wait_for, lambda: chat.part(store)["pid"] not in (None, before["pid"]), f"{store} is back"
    )


async def write_on(made: Party, name: str, group: str, until_over: asyncio.Event) -> list[str]:
    """Send one message after the other. Gives those that were acknowledged."""
    acknowledged: list[str] = []
    number = 0
    while not until_over.is_set():
        number += 1
        try:
            await made.users[name].person.send(group, f"{name} {number}")
        except RequestFailed:
            continue
        acknowledged.append(f"{name} {number}")
    return acknowledged


def test_nothing_is_lost_that_was_acknowledged_while_stores_die(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["stores"], "luis": ["stores"]}) as made:
            over = asyncio.Event()
            writing = [asyncio.create_task(write_on(made, name, "stores", over)) for name in ("ana", "luis")]
            for store in STORES[:3]:
                await asyncio.sleep(0.3)
                await killed_and_back(chat, store)
            over.set()
            acknowledged = {text for texts in await asyncio.gather(*writing) for text in texts}
            assert acknowledged

            async def equal() -> bool:
                found = await copies(made, "stores")
                return all(one == found[0] for one in found) and acknowledged <= {one.text for one in found[0]}

            async with asyncio.timeout(WITHIN_S):
                while not await equal():
                    await asyncio.sleep(0.1)

    asyncio.run(scenario())


def test_a_store_without_its_directory_is_filled_by_the_others(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["filled"]}) as made:
            for number in range(20):
                await made.users["ana"].person.send("filled", str(number))
            await killed_and_back(chat, "store-5", loses_its_directory=True)
            async with asyncio.timeout(WITHIN_S):
                while len((await copies(made, "filled"))[4]) < 20:
                    await asyncio.sleep(0.1)

    asyncio.run(scenario())


def test_frozen_stores_hold_up_a_message_and_not_its_lock(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["frozen"]}) as made:
            frozen = await asyncio.to_thread(chat.pids, STORES[:4])
            for pid in frozen:
                chat.kill(pid, signal.SIGSTOP)
            sending = asyncio.create_task(made.users["ana"].person.send("frozen", "late"))
            await asyncio.sleep(1.0)
            assert not sending.done()
            chat.thaw()
            await sending

    asyncio.run(scenario())


def test_people_stay_when_the_manager_dies(chat: RunningChat) -> None:
    """They sign in with the next one, and nobody is told that they came or went; nothing comes twice."""

    async def scenario() -> None:
        # Names of their own: a person whom another test left signed in would come without a notice.
        users = {name: ["takeover"] for name in ("paz", "leo", "mar")}
        async with party(chat, users) as made:
            for guest in made.users.values():
                await guest.person.login()
            guests = made.users.values()
            await until(lambda: [len(guest.notices()) for guest in guests] == [3, 2, 1], "everybody is here")
            notices = {name: guest.notices() for name, guest in made.users.items()}
            leader = await asyncio.to_thread(chat.active)
            registry = await made.operator.groups()
            await asyncio.to_thread(chat.kill, leader["pid"])
            for guest in made.users.values():
                await until(lambda guest=guest: "BACK" in [event.kind for event in guest.seen], "signed in again")
            assert {name: guest.notices() for name, guest in made.users.items()} == notices
            assert await made.operator.groups() == registry
            await made.users["paz"].person.send("takeover", "after")
            for guest in made.users.values():
                await until(guest.texts, "the next message")
                assert guest.texts() == ["after"]
            await asyncio.to_thread(chat.wait_in_sync)

    asyncio.run(scenario())


def test_a_screen_that_does_not_read_is_told_how_much_it_missed(chat: RunningChat) -> None:
    """Nobody else notices."""

    async def scenario() -> None:
        users = {name: ["unread"] for name in ("ana", "luis")}
        async with party(chat, users) as made:
            heard: list[int] = []
            frozen = RpcClient(chat.config, made.users["luis"].person.caller.who, made.sockets,
                            lambda _, number: heard.append(number))  # fmt: skip
            await frozen.ask(MANAGER, Login())
            await made.users["ana"].person.login()
            for number in range(300):
                if number % 5 == 0:
                    await frozen.ask(MANAGER, Renew(0))  # it is there, and has read nothing
                await made.users["ana"].person.send("unread", str(number))
            answer = await frozen.ask(MANAGER, Renew(0))
            assert answer["sent"] - len(heard) == answer["sent"] - 256 > 40
            await until(lambda: len(made.users["ana"].texts()) == 300, "all that was said")
            await frozen.close()

    asyncio.run(scenario())


def test_a_frozen_lock_service_is_replaced(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["locked"]}) as made:
            writer = made.users["ana"].person.caller
            running = chat.lock_service()["part"]
            before = (await writer.ask(LOCKS, Lock("locked"), WITHIN_S))["number"]
            chat.kill(chat.part(running)["pid"], signal.SIGSTOP)
            after = (await writer.ask(LOCKS, Lock("locked"), WITHIN_S))["number"]
            assert after > before
            assert not chat.part(running)["alive"]

    asyncio.run(scenario())
