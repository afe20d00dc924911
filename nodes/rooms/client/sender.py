"""Internal: send messages for a caller, with retries.

Some imports are deferred, because they would slow down `aulario request`, which usually needs only its faculty.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from itertools import groupby
from operator import itemgetter
from typing import TYPE_CHECKING, Final, overload

from nodes.config.cluster import CURVE, ClusterConfig
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.keys.public_keys import KeysError
from nodes.rooms import principals
from nodes.rooms.client.account import invoking_user_name
from nodes.rooms.client.routing import SenderIdentity, address, build_reserve, configured_program_ids, key_for_primary
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.interrupts import defer_interrupts
from nodes.rooms.clients.program_client import NOT_LET_IN, AdaptiveTimeout, NoAnswer, ask
from nodes.rooms.principals import OPERATOR, Principal
from nodes.rooms.wire.messages import RegistrarRequest
from nodes.rooms.wire.schema import UNKNOWN, ProgramRequest, RegistrarAnswer, Res
from nodes.transport.curve import CurveSecurity, NoSecurity, security_of
from nodes.transport.encoding import Encoding
from nodes.transport.sockets import context
from projections.rooms.commands import UNAVAILABLE, Answer, Proposal, Reserve

if TYPE_CHECKING:
    from concurrent.futures import Future

    from nodes.rooms.client.direct import DirectClient

ANSWER_SLACK_US: Final = 2_000_000
"""How much longer a program waits than its faculty's own timeout."""


class Sender:
    """Send the messages of one command or action, by default for the account that runs this process.

    A timeout gives the status UNKNOWN, and a missing key raises KeysError. `direct` is an open connection under the
    caller's key. Without `allow_list`, the public keys are read once.
    """

    def __init__(
        self,
        config: ClusterConfig,
        caller: SenderIdentity | None = None,
        direct: DirectClient | None = None,
        allow_list: AllowListWatcher | None = None,
    ) -> None:
        self.config, self.direct, self._allow_list = config, direct, allow_list
        self.caller = caller or SenderIdentity(person=invoking_user_name())
        self._loaded_keys: dict[Principal, CurveSecurity | NoSecurity] = {}
        self.elapsed_us = 0
        """The total time spent waiting for the replies to single messages."""
        self.was_faculty_unreachable = False
        """Whether a request went to the primary because its faculty could not be reached."""

    @classmethod
    def for_command(cls, config: ClusterConfig) -> Sender:
        """Return a sender that may request rooms as the operator, if that key is here and allowed."""
        sender = cls(config)
        if config.logged.is_active:  # before the activation, only faculties give ids to programs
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
        from nodes.rooms.client.direct import DirectClient

        keys = (key_for_primary(self.config, self.caller, faculty_id, None) for faculty_id in faculty_ids)
        key = next(filter(None, keys), self.caller.operator)
        with ExitStack() as stack:
            with defer_interrupts():  # the client's thread inherits the mask, and so leaves signals to this thread
                direct = None if key is None else stack.enter_context(closing(DirectClient(self.config, key)))
            yield Sender(self.config, self.caller._replace(key=key), direct, self._allow_list)

    def security(self, role: Principal) -> CurveSecurity | NoSecurity:
        """Load the key that acts in this role."""
        if self._allow_list is None and self.config.security == CURVE:
            self._allow_list = AllowListWatcher(self.config.keys)
        key = self.caller.key or role
        if key not in self._loaded_keys:
            self._loaded_keys[key] = security_of(self.config, key, self._allow_list)
        return self._loaded_keys[key]

    @overload
    def send(self, message: RegistrarRequest, role: Principal) -> RegistrarAnswer: ...
    @overload
    def send(self, message: Reserve, role: Principal) -> Proposal | Res: ...
    @overload
    def send(self, message: Answer, role: Principal) -> Res: ...
    def send(self, message: RegistrarRequest | Reserve | Answer, role: Principal) -> RegistrarAnswer | Proposal:
        """Send a message to the primary, and return its answer."""
        from nodes.rooms.clients.operator_client import NoReply, ProposalReply, ask_servers

        key, message = address(self.config, self.caller, role, message)
        servers = {server.name: server.requests for server in self.config.servers}
        within_us = self.config.timing.answer_ms * 1_000
        with defer_interrupts(), context() as sockets:
            reply = ask_servers(servers, message, within_us, context=sockets, security=self.security(key))
        self.elapsed_us += reply.elapsed_us
        if isinstance(reply, NoReply):
            return Res(message.transaction_id, UNKNOWN, None, f"no primary answered {key}")
        return reply.proposal if isinstance(reply, ProposalReply) else reply.answer

    def send_all(self, messages: Iterable[tuple[RegistrarRequest, Principal]]) -> Iterator[RegistrarAnswer]:
        """Send (message, role) pairs, and yield their answers in order. Stop after UNKNOWN or UNAVAILABLE.

        Consecutive releases, and consecutive reinstatements, travel together and must not depend on each other.
        """
        from nodes.rooms.client.batches import BatchConnection, split_into_batches

        addressed = (address(self.config, self.caller, role, message) for message, role in messages)
        for key, batches in groupby(split_into_batches(addressed), itemgetter(0)):
            with closing(BatchConnection(self.config, self.security(key))) as connection:
                for number, (_, batch) in enumerate(batches):
                    # For a lone message, `send` can report that it certainly did not arrive.
                    is_batched = number > 0 or len(batch) > 1
                    answers = connection.send(batch) if is_batched else {}
                    for message in batch:
                        answer = answers.get(message.transaction_id) or self.send(message, key)
                        if isinstance(answer, Res) and answer.status in (UNKNOWN, UNAVAILABLE):
                            yield answer._replace(status=UNKNOWN) if is_batched else answer
                            return
                        yield answer

    def submit(self, faculty_id: int, request: ProgramRequest) -> Future[Res]:
        """Request rooms on the open connection, without waiting."""
        assert self.direct is not None
        _, request = address(self.config, self.caller, principals.program(faculty_id), request)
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

    def _request_from_primary(self, faculty_id: int, request: ProgramRequest, key: Principal) -> Res:
        program_id = configured_program_ids(self.config).get((faculty_id, request.program), 0)
        _, request = address(self.config, self.caller, principals.program(faculty_id), request)
        reserve = build_reserve(self.config, faculty_id, program_id, request)
        result = self.send(reserve._replace(accept=True, by_name=True, default_term=request.term is None), key)
        assert isinstance(result, Res), "the proposal was accepted in advance"
        return result

    def _request_from_faculty(self, faculty_id: int, request: ProgramRequest) -> Res:
        faculty, endpoint = principals.faculty(faculty_id), self.config.faculty(faculty_id).endpoint
        security = self.security(principals.program(faculty_id))
        limit = AdaptiveTimeout(max_us=self.config.timing.answer_ms * 1_000 + ANSWER_SLACK_US)
        with defer_interrupts(), context() as sockets:
            reply = ask(faculty, endpoint, request, limit, context=sockets, security=security, encoding=Encoding.JSON)
        self.elapsed_us += reply.elapsed_us
        if isinstance(reply, NoAnswer):
            return Res(reply.transaction_id, UNKNOWN, None, f"no response from {endpoint}")
        return reply.res
