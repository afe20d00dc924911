"""A faculty's events share one stored program, and readers see each one's title in its place."""

import pytest

from nodes.rooms import principals
from ops.services.bookings.book import NewBooking, plan_booking
from ops.services.plans import Actor
from projections.rooms.commands import Reserve
from projections.rooms.domain.requirements import EVENTS_PROGRAM
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.queries.pending_decisions import open_denials
from projections.rooms.queries.timetable import program_requests, titles_of_courses
from tests.unit.ops.services.erasure.campus import ErasureCampus
from tests.unit.rooms.ruled_campus import NEXT_WEEK, OPERATOR, TERM, RuledCampus, on


def book_event(campus, transaction_id, title, room="A1"):
    requirements = on(NEXT_WEEK, details=(("title", title),))
    request = Reserve(transaction_id, 1, "Science", 0, EVENTS_PROGRAM, TERM, 1, 0, fit=requirements, planned=room)
    result = campus.do(request._replace(planned_only=True, by_name=True, accept=True))
    return result.code or result.status


def test_event_is_booked_under_the_shared_program():
    campus, booking = RuledCampus(), NewBooking(id="a", faculty=1, program="Talk", is_event=True)
    plan = plan_booking(lambda: campus.history, None, Actor.with_key(principals.program(1)), booking)
    assert plan.command.program == EVENTS_PROGRAM


def test_simultaneous_events_are_selected_only_by_their_exact_titles():
    campus = ErasureCampus()
    assert book_event(campus, "a", "Algebra party") == book_event(campus, "b", "Choir", "A2") == "ACCEPTED"
    history = campus.history
    assert list(history.programs.values()) == [EVENTS_PROGRAM]
    assert list(titles_of_courses(history.bookings(TERM, (CONFIRMED,)))) == ["Algebra party", "Choir"]
    assert program_requests(history, TERM, "Algebra party") == {campus.booking("a").number}
    assert program_requests(history, TERM, "Algebra") == program_requests(history, TERM, EVENTS_PROGRAM) == set()
    campus.assert_consistent()


@pytest.mark.parametrize("change", [{"name": ""}, {"name": "Choir gala"}, {"details": (("title", "Other"),)}])
def test_edited_event_joins_no_course_and_is_named_in_refusals(change):
    campus = ErasureCampus()
    book_event(campus, "a", "Choir night")
    campus.amend("a", **change)
    assert program_requests(campus.history, TERM, "Choir") == set()
    assert campus.booking("a").name in campus.correct(actor=OPERATOR, closes=("A1",)).reason


def test_id_of_an_event_is_not_reused_for_another_title():
    campus = ErasureCampus()
    assert [book_event(campus, "a", title) for title in ("Talk", "Talk", "Choir")] == [
        "ACCEPTED",
        "ACCEPTED",
        "CONFLICT",
    ]


def test_event_with_the_name_of_a_denied_class_replaces_it():
    campus = ErasureCampus()
    book_event(campus, "a", "Talk", "S1")
    campus.book("denied", on(NEXT_WEEK, needs=("study",)))
    assert open_denials(campus.history, TERM)
    book_event(campus, "b", "Algebra")
    assert not open_denials(campus.history, TERM)
