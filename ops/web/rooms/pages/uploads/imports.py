"""/pedir/lista: upload a file of requests or sections, preview the allocations, submit them and see the results."""

import logging
import threading
from calendar import MONDAY
from collections.abc import Sequence
from datetime import timedelta
from functools import partial
from pathlib import Path
from typing import Final
from urllib.parse import parse_qsl, urlencode

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import FormData
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response

from es.errors import EsError
from es.name_validation import clean_text, is_name
from nodes.config.cluster import ClusterConfig
from ops.config.time_zone import today
from ops.errors import OperationError
from ops.lists.answers.meanings import Answers
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.tables import read_candidate_tables
from ops.services.errors import Forbidden
from ops.services.imports.bulk_submit import BulkSubmission
from ops.services.imports.errors import ImportRefused
from ops.services.imports.list_reader import ListReader, ReadOptions
from ops.services.imports.other_term import is_year_closed_to
from ops.services.imports.permissions import may_change_bookings, requestable_faculties, require_permission
from ops.services.imports.term_for_import import sections_corrected_since_preview
from ops.web.actions.commands import CommandSender, operator_principal, sender_for_user
from ops.web.actions.followed_log import FollowedLog
from ops.web.actions.import_archive import FileStore, ImportFile
from ops.web.actions.imports import PRESELECTED_CHOICES, FileChoices, ImportJob, actor_of
from ops.web.actions.new_faculties import UnknownFaculties
from ops.web.actions.page_action import PageAction
from ops.web.actions.uploads import FileReview, Uploads, estimate_parsed_bytes
from ops.web.authentication import SignedInUser
from ops.web.forms import read_form
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.administration.first_steps import has_courses, publishing_url
from ops.web.rooms.pages.uploads.grid_choices import apply_grid_choices, describe_grid
from ops.web.rooms.pages.uploads.grid_upload import GridPages
from ops.web.rooms.pages.uploads.import_columns import REQUEST_FILES, ColumnChooser
from ops.web.rooms.pages.uploads.import_preview import ImportView
from ops.web.rooms.pages.uploads.import_values import ANSWER_FIELDS, read_answers
from ops.web.rooms.pages.uploads.outside_dates import describe_outside_dates, open_year
from ops.web.rooms.pages.uploads.preview_answers import (
    BUTTON_FIELD,
    answered_row_fragment,
    apply_answer,
    has_outdated_answer,
)
from ops.web.rooms.pages.uploads.week_numbers import WeekNumbersFields, build_week_numbers_question
from ops.web.routes import Access, PageRoute
from ops.web.server import get_site_context, render_template, translations_for
from ops.web.sessions import current_user
from ops.web.views.date_fields import parse_date_or_none
from ops.web.views.faculty_order import ordered_faculties
from ops.web.views.links import day_url
from ops.web.views.localization import import_error_in_words
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.periods import Times, union
from projections.rooms.domain.real_week import is_weekend, next_weekday
from projections.rooms.planning.import_options import ImportOptions
from projections.rooms.queries.import_summaries import was_undone
from projections.rooms.queries.overview import nearest_day
from projections.rooms.queries.term_order import upcoming_terms
from projections.rooms.queries.years import is_year

PATH: Final = "/pedir/lista"

SENDING_PATIENCE_S: Final = 0.5
"""How long a request waits for the sending, so that a short list shows its results before the page's next refresh."""

_PREVIEW_FIELDS: Final = {
    "planear",
    "cambios",
    "sobrecupo",
    "conflictos",
    "faltantes",
    "elegidas",
    "misma_lista",
    BUTTON_FIELD,
}
"""The buttons that ask for a new preview, even if no choice has changed."""


def _forbidden_faculties(job: ImportJob, config: ClusterConfig, person: SignedInUser | None) -> Sequence[str]:
    """Return the names of the file's faculties for which the user may not request rooms."""
    allowed_faculties = requestable_faculties(config, actor_of(person))
    faculty_ids = dict.fromkeys(request.faculty_id for request in job.requests)
    return [config.faculty_names()[faculty_id] for faculty_id in faculty_ids if faculty_id not in allowed_faculties]


