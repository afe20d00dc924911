"""A chat cluster started by `aulario up`, and clients for it."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable, Collection, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress
from pathlib import Path
from typing import Any, NamedTuple

from nodes.chat.clients import Advertiser, Censor, ChatEvent, User
from nodes.chat.principals import ADVERTISER, CENSOR, MANAGER, USER
from nodes.chat.rpc_client import RequestFailed, RpcClient, Sockets, open_sockets
from nodes.config.file import render_toml
from nodes.keys.principals import Principal
from ops.chat.bootstrap import OPERATOR, add_person, new_config
from ops.config.directory import config_path
from projections.chat.group_membership import CreateGroup, Join
from tests.process.running_cluster import WITHIN_S, RunningCluster, metrics, wait_for

POLL_S = 0.01


class RunningChat(RunningCluster):
    """A chat cluster run by `aulario up`."""

    def start(self) -> None:
        """Write the chat's configuration and start the cluster."""
        self.directory.mkdir(parents=True)
        config = new_config(self.directory, "chat", self.base_port)
        config_path(self.directory).write_text(render_toml(config, self.directory), encoding="utf-8")
        super().start()

    def part(self, name: str) -> dict[str, Any]:
        """Return the status of the named chat service."""
        return next(part for part in self.status()["parts"] if part["part"] == name)

    def pids(self, names: Sequence[str]) -> list[int]:
        """Return the process ids of the named chat services, waiting until all of them respond."""

        def answering() -> list[int] | None:
            pids = {part["part"]: part["pid"] for part in self.status()["parts"]}
            return [pids[name] for name in names] if all(pids[name] for name in names) else None

        return wait_for(answering, f"an answer from {', '.join(names)}")

    def lock_service(self) -> dict[str, Any]:
        """Return the status of the one running lock service, waiting until it answers."""

        def answering() -> dict[str, Any] | None:
            alive = [part for part in self.status()["parts"] if part["part"] in ("lock-a", "lock-b") and part["alive"]]
            return alive[0] if len(alive) == 1 else None

        return wait_for(answering, "one lock service")


@contextmanager
def running_chat(directory: Path, *options: object) -> Iterator[RunningChat]:
    """Run a chat for the duration of the block."""
    chat = RunningChat(directory, *options)
    try:
        chat.start()
        yield chat
    finally:
        if chat._up is not None:
            chat.stop()


class Guest[Role: (User, Censor)](NamedTuple):
    """A chat client and the events that it has received."""

    person: Role
    seen: list[ChatEvent]

    def texts(self) -> list[str]:
        """Return the texts of the received messages and advertisements, in order."""
        return [event.said["text"] for event in self.seen if "text" in event.said]

    def notices(self) -> list[tuple[str, str]]:
        """Return the presence events as (kind, user)."""
        return [(event.kind, event.said["user"]) for event in self.seen if event.kind in ("HERE", "GONE")]

    def missed(self) -> int:
        """Return the number of events that were reported as missed."""
        return sum(event.said["count"] for event in self.seen if event.kind == "MISSED")


class Party(NamedTuple):
    """A test's chat clients by user name, not yet logged in."""

    users: Mapping[str, Guest[User]]
    censors: Mapping[str, Guest[Censor]]
    advertisers: Mapping[str, Advertiser]
    operator: RpcClient
    sockets: Sockets


@asynccontextmanager
async def party(
    chat: RunningChat,
    users: Mapping[str, Collection[str]],
    censors: Sequence[str] = (),
    advertisers: Sequence[str] = (),
) -> AsyncIterator[Party]:
    """Create the users' groups and all keys, and yield the clients. Close their connections at the end."""
    await _wait_for_no_subscriptions(chat)
    with open_sockets() as sockets:
        async with _party(chat, sockets, users, censors, advertisers) as participants:
            yield participants


async def _wait_for_no_subscriptions(chat: RunningChat) -> None:
    """Wait until the subscriptions of earlier tests have ended.

    A client that was killed stays online until its lease expires. The next test would see its GONE, or miss the HERE of
    a user with the same name.
    """

    def has_no_subscriptions() -> bool:
        return not metrics(chat.active()["http"])["chat_subscriptions"]

    await asyncio.to_thread(wait_for, has_no_subscriptions, "the end of earlier subscriptions")


@asynccontextmanager
async def _party(
    chat: RunningChat,
    sockets: Sockets,
    users: Mapping[str, Collection[str]],
    censors: Sequence[str],
    advertisers: Sequence[str],
) -> AsyncIterator[Party]:
    config = chat.config
    operator = RpcClient(config, OPERATOR, sockets)
    for group in dict.fromkeys(group for groups in users.values() for group in groups):
        await operator.ask(MANAGER, CreateGroup(group), WITHIN_S)
    for name, user_groups in users.items():
        await add_person(config, operator, Principal(USER, name), user_groups)
        for group in user_groups:
            await operator.ask(MANAGER, Join(name, group))  # the user may exist from another test
    for role, names in ((CENSOR, censors), (ADVERTISER, advertisers)):
        for name in names:
            await add_person(config, operator, Principal(role, name), ())

    def guest[Role: (User, Censor)](role: type[Role], name: str) -> Guest[Role]:
        seen: list[ChatEvent] = []
        return Guest(role(config, name, sockets, seen.append), seen)

    participants = Party(
        {name: guest(User, name) for name in users},
        {name: guest(Censor, name) for name in censors},
        {name: Advertiser(config, name, sockets) for name in advertisers},
        operator,
        sockets,
    )
    try:
        yield participants
    finally:
        for participant in (*participants.users.values(), *participants.censors.values()):
            with suppress(RequestFailed):
                await (
                    participant.person.logout() if isinstance(participant.person, User) else participant.person.stop()
                )
            await participant.person.close()
        for advertiser in participants.advertisers.values():
            await advertiser.close()
        await operator.close()


async def until(condition: Callable[[], object], what: str, within_s: float = WITHIN_S) -> None:
    """Wait for a condition, and fail the test on timeout."""
    deadline_s = time.monotonic() + within_s
    while not condition():
        assert time.monotonic() < deadline_s, f"not within {within_s:g} s: {what}"
        await asyncio.sleep(POLL_S)
