"""Read a list with what the log knows about its term, and with the answers that earlier imports kept."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date
from functools import partial
from typing import NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.lists.answers.meanings import Answers
from ops.lists.files.tables import DecodedFile, read_candidate_tables
from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.request_import import RequestImport
from ops.lists.request_rows import SECTIONS
from ops.lists.requests import read_list
from ops.lists.tables.table_detection import select_tables
from ops.lists.times.week_numbering import WeekNumbering
from ops.services.imports.default_rooms import read_with_default_rooms
from ops.services.imports.log_access import ImportLog
from ops.services.imports.own_export import OwnExport, find_own_export, read_export_rows
from ops.services.imports.term_for_import import term_details
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.format_levels import SEVENTH_LEVEL
from projections.rooms.history.store import RequestHistory


class ReadOptions(NamedTuple):
    """The options with which a file is read. See `ListOptions`."""

    faculty_id: int | None = None
    columns: str | None = None
    sheets: Sequence[str] = ()
    first_day: date | None = None
    apart: bool = False
    duration: int | None = None
    week_numbers: WeekNumbering | None = None


class ListReader(NamedTuple):
    """The reader of a term's lists. If `saved_answers` is None, it neither uses nor keeps answers.

    `answers_name` is the `list_name` of `ListOptions`.
    """

    term: str
    details: TermDetails
    saved_answers: Sequence[ImportAnswersSaved] | None
    list_name: str = ""
    answers_name: str | None = None
    log: ImportLog | None = None

    @staticmethod
    def for_term(
        history: RequestHistory, config: ClusterConfig | None, term: str, list_name: str | None = ""
    ) -> ListReader:
        """Return the reader of a term. `config` is needed unless the history has the term."""
        details = term_details(history, config, term, list_name)
        answers_name = list_name if history.directory.format_level >= SEVENTH_LEVEL else None
        return ListReader(term, details, history.directory.import_answers, list_name or "", answers_name)

    def with_log(self, log: ImportLog) -> ListReader:
        """Return a reader that recognizes the term's own exports. Other files cause no query."""
        return self._replace(log=log)

    def read(
        self,
        data: bytes | DecodedFile,
        faculties: Mapping[int, str],
        options: ReadOptions,
        answers: Answers | None = None,
        *,
        cross_listing: bool = True,
        by_room: bool | None = False,
    ) -> RequestImport:
        """Read a file. If `by_room` is None, the bookings decide for each section. Raises InvalidImportFile."""
        source = read_candidate_tables(data) if isinstance(data, bytes) else data
        export = self._find_own_export(source, options, answers or Answers())
        list_options = ListOptions(
            self.term,
            faculties,
            details=self.details,
            saved_answers=self.saved_answers,
            list_name=self.answers_name,
            cross_listing=cross_listing,
            is_own_export=export is not None,
            **options._asdict(),
        )

        def read_file(by_room: bool, ignored_rooms: frozenset[tuple[int, str]] = frozenset()) -> RequestImport:
            read = partial(
                read_list, source, replace(list_options, by_room=by_room, ignored_rooms=ignored_rooms), answers
            )
            return read() if export is None else replace(export.to_import(read), file_sha256=source.sha256)

        return read_with_default_rooms(read_file, self.details.room_records) if by_room is None else read_file(by_room)

    def _find_own_export(self, source: DecodedFile, options: ReadOptions, answers: Answers) -> OwnExport | None:
        if self.log is None or not any(any(read_export_rows(table)) for table in source.tables):
            return None
        tables, _ = select_tables(source, SECTIONS, options.sheets)
        sheets = [list(read_export_rows(table)) for table in tables]
        if not all(sheets):
            return None
        rows = [row for sheet in sheets for row in sheet]
        has_answers = any(answers) or bool(options.columns)
        return self.log.query_in_child(
            partial(find_own_export, term=self.term, list_name=self.list_name, rows=rows, has_answers=has_answers)
        )
