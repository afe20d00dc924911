"""Print the plan, the progress and the results of `aulario request --file`."""

from __future__ import annotations

import sys
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from shutil import get_terminal_size
from typing import Final

import click

from nodes.imports.requests import RequestImport
from nodes.rooms.wire.schema import Res, fields_of
from ops.rooms.services.bulk_submit import BulkSubmission, outcome_of
from ops.rooms.services.preview_mismatches import MismatchCause, PreviewMismatch
from ops.terminal.output import JSON, count, print_json, print_table, printable
from ops.terminal.wrapping import echo
from ops.text.changed_rows import changes_in_words, cross_listing_in_words, notable_changes
from ops.text.dates import requested_in_words
from ops.text.import_plans import (
    FullSlotText,
    cause_in_words,
    could_moves_help,
    first_day_in_words,
    full_slots_in_words,
    gain_of_ignoring_order,
    other_times_in_words,
    outcome_in_words,
    quality_in_words,
    section_name,
)
from ops.text.translations import texts_of
from projections.rooms.commands import ACCEPTED, DENIED
from projections.rooms.domain.meeting_times import hours_in_short, in_weeks, weeks_in
from projections.rooms.domain.requirements import ANY
from projections.rooms.planning.preview import ImportedRequest, ListPreview

LANGUAGE: Final = "en"

NAMED_MAX: Final = 12
"""If more sections than this compete for a time slot, they are listed by line number."""

PROGRESS_INTERVAL_S: Final = 0.2


class ProgressLine:
    """A line on stderr that is overwritten as work proceeds. It is shown only on a terminal."""

    def __init__(self) -> None:
        self._is_terminal, self._shown_s = sys.stderr.isatty(), 0.0

    def show(self, text: str) -> None:
        if self._is_terminal and time.monotonic() >= self._shown_s + PROGRESS_INTERVAL_S:
            self._shown_s = time.monotonic()
            click.echo(f"\r{text[: get_terminal_size().columns - 1]}\x1b[K", err=True, nl=False)

    @contextmanager
    def erased_afterwards(self) -> Iterator[None]:
        try:
            yield
        finally:
            if self._shown_s:
                self._shown_s = 0.0
                click.echo("\r\x1b[K", err=True, nl=False)


def print_plan(preview: ListPreview) -> None:
    """Print what needs a decision: the outcome, the moves, the full time slots and the sections without a room."""
    translate = texts_of(LANGUAGE)
    echo(printable(" ".join((outcome_in_words(preview, translate), *quality_in_words(preview, translate)))))
    if first_day := first_day_in_words(preview, translate):
        echo(f"{first_day} --whole-term includes the days that are over.")
    if gain := gain_of_ignoring_order(preview):
        echo(f"--ignore-order would assign {gain} more, but some earlier rows would lose their rooms.")
    if could_moves_help(preview):
        echo("--move may assign more by moving existing allocations to other rooms.")
    if denied_count := sum(row.is_known and row.result.status != ACCEPTED for row in preview.rows):
        echo(f"{count(denied_count, 'row')} got no room when sent before; --again tries again.")
    print_moves(preview)
    if changes := changes_in_words(preview, translate):
        echo(f"\n{changes}")
    for change in notable_changes(preview, translate):
        echo(f"  {printable(change)}")
    slots = list(full_slots_in_words(preview, translate))
    _print_full_slots(slots)
    _print_unassigned(preview)
    if preview.moves or changes or slots or not all(row.has_room for row in preview.rows):
        click.echo()


def _print_full_slots(slots: Sequence[FullSlotText]) -> None:
    if slots:
        echo(f"\n{count(len(slots), 'full time slot')}:")
    for sentence, rows in slots:
        names = "; ".join(f"{section_name(row.wish.program, row.wish.fit)} (line {row.wish.line})" for row in rows)
        lines = "lines " + ", ".join(str(row.wish.line) for row in rows)
        echo(f"  {printable(sentence)}")
        width = get_terminal_size().columns - 1
        click.echo(click.wrap_text(printable(lines if rows[NAMED_MAX:] else names), width, "    ", "    "))


