"""Collect the `/status` of every process of a cluster into one cluster status.

The cluster status is the JSON output of `aulario up` and `aulario status`. It has `servers` in configured order,
`witness` (or `engine`, if JetStream stores the log), `faculties`, and a chat's services as `parts`. Each entry combines
a process's configuration and current status. A process that does not respond has `"alive": false`. If a different
process responds at its address, `"foreign"` names that process. `aulario status` adds `web_interfaces`.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any
lazy from concurrent.futures import ThreadPoolExecutor

from es.replication.reserve import ReserveState
from nodes.config.cluster import ClusterConfig, ServiceConfig, http_address
from nodes.process.host_names import is_lookup_pending
from nodes.replication.status_client import fetch_status

ASKING_AT_ONCE = 16
LOOKUP_TURN_S = 0.02

Plain = dict[str, Any]


def fetch_server_statuses(config: ClusterConfig) -> Iterator[Plain]:
    """Yield the `/status` of each server that responds. A caller that stops early waits for no other host name."""
    # A local server answers or refuses at once, whereas a lost machine costs a timeout.
    servers = sorted(config.servers, key=lambda server: not server.data.exists())
    while servers:
        server = servers.pop(0)
        if is_lookup_pending(http_address(server.http)[0], LOOKUP_TURN_S):
            servers.append(server)
        elif (status := fetch_status(server.http)) and status.get("cluster_id") == config.cluster_id:
            yield status


def find_primary_lacking_copies(servers: Sequence[Mapping[str, Any]]) -> Mapping[str, Any] | None:
    """Return the newest primary if it refuses requests because of `min_copies`. It may not be active yet."""
    newest_epoch = max((server["epoch"] or 0 for server in servers), default=0)
    return next((server for server in servers if server.get("lacks_copies") and server["epoch"] == newest_epoch), None)


def find_spare_reserve(servers: Sequence[Mapping[str, Any]]) -> Mapping[str, Any] | None:
    """Return the reserve, unless `min_copies` needs every server, so that it never rests."""
    needs_all = any(server.get("min_copies") == len(servers) for server in servers)
    return None if needs_all else next((server for server in servers if server.get("is_reserve")), None)


def explain_no_response(servers: Iterable[Mapping[str, Any]]) -> str:
    """Return why a request to the primary got no result, given the statuses of the servers."""
    primary = find_primary_lacking_copies(list(servers))
    return (primary and primary["waits_for"]) or "no primary responded"


def urls_by_process_name(config: ClusterConfig, *, with_standby: bool = False) -> dict[str, str]:
    """Return each process's HTTP URL by name, servers first. A chat's standby services run only after a failure."""
    names = {f"server-{server.name}": server.http for server in config.servers}
    if config.engine is None:
        names["witness"] = config.witness.http
    names |= {f"faculty-{faculty.id}": faculty.http for faculty in config.faculties}
    return names | {part.name: part.http for part in config.parts if with_standby or not part.standby}


def fetch_cluster_status(config: ClusterConfig) -> Plain:
    """Query all processes concurrently and return the cluster status."""
    return build_cluster_status(config, fetch_statuses(config))


def fetch_statuses(config: ClusterConfig) -> dict[str, Plain | None]:
    """Query all processes concurrently and return each one's `/status` by process name."""
    names = urls_by_process_name(config, with_standby=True)
    with ThreadPoolExecutor(ASKING_AT_ONCE) as pool:
        return dict(zip(names, pool.map(fetch_status, names.values()), strict=True))


