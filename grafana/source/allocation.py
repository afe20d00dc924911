"""The *Allocation* dashboard: latency, results and remaining rooms."""

from typing import Final

from grafana.source.panels import (
    BAD,
    COUNT,
    FAIR,
    GOOD,
    MISSING,
    NEUTRAL,
    REQUEST_RATE,
    SECONDS,
    SHARE,
    Board,
    Kind,
    Limit,
    Panel,
    Query,
    Row,
    stat,
)
from grafana.source.promql import (
    CLUSTER,
    FACULTIES,
    SERVERS,
    WINDOW,
    current,
    estimated_count,
    peak,
    quantiles,
    rate,
    recorded_count,
    while_up,
)
from grafana.source.shared import FIRING_ALERTS, NO_REQUESTS, NO_REQUESTS_TILE, STATUS_COLORS

_REQUESTERS: Final = f'{CLUSTER}, job=~"aulario-(faculty|web)"'
"""The processes that send requests for rooms to the servers."""

_ACCEPTED: Final = 'status="ACCEPTED"'
_ANY_RESULT: Final = 'status!="", status!="5xx"'
_WITHOUT_REFUSED: Final = (
    "Requests that a web interface refused have no result; see Failed requests on the Cluster dashboard."
)

_WITH_PRIMARY: Final = "and on (cluster) cluster:rsm_primaries:sum > 0"
"""Without a primary, a recorded series can only be left from earlier."""


def _rooms(matchers: str, by: str = "cluster, term") -> str:
    """Count the rooms of each selected term. Terms share rooms, so a sum over terms would count them twice."""
    rooms = f'cluster:aulario_rooms:primary{{{CLUSTER}, term=~"$term", {matchers}}}'
    return f"sum by ({by}) ({rooms}) {_WITH_PRIMARY}"


def _results_in_range(matchers: str) -> str:
    return f"sum by (cluster) ({recorded_count(matchers, '$__range')})"


def _leg(leg: str, title: str, description: str, matchers: str) -> Panel:
    queries = quantiles("aulario_request_seconds", f'{matchers}, leg="{leg}"', "cluster, pattern", "{{pattern}}")
    limits = (Limit(None, GOOD), Limit(0.1, FAIR), Limit(0.5, BAD))
    return Panel(
        title, description, SECONDS, queries, limits, Kind.POINTS, no_data=NO_REQUESTS, ranked=True, log_scale=True
    )


def _proposal_leg(leg: str, title: str, description: str, matchers: str) -> Panel:
    description += " Requests that take one round trip have no proposal and are not included."
    no_data = "Appears with requests of a faculty without one_round_trip"
    return _leg(leg, title, description, matchers)._replace(no_data=no_data)


def _result_rates(label: str) -> str:
    """Count each result once: at its faculty or web interface, or for a command at the server."""
    rates = f"{rate('aulario_results_total', _REQUESTERS)} or {rate('aulario_direct_results_total')}"
    return f"sum by (cluster, {label}) ({rates})"


def _with_faculty_names(expr: str) -> str:
    """Add the label `name`. Servers export no names, so a faculty that only commands use may have none."""
    named = f"last_over_time(aulario_faculty_info{{{CLUSTER}}}{WINDOW})"  # a rate outlasts a failed scrape
    unnamed = f"last_over_time(aulario_results_total{{{CLUSTER}}}{WINDOW}) >= bool 0"
    names = f"topk by (cluster, faculty) (1, {named} or on (cluster, faculty) {unnamed})"
    return f"{expr} * on (cluster, faculty) group_left (name) {names}"


def _throughput(title: str, query: Query, width: int = 12) -> Panel:
    description = "Results returned to clients per second."
    return Panel(title, description, REQUEST_RATE, (query,), kind=Kind.STACK, width=width, ranked=True)


