"""The *Cluster* dashboard: roles, failovers, replication, disks and refused peers."""

from typing import Final

from grafana.source.latency import LATENCY_DETAILS
from grafana.source.panels import (
    AGO,
    BAD,
    BYTES,
    COUNT,
    DATE,
    EVENT_RATE,
    FAIR,
    GOOD,
    NEUTRAL,
    SECONDS,
    SHARE,
    Board,
    Kind,
    Limit,
    Panel,
    Query,
    Row,
    State,
    stat,
)
from grafana.source.promql import (
    CLUSTER,
    FACULTIES,
    PROCESSES,
    SERVERS,
    WINDOW,
    current,
    down,
    estimated_count,
    peak,
    quantile,
    quantiles,
    rate,
    recorded_count,
    while_up,
)
from grafana.source.shared import (
    FIRING_ALERTS,
    IGNORED_MESSAGES,
    MEMORY,
    NO_REQUESTS,
    NO_REQUESTS_TILE,
    STATUS_COLORS,
    process_usage,
)

_PROCESS: Final = "{{instance}}"
_NO_FAILOVER_TILE: Final = "Appears after a failover"
_RETENTION: Final = "15d"
_FAILOVER: Final = "cluster, epoch, primary"
"""The labels that identify a failover, whichever server reports it."""


def _failover_times(window: str) -> str:
    """Select the Unix time of every failover that a server reported during `window`; it may have happened earlier."""
    return f"max by ({_FAILOVER}) (max_over_time(rsm_recent_failover_timestamp_seconds{{{CLUSTER}}}[{window}]))"


def _failover_seconds(window: str, phases: str = "detect|promote") -> str:
    reported = f'max_over_time(rsm_recent_failover_seconds{{{CLUSTER}, phase=~"{phases}"}}[{window}])'
    return f"sum by ({_FAILOVER}) (max by ({_FAILOVER}, phase) ({reported}))"


def _reported_waits(window: str) -> str:
    return f"max_over_time(aulario_failover_wait_seconds{{{CLUSTER}}}[{window}])"


def _failover_wait(window: str) -> str:
    """Select the longest wait at any faculty or web interface, with the labels of its failover."""
    reported = f"max by (cluster, epoch) ({_reported_waits(window)})"
    return f"({reported} + on (cluster, epoch) group_right () 0 * {_failover_times(window)})"


_WRITE_BUCKETS: Final = (
    f"aulario_interactive_write_seconds_bucket{{{CLUSTER}}}",
    f"aulario_web_write_seconds_bucket{{{CLUSTER}}}",
)
"""Each write once, at the scraped process that is nearest to its client. Both have the same bounds."""

_WHERE_MEASURED: Final = (
    "Each write counts once: a program's at its faculty, a form or API call at the web interface, and a command's at "
    "the primary. Reads, previews, the rows of imports and writes that a web interface refused without sending them "
    "are left out. In a messenger: time to publish, at the primary."
)


def _latency(percent: int, window: str) -> str:
    """Estimate a percentile of the time to answer a write, or in a messenger the time to publish."""
    rates = " or ".join(f"rate({buckets}{window})" for buckets in _WRITE_BUCKETS)
    writes = f"histogram_quantile({percent / 100}, sum by (cluster, le) ({rates})) >= 0"
    messages = quantile(percent, "chat_publish_seconds", CLUSTER, window=window)
    measuring = f'{CLUSTER}, job=~"aulario-(faculty|web|server)"'
    return while_up(f"{writes} or {messages}", measuring)


def _latency_tile(percent: int, title: str) -> Panel:
    return stat(
        title,
        f"From a write to its answer, over the last five minutes. {_WHERE_MEASURED}",
        SECONDS,
        _latency(percent, "[5m]"),
        Limit(None, GOOD),
        Limit(0.1, FAIR),
        Limit(0.5, BAD),
        no_data=NO_REQUESTS_TILE,
    )


def _reserve_in_state(state: str) -> str:
    return f'sum by (cluster, instance) (rsm_reserve_state{{{CLUSTER}, state="{state}"}} == 1)'


