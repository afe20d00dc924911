"""Preview an import file and submit each row as a separate request."""

from __future__ import annotations

import gc
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import redirect_stdout
from functools import partial
from pathlib import Path
from typing import Any, Final

import click

from es.replication.fold import Fold
from nodes.imports.advice import suggest_columns
from nodes.imports.courses.sections import SkippedRow
from nodes.imports.files.diagnostics import Diagnostic
from nodes.imports.requests import RequestImport, TermDetails, read_requests
from nodes.imports.values.meanings import Answers
from nodes.rooms.catalog_file import create_configured_machine
from nodes.rooms.client.sender import Sender
from nodes.rooms.clients.interrupts import interrupt_on_signals
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import Receipt
from ops.log.committed_history import read_once_committed
from ops.log.log_source import LogOutdated
from ops.log.most_recent_log import query_current_log, query_longest_log
from ops.rooms.imports.file_options import FileOptions
from ops.rooms.imports.import_output import (
    LANGUAGE,
    ProgressLine,
    print_combined_sections,
    print_import_suggestions,
    print_json_results,
    print_json_unclear_rows,
    print_moves,
    print_notes,
    print_preview_mismatches,
    print_results,
    print_room_plan,
    print_section_list_changes,
)
from ops.rooms.imports.value_output import print_answer_notes, print_errors_to_stderr, print_value_summary
from ops.rooms.options.import_files import print_column_mapping, read_import_file
from ops.rooms.options.unknown_faculties import FacultiesToAdd
from ops.services.imports.bulk_submit import (
    BulkSubmission,
    ImportTarget,
    current_rooms,
)
from ops.services.imports.import_limits import find_exceeded_limit
from ops.services.imports.import_preview import YOUNG_OBJECTS_MAX, preview_import, unreadable_row_sections
from ops.services.imports.import_results import PENDING, ImportReport, RowKind, RowResult
from ops.services.imports.import_sending import overlaps_other_import, send_import
from ops.services.imports.preview_mismatches import MismatchCause, find_mismatch_cause
from ops.services.imports.term_for_import import (
    read_import_history,
    saved_answers,
    sections_corrected_since_preview,
    stored_receipts,
    term_details,
)
from ops.services.logged_settings import current_configuration, ignored_term_warning
from ops.services.new_requests import booked_times, default_start_date
from ops.services.submit import FOR_WHOLE_WEEK
from ops.terminal.confirmation import ask_confirmation
from ops.terminal.exit_codes import INTERRUPTED, OK, REFUSED, UNREACHABLE, CommandExit
from ops.terminal.listing import print_compact_table
from ops.terminal.options import ClusterOptions, pasteable_command
from ops.terminal.output import JSON, format_count, print_table, printable_text
from ops.terminal.wrapping import echo
from ops.text.import_plans import section_name, unrelated_list_warning
from ops.text.room_ranges import abbreviate_room_ids, room_list
from ops.text.translations import get_translations
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.domain.meeting_times import format_hours_compactly, week_texts, weeks_in
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.import_options import ListContext
from projections.rooms.planning.plan_types import Phase
from projections.rooms.planning.preview import ImportedRequest, ImportOptions, ListPreview
from projections.rooms.planning.term_bookings import ImportHistory

COLUMNS: Final = (
    "line", "faculty", "program", "group", "classrooms", "labs", "seats", "hours", "weeks", "needs", "wishes",
    "current", "room", "dates", "also",
)  # fmt: skip

_SAME_FOR_ALL: Final = ("classrooms", "labs", "current")
"""Columns omitted from the preview of a section file in which every row requests exactly one classroom."""

_LISTED_DATES_MAX: Final = 3
_LISTED_UNCLEAR_ROWS_MAX: Final = 12

_SavedAnswers = Sequence[ImportAnswersSaved] | None

_SAY: Final = get_translations(LANGUAGE)


