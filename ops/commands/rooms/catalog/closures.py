"""`aulario room close` and `room reopen`."""

import sys
from collections.abc import Sequence

import click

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
    dry_run_on_local_log,
    submit_correction,
)
from ops.commands.rooms.options.correction_scope import ScopeOptions, scope_options
from ops.commands.terminal.confirmation import ask_confirmation, yes_option
from ops.commands.terminal.options import NAME
from ops.commands.terminal.wrapping import echo
from ops.config.time_zone import current_moment, today
from ops.services.bookings.correct import TermCorrection
from ops.services.bookings.correction_scope import InvalidCorrection
from ops.services.closures.closing import plan_closure
from ops.services.closures.closure_texts import lifted_closure_in_words
from ops.services.closures.existing_closures import ExistingClosure, find_lifted_closures
from ops.services.closures.lifting import ClosureChoice
from ops.services.closures.reopening import describe_remaining_closures, plan_reopening, widen_to_other_terms
from ops.services.closures.step_texts import step_in_words
from ops.services.closures.steps import StepPlan
from ops.services.logged_settings import current_configuration
from ops.text.effects import effects_in_words
from ops.text.formatting import format_count, printable_text
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.effects import BookingEffect


@click.command()
@click.argument("rooms", metavar="ROOM...", type=NAME, nargs=-1, required=True)
@click.option("--move", "moves_occupants", is_flag=True, help="Move the rooms' allocations to other rooms.")
@allow_unplaced_option
@click.option("--across-terms", is_flag=True, help="Allow dates beyond the term, and move other terms' meetings too.")
@yes_option
@corrected_term_option
@scope_options
@correction_options
def close(
    rooms: tuple[str, ...],
    moves_occupants: bool,
    allow_unplaced: bool,
    across_terms: bool,
    yes: bool,
    term: str | None,
    limits: ScopeOptions,
    options: CorrectionOptions,
) -> None:
    """Close each ROOM, so that it cannot be allocated: on some dates, or for the rest of the term.

    Rooms in use require --move. Either all their allocations are moved, or nothing changes. With --allow-unplaced,
    the meetings for which no room is free are left without one.

    --across-terms moves each term's meetings in a step of its own, and closes the rooms last. If a step fails, repeat
    the command. For dates outside every term, you are asked once whether to open their year.

    \b
    Examples:
      aulario room close B-201 B-202 --move --reason "flood"
      aulario room close B-201 --from 2037-10-12 --until 2037-10-23 --move --reason "painting"
      aulario room close B-201 --from 2037-12-01 --until 2038-02-12 --move --across-terms --reason "new roof"
    """
    if allow_unplaced and not moves_occupants:
        raise click.UsageError("--allow-unplaced requires --move")
    correction = parse_room_correction(
        term, limits, options, closes=rooms, move=moves_occupants, allow_unplaced=allow_unplaced
    )
    if across_terms:
        _refuse_retry_options(options)
        _close_across_terms(correction, options, yes)
    flags = "--move" if moves_occupants else "", "--allow-unplaced" if allow_unplaced else ""
    try:
        draft = draft_room_correction("room close", rooms, correction, limits, options, flags)
    except InvalidCorrection as error:
        if error.code == "outside" and not across_terms:
            echo("note: to close rooms beyond the term, add --across-terms", err=True)
        raise
    submit_correction(draft, options.submission_options)


def _refuse_retry_options(options: CorrectionOptions) -> None:
    if options.transaction_id or options.read_seq:
        raise click.UsageError(
            "--across-terms cannot be combined with --transaction-id or --if-unchanged-since; "
            "to finish an interrupted command, repeat it without them"
        )


def _close_across_terms(correction: TermCorrection, options: CorrectionOptions, yes: bool) -> None:
    """Send the steps and exit, or return if a single correction of the term suffices."""
    sender = options.submission_options
    log = local_log(options.cluster)
    config = current_configuration(options.cluster, log)
    plan = plan_closure(log.current(), config, sender.actor, correction, options.reason, current_moment())
    if plan is None:
        return
    plan = dry_run_plan(plan, sender)
    if plan.openings and not options.is_dry_run:
        openings = " ".join(step_in_words(step, ENGLISH) for step in plan.openings)
        echo(f"The dates are outside every term, so this step comes first: {openings}", err=True)
        ask_confirmation("Continue?", yes)
    submit_steps(plan, correction.term, sender)


