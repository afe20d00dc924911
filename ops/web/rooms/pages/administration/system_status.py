"""/sistema: the status of each process, the number of log copies, recent latency and the last failovers."""

from bisect import bisect_left
from collections.abc import Iterator, Mapping, Sequence
from itertools import accumulate, groupby
from typing import Any, Final, NamedTuple

from markupsafe import Markup
from starlette.requests import Request
from starlette.responses import Response

from es.replication.reserve import ReserveState
from ops.cluster.diagnosis.observations import Observations
from ops.cluster.diagnosis.verdict import diagnose
from ops.cluster.status_polling import in_sync_server_names, process_label
from ops.text.translations import Translations, format_date_and_time
from ops.web.actions.commands import operator_principal
from ops.web.live.cluster_status import ClusterStatus, ClusterStatusCache
from ops.web.live.log_follower import LogFollower
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.sessions import current_user
from projections.rooms.history.store import RequestHistory

PATH: Final = "/sistema"


class ProcessRow(NamedTuple):
    """A table row for one process, or for several faculties in the same state.

    Unknown values are None. `has_log` is true only for servers.
    """

    name: str
    is_alive: bool
    role: str
    epoch: int | None
    seq: int | None
    lag: int | None
    seen_us: int | None
    has_log: bool = False


PERCENTILES: Final = {"median": 50, "p95": 95, "p99": 99, "slowest": 100}
FAILOVERS_SHOWN: Final = 10


def build_routes(follower: LogFollower, status_cache: ClusterStatusCache) -> Sequence[PageRoute]:
    """Return the route of the system page."""

    async def show_system_page(request: Request) -> Response:
        cluster_status = await status_cache.get_status()
        translate = translations_for(request)
        rows = list(_process_rows(cluster_status, translate))
        cluster = Observations(cluster_status.responses)
        return render_template(
            request,
            "rooms/system.html",
            rows=rows,
            jobs=list(cluster.jobs()),
            diagnosis=diagnose(cluster_status.responses, translate.language),
            summary=_cluster_headline(cluster, follower, translate),
            latency=latency_cells(cluster_status.latencies_us, translate),
            failovers=last_failovers(follower.history, translate),
            is_operator=operator_principal(current_user(request)) is not None,
        )

    return [PageRoute(PATH, show_system_page, Access.STAFF)]


def _cluster_headline(cluster: Observations, follower: LogFollower, translate: Translations) -> Markup:
    """Return the headline that names the active server and the number of copies of each confirmation."""
    if cluster.primary is None and cluster.primary_lacking_copies is None:
        return translate.translate_html("system.nobody")
    if cluster.primary is None or not cluster.can_commit:
        return translate.translate_html("system.cannot_commit")  # the diagnosis below it gives the cause
    name = cluster.servers[cluster.primary]["name"]
    leader = follower.log.current_primary()
    serving_text = translate.translate_html("system.serves", server=name)
    if leader is not None and leader.name == name:
        serving_text = translate.translate_html(
            "system.serves_since", server=name, when=format_date_and_time(leader.since_us)
        )
    return Markup(" ").join((serving_text, translate.translate_html("system.copies", count=len(cluster.in_sync))))


def _process_rows(cluster_status: ClusterStatus, translate: Translations) -> Iterator[ProcessRow]:
    answers, seen_us = cluster_status.responses, cluster_status.last_response_us
    yield from _server_rows(cluster_status, translate)
    if witness := answers.get("witness"):
        names = (
            translate("system.names", server=witness["primary"])
            if witness["alive"]
            else translate("system.roles.silent")
        )
        yield ProcessRow(
            translate("system.witness"), witness["alive"], names, witness["epoch"], None, None, seen_us.get("witness")
        )
    yield from _faculty_rows(answers["faculties"], seen_us, translate)
    yield from _web_interface_rows(cluster_status, translate)


def _server_rows(cluster_status: ClusterStatus, translate: Translations) -> Iterator[ProcessRow]:
    answers, seen_us = cluster_status.responses, cluster_status.last_response_us
    servers = answers["servers"]
    head_seq = max((server["seq"] or 0 for server in servers if server["active"]), default=None)
    copies = next((in_sync_server_names(answers, server) for server in servers if server["active"]), set())
    for node in servers:
        if not node["alive"]:
            role = "silent"
        elif node["active"] or node["lacks_copies"]:
            role = "serves"
        elif node["name"] in copies:
            role = "copies"
        elif node["is_reserve"]:
            role = "rests" if node["reserve_state"] == ReserveState.RESTING else "lags"
        else:
            role = "catches_up"
        lag = None if head_seq is None or node["seq"] is None else max(0, head_seq - node["seq"])
        yield ProcessRow(
            translate("system.server", name=node["name"]),
            node["alive"],
            translate(f"system.roles.{role}"),
            node["epoch"],
            node["seq"],
            lag,
            seen_us.get(process_label(node)),
            has_log=True,
        )


