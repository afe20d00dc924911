"""Describe a change of the notes that an import left with a booking: its question, or its enrolled students."""

from ops.text.translations import Translations
from projections.rooms.domain.enrolled_counts import total_enrolled
from projections.rooms.domain.origin import Origin, differ_only_in_counts, stored_counts
from projections.rooms.domain.questions import USE_LIST, Question
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.booking import differ_only_in_question


def list_note_change_in_words(old: Requirements, new: Requirements, translate: Translations) -> str:
    """Return a phrase if only the question about a booking's row or its enrolled students differ, or else ""."""
    if differ_only_in_counts(old, new):
        count = total_enrolled(stored_counts(new.origin))
        return (
            translate("placements.enrolled_unknown") if count is None else translate("placements.enrolled", count=count)
        )
    if not differ_only_in_question(old, new):
        return ""
    old_question = Question.of(Origin.from_stored(old.origin))
    new_question = Question.of(Origin.from_stored(new.origin))
    return translate(f"questions.changes.{_classify_change(old_question, new_question)}")


def _classify_change(old: Question | None, new: Question | None) -> str:
    if new is None:
        return "closed"
    if new.answer:
        return "awaits_import" if new.answer == USE_LIST else "answered"
    return "reopened" if old is not None and old._replace(answer="") == new else "asked"