def _by_process(title: str, description: str, unit: str, expr: str, *limits: Limit, width: int = 12) -> Panel:
    queries = (Query(f"sum by (cluster, instance) ({expr})", _PROCESS),)
    return Panel(title, description, unit, queries, limits or (Limit(None, NEUTRAL),), width=width)


_IN_RANGE: Final = f"({_failover_times('$__range')} > time() - $__range_s)"
_WEB_STATE: Final = f"cluster_instance:aulario_web_ready:seen{{{CLUSTER}}}"
_FACULTY_STATE: Final = f"cluster_instance:faculty_up:seen{{{CLUSTER}}}"
_OUTAGE: Final = f"cluster:aulario_web_outage_seconds:current{{{CLUSTER}}}"
_OUTAGE_LIMITS: Final = (
    "The resolution is the scrape interval plus 3 s: the value can be off by that much, and a shorter outage may be "
    "missed. Not measured with NATS, or while Prometheus is stopped."
)
_WITHOUT_SERVER: Final = f'{{{FACULTIES}, phase="without_server"}}{WINDOW}'

_OVERVIEW: Final = (
    stat(
        "Primaries",
        "Servers that report the primary role. There must be exactly one.",
        COUNT,
        f"cluster:rsm_primaries:sum{{{CLUSTER}}}",
        Limit(None, BAD),
        Limit(1, GOOD),
        Limit(2, BAD),
    ),
    stat(
        "Up-to-date backups",
        "Backups that respond, are in sync and can take over; 0 without a primary.",
        COUNT,
        f"cluster:rsm_backups:up_to_date{{{CLUSTER}}}",
        Limit(None, BAD),
        Limit(1, GOOD),
    ),
    _latency_tile(50, "Latency, median"),
    _latency_tile(99, "Latency, p99"),
    stat(
        "Longest outage, 24 h",
        "The longest time for which no web interface could confirm its log with a primary, which an API booking needs "
        "first. This includes the time in which Prometheus reached no interface. If you no longer run any, "
        f"use `aulario prometheus --no-web`. The graph Outages shows when it happened. {_OUTAGE_LIMITS}",
        SECONDS,
        f"max_over_time({_OUTAGE}[24h])",
        Limit(None, GOOD),
        Limit(3, BAD),
        no_data="Needs a web interface",
    )._replace(states={0: State("none seen", GOOD)}),
    stat(
        "Last failover took",
        "The longest wait of a request at a faculty or web interface. If no request spanned the failover: the time "
        "until the new primary could serve. The table Failovers has both. It omits planned switchovers, waits at a "
        "proxy, the retries of refused requests and outages without a change of primary; see Longest outage.",
        SECONDS,
        # A request that waited less than the servers needed was sent after the failover had begun.
        f"max by (cluster, epoch) ({_reported_waits(_RETENTION)} or {_failover_seconds(_RETENTION)})"
        f" and on (cluster, epoch) topk by (cluster) (1, {_failover_times(_RETENTION)})",
        Limit(None, GOOD),
        Limit(3, BAD),
        no_data=_NO_FAILOVER_TILE,
    ),
    stat(
        "Last failover was",
        "When the most recent failover of the last 15 days happened.",
        AGO,
        f"max by (cluster) ({_failover_times(_RETENTION)}) * 1000",
        no_data=_NO_FAILOVER_TILE,
    ),
    stat(
        "Failovers, 24 h",
        "Times that a backup replaced a failed primary, without planned switchovers.",
        COUNT,
        f"count by (cluster) ({_failover_times('24h')} > time() - 86400)"
        f" or 0 * count by (cluster) (up{{{SERVERS}}} == 1)",
        Limit(None, GOOD),
        Limit(1, FAIR),
        Limit(5, BAD),
    ),
    stat(
        "Processes down",
        "Did not respond to the last scrape. Lock services are left out, since only one of two runs, and so are "
        "faculties and web interfaces that have never responded.",
        COUNT,
        f'sum by (cluster) (1 - up{{{PROCESSES}, job!~"aulario-(faculty|lock|web)"}}'
        f" or 1 - {_FACULTY_STATE} or ({_WEB_STATE} == bool -1))",
        Limit(None, GOOD),
        Limit(1, BAD),
    ),
    FIRING_ALERTS._replace(width=12),
    Panel(
        "Latency",
        f"From a write to its answer. {_WHERE_MEASURED}",
        SECONDS,
        tuple(Query(_latency(percent, WINDOW), f"p{percent}") for percent in (50, 95, 99)),
        kind=Kind.POINTS,
        width=8,
        no_data=NO_REQUESTS,
        log_scale=True,
    ),
    Panel(
        "Failed requests",
        "Failures per step. UNAVAILABLE and UNKNOWN: requests for rooms that were refused or timed out. 5xx: a web "
        "interface's errors and refusals for methods other than GET and HEAD. These include calls other than bookings, "
        "and requests that a proxy then repeated successfully. A web request can count both as 5xx and by its result. "
        "Requests to a process that is down are missing. A denial for lack of rooms is not a failure.",
        COUNT,
        (Query(recorded_count('status=~"UNAVAILABLE|UNKNOWN|5xx"'), "{{status}}"),),
        kind=Kind.BARS,
        width=8,
        no_data="Appears when Prometheus has loaded this release's recording.yml",
        colors=STATUS_COLORS | {"5xx": "purple"},
    ),
    Panel(
        "Outages",
        "How long no web interface has been able to confirm its log with a primary. The line rises during an outage, "
        f"and its peak is the outage's length. {_OUTAGE_LIMITS}",
        SECONDS,
        # A step can be shorter than the rule's interval, and then has no sample of its own.
        (Query(f"max by (cluster) (max_over_time({_OUTAGE}[$__interval]) or {_OUTAGE})", "outage"),),
        width=8,
        no_data="Appears when Prometheus reaches a web interface",
        colors={"outage": BAD},
    ),
    Panel(
        "Servers",
        "The role of each server. A step in which it missed a scrape is shown as down.",
        COUNT,
        (
            Query(
                f"{down(SERVERS)} or {_reserve_in_state('resting')} * 3 or {_reserve_in_state('lagging')} * 4"
                " or sum by (cluster, instance)"
                f' (rsm_role{{{CLUSTER}, role="primary"}} + ignoring (role) rsm_active)',
                _PROCESS,
            ),
        ),
        kind=Kind.TIMELINE,
        width=10,
        states={
            -1: State("down", BAD),
            0: State("backup", NEUTRAL),
            1: State("primary, starting", FAIR),
            2: State("primary", GOOD),
            3: State("reserve, resting", NEUTRAL),
            4: State("reserve, lagging", FAIR),
        },
    ),
    Panel(
        "Failovers",
        "Every failover in the selected time. Clients: the longest wait of a request at a faculty or web interface. "
        "Servers: the time to detect the failure plus the time to promote the new primary.",
        SECONDS,
        (
            Query(f"{_IN_RANGE} * 1000", "When", DATE),
            Query(f"{_failover_wait('$__range')} and {_IN_RANGE}", "Clients"),
            Query(f"{_failover_seconds('$__range')} and {_IN_RANGE}", "Servers"),
            Query(f"{_failover_seconds('$__range', 'detect')} and {_IN_RANGE}", "Detect"),
            Query(f"{_failover_seconds('$__range', 'promote')} and {_IN_RANGE}", "Promote"),
        ),
        kind=Kind.TABLE,
        width=14,
        no_data="Appears when a backup replaces a failed primary",
        label_columns={"primary": "Primary", "epoch": "Epoch"},
    ),
)

