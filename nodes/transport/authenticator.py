"""Authenticate peers against the allow-list, and apply key changes while the process runs.

A connection's ZeroMQ User-Id consists of the principal and the fingerprint of its key. Each message can therefore be
checked against the current allow-list, not the one in effect when the connection was made.
"""

from collections import deque
from collections.abc import Mapping
from typing import Final, NamedTuple, Protocol

from zmq.utils import z85

from es.replication.clock_reading import ClockReading
from nodes.keys.allow_list_watcher import CHECK_US
from nodes.keys.principals import Principal, principal
from nodes.keys.public_keys import fingerprint_of
from nodes.process.logs import logger
from nodes.process.loop import PollRegistry, read_clock
from nodes.transport.authorization import RolePermissions, is_configured
from nodes.transport.connection_limits import ConnectionLimits, default_limits
from nodes.transport.curve import CurveSecurity, NoSecurity
from nodes.transport.rejection_log import NOT_CONFIGURED, OVERRUN, UNKNOWN_KEY, WRONG_ROLE, RejectionLog
from nodes.transport.sockets import Context
from nodes.transport.unread_data_limit import ENDED_MAX, DroppedConnection, MonitoredListener
from nodes.transport.zap_handler import ZapHandler

PEERS_MAX: Final = 10_000
"""Maximum number of entries in the cache of parsed User-Ids."""


class AuthenticatedPeer(NamedTuple):
    """A principal and the fingerprint of the key it connected with. `str()` returns its User-Id."""

    principal: Principal
    key: str

    def __str__(self) -> str:
        return f"{self.principal}#{self.key}"


class AuthenticatedListener(MonitoredListener, Protocol):
    """The interface that an authenticator needs from a listener."""

    def disconnect_revoked(self) -> None: ...
    def on_key_refused(self, host: str) -> None: ...


