"""Send or dry-run a planned correction or release, and print the result."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple, NoReturn
from uuid import uuid4

import click

from nodes.rooms.principals import Principal
from nodes.rooms.wire.messages import Receipt, Res
from ops.commands.log.command_log import local_log
from ops.commands.rooms.operator_requests import (
    ReplyDetails,
    ReplyOptions,
    principal_retry_option,
    send_and_print_reply,
    validate_request,
)
from ops.commands.rooms.options.meeting_times import print_notes
from ops.commands.rooms.options.read_position import read_position_retry_option
from ops.commands.terminal.exit_codes import OK, describe_invalid_input
from ops.commands.terminal.output import print_json
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_option
from ops.config.time_zone import current_moment, today
from ops.errors import REFUSED, OperationError
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correction_effects import (
    BookingCommand,
    DryRunResult,
    applied_effects,
    dry_run,
    requests_rejected_by,
)
from ops.services.bookings.corrections import find_concurrent_changes
from ops.services.bookings.effect_records import effects_to_json
from ops.services.closures.closure_texts import lifted_closure_in_words
from ops.services.closures.existing_closures import ExistingClosure
from ops.services.plans import Actor, CommandPlan, ReadHistory
from ops.services.server_requests import command_to_request
from ops.services.terms.term_dates import find_term_calendar
from ops.text.actors import person_in_words
from ops.text.corrections import closures_in_words, section_state_in_words
from ops.text.effects import effects_in_words
from ops.text.formatting import printable_text
from ops.text.instructors import clashes_in_words
from ops.text.output_formats import JSON
from ops.text.translations import get_translations
from projections.rooms.commands import (
    NOT_FREE,
    OVERTAKEN,
    CorrectPlacements,
    DetailedReason,
    ReasonCode,
    Reinstate,
    Release,
    Result,
)
from projections.rooms.decisions.read_position import overtaking_seq
from projections.rooms.domain.effects import BookingEffect
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.correction_preview import RejectedRequest
from projections.rooms.queries.clashes import clashes_of_effects

ENGLISH: Final = get_translations("en")

dry_run_option = click.option(
    "--dry-run", "is_dry_run", is_flag=True, help="Show the result without changing anything."
)


class SubmissionOptions(NamedTuple):
    """The cluster, sender and output options of a correction."""

    principal: Principal
    cluster: ClusterOptions
    output: str
    is_dry_run: bool = False

    @property
    def actor(self) -> Actor:
        return Actor.with_key(self.principal)

    def attempt(self, reason: str | None, transaction_id: str | None, read_seq: int | None) -> Attempt:
        """Return the attempt that `--reason`, `--transaction-id` and `--if-unchanged-since` describe."""
        may_be_retry = transaction_id is not None and not self.is_dry_run
        return Attempt(reason=reason, id=transaction_id or str(uuid4()), read_seq=read_seq, may_be_retry=may_be_retry)


class CorrectionDraft(NamedTuple):
    """A correction, its term's calendar, and the command line that retries it.

    `problem` says why the command is empty. A retry can still send it: if the first attempt was applied, the servers
    look up its result by id. `remaining_closures` describes the closures that a reopening leaves in force, and
    `lifted_closures` are those that it shortens or ends.
    """

    command: CorrectPlacements | Release | Reinstate
    retry_command: str
    calendar: TermCalendar | None
    problem: str = ""
    remaining_closures: Sequence[str] = ()
    lifted_closures: Sequence[ExistingClosure] = ()

    @staticmethod
    def from_plan(
        history: RequestHistory, plan: CommandPlan[CorrectPlacements | Release | Reinstate], retry_command: str
    ) -> CorrectionDraft:
        command = plan.command
        problem = "" if plan.problem is None else describe_invalid_input(plan.problem)
        calendar = find_term_calendar(history, command.term, {}) if isinstance(command, CorrectPlacements) else None
        print_notes(plan.notes)
        return CorrectionDraft(command, retry_command, calendar, problem)


def retry_options(command: CorrectPlacements, sender: SubmissionOptions) -> tuple[str, ...]:
    """Return the options that every retry command ends with."""
    transaction = pasteable_option("--transaction-id", command.transaction_id)
    position = read_position_retry_option(command.read_seq)
    return position, transaction, sender.cluster.cluster_flag, principal_retry_option(sender.principal)


def submit_correction(draft: CorrectionDraft, sender: SubmissionOptions) -> None:
    """Send a correction or a release, print the reply and raise click's Exit with the status."""
    request = command_to_request(draft.command)
    validate_request(request, sender.principal)
    if sender.is_dry_run:
        _preview_and_exit(draft, sender)

    def reply_details(receipt: Receipt | None) -> ReplyDetails:
        if draft.problem and receipt is None:
            raise OperationError(printable_text(draft.problem), REFUSED)
        history = local_log(sender.cluster).after(receipt)
        seq = 0 if receipt is None else receipt.seq
        if history is None:
            return _build_reply_details(draft, None, (), sender.output)
        effects = applied_effects(history, draft.command, seq, today())
        _print_clashes(lambda: history, draft.command, effects)
        is_closure = isinstance(draft.command, CorrectPlacements) and bool(draft.command.closes)
        rejected_requests = requests_rejected_by(history, seq) if is_closure and seq else ()
        return _build_reply_details(draft, effects, rejected_requests, sender.output)

    options = ReplyOptions(draft.retry_command, sender.cluster, sender.output)
    config = sender.cluster.load_configuration()
    send_and_print_reply(
        config,
        request,
        sender.principal,
        options,
        reply_details,
        lambda refusal: list(_explain_refusal(refusal, draft, sender)),
    )


