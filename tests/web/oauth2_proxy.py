"""A real oauth2-proxy with the configuration in docs/nginx."""

import os
import secrets
import shutil
import socket
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import pytest

from nodes.process.parent_death import die_with_parent
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import WITHIN_S, wait_for
from tests.web.nginx import documented_config


@contextmanager
def oauth2_proxy(directory: Path, issuer: str) -> Iterator[int]:
    """Run oauth2-proxy for the OIDC provider `issuer`, and return its port."""
    prefix = Path(sys.prefix, "oauth2-proxy")
    program = shutil.which("oauth2-proxy", path=f"{os.environ['PATH']}:{prefix}/bin")
    if program is None:
        pytest.skip(f"could not find oauth2-proxy; run: micromamba create -p {prefix} -c conda-forge oauth2-proxy")
    port = find_free_base_port(1)
    replacements = {
        "https://login.example.edu": issuer,
        "127.0.0.1:4180": f"127.0.0.1:{port}",
        "COOKIE_SECRET": secrets.token_hex(16),
    }
    config, log = directory / "oauth2-proxy.cfg", directory / "oauth2-proxy.log"
    config.write_text(documented_config(config.name, replacements))
    with log.open("wb") as output:
        process = subprocess.Popen(
            [program, "--config", config],
            stdout=output,
            stderr=output,
            preexec_fn=partial(die_with_parent, os.getpid()),
        )
    try:
        wait_for(lambda: process.poll() is not None or _is_listening(port), "an oauth2-proxy that listens")
        assert process.poll() is None, log.read_text()
        yield port
    finally:
        process.terminate()
        process.wait(WITHIN_S)


def _is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
