"""Creating, rotating and revoking keys. A crash must never leave a principal with a key that is not allowed."""

import os
import re
import shutil
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest

from nodes.config.cluster import ClusterConfig, single_host_config
from nodes.keys.allow_list import AllowList
from nodes.keys.key_file import KeysError
from nodes.keys.key_management import allow_key, make_keys, revoke_keys, rotate_keys
from nodes.keys.keys_lock import lock_key_directory
from nodes.keys.public_keys import (
    add_to_allow_list,
    allowed_directory,
    is_principal_revoked,
    new_keys,
    public_key_file_name,
    remove_from_allow_list,
)
from nodes.keys.secret_keys import has_secret, load_secret, save_secret, secret_path
from nodes.rooms.key_provisioning import cluster_principals, ensure_keys
from nodes.rooms.principals import WITNESS, Principal, faculty, program, server
from tests.unit.nodes.killed import killed_at_each_change

LONG_AGO, FAR_AHEAD = "2001-01-01T00:00:00Z", "2999-12-31T23:59:58Z"


@pytest.fixture
def config(tmp_path: Path) -> ClusterConfig:
    return single_host_config(tmp_path, cluster_id="c", faculties=2)


def files(directory: Path) -> dict[str, tuple[bytes, int]]:
    return {str(path): (path.read_bytes(), path.stat().st_ino) for path in directory.rglob("*") if path.is_file()}


def is_allowed_key(directory: Path, owner: Principal) -> bool:
    return AllowList(directory).principal_of(load_secret(directory, owner).curve_public) == owner


def test_ensure_keys_creates_keys_for_every_principal_only_once(config: ClusterConfig) -> None:
    assert set(map(str, cluster_principals(config))) == {
        "server:a",
        "server:b",
        "witness",
        "faculty:1",
        "program:1/*",
        "faculty:2",
        "program:2/*",
        "operator:local",
        "auditor:local",
        "web:a",
        "web:b",
    }
    ensure_keys(config, [faculty(7), faculty(7), WITNESS])
    assert all(is_allowed_key(config.keys, owner) for owner in (*cluster_principals(config), faculty(7)))
    assert len(AllowList(config.keys).all()) == 12

    files_before = files(config.keys)
    ensure_keys(config, [faculty(7)])
    assert files(config.keys) == files_before
    larger_config = single_host_config(config.keys.parent, cluster_id="c", faculties=3)
    ensure_keys(larger_config)
    assert files(config.keys).items() > files_before.items()
    assert is_allowed_key(config.keys, program(3))


def test_ensure_keys_does_not_restore_a_revoked_key(config: ClusterConfig) -> None:
    ensure_keys(config)
    remove_from_allow_list(config.keys, server("b"))
    ensure_keys(config)
    assert AllowList(config.keys).newest(server("b")) is None


def test_revoked_principal_without_a_local_secret_gets_no_new_key_until_allowed_again(config: ClusterConfig) -> None:
    """Other hosts keep no key file for a revoked principal, so the revocation itself must be recorded."""
    ensure_keys(config)
    secret_path(config.keys, server("b")).unlink()
    assert revoke_keys(config.keys, server("b"))
    ensure_keys(config)
    assert (AllowList(config.keys).newest(server("b")), has_secret(config.keys, server("b"))) == (None, False)

    remote_key = new_keys(server("b"), LONG_AGO).public
    allow_key(config.keys, remote_key)
    remove_from_allow_list(config.keys, server("b"), "0" * 16)
    (allowed_directory(config.keys) / public_key_file_name(remote_key)).unlink()
    ensure_keys(config)
    assert is_allowed_key(config.keys, server("b")), "the second key was removed, not revoked"


