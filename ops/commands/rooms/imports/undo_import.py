"""`aulario undo-import`: take back what an import changed."""

import sys
from collections.abc import Sequence

import click

from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import Principal
from ops.commands.log.command_log import local_log
from ops.commands.rooms.bookings.request_prompts import ask_yes_no
from ops.commands.rooms.correction_submission import ENGLISH, dry_run_option
from ops.commands.rooms.operator_requests import as_option
from ops.commands.terminal.exit_codes import OK
from ops.commands.terminal.options import NAME, cluster_options
from ops.commands.terminal.output import output_option, print_rows
from ops.commands.terminal.progress import progress_reporter
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command
from ops.errors import REFUSED, UNREACHABLE, USAGE, OperationError, PrimaryUnreachable
from ops.services.bookings.effect_records import meeting_texts
from ops.services.imports.errors import ImportInterrupted
from ops.services.imports.log_access import LocalImportLog
from ops.services.imports.undo_sending import (
    preview_undo,
    send_undo,
)
from ops.services.plans import Actor
from ops.text.actors import person_in_words
from ops.text.formatting import format_count, format_timestamp, printable_text
from ops.text.import_undo import import_change_in_words, kept_meetings_in_words
from ops.text.output_formats import JSON, TABLE
from projections.rooms.domain.attribution import is_room_batch
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.import_changes import (
    ImportChange,
    was_followed_by_empty_import,
)
from projections.rooms.queries.import_index import ImportIndex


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

    IMPORT is the import's id or the number of any of its events; the default is the latest import. If that import is
    already undone, or changed nothing, the command only prints how to undo the one before it.

    A booking that was changed since, or whose former room is not free, is listed and left alone. Meetings that have
    ended since the import stay as they were. Repeat the command if it is interrupted.

    Exit status 0 if everything is undone, 1 if a booking is left alone or the import cannot be undone, 3 if no primary
    was reached.

    \b
    Examples:
      aulario undo-import --dry-run --dir cluster
      aulario undo-import 1532 --yes
    """
    log = LocalImportLog(local_log(cluster))
    actor = Actor.with_key(principal)
    preview = preview_undo(log, actor, int(which) if which and which.isdecimal() else which, whole_term=is_whole_term)
    imported, plan = preview.imported, preview.plan
    history = local_log(cluster).current()
    if which is None and plan.has_changes and was_followed_by_empty_import(history, imported.import_id):
        advice = _undo_advice(history, imported.import_id, imported.term, imported.first_seq, cluster)
        raise OperationError(f"the latest import changed nothing, so nothing was undone; {advice}", REFUSED)
    echo(printable_text(_describe_import(history, imported.import_id, imported.term, imported.first_seq)), err=True)
    changes = plan.all_changes()
    if kept := kept_meetings_in_words(changes, ENGLISH):
        echo(f"note: {kept} --whole-term would change them too.", err=True)
    if plan.restores_questions:
        echo(f"note: {ENGLISH('import_undo.questions')}", err=True)
    if is_dry_run or not (yes and plan.has_changes):
        _print_changes(changes, output)
    if not plan.has_changes:
        _explain_nothing_to_undo(history, imported.import_id, cluster)
    elif is_dry_run:
        echo("DRY RUN: nothing was changed", err=True)
    else:
        if not yes and not sys.stdin.isatty():
            raise OperationError("nothing was changed; add --yes to undo the import", USAGE)
        if not yes and not ask_yes_no("Undo the import?"):
            raise click.Abort
        flags = "--yes", "--whole-term" if is_whole_term else "", cluster.cluster_flag
        retry_command = pasteable_command("undo-import", [imported.import_id], *flags)
        try:
            with progress_reporter("undoing changes") as report:
                result = send_undo(log, Sender(cluster.load_configuration()), actor, preview, report)
        except ImportInterrupted as error:
            raise PrimaryUnreachable(
                f"the undo is incomplete: {error}; continue with {retry_command}", UNREACHABLE
            ) from None
        if result.had_continued:
            echo("note: the import was still sending; it was stopped, and its later changes are undone too", err=True)
        changes = result.changes
        _print_changes(changes if yes else result.refused, output)
        undone = sum(change.obstacle is None for change in changes)
        echo(f"{format_count(undone, 'change')} undone, {len(changes) - undone} left alone", err=True)
    raise click.exceptions.Exit(REFUSED if any(change.obstacle for change in changes) else OK)


def _describe_import(history: RequestHistory, import_id: str, term: str, first_seq: int) -> str:
    person = person_in_words(history, first_seq, ENGLISH)
    moment = format_timestamp(history.ts_us(first_seq))
    return f"import {import_id} into term {term}, {moment}" + (f", by {person}" if person else "")


def _undo_advice(history: RequestHistory, import_id: str, term: str, first_seq: int, cluster: ClusterOptions) -> str:
    command = pasteable_command("undo-import", [import_id], cluster.cluster_flag)
    return printable_text(
        f"to undo the earlier {_describe_import(history, import_id, term, first_seq)}, run: {command}"
    )


def _explain_nothing_to_undo(history: RequestHistory, import_id: str, cluster: ClusterOptions) -> None:
    """Name the earlier import instead of undoing it, because the user may only be repeating an interrupted undo."""
    imports = ImportIndex(history).imports()
    own = next(each for each in imports if each.id == import_id)
    if not own.undone_seq:
        echo("nothing is left that can be undone", err=True)
        return
    moment = format_timestamp(history.ts_us(own.undone_seq))
    echo(f"this import was already undone on {moment}; nothing was changed now", err=True)
    for earlier in imports[imports.index(own) + 1 :]:
        if earlier.term == own.term and not earlier.undone_seq and not is_room_batch(earlier.id):
            echo(_undo_advice(history, earlier.id, earlier.term, earlier.first_seq, cluster), err=True)
            return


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
