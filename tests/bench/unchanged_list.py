"""Measure what it costs to send an unchanged list again, as a file and through the API, at two sizes.

The log is written directly. For a file and for JSON, the processor time covers everything: reading the list and the
log, the comparison, and the output.
"""

from __future__ import annotations

import csv
import gc
import io
import json
import os
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

import click

from es.replication.digests import SNAPSHOT_EVENTS
from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig
from ops.commands.terminal.output import output_option, print_rows
from ops.config.catalog_file import create_configured_machine
from ops.config.directory import load_next_start_config
from ops.lab.scratch_directory import find_free_base_port
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from ops.log.reader import replay_committed_events
from ops.services.imports.import_preview import YOUNG_OBJECTS_MAX, preview_import
from ops.services.imports.import_results import ImportReport
from ops.text.output_formats import JSON, TABLE
from ops.text.translations import get_translations
from projections.rooms.commands import Reserve
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import ANY
from projections.rooms.planning.import_options import ImportOptions
from tests.api.client import Api, running_api
from tests.bench.fill import write_logs
from tests.bench.large_term import rooms_csv, sections_csv
from tests.process.running_cluster import aulario, wait_for

COLUMNS: Final = ("rows", "sent_as", "megabytes", "processor_s", "peak_mb", "events")


@click.command(help=__doc__)
@click.option("--rows", "row_count", type=click.IntRange(300, 30_000), default=30_000, show_default=True)
@output_option(TABLE, JSON)
def main(row_count: int, output: str) -> None:
    results = []
    for size in (row_count // 10, row_count):
        with TemporaryDirectory(prefix="aulario-bench-") as root:
            directory, rooms, file = Path(root, "c"), Path(root, "rooms.csv"), Path(root, "list.csv")
            rooms.write_text(rooms_csv(size))
            aulario("init", "--dir", directory, "--base-port", find_free_base_port())
            settings = directory / "aulario.toml"
            settings.write_text(f"catalog = {json.dumps(str(rooms))}\n{settings.read_text()}")
            config = load_next_start_config(directory)
            file.write_text(_with_details(sections_csv(config, range(size))))
            _fill(config, file)
            with running_api(directory, "--profile", "slow") as api:
                _wait_for_snapshots(api)
                results += [{"rows": size, **measure(api, file)} for measure in (_compare, _send_file, _send_json)]
    print_rows(results, COLUMNS, output)


def _with_details(text: str) -> str:
    header, *lines = text.splitlines()
    rows = (f"{line},{number},Topic {number // 4},Teacher {number // 3}" for number, line in enumerate(lines))
    return "\n".join((f"{header},Id,Title,Instructor", *rows))


def _fill(config: ClusterConfig, file: Path) -> None:
    """Write logs in which the file has been imported."""
    rows = read_list(file.read_bytes(), ListOptions(config.term, config.faculty_names())).requests
    program_ids: dict[str, int] = {}

    def request(number: int) -> Reserve:
        row, requirements = rows[number], rows[number].fit or ANY
        origin = Origin.of(requirements)._replace(row_id=row.row_id).to_stored()
        return Reserve(
            row.transaction_id,
            row.faculty_id,
            config.faculty(row.faculty_id).name,
            program_ids.setdefault(row.program, len(program_ids) + 1),
            row.program,
            config.term,
            1,
            0,
            fit=requirements._replace(origin=origin),
        )

    write_logs(config, len(rows), request)


def _wait_for_snapshots(api: Api) -> None:
    """Wait until the servers have the snapshots that they would have written during the first import."""
    if api.cluster.active()["commit"] >= SNAPSHOT_EVENTS:
        files = [
            server.data / "snapshots" / name for server in api.cluster.config.servers for name in ("state", "history")
        ]
        wait_for(lambda: all(map(Path.exists, files)), "the snapshots")


def _compare(api: Api, file: Path) -> dict[str, Any]:
    """Measure only the comparison and the results, with the list and the state already in memory."""
    config = api.cluster.config
    parsed_file = read_list(file.read_bytes(), ListOptions(config.term, config.faculty_names()))
    state = replay_committed_events(config.servers[0].data, Fold([create_configured_machine(config)]))
    gc.set_threshold(YOUNG_OBJECTS_MAX)
    start_s = time.process_time()
    preview = preview_import(state, parsed_file.requests, config, config.term, ImportOptions(replaces=None))
    ImportReport(parsed_file, preview, get_translations("en"))
    return dict.fromkeys(COLUMNS[1:]) | {
        "sent_as": "comparison alone",
        "processor_s": round(time.process_time() - start_s, 1),
    }


def _send_file(api: Api, file: Path) -> dict[str, Any]:
    seq = api.cluster.active()["commit"]
    command = [sys.executable, "-m", "aulario", "request", "--file", str(file), "--yes", "--dir", str(api.directory)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        printed = process.stdout.read()
        _, _, usage = os.wait4(process.pid, 0)
    if "0 new, 0 changed" not in printed:
        raise click.ClickException(f"the list was not recognized: {printed[:500]}")
    return {
        "sent_as": "file",
        "megabytes": round(file.stat().st_size / 1e6, 1),
        "processor_s": round(usage.ru_utime + usage.ru_stime, 1),
        "peak_mb": usage.ru_maxrss // 1_024,
        "events": api.cluster.active()["commit"] - seq,
    }


def _send_json(api: Api, file: Path) -> dict[str, Any]:
    sections = [
        {
            "id": row["Id"],
            "faculty": row["Faculty"],
            "program": row["Course"],
            "group": row["Section"],
            "seats": int(row["Enrollment"]),
            "hours": f"{row['Days']} {row['Time']}",
            "details": {"title": row["Title"], "instructor": row["Instructor"]},
        }
        for row in csv.DictReader(io.StringIO(file.read_text()))
    ]
    config, body = api.cluster.config, json.dumps({"sections": sections}).encode()
    token = api.token("operator:local", *(f"program:{faculty.id}/*" for faculty in config.faculties))
    api.get("/requests", limit=1)  # waits until the web process has read the log
    web, seq = api.cluster.wait_alive(api.url)["pid"], api.cluster.active()["commit"]
    used_s = _processor_s(web)
    reply = api.call("PUT", f"/terms/{config.term}/sections", body=body, token=token).json
    if reply["changes"]["new"] or reply["changes"]["changed"]:
        raise click.ClickException(f"the list was not recognized: {reply['changes']}")
    peak_kb = Path(f"/proc/{web}/status").read_text().split("VmHWM:")[1].split()[0]
    return {
        "sent_as": "JSON",
        "megabytes": round(len(body) / 1e6, 1),
        "processor_s": round(_processor_s(web) - used_s, 1),
        "peak_mb": int(peak_kb) // 1_024,
        "events": api.cluster.active()["commit"] - seq,
    }


def _processor_s(pid: int) -> float:
    """Return the processor time of a process and of its children that have ended."""
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


if __name__ == "__main__":
    main()
