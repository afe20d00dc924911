"""The Ed25519 keys for checkpoint signatures: this server's secret key and the public keys of all servers."""

from pathlib import Path

from nodes.keys import principals
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.keys.key_file import KeysError
from nodes.keys.secret_keys import State, load_secret, secret_file_version
from nodes.process.logs import logger


class SigningKeys:
    """Load the checkpoint signing keys from `directory`, the `keys` setting.

    `own` names the server that signs, or is None if this process only verifies. Checkpoints are signed whenever a key
    exists, even with `security = "none"`. A missing key is logged once. `watcher` is the process's allow-list.
    """

    def __init__(self, directory: Path, own: str | None = None, watcher: AllowListWatcher | None = None) -> None:
        self._directory = directory
        self._server_name = own
        self._watcher = watcher or AllowListWatcher(directory)
        self._seen_change_count = self._watcher.changes
        self._keys_by_server = self._load_public_keys()
        self._secret_version = self._read_secret_version()
        self.seed = self._load()

    def public_keys_of(self, node: str) -> tuple[bytes, ...]:
        """Return the raw public keys on the allow-list that verify a server's checkpoints."""
        return self._keys_by_server.get(node, ())

    def refresh(self) -> bool:
        """Reload changed keys from disk. Return True if this server's own signing key changed."""
        self._watcher.refresh()
        is_changed = self._watcher.changes != self._seen_change_count
        if is_changed:
            self._seen_change_count = self._watcher.changes
            self._keys_by_server = self._load_public_keys()
        state = self._read_secret_version()
        if state == self._secret_version and not is_changed:
            return False
        self._secret_version = state
        previous_seed = self.seed
        self.seed = self._load()
        if previous_seed is None and self.seed is not None:
            logger().info("loaded the signing key; checkpoints are signed from now on")
        return self.seed != previous_seed

    def _load_public_keys(self) -> dict[str, tuple[bytes, ...]]:
        keys_by_server: dict[str, tuple[bytes, ...]] = {}
        for public_keys in self._watcher.allow_list.all():
            if public_keys.signing is not None:
                name = public_keys.principal.name
                keys_by_server[name] = (*keys_by_server.get(name, ()), public_keys.signing)
        return keys_by_server

    def _load(self) -> bytes | None:
        if self._server_name is None:
            return None
        try:
            return load_secret(self._directory, principals.server(self._server_name)).signing_seed
        except KeysError as error:
            logger().warning("could not load the signing key; checkpoints will not be signed", why=str(error))
            return None

    def _read_secret_version(self) -> State:
        return (
            ()
            if self._server_name is None
            else secret_file_version(self._directory, principals.server(self._server_name))
        )
