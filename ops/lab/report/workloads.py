"""The report's workloads: latency measurement, a failover with requests in flight, and a stress test."""

from collections.abc import Iterable, Iterator
from typing import Final

from nodes.config.cluster import PATTERNS
from nodes.process.loop import read_clock
from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.wire.messages import ProgramRequest
from ops.lab.report.load_driver import LoadDriver, first_result_after_failover
from ops.lab.report.run_record import ConcurrencyStep, LoadRound, LoadSpec, PrimaryKill
from projections.rooms.history.latency import FinalReply

FACULTIES: Final = 5
"""The number of faculties per pattern, and of programs per faculty."""

MINIMUM, MAXIMUM = (7, 2), (10, 4)
MIRRORED: Final = ((2, 7), (4, 10))
"""The loads with classroom and lab counts swapped, the alternative ("o cómo máximo") in Table 3's specification."""

STRUCK_REQUESTS: Final = 600
STRUCK_IN_FLIGHT: Final = 20
STEPS: Final = (10, 50, 200, 500)
STEP_REQUESTS_MIN: Final = 400


def latency_workloads(*, mirrored: bool) -> list[LoadSpec]:
    """Return the latency table's workloads in column order: per messaging pattern, the smallest and largest request."""
    rooms = (MINIMUM, MAXIMUM, *(MIRRORED if mirrored else ()))
    return [LoadSpec(pattern, *room_counts) for pattern in PATTERNS for room_counts in rooms]


def warm_up(stage: LoadDriver) -> None:
    """Send one request per program, so that one-time startup costs are not measured."""
    stage.send_requests(stage.build_requests(len(stage.config.faculties) * 5, 1, 0, "warm-up"), STRUCK_IN_FLIGHT)


def run_workload_rounds(stage: LoadDriver, columns: Iterable[LoadSpec], repeat: int) -> Iterator[LoadRound]:
    """Run each workload `repeat` times, each in a new term, with five faculties of five programs sending at once."""
    for number in range(1, repeat + 1):
        for load in columns:
            term = f"{load.pattern}-{load.classrooms}-{load.labs}-{number}"
            requests = [
                RequestToSend(faculty, ProgramRequest(name, load.classrooms, load.labs, term))
                for faculty in stage.faculties_with_pattern(load.pattern)[:FACULTIES]
                for name in list(faculty.programs.values())[:FACULTIES]
            ]
            began_us = read_clock().boot_us
            stage.send_requests(requests, len(requests))
            yield LoadRound(load, term, began_us, read_clock().boot_us)


def kill_primary_under_load(stage: LoadDriver) -> PrimaryKill:
    """Send requests, kill the primary once half are answered, wait for the other results, and restart it."""
    requests = stage.build_requests(STRUCK_REQUESTS, *MINIMUM, "struck")
    primary = stage.await_failover_ready()
    completed = 0
    killed_us = 0

    def on_result(result: FinalReply) -> None:
        nonlocal completed, killed_us, primary
        completed += 1
        if completed == STRUCK_REQUESTS // 2:
            if result.epoch != primary["epoch"]:  # on a busy machine, the backup was dropped or has taken over
                primary = stage.await_failover_ready()
            stage.kill(primary)
            killed_us = read_clock().boot_us

    results = stage.send_requests(requests, STRUCK_IN_FLIGHT, on_result)
    stage.restart_killed_server(primary["name"])
    first_reply_us = first_result_after_failover(results, primary["epoch"], killed_us)
    terms = list(dict.fromkeys(pending_request.request.term or "" for pending_request in requests))
    return PrimaryKill(primary["name"], primary["epoch"], killed_us, first_reply_us, terms)


def stress_step_request_count(in_flight: int) -> int:
    """Return the number of requests that a step of the stress test sends."""
    return max(STEP_REQUESTS_MIN, 2 * in_flight)


def run_stress_test(stage: LoadDriver) -> Iterator[ConcurrencyStep]:
    """Run the stress test, once for each number of concurrent requests in `STEPS`."""
    for in_flight in STEPS:
        prefix = f"stress-{in_flight}"
        requests = stage.build_requests(stress_step_request_count(in_flight), *MINIMUM, prefix)
        began_us = read_clock().boot_us
        stage.send_requests(requests, in_flight)
        yield ConcurrencyStep(in_flight, prefix, began_us, read_clock().boot_us)
