"""The part of the stored sample log that needs format level 3."""

from es.machine import Accepted
from ops.lists.answers.meanings import Answers, parse_value_option
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from projections.rooms.commands import (
    Amendment,
    CorrectPlacements,
    OpenTerm,
    Reinstate,
    Release,
    Reserve,
    SetTermDates,
    SetTermRules,
)
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import (
    AllBindingsCleared,
    BindingCleared,
    ImportAnswersSaved,
    ImportStarted,
    PersonRemoved,
    RolesAssigned,
    SubjectBound,
)
from projections.rooms.domain.attribution import COMMAND, OIDC, Attribution
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from tests.unit.rooms.histories import LABELLED

TERM, OPERATOR = "2031-2", "operator:ana"
ROOT = Attribution("root", COMMAND)
IMPORTED = ROOT._replace(import_id="import 3")


def requirements_with_meanings():
    """Return the requirements that an import gives a row whose values have each kind of meaning."""
    values = "Type:P=lab", "Pattern:Odd=weeks:1,3,5", "Course:Art=text:Drawing"
    answers = Answers(tuple(map(parse_value_option, values)))
    text = b"Course,Type,Pattern,Hours\nArt,P,Odd,Th 8-10\n"
    [request] = read_list(text, ListOptions(TERM, {1: "F1"}, faculty_id=1), answers).requests
    origin = Origin.of(request.fit)._replace(meanings=request.meanings, sources=request.sources)
    return request.fit._replace(origin=origin.to_stored())


def add_third_level_history(driver):
    """Leave a term open whose bookings were last changed by a person, an import and an undo."""

    def do(command, attribution=ROOT):
        decision = driver.decide(command._replace(attribution=attribution))
        assert isinstance(decision, Accepted), decision
        return driver.batches[-1].last_seq

    def amend(name, seats, attribution):
        amendments = (Amendment(1, name, seats),)
        do(CorrectPlacements(f"{name} {seats}", TERM, OPERATOR, "enrollment", amendments=amendments), attribution)

    do(OpenTerm("open for positions", TERM, LABELLED.rooms[:2], OPERATOR))
    do(SetTermDates("dates for positions", TERM, OPERATOR, "2031-08-04", "2031-09-26"))
    for name, day in (("by hand", "MO"), ("by both", "TU"), ("by undo", "WE")):
        requirements = Requirements(10, hours=parse_meeting_times([f"{day} 08:00-10:00"]), group=name)
        do(Reserve(name, 1, "F1", 1, "P1", TERM, 1, 0, fit=requirements, accept=True))
    amend("by hand", 11, ROOT)
    amend("by both", 11, ROOT)
    answers = ImportAnswersSaved("a1" * 16, (1, 2), "program,-,hours", (("Tipo", "taller", "lab"),))
    do(ChangeDirectory("answers", answers, OPERATOR))
    do(ChangeDirectory("drop answers", ImportAnswersSaved(answers.header, (2,)), OPERATOR))
    do(ChangeDirectory("import", ImportStarted("import 3", TERM, (1,)), OPERATOR), IMPORTED)
    do(Reserve("with meanings", 1, "F1", 1, "P1", TERM, 1, 0, fit=requirements_with_meanings(), accept=True), IMPORTED)
    amend("by both", 12, IMPORTED)
    released_seq = do(Release("by undo", 1, OPERATOR, "not in the list", by_import=True), IMPORTED)
    do(Reinstate("by undo", 1, OPERATOR, "undone", released_seq), ROOT._replace(undone_import_id="import 3"))
    do(SetTermRules("limits", TERM, OPERATOR, "operators", published=True, longest_hours=3, days_ahead=30))


def add_people_history(driver):
    """Leave a bound coordinator, and a removed lecturer who had a token and a pending request."""
    luis, ivan = "luis@example.edu", "ivan@example.edu"
    requirements = Requirements(dates=(("2031-04-18", 600, 660),))
    request = Reserve("by a removed person", 1, "F1", 0, "Talk", "2031-1", 1, 0, fit=requirements, planned="A1")
    request = request._replace(by_name=True, attribution=Attribution(ivan, OIDC, role="requester"))
    assert isinstance(driver.decide(request), Accepted)
    for change in (
        RolesAssigned(luis, ("faculty:1", "program:1/*")),
        SubjectBound(luis, "a" * 64),
        SubjectBound(ivan, "b" * 64),
        BindingCleared(luis),
        AllBindingsCleared(),
        SubjectBound(luis, "c" * 64),
        PersonRemoved(ivan, ("0123456789",)),
    ):
        assert isinstance(driver.decide(ChangeDirectory("people", change, OPERATOR, ROOT)), Accepted)
