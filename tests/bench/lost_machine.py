"""Measure what students notice when a machine is lost during a rush. It prints figures and asserts none.

The production layout runs in network namespaces, behind nginx with the manual's load-balancer.conf and sysctl.conf.
Students visit as in `first_morning`. Halfway, the primary's machine, which nginx prefers, loses its network: its
packets are dropped, and no connection is reset. The aim is that no request fails or takes over 3.5 seconds.

ROOMS and COURSES are a room list and a course list with rooms. Without them, a campus is generated. This needs root.
"""

import asyncio
import shlex
from pathlib import Path
from random import Random
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any, Final

import click

from ops.commands.terminal.output import output_option, print_rows
from ops.config.directory import config_path
from ops.text.output_formats import JSON, TABLE
from tests.bench.first_morning import LIST_FILE, TERM, require_both_lists, term_commands
from tests.bench.students import NO_RESPONSE, Site, Students, imported_sections
from tests.certificates import client_context
from tests.links.production import ProductionCluster, installed_cluster
from tests.web.nginx import HOST

WAIT_MAX_MS: Final = 3_500


@click.command(help=__doc__)
@click.argument("rooms", type=LIST_FILE, required=False)
@click.argument("courses", type=LIST_FILE, required=False)
@click.option("--rate", type=click.FloatRange(1), default=17, show_default=True, help="Students per second.")
@click.option("--seconds", type=click.IntRange(1), default=20, show_default=True, help="The length of each rush.")
@click.option("--rounds", type=click.IntRange(1), default=3, show_default=True)
@click.option(
    "--sections", type=click.IntRange(150, 30_000), default=3_000, show_default=True, help="Of a generated campus."
)
@output_option(TABLE, JSON)
def lost_machine(
    rooms: Path | None, courses: Path | None, rate: float, seconds: int, rounds: int, sections: int, output: str
) -> None:
    require_both_lists(rooms, courses)
    with TemporaryDirectory(prefix="aulario-bench-") as root, installed_cluster(Path(root), "default") as cluster:
        for machine in (*cluster.servers, "witness"):
            path = config_path(cluster.machines.home(machine) / "cluster")
            path.write_text(path.read_text().replace("public_timetable = false", "public_timetable = true"))
        cluster.start_all()
        for words in term_commands(cluster.machines.home("a") / "cluster", rooms, courses, sections):
            result = cluster.machines.attempt("a", shlex.join(["aulario", *words]))
            if result.returncode not in (0, 1) or not result.stdout:  # a real list has some rows that are refused
                raise click.ClickException(f"aulario {words[0]} failed: {result.stderr}")
        cluster.apply_kernel_settings()
        address, port = cluster.start_load_balancer()
        site = Site(HOST, port, client_context(), address)
        rows = []
        for number in range(rounds):
            cluster.make_primary("a")
            rows.append(asyncio.run(_measure(cluster, site, rate, seconds, Random(number))))
            cluster.machines.plug_in("a")
    print_rows(rows, list(rows[0]), output)


async def _measure(cluster: ProductionCluster, site: Site, rate: float, seconds: int, random: Random) -> dict[str, Any]:
    assert cluster.token is not None, "`start_all` creates it"
    students = Students(site, await imported_sections(site, cluster.token, TERM))
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(students.rush(rate, seconds, random))
        await asyncio.sleep(seconds / 2)
        cluster.machines.unplug("a")
    latencies_ms = students.tally.latencies_ms
    error_count = students.tally.error_count()
    return {
        "requests": len(latencies_ms),
        "failed": error_count,
        "status_503": students.tally.statuses[503],
        "unanswered": students.tally.statuses[NO_RESPONSE],
        "p50_ms": round(median(latencies_ms), 1),
        "over_1_s": sum(latency_ms > 1_000 for latency_ms in latencies_ms),
        "slowest_ms": round(max(latencies_ms)),
        "meets_aim": error_count == 0 and max(latencies_ms) <= WAIT_MAX_MS,
    }


if __name__ == "__main__":
    lost_machine()
