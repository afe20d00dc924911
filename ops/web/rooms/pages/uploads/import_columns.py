"""The pages on which the user chooses the encoding, columns and sheets of a file, without uploading it again.

Their forms post to the same address as the upload form, with the key of the stored file in place of the file.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Final, NamedTuple

from starlette.datastructures import FormData, UploadFile
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import Response

from ops.lists.answers.meanings import REQUEST_MEANINGS, ROOM_MEANINGS, Answers
from ops.lists.answers.summary import ColumnTable
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.files.encodings import UndecodableFile
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import ROLES
from ops.lists.rooms import RoomImport
from ops.lists.tables.cells import parse_whole_number
from ops.lists.tables.columns import ROOMS
from ops.lists.tables.table_detection import ALL_SHEETS
from ops.text.formatting import printable_text
from ops.times.durations import DURATION_MINUTES_MAX
from ops.web.actions.uploads import FileReview, Uploads
from ops.web.rooms.pages.uploads.import_values import ANSWER_FIELDS, FileKind, build_column_form, read_answers
from ops.web.routes import Access, PageRoute
from ops.web.server import render_template, translations_for
from ops.web.views.localization import import_error_in_words, sheet_names_from_form

FILES_MAX: Final = 20
"""The number of entries that each upload form keeps in memory. Entries for the same upload share its content."""

_FILE_FIELDS: Final = ("archivo", "guardado", "codificacion", "columnas", "hojas", "hoja", *ANSWER_FIELDS)
"""The form fields that describe the file. All others are options, which are carried from page to page."""

ROOM_FILES: Final = FileKind("/periodos/lista", ROOMS.roles, ROOM_MEANINGS)
REQUEST_FILES: Final = FileKind("/pedir/lista", ROLES, REQUEST_MEANINGS)


class UploadedFile(NamedTuple):
    """An uploaded file and the choices with which it is read.

    columns: The roles that the user typed in column order, if any.
    table: How the file was last read.
    lacks_ends: Whether some rows have a start but no end, so that the page asks for a duration.
    earlier_answers: The answers before the latest form, which still apply if the new ones are invalid.
    """

    name: str
    data: bytes
    options: Mapping[str, str]
    columns: str | None = None
    sheets: Sequence[str] = ()
    table: ColumnTable = ColumnTable()
    lacks_ends: bool = False
    answers: Answers = Answers()
    earlier_answers: Answers = Answers()
    encoding: str | None = None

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
        self._file_kind = kind
        self._faculties = faculties
        self._uploaded_files: Uploads[UploadedFile] = Uploads(FILES_MAX)

    def build_route(self) -> PageRoute:
        """Return the route of the page to which previews link."""

        async def show_column_page(request: Request) -> Response:
            file = self._require_stored_file(request, request.path_params["key"])
            choices = {name: request.query_params.get(name, "") for name in ("anterior", "pendientes")}
            return self._render_page(request, file._replace(options={**file.options, **choices}))

        return PageRoute(self._file_kind.path + "/{key}/columnas", show_column_page, Access.STAFF)

    async def read_uploaded_file(self, request: Request, form: FormData) -> UploadedFile | None:
        """Return the file that a form uploads or refers to, with the form's choices, or None if it has no file."""
        options = {name: str(value) for name, value in form.items() if name not in _FILE_FIELDS}
        upload = form.get("archivo")
        columns = str(form.get("columnas", "")) or None
        if isinstance(upload, UploadFile) and upload.filename:
            data = await upload.read()
            await upload.close()
            answers = Answers(keeps_columns=columns is not None)
            return UploadedFile(upload.filename, data, options, columns, sheet_names_from_form(form), answers=answers)
        if "guardado" not in form:
            return None
        file = self._require_stored_file(request, str(form["guardado"]))
        if "codificacion" in form:
            file = file._replace(encoding=str(form["codificacion"]))
        sheets = list(map(str, form.getlist("hoja"))) or sheet_names_from_form(form)
        shown_sheets = file.table.selected_sheets[:1]
        if "hoja" in form and shown_sheets and shown_sheets[0] not in sheets:  # the choices were for another sheet
            return UploadedFile(file.name, file.data, options, sheets=sheets, encoding=file.encoding)
        answers = read_answers(form, file.answers, self._file_kind)
        return file._replace(options=options, sheets=sheets, answers=answers, earlier_answers=file.answers)

    def store_for_review(self, file: UploadedFile, parsed_file: RoomImport | RequestImport) -> FileReview:
        """Keep a file that was read, and return what its preview shows about it."""
        skipped_rows = parsed_file.skipped_rows if isinstance(parsed_file, RequestImport) else ()
        lacks_ends = any(reason.code == "no_end" for row in skipped_rows for reason in row.reasons)
        key = self._uploaded_files.store(file._replace(table=parsed_file.column_table, lacks_ends=lacks_ends))
        form = {**file.options, "guardado": key, "hojas": "\n".join(file.sheets)}
        all_sheets_form = form | {"hojas": ALL_SHEETS} if parsed_file.similar_sheets else {}
        path = self._file_kind.path
        return FileReview(path, f"{path}/{key}/columnas", parsed_file.notes, all_sheets_form, form)

    def render_correctable_error(
        self, request: Request, file: UploadedFile, error: InvalidImportFile
    ) -> Response | None:
        """Return the page with the error, or None if choosing an encoding, columns or sheets cannot correct it."""
        if isinstance(error, UndecodableFile) and error.samples:
            return self._render_encoding_page(request, file, error)
        if error.table is None:
            return None
        return self._render_page(
            request, file._replace(table=error.table, lacks_ends=error.diagnostic.code == "no_end"), error
        )

    def _require_stored_file(self, request: Request, key: str) -> UploadedFile:
        file = self._uploaded_files.get(key)
        if file is None:
            raise HTTPException(404, translations_for(request)("lists.gone"))
        return file

    def _render_encoding_page(self, request: Request, file: UploadedFile, error: UndecodableFile) -> Response:
        return render_template(
            request,
            "rooms/import_encoding.html",
            400,
            action=self._file_kind.path,
            key=self._uploaded_files.store(file),
            file=file,
            error=import_error_in_words(error, translations_for(request)),
            samples={encoding: printable_text(word) for encoding, word in error.samples.items()},
        )

    def _render_page(self, request: Request, file: UploadedFile, error: InvalidImportFile | None = None) -> Response:
        translate = translations_for(request)
        column_form = build_column_form(file.table.columns, self._file_kind, translate)
        return render_template(
            request,
            "rooms/import_columns.html",
            200 if error is None else 400,
            action=self._file_kind.path,
            key=self._uploaded_files.store(file),
            file=file,
            column_form=column_form,
            faculties=self._faculties(request),
            error=error and f"{file.name}: {import_error_in_words(error, translate)}",
            missing_roles=", ".join(column_form.roles[role] for role in error.missing_roles) if error else "",
            lacks_faculty=error is not None and error.diagnostic.code == "no_faculty",
        )
