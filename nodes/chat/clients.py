"""Client classes for the three chat roles: User, Censor and Advertiser (U, C and A in docs/curso.es.md).

Users and advertisers send a message in the same steps: lock the group, store the message, publish it, unlock the group.
OP1 to OP6 are the exercise's names for login, send, logout, follow, stop following and advertise.
"""

import asyncio
import time
from collections import OrderedDict
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from typing import Any, Final, NamedTuple

from nodes.chat import wire
from nodes.chat.principals import ADVERTISER, CENSOR, LOCKS, MANAGER, USER
from nodes.chat.quorum_client import QuorumClient
from nodes.chat.rpc_client import RequestFailed, RpcClient, Said, Sockets
from nodes.chat.wire import Follow, Hold, Lock, Login, Logout, Publish, Renew, ShowGroup, Unfollow, Unlock
from nodes.config.cluster import ClusterConfig
from nodes.keys.principals import Principal

RENEW_S: Final = 2.0
AWAY_S: Final = 0.1
"""Delay between attempts to reach an unresponsive chat server, in addition to each attempt's timeout."""

HOLD_S: Final = 0.5
READ_MAX: Final = 64
"""Number of events after which the client acknowledges early. The server allows four times as many unacknowledged."""

SEEN_MAX: Final = 1_000
"""Number of recent messages remembered to suppress duplicates."""

HELD_WITHIN_S: Final = 4.5
"""Timeout for acquiring a lock. It covers the three seconds in which a new lock service grants none."""

PUBLISHED_WITHIN_S: Final = 6.0
"""Timeout for publishing a message. It covers a server failover."""


class ChatEvent(NamedTuple):
    """An event delivered to a client. `said` holds its fields, and `kind` is one of:

    - MESSAGE and ADVERT, with `group`, `number`, `author`, `text` and `at_us`. The first three identify a message.
    - HERE and GONE, with `user`: a user came online or went offline.
    - MISSED, with `count`: messages were not delivered. After a login it also has their `numbers`, by group.
    - AWAY and BACK: the connection to the manager was lost or restored.

    A client that logged in with `shown` receives two more:

    - GROUPS, with `shown`: its groups, each with the number of the last message. Sent after every login and whenever
      the user joins or leaves a group.
    - PRESENT, with `here`: the number of online users in each large group. HERE and GONE then cover only small groups.
    """

    kind: str
    said: Mapping[str, Any]


OnEvent = Callable[[ChatEvent], None]


class NumberedMessage(NamedTuple):
    """An outgoing chat message with its sequence number in the group, which identifies it on a retry."""

    group: str
    number: int
    text: str
    sent_us: int


class DeliveryUnknown(RequestFailed):
    """It is unknown whether a message was sent.

    Pass `message` to `MessageSender.send_again` to retry; recipients see it only once.
    """

    def __init__(self, message: NumberedMessage, failed: RequestFailed) -> None:
        super().__init__(wire.NOT_KNOWN, failed.reason or failed.code)
        self.message = message