def dry_run_on_local_log(cluster: ClusterOptions, command: BookingCommand) -> DryRunResult:
    """Dry-run a command on the newest local log."""
    [result] = local_log(cluster).query_state(lambda state: [dry_run(state, command, current_moment())])
    return result


def print_dry_run(fields: Mapping[str, object], details: ReplyDetails, output: str) -> NoReturn:
    if output == JSON:
        print_json({**fields, "dry_run": True, **details.fields})
    else:
        echo("\n".join(("DRY RUN: nothing was changed", *details.lines)))
    raise click.exceptions.Exit(OK)


def build_effect_details(effects: Sequence[BookingEffect] | None, output: str) -> ReplyDetails:
    """Describe the effects of a change, which are None if they are unknown."""
    if effects is None:
        echo("note: this machine has no up-to-date log, so the affected meetings cannot be listed", err=True)
        return ReplyDetails({"sections": []}, ())
    if output == JSON:
        return ReplyDetails({"sections": effects_to_json(effects)}, ())
    lines = (f"section      {effect.name}: {text}" for effect in effects for text in effects_in_words(effect, ENGLISH))
    return ReplyDetails({}, list(map(printable_text, lines)))


def _preview_and_exit(draft: CorrectionDraft, sender: SubmissionOptions) -> NoReturn:
    command = draft.command
    result = dry_run_on_local_log(sender.cluster, draft.command)
    if (refusal := result.refusal) is not None:
        lines = f"this would be refused ({refusal.code}): {refusal.reason}", *_explain_refusal(refusal, draft, sender)
        raise OperationError("\n".join(map(printable_text, lines)), REFUSED)
    _print_clashes(local_log(sender.cluster).stored, command, result.effects)
    fields = (
        {"semester": command.term} if isinstance(command, CorrectPlacements) else {"faculty_id": command.faculty_id}
    )
    print_dry_run(
        fields, _build_reply_details(draft, result.effects, result.rejected_requests, sender.output), sender.output
    )


def _print_clashes(read_history: ReadHistory, command: BookingCommand, effects: Sequence[BookingEffect]) -> None:
    if isinstance(command, CorrectPlacements) and command.amendments:
        for text in clashes_in_words(clashes_of_effects(read_history(), command.term, effects, today()), ENGLISH):
            echo(printable_text(f"note: {text}"), err=True)


