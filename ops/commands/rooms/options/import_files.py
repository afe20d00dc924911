"""Command-line options for import files, and the output that shows how a file was interpreted."""

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import redirect_stdout, suppress
from functools import partial
from pathlib import Path
from typing import Any, Final, NoReturn

import click

from es.errors import LogError
from nodes.config.cluster import ConfigError, single_host_config
from ops.commands.log.command_log import local_log
from ops.commands.rooms.options.answer_options import answer_options
from ops.commands.rooms.options.column_output import column_option_hint, print_column_table, print_option_hints
from ops.commands.terminal.encoding_option import encoding_advice, encoding_option
from ops.commands.terminal.options import columns_option, sheet_option
from ops.commands.terminal.output import print_table
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_option
from ops.config.directory import FACULTIES, is_cluster_directory
from ops.config.sample_faculties import sample_faculty_names
from ops.diagnostic import Diagnostic
from ops.errors import REFUSED, OperationError
from ops.lists.answers.meanings import NOTHING, ROOM_MEANINGS, Answers, ValueMeaning
from ops.lists.files.diagnostics import UNUSED_COLUMN_WARNINGS, WARNINGS, InvalidImportFile
from ops.lists.files.tables import read_content
from ops.lists.room_types import LEFT_OUT
from ops.lists.rooms import RoomImport, read_rooms
from ops.lists.tables.columns import ROOMS
from ops.lists.tables.table_detection import ALL_SHEETS
from ops.services.logged_settings import current_configuration
from ops.text.formatting import format_count, printable_text
from projections.rooms.domain.catalog import CLASSROOM, KINDS, LAB, Room
lazy from ops.lists.request_import import RequestImport

_REMEDIES: Final = {
    "hidden": "unhide the rows to include them",
    "no_times": "if columns have the times, choose them with --column",
    **dict.fromkeys(UNUSED_COLUMN_WARNINGS, "say what it holds with --column"),
}
_ALTERNATIVES: Final = {
    "no_faculty": ", or give one faculty for all rows with --faculty ID",
    "no_end": ", or pass --duration MINUTES",
}


def _parse_kind_option(value: str) -> tuple[str, str]:
    """Parse `--kind TYPE=KIND`, which classifies a file's room type as, say, a lab. Raise click.BadParameter."""
    type_name, _, kind = value.rpartition("=")
    if not type_name.strip() or kind not in (*KINDS, LEFT_OUT):
        raise click.BadParameter(f"{value!r} must be TYPE=KIND, with {', '.join(KINDS)} or {LEFT_OUT} for KIND")
    return type_name, kind


def room_list_options[Command: Callable[..., Any]](command: Command) -> Command:
    """Add the options of `read_room_file` to a command."""
    kind_option = click.option(
        "--kind",
        "kinds",
        type=_parse_kind_option,
        multiple=True,
        metavar="TYPE=KIND",
        help="Like --value for the column of types: classroom, lab, or - to skip.",
    )
    return encoding_option(columns_option(answer_options(for_rooms=True)(sheet_option(kind_option(command)))))


def read_room_file(
    path: Path,
    faculties: Mapping[int, str],
    *,
    ask: bool = False,
    cluster: ClusterOptions | None = None,
    forget_answers: bool = False,
    kinds: Iterable[tuple[str, str]],
    roles: Sequence[tuple[str, str]],
    meanings: Sequence[ValueMeaning],
    **options: Any,
) -> RoomImport:
    """Read a room file with the values of `room_list_options`, and print its warnings. Raise OperationError."""
    answers = Answers(meanings, forgets=forget_answers, roles=roles)
    if cluster is not None:
        with suppress(OperationError, ConfigError, LogError, PermissionError):  # this machine may have no log
            options["directory"] = local_log(cluster).current().directory
    read = partial(read_rooms, kinds=dict(kinds), faculties=faculties, answers=answers, **options)
    room_import = read_import_file(path, read, ROOMS.roles, ask=ask)
    print_file_warnings(room_import)
    return room_import


