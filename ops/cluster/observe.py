"""The `/status` of all processes of a cluster, in one object.

That object is both the ready line of `aulario up` and the answer of `aulario status`: `servers` in configured order,
`witness` (or the `engine` that holds the log), `faculties`, and `parts` if there are any, each with its configuration
and its present answer. A process that does not answer has `"alive": false`. If another process answers at its address,
`"foreign"` names it.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from socket import create_connection
from typing import Any
from urllib.parse import urlsplit

from nodes.config.cluster import ClusterConfig, PartConfig, http_address

STATUS_TIMEOUT_S = 1.0
STATUS_BYTES_MAX = 1 << 20
ASKING_AT_ONCE = 16

Plain = dict[str, Any]


def fetch_status(url: str) -> Plain | None:
    """The `/status` of one process, or None if it does not answer within a second."""
    asked = f"GET /status HTTP/1.0\r\nHost: {urlsplit(url).netloc}\r\n\r\n"
    try:  # http.client would take longer to import than all processes to answer
        with create_connection(http_address(url), STATUS_TIMEOUT_S) as connection, connection.makefile("rb") as answer:
            connection.sendall(asked.encode())
            status = json.loads(answer.read(STATUS_BYTES_MAX).partition(b"\r\n\r\n")[2])
    except (OSError, ValueError):
        return None
    return status if isinstance(status, dict) else None


def process_names(config: ClusterConfig, *, with_standby: bool = False) -> dict[str, str]:
    """HTTP endpoint by name of every process, the servers first. A standby runs only in place of another process."""
    names = {f"server-{server.name}": server.http for server in config.servers}
    if config.engine is None:
        names["witness"] = config.witness.http
    names |= {f"faculty-{faculty.id}": faculty.http for faculty in config.faculties}
    return names | {part.name: part.http for part in config.parts if with_standby or not part.standby}


def observe(config: ClusterConfig) -> Plain:
    """Ask every process at once and put the answers together."""
    names = process_names(config, with_standby=True)
    with ThreadPoolExecutor(ASKING_AT_ONCE) as pool:
        answers = dict(zip(names, pool.map(fetch_status, names.values()), strict=True))
    return assemble(config, answers)


def assemble(config: ClusterConfig, answers: Mapping[str, Plain | None]) -> Plain:
    """The object described above, from the answers by process name. An answer does not count if another process, or
    another cluster, uses the port."""

    def told(process: str, keys: tuple[str, ...], **identity: object) -> Plain:
        answer = answers[process]
        foreign = None
        if answer is not None and not ({"cluster_id": config.cluster_id} | identity).items() <= answer.items():
            foreign, answer = _who(answer), None
        own = {key: None if answer is None else answer.get(key) for key in (*keys, "key", "version")}
        return {"alive": answer is not None, "foreign": foreign, **own}

    return {
        "cluster_id": config.cluster_id,
        "servers": [
            {
                "name": server.name,
                **told(f"server-{server.name}", _SERVER_KEYS, kind="server", name=server.name),
                "requests": server.requests,
                "heartbeats": server.heartbeats,
                "data": str(server.data),
                "http": server.http,
            }
            for server in config.servers
        ],
        **({"witness": {
            **told("witness", _WITNESS_KEYS, kind="witness"),
            "data": str(config.witness.data),
            "endpoint": config.witness.endpoint,
            "http": config.witness.http,
        }} if config.engine is None else {"engine": {"urls": config.engine.urls, "stream": config.engine.stream}}),
        "faculties": [
            {
                "id": faculty.id,
                "name": faculty.name,
                **told(f"faculty-{faculty.id}", _FACULTY_KEYS, kind="faculty", id=faculty.id),
                "pattern": faculty.pattern,
                "data": str(faculty.data),
                "endpoint": faculty.endpoint,
                "http": faculty.http,
            }
            for faculty in config.faculties
        ],
        **({"parts": _parts([_part(part, told(part.name, ("pid",), kind="part", name=part.name))
                             for part in config.parts])} if config.parts else {}),
    }  # fmt: skip


def processes_in(observed: Mapping[str, Any]) -> list[Plain]:
    """The entry of each process."""
    witness = [observed["witness"]] if "witness" in observed else []
    return [*observed["servers"], *witness, *observed["faculties"], *observed.get("parts", ())]


def _parts(parts: list[Plain]) -> list[Plain]:
    """Of a part and its standby, only the one that runs."""
    taken = {one["part"].partition("-")[0] for one in parts if one["standby"] and one["alive"]}
    return [
        {**one, "standby": one["standby"] or (not one["alive"] and one["part"].partition("-")[0] in taken)}
        for one in parts
    ]


def _part(part: PartConfig, told: Plain) -> Plain:
    own = {"part": part.name, "standby": part.standby, **told}
    return {**own, "data": str(part.data or ""), "endpoint": part.endpoint, "http": part.http}


def _who(answer: Plain) -> str:
    """A short name for the process that answered."""
    kind, cluster_id = answer.get("kind"), answer.get("cluster_id")
    if kind not in ("server", "witness", "faculty", "part"):
        return "no process of Aulario"
    own = answer.get("id") if kind == "faculty" else answer.get("name")
    name = f"{kind} {own!r}" if isinstance(own, int | str) else kind
    return f"{name} of cluster {cluster_id!r}" if isinstance(cluster_id, str) else name


_SERVER_KEYS = ("pid", "role", "active", "ready", "epoch", "seq", "commit", "in_sync", "waits_for", "state_digest")
_WITNESS_KEYS = ("pid", "epoch", "primary", "in_sync")
_FACULTY_KEYS = ("pid", "follows", "epoch", "unreached")


def not_ours(observed: Plain, pids: Mapping[str, int]) -> str | None:
    """Which processes answer with another process id than expected, or None. A cluster in a copy of the directory has
    the same names and ports."""
    processes = processes_in(observed)
    others = (one for one in processes if one["alive"] and one["pid"] != pids.get(label(one)))
    said = (f"{label(one)}'s port is another's: process {one['pid']} answers at {one['http']}" for one in others)
    return "; ".join(said) or None


def unreadiness(observed: Plain) -> str | None:
    """What a cluster still waits for. None if one server is active, all are in sync, and every faculty follows it."""
    processes = processes_in(observed)
    astray = strangers(observed)
    if astray:
        return "; ".join(f"{name}'s port is another's: {who}" for name, who, _ in astray)
    silent = [label(process) for process in processes if not (process["alive"] or process.get("standby"))]
    if silent:
        return f"no answer from {', '.join(silent)}"
    active = [server for server in observed["servers"] if server["active"]]
    if len(active) != 1:
        reasons = [f"{label(server)}: {server['waits_for']}" for server in observed["servers"] if server["waits_for"]]
        return "; ".join([f"{len(active)} active servers", *reasons])
    missing = sorted({server["name"] for server in observed["servers"]} - in_sync(observed, active[0]))
    if missing:
        return f"not in sync: {', '.join(missing)}"
    elsewhere = [label(faculty) for faculty in observed["faculties"] if faculty["follows"] != active[0]["name"]]
    return f"do not follow {active[0]['name']} yet: {', '.join(elsewhere)}" if elsewhere else None


def in_sync(observed: Mapping[str, Any], leader: Mapping[str, Any]) -> set[str]:
    """The servers that could lead now. With an engine, the leader cannot know them: each server says it itself."""
    if "engine" in observed:
        return {server["name"] for server in observed["servers"] if server["ready"]}
    return set(leader["in_sync"])


def strangers(observed: Plain) -> list[tuple[str, str, str]]:
    """Each process whose address another one uses: its name, the other one, and the URL."""
    processes = processes_in(observed)
    return [(label(one), one["foreign"], one["http"]) for one in processes if one["foreign"] is not None]


def label(process: Mapping[str, Any]) -> str:
    """The name of a process in sentences and file names."""
    if "part" in process:
        return str(process["part"])
    if "id" in process:
        return f"faculty-{process['id']}"
    return f"server-{process['name']}" if "name" in process else "witness"
