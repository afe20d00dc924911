"""Run the applications on the primary, so that a bug in one fails a request instead of stopping the server.

Nothing that an application returns enters a batch until it is known to be storable, and nothing stays in the batch
unless `evolve` has applied it. Each failure is reported as an `ApplicationFailed` effect.
"""

from collections.abc import Sequence
from typing import Any, Final

from es.codec import BatchBuilder, BatchFull, BatchTooLarge, InvalidEvent, StoredEvent, new_tuple
from es.exception_summary import summarize_exception
from es.machine import Accepted, Event, ReadResult, Refused, get_evolve_pair, has_short_deadlines
from es.replication import events
from es.replication.data_node import DataNode
from es.replication.effects import BUSY, FAILED, ApplicationFailed, ClientAnswer, FailedStep

RETRY_US: Final = 10_000_000
"""How long an application's timers are suspended after a failure, and how long events that `evolve` rejected are
refused without another attempt."""

REJECTED_MAX: Final = 64
"""Maximum number of decisions remembered as rejected by `evolve`."""

_NEVER: Final = 1 << 63


class ApplicationRunner:
    """Call the state machines of `node` and add their events to the primary's open batch.

    A failure can replace `node.fold` and its machines, so never keep a reference to them. Methods that add events raise
    UnknownEvent if the state cannot be rebuilt from the log; the node must then halt.
    """

    def __init__(self, node: DataNode) -> None:
        self._node = node
        self._timers_suspended_until_us: dict[str, int] = {}
        self._recent_failures: dict[int, tuple[int, str]] = {}
        """The time and message of each recent failure of `evolve`, by the hash of the decision's events."""

    # -- requests

    def decide(self, batch: BatchBuilder, waiter: Any, application: str, command: Any, now_us: int) -> Any:
        """Decide a request and record its events.

        Return a `ClientAnswer` if events were recorded, and otherwise a `ReadResult` or `Refused`.
        """
        try:
            decision = self._node.fold.machines[application].decide(command, batch.ts_us)
            if not isinstance(decision, Accepted):
                return _validate_decision(decision)
            count = len(decision.events)
            reports = decision.reports
            if type(reports) is not int or not -count <= reports < count:
                raise ValueError(f"Accepted has {count} events, so it cannot report event {reports!r}")
            # `reports` is the index of the event that the reply names. A negative one counts from the end.
            seq = batch.first_seq + len(batch.entries) + reports % count
            added_events = batch.add_all(application, decision.events)
        except BatchFull:
            return Refused(BUSY)
        except Exception as error:  # noqa: BLE001 - application code can raise anything
            self._report_failure(application, "decide", error)
            return Refused(FAILED)
        if self._apply_events(batch, application, added_events, now_us):
            return new_tuple(ClientAnswer, (waiter, decision.answer, seq))
        return Refused(FAILED)

    # -- timers

    def record_timer_events(self, batch: BatchBuilder, events_max: int, now_us: int) -> None:
        """Record up to `events_max` timer events of each application whose timers are not suspended."""
        for name in self._node.fold.machines:
            if now_us < self._timers_suspended_until_us.get(name, 0):
                continue
            try:
                due_events = self._node.fold.machines[name].due(batch.ts_us, events_max)
                added_events = _add_events_that_fit(batch, name, list(due_events)) if due_events else ()
            except Exception as error:  # noqa: BLE001 - application code can raise anything
                self._report_failure(name, "due", error)
            else:
                if not added_events or self._apply_events(batch, name, added_events, now_us):
                    continue
            self._timers_suspended_until_us[name] = now_us + RETRY_US

    def next_deadline(self, now_us: int) -> int | None:
        """Return the earliest deadline in log time, or None.

        Suspended timers are left out, because their overdue deadline would make the event loop spin. The primary wakes
        for every heartbeat, so it notices when the suspension ends.
        """
        earliest = _NEVER
        for name, machine in self._node.fold.machines.items():
            if now_us < self._timers_suspended_until_us.get(name, 0):
                continue
            try:
                deadline = machine.next_deadline()
                if deadline is not None and deadline < earliest:
                    earliest = int(deadline)
            except Exception as error:  # noqa: BLE001 - application code can raise anything
                self._report_failure(name, "due", error)
                self._timers_suspended_until_us[name] = now_us + RETRY_US
        return None if earliest == _NEVER else earliest

    def has_short_deadlines(self, now_us: int) -> bool:
        """Return whether a deadline is pending that a correction of log time would distort."""
        for name, machine in self._node.fold.machines.items():
            try:
                if now_us >= self._timers_suspended_until_us.get(name, 0) and has_short_deadlines(machine):
                    return True
            except Exception as error:  # noqa: BLE001 - application code can raise anything
                self._report_failure(name, "due", error)
                self._timers_suspended_until_us[name] = now_us + RETRY_US
        return False

    def extend_deadlines(self, batch: BatchBuilder, by_us: int) -> None:
        """Postpone all deadlines and record that. If an application cannot, leave the deadlines as they are."""
        entry = batch.add(events.APPLICATION, events.encode_event(events.OutageExtended(by_us)))
        for name, machine in self._node.fold.machines.items():
            try:
                machine.extend(by_us)
            except Exception as error:  # noqa: BLE001 - application code can raise anything
                self._node.out.append(ApplicationFailed(name, "extend", summarize_exception(error)))
                batch.truncate(entry.offset)
                self._rebuild_state(batch)
                return
        self._node.fold.seq += 1  # the event was applied here instead of by `Fold.evolve`, to tell which machine fails

    # -- applying and undoing

    def _apply_events(
        self, batch: BatchBuilder, application: str, added_events: Sequence[StoredEvent], now_us: int
    ) -> bool:
        """Apply the events that were just added to the batch. If that fails, undo all of them and return False."""
        if self._recent_failures and (message := self._find_recent_failure(added_events, now_us)) is not None:
            self._node.out.append(ApplicationFailed(application, "evolve", message))
            batch.truncate(len(batch.entries) - len(added_events))
            return False
        fold = self._node.fold
        machine = fold.machines[application]
        evolve_pair = get_evolve_pair(machine)
        index = 0
        count = len(added_events)
        try:
            while index < count:
                event = new_tuple(Event, added_events[index])
                next_event = new_tuple(Event, added_events[index + 1]) if index + 1 < count else None
                if (
                    evolve_pair is not None
                    and next_event is not None
                    and next_event.request_id == event.request_id
                    and evolve_pair(machine, event, next_event, fold.seq + 1, batch.ts_us)
                ):
                    applied_count = 2
                else:
                    machine.evolve(event, fold.seq + 1, batch.ts_us)
                    applied_count = 1
                index += applied_count
                fold.seq += applied_count
        except Exception as error:  # noqa: BLE001 - application code can raise anything
            message = f"{event.type} version {event.version}: {summarize_exception(error)}"
        else:
            return True
        self._node.out.append(ApplicationFailed(application, "evolve", message))
        if len(self._recent_failures) >= REJECTED_MAX:
            del self._recent_failures[next(iter(self._recent_failures))]
        self._recent_failures[hash(tuple(added_events))] = now_us, message
        batch.truncate(len(batch.entries) - len(added_events))
        self._rebuild_state(batch)
        return False

    def _find_recent_failure(self, added_events: Sequence[StoredEvent], now_us: int) -> str | None:
        """Return why `evolve` recently rejected the same events, or None.

        A rebuild blocks the server, so a client that keeps retrying must not cause one each time.
        """
        self._recent_failures = {
            key: failure for key, failure in self._recent_failures.items() if now_us < failure[0] + RETRY_US
        }
        failure = self._recent_failures.get(hash(tuple(added_events)))
        return None if failure is None else failure[1]

    def _rebuild_state(self, batch: BatchBuilder) -> None:
        """Replace a state that may be half changed, using the newest snapshot, the log and the open batch."""
        fold = self._node.initial_state()
        for sealed_batch in self._node.chain.batches_after(fold.seq):
            fold.apply(sealed_batch)
        for entry in batch.entries:
            fold.evolve(entry, batch.ts_us)
        self._node.fold = fold

    def _report_failure(self, application: str, step: FailedStep, error: Exception) -> None:
        message = str(error) if isinstance(error, InvalidEvent) else summarize_exception(error)
        self._node.out.append(ApplicationFailed(application, step, message))


def _validate_decision(decision: object) -> ReadResult | Refused:
    """Return a decision without events, or raise TypeError if it could never be answered."""
    if isinstance(decision, Refused) and decision.answer is None:
        raise TypeError("the answer of Refused must not be None")
    if not isinstance(decision, ReadResult | Refused):
        raise TypeError(f"decide returned {type(decision).__name__} instead of Accepted, ReadResult or Refused")
    return decision


def _add_events_that_fit(batch: BatchBuilder, application: str, due_events: Sequence[Event]) -> Sequence[StoredEvent]:
    """Add the timer events to the batch, or only the oldest if not all fit. The others stay due for the next batch."""
    while True:
        try:
            return batch.add_all(application, due_events)
        except BatchFull:
            if len(due_events) == 1:
                return ()
        except BatchTooLarge:
            if len(due_events) == 1:
                raise
        due_events = due_events[: len(due_events) // 2]
