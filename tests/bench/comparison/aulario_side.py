"""Measure a checkout of Aulario: a new cluster from `aulario up`, loaded directly or through its ten faculties."""

import json
import os
import subprocess
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple
from uuid import uuid4

import click
import zmq

from es.replication.digests import SNAPSHOT_INTERVAL_US
from nodes.config.cluster import ASYNC, ClusterConfig, FacultyConfig
from nodes.rooms import principals
from nodes.rooms.clients.faculty_connection import FacultyConnection
from nodes.rooms.clients.request_to_send import RequestToSend
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import ProgramRequest, Res
from nodes.transport import sockets
from nodes.transport.curve import security_of
from ops.config.directory import config_in_force, read_process_ids
from ops.lab.report.resource_usage import child_pids
from ops.services.server_requests import send_directory_change
from projections.rooms.commands import ACCEPTED, DENIED
from projections.rooms.directory.events import ImportStarted
from projections.rooms.domain.meeting_times import DAYS, format_time_of_day, parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.bench.bench_cluster import PER_TERM, write_catalog
from tests.bench.checkouts import Checkout
from tests.bench.comparison import workloads
from tests.bench.comparison.processor_time import own_and_children_s, tree_s, used_since
from tests.bench.comparison.workloads import CAPACITIES, DIRECT, SECTIONS, Measurement, Plan

BUILDINGS: Final = 20
REPLY_WITHIN_S: Final = 30
QUIET_S: Final = 1.5
"""The servers have caught up once they have had no snapshot or digest process for this long."""

CAUGHT_UP_WITHIN_S: Final = 120.0


class _Phase(NamedTuple):
    results: list[Res]
    latencies_ms: list[float]
    seconds: float
    client_s: float
    mode: str


_Send = Callable[[range, int], _Phase]
"""Sends the requests with the given numbers, with the given number in flight."""


def measure(checkout: Checkout, workload: str, path: str, plan: Plan) -> Measurement:
    """Run one turn. Raises ClickException if a request fails."""
    with TemporaryDirectory(prefix="aulario-bench-") as scratch:
        catalog = Path(scratch, "rooms.csv")
        if workload == SECTIONS:
            _write_rooms(catalog)
        else:
            write_catalog(catalog)
        with checkout.cluster(ASYNC, "--rooms", str(catalog)) as directory, ExitStack() as stack:
            config, pids = config_in_force(directory), read_process_ids(directory)
            requests = [_request(config, workload, number) for number in range(plan.alone.stop)]
            if workload == SECTIONS:
                _set_term_dates(checkout, directory, plan.terms)
            send: _Send = partial(_send_through_faculties, config, requests)
            if path == DIRECT:
                send = stack.enter_context(_import_client(checkout, directory, config, requests))
            warm_up = send(plan.warm_up, plan.in_flight)
            before = _processor_s(pids)
            measured = send(plan.measured, plan.in_flight)
            after = _processor_s(pids)
            _await_background_work(pids)
            after["background"] = _processor_s(pids)["background"]
            processor_s = {"client": measured.client_s, **used_since(before, after)}
            alone = send(plan.alone, 1)
    results = warm_up.results + measured.results + alone.results
    rooms = _checked_rooms(workload, results)
    return Measurement(measured.mode, measured.seconds, measured.latencies_ms, alone.latencies_ms, processor_s, rooms)


def _write_rooms(path: Path) -> None:
    rows = (f"R{room},classroom,B{room % BUILDINGS},{seats}\n" for room, seats in enumerate(CAPACITIES))
    path.write_text("id,kind,building,seats\n" + "".join(rows), encoding="utf-8")


def _set_term_dates(checkout: Checkout, directory: Path, terms: int) -> None:
    """Give each term sixteen weeks with two breaks, in a future year of its own."""
    for term in range(terms):
        year = time.gmtime().tm_year + 1 + term
        dates = f"{year}-08-31", f"{year}-12-18"
        breaks = "--pause", f"{year}-10-12 Holiday", "--pause", f"{year}-11-23..{year}-11-27 Recess"
        command = "term", "dates", f"bench-{term}", *dates, *breaks, "--zone", "UTC", "--dir", directory
        with checkout.start(*command, stdout=subprocess.DEVNULL) as process:
            if process.wait() != 0:
                raise click.ClickException(f"could not set the dates of a term in {checkout.name}")


