"""The server's own front end on a log in memory, and a connection that reaches it without sockets."""

from bisect import bisect_left
from contextlib import contextmanager, suppress
from itertools import count
from operator import attrgetter
from types import SimpleNamespace
from unittest.mock import patch

from es.machine import Accepted, Refused
from es.replication.clock_reading import ClockReading
from es.replication.effects import ClientAnswer, SendAnswers
from nodes.rooms import wire
from nodes.rooms.clients.direct import DirectClient
from nodes.rooms.server.frontend_core import FrontendCore
from nodes.rooms.server.metrics import ServerMetrics
from nodes.transport.encoding import Encoding, pack_single_payload


class LoneReplica:
    """Takes the place of a `Replica`. Without a backup, each decision of the `Driver` commits at once."""

    leading = None

    def __init__(self, driver):
        self.driver, self.effects = driver, []
        self.node = SimpleNamespace(fold=SimpleNamespace(machines={driver.machine.name: driver.machine}), chain=self)

    def submit(self, waiter, _application, command, _now):
        decision = self.driver.decide(command)
        if isinstance(decision, Refused):
            return decision.answer
        if isinstance(decision, Accepted):
            batch = self.driver.batches[-1]
            seq = range(batch.first_seq, batch.last_seq + 1)[decision.reports]
        else:
            batch, seq = None, decision.seq
        self.effects.append(SendAnswers(batch, 1, [ClientAnswer(waiter, decision.answer, seq)]))
        return None

    def stamp_at(self, seq):
        return self.driver.batches[bisect_left(self.driver.batches, seq, key=attrgetter("last_seq"))]


def serve(driver, peer, payload):
    """Decode a request, check the peer's permission, decide it, and return the encoded reply."""
    replica, now = LoneReplica(driver), ClockReading(0, driver.now_us)
    core = FrontendCore(
        replica,
        None,
        ServerMetrics(replica),
        on_forbidden=lambda _session, _reason: None,
        refuse_if_revoked=lambda _session: False,
        is_over=lambda _session: False,
        requests_of=lambda _server: None,
        workers_for_all=False,
    )
    core.on_payload("client", "async", peer, payload, now)
    core.admit(now)
    for effect in replica.effects:
        core.on_answers(effect, now)
    [(_, reply)] = core.outbox.flush()
    return reply


class MemoryConnection(DirectClient):
    """A client whose calls are answered before `start_calls` returns."""

    before_call = staticmethod(lambda _request: None)

    def __init__(self, driver, config, principal, security=None):
        super().__init__(config, principal, security)
        self.driver, self.principal = driver, principal

    def start_calls(self, calls):
        for call in calls:
            self.before_call(call.request)
            payload = pack_single_payload([call.encoded], Encoding.MSGPACK, lone_as_array=True)
            reply = serve(self.driver, self.principal, payload)
            [answer] = wire.decode_any_reply(reply).messages
            call.on_done(answer)

    def _start_thread(self, context):
        pass

    def stop(self):
        self.is_closed = True

    close = stop


class _Crash(BaseException):
    """Passes through every handler of the product."""


@contextmanager
def crashing_after(call_count):
    """End the block abruptly once the server has answered this many calls."""
    numbers = count(1)

    def crash_if_due(_request):
        if next(numbers) > call_count:
            raise _Crash

    with patch.object(MemoryConnection, "before_call", staticmethod(crash_if_due)), suppress(_Crash):
        yield
