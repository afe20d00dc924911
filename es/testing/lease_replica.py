"""A server that reads under a lease, as release 0.4.0 does, for simulating a rolling upgrade."""

from typing import Any

from es.replication.clock_reading import ClockReading
from es.replication.effects import Effect
from es.replication.messages import NO_LEASE_SUFFIX, NUMBER_END
from es.replication.primary import PrimaryRole
from es.replication.replica import Replica


class LeasePrimary(PrimaryRole):
    def _confirmed_stamp(self, now_us: int) -> int:
        return NUMBER_END if self.may_read(now_us) else 0

    def _probe_if_cut_off(self, now: ClockReading) -> None:
        """Log no probe, which would delay the reads that the lease must protect."""


class LeaseReplica(Replica):
    _primary_factory = LeasePrimary

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.node.life = self.node.life.removesuffix(NO_LEASE_SUFFIX)

    def on_peer_gone(self, peer: str, now: ClockReading, closed_us: int | None = None) -> list[Effect]:
        return []
