"""Parse, authorize and rate-limit incoming requests. Every chat process does this before handling a request."""

from collections import Counter, OrderedDict
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from es.replication.clock_reading import ClockReading
from nodes.chat.permissions import ROLES
from nodes.chat.wire import BUSY, FORBIDDEN, INVALID, parse_request, wire_name_of
from nodes.keys.principals import Principal
from nodes.transport.encoding import Encoding, encode_map
from nodes.transport.listener import PEER_FULL, PEER_GONE, Listener, PeerSession
from nodes.transport.rejection_log import IDENTITY
from nodes.transport.token_bucket import TokenBucket

REQUESTS_PER_S: Final = 50
BURST_REQUESTS: Final = 250
"""Per-person rate limit, far above typing speed. Services and operators are exempt."""

PERSONS_MAX: Final = 10_000
"""Maximum number of rate limiters. The least recently used is evicted first."""

_TRUSTED: Final = ("server", "lock", "store", "operator")


class IncomingRequest(NamedTuple):
    """A validated request, with its sender and reply destination."""

    session: PeerSession
    who: Principal
    transaction_id: str
    encoding: Encoding
    request: Any


class RequestValidator:
    """Receive requests on a listening socket and send the replies.

    `door_of` returns the current listener, which may be reopened. `refused` counts refusals by code and undelivered
    replies by reason.
    """

    def __init__(self, door_of: Callable[[], Listener]) -> None:
        self._get_listener = door_of
        self.refused: Counter[str] = Counter(dict.fromkeys((INVALID, FORBIDDEN, BUSY, PEER_GONE, PEER_FULL), 0))
        self._token_buckets: OrderedDict[Principal, TokenBucket] = OrderedDict()

    def requests(self, now: ClockReading) -> Iterator[IncomingRequest]:
        """Yield the valid, authorized requests within the rate limit, and refuse all others."""
        listener = self._get_listener()
        for received_message in listener.messages():
            session = received_message.session
            assert session.peer is not None, "chat connections must be authenticated"
            principal = session.peer.principal
            frames = received_message.frames
            transaction_id, encoding, request, fault = parse_request(
                frames[-1] if len(frames) == 2 and not frames[0] else b""
            )
            if transaction_id is None:
                self.refused[INVALID] += 1
                continue
            incoming_request = IncomingRequest(session, principal, transaction_id, encoding, request)
            if request is None:
                self.answer(incoming_request, INVALID, reason=fault)
            elif not ROLES.may_ask(listener.name, principal, request):
                verb = wire_name_of(type(request))
                listener.refuse(session, IDENTITY, verb)
                self.answer(
                    incoming_request, FORBIDDEN, reason=f"{principal.kind}s may not send {verb} to this service"
                )
            elif self._is_rate_limited(principal, now.boot_us):
                self.answer(
                    incoming_request, BUSY, reason=f"more than {REQUESTS_PER_S} requests a second; try again later"
                )
            else:
                yield incoming_request

    def answer(self, asked: IncomingRequest, code: str, **fields: Any) -> None:
        """Send a reply with `code` and any additional fields."""
        if code in self.refused:
            self.refused[code] += 1
        reply = {"transaction_id": asked.transaction_id, "code": code, **fields}
        self.send(asked.session, encode_map(reply, asked.encoding))

    def send(self, session: PeerSession, payload: bytes, *more: bytes) -> None:
        """Send a payload to a client connection. If it cannot be delivered, count the failure."""
        failure = self._get_listener().send(session, b"", payload, *more)
        if failure is not None:
            self.refused[failure] += 1

    def ignored(self) -> Mapping[str, int]:
        """Return the counts of refused requests and undelivered replies."""
        return dict(self.refused)

    def _is_rate_limited(self, principal: Principal, now_us: int) -> bool:
        if principal.kind in _TRUSTED:
            return False
        rate = self._token_buckets.get(principal)
        if rate is None:
            rate = self._token_buckets[principal] = TokenBucket(REQUESTS_PER_S, BURST_REQUESTS, now_us)
            if len(self._token_buckets) > PERSONS_MAX:
                self._token_buckets.popitem(last=False)
        else:
            self._token_buckets.move_to_end(principal)
        if not rate.available(now_us):
            return True
        rate.take(1)
        return False
