"""`aulario request --file`: preview an import file and submit each row as a separate request."""

from __future__ import annotations

import itertools
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import redirect_stdout
from functools import partial
from pathlib import Path
from typing import Any, Final

import click

from es.replication.fold import Fold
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
from ops.rooms.options.request_options import FileOptions
from ops.rooms.options.unknown_faculties import FacultiesToAdd
from ops.rooms.services.bulk_submit import (
    BulkSubmission,
    ImportTarget,
    outcome_of,
    preview_import,
    rooms_now,
)
from ops.rooms.services.import_limits import exceeded_limit
from ops.rooms.services.new_requests import booked_times, default_start
from ops.rooms.services.preview_mismatches import MismatchCause, PreviewMismatch, cause_of
from ops.rooms.services.replanning import prepare_replan
from ops.rooms.services.submit import FOR_WHOLE_WEEK
from ops.rooms.services.term_for_import import term_details
from ops.terminal.confirmation import confirmed
from ops.terminal.exit_codes import INTERRUPTED, OK, REFUSED, UNREACHABLE, CommandExit
from ops.terminal.listing import print_listing
from ops.terminal.options import ClusterOptions
from ops.terminal.output import JSON, count, print_table, printable
from ops.terminal.wrapping import echo
from ops.text.changed_rows import difference_in_words
from ops.text.import_plans import import_notes, section_name
from ops.text.room_ranges import room_list
from ops.text.translations import texts_of
from projections.rooms.commands import ACCEPTED
from projections.rooms.domain.meeting_times import hours_in_short, week_texts, weeks_in
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.preview import ImportedRequest, ImportOptions, ListPreview, PreviewRow

COLUMNS: Final = (
    "line", "faculty", "program", "group", "classrooms", "labs", "seats", "hours", "weeks", "needs", "wishes",
    "current", "room", "dates", "also",
)  # fmt: skip

_SAME_FOR_ALL: Final = ("classrooms", "labs", "current")
"""Columns omitted from the preview of a section file in which every row requests exactly one classroom."""

_LISTED_DATES_MAX: Final = 3

_SAY: Final = texts_of(LANGUAGE)


def request_all(
    file: Path, cluster: ClusterOptions, term: str | None, faculty_id: int | None, options: FileOptions, output: str
) -> None:
    """Preview the result of each row, ask for confirmation and submit all requests.

    Raise click's Exit with the exit status, or CommandExit.
    """
    if options.in_order and (options.ignore_order or options.move):
        raise click.UsageError("--in-order cannot be combined with --ignore-order or --move")
    config, assume_yes = cluster.configuration(), options.yes
    target = ImportTarget(config, cluster, term, default_start(whole_term=options.whole_term))
    new_faculties = FacultiesToAdd(
        cluster, target.config, options.add_faculties, options.confirmed_faculties, yes=assume_yes
    )
    read = partial(
        read_requests, term=target.term, faculty_id=faculty_id, columns=options.columns, sheets=options.sheets,
        apart=options.apart, first_day=options.first and options.first.date(), details=_term_details(target),
        duration=options.duration,
    )  # fmt: skip
    parsed_file = read_list(file, partial(new_faculties.read, read), ask=not assume_yes)
    target = target._replace(config=new_faculties.config)
    if options.cross_listed:
        parsed_file = parsed_file.with_combined(parsed_file.combinable)
    preview = _first_preview(parsed_file, target, options)
    if output != JSON:
        _print_preview(file, parsed_file, preview, target.config.faculty_names())
    elif preview is not None:
        with redirect_stdout(sys.stderr):
            print_moves(preview)
    new_faculties.print_offer()
    _require_sendable(file, parsed_file, preview)
    summary = f"{count(len(parsed_file.requests), 'request')} for term {printable(target.term)}"
    confirmed(
        f"{new_faculties.question} {summary}{_consequences(preview) if parsed_file.has_hours else ''}?", assume_yes
    )
    new_faculties.add()
    requests = parsed_file.requests if preview is None else preview.wishes
    exit_code = _send_all(requests, target, preview, yes=assume_yes, output=output)
    if parsed_file.left_out:
        rows = count(len(parsed_file.left_out), "row")
        echo(f"{rows} left out: correct the file and send it again; no row is booked twice", err=True)
    raise click.exceptions.Exit(exit_code or (REFUSED if parsed_file.left_out else OK))


