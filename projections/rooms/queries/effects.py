"""Read the effects of a logged correction, release or change of a term's dates."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import date

from projections.rooms.domain.effects import BookingEffect, BookingState, effect_between, sort_effects
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.requirements import ANY
from projections.rooms.events import Corrected, TermDated
from projections.rooms.history.store import CONFIRMED, KINDS, RESULTS, RequestHistory


def effects_of_event(history: RequestHistory, seq: int, today: date | None = None) -> list[BookingEffect]:
    """Return the effect of event `seq` on each booking that it changed."""
    effects = [
        effect_between(booking_at(history, row, seq - 1), booking_at(history, row, seq), today)
        for row in _affected_rows(history, seq)
    ]
    return sort_effects([effect for effect in effects if not effect.is_empty])


def booking_at(history: RequestHistory, row: int, seq: int) -> BookingState:
    """Return a confirmed request as it was after event `seq`."""
    parameters, released_times = history.parameters_at(row, seq), NEVER
    term = history.terms[parameters.term]
    if history.ending_seq_at(row, seq):
        release = history.dated_release_at(row, seq)
        released_times = Times.during(release.at if release else None)
    return BookingState(
        faculty_id=history.requester_of(row).faculty_id,
        transaction_id=history.transaction_id(row),
        program=history.program_of(row),
        requirements=parameters.fit or ANY,
        placements=history.placements(row, seq),
        catalog=term.catalog_at(seq),
        calendar=term.calendar_at(seq),
        released=released_times,
    )


def booking_of(history: RequestHistory, number: int, seq: int | None = None) -> BookingState:
    """Return the request with this number after event `seq`: by default now or, if its term is closed, at its end."""
    row = history.row_count_until(number) - 1
    return booking_at(history, row, seq or history.terms[history.parameters_of(row).term].last_seq or history.seq)


def current_booking(history: RequestHistory, faculty_id: int, transaction_id: str) -> tuple[str, BookingState] | None:
    """Return the term and the state of a transaction, or None unless it is confirmed and has not been released."""
    for row in history.rows_with_id(transaction_id):
        if history.requester_of(row).faculty_id == faculty_id and RESULTS[history.result[row]] == CONFIRMED:
            return history.term_of(row), booking_at(history, row, history.seq)
    return None


def _affected_rows(history: RequestHistory, seq: int) -> Iterable[int]:
    note = history.event_summary(seq)
    if note is None:
        row = history.subjects[seq - 1]
        return [row] if KINDS[history.kinds[seq - 1]] in ("Released", "Reinstated") else []
    if note.type == Corrected.__name__:
        return [row for row, versions in history.versions.items() if any(version.seq == seq for version in versions)]
    if note.type != TermDated.__name__:
        return []
    term = history.terms[dict(note.body)["term"]]
    rows = {mark // 2 for marks in term.given.values() for mark in marks}
    return [
        row
        for row in rows
        if 0 < history.answered[row] < seq
        and (not history.ending_seq_at(row, seq) or history.dated_release_at(row, seq))
    ]
