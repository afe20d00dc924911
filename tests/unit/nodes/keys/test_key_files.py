"""Key files: permissions, validation, and keeping secrets out of messages."""

import json
import os
import re
import stat
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
import zmq
from hypothesis import given
from hypothesis import strategies as st
from zmq.utils import z85

from nodes.keys.file_permissions import check_directory_trusted
from nodes.keys.key_file import KeysError
from nodes.keys.key_management import create_missing_keys
from nodes.keys.public_keys import (
    ALLOWED_FILES_MAX,
    SecretKeys,
    add_to_allow_list,
    allowed_directory,
    file_name,
    load_public_key,
    new_keys,
    owner_of,
    public_key_file_name,
    remove_from_allow_list,
)
from nodes.keys.secret_keys import load_secret, load_secret_unchecked, save_secret, secret_path
from nodes.rooms.principals import KINDS, WITNESS, Principal, faculty, principal, program, server

CREATED = "2026-01-31T12:00:00Z"
PRINCIPALS = (server("a"), WITNESS, faculty(3), program(3), program(3, 17), principal("operator:ana"))


@pytest.fixture
def stored_keys(tmp_path: Path) -> SecretKeys:
    keys = new_keys(server("a"), CREATED)
    save_secret(tmp_path, keys)
    return keys


def load_error(directory: Path, name: str = "a") -> str:
    with pytest.raises(KeysError) as raised:
        load_secret(directory, server(name))
    assert "\n" not in str(raised.value)
    assert raised.value.__context__ is None or raised.value.__suppress_context__
    return str(raised.value)


def mode(path: Path) -> int:
    return stat.S_IMODE(path.stat().st_mode)


@pytest.mark.parametrize("owner", PRINCIPALS, ids=str)
def test_saved_keys_are_loaded_unchanged(tmp_path: Path, owner: Principal) -> None:
    keys = new_keys(owner, CREATED)
    save_secret(tmp_path, keys)
    add_to_allow_list(tmp_path, keys.public)
    assert load_secret(tmp_path, owner) == keys
    assert load_public_key(allowed_directory(tmp_path) / public_key_file_name(keys.public)) == keys.public
    assert (keys.signing_seed is not None) == (keys.public.signing is not None) == (owner.kind == "server")
    assert zmq.curve_public(keys.curve_secret) == keys.public.curve


def test_fingerprint_is_a_hash_of_the_raw_public_key() -> None:
    """The expected value is the start of sha256sum's output for the key's 32 bytes."""
    keys = new_keys(WITNESS, CREATED).public._replace(curve=z85.encode(bytes(32)))
    assert keys.fingerprint == "66687aadf862bd77"


