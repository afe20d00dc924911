"""Schedule and build a server's heartbeats to clients. This module does no I/O."""

from es.name_validation import TEXT_CHARS_MAX
from es.replication.clock_reading import ClockReading
from es.replication.replica import Replica
from nodes.replication.heartbeat_format import ServerHeartbeat, encode_node_heartbeat


class HeartbeatSchedule:
    """Produce a server's heartbeats: every `interval_us` while it is a busy primary, otherwise every `passive_us`.

    `requests` is the endpoint of its ROUTER socket.
    """

    def __init__(
        self, name: str, requests: str, replica: Replica, interval_us: int, *, passive_us: int | None = None
    ) -> None:
        self._name = name
        self._requests_endpoint = requests
        self._replica = replica
        self._interval_us = interval_us
        self._passive_interval_us = interval_us if passive_us is None else passive_us
        self.next_us = 0
        """When the next heartbeat is due, in µs since boot."""

    def make_due_now(self) -> None:
        """Make the next heartbeat due immediately, for example after a role change."""
        self.next_us = 0

    def hasten(self, now: ClockReading) -> None:
        """Bring the next heartbeat of a primary forward to its usual interval, in case it was idle."""
        if self._replica.active:
            self.next_us = min(self.next_us, now.next_multiple_us(self._interval_us))

    def due_heartbeat(self, now: ClockReading) -> bytes | None:
        """Return the encoded heartbeat, or None if none is due."""
        if now.boot_us < self.next_us:
            return None
        replica = self._replica
        is_busy = replica.active and replica.leading is not None and not replica.leading.is_idle
        self.next_us = now.next_multiple_us(self._interval_us if is_busy else self._passive_interval_us)
        if replica.active and not replica.may_send_heartbeats(now):
            return None  # R9: while its disk hangs, an active server must appear dead
        return encode_node_heartbeat(self._build_heartbeat(now))

    def _build_heartbeat(self, now: ClockReading) -> ServerHeartbeat:
        replica = self._replica
        node, register = replica.node, replica.node.register
        role = "primary" if replica.leading is not None else "backup"
        in_sync = tuple(member.node for member in register.in_sync) if register is not None else ()
        seq = node.chain.head.seq
        waiting_reason = replica.blocked_reason(now)
        waits_for = None if waiting_reason is None else waiting_reason[:TEXT_CHARS_MAX]
        return ServerHeartbeat(
            node=self._name,
            role=role,
            epoch=node.epoch,
            seq=seq,
            active=replica.active,
            requests=self._requests_endpoint,
            in_sync=in_sync,
            waits_for=waits_for,
        )
