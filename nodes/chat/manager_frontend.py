"""Client interface of the chat server, which docs/curso.es.md calls the manager (G).

Changes to groups and users are submitted to the replicated log. `SubscriptionHub` handles subscriptions and messages.
"""

import json
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final

from es.codec import Batch
from es.replication.clock_reading import ClockReading
from es.replication.effects import FAILED, Refusal, SendAnswers
from es.replication.primary import PrimaryRole
from nodes.chat.metrics import SubscriptionMetrics
from nodes.chat.peer_connections import PeerConnections, ignore_reply
from nodes.chat.principals import BINDER, STORE, service_principal
from nodes.chat.request_validation import IncomingRequest, RequestValidator
from nodes.chat.subscriptions import SubscriptionHub
from nodes.chat.wire import (
    BUSY,
    NOT_ACTIVE,
    OK,
    Follow,
    Login,
    Logout,
    Publish,
    Recent,
    Register,
    Renew,
    ShowGroup,
    ShowUser,
    Unfollow,
)
from nodes.config.cluster import ClusterConfig, ServerConfig
from nodes.keys import principals
from nodes.keys.principals import Principal
from nodes.replication.application import ApplicationFrontend, FrontendContext
from nodes.transport.listener import PeerSession
from projections.chat.group_membership import NAME, UNKNOWN_GROUP, UNKNOWN_USER, RegistryAnswer, RegistryCommand

REGISTER_US: Final = 1_000_000
LOAD_US: Final = 250_000
"""Interval at which a new primary repeats its request for recent message numbers to a store that has not replied."""

SHOWN_MAX: Final = 1_000
"""Maximum number of member names in a ShowGroup reply. The reply's `count` includes all members."""


