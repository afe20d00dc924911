"""A server's HTTP status and health checks. They run in the exporter's thread and must not modify anything."""

import os
from typing import Any

from es.replication.replica import Replica
from es.replication.reserve import ReserveState
from nodes.config.cluster import ClusterConfig, ServerConfig
from nodes.config.digests import server_digests
from nodes.process.disk_space import disk_status
from nodes.process.loop import read_clock
from nodes.replication.application import ApplicationFrontend
from nodes.replication.digests.manager import DigestManager
from nodes.replication.peer_links import PeerLinks
from nodes.replication.recent_epochs import RecentEpochs
from nodes.replication.signed_checkpoints.issuer import CheckpointIssuer
from nodes.transport.authenticator import Authenticator


class ServerStatus:
    """Report the status of one server."""

    def __init__(
        self,
        config: ClusterConfig,
        server: ServerConfig,
        replica: Replica,
        checkpoints: CheckpointIssuer,
        digests: DigestManager,
        frontend: ApplicationFrontend,
        authenticator: Authenticator,
        links: PeerLinks | None,
    ) -> None:
        self._config = config
        self._configuration_digests = server_digests(config)
        self._server_config = server
        self._replica = replica
        self._checkpoint_issuer = checkpoints
        self._digest_manager = digests
        self._frontend = frontend
        self._authenticator = authenticator
        self._peer_links = links
        self.recent_epochs = RecentEpochs()

    def describe(self) -> dict[str, Any]:
        """Return the JSON object for `/status`."""
        server, replica, node = self._server_config, self._replica, self._replica.node
        # Read this first: a server that becomes primary meanwhile must not report the previous epoch's in-sync set.
        is_active = replica.active
        register = node.register
        skew_us = replica.clock_skew_us(read_clock())
        return {
            "kind": "server",
            "name": server.name,
            "pid": os.getpid(),
            "cluster_id": self._config.cluster_id,
            "key": self._authenticator.key_fingerprint,
            "requests": server.requests,
            "heartbeats": server.heartbeats,
            "data": str(server.data),
            "role": "primary" if replica.leading is not None else "backup",
            "state": replica.role.value,
            "active": is_active,
            "ready": self.is_ready(),
            "epoch": node.epoch,
            "seq": node.chain.head.seq,
            "commit": node.commit_seq,
            "in_sync": [member.node for member in register.in_sync] if register is not None else [],
            "primary": register.primary.node if register is not None else None,
            "witness_generation": node.witness_generation,
            "awaited_witness": node.awaited_witness,
            "lag": replica.lag_events,
            "lag_s": round(replica.lag_us(read_clock()) / 1e6, 3),
            "reserve": node.reserve,
            "reserve_state": replica.reserve_state(read_clock()),
            "waits_for": replica.blocked_reason(read_clock()),
            "min_copies": node.min_copies,
            "lacks_copies": replica.lacks_copies,
            "clock_skew_s": None if skew_us is None else round(skew_us / 1e6, 3),
            "signed": self._checkpoint_issuer.signed_seq,
            "state_digest": self._digest_manager.status,
            "recent_epochs": self.recent_epochs.status,
            "configuration_digests": self._configuration_digests,
            "key_digests": self._authenticator.key_digests,
            "allowed_keys": self._authenticator.allowed_process_keys,
            "key_problems": self._authenticator.key_problems,
            "disk": disk_status(server.data),
            **({} if self._peer_links is None else self._peer_links.status(read_clock())),
            **self._frontend.status(),
        }

    def is_active(self) -> bool:
        """Return whether this server answers requests. A primary that is cut off cannot."""
        return self._replica.active and not self._replica.is_cut_off(read_clock())

    def is_ready(self) -> bool:
        """Return whether this server is the active primary, an in-sync backup or a resting reserve."""
        return self._can_serve() or self._replica.reserve_state(read_clock()) is ReserveState.RESTING

    def _can_serve(self) -> bool:
        """Return whether this server is the active primary or an in-sync backup that could take over."""
        if self._replica.is_engine_responding is False:
            return False
        return self._replica.active or self._replica.is_in_sync(read_clock())

    def is_backup(self, lag_events: int | None) -> bool:
        """Return whether this server is an in-sync backup at most `lag_events` behind; None allows any lag."""
        is_within_lag = lag_events is None or self._replica.lag_events <= lag_events
        return self._replica.leading is None and self._can_serve() and is_within_lag
