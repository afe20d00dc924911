"""Import room requests from a file, one request per row."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import Final
from uuid import UUID, uuid5

from nodes.imports.columns import FACULTY, Column
from nodes.imports.files.diagnostics import Diagnostic, Diagnostics, InvalidImportFile
from nodes.imports.files.tables import read_source
from nodes.imports.meeting_rows import passed_times
from nodes.imports.request_rows import WISHES as WISHES
from nodes.imports.request_rows import ParsedRequestRow, RequestRowParser
from nodes.imports.sections import SkippedRow, find_sections, read_sections
from nodes.imports.table_detection import find_listing
from projections.rooms.planning.preview import ImportedRequest

_ID_NAMESPACE: Final = UUID("5a4f9f1c-6d0e-5d0e-9a55-0f3f2f1f7c11")
"""The UUIDv5 namespace of the transaction ids."""


@dataclass(frozen=True, slots=True)
class RequestImport:
    """The requests of an import file, in file order. Send none of them if there are any errors (`problems`).

    A file of sections never has `problems`; its invalid rows are in `left_out` instead. `typed` maps each transaction
    id to the original text of the meeting times.
    """

    columns: Sequence[Column]
    wishes: Sequence[ImportedRequest]
    notes: Sequence[Diagnostic]
    problems: Sequence[Diagnostic]
    left_out: Sequence[SkippedRow] = ()
    typed: Mapping[str, str] = field(default_factory=dict)

    @property
    def has_hours(self) -> bool:
        """Whether the file lists sections with meeting times."""
        return bool(self.typed or self.left_out)


def read_wishes(
    data: bytes,
    term: str,
    faculties: Mapping[int, str],
    *,
    faculty_id: int | None = None,
    columns: str | None = None,
    sheets: Sequence[str] = (),
    apart: bool = False,
    first_day: date | None = None,
) -> RequestImport:
    """Read requests from a CSV file or spreadsheet. Raise `InvalidImportFile` if it contains no table of requests.

    faculties: Faculty names by id.
    faculty_id: The faculty of rows that do not name one.
    columns: The fields in column order, overriding the header (`faculty,program,-,seats`).
    sheets: The sheets to read together. By default, the longest sheet with a program column is read.
    apart: Make each row with meeting times a separate request, instead of one room for all meetings of a section.
    first_day: The first day of the term, needed to convert dates to term weeks.
    """
    source = read_source(data)
    found = find_sections(source, columns, sheets, first_day)
    listing = find_listing(source, WISHES, columns, sheets) if found is None else found[0]
    if faculty_id is None and listing.place(FACULTY) is None and all(row.sheet is None for row in listing.rows):
        raise InvalidImportFile(Diagnostic("no_faculty"))
    if found is None and columns is None and (ignored := passed_times(listing)):
        # Refuse to ignore a column of times: each row would then get its rooms for the whole week.
        title, cell, fields = ignored
        raise InvalidImportFile(Diagnostic("passed_times", (title, cell)), ",".join(fields))
    reader, problems, ids = RequestRowParser(listing, faculties, faculty_id), Diagnostics(), _TransactionIds(term)
    typed: dict[str, str] = {}
    left_out: Sequence[SkippedRow] = ()
    if found is None:
        asked = [(row.line, asked) for row in listing.rows if (asked := reader.asked(row, problems))]
        wishes = [ImportedRequest(line, ids.id_of(request), *request) for line, request in asked]
    else:
        sections, left_out = read_sections(*found, reader, apart=apart)
        wishes = [ImportedRequest(row.line, ids.id_of(asked), *asked) for row, asked, _ in sections]
        typed = {wish.transaction_id: section.typed for wish, section in zip(wishes, sections, strict=True)}
    if not wishes and not left_out and not problems.all():
        raise InvalidImportFile(Diagnostic("nothing", ("request",)))
    return RequestImport(listing.columns, wishes, reader.notes.all(), problems.all(), left_out, typed)


def one_section(asked: ParsedRequestRow, typed: str, term: str) -> RequestImport:
    """Build an import that consists of a single request with meeting times."""
    wish = ImportedRequest(1, _TransactionIds(term).id_of(asked), *asked)
    return RequestImport((), [wish], (), (), typed={wish.transaction_id: typed})


class _TransactionIds:
    """Derive transaction ids for one term. A request gets the same id every time its file is read."""

    def __init__(self, term: str) -> None:
        self._term = term
        self._occurrences: Counter[str] = Counter()

    def id_of(self, asked: ParsedRequestRow) -> str:
        fit: tuple[object, ...] | None = asked.fit
        if asked.fit is not None and not asked.fit.hours:
            fit = asked.fit[:3]  # keep the ids from older versions, which did not read meeting times or sections
        content = json.dumps([self._term, *asked[:-1], fit], ensure_ascii=False)
        self._occurrences[content] += 1
        return str(uuid5(_ID_NAMESPACE, f"{self._occurrences[content]} {content}"))