def import_request_file(
    file: Path, cluster: ClusterOptions, term: str | None, faculty_id: int | None, options: FileOptions, output: str
) -> None:
    """Preview the result of each row, ask for confirmation and submit all requests.

    Raise click's Exit with the exit status, or CommandExit.
    """
    if options.in_order and (options.ignore_order or options.move):
        raise click.UsageError("--in-order cannot be combined with --ignore-order or --move")
    if options.keep_columns and not options.columns:
        raise click.UsageError("--keep-columns needs --columns")
    gc.set_threshold(YOUNG_OBJECTS_MAX)
    config, assume_yes = current_configuration(cluster), options.yes
    if term is None and (warning := ignored_term_warning(config, cluster.cluster_flag)):
        echo(warning, err=True)
    target = ImportTarget(config, cluster, term, default_start_date(whole_term=options.whole_term))
    new_faculties = FacultiesToAdd(
        cluster, target.config, options.add_faculties, options.confirmed_faculties, yes=assume_yes
    )
    details, history, saved = _read_term_and_import_history(target)
    parsed_file = _read_request_file(file, target.term, faculty_id, details, saved, options, new_faculties)
    target = target._replace(config=new_faculties.config)
    sender = Sender.for_command(target.config)
    context = ListContext(history, unreadable_row_sections(parsed_file), is_operator=sender.caller.operator is not None)
    terminal = _Terminal(parsed_file, target, context, yes=assume_yes)
    is_previewable = parsed_file.requests and not parsed_file.problems
    preview = terminal.preview(_build_import_options(options, target)) if is_previewable else None
    mismatch = "" if preview is None else printable_text(unrelated_list_warning(preview, target.term, _SAY))
    if mismatch:
        echo(f"warning: {mismatch}", err=True)
    if output != JSON:
        _print_preview(file, parsed_file, preview, target.config.faculty_names(), options)
    else:
        if preview is not None:
            _print_changes_to_stderr(parsed_file, preview)
        print_errors_to_stderr(parsed_file)
        if options.show_all:  # existing scripts expect only requests
            print_json_unclear_rows(ImportReport(parsed_file, preview, _SAY))
    print_answer_notes(parsed_file)
    new_faculties.print_offer()
    _require_sendable_file(file, parsed_file, preview)
    if preview is None or preview.rows_to_send or preview.withdrawn_bookings or parsed_file.answers_to_save:
        if mismatch and not assume_yes:  # a long preview has scrolled it away
            echo(f"warning: {mismatch}", err=True)
        description = _describe_what_will_be_sent(parsed_file, preview, target.term)
        ask_confirmation(f"{new_faculties.confirmation_prompt_prefix} {description}?", assume_yes)
        if preview is not None and not assume_yes:
            _require_current_preview(preview, target)
        new_faculties.add_accepted_faculties()
    interrupt_on_signals()
    with sender.for_list({request.faculty_id for request in parsed_file.requests}) as list_sender:
        terminal.target = target._replace(sender=list_sender)
        exit_code = _send_import_and_report(terminal, preview, output)
    if parsed_file.skipped_rows:
        rows = format_count(len(parsed_file.skipped_rows), "row")
        echo(f"{rows} left out: correct the file and send it again; no row is booked twice", err=True)
    raise click.exceptions.Exit(exit_code or (REFUSED if parsed_file.skipped_rows else OK))


def _read_request_file(
    file: Path,
    term: str,
    faculty_id: int | None,
    details: TermDetails,
    saved: _SavedAnswers,
    options: FileOptions,
    new_faculties: FacultiesToAdd,
) -> RequestImport:
    read = partial(
        read_requests,
        term=term,
        faculty_id=faculty_id,
        columns=options.columns,
        sheets=options.sheets,
        apart=options.apart,
        first_day=options.first and options.first.date(),
        details=details,
        duration=options.duration,
        answers=Answers(options.meanings, options.keep_columns, options.forget_answers),
        saved_answers=saved,
    )

    def suggest(data: bytes, result: RequestImport, warning: Diagnostic) -> str | None:
        read_again = partial(read, data, faculties=new_faculties.config.faculty_names(), sheets=result.sheets)
        return suggest_columns(result, warning, lambda columns: read_again(columns=columns))

    parsed_file = read_import_file(
        file, partial(new_faculties.read, read), ask=not options.yes, suggest_columns=suggest
    )
    if options.cross_listed:
        parsed_file = parsed_file.with_combined_sections(parsed_file.combinable_listings)
    if options.keep_rooms:
        parsed_file = parsed_file.with_named_rooms()
    return parsed_file


def _print_changes_to_stderr(parsed_file: RequestImport, preview: ListPreview) -> None:
    """Print the preview's changes to existing bookings, leaving stdout to the JSON results."""
    with redirect_stdout(sys.stderr):
        if preview.changed_rows or preview.missing or any(row.conflict for row in preview.rows):
            print_section_list_changes(ImportReport(parsed_file, preview, _SAY), preview)
        print_moves(preview)


def _describe_what_will_be_sent(parsed_file: RequestImport, preview: ListPreview | None, term: str) -> str:
    """Describe what would be sent, for the confirmation prompt."""
    requests = format_count(len(parsed_file.requests if preview is None else preview.rows_to_send), "request")
    consequences = _summarize_preview(preview) if parsed_file.has_hours else ""
    answers = "the answers and " if parsed_file.answers_to_save else ""
    return f"{answers}{requests} for term {printable_text(term)}{consequences}"


