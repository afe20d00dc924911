"""A requester's request, from asking to its answer, and what the requester may do afterwards."""

from datetime import date, timedelta
from itertools import permutations

import pytest

from projections.rooms.commands import (
    Amendment,
    Answer,
    CloseTerm,
    Correct,
    CorrectPlacements,
    OpenTerm,
    PlacementChange,
    Proposal,
    Reinstate,
    Release,
    Reserve,
    SetTermDates,
    SetTermRules,
    TermChangeResult,
)
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import GrantCreated
from projections.rooms.directory.grants import TOKEN, Grant
from projections.rooms.domain.attribution import Attribution
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_rules import REQUESTS_A_DAY_MAX, REQUESTS_PROGRAM, Rejection
from projections.rooms.planning.correction_preview import preview_change
from tests.unit.rooms.ruled_campus import (
    COORDINATOR,
    EVA,
    LUIS,
    NEXT_WEEK,
    OPERATOR,
    REGISTRAR,
    ROOMS,
    TERM,
    RuledCampus,
    on,
    weekly,
)

DAY_US = 24 * 3_600_000_000
SERIES = weekly("FR 10:00-12:00")


@pytest.fixture
def campus():
    campus = RuledCampus(without_approval=("study",))
    yield campus
    campus.assert_consistent()


def token(campus, name, *principals):
    """Create a token, and return a function that gives its attribution in a role."""
    grant = Grant(
        name.encode().hex().ljust(10, "0")[:10], TOKEN, name, "0" * 64, tuple((each, "") for each in principals)
    )
    assert campus.do(ChangeDirectory(campus.new_id(), GrantCreated(grant), OPERATOR)).status == "ACCEPTED"
    return lambda role: Attribution("claimed name", TOKEN, grant.id, role=role)


def test_a_request_is_pending_until_a_coordinator_approves_it(campus):
    proposal = campus.ask("talk", accept=True)
    assert proposal.classrooms == ("A1",) and proposal.deadline_us == campus.now_us + 7 * DAY_US
    assert campus.ask("talk") == proposal and not campus.machine.has_short_deadlines()
    assert campus.ask("talk", room="A2").code == "CONFLICT"
    [booking] = campus.history.pending_requests(TERM, {1})
    assert (booking.name, booking.program, booking.owner) == ("Title of talk", REQUESTS_PROGRAM, "eva")
    assert booking.deadline_us == proposal.deadline_us and campus.history.pending_requests(TERM, {2}) == []
    campus.assert_consistent()
    assert campus.answer("talk").status == "ACCEPTED" and campus.history.pending_requests() == []
    [booking] = campus.history.bookings_of_owner("eva")
    assert [(step.role, step.person) for step in booking.timeline()] == [("requester", "Eva"), ("faculty", "carla")]
    assert not booking.was_granted_at_once


def test_a_single_meeting_in_a_room_without_approval_is_granted_at_once(campus):
    assert campus.ask("now", on("2031-03-12 09:35-10:00"), "S1").status == "ACCEPTED"
    assert campus.booking("now").was_granted_at_once
    assert isinstance(campus.ask("series", SERIES, "S1"), Proposal)


@pytest.mark.parametrize(
    ("rules", "requirements", "room", "expected"),
    [
        ({"open_to": "faculties"}, None, "A1", "TERM_NOT_OPEN"),
        ({"hours": parse_meeting_times(["WE 11:00-13:00"])}, None, "A1", "OUTSIDE_HOURS"),
        ({"request_rooms": ("library",)}, None, "A1", "ROOM_NOT_REQUESTABLE"),
        ({}, on("2031-03-13 09:25-11:00"), "A1", "NOTICE_TOO_SHORT"),
        ({}, on("2031-03-12 09:30-11:00"), "S1", "PAST_LOCKED"),
        ({}, None, "L1", "FORBIDDEN"),
        ({}, None, "Z9", "NO_SUCH_ROOM"),
        ({}, None, None, "BAD_FIELD"),
        ({}, Requirements(5), "A1", "BAD_FIELD"),
        ({}, on("2032-03-13 09:25-11:00"), "A1", "BAD_FIELD"),
        ({}, on(NEXT_WEEK, origin=(("key", "x"),)), "A1", "BAD_FIELD"),
    ],
)
def test_a_refused_request_names_its_rule_and_logs_nothing(campus, rules, requirements, room, expected):
    campus.set_rules(**rules)
    event_count = len(campus.events())
    result = campus.ask("talk", requirements, room)
    assert getattr(result.reason, "code", result.code) == expected and len(campus.events()) == event_count


