"""Run the report's end-to-end acceptance tests (cases CP1 to CP6, CP9 and CP10) against a real cluster."""

import contextlib
import os
import signal
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from threading import Thread
from typing import Any, Final
from uuid import uuid4

from nodes.config.cluster import FacultyConfig
from nodes.config.file import render_toml
from nodes.replication.status_client import fetch_status
from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.wire.messages import ProgramRequest
from ops.lab.consistency_check import are_servers_converged
from ops.lab.drills.tcp_relay import Direction, TcpRelay
from ops.lab.report.load_driver import LoadDriver
from ops.lab.report.run_record import AcceptanceResult, ConcurrencyStep
from ops.lab.report.statistics import nearest_rank_percentile
from ops.lab.report.workloads import stress_step_request_count
from ops.log.audit import find_rule_violations, first_differing_seq
from ops.log.reader import committed_batches, open_log_readonly
from projections.rooms.commands import ACCEPTED, DENIED
from projections.rooms.domain.transaction_ids import request_id_key, request_id_of
from projections.rooms.history.export import EventExporter
from projections.rooms.history.latency import DEFINITE, FinalReply, LatencyReadModel

SEEN_WITHIN_S: Final = 20.0
POLL_S: Final = 0.02
CUT_MS: Final = 700

StepObserver = Callable[..., None]
"""Called with the name and the details of each fault that a case injects, so that `aulario demo` can narrate it."""


def _ignore_step(_name: str, **_details: object) -> None:
    pass


def check_basic_allocation(stage: LoadDriver) -> AcceptanceResult:
    """Check that three programs of one faculty each get 7 classrooms and 2 labs."""
    results = _send_in_sequence(stage, stage.config.faculties[0], _unique_term_name("CP1"), (7, 2), (7, 2), (7, 2))
    events = _event_bodies_by_transaction(stage, results)
    reserved_events = [item["Reserved"] for item in events if "Reserved" in item]
    exact = sum(
        (len(item["classrooms"]), len(item["labs"]), len(item["mobile"])) == (7, 2, 0) for item in reserved_events
    )
    logged_count = sum("Confirmed" in item for item in events)
    accepted = _count_accepted(results)
    return AcceptanceResult(
        "CP1",
        accepted == exact == logged_count == 3,
        "observed_CP1",
        {"accepted": accepted, "exact": exact, "logged": logged_count},
    )


def check_concurrent_requests(stage: LoadDriver) -> AcceptanceResult:
    """Check that concurrent requests from all programs are answered and that no room is granted twice."""
    term = _unique_term_name("CP2")
    requests = [
        RequestToSend(faculty, ProgramRequest(name, 3, 1, term))
        for faculty in stage.config.faculties
        for name in faculty.programs.values()
    ]
    results = stage.send_requests(requests, len(requests))
    _await_equal_logs(stage)
    with open_log_readonly(_primary_data_directory(stage)) as log:
        double_grants = sum(rule.rule in ("double-grant", "conservation") for rule in find_rule_violations(log))
    answered = sum(result.status in DEFINITE for result in results)
    return AcceptanceResult(
        "CP2",
        answered == len(requests) and not double_grants,
        "observed_CP2",
        {
            "answered": answered,
            "requests": len(requests),
            "faculties": len(stage.config.faculties),
            "twice": double_grants,
        },
    )


def check_all_labs_allocatable(stage: LoadDriver) -> AcceptanceResult:
    """Check that all 60 labs of a term can be allocated without using mobile labs."""
    results = _send_in_sequence(stage, stage.config.faculties[0], _unique_term_name("CP3"), *[(0, 10)] * 6)
    reserved_events = [
        events["Reserved"] for events in _event_bodies_by_transaction(stage, results) if "Reserved" in events
    ]
    labs = sum(len(item["labs"]) for item in reserved_events)
    mobile_count = sum(len(item["mobile"]) for item in reserved_events)
    is_met = (_count_accepted(results), labs, mobile_count) == (6, 60, 0)
    return AcceptanceResult("CP3", is_met, "observed_CP3", {"labs": labs, "mobile": mobile_count})


