"""Measure the web server's processor time for *My week* and a personal feed.

Print the mean over 40 lecturers, including the time of forked workers. No feed is cached.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

With 30 000 sections and 3 000 lecturers, the page and the feed each take about 7 ms. A denied class makes the page
slower.
"""

import os
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

import click

from nodes.replication.status_client import fetch_status
from ops.config.directory import config_path, load_next_start_config
from ops.lab.consistency_check import poll_until
from tests.bench.busy_pages import WITHIN_S, events_read
from tests.bench.day_grid import MONDAY, TERM_DATES
from tests.bench.large_term import fill_term, lecturer_account, rooms_csv
from tests.process.running_cluster import cluster
from tests.web.requesters import TERM, ProxyClient, init_with_proxy
from tests.web.site import Site

SAMPLES: Final = 40


@click.command(help=__doc__)
@click.option("--sections", default=30_000, type=click.IntRange(150, 30_000), show_default=True)
@click.option("--lecturers", default=3_000, type=click.IntRange(SAMPLES + 1), show_default=True)
def measure(sections: int, lecturers: int) -> None:
    settings = {"AULARIO_NOW": f"{MONDAY} 09:00", "AULARIO_TERM": TERM, "AULARIO_TIME_ZONE": "UTC"}
    os.environ |= settings
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        directory = Path(root) / "cluster"
        init_with_proxy(directory, Path(root) / "web.sock")
        (directory / "rooms.csv").write_text(rooms_csv(sections))
        config_path(directory).write_text(f'catalog = "rooms.csv"\n{config_path(directory).read_text()}')
        events = fill_term(load_next_start_config(directory), sections, TERM_DATES, lecturers)
        with cluster(directory, "--profile", "slow", settings=settings, pages=True) as running:
            poll_until(lambda: events_read(running.config) >= events, WITHIN_S)
            site = Site(running)
            site.wait_until_ready()
            _measure_pages(site)


def _measure_pages(site: Site) -> None:
    pid = (fetch_status(site.url) or {})["pid"]
    weeks, feeds = [], []
    for number in range(SAMPLES + 1):
        client = ProxyClient(site, lecturer_account(number), "/mi-semana/calendario")
        client.click("Create a link")
        weeks.append((client, "/mi-semana"))
        feeds.append((client, client.value("#enlace")))
    _print_cost("My week", pid, weeks, '<li><a href="/reunion')
    _print_cost("personal feed", pid, feeds, "BEGIN:VEVENT")


def _print_cost(name: str, pid: int, requests: list[tuple[ProxyClient, str]], meeting_mark: str) -> None:
    client, url = requests[0]
    client.get(url)  # compiles templates and imports libraries
    before_ms = _processor_ms(pid)
    meetings = sum(client.get(url).text.count(meeting_mark) for client, url in requests[1:])
    click.echo(f"{name:<14} {(_processor_ms(pid) - before_ms) / SAMPLES:.0f} ms for {meetings // SAMPLES} meetings")


def _processor_ms(pid: int) -> float:
    """Return the user and system time of a process and of its children that have ended."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return 1_000 * sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


if __name__ == "__main__":
    measure()