def _first_preview(parsed_file: RequestImport, target: ImportTarget, options: FileOptions) -> ListPreview | None:
    """Preview a file that has no problems, and ask what to do with its changed rows unless the options say so."""
    if not parsed_file.requests or parsed_file.problems:
        return None
    plan_options = ImportOptions(options.again, options.replaces, options.in_order, options.ignore_order, options.move)
    plan_options = plan_options._replace(since=target.since)
    preview = _dry_run(parsed_file.requests, target, plan_options)
    if preview is None or options.replaces is not None or not any(row.former for row in preview.rows):
        return preview
    if _asks_to_replace(preview, yes=options.yes):
        return preview
    return _dry_run(parsed_file.requests, target, plan_options._replace(replaces=False))


def _require_sendable(file: Path, parsed_file: RequestImport, preview: ListPreview | None) -> None:
    """Raise CommandExit if the file has problems or no requests, or would exceed a limit."""
    if parsed_file.problems:
        raise CommandExit(f"{file}: {count(len(parsed_file.problems), 'problem')}; nothing was sent", REFUSED)
    if not parsed_file.requests:
        raise CommandExit(f"{file}: no row could be interpreted; nothing was sent", REFUSED)
    if (limit := exceeded_limit(parsed_file.requests, None if preview is None else preview.rows)) is not None:
        raise CommandExit(f"{file}: {limit}; nothing was sent", REFUSED)


def _term_details(target: ImportTarget) -> TermDetails:
    details = partial(term_details, config=target.config, term=target.term)
    try:
        return from_longest_log(target.cluster, RequestHistory(), details, quiet=True)
    except CommandExit:  # no log on this machine, which the dry run reports
        return details(None)


def _asks_to_replace(preview: ListPreview, *, yes: bool) -> bool:
    """Ask whether the changed rows should change the allocations that their sections already have.

    Raise CommandExit if the user cannot be asked, because `yes` is set or there is no terminal.
    """
    for row in preview.changed:
        name, difference = (
            section_name(row.wish.program, row.wish.fit),
            difference_in_words(row, preview.calendar, _SAY),
        )
        echo(printable(f"line {row.wish.line}: {name} has {difference}"), err=True)
    sections = f"{count(len(preview.changed), 'section')} of changed rows already had rooms"
    if yes or not sys.stdin.isatty():
        raise CommandExit(f"{sections}: pass --replace to change the requests, or --add to make new ones", REFUSED)
    question = f"{sections}: replace them, or add the new ones?"
    choice: str = click.prompt(question, type=click.Choice(["replace", "add"]), err=True)
    return choice == "replace"


def _dry_run(
    requests: Sequence[ImportedRequest],
    target: ImportTarget,
    options: ImportOptions,
    earlier: ListPreview | None = None,
) -> ListPreview | None:
    """Plan and dry-run the requests against the newest local log. Return None if this machine has no log."""
    line = ProgressLine()

    def preview(state: Fold) -> ListPreview:
        with line.erased_afterwards():
            return preview_import(
                state, requests, target.config, target.term, options,
                lambda phase, assigned_count: line.show(_SAY(f"plan.phases.{phase}", count=assigned_count)), earlier,
            )  # fmt: skip

    try:
        return from_longest_log(target.cluster, Fold([rooms_of(target.config)]), preview, quiet=True)
    except CommandExit as error:
        if options.again or options.ignore_order or options.move:
            raise
        echo(f"cannot preview the results, so rows are decided in file order: {error}", err=True)
        return None


