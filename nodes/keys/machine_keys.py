"""Record which keys belong to which machine, so that replacing a machine revokes all of its keys and no others.

The principal alone does not tell: every server's machine has its own key for `operator:local`, for example.
`machines/NAME.toml` in the key directory maps the fingerprint of each of the machine's keys to its principal.
"""

from collections.abc import Collection, Iterable, Mapping
from pathlib import Path
from typing import Final

from nodes.keys.allow_list import PROCESS_KINDS, AllowList
from nodes.keys.key_file import parse_fields, store
from nodes.keys.key_management import allow_key, next_creation_time, revoke_keys
from nodes.keys.keys_lock import lock_key_directory
from nodes.keys.principals import Principal
from nodes.keys.public_keys import PublicKeys, new_keys
from nodes.keys.secret_keys import save_secret

MACHINES: Final = "machines"


def create_machine_keys(directory: Path, owners: Iterable[Principal], allow_list: AllowList) -> list[PublicKeys]:
    """Store new secret keys in the key directory of another machine, and return their public keys."""
    public_keys = []
    for owner in owners:
        keys = new_keys(owner, next_creation_time(allow_list.newest(owner)))
        save_secret(directory, keys)
        public_keys.append(keys.public)
    return public_keys


def recorded_fingerprints(directory: Path, machine: str = "*") -> set[str]:
    """Return the fingerprints of a machine's keys, or by default those of all machines."""
    fingerprints: set[str] = set()
    for path in (directory / MACHINES).glob(f"{machine}.toml"):
        fingerprints.update(parse_fields(path, path.read_bytes()))
    return fingerprints


def machines_by_fingerprint(directory: Path) -> dict[str, str]:
    """Return the machine of each recorded key."""
    machines: dict[str, str] = {}
    for path in sorted((directory / MACHINES).glob("*.toml")):
        machines |= dict.fromkeys(parse_fields(path, path.read_bytes()), path.stem)
    return machines


def record_machine_key(directory: Path, machine: str, key: PublicKeys) -> None:
    """Add a key to a machine's record."""
    path = directory / MACHINES / f"{machine}.toml"
    with lock_key_directory(directory):
        record = parse_fields(path, path.read_bytes()) if path.exists() else {}
        store(path, {**record, key.fingerprint: str(key.principal)}, directory_mode=0o755, mode=0o644)


def find_superseded_keys(
    allow_list: AllowList, machines: Mapping[str, str], local: Collection[str]
) -> list[PublicKeys]:
    """Return the allowed keys whose principal has a newer key on the same machine, as far as `machines` records.

    `local` has the fingerprints of the secret keys on this machine, which are in use even if no record names them.
    """
    keys_by_holder: dict[tuple[Principal, str | None], list[PublicKeys]] = {}
    for key in sorted(allow_list.all(), key=lambda key: key.created):
        # A process runs on only one machine, and its peers use its newest key.
        machine = None if key.principal.kind in PROCESS_KINDS else machines.get(key.fingerprint)
        keys_by_holder.setdefault((key.principal, machine), []).append(key)
    older_keys = [key for keys in keys_by_holder.values() for key in keys[:-1]]
    return [key for key in older_keys if key.principal.kind in PROCESS_KINDS or key.fingerprint not in local]


def replace_machine_keys(
    directory: Path, machine: str, public_keys: Collection[PublicKeys], also_revoke: Collection[str] = ()
) -> list[PublicKeys]:
    """Allow a machine's new keys, and revoke its former keys and the fingerprints `also_revoke`.

    Return the revoked keys. If this is interrupted, calling it again completes the change.
    """
    # An ignored key would not be revoked, and would work again once its permissions are repaired.
    old_keys = AllowList.load_trusted(directory).all()
    obsolete = recorded_fingerprints(directory, machine) | set(also_revoke)
    for key in public_keys:
        other_fingerprints = allow_key(directory, key)
        # A process runs on only one machine, so its older keys are revoked even if they were never recorded.
        if key.principal.kind in PROCESS_KINDS:
            obsolete.update(other_fingerprints)
    obsolete -= {key.fingerprint for key in public_keys}

    revoked_keys = [key for key in old_keys if key.fingerprint in obsolete]
    for key in revoked_keys:
        revoke_keys(directory, key.principal, key.fingerprint)
    record = {key.fingerprint: str(key.principal) for key in public_keys}
    store(directory / MACHINES / f"{machine}.toml", record, directory_mode=0o755, mode=0o644)
    return revoked_keys
