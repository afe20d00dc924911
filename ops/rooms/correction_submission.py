"""Build a correction from the newest log on this machine, send it or dry-run it, and print the result."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple, NoReturn

import click

from es.replication.fold import Fold
from nodes.rooms.catalog_file import rooms_of
from nodes.rooms.clients.operator_client import correction_request
from nodes.rooms.principals import Principal
from nodes.rooms.wire.schema import Res, TermChangeReply
from ops.log.most_recent_log import from_longest_log
from ops.rooms.operator_requests import ReplyDetails, ReplyOptions, ask, check, keys_again
from ops.rooms.services.correction_effects import AffectedSections, dry_run
from ops.rooms.services.corrections import conflicts
from ops.terminal.exit_codes import OK, REFUSED, CommandExit
from ops.terminal.options import ClusterOptions, pasteable_option
from ops.terminal.output import JSON, print_json, printable
from ops.terminal.wrapping import echo
from ops.text.corrections import closures_in_words, effects_in_words, needs_in_words, state_in_words
from ops.text.dates import dates_in_words
from ops.text.translations import texts_of
from projections.rooms.commands import (
    OVERTAKEN,
    Change,
    CorrectPlacements,
    DetailedReason,
    PlacementChange,
    ReasonCode,
    Result,
)
from projections.rooms.history.store import RequestHistory

ENGLISH: Final = texts_of("en")


class SubmissionOptions(NamedTuple):
    """The cluster, sender and output options of a correction."""

    principal: Principal
    cluster: ClusterOptions
    output: str
    is_dry_run: bool = False


class CorrectionDraft(NamedTuple):
    """A correction, the state from which it was built, and the command line that retries it.

    `problem` says why the command is empty. A retry can still send it: if the first attempt was applied, the servers
    look up its result by id.
    """

    command: CorrectPlacements
    again: str
    affected: AffectedSections | None
    seq: int
    problem: str = ""

    @staticmethod
    def of(history: RequestHistory, command: CorrectPlacements, again: str, problem: str = "") -> CorrectionDraft:
        return CorrectionDraft(command, again, AffectedSections.of(history, command), history.seq, problem)


def read_draft(
    cluster: ClusterOptions, build: Callable[[RequestHistory], CorrectionDraft], *, is_retry: bool
) -> CorrectionDraft:
    """Call `build` with the newest local log. Raise CommandExit if it finds a problem, unless this is a retry."""
    draft = from_longest_log(cluster, RequestHistory(), build, quiet=True)
    if draft.problem and not is_retry:
        raise CommandExit(printable(draft.problem), REFUSED)
    return draft


def retry_options(command: CorrectPlacements, sender: SubmissionOptions) -> tuple[str, ...]:
    """Return the options that every retry command ends with."""
    transaction = pasteable_option("--transaction-id", command.transaction_id)
    return transaction, sender.cluster.where, keys_again(sender.principal)


def submit(draft: CorrectionDraft, sender: SubmissionOptions) -> None:
    """Send a correction, print the reply and raise click's Exit with the status."""
    request = correction_request(draft.command)
    check(request, sender.principal)
    if sender.is_dry_run:
        _preview(draft, sender)

    def details(reply: TermChangeReply) -> ReplyDetails:
        if draft.problem and reply.receipt is None:
            raise CommandExit(printable(draft.problem), REFUSED)
        return _details(draft, reply.changes)

    options = ReplyOptions(draft.again, sender.cluster.where, sender.output)
    config = sender.cluster.configuration()
    ask(config, request, sender.principal, options, details, lambda refusal: list(_explain(refusal, draft, sender)))


def _preview(draft: CorrectionDraft, sender: SubmissionOptions) -> NoReturn:
    state = Fold([rooms_of(sender.cluster.configuration())])
    answer = from_longest_log(sender.cluster, state, lambda fold: dry_run(fold, draft.command).answer, quiet=True)
    if isinstance(answer, Result):
        lines = f"this would be refused ({answer.code}): {answer.reason}", *_explain(answer, draft, sender)
        raise CommandExit("\n".join(map(printable, lines)), REFUSED)
    details = _details(draft, answer.changes)
    if sender.output == JSON:
        print_json({"semester": draft.command.term, "dry_run": True, **details.fields})
    else:
        echo("\n".join(("DRY RUN: nothing was changed", *details.lines)))
    raise click.exceptions.Exit(OK)


def _details(draft: CorrectionDraft, changes: Sequence[Change | PlacementChange]) -> ReplyDetails:
    command, affected = draft.command, draft.affected
    if affected is None:
        return ReplyDetails({"sections": []}, ())
    lines = [f"rooms        {text}" for text in closures_in_words(command, affected.calendar, ENGLISH)]
    sections = []
    for section in affected.after(command, changes):
        if not (section.moves or command.amendments):
            continue  # it moves only on a holiday
        needs = f" ({needs_in_words(section.fit, affected.calendar, ENGLISH)})" if command.amendments else ""
        lines += [f"section      {section.name}{needs}: {text}" for text in effects_in_words(section, ENGLISH)]
        moves = [{"room": room, "to": to, "dates": dates_in_words(when, ENGLISH)} for room, to, when in section.moves]
        sections.append({
            "faculty_id": section.faculty_id, "transaction_id": section.transaction_id, "name": section.name,
            "moves": moves, "unplaced": section.unplaced is not None, "over_capacity": list(section.over_capacity),
        })  # fmt: skip
    return ReplyDetails({"sections": sections}, [printable(line) for line in lines])


def _explain(refusal: Res | Result, draft: CorrectionDraft, sender: SubmissionOptions) -> Iterator[str]:
    """Yield the lines that follow a refusal: all sections without a room, or both states of those that changed."""
    command, reason = draft.command, refusal.reason
    if refusal.code == OVERTAKEN:
        concurrent_changes = from_longest_log(
            sender.cluster, RequestHistory(), lambda history: conflicts(history, command, draft.seq), quiet=True
        )
        for before, after in concurrent_changes:
            yield printable(f"was          {before.names[0]}: {state_in_words(before, ENGLISH)}")
            yield printable(f"is now       {before.names[0]}: {state_in_words(after, ENGLISH)}")
    if isinstance(reason, DetailedReason) and reason.code == ReasonCode.NO_OTHER_ROOM:
        if isinstance(names := reason.values.get("sections"), list | tuple):
            yield from (printable(f"no room      {name}") for name in names)
        remedy = "" if command.amendments else " Add --allow-unplaced to leave those meetings without a room."
        yield f"Nothing was changed.{remedy}"
