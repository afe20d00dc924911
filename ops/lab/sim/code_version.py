"""Identify the code version, because a seed reproduces a schedule only with the same code."""

import subprocess
from importlib.metadata import version
from pathlib import Path

CHECKOUT = Path(__file__).parents[3]


def code_revision() -> str:
    """Return the checkout's commit, with `+changes` if it is modified, or else the installed package's version."""
    if (CHECKOUT / ".git").exists():
        try:
            commit = _run_git("rev-parse", "--short=12", "HEAD")
            return f"{commit}+changes" if _run_git("status", "--porcelain") else commit
        except OSError, subprocess.SubprocessError:
            pass  # git is missing or cannot read the checkout: fall back to the package version
    return version("aulario")


def _run_git(*arguments: str) -> str:
    process = subprocess.run(["git", *arguments], cwd=CHECKOUT, capture_output=True, text=True, check=True, timeout=10)
    return process.stdout.strip()