def build_cluster_status(config: ClusterConfig, answers: Mapping[str, Plain | None]) -> Plain:
    """Build the cluster status from each process's `/status`, keyed by process name.

    A response from a different process or cluster than configured for that port is reported as `foreign`.
    """

    def process_state(process: str, keys: tuple[str, ...], **identity: object) -> Plain:
        answer = answers[process]
        foreign = None
        if answer is not None and not ({"cluster_id": config.cluster_id} | identity).items() <= answer.items():
            foreign = describe_process(answer)
            answer = None
        fields = {key: None if answer is None else answer.get(key) for key in (*keys, *_COMMON_KEYS)}
        return {"alive": answer is not None, "foreign": foreign, **fields}

    return {
        "cluster_id": config.cluster_id,
        "servers": [
            {
                "name": server.name,
                "is_reserve": server.reserve,
                **process_state(f"server-{server.name}", _SERVER_KEYS, kind="server", name=server.name),
                "requests": server.requests,
                "heartbeats": server.heartbeats,
                "data": str(server.data),
                "http": server.http,
            }
            for server in config.servers
        ],
        **(
            {
                "witness": {
                    **process_state("witness", _WITNESS_KEYS, kind="witness"),
                    "data": str(config.witness.data),
                    "endpoint": config.witness.endpoint,
                    "http": config.witness.http,
                }
            }
            if config.engine is None
            else {
                "engine": {
                    "urls": config.engine.redacted().urls,
                    "stream": config.engine.stream,
                }
            }
        ),
        "faculties": [
            {
                "id": faculty.id,
                "name": faculty.name,
                **process_state(f"faculty-{faculty.id}", _FACULTY_KEYS, kind="faculty", id=faculty.id),
                "pattern": faculty.pattern,
                "data": str(faculty.data),
                "endpoint": faculty.endpoint,
                "http": faculty.http,
            }
            for faculty in config.faculties
        ],
        **(
            {
                "parts": _chat_service_entries(
                    [
                        _chat_service_entry(part, process_state(part.name, ("pid",), kind="part", name=part.name))
                        for part in config.parts
                    ]
                )
            }
            if config.parts
            else {}
        ),
    }


def process_entries(cluster_status: Mapping[str, Any]) -> list[Plain]:
    """Return the entries of all processes in a cluster status."""
    witness = [cluster_status["witness"]] if "witness" in cluster_status else []
    others = [*cluster_status.get("parts", ()), *cluster_status.get("web_interfaces", ())]
    return [*cluster_status["servers"], *witness, *cluster_status["faculties"], *others]


def connected_processes(cluster_status: Mapping[str, Any]) -> set[str]:
    """Return the names of the processes to which a server has a working connection."""
    return {name for server in cluster_status["servers"] for name in server["connected"] or ()}


def should_be_running(process: Mapping[str, Any]) -> bool:
    """Return whether a process should be running. A standby service or an optional web interface need not."""
    return not process.get("standby") and process.get("expected", True)


def _chat_service_entries(parts: list[Plain]) -> list[Plain]:
    """Return the status entries of a chat's services, marking a stopped one as standby if its standby took over."""
    replaced_parts = {part["part"].partition("-")[0] for part in parts if part["standby"] and part["alive"]}
    return [
        {**part, "standby": part["standby"] or (not part["alive"] and part["part"].partition("-")[0] in replaced_parts)}
        for part in parts
    ]


def _chat_service_entry(part: ServiceConfig, state: Plain) -> Plain:
    fields = {"part": part.name, "standby": part.standby, **state}
    return {**fields, "data": str(part.data or ""), "endpoint": part.endpoint, "http": part.http}


def describe_process(answer: Plain) -> str:
    """Return a short description of the process that sent this `/status`."""
    kind = answer.get("kind")
    cluster_id = answer.get("cluster_id")
    if kind not in ("server", "witness", "faculty", "part", "web"):
        return "no process of Aulario"
    reported_name = answer.get("id") if kind == "faculty" else answer.get("name")
    name = f"{kind} {reported_name!r}" if isinstance(reported_name, int | str) else kind
    return f"{name} of cluster {cluster_id!r}" if isinstance(cluster_id, str) else name


_COMMON_KEYS = (
    "key", "version", "configuration_digests", "key_digests", "allowed_keys", "disk", "settings", "unresolved_names",
    "key_problems",
)  # fmt: skip
_SERVER_KEYS = (
    "pid", "role", "state", "active", "ready", "epoch", "seq", "commit", "in_sync", "waits_for", "state_digest",
    "clock_skew_s", "unreachable", "connected", "witness_generation", "awaited_witness", "format_level",
    "jobs", "lacks_time_zone", "current_term", "time_zone", "log_age_s", "room_list", "revoked_allowed_keys",
    "pending_erasures", "min_copies", "lacks_copies", "lag_s", "reserve", "reserve_state",
)  # fmt: skip
_TAKING_OVER = ("promising", "claiming", "opening")
_WITNESS_KEYS = ("pid", "epoch", "primary", "in_sync", "bootstrap", "jobs")
_FACULTY_KEYS = ("pid", "follows", "epoch", "unreached")


