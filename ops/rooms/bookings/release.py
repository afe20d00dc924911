"""`aulario release`: release a booking's rooms, end its series, or cancel some of its meetings."""

from __future__ import annotations

import uuid
from typing import NamedTuple

import click

from es.errors import LogError
from nodes.rooms.principals import Principal
from nodes.rooms.wire.schema import ReleaseRequest
from ops.log.log_source import LogOutdated
from ops.log.most_recent_log import query_current_log
from ops.rooms.correction_submission import (
    ENGLISH,
    CorrectionDraft,
    SubmissionOptions,
    dry_run_option,
    submit_correction,
)
from ops.rooms.operator_requests import FACULTY_ID, as_option, principal_retry_option
from ops.rooms.options.correction_scope import ScopeOptions, scope_options
from ops.rooms.options.read_position import choose_read_seq, read_position_option, read_position_retry_option
from ops.services.booking_editor import build_release_command, release_needs_calendar
from ops.services.correction_scope import WHOLE_TERM, InvalidCorrection
from ops.services.logged_settings import current_configuration
from ops.terminal.abbreviations import expand_abbreviated_id, may_be_abbreviated
from ops.terminal.exit_codes import REFUSED, CommandExit
from ops.terminal.options import (
    NAME,
    ClusterOptions,
    cluster_options,
    pasteable_command,
    pasteable_option,
    require_valid_name,
)
from ops.terminal.output import JSON, TABLE, output_option, printable_text
from ops.terminal.wrapping import echo
from projections.rooms.commands import CorrectPlacements, Release
from projections.rooms.domain.effects import BookingState
from projections.rooms.history.store import RELEASED, RequestHistory
from projections.rooms.queries.effects import current_booking


class _LoggedTransaction(NamedTuple):
    """What the log on this machine knows about a transaction. `booking` is None unless it is confirmed."""

    id: str
    term: str | None = None
    booking: BookingState | None = None
    seq: int = 0
    is_released: bool = False


@click.command()
@click.argument("transaction", type=NAME)
@click.option(
    "--faculty",
    "faculty_id",
    type=FACULTY_ID,
    required=True,
    metavar="ID",
    help="The faculty that owns the transaction.",
)
@click.option("--room", type=NAME, help="Release only this room and keep the others.")
@click.option("--term", type=NAME, help="With --room: the term (default: the transaction's).")
@scope_options
@click.option("--reason", type=NAME, required=True, help="The reason, which is recorded in the log.")
@click.option("--transaction-id", "change_id", type=NAME, metavar="TX", help="Retry a cancellation with this id.")
@read_position_option
@dry_run_option
@as_option
@cluster_options
@output_option(TABLE, JSON)
def release(
    transaction: str,
    faculty_id: int,
    room: str | None,
    term: str | None,
    limits: ScopeOptions,
    reason: str,
    change_id: str | None,
    read_seq: int | None,
    is_dry_run: bool,
    principal: Principal,
    cluster: ClusterOptions,
    output: str,
) -> None:
    """Release the rooms of a confirmed TRANSACTION, making them available immediately.

    In a running term, meetings before today keep their rooms. --on cancels one meeting, --from with --until those in a
    range of dates, and --from alone ends the series.

    On a machine with a server's log, the first eight characters of a UUID suffice, as `aulario allocations` shows them.

    An operator may release any transaction; a faculty only its own. Repeating the command has no further effect, and
    the transaction's original result does not change.

    Exit status 0 if the rooms are released, 1 if the release is refused, 3 if no primary was reached or the outcome is
    unknown, 130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario release 362546fd --faculty 1 --reason "the roof leaks" --dir cluster
      aulario release 362546fd --faculty 1 --reason "course canceled" --as faculty:1
      aulario release 362546fd --faculty 1 --on 2026-10-14 --reason "conference"
      aulario release 362546fd --faculty 1 --room B-201 --reason "group canceled"
    """
    config, scope = current_configuration(cluster), limits.to_scope()
    require_valid_name("--reason", reason)
    try:
        known = _look_up_transaction(transaction, faculty_id, cluster)
    except LogOutdated:
        if room or release_needs_calendar(scope) or may_be_abbreviated(transaction):
            raise
        known = _LoggedTransaction(transaction)  # the primary decides the release of a whole booking alone
    is_retry = read_seq is not None
    # Only a cancellation depends on the booking: without further meetings, it becomes a release.
    if release_needs_calendar(scope):
        read_seq = choose_read_seq(read_seq, known.seq)
        if is_retry and known.is_released:
            scope = WHOLE_TERM  # the servers repeat the reply to the first release
    if known.booking is None and release_needs_calendar(scope):
        problem = (
            f"no log on this machine has a confirmed allocation {printable_text(known.id)} of faculty {faculty_id}"
        )
        raise CommandExit(f"{problem}; cancelling meetings needs one", REFUSED)
    base = CorrectPlacements(
        change_id or str(uuid.uuid4()),
        term or known.term or config.current_term,
        str(principal),
        reason,
        read_seq=read_seq or 0,
    )
    try:
        command = build_release_command(base, (faculty_id, known.id), known.booking, scope, (room,) if room else ())
        problem = ""
    except InvalidCorrection as error:
        command, problem = base, error.text(ENGLISH)
        if change_id is None or is_dry_run:
            raise CommandExit(printable_text(problem), REFUSED) from None
    options = [*limits.retry_options(), read_position_retry_option(base.read_seq)]
    if room is not None:
        options += pasteable_option("--room", room), pasteable_option("--term", base.term)
    if not isinstance(command, Release):
        options.append(pasteable_option("--transaction-id", base.transaction_id))
    retry_command = _retry_command(
        ReleaseRequest(known.id, faculty_id, reason), cluster.cluster_flag, principal, *options
    )
    draft = CorrectionDraft(command, retry_command, known.booking and known.booking.calendar, problem)
    submit_correction(draft, SubmissionOptions(principal, cluster, output, is_dry_run))


def _retry_command(request: ReleaseRequest, cluster_flags: str, principal: Principal, *options: str) -> str:
    """Return the command line that retries a release as the same principal."""
    faculty, reason = f"--faculty {request.faculty_id}", pasteable_option("--reason", request.reason)
    return pasteable_command(
        "release", [request.transaction_id], faculty, reason, cluster_flags, principal_retry_option(principal), *options
    )


def _look_up_transaction(transaction: str, faculty_id: int, cluster: ClusterOptions) -> _LoggedTransaction:
    """Find a transaction by its complete or abbreviated id. Raise CommandExit if the id is ambiguous."""

    def find_in_history(history: RequestHistory) -> _LoggedTransaction | CommandExit:
        try:
            transaction_id = expand_abbreviated_id(transaction, history.transaction_ids(faculty_id))
        except CommandExit as error:
            return error  # raising it would look like a missing log
        bookings = history.bookings_with_id(transaction_id, faculty_id)
        term = next((booking.term.name for booking in bookings), None)
        term, booking = current_booking(history, faculty_id, transaction_id) or (term, None)
        is_released = booking is None and any(each.state == RELEASED for each in bookings)
        return _LoggedTransaction(transaction_id, term, booking, history.seq, is_released)

    try:
        result = query_current_log(cluster, RequestHistory(), find_in_history)
    except (CommandExit, LogError, PermissionError):
        # Releasing by a complete id needs no log, and a client may have chosen a short one.
        if may_be_abbreviated(transaction):
            echo(f"note: cannot read a log on this machine, so {transaction} is taken as the complete id", err=True)
        return _LoggedTransaction(transaction)
    if isinstance(result, CommandExit):
        raise result
    return result
