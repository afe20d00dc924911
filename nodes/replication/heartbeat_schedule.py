"""Schedule and build a server's heartbeats to clients. This module does no I/O."""

from typing import Final

from es.name_validation import TEXT_CHARS_MAX
from es.replication.clock_reading import ClockReading
from es.replication.replica import Replica
from nodes.replication.heartbeat_format import ServerHeartbeat, encode_legacy_heartbeat, encode_node_heartbeat

ALIVE_US: Final = 1_000_000
"""The interval of `HB_ALIVE` heartbeats for older subscribers."""


class HeartbeatSchedule:
    """Produce a server's heartbeats: every `interval_us` while it is a busy primary, otherwise every `passive_us`.

    `requests` is the endpoint of its ROUTER socket. `is_central` is true for the node configured as the central server.
    """

    def __init__(
        self,
        name: str,
        requests: str,
        replica: Replica,
        interval_us: int,
        *,
        is_central: bool,
        passive_us: int | None = None,
    ) -> None:
        self._name = name
        self._requests_endpoint = requests
        self._replica = replica
        self._interval_us = interval_us
        self._passive_interval_us = interval_us if passive_us is None else passive_us
        self._is_central = is_central
        self.next_us = 0
        """When the next heartbeat is due, in µs since boot."""
        self._next_legacy_heartbeat_us = 0

    def make_due_now(self) -> None:
        """Make the next heartbeat due immediately, for example after a role change."""
        self.next_us = 0

    def hasten(self, now: ClockReading) -> None:
        """Bring the next heartbeat of a primary forward to its usual interval, in case it was idle."""
        if self._replica.active:
            self.next_us = min(self.next_us, now.next_multiple_us(self._interval_us))

    def due_heartbeats(self, now: ClockReading) -> list[bytes]:
        """Return the encoded heartbeats that are due now."""
        if now.boot_us < self.next_us:
            return []
        replica = self._replica
        is_busy = replica.active and replica.leading is not None and not replica.leading.is_idle
        self.next_us = now.next_multiple_us(self._interval_us if is_busy else self._passive_interval_us)
        if replica.active and not replica.may_send_heartbeats(now):
            return []  # R9: while its disk hangs, an active server must appear dead
        heartbeat = self._build_heartbeat(now)
        frames = [encode_node_heartbeat(heartbeat)]
        if heartbeat.active and now.boot_us >= self._next_legacy_heartbeat_us:
            self._next_legacy_heartbeat_us = now.next_multiple_us(ALIVE_US)
            frames.append(encode_legacy_heartbeat(heartbeat, is_central=self._is_central))
        return frames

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
