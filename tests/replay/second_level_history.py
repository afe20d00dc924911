"""The part of the stored sample log that needs format level 2."""

from __future__ import annotations

from es.machine import Accepted
from projections.rooms.commands import CloseTerm, OpenTerm, Reinstate, Release, Reserve, SetTermDates
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised, ImportStarted, MailPositionSaved
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from tests.unit.rooms.histories import LABELLED

TERM, OPERATOR = "2030-2", "operator:ana"


def add_second_level_history(driver):
    def do(command, attribution=None):
        decision = driver.decide(command._replace(attribution=attribution))
        assert isinstance(decision, Accepted), decision
        return driver.batches[-1].last_seq

    def book(name, hours, attribution, seats=20, **fields):
        requirements = Requirements(seats, hours=parse_meeting_times([hours]), group=name)
        do(Reserve(name, 1, "F1", 1, "P1", TERM, 1, 0, fit=requirements, accept=True, **fields), attribution)

    def weeks(*ranges):
        return (Period(weeks=parse_week_ranges(ranges)),)

    root = Attribution("root", COMMAND)
    imported, undone = root._replace(import_id="import 2"), root._replace(undone_import_id="import 2")
    driver.set_log_time("2030-08-01 10:00")
    do(ChangeDirectory("upgrade", FormatLevelRaised(2), OPERATOR))
    do(OpenTerm("open for moments", TERM, LABELLED.rooms[:2], OPERATOR), root)
    do(SetTermDates("dates for moments", TERM, OPERATOR, "2030-08-05", "2030-09-27"))
    book("returns", "MO 08:00-10:00", None)
    book("crowded", "TU 08:00-10:00", root, 900, planned="A1", planned_only=True, over_capacity=True)
    book("offered", "WE 08:00-10:00", root)
    do(Release("offered", 1, OPERATOR, "offer undone", is_undo=True), root)

    driver.set_log_time("2030-08-14 09:30")
    do(ChangeDirectory("import", ImportStarted("import 2", TERM, (1,), "d2" * 16), OPERATOR), imported)
    book("withdrawn", "TH 08:00-10:00", imported)
    released_seq = do(Release("returns", 1, OPERATOR, "not in the list", "2030-08-14", by_import=True), imported)

    driver.set_log_time("2030-08-28 16:45")
    do(Release("withdrawn", 1, OPERATOR, "undone", by_import=True, at=weeks("1", "4-53")), undone)
    do(Reinstate("returns", 1, OPERATOR, "undone", released_seq, at=weeks("5-53")), undone)

    position = MailPositionSaved("kept", "a", 300_000, released_seq, released_seq, "owner:eva", ("faculty:1",))
    do(ChangeDirectory("mail", position, "web:a"))

    driver.set_log_time("2030-09-10 12:00")
    do(CloseTerm(TERM, OPERATOR))