def _consequences(preview: ListPreview | None) -> str:
    """Repeat the outcome for the confirmation prompt, since a long preview scrolls its first lines away."""
    if preview is None:
        return ""
    moves = f", {count(len(preview.moves), 'move')}" if preview.moves else ""
    if changed_count := sum(not row.is_refused for row in preview.changed):
        moves += f", {count(changed_count, 'change')}"
    return f" ({preview.assigned} with a room, {len(preview.rows) - preview.assigned} without{moves})"


def _send_all(
    requests: Sequence[ImportedRequest], target: ImportTarget, preview: ListPreview | None, *, yes: bool, output: str
) -> int:
    """Submit all requests, print the results and return the exit status."""
    line, start_s = ProgressLine(), time.monotonic()
    submission = BulkSubmission(
        requests, target, preview, pauses_on_mismatch=not yes or bool(preview and preview.plan), operator=OPERATOR,
        progress=lambda sent_count: line.show(f"Sent {sent_count} of {len(requests)}"),
    )  # fmt: skip
    mismatch_count = 0
    for attempt in itertools.count(1):
        with line.erased_afterwards():
            submission.send()
        causes = _causes(submission.mismatches, target)
        print_mismatches(submission.mismatches, causes)
        mismatch_count += len(submission.mismatches)
        if submission.moves_refused is not None:
            echo(f"could not change existing allocations: {printable(submission.moves_refused)}", err=True)
        replaces = bool(preview and preview.changed)
        options = prepare_replan(submission, causes, attempt, replaces=replaces, is_unattended=yes)
        if options is None or not _confirm_remaining(submission, target, options, yes=yes):
            break
    print_results(submission, submission.requests, output, time.monotonic() - start_s)
    if mismatch_count:
        echo(f"{count(mismatch_count, 'request')} did not get the previewed result", err=True)
    return _exit_status(submission)


def _causes(mismatches: Sequence[PreviewMismatch], target: ImportTarget) -> Sequence[MismatchCause]:
    if not mismatches:
        return ()
    return from_longest_log(
        target.cluster,
        RequestHistory(),
        lambda history: [cause_of(history, mismatch) for mismatch in mismatches],
        quiet=True,
    )


def _confirm_remaining(submission: BulkSubmission, target: ImportTarget, options: ImportOptions, *, yes: bool) -> bool:
    """Preview the unsent requests again, print what changes for them, and ask whether to send them."""
    preview = _dry_run(submission.requests, target, options, submission.preview)
    unresolved_ids = {request.transaction_id for request in submission.unresolved}
    if preview is None:
        return False
    for request, result, *_ in preview.rows:
        if request.transaction_id in unresolved_ids and rooms_now(result) != (
            old_rooms := rooms_now(submission.previewed_results[request.transaction_id])
        ):
            new, old = (room_list(rooms, err=True) or "nothing" for rooms in (rooms_now(result), old_rooms))
            change = f"now gets {new} instead of {old}"
            echo(printable(f"line {request.line}: {section_name(request.program, request.fit)} {change}"), err=True)
    with redirect_stdout(sys.stderr):
        print_moves(preview)
    question = (
        f"Rooms have changed since the list was shown. Send the other {count(len(unresolved_ids), 'request')}, too?"
    )
    if not yes and not click.confirm(question, err=True):
        return False
    submission.follow(preview)
    return True


def _exit_status(submission: BulkSubmission) -> int:
    """Return the exit status, after printing a note on ignored requirements and on unanswered requests."""
    results = [(request, submission.results.get(request.transaction_id)) for request in submission.requests]
    if submission.takes_whole_week:
        echo(FOR_WHOLE_WEEK, err=True)
    else:
        for note in dict.fromkeys(submission.ignored_notes.values()):
            echo(note, err=True)
    if unanswered_count := len(submission.unresolved):
        click.echo(
            f"{count(unanswered_count, 'request')} without an answer: run the same command again; no row is booked "
            "twice",
            err=True,
        )
        if submission.is_halted:
            is_refused = submission.takes_whole_week or submission.mismatches or submission.moves_refused is not None
            return REFUSED if is_refused else UNREACHABLE
        return INTERRUPTED if any(response is None for _, response in results) else UNREACHABLE
    return OK if all(response is not None and response.status == ACCEPTED for _, response in results) else REFUSED


