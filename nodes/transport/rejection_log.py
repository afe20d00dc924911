"""Count refused peers and messages by listener and reason, and log them at a limited rate."""

from collections import Counter
from collections.abc import Iterable, Iterator
from typing import Final

from prometheus_client.core import CounterMetricFamily
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector

from nodes.process.logs import logger

LOGGED_A_SECOND_MAX: Final = 20
"""Refusals logged individually per second. Further ones are logged as a count, so a flood cannot fill the disk."""

UNKNOWN_KEY: Final = "unknown_key"
WRONG_ROLE: Final = "wrong_role"
NOT_CONFIGURED: Final = "not_configured"
REVOKED: Final = "revoked"
IDENTITY: Final = "identity"
HANDSHAKE: Final = "handshake"
SILENT: Final = "silent"
LEFT: Final = "left"
TOO_MANY: Final = "too_many"
OVERRUN: Final = "overrun"

REASONS: Final = (
    UNKNOWN_KEY, WRONG_ROLE, NOT_CONFIGURED, REVOKED, IDENTITY, HANDSHAKE, SILENT, LEFT, TOO_MANY, OVERRUN,
)  # fmt: skip
"""All refusal reasons.

unknown_key      the key is not on the allow-list
wrong_role       this kind of principal may not connect to this listener
not_configured   the server is not in the configuration
revoked          the key is no longer allowed
identity         the message claims another sender, or is not permitted for the sender's role
handshake        invalid handshake: NULL or PLAIN instead of CURVE, the wrong server key, a replay, or not ZMTP
silent           the handshake timed out
left             the peer disconnected during the handshake
too_many         too many connections (nodes.transport.connection_limits)
overrun          too much unread data (nodes.transport.unread_data_limit), or a message with too many frames
"""


class RejectionLog(Collector):
    """Prometheus collector for the refusals of one process.

    `doors` names all listeners in the cluster. `counts` is keyed by (listener name, reason).
    """

    def __init__(self, listener_names: Iterable[str]) -> None:
        self.counts: Counter[tuple[str, str]] = Counter(
            {(name, reason): 0 for name in listener_names for reason in REASONS}
        )
        self._current_second = 0
        self._logged_count = 0
        self._suppressed_count = 0

    def add(
        self, listener_name: str, reason: str, now_us: int, *, address: str, key: str | None = None, why: str = ""
    ) -> None:
        """Count and log a refusal at `now_us` (µs since boot).

        address   the peer's address; without the port if its key was refused, and
        nodes.transport.tcp_inspection.UNKNOWN_ADDRESS
                  if it has already disconnected
        key       the peer's principal and key fingerprint; only the fingerprint for an unknown key; None if there is no
                  key
        """
        self.counts[listener_name, reason] += 1
        if reason == LEFT:
            # A command connects to every server, and exits as soon as the primary has answered.
            logger().debug("peer disconnected during the handshake", socket=listener_name, address=address)
            return
        second = now_us // 1_000_000
        if second != self._current_second:
            if self._suppressed_count:
                logger().warning("peers refused", not_told_one_by_one=self._suppressed_count)
            self._current_second, self._logged_count, self._suppressed_count = second, 0, 0
        if self._logged_count < LOGGED_A_SECOND_MAX:
            self._logged_count += 1
            fields = {"why": why} if why else {}
            logger().warning("peer refused", socket=listener_name, reason=reason, address=address, key=key, **fields)
        else:
            self._suppressed_count += 1

    def collect(self) -> Iterator[Metric]:
        family = CounterMetricFamily(
            "rsm_auth_refused", "Peers and messages refused, by socket and reason.", labels=["socket", "reason"]
        )
        for (listener, reason), count in sorted(self.counts.items()):
            family.add_metric([listener, reason], count)
        yield family
