"""Send messages for a caller, with retries."""

import os
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import closing, contextmanager, nullcontext, suppress
from itertools import groupby, islice
from threading import Lock
from typing import Final, overload
from weakref import WeakValueDictionary, finalize
lazy from concurrent.futures import Future

from nodes.config.cluster import CURVE, ClusterConfig
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.keys.key_file import KeysError
from nodes.keys.public_keys import allowed_directory
from nodes.process.interrupts import defer_interrupts
from nodes.process.loop import read_clock
from nodes.rooms import principals
from nodes.rooms.clients.account import invoking_user_name
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.program_client import NOT_LET_IN, AdaptiveTimeout, NoAnswer, ask
from nodes.rooms.clients.routing import (
    SenderIdentity,
    address,
    build_acceptance,
    build_booking,
    configured_program_ids,
    key_for_primary,
)
from nodes.rooms.principals import OPERATOR, Principal
from nodes.rooms.wire.messages import (
    UNKNOWN,
    ProgramRequest,
    RegistrarAnswer,
    RegistrarRequest,
    ReinstateRequest,
    ReleaseRequest,
    Res,
)
from nodes.transport.curve import CurveSecurity, NoSecurity, security_of
from nodes.transport.encoding import Encoding
from nodes.transport.sockets import context
from projections.rooms.commands import UNAVAILABLE, Answer, Proposal, Reserve
lazy from nodes.rooms.clients.direct import DirectClient

ANSWER_SLACK_US: Final = 2_000_000
"""How much longer a program waits than its faculty's own timeout."""

BATCH_MAX: Final = 100
"""How many releases or reinstatements are in flight together."""


class PeerKeyMissing(KeysError):
    """This machine lacks the public key of the process to call, so a connection could only time out."""

    code = "PEER_KEY_MISSING"


class _ClientPool:
    """A process's clients of one cluster, by key. They stop when no sender refers to the pool any more."""

    def __init__(self) -> None:
        self.clients: dict[Principal, DirectClient] = {}
        self.lock = Lock()
        # Unlike `__del__`, a finalizer runs only when no other thread can find this pool in `_pools` any more.
        finalize(self, _stop_clients, self.clients, os.getpid()).atexit = False


def _stop_clients(clients: dict[Principal, DirectClient], owner_pid: int) -> None:
    if os.getpid() == owner_pid:
        for client in clients.values():
            client.stop()  # `close` would wait, and the garbage collector may run in the client's own thread


_pools: Final[WeakValueDictionary[Hashable, _ClientPool]] = WeakValueDictionary()


