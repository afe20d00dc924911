"""Evaluate dashboard queries with promtool, on synthetic time series that would take too long to produce live."""

import json

import pytest

from tests.observability.dashboard import DAY_S, color, find_panel
from tests.observability.panel_samples import selector, series, shows
from tests.observability.queries import BOARDS, interpolate


def failover(instance, epoch, at_s, detect_s, promote_s, samples):
    labels = {"epoch": epoch, "primary": "b"}
    return [
        series("rsm_recent_failover_timestamp_seconds", instance, samples.format(at_s), **labels),
        series("rsm_recent_failover_seconds", instance, samples.format(detect_s), phase="detect", **labels),
        series("rsm_recent_failover_seconds", instance, samples.format(promote_s), phase="promote", **labels),
    ]


def test_failover_panel_shows_separate_durations_of_close_failovers_for_fifteen_days(check):
    first, second = ({"epoch": epoch, "primary": "b"} for epoch in (9, 11))
    inputs = [
        *failover("server-b", 9, 3_000, 4, 0.5, "_ {} stale"),  # scraped once before it restarted
        *failover("server-a", 9, 3_000, 4, 0.25, "_ {}+0x23 stale"),
        *failover("server-a", 11, 3_240, 0.5, 0.125, "_ {}+0x23 stale"),
        series("up", "server-a", "1+0x400"),
    ]
    check(
        "1h",
        inputs,
        [
            *(
                shows("cluster: Failovers", at_s, (4.5, first), (0.625, second), ref=2, range_s=15 * DAY_S)
                for at_s in (3_600, 7 * DAY_S + 777, 15 * DAY_S)
            ),
            shows("cluster: Failovers", 7_200, ref=2),  # still exported, but not in the last 30 minutes
            shows("cluster: Last failover took", 14 * DAY_S, (0.625, {"epoch": 11})),
            shows("cluster: Last failover was", 14 * DAY_S, 3_240_000),
            shows("cluster: Failovers, 24 h", DAY_S, 2),
            shows("cluster: Failovers, 24 h", DAY_S + 3_600, 0),
        ],
    )


def test_failover_tile_shows_the_longest_wait_of_a_request_that_spanned_the_failover(check):
    def wait(instance, epoch, samples):
        return series("aulario_failover_wait_seconds", instance, samples, epoch=epoch)

    spanned, joined_late = ({"epoch": epoch, "primary": "b"} for epoch in (3, 5))
    inputs = [
        *failover("server-b", 3, 50, 0.25, 0.25, "_ {}x5"),
        wait("faculty-1", 3, "_ 0.75 stale"),
        wait("web-a", 3, "_ 0.625x5"),
        wait("web-a", 4, "_ _ 9x4"),  # a switchover
        *failover("server-b", 5, 170, 0.25, 0.125, "_x3 {}x3"),
        wait("faculty-2", 5, "_x3 0.125x3"),
        *failover("server-b", 7, 230, 0.125, 0.125, "_x4 {}x2"),
    ]
    tile = "cluster: Last failover took"
    expectations = [
        shows(tile, 120, (0.75, {"epoch": 3})),
        shows(tile, 180, (0.375, {"epoch": 5})),
        shows(tile, 240, (0.25, {"epoch": 7})),
        shows("cluster: Failovers", 240, (0.75, spanned), (0.125, joined_late), ref=1),
    ]
    check("1m", inputs, expectations)


def test_only_faculties_that_have_responded_are_shown_as_down(check):
    inputs = [series("up", "server-a", "1x5"), series("up", "faculty-1", "0 0 1 0x2"), series("up", "faculty-2", "0x5")]
    expectations = [
        shows("cluster: Processes down", 60, 0),
        shows("cluster: Witness and faculties", 60, ref=2),
        shows("cluster: Processes down", 300, 1),
        shows("cluster: Witness and faculties", 300, (-1, {"instance": "faculty-1"}), ref=2),
    ]
    check("1m", inputs, expectations, rules=True)


def server(name, role, up="1+0x5", lag=0, **gauges):
    return [
        series("up", f"server-{name}", up),
        series("rsm_role", f"server-{name}", "1+0x5", role=role),
        series("rsm_replication_lag_seconds", f"server-{name}", f"{lag}+0x5"),
        *(series(f"rsm_{gauge}", f"server-{name}", f"{value}+0x5") for gauge, value in gauges.items()),
    ]