def check_lab_exhaustion(stage: LoadDriver) -> AcceptanceResult:
    """Check lab exhaustion: mobile labs are used, then a request is denied with an alert, and a later one succeeds."""
    term = _unique_term_name("CP4")
    faculty = stage.config.faculties[0]
    results = [
        _send_in_sequence(stage, faculty, term, rooms)[0] for rooms in ((0, 50), (0, 20), (300, 30), (30, 11), (40, 0))
    ]
    reserved_events = [
        events["Reserved"] for events in _event_bodies_by_transaction(stage, results) if "Reserved" in events
    ]
    mobile_count = sum(len(item["mobile"]) for item in reserved_events)
    alerts = [
        event["body"]["code"]
        for event in _export_primary_events(stage)
        if event["type"] == "AlertRaised" and event["body"]["term"] == term
    ]
    statuses = [item.status for item in results]
    is_met = statuses == [ACCEPTED] * 3 + [DENIED, ACCEPTED] and mobile_count == 40 and bool(alerts)
    return AcceptanceResult(
        "CP4",
        is_met,
        "observed_CP4",
        {"mobile": mobile_count, "denied": statuses[3], "alerts": ", ".join(alerts) or "-", "after": statuses[4]},
    )


def check_primary_failover(stage: LoadDriver, on_step: StepObserver = _ignore_step) -> AcceptanceResult:
    """Check that a request is confirmed exactly once if the primary freezes before reading it and is then killed."""
    faculty = stage.config.faculties[1]
    primary = stage.await_failover_ready()
    stage.kill(primary, signal.SIGSTOP)
    on_step("frozen", server=primary["name"])

    def kill_primary() -> None:
        _poll_until(lambda: ((fetch_status(faculty.http) or {}).get("in_flight") or 0) > 0)
        stage.kill(primary)
        on_step("killed", server=primary["name"])

    with _run_in_background(kill_primary):
        [result] = stage.send_requests(_build_requests(faculty, _unique_term_name("CP5"), (7, 2)), 1)
    on_step("restarted", server=primary["name"])
    stage.restart_killed_server(primary["name"])
    _await_equal_logs(stage)
    times = _count_confirmations(stage, result)
    is_met = result.status == ACCEPTED and times == 1 and (result.epoch or 0) > primary["epoch"]
    return AcceptanceResult(
        "CP5",
        is_met,
        "observed_CP5",
        {
            "status": result.status,
            "attempts": result.attempts,
            "epoch": result.epoch,
            "epoch_before": primary["epoch"],
            "times": times,
        },
    )


def check_results_in_every_log(data_dirs: Sequence[Path], replies: Sequence[FinalReply]) -> AcceptanceResult:
    """Check that every final result is in every server's log. The cluster must be stopped."""
    definite = [result for result in replies if result.status in DEFINITE]
    logged_counts = [_count_logged_results(data, definite) for data in data_dirs]
    violations = 0
    for data in data_dirs:
        with open_log_readonly(data) as log:
            violations += len(find_rule_violations(log))
    equal = first_differing_seq(tuple(data_dirs)) is None
    is_met = min(logged_counts) == len(definite) and not violations and equal
    return AcceptanceResult(
        "CP6",
        is_met,
        "observed_CP6",
        {"found": min(logged_counts), "results": len(definite), "violations": violations, "equal": equal},
    )


