"""The part of the stored sample log that needs format level 2."""

from es.machine import Accepted
from projections.rooms.commands import (
    Amendment,
    Answer,
    CloseTerm,
    CorrectPlacements,
    OpenTerm,
    Reinstate,
    Release,
    Reserve,
    SetTermDates,
    SetTermRules,
)
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import GrantCreated, ImportStarted, MailPositionSaved
from projections.rooms.directory.grants import LINK, TOKEN
from projections.rooms.domain.attribution import COMMAND, PROXY, Attribution
from projections.rooms.domain.meeting_times import parse_meeting_times, parse_week_ranges
from projections.rooms.domain.periods import Period
from projections.rooms.domain.requirements import Requirements
from tests.replay.activated_history import grant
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
    do(CloseTerm(TERM, OPERATOR, drops_meetings=True))


def add_requests_history(driver):
    """Leave a term with rules open, with a request in every state."""
    term, eva = "2031-1", Attribution("Eva", PROXY, role="requester")
    coordinator = Attribution("carla", PROXY, role="faculty:1")

    def do(command, attribution=None):
        decision = driver.decide(command._replace(attribution=attribution))
        assert isinstance(decision, Accepted), decision

    def ask(name, room, **times):
        do(
            Reserve(name, 1, "F1", 0, name.title(), term, 1, 0, fit=Requirements(**times), planned=room, by_name=True),
            eva,
        )

    def ask_weekly(name, hours, room="A1"):
        ask(name, room, hours=parse_meeting_times([hours]), first="2031-03-03")

    driver.set_log_time("2031-02-10 09:00")
    do(OpenTerm("open for requests", term, LABELLED.rooms[:2], OPERATOR))
    do(SetTermDates("dates for requests", term, OPERATOR, "2031-02-03", "2031-04-25"))
    opening_hours = parse_meeting_times([f"{day} 07:00-21:00" for day in ("MO", "TU", "WE", "TH", "FR")])
    do(SetTermRules("rules", term, OPERATOR, "everyone", opening_hours, True, ("A1", "A2"), ("A2",), 48, 3, 9))
    do(Reserve("class", 1, "F1", 1, "P1", term, 1, 0, fit=Requirements(hours=opening_hours[:2]), planned="A1"))
    do(Answer("class", 1, accept=True))
    ask_weekly("expires", "TU 08:00-10:00")
    driver.set_log_time("2031-02-14 11:15")
    ask("at once", "A2", dates=(("2031-02-14", 720, 780),))
    ask_weekly("approved", "TU 08:00-10:00")
    do(Answer("approved", 1, accept=True), coordinator)
    cancellation = Amendment(1, "approved", cancels=True)
    do(CorrectPlacements("cancel", term, "faculty:1", "", amendments=(cancellation,), first="2031-04-01"), eva)
    ask_weekly("declined", "WE 08:00-10:00")
    do(Answer("declined", 1, accept=False, reason="exam week"), coordinator)
    ask_weekly("withdrawn", "WE 08:00-10:00")
    do(Answer("withdrawn", 1, accept=False), eva)
    ask_weekly("flooded", "WE 08:00-10:00", "A2")
    do(CorrectPlacements("flood", term, OPERATOR, "flood", closes=("A2",), first="2031-03-01"))
    ask_weekly("pending", "TH 08:00-10:00")
    for kind, name in ((LINK, "eva@example.edu"), (TOKEN, "ivan@example.edu")):
        created = grant(kind, name)._replace(scope=(("requester", ""),), expires_us=2_000_000_000_000_000)
        do(ChangeDirectory(f"grant for {name}", GrantCreated(created), OPERATOR))