def _build_import_options(options: FileOptions, target: ImportTarget) -> ImportOptions:
    return ImportOptions(
        options.again,
        options.replaces,
        options.in_order,
        options.ignore_order,
        options.move,
        since=target.since,
        list_name=options.list_name or "",
        adopts=bool(options.replaces),
        releases_missing=options.release_missing,
    )


def _require_sendable_file(file: Path, parsed_file: RequestImport, preview: ListPreview | None) -> None:
    """Raise CommandExit if the file has problems or no requests, or would exceed a limit."""
    if parsed_file.problems:
        raise CommandExit(f"{file}: {format_count(len(parsed_file.problems), 'problem')}; nothing was sent", REFUSED)
    if not parsed_file.requests:
        raise CommandExit(f"{file}: no row could be interpreted; nothing was sent", REFUSED)
    if (limit := find_exceeded_limit(parsed_file.requests, None if preview is None else preview.rows)) is not None:
        raise CommandExit(f"{file}: {limit}; nothing was sent", REFUSED)


def _require_current_preview(preview: ListPreview, target: ImportTarget) -> None:
    """Raise CommandExit if the import would overwrite a correction that was made while it awaited confirmation."""
    if not (preview.changed_rows or preview.withdrawn_bookings):
        return
    if names := query_current_log(
        target.cluster, RequestHistory(), partial(sections_corrected_since_preview, preview=preview)
    ):
        message = f"{printable_text(names[0])} was changed after the preview; nothing was sent. Run the command again"
        raise CommandExit(message, REFUSED)


def _read_term_and_import_history(target: ImportTarget) -> tuple[TermDetails, ImportHistory, _SavedAnswers]:
    def read_from_history(history: RequestHistory | None) -> tuple[TermDetails, ImportHistory, _SavedAnswers]:
        details = term_details(history, target.config, target.term)
        return details, read_import_history(history, target.term), saved_answers(history)

    try:
        return query_current_log(target.cluster, RequestHistory(), read_from_history)
    except CommandExit:  # no log on this machine, which the dry run reports
        return read_from_history(None)


class _Terminal:
    """The terminal's part of sending an import (`ImportFrontEnd`)."""

    def __init__(self, parsed_file: RequestImport, target: ImportTarget, context: ListContext, *, yes: bool) -> None:
        self.parsed_file, self.target, self._list_context, self.skips_confirmation = parsed_file, target, context, yes
        self.progress_line = ProgressLine()
        self.mismatch_count = 0

    def preview(self, options: ImportOptions, earlier: ListPreview | None = None) -> ListPreview | None:
        """Plan and dry-run the requests against the newest local log. Return None if this machine has no log."""
        target, line = self.target, ProgressLine()

        def show_progress(phase: Phase, assigned_count: int) -> None:
            if line.is_due:  # the planner reports thousands of times
                line.show(_SAY(f"plan.phases.{phase}", count=assigned_count))

        def preview_on_state(state: Fold) -> ListPreview:
            with line.erase_on_exit():
                requests = self.parsed_file.requests
                return preview_import(
                    state, requests, target.config, target.term, options, show_progress, earlier, self._list_context
                )

        try:
            return query_current_log(target.cluster, Fold([create_configured_machine(target.config)]), preview_on_state)
        except CommandExit as error:
            if options.again or options.ignore_order or options.move or options.list_name or options.releases_missing:
                raise
            echo(f"cannot preview the results, so rows are decided in file order: {error}", err=True)
            echo("answers kept by earlier imports cannot be read either; give them with --value", err=True)
            return None

    def is_outdated(self, submission: BulkSubmission, start_seq: int) -> bool:
        check = partial(overlaps_other_import, submission=submission, start_seq=start_seq)
        return read_once_committed(self.target.cluster, submission.last_receipt, check) is not False

    def send(self, submission: BulkSubmission) -> Sequence[MismatchCause]:
        with self.progress_line.erase_on_exit():
            submission.send()
        mismatches, causes = submission.mismatches, []
        if mismatches:
            causes = query_longest_log(
                self.target.cluster,
                RequestHistory(),
                lambda history: [find_mismatch_cause(history, mismatch) for mismatch in mismatches],
                quiet=True,
            )
        print_preview_mismatches(mismatches, causes)
        self.mismatch_count += len(mismatches)
        if submission.move_refusal is not None:
            echo(f"could not change existing allocations: {printable_text(submission.move_refusal)}", err=True)
        return causes

    def replan(self, options: ImportOptions, earlier: ListPreview) -> ListPreview | None:
        """Preview the unsent requests again, print what changes for them, and ask whether to send them."""
        try:
            self._list_context = self._list_context._replace(history=_read_term_and_import_history(self.target)[1])
            preview = self.preview(options, earlier)
        except LogOutdated:  # the rows that were sent must still be reported
            echo(
                "could not plan the remaining rows: the log on this machine may be outdated; see aulario status",
                err=True,
            )
            return None
        if preview is None:
            return None
        for row, earlier_row in zip(preview.rows, earlier.rows, strict=True):
            if not row.seq and current_rooms(row.result) != current_rooms(earlier_row.result):
                new, old = (room_list(current_rooms(one.result), err=True) or "nothing" for one in (row, earlier_row))
                name = section_name(row.wish.program, row.wish.fit)
                echo(printable_text(f"line {row.wish.line}: {name} now gets {new} instead of {old}"), err=True)
        with redirect_stdout(sys.stderr):
            print_moves(preview)
        requests = format_count(len(preview.rows_to_send), "request")
        question = f"Rooms have changed since the list was shown. Send the other {requests}, too?"
        return preview if self.skips_confirmation or click.confirm(question, err=True) else None


