"""The descriptor reserve lets a process open its own files when connections have used up all other descriptors."""

import errno
import os
import resource
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest

from es import durable_files, file_descriptors
from nodes.keys import principals
from nodes.keys.public_keys import new_keys
from nodes.keys.secret_keys import load_secret, save_secret
from nodes.replication import witness_state_file
from nodes.replication.signed_checkpoints import files
from nodes.rooms.faculty import program_registry


@pytest.fixture
def exhausted_limit() -> Iterator[int]:
    """Lower the soft limit so that no descriptor is free, and yield it. The hard limit is unchanged."""
    old_limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    lowest_fd = os.open(os.devnull, os.O_RDONLY)
    resource.setrlimit(resource.RLIMIT_NOFILE, (lowest_fd + 1, old_limits[1]))
    try:
        with pytest.raises(OSError, match="Too many open files"):
            os.open(os.devnull, os.O_RDONLY)
        yield lowest_fd + 1
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, old_limits)
        os.close(lowest_fd)


def test_register_is_saved_when_descriptors_are_exhausted(tmp_path: Path, exhausted_limit: int) -> None:
    witness_state_file.save(tmp_path / "register", b"record")
    assert resource.getrlimit(resource.RLIMIT_NOFILE)[0] == exhausted_limit, "the soft limit must be restored"
    with pytest.raises(OSError, match="Too many open files"):
        witness_state_file.load(tmp_path / "register")


def test_log_file_grows_when_descriptors_are_exhausted(tmp_path: Path, exhausted_limit: int) -> None:
    os.mknod(tmp_path / "log")
    durable_files.preallocate(tmp_path / "log", 100)
    assert (tmp_path / "log").stat().st_size == 100


def test_programs_checkpoints_and_keys_are_accessible_when_descriptors_are_exhausted(
    tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    keys = new_keys(principals.WITNESS, "2026-01-31T12:00:00Z")
    save_secret(tmp_path, keys)
    request.getfixturevalue("exhausted_limit")
    program_registry.save(tmp_path, "{}")
    files.append(tmp_path / "checkpoints", b"", durable=True)
    assert load_secret(tmp_path, principals.WITNESS) == keys


def test_descriptor_reserve_retries_once_on_emfile_but_not_on_other_errors() -> None:
    attempts: list[int] = []

    def fail(error: int) -> int:
        attempts.append(error)
        raise OSError(error, os.strerror(error))

    for error, expected_attempts in ((errno.EMFILE, 2), (errno.ENOSPC, 1)):
        with pytest.raises(OSError, match=os.strerror(error)):
            file_descriptors.call_with_spare_descriptors(partial(fail, error))
        assert attempts.count(error) == expected_attempts


def test_soft_limit_is_raised_to_the_hard_limit_minus_the_reserve() -> None:
    old_limits = resource.getrlimit(resource.RLIMIT_NOFILE)
    try:
        soft_limit = file_descriptors.reserve_descriptors()
        assert resource.getrlimit(resource.RLIMIT_NOFILE) == (soft_limit, old_limits[1])
        assert soft_limit + file_descriptors.RESERVED in (old_limits[1], file_descriptors.DESCRIPTORS_MAX)
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, old_limits)
