"""Write a report's output files: the HTML page, the JSON data and the CSV tables."""

import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final

from es.atomic_files import write_file
from es.durable_files import attach_path_to_errors
from ops.lab.report import tables
from ops.lab.report.html_page import render_report_page
from ops.lab.report.translations import load_report_translations
from ops.text.output_formats import write_csv
from projections.rooms.history.latency import COLUMNS, LatencyReadModel

PAGE, FIGURES = "report.html", "report.json"
TABLE3, LEGS, USAGE, REQUESTS = "table3.csv", "legs.csv", "usage.csv", "requests.csv"
LEG_COLUMNS: Final = (
    "pattern", "classrooms", "labs", "measured_by", "leg", "measured", "mean_ms", "min_ms", "max_ms", "p50_ms",
    "p95_ms", "p99_ms",
)  # fmt: skip
USAGE_COLUMNS: Final = ("process", "at_us", "cpu_percent", "resident_mb")


def write_report_files(directory: Path, figures: Mapping[str, Any], model: LatencyReadModel, language: str) -> None:
    """Write all report files, replacing any existing ones. Raise `OSError` on failure."""
    words = load_report_translations(language)
    directory.mkdir(parents=True, exist_ok=True)
    write_file(directory / PAGE, render_report_page(figures, words, language))
    write_file(directory / FIGURES, json.dumps(figures, ensure_ascii=False) + "\n")
    table3 = tables.build_latency_table(figures, words)
    _write_csv(directory / TABLE3, table3.columns, table3.rows)
    _write_csv(directory / LEGS, LEG_COLUMNS, ([leg[name] for name in LEG_COLUMNS] for leg in figures["legs"]))
    _write_csv(directory / USAGE, USAGE_COLUMNS, _usage_rows(figures["usage"]))
    rows = (asdict(request) | {"status": request.status} for request in model.requests.values())
    columns = (*COLUMNS, "status")
    _write_csv(directory / REQUESTS, columns, ([row[name] for name in columns] for row in rows))


def _usage_rows(usage: Iterable[Mapping[str, Any]]) -> Iterable[Sequence[Any]]:
    for process in usage:
        for at_ms, cpu, resident in zip(process["at_ms"], process["cpu_percent"], process["resident_mb"], strict=True):
            yield process["process"], process["began_us"] + at_ms * 1_000, cpu, resident


def _write_csv(path: Path, columns: Sequence[str], rows: Iterable[Sequence[Any]]) -> None:
    with attach_path_to_errors(path), path.open("w", encoding="utf-8", newline="") as file:
        write_csv(file, columns, rows)
