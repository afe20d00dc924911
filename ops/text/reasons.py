"""The reasons for releases and moves that Aulario itself writes to the log, and their translation."""

from typing import Final

from ops.text.translations import Translations
from projections.rooms.directory.grants import FEED_REPLACED
from projections.rooms.domain.taken_dates import AROUND_TAKEN_DATES
from projections.rooms.domain.term_rules import OTHER_ROOM
from projections.rooms.events import SAMPLES_REPLACED

ROW_CHANGED: Final = "its row in the list was changed"
HOURS_CHANGED: Final = "its hours were changed"
"""Found only in logs written before requests could be amended."""
ROW_MISSING: Final = "its row is no longer in the list"
MOVED_FOR_LIST: Final = "to make room for the sections of a list"
IMPORT_UNDONE: Final = "the import was undone"
ROW_NOT_APPLIED: Final = "an import updated the question about its row"
ENROLLED_UPDATED: Final = "an import updated the number of enrolled students"
KEPT_MINE: Final = "the booking's values were chosen over the list's"
USED_LIST: Final = "the list's values were chosen"
FREE_ROOM_BOOKED: Final = "a room became free"
REVOKED: Final = "revoked"
SIGNED_OUT: Final = "signed out"
_OWN_REASONS: Final = {
    OTHER_ROOM: "story.other_room",
    SAMPLES_REPLACED: "story.samples_replaced",
    FEED_REPLACED: "story.feed_replaced",
    ROW_CHANGED: "story.row_changed",
    HOURS_CHANGED: "story.hours_changed",
    ROW_MISSING: "story.row_missing",
    ROW_NOT_APPLIED: "story.row_not_applied",
    ENROLLED_UPDATED: "story.enrolled_updated",
    KEPT_MINE: "story.kept_mine",
    USED_LIST: "story.used_list",
    MOVED_FOR_LIST: "story.moved_for_list",
    FREE_ROOM_BOOKED: "story.free_room_booked",
    IMPORT_UNDONE: "story.import_undone",
    AROUND_TAKEN_DATES: "story.around_taken_dates",
}
"""The translation key of each reason."""


def is_own_reason(reason: str) -> bool:
    return reason in _OWN_REASONS


def translated_reason(reason: str, translate: Translations) -> str:
    """Translate a reason that Aulario itself wrote to the log. Other reasons are returned unchanged."""
    return translate(_OWN_REASONS[reason]) if reason in _OWN_REASONS else reason
