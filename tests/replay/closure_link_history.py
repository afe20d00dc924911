"""The part of the stored sample log that links corrections to closures, which needs format level 7."""

from projections.rooms.commands import Change, ClosurePart, CorrectPlacements, OpenTerm, Reserve, SetTermDates
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.undo import inverse_of
from tests.replay.third_level_history import OPERATOR
from tests.unit.rooms.histories import LABELLED

TERM, YEAR = "2040-1", "Year 2040-01-02"


def add_closure_link_history(driver):
    """Empty a room for the year's closure and nest another in it. Lift that one, restore it, and reopen the room."""
    first, second = LABELLED.ids[:2]
    for name, last in ((TERM, "2040-03-30"), (YEAR, "2040-12-28")):
        driver.do(OpenTerm(f"open {name}", name, LABELLED.rooms[:2], OPERATOR))
        driver.do(SetTermDates(f"dates {name}", name, OPERATOR, "2040-01-02", last))
    requirements = Requirements(hours=parse_meeting_times(["MO 08:00-10:00"]))
    driver.do(Reserve("displaced", 1, "F1", 1, "P1", TERM, 1, 0, False, requirements, planned=first, accept=True))
    outer, inner = Period(weeks=parse_week_ranges(["10-20"])), Period(weeks=parse_week_ranges(["12"]))

    def correct(name, term, period, **fields):
        assert driver.do(CorrectPlacements(name, term, OPERATOR, name, at=(period,), **fields)).term == term
        return driver.batches[-1].last_seq

    correct("make way", TERM, outer, changes=(Change(1, "displaced", first, second),), vacates=(first,))
    correct("new roof", YEAR, outer, closes=(first,))
    closure_seq = correct("asbestos", YEAR, inner, closes=(first,))
    seq = correct("no asbestos", YEAR, inner, lifts=(ClosurePart(closure_seq, (first,), *inner),))
    driver.do(inverse_of(RequestHistory.of(driver.batches), seq, "asbestos after all", OPERATOR, "mistake"))
    correct("all done", YEAR, outer, reopens=(first,))
    correct("move back", TERM, outer, changes=(Change(1, "displaced", second, first),), refills=(first,))
