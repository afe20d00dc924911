"""Describe the state of a section, and the closures of a correction, in the user's language."""

from collections.abc import Iterator

from ops.text.dates import requested_times_in_words
from ops.text.placements import append_date_limits
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from projections.rooms.commands import CorrectPlacements
from projections.rooms.domain.date_scope import date_scope
from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.periods import NEVER, Times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar
from projections.rooms.queries.placements import PlacedSection


def requirements_in_words(requirements: Requirements, calendar: TermCalendar | None, translate: Translations) -> str:
    """Describe a request's meeting times and enrollment, or return "" if it has neither."""
    students = translate("correct.students", count=requirements.seats) if requirements.seats else ""
    return ", ".join(filter(None, (requested_times_in_words(requirements.times, calendar, translate), students)))


def section_rooms_in_words(section: PlacedSection, translate: Translations) -> str:
    """List a section's rooms, with dates for those that it has only some of the time."""
    whole_rooms = abbreviate_room_ids(
        [room for room, dated_times in section.placements if dated_times.covers_all_times]
    )
    partial_rooms = [
        append_date_limits(room, dated_times, translate)
        for room, dated_times in section.placements
        if not dated_times.covers_all_times and dated_times.times
    ]
    return "; ".join(filter(None, (whole_rooms, *partial_rooms))) or translate("effects.no_room")


def section_state_in_words(section: PlacedSection | None, translate: Translations) -> str:
    """Describe a section's rooms, meeting times and enrollment. None stands for a section that was released."""
    if section is None:
        return translate("effects.released")
    needs = requirements_in_words(section.fit, section.calendar, translate)
    return section_rooms_in_words(section, translate) + (f" ({needs})" if needs else "")


def correction_times(command: CorrectPlacements, calendar: TermCalendar | None) -> Times:
    """Return the times to which a correction applies, given that it was built for this calendar."""
    return Times.during(command.at) & date_scope(calendar, command.since, command.first, command.last).times


def closures_in_words(
    command: CorrectPlacements, calendar: TermCalendar | None, translate: Translations
) -> Iterator[str]:
    """Yield a phrase for each group of rooms that a correction closes or reopens at the same times."""
    scope = correction_times(command, calendar)
    times = {(room, True): scope for room in command.closes} | {(room, False): scope for room in command.reopens}
    for room, is_closing, *period in command.closures:
        times[room, is_closing] = times.get((room, is_closing), NEVER) | Times.during([period])
    groups: dict[tuple[bool, Times], list[str]] = {}
    for (room, is_closing), closure_times in times.items():
        groups.setdefault((is_closing, closure_times), []).append(room)
    for (is_closing, closure_times), rooms in groups.items():
        text = translate(
            "effects.closed" if is_closing else "effects.open", rooms=abbreviate_room_ids(rooms), count=len(rooms)
        )
        yield append_date_limits(text, DatedTimes(closure_times, (), calendar), translate)
