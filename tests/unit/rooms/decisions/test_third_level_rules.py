"""Rules for begun meetings, breaks, limits and publication. The audit checks them from format level 3."""

from dataclasses import replace
from datetime import UTC, date, datetime, timezone
from zoneinfo import ZoneInfo

import pytest

from nodes.rooms.wire.messages import RulesRequest
from nodes.rooms.wire.schema import fields_of
from ops.services.bookings.correction_effects import require_previewed_outcome
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import (
    Amendment,
    CorrectPlacements,
    OpenTerm,
    PlacementChange,
    Proposal,
    SetTermDates,
    SetTermRules,
    TermChangeResult,
)
from projections.rooms.decisions import room_requests
from projections.rooms.directory.format_levels import SIXTH_LEVEL
from projections.rooms.domain.moment import log_time_in
from projections.rooms.domain.requirements import WHOLE_TERM, Requirements
from projections.rooms.planning.correction_preview import preview_change
from tests.unit.rooms.driver import with_format_level
from tests.unit.rooms.ruled_campus import EVA, OPERATOR, REGISTRAR, ROOMS, TERM, RuledCampus, on, weekly

TODAY = "2031-03-12"
ONLY_TODAY = {"first": TODAY, "last": TODAY}


class OlderCampus(RuledCampus):
    """Its releases lack the mark that only format level 7 allows."""

    format_level = SIXTH_LEVEL


def new_campus(campus_class=RuledCampus):
    campus = campus_class(lock_past=True, without_approval=("S1",))
    campus.do(SetTermDates("holiday", TERM, OPERATOR, pauses=(("2031-03-20", "2031-03-20", "Founders Day"),)))
    return campus


@pytest.fixture
def campus():
    campus = new_campus()
    yield campus
    campus.assert_consistent()


def wednesdays(campus, name):
    """Return on which of last week's, today's and next week's days in March a booking has a room."""
    return [day for day in (5, 12, 19) if list(campus.booking(name).meetings_on(date(2031, 3, day)))]


def test_requester_cannot_release_a_running_meeting(campus):
    campus.ask("talk", on(f"{TODAY} 10:00-13:00"), "S1")
    campus.set_log_time(f"{TODAY} 10:00")
    for scope in ({}, {"since": TODAY, "since_minute": 600}):
        assert campus.release("talk", EVA, **scope).reason.code == "MEETING_BEGUN"


@pytest.mark.parametrize(
    ("hours", "kept"),
    [("07:00-08:00", [5, 12]), ("09:30-11:00", [5, 12]), ("09:00-24:00", [5, 12]), ("09:35-11:00", [5])],
)
def test_release_keeps_the_meetings_that_have_begun(campus, hours, kept):
    campus.book("class", weekly(f"WE {hours}"), REGISTRAR)
    assert campus.release("class", since=TODAY).code == "RELEASED"
    assert wednesdays(campus, "class") == kept


def test_cancelling_a_future_day_of_a_booking_without_times_passes_the_audit(campus):
    campus.book("office", Requirements(10))
    campus.set_log_time("2031-03-14 10:00")
    campus.correct(amendments=(Amendment(1, "office", cancels=True),), first="2031-03-19", last="2031-03-19")
    assert wednesdays(campus, "office") == [12]
    assert check_rooms(campus.batches) == []


def test_new_hours_keep_the_running_meeting(campus):
    campus.book("class", weekly("WE 09:00-11:00"), REGISTRAR)
    campus.correct(amendments=(Amendment(1, "class", hours=weekly("FR 09:00-11:00").hours),), since=TODAY)
    assert wednesdays(campus, "class") == [5, 12]


