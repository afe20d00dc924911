"""Print the preview of `aulario import` as a difference, and its progress and results."""

import sys
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from shutil import get_terminal_size
from typing import Final

import click

from nodes.rooms.wire import result_message
from nodes.rooms.wire.messages import Receipt, Res
from nodes.rooms.wire.schema import fields_of
from ops.commands.terminal.output import print_json, print_table
from ops.commands.terminal.wrapping import echo
from ops.lists.request_import import CrossListing, RequestImport
from ops.services.imports.bulk_submit import BulkSubmission, describe_result
from ops.services.imports.import_results import PENDING, ImportReport, RowKind, RowResult
from ops.services.imports.preview_mismatches import MismatchCause, PreviewMismatch
from ops.text.dates import requested_times_in_words
from ops.text.diagnostics import SHOWN_LINES
from ops.text.formatting import format_count, printable_text
from ops.text.import_plans import (
    FullSlotText,
    could_moves_help,
    could_spreading_help,
    first_day_in_words,
    full_slots_in_words,
    left_behind_in_words,
    outcome_in_words,
    plan_quality_in_words,
    section_name,
    sections_gained_by_ignoring_order,
)
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.row_changes import cross_listing_in_words
from ops.text.translations import get_translations
from projections.rooms.commands import ACCEPTED, CANCELED, CONFLICT, DENIED, INVALID, RELEASED, Result
from projections.rooms.domain.meeting_times import format_hours_compactly, restrict_to_weeks, weeks_in
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.planning.matching.row_changes import ROOM
from projections.rooms.planning.preview_results import ListPreview

LANGUAGE: Final = "en"

NAMED_MAX: Final = 12
"""If more sections than this compete for a time slot, they are listed by line number."""

REPEATED_MAX: Final = 3
"""How many sections are listed that had no room in the last import either."""

PROGRESS_INTERVAL_S: Final = 0.2


class ProgressLine:
    """A line on stderr that is overwritten as work proceeds. It is shown only on a terminal."""

    def __init__(self) -> None:
        self._is_terminal = sys.stderr.isatty()
        self._last_shown_s = 0.0

    @property
    def is_due(self) -> bool:
        """Whether `show` would write its text now."""
        return self._is_terminal and time.monotonic() >= self._last_shown_s + PROGRESS_INTERVAL_S

    def show(self, text: str) -> None:
        if self.is_due:
            self._last_shown_s = time.monotonic()
            click.echo(f"\r{text[: get_terminal_size().columns - 1]}\x1b[K", err=True, nl=False)

    @contextmanager
    def erase_on_exit(self) -> Iterator[None]:
        try:
            yield
        finally:
            if self._last_shown_s:
                self._last_shown_s = 0.0
                click.echo("\r\x1b[K", err=True, nl=False)


def print_section_list_changes(report: ImportReport, preview: ListPreview) -> None:
    """Print the counts, and then each row that changes a booking, conflicts with one or has left the list."""
    translate = get_translations(LANGUAGE)
    rows = report.results_by_kind
    echo(", ".join(f"{number:,} {kind}" for kind, number in report.counts_by_kind.items()))
    if displaced := report.rows_losing_named_rooms:
        echo(f"\n{translate('imports.headings.displaced', count=len(displaced))}:")
        for row in displaced:
            new_room = abbreviate_room_ids(row.rooms) or "no room"
            echo(printable_text(f"  line {row.line}: {row.name}: {row.room_problem}; gets {new_room}"))
    for kind in (RowKind.CONFLICTING, RowKind.CHANGED, RowKind.MISSING):
        if rows[kind]:
            echo(f"\n{_row_kind_heading(kind, preview)}:")
        for row in rows[kind]:
            _print_change(row, preview)
    if displaced or rows[RowKind.CONFLICTING] or rows[RowKind.CHANGED] or rows[RowKind.MISSING]:
        click.echo()
    if left_behind := left_behind_in_words(preview, translate):
        echo(printable_text(left_behind))


