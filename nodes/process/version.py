"""Aulario's version: `RELEASE` plus the time of the latest commit, so that it increases with every commit.

The build also loads this module, so it must not import anything from the project.
"""

from __future__ import annotations

import subprocess
from datetime import UTC, datetime
from functools import cache
from importlib import metadata
from pathlib import Path
from typing import Final

RELEASE: Final = "0.2"
_HOME: Final = Path(__file__).parents[2]


@cache
def version() -> str:
    """Return the version of this checkout or of the installed package."""
    return version_of(_HOME) if (_HOME / "pyproject.toml").exists() else metadata.version("aulario")


def version_of(folder: Path) -> str:
    """Return the version of a checkout. Without git history, use the newest source file's modification time."""
    newest = _commit_time(folder) or max(int(file.stat().st_mtime) for file in folder.glob("[!.]*/**/*.py"))
    modified_at = datetime.fromtimestamp(newest, UTC)
    return f"{RELEASE}.{modified_at:%Y%m%d}.{int(modified_at.strftime('%H%M%S'))}"


def _commit_time(folder: Path) -> int | None:
    """Return the Unix time of the latest commit, or None if git or the repository is unavailable."""
    if not (folder / ".git").exists():  # git could otherwise find an unrelated repository in a parent directory
        return None
    command = ["git", "-C", str(folder), "log", "-1", "--format=%ct"]
    try:
        return int(subprocess.run(command, capture_output=True, text=True, check=True, timeout=20).stdout)
    except (OSError, ValueError, subprocess.SubprocessError):
        return None
