"""Describe the dates on which a class does not have its usual room."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date

from ops.text.dates import date_in_words
from ops.text.meeting_times import join_with_and
from ops.text.translations import Translations
from projections.rooms.domain.taken_dates import TakenDate


def taken_dates_in_words(room: str, taken_dates: Sequence[TakenDate], translate: Translations) -> str:
    """Return a phrase such as `Hall, except October 13 (Open day): no room`, or "" if no date is taken."""
    days_by_outcome = defaultdict[tuple[str, str], dict[date, None]](dict)
    for meeting, substitute, occupant in taken_dates:
        days_by_outcome[occupant, substitute][meeting.day] = None
    exceptions = []
    for (occupant, substitute), days in days_by_outcome.items():
        exceptions.append(
            translate(
                "taken_dates.exception",
                dates=join_with_and([date_in_words(day, translate) for day in days], translate),
                cause=occupant or translate("taken_dates.closed"),
                room=substitute or translate("plan.no_room"),
            )
        )
    return translate("taken_dates.except", room=room, exceptions="; ".join(exceptions)) if exceptions else ""
