"""Describe the undo of an import."""

from collections.abc import Sequence

from ops.text.effects import altered_past_in_words, meeting_days_in_words
from ops.text.translations import Translations
from projections.rooms.domain.term_calendar import Occurrence
from projections.rooms.queries.import_changes import ImportChange, Obstacle


def action_key(change: ImportChange) -> str:
    """Return the key of a change's action in the translations. A section that had no room gets none back."""
    return "reopen" if change.reopens_denial else change.action


def import_change_in_words(change: ImportChange, translate: Translations) -> str:
    """Say what the undo does with a booking, and which of its past meetings it changes."""
    if change.obstacle:
        return translate(f"import_undo.obstacles.{change.obstacle}")
    return "; ".join(
        (translate(f"import_undo.actions.{action_key(change)}"), *altered_past_in_words(change.past, translate))
    )


def kept_meetings_in_words(changes: Sequence[ImportChange], translate: Translations) -> str:
    """Return the sentence about the ended meetings that the undo leaves alone, or "" if there are none."""
    kept: list[Occurrence] = []
    for change in changes:
        if change.obstacle in (None, Obstacle.MEETINGS_ENDED):  # other obstacles would stop a whole undo too
            kept += change.kept
    return translate("preview.undo_keeps", days=meeting_days_in_words(kept, translate)) if kept else ""
