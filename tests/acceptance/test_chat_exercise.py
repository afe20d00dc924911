"""The twenty questions of the exercise that the chat answers, in its order.

U are users, C censors, A advertisers, G is the manager, SA the storage. OP1 is login, OP2 send, OP3 logout, OP4 follow,
OP5 stop following, OP6 advertise. There are Ng groups, Nu users, Nc censors and Na advertisers.
"""

from __future__ import annotations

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
from tests.unit.chat.founded import founded
from tests.waiting import WITHIN_S


@pytest.fixture(scope="module")
def chat(tmp_path_factory: pytest.TempPathFactory) -> Iterator[RunningChat]:
    with running_chat(tmp_path_factory.mktemp("chat") / "c") as running:
        yield running


async def at_g(chat: RunningChat) -> tuple[int, int, int]:
    """How many topics and subscriptions there are at G, and how many publications there were."""
    seen = await asyncio.to_thread(lambda: metrics(chat.active()["http"]))  # the loop must keep renewing leases
    return int(seen["chat_groups"]), int(seen["chat_subscriptions"]), int(seen["chat_published_total"])


async def nobody_subscribed(chat: RunningChat) -> None:
    """Wait until the subscriptions of earlier tests have ended."""
    async with asyncio.timeout(WITHIN_S):
        while (await at_g(chat))[1]:
            await asyncio.sleep(0.1)


async def keep_lock(writer: RpcClient, group: str, number: int) -> None:
    """Renew a lock until cancelled."""
    while True:
        await writer.ask(LOCKS, Hold(group, number), WITHIN_S)
        await asyncio.sleep(0.2)


async def changed(chat: RunningChat, doing: Awaitable[object]) -> tuple[int, int]:
    """How many subscriptions and publications an operation adds."""
    _, subscriptions, published = await at_g(chat)
    await doing
    _, subscriptions_then, published_then = await at_g(chat)
    return subscriptions_then - subscriptions, published_then - published


async def refused(caller: RpcClient, service: str, request: Any, within_s: float = WITHIN_S) -> str:
    """The code with which a service refuses something."""
    with pytest.raises(RequestFailed) as failed:
        await caller.ask(service, request, within_s)
    return failed.value.code


def test_1_how_many_topics_are_there__ng(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {}) as made:
            for number in range(5):
                await made.operator.ask(MANAGER, CreateGroup(f"topic {number}"))
            await made.operator.ask(MANAGER, DestroyGroup("topic 3"))
            groups, _, _ = await at_g(chat)
            assert groups == len(await made.operator.groups())

    asyncio.run(scenario())


def test_2_how_many_subscriptions_at_most__ng_nu_plus_nc(chat: RunningChat) -> None:
    async def scenario() -> None:
        every = ["q2 one", "q2 two", "q2 three"]
        await nobody_subscribed(chat)
        async with party(chat, {"q2-ana": every, "q2-luis": every}, censors=["q2-eva"]) as made:
            for guest in made.users.values():
                await guest.person.login()
            await made.censors["q2-eva"].person.follow(every[0])
            assert (await at_g(chat))[1] == 3 * 2 + 1
            with pytest.raises(RequestFailed, match="FOLLOWING"):
                await made.censors["q2-eva"].person.follow(every[1])
            for guest in made.users.values():
                await guest.person.logout()
            await made.censors["q2-eva"].person.stop()

    asyncio.run(scenario())


def test_3_how_many_publish_at_the_same_time_at_most__nu_plus_na(chat: RunningChat) -> None:
    async def scenario() -> None:
        groups = [f"q3 {number}" for number in range(6)]
        users = {f"q3-user-{number}": [group] for number, group in enumerate(groups[:3])}
        async with party(chat, users | {"q3-rest": groups[3:]}, advertisers=["q3-a", "q3-b"]) as made:
            writers = [*(made.users[name].person.caller for name in users),
                       *(one.caller for one in made.advertisers.values())]  # fmt: skip
            held, renewals = [], []
            for one, group in zip(writers, groups, strict=False):
                held.append(await one.ask(LOCKS, Lock(group), WITHIN_S))
                renewals.append(asyncio.create_task(keep_lock(one, group, held[-1]["number"])))
            service = await asyncio.to_thread(chat.lock_service)
            assert (await asyncio.to_thread(chat.wait_alive, service["http"]))["locks_held"] == 3 + 2
            assert await refused(writers[0], LOCKS, Lock(groups[5]), 0.5), "each does one thing at a time"
            for renewal in renewals:
                renewal.cancel()
            await asyncio.gather(*renewals, return_exceptions=True)
            for one, group, lock in zip(writers, groups, held, strict=False):
                await one.ask(LOCKS, Unlock(group, lock["number"]))

    asyncio.run(scenario())


