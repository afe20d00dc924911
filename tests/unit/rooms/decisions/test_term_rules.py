"""A term's rules, as they apply to faculties and operators."""

import pytest

from projections.rooms.commands import (
    Amendment,
    OpenTerm,
    PlacementChange,
    Reinstate,
    Release,
    Reserve,
    SetTermRules,
    TermChangeResult,
)
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import CurrentTermChosen
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.moment import Moment
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.domain.term_calendar import parse_date
from projections.rooms.domain.term_rules import TermRules
from projections.rooms.event_encoding import stamp_of
from projections.rooms.history.export import EventExporter
from projections.rooms.planning.correction_preview import preview_change
from tests.unit.rooms.ruled_campus import COORDINATOR, OPERATOR, REGISTRAR, ROOMS, TERM, RuledCampus, on, weekly

TODAY = "2031-03-12"
DAYTIME = parse_meeting_times([f"{day} 07:00-21:00" for day in ("MO", "TU", "WE", "TH", "FR")])


@pytest.fixture
def campus():
    """`algebra` has met in A1 on Mondays since the term began."""
    campus = RuledCampus(lock_past=True, hours=DAYTIME)
    assert campus.book("algebra", weekly("MO 08:00-10:00"), REGISTRAR, "A1").status == "ACCEPTED"
    yield campus
    campus.assert_consistent()


def violated_rule(campus, send):
    event_count = len(campus.events())
    result = send()
    assert (result.status, result.code) == ("INVALID", "RULE_VIOLATION") and len(campus.events()) == event_count
    return result.reason.code


def test_rules_keep_the_values_that_a_command_leaves_out(campus):
    campus.set_rules(pending_max=2, hours=())
    assert campus.history.rules(TERM) == TermRules("everyone", lock_past=True, pending_max=2)
    event_count = len(campus.events())
    assert isinstance(campus.set_rules(pending_max=2), TermChangeResult) and len(campus.events()) == event_count


def test_rules_refuse_an_unknown_room(campus):
    result = campus.set_rules(request_rooms=("library", "Gym"))
    assert result.code == "NO_SUCH_ROOM" and "Gym" in result.reason


def test_rules_open_their_term():
    campus = RuledCampus()
    campus.do(SetTermRules("rules", "new", OPERATOR))
    assert campus.history.rules("new") == TermRules()
    campus.assert_consistent()


def test_a_term_being_prepared_admits_only_operators(campus):
    campus.set_rules(open_to="operators")
    assert violated_rule(campus, lambda: campus.book("early", Requirements(10))) == "TERM_NOT_OPEN"
    move = PlacementChange(1, "algebra", "A1", "A2")
    assert violated_rule(campus, lambda: campus.correct(changes=(move,), since=TODAY)) == "TERM_NOT_OPEN"
    assert campus.book("early", Requirements(10), REGISTRAR).status == "ACCEPTED"


def test_a_request_for_the_current_term_obeys_its_rules(campus):
    campus.do(ChangeDirectory("use", CurrentTermChosen(TERM), OPERATOR))
    request = Reserve(
        "late", 1, "Science", 1, "Algebra", "other", 1, 0, fit=weekly("MO 20:00-22:00"), default_term=True
    )
    assert violated_rule(campus, lambda: campus.do(request)) == "OUTSIDE_HOURS"


def test_opening_hours_limit_new_meetings_only(campus):
    assert campus.book("night", weekly("TU 20:00-22:00"), REGISTRAR, "A1").status == "ACCEPTED"
    assert violated_rule(campus, lambda: campus.book("late", weekly("WE 20:00-21:05"))) == "OUTSIDE_HOURS"
    later = Amendment(1, "algebra", hours=parse_meeting_times(["SA 08:00-10:00"]))
    assert violated_rule(campus, lambda: campus.correct(amendments=(later,), since=TODAY)) == "OUTSIDE_HOURS"
    assert campus.book("until closing", weekly("WE 20:00-21:00")).status == "ACCEPTED"
    assert campus.book("all week", Requirements(10)).status == "ACCEPTED"
    assert isinstance(campus.correct(amendments=(Amendment(1, "night", name="Astronomy"),)), TermChangeResult)
    assert campus.release("night", since=TODAY).code == "RELEASED"


