"""/pedir/lista: upload a file of requests or sections, preview the allocations, submit them and see the results.

For sections, meeting times are shown both as written and as parsed.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import date
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import BaseRoute, Route

from es.errors import EsError
from nodes.config.cluster import ClusterConfig
from nodes.imports.columns import DAYS, FROM, HOURS, IGNORED, SEATS, UNTIL, Column
from nodes.imports.files.diagnostics import InvalidImportFile
from nodes.imports.request_rows import DATES, GROUP, PREFERENCES, PROGRAM, WEEKDAYS, WEEKS
from nodes.imports.requests import read_requests
from nodes.imports.sections import SkippedRow
from nodes.rooms.wire.schema import Res
from ops.rooms.services.bulk_submit import BulkSubmission, ImportTarget, rooms_now
from ops.rooms.services.preview_mismatches import cause_of, options_for_rest
from ops.rooms.services.term_for_import import term_details
from ops.rooms.services.write_back import ReadOptions
from ops.terminal.exit_codes import CommandExit
from ops.terminal.options import ClusterOptions
from ops.text.changed_rows import (
    change_in_words,
    changes_in_words,
    cross_listing_in_words,
    difference_in_words,
    notable_changes,
)
from ops.text.dates import requested_in_words
from ops.text.import_plans import (
    cause_in_words,
    could_moves_help,
    first_day_in_words,
    full_slots_in_words,
    gain_of_ignoring_order,
    import_notes,
    other_times_in_words,
    outcome_in_words,
    quality_in_words,
    section_name,
)
from ops.text.meeting_times import unbroken
from ops.text.requests import asked_in_words
from ops.text.room_ranges import shortened
from ops.text.translations import Translations
from ops.web.authentication import SignedInUser, UserSessions
from ops.web.forms import form_of
from ops.web.rooms.actions.commands import operator_of
from ops.web.rooms.actions.import_archive import FileStore, ImportFile
from ops.web.rooms.actions.imports import PREVIEW_WAIT_S, ImportJob, may_replace, own_faculties
from ops.web.rooms.actions.new_faculties import UnknownFaculties
from ops.web.rooms.actions.uploads import Uploads
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.pages.import_columns import REQUEST_FILES, ColumnChooser
from ops.web.rooms.views import localization
from ops.web.rooms.views.faculty_order import ordered_faculties
from ops.web.rooms.views.localization import diagnostics_in_words, held, mismatches_in_words, refused, why_halted
from ops.web.rooms.views.room_map import RoomMapBuilder
from ops.web.server import page, site_of, texts_in
from ops.web.sessions import person_of
from projections.rooms.commands import ACCEPTED, DENIED, NO_SUCH_ROOM, Result
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.preview import (
    ImportedRequest,
    ImportOptions,
    ListPreview,
    PreviewRow,
)

PATH: Final = "/pedir/lista"

PLANNING_PATIENCE_S: Final = 1.5
"""How long a request waits for a plan before the page shows the planner's progress instead."""

_COLUMN_FIELDS: Final = {
    "program": (PROGRAM, GROUP),
    "seats": (SEATS,),
    "wishes": (PREFERENCES,),
    "hours": (DAYS, HOURS, FROM, UNTIL, *WEEKDAYS, WEEKS, DATES),
    "passed": (IGNORED,),
}
"""The fields of the file that each column of the section table is read from."""


class SectionRow(NamedTuple):
    """A table row for one course section.

    `gets` lists its rooms, and is None if it has none or is still pending; `why` explains a refusal. `instead` lists
    the preferred rooms if it got none of them, and is empty if it got one. `change` warns of a room that has become
    too small. If `is_refused`, the row's change cannot be made.
    """

    line: int
    program: str
    group: str
    seats: int | str
    typed: str
    understood: str | None
    gets: str | None = None
    why: str | None = None
    instead: str | None = None
    is_known: bool = False
    request: int | None = None
    other_times: Sequence[str] = ()
    also: Sequence[str] = ()
    change: str = ""
    is_refused: bool = False


