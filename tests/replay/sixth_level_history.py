"""The part of the stored sample log that needs format level 6."""

from hashlib import sha256

from projections.rooms.commands import Amendment, CorrectPlacements, OpenTerm, Reserve
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import ImportStarted
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.origin import KEPT, Origin
from projections.rooms.domain.requirements import Requirements
from tests.replay.third_level_history import OPERATOR, ROOT

FILE_IMPORT = ImportStarted("import 6", "2029-1", (1,), "d6" * 16, sha256(b"program\nAlgebra\n").hexdigest())


def add_sixth_level_history(driver):
    assert driver.do(ChangeDirectory("sixth level", FILE_IMPORT, OPERATOR, ROOT)).status == "ACCEPTED"
    requirements = Requirements(20, hours=parse_meeting_times(["SA 14:00-16:00"]))
    origin = Origin.of(requirements)._replace(rooms_kept=KEPT).to_stored()
    request = Reserve(
        "kept rooms", 1, "F1", 1, "P1", "2029-1", 1, 0, fit=requirements._replace(origin=origin), accept=True
    )
    assert (result := driver.do(request)).status == "ACCEPTED", result

    driver.do(
        OpenTerm(
            "exam rooms", "exams", tuple(Room(f"E{seats}", "classroom", "E", seats) for seats in (40, 50, 60)), OPERATOR
        )
    )
    exam = Requirements(hours=requirements.hours, details=(("headcount", "100"),))
    driver.do(request._replace(transaction_id="spread", term="exams", classrooms=0, fit=exam))
    growth = CorrectPlacements(
        "growth", "exams", OPERATOR, "late entries", amendments=(Amendment(1, "spread", seats=140),)
    )
    assert driver.do(growth).changes