def _request(config: ClusterConfig, workload: str, number: int) -> RequestToSend:
    faculty = config.faculties[number % len(config.faculties)]
    transaction_id = f"{number:08x}-0000-4000-8000-{faculty.id:012x}"
    if workload != SECTIONS:
        counts, term_name = (workloads.CLASSROOMS_ASKED, workloads.LABS_ASKED), f"bench-{number // PER_TERM}"
        return RequestToSend(faculty, ProgramRequest("Sistemas", *counts, term_name, transaction_id))
    term, course, enrollment, pattern = workloads.section(number)
    hours = parse_meeting_times(
        f"{DAYS[day]} {format_time_of_day(pattern.start)}-{format_time_of_day(pattern.end)}" for day in pattern.days
    )
    requirements = Requirements(enrollment, hours=hours, group=f"{number // workloads.COURSES:02}")
    request = ProgramRequest(f"Course {course}", 1, 0, f"bench-{term}", transaction_id, fit=requirements)
    return RequestToSend(faculty, request)


def _number_of(result: Res) -> int:
    return int(result.transaction_id[:8], 16)


def _checked_rooms(workload: str, results: Sequence[Res]) -> dict[int, int | None]:
    """Return the room of each section. A failure is cheaper than a decision and would inflate the rate, so raise."""
    expected = (ACCEPTED, DENIED) if workload == SECTIONS else (ACCEPTED,)
    if failures := Counter((result.status, result.code) for result in results if result.status not in expected):
        raise click.ClickException(f"some requests failed: {dict(failures)}")
    if workload == SECTIONS:
        return {_number_of(result): int(result.classrooms[0][1:]) if result.classrooms else None for result in results}
    bookings = [
        (_number_of(result) // PER_TERM, room) for result in results for room in result.classrooms + result.labs
    ]
    if len(set(bookings)) != len(results) * (workloads.CLASSROOMS_ASKED + workloads.LABS_ASKED):
        raise click.ClickException("a room was booked twice in one term, or a request got too few rooms")
    return {}


@contextmanager
def _import_client(
    checkout: Checkout, directory: Path, config: ClusterConfig, requests: Sequence[RequestToSend]
) -> Iterator[_Send]:
    """Log the start of an import for each term, and run the checkout's own client in a process of its own."""
    import_ids = {str(request.term): str(uuid4()) for _, request in requests}
    faculty_ids = tuple(faculty.id for faculty in config.faculties)
    for term, import_id in import_ids.items():
        send_directory_change(config, ImportStarted(import_id, term, faculty_ids), OPERATOR, "start the import")

    def send(numbers: range, in_flight: int) -> _Phase:
        assert client.stdin is not None and client.stdout is not None
        sections = []
        for number in numbers:
            faculty, request = requests[number]
            assert request.fit is not None and request.term is not None
            names = request.program, request.term, request.transaction_id, import_ids[request.term]
            sections.append((faculty.id, *names, request.fit.seats, request.fit.hours, request.fit.group))
        client.stdin.write(json.dumps({"sections": sections, "in_flight": in_flight}).encode() + b"\n")
        client.stdin.flush()
        if not (line := client.stdout.readline()):
            raise click.ClickException(f"the client of {checkout.name} failed; see its error above")
        phase = json.loads(line)
        results = [
            Res(transaction_id, status, code, classrooms=tuple(rooms))
            for transaction_id, status, code, rooms in phase["results"]
        ]
        latencies_ms = [latency_us / 1_000 for latency_us in phase["latencies_us"]]
        return _Phase(results, latencies_ms, phase["seconds"], phase["client_s"], "as an import")

    script = Path(__file__).with_name("import_client.py")
    with checkout.start_python(script, directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as client:
        yield send


def _send_through_faculties(
    config: ClusterConfig, requests: Sequence[RequestToSend], numbers: range, in_flight: int
) -> _Phase:
    """Send the requests with these numbers. Like a pgbench client, each result releases request number + in_flight."""
    context, poller = sockets.context(), zmq.Poller()
    started_s, client_started_s = time.perf_counter(), time.process_time()
    try:
        connections = {faculty.id: _connect(config, faculty, context) for faculty in config.faculties}
        by_socket = {connection.socket: connection for connection in connections.values()}
        for socket in by_socket:
            poller.register(socket, zmq.POLLIN)
        sent_s, results, latencies_ms = dict[int, float](), list[Res](), list[float]()
        due = list(numbers[:in_flight])
        while len(results) < len(numbers):
            outgoing = defaultdict[int, list[ProgramRequest]](list)
            for number in due:
                faculty, request = requests[number]
                outgoing[faculty.id].append(request)
                sent_s[number] = time.perf_counter()
            due.clear()
            for faculty_id, batch in outgoing.items():
                connections[faculty_id].send(batch)
            ready = poller.poll(REPLY_WITHIN_S * 1_000)
            if not ready:
                raise click.ClickException(f"no faculty replied within {REPLY_WITHIN_S} s")
            for socket, _ in ready:
                for result in by_socket[socket].receive():
                    number = _number_of(result)
                    latencies_ms.append((time.perf_counter() - sent_s.pop(number)) * 1_000)
                    results.append(result)
                    if number + in_flight in numbers:
                        due.append(number + in_flight)
        seconds, client_s = time.perf_counter() - started_s, time.process_time() - client_started_s
    finally:
        context.destroy(linger=0)
    return _Phase(results, latencies_ms, seconds, client_s, "arrays")


def _connect(config: ClusterConfig, faculty: FacultyConfig, context: sockets.Context) -> FacultyConnection:
    security = security_of(config, principals.program(faculty.id))
    return FacultyConnection(
        sockets.connect_pipelined_dealer(context, faculty.endpoint, principals.faculty(faculty.id), security)
    )


def _await_background_work(pids: Mapping[str, int]) -> None:
    """Wait for the snapshots and digests that the load caused. The servers slow them down while they are busy."""
    servers = [pid for name, pid in pids.items() if name.startswith("server-")]
    started_s = time.monotonic()
    busy_s = started_s + SNAPSHOT_INTERVAL_US / 1e6  # a snapshot that is due starts at the next digest point
    while (now_s := time.monotonic()) < busy_s + QUIET_S:
        if now_s > started_s + CAUGHT_UP_WITHIN_S:
            raise click.ClickException(f"the servers' child processes did not finish in {CAUGHT_UP_WITHIN_S:g} s")
        for child in (child for server in servers for child in child_pids(server)):
            with suppress(OSError):  # the child has exited, or this user may not raise a priority
                if b"codec_worker" not in Path(f"/proc/{child}/cmdline").read_bytes():  # those never exit
                    busy_s = max(busy_s, now_s)
                    # At idle priority the child would never finish on a busy machine.
                    os.sched_setscheduler(child, os.SCHED_OTHER, os.sched_param(0))
        time.sleep(0.1)


def _processor_s(pids: Mapping[str, int]) -> dict[str, float]:
    """Return the processor time of all processes of the cluster, by role."""
    primary_s, primary_children_s = own_and_children_s(pids["server-a"])
    backup_s, backup_children_s = own_and_children_s(pids["server-b"])
    faculties = {pid for name, pid in pids.items() if name.startswith("facult")}
    by_role = {
        "faculties": sum(map(tree_s, faculties)),
        "primary": primary_s,
        "backup": backup_s,
        "background": primary_children_s + backup_children_s,
    }
    supervisor = int(Path(f"/proc/{pids['server-a']}/stat").read_text().rpartition(")")[2].split()[1])
    return by_role | {"other": tree_s(supervisor) - sum(by_role.values())}
