"""A term's calendar for the tests' models. It goes day by day, and uses none of `TermCalendar`'s conversions."""

from datetime import timedelta
from functools import lru_cache

from projections.rooms.domain.meeting_times import SLOT_MINUTES, SLOTS_A_DAY, is_weekly, spans_of
from projections.rooms.domain.periods import WHOLE_DAYS, Times

SUNDAY = 6


def days_between(first, last):
    return [first + timedelta(number) for number in range((last - first).days + 1)]


class NaiveCalendar:
    """`exchanges` has, for each holiday that moves its classes, the date on which they meet."""

    def __init__(self, first, last, holidays=(), exchanges=()):
        self.days = days_between(first, last)
        self.holidays = frozenset(holidays)
        self.exchanges = dict(exchanges)
        self._week_one = first if first.weekday() == SUNDAY else first - timedelta(first.weekday())
        self._partners = self.exchanges | {target: holiday for holiday, target in self.exchanges.items()}
        self._days_by_weekday = {weekday: [] for weekday in range(7)}
        for day in self.days:
            self._days_by_weekday[self.weekday_on(day)].append((day, 1 << self.stored_week(day) - 1))

    @property
    def exchanged_days(self):
        return sorted(self._partners)

    def weekday_on(self, day):
        """Return the weekday whose weekly times apply on a date."""
        return self._partners.get(day, day).weekday()

    def week_of(self, day):
        return (day - self._week_one).days // 7 + 1

    def stored_week(self, day):
        return self.week_of(self._partners.get(day, day))

    def days_like(self, weekday):
        """Return the dates that have a weekday's times, including holidays."""
        return [day for day, _ in self._days_by_weekday[weekday]]

    def days_of_row(self, weekdays, first, last):
        """Return the dates that some weekdays mean in a range of dates, including holidays.

        A series follows the exchanges. A row for a single date, or only for holidays, means the dates' own weekdays.
        """
        days = [day for day in self.days if first <= day <= last]
        own_days = [day for day in days if day.weekday() in weekdays]
        if len(own_days) == 1 or (own_days and self.holidays.issuperset(own_days)):
            return own_days
        return [day for day in days if self.weekday_on(day) in weekdays]

    def meetings_in(self, spans):
        """Return the date, start and end of each meeting that stored spans have within the term."""
        meetings = []
        for start, end, weeks in spans:
            weekday, slot = divmod(start, SLOTS_A_DAY)
            minutes = slot * SLOT_MINUTES, (slot + end - start) * SLOT_MINUTES
            meetings += [(day, *minutes) for day, week in self._days_by_weekday[weekday] if weeks & week]
        return sorted(meetings)

    def span_of(self, day, start, end):
        midnight = self.weekday_on(day) * SLOTS_A_DAY
        return midnight + start // SLOT_MINUTES, midnight + end // SLOT_MINUTES, 1 << self.stored_week(day) - 1


@lru_cache(maxsize=256)
def naive_calendar(calendar):
    """Return the model of a `TermCalendar`, from the dates that the operator entered."""
    holidays = []
    exchanges = {}
    for term_break in calendar.breaks:
        holidays += days_between(term_break.first, term_break.last)
        if term_break.classes_meet_on:
            exchanges[term_break.first] = term_break.classes_meet_on
    return NaiveCalendar(calendar.first, calendar.last, holidays, exchanges)


def meetings_of(dated_times):
    """Return the date, start and end of each meeting of a `DatedTimes`. A weekly one skips the holidays."""
    calendar = naive_calendar(dated_times.calendar)
    meetings = []
    for span in spans_of(dated_times.hours or WHOLE_DAYS):
        meetings += calendar.meetings_in((dated_times.stored & Times((span,))).spans)
    skipped_days = calendar.holidays if is_weekly(dated_times.hours) else ()
    return sorted(meeting for meeting in meetings if meeting[0] not in skipped_days)
