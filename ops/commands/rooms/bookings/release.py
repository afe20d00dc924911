"""`aulario release`: release a booking's rooms, end its series, or cancel some of its meetings."""

import click

from es.errors import LogError
from nodes.rooms.principals import Principal
from ops.commands.log.command_log import local_log
from ops.commands.rooms.correction_submission import (
    CorrectionDraft,
    SubmissionOptions,
    dry_run_option,
    submit_correction,
)
from ops.commands.rooms.operator_requests import FACULTY_ID, as_option, principal_retry_option
from ops.commands.rooms.options.correction_scope import ScopeOptions, scope_options
from ops.commands.rooms.options.known_faculty import require_known_faculty
from ops.commands.rooms.options.read_position import read_position_option, read_position_retry_option
from ops.commands.terminal.abbreviations import expand_abbreviated_id, may_be_abbreviated
from ops.commands.terminal.options import NAME, NON_EMPTY_NAME, cluster_options
from ops.commands.terminal.output import output_option
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.errors import REFUSED, OperationError
from ops.log.log_source import LogOutdated
from ops.services.bookings.release import BookingRelease, plan_release
from ops.services.logged_settings import current_configuration
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from projections.rooms.commands import Release
from projections.rooms.history.columns import CONFIRMED, RELEASED
from projections.rooms.history.store import RequestHistory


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
@click.option("--room", type=NON_EMPTY_NAME, help="Release only this room and keep the others.")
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

    An operator may release any transaction; a faculty only its own. Repeating the command has no further effect,
    unless the booking was restored in between. The transaction's original result does not change.

    Exit status 0 if the rooms are released, 1 if the release is refused, 3 if no primary was reached or the outcome is
    unknown, 130 after Ctrl-C. If the outcome is unknown, the command to retry is printed.

    \b
    Examples:
      aulario release 362546fd --faculty 1 --reason "the roof leaks" --dir cluster
      aulario release 362546fd --faculty 1 --reason "course canceled" --as faculty:1
      aulario release 362546fd --faculty 1 --on 2037-10-14 --reason "conference"
      aulario release 362546fd --faculty 1 --room B-201 --reason "group canceled"
    """
    config = current_configuration(cluster, local_log(cluster))
    sender = SubmissionOptions(principal, cluster, output, is_dry_run)
    attempt = sender.attempt(reason, change_id, read_seq)
    days, during = limits.parse()
    part = BookingRelease(days=days, during=during, rooms=(room,) if room else ())
    history = RequestHistory()
    is_abbreviated = may_be_abbreviated(transaction)
    try:
        history = local_log(cluster).current()
    except LogOutdated:
        if room or part.is_cancellation or is_abbreviated:  # otherwise the primary can decide alone
            raise
    except OperationError, LogError, PermissionError:
        if is_abbreviated:  # a client may have chosen a short id
            echo(f"note: cannot read a log on this machine, so {transaction} is taken as the complete id", err=True)
    else:  # without a log, only the primary knows the former faculties
        require_known_faculty(faculty_id, cluster, history, REFUSED)
    transaction_id = expand_abbreviated_id(transaction, history.transaction_ids(faculty_id))
    bookings = history.bookings_with_id(transaction_id, faculty_id)
    # Only a retry, which states its position, may find the booking released by its first attempt.
    states = (CONFIRMED,) if read_seq is None else (CONFIRMED, RELEASED)
    if part.is_cancellation and not (bookings and bookings[-1].state in states):
        problem = f"no log on this machine has a confirmed allocation {transaction_id} of faculty {faculty_id}"
        raise OperationError(printable_text(f"{problem}; cancelling meetings needs one"), REFUSED)
    part.term = term or (bookings[-1].term.name if bookings else config.current_term)
    plan = plan_release(lambda: history, sender.actor, (faculty_id, transaction_id), part, attempt)
    options = [f"--faculty {faculty_id}", pasteable_option("--reason", reason), cluster.cluster_flag]
    options += principal_retry_option(principal), *limits.retry_options()
    options.append(read_position_retry_option(plan.command.read_seq))
    if room is not None:
        options += pasteable_option("--room", room), pasteable_option("--term", part.term)
    if not isinstance(plan.command, Release):
        options.append(pasteable_option("--transaction-id", attempt.id))
    draft = CorrectionDraft.from_plan(history, plan, pasteable_command("release", [transaction_id], *options))
    submit_correction(draft, sender)
