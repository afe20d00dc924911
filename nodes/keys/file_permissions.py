"""Reject key directories that other local users can modify, because they could allow their own keys.

Everything under `keys` must belong to root or to the user running this process, and only the owner may have write
access. When running as root, the owner of the directory is trusted as well. Other users must also be unable to replace
`keys` with another directory.
"""

import grp
import os
import pwd
from collections.abc import Collection
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from shlex import quote
from stat import S_ISDIR, S_ISVTX, S_IWGRP, S_IWOTH
from typing import Final

from nodes.keys.key_file import KeysError

ALLOWED: Final = "allowed"
"""Name of the subdirectory of `keys` that holds the allow-list."""

_OTHERS_WRITE: Final = S_IWGRP | S_IWOTH


class KeysUntrusted(KeysError):
    """Other users could have modified the keys. The message says how to fix the permissions."""


def trusted_owners(directory: Path) -> Collection[int]:
    """Return the user ids that may own files in the key directory. Raises OSError."""
    uid = os.geteuid()
    return {0, uid} if uid else {0, directory.stat().st_uid}


def check_not_writable_by_others(path: Path, status: os.stat_result, owners: Collection[int]) -> None:
    """Raise KeysUntrusted if a user other than `owners` can modify the file or directory."""
    if status.st_uid not in owners:
        raise KeysUntrusted(
            f"{path} belongs to another user (id {status.st_uid}), who could let any key connect; "
            "check the allow-list for unknown keys, then change the owner"
        )
    if status.st_mode & _OTHERS_WRITE:
        recursive = "-R " if S_ISDIR(status.st_mode) else ""  # its files have usually changed with it
        raise KeysUntrusted(
            f"{path} is writable by other users; check the allow-list for unknown keys, "
            f"then run `chmod {recursive}go-w {quote(str(path))}`"
        )


def check_directory_trusted(directory: Path, owners: Collection[int]) -> None:
    """Raise KeysUntrusted if other users can modify or replace the key directory or its allow-list.

    All parent directories are checked too. May also raise OSError.
    """
    check_not_writable_by_others(directory, directory.stat(), owners)
    with suppress(FileNotFoundError):
        check_not_writable_by_others(directory / ALLOWED, (directory / ALLOWED).stat(), owners)
    absolute_path = directory.absolute()
    for parent in _all_parents(absolute_path, os.path.realpath(absolute_path)):
        status = parent.stat()
        if _others_can_rename(status):
            raise KeysUntrusted(
                f"{parent} is writable by other users, who could replace {directory}; "
                f"run `chmod go-w {quote(str(parent))}`"
            )


@lru_cache(maxsize=16)  # every process checks its key directory about once a second
def _all_parents(path: Path, real_path: str) -> tuple[Path, ...]:
    return tuple(dict.fromkeys((*path.parents, *Path(real_path).parents)))


def _others_can_rename(status: os.stat_result) -> bool:
    """Return whether other users can rename entries in a directory.

    In a sticky directory, users can rename only their own entries. Group write access is harmless if the owner is the
    group's only member (umask 002).
    """
    if status.st_mode & S_ISVTX:
        return False
    is_group_writable = status.st_mode & S_IWGRP and not _is_private_group(status.st_uid, status.st_gid)
    return bool(status.st_mode & S_IWOTH or is_group_writable)


@lru_cache(maxsize=64)
def _is_private_group(uid: int, gid: int) -> bool:
    try:
        user = pwd.getpwuid(uid)
        group = grp.getgrgid(gid)
    except KeyError:
        return False
    return (user.pw_gid, user.pw_name) == (gid, group.gr_name) and set(group.gr_mem) <= {user.pw_name}
