"""The start page's calendar of three weeks, whose dates link to the day grid."""

from collections.abc import Mapping, Sequence
from datetime import date, timedelta
from typing import NamedTuple

from ops.text.breaks import day_note_in_words
from ops.text.translations import Translations
from ops.web.views.links import day_url
from projections.rooms.domain.term_calendar import TermCalendar


class SmallCalendar(NamedTuple):
    """`urls` has those of the `days` that have a schedule, and `notes` those of an exchange."""

    months: str
    days: Sequence[date]
    urls: Mapping[date, str]
    notes: Mapping[date, str]


def build_small_calendar(
    day: date, term: str, calendar: TermCalendar | None, others: Sequence[TermCalendar], translate: Translations
) -> SmallCalendar | None:
    """Return the week of `day` and the weeks around it, or None unless `calendar` or one of `others` contains it."""
    calendars = [calendar, *others] if calendar else others
    own = next((each for each in calendars if day in each), None)
    if own is None:
        return None
    first = own.week_one_start + timedelta(weeks=own.week_of(day) - 2)
    days = [first + timedelta(offset) for offset in range(21)]
    urls = {}
    for each in days:
        if calendar is not None and each in calendar:
            urls[each] = day_url(term, each)
        elif any(each in other for other in others):
            urls[each] = day_url("", each)
    exchanged_days = (each for each in days if calendar is not None and calendar.exchanged_date(each) != each)
    notes = {each: day_note_in_words(calendar, each, translate) for each in exchanged_days}
    return SmallCalendar(_months_in_words(min(urls), max(urls), translate), days, urls, notes)


def _months_in_words(first: date, last: date, translate: Translations) -> str:
    """Name one or two months: `October 2026`, `October – November 2026` or `December 2026 – January 2027`."""
    text = _month_with_year(last, translate)
    if first.year != last.year:
        text = f"{_month_with_year(first, translate)} – {text}"
    elif first.month != last.month:
        text = f"{translate(f'months.{first.month}')} – {text}"
    return text[0].upper() + text[1:]


def _month_with_year(day: date, translate: Translations) -> str:
    return translate("today.month", month=translate(f"months.{day.month}"), year=str(day.year))