@pytest.mark.parametrize("link", ["revoked", "revoked/server-b"])
def test_revoking_does_not_follow_symlinks(config: ClusterConfig, tmp_path: Path, link: str) -> None:
    """Root may revoke in another user's directory, and must not change the owner or mode of a link's target."""
    ensure_keys(config)
    link_target = tmp_path / "other"
    link_target.mkdir(mode=0o700) if link == "revoked" else link_target.touch(0o600)
    stat_before = link_target.stat()
    (config.keys / link).parent.mkdir(exist_ok=True)
    (config.keys / link).symlink_to(link_target)
    with pytest.raises(OSError, match=r"Not a directory|symbolic links"):
        revoke_keys(config.keys, server("b"))
    stat_after = link_target.stat()
    assert (stat_before.st_mode, stat_before.st_uid) == (stat_after.st_mode, stat_after.st_uid)


def test_principal_is_marked_revoked_only_when_its_last_key_is_revoked(config: ClusterConfig) -> None:
    first_key, second_key = (new_keys(server("b"), LONG_AGO).public for _ in range(2))
    for public in (first_key, second_key):
        allow_key(config.keys, public)
    revoke_keys(config.keys, server("b"), first_key.fingerprint)
    assert not is_principal_revoked(config.keys, server("b"))
    revoke_keys(config.keys, server("b"), second_key.fingerprint)
    assert is_principal_revoked(config.keys, server("b"))


@pytest.mark.parametrize("damage", ["", "no TOML", None])
def test_ensure_keys_creates_no_secret_for_a_principal_on_another_host(
    config: ClusterConfig, damage: str | None
) -> None:
    remote_key = new_keys(server("b"), LONG_AGO).public
    add_to_allow_list(config.keys, remote_key)
    if damage is not None:
        (allowed_directory(config.keys) / public_key_file_name(remote_key)).write_text(damage)
    ensure_keys(config)
    assert not secret_path(config.keys, server("b")).exists()
    assert AllowList(config.keys).newest(server("b")) == (remote_key if damage is None else None)


def test_make_keys_refuses_to_overwrite_existing_keys(tmp_path: Path) -> None:
    public = make_keys(tmp_path, WITNESS, let_in=True)
    files_before = files(tmp_path)
    message = r"^witness already has keys in .*/secret/witness.toml; use `aulario keys rotate` to replace them$"
    with pytest.raises(KeysError, match=message):
        make_keys(tmp_path, WITNESS, let_in=True)
    assert files(tmp_path) == files_before
    assert load_secret(tmp_path, WITNESS).public == public


def test_keys_can_be_created_without_being_allowed(tmp_path: Path) -> None:
    public = make_keys(tmp_path, WITNESS, let_in=False)
    assert AllowList(tmp_path).all() == ()
    assert load_secret(tmp_path, WITNESS).public == public
    assert (tmp_path / "public" / public_key_file_name(public)).exists()


def test_rotation_replaces_the_local_key_but_not_those_of_other_hosts(tmp_path: Path) -> None:
    old_key = make_keys(tmp_path, WITNESS, let_in=True)
    remote_key = new_keys(WITNESS, LONG_AGO).public
    add_to_allow_list(tmp_path, remote_key)
    rotation = rotate_keys(tmp_path, WITNESS, keep_old=False)
    assert rotation.revoked_fingerprints == (old_key.fingerprint,)
    assert load_secret(tmp_path, WITNESS).public == rotation.public
    assert set(AllowList(tmp_path).all()) == {remote_key, rotation.public}


def test_rotation_with_keep_old_allows_both_keys_and_the_new_one_is_newest(tmp_path: Path) -> None:
    """The new key must count as newest even if both were created in the same second, or if the clock was set back."""
    keys = new_keys(WITNESS, FAR_AHEAD)
    add_to_allow_list(tmp_path, keys.public)
    save_secret(tmp_path, keys)
    rotation = rotate_keys(tmp_path, WITNESS, keep_old=True)
    assert (rotation.revoked_fingerprints, rotation.other_fingerprints) == ((), (keys.public.fingerprint,))
    assert AllowList(tmp_path).is_allowed(WITNESS, keys.public.fingerprint)
    assert AllowList(tmp_path).newest(WITNESS) == rotation.public


