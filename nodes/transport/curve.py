"""Socket security: CURVE encryption with the cluster's keys, or none for test setups.

A listening socket has the authenticator check each peer's key. A connecting socket pins the public key of the intended
peer, so that no other process can impersonate it.
"""

from collections.abc import Collection
from pathlib import Path
from typing import Final, NamedTuple

import zmq

from nodes.config.cluster import ClusterConfig
from nodes.keys.allow_list import AllowList
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.keys.key_file import KeysError
from nodes.keys.principals import Principal
from nodes.keys.secret_keys import load_secret, secret_file_version
from nodes.process.logs import logger
from nodes.transport.listener_names import zap_domain_of

CURVE: Final = "curve"


class KeyChange(NamedTuple):
    """The key changes found by `CurveSecurity.refresh`.

    revoked_kinds  the kinds of principal that lost a key
    must_reopen    all sockets must be reopened, because the key of this process or of a peer it connects to was
                   replaced
    """

    revoked_kinds: frozenset[str]
    must_reopen: bool


class NoSecurity:
    """Disabled security: traffic is not encrypted and peers are not authenticated."""

    allow_list_watcher = None

    def listen(self, socket: zmq.Socket[bytes], door: str) -> None:
        """Leave the socket unchanged."""

    def call(self, socket: zmq.Socket[bytes], peer: Principal) -> None:
        """Leave the socket unchanged."""


OPEN: Final = NoSecurity()


class CurveSecurity:
    """CURVE security with one principal's keys and the allow-list. `refresh` reloads both."""

    def __init__(
        self, directory: Path, own: Principal, servers: Collection[str], allow_list: AllowListWatcher | None = None
    ) -> None:
        """Load the keys of `own` from `directory`, the `keys` setting. Raises KeysError.

        `servers` names the configured servers; no other server may connect. `allow_list` is the shared allow-list of a
        process that hosts several principals.
        """
        self.own = own
        self.servers = frozenset(servers)
        self._directory = directory
        self._secret_version = secret_file_version(directory, own)
        self._secret_keys = load_secret(directory, own)
        self._secret_problem: str | None = None
        self.allow_list_watcher = allow_list or AllowListWatcher(directory)
        self._seen_change_count = self.allow_list_watcher.changes
        self._seen_revocation_count = len(self.allow_list_watcher.revocations)
        self._pinned_keys: set[tuple[Principal, bytes | None]] = set()
        """Each peer's keys that sockets may still expect. A new socket can pin a new key before the next `refresh`."""

    @property
    def fingerprint(self) -> str:
        """The fingerprint of this process's public key."""
        return self._secret_keys.public.fingerprint

    @property
    def allow_list(self) -> AllowList:
        """The keys that may connect."""
        return self.allow_list_watcher.allow_list

    def listen(self, socket: zmq.Socket[bytes], door: str) -> None:
        """Configure a socket as a CURVE server.

        ZAP_ENFORCE_DOMAIN prevents peers from connecting while there is no authenticator.
        """
        socket.set(zmq.CURVE_SERVER, 1)
        socket.set(zmq.CURVE_SECRETKEY, self._secret_keys.curve_secret)
        socket.set(zmq.ZAP_DOMAIN, zap_domain_of(door, self.own))
        socket.set(zmq.ZAP_ENFORCE_DOMAIN, 1)

    def call(self, socket: zmq.Socket[bytes], peer: Principal) -> None:
        """Configure a socket as a CURVE client of `peer`.

        If the peer has no allowed key, a throwaway key is used so that the connection fails. Once the peer has a key,
        `refresh` reports that the sockets must be reopened.
        """
        key = self._key_of(peer)
        self._pinned_keys.add((peer, key))
        if key is None:
            logger().warning("cannot connect to a peer that has no allowed key", peer=str(peer))
            key, _ = zmq.curve_keypair()
        socket.set(zmq.CURVE_SERVERKEY, key)
        socket.set(zmq.CURVE_PUBLICKEY, self._secret_keys.curve_public)
        socket.set(zmq.CURVE_SECRETKEY, self._secret_keys.curve_secret)

    def refresh(self) -> KeyChange:
        """Reload changed keys from disk. If a new secret key cannot be read, log it and keep the old one."""
        watcher = self.allow_list_watcher
        watcher.refresh()
        is_changed = watcher.changes != self._seen_change_count
        revoked_keys = frozenset(watcher.revocations[self._seen_revocation_count :])
        self._seen_change_count = watcher.changes
        self._seen_revocation_count = len(watcher.revocations)
        is_own_key_replaced = self._reload_secret(is_changed)
        is_peer_key_replaced = is_changed and self._update_pinned_keys()
        return KeyChange(revoked_keys, is_own_key_replaced or is_peer_key_replaced)

    def _update_pinned_keys(self) -> bool:
        """Record the current key of each called peer, and return whether a socket may still expect another."""
        previous_keys = self._pinned_keys
        self._pinned_keys = {(peer, self._key_of(peer)) for peer, _ in previous_keys}
        for peer, key in self._pinned_keys:
            if key is not None and (peer, None) in previous_keys:
                logger().info("the peer now has an allowed key", peer=str(peer))
        return self._pinned_keys != previous_keys

    def _key_of(self, peer: Principal) -> bytes | None:
        newest = self.allow_list.newest(peer)
        return None if newest is None else newest.curve

    def _reload_secret(self, is_allow_list_changed: bool) -> bool:
        """Reload this process's secret key and return True if it changed."""
        state = secret_file_version(self._directory, self.own)
        if state == self._secret_version and not is_allow_list_changed and self._secret_problem is None:
            return False
        self._secret_version = state
        try:
            secret = load_secret(self._directory, self.own)
        except KeysError as error:
            if str(error) != self._secret_problem:
                logger().error("could not load the new secret key; keeping the old one", why=str(error))
            self._secret_problem = str(error)
            return False
        if self._secret_problem is not None:
            logger().info("loaded the secret key")
        self._secret_problem = None
        is_replaced = secret.curve_public != self._secret_keys.curve_public
        self._secret_keys = secret
        return is_replaced


def security_of(
    config: ClusterConfig, own: Principal, allow_list: AllowListWatcher | None = None
) -> CurveSecurity | NoSecurity:
    """Return the configured security for the principal `own`. Raises KeysError.

    `allow_list` is the shared allow-list of a process that hosts several principals.
    """
    if config.security != CURVE:
        return OPEN
    return CurveSecurity(config.keys, own, [server.name for server in config.servers], allow_list)