def test_secret_file_is_created_owner_only_regardless_of_umask(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    created_modes: list[int] = []
    real_open = os.open

    def recording_open(path: str | Path, flags: int, mode: int = 0o777) -> int:
        if flags & os.O_CREAT:
            assert flags & os.O_EXCL
            created_modes.append(mode)
        return real_open(path, flags, mode)

    monkeypatch.setattr(os, "open", recording_open)
    old_umask = os.umask(0)
    try:
        save_secret(tmp_path, new_keys(WITNESS, CREATED))
    finally:
        os.umask(old_umask)
    path = secret_path(tmp_path, WITNESS)
    assert (created_modes, mode(path), mode(path.parent)) == ([0o600], 0o600, 0o700)


def test_new_key_directory_is_not_group_writable_regardless_of_umask(tmp_path: Path) -> None:
    old_umask = os.umask(0o002)
    try:
        add_to_allow_list(tmp_path / "keys", new_keys(WITNESS, CREATED).public)
    finally:
        os.umask(old_umask)
    assert mode(tmp_path / "keys") == 0o755


def test_public_key_file_is_world_readable_regardless_of_umask(tmp_path: Path) -> None:
    old_umask = os.umask(0o077)
    try:
        add_to_allow_list(tmp_path, new_keys(WITNESS, CREATED).public)
    finally:
        os.umask(old_umask)
    directory = allowed_directory(tmp_path)
    assert [mode(path) for path in (directory, *directory.iterdir())] == [0o755, 0o644]


@pytest.mark.parametrize("permissions", [0o640, 0o604, 0o601, 0o620])
def test_secret_file_accessible_to_other_users_is_refused(
    tmp_path: Path, stored_keys: SecretKeys, permissions: int
) -> None:
    path = secret_path(tmp_path, stored_keys.principal)
    path.chmod(permissions)
    assert load_error(tmp_path).startswith(f"{path} is accessible to other users; run `chmod go= {path}`")
    assert load_secret_unchecked(tmp_path, stored_keys.principal) == stored_keys
    path.chmod(0o400)
    assert load_secret(tmp_path, stored_keys.principal) == stored_keys
    path.parent.chmod(0o755)
    assert load_error(tmp_path).startswith(f"{path.parent} is accessible to other users")


@pytest.mark.parametrize("name", ["secret/server-a.toml", "allowed", "."])
def test_suggested_chmod_command_repairs_a_path_with_spaces_and_quotes(tmp_path: Path, name: str) -> None:
    directory = tmp_path / "the registrar's keys"
    create_missing_keys(directory, [server("a")])
    (directory / name).chmod(0o777)

    def check() -> None:
        check_directory_trusted(directory, {os.geteuid()})
        load_secret(directory, server("a"))

    with pytest.raises(KeysError) as refusal:
        check()
    subprocess.run(["sh", "-c", str(refusal.value).split("`")[1]], check=True)
    check()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can change a file's owner")
def test_another_users_secret_is_refused_except_to_root(
    tmp_path: Path, stored_keys: SecretKeys, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = secret_path(tmp_path, stored_keys.principal)
    os.chown(path, 12_345, 12_345)
    assert load_secret(tmp_path, stored_keys.principal) == stored_keys
    os.chown(path.parent, 54_321, -1)
    monkeypatch.setattr(os, "geteuid", lambda: 54_321)
    assert load_error(tmp_path) == f"{path} belongs to another user, who can read the secret"


def test_error_names_a_missing_secret_or_one_of_another_principal(tmp_path: Path, stored_keys: SecretKeys) -> None:
    assert load_error(tmp_path / "none").endswith("or run `aulario keys new server:a`")
    assert "secret/server-b.toml is missing; copy it from" in load_error(tmp_path, "b")
    secret_path(tmp_path, server("a")).rename(secret_path(tmp_path, server("b")))
    assert load_error(tmp_path, "b").endswith("server-b.toml holds the keys of server:a, not of server:b")


def test_saving_a_new_secret_replaces_the_old_one_and_removes_temporary_files(
    tmp_path: Path, stored_keys: SecretKeys
) -> None:
    (secret_path(tmp_path, server("a")).parent / ".server-a.toml.new").write_text("half of one, by a writer that died")
    new_secret = new_keys(server("a"), CREATED)
    save_secret(tmp_path, new_secret)
    assert load_secret(tmp_path, server("a")) == new_secret != stored_keys
    assert [path.name for path in secret_path(tmp_path, server("a")).parent.iterdir()] == ["server-a.toml"]


def test_secret_is_redacted_in_repr_str_and_json(stored_keys: SecretKeys) -> None:
    assert stored_keys.signing_seed is not None
    renderings = [
        repr(stored_keys),
        f"{stored_keys} {stored_keys.curve_secret} {stored_keys.signing_seed!a}",
        json.dumps(stored_keys, default=repr),
        repr(stored_keys._asdict()),
        str([stored_keys]),
    ]
    for text in renderings:
        assert "<secret>" in text
        assert stored_keys.curve_secret.decode() not in text
        assert stored_keys.signing_seed.hex() not in text
        assert bytes.__repr__(stored_keys.signing_seed) not in text


DAMAGES: dict[str, Callable[[str], str]] = {
    "empty": lambda text: "",
    "no TOML": lambda text: text.replace('"', "", 1),
    "not UTF-8": lambda text: text + "\udcff",
    "too deep": lambda text: "x = " + "[" * 4_000,
    "too long": lambda text: text + "#" * 4_096,
    "a number": lambda text: text.replace(f'"{CREATED}"', "3"),
    "a field more": lambda text: text + 'note = "x"\n',
    "a field less": lambda text: text[text.index("\n") + 1 :],
    "not a principal": lambda text: text.replace("server:a", "server:"),
    "no time": lambda text: text.replace(CREATED, "2026-02-30T12:00:00Z"),
    "another time zone": lambda text: text.replace(CREATED, "2026-01-31T12:00:00+05:00"),
    "a short key": lambda text: re.sub('(curve_secret = ").', r"\1", text),
    "no Z85": lambda text: re.sub('(curve_secret = ").', r"\1~", text),
    "halves of two keys": lambda text: text.replace(text.split('"')[3], z85.encode(bytes(32)).decode()),
    "a short seed": lambda text: re.sub('(signing_seed = ")..', r"\1", text),
    "a seed in capitals": lambda text: re.sub('(signing_seed = ")..', r"\1AB", text),
    "a faculty with a seed": lambda text: text.replace("server:a", "faculty:1"),
}


@pytest.mark.parametrize("damage", DAMAGES)
def test_damaged_secret_is_refused_without_quoting_it(tmp_path: Path, stored_keys: SecretKeys, damage: str) -> None:
    path = secret_path(tmp_path, server("a"))
    path.write_bytes(DAMAGES[damage](path.read_text()).encode(errors="surrogateescape"))
    message = load_error(tmp_path)
    assert message.startswith(f"{path} is not a valid key file: ")
    assert stored_keys.curve_secret.decode()[:8] not in message


def test_key_path_that_is_not_a_regular_file_is_refused_without_blocking(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe.toml")
    for path in (tmp_path / "pipe.toml", Path("/dev/zero"), tmp_path):
        with pytest.raises(KeysError, match=r"it is not a regular file|Is a directory"):
            load_public_key(path)


def test_secret_file_is_refused_as_a_public_key(tmp_path: Path, stored_keys: SecretKeys) -> None:
    with pytest.raises(KeysError, match="contains a secret key, which must not be shared") as raised:
        load_public_key(secret_path(tmp_path, server("a")))
    assert stored_keys.curve_secret.decode() not in str(raised.value)


def test_public_key_that_overflows_z85_is_refused(tmp_path: Path) -> None:
    add_to_allow_list(tmp_path, new_keys(WITNESS, CREATED).public)
    (path,) = allowed_directory(tmp_path).iterdir()
    curve = load_public_key(path).curve.decode()
    path.write_text(path.read_text().replace(curve, "#" * 40))
    with pytest.raises(KeysError, match="curve_public must be a key in Z85"):
        load_public_key(path)


def test_revoking_removes_one_or_all_keys_of_only_that_principal(tmp_path: Path) -> None:
    server_keys = [new_keys(server("a"), CREATED).public for _ in range(3)]
    other_key = new_keys(server(f"a.{server_keys[0].fingerprint}"), CREATED).public
    for public in (*server_keys, other_key):
        add_to_allow_list(tmp_path, public)
    assert remove_from_allow_list(tmp_path, server("a"), server_keys[0].fingerprint) == (server_keys[0].fingerprint,)
    assert remove_from_allow_list(tmp_path, server("a"), server_keys[0].fingerprint) == ()
    assert remove_from_allow_list(tmp_path, server("a")) == tuple(
        sorted(public.fingerprint for public in server_keys[1:])
    )
    assert [path.name for path in allowed_directory(tmp_path).iterdir()] == [public_key_file_name(other_key)]
    assert remove_from_allow_list(tmp_path / "none", server("a")) == ()


@pytest.mark.slow
def test_full_allow_list_refuses_a_new_key(tmp_path: Path) -> None:
    public = new_keys(WITNESS, CREATED).public
    add_to_allow_list(tmp_path, public)
    for i in range(ALLOWED_FILES_MAX - 1):
        (allowed_directory(tmp_path) / f"{i}").touch()
    add_to_allow_list(tmp_path, public)
    with pytest.raises(KeysError, match=r"limit 10000\); revoke unused keys"):
        add_to_allow_list(tmp_path, new_keys(WITNESS, CREATED).public)


plain_name = st.text("ab-_.0all", min_size=1, max_size=6).filter(lambda name: not name.startswith("."))
number = st.integers(0, 120).map(str)
any_principal = st.one_of(
    st.builds(Principal, st.sampled_from(["server", "operator", "auditor"]), plain_name),
    st.builds(Principal, st.just("faculty"), number),
    st.builds(lambda f, p: Principal("program", f"{f}/{p}"), number, number | st.just("*")),
    st.just(WITNESS),
)


@given(any_principal, any_principal)
def test_principals_have_distinct_and_safe_file_names(first: Principal, second: Principal) -> None:
    assert principal(str(first)) == first
    assert (file_name(first) == file_name(second)) == (first == second)
    assert owner_of(file_name(first), KINDS) == first
    assert "/" not in file_name(first)
    assert not file_name(first).startswith(".")
