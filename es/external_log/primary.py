"""The primary role when an external engine, such as NATS JetStream, stores the log."""

from typing import Any

from es.limits import WAITERS_MAX
from es.replication.clock_reading import ClockReading
from es.replication.data_node import DataNode
from es.replication.effects import BUSY, ClientAnswer, Refusal
from es.replication.events import ReadConfirmed
from es.replication.messages import ENGINE, NUMBER_END
from es.replication.primary import PrimaryRole
from es.replication.read_queue import PendingRead


class ExternalLogPrimary(PrimaryRole):
    """A primary that commits a batch once both its own disk and the external log service (the engine) store it.

    The engine stores each batch on `engine_copies` disks. The first batch of an epoch is the server's claim to be
    primary. Until that batch commits, other servers may claim the same epoch.
    """

    def __init__(
        self, engine_copies: int, node: DataNode, now: ClockReading, cause: str, silence_us: int, promote_began_us: int
    ) -> None:
        self.engine_copies = engine_copies
        super().__init__(node, now, cause, silence_us, promote_began_us)

    def submit(self, waiter: Any, application: str, command: Any, now: ClockReading) -> Refusal | Any | None:
        """Decide a request and add its events to the open batch, as `PrimaryRole.submit` does.

        Another server may have become primary, and no backup confirms reads. A read is answered only after a batch
        that was sealed after the request has committed. If the open batch is empty, a ReadConfirmed event is added for
        this purpose.
        """
        reads_before = len(self.reads)
        refusal = super().submit(waiter, application, command, now)
        batch = self.open_batch
        if len(self.reads) > reads_before and batch is not None and not batch.entries:
            self._record_kernel_event(batch, ReadConfirmed())
            self.reads[-1] = PendingRead(batch.last_seq, self.reads[-1].answer)
        return refusal

    def read_position(self, waiter: Any, now: ClockReading) -> Refusal | None:
        """Queue a read of the commit point. Like any read here, it waits for a new batch; see `submit`."""
        batch = self.open_batch or self._rotate_batch(now)
        if batch is None or self._unanswered_count >= WAITERS_MAX:
            return BUSY
        if not batch.entries:
            self._record_kernel_event(batch, ReadConfirmed())
        self.reads.append(PendingRead(batch.last_seq, ClientAnswer(waiter, None, batch.last_seq)))
        self._unanswered_count += 1
        return None

    def is_cut_off(self, now_us: int) -> bool:
        """Return False, because the external log acknowledges no heartbeats."""
        return False

    def _confirmed_stamp(self) -> int:
        """Exempt reads from waiting for a beacon; see `submit`."""
        return NUMBER_END

    def copies_of(self, seq: int) -> int:
        """Return the number of disks known to store event `seq`: this server's and those of the external log."""
        engine_progress = self.peers.get(ENGINE)
        return 1 + (self.engine_copies if engine_progress is not None and engine_progress.durable_seq >= seq else 0)

    def _emit_beacon(self, now: ClockReading) -> None:
        """Send a heartbeat (`Beacon`), but only once this server's first batch of the epoch has committed."""
        if self.opened:
            super()._emit_beacon(now)

    def _request_in_sync_change(self, now_us: int) -> None:
        """Disable changes to the set of in-sync servers, because commits wait only for the external log."""

    def _seek_successor(self, now: ClockReading) -> None:
        """Allow a planned handover as soon as no request is in flight.

        No successor has to be chosen: any server can read missing events from the external log.
        """
        if self.leaves and self._is_drained:
            self.heir = ENGINE.node
