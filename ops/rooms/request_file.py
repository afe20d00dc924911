"""`aulario request --file`: preview an import file and submit each row as a separate request."""

from __future__ import annotations

import itertools
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import redirect_stdout
from datetime import date
from functools import partial
from pathlib import Path
from typing import Any, Final

import click

from es.replication.fold import Fold
from nodes.imports.files.diagnostics import Diagnostic, Diagnostics
from nodes.imports.requests import RequestImport, TermDetails, read_requests
from nodes.imports.sections import SkippedRow
from nodes.rooms.catalog_file import rooms_of
from ops.log.most_recent_log import from_longest_log
from ops.rooms.import_output import (
    LANGUAGE,
    ProgressLine,
    print_cross_listings,
    print_mismatches,
    print_moves,
    print_plan,
    print_results,
)
from ops.rooms.operator_requests import OPERATOR
from ops.rooms.options.import_files import print_columns, print_remarks, read_list
from ops.rooms.options.unknown_faculties import FacultiesToAdd
from ops.rooms.services.bulk_submit import (
    BulkSubmission,
    ImportTarget,
    outcome_of,
    rehearsed,
    rooms_now,
)
from ops.rooms.services.import_limits import exceeded_limit
from ops.rooms.services.preview_mismatches import MismatchCause, PreviewMismatch, cause_of
from ops.rooms.services.replanning import prepare_replan
from ops.rooms.services.submit import FOR_WHOLE_WEEK, NOT_LOOKED_AT, ignored_note
from ops.rooms.services.term_for_import import term_details
from ops.terminal.confirmation import confirmed
from ops.terminal.exit_codes import INTERRUPTED, OK, REFUSED, UNREACHABLE, CommandExit
from ops.terminal.listing import print_listing
from ops.terminal.output import JSON, count, print_table, printable
from ops.terminal.wrapping import echo
from ops.text.changed_rows import difference_in_words
from ops.text.import_plans import section_name
from ops.text.room_ranges import room_list
from ops.text.translations import texts_of
from projections.rooms.commands import ACCEPTED
from projections.rooms.domain.meeting_times import hours_in_short, week_texts
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.preview import ImportedRequest, ImportOptions, ListPreview, PreviewRow

COLUMNS: Final = (
    "line", "faculty", "program", "group", "classrooms", "labs", "seats", "hours", "weeks", "needs", "wishes",
    "current", "room", "dates", "also",
)  # fmt: skip

_SAME_FOR_ALL: Final = ("classrooms", "labs", "current")
"""Columns omitted from the preview of a section file in which every row requests exactly one classroom."""

_SAY: Final = texts_of(LANGUAGE)


def request_all(
    file: Path,
    sender: ImportTarget,
    *,
    faculty_id: int | None,
    columns: str | None,
    sheets: Sequence[str] = (),
    again: bool,
    apart: bool = False,
    first_day: date | None = None,
    replaces: bool | None = None,
    in_order: bool = False,
    ignore_order: bool = False,
    move: bool = False,
    add_faculties: bool = False,
    confirmed_faculties: Sequence[str] = (),
    cross_listed: bool = False,
    yes: bool,
    output: str,
) -> None:
    """Preview the result of each row, ask for confirmation and submit all requests.

    `replaces` says whether changed rows change their sections' existing requests; None asks the user. Raise click's
    Exit with the exit status, or CommandExit.
    """
    new_faculties = FacultiesToAdd(sender.cluster, sender.config, add_faculties, confirmed_faculties, yes=yes)
    read = partial(
        read_requests, term=sender.term, faculty_id=faculty_id, columns=columns, sheets=sheets, apart=apart,
        first_day=first_day, details=_term_details(sender),
    )  # fmt: skip
    found = read_list(file, partial(new_faculties.read, read), ask=not yes)
    sender = sender._replace(config=new_faculties.config)
    found = found.with_combined(found.combinable) if cross_listed else found
    preview = None
    if found.requests and not found.problems:
        options = ImportOptions(again, replaces, in_order, ignore_order, move)
        preview = _dry_run(found.requests, sender, options)
        is_undecided = preview is not None and replaces is None and any(row.former for row in preview.rows)
        if preview is not None and is_undecided and not _asks_to_replace(preview, yes=yes):
            preview = _dry_run(found.requests, sender, options._replace(replaces=False))
    if output != JSON:
        _print_preview(file, found, preview, sender.config.faculty_names())
    elif preview is not None:
        with redirect_stdout(sys.stderr):
            print_moves(preview)
    new_faculties.print_offer()
    if found.problems:
        raise CommandExit(f"{file}: {count(len(found.problems), 'problem')}; nothing was sent", REFUSED)
    if not found.requests:
        raise CommandExit(f"{file}: no row could be interpreted; nothing was sent", REFUSED)
    if (exceeded := exceeded_limit(found.requests, None if preview is None else preview.rows)) is not None:
        raise CommandExit(f"{file}: {exceeded}; nothing was sent", REFUSED)
    requests = f"{count(len(found.requests), 'request')} for term {printable(sender.term)}"
    confirmed(f"{new_faculties.question} {requests}{_consequences(preview) if found.has_hours else ''}?", yes)
    new_faculties.add()
    exit_code = _send_all(
        found.requests if preview is None else preview.wishes, sender, preview, yes=yes, output=output
    )
    if found.left_out:
        rows = count(len(found.left_out), "row")
        echo(f"{rows} left out: correct the file and send it again; no row is booked twice", err=True)
    raise click.exceptions.Exit(exit_code or (REFUSED if found.left_out else OK))


