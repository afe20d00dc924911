"""Measure sequential calls of the HTTP API, and the load and memory of the cluster and its web process when idle.

Each round starts a new cluster with the default timing, and sends all calls over one connection. After each write, a
read that is not timed must already reflect it.

Results with Aulario 0.10.0 on two shared cores of a 2.6 GHz AMD EPYC:

An import of one row takes 0.10 s. It rebuilds the state from the newest snapshot, so it takes longer in a full term.
"""

import json
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from timeit import repeat
from typing import Any, Final

import click

from ops.config.directory import config_in_force
from ops.config.web_address import web_port
from ops.lab.report.resource_usage import child_pids
from ops.lab.scratch_directory import find_free_base_port
from tests.bench.checkouts import FACULTIES, THIS, Checkout, against_option, alternating
from tests.bench.commands import running_up
from tests.bench.comparison.processor_time import tree_s
from tests.bench.imports import write_list

BOOKINGS: Final = 20
HOLDS: Final = 5
IMPORTS: Final = 5
READS: Final = 300
SETTLE_S: Final = 1
IDLE_S: Final = 5
READY_WITHIN_S: Final = 120


class Client:
    """An API client with one persistent connection."""

    def __init__(self, checkout: Checkout, directory: Path) -> None:
        config = config_in_force(directory)
        principals = "--as", "faculty:1", "--as", "program:1/*"
        token = checkout.aulario("web", "token", "new", "bench", *principals, "--dir", directory).strip()
        self._headers = {"Authorization": f"Bearer {token}"}
        self._connection = HTTPConnection("127.0.0.1", web_port(config), timeout=READY_WITHIN_S)
        self._term = config.term

    def close(self) -> None:
        self._connection.close()

    def wait_until_ready(self) -> None:
        deadline_s = time.monotonic() + READY_WITHIN_S
        while self._send("GET", "/requests?limit=1")[0] != 200:
            if time.monotonic() > deadline_s:
                raise click.ClickException("the web process did not finish reading the log")
            time.sleep(0.1)

    def book(self, number: int) -> str:
        body = {"program": "Choir", "hours": [f"SA {number % 20:02}:00-{number % 20 + 1:02}:00"]}
        return str(self._put(f"/faculties/1/requests/booking-{number}", body, "ACCEPTED")["id"])

    def hold(self, number: int) -> str:
        body = {"program": "Choir", "hours": ["SU 08:00-09:00"], "hold": True}
        return str(self._put(f"/faculties/1/requests/hold-{number}", body, "HELD")["id"])

    def import_row(self, number: int) -> str:
        row = {"faculty": 1, "program": f"Seminar {number}", "group": "01", "seats": 20, "hours": "Su 10-12"}
        return str(self._put(f"/terms/{self._term}/sections", {"sections": [row]}, "ACCEPTED")["transaction_id"])

    def newest_request_id(self) -> str:
        return str(self._send("GET", "/requests?limit=1")[1]["requests"][0]["id"])

    def _put(self, path: str, body: object, expected_status: str) -> Any:
        """Return the result of a request, or of an import's first row."""
        http_status, reply = self._send("PUT", path, body)
        result = reply.get("sections", [reply])[0]
        if (http_status, result["status"]) != (200, expected_status):
            raise click.ClickException(f"PUT {path} failed: {reply}")
        return result

    def _send(self, method: str, path: str, body: object = None) -> tuple[int, Any]:
        content = None if body is None else json.dumps(body).encode()
        self._connection.request(method, f"/api{path}", content, self._headers)
        response = self._connection.getresponse()
        return response.status, json.load(response)


@click.command(help=__doc__)
@against_option
@click.option("--rounds", default=3, show_default=True)
@click.option("--sections", default=0, show_default=True, help="Sections that the term has before the calls.")
def main(against: Path | None, rounds: int, sections: int) -> None:
    figures = defaultdict[str, dict[str, list[float]]](lambda: defaultdict(list))
    for checkout in alternating(against, rounds):
        for label, value in _measure_round(checkout, sections).items():
            figures[label][checkout.name].append(value)
    click.echo(f"Medians of {rounds} rounds, with the range of the rounds")
    for label, values_by_checkout in figures.items():
        own_values = values_by_checkout.pop(THIS.name)
        line = f"{label}: {_summary(own_values)}"
        for name, values in values_by_checkout.items():
            line += f"; {name}: {_summary(values)}; ratio {median(own_values) / median(values):.2f}"
        click.echo(line)


def _measure_round(checkout: Checkout, sections: int) -> dict[str, float]:
    with _running(checkout) as (directory, pid), closing(Client(checkout, directory)) as client:
        if sections:
            write_list(file := directory.with_name("sections.csv"), sections, FACULTIES)
            checkout.aulario("import", "--dir", directory, file, "--yes")
        client.wait_until_ready()
        figures = {
            "booking, ms": _median_ms(client, client.book, BOOKINGS),
            "hold, ms": _median_ms(client, client.hold, HOLDS),
            "import of one row, ms": _median_ms(client, client.import_row, IMPORTS),
            "read, ms": 1_000 * median(repeat(client.newest_request_id, number=1, repeat=READS)),
        }
        time.sleep(SETTLE_S)  # idleness is measured last, so that it includes whatever the calls left running
        before_s = tree_s(pid)
        time.sleep(IDLE_S)
        figures["idle load, % of a core"] = 100 * (tree_s(pid) - before_s) / IDLE_S
        figures["idle memory, MB"] = _tree_memory_kb(pid) / 1_024
    return figures


def _median_ms(client: Client, write: Callable[[int], str], count: int) -> float:
    times_ms = []
    for number in range(count):
        start_s = time.perf_counter()
        transaction_id = write(number)
        times_ms.append(1_000 * (time.perf_counter() - start_s))
        if client.newest_request_id() != transaction_id:
            raise click.ClickException(f"the read after the write of {transaction_id} did not reflect it")
    return median(times_ms)


@contextmanager
def _running(checkout: Checkout) -> Iterator[tuple[Path, int]]:
    """Run `aulario up` with its web process, and yield its directory and process id once it is ready."""
    with TemporaryDirectory(prefix="aulario-bench-") as root:
        directory = Path(root, "cluster")
        with running_up(checkout, ("--dir", str(directory), "--base-port", str(find_free_base_port()))) as pid:
            yield directory, pid


def _tree_memory_kb(pid: int) -> int:
    """Return the anonymous memory of a process and its descendants, counting each shared page once."""
    own_kb = int(Path(f"/proc/{pid}/smaps_rollup").read_text().split("\nPss_Anon:")[1].split()[0])
    return own_kb + sum(map(_tree_memory_kb, child_pids(pid)))


def _summary(values: list[float]) -> str:
    return f"{median(values):.1f} ({min(values):.1f} to {max(values):.1f})"


if __name__ == "__main__":
    main()
