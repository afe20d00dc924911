"""Read a list with what the log knows about its term, and with the answers that earlier imports kept."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import date
from typing import NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.lists.files.tables import DecodedFile
from ops.lists.requests import RequestImport, TermDetails, read_requests
from ops.lists.values.meanings import Answers
from ops.services.imports.term_for_import import term_details
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.format_levels import POSITIONS_LEVEL, SETTINGS_LEVEL, TABLES_LEVEL
from projections.rooms.history.store import RequestHistory


class ReadOptions(NamedTuple):
    """The options with which a file is read. See `read_requests`."""

    faculty_id: int | None = None
    columns: str | None = None
    sheets: Sequence[str] = ()
    first_day: date | None = None
    apart: bool = False
    duration: int | None = None


class ListReader(NamedTuple):
    """The reader of a term's lists. `saved_answers` is None if there is no log, or it cannot keep answers yet."""

    term: str
    details: TermDetails
    saved_answers: Sequence[ImportAnswersSaved] | None
    keeps_titles: bool
    keeps_tables: bool = False

    @staticmethod
    def for_term(
        history: RequestHistory | None, config: ClusterConfig | None, term: str, list_name: str | None = ""
    ) -> ListReader:
        """Return the reader of a term. `config` is needed unless the history has the term."""
        level = 0 if history is None else history.directory.format_level
        saved_answers = history.directory.import_answers if history is not None and level >= POSITIONS_LEVEL else None
        details = term_details(history, config, term, list_name)
        return ListReader(term, details, saved_answers, level >= SETTINGS_LEVEL, level >= TABLES_LEVEL)

    def read(
        self,
        data: bytes | DecodedFile,
        faculties: Mapping[int, str],
        options: ReadOptions,
        answers: Answers | None = None,
        *,
        cross_listing: bool = True,
        by_room: bool = False,
    ) -> RequestImport:
        """Read a file. Raises InvalidImportFile."""
        return read_requests(
            data,
            self.term,
            faculties,
            answers=answers,
            details=self.details,
            saved_answers=self.saved_answers,
            keeps_titles=self.keeps_titles,
            keeps_tables=self.keeps_tables,
            cross_listing=cross_listing,
            by_room=by_room,
            **options._asdict(),
        )