def check_stress_test(
    steps: Sequence[ConcurrencyStep], replies: Sequence[FinalReply], *, alive: bool
) -> AcceptanceResult:
    """Check that the cluster stayed up and kept answering under stress, and that every loss is documented.

    A loss is documented if the program recorded the request as refused or unanswered, which the report then shows. A
    request that was sent and has no recorded outcome fails the case.
    """
    requests = answered = lost_count = missing_count = worst_us = 0
    kept_answering = True
    for step in steps:
        results = [item for item in replies if (item.term or "").rpartition("-")[0] == step.term_prefix]
        definite = sum(item.status in DEFINITE for item in results)
        sent_count = stress_step_request_count(step.in_flight)
        kept_answering &= definite > 0
        requests += sent_count
        answered += definite
        lost_count += len(results) - definite
        missing_count += max(sent_count - len(results), 0)
        if results:
            worst_us = max(worst_us, round(nearest_rank_percentile(sorted(item.us for item in results), 99)))
    return AcceptanceResult(
        "CP9",
        alive and kept_answering and not missing_count,
        "observed_CP9_losses" if lost_count or missing_count else "observed_CP9",
        {
            "in_flight": max(step.in_flight for step in steps),
            "answered": answered,
            "requests": requests,
            "lost": lost_count,
            "missing": missing_count,
            "p99": round(worst_us / 1_000),
            "alive": alive,
        },
    )


def check_lost_reply(stage: LoadDriver, directory: Path, on_step: StepObserver = _ignore_step) -> AcceptanceResult:
    """Check that a request is confirmed exactly once if its reply is lost and the connection drops and recovers.

    The faculty is restarted behind TCP relays to simulate the failure.
    """
    faculty = stage.faculties_with_pattern("async")[-1]
    request = ProgramRequest(
        next(iter(faculty.programs.values()), "CP10"), 7, 2, _unique_term_name("CP10"), str(uuid4())
    )
    on_step("relayed", faculty=faculty.id)
    with _route_faculty_through_relays(stage, faculty, directory) as (to_requests, to_heartbeats):
        for relay in to_requests:
            relay.stall_traffic(Direction.DOWN)
        on_step("replies_held", faculty=faculty.id)

        def drop_and_restore_connection() -> None:
            _poll_until(
                lambda: any(event["type"] == "Reserved" for event in _transaction_events(stage, request.transaction_id))
            )
            for relay in (*to_requests, *to_heartbeats):
                relay.disconnect_and_refuse()
            on_step("cut", faculty=faculty.id)
            time.sleep(CUT_MS / 1_000)
            on_step("restored")
            for relay in (*to_requests, *to_heartbeats):
                relay.stall_traffic()
                relay.resume_forwarding()

        with _run_in_background(drop_and_restore_connection):
            [result] = stage.send_requests([RequestToSend(faculty, request)], 1)
        _await_equal_logs(stage)
        times = _count_confirmations(stage, result)
    return AcceptanceResult(
        "CP10",
        result.status == ACCEPTED and times == 1,
        "observed_CP10",
        {"cut_ms": CUT_MS, "status": result.status, "times": times},
    )


def _unique_term_name(case: str) -> str:
    return f"{case}-{uuid4().hex[:8]}"


def _send_in_sequence(
    stage: LoadDriver, faculty: FacultyConfig, term: str, *rooms: tuple[int, int]
) -> list[FinalReply]:
    """Send the requests one at a time, wait until all servers have committed the same log, and return the results."""
    results = stage.send_requests(_build_requests(faculty, term, *rooms), 1)
    _await_equal_logs(stage)
    return results


def _build_requests(faculty: FacultyConfig, term: str, *rooms: tuple[int, int]) -> list[RequestToSend]:
    """Build a request for each (classrooms, labs) pair, cycling through the faculty's programs."""
    names = list(faculty.programs.values()) or [faculty.name]
    return [
        RequestToSend(faculty, ProgramRequest(names[number % len(names)], *room_counts, term))
        for number, room_counts in enumerate(rooms)
    ]


def _count_accepted(results: Sequence[FinalReply]) -> int:
    return sum(result.status == ACCEPTED for result in results)


def _primary_data_directory(stage: LoadDriver) -> Path:
    return Path(stage.primary_status()["data"])


def _export_primary_events(stage: LoadDriver) -> Iterator[dict[str, Any]]:
    exporter = EventExporter()
    with open_log_readonly(_primary_data_directory(stage)) as log:
        for batch in committed_batches(log):
            yield from exporter.export_batch(batch)


