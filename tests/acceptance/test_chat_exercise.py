"""The twenty questions of the messenger exercise, in order. Each test's name gives the answer.

U are users, C censors, A advertisers, G is the manager, SA the storage. OP1 is login, OP2 send, OP3 logout, OP4 follow,
OP5 stop following, OP6 advertise. There are Ng groups, Nu users, Nc censors and Na advertisers.
"""

import asyncio
import signal
from collections.abc import Awaitable, Iterator, Mapping
from http.client import HTTPConnection
from itertools import combinations
from typing import Any

import pytest

from es.replication.clock_reading import ClockReading
from nodes.chat.principals import LOCKS, MANAGER
from nodes.chat.quorum_client import COPIES, QUORUM, STORES, QuorumClient
from nodes.chat.rpc_client import RequestFailed, RpcClient
from nodes.chat.subscriptions import SubscriptionHub
from nodes.chat.wire import Follow, Hold, Lock, Login, Lookup, Publish, Register, Renew, Unlock
from nodes.config.cluster import http_address
from nodes.keys.principals import Principal
from nodes.transport.encoding import Encoding
from projections.chat.group_membership import CreateGroup, DestroyGroup
from tests.process.running_chat import RunningChat, party, running_chat, until
from tests.process.running_cluster import metrics
from tests.unit.nodes.chat.group_log import log_with_users
from tests.waiting import WITHIN_S


@pytest.fixture(scope="module")
def chat(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningChat]:
    with running_chat(tmp_path_factory.mktemp("chat") / "c") as running:
        yield running


async def manager_counts(chat: RunningChat) -> tuple[int, int, int]:
    """Return the manager's numbers of topics, subscriptions and publications."""
    samples = await asyncio.to_thread(lambda: metrics(chat.active()["http"]))  # the loop must keep renewing leases
    return int(samples["chat_groups"]), int(samples["chat_subscriptions"]), int(samples["chat_published_total"])


async def renew_lock(writer: RpcClient, group: str, number: int) -> None:
    """Renew a lock until cancelled."""
    while True:
        await writer.ask(LOCKS, Hold(group, number), WITHIN_S)
        await asyncio.sleep(0.2)


async def count_changes(chat: RunningChat, operation: Awaitable[object]) -> tuple[int, int]:
    """Return how many subscriptions and publications an operation adds."""
    _, subscriptions, published = await manager_counts(chat)
    await operation
    _, subscriptions_after, published_after = await manager_counts(chat)
    return subscriptions_after - subscriptions, published_after - published


async def error_code(caller: RpcClient, service: str, request: Any, within_s: float = WITHIN_S) -> str:
    """Send a request that must fail, and return its error code."""
    with pytest.raises(RequestFailed) as failure:
        await caller.ask(service, request, within_s)
    return failure.value.code


def test_1_there_is_one_topic_per_group(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {}) as clients:
            for number in range(5):
                await clients.operator.ask(MANAGER, CreateGroup(f"topic {number}"))
            await clients.operator.ask(MANAGER, DestroyGroup("topic 3"))
            groups, _, _ = await manager_counts(chat)
            assert groups == len(await clients.operator.groups())

    asyncio.run(scenario())


def test_2_users_subscribe_to_every_group_and_censors_to_only_one(chat: RunningChat) -> None:
    async def scenario() -> None:
        groups = ["q2 one", "q2 two", "q2 three"]
        async with party(chat, {"q2-ana": groups, "q2-luis": groups}, censors=["q2-eva"]) as clients:
            for guest in clients.users.values():
                await guest.person.login()
            await clients.censors["q2-eva"].person.follow(groups[0])
            assert (await manager_counts(chat))[1] == 3 * 2 + 1
            with pytest.raises(RequestFailed, match="FOLLOWING"):
                await clients.censors["q2-eva"].person.follow(groups[1])
            for guest in clients.users.values():
                await guest.person.logout()
            await clients.censors["q2-eva"].person.stop()

    asyncio.run(scenario())