def _web_interface_rows(cluster_status: ClusterStatus, translate: Translations) -> Iterator[ProcessRow]:
    answers, seen_us = cluster_status.responses, cluster_status.last_response_us
    for interface in answers["web_interfaces"]:
        last_seen_us = seen_us.get(process_label(interface))
        server = interface["follows"]
        if not (interface["expected"] or last_seen_us):
            continue  # a server's machine need not run one
        role = translate("system.follow", server=server) if server else translate("system.follow_nobody")
        if not interface["alive"]:
            role = translate("system.roles.silent")
        elif server is None and interface["ready"]:
            role = translate("system.roles.reads")  # it has no connection to the primary
        name = translate("system.web", name=interface["name"])
        yield ProcessRow(name, interface["alive"], role, None, None, None, last_seen_us)


def _faculty_rows(
    faculties: Sequence[Mapping[str, Any]], seen_us: Mapping[str, int], translate: Translations
) -> Iterator[ProcessRow]:
    """Yield one row per group of faculties that follow the same server, and one per unresponsive faculty."""

    def followed_server(faculty: Mapping[str, Any]) -> tuple[str, int]:
        return faculty["follows"] or "", faculty["epoch"] or 0

    alive = sorted((faculty for faculty in faculties if faculty["alive"]), key=followed_server)
    for (server, epoch), group in groupby(alive, key=followed_server):
        labels = [process_label(faculty) for faculty in group]
        role = translate("system.follow", server=server) if server else translate("system.follow_nobody")
        last_seen_us = min(seen_us[name] for name in labels)
        yield ProcessRow(
            translate("system.faculties", count=len(labels)), True, role, epoch or None, None, None, last_seen_us
        )
    for faculty in faculties:
        if not faculty["alive"]:
            yield ProcessRow(
                faculty["name"],
                False,
                translate("system.roles.silent"),
                None,
                None,
                None,
                seen_us.get(process_label(faculty)),
            )


class FailoverRow(NamedTuple):
    """A failover, with its formatted durations. `seq` is the event that records it."""

    seq: int
    ts_us: int
    primary: str
    total_time: str
    detection_time: str
    promotion_time: str


def latency_cells(latencies_us: Mapping[int, int], translate: Translations) -> dict[str, str]:
    """Format the number of requests and their nearest-rank percentiles, given the number of requests by latency."""
    if not latencies_us:
        return {}
    ascending_us = sorted(latencies_us)
    ranks = list(accumulate(latencies_us[latency_us] for latency_us in ascending_us))
    requests = ranks[-1]
    cells = {"requests": translate.format_number(requests)}
    for name, percent in PERCENTILES.items():
        latency_us = ascending_us[bisect_left(ranks, requests * percent / 100)]
        cells[name] = _format_milliseconds(latency_us / 1_000, translate)
    return cells


def last_failovers(history: RequestHistory, translate: Translations) -> list[FailoverRow]:
    """Return the last failovers in the log, newest first. Switchovers and restarts are not failovers."""
    rows: list[FailoverRow] = []
    for seq, _ in reversed(history.epochs):
        event = history.event_summary(seq)
        fields = {} if event is None else dict(event.body)
        if fields.get("cause") != "failover":
            continue
        detect_ms, promote_ms = fields["silence_ms"], fields["promote_ms"]
        row = FailoverRow(
            seq=seq,
            ts_us=history.ts_us(seq),
            primary=fields["primary"],
            total_time=_format_milliseconds(detect_ms + promote_ms, translate),
            detection_time=_format_milliseconds(detect_ms, translate),
            promotion_time=_format_milliseconds(promote_ms, translate),
        )
        rows.append(row)
        if len(rows) == FAILOVERS_SHOWN:
            break
    return rows


def _format_milliseconds(milliseconds: float, translate: Translations) -> str:
    number = round(milliseconds) if milliseconds % 1 == 0 else milliseconds
    return f"{translate.format_number(number)}\N{NO-BREAK SPACE}ms"