def left_out_row(row: SkippedRow, translate: Translations) -> SectionRow:
    """Build the table row for an input row that could not be parsed, with the reason."""
    sentences = diagnostics_in_words([remark._replace(lines=(), sheet=None) for remark in row.why], translate)
    reason_text = " ".join(f"{sentence[:1].upper()}{sentence[1:]}." for sentence in sentences)
    return SectionRow(row.row.line, row.program, row.group, row.seats, row.typed, None, why=reason_text)


def section_row(
    imported_request: ImportedRequest,
    times_text: str,
    result: Result | Res | None,
    rooms: Collection[str],
    translate: Translations,
    *,
    is_known: bool,
    request: int | None,
    calendar: TermCalendar | None,
) -> SectionRow:
    """Build the table row for a course section.

    `rooms` holds all room ids, to distinguish preferences for a specific room from those for a feature or building.
    """
    requirements = imported_request.fit or ANY
    room_text = reason_text = instead = None
    if result is not None and result.status == ACCEPTED:
        granted_rooms = rooms_now(result)
        room_text, preferred_rooms = (
            shortened(granted_rooms) or translate("wishes.nothing"),
            [room for room in requirements.wishes if room in rooms],
        )
        if preferred_rooms:
            instead = "" if set(preferred_rooms) & set(granted_rooms) else ", ".join(preferred_rooms)
    elif result is not None and result.status == DENIED:
        reason_text = translate("sections.nothing", count=requirements.seats)
    elif result is not None:
        reason_text = localization.in_words(result.reason, translate)
    return SectionRow(
        line=imported_request.line,
        program=imported_request.program,
        group=requirements.group,
        seats=requirements.seats or "",
        typed=times_text,
        understood=unbroken(requested_in_words(requirements.times, calendar, translate)),
        gets=room_text,
        why=reason_text,
        instead=instead,
        is_known=is_known,
        request=request,
        also=requirements.also,
    )


def group_by_result(rows: Sequence[SectionRow]) -> Mapping[str, Sequence[SectionRow]]:
    """Group rows by result, most urgent first: refused, pending, allocated."""
    parts: dict[str, list[SectionRow]] = {"refused": [], "nothing": [], "open": [], "given": []}
    for row in rows:
        parts["refused" if row.is_refused else "nothing" if row.why else "given" if row.gets else "open"].append(row)
    return {part: part_rows for part, part_rows in parts.items() if part_rows}


def titles(columns: Sequence[Column], *fields: str) -> str:
    """Return the titles of the columns that hold any of the given fields, separated by commas."""
    return ", ".join(column.title for column in columns if column.field in fields and column.title)


def section_rows(
    job: ImportJob, follower: LogFollower, rooms: Collection[str], translate: Translations
) -> Iterator[SectionRow]:
    """Yield the table rows, with previewed results before sending and actual results afterwards."""
    shortages = job.preview.unassigned if job.preview else {}
    calendar = job.preview.calendar if job.preview else None
    for index, (request, preview_row, result, is_known, number) in enumerate(_row_results(job, follower)):
        times_text = job.parsed_file.typed[job.parsed_file.requests[index].transaction_id]
        row = section_row(
            request, times_text, result, rooms, translate, is_known=is_known, request=number, calendar=calendar
        )
        if preview_row and not preview_row.has_room and result and result.status == preview_row.result.status:
            shortage = shortages.get(index)
            other_times = [unbroken(text) for text in other_times_in_words(shortage, translate, calendar)]
            row = row._replace(why=cause_in_words(preview_row, shortage, translate) or row.why, other_times=other_times)
        if preview_row and preview_row.is_refused:
            row = row._replace(why=unbroken(change_in_words(preview_row, calendar, translate)), is_refused=True)
        elif preview_row and preview_row.too_small:
            row = row._replace(change=translate("changes.small"))
        yield row


class _RowResult(NamedTuple):
    """A request's previewed result before sending, or its actual result afterwards, and its number in the log."""

    request: ImportedRequest
    preview_row: PreviewRow | None
    result: Result | Res | None
    is_known: bool
    number: int | None


