"""Import a file or a list of rows without asking anyone, like `aulario import --yes`."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from decimal import Decimal
from functools import partial
from typing import NamedTuple

from nodes.config.cluster import ClusterConfig
from nodes.rooms import principals
from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import Receipt
from ops.errors import UNREACHABLE
from ops.lists.answers.kept_week_numbers import agreed_numbering, answers_of_rows, kept_choices_of_rows
from ops.lists.courses.named_rooms import RoomFinder
from ops.lists.faculty_lookup import FacultyResolver
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.encodings import UndecodableFile
from ops.lists.files.tables import read_candidate_tables
from ops.lists.request_import import RequestImport
from ops.lists.times.week_numbering import WeekNumbering, parse_week_numbering
from ops.services.client_calls.arguments import invalid_argument, require_faculty
from ops.services.errors import Forbidden, InvalidInput
from ops.services.grids.grid_list import GRID_RELEASE_LIMIT, read_grid_list
from ops.services.imports.bulk_submit import BulkSubmission
from ops.services.imports.errors import ImportInterrupted, ImportRefused
from ops.services.imports.import_results import ImportReport
from ops.services.imports.list_import import ListImport, find_file_error, with_list_choices
from ops.services.imports.list_reader import ListReader, ReadOptions
from ops.services.imports.log_access import ImportLog
from ops.services.imports.permissions import requestable_faculties, require_permission
from ops.services.imports.release_limit import parse_release_limit
from ops.services.imports.room_division import read_booked_sections
from ops.services.imports.section_list_parser import (
    ParsedList,
    Section,
    cell_text,
    named_room_ids,
    parse_section_list,
    without_left_out_rows,
)
from ops.services.imports.section_results import ImportResult, build_import_result
from ops.services.imports.status_recording import ImportRecorder
from ops.services.imports.term_for_import import stored_receipts
from ops.services.plans import Actor
from ops.text.translations import get_translations
from projections.rooms.commands import ACCEPTED, ACK_TIMEOUT, DENIED, LIMIT_REACHED, TERM_CLOSED, UNAVAILABLE
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.planning.preview_results import ListPreview


class SectionsToImport(NamedTuple):
    """A list, as `rows` or a `file`.

    With `keeps_existing`, changed rows are added as further requests. With `replace`, they override changes by hand.
    """

    term: str
    rows: Sequence[Section]
    keeps_existing: bool = False
    whole_term: bool = False
    releases_missing: bool = False
    list_name: str = ""
    file: bytes | None = None
    faculty: int | None = None
    sheets: Sequence[str] = ()
    keep_rooms: bool | None = None
    cross_listed: bool = False
    encoding: str | None = None
    spread: bool = False
    week_numbers: str | None = None
    release_limit: str | None = None
    force: bool = False
    replace: bool = False
    grid: bool = False
    leave_out: Sequence[str] = ()
    include: Sequence[str] = ()


def check_sections(
    history: RequestHistory, config: ClusterConfig, actor: Actor, sections: SectionsToImport
) -> set[int]:
    """Return the faculties that a list may name. Raises Forbidden, InvalidInput or ImportRefused."""
    for option in ("faculty", "sheets", "keep_rooms", "cross_listed", "encoding", "grid"):
        if sections.file is None and getattr(sections, option):
            raise invalid_argument(option, "applies only to a file; omit it, or send a file instead of rows")
    _check_grid_options(sections)
    if sections.replace and sections.keeps_existing:
        raise invalid_argument("replace", "cannot be combined with keep")
    _parse_week_numbers(sections)
    _parse_release_limit(sections)
    if sections.faculty is not None:
        require_faculty(config, sections.faculty)
    if not requestable_faculties(config, actor):
        raise Forbidden(f"{actor.name} does not act for the programs of any faculty (program:F/*)")
    term = sections.term
    faculty_ids = _faculties_of_rows(config, sections.rows)
    for faculty_id in sorted(faculty_ids):
        actor.require_role(principals.program(faculty_id))
    if term in history.terms and history.terms[term].closed_seq is not None:
        raise ImportRefused(f"the term {term} is closed", TERM_CLOSED, "term")
    return faculty_ids if sections.file is None else set(requestable_faculties(config, actor))


def _check_grid_options(sections: SectionsToImport) -> None:
    for option in ("leave_out", "include"):
        if getattr(sections, option) and not sections.grid:
            raise invalid_argument(option, "applies only to a grid; add grid=true, or omit it")
    for option in ("faculty", "sheets", "keep_rooms", "week_numbers"):
        if sections.grid and getattr(sections, option) not in (None, (), []):
            raise invalid_argument(option, "does not apply to a grid; omit it")


def import_sections(
    log: ImportLog,
    config: ClusterConfig,
    get_actor: Callable[[], Actor],
    sections: SectionsToImport,
    sender: Sender | None,
    on_send: Callable[[int], None] = lambda _request_count: None,
) -> ImportResult:
    """Return every row's final result or, without a `sender`, its previewed one. Call `check_sections` first.

    `get_actor` is called again after each plan, because roles may be revoked in the meantime. Raises Forbidden,
    InvalidInput or ImportRefused; after another OperationError, the same call continues the import.
    """
    recorder = ImportRecorder(
        config,
        get_actor(),
        sections.term,
        sections.list_name,
        sections.faculty,
        is_unattended=sender is not None and not sections.grid,
        is_complete=sections.releases_missing,
    )
    with recorder.recording():
        return _plan_and_send(log, config, get_actor, sections, sender, on_send, recorder)


def _plan_and_send(
    log: ImportLog,
    config: ClusterConfig,
    get_actor: Callable[[], Actor],
    sections: SectionsToImport,
    sender: Sender | None,
    on_send: Callable[[int], None],
    recorder: ImportRecorder,
) -> ImportResult:
    reader = log.query(partial(ListReader.for_term, config=config, term=sections.term, list_name=sections.list_name))
    is_file = sections.file is not None
    if sections.grid:
        parsed_file, sections = _read_grid(log, get_actor(), sections)
        parsed_list = ParsedList(parsed_file, {}, {})
    elif is_file:
        parsed_list = ParsedList(_read_file(reader.with_log(log), config, get_actor(), sections), {}, {})
    else:
        parsed_list = _read_rows(log, reader, config, sections)
    # A file has the command's defaults. Rows also retry denials.
    options = ImportOptions(
        again=not is_file,
        replaces=False if sections.keeps_existing else (sections.replace or None),
        adopts=sections.replace,
        list_name=sections.list_name,
        releases_missing=sections.releases_missing,
        spread=sections.spread,
    )

    def check_permission(preview: ListPreview) -> None:
        require_permission(get_actor(), preview, is_file=is_file)

    term, parsed_file = sections.term, parsed_list.parsed_file
    job = _UnattendedImport(
        log,
        config,
        get_actor(),
        term,
        parsed_file,
        options,
        sections.whole_term,
        release_limit=_parse_release_limit(sections),
        force=sections.force,
        check_permission=check_permission,
    )
    recorder.follow(job)
    preview = job.plan()
    parsed_list = without_left_out_rows(parsed_list, job.parsed_file)
    if is_file:
        _require_usable_file(job.parsed_file)
    if job.whole_week_error:
        raise invalid_argument("file", job.whole_week_error)
    receipts = {}
    job.actor = get_actor()
    submission = None
    if sender is not None:
        check_permission(preview)
    if (limit := job.exceeded_limit) is not None:
        detail = f"{limit.requests} of the requests would exceed a limit: {limit.reason}"
        raise ImportRefused(detail, LIMIT_REACHED, "file" if is_file else f"sections[{limit.line - 1}]")
    doubt = job.find_doubt(preview) if job.term_refusal is None else None
    if sender is not None and doubt is not None:
        raise job.refuse(doubt)
    if sender is not None and job.term_refusal is None:
        on_send(len(job.requests))
        submission = job.prepare_submission(sender)
        job.send(submission, is_unattended=True)
        receipts = log.query_after(partial(_read_receipts, submission), submission.last_receipt, submission.preview.seq)
        _require_final_results(submission)
    report = ImportReport(job.parsed_file, preview, get_translations("en"), submission)
    warning = None if doubt is None else str(job.refuse(doubt))
    parsed_list = _with_room_notes(sections.rows, parsed_list, report, RoomFinder(reader.details))
    return build_import_result(sections.rows, parsed_list, report, preview, receipts, submission, warning)


def _with_room_notes(
    rows: Sequence[Section], parsed_list: ParsedList, report: ImportReport, room_finder: RoomFinder
) -> ParsedList:
    """Add a note to each row that lacks its named room because its request has rows in other rooms."""
    notes = dict(parsed_list.notes)
    for index, request_index in parsed_list.request_index_by_row.items():
        request = parsed_list.parsed_file.requests[request_index]
        result = report.rows[request_index]
        if request.keeps_room or sum(request.room_counts) != 1 or result.status not in (ACCEPTED, DENIED):
            continue
        named_rooms = named_room_ids(rows[index], room_finder)
        if len(named_rooms) == 1 and named_rooms[0] not in result.rooms:
            note = (
                f"not booked in {named_rooms[0]}, because it shares a request with rows that name other rooms; "
                "assign the room by hand"
            )
            notes[index] = [*notes.get(index, ()), note]
    return parsed_list._replace(notes=notes)


def _read_rows(log: ImportLog, reader: ListReader, config: ClusterConfig, sections: SectionsToImport) -> ParsedList:
    """Read JSON rows with the given or the kept numbering of weeks. Raises InvalidInput."""
    faculty_ids = _faculties_of_rows(config, sections.rows)
    choices = kept_choices_of_rows(reader.saved_answers or (), reader.answers_name, faculty_ids)
    has_weeks = any(row.weeks for row in sections.rows)
    given = _parse_week_numbers(sections)
    if has_weeks and given is None and len(choices) > 1:
        raise invalid_argument("week_numbers", "the list's faculties have kept different choices; give one")
    numbering = given or agreed_numbering(choices)
    read_bookings = partial(log.query_in_child, partial(read_booked_sections, term=sections.term))
    parsed_list = parse_section_list(
        sections.rows, sections.term, config.faculty_names(), reader.details, read_bookings, numbering
    )
    if has_weeks and given and reader.answers_name is not None and parsed_list.parsed_file.requests:
        record = answers_of_rows(reader.answers_name, faculty_ids, given)
        return parsed_list._replace(parsed_file=replace(parsed_list.parsed_file, answers_to_save=record))
    return parsed_list


def _faculties_of_rows(config: ClusterConfig, rows: Sequence[Section]) -> set[int]:
    resolver = FacultyResolver(config.faculty_names())
    numbers = (resolver.find_id(cell_text(faculty)) for faculty in {row.faculty for row in rows})
    return {faculty_id for faculty_id in numbers if faculty_id is not None}


def _read_file(reader: ListReader, config: ClusterConfig, actor: Actor, sections: SectionsToImport) -> RequestImport:
    """Read a file with the kept answers. Raises Forbidden, or InvalidInput where `aulario import --yes` stops."""
    try:
        options = ReadOptions(sections.faculty, sheets=sections.sheets, week_numbers=_parse_week_numbers(sections))
        source = read_candidate_tables(sections.file or b"", encoding=sections.encoding)
        parsed_file = reader.read(source, config.faculty_names(), options, by_room=sections.keep_rooms)
        parsed_file = with_list_choices(parsed_file, cross_listed=sections.cross_listed, keep_rooms=sections.keep_rooms)
    except UndecodableFile as cause:
        raise _encoding_error(cause) from None
    except InvalidImportFile as cause:
        remedy = "give a faculty" if cause.diagnostic.code == "no_faculty" else "check the file with aulario import"
        raise invalid_argument("file", f"{cause}; {remedy}") from None
    faculty_ids = {row.faculty_id for row in parsed_file.skipped_rows if row.faculty_id is not None}
    for request in parsed_file.requests:
        faculty_ids.update((request.faculty_id, *dict(request.members)))
    for faculty_id in sorted(faculty_ids):
        actor.require_role(principals.program(faculty_id))
    _require_usable_file(parsed_file)
    return parsed_file


def _read_grid(log: ImportLog, actor: Actor, sections: SectionsToImport) -> tuple[RequestImport, SectionsToImport]:
    """Return a grid's list, and the options with which it is imported. Raises Forbidden or InvalidInput."""
    actor.operator_role()  # a grid applies to the classes of all faculties
    try:
        source = read_candidate_tables(sections.file or b"", encoding=sections.encoding)
        grid_list = read_grid_list(log.query_in_child, sections.term, source, sections.list_name)
        grid_list = grid_list.with_named_choices(sections.leave_out, sections.include)
    except UndecodableFile as cause:
        raise _encoding_error(cause) from None
    except InvalidImportFile as cause:
        raise invalid_argument("file", str(cause)) from None
    limit = sections.release_limit or str(GRID_RELEASE_LIMIT)
    return grid_list.to_import(), sections._replace(
        list_name=grid_list.name, releases_missing=True, release_limit=limit
    )


