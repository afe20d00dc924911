"""A request may name the room that a plan chose for it."""

import pytest

from nodes.rooms.wire.messages import ProgramRequest
from nodes.rooms.wire.schema import decode_program_fields, decode_server_request, fields_of
from ops.text.requests import result_reason_in_words
from projections.rooms.commands import ACCEPTED
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from projections.rooms.policies.base import POLICY_NAMES
from projections.rooms.queries.explanations import build_explanation
from tests.unit.rooms.driver import request
from tests.unit.rooms.planning.campus import MONDAY, campus

REQUIREMENTS = Requirements(20, hours=MONDAY)


def policy_of_last(driver):
    history = RequestHistory.of(driver.batches)
    return POLICY_NAMES[history.parameters_of(len(history.decided) - 1).policy]


@pytest.mark.parametrize(
    ("counts", "requirements", "planned", "rooms", "policy"),
    [
        ((1, 0), REQUIREMENTS, "large", (("large",), (), ()), "planned/1"),
        ((0, 1), REQUIREMENTS, "large", ((), (), ("large",)), "planned/1"),
        ((0, 1), REQUIREMENTS, "lab", ((), ("lab",), ()), "planned/1"),
        ((1, 0), REQUIREMENTS, "lab", (("computers",), (), ()), "best-fit/1"),
        ((1, 0), REQUIREMENTS, "unknown", (("computers",), (), ()), "best-fit/1"),
        ((1, 0), REQUIREMENTS._replace(seats=50), "computers", (("large",), (), ()), "best-fit/1"),
        ((1, 0), REQUIREMENTS._replace(needs=("pc",)), "large", (("computers",), (), ()), "best-fit/1"),
        ((2, 0), REQUIREMENTS, "large", (("computers", "plain"), (), ()), "best-fit/1"),
    ],
)
def test_planned_room_is_used_only_if_it_meets_the_requirements(counts, requirements, planned, rooms, policy):
    driver = campus()
    result = driver.allocate("t", *counts, fit=requirements, planned=planned)
    assert ((result.classrooms, result.labs, result.mobile), policy_of_last(driver)) == (rooms, policy)


def test_a_planned_room_that_is_taken_is_ignored():
    driver = campus()
    driver.allocate("first", 1, 0, fit=REQUIREMENTS, planned="large")
    assert driver.allocate("second", 1, 0, fit=REQUIREMENTS, planned="large").classrooms == ("computers",)


@pytest.mark.parametrize("planned", ["large", "lab", "unknown"])
def test_request_for_only_an_unavailable_room_is_refused_without_an_event(planned):
    driver = campus()
    options = {"fit": REQUIREMENTS, "planned_only": True, "accept": True}
    first = driver.reserve("first", 1, 0, planned="large", **options)
    batches = len(driver.batches)
    refusal = driver.reserve("second", 1, 0, planned=planned, **options)
    assert (first.classrooms, refusal.status, refusal.code) == (("large",), "INVALID", "NOT_FREE")
    assert len(driver.batches) == batches
    assert driver.reserve("first", 1, 0, planned="large", **options) == first


def test_a_retry_may_change_or_omit_the_planned_room():
    driver = campus()
    proposal = driver.reserve("t", 1, 0, fit=REQUIREMENTS, planned="large")
    assert driver.reserve("t", 1, 0, fit=REQUIREMENTS, planned="plain") == proposal
    result = driver.accept("t")
    assert (result.status, driver.reserve("t", 1, 0, fit=REQUIREMENTS)) == (ACCEPTED, result)
    assert request("t", 1, 0, planned="large").is_same_request(request("t", 1, 0))


def test_explanation_says_that_the_room_was_planned():
    driver = campus()
    driver.allocate("t", 0, 1, fit=REQUIREMENTS, planned="large")
    history = RequestHistory.of(driver.batches)
    reason = build_explanation(history, history.decided[0])
    assert (reason.labs, reason.mobile, "chosen in advance" in result_reason_in_words(reason, "en")) == (0, 1, True)


def test_planned_room_round_trips_in_program_and_server_requests():
    for message, decode in (
        (ProgramRequest("Física", 1, 0, planned="A-101"), decode_program_fields),
        (request("t", 1, 0, planned="A-101"), decode_server_request),
    ):
        assert fields_of(message)["prevista"] == "A-101"
        assert decode(fields_of(message)) == message
        assert decode(fields_of(message._replace(planned_only=True))).planned_only
        assert "prevista" not in fields_of(message._replace(planned=None))
