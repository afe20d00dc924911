"""Run several participants in one event loop.

Each participant runs only when one of its sources was ready or its deadline has passed. Sharing a loop spreads the
fixed cost of an iteration over more work, and the sockets of idle participants are not polled.
"""

from collections.abc import Callable, Sequence
from math import inf

from es.replication.clock_reading import ClockReading
from nodes.process.logs import set_log_node
from nodes.process.loop import Loop, LoopParticipant, Socket, can_send


class SharedLoopView:
    """The `PollRegistry` through which one component registers its sockets with a shared event loop.

    It tags the component's log lines with `name`.
    """

    def __init__(self, loop: Loop, name: str) -> None:
        self.clock = loop.clock
        self.name = name
        self.was_called = True
        """Whether the participant has run since its last `on_turn`. Set it when calling the participant directly."""
        self._loop = loop
        self._sending_sockets: set[Socket] = set()

    def register(
        self, source: Socket | int, on_ready: Callable[[ClockReading], None], *, until_writable: bool = False
    ) -> None:
        """Register a source like `Loop.register`, and schedule the participant whenever the source is ready."""

        def deliver(now: ClockReading) -> None:
            self.was_called = True
            set_log_node(self.name)
            on_ready(now)

        self._loop.register(source, deliver, until_writable=until_writable, reports_use=True)
        if not isinstance(source, int) and can_send(source):
            self._sending_sockets.add(source)

    def unregister(self, source: Socket | int) -> None:
        self._loop.unregister(source)
        self._sending_sockets.discard(source)

    def poll_again(self) -> None:
        """Make the loop poll the sockets on which the participant may have sent."""
        self._loop.poll_again(self._sending_sockets)

    @property
    def is_stopping(self) -> bool:
        return self._loop.is_stopping


class SharedLoopParticipant:
    """Combine several components into one `LoopParticipant`, which runs each only when it has work."""

    def __init__(self, participants: Sequence[tuple[SharedLoopView, LoopParticipant]]) -> None:
        self._participants = participants
        self._due_us: list[float] = [0] * len(participants)

    def deadline(self) -> float:
        return min(self._due_us, default=inf)

    def on_turn(self, now: ClockReading) -> None:
        for index, (part, participant) in enumerate(self._participants):
            if part.was_called or now.boot_us >= self._due_us[index]:
                part.was_called = False
                set_log_node(part.name)
                participant.on_turn(now)
                part.poll_again()
                due_us = participant.deadline()
                self._due_us[index] = inf if due_us is None else due_us