_REPLICATION: Final = Row(
    "Replication",
    (
        _by_process(
            "Lag in events",
            "Events that a backup lacks; the peak of each step. If it is down or cut off, this is estimated from the "
            "last position that it reported.",
            COUNT,
            peak("cluster_instance:rsm_replication_lag_events:max"),
        ),
        _by_process(
            "Lag in time",
            "How long a backup has lacked events, also while it is down; the peak of each step.",
            SECONDS,
            peak("cluster_instance:rsm_replication_lag_seconds:max"),
            Limit(None, GOOD),
            Limit(2, BAD),
        ),
        Panel(
            "Events committed",
            "Events committed per second.",
            EVENT_RATE,
            (
                Query(  # The commit point of a restarted server can be lower, which rate() takes for a counter reset.
                    f"max by (cluster) ({rate('rsm_commit_seq')}"
                    f" unless resets(rsm_commit_seq{{{CLUSTER}}}{WINDOW}) > 0)",
                    "events",
                ),
            ),
        ),
        Panel(
            "State digests",
            "Whether each server's state matched its peers' at the latest comparison. "
            "A gap means that the log has grown for a quarter of an hour without a comparison.",
            COUNT,
            (
                Query(
                    f"sum by (cluster, instance) ({peak('rsm_state_diverged')} == 1) + 1"
                    f" or sum by (cluster, instance) ({current('rsm_state_comparisons_total')} > bool 0)"
                    f" unless on (cluster, instance) (changes(rsm_state_comparisons_total{{{CLUSTER}}}[15m]) == 0"
                    f" and on (cluster, instance) changes(rsm_commit_seq{{{CLUSTER}}}[10m] offset 5m) > 0)",
                    _PROCESS,
                ),
            ),
            kind=Kind.TIMELINE,
            states={0: State("not compared yet", NEUTRAL), 1: State("equal", GOOD), 2: State("different", BAD)},
        ),
    ),
)