def _term_details(sender: ImportTarget) -> TermDetails:
    details = partial(term_details, config=sender.config, term=sender.term)
    try:
        return from_longest_log(sender.cluster, RequestHistory(), details, quiet=True)
    except CommandExit:  # no log on this machine, which the dry run reports
        return details(None)


def _asks_to_replace(preview: ListPreview, *, yes: bool) -> bool:
    """Ask whether the changed rows should change the allocations that their sections already have.

    Raise CommandExit if the user cannot be asked, because `yes` is set or there is no terminal.
    """
    for row in preview.changed:
        name, had = section_name(row.wish.program, row.wish.fit), difference_in_words(row, preview.calendar, _SAY)
        echo(printable(f"line {row.wish.line}: {name} has {had}"), err=True)
    sections = f"{count(len(preview.changed), 'section')} of changed rows already had rooms"
    if yes or not sys.stdin.isatty():
        raise CommandExit(f"{sections}: pass --replace to change the requests, or --add to make new ones", REFUSED)
    question = f"{sections}: replace them, or add the new ones?"
    chosen: str = click.prompt(question, type=click.Choice(["replace", "add"]), err=True)
    return chosen == "replace"


def _dry_run(
    wishes: Sequence[ImportedRequest], sender: ImportTarget, options: ImportOptions, earlier: ListPreview | None = None
) -> ListPreview | None:
    """Plan and dry-run the requests against the newest local log. Return None if this machine has no log."""
    line = ProgressLine()

    def preview(state: Fold) -> ListPreview:
        with line.erased_afterwards():
            return rehearsed(
                state, wishes, sender.config, sender.term, options,
                lambda phase, assigned: line.show(_SAY(f"plan.phases.{phase}", count=assigned)), earlier,
            )  # fmt: skip

    try:
        return from_longest_log(sender.cluster, Fold([rooms_of(sender.config)]), preview, quiet=True)
    except CommandExit as stopped:
        if options.again or options.ignore_order or options.move:
            raise
        echo(f"cannot preview the results, so rows are decided in file order: {stopped}", err=True)
        return None


def _consequences(preview: ListPreview | None) -> str:
    """Repeat the outcome for the confirmation prompt, since a long preview scrolls its first lines away."""
    if preview is None:
        return ""
    moves = f", {count(len(preview.moves), 'move')}" if preview.moves else ""
    if changed := sum(not row.is_refused for row in preview.changed):
        moves += f", {count(changed, 'change')}"
    return f" ({preview.assigned} with a room, {len(preview.rows) - preview.assigned} without{moves})"


def _send_all(
    wishes: Sequence[ImportedRequest], sender: ImportTarget, preview: ListPreview | None, *, yes: bool, output: str
) -> int:
    """Submit all requests, print the results and return the exit status."""
    line, began_s = ProgressLine(), time.monotonic()
    sent = BulkSubmission(
        wishes, sender, preview, waits=not yes or bool(preview and preview.plan), operator=OPERATOR,
        progress=lambda done: line.show(f"Sent {done} of {len(wishes)}"),
    )  # fmt: skip
    differing = 0
    for attempt in itertools.count(1):
        with line.erased_afterwards():
            sent.send()
        causes = _causes(sent.others, sender)
        print_mismatches(sent.others, causes)
        differing += len(sent.others)
        if sent.moves_refused is not None:
            echo(f"could not change existing allocations: {printable(sent.moves_refused)}", err=True)
        replaces = bool(preview and preview.changed)
        options = prepare_replan(sent, causes, attempt, replaces=replaces, is_unattended=yes)
        if options is None or not _continues(sent, sender, options, yes=yes):
            break
    print_results(sent, sent.wishes, output, time.monotonic() - began_s)
    if differing:
        echo(f"{count(differing, 'request')} did not get the previewed result", err=True)
    return _exit_status(sent)


def _causes(mismatches: Sequence[PreviewMismatch], sender: ImportTarget) -> Sequence[MismatchCause]:
    if not mismatches:
        return ()
    return from_longest_log(
        sender.cluster, RequestHistory(), lambda history: [cause_of(history, one) for one in mismatches], quiet=True
    )