def test_3_all_users_and_advertisers_can_publish_at_the_same_time(chat: RunningChat) -> None:
    async def scenario() -> None:
        groups = [f"q3 {number}" for number in range(6)]
        users = {f"q3-user-{number}": [group] for number, group in enumerate(groups[:3])}
        async with party(chat, users | {"q3-rest": groups[3:]}, advertisers=["q3-a", "q3-b"]) as clients:
            writers = [
                *(clients.users[name].person.caller for name in users),
                *(advertiser.caller for advertiser in clients.advertisers.values()),
            ]
            locks, renewals = [], []
            for writer, group in zip(writers, groups, strict=False):
                locks.append(await writer.ask(LOCKS, Lock(group), WITHIN_S))
                renewals.append(asyncio.create_task(renew_lock(writer, group, locks[-1]["number"])))
            service = await asyncio.to_thread(chat.lock_service)
            assert (await asyncio.to_thread(chat.wait_alive, service["http"]))["locks_held"] == 3 + 2
            assert await error_code(writers[0], LOCKS, Lock(groups[5]), 0.5), "a client holds one lock at a time"
            for renewal in renewals:
                renewal.cancel()
            await asyncio.gather(*renewals, return_exceptions=True)
            for writer, group, lock in zip(writers, groups, locks, strict=False):
                await writer.ask(LOCKS, Unlock(group, lock["number"]))

    asyncio.run(scenario())


def test_4_only_users_and_censors_subscribe(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"q4-ana": ["q4"]}, censors=["q4-eva"], advertisers=["q4-books"]) as clients:
            assert await clients.users["q4-ana"].person.login() == ["q4"]
            await clients.censors["q4-eva"].person.follow("q4")
            advertiser = clients.advertisers["q4-books"].caller
            assert await error_code(advertiser, MANAGER, Login()) == "FORBIDDEN"
            assert await error_code(advertiser, MANAGER, Follow("q4")) == "FORBIDDEN"

    asyncio.run(scenario())


def test_5_only_users_and_advertisers_publish(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"q5-ana": ["q5"]}, censors=["q5-eva"], advertisers=["q5-books"]) as clients:
            await clients.users["q5-ana"].person.send("q5", "hello")
            await clients.advertisers["q5-books"].send("q5", "books")
            censor = clients.censors["q5-eva"].person.caller
            assert await error_code(censor, MANAGER, Publish("q5", 1, "no")) == "FORBIDDEN"

    asyncio.run(scenario())


def test_6_to_11_each_operation_subscribes_unsubscribes_or_publishes(chat: RunningChat) -> None:
    """Check which of the exercise's six operations subscribe, unsubscribe or publish.

    Login (OP1) subscribes and publishes, send (OP2) publishes, logout (OP3) unsubscribes and publishes, follow (OP4)
    subscribes, unfollow (OP5) unsubscribes, and advertise (OP6) publishes.
    """

    async def scenario() -> None:
        groups = ["q6 one", "q6 two"]
        async with party(chat, {"q6-ana": groups}, censors=["q6-eva"], advertisers=["q6-books"]) as clients:
            ana, eva, books = (
                clients.users["q6-ana"].person,
                clients.censors["q6-eva"].person,
                clients.advertisers["q6-books"],
            )
            assert await count_changes(chat, ana.login()) == (2, 1)
            assert await count_changes(chat, ana.send("q6 one", "hello")) == (0, 1)
            assert await count_changes(chat, ana.logout()) == (-2, 1)
            assert await count_changes(chat, eva.follow("q6 one")) == (1, 0)
            assert await count_changes(chat, eva.stop()) == (-1, 0)
            assert await count_changes(chat, books.send("q6 one", "books")) == (0, 1)

    asyncio.run(scenario())


