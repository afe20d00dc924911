"""Apply as many of an import's amendments as possible, in as few corrections as possible."""

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, TypeAlias

from projections.rooms.commands import NOT_FREE, Amendment, DetailedReason, Result
from projections.rooms.domain.meeting_times import hour_texts, week_texts
from projections.rooms.domain.requirements import Requirements, section_name


class RowAmendment(NamedTuple):
    """An amendment, with the program of its request and the requirements that it results in."""

    amendment: Amendment
    program: str
    fit: Requirements


class AmendmentBatches(NamedTuple):
    """The amendments of each correction, in order, and the refusal of each amendment that cannot be applied."""

    batches: Sequence[Sequence[Amendment]]
    refused: Mapping[Amendment, Result]


Apply: TypeAlias = Callable[[Sequence[Amendment]], Result | None]
"""Applies amendments as one correction, or changes nothing and returns the refusal."""


def amend_in_batches(rows: Sequence[RowAmendment], apply: Apply) -> AmendmentBatches:
    """Apply the amendments together, so that sections can exchange their times, except those that find no room."""
    batches: list[Sequence[Amendment]] = []
    refusals: dict[Amendment, Result] = {}

    def attempt(batch: Sequence[RowAmendment]) -> None:
        dropped_rows: list[RowAmendment] = []
        while batch and (refusal := apply([row.amendment for row in batch])) is not None:
            if len(batch) == 1:
                refusals[batch[0].amendment] = refusal
                batch = ()
            elif roomless_rows := _amendments_in_refusal(batch, refusal):
                dropped_rows += roomless_rows
                batch = [row for row in batch if row not in roomless_rows]
            else:  # too large for one correction, or the refusal names no section
                middle = len(batch) // 2
                attempt(batch[:middle])
                batch = batch[middle:]
        if batch:
            batches.append([row.amendment for row in batch])
        for row in dropped_rows:  # it may have competed with another one that was dropped
            attempt([row])

    attempt(sorted(rows, key=lambda row: row.amendment.hours is None))  # new times stay together if it is split
    return AmendmentBatches(batches, refusals)


def _amendments_in_refusal(batch: Sequence[RowAmendment], refusal: Result) -> list[RowAmendment]:
    """Return the amendments of times or features that a refusal names."""
    if refusal.code != NOT_FREE or not isinstance(refusal.reason, DetailedReason):
        return []
    values = refusal.reason.values

    def is_named(program: str, requirements: Requirements) -> bool:
        if isinstance(sections := values.get("sections"), Sequence):
            return section_name(program, requirements.group) in sections
        named_values = [values.get(name) for name in ("program", "hours", "weeks")]
        return named_values == [program, hour_texts(requirements.hours), week_texts(requirements.weeks)]

    seeking_rows = (row for row in batch if row.amendment.hours is not None or row.amendment.needs)
    return [row for row in seeking_rows if is_named(row.program, row.fit)]