def _encoding_error(cause: UndecodableFile) -> InvalidInput:
    remedy = "state its encoding, as in `Content-Type: text/csv; charset=windows-1252` or Python's `encoding`"
    return invalid_argument("file", f"{cause}, or {remedy}")


def _require_usable_file(parsed_file: RequestImport) -> None:
    if error := find_file_error(parsed_file, is_unattended=True):
        causes = () if parsed_file.unusable_answers else (*parsed_file.problems, *parsed_file.row_errors)
        raise invalid_argument("file", f"{error} ({causes[0]})" if causes else error)


def _parse_week_numbers(sections: SectionsToImport) -> WeekNumbering | None:
    try:
        return None if sections.week_numbers is None else parse_week_numbering(sections.week_numbers)
    except ValueError as error:
        raise invalid_argument("week_numbers", str(error)) from None


def _parse_release_limit(sections: SectionsToImport) -> Decimal | None:
    try:
        return None if sections.release_limit is None else parse_release_limit(sections.release_limit)
    except ValueError as error:
        raise invalid_argument("release_limit", str(error)) from None


@dataclass(kw_only=True)
class _UnattendedImport(ListImport):
    check_permission: Callable[[ListPreview], None]

    def replan(self, options: ImportOptions, earlier: ListPreview) -> ListPreview | None:
        if (preview := super().replan(options, earlier)) is not None:
            self.check_permission(preview)
        return preview


def _read_receipts(submission: BulkSubmission, history: RequestHistory) -> dict[str, Receipt]:
    """Return the receipts of the rows that were not sent. Raises ImportInterrupted until all results can be read."""
    # The results of unchanged rows come from the preview, which can be ahead of the history.
    if history.seq < max(submission.last_seq, submission.preview.seq):
        raise ImportInterrupted("the log on this machine does not have the result yet", UNREACHABLE)
    return stored_receipts(history, submission.preview)


def _require_final_results(submission: BulkSubmission) -> None:
    """Raise OperationError if a row has no result, or one that reflects the state of the cluster."""
    if not submission.is_complete:
        raise ImportInterrupted(
            f"{len(submission.unresolved_requests)} of the requests have no result yet", UNREACHABLE
        )
    for response in submission.results.values():
        if response.status == UNAVAILABLE:
            raise ImportRefused(response.reason or response.status, response.code)
        if response.code == ACK_TIMEOUT:
            raise ImportInterrupted("a faculty could not confirm its rooms in time", UNREACHABLE)