def test_12_content_filter_saves_the_most_deliveries_when_following_one_user() -> None:
    """With topics alone, following one user means subscribing to every group. Each author writes once per group."""
    groups, users, advertisers = ["one", "two", "three"], ["ana", "luis", "eva"], ["books"]
    authors = [*(Principal("user", name) for name in users), *(Principal("advertiser", name) for name in advertisers)]

    def count_unwanted(topics: list[str], is_wanted: Any) -> int:
        hub: SubscriptionHub[str] = SubscriptionHub()
        hub.apply_batches(log_with_users({"reader": topics, "other": groups}))
        hub.login(Principal("user", "reader"), "reader", Encoding.JSON, 0, again=False)
        assert len([*hub.deliveries()]) == 1, "the reader's own presence notice"
        count = 0
        for author in authors:
            for number, group in enumerate(groups):
                hub.publish(author, Publish(group, number, "text"), ClockReading(0, 0))
                delivered_count = sum(delivery.session == "reader" for delivery in hub.deliveries())
                count += delivered_count if not is_wanted(author, group) else 0
        return count

    saved_deliveries = {
        "all messages of one user": count_unwanted(groups, lambda author, _: author.name == "ana"),
        "all adverts in one group": count_unwanted(["one"], lambda author, _: author.kind == "advertiser"),
        "all messages in some groups": count_unwanted(["one", "two"], lambda _, group: group != "three"),
        "all messages": count_unwanted(groups, lambda *_: True),
    }
    assert saved_deliveries == {
        "all messages of one user": 9,
        "all adverts in one group": 3,
        "all messages in some groups": 0,
        "all messages": 0,
    }


def test_13_only_users_and_censors_renew_subscription_leases(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"q13-ana": ["q13"], "q13-luis": ["q13"]}, ["q13-eva"], ["q13-books"]) as clients:
            ana = clients.users["q13-ana"]
            await ana.person.login()
            silent_client = clients.users["q13-luis"].person.caller
            await silent_client.ask(MANAGER, Login())  # and never renews
            await until(lambda: ("GONE", "q13-luis") in ana.notices(), "a silent user is gone", WITHIN_S)
            assert (await manager_counts(chat))[1] == 1, "the user who renews stays subscribed"
            assert await error_code(clients.advertisers["q13-books"].caller, MANAGER, Renew(0)) == "FORBIDDEN"

    asyncio.run(scenario())


def test_14_only_users_and_advertisers_renew_lock_leases(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"q14-ana": ["q14"]}, ["q14-eva"], ["q14-books"]) as clients:
            for writer in (clients.users["q14-ana"].person.caller, clients.advertisers["q14-books"].caller):
                number = (await writer.ask(LOCKS, Lock("q14"), WITHIN_S))["number"]
                await writer.ask(LOCKS, Hold("q14", number))
                await writer.ask(LOCKS, Unlock("q14", number))
                assert await error_code(writer, LOCKS, Hold("q14", number)) == "LOST"
            censor = clients.censors["q14-eva"].person.caller
            assert await error_code(censor, LOCKS, Hold("q14", 1), 2.0) == "UNREACHABLE", "censors cannot connect"

    asyncio.run(scenario())


def test_15_storage_prefers_consistency_and_fails_without_a_quorum(chat: RunningChat) -> None:
    """Without a quorum, the client gets an error and never a single store's answer."""

    async def scenario() -> None:
        async with party(chat, {"q15-ana": ["q15"]}) as clients:
            ana, storage = clients.users["q15-ana"].person, QuorumClient(clients.operator)
            await ana.send("q15", "before")
            stores = await asyncio.to_thread(chat.pids, STORES)
            for pid in stores[:3]:
                chat.kill(pid, signal.SIGSTOP)
            await ana.send("q15", "two are enough")
            chat.kill(stores[3], signal.SIGSTOP)
            for operation in (ana.send("q15", "lost"), storage.read("q15")):
                with pytest.raises(RequestFailed, match="1 of 5 stores answered"):
                    await operation
            chat.thaw()
            records, _ = await storage.read("q15")
            assert [record.text for record in records][:2] == ["before", "two are enough"]

    asyncio.run(scenario())


