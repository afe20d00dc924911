"""Draw histories in which a holiday's classes meet on another date, and many steps aim at those two dates."""

from datetime import timedelta

from tests.laws.campus import FIRST_DAY, LAST_DAY
from tests.laws.generator import SPELLINGS, WEIGHTS_BY_FEATURE, Generator

LAST_SATURDAY = LAST_DAY - timedelta(6)
OFFSETS = 1, 1, 2, -3, -5
"""The days from a holiday to its classes. Some of those dates have classes of their own, or lie in another week."""


def draw_exchange(random, mondays, last_saturday):
    """Return a holiday on a day that has classes, and the date on which they meet."""
    holiday = random.choice(mondays) + timedelta(random.choice((0, 0, 0, 2)))
    if random.random() < 0.3:
        return holiday, last_saturday
    return holiday, holiday + timedelta(random.choice(OFFSETS))


class ExchangeGenerator(Generator):
    step_count = 14

    def __init__(self, seed):
        super().__init__(seed)
        self.features -= {"holiday", "only coming dates"}
        self.weights |= WEIGHTS_BY_FEATURE[self.random.choice(("meetings", "meetings", "rooms", "changes"))]
        self.weights["exchange_days"] = sum(self.weights.values()) / 6
        # Most exchanges are announced with the term's dates, and the others soon after the first list.
        self._steps_before_exchange = self.random.choice((0, 0, 1, 1, 2))

    def _cell(self, column, course):
        """A list with dates has them in every row."""
        return self.random.choice(SPELLINGS[1:]) if column == "Dates" else super()._cell(column, course)

    def _choose_kind(self, story, is_last):
        self._steps_before_exchange -= 1
        if self._steps_before_exchange == -1:
            return "exchange_days", True
        return super()._choose_kind(story, is_last)

    def _targets(self, kind, story, is_last):
        targets = super()._targets(kind, story, is_last)
        if isinstance(targets, list) and self.random.random() < 0.5:
            return [each for each in targets if each.day in story.calendar.exchanged_days] or targets
        return targets

    def _when(self, story):
        day, hours = super()._when(story).split()
        coming_days = [each for each in story.calendar.exchanged_days if each > story.today]
        if coming_days and self.random.random() < 0.5:
            day = self.random.choice(coming_days)
        return f"{day} {hours}"

    def _values(self, kind, story, targets):
        if kind != "exchange_days":
            return super()._values(kind, story, targets)
        mondays = [FIRST_DAY + timedelta(weeks=week) for week in (2, 3, 3, 4, 4, 5)]
        holiday, target = draw_exchange(self.random, mondays, LAST_SATURDAY)
        if story.calendar.exchanges and self.random.random() < 0.7:
            holiday = self.random.choice(sorted(story.calendar.exchanges))
            target = self.random.choice((target, ""))
        return {"day": str(holiday), "target": str(target)}