BACKUPS = {
    "three servers": (2, server("a", "primary", in_sync=3), server("b", "backup"), server("c", "backup")),
    "one of three lags": (1, server("a", "primary", in_sync=3), server("b", "backup"), server("c", "backup", lag=3)),
    "cut off and dropped": (0, server("a", "primary", in_sync=1), server("b", "backup", in_sync=2)),
    "dead but not dropped": (0, server("a", "primary", in_sync=2), server("b", "backup", up="1 0+0x4")),
    "dead beside a resting reserve": (
        0,
        server("a", "primary", in_sync=2),
        server("b", "backup", up="1 0+0x4"),
        [*server("c", "backup"), series("rsm_reserve_state", "server-c", "0+0x5", state="in_sync")],
    ),
    "no primary": (0, server("a", "primary", up="1 0+0x4", in_sync=2), server("b", "backup")),
    "engine": (1, server("a", "primary", engine_up=1), server("b", "backup", engine_up=1)),
    "engine out of reach": (0, server("a", "primary", engine_up=1), server("b", "backup", engine_up=0)),
}


@pytest.mark.parametrize("case", BACKUPS)
def test_up_to_date_backups_panel_counts_only_backups_that_can_take_over(check, case):
    expected, *servers = BACKUPS[case]
    inputs = [entry for server_series in servers for entry in server_series]
    check("5s", inputs, [shows("cluster: Up-to-date backups", 20, expected)], rules=True)


def test_servers_panel_shows_whether_the_reserve_rests(check):
    states = {"resting": "1 1 0 0 0 0", "lagging": "0 0 1 1 0 0", "in_sync": "0 0 0 0 1 1"}
    inputs = [series("rsm_reserve_state", "server-c", values, state=state) for state, values in states.items()]
    inputs += [series("rsm_role", "server-c", "0+0x5", role="primary"), series("rsm_active", "server-c", "0+0x5")]
    shown = {60: 3, 180: 4, 300: 0}
    check("1m", inputs, [shows("cluster: Servers", at_s, (shown[at_s], {"instance": "server-c"})) for at_s in shown])


def test_samples_from_before_a_restart_of_prometheus_are_not_shown(check):
    gauges = {
        "server-a": ("chat_screens", "chat_groups"),
        "binder": ("chat_lock_services",),
        "store-1": ("chat_messages",),
        "faculty-1": ("aulario_inflight",),
    }
    inputs = [series("up", instance, "1 1 _ 0+0x5") for instance in gauges]
    inputs += [series(metric, instance, "1 1") for instance, metrics in gauges.items() for metric in metrics]
    titles = (
        "allocation: In progress",
        *(f"messages: {title}" for title in ("Lock services", "Clients", "Groups", "Messages")),
    )
    expectations = [expectation for title in titles for expectation in (shows(title, 5, 1), shows(title, 30))]
    check("5s", inputs, [*expectations, shows("cluster: Failovers, 24 h", 30)])


def test_short_incidents_stay_visible_with_a_step_of_half_an_hour(check):
    a, b = ({"instance": f"server-{name}"} for name in "ab")
    inputs = [
        series("up", "server-a", "1+0x9 0 1+0x20"),
        series("cluster_instance:rsm_replication_lag_seconds:max", "server-a", "0+0x9 7 0+0x20"),
        series("rsm_state_diverged", "server-a", "0+0x9 1 0+0x20"),
        series("rsm_state_comparisons_total", "server-a", "0+1x31"),
        series("rsm_state_comparisons_total", "server-b", "0+0x31"),
    ]
    check(
        "1m",
        inputs,
        [
            shows("cluster: Servers", 1_800, (-1, a), step_s=1_800),
            shows("cluster: Lag in time", 1_800, (7, a), step_s=1_800),
            shows("cluster: State digests", 1_800, (2, a), (0, b), step_s=1_800),
            shows("cluster: State digests", 1_800, (1, a), (0, b)),
        ],
    )


def test_digest_panel_omits_a_server_whose_log_grows_without_digest_comparisons(check):
    inputs = [
        series("rsm_state_comparisons_total", "server-a", "1+0x60"),
        series("rsm_commit_seq", "server-a", "0+5x60"),
        series("rsm_state_comparisons_total", "server-b", "1+0x60"),
        series("rsm_commit_seq", "server-b", "7+0x60"),
    ]
    check("1m", inputs, [shows("cluster: State digests", 3_600, (1, {"instance": "server-b"}))])