def build_routes(
    config: ClusterConfig,
    directory: Path,
    follower: LogFollower,
    map_builder: RoomMapBuilder,
    uploads: Uploads[ImportJob],
) -> Sequence[PageRoute]:
    """Return the routes of the import pages."""
    pages = _ImportPages(config, directory, follower, map_builder, uploads)
    return [
        PageRoute(PATH, pages.show_upload_form, Access.STAFF),
        PageRoute(PATH, pages.handle_upload, Access.PROGRAMS, methods=["POST"]),
        pages.chooser.build_route(),
        *pages.grids.build_routes(),
        PageRoute(PATH + "/{key}/facultades", pages.add_faculties, Access.OPERATORS, methods=["POST"]),
        PageRoute(PATH + "/{key}/periodo", pages.read_for_other_term, Access.PROGRAMS, methods=["POST"]),
        PageRoute(PATH + "/{key}", pages.show_preview, Access.STAFF),
        PageRoute(PATH + "/{key}", pages.send, Access.STAFF, methods=["POST"]),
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
        self._config = config
        self._directory = directory
        self._follower = follower
        self._map_builder = map_builder
        self._uploads = uploads
        self._command_sender = CommandSender(config, follower)
        self.chooser = ColumnChooser(REQUEST_FILES, self._faculty_choices)
        self.grids = GridPages(config, follower, map_builder, self._start_preview)

    def _preselected_term(self) -> str:
        """Return the usual term of a page or, once the current term has ended, a draft that awaits its courses."""
        history = self._follower.history
        current = self._config.current_term
        for term in upcoming_terms(history, current, today()) if self._map_builder.has_ended(current) else ():
            if not history.is_published(term) and not has_courses(history, term):
                return term
        return self._map_builder.preselected_term

    async def show_upload_form(self, request: Request, status: int = 200, **values: object) -> Response:
        term = request.query_params.get("periodo") or self._preselected_term()
        values = {
            "error": None,
            "columns": None,
            "sheets": (),
            "first_day": None,
            "term": term,
            "faculty_id": None,
            "apart": False,
            "whole_term": False,
            "list_name": "",
        } | values
        faculties = self._faculty_choices(request)
        terms = self._map_builder.terms(str(values["term"]))
        return render_template(
            request,
            "rooms/wishes.html",
            status,
            faculties=faculties,
            terms=[name for name in terms if name == values["term"] or not is_year(self._follower.history, name)],
            **values,
        )

    async def handle_upload(self, request: Request, fields: FormData | None = None) -> Response:
        """Parse an uploaded file, dry-run its requests and redirect to the preview."""
        faculties = self._config.faculty_names()
        fields = fields or await read_form(request, accepts_file=True)
        translate = translations_for(request)
        file = await self.chooser.read_uploaded_file(request, fields)
        term = str(fields.get("periodo", ""))
        faculty = str(fields.get("facultad", ""))
        term = term if self._map_builder.has_term(term) else self._preselected_term()
        if file is None:
            return await self.show_upload_form(request, 400, error=translate("lists.no_file"), term=term)
        faculty_id = int(faculty) if faculty in map(str, faculties) else None
        first_day = parse_date_or_none(str(fields.get("desde", "")))
        apart = "aparte" in fields
        list_name = clean_text(str(fields.get("lista", "")))
        if list_name and not is_name(list_name):
            return await self.show_upload_form(request, 400, error=translate("imports.bad_list_name"), term=term)
        log = FollowedLog(self._config, self._follower, get_site_context(request).download_workers)
        reader = ListReader.for_term(self._follower.history, self._config, term, list_name).with_log(log)
        options = ReadOptions(faculty_id, file.columns, file.sheets, first_day, apart, file.default_duration_minutes)
        options = options._replace(week_numbers=WeekNumbersFields.of(file.options).numbering)
        earlier = self._uploads.get(str(fields.get("anterior")))
        choices = earlier.file_choices if earlier else PRESELECTED_CHOICES
        answer_error = None
        try:
            source = await run_in_threadpool(read_candidate_tables, file.data, encoding=file.encoding)
            read = partial(reader.read, source, options=options, answers=file.answers, by_room=choices.keeps_rooms)
            try:
                parsed_file = await run_in_threadpool(read, faculties)
            except InvalidImportFile as error:
                if error.table is None and file.answers.meanings != file.earlier_answers.meanings:
                    # Show the previous preview again, so that a mistyped meaning does not cost the upload.
                    file = file._replace(answers=file.earlier_answers)
                elif error.diagnostic.code == "all_skipped":  # kept answers can be changed only in a preview
                    file = file._replace(answers=Answers(forgets=True))
                else:
                    raise
                answer_error = import_error_in_words(error, translate)
                parsed_file = await run_in_threadpool(read, faculties, answers=file.answers)
        except InvalidImportFile as error:
            return self.chooser.render_correctable_error(request, file, error) or await self.show_upload_form(
                request,
                400,
                error=f"{file.name}: {import_error_in_words(error, translate)}",
                columns=file.columns,
                sheets=file.sheets,
                first_day=first_day,
                term=term,
                faculty_id=faculty_id,
                apart=apart,
                whole_term="todo" in fields,
                list_name=list_name,
            )
        job = ImportJob(
            log,
            self._config,
            actor_of(current_user(request)),
            term,
            parsed_file,
            ImportOptions(again=True, replaces=None, list_name=list_name),
            whole_term="todo" in fields,
            name=file.name,
            file_as_read=parsed_file,
            review=self.chooser.store_for_review(file, parsed_file),
            answer_error=answer_error,
            file=ImportFile(file.data, options, file.encoding),
        )
        if parsed_file.unknown_faculties:
            job.unknown_faculties = await run_in_threadpool(UnknownFaculties, self._config, self._follower, parsed_file)
        return await self._start_preview(request, job, fields)

    async def _start_preview(self, request: Request, job: ImportJob, form: FormData) -> Response:
        """Redirect to a job's first preview, which keeps the choices of the preview that posted `form`."""
        parsed_file = job.parsed_file
        row_count = len(parsed_file.requests) + len(parsed_file.skipped_rows) + len(parsed_file.problems)
        memory_bytes = estimate_parsed_bytes(job.file.data if job.file else b"", row_count)
        person = current_user(request)
        if earlier := self._uploads.get(str(form.get("anterior"))):
            # Ticked rows are indexes into the earlier file, until `apply_file_choices` replaces that file.
            job.parsed_file, job.options, job.file_choices = earlier.parsed_file, earlier.options, earlier.file_choices
            job.answered_rows, job.force, job.release_limit = (
                earlier.answered_rows,
                earlier.force,
                earlier.release_limit,
            )
            unapplied_choices = FormData([*parse_qsl(str(form.get("pendientes", "")))])  # see columns.js
            if unapplied_choices.get("vista") == str(earlier.version):
                job.options = _read_options(job.options, unapplied_choices, person)
                job.file_choices = _read_file_choices(job, job.file_choices, unapplied_choices)
        await run_in_threadpool(job.apply_file_choices)
        if parsed_file.requests and not parsed_file.problems:
            await job.refresh_preview(actor_of(person))
        key = self._uploads.store(job, memory_bytes)
        job.review = job.review and job.review.for_preview(key)
        return RedirectResponse(f"{PATH}/{key}", 303)

    async def add_faculties(self, request: Request) -> Response:
        """Create the file's unknown faculties, and redirect to a new preview that includes their rows."""
        key = request.path_params["key"]
        job = self._uploads.get(key)
        if job is None or job.unknown_faculties is None or job.review is None:
            raise HTTPException(404, translations_for(request)("lists.gone"))
        fields = await read_form(request)
        confirmed_names = list(map(str, fields.getlist("confirmada")))
        if not await job.unknown_faculties.add_offered_faculties(request, self._command_sender, confirmed_names):
            return RedirectResponse(f"{PATH}/{key}", 303)
        same_file_form = {**job.review.same_file_form, "pendientes": str(fields.get("pendientes", ""))}
        return await self.handle_upload(request, FormData(same_file_form))

    async def read_for_other_term(self, request: Request) -> Response:
        """Redirect to a preview for the term that contains the list's dates. A missing year is opened first."""
        key = request.path_params["key"]
        job = self._uploads.get(key)
        translate = translations_for(request)
        if job is None or job.review is None:
            raise HTTPException(404, translate("lists.gone"))
        fields = await read_form(request)
        history = self._follower.history
        url = f"{PATH}/{key}"
        offer = describe_outside_dates(history, self._config, job, actor_of(current_user(request)), translate)
        # The terms may have changed since the button named one.
        if offer is None or offer.other_term is None or offer.other_term.name != fields.get("periodo"):
            return RedirectResponse(url, 303)
        term, year = offer.other_term
        if year and (failure := await open_year(request, history, self._config, self._command_sender, year, url)):
            return failure
        # "First day" was that of the earlier term.
        return await self.handle_upload(request, FormData({**job.review.same_file_form, "periodo": term, "desde": ""}))

    async def show_preview(self, request: Request) -> Response:
        job = self._uploads.get(request.path_params["key"])
        if job is None:
            raise HTTPException(404, translations_for(request)("lists.gone"))
        if not job.parsed_file.has_hours:
            await job.wait_for_preview()
        if job.planning_progress is not None or job.is_sending:
            return self._render_import(request, job)
        return await get_site_context(request).page_workers.render_in_worker(partial(self._render_import, request, job))

    def _faculty_choices(self, request: Request) -> dict[int, str]:
        faculties = requestable_faculties(self._config, actor_of(current_user(request)))
        return ordered_faculties(faculties, self._follower.history)

    def _render_import(self, request: Request, job: ImportJob) -> Response:
        """Render an import: its progress, its preview, or its results once sending has ended."""
        translate = translations_for(request)
        title_key = "imports.between_terms.title" if is_year(self._follower.history, job.term) else "imports.title"
        title = translate(title_key, file=job.name, term=job.term)
        if job.planning_progress is not None or job.is_sending:
            return render_template(request, "rooms/import_preview.html", job=job, title=title, is_busy=True)
        person = current_user(request)
        rooms = {cell.room.id for cell in self._map_builder.get_room_map(job.term).cells}
        view = ImportView(job, self._config, self._follower, rooms, person, translate)
        history = self._follower.history
        week_numbers = job.review and build_week_numbers_question(job.parsed_file, job.review.same_file_form, translate)
        return render_template(
            request,
            "rooms/import_preview.html",
            job=job,
            title=title,
            is_busy=False,
            key=request.path_params["key"],
            is_operator=operator_principal(person) is not None,
            no_keys=", ".join(_forbidden_faculties(job, self._config, person)),
            **view.values(),
            week_numbers=week_numbers,
            grid=job.grid_list and describe_grid(job.grid_list, translate),
            is_undone=job.submission is not None and was_undone(history, job.submission.import_id),
            schedule_url=self._schedule_url(job),
            publishing_url=publishing_url(history, job.term),
            outside_dates=describe_outside_dates(history, self._config, job, actor_of(person), translate),
            needs_operator=is_year_closed_to(history, actor_of(person), job.term),
        )

    def _schedule_url(self, job: ImportJob) -> str:
        """Return the URL of the day grid on the term's nearest weekday, since a weekend would look empty.

        Most days of a year would look empty too, so there it is the list's first date, as for a grid.
        """
        term = job.term
        calendar = self._map_builder.calendar(term)
        if calendar is not None and (job.grid_list or is_year(self._follower.history, term)):
            times = union(Times.of(request.requirements.times) for request in job.requests)
            if meetings := DatedTimes(times, (), calendar).occurrences():
                return day_url(term, meetings[0].day)
        day = nearest_day(calendar, today())
        if is_weekend(day):
            monday = next_weekday(day, MONDAY)
            friday = monday - timedelta(3)
            day = monday if calendar is None or monday in calendar else nearest_day(calendar, friday)
        return day_url(term, day)

    async def send(self, request: Request) -> Response:
        """Preview again with the user's choices, or start sending. Sending continues if the user leaves the page."""
        job = self._uploads.get(request.path_params["key"])
        person = current_user(request)
        if job is None or job.parsed_file.problems:
            raise HTTPException(404, translations_for(request)("lists.gone"))
        if person is None or _forbidden_faculties(job, self._config, person):
            raise HTTPException(403)
        fields = await read_form(request)
        if job.grid_list and operator_principal(person) is None:  # as for its upload
            raise HTTPException(403)
        if job.grid_list and job.doubt and "otra_lista" in fields:
            return await self.grids.preview_as_other_list(request, job, str(fields["otra_lista"]))
        if job.review and job.doubt and "otra_lista" in fields:
            return await self._read_as_other_list(request, job.review, str(fields["otra_lista"]))
        if job.review and _changes_reading(fields, job.review):
            return await self._read_file_again(request, job.review, fields)
        choices = _read_file_choices(job, job.file_choices if "vista" in fields else FileChoices(), fields)
        if choices != job.file_choices:  # a second reading must not block the event loop
            await run_in_threadpool(job.file_with_room_choice, choices)
        await job.wait_for_preview()
        preview_url = request.url.path + answered_row_fragment(str(fields.get(BUTTON_FIELD, "")))
        if (
            job.planning_progress is not None
            or job.is_sending
            or fields.get("vista", str(job.version)) != str(job.version)
        ):
            return RedirectResponse(preview_url, 303)  # the user has not seen the current preview
        if job.doubt and "misma_lista" in fields:
            job.confirm_new_version()
        is_interrupted = job.submission is not None and not job.submission.is_complete and job.error is None
        is_interrupted |= job.error_code is not None  # it can continue only as a new import
        # A script that ignores the preview has not seen its ticked boxes, so it gets the command's defaults.
        is_unseen = job.version == 1 and job.has_file_choices and "vista" not in fields
        has_new_choices = False
        if not is_interrupted and job.submission is None:
            has_new_choices = _apply_preview_form_choices(job, fields, person, is_unseen)
            has_new_choices |= await apply_grid_choices(job, fields, translations_for(request))
        if is_interrupted or has_new_choices:
            await job.refresh_preview(person.actor)
        elif job.submission is None or job.error is not None:
            await self._send_unless_outdated(request, job, person, is_unseen)
        return RedirectResponse(preview_url, 303)

    async def _read_as_other_list(self, request: Request, review: FileReview, name: str) -> Response:
        """Redirect to a new preview under another name. The earlier choices concerned another list's bookings."""
        if not Access.PROGRAMS.allows(current_user(request)):  # as for an upload
            raise HTTPException(403)
        return await self.handle_upload(request, FormData({**review.same_file_form, "lista": name, "anterior": ""}))

    async def _read_file_again(self, request: Request, review: FileReview, fields: FormData) -> Response:
        """Redirect to a new preview with the form's answers about columns, and its other choices."""
        if not Access.PROGRAMS.allows(current_user(request)):  # as for an upload
            raise HTTPException(403)
        answers = [field for field in fields.multi_items() if field[0] in ANSWER_FIELDS]
        choices = [field for field in fields.multi_items() if field[0] not in ANSWER_FIELDS]
        form = {**review.same_file_form, "pendientes": urlencode(choices)}
        form |= {name: str(fields[name]) for name in (*WeekNumbersFields._fields, "todo") if name in fields}
        return await self.handle_upload(request, FormData([*form.items(), *answers]))

    async def _send_unless_outdated(
        self, request: Request, job: ImportJob, person: SignedInUser, is_unseen: bool
    ) -> None:
        if is_unseen and job.submission is None:
            await job.refresh_preview(person.actor)
            await job.wait_for_preview()
            if job.planning_progress is not None or job.submission is not None:
                return
        if (
            job.preview is None
            or job.exceeded_limit is not None
            or job.term_refusal is not None
            or job.doubt is not None
        ):
            return
        if self._is_preview_outdated(job, person):
            await job.refresh_preview(person.actor)
            job.was_outdated = True
        else:
            await self._start_sending(request, job, person)

    def _is_preview_outdated(self, job: ImportJob, person: SignedInUser) -> bool:
        """Return whether a preview's changes were made for another role, or would overwrite a newer correction."""
        preview = job.require_preview()
        if job.submission is None and has_outdated_answer(job, self._follower.history):
            return True
        if not (preview.changed_rows or preview.withdrawn_bookings) or not may_change_bookings(person.actor, preview):
            return False
        if job.options.by_faculty != (operator_principal(person) is None):
            return True
        return job.submission is None and bool(sections_corrected_since_preview(self._follower.history, preview))

    async def _start_sending(self, request: Request, job: ImportJob, person: SignedInUser) -> None:
        try:
            require_permission(person.actor, job.require_preview())
        except Forbidden:
            raise HTTPException(403) from None
        PageAction(request, "sent a list of requests", term=job.term, requests=len(job.requests)).record()
        job.actor = person.actor
        submission = job.submission or job.prepare_submission(sender_for_user(self._config, self._follower, person))
        job.is_sending, job.error, job.refusal, job.mismatches, job.was_outdated = True, None, None, [], False
        store = FileStore(self._directory)
        await job.store_file(store)
        sending = threading.Thread(target=_send_import_job, args=(job, submission, store), daemon=True)
        sending.start()
        await run_in_threadpool(sending.join, SENDING_PATIENCE_S)


def _changes_reading(fields: FormData, review: FileReview) -> bool:
    """Return whether the preview's form has new answers about the file's columns, values, weeks or past days."""
    if "todo" in fields and "todo" not in review.same_file_form:
        return True
    shown = WeekNumbersFields.of(review.same_file_form)
    chosen = WeekNumbersFields.of(fields) if "semanas" in fields else shown
    has_new_weeks = (chosen.numbering, chosen.counts_from_date) != (shown.numbering, shown.counts_from_date)
    return has_new_weeks or read_answers(fields, Answers(), REQUEST_FILES) != Answers()


def _apply_preview_form_choices(job: ImportJob, fields: FormData, person: SignedInUser, is_unseen: bool) -> bool:
    """Apply the choices of the preview's form, and return whether the user must see a new preview before sending."""
    old_options = job.options
    old_choices = FileChoices() if is_unseen else job.file_choices
    job.options = _read_options(old_options, fields, person)
    if BUTTON_FIELD in fields:
        apply_answer(job, str(fields[BUTTON_FIELD]), person.actor)
    choices = _read_file_choices(job, old_choices, fields)
    if choices != job.file_choices:
        job.file_choices = choices
        job.apply_file_choices()
    buttons = _PREVIEW_FIELDS if "completo" in fields else {*_PREVIEW_FIELDS, "juntos", "aulas"}
    return (job.options, choices) != (old_options, old_choices) or not buttons.isdisjoint(fields)


def _has_boxes(fields: FormData, *buttons: str) -> bool:
    """Return whether an absent checkbox is unticked. The page posts all boxes; a script posts those of one button."""
    return any(name in fields for name in ("completo", *buttons))


def _read_options(options: ImportOptions, fields: FormData, person: SignedInUser | None) -> ImportOptions:
    if operator_principal(person) is None and any(name in fields for name in ("mover", "conserva", "sobrecupo")):
        raise HTTPException(403)
    if _has_boxes(fields, "planear"):
        options = options._replace(
            ignore_order="sin_orden" in fields, move="mover" in fields, spread="repartir" in fields
        )
    if _has_boxes(fields, "sobrecupo", "casillas"):
        options = options._replace(over_capacity=_ticked_rows(fields, "conserva"))
    choice = fields.get("cambios")
    if _has_boxes(fields):
        options = options._replace(releases_missing="liberar" in fields)
        if not choice and ("agregar" in fields) != (not options.changes_bookings):
            choice = "agregar" if "agregar" in fields else "aplicar"
    if _has_boxes(fields, "conflictos", "faltantes"):
        releases = fields["faltantes"] == "liberar" if "faltantes" in fields else options.releases_missing
        options = options._replace(overruled=_ticked_rows(fields, "gana"), releases_missing=releases)
    if choice:
        replaces = {"reemplazar": True, "aplicar": None}.get(str(choice), False)
        options = options._replace(replaces=replaces, adopts=bool(replaces), overruled=frozenset(), answers=())
    return options


def _read_file_choices(job: ImportJob, choices: FileChoices, fields: FormData) -> FileChoices:
    is_ticked = fields.get("aulas") == "conservar"
    keeps_rooms = None if job.file_choices.keeps_rooms is None and is_ticked == job.keeps_rooms else is_ticked
    combines = fields.get("juntos") == "1"
    if _has_boxes(fields, "elegidas"):
        return FileChoices(keeps_rooms, combines, "choques" in fields, "todas_aulas" in fields)
    if "juntos" in fields:
        choices = choices._replace(combines_sections=combines, combines_clashes=combines)
    return choices._replace(keeps_rooms=keeps_rooms) if "aulas" in fields else choices


def _ticked_rows(fields: FormData, name: str) -> frozenset[int]:
    return frozenset(int(index) for index in map(str, fields.getlist(name)) if index.isdecimal() and len(index) < 10)


def _send_import_job(job: ImportJob, submission: BulkSubmission, store: FileStore) -> None:
    """Submit an import's requests in a background thread. Errors are stored in the job."""
    try:
        job.send(submission, is_unattended=False)
    except ImportRefused as error:
        job.error = str(error)
        job.error_code = error.code
    except (EsError, OSError, OperationError) as error:
        logging.getLogger(__name__).warning("could not finish an import: %s", error)
        job.error = str(error)
    finally:
        if job.stored_key and job.submission is not None and job.submission.import_id:
            store.record_import(job.stored_key, job.submission.import_id)
        job.is_sending = False