def _row_results(job: ImportJob, follower: LogFollower) -> Iterator[_RowResult]:
    preview_rows: Sequence[PreviewRow | None] = job.preview_rows or [None] * len(job.requests)
    numbers = follower.requests.with_ids(request.transaction_id for request in job.requests)
    for request, row in zip(job.requests, preview_rows, strict=True):
        number = numbers.get(request.key)
        if job.submission is not None:
            yield _RowResult(request, row, job.submission.results.get(request.transaction_id), False, number)
        elif row is not None:
            yield _RowResult(request, row, row.result, row.is_known, number if row.is_known else None)
        else:
            yield _RowResult(request, None, None, False, None)


def plan_summary(preview: ListPreview, translate: Translations) -> Mapping[str, object]:
    """Return the template values for the part of a preview that needs a decision."""
    return {
        "outcome": outcome_in_words(preview, translate),
        "quality": " ".join(quality_in_words(preview, translate)),
        "first_day": first_day_in_words(preview, translate),
        "gain": gain_of_ignoring_order(preview),
        "could_move": could_moves_help(preview),
        "changes": changes_in_words(preview, translate),
        "notable": list(map(unbroken, notable_changes(preview, translate))),
        "slots": list(full_slots_in_words(preview, translate)),
        "moves": [
            (
                section_name(program, requirements),
                unbroken(requested_in_words(requirements.times, preview.calendar, translate)),
                change.room,
                change.to,
            )
            for change, program, requirements in preview.moves
        ],
    }


def section_page(
    request: Request, job: ImportJob, config: ClusterConfig, follower: LogFollower, map_builder: RoomMapBuilder
) -> Response:
    """Render an import with meeting times: its progress, its preview, or its results once sending has ended."""
    translate, person, submission = texts_in(request), person_of(request), job.submission
    planning, done_count = job.planning, len(submission.results) if submission else 0
    if planning is not None or job.is_sending:
        return page(request, "rooms/sections.html", job=job, is_busy=True, planning=planning, done=done_count)
    rows = list(section_rows(job, follower, {cell.room.id for cell in map_builder.plan(job.term).cells}, translate))
    return page(
        request, "rooms/sections.html", job=job, parts=group_by_result(rows), **_file_summary(job, translate),
        new=sum(not (row.is_known or row.is_refused) for row in rows), done=done_count, is_busy=False,
        halted=why_halted(submission, follower.history, translate) if submission and submission.is_halted else (),
        differing=mismatches_in_words(submission, follower.history, translate) if submission else (),
        plan=plan_summary(job.preview, translate) if job.preview and not submission else None,
        is_operator=operator_of(person) is not None,
        may_replace=job.preview is not None and may_replace(person, job.preview),
        no_keys=", ".join(_forbidden_faculties(job, config, person)),
    )  # fmt: skip


def _file_summary(job: ImportJob, translate: Translations) -> dict[str, Any]:
    """Return the template values that say how a file was read and which of its rows have changed."""
    parsed_file, preview_rows = job.parsed_file, job.preview_rows or ()
    calendar = job.preview.calendar if job.preview else None
    return {
        "columns": {name: titles(parsed_file.columns, *fields) for name, fields in _COLUMN_FIELDS.items()},
        "changed": [
            f"{section_name(row.wish.program, row.wish.fit)}: {unbroken(difference_in_words(row, calendar, translate))}"
            for row in preview_rows if row.former
        ],
        "left_out": [left_out_row(row, translate) for row in parsed_file.left_out],
        "notes": diagnostics_in_words(import_notes(parsed_file, preview_rows), translate),
        "combined": [cross_listing_in_words(group, translate) for group in parsed_file.combined],
        "combinable": [cross_listing_in_words(group, translate) for group in parsed_file.combinable],
    }  # fmt: skip


def _forbidden_faculties(job: ImportJob, config: ClusterConfig, person: SignedInUser | None) -> Sequence[str]:
    """Return the names of the file's faculties for which the user may not request rooms."""
    allowed_faculties = own_faculties(config, person)
    faculty_ids = dict.fromkeys(request.faculty_id for request in job.requests)
    return [config.faculty(faculty_id).name for faculty_id in faculty_ids if faculty_id not in allowed_faculties]