def test_targets_of_other_applications_are_not_counted_as_down(check):
    inputs = [
        series("up", "server-a", "1+0x5"),
        series("up", "printer", "0+0x5", job="node"),
        {"series": 'up{instance="router", job="node"}', "values": "0+0x5"},
    ]
    check("1m", inputs, [shows("cluster: Processes down", 300, 0)])


def replica(name, role, head_seq, up="1x120", lag="0x120"):
    """Return a server's promtool input series. End `head_seq` and `lag` with "stale" if it stops responding."""
    instance = f"server-{name}"
    return [
        series("up", instance, up),
        series("rsm_role", instance, up, role=role),
        series("rsm_head_seq", instance, head_seq),
        series("rsm_commit_seq", instance, head_seq),
        series("rsm_replication_lag_events", instance, lag),
        series("rsm_replication_lag_seconds", instance, lag),
    ]


BACKUP = {"instance": "server-b"}


def test_lag_rises_while_the_backup_is_down(check):
    """The primary writes ten events a minute. The backup stops after three minutes, and is away for over an hour."""
    inputs = [
        *replica("a", "primary", "0+10x120"),
        *replica("b", "backup", "0+10x3 stale _x95 1000+10x20", "1x3 0x95 1x20", "0x3 stale _x95 0x20"),
    ]
    check(
        "1m",
        inputs,
        [
            shows("cluster: Lag in events", 3 * 60, (0, BACKUP)),
            shows("cluster: Lag in events", 4 * 60, (10, BACKUP)),
            shows("cluster: Lag in events", 90 * 60, (870, BACKUP)),
            shows("cluster: Lag in time", 90 * 60, (86 * 60, BACKUP)),
            shows("cluster: Lag in events", 110 * 60, (0, BACKUP)),
            shows("cluster: Lag in time", 110 * 60, (0, BACKUP)),
        ],
        rules=True,
    )


def test_lag_panel_rises_for_a_partitioned_backup_that_reports_no_lag(check):
    inputs = [*replica("a", "primary", "0+10x120"), *replica("b", "backup", "0+10x10 100x109")]
    # After 300 s the primary has 600 events. The estimate uses its oldest sample of the last 20 s.
    check("5s", inputs, [shows("cluster: Lag in events", 301, (460, BACKUP), step_s=2)], rules=True)


def test_a_backup_that_is_scraped_before_the_primary_has_no_lag(check):
    inputs = [*replica("a", "primary", "1000+1000x120"), *replica("b", "backup", "0+1000x120")]
    check("5s", inputs, [shows("cluster: Lag in events", 300, (0, BACKUP))], rules=True)


def test_lag_has_a_gap_for_a_backup_that_never_responded(check):
    inputs = [*replica("a", "primary", "0+10x120"), series("up", "server-b", "0x120")]
    check("5s", inputs, [shows("cluster: Lag in events", 300), shows("cluster: Lag in time", 300)], rules=True)


def test_lag_rises_while_a_store_is_down(check):
    inputs = [
        series("up", "store-1", "1x120"),
        series("chat_messages", "store-1", "0+10x60 600x59"),
        series("up", "store-2", "1x3 0x116"),
        series("chat_messages", "store-2", "0+10x3 stale"),
    ]
    lags = (0, {"instance": "store-1"}), (570, {"instance": "store-2"})
    check("1m", inputs, [shows("messages: Store lag", 90 * 60, *lags)], rules=True)


def test_room_panel_ignores_a_deposed_primary_that_still_reports_as_primary(check):
    """A frozen primary answers a pending scrape when it resumes, before it learns that it has been replaced."""
    inputs = []
    for name, epoch, free in (("a", 7, 167), ("b", 8, 0)):
        inputs += server(name, "primary", epoch=epoch)
        inputs.append(series("aulario_rooms", f"server-{name}", f"{free}x5", term="t", kind="classroom", state="free"))
        inputs.append(series("aulario_average_free_rooms", f"server-{name}", f"{free}x5", term="t", kind="classroom"))
    check("5s", inputs, [shows("allocation: Classrooms", 20, (0, {"term": "t", "state": "unused"}))], rules=True)
    check("5s", inputs, [shows("allocation: Free classrooms, weekday average", 20, (0, {"term": "t"}))], rules=True)