_CONNECTIONS: Final = Row(
    "Witness, faculties and web interfaces",
    (
        Panel(
            "Witness and faculties",
            "Whether each responded, and whether each faculty knows a primary. If NATS holds the log: whether each "
            "server reaches it. Faculties that have never responded are left out.",
            COUNT,
            (
                Query(
                    down(f'{CLUSTER}, job="aulario-witness"')
                    + f' or sum by (cluster, instance) (up{{{CLUSTER}, job="aulario-witness"}})',
                    _PROCESS,
                ),
                Query(f"min_over_time(rsm_engine_up{{{CLUSTER}}}{WINDOW}) * 2 - 1", "engine of {{instance}}"),
                Query(
                    f"{down(FACULTIES)} and on (cluster, instance) {_FACULTY_STATE} or sum by (cluster, instance)"
                    f" (min_over_time(aulario_server_followed{{{CLUSTER}}}{WINDOW}))",
                    _PROCESS,
                ),
            ),
            kind=Kind.TIMELINE,
            height=10,
            states={-1: State("down", BAD), 0: State("no primary", FAIR), 1: State("up", GOOD)},
        ),
        Panel(
            "Faculties without a primary",
            "From a lost primary's last heartbeat until a faculty followed a primary again, for the slowest faculty. "
            "This includes reconnecting, and also covers switchovers. Outages in the same step are averaged.",
            SECONDS,
            (
                Query(
                    f"max by (cluster) (rate(aulario_outage_seconds_sum{_WITHOUT_SERVER})"
                    f" / (rate(aulario_outage_seconds_count{_WITHOUT_SERVER}) > 0))",
                    "outage",
                ),
            ),
            kind=Kind.POINTS,
            no_data="Appears after a failover or switchover",
            height=10,
        ),
        Panel(
            "Web interfaces",
            "Whether each responded and was level with a primary; the worst state in each step.",
            COUNT,
            (Query(f"min_over_time({_WEB_STATE}{WINDOW})", _PROCESS),),
            kind=Kind.TIMELINE,
            width=24,
            no_data="Appears when Prometheus reaches a web interface",
            states={-1: State("down", BAD), 0: State("not ready", FAIR), 1: State("ready", GOOD)},
        ),
    ),
)

_EPOCHS: Final = Row(
    "Epochs and switchovers",
    (
        _by_process(
            "Epoch by process",
            "Increases whenever the primary or the set of in-sync servers changes. A process that stays lower is cut "
            "off.",
            COUNT,
            current("rsm_epoch"),
        ),
        Panel(
            "Planned switchovers",
            "Times that a primary handed over its role, per step.",
            COUNT,
            (Query(recorded_count('kind="switchover"'), "switchovers"),),
            kind=Kind.BARS,
        ),
    ),
    collapsed=True,
)

