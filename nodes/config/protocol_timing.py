"""Convert the configured timing, in milliseconds, to the replication protocol's microseconds."""

from __future__ import annotations

from es.replication import timing
from nodes.config.cluster import TimingConfig


def protocol_timing(configured: TimingConfig) -> timing.Timing:
    """Return the timing that the replicas and the witness use."""
    return timing.Timing(
        beacon_us=configured.beacon_ms * 1_000,
        lease_us=configured.lease_ms * 1_000,
        stall_us=configured.stall_ms * 1_000,
        shrink_us=configured.shrink_ms * 1_000,
        grace_us=configured.grace_ms * 1_000,
        retry_us=configured.retry_ms * 1_000,
    )