class ImportRow(NamedTuple):
    """A table row for one imported request.

    It has `rooms`, or `why` explains its refusal. If `is_known`, it was already sent as request `number`.
    """

    request: ImportedRequest
    faculty: str
    description: str
    current_count: int | None
    rooms: str | None
    why: str | None
    is_known: bool
    number: int | None


def routes(
    config: ClusterConfig,
    directory: Path,
    follower: LogFollower,
    map_builder: RoomMapBuilder,
    uploads: Uploads[ImportJob],
) -> Sequence[BaseRoute]:
    """Return the routes of the import pages."""
    pages = _ImportPages(config, directory, follower, map_builder, uploads)
    return [
        Route(PATH, pages.form),
        Route(PATH, pages.upload, methods=["POST"]),
        pages.chooser.route(),
        Route(PATH + "/{key}/facultades", pages.add_faculties, methods=["POST"]),
        Route(PATH + "/{key}", pages.preview),
        Route(PATH + "/{key}", pages.send, methods=["POST"]),
    ]


class _ImportPages:
    def __init__(
        self,
        config: ClusterConfig,
        directory: Path,
        follower: LogFollower,
        map_builder: RoomMapBuilder,
        uploads: Uploads[ImportJob],
    ) -> None:
        self._config, self._directory, self._follower = config, directory, follower
        self._map_builder, self._uploads = map_builder, uploads
        self.chooser = ColumnChooser(REQUEST_FILES, self._faculty_choices)

    async def form(self, request: Request, status: int = 200, **values: object) -> Response:
        values = {
            "error": None, "columns": None, "sheets": (), "first_day": None, "term": self._map_builder.default_term,
            "faculty_id": None, "apart": False, "whole_term": False,
        } | values  # fmt: skip
        faculties = self._faculty_choices(request)
        return page(
            request, "rooms/wishes.html", status, faculties=faculties, terms=self._map_builder.terms(), **values
        )

    async def upload(self, request: Request) -> Response:
        """Parse an uploaded file, dry-run its requests and redirect to the preview."""
        faculties = self._config.faculty_names()
        fields, translate = await form_of(request), texts_in(request)
        file = await self.chooser.file_in(request, fields)
        term, faculty = str(fields.get("periodo", "")), str(fields.get("facultad", ""))
        term = term if term in self._map_builder.terms() else self._map_builder.default_term
        if file is None:
            return await self.form(request, 400, error=translate("lists.no_file"))
        faculty_id = int(faculty) if faculty in map(str, faculties) else None
        first_day, apart = _day(str(fields.get("desde", ""))), "aparte" in fields
        read = partial(
            read_requests, file.data, term, faculty_id=faculty_id, columns=file.columns, sheets=file.sheets,
            apart=apart, first_day=first_day, details=term_details(self._follower.history, self._config, term),
            duration=file.duration,
        )  # fmt: skip
        try:
            parsed_file = await run_in_threadpool(read, faculties)
        except InvalidImportFile as error:
            return await self.chooser.after_error(request, file, error) or await self.form(
                request, 400, error=f"{file.name}: {refused(error, translate)}", columns=file.columns,
                sheets=file.sheets, first_day=first_day, term=term, faculty_id=faculty_id, apart=apart,
                whole_term="todo" in fields,
            )  # fmt: skip
        job = ImportJob(file.name, term, parsed_file, review=self.chooser.review(file, parsed_file))
        job.whole_term = "todo" in fields
        job.file = ImportFile(
            file.data, ReadOptions(faculty_id, file.columns, file.sheets, first_day, apart, file.duration)
        )
        if parsed_file.unknown_faculties:
            job.unknown = await run_in_threadpool(UnknownFaculties, self._config, self._directory, parsed_file, read)
        return await self._start_preview(request, job)

    async def _start_preview(self, request: Request, job: ImportJob) -> Response:
        job.options = job.options._replace(by_faculty=operator_of(person_of(request)) is None)
        if job.parsed_file.requests and not job.parsed_file.problems:
            await job.refresh(self._config, _patience_s(job))
        return RedirectResponse(f"{PATH}/{self._uploads.keep(job)}", 303)

    async def add_faculties(self, request: Request) -> Response:
        """Create the file's unknown faculties, and redirect to a new preview that includes their rows."""
        key, person = request.path_params["key"], person_of(request)
        job, operator = self._uploads.get(key), operator_of(person)
        if job is None or job.unknown is None:
            raise HTTPException(404, texts_in(request)("lists.gone"))
        if person is None or operator is None:
            raise HTTPException(403)
        confirmed_names = list(map(str, (await form_of(request)).getlist("confirmada")))
        added_names = await run_in_threadpool(job.unknown.add, operator, confirmed_names)
        if added_names is None:
            return RedirectResponse(f"{PATH}/{key}", 303)
        if added_names:
            request.state.people.note(person, "added faculties", faculties=added_names)
        parsed_file, unknown_faculties = await run_in_threadpool(job.unknown.read_again)
        review = job.review and job.review._replace(notes=parsed_file.notes)
        new_job = ImportJob(job.name, job.term, parsed_file, review=review, unknown=unknown_faculties, file=job.file)
        new_job.whole_term = job.whole_term
        return await self._start_preview(request, new_job)

    async def preview(self, request: Request) -> Response:
        job, person = self._uploads.get(request.path_params["key"]), person_of(request)
        if job is None:
            raise HTTPException(404, texts_in(request)("lists.gone"))
        if job.unknown and not job.parsed_file.requests:
            return page(request, "rooms/unknown_faculties.html", job=job, is_operator=operator_of(person) is not None)
        if not job.parsed_file.has_hours:
            await job.wait_for_preview()
        may_send = not _forbidden_faculties(job, self._config, person)
        if may_send and job.preview_rows and all(row.is_known for row in job.preview_rows):
            await job.store_file(FileStore(self._directory))  # nothing is left to send, but the user may want the rooms
        if not job.parsed_file.has_hours:
            return self._request_page(request, job)
        render = partial(section_page, request, job, self._config, self._follower, self._map_builder)
        if job.planning is not None or job.is_sending:
            return render()
        return await site_of(request).page_workers.respond(render)

    def _faculty_choices(self, request: Request) -> dict[int, str]:
        return ordered_faculties(own_faculties(self._config, person_of(request)), self._follower.history)

    def _request_page(self, request: Request, job: ImportJob) -> Response:
        """Render an import without meeting times."""
        translate, person, submission, parsed_file = (
            texts_in(request),
            person_of(request),
            job.submission,
            job.parsed_file,
        )
        rows = _rows(job, self._config.faculty_names(), self._follower, translate)
        similar_names = {row.wish.program: ", ".join(row.alike) for row in job.preview_rows or () if row.alike}
        return page(
            request,
            "rooms/wish_list.html",
            job=job,
            rows=rows,
            columns=held(parsed_file.columns, translate),
            notes=diagnostics_in_words(parsed_file.notes, translate),
            problems=diagnostics_in_words(parsed_file.problems, translate),
            alike=similar_names,
            without=sum(row.why is not None for row in rows),
            new=sum(not row.is_known for row in rows),
            no_keys=", ".join(_forbidden_faculties(job, self._config, person)),
            done=len(submission.results) if submission else 0,
            is_operator=operator_of(person) is not None,
            halted=why_halted(submission, self._follower.history, translate)
            if submission and submission.is_halted
            else (),
        )

    async def send(self, request: Request) -> Response:
        """Preview again with the user's choices, or start sending. Sending continues if the user leaves the page."""
        job, person = self._uploads.get(request.path_params["key"]), person_of(request)
        if job is None or job.parsed_file.problems:
            raise HTTPException(404, texts_in(request)("lists.gone"))
        if person is None or _forbidden_faculties(job, self._config, person):
            raise HTTPException(403)
        fields = await form_of(request)
        await job.wait_for_preview()
        if job.planning is not None or fields.get("vista", str(job.version)) != str(job.version):
            return RedirectResponse(request.url.path, 303)  # the user has not seen the current preview
        if job.submission is None and _apply_choices(job, fields, person):
            await job.refresh(self._config, _patience_s(job))
        elif job.submission is not None and job.submission.is_halted:
            causes = [cause_of(self._follower.history, mismatch) for mismatch in job.submission.mismatches]
            job.options = options_for_rest(job.options, causes)
            await job.refresh(self._config, _patience_s(job))
        elif (job.submission is None or job.error is not None) and job.exceeded is None:
            await self._start_sending(request, job, person)
        return RedirectResponse(request.url.path, 303)

    async def _start_sending(self, request: Request, job: ImportJob, person: SignedInUser) -> None:
        if job.preview is not None and job.preview.moves and operator_of(person) is None:
            raise HTTPException(403)
        if job.preview is not None and job.preview.changed:
            if not job.options.replaces:
                return  # the user has not chosen between replace and add
            if not may_replace(person, job.preview):
                raise HTTPException(403)
        job.options = job.options._replace(replaces=bool(job.options.replaces))
        sessions: UserSessions = request.state.people
        sessions.note(person, "sent a list of requests", term=job.term, requests=len(job.requests))
        target = ImportTarget(self._config, ClusterOptions(self._directory), job.term, job.options.since)
        if job.submission is None:
            job.submission = BulkSubmission(job.requests, target, job.preview, operator=operator_of(person))
        job.error = None
        threading.Thread(target=_send, args=(job, job.submission), daemon=True).start()
        await job.store_file(FileStore(self._directory))
        await asyncio.sleep(0)


