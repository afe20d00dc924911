"""A server, a witness or a faculty on real sockets, in the test process."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from nodes.config.cluster import ClusterConfig, single_host_config
from nodes.keys.signing_keys import SigningKeys
from nodes.process.loop import Loop
from nodes.replication.datadir import create_data_directories
from nodes.replication.server import Server
from nodes.replication.snapshots.manager import SnapshotManager
from nodes.replication.witness import WitnessProcess
from nodes.rooms import principals
from nodes.rooms.faculty.async_pattern import DealerUplink
from nodes.rooms.faculty.broker_pattern import ReqUplink
from nodes.rooms.faculty.io_shell import FacultyShell
from nodes.rooms.key_provisioning import ensure_keys
from nodes.rooms.permissions import ROLES
from nodes.rooms.principals import Principal
from nodes.rooms.server.process import application
from nodes.transport import sockets
from nodes.transport.authenticator import Authenticator
from nodes.transport.curve import security_of
from nodes.transport.sockets import Context
from ops.lab.scratch_directory import find_free_base_port
from projections.rooms.domain.catalog import default_catalog

Shell = Server | WitnessProcess | FacultyShell


class RunningProcess(NamedTuple):
    """A process's I/O shell, run in this process, with the socket factory and endpoint of its main listener."""

    principal: Principal
    config: ClusterConfig
    loop: Loop
    shell: Shell
    factory_name: str
    endpoint: str


def _server(config: ClusterConfig, loop: Loop, context: Context, authenticator: Authenticator) -> Shell:
    server_config, keys = config.server("a"), SigningKeys(config.keys, "a")
    rooms = application(config, server_config, default_catalog())
    snapshots = SnapshotManager(config, server_config, rooms, keys)
    return Server(config, server_config, snapshots.open_log(), rooms, snapshots, keys, loop, context, authenticator)


def _witness(config: ClusterConfig, loop: Loop, context: Context, authenticator: Authenticator) -> Shell:
    return WitnessProcess(config, loop, context, authenticator)


def _async_faculty(config: ClusterConfig, loop: Loop, context: Context, authenticator: Authenticator) -> Shell:
    return FacultyShell(config, config.faculty(1), "async", loop, context, authenticator, DealerUplink)


def _lbb_faculty(config: ClusterConfig, loop: Loop, context: Context, authenticator: Authenticator) -> Shell:
    return FacultyShell(config, config.faculty(2), "lbb", loop, context, authenticator, ReqUplink)


class ProcessKind(NamedTuple):
    make: Callable[[ClusterConfig, Loop, Context, Authenticator], Shell]
    principal: Principal
    factory_name: str
    endpoint: Callable[[ClusterConfig], str]


KINDS = {
    "server": ProcessKind(
        _server, principals.server("a"), "bind_request_router", lambda config: config.server("a").requests
    ),
    "server's links": ProcessKind(
        _server, principals.server("a"), "bind_repair_router", lambda config: config.server("a").repair
    ),
    "witness": ProcessKind(_witness, principals.WITNESS, "bind_witness_router", lambda config: config.witness.endpoint),
    "async faculty": ProcessKind(
        _async_faculty, principals.faculty(1), "bind_request_router", lambda config: config.faculty(1).endpoint
    ),
    "lbb faculty": ProcessKind(
        _lbb_faculty, principals.faculty(2), "bind_request_router", lambda config: config.faculty(2).endpoint
    ),
}


@pytest.fixture(params=KINDS)
def running(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[RunningProcess]:
    config = single_host_config(tmp_path, cluster_id="c", faculties=2, base_port=find_free_base_port())
    kind = KINDS[request.param]
    create_data_directories(config)
    ensure_keys(config)
    for faculty in config.faculties:
        Path(faculty.data).mkdir(exist_ok=True)
    loop, context = Loop(), sockets.context()
    authenticator = Authenticator(security_of(config, kind.principal), loop, context, ROLES)
    shell = kind.make(config, loop, context, authenticator)
    yield RunningProcess(kind.principal, config, loop, shell, kind.factory_name, kind.endpoint(config))
    shell.close()
    authenticator.close()
    context.term()
    loop.close()
