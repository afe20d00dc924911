"""Random histories of overlapping terms in which the classes of holidays meet on other dates."""

from datetime import date, timedelta
from enum import StrEnum

from projections.rooms.commands import SetTermDates
from projections.rooms.domain.years import first_day_in_name
from tests.naive_calendar import SUNDAY, days_between, naive_calendar
from tests.property.bookings.operations import NotApplicable
from tests.replay.overlap_history import WEIGHTS, OverlapHistory
from tests.replay.overlap_operations import WEEKDAYS, OverlapOperations

SATURDAY = 5


class ExchangeSituation(StrEnum):
    MOVED_CLASSES = "an exchange moves booked classes"
    CHANGED = "a holiday's classes get another date"
    REMOVED = "an exchange is removed"
    REFUSED = "an exchange is refused"
    NEXT_DAY = "the classes meet on the next day"
    EARLIER = "the classes meet before their holiday"
    LATE_SATURDAY = "the classes meet on a Saturday in a later week"
    SUNDAY_WEEKS = "a term whose weeks begin on Sunday has an exchange"
    IN_TWO_TERMS = "two overlapping terms have exchanges"
    OWN_USE = "an operation changes the uses of a date that its term has exchanged"
    OTHER_USE = "an operation changes the uses of a date that only another term has exchanged"


class ExchangeOperations(OverlapOperations):
    """Adds exchanges, and aims the other operations at their dates."""

    def first_commands(self):
        """Announce some exchanges with the terms' dates, before anything is booked."""
        commands = []
        for command in super().first_commands():
            if isinstance(command, SetTermDates) and not first_day_in_name(command.term) and self._happens(0.5):
                first, last = map(date.fromisoformat, (command.first, command.last))
                commands.append(command._replace(pauses=(self._exchange(days_between(first, last)),)))
            else:
                commands.append(command)
        return commands

    def exchange_days(self):
        calendar = self._naive_calendar()
        days = [day for day in calendar.days if day > self._campus.today or self._happens(0.1)]
        pause = self._exchange([day for day in days if day not in calendar.exchanged_days])
        return self._operator_command(SetTermDates, self._term, pauses=(pause,))

    def change_exchange(self):
        """Give a holiday's classes another date or none, or remove the holiday."""
        calendar = self._naive_calendar()
        holiday = self._pick(calendar.exchanges)
        days = [day for day in calendar.days if day > self._campus.today]
        pause = str(holiday), str(holiday), "Holiday"
        pauses = self._choice([(), (pause,), *[((*pause, str(self._target(holiday, days))),)] * 2])
        return self._operator_command(SetTermDates, self._term, pauses=pauses, drops=(str(holiday),))

    def _naive_calendar(self):
        if first_day_in_name(self._term):
            raise NotApplicable
        return naive_calendar(self._campus.calendar(self._dated_term()))

    def _exchange(self, days):
        holiday = self._pick(day for day in days if day.weekday() in WEEKDAYS)
        return str(holiday), str(holiday), self._text("Holiday"), str(self._target(holiday, days))

    def _target(self, holiday, days):
        others = [day for day in days if day != holiday]
        choices = (
            [day for day in others if day == holiday + timedelta(1)],
            [day for day in others if day < holiday and day.weekday() in WEEKDAYS],
            [day for day in others if day.weekday() == SATURDAY][-1:],
        )
        return self._pick(self._choice(choices) or others)

    def _day(self):
        calendar = self._campus.calendar(self._term)
        days = [day for day in self._occupancy.exchanged_days if calendar and day in calendar]
        return str(self._choice(days)) if days and self._happens(0.4) else super()._day()

    def _pick_use(self, uses):
        uses, days = list(uses), self._occupancy.exchanged_days
        favorites = [use for use in uses if use.meeting.day in days] if self._happens(0.5) else []
        return self._pick(favorites or uses)


class ExchangeHistory(OverlapHistory):
    """After each change of an exchange, only the weekly uses of its dates may differ."""

    weights = WEIGHTS | {"exchange_days": 30, "change_exchange": 40, "book_weekly": 40, "move_last_day": 6}
    new_operations = ExchangeOperations

    def _send(self, kind, command):
        before = self.occupancy
        answer, seq = super()._send(kind, command)
        after = self.occupancy
        changed_uses = _all_uses(before) ^ _all_uses(after)
        if "exchange" not in kind:
            self.succeeded.update(_situations_of_uses(changed_uses, after))
        elif seq:
            self._check_exchange(command.term, changed_uses, before, after)
            self.succeeded.update(_situations_of_exchange(command.term, changed_uses, before, after))
        else:
            self.succeeded[ExchangeSituation.REFUSED] += 1
        return answer, seq

    def _check_exchange(self, term, changed_uses, before, after):
        old, new = (naive_calendar(each.calendars[term]) for each in (before, after))
        days = {day for pair in old.exchanges.items() ^ new.exchanges.items() for day in pair}
        bookings = {each.key: each for each in self.campus.history.bookings(term)}
        for use in sorted(changed_uses, key=str):
            day, start, end = use.meeting
            assert use.term == term, f"an exchange in {term} has changed {use}"
            assert day in days, f"an exchange of {sorted(days)} has changed {use}"
            if use.booking:
                dates = bookings[use.booking].requirements.dates
                assert (str(day), start, end) not in dates, f"an exchange has changed the dated {use}"


def _all_uses(occupancy):
    return {use for uses in occupancy.uses.values() for use in uses}


def _situations_of_uses(changed_uses, occupancy):
    situations = set()
    exchanged_days = occupancy.exchanged_days
    for use in changed_uses:
        if use.meeting.day in exchanged_days and use.term in occupancy.calendars:
            is_own = use.meeting.day in naive_calendar(occupancy.calendars[use.term]).exchanged_days
            situations.add(ExchangeSituation.OWN_USE if is_own else ExchangeSituation.OTHER_USE)
    return situations


def _situations_of_exchange(term, changed_uses, before, after):
    old, new = (naive_calendar(each.calendars[term]) for each in (before, after))
    if any(use.booking for use in changed_uses):
        yield ExchangeSituation.MOVED_CLASSES
    if old.exchanges.keys() - new.exchanges.keys():
        yield ExchangeSituation.REMOVED
    for holiday, target in new.exchanges.items() - old.exchanges.items():
        if holiday in old.exchanges:
            yield ExchangeSituation.CHANGED
        if target == holiday + timedelta(1):
            yield ExchangeSituation.NEXT_DAY
        if target < holiday:
            yield ExchangeSituation.EARLIER
        if target.weekday() == SATURDAY and new.week_of(target) > new.week_of(holiday):
            yield ExchangeSituation.LATE_SATURDAY
        if new.days[0].weekday() == SUNDAY:
            yield ExchangeSituation.SUNDAY_WEEKS
    for pair in after.overlapping_pairs():
        if all(naive_calendar(after.calendars[name]).exchanges for name in pair):
            yield ExchangeSituation.IN_TWO_TERMS
