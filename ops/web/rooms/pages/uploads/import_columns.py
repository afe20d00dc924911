"""The page on which the user chooses the columns and sheets of an uploaded file, without uploading it again.

Its form posts to the same address as the upload form, with the key of the stored file in place of the file.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from itertools import chain, islice, repeat
from typing import Final, NamedTuple

from starlette.concurrency import run_in_threadpool
from starlette.datastructures import FormData, UploadFile
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from nodes.imports import request_rows
from nodes.imports.files.diagnostics import DURATION_OPTION, InvalidImportFile
from nodes.imports.requests import RequestImport
from nodes.imports.rooms import RoomImport
from nodes.imports.tables import columns as fields
from nodes.imports.tables.cells import parse_whole_number
from nodes.imports.tables.columns import IGNORED, ColumnVocabulary, format_columns_option
from nodes.imports.tables.file_outline import read_file_outline
from nodes.imports.tables.table_detection import ALL_SHEETS
from nodes.imports.times.durations import DURATION_MINUTES_MAX
from nodes.imports.values.meanings import Answers
from ops.web.actions.uploads import FileReview, Uploads
from ops.web.rooms.pages.uploads.import_values import VALUE_FIELDS, read_answers
from ops.web.rooms.views.localization import import_error_in_words, sheet_names_from_form
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from projections.rooms.domain.meeting_times import DAYS

FILES_MAX: Final = 20
"""The number of entries that each upload form keeps in memory. Entries for the same upload share its content."""

_FILE_FIELDS: Final = (
    "archivo",
    "guardado",
    "columnas",
    "columna",
    "hojas",
    "hoja",
    "recordar",
    "olvidar",
    *VALUE_FIELDS,
)
"""The form fields that describe the file. All others are options, which are carried from page to page."""


class FileKind(NamedTuple):
    """A kind of import file: the address of its upload form, its known titles, and the fields on offer."""

    path: str
    vocabularies: Sequence[ColumnVocabulary]
    fields: Sequence[str]


ROOM_FILES: Final = FileKind(
    "/periodos/lista",
    (fields.ROOMS,),
    (fields.ROOM, fields.TYPE, fields.BUILDING, fields.SEATS, fields.LABELS, fields.FACULTY, fields.KEPT_FOR),
)
REQUEST_FILES: Final = FileKind(
    "/pedir/lista",
    (request_rows.SECTIONS, request_rows.REQUEST_COLUMNS),
    (
        request_rows.PROGRAM,
        request_rows.CODE,
        request_rows.GROUP,
        request_rows.CRN,
        fields.FACULTY,
        fields.SEATS,
        fields.DAYS,
        fields.HOURS,
        fields.FROM,
        fields.UNTIL,
        request_rows.WEEKS,
        request_rows.DATES,
        request_rows.CLASSROOMS,
        request_rows.LABS,
        request_rows.NEEDS,
        request_rows.PREFERENCES,
        *request_rows.EXTRA_FIELDS,
        *request_rows.WEEKDAYS,
    ),
)


class UploadedFile(NamedTuple):
    """An uploaded file and the choices with which it is read.

    columns: The columns that the user specified, or None to detect them.
    preselected_fields: The field that the page preselects for each column.
    is_detected: Whether `preselected_fields` was detected, rather than specified by the user or guessed after an error.
    lacks_ends: Whether some rows have a start but no end, so that the page asks for a duration.
    earlier_answers: The answers before the latest form, which still apply if the new ones are invalid.
    """

    name: str
    data: bytes
    options: Mapping[str, str]
    columns: str | None = None
    sheets: Sequence[str] = ()
    preselected_fields: Sequence[str] = ()
    is_detected: bool = False
    lacks_ends: bool = False
    answers: Answers = Answers()
    earlier_answers: Answers = Answers()

    @property
    def default_duration_minutes(self) -> int | None:
        """The minutes that the user entered for meetings without an end, if they are valid."""
        minutes = parse_whole_number(self.options.get("duracion", "").strip())
        return minutes if minutes and minutes <= DURATION_MINUTES_MAX else None


class ColumnChooser:
    """Keep the files of one upload form, and render the page for choosing their columns and sheets.

    `faculties` returns the faculties that a user may choose for all rows of a file.
    """

    def __init__(self, kind: FileKind, faculties: Callable[[Request], Mapping[int, str]] = lambda _: {}) -> None:
        self._file_kind, self._faculties = kind, faculties
        self._uploaded_files: Uploads[UploadedFile] = Uploads(FILES_MAX)

    def build_route(self) -> PageRoute:
        """Return the route of the page to which previews link."""

        async def show_column_page(request: Request) -> Response:
            return await self._render_page(request, self._require_stored_file(request, request.path_params["key"]))

        return PageRoute(self._file_kind.path + "/{key}/columnas", show_column_page, Access.STAFF)

    async def read_uploaded_file(self, request: Request, form: FormData) -> UploadedFile | None:
        """Return the file that a form uploads or refers to, with the form's choices, or None if it has no file."""
        options = {name: str(value) for name, value in form.items() if name not in _FILE_FIELDS}
        upload, columns = form.get("archivo"), str(form.get("columnas", "")) or None
        if isinstance(upload, UploadFile) and upload.filename:
            data = await upload.read()
            await upload.close()
            return UploadedFile(upload.filename, data, options, columns, sheet_names_from_form(form))
        if "guardado" not in form:
            return None
        file = self._require_stored_file(request, str(form["guardado"]))
        sheets = list(map(str, form.getlist("hoja"))) or sheet_names_from_form(form)
        if chosen_fields := list(map(str, form.getlist("columna"))):
            # Unchanged columns are detected again, so that sheets may differ in their order of columns.
            is_other_sheet = bool(sheets and file.sheets) and file.sheets[0] not in sheets
            is_detected = chosen_fields == file.preselected_fields and (file.is_detected or is_other_sheet)
            columns = None if is_detected else ",".join(chosen_fields)
        answers = read_answers(form, file.answers)
        return UploadedFile(
            file.name, file.data, options, columns, sheets, answers=answers, earlier_answers=file.answers
        )

    def store_for_review(self, file: UploadedFile, parsed_file: RoomImport | RequestImport) -> FileReview:
        """Keep a file that was read, and return what its preview shows about it."""
        preselected_fields = format_columns_option(parsed_file.columns).split(",")
        skipped_rows = parsed_file.skipped_rows if isinstance(parsed_file, RequestImport) else ()
        lacks_ends = any(reason.code == "no_end" for row in skipped_rows for reason in row.reasons)
        chosen_sheets = "\n".join(file.sheets)
        file = file._replace(sheets=parsed_file.sheets, preselected_fields=preselected_fields, lacks_ends=lacks_ends)
        key = self._uploaded_files.store(file._replace(is_detected=file.columns is None))
        form = {**file.options, "guardado": key, "columnas": file.columns or "", "hojas": chosen_sheets}
        all_sheets_form = form | {"hojas": ALL_SHEETS} if parsed_file.similar_sheets else {}
        path = self._file_kind.path
        return FileReview(path, f"{path}/{key}/columnas", parsed_file.notes, all_sheets_form, form)

    async def render_correctable_error(
        self, request: Request, file: UploadedFile, error: InvalidImportFile
    ) -> Response | None:
        """Return the page with the error, or None if choosing columns or sheets cannot correct it."""
        if error.columns is None:
            return None
        code = error.diagnostic.code
        lacks_ends = code == "no_end" or DURATION_OPTION in (error.required_options or ())
        # If only an option is missing, unchanged columns are detected again.
        lacks_option = code == "no_faculty" or (code == "no_end" and error.required_options is None)
        file = file._replace(
            preselected_fields=error.columns.split(","),
            is_detected=lacks_option and file.columns is None,
            lacks_ends=lacks_ends,
        )
        return await self._render_page(request, file, error)

    def _require_stored_file(self, request: Request, key: str) -> UploadedFile:
        file = self._uploaded_files.get(key)
        if file is None:
            raise HTTPException(404, translations_for(request)("lists.gone"))
        return file

    async def _render_page(
        self, request: Request, file: UploadedFile, error: InvalidImportFile | None = None
    ) -> Response:
        translate = translations_for(request)
        sheets = [error.diagnostic.sheet] if error and error.diagnostic.sheet and not file.sheets else file.sheets
        outline = await run_in_threadpool(read_file_outline, file.data, self._file_kind.vocabularies, sheets)
        preselected_fields = list(islice(chain(file.preselected_fields, repeat(IGNORED)), len(outline.titles)))
        file = file._replace(sheets=outline.selected, preselected_fields=preselected_fields)
        names = dict(translate.table("lists.holds"))
        names |= {field: translate(f"days.{day}") for field, day in zip(request_rows.WEEKDAYS, DAYS, strict=True)}
        return render_template(
            request,
            "rooms/import_columns.html",
            200 if error is None else 400,
            action=self._file_kind.path,
            key=self._uploaded_files.store(file),
            file=file,
            outline=outline,
            may_keep_columns=self._file_kind is REQUEST_FILES,
            choices={IGNORED: translate("lists.passed"), **{field: names[field] for field in self._file_kind.fields}},
            faculties=self._faculties(request),
            error=error and f"{file.name}: {import_error_in_words(error, translate)}",
            lacks_faculty=error is not None and error.diagnostic.code == "no_faculty",
        )