def _summarize_preview(preview: ListPreview | None) -> str:
    """Repeat the outcome for the confirmation prompt, since a long preview scrolls its first lines away."""
    if preview is None:
        return ""
    with_room = sum(row.has_room for row in preview.rows_to_send)
    effects = [f"{with_room} with a room", f"{len(preview.rows_to_send) - with_room} without"]
    changed_count = sum(not row.is_refused for row in preview.changed_rows)
    numbers = (len(preview.moves), "move"), (changed_count, "change"), (len(preview.withdrawn_bookings), "release")
    effects += [format_count(number, noun) for number, noun in numbers if number]
    return f" ({', '.join(effects)})"


def _send_import_and_report(terminal: _Terminal, preview: ListPreview | None, output: str) -> int:
    """Submit all requests, print the results and return the exit status."""
    parsed_file, start_s = terminal.parsed_file, time.monotonic()
    submission: BulkSubmission = BulkSubmission(
        parsed_file.requests,
        terminal.target,
        preview,
        operator=OPERATOR,
        pauses_on_mismatch=not terminal.skips_confirmation or bool(preview and (preview.plan or preview.planned_rooms)),
        progress=lambda sent_count: terminal.progress_line.show(f"Sent {sent_count} of {submission.total}"),
        answers=parsed_file.answers_to_save,
    )
    send_import(submission, terminal, is_unattended=terminal.skips_confirmation)
    report = ImportReport(parsed_file, preview, _SAY, submission)
    if output == JSON:
        print_json_results(report, _read_stored_receipts(submission.preview, terminal.target))
    else:
        print_results(report, submission, time.monotonic() - start_s)
    if submission.unsaved_answers and not submission.is_halted:
        echo("could not keep the answers with a program's key; give them again with the next list", err=True)
    if terminal.mismatch_count:
        echo(f"{format_count(terminal.mismatch_count, 'request')} did not get the previewed result", err=True)
    if submission.import_id:
        undo_command = pasteable_command("undo-import", [submission.import_id], terminal.target.cluster.cluster_flag)
        echo(f"to undo this import: {undo_command}", err=True)
    return _exit_status(submission, report)


def _read_stored_receipts(preview: ListPreview, target: ImportTarget) -> Mapping[str, Receipt]:
    if not any(row.seq for row in preview.rows):
        return {}
    return query_longest_log(target.cluster, RequestHistory(), partial(stored_receipts, preview=preview), quiet=True)


def _exit_status(submission: BulkSubmission, report: ImportReport) -> int:
    """Return the exit status, after printing a note on ignored requirements and on unanswered requests."""
    if submission.takes_whole_week:
        echo(FOR_WHOLE_WEEK, err=True)
    else:
        for note in dict.fromkeys(submission.ignored_notes.values()):
            echo(note, err=True)
    if unanswered_count := len(submission.unresolved_requests):
        click.echo(
            f"{format_count(unanswered_count, 'request')} without an answer: run the same command again; "
            "no row is booked "
            "twice",
            err=True,
        )
        if submission.is_halted:
            is_refused = submission.takes_whole_week or submission.mismatches or submission.move_refusal is not None
            return REFUSED if is_refused else UNREACHABLE
        return INTERRUPTED if any(row.status == PENDING for row in report.rows) else UNREACHABLE
    has_problems = (
        report.results_by_kind[RowKind.UNPLACED] or report.results_by_kind[RowKind.CONFLICTING] or submission.is_halted
    )
    return REFUSED if has_problems else OK


