"""Describe who teaches which meetings."""

from __future__ import annotations

from collections.abc import Iterator

from ops.text.dates import meetings_in_words
from ops.text.translations import Translations
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.instructors import handed_over_meetings, taught_meetings
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar


def instructors_in_words(
    requirements: Requirements, calendar: TermCalendar | None, translate: Translations
) -> Iterator[str]:
    """Yield each instructor's account, with their meetings unless they teach all. Only staff may see the result."""
    for account in requirements.instructors:
        meetings = DatedTimes(taught_meetings(requirements, account), requirements.times, calendar)
        if meetings.covers_all_times:
            yield account
        elif meetings.times:
            yield f"{account} ({meetings_in_words(meetings, translate)})"


def handover_in_words(
    old: Requirements, new: Requirements, calendar: TermCalendar | None, translate: Translations
) -> Iterator[str]:
    """Yield a phrase for the meetings that get other instructors, without naming the accounts."""
    meetings = DatedTimes(handed_over_meetings(old, new, calendar), new.times, calendar)
    if meetings.times and not meetings.covers_all_times:
        yield translate("effects.instructors", when=meetings_in_words(meetings, translate))
    elif meetings.times or old.accounts != new.accounts:
        yield translate("effects.accounts")
