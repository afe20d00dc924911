"""`python -m tests.bench.requesters`: the web server's processor time with many requesters and pending requests."""

from __future__ import annotations

import os
from concurrent.futures import ThreadPoolExecutor
from datetime import date, timedelta
from functools import partial
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Final

import click

from nodes.config.cluster import ClusterConfig
from nodes.keys.allow_list_watcher import AllowListWatcher
from nodes.rooms import principals
from nodes.rooms.client.sender import Sender
from ops.cluster.status_polling import fetch_status
from ops.lab.report.resource_usage import cpu_time_s
from ops.services.room_requests import build_room_request
from projections.rooms.commands import Proposal
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.catalog import CLASSROOM, Room
from projections.rooms.domain.requirements import Requirements
from tests.process.running_cluster import cluster
from tests.web.in_process import NOW
from tests.web.requesters import COORDINATOR, OPERATOR, TERM, ProxyClient, ask, init_with_proxy, open_term
from tests.web.site import Site

ROOMS: Final = 60
HOURS: Final = range(8, 20)
FIRST_MONDAY: Final = date(2026, 8, 31)
ROUNDS: Final = 5


@click.command()
@click.option("--requesters", default=2_000, type=click.IntRange(1), show_default=True)
@click.option("--pending", default=5_000, type=click.IntRange(1, 40_000), show_default=True)
def measure(requesters: int, pending: int) -> None:
    """Print the median and maximum of each page. A new request precedes each round, so that no cache is current."""
    os.environ |= {"AULARIO_NOW": NOW, "AULARIO_TERM": TERM}
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        directory = Path(root) / "cluster"
        init_with_proxy(directory, Path(root) / "web.sock")
        settings = {name: os.environ[name] for name in ("AULARIO_NOW", "AULARIO_TERM")}
        with cluster(directory, "--profile", "slow", settings=settings, pages=True) as running:
            site = Site(running)
            site.wait_until_ready()
            open_term(site)
            with ThreadPoolExecutor(8) as pool:
                send = partial(_send_request, running.config, AllowListWatcher(running.config.keys), requesters)
                held = sum(pool.map(send, range(pending)))
            site.run("term", "rules", TERM, "--pending-max", 1_000)  # for the requests below
            click.echo(f"{held} of {pending} requests by {requesters} requesters are pending")
            _measure_pages(site)


def _send_request(config: ClusterConfig, allow_list: AllowListWatcher, requesters: int, number: int) -> bool:
    """Ask for a room as the web interface does for a user of the proxy. Return whether the request is pending."""
    slot, room_index = divmod(number, ROOMS)
    workday, hour_index = divmod(slot, len(HOURS))
    day, start = FIRST_MONDAY + timedelta(weeks=workday // 5, days=workday % 5), 60 * HOURS[hour_index]
    room = Room(f"A-{room_index + 1}", CLASSROOM, "Aula", 40, ())
    requirements = Requirements(dates=((str(day), start, start + 60),))
    request = build_room_request(config, 1 + number % 2, TERM, room, f"Talk {number}", requirements, f"r{number}")
    person = Attribution(f"user{number % requesters}@example.edu", PROXY, role=str(principals.REQUESTER))
    web_key = principals.web(config.servers[0].name)
    reply = Sender(config, allow_list=allow_list).send(request._replace(attribution=person), web_key)
    return isinstance(reply, Proposal)


def _measure_pages(site: Site) -> None:
    pid, lecturer = (fetch_status(site.url) or {})["pid"], ProxyClient(site, "user0@example.edu")
    operator, coordinator = (ProxyClient(site, user, "/sesion") for user in (OPERATOR, COORDINATOR))
    pages = {
        "Today, operator": (operator, "/hoy"),
        "Today, coordinator": (coordinator, "/hoy"),
        "My week": (lecturer, "/solicitudes"),
        "day grid": (lecturer, f"/aulas?fecha={FIRST_MONDAY}"),
        "form": (lecturer, f"/pedir/aula?fecha={FIRST_MONDAY}"),
    }
    for index, (name, (client, path)) in enumerate(pages.items()):
        costs_s = []
        for hour in HOURS[:ROUNDS]:
            ask(lecturer, f"A-{index + 1}", "Extra", desde=f"{hour:02}:00", hasta=f"{hour:02}:30")
            before_s = cpu_time_s(pid)
            assert client.get(path).status == 200
            costs_s.append(cpu_time_s(pid) - before_s)
        click.echo(f"{name:<20} median {median(costs_s):.2f} s, maximum {max(costs_s):.2f} s")


if __name__ == "__main__":
    measure()
