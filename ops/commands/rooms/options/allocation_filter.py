"""The options that select allocations in `aulario allocations` and `aulario replay`."""

from collections.abc import Callable
from functools import update_wrapper
from typing import Any

import click

from es.name_validation import ID_MAX
from ops.commands.rooms.options.viewed_day import whole_term_option
from ops.commands.terminal.options import NAME
from ops.services.listings import AllocationFilter

_OPTIONS = (
    click.option("--term", type=NAME, help="Only this term."),
    click.option("--faculty", "faculty_id", type=click.IntRange(0, ID_MAX), metavar="ID", help="Only this faculty."),
    click.option("--program", type=NAME, metavar="PROGRAM", help="Only programs with this id or name."),
    click.option("--room", type=NAME, metavar="ROOM", help="Only this room or its parts; with --all, its history."),
    click.option("--search", metavar="TEXT", help="Only sections with this text in a name or a detail."),
    click.option("--person", type=NAME, metavar="NAME", help="Only what this person or token booked or changed."),
    click.option("--all", "include_ended", is_flag=True, help="Also allocations that have ended."),
    whole_term_option,
)


def add_filter_options[Command: Callable[..., Any]](command: Command) -> Command:
    """Add the filter options to a command, passed together as the parameter `selected`."""

    def call_with_filter(*arguments: Any, **options: Any) -> Any:
        allocation_filter = AllocationFilter._make(map(options.pop, AllocationFilter._fields))
        return command(*arguments, selected=allocation_filter, **options)

    wrapper: Any = update_wrapper(call_with_filter, command)
    for option in reversed(_OPTIONS):
        wrapper = option(wrapper)
    return wrapper  # type: ignore[no-any-return]
