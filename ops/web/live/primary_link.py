"""A web interface's connection to the primary, and whether its read model is level with the primary's log."""

from collections.abc import Callable
from contextlib import suppress
from typing import Final

from es.log.directory_lock import is_unlocked
from nodes.config.cluster import ClusterConfig, ServerConfig
from nodes.keys.key_file import KeysError
from nodes.process.loop import read_clock
from nodes.replication.heartbeat_format import ServerHeartbeat
from nodes.rooms import principals
from nodes.rooms.client_metrics import FailoverWaits
from nodes.rooms.clients.direct import DirectClient
from nodes.rooms.outage_reasons import NO_PRIMARY

LEVEL_WITHIN_US: Final = 5_000_000
"""How far behind a primary an interface may be. It bounds how long a revoked grant can still read."""

BEHIND: Final = "the log on this machine is behind the primary's"


class PrimaryLink:
    """The client of the interface `name`. `client` is None until the interface has its key."""

    def __init__(self, config: ClusterConfig, name: str) -> None:
        self._config = config
        self.name = name
        self.principal = principals.web(name)
        self.client: DirectClient | None = None
        self.failover_waits = FailoverWaits()

    def connect(self) -> DirectClient:
        """Return the client, starting it if necessary. Raises KeysError."""
        if self.client is None or self.client.is_closed:
            self.client = DirectClient(self._config, self.principal)
        return self.client

    def try_to_connect(self) -> None:
        """Connect if the key is here."""
        with suppress(KeysError):
            self.connect()

    def close(self) -> None:
        client, self.client = self.client, None
        if client is not None:
            client.close()

    @property
    def copy_shortage(self) -> str | None:
        """The primary's reason for refusing requests if it has too few copies, or None."""
        client = self.client
        return None if client is None else client.copy_shortage

    def has_stopped(self, server: ServerConfig, last_event_us: int) -> bool:
        """Return whether a server on this machine has exited or hangs, given the boot time of the last new event."""
        client = self.client
        if client is None:  # without a key, no heartbeat arrives even from a healthy server
            return False
        # Either sign alone can mislead: a change of keys closes the connection, and a lock seems free if its holder is
        # in another container.
        if client.is_disconnected_from(server.name) and is_unlocked(server.data):
            return True
        # Events count too, because a restarted server writes its log before the client has reconnected.
        last_activity_us = last_event_us
        if server.name in client.heartbeats:
            _, arrival = client.heartbeats[server.name]
            last_activity_us = max(last_activity_us, arrival.boot_us)
        return read_clock().boot_us - last_activity_us > 1_000 * self._config.timing.grace_ms

    def start_timing(self) -> Callable[[], None]:
        """Return a function to call when a request stops waiting. It records the wait if the primary has changed."""
        before = self._newest_primary()
        began_us = read_clock().boot_us

        def stop_timing() -> None:
            after = self._newest_primary()
            ended_us = read_clock().boot_us
            if before is not None and after is not None and after.node != before.node:
                self.failover_waits.observe(after.epoch, ended_us - began_us, ended_us)

        return stop_timing

    def _newest_primary(self) -> ServerHeartbeat | None:
        """Return the last heartbeat of the newest primary, even if that server has since been lost."""
        received = [] if self.client is None else list(self.client.heartbeats.values())
        active = [heartbeat for heartbeat, _ in received if heartbeat.active]
        return max(active, key=lambda heartbeat: heartbeat.epoch, default=None)

    def why_behind(self, seq: int) -> str | None:
        """Return why a read model that ends at event `seq` may be outdated, judging by heartbeats, or None."""
        client = self.client
        if client is None:
            return f"there is no key for {self.principal} in {self._config.keys}"
        # The oldest recent heartbeat is the easiest to have reached.
        position = client.first_position_after(self._recent_since_us())
        if position is None:
            return client.copy_shortage or NO_PRIMARY
        return None if seq >= position else BEHIND

    def blocked_primary(self) -> ServerHeartbeat | None:
        """Return the newest primary's recent heartbeat if it cannot commit, for example for lack of copies."""
        received = [] if self.client is None else list(self.client.heartbeats.values())
        since_us = self._recent_since_us()
        recent = [heartbeat for heartbeat, arrival in received if arrival.boot_us > since_us]
        primaries = [heartbeat for heartbeat in recent if heartbeat.role == "primary"]
        newest = max(primaries, key=lambda heartbeat: heartbeat.epoch, default=None)
        return newest if newest is not None and newest.waits_for else None

    def _recent_since_us(self) -> int:
        """Return the boot time after which a heartbeat counts as recent."""
        return read_clock().boot_us - max(LEVEL_WITHIN_US, 3_000 * self._config.timing.hb_interval_ms)

    def lacks_event(self, seq: int, since_us: int) -> bool:
        """Return whether a primary has reported, after the boot time `since_us`, that its log ends before `seq`."""
        position = None if self.client is None else self.client.last_position_after(since_us)
        return position is not None and position < seq
