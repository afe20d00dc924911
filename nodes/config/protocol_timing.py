"""Convert the configured timing, in milliseconds, to the replication protocol's microseconds."""

from es.replication import timing
from nodes.config.cluster import TimingConfig


def protocol_timing(timing_config: TimingConfig) -> timing.Timing:
    """Return the timing that the replicas and the witness use."""
    return timing.Timing(
        beacon_us=timing_config.beacon_ms * 1_000,
        handover_us=timing_config.lease_ms * 1_000,
        stall_us=timing_config.stall_ms * 1_000,
        shrink_us=timing_config.shrink_ms * 1_000,
        grace_us=timing_config.grace_ms * 1_000,
        retry_us=timing_config.retry_ms * 1_000,
    )
