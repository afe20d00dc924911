"""Measure the cost of door signs that poll /api/day. It prints figures and asserts none.

Each sign shows its own room and sends the last ETag. The share of a core includes the web process's log readers.

Measure the web process while signs poll, with an idle log, with new requests, and reconnecting each time.
"""

import threading
import time
from collections import Counter
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from itertools import count, cycle, islice
from pathlib import Path
from statistics import median, quantiles
from tempfile import TemporaryDirectory
from typing import Final

import click

from ops.commands.terminal.output import output_option, print_rows
from ops.lab.report.resource_usage import child_pids, cpu_time_s
from ops.text.output_formats import JSON, TABLE
from tests.api.client import Api, running_api
from tests.process.running_cluster import aulario

SECTIONS_PER_ROOM: Final = 10
TERM: Final = "signs"
COLUMNS: Final = ("case", "polls", "unchanged", "failed", "core_percent", "p50_ms", "p99_ms")


class Sign:
    def __init__(self, api: Api, room: str) -> None:
        self.connection, self._path = api.connect(), f"/api/day?term={TERM}&room={room}"
        self._headers = {"Authorization": f"Bearer {api.reader}"}

    def poll(self) -> int:
        self.connection.request("GET", self._path, headers=self._headers)
        response = self.connection.getresponse()
        response.read()
        self._headers["If-None-Match"] = response.headers.get("ETag", "")
        return int(response.status)


@click.command(help=__doc__)
@click.option("--signs", "sign_count", type=click.IntRange(2, 900), default=300, show_default=True)
@click.option("--interval", type=click.FloatRange(1, 60), default=10, show_default=True, help="Seconds between polls.")
@click.option("--rounds", type=click.IntRange(1), default=3, show_default=True, help="Polls per sign and measurement.")
@output_option(TABLE, JSON)
def door_signs(sign_count: int, interval: float, rounds: int, output: str) -> None:
    with (
        TemporaryDirectory(prefix="aulario-bench-") as root,
        running_api(Path(root) / "c", "--faculties", 1, "--profile", "slow") as api,
    ):
        signs, stop = [Sign(api, room) for room in _fill_term(api, Path(root), sign_count)], threading.Event()
        _measure(api, signs, interval, 1)  # gives every sign a connection and an ETag
        rows = [{"case": "no polls", **_measure_idle(api, interval * rounds)}]
        rows.append({"case": "idle log", **_measure(api, signs, interval, rounds)})
        writer = threading.Thread(target=_write, args=(api, stop))
        writer.start()
        try:
            rows.append({"case": "new requests", **_measure(api, signs, interval, rounds)})
        finally:
            stop.set()
            writer.join()
        _measure(api, signs, interval, 1, reconnect=True)
        rows.append({"case": "idle log, reconnecting", **_measure(api, signs, interval, rounds, reconnect=True)})
    print_rows(rows, COLUMNS, output)


def _fill_term(api: Api, folder: Path, room_count: int) -> list[str]:
    """Open TERM around today, book every room for ten sections that meet twice a week, and return the rooms."""
    rooms = [f"R-{number}" for number in range(room_count)]
    times = [f"{days} {hour}-{hour + 2}" for days in ("Mo We", "Tu Th") for hour in range(8, 8 + SECTIONS_PER_ROOM, 2)]
    sections = [f"1,Course {course},{group},30,{when}" for course in rooms for group, when in enumerate(times, 1)]
    (folder / "rooms.csv").write_text("\n".join(["Room,Building,Seats", *(f"{room},Main,40" for room in rooms)]))
    (folder / "sections.csv").write_text("\n".join(["Faculty,Course,Section,Students,Hours", *sections]))
    for term in (TERM, "other"):
        api.run("term", "open", term, "--rooms", folder / "rooms.csv", "--yes")
    today = datetime.now(UTC).date()
    api.run("term", "dates", TERM, today - timedelta(weeks=4), today + timedelta(weeks=12))
    imported = aulario(
        "import",
        folder / "sections.csv",
        "--term",
        TERM,
        "--in-order",
        "--yes",
        "--dir",
        api.directory,
        within_s=600,
    )
    if imported.returncode:
        raise click.ClickException(imported.stderr)
    return rooms


def _write(api: Api, stop: threading.Event) -> None:
    numbers = count()
    while not stop.wait(1):
        aulario(
            "request", "--faculty", 1, "--new", f"Talk {next(numbers)}", 1, 0, "--term=other", "--dir", api.directory
        )


def _web_processor_s(api: Api) -> float:
    """Return the CPU time of the web process and its log readers."""
    web = api.cluster.wait_alive(api.url)["pid"]
    return sum(map(cpu_time_s, (web, *child_pids(web))))


def _measure_idle(api: Api, seconds: float) -> dict[str, float | None]:
    used_s = _web_processor_s(api)
    time.sleep(seconds)
    return dict.fromkeys(COLUMNS[1:]) | {"core_percent": round(100 * (_web_processor_s(api) - used_s) / seconds, 1)}


def _measure(
    api: Api, signs: Sequence[Sign], interval_s: float, rounds: int, *, reconnect: bool = False
) -> dict[str, float]:
    latencies_ms, statuses = [], Counter[int]()
    used_s, began_s = _web_processor_s(api), time.monotonic()
    for number, sign in enumerate(islice(cycle(signs), rounds * len(signs))):
        time.sleep(max(0, began_s + number * interval_s / len(signs) - time.monotonic()))
        sent_s = time.monotonic()
        statuses[sign.poll()] += 1
        latencies_ms.append(1_000 * (time.monotonic() - sent_s))
        if reconnect:
            sign.connection.close()
    # If the signs fell behind, the elapsed time would understate the share.
    share = (_web_processor_s(api) - used_s) / (rounds * interval_s)
    return {
        "polls": statuses.total(),
        "unchanged": statuses[304],
        "failed": statuses.total() - statuses[200] - statuses[304],
        "core_percent": round(100 * share, 1),
        "p50_ms": round(median(latencies_ms), 1),
        "p99_ms": round(quantiles(latencies_ms, n=100)[-1], 1),
    }


if __name__ == "__main__":
    door_signs()