@pytest.mark.parametrize(
    ("requirements", "fields"),
    [
        (weekly("WE 09:00-11:00"), {"amendments": (Amendment(1, "class", hours=weekly("WE 10:00-12:00").hours),)}),
        (weekly("WE 09:00-11:00"), {"amendments": (Amendment(1, "class", hours=weekly("FR 09:00-11:00").hours),)}),
        (weekly("WE 09:00-11:00"), {"changes": (PlacementChange(1, "class", "A1", ""),)}),
        (None, {"changes": (PlacementChange(1, "class", "A1", "A2"),)}),
    ],
)
def test_previewed_change_with_a_later_start_can_be_confirmed(campus, requirements, fields):
    campus.book("class", requirements, REGISTRAR, "A1")
    command = CorrectPlacements("change", TERM, "faculty:1", "why", since=TODAY, since_minute=570, **fields)
    preview = preview_change(campus.machine, command, now=campus.machine.moment_at(campus.now_us))
    assert isinstance(campus.do(require_previewed_outcome(command, preview)), TermChangeResult)
    assert wednesdays(campus, "class")[:2] == [5, 12]


def test_faculty_can_move_or_shorten_a_running_meeting_but_not_remove_it(campus):
    campus.book("class", weekly("WE 09:00-11:00"), REGISTRAR, "A1")

    def amend(**fields):
        return campus.correct(amendments=(Amendment(1, "class", **fields),), **ONLY_TODAY)

    def move(room):
        return campus.correct(changes=(PlacementChange(1, "class", "A1", room),), **ONLY_TODAY)

    for refusal in (amend(cancels=True), amend(dates=((TODAY, 900, 960),)), move("")):
        assert refusal.reason.code == "MEETING_BEGUN"
    assert isinstance(amend(dates=((TODAY, 540, 600),)), TermChangeResult)
    assert isinstance(move("A2"), TermChangeResult)


@pytest.mark.parametrize("requirements", [None, Requirements(10), Requirements(10, since="2031-03-01")])
def test_booking_without_times_begins_today_and_keeps_its_past(campus, requirements):
    result = campus.book("office", requirements)
    assert wednesdays(campus, "office") == [12, 19]
    campus.set_log_time("2031-03-14 08:00")
    assert campus.book("office", requirements) == result
    assert campus.release("office").code == "RELEASED"
    assert wednesdays(campus, "office") == [12]


def test_booking_without_times_cannot_name_the_past(campus):
    assert campus.book("office", Requirements(since=WHOLE_TERM)).reason.code == "PAST_LOCKED"
    campus.set_log_time("2031-06-02 08:00")
    assert campus.book("office", None).reason.code == "PAST_LOCKED"


def test_request_in_a_break_needs_approval_and_notice(campus):
    assert isinstance(campus.ask("talk", on("2031-03-20 10:00-11:00"), "S1"), Proposal)
    assert campus.book("exam", on("2031-03-20 10:00-11:00")).status == "ACCEPTED"
    campus.set_log_time("2031-03-20 08:00")
    assert campus.ask("late", on("2031-03-20 12:00-13:00"), "S1").reason.code == "NOTICE_TOO_SHORT"


@pytest.mark.parametrize(
    ("requirements", "rule", "finding"),
    [
        (on("2031-03-19 10:00-12:05"), "MEETING_TOO_LONG", "too long"),
        (on("2031-03-19 10:00-12:00", "2031-03-19 12:00-13:00"), "MEETING_TOO_LONG", "too long"),
        (on("2031-03-20 10:00-11:00"), "TOO_FAR_AHEAD", "too far"),
        (weekly("FR 10:00-11:00"), "TOO_FAR_AHEAD", "too far"),
    ],
)
def test_limits_apply_to_requesters(requirements, rule, finding):
    campus = new_campus()
    campus.set_rules(longest_hours=2, days_ahead=7)
    assert isinstance(campus.ask("at both limits", on("2031-03-19 14:00-16:00")), Proposal)
    assert campus.ask("talk", requirements).reason.code == rule
    assert campus.book("class", requirements, room="A2").status == "ACCEPTED"
    campus.assert_consistent()
    term = campus.machine.inventory.terms[TERM]
    term.rules = term.rules._replace(longest_hours=0, days_ahead=0)
    campus.ask("talk", requirements)
    assert finding in check_rooms(campus.batches)[0].sentence


