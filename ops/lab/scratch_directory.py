"""Temporary directories and free port ranges for throwaway clusters on this host."""

from __future__ import annotations

import os
import secrets
import shutil
import socket
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import click

from nodes.config.cluster import BASE_PORTS, HOST
from ops.cluster.launcher import undisturbed
from ops.lab.check_results import UnsupportedHost
from ops.terminal.exit_codes import UNREACHABLE, CommandExit

BASE_PORTS_TRIED: Final = range(20_000, 32_000, BASE_PORTS)
"""The candidate base ports, all below the kernel's ephemeral port range."""

CLAIMS_KEPT: Final = 3
_claims: dict[int, int] = {}
"""The base ports most recently claimed by this process, mapped to the file descriptors that hold the claims."""


@dataclass(slots=True)
class ScratchDirectory:
    """A temporary directory. Set `is_kept` to prevent its removal, for example to investigate a failure."""

    path: Path
    is_kept: bool = False


@contextmanager
def scratch_directory(purpose: str) -> Iterator[ScratchDirectory]:
    """Create a temporary directory and remove it on exit.

    If the block raises, the directory is kept and its path is printed to stderr, except on Ctrl-C or `UnsupportedHost`.
    """
    scratch = ScratchDirectory(Path(tempfile.mkdtemp(prefix=f"aulario-{purpose}-")))
    try:
        yield scratch
    except Exception as error:
        scratch.is_kept = not isinstance(error, UnsupportedHost)
        if scratch.is_kept:
            click.echo(f"the cluster's directory is kept: {scratch.path}", err=True)
        raise
    finally:
        if not scratch.is_kept:
            with undisturbed():
                shutil.rmtree(scratch.path)


def free_base_port(ports: int = BASE_PORTS) -> int:
    """Return the first port of a range of `ports` free ports, or raise `CommandExit` if there is none.

    Concurrent processes get different ranges as long as enough are available.
    """
    begin = secrets.randbelow(len(BASE_PORTS_TRIED))
    bases: list[int] = [*BASE_PORTS_TRIED[begin:], *BASE_PORTS_TRIED[:begin]]
    claimed_by_others: list[int] = []
    for base in bases:
        if all(_is_free(port) for port in range(base, base + ports)):
            if _claim(base):
                return base
            claimed_by_others.append(base)
    if not claimed_by_others:
        raise CommandExit(
            f"could not find {ports} consecutive free ports between {BASE_PORTS_TRIED[0]} and 32000", UNREACHABLE
        )
    return claimed_by_others[0]


def _claim(base: int) -> bool:
    """Reserve a base port host-wide, and return False if another process has already reserved it.

    A reservation is needed because the ports appear free until the cluster listens on them.
    """
    if base not in _claims:
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0aulario-ports-{base}")
        except OSError:
            claim.close()
            return False
        _claims[base] = claim.detach()
        while len(_claims) > CLAIMS_KEPT:
            os.close(_claims.pop(next(iter(_claims))))
    return True


def _is_free(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) != 0