def _free_rooms(kind: str, title: str) -> Panel:
    free = f'round(aulario_average_free_rooms{{{CLUSTER}, term=~"$term", kind="{kind}"}}, 0.1)'
    primary = "topk by (cluster) (1, cluster_instance:rsm_epoch:primary)"
    query = Query(f"max by (cluster, term) ({free} and on (cluster, instance) {primary}) {_WITH_PRIMARY}", "{{term}}")
    description = (
        "Rooms that are free on average from Monday to Friday, 08:00 to 20:00, over the term's class days. Fewer are "
        "free at peak hours. The bookings of an overlapping term are not subtracted."
    )
    return Panel(title, description, COUNT, (query,), kind=Kind.STATS, width=8, no_data=_NO_ROOMS)


def _rooms_by_state(kind: str, title: str) -> Panel:
    rooms = _rooms(f'kind="{kind}", state!="mobile"', "cluster, term, state")
    query = Query(f'label_replace({rooms}, "state", "unused", "state", "free")', "{{term}} {{state}}")
    description = (
        "Rooms by term and state, according to the primary. Held and confirmed rooms are taken for the whole week, "
        "and shared ones at some hours. A term's states add up to all its rooms of this kind."
    )
    colors = {"unused": GOOD, "held": FAIR, "confirmed": NEUTRAL, "shared": "purple", "closed": MISSING}
    return Panel(title, description, COUNT, (query,), no_data=_NO_ROOMS, ranked=True, colors=colors)


_COUNT_RESULTS: Final = f'{CLUSTER}, job=~"aulario-(faculty|web|server)"'
_NO_ROOMS: Final = "Appears when a primary has an open term"
_NO_FACULTY_TILE: Final = "Needs a faculty or web interface"

_OVERVIEW: Final = (
    stat(
        "Results",
        "Results returned to clients per second, over the last minute.",
        REQUEST_RATE,
        while_up(f"sum by (cluster) (cluster_status_pattern:aulario_results:rate1m{{{CLUSTER}}})", _COUNT_RESULTS),
        no_data="Needs a server or faculty",
    ),
    stat(
        "Granted",
        f"Share of the results in the selected time that were ACCEPTED. {_WITHOUT_REFUSED}",
        SHARE,
        f"{_results_in_range(_ACCEPTED)} / {_results_in_range(_ANY_RESULT)}",
        Limit(None, FAIR),
        Limit(0.8, GOOD),
        no_data=NO_REQUESTS_TILE,
    ),
    stat(
        "Slow requests",
        "Share slower than half a second, over the last five minutes. The objective is 1%.",
        SHARE,
        while_up(f"cluster:aulario_slow:ratio_5m{{{CLUSTER}}}", _REQUESTERS),
        Limit(None, GOOD),
        Limit(0.01, FAIR),
        Limit(0.144, BAD),
        no_data=NO_REQUESTS_TILE,
    ),
    stat(
        "In progress",
        "Transactions that faculties and web interfaces have started and not finished.",
        COUNT,
        f"sum by (cluster) ({current('aulario_inflight', _REQUESTERS)})",
        Limit(None, GOOD),
        Limit(5_000, FAIR),
        no_data=_NO_FACULTY_TILE,
    ),
    _free_rooms("classroom", "Free classrooms, weekday average"),
    FIRING_ALERTS._replace(width=16),
    _free_rooms("lab", "Free labs, weekday average"),
    _leg(
        "program",
        "Whole request",
        "New bookings only, at the faculty or web interface. The Cluster dashboard has all writes.",
        _REQUESTERS,
    ),
    Panel(
        "Results by status",
        f"Results returned to clients, per step. {_WITHOUT_REFUSED}",
        COUNT,
        (Query(recorded_count(_ANY_RESULT), "{{status}}"),),
        kind=Kind.BARS,
        ranked=True,
        colors=STATUS_COLORS,
    ),
    _rooms_by_state("classroom", "Classrooms"),
    _rooms_by_state("lab", "Labs"),
)

