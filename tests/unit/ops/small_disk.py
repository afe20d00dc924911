"""A disk that fills up at once."""

import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest


def mount(*arguments: str | Path) -> None:
    if subprocess.run(["mount", *map(str, arguments)], capture_output=True).returncode:
        pytest.skip("mounting a small disk is not permitted here")


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[Path]:
    """Mount a tmpfs of one page."""
    mount_point = tmp_path / "disk"
    mount_point.mkdir()
    mount("-t", "tmpfs", "-o", "size=4k", "tmpfs", mount_point)
    yield mount_point
    subprocess.run(["umount", str(mount_point)], check=True)
