"""The messenger's behavior when its processes are killed or frozen while users send messages."""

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
    with running_chat(tmp_path_factory.mktemp("chat") / "c", "--restart") as active_name:
        yield active_name


async def read_all_stores(clients: Party, group: str) -> list[list[MessageRecord]]:
    """Return each store's records of a group."""
    return [await read_store(clients, store, group) for store in STORES]


async def read_store(clients: Party, store: str, group: str) -> list[MessageRecord]:
    """Return one store's records of a group, reading every page."""
    records: list[MessageRecord] = []
    after = 0
    while True:
        page = await clients.operator.ask(store, Read(group, after), WITHIN_S)
        records += [MessageRecord(*fields) for fields in page["records"]]
        if page["is_all"]:
            return records
        after = page["last"]


async def restart_store(chat: RunningChat, store: str, *, loses_its_directory: bool = False) -> None:
    """Kill a store; `up` starts it again."""
    before = await asyncio.to_thread(
        wait_for, lambda: (status := chat.part(store))["pid"] and status, f"{store} answers"
    )
    await asyncio.to_thread(chat.kill, before["pid"])
    if loses_its_directory:
        shutil.rmtree(before["data"])
    await asyncio.to_thread(wait_for, lambda: chat.part(store)["pid"] not in (None, before["pid"]), f"{store} is back")


async def send_until_stopped(clients: Party, name: str, group: str, stop: asyncio.Event) -> list[str]:
    """Send messages until `stop` is set, and return the acknowledged texts."""
    acknowledged: list[str] = []
    number = 0
    while not stop.is_set():
        number += 1
        try:
            await clients.users[name].person.send(group, f"{name} {number}")
        except RequestFailed:
            continue
        acknowledged.append(f"{name} {number}")
    return acknowledged


def test_acknowledged_messages_survive_store_crashes(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["stores"], "luis": ["stores"]}) as clients:
            stop = asyncio.Event()
            senders = [
                asyncio.create_task(send_until_stopped(clients, name, "stores", stop)) for name in ("ana", "luis")
            ]
            for store in STORES[:3]:
                await asyncio.sleep(0.3)
                await restart_store(chat, store)
            stop.set()
            acknowledged = {text for texts in await asyncio.gather(*senders) for text in texts}
            assert acknowledged

            async def stores_converged() -> bool:
                replicas = await read_all_stores(clients, "stores")
                return all(replica == replicas[0] for replica in replicas) and acknowledged <= {
                    record.text for record in replicas[0]
                }

            async with asyncio.timeout(WITHIN_S):
                while not await stores_converged():
                    await asyncio.sleep(0.1)

    asyncio.run(scenario())


def test_store_that_lost_its_directory_is_refilled_by_its_peers(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["filled"]}) as clients:
            for number in range(20):
                await clients.users["ana"].person.send("filled", str(number))
            await restart_store(chat, "store-5", loses_its_directory=True)
            async with asyncio.timeout(WITHIN_S):
                while len((await read_all_stores(clients, "filled"))[4]) < 20:
                    await asyncio.sleep(0.1)

    asyncio.run(scenario())


def test_send_waits_for_frozen_stores_and_succeeds_when_they_resume(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["frozen"]}) as clients:
            frozen_pids = await asyncio.to_thread(chat.pids, STORES[:4])
            for pid in frozen_pids:
                chat.kill(pid, signal.SIGSTOP)
            send_task = asyncio.create_task(clients.users["ana"].person.send("frozen", "late"))
            await asyncio.sleep(1.0)
            assert not send_task.done()
            chat.thaw()
            await send_task

    asyncio.run(scenario())


def test_users_stay_logged_in_across_a_manager_failover(chat: RunningChat) -> None:
    """Clients log in to the new manager without presence notices or duplicate messages."""

    async def scenario() -> None:
        # Unique names: a user still logged in from another test would cause no presence notice.
        users = {name: ["takeover"] for name in ("paz", "leo", "mar")}
        async with party(chat, users) as clients:
            for guest in clients.users.values():
                await guest.person.login()
            guests = clients.users.values()
            await until(lambda: [len(guest.notices()) for guest in guests] == [3, 2, 1], "everybody is here")
            notices = {name: guest.notices() for name, guest in clients.users.items()}
            leader = await asyncio.to_thread(chat.active)
            registry = await clients.operator.groups()
            await asyncio.to_thread(chat.kill, leader["pid"])
            for guest in clients.users.values():
                await until(lambda guest=guest: "BACK" in [event.kind for event in guest.seen], "signed in again")
            assert {name: guest.notices() for name, guest in clients.users.items()} == notices
            assert await clients.operator.groups() == registry
            await clients.users["paz"].person.send("takeover", "after")
            for guest in clients.users.values():
                await until(guest.texts, "the next message")
                assert guest.texts() == ["after"]
            await asyncio.to_thread(chat.wait_in_sync)

    asyncio.run(scenario())


def test_slow_client_can_count_the_messages_it_missed(chat: RunningChat) -> None:
    """Other clients still receive every message."""

    async def scenario() -> None:
        users = {name: ["unread"] for name in ("ana", "luis")}
        async with party(chat, users) as clients:
            received_numbers: list[int] = []
            slow_client = RpcClient(
                chat.config,
                clients.users["luis"].person.caller.who,
                clients.sockets,
                lambda _, number: received_numbers.append(number),
            )
            await slow_client.ask(MANAGER, Login())
            await clients.users["ana"].person.login()
            for number in range(300):
                if number % 5 == 0:
                    await slow_client.ask(MANAGER, Renew(0))  # renews its lease but acknowledges no message
                await clients.users["ana"].person.send("unread", str(number))
            answer = await slow_client.ask(MANAGER, Renew(0))
            assert answer["sent"] - len(received_numbers) == answer["sent"] - 256 > 40
            await until(lambda: len(clients.users["ana"].texts()) == 300, "all messages")
            await slow_client.close()

    asyncio.run(scenario())


def test_a_frozen_lock_service_is_replaced(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"ana": ["locked"]}) as clients:
            writer = clients.users["ana"].person.caller
            active_name = chat.lock_service()["part"]
            old_number = (await writer.ask(LOCKS, Lock("locked"), WITHIN_S))["number"]
            chat.kill(chat.part(active_name)["pid"], signal.SIGSTOP)
            new_number = (await writer.ask(LOCKS, Lock("locked"), WITHIN_S))["number"]
            assert new_number > old_number
            assert not chat.part(active_name)["alive"]

    asyncio.run(scenario())
