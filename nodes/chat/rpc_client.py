"""Client that sends one principal's requests to chat services by name.

Addresses come from the name service (binder). A request is retried until it is answered or times out, each time at the
service's current address.
"""

import asyncio
import json
import secrets
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress
from functools import lru_cache
from http.client import HTTPConnection, HTTPException
from itertools import count
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias

import zmq

from es.file_descriptors import reserve_descriptors
from nodes.chat import wire
from nodes.chat.lock_table import WAIT_US
from nodes.chat.principals import BINDER, KINDS, MANAGER
from nodes.chat.wire import BUSY, NO_QUORUM, NOT_ACTIVE, NOT_KNOWN, UNREACHABLE, Lookup
from nodes.config.cluster import ClusterConfig, http_address
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.keys.principals import Principal, principal
from nodes.process.loop import Socket, drain
from nodes.transport.curve import security_of
from nodes.transport.sockets import Context, connect_request_dealer, context, follow_host_name, send_parts

RETRY_AFTER_S: Final = 0.5
"""Timeout of one attempt, after which the service is looked up again and the request is resent."""

CONNECTED_S: Final = 0.002
"""Initial delay between attempts to send on a new connection, which takes a few milliseconds to establish."""

GROUPS_WITHIN_S: Final = 2.0
PAUSE_S: Final = 0.1
"""Delay before retrying a service that refused a request or was not found."""

PERSONS: Final = 16
"""Number of principals that the context is sized for; this raises its socket limit to libzmq's maximum."""

Said: TypeAlias = Mapping[str, Any]
Sockets: TypeAlias = Context
"""The ZeroMQ context shared by all chat clients in a process."""


class RequestFailed(Exception):
    """A request was refused or timed out. `code` is a stable error code; `reason` is a message and may be empty."""

    def __init__(self, code: str, reason: str = "") -> None:
        super().__init__(reason or code)
        self.code = code
        self.reason = reason

    @property
    def is_transient(self) -> bool:
        """Whether the failure is transient, so that a retry may succeed."""
        return self.code in (BUSY, NOT_ACTIVE, NO_QUORUM, NOT_KNOWN, UNREACHABLE)


@contextmanager
def open_sockets() -> Iterator[Sockets]:
    """Open a ZeroMQ context for as many clients as the process limits allow. Each client uses two to eight sockets."""
    reserve_descriptors()
    sockets = context(PERSONS)
    try:
        yield sockets
    finally:
        sockets.destroy(linger=0)


@asynccontextmanager
async def open_rpc_client(config: ClusterConfig, who: Principal) -> AsyncIterator[RpcClient]:
    """Yield a short-lived RpcClient with its own ZeroMQ context. Raises KeysError."""
    with open_sockets() as sockets:
        caller = RpcClient(config, who, sockets)
        try:
            yield caller
        finally:
            await caller.close()


class _ServiceEndpoint(NamedTuple):
    """A service's principal, request endpoint and HTTP address."""

    principal: Principal
    endpoint: str
    http: str = ""


