"""Describe a change of the question that an import left with a booking."""

from ops.text.translations import Translations
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.questions import USE_LIST, Question
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.booking import differ_only_in_question


def question_change_in_words(old: Requirements, new: Requirements, translate: Translations) -> str:
    """Return a phrase if only the question about a booking's row differs, or else ""."""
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