def _row_kind_heading(kind: RowKind, preview: ListPreview) -> str:
    if kind == RowKind.MISSING:
        effect = "to be released" if preview.options.releases_missing else "kept; --release-missing releases them"
        return f"Missing from the list ({effect})"
    if kind == RowKind.CHANGED:
        return "Changed"
    remedies = []
    if any(row.conflict and row.question for row in preview.rows):
        remedies.append("after the import, decide with aulario settle")
    if any(row.yields_to_replace for row in preview.rows):
        remedies.append("--replace lets the list win")
    return f"Conflicting ({'; '.join(remedies)})" if remedies else "Conflicting"


def _print_change(row: RowResult, preview: ListPreview) -> None:
    parts = [f"{change.label} {change.before} → {change.after}" for change in row.changes]
    if row.kind == RowKind.MISSING:
        parts = [_describe_requirements(row, preview.calendar), abbreviate_room_ids(row.former_rooms) or "no room"]
    elif any(change.field == ROOM and change.after in row.rooms for change in row.changes):
        pass  # the change already names both rooms
    elif set(row.rooms) != set(row.former_rooms):
        parts.append(
            f"room {abbreviate_room_ids(row.former_rooms) or 'none'} → {abbreviate_room_ids(row.rooms) or 'none'}"
        )
    elif row.rooms and row.kind == RowKind.CHANGED:
        parts.append(f"keeps {abbreviate_room_ids(row.rooms)}")
    echo(
        printable_text(f"  {f'line {row.line}: ' if row.line else ''}{row.name}: {'; '.join(parts)}".removesuffix(": "))
    )
    for text in filter(None, (row.reason, *row.meetings, *row.notes)):
        echo(printable_text(f"    {text}"))


def _describe_requirements(row: RowResult, calendar: TermCalendar | None) -> str:
    assert row.request is not None
    requirements = row.request.requirements
    times = requirements.times
    times_text = (
        requested_times_in_words(times, calendar, get_translations(LANGUAGE))
        if weeks_in(times)
        else format_hours_compactly(times)
    )
    seats = [format_count(requirements.seats, "seat")] if requirements.seats else []
    return ", ".join(filter(None, (*seats, *requirements.needs, times_text))) or "all week"


def print_room_plan(report: ImportReport, preview: ListPreview) -> None:
    """Print what else needs a decision: the outcome, the moves, the full time slots and the sections without a room."""
    translate = get_translations(LANGUAGE)
    echo(printable_text(" ".join((outcome_in_words(preview, translate), *plan_quality_in_words(preview, translate)))))
    if first_day := first_day_in_words(preview, translate):
        echo(
            first_day
            if preview.options.is_past_locked
            else f"{first_day} --whole-term includes the days that are over."
        )
    if gain := sections_gained_by_ignoring_order(preview):
        echo(f"--ignore-order would assign {gain} more, but some earlier rows would lose their rooms.")
    if could_spreading_help(preview):
        echo("--spread may assign more by giving rows for one date, such as exams, several classrooms.")
    if could_moves_help(preview):
        benefit = "assign more" if preview.unassigned_reasons else "seat the sections that are over capacity"
        echo(f"--move may {benefit} by moving existing allocations to other rooms.")
    print_moves(preview)
    slots = list(full_slots_in_words(preview, translate))
    unplaced = report.results_by_kind[RowKind.UNPLACED]
    _print_full_slots(slots)
    print_taken_dates(report)
    _print_unplaced_sections(unplaced, preview)
    if preview.moves or slots or unplaced or report.rows_with_taken_dates:
        click.echo()


def print_taken_dates(report: ImportReport) -> None:
    """Print each section that gets a nearly free room, with the dates on which that room is taken."""
    if rows := report.rows_with_taken_dates:
        echo(f"\n{get_translations(LANGUAGE)('imports.headings.taken_dates', count=len(rows))}:")
    for row in rows:
        echo(printable_text(f"  line {row.line}: {row.name}: {row.taken_dates}"))


def _print_full_slots(slots: Sequence[FullSlotText]) -> None:
    if slots:
        echo(f"\n{format_count(len(slots), 'full time slot')}:")
    for sentence, rows in slots:
        names = "; ".join(f"{section_name(row.wish.program, row.wish.fit)} (line {row.wish.line})" for row in rows)
        lines = "lines " + ", ".join(str(row.wish.line) for row in rows)
        echo(f"  {printable_text(sentence)}")
        width = get_terminal_size().columns - 1
        click.echo(click.wrap_text(printable_text(lines if rows[NAMED_MAX:] else names), width, "    ", "    "))


