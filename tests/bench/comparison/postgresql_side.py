"""Measure PostgreSQL with a synchronous standby, loaded by pgbench with one connection per request in flight."""

import resource
import subprocess
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final, NamedTuple

import click

from tests.bench.comparison import workloads
from tests.bench.comparison.check import MINUTES_A_DAY
from tests.bench.comparison.processor_time import tree_s, used_since
from tests.bench.comparison.workloads import CAPACITIES, PATTERN_BOUNDS, PATTERNS, SECTIONS, Measurement, Plan
from tests.bench.postgresql import HOLDS_TABLE, ONE_COMMIT, RUN_WITHIN_S, TWO_COMMITS, PostgreSQL

SETTINGS: Final = {
    "shared_buffers": "512MB",
    "min_wal_size": "1GB",
    "max_wal_size": "4GB",
    "jit": "off",
    "plan_cache_mode": "force_generic_plan",
    "enable_seqscan": "off",  # the plans are made while the tables are still empty
    "enable_bitmapscan": "off",
    "deadlock_timeout": "50ms",  # pgbench retries the rare victim
}


class _Phase(NamedTuple):
    latencies_ms: list[float]
    seconds: float
    processor_s: dict[str, float]


def measure(database: PostgreSQL, workload: str, plan: Plan) -> Measurement:
    """Run one turn with prepared statements and one commit. The database should have TLS and `SETTINGS`."""
    if workload != SECTIONS:
        _reset(database, HOLDS_TABLE)
        return _turn(database, ONE_COMMIT, "prepared", plan, "TLS, prepared, one commit")
    _reset(database, sections_schema(plan.terms))
    measurement = _turn(database, _sections_script(), "prepared", plan, "TLS, prepared, one commit")
    return measurement._replace(rooms=_stored_rooms(database))


def measure_untuned(database: PostgreSQL, plan: Plan) -> Measurement:
    """Run one turn of the earlier benchmark: no warm-up, no prepared statements, and two commits per request."""
    _reset(database, HOLDS_TABLE)
    return _turn(database, TWO_COMMITS, "simple", plan._replace(warm_up=range(0)), "Unix socket, two commits")


def sections_schema(terms: int) -> str:
    """Return the SQL that creates the real job's tables and opens its terms."""
    return f"""
        CREATE EXTENSION btree_gist;
        {Path(__file__).with_name("rooms.sql").read_text(encoding="utf-8")}
        INSERT INTO room_weeks
        SELECT term, seats, position - 1
        FROM generate_series(0, {terms - 1}) AS term,
            unnest(ARRAY{CAPACITIES}) WITH ORDINALITY AS rooms(seats, position)
        ORDER BY 1, 2, 3;
        ANALYZE room_weeks;
    """


def _reset(database: PostgreSQL, schema: str) -> None:
    database.sql(f"DROP SCHEMA public CASCADE; CREATE SCHEMA public; {schema}")


def _sections_script() -> str:
    """Return a pgbench script that draws and books the same section as `workloads.section(number)`."""
    day_masks = (sum(1 << day for day in pattern.days) for pattern in PATTERNS)
    packed = (
        (mask * MINUTES_A_DAY + pattern.start) * MINUTES_A_DAY + pattern.end
        for mask, pattern in zip(day_masks, PATTERNS, strict=True)
    )
    return rf"""
\set seed (:number + 1) * {workloads.MULTIPLIER} % {workloads.MODULUS}
\set first_draw :seed * :seed % {workloads.MODULUS}
\set draw :first_draw % {workloads.ENROLLMENT_BOUNDS[-1]}
\set enrollment {_choice(workloads.ENROLLMENT_BOUNDS, workloads.ENROLLMENTS)}
\set draw :first_draw * :first_draw % {workloads.MODULUS} % {PATTERN_BOUNDS[-1]}
\set pattern {_choice(PATTERN_BOUNDS, packed)}
\set days :pattern / {MINUTES_A_DAY**2}
\set starts :pattern / {MINUTES_A_DAY} % {MINUTES_A_DAY}
\set ends :pattern % {MINUTES_A_DAY}
\set term :number / {workloads.SECTIONS_PER_TERM}
\set course :number % {workloads.COURSES}
SELECT book(:number, :term, :course, :enrollment, :days, :starts, :ends);
"""


def _choice(bounds: Sequence[int], values: Iterable[int]) -> str:
    branches = (f"WHEN :draw < {bound} THEN {value}" for bound, value in zip(bounds, values, strict=True))
    return f"CASE {' '.join(branches)} END"