def _print_preview(
    file: Path,
    parsed_file: RequestImport,
    preview: ListPreview | None,
    faculties: Mapping[int, str],
    options: FileOptions,
) -> None:
    report = ImportReport(parsed_file, preview, _SAY)
    echo(f"{file}: {format_count(len(parsed_file.requests), 'request')}")
    if preview is not None:
        print_section_list_changes(report, preview)
        if parsed_file.has_hours:
            print_room_plan(report, preview)
    print_combined_sections(report.newly_combined_classes)
    print_import_suggestions(parsed_file, offers_rooms=not options.keep_rooms and report.would_keeping_rooms_matter)
    print_column_mapping(parsed_file.columns)
    lists_unclear_rows = options.show_all or len(parsed_file.skipped_rows) <= _LISTED_UNCLEAR_ROWS_MAX
    if not lists_unclear_rows:
        echo(f"{len(parsed_file.skipped_rows)} rows left out, for the reasons below; --show-all lists them")
    elif parsed_file.skipped_rows:
        echo(f"{format_count(len(parsed_file.skipped_rows), 'row')} left out:")
        rows = list(map(_skipped_row, parsed_file.skipped_rows, report.unreadable_rows))
        kept = ["keeps"] if any(row.rooms for row in report.unreadable_rows) else []
        print_table(rows, ("line", "program", "group", "hours", *kept, "why"))
    _print_requests(parsed_file, report, preview, faculties)
    print_value_summary(parsed_file, () if lists_unclear_rows else parsed_file.row_errors, shows_all=options.show_all)
    print_notes(report)


def _print_requests(
    parsed_file: RequestImport, report: ImportReport, preview: ListPreview | None, faculties: Mapping[int, str]
) -> None:
    """Print the table of new requests. Sections without a room are listed with the plan instead."""
    kinds = (RowKind.NEW,) if parsed_file.has_hours else (RowKind.NEW, RowKind.UNPLACED)
    rows = []
    for index, (request, result) in enumerate(zip(parsed_file.requests, report.rows, strict=True)):
        if result.kind in kinds:
            rows.append(
                _request_row(
                    request, faculties, _format_request_dates((result.request or request).fit, report.calendar)
                )
            )
            if preview is not None:
                room = abbreviate_room_ids(result.rooms) or f"{result.status}: {result.reason}"
                rows[-1] |= {"current": preview.rows[index].had, "room": room}
    columns = [column for column in COLUMNS if any(row.get(column) is not None for row in rows)]
    if parsed_file.has_hours and all((request.classrooms, request.labs) == (1, 0) for request in parsed_file.requests):
        columns = [column for column in columns if column not in _SAME_FOR_ALL]
    if rows:
        required_columns = "line", "program", "group", "classrooms", "labs", "seats", "hours", "room", "dates"
        print_compact_table(rows, columns, keep=required_columns, optional=("needs", "wishes", "current", "also"))


def _skipped_row(row: SkippedRow, result: RowResult) -> Mapping[str, Any]:
    return {
        "line": result.line,
        "program": row.program,
        "group": row.group,
        "hours": row.times_text,
        "keeps": abbreviate_room_ids(result.rooms),
        "why": result.reason,
    }


def _request_row(request: ImportedRequest, faculties: Mapping[int, str], dates: str) -> dict[str, Any]:
    requirements = request.fit or ANY
    seats, needs, preferences, hours, group, weeks, *_ = requirements
    return {
        "line": request.line,
        "faculty": faculties[request.faculty_id],
        "program": request.program,
        "group": group or None,
        "classrooms": request.classrooms,
        "labs": request.labs,
        "seats": seats or None,
        "hours": format_hours_compactly(hours) or None,
        "weeks": ", ".join(week_texts(weeks)) or None,
        "needs": ", ".join(needs) or None,
        "wishes": ", ".join(preferences) or None,
        "dates": dates or None,
        "also": ", ".join(requirements.also) or None,
    }


def _format_request_dates(requirements: Requirements | None, calendar: TermCalendar | None) -> str:
    """Return the dates of an event, or the first and last meeting of a series that is limited to some weeks."""
    times = booked_times(requirements, calendar) if weeks_in((requirements or ANY).times) else None
    days = list(dict.fromkeys(str(meeting.day) for meeting in times.occurrences())) if times else []
    return ", ".join(days) if len(days) <= _LISTED_DATES_MAX else f"{days[0]}..{days[-1]}"
