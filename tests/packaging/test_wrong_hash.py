"""pip refuses a package if one digit of its locked hashes is changed."""

import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.waiting import WITHIN_S

REPOSITORY = Path(__file__).parents[2]
PACKAGE = "click"
"""A small, pure Python package."""


def locked() -> str:
    """Return the package's entry in the lock file."""
    text = (REPOSITORY / "requirements.lock").read_text()
    match = re.search(rf"^{PACKAGE}==\S+ \\\n(?:    --hash=\S+(?: \\)?\n)+", text, re.MULTILINE)
    assert match, f"{PACKAGE} is in the lock"
    return match[0]


def install(requirement: str, directory: Path) -> subprocess.CompletedProcess[str]:
    """Install as `make setup` does, but into a separate directory and without the cache."""
    directory.mkdir()
    lock = directory / "requirements.lock"
    lock.write_text(requirement)
    target = ("--target", str(directory / "installed"), "--no-deps", "--no-cache-dir", "--disable-pip-version-check")
    return subprocess.run(
        [sys.executable, "-m", "pip", "install", "--require-hashes", *target, "-r", str(lock)],
        capture_output=True,
        text=True,
        timeout=WITHIN_S,
        check=False,
    )


def test_a_package_with_another_hash_than_the_locked_one_is_not_installed(tmp_path: Path) -> None:
    process = install(locked(), tmp_path / "sound")
    if process.returncode != 0 and "DO NOT MATCH THE HASHES" not in process.stderr:
        pytest.skip(f"no registry gives {PACKAGE} here: {process.stderr.strip().splitlines()[-1:]}")
    assert process.returncode == 0, process.stderr
    assert (tmp_path / "sound" / "installed" / PACKAGE).is_dir()

    def changed(match: re.Match[str]) -> str:
        return match[1] + ("0" if match[2] != "0" else "1")

    tampered = install(re.sub(r"(sha256:[0-9a-f]{63})([0-9a-f])", changed, locked()), tmp_path / "wrong")
    assert tampered.returncode != 0
    assert "DO NOT MATCH THE HASHES" in tampered.stderr
    assert not (tmp_path / "wrong" / "installed" / PACKAGE).exists()
