"""The `aulario room` command group."""

import click

from ops.commands.terminal.lazy_group import LazyGroup

_CLOSURES = "ops.commands.rooms.catalog.closures"
_CORRECTIONS = "ops.commands.rooms.catalog.corrections"


@click.group(
    cls=LazyGroup,
    lazy={
        "check": "ops.commands.rooms.catalog.room_file_check:check",
        "close": f"{_CLOSURES}:close",
        "edit": "ops.commands.rooms.catalog.room_edit:edit",
        "list": "ops.commands.rooms.catalog.room_list:list_rooms",
        "move": f"{_CORRECTIONS}:move",
        "reopen": f"{_CLOSURES}:reopen",
        "swap": f"{_CORRECTIONS}:swap",
        "undo": f"{_CORRECTIONS}:undo",
        "use": "ops.commands.rooms.catalog.room_use:use",
        "week": "ops.commands.rooms.catalog.room_week:week",
    },
)
def room() -> None:
    """List and edit a term's rooms, correct their allocations, and validate room files.

    \b
    Examples:
      aulario room list --free --seats 45
      aulario room week A-101
      aulario room move B-201 A-101 --reason "wheelchair"
      aulario room check rooms.xlsx
    """