def test_a_term_without_rules_admits_no_requester(campus):
    campus.open_term("other")
    assert [campus.ask("talk", term=term).reason.code for term in ("other", "unopened")] == ["TERM_NOT_OPEN"] * 2


def test_pending_requests_and_future_bookings_without_approval_share_one_limit(campus):
    campus.set_rules(pending_max=2)
    campus.ask("study", on("2031-03-12 10:00-11:00"), "S1")
    campus.ask("talk")
    assert campus.ask("third", SERIES, by=EVA._replace(name="EVA")).reason.code == "TOO_MANY_PENDING"
    assert isinstance(campus.ask("another's", SERIES, "A2", LUIS), Proposal)
    campus.set_log_time("2031-03-12 10:30")
    assert isinstance(campus.ask("third", SERIES), Proposal)
    campus.answer("talk")
    assert isinstance(campus.ask("fourth", room="A2"), Proposal)


def test_a_released_booking_counts_towards_the_limit_while_it_keeps_a_future_meeting(campus):
    campus.set_rules(pending_max=1)
    campus.ask("cancelled", room="S1")
    assert campus.release("cancelled", EVA).code == "RELEASED"
    assert campus.ask("kept", room="S1").status == "ACCEPTED"
    assert campus.release("kept", EVA, first="2031-03-20").code == "RELEASED"
    assert campus.ask("talk", SERIES).reason.code == "TOO_MANY_PENDING"
    campus.set_log_time("2031-03-19 12:00")
    assert isinstance(campus.ask("talk", SERIES), Proposal)


@pytest.mark.parametrize("term", [TERM, "without rules"])
@pytest.mark.parametrize("by_name", [False, True])
def test_only_requesters_use_the_reserved_program_name(campus, term, by_name):
    campus.book("class", SERIES)
    request = Reserve("other", 1, "Science", 1, REQUESTS_PROGRAM, term, 1, 0, by_name=by_name)
    for sender in (None, COORDINATOR, REGISTRAR):
        result = campus.do(request._replace(attribution=sender))
        assert (result.code, "is reserved" in result.reason) == ("BAD_FIELD", True)


def test_the_reserved_program_name_is_not_suggested(campus):
    campus.ask("talk")
    request = Reserve("class", 1, "Science", 0, "(Requests)", TERM, 1, 0, fit=SERIES, by_name=True, checks=True)
    assert isinstance(campus.do(request), Proposal)


def test_a_series_whose_meetings_all_fall_into_a_new_break_cannot_be_approved(campus):
    campus.ask("talk", SERIES._replace(first="2031-03-17", last="2031-03-30"))
    campus.do(SetTermDates("break", TERM, OPERATOR, pauses=(("2031-03-17", "2031-03-30", "Easter"),)))
    for sender in (COORDINATOR, REGISTRAR):
        assert campus.answer("talk", by=sender).reason.code == "NO_MEETINGS_LEFT"
    assert campus.booking("talk").is_pending_request
    campus.do(SetTermDates("no break", TERM, OPERATOR, drops=("2031-03-17",)))
    assert campus.answer("talk").status == "ACCEPTED"


def test_withdrawn_requests_count_towards_the_daily_limit(campus):
    for number in range(REQUESTS_A_DAY_MAX):
        assert isinstance(campus.ask(f"r{number}"), Proposal)
        campus.answer(f"r{number}", False, EVA)
    assert campus.ask("one more").reason.code == "TOO_MANY_TODAY"
    campus.set_log_time("2031-03-13 00:00")
    assert isinstance(campus.ask("one more"), Proposal)


def test_no_program_can_answer_a_request_or_get_its_proposal(campus):
    campus.ask("talk")
    program_token = token(campus, "robot", "program:1/*")
    senders = None, Attribution(import_id="list"), program_token("program:1/*"), program_token("faculty:1")
    for sender in (*senders, COORDINATOR._replace(role="program:1/*"), EVA):
        assert campus.answer("talk", by=sender).code == "FORBIDDEN"
    assert campus.do(Answer("talk", None, True)).code == campus.answer("talk", False, None, "no").code == "FORBIDDEN"
    retry = Reserve("talk", 1, "", 0, REQUESTS_PROGRAM, TERM, 1, 0, fit=on(NEXT_WEEK), by_name=True, accept=True)
    assert [campus.do(retry._replace(attribution=by)).code for by in (None, REGISTRAR, LUIS)] == ["CONFLICT"] * 3
    assert campus.answer("talk", by=token(campus, "office", "faculty:1")("faculty:1")).status == "ACCEPTED"


