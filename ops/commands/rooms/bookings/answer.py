"""`aulario approve` and `aulario reject`: answer requesters' pending requests."""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Final

import click

from nodes.process.interrupts import interrupt_on_signals
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR, Principal
from nodes.rooms.wire.messages import Res
from ops.cluster.outage_advice import unreachable_cluster_advice
from ops.commands.cluster.keys import parse_principal
from ops.commands.log.command_log import local_log
from ops.commands.terminal.exit_codes import OK
from ops.commands.terminal.options import NAME, cluster_options
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command
from ops.errors import REFUSED, UNREACHABLE, OperationError
from ops.services.bookings import room_requests
from ops.services.bookings.room_requests import AnswerResult, InvalidAnswer, PlannedAnswer, plan_answer, send_answers
from ops.services.plans import Actor
from ops.text.formatting import printable_text
from ops.text.output_formats import JSON, TABLE
from projections.rooms.history.booking import Booking
from projections.rooms.history.store import RequestHistory

COLUMNS: Final = ("request", "title", "owner", "outcome", "detail")

_requests_argument = click.argument("requests", metavar="REQUEST...", type=NAME, nargs=-1, required=True)
_as_option = click.option(
    "--as",
    "principal",
    type=parse_principal,
    default=str(OPERATOR),
    show_default=True,
    metavar="operator:NAME",
    help="Authenticate as this operator.",
)


@click.command()
@_requests_argument
@click.option("--room", type=NAME, help="Give this room instead of the one that was asked for.")
@_as_option
@cluster_options
@output_option(TABLE, JSON)
def approve(
    requests: tuple[str, ...], room: str | None, principal: Principal, cluster: ClusterOptions, output: str
) -> None:
    """Approve pending requests. REQUEST is a number that `aulario today` lists, or a transaction id.

    The first answer to a request counts, so it is safe to repeat this command. A request whose first meeting has begun
    is rejected instead. With --room, that room is checked first, and the request is approved and then moved.

    Exit status 0 if every request is approved, 1 if one is not, 3 if no primary was reached or an outcome is unknown.

    \b
    Examples:
      aulario approve 1207 1211 --dir cluster
      aulario approve 1207 --room B-204
    """
    _answer(requests, partial(plan_answer, approve=True, room=room or ""), principal, cluster, output)


@click.command()
@_requests_argument
@click.option("--reason", type=NAME, required=True, help="The reason, which the requester sees.")
@_as_option
@cluster_options
@output_option(TABLE, JSON)
def reject(requests: tuple[str, ...], reason: str, principal: Principal, cluster: ClusterOptions, output: str) -> None:
    """Reject pending requests. REQUEST is a number that `aulario today` lists, or a transaction id.

    The first answer to a request counts, so it is safe to repeat this command.

    Exit status 0 if every request is rejected, 1 if one is not, 3 if no primary was reached or an outcome is unknown.

    \b
    Examples:
      aulario reject 1207 --reason "exam week" --dir cluster
    """
    _answer(requests, partial(plan_answer, approve=False, reason=reason), principal, cluster, output)


def _answer(
    requests: Sequence[str],
    plan: Callable[[RequestHistory, Booking, Actor], PlannedAnswer],
    principal: Principal,
    cluster: ClusterOptions,
    output: str,
) -> None:
    if principal.kind != "operator":  # a faculty's key belongs to its process, which accepts every proposal
        raise click.UsageError(
            f"--as {principal}: a command answers as an operator; coordinators use the web interface"
        )
    history = local_log(cluster).current()
    named_bookings = (_find_request(history, text, cluster) for text in requests)
    bookings = {booking.number: booking for booking in named_bookings}
    answers, rows = [], []
    for number, booking in bookings.items():
        rows.append({"request": number, "title": booking.name, "owner": booking.owner})
        try:
            answers.append(plan(history, booking, Actor.with_key(principal)))
        except InvalidAnswer as error:
            problem = f"could not answer request {number}: {error.values['problem']}"
            raise OperationError(printable_text(problem), REFUSED) from None
    interrupt_on_signals()
    results = send_answers(Sender(cluster.load_configuration()), answers)
    for row, result in zip(rows, results, strict=True):
        row.update(outcome=result.outcome, detail=_describe_result(result))
    print_rows(rows, COLUMNS, output)
    if any(result.outcome == room_requests.UNKNOWN for result in results):
        echo(
            "\n".join(("It is safe to repeat the command.", *unreachable_cluster_advice(cluster))),
            err=True,
        )
        raise click.exceptions.Exit(UNREACHABLE)
    raise click.exceptions.Exit(OK if all(result.is_as_asked for result in results) else REFUSED)


def _find_request(history: RequestHistory, text: str, cluster: ClusterOptions) -> Booking:
    by_number = history.find_booking(int(text)) if text.isascii() and text.isdecimal() else None
    for booking in filter(None, (by_number, *reversed(history.bookings_with_id(text)))):
        if booking.owner:
            return booking
    today = pasteable_command("today", (), cluster.cluster_flag)
    raise OperationError(f"there is no request {printable_text(text)}; `{today}` lists the pending requests", REFUSED)


def _describe_result(result: AnswerResult) -> str:
    move = result.planned.move
    if result.is_as_asked:
        return "" if move is None else f"in room {move.changes[0].to}"
    if result.outcome == room_requests.APPROVED:
        return "it had been approved already; use `aulario release` to cancel it"
    if result.outcome == room_requests.REJECTED:
        return "it had been rejected or withdrawn already, or its first meeting has begun"
    reason = (result.reply.reason or "") if isinstance(result.reply, Res) else ""
    return f"it keeps its room: {reason}" if result.outcome == room_requests.APPROVED_NOT_MOVED else reason