def _apply_choices(job: ImportJob, fields: Mapping[str, object], person: SignedInUser) -> bool:
    """Apply the choices of a form on the preview. Return whether it had any, so that a new preview is needed."""
    if "planear" in fields:
        job.options = _plan_options(job.options, fields, person)
    elif choice := fields.get("cambios"):
        job.options = job.options._replace(replaces=choice == "reemplazar")
    elif choice := fields.get("juntos"):
        job.combine_cross_listed(choice == "1")
    else:
        return False
    return True


def _day(text: str) -> date | None:
    """Parse an ISO date, returning None if it is empty or invalid."""
    try:
        return date.fromisoformat(text)
    except ValueError:
        return None


def _plan_options(options: ImportOptions, fields: Mapping[str, object], person: SignedInUser | None) -> ImportOptions:
    """Apply a form's checkboxes for planning. Only operators may move allocations."""
    if "mover" in fields and operator_of(person) is None:
        raise HTTPException(403)
    return options._replace(ignore_order="sin_orden" in fields, move="mover" in fields)


def _patience_s(job: ImportJob) -> float:
    """Return how long to wait for a preview before responding. Only the page for sections can show progress."""
    return PLANNING_PATIENCE_S if job.parsed_file.has_hours else PREVIEW_WAIT_S