def _build_reply_details(
    draft: CorrectionDraft,
    effects: Sequence[BookingEffect] | None,
    rejected_requests: Sequence[RejectedRequest],
    output: str,
) -> ReplyDetails:
    details = add_lifted_closures(build_effect_details(effects, output), draft.lifted_closures)
    command = draft.command
    closures = closures_in_words(command, draft.calendar, ENGLISH) if isinstance(command, CorrectPlacements) else ()
    # "Open" would be untrue of a room that another term keeps closed.
    lines = [printable_text(f"rooms        {text}") for text in draft.remaining_closures or closures]
    return add_rejected_requests(details._replace(lines=[*lines, *details.lines]), rejected_requests)


def add_lifted_closures(details: ReplyDetails, closures: Sequence[ExistingClosure]) -> ReplyDetails:
    if not closures:
        return details
    lines = []
    records = []
    for closure in closures:
        text = lifted_closure_in_words(closure, ENGLISH)
        lines.append(printable_text(f"lifts        {text}"))
        records.append(
            {
                "semester": closure.term,
                "seq": closure.seq,
                "rooms": closure.rooms,
                "reason": closure.reason,
                "description": text,
            }
        )
    return ReplyDetails({**details.fields, "lifted_closures": records}, [*lines, *details.lines])


def add_rejected_requests(details: ReplyDetails, rejected_requests: Sequence[RejectedRequest]) -> ReplyDetails:
    if not rejected_requests:
        return details
    lines = list(details.lines)
    for number, name, owner in rejected_requests:
        lines.append(printable_text(f"rejects      request {number} of {owner}: {name}"))
    return ReplyDetails({**details.fields, "rejected_requests": [each._asdict() for each in rejected_requests]}, lines)


def _explain_refusal(refusal: Res | Result, draft: CorrectionDraft, sender: SubmissionOptions) -> Iterator[str]:
    """Yield the lines that follow a refusal: the sections that changed or have no room, and the remedy."""
    command, reason = draft.command, refusal.reason
    if isinstance(command, Reinstate):
        if refusal.code == NOT_FREE:
            yield "Nothing was changed. Free the room and repeat the undo, or book another room."
        elif refusal.code == OVERTAKEN:
            yield "Nothing was changed. Request the rooms again instead."
        return
    if refusal.code == OVERTAKEN and command.read_seq:
        if history := local_log(sender.cluster).after(None):
            yield from map(printable_text, _describe_concurrent_changes(history, command, overtaking_seq(reason)))
        yield "Nothing was changed. Check the booking, and repeat the change if it is still needed."
    if isinstance(command, Release):
        return
    if isinstance(reason, DetailedReason) and reason.code == ReasonCode.ROOM_IN_OTHER_TERM and command.closes:
        yield "Nothing was changed. Add --across-terms and --move to move the other term's meetings too."
    yield from describe_missing_rooms(reason, may_leave_unplaced=not command.amendments)


def describe_missing_rooms(reason: str | None, *, may_leave_unplaced: bool) -> Iterator[str]:
    """Yield the sections for which a refused correction found no room, and the remedy."""
    if isinstance(reason, DetailedReason) and reason.code == ReasonCode.NO_OTHER_ROOM:
        if isinstance(names := reason.values.get("sections"), list | tuple):
            yield from (printable_text(f"no room      {name}") for name in names)
        result = "take the seats that are free" if "people" in reason.values else "leave those meetings without a room"
        remedy = f" Add --allow-unplaced to {result}." if may_leave_unplaced else ""
        yield f"Nothing was changed.{remedy}"


def _describe_concurrent_changes(history: RequestHistory, command: CorrectPlacements | Release, seq: int) -> list[str]:
    """Describe how a command's bookings changed after they were read. `seq` is the event that the refusal names."""
    lines = []
    for old_section, new_section in find_concurrent_changes(history, command, command.read_seq):
        lines.append(f"was          {old_section.names[0]}: {section_state_in_words(old_section, ENGLISH)}")
        lines.append(f"is now       {old_section.names[0]}: {section_state_in_words(new_section, ENGLISH)}")
    if 0 < seq <= history.seq and (person := person_in_words(history, seq, ENGLISH)):
        lines.append(f"changed by   {person}")
    return lines
