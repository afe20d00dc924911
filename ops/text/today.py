"""Describe a day of the term and its pending decisions in the user's language."""

from datetime import date

from ops.text.breaks import day_note_sentence
from ops.text.dates import date_in_words, date_with_year_in_words, dates_in_words, meetings_in_words
from ops.text.meeting_times import hours_in_words
from ops.text.reasons import translated_reason
from ops.text.room_ranges import abbreviate_room_ids
from ops.text.translations import Translations
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import has_weeks_per_meeting
from projections.rooms.queries.overview import Overview
from projections.rooms.queries.pending_decisions import COLLISION, NO_ROOM, PendingClosure, PendingSection


def term_position_in_words(overview: Overview, translate: Translations) -> str:
    """Say where the overview's date lies in the term: `Term 2026-2, week 7 of 16.`"""
    term, today, calendar = overview.term, overview.today, overview.calendar
    if overview.is_closed:
        return translate("today.term.closed", term=term)
    if calendar is None:
        return translate("today.term.undated", term=term)
    if today < calendar.first:
        first = _date_relative_to_today(today, calendar.first, translate)
        return translate("today.term.before", term=term, date=first, count=(calendar.first - today).days)
    if today > calendar.last:
        return translate("today.term.after", term=term, date=_date_relative_to_today(today, calendar.last, translate))
    week = translate("today.term.week", term=term, week=calendar.week_of(today), weeks=calendar.week_count)
    return f"{week} {day_note_sentence(calendar, today, translate)}".rstrip()


def _date_relative_to_today(today: date, day: date, translate: Translations) -> str:
    return date_in_words(day, translate) if day.year == today.year else date_with_year_in_words(day, translate)


def section_problem_in_words(section: PendingSection, translate: Translations) -> str:
    """Say when a section lacks a room, why its room is unsuitable, who else has it, or which person was removed."""
    if section.removed_account:
        return (
            f"{section.removed_account}, {meetings_in_words(section.when, translate) or translate('reason.all_week')}"
        )
    if section.kind == COLLISION and section.room is not None:
        key = "today.collision" if section.other_name else "today.collision_closed"
        problem = translate(key, room=section.room.id, name=section.other_name, term=section.other_term)
        return f"{problem}: {meetings_in_words(section.when, translate) or translate('reason.all_week')}"
    if section.lost_features and section.room is not None:
        return translate("terms.lacks_feature", room=section.room.id, feature=", ".join(section.lost_features))
    if section.unseated:
        return _unseated_in_words(section, translate)
    if section.room is not None:
        return _capacity_in_words(section, section.room, translate)
    if section.granted:
        shortage = translate("today.lacks_some", count=section.granted)
        return ", ".join(filter(None, (shortage, dates_in_words(section.when, translate))))
    times = _times_in_words(section, translate) if section.kind == NO_ROOM else dates_in_words(section.when, translate)
    if rooms := section.free_rooms:
        return f"{times}: {translate('today.free_now', count=len(rooms), rooms=abbreviate_room_ids(rooms))}"
    if section.has_free_dates:
        return f"{times}: {translate('today.free_on_dates')}"
    return f"{times}: {translate('today.unsatisfiable')}" if section.is_unsatisfiable else times


def _unseated_in_words(section: PendingSection, translate: Translations) -> str:
    text = translate("today.unseated", count=section.unseated, people=section.fit.seats)
    text = ", ".join(filter(None, (text, dates_in_words(section.when, translate))))
    rooms = section.free_rooms
    free = translate("today.further_rooms", count=len(rooms), rooms=abbreviate_room_ids(rooms)) if rooms else ""
    return f"{text}. {free}".strip()


def _capacity_in_words(section: PendingSection, room: Room, translate: Translations) -> str:
    sizes = translate("today.too_small", students=section.fit.seats, seats=room.seats, room=room.id)
    if section.larger is None:
        return f"{sizes} {translate('today.no_larger')}"
    return f"{sizes} {translate('today.larger', room=section.larger.id, seats=section.larger.seats)}"


def swap_in_words(other: str, room: Room, translate: Translations) -> str:
    return translate("today.swap", name=other, room=room.id, seats=room.seats)


def _times_in_words(section: PendingSection, translate: Translations) -> str:
    if has_weeks_per_meeting(section.fit.times):
        return meetings_in_words(section.when, translate)
    if section.fit.weeks and section.when.calendar is not None and len(section.when.occurrences()) == 1:
        return translate(
            "today.once",
            date=date_in_words(section.when.occurrences()[0].day, translate),
            hours=hours_in_words(section.fit.hours, translate),
        )
    return hours_in_words(section.fit.times, translate) or translate("reason.all_week")


def closure_in_words(closure: PendingClosure, translate: Translations) -> str:
    """Say when and why rooms are closed: `October 12 to 23: painting`."""
    dates = dates_in_words(closure.when, translate) or translate("today.whole_term")
    return f"{dates}: {translated_reason(closure.reason, translate)}"
