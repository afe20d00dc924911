"""An import's question, its answer and the mark of an unfinished booking, as origins store them."""

from projections.rooms.commands import Amendment, CorrectPlacements, Reserve
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.questions import USE_LIST, Question, with_question
from projections.rooms.domain.requirements import Requirements
from tests.replay.third_level_history import OPERATOR

LISTED = Origin(Requirements(hours=parse_meeting_times(["SA 18:00-20:00"])), seats=45, room="E50")
QUESTION = Question(
    "failed_check",
    (("hours", "0a1b2c3d"), ("room", "1a1b2c3d"), ("seats", "2a1b2c3d")),
    (("details.instructor", "3a1b2c3d"),),
    (LISTED,),
    ("edited_room", "2029-02-03 16:00-18:00"),
    USE_LIST,
    "corrected",
    ("Art 02",),
)


def add_question_history(driver):
    requirements = Requirements(20, hours=parse_meeting_times(["SA 16:00-18:00"]))
    origin = Origin.of(requirements)
    unfinished = requirements._replace(origin=origin._replace(is_unfinished=True).to_stored())
    result = driver.do(Reserve("question", 1, "F1", 1, "P1", "exams", 1, 0, fit=unfinished, accept=True))
    assert result.status == "ACCEPTED", result
    amendment = Amendment(1, "question", origin=with_question(origin, QUESTION).to_stored())
    driver.do(CorrectPlacements("answer", "exams", OPERATOR, "answered", amendments=(amendment,)))