@pytest.mark.parametrize("level", [2, 3])
@pytest.mark.parametrize(
    ("act", "finding"),
    [
        (lambda campus: campus.release("class", since=TODAY), "has begun"),
        (lambda campus: campus.book("office", None), "earlier day"),
        (lambda campus: campus.ask("talk", on("2031-03-20 10:00-11:00"), "S1"), "needs approval"),
    ],
)
def test_audit_allows_the_older_decisions_only_below_level_3(monkeypatch, level, act, finding):
    campus = new_campus(OlderCampus)
    campus.book("class", weekly("WE 09:00-11:00"), REGISTRAR, "A1")
    # Older primaries protected neither meetings that had begun nor breaks.
    term = campus.machine.inventory.terms[TERM]
    term.rules = term.rules._replace(lock_past=False)
    monkeypatch.setattr(room_requests, "find_break", lambda *_: None)
    batch_count = len(campus.batches)
    act(campus)
    assert len(campus.batches) > batch_count
    violations = check_rooms(with_format_level(campus.batches, level))
    assert [finding in violation.sentence for violation in violations] == [True] * (level == 3)


@pytest.mark.parametrize("is_machine_zone", [False, True])
@pytest.mark.parametrize(("zone", "day"), [("Europe/Madrid", "2031-03-31"), ("Australia/Sydney", "2031-04-07")])
def test_request_expires_when_it_begins_after_a_clock_change(campus, zone, day, is_machine_zone):
    def local_time(now_us):
        time = log_time_in(ZoneInfo(zone), now_us)
        return time.astimezone(timezone(time.utcoffset())) if is_machine_zone else time

    campus.machine.settings = replace(campus.machine.settings, local_time=local_time)
    campus.set_rules(answer_days=60)
    campus.ask("talk", on(f"{day} 10:00-11:00"))
    deadline = log_time_in(UTC, campus.machine.next_deadline())
    assert deadline == datetime.fromisoformat(f"{day} 10:00").replace(tzinfo=ZoneInfo(zone))


def test_publication(campus):
    def is_published_after(**rules):
        assert isinstance(campus.set_rules(**rules), TermChangeResult)
        return campus.history.is_published(TERM)

    assert not is_published_after(open_to="operators")
    campus.book("class", weekly("FR 09:00-11:00"), REGISTRAR)
    assert not is_published_after(open_to="operators", pending_max=2)
    assert is_published_after(open_to="everyone")
    assert campus.set_rules(published=False).code == "BAD_FIELD"
    assert is_published_after(open_to="operators")
    assert not is_published_after(open_to="faculties", published=False)
    assert not is_published_after(open_to="operators")
    assert is_published_after(open_to="faculties")
    campus.do(SetTermDates("postpone", TERM, OPERATOR, "2031-03-17", "2031-05-30"))
    assert not is_published_after(open_to="operators")
    assert is_published_after(published=True)


@pytest.mark.parametrize(
    "rules", [{"days_ahead": 9}, {"longest_hours": 2}, {"open_to": "operators", "published": True}]
)
def test_limits_and_publication_are_sent_in_the_second_form_of_the_message(rules):
    assert fields_of(RulesRequest("rules", TERM, **rules))["tipo"] == "REG2"


@pytest.mark.parametrize("name", ["fall-2040", "Fall 2040", "FALL2040", "2031-01", "2031.01", "2031/1", "20311"])
def test_mistyped_term_is_not_opened(campus, name):
    campus.do(SetTermRules("fall", "Fall-2040", OPERATOR))
    for command in (SetTermRules("x", name, OPERATOR), SetTermDates("x", name, OPERATOR, "2040-01-02", "2040-03-02")):
        assert campus.do(command).known == (TERM if name[0] == "2" else "Fall-2040")
    assert isinstance(campus.do(SetTermRules("other", "2031-10", OPERATOR)), TermChangeResult)


@pytest.mark.parametrize(("buildings", "expected"), [("New New", "New"), ("East West", "main"), ("Law Law", "main")])
def test_rule_follows_a_building_unless_it_is_divided_or_merged(campus, buildings, expected):
    campus.set_rules(request_rooms=("main",))
    moved_rooms = [room._replace(building=name) for room, name in zip(ROOMS[:2], buildings.split(), strict=True)]
    campus.do(OpenTerm("relist", TERM, (*moved_rooms, *ROOMS[2:]), OPERATOR))
    assert campus.history.rules(TERM).request_rooms == (expected,)