def _continues(sent: BulkSubmission, sender: ImportTarget, options: ImportOptions, *, yes: bool) -> bool:
    """Preview the unsent requests again, print what changes for them, and ask whether to send them."""
    preview = _dry_run(sent.wishes, sender, options, sent.preview)
    left = {wish.transaction_id for wish in sent.left}
    if preview is None:
        return False
    for wish, result, *_ in preview.rows:
        if wish.transaction_id in left and rooms_now(result) != (before := rooms_now(sent.shown[wish.transaction_id])):
            new, old = (room_list(rooms, err=True) or "nothing" for rooms in (rooms_now(result), before))
            change = f"now gets {new} instead of {old}"
            echo(printable(f"line {wish.line}: {section_name(wish.program, wish.fit)} {change}"), err=True)
    with redirect_stdout(sys.stderr):
        print_moves(preview)
    asked = f"Rooms have changed since the list was shown. Send the other {count(len(left), 'request')}, too?"
    if not yes and not click.confirm(asked, err=True):
        return False
    sent.follow(preview)
    return True


def _exit_status(sent: BulkSubmission) -> int:
    """Return the exit status, after printing a note on ignored requirements and on unanswered requests."""
    results = [(wish, sent.results.get(wish.transaction_id)) for wish in sent.wishes]
    if sent.takes_whole_week:
        echo(FOR_WHOLE_WEEK, err=True)
    elif any(res and res.status == ACCEPTED and ignored_note(wish.fit, res.fit) for wish, res in results):
        echo(NOT_LOOKED_AT, err=True)
    if unanswered := len(sent.left):
        click.echo(f"{count(unanswered, 'request')} without an answer: run the same command again; no row is booked "
                   "twice", err=True)  # fmt: skip
        if sent.is_halted:
            is_refused = sent.takes_whole_week or sent.others or sent.moves_refused is not None
            return REFUSED if is_refused else UNREACHABLE
        return INTERRUPTED if any(res is None for _, res in results) else UNREACHABLE
    return OK if all(res is not None and res.status == ACCEPTED for _, res in results) else REFUSED


def _print_preview(file: Path, found: RequestImport, preview: ListPreview | None, faculties: Mapping[int, str]) -> None:
    trials = None if preview is None else preview.rows
    echo(f"{file}: {count(len(found.requests), 'request')}")
    if preview is not None and found.has_hours:
        print_plan(preview)
    print_cross_listings(found)
    print_columns(found.columns)
    if found.left_out:
        echo(f"{count(len(found.left_out), 'row')} left out:")
        print_table(list(map(_left_out, found.left_out)), ("line", "program", "group", "hours", "why"))
    rows = [_row(wish, faculties, preview and preview.calendar) for wish in found.requests]
    if trials is not None:
        rows = [
            {**row, "current": trial.had, "room": _previewed_result(trial)}
            for row, trial in zip(rows, trials, strict=True)
            if (trial.has_room and not trial.is_refused) or not found.has_hours
        ]
    passed = _SAME_FOR_ALL if found.has_hours and {wish[4:6] for wish in found.requests} <= {(1, 0)} else ()
    shown = [column for column in COLUMNS if column not in passed and any(row.get(column) is not None for row in rows)]
    if rows:
        kept = "line", "program", "group", "classrooms", "labs", "seats", "hours", "room", "dates"
        print_listing(rows, shown, keep=kept, optional=("needs", "wishes", "current", "also"))
    notes = Diagnostics(found.notes)
    for trial in trials or ():
        notes.extend(Diagnostic("gone", (label,), (trial.wish.line,)) for label in trial.gone)
        notes.extend([Diagnostic("other_features", (), (trial.wish.line,))] if trial.has_other_features else ())
    print_remarks(notes.all(), found.problems)
    for program, alike in {trial.wish.program: trial.alike for trial in trials or () if trial.alike}.items():
        echo(f"note     {printable(program)} may be the same program as {printable(', '.join(alike))}")


def _left_out(row: SkippedRow) -> Mapping[str, Any]:
    why = "; ".join(str(remark._replace(lines=(), sheet=None)) for remark in row.why)
    return {"line": row.row.line, "program": row.program, "group": row.group, "hours": row.typed, "why": why}


def _row(wish: ImportedRequest, faculties: Mapping[int, str], calendar: TermCalendar | None) -> Mapping[str, Any]:
    fit = wish.fit or ANY
    seats, needs, preferred, hours, group, weeks, *_ = fit
    dates = calendar.occurrences(Times.of(fit.times)) if calendar and weeks.bit_count() == 1 else ()
    return {
        "line": wish.line, "faculty": faculties[wish.faculty_id], "program": wish.program, "group": group or None,
        "classrooms": wish.classrooms, "labs": wish.labs, "seats": seats or None,
        "hours": hours_in_short(hours) or None, "weeks": ", ".join(week_texts(weeks)) or None,
        "needs": ", ".join(needs) or None, "wishes": ", ".join(preferred) or None,
        "dates": ", ".join(dict.fromkeys(str(one.day) for one in dates)) or None, "also": ", ".join(fit.also) or None,
    }  # fmt: skip


def _previewed_result(trial: PreviewRow) -> str:
    return f"{'before: ' if trial.is_known else ''}{outcome_of(trial.result)}"
