"""Options shared by several commands, and formatting of commands that users can paste into a shell."""

import os
import sys
from collections.abc import Callable, Mapping
from functools import update_wrapper
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from es.name_validation import TEXT_CHARS_MAX, find_name_error, normalize_nfc
from ops.cluster.outage_advice import unreachable_cluster_advice
from ops.config.cluster_options import ClusterOptions
from ops.config.directory import find_enclosing_cluster
from ops.errors import REFUSED, UNREACHABLE, ChildTerminated, OperationError, PrimaryUnreachable, classify_error
lazy from ops.lists.times.week_numbering import WeekNumbering, parse_week_numbering


class _NonEmptyPath(click.Path):
    """A path parameter that rejects the empty string, which would mean the current directory."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if value == "":
            self.fail("the path must not be empty", param, ctx)
        return super().convert(value, param, ctx)


class _ConfigOption(click.Option):
    """The `--config` option, which is mutually exclusive with `--dir`.

    Either option on the command line overrides the other's environment variable.
    """

    def consume_value(self, ctx: click.Context, opts: Mapping[str, Any]) -> tuple[Any, ParameterSource]:
        if "directory" not in opts:
            return super().consume_value(ctx, opts)
        if self.name in opts:
            raise click.UsageError("give either --config or --dir")
        return None, ParameterSource.DEFAULT


class _NameType(click.types.StringParamType):
    """A name parameter that normalizes Unicode accents, because some keyboards and file systems decompose them."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        return normalize_nfc(super().convert(value, param, ctx))


class _NonEmptyName(_NameType):
    """A name whose absence widens a change. An unset shell variable must not be taken for that."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        if value == "":
            self.fail("it is empty; give a name, or leave it out", param, ctx)
        return super().convert(value, param, ctx)


def _find_default_directory(context: click.Context, _: click.Parameter, directory: Path) -> Path:
    """Let the default `--dir` also work inside that directory, where `up` would otherwise create a second cluster."""
    if context.get_parameter_source("directory") != ParameterSource.DEFAULT or os.path.lexists(directory):
        return directory
    enclosing = find_enclosing_cluster()
    return enclosing if enclosing and enclosing.name == directory.name else directory


NAME = _NameType()
NON_EMPTY_NAME = _NonEmptyName()
DIRECTORY = _NonEmptyPath(file_okay=False, path_type=Path)
FILE = _NonEmptyPath(dir_okay=False, path_type=Path)
FILE_THERE = click.Path(exists=True, dir_okay=False, path_type=Path)

directory_option = click.option(
    "--dir",
    "directory",
    type=DIRECTORY,
    default=Path("cluster"),
    envvar="AULARIO_DIR",
    callback=_find_default_directory,
    show_default=True,
    help="The cluster's directory.",
)
config_option = click.option(
    "--config",
    "config_file",
    cls=_ConfigOption,
    type=FILE,
    envvar="AULARIO_CONFIG",
    help="Use this configuration file instead of the one in --dir.",
)
parent_option = click.option("--parent", type=int, hidden=True, help="Exit when the process with this id exits.")
columns_option = click.option(
    "--columns",
    metavar="NAMES",
    help="The meaning of each column, in order. Use - to skip one. In a room list, an unknown name becomes a label.",
)

duration_option = click.option(
    "--duration",
    type=click.IntRange(1, 24 * 60),
    metavar="MINUTES",
    help="The length of the meetings for which a file gives a start but no end.",
)


def _parse_week_numbers(_context: click.Context, _option: click.Parameter, text: str | None) -> WeekNumbering | None:
    if text is None:
        return None
    try:
        return parse_week_numbering(text)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None


week_numbers_option = click.option(
    "--week-numbers",
    callback=_parse_week_numbers,
    metavar="term|teaching|calendar|DATE",
    help="What a file's plain numbers of weeks count: weeks of the term, only those that are not wholly a break, "
    "calendar weeks, or weeks from that of DATE.",
)


def sheet_option[Command: Callable[..., Any]](command: Command) -> Command:
    """Add `--sheet` and `--all-sheets`. The command receives both as `sheets`, in which `*` stands for the latter."""

    def store_all_sheets_flag(context: click.Context, _: click.Parameter, is_set: bool) -> None:
        context.meta["aulario.all_sheets"] = ("*",) if is_set else ()

    all_sheets = click.option(
        "--all-sheets",
        is_flag=True,
        is_eager=True,
        expose_value=False,
        callback=store_all_sheets_flag,
        help="Read all sheets that have the same columns.",
    )
    sheet = click.option(
        "--sheet",
        "sheets",
        multiple=True,
        metavar="NAME",
        callback=lambda context, _, names: names + context.meta["aulario.all_sheets"],
        help="Read this sheet instead of the longest one. Repeat to combine several sheets.",
    )
    return sheet(all_sheets(command))


DATE = click.DateTime(["%Y-%m-%d"])


def cluster_options[Command: Callable[..., Any]](command: Command) -> Command:
    """Add `--dir` and `--config` to a command, which receives them as the parameter `cluster`."""

    def call_with_cluster(
        *arguments: Any, directory: Path, config_file: Path | None, data_dir: Path | None = None, **options: Any
    ) -> Any:
        cluster = ClusterOptions(directory, config_file, data_dir)
        try:
            return command(*arguments, cluster=cluster, **options)
        except PrimaryUnreachable as error:
            raise OperationError("\n".join((str(error), *unreachable_cluster_advice(cluster))), error.kind) from None

    wrapper: Any = update_wrapper(call_with_cluster, command)
    return directory_option(config_option(wrapper))  # type: ignore[no-any-return]


def process_options[Command: Callable[..., Any]](command: Command) -> Command:
    """Add the options of long-running processes: configuration, logging and the parent process to exit with."""
    command = _exit_restartable_on_error(command)
    for option in reversed(
        (
            directory_option,
            config_option,
            click.option("--log-file", type=FILE, help="Write logs there instead of to stderr."),
            click.option(
                "--log-level",
                type=click.Choice(["debug", "info", "warning", "error"]),
                default="info",
                show_default=True,
                help="The minimum level to log.",
            ),
            click.option(
                "--log-text", is_flag=True, help="Log text without time and level instead of JSON, for the journal."
            ),
            parent_option,
        )
    ):
        command = option(command)
    return command


def _exit_restartable_on_error[Command: Callable[..., Any]](command: Command) -> Command:
    """Make a command exit with status 3 (UNREACHABLE) after a bug or system error, so that it is restarted.

    Status 1 (REFUSED) is reserved for failures that need an operator.
    """

    def call_and_map_errors(*arguments: Any, **options: Any) -> Any:
        try:
            return command(*arguments, **options)
        except click.ClickException, click.Abort, click.exceptions.Exit, ChildTerminated:
            raise
        except Exception as error:
            known_ending = classify_error(error)
            if known_ending is None:
                sys.excepthook(type(error), error, error.__traceback__)
                raise click.exceptions.Exit(UNREACHABLE) from None
            if isinstance(error, OSError) and known_ending[1] == REFUSED:
                raise OperationError(known_ending[0], UNREACHABLE) from None
            raise

    wrapper: Any = update_wrapper(call_and_map_errors, command)
    return wrapper  # type: ignore[no-any-return]


def require_valid_name(argument: str, text: str) -> None:
    """Raise click.UsageError if `text` is not a valid name."""
    if fault := find_name_error(text):
        description = repr(text) if len(text) <= TEXT_CHARS_MAX else f"{len(text)} characters"
        raise click.UsageError(f"{argument} {fault}, not {description}")
