"""The part of the stored sample log that has exchanged days, which need format level 7."""

from es.machine import Accepted
from projections.rooms.commands import Amendment, CorrectPlacements, OpenTerm, Reserve, SetTermDates
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.requirements import Requirements
from tests.unit.rooms.histories import LABELLED

TERM, ANA = "2044-1", "operator:ana"


def add_exchange_history(driver):
    """Move a holiday's classes to a later Saturday, and book and cancel meetings on that day."""

    def accept(command):
        assert isinstance(driver.decide(command), Accepted), command

    def book(name, requirements):
        accept(Reserve(name, 1, "F1", 1, "P1", TERM, 1, 0, False, requirements._replace(group=name), accept=True))

    accept(OpenTerm("open exchanges", TERM, LABELLED.rooms[:3], ANA))
    accept(SetTermDates("dates of exchanges", TERM, ANA, "2044-01-11", "2044-04-29"))
    mondays = Requirements(hours=parse_meeting_times(["MO 08:00-10:00"]))
    book("before the exchange", mondays)
    accept(SetTermDates("exchange", TERM, ANA, pauses=(("2044-01-18", "2044-01-18", "Holiday", "2044-04-09"),)))
    book("second half", mondays._replace(weeks=parse_week_ranges(["9-16"]), skips_breaks=True))
    book("on the make-up day", Requirements(dates=(("2044-04-09", 600, 660),)))
    cancellation = Amendment(1, "before the exchange", cancels=True)
    correction = CorrectPlacements("cancel the make-up", TERM, ANA, "ill", amendments=(cancellation,))
    accept(correction._replace(first="2044-04-09", last="2044-04-09"))
