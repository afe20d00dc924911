"""Simulate ZeroMQ over TCP on the virtual network.

Messages on one connection arrive in order and are never duplicated. A message can be lost, as when its connection
breaks.
"""

from collections.abc import Callable
from typing import Any

from es.testing.cluster import SimulatedCluster
from es.testing.world import LINK_US


class VirtualConnections:
    """Carry messages between programs, faculties and servers, subject to the cluster's faults and cut links."""

    def __init__(self, cluster: SimulatedCluster) -> None:
        self._cluster = cluster
        self._last_delivery_us: dict[tuple[str, str, bytes], int] = {}

    def send(self, sender: str, receiver: str, deliver: Callable[..., None], *arguments: Any) -> None:
        """Send a message over a one-time connection, with no ordering guarantee."""
        delay_us = self._draw_delay_us(sender, receiver)
        if delay_us is not None:
            self._cluster.call_later(delay_us, deliver, *arguments)

    def send_in_order(
        self, sender: str, receiver: str, stream: bytes, deliver: Callable[..., None], *arguments: Any
    ) -> None:
        """Send a message over the persistent connection `stream`, preserving its order."""
        delay_us = self._draw_delay_us(sender, receiver)
        if delay_us is None:
            return
        connection = sender, receiver, stream
        now_us = self._cluster.now_us
        arrives_us = self._last_delivery_us[connection] = max(
            now_us + delay_us, self._last_delivery_us.get(connection, 0)
        )
        self._cluster.call_later(arrives_us - now_us, deliver, *arguments)

    def _draw_delay_us(self, sender: str, receiver: str) -> int | None:
        cluster = self._cluster
        if (sender, receiver) in cluster.cuts:
            cluster.counts["cut off"] += 1
            return None
        draw, faults = cluster.random.random, cluster.faults
        if draw() < faults.loss:
            cluster.counts["lost"] += 1
            return None
        delay_us = cluster.random_between(*LINK_US)
        if draw() < faults.slow:
            delay_us += cluster.random_between(1, faults.slow_ms_max) * 1_000
        return delay_us
