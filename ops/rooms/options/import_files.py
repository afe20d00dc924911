"""Command-line options for import files, and the output that shows how a file was interpreted."""

from __future__ import annotations

import shlex
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from nodes.config.cluster import single_host_config
from nodes.imports.files.diagnostics import (
    DURATION_OPTION,
    UNUSED_COLUMN_WARNINGS,
    WARNINGS,
    Diagnostic,
    InvalidImportFile,
)
from nodes.imports.files.tables import read_content
from nodes.imports.room_types import LEFT_OUT
from nodes.imports.rooms import RoomImport, read_rooms
from nodes.imports.tables.columns import IGNORED, Column
from nodes.imports.tables.table_detection import ALL_SHEETS
from ops.config.directory import FACULTIES, is_cluster_directory
from ops.config.sample_faculties import sample_faculty_names
from ops.services.logged_settings import current_configuration
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import ClusterOptions, columns_option, sheet_option
from ops.terminal.output import format_count, print_table, printable_text
from ops.terminal.wrapping import echo, terminal_width
from projections.rooms.domain.catalog import CLASSROOM, KINDS, LAB, Room

if TYPE_CHECKING:
    from nodes.imports.requests import RequestImport  # loads the planner, which a room list does not need

Command = TypeVar("Command", bound=Callable[..., Any])
_Read = TypeVar("_Read", RoomImport, "RequestImport")

_REMEDIES: Final = {
    "hidden": "unhide the rows to include them",
    "no_known_faculty": "use --add-faculties, --columns or --faculty ID",
    "no_times": "if columns have the times, title them Hours, or Start and End",
}
_TRIALS_MAX: Final = 3
"""The number of warnings for which a file is read again, to try a remedy."""


def _parse_kind_option(value: str) -> tuple[str, str]:
    """Parse `--kind TYPE=KIND`, which classifies a file's room type as, say, a lab. Raise click.BadParameter."""
    type_name, _, kind = value.rpartition("=")
    if not type_name.strip() or kind not in (*KINDS, LEFT_OUT):
        raise click.BadParameter(f"{value!r} must be TYPE=KIND, with {', '.join(KINDS)} or {LEFT_OUT} for KIND")
    return type_name, kind


def room_list_options(command: Command) -> Command:
    """Add `--columns`, `--sheet`, `--all-sheets` and `--kind` to a command that reads a room file."""
    kind_option = click.option(
        "--kind",
        "kinds",
        type=_parse_kind_option,
        multiple=True,
        metavar="TYPE=KIND",
        help="Treat rooms of this TYPE as classroom or lab, or skip them with -. May be repeated.",
    )
    return columns_option(sheet_option(kind_option(command)))


def read_room_file(
    path: Path,
    columns: str | None,
    kinds: Iterable[tuple[str, str]],
    sheets: Sequence[str] = (),
    faculties: Mapping[int, str] | None = None,
    *,
    ask: bool = False,
) -> RoomImport:
    """Read a room file, in which rooms may be reserved for `faculties`. Raise CommandExit if it cannot be parsed."""
    read = partial(read_rooms, columns=columns, kinds=dict(kinds), sheets=sheets, faculties=faculties)
    return read_import_file(path, read, ask=ask)


def load_faculty_names(
    directory: Path, config_file: Path | None = None, number: int | None = None
) -> Mapping[int, str]:
    """Return a cluster's faculty names by id. Raise ConfigError.

    If there is no cluster, return the names that a new one with `number` faculties would have.
    """
    if config_file is not None or is_cluster_directory(directory.absolute()):
        config = current_configuration(ClusterOptions(directory, config_file))
    else:
        config = single_host_config(
            directory, cluster_id="new", faculties=FACULTIES if number is None else number, names=sample_faculty_names()
        )
    return config.faculty_names()


def read_import_file(
    path: Path,
    read: Callable[..., _Read],
    *,
    ask: bool = False,
    suggest_columns: Callable[[bytes, _Read, Diagnostic], str | None] | None = None,
) -> _Read:
    """Parse a file's content with `read` and print its warnings to stderr.

    With `ask`, offer a user at a terminal to read the other sheets that have the same columns. If no table is
    recognized, raise CommandExit and suggest a helpful option. `suggest_columns` returns the columns that remedy a
    warning, if any do.
    """
    try:
        with path.open("rb") as file:
            data = read_content(file)
        parsed_file = read(data)
        if ask and parsed_file.similar_sheets and sys.stdin.isatty():
            sheets = printable_text(", ".join(parsed_file.similar_sheets))
            question = (
                f"Other sheets have the same columns as {printable_text(parsed_file.sheets[0])}: {sheets}. "
                "Read them too?"
            )
            if click.confirm(question, err=True):
                parsed_file = read(data, sheets=(ALL_SHEETS,))
    except InvalidImportFile as error:
        raise import_error(path, error) from None
    suggest = suggest_columns and partial(suggest_columns, data, parsed_file)
    print_warnings(parsed_file.notes, suggest, offers_sheets=bool(parsed_file.similar_sheets))
    return parsed_file