class Sender:
    """Send the messages of one command or action, by default for the account that runs this process.

    A timeout gives the status UNKNOWN, and a missing key raises KeysError. `direct` is an open connection under the
    caller's key. Other connections are opened on demand, and kept while the process has a sender for the cluster.
    """

    def __init__(
        self, config: ClusterConfig, caller: SenderIdentity | None = None, direct: DirectClient | None = None
    ) -> None:
        self.config = config
        self.direct = direct
        self._allow_list: AllowListWatcher | None = None
        self.caller = caller or SenderIdentity(person=invoking_user_name())
        # A forked child needs its own pool, because it lacks the clients' threads.
        endpoints = tuple(server.requests for server in config.servers)
        self._pool = _pools.setdefault((os.getpid(), endpoints, config.security, config.keys), _ClientPool())
        self._loaded_keys: dict[Principal, CurveSecurity | NoSecurity] = {}
        self.elapsed_us = 0
        """The total time spent waiting for the replies to single messages."""
        self.was_faculty_unreachable = False
        """Whether a request went to the primary because its faculty could not be reached."""

    @classmethod
    def for_command(cls, config: ClusterConfig) -> Sender:
        """Return a sender that may request rooms as the operator, if that key is here and allowed."""
        sender = cls(config)
        if config.logged.is_known:  # otherwise this machine may reach only the faculties
            with suppress(KeysError):
                security = sender.security(OPERATOR)
                if isinstance(security, NoSecurity) or any(
                    key.principal == OPERATOR and key.fingerprint == security.fingerprint
                    for key in security.allow_list.all()
                ):
                    sender.caller = sender.caller._replace(operator=OPERATOR)
        return sender

    @contextmanager
    def for_list(self, faculty_ids: Iterable[int]) -> Iterator[Sender]:
        """Yield a sender for many requests. It bypasses the faculties if it can, so that the log names the person."""
        keys = (key_for_primary(self.config, self.caller, faculty_id, None) for faculty_id in faculty_ids)
        key = next(filter(None, keys), self.caller.operator)
        security = None if key is None else self.security_for_servers(key)
        with nullcontext() if key is None else closing(DirectClient(self.config, key, security)) as direct:
            yield Sender(self.config, self.caller._replace(key=key), direct)

    def connection(self, key: Principal) -> DirectClient:
        """Return the kept connection for a key, opening it if necessary."""
        if self.direct is not None:
            return self.direct
        with self._pool.lock:
            if key not in self._pool.clients or self._pool.clients[key].is_closed:
                with defer_interrupts():  # nothing could stop a client that is not in the pool
                    self._pool.clients[key] = DirectClient(self.config, key, self.security_for_servers(key))
            return self._pool.clients[key]

    def close_connections(self) -> None:
        """Close the kept connections, which all of this process's senders for the cluster share."""
        with defer_interrupts(), self._pool.lock:
            for client in self._pool.clients.values():
                client.close()

    def security(self, role: Principal) -> CurveSecurity | NoSecurity:
        """Load the key that acts in this role."""
        if self._allow_list is None and self.config.security == CURVE:
            self._allow_list = AllowListWatcher(self.config.keys)
        key = self.caller.key or role
        if key not in self._loaded_keys:
            self._loaded_keys[key] = security_of(self.config, key, self._allow_list)
        return self._loaded_keys[key]

    def has_key_for_faculty(self, faculty_id: int) -> bool:
        """Return whether this machine has the operator's key or the faculty's own."""
        try:
            self.security(self.caller.operator or principals.faculty(faculty_id))
        except KeysError:
            return False
        return True

    def security_for_servers(self, role: Principal) -> CurveSecurity | NoSecurity:
        """Like `security`, but also require the public key of at least one server."""
        return self._security_for_peers(role, [principals.server(server.name) for server in self.config.servers])

    def security_for_faculty(self, faculty_id: int) -> CurveSecurity | NoSecurity:
        """Load the key of a faculty's programs, and require the faculty's public key."""
        return self._security_for_peers(principals.program(faculty_id), [principals.faculty(faculty_id)])

    @overload
    def send(self, message: RegistrarRequest, role: Principal) -> RegistrarAnswer: ...
    @overload
    def send(self, message: Reserve, role: Principal) -> Proposal | Res: ...
    @overload
    def send(self, message: Answer, role: Principal) -> Res: ...
    def send(self, message: RegistrarRequest | Reserve | Answer, role: Principal) -> RegistrarAnswer | Proposal:
        """Send a message to the primary, and return its answer."""
        key, message = address(self.caller, role, message)
        started_us = read_clock().boot_us
        [answer] = self._ask_primary(key, [message])
        self.elapsed_us += read_clock().boot_us - started_us
        return answer

    def send_all(self, messages: Iterable[tuple[RegistrarRequest, Principal]]) -> Iterator[RegistrarAnswer]:
        """Send (message, role) pairs, and yield their answers in order. Stop after UNKNOWN or UNAVAILABLE.

        Consecutive releases, and consecutive reinstatements, travel together and must not depend on each other.
        """
        addressed = (address(self.caller, role, message) for message, role in messages)
        sent_count = 0
        for (key, kind), pairs in groupby(addressed, lambda pair: (pair[0], type(pair[1]))):
            # A correction both frees and takes rooms, so it may depend on the previous one.
            batch_max = BATCH_MAX if kind in (ReleaseRequest, ReinstateRequest) else 1
            while batch := [message for _, message in islice(pairs, batch_max)]:
                sent_count += len(batch)
                for answer in self._ask_primary(key, batch):
                    assert not isinstance(answer, Proposal), "only a request for rooms gets a proposal"
                    if isinstance(answer, Res) and answer.status in (UNKNOWN, UNAVAILABLE):
                        # UNAVAILABLE promises that nothing was changed, but another message may have been executed.
                        yield answer._replace(status=UNKNOWN) if sent_count > 1 else answer
                        return
                    yield answer

    def submit(self, faculty_id: int, request: ProgramRequest) -> Future[Res]:
        """Request rooms on the open connection, without waiting."""
        assert self.direct is not None
        _, request = address(self.caller, principals.program(faculty_id), request)
        return self.direct.submit(faculty_id, request)

    def request_rooms(
        self, faculty_id: int, request: ProgramRequest, check: Callable[[ProgramRequest], Res | None] = lambda _: None
    ) -> Res:
        """Request rooms, and return the result. `check` may refuse a request that is about to bypass its faculty."""
        if key := key_for_primary(self.config, self.caller, faculty_id, request.term):
            return check(request) or self._request_from_primary(faculty_id, request, key)
        result = self._request_from_faculty(faculty_id, request)
        # Any other failure came from a running faculty, or may have left the request with one.
        if result.code != NOT_REACHED or self.caller.operator is None:
            return result
        direct_result = check(request) or self._request_from_primary(faculty_id, request, self.caller.operator)
        if direct_result.code in (NOT_REACHED, NOT_LET_IN):
            return result
        self.was_faculty_unreachable = True
        return direct_result

    def _security_for_peers(self, role: Principal, peers: Sequence[Principal]) -> CurveSecurity | NoSecurity:
        security = self.security(role)
        if isinstance(security, CurveSecurity) and not any(map(security.allow_list.newest, peers)):
            remedy = f"copy the files in keys/allowed of a server's machine to {allowed_directory(self.config.keys)}"
            raise PeerKeyMissing(
                f"no key of {' or '.join(map(str, peers))} is allowed in {self.config.keys}, so the request was not "
                f"sent; {security.allow_list.explain_missing(peers, remedy)}"
            )
        return security

    def _ask_primary(
        self, key: Principal, messages: Sequence[RegistrarRequest | Reserve | Answer]
    ) -> list[RegistrarAnswer | Proposal]:
        connection = self.connection(key)
        answers = connection.ask(messages, self.config.timing.answer_ms * 1_000)
        return [
            answer
            or Res(message.transaction_id, UNKNOWN, None, connection.copy_shortage or f"no primary answered {key}")
            for message, answer in zip(messages, answers, strict=True)
        ]

    def _request_from_primary(self, faculty_id: int, request: ProgramRequest, key: Principal) -> Res:
        _, request = address(self.caller, principals.program(faculty_id), request)
        booking = build_booking(self.config, configured_program_ids(self.config), faculty_id, request)
        result = self.send(booking, key)
        return self.send(build_acceptance(booking), key) if isinstance(result, Proposal) else result

    def _request_from_faculty(self, faculty_id: int, request: ProgramRequest) -> Res:
        faculty = principals.faculty(faculty_id)
        endpoint = self.config.faculty(faculty_id).endpoint
        security = self.security_for_faculty(faculty_id)
        limit = AdaptiveTimeout(max_us=self.config.timing.answer_ms * 1_000 + ANSWER_SLACK_US)
        with defer_interrupts(), context() as sockets:
            reply = ask(faculty, endpoint, request, limit, context=sockets, security=security, encoding=Encoding.JSON)
        self.elapsed_us += reply.elapsed_us
        if isinstance(reply, NoAnswer):
            return Res(reply.transaction_id, UNKNOWN, None, f"no response from {endpoint}")
        return reply.res
