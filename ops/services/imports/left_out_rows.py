"""Describe the rows that imports left out, for every front end."""

from collections.abc import Iterator
from datetime import date
from typing import Annotated

from msgspec import Meta, Struct

from ops.diagnostic import Diagnostic
from ops.text.diagnostics import diagnostic_in_words
from ops.text.translations import Translations
from projections.rooms.directory.left_out_rows import LeftOutRow
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.left_out_rows import current_left_out_rows
from projections.rooms.queries.visibility import UNRESTRICTED, Reader


class LeftOutEntry(Struct):
    """A row that the latest import of its list left out. Only a later import can settle it."""

    faculty: Annotated[int | None, Meta(description="Null if the row names no known faculty.")]
    list: Annotated[str, Meta(description="The name of its list.")]
    name: str
    times: Annotated[str, Meta(description="As the list states them.")]
    reason: Annotated[str, Meta(description="The cause in words.")]
    count: Annotated[int, Meta(description="1, unless the entry stands for the rest of a list with very many.")] = 1


def list_left_out_entries(
    history: RequestHistory, term: str, today: date, translate: Translations, reader: Reader = UNRESTRICTED
) -> list[LeftOutEntry]:
    """Return the entries that the reader may see. A term that is closed or over has none."""
    if term in history.terms:
        calendar = history.terms[term].calendar_at(history.seq)
        if history.terms[term].closed_seq is not None or (calendar is not None and calendar.last < today):
            return []
    entries = _describe_records(history, term, translate)
    return [entry for entry in entries if reader.reads_everything or entry.faculty in reader.faculty_ids]


def _describe_records(history: RequestHistory, term: str, translate: Translations) -> Iterator[LeftOutEntry]:
    for record in current_left_out_rows(history, term).values():
        for row in record.rows:
            name = row.name or translate("left_out.no_name")
            yield LeftOutEntry(row.faculty_id or None, record.list_name, name, row.times, _reason_of(row, translate))
        if count := record.omitted_count:
            name = translate("left_out.omitted", count=count)
            yield LeftOutEntry(record.faculty_id, record.list_name, name, "", translate("left_out.see_preview"), count)


def _reason_of(row: LeftOutRow, translate: Translations) -> str:
    # Another release may have recorded a code that this one lacks.
    known_remarks = translate.table("lists.remarks")
    remarks = [Diagnostic(*remark) for remark in row.remarks if remark.code in known_remarks]
    if text := "; ".join(diagnostic_in_words(remark, translate) for remark in remarks):
        cause = f"{text[0].upper()}{text[1:].removesuffix('.')}."
    else:
        causes = translate.table("questions.causes")
        cause = causes.get(row.cause, causes["other"])
    return f"{cause} {translate('left_out.booking_stays' if row.has_booking else 'left_out.not_booked')}"