class MessageSender:
    """Send messages to groups, one at a time."""

    def __init__(self, caller: RpcClient) -> None:
        self._rpc_client = caller
        self._quorum_client = QuorumClient(caller)
        self._send_lock = asyncio.Lock()
        self._unlock_task: asyncio.Task[None] | None = None

    async def send(self, group: str, text: str) -> int:
        """Store a message and deliver it to everyone connected to the group.

        Return the number of users' connected clients that it was sent to. Raises DeliveryUnknown if it may have been
        sent, RequestFailed if it was not.
        """
        text = text.replace("\r\n", "\n").strip()
        if fault := wire.text_error(text):
            raise RequestFailed(wire.INVALID, fault)
        async with self._hold_group_lock(group) as number:
            message = NumberedMessage(group, number, text, time.time_ns() // 1_000)
            try:
                return await self._store_and_publish(message)
            except RequestFailed as error:
                raise _as_delivery_error(message, error) from None

    async def send_again(self, message: NumberedMessage) -> int:
        """Retry the message of a DeliveryUnknown error. Return and raise as `send` does."""
        try:
            async with self._hold_group_lock(message.group):
                return await self._store_and_publish(message)
        except RequestFailed as error:
            raise _as_delivery_error(message, error) from None

    async def _store_and_publish(self, message: NumberedMessage) -> int:
        group, number, text, sent_us = message
        await self._quorum_client.write(group, number, text, sent_us)
        answer = await self._rpc_client.ask(MANAGER, Publish(group, number, text), PUBLISHED_WITHIN_S)
        screens: int = answer["screens"]
        return screens

    @asynccontextmanager
    async def _hold_group_lock(self, group: str) -> AsyncIterator[int]:
        """Hold the group's write lock during the block, and yield its number, which becomes the message's number."""
        async with self._send_lock:
            number: int = (await self._rpc_client.ask(LOCKS, Lock(group), HELD_WITHIN_S))["number"]
            holding = asyncio.create_task(self._renew_lock(group, number))
            try:
                yield number
            finally:
                holding.cancel()
                self._unlock_task = asyncio.create_task(self._unlock(group, number))  # unlock in the background

    async def _unlock(self, group: str, number: int) -> None:
        with suppress(RequestFailed):
            await self._rpc_client.ask(LOCKS, Unlock(group, number), HOLD_S)

    async def _renew_lock(self, group: str, number: int) -> None:
        while True:
            await asyncio.sleep(HOLD_S)
            with suppress(RequestFailed):
                await self._rpc_client.ask(LOCKS, Hold(group, number), HOLD_S)

    async def close(self) -> None:
        """Wait for the pending unlock and store writes."""
        if self._unlock_task is not None:
            await self._unlock_task
        await self._quorum_client.close()


def _as_delivery_error(message: NumberedMessage, failure: RequestFailed) -> RequestFailed:
    """Convert a transient failure to DeliveryUnknown, because the message may have been sent anyway."""
    return DeliveryUnknown(message, failure) if failure.is_transient else failure


class SubscriberClient:
    """A client's subscription to groups. It renews its lease with the chat server every RENEW_S."""

    def __init__(self, config: ClusterConfig, who: Principal, sockets: Sockets, on_event: OnEvent) -> None:
        self.caller = RpcClient(config, who, sockets, self._on_pushed_event)
        self.shown: dict[str, int] = {}
        """Number of the last message shown, by group. It is sent at login to find out which messages were missed."""

        self._on_event = on_event
        self._wants_groups = False
        self._received_number = self._acknowledged_number = 0
        self._online_counts: Mapping[str, int] = {}
        self._seen_messages: OrderedDict[tuple[str, int, str], None] = OrderedDict()
        self._ack_due = asyncio.Event()
        self._renewal_task: asyncio.Task[None] | None = None
        self._subscription: Any = None

    async def subscribe(self, request: Any) -> Sequence[str]:
        """Send a Login or Follow request and keep the subscription alive. Return the groups. Raises RequestFailed."""
        self._wants_groups = request.shown is not None
        self.shown = self.shown or dict(request.shown or {})
        groups = await self._sign_in(request)
        self._subscription = request
        if self._renewal_task is None:
            self._renewal_task = asyncio.create_task(self._keep_lease_alive())
        return groups

    async def _sign_in(self, request: Any) -> Sequence[str]:
        self._received_number = self._acknowledged_number = (
            0  # reset first: an event may be handled before the reply is
        )
        answer = await self.caller.ask(MANAGER, request._replace(shown=dict(self.shown)))
        groups: Sequence[str] = answer["groups"]
        return groups

    async def unsubscribe(self, request: Any) -> None:
        """End the subscription. Messages sent afterwards will not be reported to it as missed. Raises RequestFailed."""
        self.shown = {}
        if self._renewal_task is not None:
            self._renewal_task.cancel()
            self._renewal_task = None
            await self.caller.ask(MANAGER, request)

    async def _keep_lease_alive(self) -> None:
        """Renew the lease until cancelled, logging in again if it was lost."""
        is_away = False
        while True:
            with suppress(TimeoutError):
                async with asyncio.timeout(AWAY_S if is_away else RENEW_S):
                    await self._ack_due.wait()
            self._ack_due.clear()
            try:
                self._acknowledged_number = self._received_number
                answer = await self.caller.ask(MANAGER, Renew(self._acknowledged_number))
                self._update_presence(answer.get("here", {}))
            except RequestFailed as error:
                if error.code == wire.NOT_HERE:
                    is_away = not await self._resubscribe()
                elif not is_away:
                    is_away = True
                    self._on_event(ChatEvent("AWAY", {}))
                continue
            if is_away:
                is_away = False
                self._on_event(ChatEvent("BACK", {}))

    async def _resubscribe(self) -> bool:
        """Log in again after a failover of the chat server or an expired lease. Return whether that succeeded."""
        request = self._subscription
        try:
            await self._sign_in(request._replace(again=True) if isinstance(request, Login) else request)
        except RequestFailed:
            return False
        self._on_event(ChatEvent("BACK", {}))
        return True

    def _on_pushed_event(self, fields: Said, number: int) -> None:
        self._received_number = number
        if self._received_number - self._acknowledged_number >= READ_MAX:
            self._ack_due.set()
        kind = fields.get("tipo", "")
        if kind == "GROUPS":
            self._on_groups(fields)
            return
        if "number" in fields:
            name = fields["group"], fields["number"], fields["author"]
            if name in self._seen_messages:
                return
            self.shown[fields["group"]] = fields["number"]
            self._seen_messages[name] = None
            if len(self._seen_messages) > SEEN_MAX:
                self._seen_messages.popitem(last=False)
        self._on_event(ChatEvent(kind, fields))

    def _on_groups(self, fields: Said) -> None:
        """Handle a GROUPS event, which follows a login (and may report missed messages) or a membership change."""
        newest = fields["newest"]
        missed = fields.get("missed")
        if missed is None:
            self.shown = {group: self.shown.get(group, number) for group, number in newest.items()}
        else:  # 0: the manager knows of no message
            self.shown = {group: number or self.shown.get(group, 0) for group, number in newest.items()}
        if missed:
            self._on_event(ChatEvent("MISSED", {"count": missed, "numbers": fields.get("numbers", {})}))
        if self._wants_groups:
            self._on_event(ChatEvent("GROUPS", {"shown": dict(self.shown)}))

    def _update_presence(self, presence: Mapping[str, int]) -> None:
        if presence != self._online_counts:
            self._online_counts = presence
            self._on_event(ChatEvent("PRESENT", {"here": presence}))

    async def close(self) -> None:
        """Close the connections.

        Without `unsubscribe`, the chat server drops the subscription when its lease expires.
        """
        if self._renewal_task is not None:
            self._renewal_task.cancel()
        await self.caller.close()


class User:
    """Chat client that receives the messages of a user's groups and sends messages with `send`."""

    def __init__(self, config: ClusterConfig, name: str, sockets: Sockets, on_event: OnEvent) -> None:
        """Load the user's keys. Raises KeysError."""
        self._subscriber = SubscriberClient(config, Principal(USER, name), sockets, on_event)
        self.caller = self._subscriber.caller
        self._message_sender = MessageSender(self.caller)
        self.send = self._message_sender.send
        self.send_again = self._message_sender.send_again
        self.groups = self.caller.groups

    @property
    def shown(self) -> Mapping[str, int]:
        """Number of the last message that this client has shown, by group."""
        return self._subscriber.shown

    async def login(self, shown: Mapping[str, int] | None = None) -> Sequence[str]:
        """Log in (exercise operation OP1) and return the user's groups. Raises RequestFailed.

        To resume an earlier session in the same window or terminal, pass that User's `shown`. Any mapping, even an
        empty one, enables the GROUPS and PRESENT events (see ChatEvent).
        """
        return await self._subscriber.subscribe(Login(shown=shown, counts=shown is not None))

    async def logout(self) -> None:
        """Log out (exercise operation OP3). Raises RequestFailed."""
        await self._subscriber.unsubscribe(Logout())

    async def members(self, group: str) -> Said:
        """Return the `members`, their `count` and those online (`here`) for one of the user's groups. Raises
        RequestFailed.
        """
        return await self.caller.ask(MANAGER, ShowGroup(group))

    async def close(self) -> None:
        """Close the connections. Without `logout`, the user goes offline when the lease expires."""
        await self._message_sender.close()
        await self._subscriber.close()


class Censor:
    """Chat client for a moderator, who reads the messages of one group at a time."""

    def __init__(self, config: ClusterConfig, name: str, sockets: Sockets, on_event: OnEvent) -> None:
        """Load the moderator's keys. Raises KeysError."""
        self._subscriber = SubscriberClient(config, Principal(CENSOR, name), sockets, on_event)
        self.caller = self._subscriber.caller
        self.groups = self.caller.groups
        self.close = self._subscriber.close

    async def follow(self, group: str, shown: Mapping[str, int] | None = None) -> None:
        """Start following a group (exercise operation OP4). `shown` is as in `User.login`.

        Raises RequestFailed, with code FOLLOWING if this client already follows another group.
        """
        await self._subscriber.subscribe(Follow(group, shown))

    async def stop(self) -> None:
        """Stop following the group (exercise operation OP5). Raises RequestFailed."""
        await self._subscriber.unsubscribe(Unfollow())


class Advertiser:
    """Chat client that sends adverts to any group with `send` (exercise operation OP6)."""

    def __init__(self, config: ClusterConfig, name: str, sockets: Sockets) -> None:
        """Load the advertiser's keys. Raises KeysError."""
        self.caller = RpcClient(config, Principal(ADVERTISER, name), sockets)
        self._message_sender = MessageSender(self.caller)
        self.send = self._message_sender.send
        self.send_again = self._message_sender.send_again
        self.groups = self.caller.groups

    async def close(self) -> None:
        """Wait for pending writes and close the connections."""
        await self._message_sender.close()
        await self.caller.close()
