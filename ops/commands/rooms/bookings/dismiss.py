"""`aulario dismiss`: remove a denied request from the list of pending decisions."""

from typing import NamedTuple

import click

from es.name_validation import fold_for_search
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.principals import Principal
from ops.commands.log.command_log import local_log
from ops.commands.rooms.operator_requests import (
    FACULTY_ID,
    ReplyDetails,
    ReplyOptions,
    as_option,
    principal_retry_option,
    send_and_print_reply,
    validate_request,
)
from ops.commands.rooms.options.known_faculty import require_known_faculty
from ops.commands.terminal.abbreviations import may_be_abbreviated
from ops.commands.terminal.options import NAME, cluster_options, require_valid_name
from ops.commands.terminal.output import output_option
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.errors import REFUSED, USAGE, OperationError
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.denials import plan_dismissal
from ops.services.plans import Actor
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from projections.rooms.domain.meeting_times import hour_texts
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.pending_decisions import open_denials


class _Denial(NamedTuple):
    term: str
    faculty_id: int
    transaction_id: str
    name: str
    hours: str


@click.command()
@click.argument("request", type=NAME)
@click.option("--faculty", "faculty_id", type=FACULTY_ID, metavar="ID", help="Consider only this faculty's requests.")
@click.option(
    "--reason", type=NAME, default="no room needed", show_default=True, help="The reason, which is recorded in the log."
)
@as_option
@cluster_options
@output_option(TABLE, JSON)
def dismiss(
    request: str, faculty_id: int | None, reason: str, principal: Principal, cluster: ClusterOptions, output: str
) -> None:
    """Dismiss a denied REQUEST that no longer needs a room, so that `aulario today` stops listing it.

    REQUEST is the section's name as `today` shows it, or its transaction id. The request stays in the log, and the
    section can ask for a room again. An operator may dismiss any request; a faculty only its own.

    Exit status 0 if the request is dismissed, 1 if no such request awaits a decision or the servers refuse, 2 if
    several match, 3 if no primary was reached or the outcome is unknown.

    \b
    Examples:
      aulario dismiss "Fisiología 01" --reason "taught online" --dir cluster
      aulario dismiss 362546fd --as faculty:1
    """
    config = cluster.load_configuration()
    require_valid_name("--reason", reason)
    history = local_log(cluster).current()
    require_known_faculty(faculty_id, cluster, history, REFUSED)
    denials = _matching_denials(history, request, faculty_id)
    if not denials:
        problem = f"no denied request {printable_text(request)} awaits a decision"
        raise OperationError(
            f"{problem}; `{pasteable_command('today', (), cluster.cluster_flag)}` lists those that do", REFUSED
        )
    if len(denials) > 1:
        lines = (
            printable_text(f"  {denial.transaction_id}  faculty {denial.faculty_id}, {denial.term}  {denial.hours}")
            for denial in denials
        )
        problem = f"{len(denials)} denied requests match {printable_text(request)}; name one by its id and --faculty:"
        raise OperationError("\n".join((problem, *lines)), USAGE)
    [denial] = denials
    key = denial.faculty_id, denial.transaction_id
    message = correction_request(
        plan_dismissal(Actor.with_key(principal), key, denial.term, Attempt(reason=reason)).command
    )
    validate_request(message, principal)
    options = f"--faculty {denial.faculty_id}", pasteable_option("--reason", reason), cluster.cluster_flag
    retry_command = pasteable_command("dismiss", [denial.transaction_id], *options, principal_retry_option(principal))
    details = ReplyDetails(
        {"dismissed": {"faculty_id": denial.faculty_id, "transaction_id": denial.transaction_id}},
        [printable_text(f"dismissed    {denial.name}")],
    )
    send_and_print_reply(config, message, principal, ReplyOptions(retry_command, cluster, output), lambda _: details)


def _matching_denials(history: RequestHistory, text: str, faculty_id: int | None) -> list[_Denial]:
    """Return the denied requests of open terms that `text` names, by section name or by transaction id."""
    open_terms = [name for name, term in history.terms.items() if term.closed_seq is None]
    bookings = [history.booking(row) for term in open_terms for row in open_denials(history, term)]
    # A retry names the complete id, and must succeed even if the first attempt did.
    bookings += [booking for booking in history.bookings_with_id(text) if booking.dismissed_seq]
    denials = []
    for booking in bookings:
        transaction_id = booking.transaction_id
        has_id = transaction_id == text or (may_be_abbreviated(text) and transaction_id.startswith(text.lower()))
        has_name = fold_for_search(text) in map(fold_for_search, booking.registered_names)
        if (has_id or has_name) and faculty_id in (None, booking.faculty_id):
            hours = ", ".join(hour_texts(booking.requirements.hours))
            denials.append(_Denial(booking.term.name, *booking.key, booking.name, hours))
    return denials