def test_4_who_subscribes__u_and_c(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"q4-ana": ["q4"]}, censors=["q4-eva"], advertisers=["q4-books"]) as made:
            assert await made.users["q4-ana"].person.login() == ["q4"]
            await made.censors["q4-eva"].person.follow("q4")
            advertiser = made.advertisers["q4-books"].caller
            assert await refused(advertiser, MANAGER, Login()) == "FORBIDDEN"
            assert await refused(advertiser, MANAGER, Follow("q4")) == "FORBIDDEN"

    asyncio.run(scenario())


def test_5_who_publishes__u_and_a(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"q5-ana": ["q5"]}, censors=["q5-eva"], advertisers=["q5-books"]) as made:
            await made.users["q5-ana"].person.send("q5", "hello")
            await made.advertisers["q5-books"].send("q5", "books")
            censor = made.censors["q5-eva"].person.caller
            assert await refused(censor, MANAGER, Publish("q5", 1, "no")) == "FORBIDDEN"

    asyncio.run(scenario())


def test_6_to_11_what_each_operation_is_at_g(chat: RunningChat) -> None:
    """OP1 subscribes and publishes, OP2 publishes, OP3 unsubscribes and publishes, OP4 subscribes, OP5 unsubscribes,
    OP6 publishes."""

    async def scenario() -> None:
        await nobody_subscribed(chat)
        own = ["q6 one", "q6 two"]
        async with party(chat, {"q6-ana": own}, censors=["q6-eva"], advertisers=["q6-books"]) as made:
            ana, eva, books = made.users["q6-ana"].person, made.censors["q6-eva"].person, made.advertisers["q6-books"]
            assert await changed(chat, ana.login()) == (2, 1)
            assert await changed(chat, ana.send("q6 one", "hello")) == (0, 1)
            assert await changed(chat, ana.logout()) == (-2, 1)
            assert await changed(chat, eva.follow("q6 one")) == (1, 0)
            assert await changed(chat, eva.stop()) == (-1, 0)
            assert await changed(chat, books.send("q6 one", "books")) == (0, 1)

    asyncio.run(scenario())


def test_12_where_a_filter_by_content_would_spare_most__all_messages_of_one_user() -> None:
    """With topics, whoever wants to know all that one user writes must hear every group. Everybody writes to each group
    once."""
    groups, users, advertisers = ["one", "two", "three"], ["ana", "luis", "eva"], ["books"]
    authors = [*(Principal("user", name) for name in users), *(Principal("advertiser", name) for name in advertisers)]

    def unwanted(topics: list[str], is_wanted: Any) -> int:
        hub: SubscriptionHub[str] = SubscriptionHub()
        hub.follow(founded({"reader": topics, "other": groups}))
        hub.login(Principal("user", "reader"), "reader", Encoding.JSON, 0, again=False)
        assert len([*hub.deliveries()]) == 1, "that he is here"
        count = 0
        for author in authors:
            for number, group in enumerate(groups):
                hub.publish(author, Publish(group, number, "text"), ClockReading(0, 0))
                heard = sum(delivery.session == "reader" for delivery in hub.deliveries())
                count += heard if not is_wanted(author, group) else 0
        return count

    spared = {
        "all messages of one user": unwanted(groups, lambda author, _: author.name == "ana"),
        "all adverts in one group": unwanted(["one"], lambda author, _: author.kind == "advertiser"),
        "all messages in some groups": unwanted(["one", "two"], lambda _, group: group != "three"),
        "all messages": unwanted(groups, lambda *_: True),
    }
    assert spared == {
        "all messages of one user": 9, "all adverts in one group": 3, "all messages in some groups": 0,
        "all messages": 0,
    }  # fmt: skip


def test_13_who_renews_the_lease_of_a_subscription__u_and_c(chat: RunningChat) -> None:
    async def scenario() -> None:
        await nobody_subscribed(chat)
        async with party(chat, {"q13-ana": ["q13"], "q13-luis": ["q13"]}, ["q13-eva"], ["q13-books"]) as made:
            ana = made.users["q13-ana"]
            await ana.person.login()
            silent = made.users["q13-luis"].person.caller
            await silent.ask(MANAGER, Login())  # and never renews
            await until(lambda: ("GONE", "q13-luis") in ana.notices(), "a silent user is gone", WITHIN_S)
            assert (await at_g(chat))[1] == 1, "who renews stays"
            assert await refused(made.advertisers["q13-books"].caller, MANAGER, Renew(0)) == "FORBIDDEN"

    asyncio.run(scenario())


def test_14_who_renews_the_lease_of_a_lock__u_and_a(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"q14-ana": ["q14"]}, ["q14-eva"], ["q14-books"]) as made:
            for writer in (made.users["q14-ana"].person.caller, made.advertisers["q14-books"].caller):
                number = (await writer.ask(LOCKS, Lock("q14"), WITHIN_S))["number"]
                await writer.ask(LOCKS, Hold("q14", number))
                await writer.ask(LOCKS, Unlock("q14", number))
                assert await refused(writer, LOCKS, Hold("q14", number)) == "LOST"
            censor = made.censors["q14-eva"].person.caller
            assert await refused(censor, LOCKS, Hold("q14", 1), 2.0) == "UNREACHABLE", "nobody lets him in there"

    asyncio.run(scenario())


