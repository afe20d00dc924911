"""The *Messages* dashboard: a messenger's clients, latency, stores and locks."""

from typing import Final

from grafana.source.panels import (
    BAD,
    COUNT,
    FAIR,
    GOOD,
    MESSAGE_RATE,
    REQUEST_RATE,
    SECONDS,
    Board,
    Kind,
    Limit,
    Panel,
    Query,
    Row,
    State,
    stat,
)
from grafana.source.promql import CLUSTER, WINDOW, current, down, estimated_count, peak, quantiles, rate
from grafana.source.shared import FIRING_ALERTS, IGNORED_MESSAGES, MEMORY

_SERVICES: Final = f'{CLUSTER}, job=~"aulario-(binder|store)"'
_NO_MESSAGES: Final = "Appears when a user sends a message"
_STORED: Final = f"cluster_instance:chat_messages:last{{{CLUSTER}}}"

_OVERVIEW: Final = (
    stat(
        "Primaries",
        "There must be exactly one. Users need it to sign in and to receive messages.",
        COUNT,
        f"cluster:rsm_primaries:sum{{{CLUSTER}}}",
        Limit(None, BAD),
        Limit(1, GOOD),
        Limit(2, BAD),
    ),
    stat(
        "Lock services",
        "Lock services registered with the binder. Sending needs one.",
        COUNT,
        f"max by (cluster) ({current('chat_lock_services')})",
        Limit(None, BAD),
        Limit(1, GOOD),
        no_data="Needs a running binder",
    ),
    stat(
        "Stores",
        "Stores that respond. There should be five; sending needs two.",
        COUNT,
        f'sum by (cluster) (up{{{CLUSTER}, job="aulario-store"}})',
        Limit(None, BAD),
        Limit(2, FAIR),
        Limit(5, GOOD),
    ),
    stat("Clients", "Connected users and censors.", COUNT, f"sum by (cluster) ({current('chat_screens')})"),
    stat("Groups", "Chat groups that clients can subscribe to.", COUNT, f"max by (cluster) ({current('chat_groups')})"),
    stat(
        "Messages",
        "Stored messages and adverts.",
        COUNT,
        f"max by (cluster) ({current('chat_messages')})",
        no_data="Needs a running store",
    ),
    FIRING_ALERTS,
    Panel(
        "Publishing",
        "From a message's arrival at the primary until it was sent to every subscriber.",
        SECONDS,
        quantiles("chat_publish_seconds", CLUSTER),
        (Limit(None, GOOD), Limit(0.5, BAD)),
        Kind.POINTS,
        no_data=_NO_MESSAGES,
        log_scale=True,
    ),
    Panel(
        "Published and delivered",
        "Messages, adverts and notices per second. Each is delivered to many clients.",
        MESSAGE_RATE,
        (
            Query(f"sum by (cluster) ({rate('chat_published_total')})", "published"),
            Query(f"sum by (cluster) ({rate('chat_delivered_total')})", "delivered"),
        ),
    ),
    Panel(
        "Services",
        "Whether each responded. Only one of two lock services runs; it is shown while it responds.",
        COUNT,
        (
            Query(
                f"{down(_SERVICES)} or sum by (cluster, instance)"
                f' (up{{{CLUSTER}, job=~"aulario-(binder|store|lock)"}} == 1)',
                "{{instance}}",
            ),
        ),
        kind=Kind.TIMELINE,
        states={-1: State("down", BAD), 1: State("up", GOOD)},
    ),
    Panel(
        "Store lag",
        "Messages that another store had a few scrapes ago and this one still lacks. A store that is down is compared "
        "by the last count that it reported.",
        COUNT,
        (
            Query(
                f"clamp_min(max by (cluster) (min_over_time({_STORED}{WINDOW}))"
                f" - on (cluster) group_right () {_STORED}, 0)",
                "{{instance}}",
            ),
        ),
        ranked=True,
    ),
)

_CLIENTS: Final = Row(
    "Clients",
    (
        Panel(
            "Connected",
            "Connected clients and their subscriptions to groups.",
            COUNT,
            (
                Query(f"sum by (cluster) ({current('chat_screens')})", "clients"),
                Query(f"sum by (cluster) ({current('chat_subscriptions')})", "subscriptions"),
            ),
            width=8,
        ),
        Panel(
            "Missed events",
            "Events dropped because a client read too slowly, per step.",
            COUNT,
            (Query(f"sum by (cluster) ({estimated_count('chat_missed_total')})", "events"),),
            kind=Kind.BARS,
            width=8,
            is_estimate=True,
        ),
        Panel(
            "Lost clients",
            "Clients that timed out without signing out, per step.",
            COUNT,
            (Query(f"sum by (cluster) ({estimated_count('chat_lost_total')})", "clients"),),
            (Limit(None, GOOD), Limit(10, FAIR)),
            Kind.BARS,
            8,
            is_estimate=True,
        ),
    ),
)

_STORAGE: Final = Row(
    "Storage",
    (
        Panel(
            "Write",
            "From a message's arrival at a store until it is on disk.",
            SECONDS,
            quantiles("chat_write_seconds", CLUSTER, "cluster, instance", "{{instance}}"),
            (Limit(None, GOOD), Limit(0.1, FAIR), Limit(0.5, BAD)),
            Kind.POINTS,
            24,
            no_data=_NO_MESSAGES,
            ranked=True,
        ),
        Panel(
            "Waiting for the disk",
            "Queued writes and reads, at their peak. At 256 a store refuses more.",
            COUNT,
            (Query(f"sum by (cluster, instance) ({peak('chat_writes_waiting')})", "{{instance}}"),),
            (Limit(None, GOOD), Limit(100, FAIR), Limit(256, BAD)),
            ranked=True,
        ),
        Panel(
            "Messages by store",
            "Every store receives every message.",
            COUNT,
            (Query(f"sum by (cluster, instance) ({current('chat_messages')})", "{{instance}}"),),
            ranked=True,
        ),
    ),
    collapsed=True,
)

_LOCKS: Final = Row(
    "Locks",
    (
        Panel(
            "Lock requests",
            "OK: granted. BUSY: other writers held the group for two seconds.",
            REQUEST_RATE,
            (Query(f"sum by (cluster, code) ({rate('chat_locks_total')})", "{{code}}"),),
            kind=Kind.STACK,
            ranked=True,
            colors={"OK": GOOD, "BUSY": FAIR},
        ),
        Panel(
            "Locks held",
            "Groups that are being written to; the peak of each step.",
            COUNT,
            (Query(f"max by (cluster) ({peak('chat_locks_held')})", "locks"),),
            width=6,
        ),
        Panel(
            "Epoch of the lock service",
            "Increases whenever one lock service replaces another.",
            COUNT,
            (Query(f"max by (cluster) ({current('chat_lock_epoch')})", "epoch"),),
            width=6,
        ),
    ),
    collapsed=True,
)

_PROCESSES: Final = Row("Processes", (IGNORED_MESSAGES, MEMORY), collapsed=True)

MESSAGES_BOARD: Final = Board(
    "aulario-messages",
    "Messages",
    "Clients, latency, stores and locks of a messenger.",
    'up{job="aulario-binder"}',
    _OVERVIEW,
    (_CLIENTS, _STORAGE, _LOCKS, _PROCESSES),
    # Links between dashboards pass variables on by name, and a room cluster must not be selected here.
    cluster_variable="messenger",
)