def test_rooms_are_not_added_across_terms(check):
    inputs = server("a", "primary", epoch=1)
    for term, free in (("spring", 380), ("autumn", 12)):
        for kind in ("classroom", "lab"):
            inputs.append(series("aulario_rooms", "server-a", f"{free}x5", term=term, kind=kind, state="free"))
            inputs.append(series("aulario_average_free_rooms", "server-a", f"{free}x5", term=term, kind=kind))
    spring, autumn, free = {"term": "spring"}, {"term": "autumn"}, {"state": "unused"}
    expectations = []
    for tile, graph in (("Free classrooms, weekday average", "Classrooms"), ("Free labs, weekday average", "Labs")):
        expectations.append(shows(f"allocation: {tile}", 20, (380, spring), (12, autumn)))
        expectations.append(shows(f"allocation: {graph}", 20, (380, spring | free), (12, autumn | free)))
        assert "stacking" not in find_panel("allocation", graph)["fieldConfig"]["defaults"]["custom"]
    check("5s", inputs, expectations, rules=True)


def alert(name, severity, values, state="firing"):
    return series("ALERTS", "server-a", values, alertname=name, severity=severity, alertstate=state)


@pytest.mark.parametrize("board", ["cluster", "allocation", "messages"])
def test_firing_alerts_are_named_and_colored_by_severity(check, board):
    title = f"{board}: Firing alerts"
    critical, warning, none, no_data = range(4)
    inputs = [
        {"series": 'cluster:rsm_primaries:sum{cluster="c"}', "values": "1 1 1 stale"},
        alert("LagHigh", "warning", "1 stale", state="pending"),
        alert("LabsExhausted", "warning", "_ 1 1 stale"),
        alert("NoPrimary", "critical", "_ _ 1 stale"),
    ]
    missing = shows(title, 180, ref=no_data) | {"exp_samples": [{"labels": "{}", "value": -1}]}
    check(
        "1m",
        inputs,
        [
            shows(title, 0, 0, ref=none),
            shows(title, 0, ref=warning),
            shows(title, 0, ref=no_data),
            shows(title, 60, ref=none),
            shows(title, 60, ref=critical),
            shows(title, 120, (1, {"alertname": "LabsExhausted"}), ref=warning),
            shows(title, 120, (2, {"alertname": "NoPrimary"}), ref=critical),
            shows(title, 180, ref=none),
            missing,
        ],
    )
    panel = find_panel(board, "Firing alerts")
    assert panel["options"]["textMode"] == "name"
    legends = [target["legendFormat"] for target in panel["targets"]]
    assert legends == ["{{alertname}}", "{{alertname}}", "None", "Appears when Prometheus has loaded Aulario's rules"]
    assert [color(panel, value) for value in (2, 1, 0, -1)] == ["red", "yellow", "green", "#808080"]


def test_annotation_marks_a_critical_alert_while_its_rule_fires(check):
    expectations = []
    for board in BOARDS:
        annotations = json.loads(board.read_text(encoding="utf-8"))["annotations"]["list"]
        (expr,) = (interpolate(entry["expr"], step_s=10) for entry in annotations if entry["name"] == "Critical alerts")
        firing = {"labels": selector({"cluster": "c", "alertname": "BackupMissing"}), "value": 1}
        expectations.append({"expr": expr, "eval_time": "50s", "exp_samples": []})
        expectations.append({"expr": expr, "eval_time": "80s", "exp_samples": [firing]})
    check("10s", [series("up", "server-a", "1x9"), series("up", "server-b", "0x9")], expectations, rules=True)


def test_memory_graph_combines_all_faculties_into_one_series(check):
    usage = {"server-a": 50, "faculty-1": 60, "faculty-2": 60, "faculty-3": 70}
    inputs = [series("process_resident_memory_bytes", instance, f"{used}x5") for instance, used in usage.items()]
    check(
        "1m", inputs, [shows("cluster: Memory", 300, (50, {"instance": "server-a"}), (70, {"instance": "faculties"}))]
    )


def test_throughput_panel_keeps_the_faculty_name_when_a_scrape_fails(check):
    inputs = [
        series("aulario_results_total", "faculty-1", "0+10x19 stale", faculty=1),
        series("aulario_faculty_info", "faculty-1", "1x19 stale", faculty=1, name="Arts"),
    ]
    check(
        "5s", inputs, [shows("allocation: Throughput by faculty", 100, (2, {"faculty": 1, "name": "Arts"}), step_s=58)]
    )


def test_throughput_panel_shows_a_faculty_that_only_commands_use(check):
    counters = ("aulario_results_total", "aulario_direct_results_total")
    inputs = [series(counter, "server-a", "0+10x20", faculty=2) for counter in counters]
    check("5s", inputs, [shows("allocation: Throughput by faculty", 100, (2, {"faculty": 2}), step_s=58)])