def test_a_token_decides_the_owner_and_an_operator_s_token_is_exempt(campus):
    campus.ask("talk", by=token(campus, "ÁNGEL@example.edu", "requester")("requester"))
    assert campus.booking("talk").owner == "ángel@example.edu"
    sender = token(campus, "root", OPERATOR, "program:1/*")("program:1/*")
    campus.set_rules(open_to="operators")
    assert campus.book("early", SERIES, sender).status == "ACCEPTED"


def test_a_rejection_needs_a_reason_and_a_withdrawal_does_not(campus):
    campus.ask("talk")
    assert campus.answer("talk", False).code == "BAD_FIELD"
    assert campus.answer("talk", False, reason="exam week").code == "REJECTED"
    assert campus.booking("talk").rejection == Rejection("declined", "exam week")
    assert campus.booking("talk").timeline()[-1].reason == "exam week"
    campus.ask("again")
    assert campus.answer("again", False, EVA).code == "REJECTED"
    assert campus.booking("again").rejection == Rejection("withdrawn")


def test_a_request_expires_when_its_first_meeting_begins(campus):
    campus.ask("talk", SERIES)
    campus.set_log_time("2031-03-14 09:59")
    campus.expire()
    assert campus.booking("talk").is_pending_request
    campus.set_log_time("2031-03-14 10:00")
    assert campus.answer("talk").code == "ACK_TIMEOUT"


def test_approving_a_request_that_began_during_an_outage_rejects_it(campus):
    campus.ask("talk", SERIES)
    campus.extend(DAY_US)
    campus.set_log_time("2031-03-14 10:05")
    assert campus.answer("talk", by=REGISTRAR).code == "REJECTED"
    assert campus.booking("talk").rejection == Rejection("begun")


def test_one_of_50_requests_for_a_room_is_pending(campus):
    replies = [campus.ask(f"r{number}", by=EVA._replace(name=f"person {number}")) for number in range(50)]
    assert isinstance(replies[0], Proposal) and {reply.code for reply in replies[1:]} == {"NOT_FREE"}
    assert len(campus.history.pending_requests()) == 1 and not campus.events("Denied")


@pytest.mark.slow
def test_5000_pending_requests_of_one_faculty_reach_no_quota():
    campus = RuledCampus()
    for number in range(5_000):
        day, slot = divmod(number, 200)
        meeting = str(date(2031, 3, 17) + timedelta(day)), 5 * slot, 5 * slot + 5
        reply = campus.ask(f"r{number}", Requirements(dates=(meeting,)), by=EVA._replace(name=f"p{number % 2_000}"))
        assert isinstance(reply, Proposal)
    deadlines = [booking.deadline_us for booking in campus.history.pending_requests()]
    assert len(deadlines) == 5_000 and deadlines == sorted(deadlines) and len(campus.machine.inventory.programs) == 1


RACERS = {
    "approval": lambda campus: campus.answer("talk"),
    "withdrawal": lambda campus: campus.answer("talk", False, EVA),
    "expiry": lambda campus: campus.set_log_time("2031-03-19 09:30"),
    "closure": lambda campus: campus.correct(actor=OPERATOR, closes=("A1",)),
}
OUTCOMES = {"approval": "Confirmed", "withdrawal": "Rejected", "expiry": "Expired", "closure": "Rejected"}


@pytest.mark.parametrize("order", list(permutations(RACERS)), ids="-".join)
def test_the_first_of_racing_answers_is_the_only_outcome(campus, order):
    campus.ask("talk")
    campus.expire = lambda: None  # the primary has not logged the expiry yet
    replies = {name: RACERS[name](campus) for name in order}
    assert [entry.type for entry in campus.events("Confirmed", "Rejected", "Expired")] == [OUTCOMES[order[0]]]
    assert replies["approval"] == replies["withdrawal"]
    assert isinstance(replies["closure"], TermChangeResult) == (order[0] != "approval")


