"""The arguments and options that select a log, a point in it, and its events."""

import os
from collections.abc import Callable
from contextlib import suppress
from functools import update_wrapper
from pathlib import Path
from typing import Any, Final

import click
from click.core import ParameterSource

from es.errors import LogError
from es.name_validation import ID_MAX
from nodes.config.cluster import ConfigError
from ops.commands.terminal.options import DATE, NAME, cluster_options
from ops.config.cluster_options import ClusterOptions
from ops.config.directory import config_in_force
from ops.errors import OperationError
from ops.log.backup_directory import is_backup
from ops.log.event_criteria import KINDS, EventCriteria
from ops.log.log_point import parse_log_point
from ops.log.logged_zone import use_logged_zone
from ops.log.reader import (
    is_standalone_log,
    open_log_readonly,
    resolve_log_directory,
)
from ops.log.subprocess_reader import call_in_child_process


class LogDirectory(click.Path):
    """A click parameter that accepts a data directory or a backup, and converts it to the log's directory."""

    def __init__(self) -> None:
        super().__init__(exists=True, file_okay=False, path_type=Path)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        if not value:
            self.fail("the path must not be empty", param, ctx)
        try:
            return resolve_log_directory(Path(os.fsdecode(value)))
        except OperationError as error:
            self.fail(str(error), param, ctx)


LOG_DIRECTORY = LogDirectory()


def standalone_log_directory(directory: Path, config_file: Path | None) -> Path | None:
    """Return the log's directory if `--dir` or `--config` names a backup or a data directory, otherwise None."""
    path = directory if config_file is None else config_file.parent
    is_log = is_standalone_log(path) if config_file is None else is_backup(path)
    return LOG_DIRECTORY.convert(path, None, None) if is_log else None


class _LogPointType(click.types.StringParamType):
    name = "SEQ|TIME"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        try:
            return parse_log_point(value)
        except ValueError as error:
            self.fail(str(error), param, ctx)


LOG_POINT: Final = _LogPointType()
at_option = click.option(
    "--at",
    type=LOG_POINT,
    help="Show the state after this event, or at the end of this day, minute or second: '2026-08-03 14:30'.",
)

_OPTIONS: Final = (
    click.option("--person", type=NAME, metavar="NAME", help="Only what this person or token did."),
    click.option("--room", type=NAME, metavar="ROOM", help="Only events that affected this room or its parts."),
    click.option("--program", type=NAME, metavar="PROGRAM", help="Only the bookings of this program or section."),
    click.option("--faculty", "faculty_id", type=click.IntRange(0, ID_MAX), metavar="ID", help="Only this faculty."),
    click.option("--term", type=NAME, help="Only this term, and all closures on its dates."),
    click.option("--kind", type=click.Choice(list(KINDS)), metavar="KIND", help=f"One of: {', '.join(KINDS)}."),
    click.option(
        "--meeting-date",
        "day",
        type=DATE,
        metavar="DATE",
        callback=lambda _context, _option, time: time and time.date(),
        help="Only events that affected this day, whenever they were recorded.",
    ),
    click.option("--import", "import_id", type=NAME, metavar="ID|SEQ", help="Only the import with this id or event."),
    click.option("--past-meetings", "alters_past", is_flag=True, help="Only changes to meetings that had ended."),
    click.option("--since", type=LOG_POINT, help="Start after this event, or with this day, minute or second."),
    click.option("--until", type=LOG_POINT, help="End with this event, day, minute or second."),
)


def criteria_options[Command: Callable[..., Any]](command: Command) -> Command:
    """Add the filter options to a command, passed together as the parameter `criteria`."""

    def call_with_criteria(*arguments: Any, **options: Any) -> Any:
        criteria = EventCriteria._make(map(options.pop, EventCriteria._fields))
        return command(*arguments, criteria=criteria, **options)

    wrapper: Any = update_wrapper(call_with_criteria, command)
    for option in reversed(_OPTIONS):
        wrapper = option(wrapper)
    return wrapper  # type: ignore[no-any-return]


def log_options[Command: Callable[..., Any]](command: Command) -> Command:
    """Add the argument DATA_DIR and the options `--dir` and `--config`, passed together as the parameter `cluster`."""
    return click.argument("data_dir", type=LOG_DIRECTORY, required=False)(log_options_without_argument(command))


def log_options_without_argument[Command: Callable[..., Any]](command: Command) -> Command:
    """Like `log_options`, for a command that parses DATA_DIR itself and passes it as `data_dir`."""

    def call_with_cluster(*arguments: Any, cluster: ClusterOptions, **options: Any) -> Any:
        source = click.get_current_context().get_parameter_source("directory")
        has_config = cluster.config_file is not None or source is not ParameterSource.DEFAULT
        if cluster.data_dir is None and (
            standalone := standalone_log_directory(cluster.directory, cluster.config_file)
        ):
            cluster = cluster._replace(data_dir=standalone)
            has_config = cluster.config_file is not None
        if cluster.data_dir is not None:
            if not has_config:
                cluster = cluster._replace(directory=_find_cluster_directory(cluster.data_dir, cluster.directory))
            with suppress(ConfigError):  # sets the time zone; a log can be read without a configuration
                cluster.load_configuration()
        use_logged_zone(cluster)
        return command(*arguments, cluster=cluster, **options)

    wrapper: Any = cluster_options(update_wrapper(call_with_cluster, command))
    return wrapper  # type: ignore[no-any-return]


def _find_cluster_directory(data_dir: Path, default: Path) -> Path:
    """Return the cluster directory whose configuration matches the log in `data_dir`, or `data_dir` if none does."""

    def read_cluster_id() -> str:
        with open_log_readonly(data_dir) as log:
            return log.identity.cluster_id

    try:
        cluster_id = call_in_child_process(data_dir, read_cluster_id)
    except LogError:  # the command reports it, and `log verify` names the damage more precisely
        return data_dir
    for directory in (default, data_dir.resolve().parent):
        with suppress(ConfigError):
            if config_in_force(directory.absolute()).cluster_id == cluster_id:
                return directory
    return data_dir
