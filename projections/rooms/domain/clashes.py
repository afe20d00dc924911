"""Find the times at which a change puts an instructor in two classes at once."""

from collections.abc import Callable, Iterable, Iterator
from datetime import date
from functools import cache
from itertools import islice
from typing import Final, NamedTuple

from projections.rooms.domain.dated_times import DatedTimes
from projections.rooms.domain.instructors import taught_meetings
from projections.rooms.domain.periods import NEVER, Times, union
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_calendar import TermCalendar

CLASHES_MAX: Final = 3
"""The limit for one instructor of one class. A list may give hundreds of classes the address of a department."""


class TaughtClass(NamedTuple):
    """A booking, with or without a room. `owner` attends all meetings, and those in `released` do not take place."""

    term: str
    key: tuple[int, str]
    name: str
    requirements: Requirements
    calendar: TermCalendar | None
    owner: str = ""
    released: Times = NEVER

    @property
    def accounts(self) -> list[str]:
        return sorted({self.owner, *self.requirements.instructors} - {""}) if self.requirements.hours else []

    def times_of(self, account: str, term: str, calendar: TermCalendar | None) -> Times:
        """Return an account's meetings in the weeks of a term, which may be another one."""
        if account not in self.accounts:
            return NEVER
        hours = self.requirements.times
        times = Times.of(hours) if account == self.owner else taught_meetings(self.requirements, account)
        times = DatedTimes(times - self.released, hours, self.calendar).times
        if term == self.term:
            return times
        return self.calendar.convert_to_calendar(times, calendar) if self.calendar and calendar else NEVER


class Clash(NamedTuple):
    """The times at which `account` has both the class `name`, with the key `key`, and the class `other`."""

    key: tuple[int, str]
    account: str
    name: str
    other: str
    when: DatedTimes


def find_clashes(
    changes: Iterable[tuple[TaughtClass, Iterable[TaughtClass]]],
    classes_of: Callable[[str], Iterable[TaughtClass]],
    today: date,
) -> Iterator[Clash]:
    """Yield the new clashes from `today` on, each once.

    `changes` pairs each changed class with its former versions. `classes_of` returns an account's classes afterwards.
    """

    @cache
    def timetable(account: str, term: str, calendar: TermCalendar | None) -> list[tuple[TaughtClass, Times]]:
        return [(each, each.times_of(account, term, calendar)) for each in classes_of(account)]

    reported = set[tuple[str, tuple[int, str], tuple[int, str]]]()
    for new, former in changes:
        for account in new.accounts:
            view = account, new.term, new.calendar
            gained = new.times_of(*view) - union(old.times_of(*view) for old in former)
            if not (gained := gained & new.calendar.days(today) if new.calendar else gained):
                continue
            others = (each for each in timetable(*view) if each[0].key != new.key and each[1].overlaps(gained))
            for other, times in islice(others, CLASHES_MAX):
                if (account, other.key, new.key) not in reported:
                    reported.add((account, new.key, other.key))
                    when = DatedTimes(gained & times, new.requirements.times, new.calendar)
                    yield Clash(new.key, account, new.name, other.name, when)