class ManagerFrontend(ApplicationFrontend):
    """Handle client requests in a chat server process. Clients are served only while the server is the primary."""

    def __init__(self, config: ClusterConfig, own: ServerConfig, runtime: FrontendContext) -> None:
        self._server_config = own
        self._replica = runtime.replica
        node = runtime.replica.node
        # the snapshot's state; no later events are applied yet
        self._subscription_hub: SubscriptionHub[PeerSession] = SubscriptionHub(node.fold)
        self._validator = RequestValidator(lambda: self.door)
        self._peer_connections = PeerConnections(config, principals.server(own.name), runtime.loop, runtime.context)
        self._peer_connections.connect_to(BINDER, config.service_config("binder").endpoint, ignore_reply)
        self._store_principals = [
            service_principal(service.name) for service in config.parts if service.name.startswith(f"{STORE}-")
        ]
        for store in self._store_principals:
            self._peer_connections.connect_to(
                store, config.service_config(f"{STORE}-{store.name}").endpoint, partial(self._on_recent_numbers, store)
            )
        self._primary_role: PrimaryRole | None = None
        self._next_registration_us = self._next_numbers_load_us = 0
        self.metrics = (SubscriptionMetrics(self._subscription_hub),)
        self._subscription_hub.apply_batches(
            batch for batch in node.chain.batches_after(node.fold.seq) if batch.last_seq <= node.fed_seq
        )

    def documents(self) -> Mapping[str, Callable[[], bytes]]:
        """Return the HTTP document `/groups`, the list from which moderators and advertisers choose a group."""
        return {"/groups": self._groups_json}

    def _groups_json(self) -> bytes:
        groups = sorted(
            self._subscription_hub.registry.groups
        )  # runs in the HTTP thread; the copy is atomic under the GIL
        return json.dumps({"groups": groups}, ensure_ascii=False).encode()

    # -- requests

    def on_ready(self, now: ClockReading) -> None:
        for incoming_request in self._validator.requests(now):
            if not self._replica.active:
                self._validator.answer(incoming_request, NOT_ACTIVE)
                continue
            self._reset_on_role_change(now)
            self._handle_request(incoming_request, now)

    def _handle_request(self, incoming_request: IncomingRequest, now: ClockReading) -> None:
        hub, answer, (session, principal, _, encoding, request) = (
            self._subscription_hub,
            self._validator.answer,
            incoming_request,
        )
        match request:
            case Login(again, shown, counts):
                code = hub.login(principal, session, encoding, now.boot_us, again=again, shown=shown, counts=counts)
                self._reply_subscribed(incoming_request, code)
            case Follow(group, shown):
                self._reply_subscribed(
                    incoming_request, hub.subscribe_moderator(principal, session, encoding, group, now.boot_us, shown)
                )
            case Renew(read):
                code, sent_count = hub.renew(principal, session, read, now.boot_us)
                present_users = hub.online_counts(session)
                answer(
                    incoming_request,
                    code,
                    sent=sent_count,
                    **({} if present_users is None else {"here": present_users}),
                )
            case Logout() | Unfollow():
                hub.logout(principal, session)
                answer(incoming_request, OK)
            case Publish() if hub.is_full or hub.should_delay(request):
                answer(incoming_request, BUSY)
            case Publish():
                screens = hub.publish(principal, request, now)
                answer(incoming_request, UNKNOWN_GROUP if screens is None else OK, screens=screens)
            case ShowGroup(group):
                self._reply_with_group_members(incoming_request, group)
            case ShowUser(user):
                groups = hub.registry.users.get(user)
                answer(incoming_request, OK if groups else UNKNOWN_USER, groups=sorted(groups or ()))
            case _:
                refusal = self._replica.submit(incoming_request, NAME, RegistryCommand(str(principal), request), now)
                if refusal is FAILED:
                    answer(
                        incoming_request,
                        FAILED.code,
                        reason="internal error; nothing was changed; see the chat server's log",
                    )
                elif isinstance(refusal, Refusal):
                    answer(incoming_request, refusal.code)
                elif refusal is not None:
                    self._reply(incoming_request, refusal)

    def _reply_subscribed(self, incoming_request: IncomingRequest, code: str) -> None:
        """Reply to a Login or Follow request with the groups that the client is subscribed to."""
        groups = sorted(self._subscription_hub.screens[incoming_request.session].topics) if code == OK else ()
        self._validator.answer(incoming_request, code, groups=groups)

    def _reply_with_group_members(self, incoming_request: IncomingRequest, group: str) -> None:
        """Reply with a group's members and online users. Users can only see groups that they belong to."""
        members = self._subscription_hub.registry.groups.get(group)
        if members is None or (incoming_request.who.kind == "user" and incoming_request.who.name not in members):
            self._validator.answer(incoming_request, UNKNOWN_GROUP)
            return
        present_users = [
            principal.name for principal in self._subscription_hub.topics[group] if principal.kind == "user"
        ]
        self._validator.answer(
            incoming_request,
            OK,
            count=len(members),
            members=sorted(members)[:SHOWN_MAX],
            here=sorted(present_users)[:SHOWN_MAX],
        )

    def on_answers(self, effect: SendAnswers, now: ClockReading) -> None:
        for incoming_request, outcome, _ in effect.answers:
            self._reply(incoming_request, outcome)

    def _reply(self, incoming_request: IncomingRequest, outcome: RegistryAnswer) -> None:
        reason_field = {"reason": outcome.reason} if outcome.reason else {}
        self._validator.answer(incoming_request, outcome.code, **reason_field, epoch=outcome.epoch)

    def on_committed(self, batches: Sequence[Batch]) -> None:
        self._subscription_hub.apply_batches(batches)

    # -- timers

    def deadline(self) -> int | None:
        due_us = self._subscription_hub.deadline() if self._replica.active else None
        return self._peer_connections.deadline() if due_us is None else min(due_us, self._peer_connections.deadline())

    def on_turn(self, now: ClockReading) -> None:
        """Load recent message numbers, expire subscriptions, deliver events and register with the name service."""
        self._peer_connections.tick(now)
        self._reset_on_role_change(now)
        if not self._replica.active:
            return
        if now.boot_us >= self._next_numbers_load_us:
            self._next_numbers_load_us = now.boot_us + LOAD_US
            for store in filter(self._subscription_hub.needs_numbers_from, self._store_principals):
                self._peer_connections.send_request(store, Recent(), now)
        self._subscription_hub.tick(now.boot_us)
        for session, payload, number in self._subscription_hub.deliveries():
            self._validator.send(session, payload, str(number).encode())
        if now.boot_us >= self._next_registration_us:
            self._next_registration_us = now.boot_us + REGISTER_US
            self._peer_connections.send_request(
                BINDER, Register(self._server_config.requests, self._replica.node.epoch, self._server_config.http), now
            )

    def _reset_on_role_change(self, now: ClockReading) -> None:
        """Drop all subscriptions whenever this server becomes or stops being the primary."""
        primary_role = self._replica.leading if self._replica.active else None
        if primary_role is not self._primary_role:
            self._primary_role = primary_role
            self._subscription_hub.start_as_primary(now.boot_us)
            self._next_registration_us = self._next_numbers_load_us = 0

    def _on_recent_numbers(self, store: Principal, reply: Mapping[str, Any], now: ClockReading) -> None:
        """Load a message store's reply, which lists the numbers of each group's most recent messages."""
        if reply.get("code") == OK:
            self._subscription_hub.record_stored_numbers(store, reply["numbers"])

    def status(self) -> Mapping[str, Any]:
        return {"screens": len(self._subscription_hub.screens), "groups": len(self._subscription_hub.topics)}

    def ignored(self) -> Mapping[str, int]:
        return self._validator.ignored()

    def close(self) -> None:
        self._peer_connections.close()
