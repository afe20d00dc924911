"""Handle suspected typos and duplicate requests: prompt on a terminal, otherwise print a note and continue."""

import sys
from uuid import uuid4

import click

from nodes.process.interrupts import interruptible
from nodes.rooms.wire.messages import ProgramRequest, Res
from ops.commands.terminal.wrapping import echo
from ops.text.formatting import printable_text
from projections.rooms.commands import REPEATED, SIMILAR_NAME
from projections.rooms.domain.name_matching import are_alike


def ask_yes_no(question: str, *, default: bool = False) -> bool:
    """Ask a yes/no question on the terminal. Ctrl-C aborts the command."""
    with interruptible():
        return click.confirm(question, default=default, err=True)


def resolve_mistake_warning(request: ProgramRequest, response: Res) -> ProgramRequest | None:
    """Handle a server's warning of a mistyped name or repeated request, asking the user if there is a terminal.

    Return the request to send instead, under a new transaction id, or None if the result is final.
    """
    if response.code not in (SIMILAR_NAME, REPEATED) or response.known is None:
        return None
    unchecked_request = request._replace(checks=False, transaction_id=str(uuid4()))
    if not sys.stdin.isatty():
        echo(f"note: {printable_text(response.reason or '')}; sending the request anyway", err=True)
        return unchecked_request
    echo(printable_text(response.reason or ""), err=True)
    if response.code == REPEATED:
        return unchecked_request if ask_yes_no("Send the same request again?") else None
    if not ask_yes_no(f"Did you mean {printable_text(response.known)}?", default=True):
        return unchecked_request
    is_program = are_alike(
        request.program, response.known
    )  # otherwise the match is the term, possibly the faculty's default
    corrected_request = (
        unchecked_request._replace(program=response.known)
        if is_program
        else unchecked_request._replace(term=response.known)
    )
    return corrected_request._replace(checks=True)
