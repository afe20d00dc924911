"""`aulario room move`, `swap`, `close`, `reopen` and `undo`: correct the allocations of an open term."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import Any, NamedTuple

import click

from nodes.rooms.client.account import invoking_user_name
from nodes.rooms.principals import Principal
from ops.commands.log.command_log import local_log
from ops.commands.rooms.correction_submission import (
    ENGLISH,
    CorrectionDraft,
    SubmissionOptions,
    dry_run_on_local_log,
    dry_run_option,
    retry_options,
    submit_correction,
)
from ops.commands.rooms.operator_requests import as_option
from ops.commands.rooms.options.correction_scope import ScopeOptions, option_group, scope_options
from ops.commands.rooms.options.meeting_times import parse_hours_option
from ops.commands.rooms.options.read_position import read_position_option
from ops.commands.terminal.confirmation import ask_confirmation, yes_option
from ops.commands.terminal.options import NAME, NON_EMPTY_NAME, cluster_options
from ops.commands.terminal.output import output_option
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.time_zone import current_moment
from ops.errors import REFUSED, OperationError
from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correct import RoomMove, TermCorrection, plan_correction
from ops.services.bookings.undo import plan_undo
from ops.services.logged_settings import current_configuration
from ops.text.actors import person_in_words
from ops.text.effects import effects_in_words, meeting_days_in_words
from ops.text.formatting import format_count, printable_text
from ops.text.output_formats import JSON, TABLE
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.attribution import Attribution
from projections.rooms.queries.undo import (
    MeetingsEnded,
    UndoRefused,
    is_made_by,
    last_correction,
    meetings_ended_since,
)


class _CorrectionOptions(NamedTuple):
    """The options shared by all correction commands."""

    reason: str
    transaction_id: str | None
    read_seq: int | None
    is_dry_run: bool
    principal: Principal
    cluster: ClusterOptions
    output: str

    @property
    def submission_options(self) -> SubmissionOptions:
        return SubmissionOptions(self.principal, self.cluster, self.output, self.is_dry_run)

    def attempt(self) -> Attempt:
        return self.submission_options.attempt(self.reason, self.transaction_id, self.read_seq)


_correction = option_group(
    "options",
    _CorrectionOptions,
    click.option("--reason", type=NAME, required=True, help="The reason, which is recorded in the log."),
    click.option("--transaction-id", type=NAME, metavar="TX", help="Retry an earlier correction with this id."),
    read_position_option,
    dry_run_option,
    as_option,
    cluster_options,
    output_option(TABLE, JSON),
)
_term = click.option("--term", type=NAME, help="The term (default: the current one).")
_allow_unplaced = click.option(
    "--allow-unplaced", is_flag=True, help="Proceed even if some meetings find no other room."
)


@click.command()
@click.argument("room", type=NAME)
@click.argument("to", metavar="[OTHER]", type=NON_EMPTY_NAME, required=False)
@click.option("--when", metavar="HOURS", help="Move only the sections that meet at these hours, such as 'Tu 10-12'.")
@_allow_unplaced
@_term
@scope_options
@_correction
def move(
    room: str,
    to: str | None,
    when: str | None,
    allow_unplaced: bool,
    term: str | None,
    limits: ScopeOptions,
    options: _CorrectionOptions,
) -> None:
    """Move every allocation in ROOM to the room OTHER.

    Without OTHER, each allocation gets a room that meets its requirements or, if it stated none, has at least as many
    seats. --when selects sections and moves all their meetings; --during moves only the meetings at those hours.

    In a running term, this and the other corrections apply from today.

    \b
    Examples:
      aulario room move B-201 A-101 --reason "wheelchair"
      aulario room move B-201 --reason "the projector is broken"
      aulario room move B-201 A-101 --when "Tu 10-12" --reason "wheelchair"
      aulario room move B-201 --on 2026-10-13 --during "Tu 10-12" --reason "guest lecture"
    """
    if allow_unplaced and to is not None:
        raise click.UsageError("--allow-unplaced cannot be combined with OTHER")
    rooms = (room,) if to is None else (room, to)
    hours = parse_hours_option(when)
    flags = "" if when is None else pasteable_option("--when", when), "--allow-unplaced" if allow_unplaced else ""
    draft = _draft_room_correction(
        "room move",
        rooms,
        term,
        limits,
        options,
        flags,
        room_move=RoomMove(room, to, hours),
        allow_unplaced=allow_unplaced,
    )
    submit_correction(draft, options.submission_options)


@click.command()
@click.argument("room", type=NAME)
@click.argument("other", type=NAME)
@_term
@scope_options
@_correction
def swap(room: str, other: str, term: str | None, limits: ScopeOptions, options: _CorrectionOptions) -> None:
    """Swap the allocations of ROOM and OTHER.

    \b
    Examples:
      aulario room swap B-201 A-101 --reason "closer to the lab"
      aulario room swap B-201 A-101 --during "Mo 12-13" --reason "needs the piano"
    """
    draft = _draft_room_correction("room swap", (room, other), term, limits, options, swap=(room, other))
    submit_correction(draft, options.submission_options)


@click.command()
@click.argument("rooms", metavar="ROOM...", type=NAME, nargs=-1, required=True)
@click.option("--move", "moves_occupants", is_flag=True, help="Move the rooms' allocations to other rooms.")
@_allow_unplaced
@_term
@scope_options
@_correction
def close(
    rooms: tuple[str, ...],
    moves_occupants: bool,
    allow_unplaced: bool,
    term: str | None,
    limits: ScopeOptions,
    options: _CorrectionOptions,
) -> None:
    """Close each ROOM, so that it cannot be allocated: on some dates, or until it is reopened.

    Rooms in use require --move. Either all their allocations are moved, or nothing changes. With --allow-unplaced,
    the meetings for which no room is free are left without one.

    \b
    Examples:
      aulario room close B-201 B-202 --move --reason "flood"
      aulario room close B-201 --from 2026-10-12 --until 2026-10-23 --move --reason "painting"
    """
    if allow_unplaced and not moves_occupants:
        raise click.UsageError("--allow-unplaced requires --move")
    flags = "--move" if moves_occupants else "", "--allow-unplaced" if allow_unplaced else ""
    draft = _draft_room_correction(
        "room close",
        rooms,
        term,
        limits,
        options,
        flags,
        closes=rooms,
        move=moves_occupants,
        allow_unplaced=allow_unplaced,
    )
    during = "" if limits.during is None else pasteable_option("--during", limits.during)
    submit_correction(draft._replace(during_option=during), options.submission_options)


@click.command()
@click.argument("rooms", metavar="ROOM...", type=NAME, nargs=-1, required=True)
@click.option(
    "--return/--no-return",
    "returns",
    default=None,
    help="Move the sections that the closure displaced back, or leave them.",
)
@_term
@scope_options
@_correction
def reopen(
    rooms: tuple[str, ...], returns: bool | None, term: str | None, limits: ScopeOptions, options: _CorrectionOptions
) -> None:
    """Reopen each closed ROOM, so that it can be allocated again.

    If the closure displaced sections, you are asked whether they return. Without a terminal they stay where they are,
    unless you pass --return.

    \b
    Examples:
      aulario room reopen B-201 --reason "dry"
      aulario room reopen B-201 --from 2026-10-19 --until 2026-10-23 --return --reason finished
    """
    draft = _draft_room_correction("room reopen", rooms, term, limits, options, reopens=rooms, returns=True)
    if returns is None:
        returns = _prompt_to_move_sections_back(draft, options.cluster)
    if returns:
        draft = draft._replace(retry_command=draft.retry_command.replace("room reopen", "room reopen --return", 1))
    else:
        assert isinstance(draft.command, CorrectPlacements)
        draft = draft._replace(command=draft.command._replace(changes=()))
    submit_correction(draft, options.submission_options)


def _prompt_to_move_sections_back(draft: CorrectionDraft, cluster: ClusterOptions) -> bool:
    has_returns = isinstance(draft.command, CorrectPlacements) and bool(draft.command.changes)
    displacement_effects = dry_run_on_local_log(cluster, draft.command).effects if has_returns else ()
    if not displacement_effects:
        return False
    sections = format_count(len(displacement_effects), "displaced section")
    if not sys.stdin.isatty():
        echo(f"note: {sections} will not move back, because --return was not given", err=True)
        return False
    for section in displacement_effects:
        echo(printable_text(f"{section.name}: {'; '.join(effects_in_words(section, ENGLISH))}"), err=True)
    return click.confirm(f"Move {sections} back?", default=True, err=True)


@click.command()
@click.argument("seq", type=click.IntRange(1), required=False)
@click.option("--whole-term", "is_whole_term", is_flag=True, help="Also reverse it for meetings that have ended since.")
@yes_option
@_correction
def undo(seq: int | None, is_whole_term: bool, yes: bool, options: _CorrectionOptions) -> None:
    """Reverse the correction that is event SEQ of the log (default: your own last correction).

    Meetings that have ended since stay as they were. The reversal is a new correction, so it can be undone too.
    It is refused if a later change conflicts with it. In a terminal, you must confirm the undo of someone else's.

    \b
    Examples:
      aulario room undo --reason "wrong room"
      aulario room undo 1532 --whole-term --reason "the painting never happened"
    """
    attempt = options.attempt()
    term = options.cluster.load_configuration().term
    # Only an operator's commands name an account in the log.
    caller = invoking_user_name() if options.principal.kind == "operator" else Attribution()
    history = local_log(options.cluster).current()
    sender = options.submission_options
    now = None if is_whole_term else current_moment()  # only loading the history sets the logged time zone
    base = attempt.empty_correction(term, options.principal, history.seq)
    seq = seq or last_correction(history, base.actor, caller)
    if seq is None:
        who = f"{caller.name} ({base.actor})" if caller.name else base.actor
        raise OperationError(printable_text(f"{who} has made no correction; give the SEQ of the one to undo"), REFUSED)
    flags = "--whole-term" if now is None else "", pasteable_option("--reason", options.reason)
    retry_command = pasteable_command("room undo", (seq,), *flags, *retry_options(base, sender))
    try:
        plan = plan_undo(history, sender.actor, seq, attempt, now)
    except UndoRefused as refusal:
        remedy = "; add --whole-term to change past meetings too" if isinstance(refusal, MeetingsEnded) else ""
        if not attempt.may_be_retry:
            raise OperationError(printable_text(f"{refusal}{remedy}"), REFUSED) from None
        submit_correction(CorrectionDraft(base, retry_command, None, f"{refusal}{remedy}"), sender)
        return
    note = history.event_summary(seq)
    assert note is not None, "a correction is stored as a note"
    author = person_in_words(history, seq, ENGLISH) or note.actor
    echo(printable_text(f"undoing event {seq} of {author}: {dict(note.body)['reason']}"), err=True)
    if now is not None and (kept := meetings_ended_since(history, seq, now)):
        days = meeting_days_in_words(kept, ENGLISH)
        # Without a preview, the note comes too late for adding the option.
        remedy = "add --whole-term" if options.is_dry_run else f"undo this undo, then undo {seq} with --whole-term"
        echo(f"note: the meetings on {days} stay as they were; to change them too, {remedy}", err=True)
    is_own = note.actor == base.actor and is_made_by(history, seq, caller)
    if not is_own and sys.stdin.isatty() and not options.is_dry_run:
        ask_confirmation(f"Event {seq} is not your own change. Undo it?", yes)
    submit_correction(CorrectionDraft.from_plan(history, plan, retry_command), sender)


def _draft_room_correction(
    verb: str,
    rooms: Sequence[str],
    term: str | None,
    limits: ScopeOptions,
    options: _CorrectionOptions,
    flags: Sequence[str] = (),
    **changes: Any,
) -> CorrectionDraft:
    """Plan a correction of some rooms. `changes` are fields of `TermCorrection`. Raise OperationError."""
    config = current_configuration(options.cluster, local_log(options.cluster))
    sender = options.submission_options
    attempt = options.attempt()
    days, during = limits.parse()
    correction = TermCorrection(term=config.current_term if term is None else term, days=days, during=during, **changes)
    history = local_log(options.cluster).current()
    plan = plan_correction(history, sender.actor, correction, attempt)
    retry_command = pasteable_command(
        verb,
        rooms,
        *flags,
        *limits.retry_options(),
        pasteable_option("--reason", options.reason),
        pasteable_option("--term", correction.term),
        *retry_options(plan.command, sender),
    )
    return CorrectionDraft.from_plan(history, plan, retry_command)