class RpcClient:
    """Send requests to chat services as the principal `who`.

    `on_event(event, number)` is called for each pushed event; `number` is its sequence number within the subscription.
    """

    def __init__(
        self,
        config: ClusterConfig,
        who: Principal,
        sockets: Sockets,
        on_event: Callable[[Said, int], None] | None = None,
    ) -> None:
        """Load the keys of `who`. Raises KeysError."""
        self.who = who
        allow_list = _shared_allow_list(config.keys)
        allow_list.refresh()
        self._security = security_of(config, who, allow_list)
        self._sockets = sockets
        self._on_event = on_event
        self._endpoints_by_service = {"binder": _ServiceEndpoint(BINDER, config.service_config("binder").endpoint)}
        self._connections: dict[str, _Connection] = {}
        self._run_id = secrets.token_hex(6)
        self._request_numbers = count(1)

    async def ask(self, service: str, request: Any, within_s: float = 2.0) -> Said:
        """Send a request, retrying for up to `within_s`, and return the OK reply. Raises RequestFailed otherwise."""
        transaction_id = f"{self._run_id}.{next(self._request_numbers)}"
        failure = RequestFailed(
            UNREACHABLE, f"no response from chat service {service!r}; check that the chat is running"
        )
        with suppress(TimeoutError):
            async with asyncio.timeout(within_s) as limit:
                while True:
                    answer = await self._ask_once(service, request, transaction_id)
                    code = answer.get("code")
                    if code == wire.OK:
                        return answer
                    if code is not None:
                        failure = RequestFailed(code, answer.get("reason", ""))
                    if code not in (None, BUSY, NOT_ACTIVE):
                        raise failure
                    # Retry only if the full wait fits: a lock must not be granted after the caller has given up.
                    left_s = (limit.when() or 0) - asyncio.get_running_loop().time()
                    if code == BUSY and isinstance(request, wire.Lock) and left_s < WAIT_US / 1e6 + PAUSE_S:
                        raise failure
                    await asyncio.sleep(PAUSE_S)
        raise failure

    async def groups(self) -> Sequence[str]:
        """Return the names of all groups. Raises RequestFailed."""
        await self._get_connection(MANAGER)
        for _ in range(2):
            if (endpoint := self._endpoints_by_service.get(MANAGER)) is not None:
                with suppress(OSError, HTTPException, ValueError):
                    return await asyncio.to_thread(_get_groups, endpoint.http)
            await self._refresh_service_addresses(MANAGER)
        raise RequestFailed(UNREACHABLE, f"no response from chat service {MANAGER!r}; check that the chat is running")

    async def close(self) -> None:
        """Close all connections."""
        for connection in self._connections.values():
            connection.close()
        self._connections.clear()

    async def _ask_once(self, service: str, request: Any, transaction_id: str) -> Said:
        """Send the request once.

        Return an empty mapping if no reply comes within AGAIN_S or the service is not registered.
        """
        connection = await self._get_connection(service)
        if connection is None:
            return {}
        answer = await connection.ask(wire.encode_request(request, transaction_id), transaction_id)
        if not answer or answer.get("code") == NOT_ACTIVE:
            await self._refresh_service_addresses(service)
        return answer

    async def _get_connection(self, service: str) -> _Connection | None:
        if service not in self._endpoints_by_service:
            await self._refresh_service_addresses(service)
        endpoint = self._endpoints_by_service.get(service)
        connection = self._connections.get(service)
        if connection is not None and connection.service != endpoint:
            connection.close()
            connection = None
        if connection is None and endpoint is not None:
            socket = connect_request_dealer(self._sockets, endpoint.endpoint, endpoint.principal, self._security)
            connection = self._connections[service] = _Connection(endpoint, socket, self._on_event)
        return connection

    async def _refresh_service_addresses(self, service: str) -> None:
        """Refresh the service addresses from the name service."""
        if service == "binder":
            return
        answer = await self._ask_once("binder", Lookup(), f"{self._run_id}.{next(self._request_numbers)}")
        for name, (owner, *addresses) in answer.get("services", {}).items():
            self._endpoints_by_service[name] = _ServiceEndpoint(principal(owner, KINDS), *addresses)


@lru_cache(maxsize=4)
def _shared_allow_list(directory: Path) -> AllowListWatcher:
    """Return the public key list shared by all clients in this process; reading 1,000 keys takes half a second."""
    return AllowListWatcher(directory)


def _get_groups(url: str) -> Sequence[str]:
    connection = HTTPConnection(*http_address(url), timeout=GROUPS_WITHIN_S)
    try:
        connection.request("GET", "/groups")
        groups: Sequence[str] = json.loads(connection.getresponse().read())["groups"]
        return groups
    finally:
        connection.close()


class _Connection:
    """A connection to one service."""

    def __init__(
        self, endpoint: _ServiceEndpoint, socket: Socket, on_event: Callable[[Said, int], None] | None
    ) -> None:
        self.service = endpoint
        self._socket = socket
        self._on_event = on_event
        self._pending_replies: dict[str, asyncio.Future[Said]] = {}
        self._loop = asyncio.get_running_loop()
        self._fd = int(socket.get(zmq.FD))
        self._loop.add_reader(self._fd, self._read)

    async def ask(self, payload: bytes, transaction_id: str) -> Said:
        """Send a request and return its reply, or an empty mapping if it times out or the connection is closed."""
        answer: asyncio.Future[Said] = self._loop.create_future()
        self._pending_replies[transaction_id] = answer
        try:
            async with asyncio.timeout(RETRY_AFTER_S):
                pause_s = CONNECTED_S
                while not (answer.done() or self._try_send(payload)):
                    await asyncio.sleep(pause_s)
                    pause_s *= 2  # back off: a thousand clients may be waiting for a service that is down
                return await answer
        except TimeoutError:
            return {}
        finally:
            self._pending_replies.pop(transaction_id, None)

    def close(self) -> None:
        """Close the socket. Pending requests get an empty reply, so that their callers retry at the new address."""
        self._loop.remove_reader(self._fd)
        self._socket.close()
        for answer in self._pending_replies.values():
            if not answer.done():
                answer.set_result({})

    def _try_send(self, payload: bytes) -> bool:
        """Try to send a payload. Return False if the connection is not established yet."""
        try:
            send_parts(self._socket, b"", payload)
        except zmq.Again:
            follow_host_name(self._socket)
            return False
        self._loop.call_soon(self._read)  # sending resets ZMQ_FD, which can hide messages that have already arrived
        return True

    def _read(self) -> None:
        if self._socket.closed:
            return
        for _, payload, *number in drain(self._socket):
            message = wire.decode_reply(payload)
            if "transaction_id" in message:
                future = self._pending_replies.get(message["transaction_id"])
                if future is not None and not future.done():
                    future.set_result(message)
            elif self._on_event is not None and number:
                self._on_event(message, int(number[0]))
