"""`aulario room move`, `swap` and `undo`: correct the allocations of an open term."""

import sys

import click

from nodes.rooms.clients.account import invoking_user_name
from ops.commands.log.command_log import local_log
from ops.commands.rooms.catalog.closure_steps import dry_run_plan, submit_steps
from ops.commands.rooms.catalog.correction_options import (
    CorrectionOptions,
    allow_unplaced_option,
    corrected_term_option,
    correction_options,
    draft_room_correction,
    parse_room_correction,
)
from ops.commands.rooms.correction_submission import (
    ENGLISH,
    CorrectionDraft,
    retry_options,
    submit_correction,
)
from ops.commands.rooms.options.correction_scope import ScopeOptions, scope_options
from ops.commands.rooms.options.meeting_times import parse_hours_option
from ops.commands.terminal.confirmation import ask_confirmation, yes_option
from ops.commands.terminal.options import NAME, NON_EMPTY_NAME
from ops.commands.terminal.wrapping import echo
from ops.config.command_lines import pasteable_command, pasteable_option
from ops.config.time_zone import current_moment, today
from ops.errors import REFUSED, OperationError
from ops.services.bookings.correct import RoomMove
from ops.services.bookings.last_change import find_change_to_undo
from ops.services.bookings.undo import plan_release_undo, plan_undo
from ops.services.closures.undoing import plan_undo_across_terms, reopening_that_undoes
from ops.services.logged_settings import current_configuration
from ops.services.plans import CommandPlan
from ops.text.actors import person_in_words
from ops.text.effects import meeting_days_in_words
from ops.text.formatting import printable_text
from projections.rooms.commands import CorrectPlacements, Reinstate, Release
from projections.rooms.domain.attribution import Attribution
from projections.rooms.events import TermClosed
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.release_undo import release_step_at
from projections.rooms.queries.undo import (
    MeetingsEnded,
    UndoRefused,
    is_made_by,
    meetings_ended_since,
)


