"""`aulario undo-import`: take back what an import changed."""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from functools import partial
from typing import NamedTuple

import click

from es.replication.fold import Fold
from nodes.rooms import principals
from nodes.rooms.catalog_file import create_configured_machine
from nodes.rooms.client.sender import Sender
from nodes.rooms.principals import Principal
from ops.log.most_recent_log import query_current_log
from ops.rooms.bookings.request_prompts import ask_yes_no
from ops.rooms.correction_submission import ENGLISH, dry_run_option
from ops.rooms.operator_requests import as_option
from ops.services.effect_records import meeting_texts
from ops.services.imports.import_undo import UndoPlan, plan_undo
from ops.services.imports.undo_sending import UndoIncomplete, UndoSender, build_stop_request, has_import_continued
from ops.terminal.exit_codes import OK, REFUSED, UNREACHABLE, USAGE, CommandExit
from ops.terminal.options import NAME, ClusterOptions, cluster_options, pasteable_command
from ops.terminal.output import JSON, TABLE, format_count, format_timestamp, output_option, print_rows, printable_text
from ops.terminal.progress import progress_reporter
from ops.terminal.time_zone import current_moment
from ops.terminal.wrapping import echo
from ops.text.actors import person_in_words
from ops.text.import_undo import import_change_in_words, kept_meetings_in_words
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
    make_preview = partial(_preview_undo, cluster, principal, is_whole_term)
    preview = make_preview(which)
    imported, title, _, plan = preview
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
        try:
            plan, refused = _stop_and_undo(cluster, preview, make_preview)
        except UndoIncomplete as error:
            raise CommandExit(f"the undo is incomplete: {error}; continue with {retry_command}", UNREACHABLE) from None
        changes = plan.all_changes(refused)
        _print_changes(changes if yes else refused, output)
        undone = sum(change.obstacle is None for change in changes)
        echo(f"{format_count(undone, 'change')} undone, {len(changes) - undone} left alone", err=True)
    raise click.exceptions.Exit(REFUSED if any(change.obstacle for change in changes) else OK)


class _Preview(NamedTuple):
    imported: ImportChanges
    title: str
    seq: int
    plan: UndoPlan


def _preview_undo(cluster: ClusterOptions, principal: Principal, is_whole_term: bool, which: str | None) -> _Preview:
    find_import = partial(_find_import, which=which, now=current_moment(), is_whole_term=is_whole_term)
    imported, title, seq = query_current_log(cluster, RequestHistory(), find_import)
    if principal.kind != "operator" and any(principal != principals.faculty(owner) for owner in imported.faculty_ids):
        raise CommandExit(f"{principal} may not change all bookings of this import; undo it as an operator", REFUSED)
    planner = partial(plan_undo, imported=imported, actors=dict.fromkeys(imported.faculty_ids, str(principal)))
    state = Fold([create_configured_machine(cluster.load_configuration())])
    return _Preview(imported, title, seq, query_current_log(cluster, state, planner))


def _find_import(
    history: RequestHistory, which: str | None, now: Moment, is_whole_term: bool
) -> tuple[ImportChanges, str, int]:
    """Return an import's changes, a line that identifies it, and the history's last event. Raises CommandExit."""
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
    title = f"import {import_id} into term {imported.term}, {moment}" + (f", by {person}" if person else "")
    return imported, title, history.seq


def _stop_and_undo(
    cluster: ClusterOptions, preview: _Preview, make_preview: Callable[[str], _Preview]
) -> tuple[UndoPlan, list[ImportChange]]:
    """Return the plan that was sent, and the changes that the servers refused. Raises UndoIncomplete."""
    import_id = preview.imported.import_id
    sender = UndoSender(Sender(cluster.load_configuration()))
    # The log is read again, so as not to stop another import that began while the user was reading the preview.
    find_stop = partial(build_stop_request, imported=preview.imported, plan=preview.plan)
    if stop := query_current_log(cluster, RequestHistory(), find_stop):
        sender.stop_import(*stop)
    has_continued = partial(has_import_continued, import_id=import_id, after_seq=preview.seq)
    if query_current_log(cluster, RequestHistory(), has_continued):
        echo("note: the import was still sending; it was stopped, and its later changes are undone too", err=True)
        preview = make_preview(import_id)
    with progress_reporter("undoing changes") as report:
        return preview.plan, sender.send_steps(preview.plan, import_id, preview.seq, report)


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
