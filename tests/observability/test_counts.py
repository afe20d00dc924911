"""Panels count every result, failure and switchover once, and estimate other events."""

import pytest

from tests.observability.panel_samples import series, shows

FAILED = "cluster: Failed requests"
HTTP_ERROR = {"status": "5xx"}


def responses(values, method="PUT", status="5xx", route="other"):
    return series("aulario_http_response_seconds_count", "web-a", values, method=method, status=status, route=route)


def interface(start_times):
    """Return the series of a web interface, which responds to the scrapes for which `start_times` has a number."""
    ready = " ".join(word if word in ("_", "stale") else "1" for word in start_times.split())
    return [
        series("process_start_time_seconds", "web-a", start_times),
        series("aulario_web_ready", "web-a", ready),
        series("up", "web-a", ready.replace("stale", "0")),
    ]


FAILURES = {
    # The interface's start time and its counter at each scrape, and the total on the panel.
    "none": ("-999 -999 -999", "_", 0),
    "new series": ("-999 -999 -999 -999", "_ _ 1 1", 1),
    "new series that starts at zero": ("-999 -999 -999 -999", "_ _ 0 1", 1),
    "before the first scrape": ("_ 1 1", "_ 1 1", 1),
    "long before Prometheus started": ("_ -999 -999", "_ 40 41", 1),
    "failed scrapes": ("-999 -999 stale _ -999", "_ 2 stale _ 3", 3),
    "restart to a lower count": ("-999 -999 stale 5 5", "_ 7 stale 1 1", 8),
    "restart to the same count": ("-999 -999 3 3", "_ 1 1 1", 2),
    "restart to a higher count": ("-999 -999 3 3 3", "_ 5 stale 9 9", 14),
    "restart together with Prometheus": ("-999 -999 _ 5 5", "_ 7", 7),
}


@pytest.mark.parametrize("interval_s", [2, 15, 60])
@pytest.mark.parametrize("case", FAILURES)
def test_each_refused_web_request_counts_once(check, case, interval_s):
    start_times, counts, total = FAILURES[case]
    inputs = [*interface(start_times), responses(counts)]
    expectation = shows(FAILED, 301, (total, HTTP_ERROR), step_s=600)
    for rule_interval_s in (interval_s, min(interval_s // 2, 5)):
        check(f"{interval_s}s", inputs, [expectation], rules=True, rule_interval=f"{rule_interval_s}s")


def test_failed_requests_omit_reads_and_client_errors(check):
    inputs = [
        *interface("-999 -999"),
        responses("_ 1"),
        responses("_ 2", "POST", route="/pedir"),
        responses("_ 4", "DELETE"),
        responses("_ 8", "GET"),
        responses("_ 16", "HEAD"),
        responses("_ 32", status="4xx"),
    ]
    expectations = [shows(FAILED, 61, (7, HTTP_ERROR)), shows("allocation: Results by status", 61)]
    check("1m", inputs, expectations, rules=True)


def test_every_event_is_counted_in_exactly_one_step(check):
    """The first sample is already 1; scrapes fail around the second event; the process restarts before the third."""
    inputs = [
        series("process_start_time_seconds", "server-a", "_ 1 1 1 stale _ 1 1 1 stale 19 19 19"),
        series("rsm_failovers_total", "server-a", "_ 1 1 1 stale _ 2 2 2 stale 1 1 1", kind="switchover"),
        series("rsm_failovers_total", "server-a", "_ 0 1 2 stale _ 3 3 3 stale 0 0 0", kind="failover"),
    ]
    panel, switchover = "cluster: Planned switchovers", {"kind": "switchover"}
    counts_by_time = {3: 1, 5: 0, 7: 0, 13: 1, 15: 0, 17: 0, 21: 1, 23: 0, 25: 0}
    expectations = [shows(panel, at_s, (count, switchover), step_s=2) for at_s, count in counts_by_time.items()]
    without_scrape = [shows(panel, at_s, step_s=2) for at_s in (9, 11, 19)]
    check("2s", inputs, expectations + without_scrape, rules=True)


def test_failed_requests_count_refusals_and_timeouts_but_not_denials(check):
    inputs = [series("process_start_time_seconds", "faculty-1", "-100x10")]
    for status, per_minute in (("ACCEPTED", 50), ("DENIED", 7), ("UNAVAILABLE", 12), ("UNKNOWN", 3)):
        inputs.append(series("aulario_results_total", "faculty-1", f"0+{per_minute}x10", status=status))
    failed = (12, {"status": "UNAVAILABLE"}), (3, {"status": "UNKNOWN"})
    check("1m", inputs, [shows(FAILED, 301, *failed)], rules=True)


def test_result_panels_add_the_results_of_commands_and_count_none_twice(check):
    inputs = [series("process_start_time_seconds", instance, "-100x10") for instance in ("faculty-1", "server-a")]
    inputs += [
        series("up", "server-a", "1x10"),
        series("aulario_results_total", "faculty-1", "0+60x10", status="ACCEPTED", faculty=1),
        series("aulario_results_total", "server-a", "0+240x10", status="ACCEPTED", faculty=1),
        series("aulario_direct_results_total", "server-a", "0+120x10", status="ACCEPTED", faculty=1),
        series("aulario_direct_results_total", "server-a", "0+60x10", status="UNAVAILABLE", faculty=1),
    ]
    accepted, unavailable = (180, {"status": "ACCEPTED"}), (60, {"status": "UNAVAILABLE"})
    expectations = [
        shows("allocation: Results by status", 301, accepted, unavailable),
        shows("allocation: Throughput by faculty", 300, (4, {"faculty": 1}), step_s=118),
        shows("allocation: Granted", 300, (0.75, {})),
        shows(FAILED, 301, unavailable),
    ]
    check("1m", inputs, expectations, rules=True)


def test_refused_peers_panel_omits_counters_that_did_not_increase(check):
    inputs = [
        series("rsm_auth_refused_total", "server-a", "0x10", socket="batches", reason="revoked"),
        series("rsm_auth_refused_total", "server-a", "0+60x10", socket="batches", reason="unknown"),
    ]
    refused = {"instance": "server-a", "socket": "batches", "reason": "unknown"}
    check("1m", inputs, [shows("cluster: Refused peers", 300, (120, refused), step_s=120)])


@pytest.mark.parametrize("step_s", [2, 30])
def test_estimate_is_the_count_of_a_step_even_if_it_has_only_one_scrape(check, step_s):
    inputs = [series("aulario_write_seconds_count", "server-a", "0+8x60", operation="book")]
    writes = (4 * step_s, {"operation": "book"})
    check("2s", inputs, [shows("cluster: Writes at the primary", 101, writes, step_s=step_s)])
