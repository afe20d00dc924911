"""Two terms and their year, for tests of closures in the audit."""

from ops.log.event_criteria import EventCriteria
from ops.log.event_selection import EventSelection
from projections.rooms.commands import CorrectPlacements, OpenTerm, Result, SetTermDates
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

OPERATOR = "operator:ana"
YEAR = "Year 2030-09-02"
OAK = Room("Oak", "classroom", "North", 40)
ELM = Room("Elm", "classroom", "North", 40)
ASH = Room("Ash", "classroom", "South", 40)
HALL = Room("Hall", "classroom", "North", 80, parts=("Oak", "Elm"))
ROOMS = (OAK, ELM, ASH)


class Campus(Driver):
    """Fall, Spring and their year. Only Spring has the joined room, and its list is in another order."""

    def __init__(self):
        super().__init__(RoomsMachine(Catalog.in_given_order(ROOMS)))
        self.set_log_time("2030-08-01 09:00")
        self.begin_epoch()
        self.open("Fall", "2030-09-02", "2030-12-20")
        self.open("Spring", "2031-02-02", "2031-05-30", (ASH, ELM, OAK, HALL))
        self.open(YEAR, "2030-09-02", "2031-08-31")

    def send(self, command, *arguments, **fields):
        answer = self.do(command(f"t{len(self.batches)}", *arguments, **fields))
        assert not isinstance(answer, Result), answer
        return self.batches[-1].last_seq

    def open(self, term, first, last, rooms=ROOMS):
        self.send(OpenTerm, term, rooms, OPERATOR)
        self.set_dates(term, first, last)

    def set_dates(self, term, first, last):
        self.send(SetTermDates, term, OPERATOR, first, last)

    def rename_oak(self, term):
        self.send(OpenTerm, term, (OAK._replace(id="Curie"), ELM, ASH), OPERATOR, (("Oak", "Curie"),))

    def close(self, term, first="", last="", rooms=("Oak",), reason="roof", at=None):
        return self.send(CorrectPlacements, term, OPERATOR, reason, closes=rooms, first=first, last=last, at=at)

    def reopen(self, term, first="", last=""):
        return self.send(CorrectPlacements, term, OPERATOR, "done", reopens=("Oak",), first=first, last=last)

    def corrections(self, term, **criteria):
        """Return the matching corrections, after checking that a history from a snapshot has the same."""
        history = RequestHistory.of(self.batches)
        restored = RequestHistory()
        restored.restore(history.to_plain())
        restored.seq = history.seq
        criteria = EventCriteria(term=term, kind="corrected", **criteria)
        seqs = sorted(EventSelection(history, criteria).newest_first(0, history.seq))
        assert sorted(EventSelection(restored, criteria).newest_first(0, history.seq)) == seqs
        return seqs
