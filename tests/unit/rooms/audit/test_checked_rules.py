"""The audit finds what a primary that ignored a rule would log."""

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Amendment, PlacementChange
from projections.rooms.decisions import room_requests
from projections.rooms.decisions.callers import Caller
from projections.rooms.domain.meeting_times import parse_meeting_times
from tests.unit.rooms.ruled_campus import EVA, LUIS, REGISTRAR, TERM, RuledCampus, on, weekly

SERIES = weekly("FR 10:00-12:00")


def violations(campus):
    return " | ".join(violation.sentence for violation in check_rooms(campus.batches))


@pytest.mark.parametrize(
    ("rules", "act", "expected"),
    [
        ({"open_to": "operators"}, lambda campus: campus.book("new", SERIES), "open only to operators"),
        ({"open_to": "faculties"}, lambda campus: campus.ask("new"), "open only to faculties"),
        (
            {"hours": parse_meeting_times(["FR 11:00-13:00"])},
            lambda campus: campus.book("new", SERIES),
            "opening hours",
        ),
        ({"lock_past": True}, lambda campus: campus.book("new", on("2031-03-11 08:00-09:00")), "on 2031-03-11"),
        ({"lock_past": True}, lambda campus: campus.release("old"), "on 2031-02-24"),
        (
            {"lock_past": True},
            lambda campus: campus.correct(changes=(PlacementChange(1, "old", "A1", "A2"),)),
            "locked",
        ),
        ({"lock_past": True}, lambda campus: campus.correct(amendments=(Amendment(1, "old", seats=9),)), "enrollment"),
        ({"request_rooms": ("Library",)}, lambda campus: campus.ask("new"), "cannot be requested"),
        ({"notice_hours": 200}, lambda campus: campus.ask("new"), "too little notice"),
        ({"answer_days": 2}, lambda campus: campus.ask("new"), "beyond the days to answer"),
        ({"pending_max": 1}, lambda campus: (campus.ask("one"), campus.ask("two", SERIES)), "limit of pending"),
        ({"without_approval": ()}, lambda campus: campus.ask("new", room="S1"), "although it needs approval"),
    ],
)
def test_audit_finds_a_violated_rule(rules, act, expected):
    campus = RuledCampus(without_approval=("S1",))
    campus.book("old", weekly("MO 08:00-10:00"), REGISTRAR, "A1")
    term = campus.machine.inventory.terms[TERM]
    lenient_rules = term.rules
    campus.set_rules(**rules)
    assert not violations(campus)
    term.rules = lenient_rules
    act(campus)
    assert expected in violations(campus)


def test_audit_finds_an_approval_by_a_program(monkeypatch):
    campus = RuledCampus()
    campus.ask("talk")
    monkeypatch.setattr("projections.rooms.machine.identify_caller", lambda *_: Caller("faculty", may_approve=True))
    campus.answer("talk", by=None)
    assert "answered by a program" in violations(campus)


def test_audit_finds_what_a_requester_may_not_do(monkeypatch):
    campus = RuledCampus()
    campus.ask("talk", SERIES)
    campus.answer("talk")
    monkeypatch.setattr(room_requests, "is_allowed_for_owner", lambda *_: True)
    monkeypatch.setattr(room_requests, "is_cancellation", lambda _: True)
    campus.correct(EVA, changes=(PlacementChange(1, "talk", "A1", "A2"),))
    campus.release("talk", LUIS)
    assert "may only cancel" in violations(campus) and "does not own it" in violations(campus)


def test_audit_finds_an_event_without_a_role():
    campus = RuledCampus()
    campus.machine.inventory.terms_with_rules.clear()
    campus.book("new", SERIES)
    assert "records no role" in violations(campus)
