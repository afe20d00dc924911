"""On a full or read-only disk, a command names the file and the cause in one line and exits with status 3."""

import os
import shutil
from contextlib import suppress
from pathlib import Path

import pytest

from tests.unit.ops.command import aulario
from tests.unit.ops.small_disk import disk as disk
from tests.unit.ops.small_disk import mount

pytestmark = pytest.mark.slow

FULL, READ_ONLY = "No space left on device", "Read-only file system"
WRITING = (
    ("up", "--dir"),
    ("report",),
    ("keys", "rotate", "server:b", "--dir"),
    ("prometheus", "--write-only", "--dir"),
)


def fill(disk: Path) -> None:
    """Fill the disk completely."""
    with (disk / "fill").open("wb", buffering=0) as file, suppress(OSError):
        while True:
            file.write(bytes(os.sysconf("SC_PAGE_SIZE")))


def refused(cause: str, disk: Path, *command: str | Path) -> None:
    process = aulario(*command)
    assert (process.returncode, process.stdout, process.stderr.count("\n")) == (3, "", 1), process.stderr
    assert process.stderr.startswith("Error: ")
    assert f"{disk}/" in process.stderr
    assert cause in process.stderr


def test_init_and_up_fail_cleanly_on_a_full_disk(disk: Path) -> None:
    refused(FULL, disk, "init", "--dir", disk / "c", "--faculties", "1")
    refused(FULL, disk, "up", "--dir", disk / "c")


@pytest.mark.parametrize("cause", [FULL, READ_ONLY])
def test_write_failure_names_the_file_and_the_cause(history: Path, disk: Path, cause: str) -> None:
    mount("-o", "remount,size=2m", disk)
    cluster = disk / "c"
    shutil.copytree(history, cluster, ignore=shutil.ignore_patterns("disk"))
    if cause == READ_ONLY:
        mount("-o", "remount,ro", disk)
    else:
        fill(disk)
    for command in WRITING:
        refused(cause, disk, *command, cluster)
    if cause == READ_ONLY:
        refused(cause, disk, "server", "a", "--dir", cluster)
        refused(cause, disk, "witness", "--dir", cluster, "--log-file", disk / "said")