def _send(job: ImportJob, submission: BulkSubmission) -> None:
    """Submit an import's requests in a background thread. Errors are stored in the job."""
    try:
        submission.send(stops_on_signals=False)
    except (EsError, OSError, CommandExit) as error:
        job.error = str(error)


def _rows(
    job: ImportJob, faculties: dict[int, str], follower: LogFollower, translate: Translations
) -> Sequence[ImportRow]:
    """Build the table rows, with dry-run results before sending and actual results afterwards."""
    rows = []
    for request, preview_row, result, is_known, number in _row_results(job, follower):
        lifecycle = None if number is None else follower.requests.story(number)
        rooms = reason = None
        if result is not None and result.status == ACCEPTED:
            rooms = shortened(lifecycle.rooms if lifecycle else rooms_now(result))
        elif result is not None and result.code == NO_SUCH_ROOM:
            reason = localization.in_words(result.reason, translate)
        elif result is not None:
            reason = translate("wishes.nothing_left")
        rows.append(ImportRow(
            request=request, faculty=faculties[request.faculty_id],
            description=asked_in_words(translate, request.classrooms, request.labs, request.fit),
            current_count=preview_row and preview_row.had, rooms=rooms, why=reason, is_known=is_known, number=number,
        ))  # fmt: skip
    return rows
