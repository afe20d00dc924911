"""`python -m tests.prove.api_client`: import sections with a generated API client while the primary is killed twice."""

import json
import os
import random
import signal
import subprocess
import time
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from nodes.replication.status_client import fetch_status
from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.process.running_cluster import aulario, wait_for
from tests.prove.api_cluster import ApiCluster, api_cluster, find_tool
from tests.prove.command import command, replay, start

PROGRAM: Final = Path(__file__).parent.parent / "api" / "external" / "import_sections.py"
KILLS_AT: Final = (0.2, 0.5)
"""The share of the expected events after which the primary is killed."""

WITHIN_S: Final = 600
_Json = Mapping[str, Any]


def prove(count: int, seed: int) -> RunSeriesSummary:
    generator, rows, began_s = find_tool("openapi-python-client"), _rows(count, seed), time.monotonic()
    with api_cluster("--restart") as api:
        subprocess.run(
            [generator, "generate", "--url", f"{api.url}/api/openapi.json", "--meta", "none", "--fail-on-warning"],
            cwd=api.scratch,
            check=True,
            stdout=subprocess.DEVNULL,
            timeout=WITHIN_S,
        )
        (rows_file := api.scratch / "rows.json").write_text(json.dumps(rows))
        with rows_file.open() as stdin, (api.scratch / "result.json").open("w+") as stdout:
            client = subprocess.Popen(
                [generator.with_name("python"), PROGRAM, api.url, api.running.config.term],
                stdin=stdin,
                stdout=stdout,
                env=os.environ | {"TOKEN": api.token, "PYTHONPATH": str(api.scratch)},
            )
            try:
                _kill_primaries(api, count)
                assert client.wait(WITHIN_S) == 0, "the client failed"
            finally:
                client.kill()
            stdout.seek(0)
            result = json.load(stdout)
        log = api.running.config.server(api.running.active()["name"]).data
        events = [json.loads(line) for line in aulario("log", "export", log).stdout.splitlines()]
    epochs = {event["epoch"] for event in events if event["type"] in ("Confirmed", "Denied")}
    faults = list(_faults(rows, result["sections"], events))
    if len(epochs) <= len(KILLS_AT):
        faults.append("the import ended before the last kill; use a larger --count")
    failures = tuple(CheckFailure(fault, replay("prove.api_client", count, seed)) for fault in faults)
    details = {"seed": seed, "calls": result["calls"], "epochs with results": len(epochs), **result["counts"]}
    return RunSeriesSummary("api_client", count, failures, time.monotonic() - began_s, details)


def _rows(count: int, seed: int) -> list[_Json]:
    """Return import rows for two faculties. A seventh of the sections meet at the same hour.

    With 3,000 sections, that hour has too few rooms.
    """
    rng = random.Random(seed)
    times = [f"{days} {hour}:00-{hour + 1}:50" for days in ("Mo We", "Tu Th") for hour in range(8, 18, 2)]
    return [
        {
            "id": f"CRN{index}",
            "faculty": 1 + 2 * index // count,
            "program": f"Course {index // 3}",
            "group": "ABC"[index % 3],
            "hours": "Fr 8:00-9:50" if index % 7 == 0 else rng.choice(times),
        }
        for index in range(count)
    ]


def _kill_primaries(api: ApiCluster, count: int) -> None:
    running = api.running
    web = wait_for(lambda: fetch_status(api.url), "the web process")["pid"]
    for share in KILLS_AT:
        primary = running.active()
        http, seq = running.config.server(primary["name"]).http, 2 * share * count
        wait_for(lambda: (fetch_status(http) or {}).get("commit", 0) >= seq, "progress", WITHIN_S)  # noqa: B023
        running.kill(primary["pid"])
        if share != KILLS_AT[-1]:
            # A second kill needs the first server back, and the import could end before that.
            wait_for(lambda: running.active()["epoch"] > primary["epoch"], "a failover")  # noqa: B023
            running.kill(web, signal.SIGSTOP)
            running.wait_in_sync()
            running.thaw()


def _faults(rows: Sequence[_Json], entries: Sequence[_Json], events: Sequence[_Json]) -> Iterator[str]:
    """Report the differences between each section's import result and its entry in the log, matched by name."""
    requested, logged = {}, defaultdict[object, list[object]](list)
    for event in events:
        body, kind = event["body"], event["type"]
        if kind in ("Reserved", "Denied"):
            requested[body["transaction_id"]] = body
        if kind in ("Confirmed", "Denied", "Expired", "Rejected", "Released"):
            first = requested[body["transaction_id"]]
            status = {"Confirmed": "ACCEPTED", "Denied": "DENIED"}.get(kind, kind)
            rooms = first["classrooms"] if kind == "Confirmed" else []
            result = status, body["transaction_id"], rooms, event["seq"], event["hash"]
            logged[first["faculty_id"], first["program"], first["group"]].append(result)
    if [entry["id"] for entry in entries] != [row["id"] for row in rows]:
        yield "the response does not have one entry for each row"
    for row, entry in zip(rows, entries, strict=False):
        receipt = entry["receipt"] or {}
        reported = entry["status"], entry["transaction_id"], entry["rooms"], receipt.get("seq"), receipt.get("hash")
        if (results := logged.pop((row["faculty"], row["program"], row["group"]), [])) != [reported]:
            yield f"{row['id']}: the response has {reported}, but the log has {results}"
    yield from (f"the log has a result for {section}, which is not in the list" for section in logged)


if __name__ == "__main__":
    WHAT = "Import --count sections with a generated client, and kill the primary twice. Needs openapi-python-client."
    start(command("prove.api_client", prove, count=3_000, what=WHAT))
