"""Describe who teaches which meetings."""

from collections.abc import Iterable, Iterator

from ops.text.amendments import summarize_meetings
from ops.text.dates import booked_times_in_words, meetings_in_words
from ops.text.translations import Translations
from projections.rooms.domain.clashes import Clash
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.instructors import carry_instructors, handed_over_meetings, taught_meetings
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
    """Yield a phrase for each instructor who loses or gains meetings. Only staff may see the result."""
    if not DatedTimes(handed_over_meetings(old, new, calendar), new.times, calendar).times:
        if old.accounts != new.accounts:
            yield translate("effects.accounts")
        return
    old = carry_instructors(old, new, calendar)
    for key, more, fewer in (("effects.no_longer_taught", old, new), ("effects.now_taught", new, old)):
        for account in more.instructors:
            when = DatedTimes(taught_meetings(more, account) - taught_meetings(fewer, account), new.times, calendar)
            if when.times:
                yield translate(key, account=account, when=booked_times_in_words(when, translate))


def clashes_in_words(clashes: Iterable[Clash], translate: Translations) -> list[str]:
    """Return a sentence for each clash. Only staff may see the result."""
    return [
        translate(
            "instructors.clash", account=account, name=name, other=other, when=summarize_meetings(when, translate)
        )
        for _, account, name, other, when in clashes
    ]
