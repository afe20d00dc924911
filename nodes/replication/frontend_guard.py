"""Call an application's front end, so that an exception in it costs one message instead of stopping the server.

A server that stopped would take the cluster down, because the client then sends the same message to the backup. The
server still stops if the replica, the log or the disk has failed, or if the front end no longer works at all.
"""

from collections.abc import Iterator, Sequence
from operator import length_hint
from typing import Final

from es.codec import Batch
from es.replication.clock_reading import ClockReading
from es.replication.effects import SendAnswers
from es.replication.replica import Replica
from nodes.process.loop import read_clock
from nodes.replication.application import ApplicationFrontend
from nodes.replication.application_failures import FailureReporter

STUCK_US: Final = 10_000_000
"""The server stops once `admit`, `on_turn` or `deadline` has failed in every call for this long.

Such a front end cannot serve clients, but its server would keep sending heartbeats and remain the primary.
"""


class _TrackedList[T](list[T]):
    """A list that knows how far it has been iterated, without any cost per item."""

    def __init__(self, items: Sequence[T]) -> None:
        super().__init__(items)
        self._iterators: list[Iterator[T]] = []

    def __iter__(self) -> Iterator[T]:
        iterator = super().__iter__()
        self._iterators.append(iterator)
        return iterator

    def drop_iterators(self) -> None:
        """Break the reference cycle with unfinished iterators, because the event loop freezes surviving objects."""
        self._iterators.clear()

    def unread_items(self) -> list[T]:
        """Return the items that no iterator has reached. Without an iterator, any item may have been read by index."""
        count = min(map(length_hint, self._iterators), default=0)
        if count == len(self):  # the failure came before the first item, so another attempt would fail too
            return []
        return self[len(self) - count :]


class FrontendGuard:
    """Forward the event loop's calls to an `ApplicationFrontend` and contain its exceptions."""

    def __init__(self, frontend: ApplicationFrontend, replica: Replica, failures: FailureReporter) -> None:
        self._frontend = frontend
        self._replica = replica
        self._failure_reporter = failures
        self._failing_since_us: dict[str, int] = {}
        """When each periodic method began to fail. A successful call removes its entry."""

    def report_or_raise(self, error: Exception, now: ClockReading) -> None:
        """Log and count an exception that the caller has caught, or raise if the server must stop."""
        if self._replica.failure is not None:
            raise self._replica.failure
        if error.__traceback__ is not None and error.__traceback__.tb_frame.f_globals is globals():
            error.__traceback__ = error.__traceback__.tb_next  # report the application's line, not this module's
        self._failure_reporter.report_or_raise(error, now)

    def on_ready(self, now: ClockReading) -> None:
        """Let the front end read messages. Those after a failed one stay in the socket for the next iteration."""
        listener = self._frontend.door
        reads = listener.read_count
        try:
            self._frontend.on_ready(now)
        except Exception as error:  # noqa: BLE001 - application code can raise anything
            self.report_or_raise(error, now)
            if listener.read_count == reads:
                next(listener.messages(1), None)  # an unread message would wake the loop forever

    def on_answers(self, effect: SendAnswers, now: ClockReading) -> None:
        """Deliver answers. After a failure, continue with the next answer; none is ever delivered twice."""
        remaining_answers = effect.answers
        while remaining_answers:
            answers = _TrackedList(remaining_answers)
            try:
                self._frontend.on_answers(SendAnswers(effect.batch, effect.copies, answers, effect.sealed_us), now)
                return
            except Exception as error:  # noqa: BLE001 - application code can raise anything
                self.report_or_raise(error, now)
                remaining_answers = answers.unread_items()
            finally:
                answers.drop_iterators()

    def on_committed(self, committed: Sequence[Batch], now: ClockReading) -> None:
        """Deliver committed batches. After a failure, continue with the next batch."""
        while committed:
            batches = _TrackedList(committed)
            try:
                self._frontend.on_committed(batches)
                return
            except Exception as error:  # noqa: BLE001 - application code can raise anything
                self.report_or_raise(error, now)
                committed = batches.unread_items()
            finally:
                batches.drop_iterators()

    def admit(self, now: ClockReading) -> None:
        try:
            self._frontend.admit(now)
        except Exception as error:  # noqa: BLE001 - application code can raise anything
            self._handle_periodic_failure("admit", error, now)
        else:
            self._failing_since_us.pop("admit", None)
        if self._replica.failure is not None:  # the front end caught it; the open batch must not be written
            raise self._replica.failure

    def on_turn(self, now: ClockReading) -> None:
        try:
            self._frontend.on_turn(now)
        except Exception as error:  # noqa: BLE001 - application code can raise anything
            self._handle_periodic_failure("on_turn", error, now)
        else:
            self._failing_since_us.pop("on_turn", None)

    def deadline(self) -> int | None:
        """Return the front end's deadline, or None after a failure; the server wakes for every heartbeat anyway."""
        try:
            due_us = self._frontend.deadline()
        except Exception as error:  # noqa: BLE001 - application code can raise anything
            self._handle_periodic_failure("deadline", error, read_clock())
            return None
        self._failing_since_us.pop("deadline", None)
        return due_us

    def _handle_periodic_failure(self, method: str, error: Exception, now: ClockReading) -> None:
        since_us = self._failing_since_us.setdefault(method, now.boot_us)
        if now.boot_us - since_us >= STUCK_US:
            error.add_note(f"the front end's {method}() has failed in every call for {STUCK_US // 1_000_000} seconds")
            raise error
        self.report_or_raise(error, now)