def _print_unassigned(preview: ListPreview) -> None:
    """Print each section without a room, the cause, and the other times at which a room is free."""
    translate, shortages = texts_of(LANGUAGE), preview.unassigned
    rows = [(row, shortages.get(index)) for index, row in enumerate(preview.rows) if not row.has_room]
    if rows:
        echo(f"\n{count(len(rows), 'section')} without a room:")
    for row, shortage in rows:
        requirements = row.wish.fit or ANY
        times = requirements.times
        times_text = (
            requested_in_words(times, preview.calendar, translate) if weeks_in(times) else hours_in_short(times)
        )
        seats = [count(requirements.seats, "seat")] if requirements.seats else []
        description = ", ".join((*seats, *requirements.needs, times_text))
        echo(printable(f"  line {row.wish.line}: {section_name(row.wish.program, requirements)} ({description})"))
        cause = cause_in_words(row, shortage, translate) or outcome_of(row.result)
        echo(printable(f"    {cause}"))
        if other_times := other_times_in_words(shortage, translate, preview.calendar):
            echo(printable(f"    {translate('plan.other_times')} {'; '.join(other_times)}"))


def print_cross_listings(parsed_file: RequestImport) -> None:
    """Print the cross-listed sections that are combined, and offer to combine any others."""
    translate = texts_of(LANGUAGE)
    if parsed_file.combined:
        echo(translate("cross_listed.combined", count=len(parsed_file.combined)))
        echo("".join(f"  {printable(cross_listing_in_words(group, translate))}\n" for group in parsed_file.combined))
    if groups := parsed_file.combinable:
        sections, example = sum(len(group.members) for group in groups), cross_listing_in_words(groups[0], translate)
        echo(f"{sections} sections appear to be taught together, such as {printable(example)}.")
        echo(f"--cross-listed would combine them into {count(len(groups), 'request')}.\n")


def print_moves(preview: ListPreview) -> None:
    """Print the existing allocations that the plan moves, if any."""
    rows = [
        {
            "section": section_name(program, requirements),
            "hours": hours_in_short(in_weeks(requirements.hours, requirements.weeks)),
            "from": move.room,
            "to": move.to,
        }
        for move, program, requirements in preview.moves
    ]
    if rows:
        columns = "section", "hours", "from", "to"
        echo(f"\n{count(len(rows), 'existing allocation')} will move:")
        print_table(rows, columns)


def print_mismatches(mismatches: Sequence[PreviewMismatch], causes: Sequence[MismatchCause]) -> None:
    """Print on stderr each result that differs from the preview, and why."""
    for (request, previewed_result, actual_result, _), cause in zip(mismatches, causes, strict=True):
        difference = f"got {outcome_of(actual_result)}, not {outcome_of(previewed_result)} as shown"
        difference += f": {cause.in_words(texts_of(LANGUAGE))}"
        echo(printable(f"line {request.line}: {section_name(request.program, request.fit)} {difference}"), err=True)


def _as_amended(response: Res, request: ImportedRequest) -> Res:
    """Return a result with the row's requirements and current classrooms, since servers repeat the original ones."""
    if response.status != ACCEPTED:
        return response
    if response.now is not None and not request.labs:
        response = response._replace(classrooms=response.now, now=None)
    return response._replace(fit=request.fit)


def print_results(
    submission: BulkSubmission, requests: Sequence[ImportedRequest], output: str, elapsed_s: float
) -> None:
    """Print the results in file order as JSON, or their totals and the rows that got no rooms."""
    results = [(request, submission.results.get(request.transaction_id)) for request in requests]
    if output == JSON:
        for request, response in results:
            if response is not None:
                response = _as_amended(response, request) if request.transaction_id in submission.amended else response
                print_json({"line": request.line, "faculty_id": request.faculty_id, **fields_of(response)})
        return
    counts = Counter("not asked" if response is None else response.status for _, response in results)
    summary = ", ".join(f"{number} {status}" for status, number in counts.most_common())
    moved_text = f"; {count(len(submission.moved), 'allocation')} moved" if submission.moved else ""
    amended_text = f"; {count(len(submission.amended), 'request')} changed" if submission.amended else ""
    echo(f"{summary} in {elapsed_s:.1f} s{moved_text}{amended_text}")
    rows = [
        {"line": request.line, "program": section_name(request.program, request.fit), "why": outcome_of(response)}
        for request, response in results if response is not None and response.status != ACCEPTED
    ]  # fmt: skip
    if rows:
        print_table(rows, ("line", "program", "why"))
    if counts[DENIED]:
        echo("To see who has the rooms and what would help, run: aulario explain PROGRAM")