def test_a_secret_that_others_could_read_can_be_rotated(tmp_path: Path) -> None:
    make_keys(tmp_path, WITNESS, let_in=True)
    path = secret_path(tmp_path, WITNESS)
    path.chmod(0o644)
    path.parent.chmod(0o755)
    rotate_keys(tmp_path, WITNESS, keep_old=False)
    assert is_allowed_key(tmp_path, WITNESS)


DAMAGES: dict[str, Callable[[str], str]] = {
    "empty": lambda text: "",
    "cut short": lambda text: text[: len(text) // 2],
    "no TOML": lambda text: text.replace('"', "", 1),
    "a short key": lambda text: re.sub('(curve_secret = ").', r"\1", text),
}


@pytest.mark.parametrize("keep_old", [False, True])
@pytest.mark.parametrize("damage", DAMAGES)
def test_rotation_repairs_a_damaged_secret_as_the_error_suggests(tmp_path: Path, damage: str, keep_old: bool) -> None:
    old_key = make_keys(tmp_path, WITNESS, let_in=True)
    path = secret_path(tmp_path, WITNESS)
    path.write_text(DAMAGES[damage](path.read_text()))
    with pytest.raises(KeysError, match=r"; restore it, or create new keys: aulario keys rotate witness$"):
        load_secret(tmp_path, WITNESS)
    rotation = rotate_keys(tmp_path, WITNESS, keep_old=keep_old)
    assert load_secret(tmp_path, WITNESS).public == rotation.public == AllowList(tmp_path).newest(WITNESS)
    assert AllowList(tmp_path).is_allowed(WITNESS, old_key.fingerprint) == keep_old
    assert rotation.revoked_fingerprints == (() if keep_old else (old_key.fingerprint,))
    assert rotation.other_fingerprints == ((old_key.fingerprint,) if keep_old else ())


@pytest.mark.parametrize("is_legible", [False, True])
def test_rotating_a_damaged_secret_revokes_the_old_key_only_if_it_is_identifiable(
    tmp_path: Path, is_legible: bool
) -> None:
    old_key = make_keys(tmp_path, WITNESS, let_in=True)
    remote_key = new_keys(WITNESS, LONG_AGO).public
    add_to_allow_list(tmp_path, remote_key)
    path = secret_path(tmp_path, WITNESS)
    path.write_text(path.read_text()[:120] if is_legible else "")
    rotation = rotate_keys(tmp_path, WITNESS, keep_old=False)
    assert AllowList(tmp_path).is_allowed(WITNESS, remote_key.fingerprint)
    assert AllowList(tmp_path).is_allowed(WITNESS, old_key.fingerprint) == (not is_legible)
    assert rotation.revoked_fingerprints == ((old_key.fingerprint,) if is_legible else ())


def test_rotation_is_refused_if_the_secret_is_missing_or_another_principals(tmp_path: Path) -> None:
    make_keys(tmp_path, WITNESS, let_in=True)
    shutil.copy(secret_path(tmp_path, WITNESS), secret_path(tmp_path, server("b")))
    files_before = files(tmp_path)
    for owner in (server("a"), server("b")):
        with pytest.raises(KeysError, match=r"is missing|holds the keys of witness, not of server:b"):
            rotate_keys(tmp_path, owner, keep_old=False)
    assert files(tmp_path) == files_before


def test_concurrent_rotations_leave_only_the_current_key_allowed(tmp_path: Path) -> None:
    make_keys(tmp_path, WITNESS, let_in=True)
    with ThreadPoolExecutor(8) as pool:
        rotations = list(pool.map(lambda _: rotate_keys(tmp_path, WITNESS, keep_old=False), range(16)))
    assert len({rotation.public for rotation in rotations}) == 16
    assert AllowList(tmp_path).all() == (load_secret(tmp_path, WITNESS).public,)


def test_waiting_for_the_key_lock_times_out_and_names_its_holder(tmp_path: Path) -> None:
    with lock_key_directory(tmp_path), pytest.raises(KeysError) as raised, lock_key_directory(tmp_path, within_s=0.05):
        pass
    assert str(raised.value) == (
        f"the keys in {tmp_path} are being changed by process {os.getpid()}: try again when it is done"
    )
    with lock_key_directory(tmp_path):
        pass


def test_key_changes_are_refused_in_a_directory_writable_by_others(config: ClusterConfig) -> None:
    ensure_keys(config)
    other_key = new_keys(faculty(7), LONG_AGO).public
    (config.keys / "allowed").chmod(0o775)
    files_before = files(config.keys)
    changes: Sequence[Callable[[], object]] = (
        lambda: rotate_keys(config.keys, WITNESS, keep_old=False),
        lambda: make_keys(config.keys, faculty(7), let_in=True),
        lambda: allow_key(config.keys, other_key),
        lambda: revoke_keys(config.keys, WITNESS),
        lambda: ensure_keys(config, [faculty(7)]),
    )
    for change in changes:
        with pytest.raises(KeysError, match=r"allowed is writable by other users.* `chmod -R go-w "):
            change()
    assert files(config.keys) == files_before


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can change a file's owner")
def test_key_files_created_by_root_belong_to_the_directory_owner(tmp_path: Path) -> None:
    directory = tmp_path / "keys"
    directory.mkdir()
    os.chown(directory, 54_321, 54_321)
    make_keys(directory, WITNESS, let_in=True)
    rotate_keys(directory, WITNESS, keep_old=False)
    owners = {path.name: path.stat().st_uid for path in directory.rglob("*")}
    assert len(owners) == 7
    assert set(owners.values()) == {54_321}


@pytest.mark.slow
@pytest.mark.parametrize("keep_old", [False, True])
def test_killed_rotation_leaves_a_secret_that_matches_the_allow_list(tmp_path: Path, keep_old: bool) -> None:
    """At every kill point either the old or the new key is in use, and the next rotation succeeds."""
    old_key = make_keys(tmp_path / "sound", WITNESS, let_in=True)
    kept_old_key = set()
    for directory in killed_at_each_change(
        tmp_path / "sound", lambda directory: rotate_keys(directory, WITNESS, keep_old=keep_old)
    ):
        current_key = load_secret(directory, WITNESS).public
        assert AllowList(directory).newest(WITNESS) == current_key, directory
        kept_old_key.add(current_key == old_key)
        rotation = rotate_keys(directory, WITNESS, keep_old=False)
        assert load_secret(directory, WITNESS).public == AllowList(directory).newest(WITNESS) == rotation.public
        assert sorted(path.name for path in secret_path(directory, WITNESS).parent.iterdir()) == ["witness.toml"]
    assert kept_old_key == {False, True}


@pytest.mark.slow
def test_killed_key_creation_leaves_either_no_keys_or_valid_keys(tmp_path: Path) -> None:
    make_keys(tmp_path / "sound", server("a"), let_in=True)
    had_keys = set()
    for directory in killed_at_each_change(
        tmp_path / "sound", lambda directory: make_keys(directory, WITNESS, let_in=True)
    ):
        newest = AllowList(directory).newest(WITNESS)
        had_keys.add(newest is not None)
        if newest is not None:
            assert load_secret(directory, WITNESS).public == newest
            with pytest.raises(KeysError, match="already has keys in"):
                make_keys(directory, WITNESS, let_in=True)
        else:
            assert make_keys(directory, WITNESS, let_in=True) == load_secret(directory, WITNESS).public
    assert had_keys == {False, True}


def test_keys_directory_may_be_outside_the_cluster_directory(config: ClusterConfig, tmp_path: Path) -> None:
    relocated_config = replace(config, keys=tmp_path / "etc" / "aulario" / "keys")
    ensure_keys(relocated_config)
    assert is_allowed_key(relocated_config.keys, WITNESS)
