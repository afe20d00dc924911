"""`aulario report`: measure request latencies, failover, resource usage and the acceptance cases."""

import json
import shutil
import textwrap
from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path
from typing import Any, Final

import click

from es.machine import Event
from nodes.process.interrupts import ignore_interrupts, interrupt_on_signals
from ops.commands.terminal.exit_codes import OK
from ops.commands.terminal.options import DIRECTORY
from ops.commands.terminal.output import output_option, print_json, print_rows, print_table
from ops.config.directory import config_in_force, is_cluster_directory
from ops.errors import REFUSED, OperationError
from ops.lab.report import tables
from ops.lab.report.aggregation import build_report_data
from ops.lab.report.latency_reader import longest_log_directory, read_request_latencies
from ops.lab.report.output_files import PAGE, write_report_files
from ops.lab.report.run_record import CLUSTER, RUN_FILE, InvalidRunFile, RunRecord, read_run, read_saved_replies
from ops.lab.report.terminal_table3 import format_latency_table
from ops.lab.report.translations import LANGUAGES, load_report_translations
from ops.log.reader import committed_batches, open_log_readonly
from ops.log.subprocess_reader import call_in_child_process
from ops.text.output_formats import CSV, JSON, TABLE
from projections.rooms.events import NAME
from projections.rooms.state.write_model import WriteModel
lazy from ops.lab.report.runner import RunOptions, run_measurement_plan

REPEAT = 3
REPEAT_MAX = 1_000
PIPED_WIDTH = 100


@click.command()
@click.argument("directory", type=DIRECTORY, default=Path("report"), metavar="[DIR]")
@click.option("--run", "runs", is_flag=True, help="Run the load first, on a new cluster in DIR.")
@click.option("--table3", "only_table3", is_flag=True, help="Only Table 3: skip the failover and the other tables.")
@click.option("--all", "everything", is_flag=True, help="Also run the acceptance cases CP1 to CP11, including stress.")
@click.option("--repeat", type=click.IntRange(1, REPEAT_MAX), help=f"Rounds of each load (default: {REPEAT}).")
@click.option("--mirrored", is_flag=True, help="Also run loads with classroom and lab counts swapped: 2+7, 4+10.")
@click.option("--language", type=click.Choice(LANGUAGES), default="en", show_default=True, help="Report language.")
@output_option(TABLE, JSON, CSV)
def report(
    directory: Path,
    runs: bool,
    only_table3: bool,
    everything: bool,
    repeat: int | None,
    mirrored: bool,
    language: str,
    output: str,
) -> None:
    """Report request latencies for each step of the protocol, and write them to DIR as HTML, CSV and JSON.

    With --run, first start a new cluster in DIR and run the load for the latency table (Table 3): five faculties with
    five programs each, both messaging patterns, and the minimum (7+2) and maximum (10+4) classrooms and labs. The
    primary is then killed under load. Without --run, DIR must hold an earlier run, or a running or stopped cluster
    whose processes recorded the timings of their latest requests.

    Exits with 1 if an acceptance case of --all fails.

    \b
    Examples:
      aulario report --run --table3
      aulario report out --run --all --repeat 10
      aulario report out --language es
      aulario report cluster -o csv
    """
    directory = directory.absolute()
    if runs:
        _run_workloads(
            directory, repeat=repeat or REPEAT, mirrored=mirrored, only_table3=only_table3, everything=everything
        )
    else:
        for option, is_given in (("--all", everything), ("--mirrored", mirrored), ("--repeat", repeat is not None)):
            if is_given:
                raise click.UsageError(f"{option} requires --run")
    try:
        run = read_run(directory)
        results = read_saved_replies(directory)
    except InvalidRunFile as error:
        raise click.UsageError(str(error)) from None
    config = config_in_force(directory / CLUSTER if run is not None else directory)
    output_dir = directory if run is not None else directory / "report"
    output_dir.mkdir(exist_ok=True)

    def generate_report() -> dict[str, Any]:
        model = read_request_latencies(config, output_dir, results)
        data = build_report_data(
            config, model, run, count_rooms_by_state(longest_log_directory(config), _workload_names_by_term(run))
        )
        write_report_files(output_dir, data, model, language)
        return data

    data = generate_report() if runs else call_in_child_process(directory, generate_report)
    click.echo(f"written: {output_dir / PAGE} and the CSV tables in the same directory", err=True)
    _print_report(data, language, output, only_table3)
    unmet = [case["name"] for case in data["cases"] if case["is_met"] is False]
    raise click.exceptions.Exit(REFUSED if unmet else OK)


