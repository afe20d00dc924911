"""The allow-list reflects the current key files, and ignores any key file that cannot be trusted."""

import errno
import os
from pathlib import Path

import pytest

from nodes.keys.allow_list import AllowList
from nodes.keys.public_keys import (
    ALLOWED_FILES_MAX,
    PublicKeys,
    add_to_allow_list,
    allowed_directory,
    new_keys,
    public_key_file_name,
    remove_from_allow_list,
)
from nodes.rooms.principals import WITNESS, Principal, faculty, server

OWNER, OTHER_USER, OTHER_GROUP = 54_321, 12_345, 12_345
EARLY, LATE = "2026-01-31T12:00:00Z", "2026-01-31T12:00:01Z"


def allow(directory: Path, owner: Principal, created: str = EARLY) -> PublicKeys:
    public = new_keys(owner, created).public
    add_to_allow_list(directory, public)
    return public


def path_of(directory: Path, public: PublicKeys) -> Path:
    return allowed_directory(directory) / public_key_file_name(public)


def test_adding_or_removing_a_key_file_takes_effect_on_refresh(tmp_path: Path) -> None:
    key = allow(tmp_path, server("a"))
    allow_list = AllowList(tmp_path)
    assert allow_list.principal_of(key.curve) == server("a")
    assert allow_list.is_allowed(server("a"), key.fingerprint)
    assert not allow_list.is_allowed(server("b"), key.fingerprint)
    assert not allow_list.refresh()

    other_key = allow(tmp_path, faculty(3))
    assert allow_list.principal_of(other_key.curve) is None
    assert allow_list.refresh()
    assert allow_list.all() == (other_key, key)

    remove_from_allow_list(tmp_path, server("a"))
    assert allow_list.refresh()
    assert allow_list.principal_of(key.curve) is None
    assert not allow_list.is_allowed(server("a"), key.fingerprint)
    assert (allow_list.all(), allow_list.problems) == ((other_key,), ())


def test_the_newest_key_of_several_is_the_one_created_last(tmp_path: Path) -> None:
    late_key = allow(tmp_path, WITNESS, LATE)
    allow(tmp_path, WITNESS)
    allow_list = AllowList(tmp_path)
    assert allow_list.newest(WITNESS) == late_key
    tied_key = allow(tmp_path, WITNESS, LATE)
    allow_list.refresh()
    assert allow_list.newest(WITNESS) == max(late_key, tied_key, key=lambda public: public.fingerprint)
    assert len([public for public in allow_list.all() if public.principal == WITNESS]) == 3
    assert allow_list.newest(server("a")) is None


def test_missing_directory_allows_no_key_until_it_is_created(tmp_path: Path) -> None:
    allow_list = AllowList(tmp_path)
    assert allow_list.all() == ()
    assert allow_list.problems == (f"{tmp_path}/allowed is missing; no keys are allowed",)
    key = allow(tmp_path, WITNESS)
    assert allow_list.refresh()
    assert (allow_list.principal_of(key.curve), len(allow_list.problems)) == (WITNESS, 0)
    path_of(tmp_path, key).unlink()
    allowed_directory(tmp_path).rmdir()
    assert allow_list.refresh()
    assert allow_list.principal_of(key.curve) is None


def test_key_listed_for_two_principals_is_ignored_until_one_is_revoked(tmp_path: Path) -> None:
    key = allow(tmp_path, faculty(1))
    allow_list = AllowList(tmp_path)
    add_to_allow_list(tmp_path, key._replace(principal=faculty(2)))
    assert allow_list.refresh()
    assert allow_list.principal_of(key.curve) is None
    assert allow_list.newest(faculty(1)) is None
    assert allow_list.problems == (
        f"key {key.fingerprint} is ignored because it has several principals: faculty:1, faculty:2",
    )
    remove_from_allow_list(tmp_path, faculty(2))
    assert allow_list.refresh()
    assert (allow_list.principal_of(key.curve), len(allow_list.problems)) == (faculty(1), 0)


def test_invalid_key_file_is_reported_and_skipped_until_it_is_fixed(tmp_path: Path) -> None:
    good_key, bad_key = allow(tmp_path, server("a")), allow(tmp_path, server("b"))
    text = path_of(tmp_path, bad_key).read_text()
    allow_list = AllowList(tmp_path)
    path_of(tmp_path, bad_key).write_text(text.replace("server:b", "server:"))
    os.mkfifo(allowed_directory(tmp_path) / "pipe.toml")
    (allowed_directory(tmp_path) / "dangling.toml").symlink_to("nowhere")
    (allowed_directory(tmp_path) / ".server-c.toml.new").write_text("half of one")
    assert allow_list.refresh()
    assert allow_list.all() == (good_key,)
    assert len(allow_list.problems) == 3
    assert not allow_list.refresh()

    path_of(tmp_path, bad_key).write_text(text)
    assert allow_list.refresh()
    assert set(allow_list.all()) == {good_key, bad_key}
    assert len(allow_list.problems) == 2


