"""Aulario's version: `0.11.0` for the commit tagged `v0.11.0`, and `0.11.0+DATE.TIME` for any other commit.

The suffix lets `aulario status` tell two builds apart, and makes pip install a later commit as an upgrade.

The build also loads this module, so it must not import anything from the project. It must also work under an
older Python, so that pip can say which version is needed.
"""

import subprocess
from datetime import datetime, timezone
from functools import cache
from importlib import metadata
from pathlib import Path
from typing import Final

RELEASE: Final = "0.11.0"
_HOME: Final = Path(__file__).parents[2]


@cache
def version() -> str:
    """Return the version of this checkout or of the installed package."""
    return version_of(_HOME) if (_HOME / "pyproject.toml").exists() else metadata.version("aulario")


def describe_version(package_version: str) -> str:
    """Format a version for people, such as `0.11.0 (build 20270105.22515)`."""
    release, _, build = package_version.partition("+")
    return f"{release} (build {build})" if build else release


def version_of(folder: Path) -> str:
    """Return the version of a checkout. Without git history, use the newest source file's modification time."""
    if (folder / "PKG-INFO").exists():  # a source distribution, whose files all have the same fixed time
        return metadata.PathDistribution(folder).version
    if f"v{RELEASE}" in _git_output(folder, "tag", "--points-at", "HEAD").split():
        return RELEASE
    commit_time = _git_output(folder, "log", "-1", "--no-show-signature", "--format=%ct")
    newest = commit_time or max(file.stat().st_mtime for file in folder.glob("[!.]*/**/*.py"))
    modified_at = datetime.fromtimestamp(int(newest), timezone.utc)
    return f"{RELEASE}+{modified_at:%Y%m%d}.{int(modified_at.strftime('%H%M%S'))}"


def _git_output(folder: Path, *arguments: str) -> str:
    """Return what a git command prints, or "" if git or the repository is unavailable."""
    if not (folder / ".git").exists():  # git could otherwise find an unrelated repository in a parent directory
        return ""
    command = ["git", "-C", str(folder), *arguments]
    try:
        return subprocess.run(command, capture_output=True, text=True, check=True, timeout=20).stdout
    except (OSError, subprocess.SubprocessError):
        return ""