def _print_unplaced_sections(rows: Sequence[RowResult], preview: ListPreview) -> None:
    """Print each section without a room, the cause, and the other times at which a room is free."""
    repeated = [row for row in rows if row.is_repeated]
    if rows:
        echo(f"\n{format_count(len(rows), 'section')} without a room:")
    for row in (*(row for row in rows if not row.is_repeated), *repeated[:REPEATED_MAX]):
        if row.former_rooms:
            _print_change(row, preview)
            continue
        echo(printable_text(f"  line {row.line}: {row.name} ({_describe_requirements(row, preview.calendar)})"))
        echo(printable_text(f"    {row.reason}"))
        if row.other_times:
            echo(printable_text(f"    {get_translations(LANGUAGE)('plan.other_times')} {'; '.join(row.other_times)}"))
    if repeated[REPEATED_MAX:]:
        echo(f"  and {len(repeated) - REPEATED_MAX} more that had no room before either; see aulario today")
    if not preview.options.releases_missing and any(
        row.is_refused and row.replaced_allocations for row in preview.rows
    ):
        echo("If the list is complete, --release-missing lets a new request have the room of the booking it replaces.")
    if not preview.options.again and (denied_count := sum(row.status != INVALID for row in repeated)):
        echo(f"{format_count(denied_count, 'row')} got no room when sent before; --again tries again.")


def print_notes(report: ImportReport) -> None:
    """Print the notes on the rows that `print_section_list_changes` omits, with the lines that each concerns."""
    for note, rows in report.notes_for_kinds(RowKind.NEW, RowKind.UNCHANGED, RowKind.UNPLACED).items():
        lines = ", ".join(str(row.line) for row in rows[:SHOWN_LINES]) + ("…" if rows[SHOWN_LINES:] else "")
        echo(printable_text(f"note     {'lines' if rows[1:] else 'line'} {lines}: {note}"))


def print_import_suggestions(parsed_file: RequestImport, *, offers_rooms: bool) -> None:
    """Print the cross-listed sections that are combined, and offer to combine others and to keep the file's rooms."""
    translate = get_translations(LANGUAGE)
    if offers_rooms and parsed_file.named_room_count:
        echo(
            f"The file names a room for {format_count(parsed_file.named_room_count, 'section')}; "
            "--keep-rooms keeps those rooms."
        )
    if groups := parsed_file.combinable_listings:
        sections = sum(len(group.members) for group in groups)
        example = cross_listing_in_words(groups[0], translate)
        echo(f"{sections} sections appear to be taught together, such as {printable_text(example)}.")
        echo(f"--cross-listed would combine them into {format_count(len(groups), 'request')}.\n")


def print_combined_sections(groups: Sequence[CrossListing]) -> None:
    if groups:
        translate = get_translations(LANGUAGE)
        echo(translate("cross_listed.combined", count=len(groups)))
        echo("".join(f"  {printable_text(cross_listing_in_words(group, translate))}\n" for group in groups))


def print_moves(preview: ListPreview) -> None:
    """Print the existing allocations that the plan moves, if any."""
    rows = [
        {
            "section": section_name(program, requirements),
            "hours": format_hours_compactly(restrict_to_weeks(requirements.hours, requirements.weeks)),
            "from": move.room,
            "to": move.to,
        }
        for move, program, requirements in preview.moves
    ]
    if rows:
        columns = "section", "hours", "from", "to"
        echo(f"\n{format_count(len(rows), 'existing allocation')} will move:")
        print_table(rows, columns)


def print_preview_mismatches(mismatches: Sequence[PreviewMismatch], causes: Sequence[MismatchCause]) -> None:
    """Print on stderr each result that differs from the preview, and why."""
    for (request, previewed_result, actual_result, *_), cause in zip(mismatches, causes, strict=True):
        difference = f"got {describe_result(actual_result)}, not {describe_result(previewed_result)} as shown"
        difference += f": {cause.in_words(get_translations(LANGUAGE))}"
        echo(
            printable_text(f"line {request.line}: {section_name(request.program, request.fit)} {difference}"), err=True
        )


