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
    cause_in_words,
    could_moves_help,
    full_slots_in_words,
    gain_of_ignoring_order,
    other_times_in_words,
    outcome_in_words,
    quality_in_words,
    section_name,
)
from ops.text.translations import texts_of
from projections.rooms.commands import ACCEPTED, DENIED
from projections.rooms.domain.meeting_times import hours_in_short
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
    say = texts_of(LANGUAGE)
    echo(printable(" ".join((outcome_in_words(preview, say), *quality_in_words(preview, say)))))
    if gain := gain_of_ignoring_order(preview):
        echo(f"--ignore-order would assign {gain} more, but some earlier rows would lose their rooms.")
    if could_moves_help(preview):
        echo("--move may assign more by moving existing allocations to other rooms.")
    if denied := sum(row.is_known and row.result.status != ACCEPTED for row in preview.rows):
        echo(f"{count(denied, 'row')} got no room when sent before; --again tries again.")
    print_moves(preview)
    if changes := changes_in_words(preview, say):
        echo(f"\n{changes}")
    for change in notable_changes(preview, say):
        echo(f"  {printable(change)}")
    if slots := list(full_slots_in_words(preview, say)):
        echo(f"\n{count(len(slots), 'full time slot')}:")
    for sentence, rows in slots:
        names = "; ".join(f"{section_name(row.wish.program, row.wish.fit)} (line {row.wish.line})" for row in rows)
        lines = "lines " + ", ".join(str(row.wish.line) for row in rows)
        echo(f"  {printable(sentence)}")
        width = get_terminal_size().columns - 1
        click.echo(click.wrap_text(printable(lines if rows[NAMED_MAX:] else names), width, "    ", "    "))
    unassigned = preview.unassigned
    if without := [(row, unassigned.get(index)) for index, row in enumerate(preview.rows) if not row.has_room]:
        echo(f"\n{count(len(without), 'section')} without a room:")
    for row, why in without:
        fit = row.wish.fit or ANY
        when = requested_in_words(fit.times, preview.calendar, say) if fit.weeks else hours_in_short(fit.times)
        asked = [*([count(fit.seats, "seat")] if fit.seats else ()), *fit.needs, when]
        echo(printable(f"  line {row.wish.line}: {section_name(row.wish.program, fit)} ({', '.join(asked)})"))
        cause = cause_in_words(row, why, say) or outcome_of(row.result)
        echo(printable(f"    {cause}"))
        if times := other_times_in_words(why, say, preview.calendar):
            echo(printable(f"    {say('plan.other_times')} {'; '.join(times)}"))
    if preview.moves or changes or slots or without:
        click.echo()


def print_cross_listings(found: RequestImport) -> None:
    """Print the cross-listed sections that are combined, and offer to combine any others."""
    say = texts_of(LANGUAGE)
    if found.combined:
        echo(say("cross_listed.combined", count=len(found.combined)))
        echo("".join(f"  {printable(cross_listing_in_words(group, say))}\n" for group in found.combined))
    if groups := found.combinable:
        sections, example = sum(len(group.members) for group in groups), cross_listing_in_words(groups[0], say)
        echo(f"{sections} sections appear to be taught together, such as {printable(example)}.")
        echo(f"--cross-listed would combine them into {count(len(groups), 'request')}.\n")


def print_moves(preview: ListPreview) -> None:
    """Print the existing allocations that the plan moves, if any."""
    rows = [
        {"section": section_name(program, fit), "hours": hours_in_short(fit.times), "from": move.room, "to": move.to}
        for move, program, fit in preview.moves
    ]
    if rows:
        columns = "section", "hours", "from", "to"
        echo(f"\n{count(len(rows), 'existing allocation')} will move:")
        print_table(rows, columns)


def print_mismatches(mismatches: Sequence[PreviewMismatch], causes: Sequence[MismatchCause]) -> None:
    """Print on stderr each result that differs from the preview, and why."""
    for (wish, shown, got, _), cause in zip(mismatches, causes, strict=True):
        differs = f"got {outcome_of(got)}, not {outcome_of(shown)} as shown: {cause.in_words(texts_of(LANGUAGE))}"
        echo(printable(f"line {wish.line}: {section_name(wish.program, wish.fit)} {differs}"), err=True)


def _as_amended(res: Res, wish: ImportedRequest) -> Res:
    """Return a result with the row's requirements and current classrooms, since servers repeat the original ones."""
    if res.status != ACCEPTED:
        return res
    if res.now is not None and not wish.labs:
        res = res._replace(classrooms=res.now, now=None)
    return res._replace(fit=wish.fit)


def print_results(sent: BulkSubmission, wishes: Sequence[ImportedRequest], output: str, elapsed_s: float) -> None:
    """Print the results in file order as JSON, or their totals and the rows that got no rooms."""
    results = [(wish, sent.results.get(wish.transaction_id)) for wish in wishes]
    if output == JSON:
        for wish, res in results:
            if res is not None:
                res = _as_amended(res, wish) if wish.transaction_id in sent.amended else res
                print_json({"line": wish.line, "faculty_id": wish.faculty_id, **fields_of(res)})
        return
    counts = Counter("not asked" if res is None else res.status for _, res in results)
    summary = ", ".join(f"{number} {status}" for status, number in counts.most_common())
    moved = f"; {count(len(sent.moved), 'allocation')} moved" if sent.moved else ""
    amended = f"; {count(len(sent.amended), 'request')} changed" if sent.amended else ""
    echo(f"{summary} in {elapsed_s:.1f} s{moved}{amended}")
    rows = [
        {"line": wish.line, "program": section_name(wish.program, wish.fit), "why": outcome_of(res)}
        for wish, res in results if res is not None and res.status != ACCEPTED
    ]  # fmt: skip
    if rows:
        print_table(rows, ("line", "program", "why"))
    if counts[DENIED]:
        echo("To see who has the rooms and what would help, run: aulario explain PROGRAM")