_LOAD: Final = Row(
    "Load",
    (
        _throughput(
            "Throughput by faculty",
            Query(_with_faculty_names(_result_rates("faculty")), "{{faculty}} {{name}}"),
            width=24,
        ),
        _throughput("Throughput by pattern", Query(_result_rates("pattern"), "{{pattern}}")),
        Panel(
            "Refused requests",
            "Refused without effect: a queue or quota is full, or the server is not the primary.",
            REQUEST_RATE,
            (Query(f"sum by (cluster, code) ({rate('aulario_refusals_total')})", "{{code}}"),),
            (Limit(None, GOOD), Limit(10, BAD)),
            ranked=True,
        ),
        Panel(
            "Repeated requests",
            "Retries that were answered with the original result.",
            REQUEST_RATE,
            (Query(f"sum by (cluster) ({rate('aulario_duplicates_total')})", "retries"),),
        ),
        Panel(
            "In flight",
            "Unanswered requests at faculties and servers; each process's peak in a step.",
            COUNT,
            (Query(f"sum by (cluster, job) ({peak('aulario_inflight')})", "{{job}}"),),
            (Limit(None, GOOD), Limit(5_000, FAIR)),
        ),
    ),
)

_SHORTAGES: Final = Row(
    "Shortages and limits",
    (
        Panel(
            "Allocation alerts",
            "Alerts written to the log, per step.",
            COUNT,
            (Query(f"max by (cluster, code) ({estimated_count('aulario_alerts_total')})", "{{code}}"),),
            kind=Kind.BARS,
            ranked=True,
            is_estimate=True,
        ),
        Panel(
            "Mobile labs",
            "Classrooms lent as labs. They are also counted as classrooms.",
            COUNT,
            (Query(_rooms('kind="classroom", state="mobile"'), "{{term}}"),),
            no_data=_NO_ROOMS,
            ranked=True,
        ),
        Panel(
            "Limits used",
            "Highest use of each limit of servers and faculties. At 100% requests are refused.",
            SHARE,
            (Query(f"max by (cluster, bound) ({peak('aulario_bound_used_ratio')})", "{{bound}}"),),
            (Limit(None, GOOD), Limit(0.8, FAIR), Limit(1, BAD)),
            ranked=True,
        ),
        Panel(
            "Pending requests",
            "Requests for a room that await a coordinator's answer.",
            COUNT,
            (Query(f"max by (cluster) ({current('aulario_pending_requests')})", "requests"),),
        ),
        Panel(
            "Expired holds",
            "Proposals that no faculty answered in time, per step.",
            COUNT,
            (Query(f"max by (cluster) ({estimated_count('aulario_holds_expired_total')})", "holds"),),
            kind=Kind.BARS,
            is_estimate=True,
        ),
        Panel(
            "Unsent mail",
            "Age of the oldest notice that has not reached the relay. Notices are collected for up to ten minutes.",
            SECONDS,
            (Query(f"max by (cluster) ({peak('aulario_mail_oldest_unsent_seconds')})", "oldest notice"),),
            (Limit(None, GOOD), Limit(1800, BAD)),
            width=24,
            no_data="Appears when Prometheus reaches a web interface",
        ),
    ),
)

_STAGES: Final = Row(
    "Latency between faculty and server",
    (
        _leg("sol_res", "Request to result", "From SOL to RES, at the faculty.", FACULTIES),
        _leg(
            "sol_res",
            "Request to result, at the server",
            "From receiving SOL to sending RES, without a proposal: one round trip, denials and retries.",
            SERVERS,
        ),
    ),
    collapsed=True,
)

_PROPOSALS: Final = Row(
    "Latency of proposals",
    (
        _proposal_leg("sol_prop", "Request to proposal", "From SOL to PROP, at the faculty.", FACULTIES),
        _proposal_leg("sol_prop", "Request to proposal, at the server", "From receiving SOL to sending PROP.", SERVERS),
        _proposal_leg("ack_res", "Answer to result", "From ACK to RES, at the faculty.", FACULTIES),
        _proposal_leg("ack_res", "Answer to result, at the server", "From receiving ACK to sending RES.", SERVERS),
    ),
    collapsed=True,
)

ALLOCATION_BOARD: Final = Board(
    "aulario-allocation",
    "Allocation",
    "Latency, throughput, results and rooms of an Aulario cluster.",
    "aulario_inflight",
    _OVERVIEW,
    (_LOAD, _SHORTAGES, _STAGES, _PROPOSALS),
    {"term": "aulario_rooms"},
)
