"""Describe breaks, and days that have the classes of another date, in the user's language."""

from collections.abc import Iterator
from datetime import date

from ops.text.dates import date_in_words, date_range_in_words
from ops.text.translations import Translations
from projections.rooms.domain.real_week import weekday_code
from projections.rooms.domain.term_calendar import Break, TermCalendar


def day_note_in_words(calendar: TermCalendar | None, day: date, translate: Translations) -> str:
    """Return the note for a day's heading, or "" for an ordinary day.

    Examples: `Labor Day`; `Labor Day: its classes meet on September 8`; `Monday's classes (September 7)`.
    """
    if calendar is None:
        return ""
    if made_up := calendar.break_made_up_on(day):
        weekday = translate(f"days.{weekday_code(made_up.first)}")
        return translate("breaks.classes_of", weekday=weekday, date=date_in_words(made_up.first, translate))
    if moved := calendar.break_moved_from(day):
        return break_name_in_words(moved, translate)
    term_break = calendar.break_on(day)
    return "" if term_break is None else term_break.name


def day_note_sentence(calendar: TermCalendar | None, day: date, translate: Translations) -> str:
    """Like `day_note_in_words`, but as a sentence."""
    note = day_note_in_words(calendar, day, translate)
    if calendar is None or not note:
        return ""
    if calendar.break_made_up_on(day) or calendar.break_moved_from(day):
        return f"{note}."
    return translate("today.term.break", name=note)


def break_name_in_words(term_break: Break, translate: Translations) -> str:
    """Return a break's name, with the date on which its classes meet if it has one."""
    if term_break.classes_meet_on is None:
        return term_break.name
    day = date_in_words(term_break.classes_meet_on, translate)
    return translate("breaks.classes_meet_on", name=term_break.name, date=day)


def break_dates_in_words(term_break: Break, translate: Translations) -> str:
    """Format a break's days: `November 23 to 27`, or `September 7; its classes meet on September 8`."""
    days = date_range_in_words(term_break.first, term_break.last, translate)
    if term_break.classes_meet_on is None:
        return days
    return translate("breaks.dates", days=days, date=date_in_words(term_break.classes_meet_on, translate))


def exchange_in_words(holiday: date, class_day: date, translate: Translations, *, is_undone: bool = False) -> str:
    """Say that `class_day` has the classes of `holiday` instead of its own, or that it no longer does."""
    return translate(
        "breaks.exchange_undone" if is_undone else "breaks.exchange",
        holiday=date_in_words(holiday, translate, weekday=True),
        date=date_in_words(class_day, translate, weekday=True),
    )


def describe_exchange_changes(old: TermCalendar, new: TermCalendar, translate: Translations) -> Iterator[str]:
    """Yield a phrase for each exchange that was undone or added."""
    # A day that is a break, or has other classes now, does not get its own classes back.
    for holiday, class_day in sorted(set(old.exchanges) - set(new.exchanges)):
        if not (new.break_on(class_day) or new.break_made_up_on(class_day)):
            yield exchange_in_words(holiday, class_day, translate, is_undone=True)
    for holiday, class_day in sorted(set(new.exchanges) - set(old.exchanges)):
        if new.break_made_up_on(class_day):
            yield exchange_in_words(holiday, class_day, translate)
