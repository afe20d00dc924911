"""Lay out the results of an import for its page: problems and changes first, and the other rows folded away."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from operator import attrgetter
from typing import Any, Final, NamedTuple

from nodes.config.cluster import ClusterConfig
from nodes.imports.columns import IGNORED
from ops.rooms.services.bulk_submit import rooms_now
from ops.rooms.services.import_results import ImportReport, RowKind, RowResult
from ops.text.dates import requested_in_words
from ops.text.diagnostics import SHOWN_LINES, diagnostics_in_words
from ops.text.import_plans import (
    could_moves_help,
    first_day_in_words,
    full_slots_in_words,
    gain_of_ignoring_order,
    outcome_in_words,
    quality_in_words,
    section_name,
    unrelated_list_warning,
)
from ops.text.meeting_times import unbroken
from ops.text.refusals import in_words
from ops.text.requests import asked_in_words, rooms_in_words
from ops.text.room_ranges import shortened
from ops.text.row_changes import cross_listing_in_words
from ops.text.translations import Translations
from ops.web.authentication import SignedInUser
from ops.web.rooms.actions.imports import ImportJob, may_change_faculty, may_replace
from ops.web.rooms.live.log_follower import LogFollower
from ops.web.rooms.views.localization import held
from projections.rooms.domain.requirements import ANY
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview_results import ListPreview

SHOWN_MAX: Final = 25
"""The number of rows of one group that are shown unfolded."""

FOLDED_MAX: Final = 2_000
"""The number of further rows that a page holds for one group, which keeps it usable in a browser."""


class TableRow(NamedTuple):
    """A row's result with its texts. `choice` is the row's index if the user may let it win its conflict."""

    result: RowResult
    description: str
    typed: str
    rooms: str
    former_rooms: str
    number: int | None = None
    faculty: str = ""
    preference: str = ""
    had: int = 0
    choice: int | None = None
    is_chosen: bool = False


class RowGroup(NamedTuple):
    shown: Sequence[TableRow]
    folded: Sequence[TableRow]
    omitted: int


class ImportView:
    """The values for the page of an import that is neither being planned nor sent."""

    def __init__(
        self, job: ImportJob, config: ClusterConfig, follower: LogFollower, rooms: Collection[str],
        person: SignedInUser | None, translate: Translations,
    ) -> None:  # fmt: skip
        self._job, self._follower, self._rooms, self._person, self._translate = job, follower, rooms, person, translate
        self._faculties = config.faculty_names()
        self._report = report = ImportReport(job.parsed_file, job.preview, translate, job.submission)
        self._indexes = {id(result): index for index, result in enumerate(report.rows)}
        self._typed = {
            id(result): row.typed for result, row in zip(report.unclear, job.parsed_file.left_out, strict=True)
        }
        self._shows_faculties = not job.parsed_file.has_hours

    def values(self) -> dict[str, Any]:
        job, report, translate = self._job, self._report, self._translate
        parsed_file, preview, groups = job.parsed_file, job.preview, self._groups()
        pending = len(parsed_file.requests if preview is None else preview.pending)
        withdrawn = 0 if preview is None else len(preview.withdrawn)
        changed_rows = (*groups["changes"].shown, *groups["changes"].folded)
        return {
            "counts": report.counts,
            "groups": groups,
            "plan": self._plan(preview) if preview and not job.submission else None,
            "pending": pending,
            "withdrawn": withdrawn,
            "has_effect": bool(pending or withdrawn),
            "has_choices": any(row.choice is not None for row in changed_rows),
            "may_replace": preview is None or may_replace(self._person, preview),
            "may_release": all(
                may_change_faculty(self._person, row.faculty_id) for row in (preview.missing if preview else ())
            ),
            "offers_rooms": report.offers_rooms,
            "kept_rooms": sum(self._preference(row) == "" for row in report.rows) if job.keeps_rooms else 0,
            "halted": self._why_halted(),
            "differing": list(self._differences()),
            "row_notes": list(self._row_notes()),
            "columns": held(parsed_file.columns, translate),
            "unused": ", ".join(
                column.title for column in parsed_file.columns if column.field == IGNORED and column.title
            ),
            "notes": diagnostics_in_words(parsed_file.notes, translate),
            "problems": diagnostics_in_words(parsed_file.problems, translate),
            "combined": [cross_listing_in_words(group, translate) for group in report.newly_combined],
            "combinable": [cross_listing_in_words(group, translate) for group in parsed_file.combinable],
            "sentence": lambda text: text[:1].upper() + text[1:],
        }

    def _groups(self) -> dict[str, RowGroup]:
        rows = self._report.by_kind
        refused = [row for row in rows[RowKind.UNPLACED] if row.former_rooms]
        changes = [*rows[RowKind.CONFLICTING], *refused, *rows[RowKind.CHANGED], *rows[RowKind.MISSING]]
        unplaced = sorted(rows[RowKind.UNPLACED], key=attrgetter("is_repeated"))
        return {
            "displaced": self._group(self._report.displaced, SHOWN_MAX),
            "changes": self._group(changes, SHOWN_MAX),
            "unclear": self._group(rows[RowKind.UNCLEAR], SHOWN_MAX),
            "unplaced": self._group(unplaced, SHOWN_MAX),
            "new": self._group(rows[RowKind.NEW], SHOWN_MAX),
            "unchanged": self._group(rows[RowKind.UNCHANGED], 0),
        }

    def _group(self, results: Sequence[RowResult], shown_count: int) -> RowGroup:
        listed_results = results[: shown_count + FOLDED_MAX]
        numbers = self._follower.requests.with_ids(filter(None, (row.transaction_id for row in listed_results)))
        rows = [self._table_row(result, numbers) for result in listed_results]
        return RowGroup(rows[:shown_count], rows[shown_count:], len(results) - len(rows))

    def _table_row(self, result: RowResult, numbers: Mapping[tuple[int, str], int]) -> TableRow:
        job, translate, request = self._job, self._translate, result.request
        rooms, former_rooms = shortened(result.rooms) or "", shortened(result.former_rooms) or ""
        if request is None:
            return TableRow(result, "", self._typed[id(result)], rooms, former_rooms)
        row = TableRow(
            result, self._description(request), "", rooms, former_rooms if result.kind != RowKind.NEW else "",
            numbers.get((request.faculty_id, result.transaction_id or "")),
            self._faculties.get(request.faculty_id, "") if self._shows_faculties else "",
        )  # fmt: skip
        if (index := self._indexes.get(id(result))) is None:
            return row
        if result.kind in (RowKind.NEW, RowKind.UNPLACED):
            row = row._replace(typed=job.parsed_file.typed.get(job.parsed_file.requests[index].transaction_id, ""))
        if result.kind == RowKind.NEW and (instead := self._preference(result)) is not None:
            row = row._replace(
                preference=translate("sections.instead" if instead else "sections.as_wished", rooms=instead)
            )
        if job.preview is None or job.submission is not None:
            return row
        preview_row, is_chosen = job.preview.rows[index], index in job.options.overruled
        is_open = preview_row.conflict is not None and preview_row.conflict.can_be_overruled
        return row._replace(
            had=0 if job.parsed_file.has_hours else preview_row.had,
            choice=index if (is_open or is_chosen) and may_change_faculty(self._person, request.faculty_id) else None,
            is_chosen=is_chosen,
        )

    def _description(self, request: ImportedRequest) -> str:
        requirements, translate = request.fit or ANY, self._translate
        if not requirements.hours:
            return asked_in_words(translate, request.classrooms, request.labs, request.fit) if request.line else ""
        parts = [requested_in_words(requirements.times, self._report.calendar, translate), *requirements.needs]
        if requirements.seats:
            parts.append(translate("imports.students", count=requirements.seats))
        if request.line and request.room_counts != (1, 0):
            parts.append(rooms_in_words(translate, *request.room_counts))
        return ", ".join(parts)

    def _preference(self, result: RowResult) -> str | None:
        """Return the preferred rooms if a row got none of them, "" if it got one, and None if it prefers no room."""
        wishes = (result.request.fit or ANY).wishes if result.request and result.rooms else ()
        preferred_rooms = [room for room in wishes if room in self._rooms]
        if not preferred_rooms:
            return None
        return ", ".join(preferred_rooms) if set(preferred_rooms).isdisjoint(result.rooms) else ""

    def _row_notes(self) -> Iterator[str]:
        for note, rows in self._report.notes_of(RowKind.NEW, RowKind.UNCHANGED, RowKind.UNPLACED).items():
            names = ", ".join(row.name for row in rows[:SHOWN_LINES])
            yield f"{names}{f'… ({len(rows)})' if rows[SHOWN_LINES:] else ''}: {note}"

    def _plan(self, preview: ListPreview) -> Mapping[str, object]:
        translate = self._translate
        return {
            "warning": unrelated_list_warning(preview, self._job.term, translate),
            "outcome": outcome_in_words(preview, translate),
            "quality": " ".join(quality_in_words(preview, translate)),
            "first_day": first_day_in_words(preview, translate) if self._job.parsed_file.has_hours else "",
            "gain": gain_of_ignoring_order(preview),
            "could_move": could_moves_help(preview),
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

    def _why_halted(self) -> Sequence[str]:
        submission, translate = self._job.submission, self._translate
        if submission is None or submission.is_complete:
            return ()
        if submission.takes_whole_week:
            return [translate("wishes.whole_week")]
        if submission.moves_refused is not None:
            return [self._refusal(submission.moves_refused)]
        return [translate("wishes.silent")]

    def _refusal(self, reason: str) -> str:
        return self._translate("plan.not_moved", reason=in_words(reason, self._translate) or reason)

    def _differences(self) -> Iterator[str]:
        """Describe each result that differs from the preview that the user confirmed, and why."""
        translate = self._translate
        if self._job.refusal:
            yield self._refusal(self._job.refusal)
        for (request, previewed, actual, _), cause in self._job.differences:
            got, shown = (shortened(rooms_now(result)) or translate("wishes.nothing") for result in (actual, previewed))
            yield translate(
                "wishes.other", line=request.line, program=section_name(request.program, request.fit), got=got,
                shown=shown, why=cause.in_words(translate),
            )  # fmt: skip