def test_15_what_is_sa_by_the_cap_theorem__cp(chat: RunningChat) -> None:
    """Without a quorum there is an error, never the answer of a single store."""

    async def scenario() -> None:
        async with party(chat, {"q15-ana": ["q15"]}) as made:
            ana, storage = made.users["q15-ana"].person, QuorumClient(made.operator)
            await ana.send("q15", "before")
            stores = await asyncio.to_thread(chat.pids, STORES)
            for pid in stores[:3]:
                chat.kill(pid, signal.SIGSTOP)
            await ana.send("q15", "two are enough")
            chat.kill(stores[3], signal.SIGSTOP)
            for doing in (ana.send("q15", "lost"), storage.read("q15")):
                with pytest.raises(RequestFailed, match="1 of 5 stores answered"):
                    await doing
            chat.thaw()
            records, _ = await storage.read("q15")
            assert [one.text for one in records][:2] == ["before", "two are enough"]

    asyncio.run(scenario())


def test_16_what_is_sa_by_pacelc__pc_el() -> None:
    """W + R = 4 < 5: without a fault it is quick rather than consistent. Of all pairs of stores that may answer a
    reader, some do not have yet what two others have taken."""
    written = set(STORES[:QUORUM])
    missing = [pair for pair in combinations(STORES, QUORUM) if not written & {*pair}]
    assert (len(missing), COPIES, QUORUM) == (3, 5, 2)


def test_17_how_is_the_lock_service_replicated__cold_standby(chat: RunningChat) -> None:
    """The second one costs nothing until the first is gone, and then takes its time."""

    async def scenario() -> None:
        async with party(chat, {"q17-ana": ["q17"]}) as made:
            writer = made.users["q17-ana"].person.caller
            before = (await writer.ask(LOCKS, Lock("q17"), WITHIN_S))["number"]
            assert chat.part("lock-b")["pid"] is None
            (killed,) = chat.pids(["lock-a"])
            chat.kill(killed)
            after = (await writer.ask(LOCKS, Lock("q17"), WITHIN_S))["number"]
            assert after > before

            def others() -> list[str]:
                """On a busy machine both may have had a turn."""
                parts = map(chat.part, ("lock-a", "lock-b"))
                return [part["part"] for part in parts if part["alive"] and part["pid"] != killed]

            await until(others, "another one answers")
            await writer.ask(LOCKS, Unlock("q17", after))

    asyncio.run(scenario())


def test_18_what_is_decoupled__space_and_not_time(chat: RunningChat) -> None:
    """A sender names a group and no receiver. Who was away gets nothing later; the storage has it."""
    assert Publish._fields == ("group", "number", "text")

    async def scenario() -> None:
        async with party(chat, {"q18-ana": ["q18"], "q18-luis": ["q18"]}) as made:
            ana, luis = made.users["q18-ana"], made.users["q18-luis"]
            await ana.person.login()
            for number in range(10):
                await ana.person.send("q18", f"missed {number}")
            await luis.person.login()
            await ana.person.send("q18", "seen")
            await until(luis.texts, "the message that was sent while he was here")
            assert luis.texts() == ["seen"]
            async with asyncio.timeout(WITHIN_S):  # two stores that answer may lack the last ones
                while len((await QuorumClient(made.operator).read("q18"))[0]) < 11:
                    await asyncio.sleep(0.1)

    asyncio.run(scenario())


def test_19_has_get_state_and_is_it_idempotent__no_and_yes(chat: RunningChat) -> None:
    leader = chat.active()

    def get(tag: str | None = None) -> tuple[int, str | None, bytes]:
        connection = HTTPConnection(*http_address(leader["http"]), timeout=WITHIN_S)
        headers: Mapping[str, str] = {} if tag is None else {"If-None-Match": tag}
        connection.request("GET", "/groups", headers=headers)
        answer = connection.getresponse()
        found = answer.status, answer.headers["ETag"], answer.read()
        connection.close()
        return found

    first = get()
    assert {get() for _ in range(100)} == {first}
    assert get(first[1]) == (304, first[1], b"")
    assert chat.active()["seq"] == leader["seq"], "asking changes nothing"


def test_20_who_registers_with_the_binder__g(chat: RunningChat) -> None:
    async def scenario() -> None:
        async with party(chat, {"q20-ana": ["q20"]}, ["q20-eva"], ["q20-books"]) as made:
            clients = [
                made.users["q20-ana"].person.caller,
                made.censors["q20-eva"].person.caller,
                made.advertisers["q20-books"].caller,
            ]
            for client in clients:
                assert await refused(client, "binder", Register("tcp://127.0.0.1:1")) == "FORBIDDEN"
                known = await client.ask("binder", Lookup())
                assert known["services"][MANAGER][1] == chat.active()["requests"]

    asyncio.run(scenario())
