"""The part of the stored sample log with instructors' accounts and personal feeds."""

from es.machine import Accepted
from projections.rooms.commands import Amendment, CorrectPlacements, OpenTerm, Reserve, SetTermDates, SetTermRules
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import GrantCreated
from projections.rooms.directory.grants import FEED, PERSON
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.unit.rooms.directory.office import grant
from tests.unit.rooms.histories import LABELLED

TERM, OPERATOR = "2034-2", "operator:ana"
FORMER, INSTRUCTOR = "former@example.edu", "instructor@example.edu"


def add_instructor_history(driver):
    def do(command):
        decision = driver.decide(command)
        assert isinstance(decision, Accepted), decision

    do(OpenTerm("open for instructors", TERM, LABELLED.rooms[:1], OPERATOR))
    do(SetTermDates("dates for instructors", TERM, OPERATOR, "2034-08-07", "2034-09-29"))
    do(SetTermRules("rules for instructors", TERM, OPERATOR, "everyone"))
    requirements = Requirements(hours=parse_meeting_times(["MO 08:00-10:00"]), accounts=(FORMER,))
    for name in ("taught", "denied class"):
        do(Reserve(name, 1, "F1", 1, "P1", TERM, 1, 0, fit=requirements, accept=True))
    amendments = (Amendment(1, "taught", accounts=(INSTRUCTOR,)),)
    do(CorrectPlacements("new instructor", TERM, "faculty:1", "", amendments=amendments))
    person, amendments = Attribution(INSTRUCTOR, PROXY), (Amendment(1, "taught", cancels=True),)
    cancellation = CorrectPlacements("ill", TERM, "faculty:1", "", first="2034-08-14", last="2034-08-14")
    do(cancellation._replace(amendments=amendments, attribution=person._replace(role="requester")))
    for secret in ("first personal feed", "second personal feed"):
        feed = grant(secret, kind=FEED, subject=PERSON)._replace(name=INSTRUCTOR)
        do(ChangeDirectory(secret, GrantCreated(feed), "web:a", person))