def _run_workloads(directory: Path, *, repeat: int, mirrored: bool, only_table3: bool, everything: bool) -> None:
    if any((directory / name).exists() for name in (RUN_FILE, CLUSTER, PAGE)):
        raise OperationError(f"{directory} already contains a run: choose another directory", REFUSED)
    if is_cluster_directory(directory):
        raise OperationError(f"{directory} already contains a cluster: give --run a new directory", REFUSED)
    directory.mkdir(parents=True, exist_ok=True)
    interrupt_on_signals()
    plan = RunOptions(
        repeat=repeat, includes_mirrored=mirrored, includes_failover=not only_table3, includes_cases=everything
    )
    try:
        run_measurement_plan(directory, plan, lambda message: click.echo(message, err=True))
    except KeyboardInterrupt:
        with ignore_interrupts():
            shutil.rmtree(directory / CLUSTER, ignore_errors=True)  # a partial run cannot be reported
        raise


def _workload_names_by_term(run: RunRecord | None) -> dict[str, str] | None:
    """Return the terms whose rooms the report shows: each workload's last term, mapped to the workload's name."""
    if run is None:
        return None
    last = {round_.load: round_.term for round_ in run.rounds}
    return {term: tables.workload_name(asdict(load)) for load, term in last.items()}


def _print_report(data: dict[str, Any], language: str, output: str, only_table3: bool) -> None:
    words = load_report_translations(language)
    table3 = tables.build_latency_table(data, words)
    if output == JSON:
        print_json(json.loads(json.dumps(data)))
        return
    if output == CSV:
        print_rows([dict(zip(table3.labels, row, strict=True)) for row in table3.rows], table3.labels, CSV)
        return
    width = shutil.get_terminal_size((PIPED_WIDTH, 0)).columns
    if data["loads"]:
        click.echo("\n".join(["", words["table3"], *format_latency_table(table3, width)]))
    else:
        click.echo(words["no_timings"])
    if only_table3:
        return
    if data["loads"]:
        click.echo()
    _print_table(tables.build_protocol_step_table(data, words), words["legs"])
    _print_table(tables.build_failover_table(data, words), words["recovery"])
    _print_table(tables.build_stress_table(data, words), words["stress"])
    for name, _, observation, verdict in tables.build_acceptance_table(data, words).rows:
        click.echo(textwrap.fill(f"{name:<5} {verdict}: {observation}", width, subsequent_indent=" " * 6))
    for message in tables.conclusion_sentences(data, words):
        click.echo(textwrap.fill(message, width))


def _print_table(table: tables.ReportTable, title: str) -> None:
    if table.rows:
        print_table([dict(zip(table.columns, row, strict=True)) for row in table.rows], table.columns, title=title)


TERMS_SHOWN: Final = 8


def count_rooms_by_state(data: Path, names: Mapping[str, str] | None) -> list[dict[str, Any]]:
    """Return the room counts by state of some terms, at the end of a server's log. May raise `LogError`.

    `names` maps the terms to their display names. If it is None, the newest `TERMS_SHOWN` terms are used.
    """
    inventory = WriteModel()
    with open_log_readonly(data) as log:
        for batch in committed_batches(log):
            for entry in batch.entries:
                if entry.application == NAME:
                    event = Event(entry.type, entry.version, entry.actor, entry.request_id, entry.body)
                    inventory.apply_event(event, batch.first_seq + entry.offset, batch.ts_us)
    titles = {name: name for name in list(inventory.terms)[-TERMS_SHOWN:]} if names is None else names
    rows = []
    for wanted_term, name in titles.items():
        term = inventory.terms.get(wanted_term)
        if term is not None:
            classrooms = term.classrooms()._asdict()
            labs = term.labs()._asdict()
            rows.append({"term": term.name, "name": name, "classrooms": classrooms, "labs": labs})
    return rows
