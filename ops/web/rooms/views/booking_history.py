"""The history on a booking's page."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby
from typing import NamedTuple

from ops.text.actors import actor_in_words
from ops.text.effects import effect_sentences
from ops.text.reasons import translated_reason
from ops.text.requests import describe_lifecycle_steps
from ops.text.translations import Translations
from projections.rooms.domain.effects import effect_between
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.effects import booking_of
from projections.rooms.queries.request_schedules import revisions_of
from projections.rooms.queries.requests import RequestLifecycle


class HistoryEntry(NamedTuple):
    """What one event did to a booking. `notes` say who caused it and why, unless the sentences do."""

    seq: int
    ts_us: int
    sentences: Sequence[str]
    notes: Sequence[str] = ()


def booking_history_entries(
    history: RequestHistory, lifecycle: RequestLifecycle, translate: Translations
) -> list[HistoryEntry]:
    """Return what happened to a request, newest first."""
    number, entries = lifecycle.number, {}
    for seq, group in groupby(
        describe_lifecycle_steps(history, lifecycle, translate, for_registrar=True), key=lambda step: step.seq
    ):
        entries[seq] = HistoryEntry(seq, history.ts_us(seq), [step.sentence for step in group])
    if lifecycle.requirements.origin:
        entries[number] = entries[number]._replace(notes=[translate("request.imported")])
    # A correction is described by its effect, in the same words as in its preview.
    for revision in revisions_of(history, number):
        seq, note = revision.seq, history.event_summary(revision.seq)
        assert note is not None, "a correction is stored as a note"
        effect = effect_between(booking_of(history, number, seq - 1), booking_of(history, number, seq))
        notes = actor_in_words(history, seq, note.actor, translate), translated_reason(revision.reason, translate)
        entries[seq] = HistoryEntry(seq, revision.ts_us, effect_sentences(effect, translate), notes)
    return sorted(entries.values(), reverse=True)
