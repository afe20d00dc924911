"""Send an operator's command to the servers and print the reply."""

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, NamedTuple, TypeAlias

import click

from es.name_validation import ID_MAX
from nodes.config.cluster import ClusterConfig
from nodes.process.interrupts import interrupt_on_signals
from nodes.rooms import wire
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.operator_client import payload_of
from nodes.rooms.clients.program_client import NOT_LET_IN
from nodes.rooms.clients.sender import Sender
from nodes.rooms.permissions import ROLES
from nodes.rooms.principals import OPERATOR, Principal
from nodes.rooms.wire.messages import (
    NOT_ACTIVE,
    UNKNOWN,
    DroppedMessage,
    InvalidMessage,
    PlacementsRequest,
    Receipt,
    RegistrarAnswer,
    ReinstateRequest,
    ReleaseRequest,
    Res,
    TermChangeReply,
    TermClosedReply,
    TermRequest,
)
from nodes.rooms.wire.schema import fields_of
from nodes.transport.authorization import REQUESTS
from ops.cluster.outage_advice import unreachable_cluster_advice
from ops.commands.cluster.keys import parse_principal
from ops.commands.terminal.exit_codes import INTERRUPTED, OK
from ops.commands.terminal.options import require_valid_name
from ops.commands.terminal.outage import print_outage
from ops.commands.terminal.output import format_receipt, print_json
from ops.commands.terminal.streams import report_outcome_if_stdout_fails
from ops.commands.terminal.wrapping import echo, terminal_width
from ops.config.cluster_options import ClusterOptions
from ops.services.server_requests import exit_status_of, is_unanswered
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import JSON
from projections.rooms.commands import RELEASED, CorrectPlacements, DetailedReason, ReasonCode

FACULTY_ID = click.IntRange(0, ID_MAX)

as_option = click.option(
    "--as",
    "principal",
    type=parse_principal,
    default=str(OPERATOR),
    show_default=True,
    metavar="PRINCIPAL",
    help="Authenticate as operator:NAME or faculty:ID.",
)

_BookingRequest = ReleaseRequest | ReinstateRequest
_Request: TypeAlias = _BookingRequest | TermRequest


def principal_retry_option(principal: Principal) -> str:
    """Return the `--as` option for a printed retry command, or "" if the sender is the default operator."""
    return "" if principal == OPERATOR else f"--as {principal}"


class ReplyOptions(NamedTuple):
    """How to print a reply: the command that retries the request, the cluster, and the format."""

    retry_command: str
    cluster: ClusterOptions
    output: str


class ReplyDetails(NamedTuple):
    """What a command prints in addition to the servers' reply, as JSON fields and as lines of text."""

    fields: Mapping[str, Any]
    lines: Sequence[str]


def send_and_print_reply(
    config: ClusterConfig,
    request: _Request,
    principal: Principal,
    options: ReplyOptions,
    details_of: Callable[[Receipt | None], ReplyDetails] | None = None,
    explain: Callable[[Res], Sequence[str]] | None = None,
    revise: Callable[[Res], _Request | None] | None = None,
) -> None:
    """Send a request to the servers, print the reply and raise click's Exit with the status. May raise KeysError.

    `details_of` is called with the receipt if the request succeeds, and `explain` with the reply if it does not.
    Before that, `revise` may answer a refusal with another request to send instead.
    """
    interrupt_on_signals()
    sender = Sender(config)
    start_s = time.monotonic()
    try:
        answer = sender.send(request, principal)
        while revise and isinstance(answer, Res) and (revised_request := revise(answer)):
            request = revised_request
            answer = sender.send(request, principal)
        elapsed_us = sender.elapsed_us
        exit_code = _exit_code(answer)
    except KeyboardInterrupt:
        answer = Res(request.transaction_id, UNKNOWN, None, "interrupted while waiting for the servers")
        elapsed_us = int((time.monotonic() - start_s) * 1_000_000)
        exit_code = INTERRUPTED
    elapsed_ms = round(elapsed_us / 1_000, 1)
    with report_outcome_if_stdout_fails(f"{_describe_outcome(answer)}; it is safe to retry: {options.retry_command}"):
        details = ReplyDetails({}, ())
        if exit_code == OK and details_of:
            details = details_of(answer.receipt)
        elif exit_code != OK and explain and isinstance(answer, Res) and options.output != JSON:
            details = ReplyDetails({}, explain(answer))
        if options.output == JSON:
            print_json(
                {
                    **_reply_json_fields(request, answer, options.retry_command),
                    **details.fields,
                    "elapsed_ms": elapsed_ms,
                }
            )
        else:
            echo("\n".join((*_reply_lines(request, answer, options, elapsed_ms, bool(details.lines)), *details.lines)))
    if is_unanswered(answer) and exit_code != INTERRUPTED and options.output != JSON:
        print_outage(options.cluster)
    if isinstance(answer, TermClosedReply) and answer.term == config.current_term:
        effect = "requests that name no term default to it and will now be refused"
        echo(f"note: {printable_text(answer.term)} is the current term: {effect}; see aulario term use", err=True)
    reason = answer.reason if isinstance(answer, Res) else None
    if isinstance(reason, DetailedReason) and reason.code == ReasonCode.ROOM_MUST_STAY:
        click.echo('note: if that room was only renamed in the file, add --renamed "OLD=NEW"', err=True)
    raise click.exceptions.Exit(exit_code)