def test_key_file_with_the_wrong_name_is_ignored(tmp_path: Path) -> None:
    """Revocation finds files by name, so a renamed file would survive it."""
    key = allow(tmp_path, WITNESS)
    path_of(tmp_path, key).rename(allowed_directory(tmp_path) / "witness.toml")
    allow_list = AllowList(tmp_path)
    assert allow_list.all() == ()
    assert allow_list.problems == (f"{tmp_path}/allowed/witness.toml must be named {public_key_file_name(key)}",)


@pytest.mark.parametrize("mode", [0o646, 0o664])
def test_key_file_writable_by_other_users_is_ignored(tmp_path: Path, mode: int) -> None:
    key = allow(tmp_path, WITNESS)
    allow_list = AllowList(tmp_path)
    path_of(tmp_path, key).chmod(mode)
    assert allow_list.refresh()
    assert allow_list.all() == ()
    assert allow_list.problems[0].startswith(f"{path_of(tmp_path, key)} is writable by other users")
    path_of(tmp_path, key).chmod(0o644)
    assert allow_list.refresh()
    assert allow_list.all() == (key,)


@pytest.mark.parametrize("place", [".", "allowed", "..", "../.."])
@pytest.mark.parametrize("mode", [0o775, 0o757])
def test_changes_under_a_directory_writable_by_others_are_ignored_until_it_is_fixed(
    tmp_path: Path, place: str, mode: int
) -> None:
    directory = tmp_path / "c" / "keys"
    key = allow(directory, WITNESS)
    allow_list = AllowList(directory)
    path = (directory / place).resolve()
    path.chmod(mode)
    if os.geteuid() == 0:
        os.chown(path, -1, OTHER_GROUP)
    elif place.startswith("..") and mode == 0o775:
        pytest.skip("a parent in the user's private group is trusted, and only root can assign any other group")
    planted_key = allow(directory, server("a"))
    path_of(directory, key).unlink()
    path.chmod(mode)  # allowing a key resets the mode of `allow_list`
    assert not allow_list.refresh()
    assert allow_list.all() == (key,)
    assert (len(allow_list.problems), f"go-w {path}`" in allow_list.problems[0]) == (1, True)
    assert AllowList(directory).all() == (), "a new allow-list must trust no key"
    path.chmod(0o755)
    assert allow_list.refresh()
    assert (allow_list.all(), allow_list.problems) == ((planted_key,), ())


def test_world_writable_parent_with_the_sticky_bit_is_accepted(tmp_path: Path) -> None:
    key = allow(tmp_path / "c", WITNESS)
    tmp_path.chmod(0o1777)
    assert AllowList(tmp_path / "c").all() == (key,)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can change a file's owner")
@pytest.mark.parametrize("place", ["file", "allowed", "keys"])
def test_key_file_or_directory_owned_by_another_user_is_ignored(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, place: str
) -> None:
    """When running as root, the owner of the keys directory counts as the current user."""
    directory = tmp_path / "keys"
    key = allow(directory, WITNESS)
    for path in (directory, allowed_directory(directory), path_of(directory, key)):
        os.chown(path, OWNER, OWNER)
    assert AllowList(directory).all() == (key,)
    monkeypatch.setattr(os, "geteuid", lambda: OWNER)
    assert AllowList(directory).all() == (key,)
    path = {"file": path_of(directory, key), "allowed": allowed_directory(directory), "keys": directory}[place]
    os.chown(path, OTHER_USER, -1)
    allow_list = AllowList(directory)
    assert allow_list.all() == ()
    assert allow_list.problems[0].startswith(f"{path} belongs to another user (id {OTHER_USER})")


def test_an_unchanged_file_is_not_read_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for i in range(5):
        allow(tmp_path, faculty(i))
    allow_list = AllowList(tmp_path)
    new_key = allow(tmp_path, faculty(7))
    opened_files: list[str] = []
    real_open = os.open

    def recording_open(path: Path, flags: int, mode: int) -> int:
        opened_files.append(path.name)
        return real_open(path, flags, mode)

    monkeypatch.setattr(os, "open", recording_open)
    assert allow_list.refresh()
    assert not allow_list.refresh()
    assert opened_files == [public_key_file_name(new_key)]


def test_key_file_that_failed_to_open_is_retried_on_refresh(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    key = allow(tmp_path, WITNESS)

    def no_descriptor_left(path: Path, flags: int, mode: int) -> int:
        raise OSError(errno.EMFILE, os.strerror(errno.EMFILE))

    with monkeypatch.context() as patched:
        patched.setattr(os, "open", no_descriptor_left)
        allow_list = AllowList(tmp_path)
    assert allow_list.problems == (f"{path_of(tmp_path, key)}: Too many open files",)
    assert allow_list.refresh()
    assert (allow_list.all(), len(allow_list.problems)) == ((key,), 0)


@pytest.mark.slow
def test_too_many_key_files_disable_the_allow_list(tmp_path: Path) -> None:
    allow(tmp_path, WITNESS)
    for i in range(ALLOWED_FILES_MAX):
        (allowed_directory(tmp_path) / f".{i}").touch()
    allow_list = AllowList(tmp_path)
    assert allow_list.all() == ()
    assert allow_list.problems == (f"{tmp_path}/allowed holds more than 10000 files; no keys are allowed",)
