"""Find the questions that an import asked or removed, and the origins that bring back the earlier ones."""

from collections.abc import Collection

from projections.rooms.commands import Amendment
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.questions import Question
from projections.rooms.history.booking import Booking
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.undo import changes_only_list_notes


def question_reversals(history: RequestHistory, import_id: str) -> list[Amendment]:
    """Return an amendment for each booking that still has the question that an import left, or lacks its old one."""
    own_seqs: set[int] = set()
    undo_seqs: set[int] = set()
    for seq, attribution in history.attributed_events():
        if attribution.import_id == import_id:
            own_seqs.add(seq)
        elif attribution.undone_import_id == import_id:
            undo_seqs.add(seq)
    question_seqs = {seq for seq in sorted(own_seqs) if is_list_note_event(history, seq)}
    rows = {step.after.row for seq in sorted(question_seqs) for step in history.steps_at(seq)}
    amendments = []
    for booking in map(history.booking, sorted(rows)):
        # An undo that reverses a booking's changes restores its whole origin.
        if booking.state != CONFIRMED or not undo_seqs.isdisjoint(booking.version_seqs):
            continue
        origin = _origin_with_earlier_question(booking, own_seqs, question_seqs)
        if origin is not None and origin != booking.origin:
            amendments.append(Amendment(*booking.key, origin=origin.to_stored()))
    return amendments


def is_list_note_event(history: RequestHistory, seq: int) -> bool:
    return history.event_type(seq) == "Corrected" and changes_only_list_notes(history, seq)


def _origin_with_earlier_question(
    booking: Booking, own_seqs: Collection[int], question_seqs: Collection[int]
) -> Origin | None:
    """Return None if a later import or an answer has replaced the question that the import left."""
    seqs = [seq for seq in booking.version_seqs if seq in own_seqs]
    asked_seqs = [seq for seq in seqs if seq in question_seqs]
    current = booking.origin
    left = booking.at(asked_seqs[-1]).origin
    if current is None or left is None or _subject_of(current) != _subject_of(left):
        return None
    earlier = None if booking.number in own_seqs else booking.at(seqs[0] - 1).origin
    # The import may have acted on an answer, by making the kept values the row's last imported ones.
    if earlier is not None and seqs == asked_seqs and current._replace(question=left.question) == left:
        return earlier
    return current._replace(question=earlier.question if earlier else ())


def _subject_of(origin: Origin) -> tuple[str, tuple[Origin, ...]] | None:
    """Return the part of a question that its answer does not change."""
    question = Question.of(origin)
    return None if question is None else (question.cause, question.listed)
