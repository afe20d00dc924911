"""The listeners of a running cluster: their endpoints, owners, sample messages and metrics."""

import json
import re
from collections import Counter
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple

import zmq

from es.replication.messages import Fetch, Heartbeat, Member, Message, pack
from ops.config.directory import log_directory
from tests.process.running_cluster import RunningCluster, metrics
from tests.process.wire_client import JSON, MSGPACK, dump, new_id, sol

REQUESTS, HEARTBEATS, BATCHES, BEACONS, REPAIR, WITNESS, PROGRAMS = LISTENER_NAMES = (
    "requests",
    "heartbeats",
    "batches",
    "beacons",
    "repair",
    "witness",
    "programs",
)
PUBLISHERS: Final = (HEARTBEATS, BATCHES, BEACONS)
"""Listeners that only publish; their clients subscribe."""

GARBAGE: Final = b"\xc1 no message"
ACTIVITY_PREFIXES: Final = ("rsm_ignored_total", "rsm_head_seq", "rsm_epoch", "rsm_register_changes", "aulario_")
EXCLUDED_PREFIXES: Final = ("aulario_request_seconds", "aulario_outage_seconds", "aulario_inflight")
"""Prefixes of the metrics that change when a message is handled, and of those that legitimate traffic changes."""

_REFUSED: Final = re.compile(r'rsm_auth_refused_total\{reason="(\w+)",socket="(\w+)"\}')


class Listener(NamedTuple):
    """A listening socket of the cluster. `owner` is the principal that binds it; `authorized` may connect to it."""

    name: str
    endpoint: str
    owner: str
    http: str
    log: Path
    authorized: str
    sample_frames: tuple[bytes, ...]
    """A message that the listener would answer, or at least count, if it were delivered."""

    @property
    def socket_type(self) -> int:
        """The ZeroMQ socket type of a client."""
        return zmq.SUB if self.name in PUBLISHERS else zmq.DEALER

    def refusal_counts(self) -> Mapping[str, int]:
        """Return the number of peers and messages that this listener has refused, by reason."""
        return refusal_counts(self.http, self.name)


def refusal_counts(http: str, listener_name: str) -> Mapping[str, int]:
    """Return the number of peers and messages that a process has refused at one listener, by reason."""
    matches = ((_REFUSED.fullmatch(name), value) for name, value in metrics(http).items())
    return Counter({match[1]: int(value) for match, value in matches if match and match[2] == listener_name})


def listeners_of(running: RunningCluster) -> Mapping[str, Listener]:
    """Return one listener of each kind, by name, from the active server, the witness and faculty 1."""
    config = running.config
    active, faculty = config.server(running.active()["name"]), config.faculty(1)
    (backup_name,) = [server.name for server in config.servers if server != active]
    logs = log_directory(running.directory)
    cluster_id, replaced_member, peer = config.cluster_id, Member(backup_name, "another disk"), f"server:{backup_name}"
    program_request = {"programa": "Extraña", "salones": 1, "laboratorios": 0, "transaction_id": new_id()}

    def server_listener(listener_name: str, authorized: str, *frames: bytes) -> Listener:
        endpoint, log = getattr(active, listener_name), logs / f"server-{active.name}.log"
        return Listener(listener_name, endpoint, f"server:{active.name}", active.http, log, authorized, frames)

    listeners = (
        server_listener(REQUESTS, "faculty:502", b"", dump(sol("extraño", 1, 0, faculty_id=502), MSGPACK)),
        server_listener(HEARTBEATS, "auditor:local"),
        server_listener(BATCHES, peer),
        server_listener(BEACONS, peer),
        server_listener(REPAIR, peer, pack(Fetch(cluster_id, 1, replaced_member, 0, bytes(32)))),
        Listener(
            WITNESS,
            config.witness.endpoint,
            "witness",
            config.witness.http,
            logs / "witness.log",
            peer,
            (pack(Heartbeat(cluster_id, 1, replaced_member)),),
        ),
        Listener(
            PROGRAMS,
            faculty.endpoint,
            "faculty:1",
            faculty.http,
            logs / "faculties.log",
            "program:1/*",
            (b"", dump(program_request, JSON)),
        ),
    )
    return {listener.name: listener for listener in listeners}


def activity_metrics(running: RunningCluster) -> Mapping[str, float]:
    """Return the message counters and log position of the active server, the witness and faculty 1."""
    http_addresses = (running.active()["http"], running.config.witness.http, running.config.faculty(1).http)
    metrics(http_addresses[0])  # a new latency series is zero at its first scrape
    return {
        f"{http} {name}": value
        for http in http_addresses
        for name, value in metrics(http).items()
        if name.startswith(ACTIVITY_PREFIXES) and not name.startswith(EXCLUDED_PREFIXES)
    }


def logged_refusals(listener: Listener) -> list[dict[str, Any]]:
    """Return the log entries about peers that this listener refused."""
    lines = [json.loads(line) for line in listener.log.read_text().splitlines() if line.startswith("{")]
    return [line for line in lines if line["event"] == "peer refused" and line["socket"] == listener.name]


def pack_all(*messages: Message) -> list[bytes]:
    return [pack(message) for message in messages]
