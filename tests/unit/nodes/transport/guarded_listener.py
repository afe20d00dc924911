"""An authenticating listener that runs in its own thread."""

from collections.abc import Sequence
from pathlib import Path
from threading import Thread

from es.replication.clock_reading import ClockReading
from nodes.keys.principals import Principal
from nodes.process.loop import Loop
from nodes.rooms import wire
from nodes.rooms.permissions import ROLES
from nodes.rooms.wire.messages import Res
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.curve import CurveSecurity
from nodes.transport.encoding import Encoding
from nodes.transport.listener import Listener


class GuardedListener:
    """A listener of `owner`, whose keys are in `keys`. It sends `answers` in order and then repeats the last one."""

    def __init__(self, keys: Path, owner: Principal, name: str, answers: Sequence[Res]) -> None:
        self.loop, self._context = Loop(), sockets.context()
        self._authenticator = Authenticator(CurveSecurity(keys, owner, ()), self.loop, self._context, ROLES)
        router = sockets.bind_request_router(self._context, "tcp://127.0.0.1:*", self._authenticator.security, name)
        self.endpoint = sockets.bound_endpoint(router)
        self._listener = Listener(name, router, self._authenticator, self.loop, self._context, self._on_request)
        self._answers = [wire.encode(answer, Encoding.MSGPACK) for answer in answers]
        self.request_count = 0
        self._thread = Thread(target=self.loop.run, args=(self,))
        self._thread.start()

    def _on_request(self, now: ClockReading) -> None:
        for received in self._listener.messages():
            answer = self._answers[min(self.request_count, len(self._answers) - 1)]
            self.request_count += 1  # count before the client can see the answer
            self._listener.send(received.session, b"", answer)

    def deadline(self) -> int:
        return self._authenticator.deadline()

    def on_turn(self, now: ClockReading) -> None:
        self._authenticator.tick(now)

    def close(self) -> None:
        self.loop.stop()
        self._thread.join()
        self._listener.close()
        self._authenticator.close()
        self.loop.close()
        self._context.term()