class Authenticator:
    """Decide which peers may connect to the listeners of one principal.

    Create one for each principal in a process. With `NoSecurity`, every peer may connect.

    roles    which kinds of principal may connect to which listener
    limits   connection limits by listener name; None uses the default limits
    gate     the process's shared ZAP handler, if the process hosts several principals
    """

    def __init__(
        self,
        security: CurveSecurity | NoSecurity,
        loop: PollRegistry,
        context: Context,
        roles: RolePermissions,
        limits: Mapping[str, ConnectionLimits] | None = None,
        gate: ZapHandler | None = None,
    ) -> None:
        self.security = security
        self.is_enabled = isinstance(security, CurveSecurity)
        """Whether peers must authenticate with a key."""
        self._roles = roles
        self._limits_by_listener = limits or {}
        self.refusals = RejectionLog(roles.table)
        self._listeners: list[AuthenticatedListener] = []
        self._peers_by_user_id: dict[str, AuthenticatedPeer] = {}
        self._next_check_us = 0
        self._dropped_connections: deque[DroppedConnection] = deque(maxlen=ENDED_MAX)
        self._zap_handler = gate or ZapHandler(loop, context)
        self._owns_zap_handler = gate is None
        if isinstance(security, CurveSecurity):
            self._zap_handler.register_callback(security.own, self._user_id_of)
        else:
            logger().warning("NO SECURITY: peers are not authenticated and traffic is not encrypted")

    @property
    def key_fingerprint(self) -> str | None:
        """The fingerprint of this process's own key, or None if security is disabled."""
        return self.security.fingerprint if isinstance(self.security, CurveSecurity) else None

    @property
    def key_digests(self) -> dict[str, str]:
        """The digests of the allowed keys, for each kind of principal that this process accepts or connects to."""
        if not isinstance(self.security, CurveSecurity):
            return {}
        kinds = {"server", "witness"}.union(*self._roles.table.values())
        digests = self.security.allow_list.digests
        return {kind: digests.get(kind, "") for kind in sorted(kinds)}

    @property
    def allowed_process_keys(self) -> dict[str, dict[str, str]] | None:
        """See `AllowList.process_keys`. None if security is disabled."""
        return self.security.allow_list.process_keys() if isinstance(self.security, CurveSecurity) else None

    @property
    def key_problems(self) -> tuple[str, ...]:
        """See `AllowList.problems`. Only the first few, because every file may have the same problem."""
        return self.security.allow_list.problems[:3] if isinstance(self.security, CurveSecurity) else ()

    def limits_of(self, listener_name: str) -> ConnectionLimits:
        """Return the connection limits of the named listener."""
        return self._limits_by_listener.get(listener_name) or default_limits(listener_name)

    def add_listener(self, listener: AuthenticatedListener) -> None:
        """Register a listener, so that it is notified of revoked keys and its inbound traffic is monitored."""
        self._listeners.append(listener)
        self._zap_handler.unread_data_limiter.add(listener, self._dropped_connections)

    def remove_listener(self, listener: AuthenticatedListener) -> None:
        """Unregister a listener that was passed to `add_listener`."""
        self._zap_handler.unread_data_limiter.unwatch_listener(listener)
        self._listeners.remove(listener)

    def peer_of(self, user_id: str) -> AuthenticatedPeer:
        """Return the peer identified by a ZeroMQ User-Id, which this process assigned during authentication."""
        peer = self._peers_by_user_id.get(user_id)
        if peer is None:
            name, _, key = user_id.rpartition("#")
            peer = AuthenticatedPeer(principal(name), key)
            if len(self._peers_by_user_id) < PEERS_MAX:
                self._peers_by_user_id[user_id] = peer
        return peer

    def is_allowed(self, peer: AuthenticatedPeer) -> bool:
        """Return whether the peer's key is still on the allow-list for its principal."""
        assert isinstance(self.security, CurveSecurity)
        return self.security.allow_list.is_allowed(peer.principal, peer.key)

    def refuse(self, listener_name: str, reason: str, *, address: str, key: str | None = None, why: str = "") -> None:
        """Count and log a refused connection or message."""
        self.refusals.add(listener_name, reason, read_clock().boot_us, address=address, key=key, why=why)

    def deadline(self) -> int:
        """Return the time, in µs since boot, at which `tick` is next due."""
        refusal_us = self._zap_handler.deadline()
        return self._next_check_us if refusal_us is None else min(self._next_check_us, refusal_us)

    def tick(self, now: ClockReading) -> bool:
        """Reload changed keys from disk and close connections that use refused or revoked keys.

        Return True if all sockets must be reopened, because this process's own key or the key of a peer it connects to
        was replaced.
        """
        self._zap_handler.tick(now)
        if now.boot_us < self._next_check_us:
            return False
        self._next_check_us = now.boot_us + CHECK_US
        while self._dropped_connections:
            dropped = self._dropped_connections.popleft()
            self.refuse(
                dropped.listener_name, OVERRUN, address=dropped.address, key=dropped.owner if self.is_enabled else None
            )
        if not isinstance(self.security, CurveSecurity):
            return False
        change = self.security.refresh()
        for listener in self._listeners:
            if change.revoked_kinds & self._roles.table[listener.name].keys():
                listener.disconnect_revoked()
        return change.must_reopen

    def close(self) -> None:
        """Release the ZAP handler unless it is shared. Call this after closing the listeners."""
        if self._owns_zap_handler:
            self._zap_handler.close()

    def _user_id_of(self, listener: str, credential: bytes, address: str, now: ClockReading) -> str | None:
        """Return the User-Id for a connecting peer's key, or record a refusal and return None."""
        key = fingerprint_of(credential)
        assert isinstance(self.security, CurveSecurity)
        known_principal = self.security.allow_list.principal_of(z85.encode(credential))
        reason = UNKNOWN_KEY if known_principal is None else self._refusal_reason(known_principal, listener)
        user_id = key if known_principal is None else str(AuthenticatedPeer(known_principal, key))
        if reason is None:
            return user_id
        self.refusals.add(listener, reason, now.boot_us, address=address, key=user_id)
        for guarded in self._listeners:
            if guarded.name == listener:
                guarded.on_key_refused(address)
        return None

    def _refusal_reason(self, peer: Principal, listener: str) -> str | None:
        """Return the reason why a peer with an allowed key may not use the listener, or None if it may."""
        assert isinstance(self.security, CurveSecurity)
        if not self._roles.admits(listener, peer, self.security.own):
            return WRONG_ROLE
        return None if is_configured(peer, self.security.servers) else NOT_CONFIGURED
