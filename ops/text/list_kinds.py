"""Describe what an import leaves alone, or puts at risk, because a faculty may send two lists."""

from collections.abc import Sequence
from typing import Final

from ops.text.dates import requested_times_in_words
from ops.text.import_plans import section_name
from ops.text.translations import Translations
from projections.rooms.planning.preview_results import ListPreview

_NAMED_MAX: Final = 20


def other_list_notes(preview: ListPreview, translate: Translations) -> list[str]:
    """Return the notes on bookings that may belong to the other list, of classes or of exams."""
    notes = []
    if preview.held_back:
        bookings = []
        for booking in preview.held_back[:_NAMED_MAX]:
            times = requested_times_in_words(booking.fit.times, preview.calendar, translate)
            bookings.append(f"{section_name(booking.program, booking.fit)} ({times}, {booking.transaction_id[:8]})")
        count = len(preview.held_back)
        notes.append(translate("imports.held_back", bookings=_join(bookings, count, translate), count=count))
    rows = [preview.rows[index] for index in preview.rows_at_risk]
    names = list(dict.fromkeys(section_name(row.wish.program, row.wish.fit) for row in rows if not row.is_refused))
    if names:
        shown = _join(names[:_NAMED_MAX], len(names), translate)
        notes.append(translate("imports.rows_at_risk", names=shown, count=len(names)))
    return notes


def _join(texts: Sequence[str], total: int, translate: Translations) -> str:
    joined = "; ".join(texts)
    return joined if total == len(texts) else translate("imports.and_more", names=joined, count=total - len(texts))
