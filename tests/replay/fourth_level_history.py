"""The part of the stored sample log that needs format level 4."""

from es.machine import Accepted
from projections.rooms.commands import Amendment, CorrectPlacements, Reserve
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import (
    ErasureOrdered,
    GrantCreated,
    ImportAnswersSaved,
    PersonRemoved,
    TimeZoneChosen,
)
from projections.rooms.directory.grants import TOKEN
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.replay.activated_history import grant
from tests.replay.instructor_history import TERM as TAUGHT_TERM
from tests.replay.third_level_history import OPERATOR, ROOT


def add_fourth_level_history(driver):
    """Add the events that need the level."""
    add_time_zone_history(driver)
    add_titled_answers_history(driver)
    add_assignment_history(driver)
    add_visitor_history(driver)
    add_erasure_history(driver)


def add_time_zone_history(driver):
    for zone in ("Europe/Madrid", "America/Bogota"):
        assert isinstance(driver.decide(ChangeDirectory(zone, TimeZoneChosen(zone), OPERATOR, ROOT)), Accepted)


def add_assignment_history(driver):
    """Book a class with an instructor for each weekday, hand one day over, and move a meeting."""
    hours = parse_meeting_times(["TU 08:00-10:00", "TH 08:00-10:00"])
    lecture, practice = "lecture@example.edu", "practice@example.edu"
    assignments = (lecture, hours[:2], 0), (practice, hours[2:], 0)
    requirements = Requirements(hours=hours, accounts=(lecture, practice), assignments=assignments)
    handover = Amendment(1, "shared", accounts=(lecture, "successor@example.edu"))
    move = Amendment(1, "shared", dates=(("2034-09-06", 480, 600),))
    for command in (
        Reserve("shared", 1, "F1", 1, "P1", TAUGHT_TERM, 1, 0, fit=requirements, accept=True),
        Reserve("shared and denied", 1, "F1", 1, "P1", TAUGHT_TERM, 1, 0, fit=requirements, accept=True),
        CorrectPlacements("handover", TAUGHT_TERM, "faculty:1", "", amendments=(handover,), since="2034-08-28"),
        CorrectPlacements(
            "moved", TAUGHT_TERM, "faculty:1", "", amendments=(move,), first="2034-09-05", last="2034-09-05"
        ),
    ):
        assert isinstance(driver.decide(command), Accepted)


def add_titled_answers_history(driver):
    meanings, titles = (("Tipo", "práctico", "lab"),), ("Ramo", "Fecha", "Tipo")
    answers = ImportAnswersSaved("b2" * 16, (1,), "program", meanings, titles, lists_exams=True)
    assert isinstance(driver.decide(ChangeDirectory("titled answers", answers, OPERATOR, ROOT)), Accepted)


def add_visitor_history(driver):
    token = grant(TOKEN, "door sign")._replace(scope=(("visitor", ""),), expires_us=0)
    assert isinstance(driver.decide(ChangeDirectory("visitor", GrantCreated(token), OPERATOR, ROOT)), Accepted)


def add_erasure_history(driver):
    """Leave a pending order, and one that is marked as done."""
    pending = ErasureOrdered("olga@example.edu", ("Olga Gil",))
    for order in (ErasureOrdered("former@example.edu", (), True), pending):
        for change in (PersonRemoved(order.account), order):
            assert isinstance(driver.decide(ChangeDirectory("erasure", change, OPERATOR, ROOT)), Accepted)
