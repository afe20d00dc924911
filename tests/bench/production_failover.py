"""The commands of `tests.bench.failover` for the production layout. They need root and nginx."""

import random
import shutil
import signal
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from http.client import HTTPException
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

import click

import aulario
from tests.bench.checkouts import THIS, Checkout, against_option, alternating
from tests.bench.request_loops import sending_requests
from tests.links.machines import ADDRESSES
from tests.links.production import (
    INTERFACE_PORT,
    RESPONSE_WITHIN_S,
    Address,
    ProductionCluster,
    interface_of,
    production_cluster,
)
from tests.process.running_cluster import wait_for

PAUSE_S = 0.02
CLIENTS = ("api", "form", "python")


class Booker:
    """A client that repeats each booking with the same id until it is confirmed, and counts the errors."""

    def __init__(self, cluster: ProductionCluster, kind: str, address: Address) -> None:
        self.error_count = 0
        self._cluster = cluster
        self._send = cluster.book_with_form if kind == "form" else cluster.book_with_token
        self._address = address

    def book(self) -> None:
        booking_id, _ = booking = self._cluster.new_booking()
        deadline_s = time.monotonic() + RESPONSE_WITHIN_S
        while time.monotonic() < deadline_s:
            try:
                outcome: object = self._send(self._address, booking)
            except (OSError, HTTPException) as error:
                outcome = error
            if booking_id in self._cluster.confirmed_ids:
                return
            self.error_count += 1
            click.echo(f"{booking_id} failed: {outcome!r:.200}", err=True)
            time.sleep(PAUSE_S)
        raise click.ClickException(f"{booking_id} was never confirmed: {outcome}")


class PythonBooker:
    """The Python client, which has every interface's address and repeats its calls by itself."""

    def __init__(self, cluster: ProductionCluster) -> None:
        self.error_count = 0
        self._cluster = cluster
        urls = [f"https://{ADDRESSES[server]}:{INTERFACE_PORT}" for server in cluster.servers]
        self.client = aulario.connect(urls, token=cluster.token, ca=cluster.ca)

    def book(self) -> None:
        booking_id, hours = self._cluster.new_booking()
        self.client.book("Seminar", faculty=1, group=booking_id, when=hours, id=booking_id)
        self._cluster.confirmed_ids.add(booking_id)


@contextmanager
def _no_fault(_cluster: ProductionCluster) -> Iterator[None]:
    yield


@contextmanager
def _killed(cluster: ProductionCluster, process: str = "a") -> Iterator[None]:
    cluster.stop(process)
    yield
    cluster.start(process)


@contextmanager
def _restarted(cluster: ProductionCluster, process: str = "a") -> Iterator[None]:
    cluster.stop(process, signal.SIGTERM)
    cluster.start(process)
    yield


@contextmanager
def _switched_over(cluster: ProductionCluster) -> Iterator[None]:
    cluster.machines.run("a", "aulario switchover")
    yield


@contextmanager
def _frozen(cluster: ProductionCluster) -> Iterator[None]:
    cluster.send_signal("a", signal.SIGSTOP)
    yield
    cluster.send_signal("a", signal.SIGCONT)


@contextmanager
def _machine_lost(cluster: ProductionCluster) -> Iterator[None]:
    with _frozen(cluster):
        time.sleep(4 * PAUSE_S)  # the worst case: the interface has received the client's request
        cluster.machines.unplug("a")
    yield
    cluster.machines.plug_in("a")


FAULTS: dict[str, Callable[[ProductionCluster], AbstractContextManager[None]]] = {
    "none": _no_fault,
    "kill-primary": _killed,
    "kill-backup": _killed,
    "kill-web": lambda cluster: _killed(cluster, "web-a"),
    "restart-primary": _restarted,
    "restart-web": lambda cluster: _restarted(cluster, "web-a"),
    "switchover": _switched_over,
    "freeze-primary": _frozen,
    "lose-machine": _machine_lost,
}
"""Each fault hits machine a, which nginx and the Python client prefer."""


@click.command()
@against_option
@click.option("--fault", "faults", type=click.Choice(list(FAULTS)), multiple=True, default=list(FAULTS))
@click.option("--client", "clients", type=click.Choice(CLIENTS), multiple=True, default=CLIENTS)
@click.option("--servers", default=2, type=click.IntRange(2, 3), show_default=True)
@click.option("--rounds", default=3, show_default=True, help="Each round starts a new cluster.")
def production(against: Path | None, faults: Sequence[str], clients: Sequence[str], servers: int, rounds: int) -> None:
    """Time one client's slowest booking from a fault until its repair, on separate machines behind nginx."""
    waits_s = defaultdict[str, dict[str, list[float]]](lambda: defaultdict(list))
    errors = defaultdict[str, Counter[str]](Counter)
    for checkout in alternating(against, rounds):
        with _running(checkout, servers) as cluster:
            for fault in faults:
                for kind in clients:
                    wait_s, error_count = _measure_fault(cluster, fault, kind)
                    waits_s[f"{fault}, {kind}"][checkout.name].append(wait_s)
                    errors[f"{fault}, {kind}"][checkout.name] += error_count
    click.echo("Medians in seconds, with their range. No booking was lost or doubled.")
    for label in waits_s:
        _print_times(label, waits_s[label], errors[label])


