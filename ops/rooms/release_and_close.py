"""`aulario release` and `aulario term close`: release rooms, and close a term."""

from __future__ import annotations

import sys
import uuid

import click

from es.errors import LogError
from nodes.rooms.principals import Principal
from nodes.rooms.wire.schema import CloseRequest, CorrectRequest, ReleaseRequest
from ops.log.most_recent_log import from_longest_log
from ops.rooms.operator_requests import FACULTY_ID, ReplyOptions, as_option, ask, check, keys_again
from ops.terminal.abbreviations import full_id, may_be_abbreviated
from ops.terminal.confirmation import confirmed, yes_option
from ops.terminal.exit_codes import CommandExit
from ops.terminal.options import (
    NAME,
    ClusterOptions,
    cluster_options,
    pasteable_command,
    pasteable_option,
)
from ops.terminal.output import JSON, TABLE, count, output_option, printable
from ops.terminal.wrapping import echo
from projections.rooms.commands import Change
from projections.rooms.history.store import RequestHistory


@click.command()
@click.argument("transaction", type=NAME)
@click.option("--faculty", "faculty_id", type=FACULTY_ID, required=True, metavar="ID",
              help="The faculty that owns the transaction.")  # fmt: skip
@click.option("--room", type=NAME, help="Release only this room and keep the others.")
@click.option("--term", type=NAME, help="With --room: the term (default: the transaction's).")
@click.option("--reason", type=NAME, required=True, help="The reason, which is recorded in the log.")
@as_option
@cluster_options
@output_option(TABLE, JSON)
def release(
    transaction: str,
    faculty_id: int,
    room: str | None,
    term: str | None,
    reason: str,
    principal: Principal,
    cluster: ClusterOptions,
    output: str,
) -> None:
    """Release the rooms of a confirmed TRANSACTION, making them available immediately.

    On a machine with a server's log, the first eight characters of a UUID suffice, as `aulario allocations` shows them.

    An operator may release any transaction; a faculty only its own. Repeating the command has no further effect, and
    the transaction's original result does not change.

    Exit status 0 if the rooms are released, 1 if the release is refused, 3 if no primary was reached or the outcome is
    unknown, 130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario release 362546fd-a4c2-4dc8-89f4-c8e34292d80a --faculty 1 --reason "the roof leaks" --dir cluster
      aulario release 362546fd --faculty 1 --reason "course canceled" --as faculty:1
      aulario release 362546fd-a4c2-4dc8-89f4-c8e34292d80a --faculty 1 --room B-201 --reason "group canceled"
    """
    config, where = cluster.configuration(), cluster.where
    transaction = _expanded(transaction, faculty_id, cluster)
    whole = ReleaseRequest(transaction, faculty_id, reason)
    request: ReleaseRequest | CorrectRequest = whole
    retry_command = _retry_command(whole, where, principal)
    if room is not None:
        change = Change(faculty_id, transaction, room, "")
        term_name = term or _term_of(whole, cluster) or config.term
        request = CorrectRequest(str(uuid.uuid4()), term_name, reason, (), (), (change,))
        retry_command = f"{retry_command} {pasteable_option('--room', room)} {pasteable_option('--term', request.term)}"
    check(request, principal)
    ask(config, request, principal, ReplyOptions(retry_command, where, output))


def _expanded(transaction: str, faculty_id: int, cluster: ClusterOptions) -> str:
    """Expand an abbreviated transaction id with the log on this machine. Raise CommandExit if it is ambiguous."""
    if not may_be_abbreviated(transaction):
        return transaction

    def similar_ids(history: RequestHistory) -> list[str]:
        return [
            candidate
            for candidate in history.transaction_ids(faculty_id)
            if candidate.lower().startswith(transaction.lower())
        ]

    try:
        known_ids = from_longest_log(cluster, RequestHistory(), similar_ids, quiet=True)
    except (CommandExit, LogError, PermissionError):
        # It may be a complete id that a client chose, and releasing by a complete id needs no log.
        echo(f"note: cannot read a log on this machine, so {transaction} is taken as the complete id", err=True)
        return transaction
    return full_id(transaction, known_ids)


def _term_of(release: ReleaseRequest, cluster: ClusterOptions) -> str | None:
    """Return a transaction's term, or None if no log on this machine contains the transaction."""

    def read(history: RequestHistory) -> str | None:
        return next((
            history.wish_of(row).term for row in history.rows_with(release.transaction_id)
            if history.asker_of(row).faculty_id == release.faculty_id
        ), None)  # fmt: skip

    try:
        return from_longest_log(cluster, RequestHistory(), read)
    except CommandExit:
        return None


@click.command()
@click.argument("name", metavar="TERM", type=NAME)
@yes_option
@as_option
@cluster_options
@output_option(TABLE, JSON)
def close(name: str, yes: bool, principal: Principal, cluster: ClusterOptions, output: str) -> None:
    """Close TERM permanently. Requires an operator's key.

    The term's allocations end, its pending proposals are canceled, the servers forget its transactions, and its name
    can never be reused. The log keeps the full history.

    In a terminal, the command shows what would end and asks for confirmation; without one it does not ask. It prints
    what ended, and prints the same if it is repeated.

    Exit status 0 if the term is closed, 1 if that is refused, 3 if no primary was reached or the outcome is unknown,
    130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario term close 2025-2 --dir cluster
      aulario term close 2025-2 --as operator:ana --yes -o json
    """
    request = CloseRequest(str(uuid.uuid4()), name)
    where = cluster.where
    check(request, principal)
    options = ReplyOptions(_retry_command(request, where, principal), where, output)
    config = cluster.configuration()
    if not yes and sys.stdin is not None and sys.stdin.isatty() and (effect := _closing_effect(name, cluster)):
        echo(effect, err=True)
        confirmed(f"Close term {printable(name)} permanently? It cannot be reopened.", yes=False)
    ask(config, request, principal, options)


def _closing_effect(name: str, cluster: ClusterOptions) -> str | None:
    """Describe what closing a term would end, according to the log on this machine. Return None if it is closed."""

    def read(history: RequestHistory) -> str | None:
        term = history.terms.get(name)
        if term is None:
            return f"The log on this machine has no term {printable(name)}."
        if term.closed_seq is not None:
            return None
        holders = list(history.holders(term, history.seq))
        confirmed_holders = [holder for holder in holders if not holder.waits]
        allocations = count(len({holder.row for holder in confirmed_holders}), "allocation")
        rooms = count(term.catalog.mask(holder.position for holder in confirmed_holders).bit_count(), "room")
        proposals = count(len({holder.row for holder in holders if holder.waits}), "pending proposal")
        return f"Closing term {printable(name)} ends {allocations} in {rooms}, and {proposals}."

    try:
        return from_longest_log(cluster, RequestHistory(), read, quiet=True)
    except (CommandExit, LogError, PermissionError):
        return f"Closing term {printable(name)} ends all of its allocations; this machine has no log to count them."


def _retry_command(request: ReleaseRequest | CloseRequest, where: str, principal: Principal) -> str:
    """Return the command line that retries a request as the same principal."""
    keys = keys_again(principal)
    if isinstance(request, CloseRequest):
        return pasteable_command("term close", [request.term], where, keys)
    options = f"--faculty {request.faculty_id}", pasteable_option("--reason", request.reason), where, keys
    return pasteable_command("release", [request.transaction_id], *options)
