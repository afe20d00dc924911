"""Ask what a changed room list leaves open. A script must answer with an option."""

import sys
from collections.abc import Sequence

import click

from ops.commands.terminal.wrapping import echo
from ops.errors import REFUSED, OperationError
from ops.services.terms.joined_rooms import describe_joined_change
from ops.services.terms.room_changes import RoomRevision
from ops.text.formatting import printable_text
from ops.text.translations import get_translations


def ask_to_change_joined_rooms(changes: Sequence[RoomRevision], *, yes: bool, is_dry_run: bool) -> bool:
    """Return whether the joined rooms change with their edited part. Raises OperationError if nobody can be asked."""
    proposal = _describe_joined_changes(changes)
    if is_dry_run:
        echo(f"note: this assumes --change-joined ({proposal})", err=True)
        return True
    if not _can_ask(yes):
        remedy = f"add --change-joined ({proposal}) or --keep-joined"
        raise OperationError(f"nothing was changed, because the room is part of a joined room; {remedy}", REFUSED)
    return click.confirm(f"Change the joined room too ({proposal})?", default=True, err=True)


def _describe_joined_changes(changes: Sequence[RoomRevision]) -> str:
    return printable_text("; ".join(describe_joined_change(change, get_translations("en")) for change in changes))


def _can_ask(yes: bool) -> bool:
    return not yes and sys.stdin.isatty()
