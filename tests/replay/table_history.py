"""The part of the stored sample log that has lists' tables of columns, an event and an exam in two rooms."""

from projections.rooms.commands import Reserve
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.domain.requirements import EVENTS_PROGRAM, Requirements
from tests.replay.third_level_history import OPERATOR, ROOT

TABLES = ((1, "program"), (0, "instructor"), (2, "hours"), (3, "+")), ((0, "program"), (1, "program"))
SECTION_ANSWERS = ImportAnswersSaved(
    "c3" * 16, (1,), "instructor", (), ("Nombre", "Ramo", "Horario", "Carrera"), False, TABLES
)
ROOM_ANSWERS = ImportAnswersSaved(
    "d4" * 16, (0,), "", (("Use", "tp", "lab"),), ("Room", "Use"), False, (((0, "room"), (1, "-")),)
)
UNUSED_ROLES = (0, "program"), (1, "?"), (2, "")
UNUSED_ANSWERS = ImportAnswersSaved("e5" * 16, (2,), "program,?", (), ("Ramo", "Nota", "Cupo"), False, (UNUSED_ROLES,))


def add_table_history(driver):
    for change in (SECTION_ANSWERS, ROOM_ANSWERS, UNUSED_ANSWERS):
        assert driver.do(ChangeDirectory("tables", change, OPERATOR, ROOT)).status == "ACCEPTED"
    requirements = Requirements(dates=(("2029-02-24", 1_200, 1_260),), details=(("title", "Farewell"),))
    event = Reserve("farewell", 1, "F1", 0, EVENTS_PROGRAM, "2029-1", 1, 0, fit=requirements, accept=True, by_name=True)
    assert driver.do(event).status == "ACCEPTED"
    requirements = Requirements(dates=(("2029-02-24", 480, 600),), details=(("headcount", "45"), ("title", "Final")))
    exam = Reserve("final", 1, "F1", 0, EVENTS_PROGRAM, "2029-1", 2, 0, fit=requirements, accept=True, by_name=True)
    assert driver.do(exam).status == "ACCEPTED"
