"""`aulario settle`: answer the question about a row that an import could not apply."""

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
from ops.commands.terminal.abbreviations import may_be_abbreviated
from ops.commands.terminal.options import NAME, cluster_options
from ops.commands.terminal.output import output_option
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command
from ops.config.time_zone import current_moment
from ops.errors import REFUSED, USAGE, OperationError
from ops.services.bookings.attempts import Attempt
from ops.services.imports.questions import open_questions, plan_answer
from ops.services.plans import Actor
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from projections.rooms.domain.meeting_times import hour_texts
from projections.rooms.domain.questions import KEEP_MINE, USE_LIST
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory


@click.command()
@click.argument("section", type=NAME)
@click.option("--keep-mine", is_flag=True, help="Keep the booking's values, until the list changes them again.")
@click.option("--use-list", is_flag=True, help="Give the booking the list's values.")
@click.option("--faculty", "faculty_id", type=FACULTY_ID, metavar="ID", help="Consider only this faculty's bookings.")
@as_option
@cluster_options
@output_option(TABLE, JSON)
def settle(
    section: str,
    keep_mine: bool,
    use_list: bool,
    faculty_id: int | None,
    principal: Principal,
    cluster: ClusterOptions,
    output: str,
) -> None:
    """Decide about a SECTION whose row an import could not apply. `aulario today` lists those sections.

    SECTION is the name as `today` shows it, or the booking's transaction id. The list's enrollment applies at once, and
    so do its times or its room if a room is free. The next import applies its other values. An operator may settle any
    section; a faculty only its own.

    Exit status 0 if the answer is recorded, 1 if the section has no open question or the servers refuse, 2 if several
    match, 3 if no primary was reached or the outcome is unknown.

    \b
    Examples:
      aulario settle "Biology 01" --use-list --dir cluster
      aulario settle 362546fd --keep-mine --as faculty:1
    """
    if keep_mine == use_list:
        raise click.UsageError("give either --keep-mine or --use-list")
    config = cluster.load_configuration()
    history = local_log(cluster).current()
    booking = _find_asked_booking(history, section, faculty_id, cluster)
    answer = KEEP_MINE if keep_mine else USE_LIST
    plan = plan_answer(history, Actor.with_key(principal), booking.key, answer, Attempt(), current_moment())
    message = correction_request(plan.command)
    validate_request(message, principal)
    options = "--keep-mine" if keep_mine else "--use-list", f"--faculty {booking.faculty_id}", cluster.cluster_flag
    retry_command = pasteable_command("settle", [booking.transaction_id], *options, principal_retry_option(principal))
    details = ReplyDetails(
        {"settled": {"faculty_id": booking.faculty_id, "transaction_id": booking.transaction_id, "answer": answer}},
        [printable_text(f"settled      {booking.full_name}"), *(note.text() for note in plan.notes)],
    )
    send_and_print_reply(config, message, principal, ReplyOptions(retry_command, cluster, output), lambda _: details)


def _find_asked_booking(history: RequestHistory, text: str, faculty_id: int | None, cluster: ClusterOptions) -> Booking:
    """Return the booking with an open question that `text` names. Raises OperationError."""
    now = current_moment()
    bookings = [asked.booking for term in history.terms for asked in open_questions(history, term, now)]
    bookings = [
        booking for booking in bookings if faculty_id in (None, booking.faculty_id) and _is_named(booking, text)
    ]
    if not bookings:
        today = pasteable_command("today", (), cluster.cluster_flag)
        raise OperationError(f"{printable_text(text)} has no open question; `{today}` lists those that do", REFUSED)
    if len(bookings) > 1:
        lines = [f"{len(bookings)} bookings with a question match {text}; name one by its id and --faculty:"]
        for booking in bookings:
            hours = ", ".join(hour_texts(booking.requirements.hours))
            lines.append(f"  {booking.transaction_id}  faculty {booking.faculty_id}, {booking.term.name}  {hours}")
        raise OperationError("\n".join(map(printable_text, lines)), USAGE)
    return bookings[0]


def _is_named(booking: Booking, text: str) -> bool:
    transaction_id = booking.transaction_id
    has_id = transaction_id == text or (may_be_abbreviated(text) and transaction_id.startswith(text.lower()))
    names = *booking.names, booking.full_name, *booking.registered_names
    return has_id or fold_for_search(text) in map(fold_for_search, names)