def import_error(path: Path, error: InvalidImportFile) -> CommandExit:
    """Return the error for a file without a usable table, with an option that may help."""
    return CommandExit(f"{path}: {printable_text(str(error))}{_import_error_hint(error)}", REFUSED)


def print_warnings(
    notes: Iterable[Diagnostic],
    suggest_columns: Callable[[Diagnostic], str | None] | None = None,
    *,
    offers_sheets: bool = True,
) -> None:
    """Print the import notes that are warnings to stderr."""
    trials = 0
    for note in notes:
        if note.code in WARNINGS:
            remedy = f"; {_REMEDIES[note.code]}" if note.code in _REMEDIES else ""
            if note.code == "similar_sheets":
                remedy = (
                    "; add --all-sheets to read them" if offers_sheets else "; they have errors, which --sheet shows"
                )
            if suggest_columns and note.code in UNUSED_COLUMN_WARNINGS and trials < _TRIALS_MAX:
                trials += 1
                if columns := suggest_columns(note):
                    purpose = "to keep them apart" if note.code == "merged_courses" else "to use the column"
                    remedy = f"; {purpose}, add --columns {printable_text(shlex.quote(columns))}"
            echo(f"warning  {printable_text(str(note))}{remedy}", err=True)


def _import_error_hint(error: InvalidImportFile) -> str:
    encoding_hint = "" if error.first_non_utf8_line is None else f" (line {error.first_non_utf8_line} is not UTF-8)"
    sheets = f"; other sheets, for --sheet: {printable_text(', '.join(error.sheets))}" if error.sheets else ""
    return f"{encoding_hint}{sheets}{_column_option_hint(error)}"


def _column_option_hint(error: InvalidImportFile) -> str:
    code, fields = error.diagnostic.code, (error.columns or "").split(",")
    if code == "no_faculty":
        by_sheet = "; if each sheet is a faculty, add --all-sheets" if error.similar_sheets else ""
        return f"; give one for all rows with --faculty ID, or title its column Faculty{by_sheet}"
    if code == "no_end" and (error.required_options is None or DURATION_OPTION in error.required_options):
        return f"; add an End or Duration column, or pass {DURATION_OPTION}"
    if error.columns is None or code == "nothing":
        return ""
    if error.required_options is None:
        if error.further_problem is not None and error.further_problem.code != "no_column":
            return f"; naming the columns does not suffice: {printable_text(str(error.further_problem))}"
        if code == "no_days":
            return "; add a Days or Date column"
        return "; give the columns titles such as Course, Students and Hours, or name them with --columns"
    options = " ".join((f"--columns {printable_text(shlex.quote(error.columns))}", *error.required_options))
    if code == "no_column" and error.diagnostic.values[0] not in fields:
        return f"; write {error.diagnostic.values[0]} in its place in {options}"
    return f"; name the columns, as in {options}"


def print_room_file_summary(path: Path, parsed_file: RoomImport) -> None:
    """Print how a room file was interpreted: its columns, totals per building and diagnostics."""
    echo(f"{path}: {format_count(len(parsed_file.rooms), 'room')}")
    print_column_mapping(parsed_file.columns)
    print_table(_building_rows(parsed_file.rooms), ("building", CLASSROOM + "s", LAB + "s", "joined", "seats"))
    print_diagnostics(parsed_file.notes, parsed_file.problems)


def print_column_mapping(columns: Sequence[Column]) -> None:
    """Print the field that each column was mapped to."""
    meanings = [
        (title or str(number), label or field.removeprefix(IGNORED))
        for number, (title, field, label) in enumerate(columns, 1)
    ]
    if terminal_width() is None:
        print_table([{"column": title, "meaning": meaning} for title, meaning in meanings], ("column", "meaning"))
        return
    echo(printable_text("columns  " + ", ".join(f"{title} = {meaning}" for title, meaning in meanings if meaning)))
    if ignored_titles := [title for title, meaning in meanings if not meaning]:
        echo(printable_text(f"ignored  {', '.join(ignored_titles)}"))


def print_diagnostics(notes: Iterable[Diagnostic], problems: Iterable[Diagnostic]) -> None:
    """Print import notes and errors, one per line."""
    for title, remarks in (("note", notes), ("PROBLEM", problems)):
        for remark in remarks:
            echo(f"{title:<8} {printable_text(str(remark))}")


def diagnostics_to_json(remarks: Iterable[Diagnostic]) -> list[dict[str, Any]]:
    """Convert import diagnostics to JSON-serializable dicts."""
    return [
        {"code": remark.code, "about": remark.values, "lines": remark.lines, "sentence": str(remark)}
        for remark in remarks
    ]


def _building_rows(rooms: Iterable[Room]) -> Iterable[Mapping[str, Any]]:
    """Return one row per building, with its numbers of rooms and seats."""
    counts: dict[str, dict[str, Any]] = {}
    for room in rooms:
        row = counts.setdefault(
            room.building, {"building": room.building, "classrooms": 0, "labs": 0, "joined": 0, "seats": 0}
        )
        row["joined" if room.parts else f"{room.kind}s"] += 1
        row["seats"] += 0 if room.parts else room.seats
    return counts.values()