def print_json_results(report: ImportReport, receipts: Mapping[str, Receipt], *, is_dry_run: bool = False) -> None:
    """Print one object for each request that has a result, in file order. `receipts` are for those not sent."""
    for row in report.rows:
        if row.result is None or row.request is None:
            continue
        # An accepted result cannot be formatted without a receipt, which a preview does not have.
        receipt = Receipt(0, 0, "", 0) if is_dry_run else receipts.get(row.result.transaction_id)
        response = result_message(row.result, receipt) if isinstance(row.result, Result) else row.result
        if row.status != response.status or row.kind == RowKind.CONFLICTING:
            status, code = (CANCELED, RELEASED) if row.status == CANCELED else (DENIED, CONFLICT)
            response = Res(response.transaction_id, status, code, row.reason)
        elif row.kind == RowKind.CHANGED and row.status == ACCEPTED:  # servers repeat the original request
            if response.now is not None and not row.request.labs:
                response = response._replace(classrooms=response.now, now=None)
            response = response._replace(fit=row.request.fit)
        print_json(
            {
                "line": row.line,
                "faculty_id": row.request.faculty_id,
                **fields_of(response),
                "change": row.kind,
                "rooms": list(row.rooms),
                "changes": [change.to_json_fields() for change in row.changes],
                "notes": row.all_notes,
                "meetings": list(row.meetings),
                **({"unplaced": row.unplaced_texts} if row.unplaced else {}),
                **({"recibo": None, "dry_run": True} if is_dry_run else {}),
            }
        )


def print_json_unclear_rows(report: ImportReport) -> None:
    for row in report.unreadable_rows:
        print_json({"line": row.line, "change": row.kind, "rooms": list(row.rooms), "notes": [row.reason]})


def print_results(report: ImportReport, submission: BulkSubmission, elapsed_s: float, previewed: ImportReport) -> None:
    """Print the totals, and the rows that were sent and got no rooms. A cause in `previewed` is not repeated."""
    counts = Counter(row.status or "not asked" for row in report.rows)
    changed_ids = {row.transaction_id for row in report.results_by_kind[RowKind.CHANGED] if row.status == ACCEPTED}
    released_count = sum(row.status == CANCELED for row in report.results_by_kind[RowKind.MISSING])
    effects = [
        f"{format_count(number, noun)} {effect}"
        for number, noun, effect in (
            (len(submission.applied_moves), "allocation", "moved"),
            (len(changed_ids | submission.amended_ids), "request", "changed"),
            (released_count, "missing row", "released"),
        )
        if number
    ]
    summary = ", ".join(f"{number} {status}" for status, number in counts.most_common())
    echo("; ".join((f"{summary} in {elapsed_s:.1f} s", *effects)))
    shown_causes = _causes_in_preview(previewed)

    def unless_shown(row: RowResult, cause: str) -> str:
        return "see the preview" if (row.line, row.name, cause) in shown_causes else cause

    rows = [
        {"line": row.line, "program": row.name, "why": f"{row.status}: {unless_shown(row, row.reason)}"}
        for row in report.rows
        if row.status not in (ACCEPTED, PENDING) and not row.is_repeated
    ]
    lacking_rooms = [row for row in report.rows if row.newly_unplaced_count]
    rows += [
        {"line": row.line, "program": row.name, "why": unless_shown(row, row.taken_dates)} for row in lacking_rooms
    ]
    if rows:
        print_table(rows, ("line", "program", "why"))
    if lacking_rooms:
        echo("To see the meetings without a room and what would help, run: aulario today")
    if any(row.status == DENIED for row in report.results_by_kind[RowKind.UNPLACED]):
        echo("To see who has the rooms and what would help, run: aulario explain PROGRAM")


def _causes_in_preview(report: ImportReport) -> set[tuple[int, str, str]]:
    """Return the line, name and cause of each row whose problem the printed preview explains."""
    causes = {(row.line, row.name, row.taken_dates) for row in report.rows_with_taken_dates}
    for kind in (RowKind.UNPLACED, RowKind.CONFLICTING, RowKind.CHANGED):
        causes.update((row.line, row.name, row.reason) for row in report.results_by_kind[kind])
    return causes
