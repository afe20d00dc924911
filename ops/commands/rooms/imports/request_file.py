"""Preview an import file and submit each row as a separate request."""

import gc
import sys
import time
from collections.abc import Mapping, Sequence
from contextlib import redirect_stdout
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any, Final, NoReturn

import click

from nodes.config.cluster import ClusterConfig
from nodes.process.interrupts import interrupt_on_signals
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import Receipt
from ops.cluster.outage_advice import describe_outage
from ops.commands.log.command_log import local_log
from ops.commands.log.queries import longest_history
from ops.commands.rooms.imports.file_options import FileOptions
from ops.commands.rooms.imports.import_errors import find_import_error, without_notes_in
from ops.commands.rooms.imports.import_output import (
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
from ops.commands.rooms.imports.list_question import advise_commands, ask_for_list_name
from ops.commands.rooms.imports.value_output import print_answer_notes, print_errors_to_stderr, print_value_summary
from ops.commands.rooms.options.grid_file import read_grid_file
from ops.commands.rooms.options.import_files import (
    print_diagnostics,
    print_file_warnings,
    read_import_file,
    without_warnings,
)
from ops.commands.rooms.options.known_faculty import require_current_faculty
from ops.commands.rooms.options.unknown_faculties import FacultiesToAdd
from ops.commands.terminal.abbreviations import room_list
from ops.commands.terminal.confirmation import ask_confirmation
from ops.commands.terminal.exit_codes import INTERRUPTED, OK
from ops.commands.terminal.listing import print_compact_table
from ops.commands.terminal.outage import print_outage
from ops.commands.terminal.output import print_table
from ops.commands.terminal.wrapping import echo
from ops.config.cluster_options import ClusterOptions
from ops.config.command_lines import pasteable_command
from ops.errors import REFUSED, UNREACHABLE, OperationError, PrimaryUnreachable
from ops.lists.answers.meanings import Answers
from ops.lists.courses.sections import SkippedRow
from ops.lists.files.tables import DecodedFile
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import ROLES
from ops.log.local_log import LocalLog
from ops.log.log_source import LogOutdated
from ops.services.bookings.new_requests import booked_times
from ops.services.grids.grid_list import GRID_RELEASE_LIMIT
from ops.services.imports.bulk_submit import (
    BulkSubmission,
    current_rooms,
)
from ops.services.imports.ended_term import TermEnded
from ops.services.imports.errors import FacultyUnreachable, ImportInterrupted, ImportRefused
from ops.services.imports.import_preview import (
    YOUNG_OBJECTS_MAX,
    PlanningProgress,
)
from ops.services.imports.import_results import PENDING, ImportReport, RowKind, RowResult
from ops.services.imports.list_import import ListImport, with_list_choices
from ops.services.imports.list_reader import ListReader, ReadOptions
from ops.services.imports.log_access import LocalImportLog
from ops.services.imports.preview_mismatches import MismatchCause
from ops.services.imports.status_recording import ImportRecorder
from ops.services.imports.term_for_import import (
    stored_receipts,
)
from ops.services.imports.unlike_lists import ListDoubt, suggest_list_name
from ops.services.logged_settings import current_configuration
from ops.services.plans import Actor
from ops.text.formatting import format_count, printable_text
from ops.text.import_plans import section_name
from ops.text.output_formats import JSON
from ops.text.outside_dates import outside_dates_in_words
from ops.text.room_ranges import abbreviate_room_ids, room_cell
from ops.text.translations import get_translations
from projections.rooms.commands import RULE_VIOLATION
from projections.rooms.directory.import_answers import has_answers
from projections.rooms.domain.meeting_times import format_hours_compactly, week_texts, weeks_in
from projections.rooms.domain.requirements import ANY, Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview_results import ListPreview

COLUMNS: Final = (
    "line", "faculty", "program", "group", "classrooms", "labs", "seats", "hours", "weeks", "needs", "wishes",
    "current", "room", "dates", "also",
)  # fmt: skip

_SAME_FOR_ALL: Final = ("classrooms", "labs", "current")
"""Columns omitted from the preview of a section file in which every row requests exactly one classroom."""

_LISTED_DATES_MAX: Final = 3
_LISTED_UNCLEAR_ROWS_MAX: Final = 12

_SAY: Final = get_translations(LANGUAGE)


def import_request_file(
    file: Path, cluster: ClusterOptions, term: str | None, faculty_id: int | None, options: FileOptions, output: str
) -> None:
    """Preview the result of each row, ask for confirmation and submit all requests.

    Raise click's Exit with the exit status, or OperationError.
    """
    if options.in_order and (options.ignore_order or options.move):
        raise click.UsageError("--in-order cannot be combined with --ignore-order or --move")
    if options.keep_columns and not options.columns:
        raise click.UsageError("--keep-columns needs --columns")
    if (options.left_out or options.included) and not options.is_grid:
        raise click.UsageError("--leave-out and --include need --grid")
    if options.is_grid and (faculty_id is not None or options.has_list_options):
        raise click.UsageError("--grid takes faculties and rooms from the term's classes; omit the options for lists")
    gc.set_threshold(YOUNG_OBJECTS_MAX)
    config = current_configuration(cluster, local_log(cluster))
    require_current_faculty(faculty_id, config)
    recorder = ImportRecorder(
        config,
        Actor.with_key(OPERATOR),
        config.current_term if term is None else term,
        options.list_name or "",
        faculty_id,
        is_unattended=options.yes and not (options.is_dry_run or options.is_grid),
        is_complete=options.release_missing,
    )
    with recorder.recording():
        exit_code = _preview_and_send(file, cluster, config, term, faculty_id, options, output, recorder)
    raise click.exceptions.Exit(exit_code)


def _preview_and_send(
    file: Path,
    cluster: ClusterOptions,
    config: ClusterConfig,
    term: str | None,
    faculty_id: int | None,
    options: FileOptions,
    output: str,
    recorder: ImportRecorder,
) -> int:
    """Return the exit status."""
    assume_yes = options.yes
    is_default_term = term is None
    term = config.current_term if term is None else term
    log = local_log(cluster)
    new_faculties = FacultiesToAdd(cluster, config, options.add_faculties, options.confirmed_faculties, yes=assume_yes)
    history = _read_history(log)
    if options.is_grid:
        parsed_file, options = _read_grid(file, LocalImportLog(log), term, options)
    else:
        reader = ListReader.for_term(history, config, term, options.list_name or "").with_log(LocalImportLog(log))
        parsed_file = _read_request_file(file, reader, faculty_id, options, new_faculties)
    if parsed_file.has_only_unknown_faculties:
        if output == JSON and options.show_all:
            print_json_unclear_rows(ImportReport(parsed_file, None, _SAY))
        new_faculties.refuse_file(file, parsed_file)
    config = new_faculties.config
    sender = Sender.for_command(config)
    job = _TerminalImport(
        LocalImportLog(log),
        config,
        Actor.with_key(OPERATOR),
        term,
        parsed_file,
        _build_import_options(options),
        options.whole_term,
        bypasses_faculties=sender.caller.operator is not None,
        has_faculty_key=sender.has_key_for_faculty,
        release_limit=options.release_limit,
        force=options.force,
        file_name=file.name,
        skips_confirmation=assume_yes,
    )
    recorder.follow(job)
    preview = job.plan() if parsed_file.requests and not parsed_file.problems else None
    error = find_import_error(job, is_unattended=assume_yes, is_default_term=is_default_term)
    parsed_file = without_notes_in(job.parsed_file, error)
    print_file_warnings(parsed_file)
    if (refusal := job.term_refusal) is not None:
        if output == JSON:
            report = ImportReport(parsed_file, preview, _SAY)
            if options.show_all:
                print_json_unclear_rows(report)
            print_json_results(report, {}, is_dry_run=options.is_dry_run)
        remedy = "" if refusal.code == RULE_VIOLATION else ". To choose another term, pass --term"
        raise OperationError(printable_text(f"{file}: nothing was sent: {refusal.reason}{remedy}"), REFUSED)
    if output != JSON:
        _print_preview(file, parsed_file, preview, config.faculty_names(), options)
    else:
        if preview is not None:
            _print_changes_to_stderr(parsed_file, preview)
        print_errors_to_stderr(parsed_file)
        if options.is_grid:  # only its notes name the classes that are left out
            with redirect_stdout(sys.stderr):
                print_diagnostics(without_warnings(parsed_file.notes), ())
        if options.show_all:  # existing scripts expect only requests
            print_json_unclear_rows(ImportReport(parsed_file, preview, _SAY))
    if (outside_rows := parsed_file.rows_outside_term) and not outside_rows.is_whole_list:
        echo(f"note: {outside_dates_in_words(outside_rows, _SAY)}", err=True)
    print_answer_notes(parsed_file)
    new_faculties.print_offer()
    if error:
        raise OperationError(f"{file}: {printable_text(error)}", REFUSED)
    assert preview is not None, "a file that cannot be planned has an error"
    doubt = job.find_doubt(preview)
    if options.is_dry_run:
        _end_dry_run(parsed_file, preview, output, doubt and job.refuse(doubt))
    if doubt and not assume_yes and sys.stdin.isatty():
        if list_name := ask_for_list_name(doubt, job.suggest_name(doubt)):
            options = options._replace(list_name=list_name)
            return _preview_and_send(file, cluster, config, term, faculty_id, options, output, recorder)
        job.confirm_new_version()
        doubt = job.find_doubt(preview)  # a limit that was given still holds
    if doubt:
        raise job.refuse(doubt)
    has_effect = preview.rows_to_send or preview.changed_faculties or preview.moves
    if has_effect or parsed_file.answers_to_save:
        description = _describe_what_will_be_sent(parsed_file, preview, term)
        ask_confirmation(f"{new_faculties.confirmation_prompt_prefix} {description}?", assume_yes)
        if not assume_yes and (names := job.find_overwritten_corrections()):
            problem = f"{printable_text(names[0])} was changed after the preview"
            raise OperationError(f"{problem}; nothing was sent. Run the command again", REFUSED)
        new_faculties.add_accepted_faculties()
    interrupt_on_signals()
    with sender.for_list({request.faculty_id for request in parsed_file.requests}) as list_sender:
        exit_code = _send_import_and_report(job, list_sender, cluster, output)
    if parsed_file.skipped_rows:
        rows = format_count(len(parsed_file.skipped_rows), "row")
        echo(f"{rows} left out: correct the file and send it again; no row is booked twice", err=True)
    return exit_code or (REFUSED if parsed_file.skipped_rows else OK)


def _read_history(log: LocalLog) -> RequestHistory:
    """Without the history, a changed row would look new and be booked a second time."""
    try:
        return log.current()
    except OperationError as error:
        raise OperationError(f"{error}, or import the list in the browser or through the API", error.kind) from None


def _end_dry_run(
    parsed_file: RequestImport, preview: ListPreview, output: str, refusal: ImportRefused | None
) -> NoReturn:
    """Exit with the status that the import would have. The preview has been printed, except as JSON."""
    report = ImportReport(parsed_file, preview, _SAY)
    if output == JSON:
        print_json_results(report, {}, is_dry_run=True)
    if refusal is not None:
        echo(f"warning: {refusal}", err=True)
    echo("DRY RUN: nothing was changed", err=True)
    raise click.exceptions.Exit(REFUSED if refusal or _has_refused_rows(report) or parsed_file.skipped_rows else OK)


def _read_request_file(
    file: Path, reader: ListReader, faculty_id: int | None, options: FileOptions, new_faculties: FacultiesToAdd
) -> RequestImport:
    first_day = options.first and options.first.date()
    read_options = ReadOptions(
        faculty_id, options.columns, options.sheets, first_day, options.apart, options.duration, options.week_numbers
    )
    answers = Answers(options.meanings, options.keep_columns, options.forget_answers, options.roles)

    def read(source: DecodedFile, faculties: Mapping[int, str], **other_options: Any) -> RequestImport:
        return reader.read(
            source, faculties, read_options._replace(**other_options), answers, by_room=options.keep_rooms
        )

    read_data = partial(new_faculties.read, read, encoding=options.encoding)
    parsed_file = read_import_file(file, read_data, ROLES, ask=not options.yes)
    if options.again:
        parsed_file = parsed_file.with_all_rooms()
    return with_list_choices(parsed_file, cross_listed=options.cross_listed, keep_rooms=options.keep_rooms)


def _read_grid(file: Path, log: LocalImportLog, term: str, options: FileOptions) -> tuple[RequestImport, FileOptions]:
    """Return a grid's list, and the options with which it is imported."""
    grid_list = read_grid_file(
        file,
        log.query,
        term,
        encoding=options.encoding,
        list_name=options.list_name or "",
        left_out=options.left_out,
        included=options.included,
    )
    limit = GRID_RELEASE_LIMIT if options.release_limit is None else options.release_limit
    options = options._replace(list_name=grid_list.name, release_missing=True, release_limit=limit, show_all=True)
    return grid_list.to_import(), options


def _print_changes_to_stderr(parsed_file: RequestImport, preview: ListPreview) -> None:
    """Print the preview's changes to existing bookings, leaving stdout to the JSON results."""
    with redirect_stdout(sys.stderr):
        if (
            preview.changed_rows
            or preview.missing
            or preview.left_behind
            or preview.missing_members
            or any(row.conflict for row in preview.rows)
        ):
            print_section_list_changes(ImportReport(parsed_file, preview, _SAY), preview)
        print_moves(preview)


def _describe_what_will_be_sent(parsed_file: RequestImport, preview: ListPreview, term: str) -> str:
    """Describe what would be sent, for the confirmation prompt."""
    requests = format_count(len(preview.rows_to_send), "request")
    consequences = _summarize_preview(preview) if parsed_file.has_hours else ""
    answers = "the answers and " if has_answers(parsed_file.answers_to_save) else ""
    return f"{answers}{requests} for term {printable_text(term)}{consequences}"


def _build_import_options(options: FileOptions) -> ImportOptions:
    return ImportOptions(
        options.again,
        options.replaces,
        options.in_order,
        options.ignore_order,
        options.move,
        list_name=options.list_name or "",
        adopts=bool(options.replaces),
        releases_missing=options.release_missing,
        spread=options.spread,
    )


@dataclass(kw_only=True)
class _TerminalImport(ListImport):
    """An import that prints its progress, and asks before it sends a new plan."""

    file_name: str
    skips_confirmation: bool
    progress_line: ProgressLine = field(default_factory=ProgressLine)
    is_in_foreground = True

    def plan(self, earlier: ListPreview | None = None) -> ListPreview:
        try:
            with self.progress_line.erase_on_exit():
                return super().plan(earlier)
        except TermEnded as error:
            message = error.describe("pass --term, or run aulario term use", "pass --whole-term")
            raise OperationError(printable_text(message), REFUSED) from None

    def suggest_name(self, doubt: ListDoubt) -> str:
        return suggest_list_name(doubt, self.file_name, self.options.list_name)

    def advise(self, doubt: ListDoubt) -> str:
        return f"\n{advise_commands(doubt, self.suggest_name(doubt))}"

    def show_planning(self, progress: PlanningProgress) -> None:
        self.progress_line.show(_SAY(f"plan.phases.{progress.phase or 'start'}", count=progress.assigned_count))

    def show_sending(self, sent_count: int) -> None:
        assert self.submission is not None
        self.progress_line.show(f"Sent {sent_count} of {self.submission.total}")

    def send_round(self, submission: BulkSubmission) -> Sequence[MismatchCause]:
        with self.progress_line.erase_on_exit():
            causes = super().send_round(submission)
        print_preview_mismatches(submission.mismatches, causes)
        if submission.move_refusal is not None:
            echo(f"could not change existing allocations: {printable_text(submission.move_refusal)}", err=True)
        return causes

    def replan(self, options: ImportOptions, earlier: ListPreview) -> ListPreview | None:
        """Preview the unsent requests again, print what changes for them, and ask whether to send them."""
        try:
            with self.progress_line.erase_on_exit():
                preview = super().replan(options, earlier)
        except LogOutdated, OperationError:  # the rows that were sent must still be reported
            echo(
                "could not plan the remaining rows: the log on this machine may be outdated; see aulario status",
                err=True,
            )
            return None
        if preview is None:
            return None
        for row, earlier_row in zip(preview.rows, earlier.rows, strict=True):
            if not row.seq and current_rooms(row.result) != current_rooms(earlier_row.result):
                new = room_list(current_rooms(row.result), err=True) or "nothing"
                old = room_list(current_rooms(earlier_row.result), err=True) or "nothing"
                name = section_name(row.wish.program, row.wish.fit)
                echo(printable_text(f"line {row.wish.line}: {name} now gets {new} instead of {old}"), err=True)
        with redirect_stdout(sys.stderr):
            print_moves(preview)
        requests = format_count(len(preview.rows_to_send), "request")
        question = f"Rooms have changed since the list was shown. Send the other {requests}, too?"
        return preview if self.skips_confirmation or click.confirm(question, err=True) else None


def _summarize_preview(preview: ListPreview) -> str:
    """Repeat the outcome for the confirmation prompt, since a long preview scrolls its first lines away."""
    with_room = sum(row.has_room for row in preview.rows_to_send)
    around_dates = sum(bool(row.taken_dates) for row in preview.rows_to_send)
    effects = [f"{with_room - around_dates} with a room", f"{len(preview.rows_to_send) - with_room} without"]
    if around_dates:
        effects.insert(1, f"{around_dates} with one on most dates")
    changed_count = sum(not row.is_refused for row in preview.changed_rows)
    numbers = (len(preview.moves), "move"), (changed_count, "change"), (preview.release_count, "release")
    effects += [format_count(number, noun) for number, noun in numbers if number]
    return f" ({', '.join(effects)})"


def _send_import_and_report(job: _TerminalImport, sender: Sender, cluster: ClusterOptions, output: str) -> int:
    """Submit all requests, print the results and return the exit status."""
    parsed_file = job.parsed_file
    preview = job.require_preview()
    start_s = time.monotonic()
    has_plan = bool(preview.plan or preview.planned_rooms)
    submission = job.prepare_submission(sender, pauses_on_mismatch=has_plan or not job.skips_confirmation)
    try:
        job.send(submission, is_unattended=job.skips_confirmation)
    except ImportInterrupted as error:
        raise PrimaryUnreachable(f"{error}: run the same command again", error.kind) from None
    except FacultyUnreachable as error:
        # Until a new cluster has had a primary, imports go through the faculties, which it may not need afterwards.
        if causes := describe_outage(cluster):
            raise OperationError("\n".join(("could not import: the cluster is down", *causes)), error.kind) from None
        start_command = f"aulario faculty {error.faculty_id} {cluster.cluster_flag}"
        raise OperationError(f"{error}. To start the faculty, run: {start_command}", error.kind) from None
    report = ImportReport(parsed_file, preview, _SAY, submission)
    if output == JSON:
        print_json_results(report, _read_stored_receipts(submission.preview, cluster))
    else:
        print_results(report, submission, time.monotonic() - start_s, ImportReport(parsed_file, preview, _SAY))
    if submission.unsaved_answers and not submission.is_halted:
        echo("could not keep the answers and columns with a program's key; use a faculty's or operator's", err=True)
    for name in dict.fromkeys(submission.lost_bookings.values()):
        echo(printable_text(_SAY("imports.lost_room", name=name)), err=True)
    if job.mismatches:
        echo(f"{format_count(len(job.mismatches), 'request')} did not get the previewed result", err=True)
    _print_undo_command(submission, cluster)
    exit_status = _exit_status(submission, report)
    if exit_status == UNREACHABLE:
        print_outage(cluster)
    return exit_status


def _print_undo_command(submission: BulkSubmission, cluster: ClusterOptions) -> None:
    if submission.repeated_import_id:
        echo(f"this list was already imported as {submission.repeated_import_id}", err=True)
    elif submission.undoable_id:
        subject = "this run and the earlier import of the same list" if submission.is_continued else "this import"
        undo_command = pasteable_command("undo-import", [submission.undoable_id], cluster.cluster_flag)
        echo(f"to undo {subject}: {undo_command}", err=True)


def _read_stored_receipts(preview: ListPreview, cluster: ClusterOptions) -> Mapping[str, Receipt]:
    if not any(row.seq for row in preview.rows):
        return {}
    return stored_receipts(longest_history(cluster), preview)


def _exit_status(submission: BulkSubmission, report: ImportReport) -> int:
    """Return the exit status, after printing a note on unanswered requests."""
    if unanswered_count := len(submission.unresolved_requests):
        click.echo(
            f"{format_count(unanswered_count, 'request')} without an answer: run the same command again; "
            "no row is booked "
            "twice",
            err=True,
        )
        if submission.is_halted:
            is_refused = submission.mismatches or submission.move_refusal is not None
            return REFUSED if is_refused else UNREACHABLE
        return INTERRUPTED if any(row.status == PENDING for row in report.rows) else UNREACHABLE
    return REFUSED if _has_refused_rows(report) or submission.is_halted else OK


def _has_refused_rows(report: ImportReport) -> bool:
    rows = report.results_by_kind
    leaves_meeting_without_room = any(row.newly_unplaced_count for row in report.rows)
    has_open_denial = not all(row.is_dismissed for row in rows[RowKind.UNPLACED])
    return has_open_denial or bool(rows[RowKind.CONFLICTING]) or leaves_meeting_without_room


def _print_preview(
    file: Path,
    parsed_file: RequestImport,
    preview: ListPreview | None,
    faculties: Mapping[int, str],
    options: FileOptions,
) -> None:
    report = ImportReport(parsed_file, preview, _SAY)
    echo(f"{file}: {format_count(len(parsed_file.requests), 'request')}")
    if parsed_file.requests and not parsed_file.has_hours:
        echo(_SAY("imports.whole_week"))
    if preview is not None:
        print_section_list_changes(report, preview)
        if parsed_file.has_hours and parsed_file.requests:
            print_room_plan(report, preview)
    print_combined_sections(report.newly_combined_classes)
    print_import_suggestions(parsed_file, offers_rooms=options.keep_rooms is None and report.would_keeping_rooms_matter)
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
        "line": result.line or None,
        "program": row.program,
        "group": row.group,
        "hours": row.times_text,
        "keeps": room_cell(result.rooms),
        "why": result.reason,
    }


def _request_row(request: ImportedRequest, faculties: Mapping[int, str], dates: str) -> dict[str, Any]:
    requirements = request.requirements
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