def _print_preview(
    file: Path, parsed_file: RequestImport, preview: ListPreview | None, faculties: Mapping[int, str]
) -> None:
    echo(f"{file}: {count(len(parsed_file.requests), 'request')}")
    if preview is not None and parsed_file.has_hours:
        print_plan(preview)
    print_cross_listings(parsed_file)
    print_columns(parsed_file.columns)
    if parsed_file.left_out:
        echo(f"{count(len(parsed_file.left_out), 'row')} left out:")
        print_table(list(map(_skipped_row, parsed_file.left_out)), ("line", "program", "group", "hours", "why"))
    _print_requests(parsed_file, preview, faculties)
    preview_rows = () if preview is None else preview.rows
    print_remarks(import_notes(parsed_file, preview_rows), parsed_file.problems)
    for program, similar_names in {row.wish.program: row.alike for row in preview_rows if row.alike}.items():
        echo(f"note     {printable(program)} may be the same program as {printable(', '.join(similar_names))}")


def _print_requests(parsed_file: RequestImport, preview: ListPreview | None, faculties: Mapping[int, str]) -> None:
    """Print the table of requests, without the sections that the plan has already listed as lacking a room."""
    booked_requests, calendar = (parsed_file.requests, None) if preview is None else (preview.wishes, preview.calendar)
    rows = [
        _row(request, faculties, _dates(booked_request.fit, calendar))
        for request, booked_request in zip(parsed_file.requests, booked_requests, strict=True)
    ]
    if preview is not None:
        rows = [
            {**row, "current": preview_row.had, "room": _previewed_result(preview_row)}
            for row, preview_row in zip(rows, preview.rows, strict=True)
            if (preview_row.has_room and not preview_row.is_refused) or not parsed_file.has_hours
        ]
    columns = [column for column in COLUMNS if any(row.get(column) is not None for row in rows)]
    if parsed_file.has_hours and all((request.classrooms, request.labs) == (1, 0) for request in parsed_file.requests):
        columns = [column for column in columns if column not in _SAME_FOR_ALL]
    if rows:
        required_columns = "line", "program", "group", "classrooms", "labs", "seats", "hours", "room", "dates"
        print_listing(rows, columns, keep=required_columns, optional=("needs", "wishes", "current", "also"))


def _skipped_row(row: SkippedRow) -> Mapping[str, Any]:
    reasons = "; ".join(str(remark._replace(lines=(), sheet=None)) for remark in row.why)
    return {"line": row.row.line, "program": row.program, "group": row.group, "hours": row.typed, "why": reasons}


def _row(request: ImportedRequest, faculties: Mapping[int, str], dates: str) -> dict[str, Any]:
    requirements = request.fit or ANY
    seats, needs, preferences, hours, group, weeks, *_ = requirements
    return {
        "line": request.line, "faculty": faculties[request.faculty_id], "program": request.program,
        "group": group or None, "classrooms": request.classrooms, "labs": request.labs, "seats": seats or None,
        "hours": hours_in_short(hours) or None, "weeks": ", ".join(week_texts(weeks)) or None,
        "needs": ", ".join(needs) or None, "wishes": ", ".join(preferences) or None,
        "dates": dates or None, "also": ", ".join(requirements.also) or None,
    }  # fmt: skip


def _dates(requirements: Requirements | None, calendar: TermCalendar | None) -> str:
    """Return the dates of an event, or the first and last meeting of a series that is limited to some weeks."""
    times = booked_times(requirements, calendar) if weeks_in((requirements or ANY).times) else None
    days = list(dict.fromkeys(str(meeting.day) for meeting in times.occurrences())) if times else []
    return ", ".join(days) if len(days) <= _LISTED_DATES_MAX else f"{days[0]}..{days[-1]}"


def _previewed_result(preview_row: PreviewRow) -> str:
    return f"{'before: ' if preview_row.is_known else ''}{outcome_of(preview_row.result)}"