@click.command()
@against_option
@click.option("--bookings", default=200, show_default=True)
@click.option("--rounds", default=9, show_default=True)
def overload(against: Path | None, bookings: int, rounds: int) -> None:
    """Time simultaneous bookings through each checkout's load-balancer.conf, in front of this checkout's cluster."""
    times_s = defaultdict(list)
    errors = Counter[str]()
    with _running(THIS) as cluster:
        for checkout in alternating(against, rounds):
            address = cluster.start_load_balancer(checkout)
            cluster.wait_until_ready()
            pending = [cluster.new_booking() for _ in range(bookings)]
            began_s = time.monotonic()
            while pending:
                replies = cluster.book_simultaneously(address, pending)
                pending = [booking for booking in pending if booking[0] not in cluster.confirmed_ids]
                errors[checkout.name] += len(pending)
                if time.monotonic() > began_s + RESPONSE_WITHIN_S:
                    raise click.ClickException(f"{len(pending)} bookings were never confirmed: {replies[-1]}")
            times_s[checkout.name].append(time.monotonic() - began_s)
    _print_times(f"Seconds for {bookings} bookings, each stored once", times_s, errors)


@click.command("web-start")
@against_option
@click.option("--starts", default=5, show_default=True, help="For each state of the cache, in each round.")
@click.option("--rounds", default=2, show_default=True, help="Each round starts a new cluster.")
def web_start(against: Path | None, starts: int, rounds: int) -> None:
    """Time a web interface from its start until /readyz succeeds, without and with its compiled templates."""
    times_s = defaultdict[str, dict[str, list[float]]](lambda: defaultdict(list))
    for checkout in alternating(against, rounds):
        with _running(checkout) as cluster:
            Booker(cluster, "api", interface_of("a")).book()  # the final check needs a term
            for cache in ("cold", "warm") * starts:
                cluster.stop("web-b", signal.SIGTERM)
                if cache == "cold":
                    shutil.rmtree(cluster.machines.home("b") / "cluster/cache", ignore_errors=True)
                times_s[cache][checkout.name].append(_time_web_start(cluster, "b"))
    for cache in times_s:
        _print_times(f"Seconds until /readyz with a {cache} cache", times_s[cache], Counter())


def _time_web_start(cluster: ProductionCluster, machine: str) -> float:
    began_s = time.monotonic()
    cluster.start(f"web-{machine}")
    while time.monotonic() < began_s + RESPONSE_WITHIN_S:  # `wait_for` would pause for long after a slow response
        with suppress(OSError, HTTPException):
            if cluster.get_page(interface_of(machine), "/readyz").status == 200:
                return time.monotonic() - began_s
        time.sleep(PAUSE_S)
    raise click.ClickException("the web interface never became ready")


@contextmanager
def _running(checkout: Checkout, server_count: int = 2) -> Iterator[ProductionCluster]:
    with (
        TemporaryDirectory(prefix="aulario-bench-") as root,
        production_cluster(Path(root), "default", checkout, "abc"[:server_count]) as cluster,
    ):
        yield cluster
        cluster.check_bookings()


def _measure_fault(cluster: ProductionCluster, fault: str, kind: str) -> tuple[float, int]:
    """Inject a fault and repair it. Return the time of the slowest booking, and the number of errors."""
    cluster.make_primary("b" if fault == "kill-backup" else "a")
    with ExitStack() as stack:
        # A new client and a new nginx, which do not remember the previous fault.
        booker: Booker | PythonBooker
        if kind == "python":
            booker = PythonBooker(cluster)
            stack.enter_context(booker.client)
        else:
            booker = Booker(cluster, kind, cluster.start_load_balancer())
        spans = stack.enter_context(sending_requests({kind: booker.book}, PAUSE_S))[kind]
        time.sleep(random.uniform(0.6, 0.7))  # clients take up to 0.5 s to reconnect to a restarted server
        fault_s = time.monotonic()
        with FAULTS[fault](cluster):
            _wait_for_results(spans)
        cluster.wait_until_ready()
        _wait_for_results(spans)
    return max(ended_s - began_s for began_s, ended_s in spans if ended_s > fault_s), booker.error_count


def _wait_for_results(spans: Sequence[object]) -> None:
    wanted = len(spans) + 3
    wait_for(lambda: len(spans) >= wanted, "new results", RESPONSE_WITHIN_S)


def _print_times(label: str, times_by_checkout: Mapping[str, list[float]], errors_by_checkout: Counter[str]) -> None:
    click.echo(label)
    for name, times_s in times_by_checkout.items():
        line = f"  {name}: {median(times_s):.2f} ({min(times_s):.2f} to {max(times_s):.2f})"
        line += f", {errors_by_checkout[name]} errors"
        if name != THIS.name:
            line += f"; ratio {median(times_by_checkout[THIS.name]) / median(times_s):.2f}"
        click.echo(line)