def validate_request(request: _Request, principal: Principal) -> None:
    """Raise click.UsageError for a request that every server would reject.

    Term names are left to the servers: an old term may have a name that is no longer valid, and must still be closable.
    """
    if principal.kind not in ROLES.table[REQUESTS]:
        raise click.UsageError(f"--as {principal}: servers accept requests only from operator:NAME and faculty:ID")
    if isinstance(request, ReleaseRequest):
        require_valid_name("--reason", request.reason)
    [decoded_message] = wire.decode_requests(payload_of(request)).messages
    if isinstance(decoded_message, DroppedMessage):
        raise click.UsageError("TRANSACTION must be text of 1 to 200 characters")
    if isinstance(decoded_message, InvalidMessage):
        raise click.UsageError(
            f"{'TERM' if decoded_message.field == 'semester' else decoded_message.field} {decoded_message.reason}"
        )


def _exit_code(answer: RegistrarAnswer) -> int:
    if not isinstance(answer, Res) or answer.code == RELEASED:
        return OK
    return exit_status_of(answer)


def _describe_outcome(answer: RegistrarAnswer) -> str:
    if not isinstance(answer, Res):
        return f"the term is {'closed' if isinstance(answer, TermClosedReply) else 'as requested'}"
    return f"the outcome is {answer.code or answer.status}"


def _reply_json_fields(request: _Request, answer: RegistrarAnswer, retry_command: str) -> dict[str, Any]:
    subject = {"faculty_id": request.faculty_id} if isinstance(request, _BookingRequest) else {"semester": request.term}
    retry_fields = {"again": retry_command} if isinstance(answer, Res) and answer.status == UNKNOWN else {}
    return {**subject, **fields_of(answer), **retry_fields}


def _reply_lines(
    request: _Request,
    answer: RegistrarAnswer,
    options: ReplyOptions,
    elapsed_ms: float,
    has_details: bool = False,
) -> Iterator[str]:
    if isinstance(answer, TermClosedReply):
        confirmed_rooms = (
            f"{format_count(answer.classrooms, 'classroom')} and {format_count(answer.labs, 'lab')} that were confirmed"
        )
        yield f"CLOSED in {elapsed_ms} ms: term {printable_text(answer.term)}"
        yield f"ended        {confirmed_rooms}, and {format_count(answer.holds, 'proposal')} that held rooms"
        yield "kept         in the log only: requests can no longer refer to this term or its transactions"
        yield format_receipt(answer.receipt)
        return
    if isinstance(answer, TermChangeReply):
        outcome = "needed no change" if answer.receipt is None else "was updated"
        yield f"DONE in {elapsed_ms} ms: term {printable_text(answer.term)} {outcome}"
        # The details list the changes by section, with their dates. Only a script needs the transaction ids as well.
        is_listed = has_details and (terminal_width() is not None or _is_more_than_plain_move(request))
        moves = [(change.faculty_id, change.transaction_id, change.room, change.to) for change in answer.changes]
        for _, transaction_id, room, destination in () if is_listed else dict.fromkeys(moves):
            instead = f" instead of {room}" if room else ""
            effect = f"has {destination}{instead}" if destination else f"no longer has {room}"
            yield printable_text(f"transaction  {transaction_id} {effect}")
        if answer.receipt is not None:
            yield format_receipt(answer.receipt)
        return
    code = f" ({answer.code})" if answer.code else ""
    reason = f": {answer.reason}" if answer.reason else ""
    yield f"{answer.status}{code} in {elapsed_ms} ms{printable_text(reason)}"
    if isinstance(request, _BookingRequest):
        yield f"transaction  {printable_text(request.transaction_id)} of faculty {request.faculty_id}"
    else:
        yield f"term         {printable_text(request.term)}"
    if answer.receipt is not None:
        yield format_receipt(answer.receipt)
    if answer.status == UNKNOWN:
        yield f"The command may have succeeded. It is safe to retry:\n  {options.retry_command}"
    if answer.code in (NOT_REACHED, NOT_ACTIVE):
        yield from unreachable_cluster_advice(options.cluster)
    if answer.code == NOT_LET_IN:
        yield "Allow this public key on the servers' machines (aulario keys allow). To find the key file, run:"
        yield f"  aulario keys list {options.cluster.cluster_flag}"


def _is_more_than_plain_move(request: _Request) -> bool:
    """Return whether a correction does more than move sections for the rest of the term."""
    if (
        not isinstance(request, PlacementsRequest)
        or CorrectPlacements(actor="", **request._asdict()).is_simple_correction
    ):
        return False
    return not request.since or bool(request.at or request.last or request.amendments or request.allow_unplaced)
