"""A temporary cluster with an API token, for the checks that call the HTTP API with third-party tools."""

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from nodes.replication.status_client import fetch_status
from ops.config.web_address import web_base_url
from ops.lab.check_results import UnsupportedHost
from ops.lab.scratch_directory import scratch_directory
from tests.process.running_cluster import RunningCluster, aulario, cluster, wait_for

_PRINCIPALS = ("operator:local", "faculty:1", "faculty:2", "program:1/*", "program:2/*")


class ApiCluster(NamedTuple):
    running: RunningCluster
    url: str
    token: str
    scratch: Path

    def run(self, *arguments: object) -> str:
        process = aulario(*arguments, "--dir", self.running.directory)
        assert process.returncode == 0, process.stderr
        return process.stdout


def find_tool(name: str) -> Path:
    """Return the path of a program that is installed from the package of the same name. Raises UnsupportedHost."""
    if (path := shutil.which(name)) is None:
        raise UnsupportedHost(f"run `pip install {name}` in a virtual environment of its own, and add that to PATH")
    return Path(path).resolve()


@contextmanager
def api_cluster(*options: str) -> Iterator[ApiCluster]:
    with (
        scratch_directory("api") as scratch,
        cluster(scratch.path / "c", "--faculties", 2, "--profile", "slow", *options, pages=True) as running,
    ):
        api = ApiCluster(running, web_base_url(running.config).rstrip("/"), "", scratch.path)
        wait_for(lambda: fetch_status(api.url), "a web process that answers")
        token = api.run(
            "web", "token", "new", "proof", *(word for principal in _PRINCIPALS for word in ("--as", principal))
        )
        yield api._replace(token=token.strip())
