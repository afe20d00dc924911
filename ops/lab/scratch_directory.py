"""Temporary directories and free port ranges for throwaway clusters on this host."""

import errno
import os
import secrets
import shutil
import socket
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import click

from nodes.config.cluster import BASE_PORTS, HOST
from nodes.process.interrupts import ignore_interrupts
from ops.config.directory import is_cluster_directory
from ops.errors import REFUSED, UNREACHABLE, OperationError
from ops.lab.check_results import UnsupportedHost

BASE_PORTS_TRIED: Final = range(20_000, 32_000, BASE_PORTS)
"""The candidate base ports, all below the kernel's ephemeral port range."""

CLAIMS_KEPT: Final = 6
_claims: dict[int, int] = {}
"""The blocks of ports claimed by this process, oldest first, by first port, with the descriptors that hold them."""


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
            with ignore_interrupts():
                shutil.rmtree(scratch.path)


@contextmanager
def new_cluster_directory(purpose: str, requested_path: Path | None, *, keep: bool) -> Iterator[Path]:
    """Yield the requested directory, or a temporary one that stays after a failure, and after success if `keep`."""
    if requested_path is not None:
        if is_cluster_directory(requested_path.absolute()):
            message = f"{requested_path} already contains a cluster: give the {purpose} a new directory"
            raise OperationError(message, REFUSED)
        yield requested_path.absolute()
        return
    with scratch_directory(purpose) as scratch:
        yield scratch.path
        scratch.is_kept = keep


def find_free_base_port(ports: int = BASE_PORTS) -> int:
    """Return the first port of a range of `ports` free ports, or raise `OperationError` if there is none.

    Concurrent processes get different ranges as long as enough are available.
    """
    start_index = secrets.randbelow(len(BASE_PORTS_TRIED))
    bases: list[int] = [*BASE_PORTS_TRIED[start_index:], *BASE_PORTS_TRIED[:start_index]]
    for base in bases:
        if _reserve_ports_if_free(range(base, base + ports)):
            return base
    for base in bases:
        if all(map(_is_port_free, range(base, base + ports))):
            return base
    raise OperationError(
        f"could not find {ports} consecutive free ports between {BASE_PORTS_TRIED[0]} and 32000", UNREACHABLE
    )


def _reserve_ports_if_free(ports: range) -> bool:
    """Reserve every block of `ports` host-wide. Return False if one is reserved by another process or a port is in use.

    A reservation is needed because the ports appear free until the cluster listens on them, and while it restarts.
    """
    with ExitStack() as claims:
        new = {
            block: claims.enter_context(socket.socket(socket.AF_UNIX))
            for block in ports[::BASE_PORTS]
            if block not in _claims
        }
        try:
            for block, claim in new.items():
                claim.bind(f"\0aulario-ports-{block}")
        except OSError:
            return False
        if not all(map(_is_port_free, ports)):
            return False
        for block in ports[::BASE_PORTS]:
            _claims[block] = new[block].detach() if block in new else _claims.pop(block)
    _release_unused_claims()
    return True


def _release_unused_claims() -> None:
    """Release the blocks on which nothing listens, except the newest, whose clusters may not have started yet."""
    for block in list(_claims)[:-CLAIMS_KEPT]:
        if all(map(_is_port_free, range(block, block + BASE_PORTS))):
            os.close(_claims.pop(block))


def _is_port_free(port: int) -> bool:
    """Probe by binding, which a server on that port does not notice."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((HOST, port))
        except OSError as error:
            return error.errno != errno.EADDRINUSE
    return True
