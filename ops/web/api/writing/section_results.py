"""The response to a section list: each row's result, and the allocated sections that the list lacks."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cache
from typing import Annotated, Literal, cast

import msgspec
from msgspec import Meta

from nodes.imports.faculty_lookup import FacultyResolver
from nodes.imports.files.diagnostics import Diagnostic
from nodes.imports.section_spelling import name_key
from nodes.rooms.wire import res_of
from nodes.rooms.wire.schema import Res
from ops.rooms.services.bulk_submit import rooms_now
from ops.rooms.services.new_requests import booked_times
from ops.text.changed_rows import change_in_words
from ops.text.effects import summary_of
from ops.text.translations import texts_of
from ops.web.api.writing.replies import Receipt, reason_of, receipt_of
from ops.web.api.writing.section_list_parser import ParsedList, Section, cell_text
from projections.rooms.commands import ACCEPTED
from projections.rooms.domain.requirements import ANY
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.changed_rows import names_of
from projections.rooms.planning.preview import ListPreview, PreviewRow
from projections.rooms.queries.placements import PlacedSection

_Status = Literal["ACCEPTED", "DENIED", "CANCELED", "INVALID", "UNCLEAR"]


class SectionResult(msgspec.Struct):
    """The result of one row. If its change is DENIED, the section keeps its rooms and earlier times."""

    id: int | str | None
    status: _Status
    transaction_id: str | None
    rooms: Annotated[list[str], Meta(description="The section's current rooms.")]
    reason: str | None
    receipt: Receipt | None
    notes: Annotated[list[str], Meta(description="Warnings for people, such as a room that is too small.")]
    dates: Annotated[str | None, Meta(description="The section's meetings in words, if the term has dates.")] = None


class MissingSection(msgspec.Struct):
    """An allocated section of the list's faculties that the list lacks. It is not released."""

    faculty_id: int
    transaction_id: str
    program: str
    group: str | None
    rooms: list[str]


class ImportResult(msgspec.Struct):
    counts: Annotated[dict[str, int], Meta(description="The number of rows with each status that occurs.")]
    missing: list[MissingSection]
    sections: list[SectionResult]


def import_result(
    rows: Sequence[Section], parsed_list: ParsedList, previews: Sequence[ListPreview], results: Mapping[str, Res],
    missing: list[MissingSection],
) -> ImportResult:  # fmt: skip
    """Return each row's entry in `results` or, if it was not sent, its previewed result.

    `previews` has the first plan and any later ones, which no longer know what the first one changed.
    """
    entries = []
    for index, row in enumerate(rows):
        if (request := parsed_list.request_of.get(index)) is None:
            entries.append(SectionResult(row.id, "UNCLEAR", None, [], parsed_list.unclear[index], None, []))
            continue
        calendar, preview_row = previews[-1].calendar, previews[-1].rows[request]
        response = results.get(preview_row.wish.transaction_id) or res_of(preview_row.result, None)
        notes = [*parsed_list.notes.get(index, ()), *_notes(previews[0].rows[request], calendar)]
        entries.append(_entry(row, preview_row, response, notes, calendar))
    return ImportResult(dict(Counter(entry.status for entry in entries)), missing, entries)


def add_dates(
    response: ImportResult, preview: ListPreview, sections: Sequence[PlacedSection], ignored_notes: Mapping[str, str]
) -> None:
    """Add the booked dates of each accepted row: those in `sections`, or else the previewed ones."""
    requirements_by_id = {row.wish.transaction_id: row.wish.fit or ANY for row in preview.rows}
    requirements_by_id |= {section.transaction_id: section.fit for section in sections}
    describe = cache(lambda times: summary_of(times, texts_of("en")))
    # Notes on corrections have no row of their own.
    general_notes = {note for key, note in ignored_notes.items() if key not in requirements_by_id}
    for entry in response.sections:
        if entry.status == ACCEPTED and entry.transaction_id is not None:
            times = booked_times(requirements_by_id.get(entry.transaction_id), preview.calendar)
            entry.dates = None if times is None else describe(times)
            entry.notes += filter(None, (ignored_notes.get(entry.transaction_id), *general_notes))


def _entry(
    row: Section, preview_row: PreviewRow, response: Res, notes: list[str], calendar: TermCalendar | None
) -> SectionResult:
    translate, status = texts_of("en"), cast(_Status, response.status)
    if preview_row.is_refused:
        rooms = list(dict.fromkeys(room for allocation in preview_row.former for room in allocation.rooms))
        reason = change_in_words(preview_row, calendar, translate)
        return SectionResult(row.id, status, preview_row.former[0].transaction_id, rooms, reason, None, notes)
    if preview_row.is_released and status == ACCEPTED:
        return SectionResult(
            row.id, "CANCELED", response.transaction_id, [], translate("plan.causes.released"), None, notes
        )
    rooms = list(rooms_now(response))
    return SectionResult(
        row.id, status, response.transaction_id, rooms, reason_of(response), receipt_of(response.receipt), notes
    )


def _notes(preview_row: PreviewRow, calendar: TermCalendar | None) -> Iterator[str]:
    yield from (str(Diagnostic("gone", (label,))) for label in preview_row.gone)
    if preview_row.has_other_features:
        yield str(Diagnostic("other_features"))
    if preview_row.has_other_times and preview_row.is_known:
        yield str(Diagnostic("rounded_dates"))
    if preview_row.too_small:
        yield change_in_words(preview_row, calendar, texts_of("en"))


def missing_sections(
    allocated_sections: Sequence[PlacedSection], faculty_ids: Collection[int], unclear_rows: Sequence[Section],
    preview_rows: Sequence[PreviewRow], faculties: FacultyResolver,
) -> list[MissingSection]:  # fmt: skip
    """Return the sections of these faculties that no row names.

    A script may release them, so an unclear row protects every section that it could mean. Requests without meeting
    times are not sections.
    """
    listed_names = {
        (row.wish.faculty_id, name) for row in preview_rows for name in names_of(row.wish.program, row.wish.fit)
    }
    all_names = {name for _, name in listed_names}
    listed_ids = {row.wish.key for row in preview_rows}
    listed_ids |= {
        (allocation.faculty_id, allocation.transaction_id) for row in preview_rows for allocation in row.former
    }
    unclear_names = {
        (faculties.number(cell_text(row.faculty)), name_key(cell_text(f"{row.program} {cell_text(row.group)}")))
        for row in unclear_rows
    }

    def is_listed(section: PlacedSection, name: str) -> bool:
        if section.fit.also:  # the other names may be those of other faculties
            return name in all_names or any(
                (faculty_name, name_key(name)) in unclear_names for faculty_name in (None, *faculties.names)
            )
        key = name_key(name)
        return (section.faculty_id, name) in listed_names or not unclear_names.isdisjoint(
            {(None, key), (section.faculty_id, key)}
        )

    return [
        MissingSection(
            section.faculty_id,
            section.transaction_id,
            section.program,
            section.fit.group or None,
            list(dict.fromkeys(room for room, _ in section.placements)),
        )
        for section in allocated_sections
        if section.faculty_id in faculty_ids
        and section.fit.hours
        and (section.faculty_id, section.transaction_id) not in listed_ids
        and not any(is_listed(section, name) for name in section.names)
    ]