_COMMITS: Final = Row(
    "Commits",
    (
        Panel(
            "Commit",
            "From sealing a batch until it is durable on every in-sync server.",
            SECONDS,
            quantiles("rsm_commit_seconds", CLUSTER),
            (Limit(None, GOOD), Limit(0.3, BAD)),
            Kind.POINTS,
            no_data=NO_REQUESTS,
        ),
        Panel(
            "Durable write",
            "One log write with its fsync. A write longer than stall_ms makes a server seem dead.",
            SECONDS,
            quantiles("rsm_fsync_seconds", CLUSTER, "cluster, instance", _PROCESS),
            (Limit(None, GOOD), Limit(0.1, FAIR), Limit(0.3, BAD)),
            Kind.POINTS,
            no_data=NO_REQUESTS,
            ranked=True,
        ),
        Panel(
            "Events in a batch",
            "Events per fsync; grows with the load.",
            COUNT,
            quantiles("rsm_batch_events", CLUSTER),
            kind=Kind.POINTS,
            no_data=NO_REQUESTS,
        ),
        Panel(
            "Waiting for a commit",
            "Age of the oldest uncommitted batch; the peak of each step.",
            SECONDS,
            (Query(peak("cluster:rsm_commit_waiting_seconds:newest"), "oldest batch"),),
            (Limit(None, GOOD), Limit(2, BAD)),
        ),
    ),
    collapsed=True,
)

_STORAGE: Final = Row(
    "Storage and processes",
    (
        _by_process("Size of the log", "Size of the stored batches.", BYTES, current("rsm_log_bytes"), width=8),
        _by_process(
            "Free disk",
            "Free share of the disk that holds the log.",
            SHARE,
            f"{current('rsm_disk_free_bytes')} / rsm_disk_bytes{{{CLUSTER}}}",
            Limit(None, BAD),
            Limit(0.05, FAIR),
            Limit(0.3, GOOD),
            width=8,
        )._replace(worst="min"),
        _by_process(
            "Replay at startup",
            "How long each server took to rebuild its state from the log.",
            SECONDS,
            current("rsm_replay_seconds"),
            Limit(None, GOOD),
            Limit(60, FAIR),
            width=8,
        ),
        MEMORY,
        process_usage(
            "CPU",
            "Share of one core used by each process, without a server's workers.",
            SHARE,
            lambda matchers: rate("process_cpu_seconds_total", matchers),
        )._replace(limits=(Limit(None, GOOD), Limit(0.9, FAIR))),
    ),
    collapsed=True,
)

_REFUSED: Final = Row(
    "Refused and ignored",
    (
        Panel(
            "Refused peers",
            "Peers without a valid key or with the wrong role, per step, by socket and reason.",
            COUNT,
            (
                Query(
                    f"sum by (cluster, instance, socket, reason) ({estimated_count('rsm_auth_refused_total')}) > 0",
                    "{{instance}} {{socket}}: {{reason}}",
                ),
            ),
            kind=Kind.BARS,
            width=24,
            no_data="Appears when a process refuses a peer's key",
            ranked=True,
            is_estimate=True,
        ),
        IGNORED_MESSAGES,
        Panel(
            "Stale epochs and log mismatches",
            "A few messages from an old epoch are normal at a role change. Log mismatches must stay at 0.",
            COUNT,
            (
                Query(
                    f"sum by (cluster, instance) ({estimated_count('rsm_stale_epoch_total')})",
                    "{{instance}} stale epoch",
                ),
                Query(f"sum by (cluster, instance) ({peak('rsm_digest_mismatch_total')})", "{{instance}} log mismatch"),
            ),
            ranked=True,
            is_estimate=True,
        ),
    ),
    collapsed=True,
)

CLUSTER_BOARD: Final = Board(
    "aulario-cluster",
    "Cluster",
    "Alerts, latency, roles, failovers, replication and disks of an Aulario cluster.",
    'up{job="aulario-server"}',
    _OVERVIEW,
    (LATENCY_DETAILS, _REPLICATION, _CONNECTIONS, _EPOCHS, _COMMITS, _STORAGE, _REFUSED),
)
