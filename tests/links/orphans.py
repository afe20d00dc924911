"""Detect that the process which created a temporary resource has exited."""

from __future__ import annotations

from pathlib import Path


def is_gone(pid: str) -> bool:
    """Return True if the process does not exist or is a zombie."""
    try:
        return Path(f"/proc/{int(pid)}/stat").read_text(encoding="utf-8").rpartition(")")[2].split()[0] == "Z"
    except (FileNotFoundError, ProcessLookupError):
        return True
