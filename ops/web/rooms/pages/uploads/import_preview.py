"""Lay out the results of an import for its page: problems and changes first, and the other rows folded away."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial
from operator import attrgetter
from typing import Any, Final, NamedTuple

from nodes.config.cluster import ClusterConfig
from ops.lists.files.diagnostics import KEPT_ANSWERS
from ops.services.imports.bulk_submit import current_rooms
from ops.services.imports.import_results import ImportReport, RowKind, RowResult
from ops.services.imports.permissions import may_change_bookings, may_change_faculty
from ops.text.dates import date_in_words, date_with_year_in_words, requested_times_in_words
from ops.text.diagnostics import SHOWN_LINES, diagnostic_in_words, diagnostics_in_words
from ops.text.import_plans import (
    could_moves_help,
    could_spreading_help,
    first_day_in_words,
    full_slots_in_words,
    left_behind_in_words,
    outcome_in_words,
    plan_obstacles_in_words,
    section_name,
    sections_gained_by_ignoring_order,
)
from ops.text.import_values import grouped_diagnostics_in_words
from ops.text.meeting_times import prevent_line_breaks
from ops.text.refusals import translate_refusal
from ops.text.requests import request_in_words, room_counts_in_words
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.row_changes import cross_listing_in_words
from ops.text.translations import Translations
from ops.web.actions.imports import ImportJob, actor_of
from ops.web.authentication import SignedInUser
from ops.web.live.log_follower import LogFollower
from ops.web.rooms.pages.uploads.import_columns import REQUEST_FILES
from ops.web.rooms.pages.uploads.import_values import build_column_form, without_faculty_choices
from ops.web.rooms.pages.uploads.missing_sections import split_by_listed_course
from ops.web.rooms.pages.uploads.preview_answers import RowChoice, build_row_choices
from projections.rooms.commands import CANCELED, DetailedReason
from projections.rooms.planning.imported_request import ImportedRequest
from projections.rooms.planning.preview_results import ListPreview
from projections.rooms.queries.requests import RequestQuery
from projections.rooms.queries.years import is_year

SHOWN_MAX: Final = 25
"""The number of rows of one group that are shown unfolded."""

_DISPLACED_SHOWN_MAX: Final = 5
"""Sections that get a different room need no decision, so they must not push the choices far down."""

FOLDED_MAX: Final = 2_000
"""The number of further rows that a page holds for one group, which keeps it usable in a browser."""


class TableRow(NamedTuple):
    """A row's result with its texts.

    `choice` has the buttons that settle its conflict. `keep_choice` is the row's index if the user may keep its room
    although that is too small.
    """

    result: RowResult
    description: str
    times_text: str
    rooms: str
    former_rooms: str
    number: int | None = None
    faculty: str = ""
    preference: str = ""
    other_room_count: int = 0
    choice: RowChoice | None = None
    keep_choice: int | None = None


class RowGroup(NamedTuple):
    visible_rows: Sequence[TableRow]
    collapsed_rows: Sequence[TableRow]
    omitted_count: int

    @property
    def folded_count(self) -> int:
        return len(self.collapsed_rows) + self.omitted_count

    @property
    def total(self) -> int:
        return len(self.visible_rows) + self.folded_count


class ImportView:
    """The values for the page of an import that is neither being planned nor sent."""

    def __init__(
        self,
        job: ImportJob,
        config: ClusterConfig,
        follower: LogFollower,
        rooms: Collection[str],
        person: SignedInUser | None,
        translate: Translations,
    ) -> None:
        self._import_job = job
        self._follower = follower
        self._rooms = rooms
        self._person = person
        self._translate = translate
        self._faculties = config.faculty_names()
        self._report = report = ImportReport(job.parsed_file, job.preview, translate, job.submission)
        self._row_indexes = {id(result): index for index, result in enumerate(report.rows)}
        self._unreadable_row_texts = {
            id(result): row.times_text
            for result, row in zip(report.unreadable_rows, job.parsed_file.skipped_rows, strict=True)
        }
        self._row_choices = build_row_choices(job, follower.history, actor_of(person), translate)
        self._shows_faculties = not job.parsed_file.has_hours

    def values(self) -> dict[str, Any]:
        job, report, translate = self._import_job, self._report, self._translate
        parsed_file = job.parsed_file
        preview = job.preview
        groups = self._row_groups()
        pending = 0 if preview is None else len(preview.rows_to_send)
        withdrawn = 0 if preview is None else preview.release_count
        unusable = [
            *parsed_file.unusable_answers,
            *(note for note in parsed_file.answer_notes if note.code == "unused_column"),
        ]
        describe = partial(diagnostic_in_words, translate=translate)
        column_form = build_column_form(parsed_file.column_table.by_priority, REQUEST_FILES, translate)
        has_answers = parsed_file.answers_to_save or (job.options.answers and preview and preview.questions)
        updates_today = preview and (preview.questions or job.left_out_records(self._follower.history, preview))
        updates_enrolled = preview and preview.enrolled_updates
        changes_bookings = bool(pending or withdrawn or (preview and preview.moves))
        reason = refusal.reason if (refusal := job.term_refusal) else None
        return {
            "counts": report.counts_by_kind,
            "groups": groups,
            "plan": self._plan_template_context(preview) if preview and not job.submission else None,
            "pending": pending,
            "withdrawn": withdrawn,
            "has_effect": preview is not None
            and bool(changes_bookings or has_answers or updates_today or updates_enrolled),
            "only_updates_today": bool(updates_today and not changes_bookings),
            "only_updates_enrolled": bool(updates_enrolled and not changes_bookings),
            "may_replace": preview is None or may_change_bookings(actor_of(self._person), preview),
            "offers_release": job.options.releases_missing or report.would_releasing_matter,
            "may_release": all(
                may_change_faculty(actor_of(self._person), row.faculty_id)
                for row in (preview.missing if preview else ())
            ),
            "send_label": self._describe_sending(pending),
            "kept_room_count": self._count_kept_rooms(),
            "classes": self._describe_combinable_groups(clashing=False),
            "clashes": self._describe_combinable_groups(clashing=True),
            "refusal_detail": translate_refusal(reason, translate) if isinstance(reason, DetailedReason) else "",
            "last_day": date_with_year_in_words(job.ended_term.last_day, translate) if job.ended_term else "",
            "halted": self._why_halted(),
            "differing": list(self._describe_mismatches()),
            "row_notes": list(self._row_notes()),
            "left_behind": left_behind_in_words(preview, translate) if preview else "",
            "instructor_clashes": self._report.clashes,
            "notes": diagnostics_in_words(parsed_file.notes, translate),
            "problems": diagnostics_in_words(parsed_file.problems, translate),
            "unclear_causes": list(grouped_diagnostics_in_words(parsed_file.row_errors, describe, translate)),
            "column_form": without_faculty_choices(column_form) if job.unknown_faculties else column_form,
            "unusable_answers": diagnostics_in_words(unusable, translate),
            "answer_notes": [describe(note) for note in parsed_file.answer_notes if note not in unusable],
            "has_kept_answers": bool(unusable) or any(note.code in KEPT_ANSWERS for note in parsed_file.answer_notes),
            "combined": [cross_listing_in_words(group, translate) for group in report.newly_combined_classes],
            "sentence": lambda text: text[:1].upper() + text[1:],
        }

    def _describe_sending(self, pending: int) -> str:
        """Return the label of the button that sends. For sections, it counts only those that get or change a room."""
        job, translate = self._import_job, self._translate
        kinds = Counter[RowKind]()
        if job.preview is not None and job.parsed_file.has_hours:
            sent = set(map(id, job.preview.rows_to_send))
            rows = zip(job.preview.rows, self._report.rows, strict=True)
            kinds.update(result.kind for row, result in rows if id(row) in sent)
        booked, changed = kinds[RowKind.NEW], kinds[RowKind.CHANGED]
        if booked and changed:
            return f"{translate('imports.book', count=booked)} {translate('imports.and_change', count=changed)}"
        if booked or changed:
            return translate("imports.book" if booked else "imports.change_sections", count=booked or changed)
        return translate("wishes.send", count=pending)

    def _count_kept_rooms(self) -> int:
        parsed_file = self._import_job.parsed_file
        rows = zip(parsed_file.requests, self._report.rows, strict=True)
        named_rooms = [(parsed_file.room_choices.get(request.transaction_id), row) for request, row in rows]
        return sum(set(rooms) <= set(row.rooms) and not row.room_problem for rooms, row in named_rooms if rooms)

    def _describe_combinable_groups(self, *, clashing: bool) -> list[str]:
        file = self._import_job.uncombined_file or self._import_job.parsed_file
        return [cross_listing_in_words(group, self._translate) for group in file.combinable_groups(clashing=clashing)]

    def _row_groups(self) -> dict[str, RowGroup]:
        # A row with buttons keeps its place whatever its answer makes of it, so that the answer can be taken back.
        to_settle = [self._report.rows[index] for index in self._row_choices]
        rows = {kind: self._without_choices(results) for kind, results in self._report.results_by_kind.items()}
        refused = [row for row in rows[RowKind.UNPLACED] if row.former_rooms]
        changed = sorted(rows[RowKind.CHANGED], key=self._lacks_seats, reverse=True)
        changes = [*to_settle, *rows[RowKind.CONFLICTING], *refused, *changed]
        released = [row for row in rows[RowKind.MISSING] if row.status == CANCELED]
        kept = [row for row in rows[RowKind.MISSING] if row.status != CANCELED]
        unplaced = [row for row in rows[RowKind.UNPLACED] if not row.former_rooms]
        unplaced.sort(key=attrgetter("is_repeated"))
        displaced = [row for row in self._report.rows_losing_named_rooms if row.kind != RowKind.UNPLACED]
        preview_rows = enumerate(self._import_job.preview_rows or ())
        over_capacity = [self._report.rows[index] for index, row in preview_rows if row.is_over_capacity]
        # A changed row shows its taken dates among the changes.
        around_dates = [row for row in self._report.rows_with_taken_dates if row.kind == RowKind.NEW]
        return {
            "taken_dates": self._build_row_group(around_dates, SHOWN_MAX),
            "displaced": self._fold_if_long(displaced, _DISPLACED_SHOWN_MAX),
            "over_capacity": self._build_row_group(over_capacity, SHOWN_MAX),
            "changes": self._build_row_group(changes, max(SHOWN_MAX, len(to_settle))),
            "released": self._build_missing_group(released),
            "missing": self._build_missing_group(kept),
            "unclear": self._fold_if_long(rows[RowKind.UNCLEAR]),
            "unplaced": self._build_row_group(unplaced, SHOWN_MAX),
            "new": self._fold_if_long([row for row in rows[RowKind.NEW] if not row.taken_dates]),
            "unchanged": self._build_row_group(rows[RowKind.UNCHANGED], 0),
        }

    def _without_choices(self, results: Sequence[RowResult]) -> list[RowResult]:
        return [result for result in results if self._row_indexes.get(id(result)) not in self._row_choices]

    def _lacks_seats(self, result: RowResult) -> bool:
        preview = self._import_job.preview
        return preview is not None and bool(preview.rows[self._row_indexes[id(result)]].too_small)

    def _build_missing_group(self, results: Sequence[RowResult]) -> RowGroup:
        related_rows, other_rows = split_by_listed_course(results, self._import_job.parsed_file)
        # Nobody should confirm a release without having seen every section that it concerns.
        shown_count = len(results) if self._import_job.options.releases_missing else len(related_rows)
        return self._build_row_group([*related_rows, *other_rows], shown_count)

    def _fold_if_long(self, results: Sequence[RowResult], limit: int = SHOWN_MAX) -> RowGroup:
        return self._build_row_group(results, 0 if len(results) > limit else limit)

    def _build_row_group(self, results: Sequence[RowResult], shown_count: int) -> RowGroup:
        listed_results = results[: shown_count + FOLDED_MAX]
        numbers = RequestQuery(self._follower.history).numbers_by_id(
            filter(None, (row.transaction_id for row in listed_results))
        )
        rows = [self._table_row(result, numbers) for result in listed_results]
        return RowGroup(rows[:shown_count], rows[shown_count:], len(results) - len(rows))

    def _table_row(self, result: RowResult, numbers: Mapping[tuple[int, str], int]) -> TableRow:
        job, translate, request = self._import_job, self._translate, result.request
        # The taken dates name the substitutes.
        rooms = abbreviate_room_ids(result.rooms[:1] if result.taken_dates else result.rooms) or ""
        former_rooms = abbreviate_room_ids(result.former_rooms) or ""
        if request is None:
            return TableRow(result, "", self._unreadable_row_texts[id(result)], rooms, former_rooms)
        row = TableRow(
            result,
            self._describe_request(request),
            "",
            rooms,
            former_rooms if result.kind != RowKind.NEW else "",
            numbers.get((request.faculty_id, result.transaction_id or "")),
            self._faculties.get(request.faculty_id, "") if self._shows_faculties else "",
        )
        if (index := self._row_indexes.get(id(result))) is None:
            return row
        if result.kind in (RowKind.NEW, RowKind.UNPLACED):
            row = row._replace(
                times_text=job.parsed_file.times_texts.get(job.parsed_file.requests[index].transaction_id, "")
            )
        if result.kind == RowKind.NEW and (instead := self._unmet_room_preference(result)) is not None:
            row = row._replace(
                preference=translate("sections.instead" if instead else "sections.as_wished", rooms=instead)
            )
        if job.preview is None or job.submission is not None:
            return row
        preview_row = job.preview.rows[index]
        is_operator = self._person is not None and self._person.operator is not None
        return row._replace(
            other_room_count=0 if job.parsed_file.has_hours else preview_row.had,
            choice=self._row_choices.get(index),
            keep_choice=index if preview_row.small_room_seats and is_operator else None,
        )

    def _describe_request(self, request: ImportedRequest) -> str:
        requirements = request.requirements
        translate = self._translate
        if not requirements.hours:
            return request_in_words(translate, request.classrooms, request.labs, request.fit) if request.line else ""
        parts = [requested_times_in_words(requirements.times, self._report.calendar, translate), *requirements.needs]
        if requirements.seats:
            parts.append(translate("imports.students", count=requirements.seats))
        if request.line and request.room_counts != (1, 0):
            parts.append(room_counts_in_words(translate, *request.room_counts))
        return ", ".join(parts)

    def _unmet_room_preference(self, result: RowResult) -> str | None:
        """Return the preferred rooms if a row got none of them, "" if it got one, and None if it prefers no room."""
        wishes = result.request.requirements.wishes if result.request and result.rooms else ()
        preferred_rooms = [room for room in wishes if room in self._rooms]
        if not preferred_rooms:
            return None
        return ", ".join(preferred_rooms) if set(preferred_rooms).isdisjoint(result.rooms) else ""

    def _row_notes(self) -> Iterator[str]:
        clashes = set(self._report.clashes)
        for note, rows in self._report.notes_for_kinds(RowKind.NEW, RowKind.UNCHANGED, RowKind.UNPLACED).items():
            if note in clashes:  # they have their own list
                continue
            names = ", ".join(row.name for row in rows[:SHOWN_LINES])
            yield f"{names}{f'… ({len(rows)})' if rows[SHOWN_LINES:] else ''}: {note}"

    def _plan_template_context(self, preview: ListPreview) -> Mapping[str, object]:
        translate = self._translate
        return {
            "outcome": outcome_in_words(preview, translate),
            "obstacles": " ".join(plan_obstacles_in_words(preview, translate)),
            "first_day": self._describe_first_day(preview) if self._import_job.parsed_file.has_hours else "",
            "gain": sections_gained_by_ignoring_order(preview),
            "could_move": could_moves_help(preview),
            "could_spread": could_spreading_help(preview),
            "slots": list(full_slots_in_words(preview, translate)),
            "moves": [
                (
                    section_name(program, requirements),
                    prevent_line_breaks(requested_times_in_words(requirements.times, preview.calendar, translate)),
                    change.room,
                    change.to,
                )
                for change, program, requirements in preview.moves
            ],
        }

    def _describe_first_day(self, preview: ListPreview) -> str:
        if preview.first_day is None or not is_year(self._follower.history, self._import_job.term):
            return first_day_in_words(preview, self._translate)
        # "The term is running" would be false between terms.
        day = date_in_words(preview.first_day, self._translate)
        return self._translate("imports.between_terms.from_today", day=day)

    def _why_halted(self) -> Sequence[str]:
        submission, translate = self._import_job.submission, self._translate
        if submission is None or submission.is_complete:
            return ()
        if submission.move_refusal is not None:
            return [self._describe_refused_moves(submission.move_refusal)]
        return [translate("wishes.silent")]

    def _describe_refused_moves(self, reason: str) -> str:
        translate = self._translate
        cause = translate_refusal(reason, translate) or translate.for_operators(reason)
        return translate("plan.not_moved", reason=cause or translate("plan.refused_by_servers"))

    def _describe_mismatches(self) -> Iterator[str]:
        """Describe each result that differs from the preview that the user confirmed, and why."""
        translate = self._translate
        if self._import_job.refusal:
            yield self._describe_refused_moves(self._import_job.refusal)
            yield from (translate("imports.lost_room", name=name) for name in self._import_job.lost_names)
        for (request, previewed, actual, *_), cause in self._import_job.mismatches:
            yield translate(
                "wishes.other",
                line=request.line,
                program=section_name(request.program, request.fit),
                got=abbreviate_room_ids(current_rooms(actual)) or translate("wishes.nothing"),
                shown=abbreviate_room_ids(current_rooms(previewed)) or translate("wishes.nothing"),
                why=cause.in_words(translate),
            )