def _stored_rooms(database: PostgreSQL) -> dict[int, int | None]:
    rows = (line.split("|") for line in database.sql("SELECT idempotency_key, room FROM bookings").splitlines())
    return {int(number): int(room) if room else None for number, room in rows}


def _turn(database: PostgreSQL, request: str, protocol: str, plan: Plan, mode: str) -> Measurement:
    measured = _load(database, request, protocol, plan.warm_up, plan.measured, plan.in_flight)
    alone = _load(database, request, protocol, range(0), plan.alone, 1)
    return Measurement(mode, measured.seconds, measured.latencies_ms, alone.latencies_ms, measured.processor_s, {})


def _load(database: PostgreSQL, request: str, protocol: str, warm_up: range, numbers: range, clients: int) -> _Phase:
    """Warm up and measure on the same connections, because each has its own plans and caches.

    Between the two, every client waits for an advisory lock, so that the processor times can be read at rest.
    """
    warm_up_steps = len(warm_up) // clients
    script = database.directory / "request.sql"
    script.write_text(
        rf"""
\if :step = 0
SELECT pg_advisory_xact_lock_shared(1);
\else
\set number {numbers.start} + (CASE WHEN :step > 0 THEN :step - 1 ELSE :step END) * {clients} + :client_id
{request}
\endif
\set step :step + 1
""",
        encoding="utf-8",
    )
    command = [
        str(database.programs / "pgbench"),
        "--no-vacuum",
        "--log",
        f"--file={script}",
        f"--protocol={protocol}",
        f"--client={clients}",
        f"--transactions={warm_up_steps + 1 + len(numbers) // clients}",
        "--max-tries=10",
        f"--define=step={-warm_up_steps}",
        database.address,
    ]
    with _session(database) as session:
        assert session.stdin is not None and session.stdout is not None
        print("SELECT pg_advisory_lock(1);", file=session.stdin, flush=True)
        session.stdout.readline()
        with subprocess.Popen(
            command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, **database.process_options
        ) as pgbench:
            try:
                waiting = f"SELECT count(*) = {clients} FROM pg_locks WHERE locktype = 'advisory' AND NOT granted"
                database.await_true(waiting, "pgbench did not finish its warm-up")
                before, client_before_s = _servers_s(database), _reaped_children_s() + tree_s(pgbench.pid)
                print("SELECT pg_advisory_unlock(1);", file=session.stdin, flush=True)
                _, errors = pgbench.communicate(timeout=RUN_WITHIN_S)
            finally:
                pgbench.kill()
        client_s = _reaped_children_s() - client_before_s
    if pgbench.returncode != 0:
        raise click.ClickException(f"pgbench: {errors.strip()}")
    _finish_background_work(database)
    processor_s = {"client": client_s, **used_since(before, _servers_s(database))}
    return _Phase(*_read_log(database.directory, skipped_steps=warm_up_steps + 1), processor_s)


@contextmanager
def _session(database: PostgreSQL) -> Iterator[subprocess.Popen[str]]:
    command = [str(database.programs / "psql"), "-XAtq", database.address]
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, **database.process_options
    ) as process:
        yield process


def _finish_background_work(database: PostgreSQL) -> None:
    """Do what PostgreSQL would do later: write the changed pages on both servers. This corresponds to a snapshot."""
    database.sql("CHECKPOINT")
    replayed = "SELECT replay_lsn >= pg_current_wal_flush_lsn() FROM pg_stat_replication"
    database.await_true(replayed, "the standby did not catch up")
    database.sql("CHECKPOINT", database.standby_address)


def _servers_s(database: PostgreSQL) -> dict[str, float]:
    return {"primary": tree_s(database.pid("primary")), "backup": tree_s(database.pid("standby"))}


def _reaped_children_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _read_log(directory: Path, skipped_steps: int) -> tuple[list[float], float]:
    """Return the latencies in ms of the measured requests, and the seconds from the first's start to the last's end."""
    [log] = directory.glob("pgbench_log.*")
    by_client = defaultdict[str, list[tuple[float, float]]](list)
    for line in log.read_text(encoding="utf-8").splitlines():
        client, _, latency_us, _, ended_s, ended_us, *_ = line.split()
        if not latency_us.isdigit():
            raise click.ClickException(f"a request failed in pgbench: {line}")
        by_client[client].append((int(latency_us) / 1e6, int(ended_s) + int(ended_us) / 1e6))
    log.unlink()
    requests = [request for steps in by_client.values() for request in steps[skipped_steps:]]
    seconds = max(end for _, end in requests) - min(end - latency for latency, end in requests)
    return [latency * 1_000 for latency, _ in requests], seconds