def describe_pid_mismatches(cluster_status: Plain, pids: Mapping[str, int]) -> str | None:
    """Return a message that names the processes whose PID differs from `pids`, or None if all match.

    This detects a cluster started from a copy of the directory, which has the same names and ports.
    """
    processes = process_entries(cluster_status)
    replacements = (entry for entry in processes if entry["alive"] and entry["pid"] != pids.get(process_label(entry)))
    messages = (
        f"{process_label(entry)}'s port is in use by process {entry['pid']} at {entry['http']}"
        for entry in replacements
    )
    return "; ".join(messages) or None


def why_cluster_not_ready(cluster_status: Plain, *, ignores_lag: bool = False) -> str | None:
    """Return why the cluster is not ready, or None if it is.

    A cluster is ready when one server is primary, the others are in sync, the reserve rests, and the faculties send to
    the primary. With `ignores_lag`, the reserve may lag.
    """
    processes = process_entries(cluster_status)
    conflicts = find_address_conflicts(cluster_status)
    if conflicts:
        return "; ".join(f"{name}'s port is in use by {other}" for name, other, _ in conflicts)
    unresponsive_processes = [
        process_label(process) for process in processes if not process["alive"] and should_be_running(process)
    ]
    if unresponsive_processes:
        return f"no answer from {', '.join(unresponsive_processes)}"
    # Its in-sync set may name a server whose disk was lost.
    if primary := find_primary_lacking_copies(cluster_status["servers"]):
        return f"{process_label(primary)}: {primary['waits_for']}"
    active_servers = [server for server in cluster_status["servers"] if server["active"]]
    if len(active_servers) != 1:
        reasons = [
            f"{process_label(server)}: {server['waits_for']}"
            for server in cluster_status["servers"]
            if server["waits_for"]
        ]
        return "; ".join([f"{len(active_servers)} active servers", *reasons])
    in_sync = in_sync_server_names(cluster_status, active_servers[0])
    reserve = find_spare_reserve(cluster_status["servers"])
    expected = {server["name"] for server in cluster_status["servers"] if server is not reserve}
    if missing_servers := sorted(expected - in_sync):
        return f"not in sync: {', '.join(missing_servers)}"
    if reserve is not None and reserve["name"] in in_sync:
        return f"the reserve {reserve['name']} does not rest yet"
    if reserve is not None and reserve["reserve_state"] != ReserveState.RESTING and not ignores_lag:
        return f"the reserve {reserve['name']} lags"
    # A backup that has begun a takeover no longer acknowledges the primary, which will drop it from the in-sync set.
    if candidates := [server["name"] for server in cluster_status["servers"] if server["state"] in _TAKING_OVER]:
        return f"trying to take over: {', '.join(candidates)}"
    misdirected_faculties = [
        process_label(faculty)
        for faculty in cluster_status["faculties"]
        if faculty["follows"] != active_servers[0]["name"]
    ]
    return (
        f"do not follow {active_servers[0]['name']} yet: {', '.join(misdirected_faculties)}"
        if misdirected_faculties
        else None
    )


def in_sync_server_names(cluster_status: Mapping[str, Any], leader: Mapping[str, Any]) -> set[str]:
    """Return the names of the servers that are up to date and could be primary now.

    Normally the primary reports them. If JetStream stores the log, each server reports its own readiness.
    """
    if "engine" in cluster_status:
        return {server["name"] for server in cluster_status["servers"] if server["ready"]}
    return set(leader["in_sync"])


def find_address_conflicts(cluster_status: Plain) -> list[tuple[str, str, str]]:
    """Return (name, other process, URL) for each cluster process at whose address a different process responds."""
    processes = process_entries(cluster_status)
    return [
        (process_label(entry), entry["foreign"], entry["http"]) for entry in processes if entry["foreign"] is not None
    ]


def process_label(process: Mapping[str, Any]) -> str:
    """Return the name of a process as used in messages and file names."""
    if "part" in process:
        return str(process["part"])
    if process.get("kind") == "web":
        return f"web-{process['name']}"
    if "id" in process:
        return f"faculty-{process['id']}"
    return f"server-{process['name']}" if "name" in process else "witness"
