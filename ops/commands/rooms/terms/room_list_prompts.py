"""Ask what a changed room list leaves open. A script must answer with an option."""

import sys
from collections.abc import Sequence

import click

from ops.commands.terminal.confirmation import ask_confirmation
from ops.commands.terminal.wrapping import echo
from ops.config.command_lines import pasteable_option
from ops.errors import REFUSED, OperationError
from ops.services.terms.joined_rooms import describe_joined_change
from ops.services.terms.rename_questions import RenameQuestion
from ops.services.terms.room_changes import RoomRevision
from ops.text.formatting import printable_text
from ops.text.translations import get_translations


def ask_about_renames(questions: Sequence[RenameQuestion], *, yes: bool) -> list[tuple[str, str]]:
    """Return the old and new name of each renamed room. Raises OperationError without a terminal."""
    likely = [(question.old, question.new) for question in questions]
    if questions and not _can_ask(yes):
        options = " ".join(pasteable_option("--renamed", f"{old}={new}") for old, new in likely)
        problem = "nothing was changed, because the file removes a room and adds a similar one"
        remedy = f"if it was renamed, add {options}; if they are different rooms, add --not-renamed"
        remedy += "; if the file has an outdated name, correct it"
        raise OperationError(printable_text(f"{problem}; {remedy}"), REFUSED)
    if len(questions) > 1:
        for old, new in likely:
            echo(printable_text(f"  {old} -> {new}"), err=True)
        answer = click.prompt(
            f"Which of these {len(questions)} rooms were renamed as shown?",
            type=click.Choice(["all", "some", "none"]),
            err=True,
        )
        if answer != "some":
            return likely if answer == "all" else []
    new_names: dict[str, str] = {}
    for question in questions:
        for old, new in question.choices:
            is_open = old not in new_names and new not in new_names.values()
            if is_open and click.confirm(printable_text(f"Was room {old} renamed to {new}?"), default=None, err=True):
                new_names[old] = new
    return list(new_names.items())


def ask_to_keep_joined_rooms(changes: Sequence[RoomRevision], *, yes: bool) -> None:
    """Raise OperationError unless the user confirms that a file's joined rooms keep what their parts lose."""
    expected = _describe_joined_changes(changes)
    problem = f"a joined room keeps seats or features that its parts lose (expected {expected})"
    if not _can_ask(yes):
        remedy = "correct the file, or add --keep-joined"
        raise OperationError(f"nothing was changed, because {problem}; {remedy}", REFUSED)
    ask_confirmation(f"In the file, {problem}. Is the file right?", yes=False)


def ask_to_change_joined_rooms(changes: Sequence[RoomRevision], *, yes: bool, is_dry_run: bool) -> bool:
    """Return whether the joined rooms change with their edited part. Raises OperationError without a terminal."""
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