@click.command()
@click.argument("room", type=NAME)
@click.argument("to", metavar="[OTHER]", type=NON_EMPTY_NAME, required=False)
@click.option("--when", metavar="HOURS", help="Move only the sections that meet at these hours, such as 'Tu 10-12'.")
@allow_unplaced_option
@corrected_term_option
@scope_options
@correction_options
def move(
    room: str,
    to: str | None,
    when: str | None,
    allow_unplaced: bool,
    term: str | None,
    limits: ScopeOptions,
    options: CorrectionOptions,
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
      aulario room move B-201 --on 2037-10-13 --during "Tu 10-12" --reason "guest lecture"
    """
    if allow_unplaced and to is not None:
        raise click.UsageError("--allow-unplaced cannot be combined with OTHER")
    rooms = (room,) if to is None else (room, to)
    hours = parse_hours_option(when)
    flags = "" if when is None else pasteable_option("--when", when), "--allow-unplaced" if allow_unplaced else ""
    room_move = RoomMove(room, to, hours)
    correction = parse_room_correction(term, limits, options, room_move=room_move, allow_unplaced=allow_unplaced)
    draft = draft_room_correction("room move", rooms, correction, limits, options, flags)
    submit_correction(draft, options.submission_options)


@click.command()
@click.argument("room", type=NAME)
@click.argument("other", type=NAME)
@corrected_term_option
@scope_options
@correction_options
def swap(room: str, other: str, term: str | None, limits: ScopeOptions, options: CorrectionOptions) -> None:
    """Swap the allocations of ROOM and OTHER.

    \b
    Examples:
      aulario room swap B-201 A-101 --reason "closer to the lab"
      aulario room swap B-201 A-101 --during "Mo 12-13" --reason "needs the piano"
    """
    correction = parse_room_correction(term, limits, options, swap=(room, other))
    draft = draft_room_correction("room swap", (room, other), correction, limits, options)
    submit_correction(draft, options.submission_options)


@click.command()
@click.argument("seq", type=click.IntRange(1), required=False)
@click.option("--whole-term", "is_whole_term", is_flag=True, help="Also reverse it for meetings that have ended since.")
@yes_option
@correction_options
def undo(seq: int | None, is_whole_term: bool, yes: bool, options: CorrectionOptions) -> None:
    """Reverse the correction or release that is event SEQ of the log (default: your own last change).

    Meetings that have ended since stay as they were. The reversal is a new change, so it can be undone too. It is
    refused if a later change conflicts with it. In a terminal, you must confirm the undo of someone else's.

    The undo of a closure lifts only that closure, and leaves the meetings that were moved by hand since.

    If your last change was of another kind, such as an import, nothing is undone, and the error names the remedy.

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
    try:
        seq = seq or find_change_to_undo(history, base.actor, caller)
    except UndoRefused as refusal:
        raise OperationError(printable_text(str(refusal)), REFUSED) from None
    if seq is None:
        who = f"{caller.name} ({base.actor})" if caller.name else base.actor
        raise OperationError(printable_text(f"{who} has made no change; give the SEQ of the one to undo"), REFUSED)
    flags = "--whole-term" if now is None else "", pasteable_option("--reason", options.reason)
    retry_command = pasteable_command("room undo", (seq,), *flags, *retry_options(base, sender))
    release = release_step_at(history, seq)
    plan: CommandPlan[CorrectPlacements | Reinstate | Release]
    try:
        if release is None:
            plan = plan_undo(history, sender.actor, seq, attempt, now)
        else:
            plan = plan_release_undo(history, sender.actor, release, attempt, now)
    except UndoRefused as refusal:
        remedy = _remedy_for(history, refusal)
        if not attempt.may_be_retry:
            raise OperationError(printable_text(f"{refusal}{remedy}"), REFUSED) from None
        submit_correction(CorrectionDraft(base, retry_command, None, f"{refusal}{remedy}"), sender)
        return
    actor, reason = _actor_and_reason(history, seq)
    author = person_in_words(history, seq, ENGLISH) or actor
    echo(printable_text(f"undoing event {seq} of {author}: {reason}"), err=True)
    if now is not None and (kept := meetings_ended_since(history, seq, now)):
        days = meeting_days_in_words(kept, ENGLISH)
        # Without a preview, the note comes too late for adding the option.
        remedy = "add --whole-term" if options.is_dry_run else f"undo this undo, then undo {seq} with --whole-term"
        echo(f"note: the meetings on {days} stay as they were; to change them too, {remedy}", err=True)
    is_own = actor == base.actor and is_made_by(history, seq, caller)
    if not is_own and sys.stdin.isatty() and not options.is_dry_run:
        ask_confirmation(f"Event {seq} is not your own change. Undo it?", yes)
    reopening = reopening_that_undoes(history, seq, whole_term=is_whole_term)
    if reopening is not None and not (options.transaction_id or options.read_seq):
        config = current_configuration(options.cluster, local_log(options.cluster))
        if steps := plan_undo_across_terms(history, config, sender.actor, reopening, options.reason, today()):
            submit_steps(dry_run_plan(steps, sender), reopening.term, sender)
    submit_correction(CorrectionDraft.from_plan(history, plan, retry_command), sender)


def _remedy_for(history: RequestHistory, refusal: UndoRefused) -> str:
    if isinstance(refusal, MeetingsEnded):
        return "; add --whole-term to change past meetings too"
    if (
        type(refusal) is UndoRefused
        and refusal.conflict
        and history.event_type(refusal.conflict) != TermClosed.__name__
    ):
        return "; reverse that event first, or make the change by hand"
    return ""


def _actor_and_reason(history: RequestHistory, seq: int) -> tuple[str, str]:
    if (release := release_step_at(history, seq)) is not None:
        return release.actor, release.reason or release.kind.lower()
    note = history.event_summary(seq)
    assert note is not None, "a correction is stored as a note"
    return note.actor, dict(note.body)["reason"]