@pytest.mark.parametrize("term", [TERM, "overlapping"])
def test_a_closure_rejects_only_the_requests_in_its_way(campus, term):
    campus.open_term("overlapping")
    campus.ask("talk")
    campus.ask("other room", room="A2")
    campus.ask("other day", on("2031-03-20 10:00-12:00"))
    closure = CorrectPlacements("close", term, OPERATOR, "flood", ("A1",), first="2031-03-19", last="2031-03-19")
    number = campus.booking("talk").number
    assert preview_change(campus.machine, closure).rejected_requests == ((number, "Title of talk", "eva"),)
    assert isinstance(campus.do(closure), TermChangeResult)
    assert campus.booking("talk").rejection == Rejection("room_closed", "flood")
    assert len(campus.history.pending_requests()) == 2


def test_a_pending_request_is_named_when_it_blocks_a_change(campus):
    campus.book("released", weekly("WE 10:00-12:00"), room="A1")
    campus.release("released", COORDINATOR, by_import=True)
    reinstate = Reinstate("released", 1, OPERATOR, "undone", campus.batches[-1].last_seq)
    campus.book("algebra", weekly("WE 10:00-12:00"), room="A2")
    campus.ask("talk")
    for command in (
        reinstate,
        CorrectPlacements("move", TERM, OPERATOR, "why", changes=(PlacementChange(1, "algebra", "A2", "A1"),)),
        OpenTerm("list", TERM, ROOMS[1:], OPERATOR),
        SetTermDates("shorter", TERM, OPERATOR, last="2031-03-18"),
    ):
        reason = campus.do(command).reason
        assert "Title of talk" in reason and reason.values["request"] == campus.booking("talk").number


def test_closing_the_term_ends_its_requests(campus):
    campus.ask("talk")
    campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    assert campus.history.pending_requests() == [] and campus.machine.inventory.holds.request_count == 0


def test_a_requester_may_cancel_only_future_meetings(campus):
    campus.ask("talk", SERIES)
    campus.answer("talk")
    campus.set_log_time("2031-03-21 12:00")
    cancel = {"amendments": (Amendment(1, "talk", cancels=True),)}
    assert campus.correct(EVA, **cancel, first="2031-03-21", last="2031-03-21").reason.code == "PAST_LOCKED"
    assert campus.release("talk", EVA, since="2031-03-21").reason.code == "PAST_LOCKED"
    assert isinstance(campus.correct(EVA, **cancel, first="2031-03-28", last="2031-03-28"), TermChangeResult)
    assert campus.release("talk", EVA, since="2031-03-21", since_minute=720).code == "RELEASED"


def correction(**fields):
    return CorrectPlacements("change", TERM, "faculty:1", "why", **fields)


@pytest.mark.parametrize(
    "command",
    [
        *(Answer(name, 1, accept) for name in ("luis pending", "luis", "algebra") for accept in (True, False)),
        *(Release(name, 1, "faculty:1", "why") for name in ("luis", "algebra")),
        *(
            correction(amendments=(Amendment(1, name, cancels=True),), first="2031-04-01")
            for name in ("luis", "algebra")
        ),
        correction(
            amendments=(Amendment(1, "eva", cancels=True), Amendment(1, "luis", cancels=True)), first="2031-04-01"
        ),
        correction(amendments=(Amendment(1, "eva", hours=parse_meeting_times(["FR 10:00-13:00"])),)),
        correction(amendments=(Amendment(1, "eva", name="Party"),)),
        correction(amendments=(Amendment(1, "eva", seats=30),)),
        correction(changes=(PlacementChange(1, "eva", "A1", "S1"),)),
        correction(closes=("S1",)),
        Release("eva", 1, "faculty:1", "why", by_import=True),
        Reinstate("eva", 1, "faculty:1", "why", 1),
        Correct("change", TERM, "faculty:1", "why", closes=("S1",)),
        SetTermRules("change", TERM, "faculty:1", pending_max=99),
        SetTermDates("change", TERM, "faculty:1", last="2031-06-30"),
        CloseTerm(TERM, "faculty:1", drops_meetings=True),
    ],
    ids=lambda command: type(command).__name__,
)
def test_a_requester_may_change_nothing_else(campus, command):
    campus.book("algebra", weekly("MO 08:00-10:00"))
    for name, room, by in (("eva", "A1", EVA), ("luis", "A2", LUIS)):
        campus.ask(name, SERIES, room, by)
        campus.answer(name)
    campus.ask("luis pending", by=LUIS)
    event_count = len(campus.events())
    assert campus.do(command._replace(attribution=EVA)).code == "FORBIDDEN" and len(campus.events()) == event_count