@click.command()
@click.argument("rooms", metavar="ROOM...", type=NAME, nargs=-1, required=True)
@click.option(
    "--return/--no-return",
    "returns",
    default=None,
    help="Move the sections that the closure displaced back, or leave them.",
)
@click.option(
    "--closure",
    "closures",
    type=click.IntRange(1),
    multiple=True,
    metavar="SEQ",
    help="Lift only the closure that this event recorded. Repeatable.",
)
@click.option("--all", "all_closures", is_flag=True, help="Lift every closure of the rooms on these dates.")
@click.option("--across-terms", is_flag=True, help="Also reopen the rooms in other terms if this term has closed them.")
@corrected_term_option
@scope_options
@correction_options
def reopen(
    rooms: tuple[str, ...],
    returns: bool | None,
    closures: tuple[int, ...],
    all_closures: bool,
    across_terms: bool,
    term: str | None,
    limits: ScopeOptions,
    options: CorrectionOptions,
) -> None:
    """Reopen each closed ROOM, so that it can be allocated again.

    If several closures cover these dates, the command lists them and changes nothing until you add --closure or
    --all. A room stays closed wherever another closure covers it. If the closure belongs to a year or an overlapping
    term, it is lifted there. If it displaced sections, you are asked whether they return; a meeting that was moved by
    hand since does not. Without a terminal they stay where they are, unless you pass --return.

    \b
    Examples:
      aulario room reopen B-201 --reason "dry"
      aulario room reopen B-201 --from 2037-10-19 --until 2037-10-23 --return --reason finished
      aulario room reopen B-201 --closure 412 --reason "painting finished"
    """
    if across_terms:
        _refuse_retry_options(options)
    sender = options.submission_options
    choice = ClosureChoice(closures, all_closures)
    correction = parse_room_correction(term, limits, options, reopens=rooms, lifts=choice, returns=True)
    log = local_log(options.cluster)
    config = current_configuration(options.cluster, log)
    history = log.current()
    # A retry must get the first attempt's result, although that attempt has reopened the rooms in this term.
    is_retry = options.transaction_id or options.read_seq
    wider_correction = correction if across_terms else widen_to_other_terms(history, correction, today())
    if wider_correction is not None and not is_retry:
        plan = plan_reopening(history, config, sender.actor, wider_correction, options.reason, today())
        if plan is not None:
            _reopen_across_terms(plan, correction.term, returns, options)
    flags = *(f"--closure {seq}" for seq in closures), "--all" if all_closures else ""
    draft = draft_room_correction("room reopen", rooms, correction, limits, options, flags)
    command = draft.command
    assert isinstance(command, CorrectPlacements)
    lifted_closures = find_lifted_closures(history, command)
    if returns is None:
        effects = dry_run_on_local_log(options.cluster, command).effects if command.changes else ()
        returns = _prompt_to_move_sections_back(effects, lifted_closures)
    if returns:
        draft = draft._replace(retry_command=draft.retry_command.replace("room reopen", "room reopen --return", 1))
    else:
        draft = draft._replace(command=command._replace(changes=()))
    remaining = describe_remaining_closures(history, correction, command, today())
    submit_correction(draft._replace(remaining_closures=remaining, lifted_closures=lifted_closures), sender)


def _reopen_across_terms(plan: StepPlan, term: str, returns: bool | None, options: CorrectionOptions) -> None:
    sender = options.submission_options
    plan = dry_run_plan(plan.without_returns() if returns is False else plan, sender)
    effects = [effect for step in plan.corrections if step.result for effect in step.result.effects]
    if returns is None and not _prompt_to_move_sections_back(effects, plan.lifted_closures):
        plan = plan.without_returns()
    submit_steps(plan, term, sender)


def _prompt_to_move_sections_back(effects: Sequence[BookingEffect], lifted_closures: Sequence[ExistingClosure]) -> bool:
    if not effects:
        return False
    sections = format_count(len(effects), "displaced section")
    if not sys.stdin.isatty():
        echo(f"note: {sections} will not move back, because --return was not given", err=True)
        return False
    for closure in lifted_closures:
        echo(printable_text(f"This lifts {lifted_closure_in_words(closure, ENGLISH)}"), err=True)
    for section in effects:
        echo(printable_text(f"{section.name}: {'; '.join(effects_in_words(section, ENGLISH))}"), err=True)
    return click.confirm(f"Move {sections} back?", default=True, err=True)