def _await_equal_logs(stage: LoadDriver) -> None:
    """Wait until all servers have committed the same log.

    Only then is a running server's commit point current on disk.
    """
    _poll_until(lambda: are_servers_converged(stage.config))


def _transaction_events(stage: LoadDriver, transaction_id: str | None) -> list[dict[str, Any]]:
    return [event for event in _export_primary_events(stage) if event["body"].get("transaction_id") == transaction_id]


def _event_bodies_by_transaction(stage: LoadDriver, results: Sequence[FinalReply]) -> list[dict[str, Any]]:
    """Return the event bodies of each transaction, keyed by event type."""
    events_by_id: dict[str | None, dict[str, Any]] = {result.transaction_id: {} for result in results}
    for event in _export_primary_events(stage):
        transaction_id = event["body"].get("transaction_id")
        if transaction_id in events_by_id:
            events_by_id[transaction_id][event["type"]] = event["body"]
    return [events_by_id[result.transaction_id] for result in results]


def _count_confirmations(stage: LoadDriver, result: FinalReply) -> int:
    return Counter(event["type"] for event in _transaction_events(stage, result.transaction_id))["Confirmed"]


def _count_logged_results(data: Path, results: Sequence[FinalReply]) -> int:
    """Count the results received by clients that a server's log records with the same status."""
    model = LatencyReadModel(len(results) * 2 + 1_000_000)
    with open_log_readonly(data) as log:
        for batch in committed_batches(log):
            model.apply_batch(batch)
    rows = (
        model.requests.get((result.faculty_id, request_id_key(request_id_of(result.transaction_id))))
        for result in results
    )
    return sum(row is not None and row.ended == result.status for row, result in zip(rows, results, strict=True))


def _poll_until(condition: Callable[[], bool]) -> None:
    """Poll `condition` for up to `SEEN_WITHIN_S`. A timeout is not an error: the case reports whatever it observes."""
    deadline_s = time.monotonic() + SEEN_WITHIN_S
    while not condition() and time.monotonic() < deadline_s:
        time.sleep(POLL_S)


@contextmanager
def _run_in_background(action: Callable[[], None]) -> Iterator[None]:
    """Run `action` in a background thread, and join it when the block exits."""
    thread = Thread(target=action, daemon=True)
    thread.start()
    try:
        yield
    finally:
        thread.join()


@contextmanager
def _route_faculty_through_relays(
    stage: LoadDriver, faculty: FacultyConfig, directory: Path
) -> Iterator[tuple[Sequence[TcpRelay], Sequence[TcpRelay]]]:
    """Restart a faculty with its request and heartbeat connections routed through relays, and yield those relays."""
    with contextlib.ExitStack() as stack:

        def start_relay(endpoint: str) -> tuple[TcpRelay, str]:
            proxy = TcpRelay(int(endpoint.rpartition(":")[2]))
            stack.callback(proxy.close)
            return proxy, f"tcp://127.0.0.1:{proxy.port}"

        relays = [(start_relay(server.requests), start_relay(server.heartbeats)) for server in stage.config.servers]
        servers = tuple(
            replace(server, requests=requests[1], heartbeats=heartbeats[1])
            for server, (requests, heartbeats) in zip(stage.config.servers, relays, strict=True)
        )
        path = directory / "relayed.toml"
        path.write_text(render_toml(replace(stage.config, servers=servers), directory), encoding="utf-8")
        name = f"faculty-{faculty.id}"
        supervisor = stage.cluster.supervisor
        os.kill(supervisor.pids()[name], signal.SIGTERM)
        _poll_until(lambda: name in supervisor.poll_exited())
        supervisor.start({name: ["faculty", str(faculty.id), "--config", str(path)]})
        _poll_until(lambda: bool((fetch_status(faculty.http) or {}).get("follows")))
        yield [requests for (requests, _), _ in relays], [heartbeats for _, (heartbeats, _) in relays]