@pytest.mark.parametrize(
    "send",
    [
        lambda campus: campus.book("old", on("2031-03-11 10:00-12:00")),
        lambda campus: campus.book("old", weekly("TU 08:00-10:00", since=WHOLE_TERM)),
        lambda campus: campus.book("old", weekly("TU 08:00-10:00", first="2031-03-04"), COORDINATOR),
        lambda campus: campus.release("algebra"),
        lambda campus: campus.release("algebra", first="2031-03-10"),
        lambda campus: campus.correct(changes=(PlacementChange(1, "algebra", "A1", "A2"),)),
        lambda campus: campus.correct(amendments=(Amendment(1, "algebra", seats=30),)),
        lambda campus: campus.correct(amendments=(Amendment(1, "algebra", cancels=True),), first="2031-03-10"),
    ],
)
def test_a_locked_past_refuses_every_kind_of_change(campus, send):
    assert violated_rule(campus, lambda: send(campus)) == "PAST_LOCKED"
    campus.set_rules(lock_past=False)
    assert getattr(send(campus), "status", None) != "INVALID"


def test_a_locked_past_refuses_to_reinstate_earlier_meetings(campus):
    campus.release("algebra", COORDINATOR, since=TODAY, by_import=True)
    reinstate = Reinstate("algebra", 1, "faculty:1", "undone", campus.batches[-1].last_seq, COORDINATOR)
    campus.set_log_time("2031-03-18 08:00")
    assert violated_rule(campus, lambda: campus.do(reinstate)) == "PAST_LOCKED"
    later_days = campus.booking("algebra").calendar.days(parse_date("2031-03-18")).periods()
    assert isinstance(campus.do(reinstate._replace(at=later_days)), TermChangeResult)


def test_a_series_begins_today_and_its_retry_survives_new_rules(campus):
    first_result = campus.book("new", weekly("WE 08:00-09:00"))
    booking = campus.booking("new")
    assert str(booking.dated_times(booking.placements[0].times).occurrences()[0].day) == TODAY
    campus.set_log_time("2031-03-20 08:00")
    campus.set_rules(open_to="operators")
    assert campus.book("new", weekly("WE 08:00-09:00")) == first_result


def test_operators_may_change_the_past(campus):
    assert campus.book("old", on("2031-03-11 10:00-12:00"), REGISTRAR).status == "ACCEPTED"
    assert campus.release("algebra", actor=OPERATOR).code == "RELEASED"


def test_a_preview_uses_the_role_of_its_sender(campus):
    now = Moment(parse_date(TODAY), 600)
    release = Release("algebra", 1, "faculty:1", "gone")
    assert preview_change(campus.machine, release, now=now).answer.code == "RULE_VIOLATION"
    assert preview_change(campus.machine, release._replace(actor=OPERATOR), now=now).answer.code == "RELEASED"


def test_only_a_term_with_rules_records_the_role(campus):
    campus.open_term("other")
    campus.book("ruled", weekly("TH 08:00-10:00"))
    campus.book("free", weekly("SU 22:00-23:00", first="2031-03-02"), term="other")
    ruled, free = campus.events("Reserved")[-2:]
    assert stamp_of(ruled)[:4] == (TODAY, 570, (), "faculty") and stamp_of(free) is None
    exporter = EventExporter()
    bodies = [event["body"] for batch in campus.batches for event in exporter.export_batch(batch)]
    assert [body["role"] for body in bodies if body.get("transaction_id") == "ruled"] == ["faculty"] * 2
    assert next(body for body in bodies if "open_to" in body)["hours"][0] == "MO 07:00-21:00"


@pytest.mark.parametrize("is_term_used", [False, True])
def test_rules_follow_a_renamed_room(is_term_used):
    campus = RuledCampus(request_rooms=("a1", "Library"), without_approval=("A1",))
    if is_term_used:
        campus.ask("earlier", room="S1")
    rooms = tuple(room._replace(id="Turing") if room.id == "A1" else room for room in ROOMS)
    rename = OpenTerm("rename", TERM, rooms, OPERATOR, (("A1", "Turing"),))
    assert campus.do(rename) == campus.do(rename) == TermChangeResult("rename", TERM)
    assert campus.history.rules(TERM).request_rooms == ("Turing", "Library")
    campus.ask("talk", room="Turing")
    assert campus.booking("talk").was_granted_at_once
    campus.assert_consistent()