def test_16_storage_prefers_latency_because_read_and_write_quorums_may_not_overlap() -> None:
    """Writes and reads each need only 2 of the 5 stores, so a read can miss the latest write."""
    write_quorum = set(STORES[:QUORUM])
    stale_quorums = [pair for pair in combinations(STORES, QUORUM) if not write_quorum & {*pair}]
    assert (len(stale_quorums), COPIES, QUORUM) == (3, 5, 2)


def test_17_lock_service_has_a_cold_standby(chat: RunningChat) -> None:
    """The standby is not started until the active lock service dies."""

    async def scenario() -> None:
        async with party(chat, {"q17-ana": ["q17"]}) as clients:
            writer = clients.users["q17-ana"].person.caller
            old_number = (await writer.ask(LOCKS, Lock("q17"), WITHIN_S))["number"]
            assert chat.part("lock-b")["pid"] is None
            (killed_pid,) = chat.pids(["lock-a"])
            chat.kill(killed_pid)
            new_number = (await writer.ask(LOCKS, Lock("q17"), WITHIN_S))["number"]
            assert new_number > old_number

            def running_replacements() -> list[str]:
                """Return the restarted or standby lock service. On a busy machine, either may take over."""
                parts = map(chat.part, ("lock-a", "lock-b"))
                return [part["part"] for part in parts if part["alive"] and part["pid"] != killed_pid]

            await until(running_replacements, "a replacement lock service answers")
            await writer.ask(LOCKS, Unlock("q17", new_number))

    asyncio.run(scenario())


def test_18_messages_are_decoupled_in_space_but_not_in_time(chat: RunningChat) -> None:
    """A sender names a group, not a receiver. Offline users get no later delivery, but the messages are stored."""
    assert Publish._fields == ("group", "number", "text")

    async def scenario() -> None:
        async with party(chat, {"q18-ana": ["q18"], "q18-luis": ["q18"]}) as clients:
            ana, luis = clients.users["q18-ana"], clients.users["q18-luis"]
            await ana.person.login()
            for number in range(10):
                await ana.person.send("q18", f"missed {number}")
            await luis.person.login()
            await ana.person.send("q18", "seen")
            await until(luis.texts, "the message sent after luis logged in")
            assert luis.texts() == ["seen"]
            async with asyncio.timeout(WITHIN_S):  # a read quorum may lack the latest messages
                while len((await QuorumClient(clients.operator).read("q18"))[0]) < 11:
                    await asyncio.sleep(0.1)

    asyncio.run(scenario())


def test_19_http_get_is_stateless_and_idempotent(chat: RunningChat) -> None:
    leader = chat.active()

    def get(tag: str | None = None) -> tuple[int, str | None, bytes]:
        connection = HTTPConnection(*http_address(leader["http"]), timeout=WITHIN_S)
        headers: Mapping[str, str] = {} if tag is None else {"If-None-Match": tag}
        connection.request("GET", "/groups", headers=headers)
        answer = connection.getresponse()
        response = answer.status, answer.headers["ETag"], answer.read()
        connection.close()
        return response

    first_response = get()
    assert {get() for _ in range(100)} == {first_response}
    assert get(first_response[1]) == (304, first_response[1], b"")
    assert chat.active()["seq"] == leader["seq"], "GET writes no event"


def test_20_only_the_manager_registers_with_the_binder(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"q20-ana": ["q20"]}, ["q20-eva"], ["q20-books"]) as clients:
            callers = [
                clients.users["q20-ana"].person.caller,
                clients.censors["q20-eva"].person.caller,
                clients.advertisers["q20-books"].caller,
            ]
            for client in callers:
                assert await error_code(client, "binder", Register("tcp://127.0.0.1:1")) == "FORBIDDEN"
                lookup = await client.ask("binder", Lookup())
                assert lookup["services"][MANAGER][1] == chat.active()["requests"]

    asyncio.run(scenario())
