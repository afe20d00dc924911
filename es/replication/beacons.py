"""The stamps and the pacing of the primary's beacons (R7, R9)."""

from collections.abc import Iterable

from es.replication.clock_reading import ClockReading
from es.replication.data_node import DataNode
from es.replication.effects import EmitBeacon
from es.replication.messages import Beacon


class BeaconSender:
    """Send beacons, and decide when the next one is due.

    Attributes:
        stamp: The last beacon's `sent_us`. Stamps follow the boot clock, but increase even if it does not.
        due_us: When the next periodic beacon is due. Beacons for reads do not postpone it, because the primary's
            other timers run at the same time.
        read_stamp: The stamp of the last beacon that was sent for waiting reads.
    """

    def __init__(self, node: DataNode, now_us: int) -> None:
        self._node = node
        self._last_beacon: Beacon | None = None
        self.stamp = 0
        self.due_us = now_us
        self.read_stamp = 0

    def next_stamp(self, now_us: int) -> int:
        return max(now_us, self.stamp + 1)

    def send(self, now_us: int, log_time_us: int) -> None:
        node, head = self._node, self._node.chain.head
        assert node.register is not None
        self.stamp = self.next_stamp(now_us)
        self._last_beacon = Beacon(node.register, head.seq, head.hash, node.commit_seq, log_time_us, self.stamp)
        node.known_log_time.record_beacon(log_time_us, now_us)
        node.out.append(EmitBeacon(self._last_beacon))

    def schedule_next(self, now: ClockReading) -> None:
        self.due_us = now.next_multiple_us(self._node.timing.beacon_us)

    @property
    def showed_idle_cluster(self) -> bool:
        """Whether the last beacon showed the backups an idle cluster, and the log has not changed since."""
        return self._last_beacon is not None and self._node.is_idle_at(self._last_beacon)

    def may_skip(self, now_us: int, acknowledged_stamps: Iterable[int]) -> bool:
        """Return whether a beacon is due that an idle primary may omit, given each backup's last acknowledgement."""
        if now_us < self.due_us:
            return False
        # Never skip two beacons in a row, or one after a pause: the backups would come too close to their timeout.
        if now_us - self.stamp > self._node.timing.beacon_us * 3 // 2:
            return False
        return all(stamp == self.stamp for stamp in acknowledged_stamps)