def pasteable_room_options(room_import: RoomImport, **options: Any) -> list[str]:
    """Return the options that read a file again as it was read with the values of `room_list_options`."""
    arguments = {
        "--encoding": [] if options["encoding"] is None else [options["encoding"]],
        "--columns": [] if options["columns"] is None else [options["columns"]],
        "--column": [f"{name}={role}" for name, role in options["roles"]],
        "--value": [f"{column}:{value}={meaning}" for column, value, meaning in options["meanings"]],
        "--sheet": room_import.sheets if len(room_import.sheets) > 1 else options["sheets"],
        "--kind": [f"{type_name}={kind}" for type_name, kind in options["kinds"]],
    }
    return [pasteable_option(option, text) for option, texts in arguments.items() for text in texts]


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


def read_import_file[Read: (RoomImport, "RequestImport")](
    path: Path, read: Callable[..., Read], roles: Sequence[str], *, ask: bool = False
) -> Read:
    """Parse a file's content with `read`. Raise as `refuse_file` does.

    With `ask`, offer a user at a terminal to read the other sheets that have the same columns.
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
        refuse_file(path, error, roles)
    return parsed_file


def refuse_file(path: Path, error: InvalidImportFile, roles: Sequence[str] = ()) -> NoReturn:
    """Raise OperationError for a file without a usable table, after printing its columns if other roles may help.

    `roles` are those that the command's `--column` takes, if it has that option.
    """
    message = f"{path}: {error}"
    if error.sheets:
        message += f"; other sheets, for --sheet: {', '.join(error.sheets)}"
    if error.table is not None:
        with redirect_stdout(sys.stderr):
            print_column_table(error.table.columns)
            if roles:
                echo(column_option_hint(roles))
        if error.missing_roles:
            message += f"; missing roles: {', '.join(error.missing_roles)}"
        option = "--column" if roles else "--columns"
        message += f"; choose columns with {option}{_ALTERNATIVES.get(error.diagnostic.code, '')}"
    if error.similar_sheets:
        message += "; if each sheet is a faculty, add --all-sheets"
    raise OperationError(printable_text(message) + encoding_advice(error), REFUSED) from None


def print_file_warnings(parsed_file: RoomImport | RequestImport) -> None:
    print_warnings(parsed_file.notes, offers_sheets=bool(parsed_file.similar_sheets))


def print_warnings(notes: Iterable[Diagnostic], *, offers_sheets: bool = True) -> None:
    """Print the import notes that are warnings to stderr."""
    for note in notes:
        if note.code in WARNINGS:
            remedy = f"; {_REMEDIES[note.code]}" if note.code in _REMEDIES else ""
            if note.code == "similar_sheets":
                remedy = (
                    "; add --all-sheets to read them" if offers_sheets else "; they have errors, which --sheet shows"
                )
            elif note.code == "kept_skip":
                column, value, _ = note.values
                remedy = f"; to include them, add {pasteable_option('--value', f'{column}:{value}={NOTHING}')}"
            echo(printable_text(f"warning  {note}{remedy}"), err=True)


def without_warnings(notes: Iterable[Diagnostic]) -> list[Diagnostic]:
    """Return the notes that `print_warnings` does not print."""
    return [note for note in notes if note.code not in WARNINGS]


def print_room_file_summary(path: Path, parsed_file: RoomImport) -> None:
    """Print how a room file was interpreted: its columns, totals per building, notes and problems."""
    echo(f"{path}: {format_count(len(parsed_file.rooms), 'room')}")
    columns = parsed_file.column_table.by_priority
    print_column_table(columns)
    print_option_hints(columns, ROOMS.roles, ROOM_MEANINGS)
    print_table(_building_rows(parsed_file.rooms), ("building", CLASSROOM + "s", LAB + "s", "joined", "seats"))
    print_diagnostics(without_warnings(parsed_file.notes), parsed_file.problems)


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
