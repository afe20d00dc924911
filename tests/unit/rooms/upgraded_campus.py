"""A `SpringCampus` whose primary has a clock."""

from datetime import date, datetime

from projections.rooms import events
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Reinstate, Release
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.requirements import Requirements
from projections.rooms.event_encoding import event_of
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.spring_campus import MONDAY, OPERATOR, ROOMS, TERM, TODAY, SpringCampus

NOW = Moment(date(2027, 3, 10), 9 * 60 + 30)
IMPORT = Attribution("ana", COMMAND, import_id="import")


class UpgradedCampus(SpringCampus):
    """A campus whose primary's clock shows `now`. `algebra` has room A1 on Mondays."""

    def __init__(self, format_level=NEWEST_LEVEL):
        self.format_level = format_level
        self.now = datetime.fromisoformat(str(NOW))
        Driver.__init__(self, RoomsMachine(ROOMS, local_time=lambda _: self.now))
        self.begin_epoch()
        self.set_dates(TERM, "2027-02-22", "2027-04-09", (("2027-03-22", "2027-03-26", "Spring break"),))
        self.book("algebra", seats=15)

    def change(self, event):
        return self.do(ChangeDirectory("change", event, OPERATOR))

    def release(self, name="algebra", **fields):
        return self.do(Release(name, 1, OPERATOR, "test", **fields))

    def release_by_import(self):
        self.release(since=TODAY, by_import=True, attribution=IMPORT)
        return self.batches[-1].last_seq

    def reinstate(self, released_seq, at):
        return self.do(Reinstate("algebra", 1, OPERATOR, "undone", released_seq, at=at))

    def crowd(self, room="A2", seats=101, **fields):
        requirements = Requirements(seats, hours=MONDAY, group="large")
        fields = {"planned": room, "planned_only": True, "over_capacity": True, "fit": requirements} | fields
        return self.reserve("large", 1, 0, term=TERM, accept=True, **fields)

    def history(self):
        """Return the history as restored from its snapshot, after auditing the log."""
        assert check_rooms(self.batches) == []
        history = RequestHistory()
        history.restore(RequestHistory.of(self.batches).to_plain())
        history.seq = self.batches[-1].last_seq
        return history

    def exported(self, event_type):
        exporter = EventExporter()
        rows = [row for batch in self.batches for row in exporter.export_batch(batch)]
        return [row["body"] for row in rows if row["type"] == event_type][-1]

    def rules_broken_by(self, event):
        self.machine.evolve = lambda *_: None
        self.commit(events.NAME, event)
        return [violation.rule for violation in check_rooms(self.batches)]


def operator_event(record):
    return event_of(record, OPERATOR, "algebra")
