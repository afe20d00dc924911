"""`aulario undo-import`: take back what an import changed."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from functools import partial

import click

from es.replication.fold import Fold
from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.catalog_file import create_configured_machine
from nodes.rooms.client.sender import Sender
from nodes.rooms.principals import Principal
from nodes.rooms.wire.schema import Res
from ops.log.most_recent_log import query_current_log
from ops.rooms.bookings.request_prompts import ask_yes_no
from ops.rooms.correction_submission import ENGLISH, dry_run_option
from ops.rooms.operator_requests import as_option
from ops.services.effect_records import meeting_texts
from ops.services.imports.import_undo import UndoPlan, plan_undo
from ops.services.server_requests import is_unanswered
from ops.terminal.exit_codes import OK, REFUSED, UNREACHABLE, USAGE, CommandExit
from ops.terminal.options import NAME, ClusterOptions, cluster_options, pasteable_command
from ops.terminal.output import JSON, TABLE, format_count, format_timestamp, output_option, print_rows, printable_text
from ops.terminal.progress import progress_reporter
from ops.terminal.time_zone import current_moment
from ops.terminal.wrapping import echo
from ops.text.actors import person_in_words
from ops.text.import_undo import import_change_in_words, kept_meetings_in_words
from projections.rooms.commands import UNAVAILABLE
from projections.rooms.domain.moment import Moment
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_changes import (
    ImportChange,
    ImportChanges,
    import_changes,
    import_of_event,
    last_import,
)
from projections.rooms.queries.undo import UndoRefused


@click.command("undo-import")
@click.argument("which", metavar="[IMPORT]", type=NAME, required=False)
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@click.option("--whole-term", "is_whole_term", is_flag=True, help="Also undo it for meetings that have ended since.")
@dry_run_option
@as_option
@cluster_options
@output_option(TABLE, JSON)
def undo_import(
    which: str | None,
    yes: bool,
    is_whole_term: bool,
    is_dry_run: bool,
    principal: Principal,
    cluster: ClusterOptions,
    output: str,
) -> None:
    """Undo an import: withdraw its new bookings, reverse its changes and reinstate the bookings that it released.

    IMPORT is the import's id or the number of any of its events; the default is the latest import. A booking that was
    changed since, or whose former room is not free, is listed and left alone. Meetings that have ended since the
    import stay as they were. Repeat the command if it is interrupted.

    Exit status 0 if everything is undone, 1 if a booking is left alone or the import cannot be undone, 3 if no primary
    was reached.

    \b
    Examples:
      aulario undo-import --dry-run --dir cluster
      aulario undo-import 1532 --yes
    """
    config = cluster.load_configuration()
    find_import = partial(_find_import, which=which, now=current_moment(), is_whole_term=is_whole_term)
    imported, title = query_current_log(cluster, RequestHistory(), find_import)
    if principal.kind != "operator" and any(principal != principals.faculty(owner) for owner in imported.faculty_ids):
        raise CommandExit(f"{principal} may not change all bookings of this import; undo it as an operator", REFUSED)
    planner = partial(plan_undo, imported=imported, actors=dict.fromkeys(imported.faculty_ids, str(principal)))
    plan = query_current_log(cluster, Fold([create_configured_machine(config)]), planner)
    echo(printable_text(title), err=True)
    changes = plan.all_changes()
    if kept := kept_meetings_in_words(changes, ENGLISH):
        echo(f"note: {kept} --whole-term would change them too.", err=True)
    if imported.needs_upgrade:
        echo(f"note: {ENGLISH('import_undo.not_activated')}", err=True)
    if is_dry_run or not (yes and plan.steps):
        _print_changes(changes, output)
    if is_dry_run or not plan.steps:
        echo("DRY RUN: nothing was changed" if plan.steps else "nothing is left that can be undone", err=True)
    else:
        if not yes and not sys.stdin.isatty():
            raise CommandExit("nothing was changed; add --yes to undo the import", USAGE)
        if not yes and not ask_yes_no("Undo the import?"):
            raise click.Abort
        flags = "--yes", "--whole-term" if is_whole_term else "", cluster.cluster_flag
        retry_command = pasteable_command("undo-import", [imported.import_id], *flags)
        refused = _send_undo_steps(config, plan, imported.import_id, principal, retry_command)
        changes = plan.all_changes(refused)
        _print_changes(changes if yes else refused, output)
        undone = sum(change.obstacle is None for change in changes)
        echo(f"{format_count(undone, 'change')} undone, {len(changes) - undone} left alone", err=True)
    raise click.exceptions.Exit(REFUSED if any(change.obstacle for change in changes) else OK)


def _find_import(
    history: RequestHistory, which: str | None, now: Moment, is_whole_term: bool
) -> tuple[ImportChanges, str]:
    """Return an import's changes, and a line that identifies it. Raises CommandExit."""
    import_id = last_import(history) if which is None else which
    if which is not None and which.isdecimal():
        import_id = import_of_event(history, int(which))
    if import_id is None:
        problem = "the log has no import with an id" if which is None else f"event {which} has no import id"
        raise CommandExit(f"{problem}. {ENGLISH('import_undo.older')}", REFUSED)
    try:
        imported = import_changes(history, import_id, now, whole_term=is_whole_term)
    except UndoRefused as refusal:
        raise CommandExit(printable_text(str(refusal)), REFUSED) from None
    person, moment = (
        person_in_words(history, imported.first_seq, ENGLISH),
        format_timestamp(history.ts_us(imported.first_seq)),
    )
    return imported, f"import {import_id} into term {imported.term}, {moment}" + (f", by {person}" if person else "")


def _send_undo_steps(
    config: ClusterConfig, plan: UndoPlan, import_id: str, principal: Principal, retry_command: str
) -> list[ImportChange]:
    """Send the steps, and return the changes that the servers refused. Raises CommandExit."""
    refused = []
    answers = Sender(config).send_all((step.request(import_id), principal) for step in plan.steps)
    with progress_reporter("undoing changes") as report:
        for number, (step, answer) in enumerate(zip(plan.steps, answers, strict=True)):
            report(number, len(plan.steps))
            if isinstance(answer, Res) and (is_unanswered(answer) or answer.status == UNAVAILABLE):
                raise CommandExit(
                    f"the undo is incomplete: {answer.reason}; continue with {retry_command}", UNREACHABLE
                )
            refused += step.refused_changes(answer)
    return refused


def _print_changes(changes: Sequence[ImportChange], output: str) -> None:
    rows = []
    for change in changes:
        row = {"name": change.name, "faculty_id": change.faculty_id, "transaction_id": change.transaction_id}
        if output == JSON:
            past = () if change.obstacle else meeting_texts(change.past)
            rows.append(row | {"action": change.action, "obstacle": change.obstacle, "past_meetings": past})
        else:
            rows.append(row | {"undo": import_change_in_words(change, ENGLISH)})
    if rows:
        print_rows(rows, list(rows[0]), output)
