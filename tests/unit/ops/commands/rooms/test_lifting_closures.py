"""`room reopen` and `room undo` lift one closure, and leave the others and the moves by hand alone."""

from datetime import date
from unittest.mock import patch

import pytest

from ops.services.bookings.attempts import Attempt
from ops.services.bookings.correct import TermCorrection, plan_correction
from ops.services.days import DayRange
from ops.text.placements import closure_updates_in_words
from ops.text.translations import get_translations
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import OpenTerm, ReasonCode
from projections.rooms.directory.format_levels import SIXTH_LEVEL
from projections.rooms.queries.availability import Availability
from projections.rooms.queries.placements import PlacementQuery
from projections.rooms.queries.request_schedules import closure_updates
from tests.laws.campus import TERM, opened_campus, run_command
from tests.replay.closure_operations import ACTOR
from tests.unit.rooms.driver import Driver

pytestmark = pytest.mark.slow

ROOMS = "Room,Seats\nOak,40\nElm,50\nAsh,60\nFir,70\n"
SETUP = ("term", "open", TERM, "--rooms", "rooms.csv", "--yes"), ("term", "dates", TERM, "2040-10-01", "2040-11-30")
MONDAYS = [date(2040, 10, day) for day in (1, 8, 15, 22)]
REASON = "--reason", "test"


@pytest.fixture
def campus():
    with opened_campus(room_list=ROOMS, setup=SETUP) as campus:
        book_algebra()
        yield campus
        assert check_rooms(campus.driver.batches) == []


def book_algebra():
    run("request", "--faculty", 1, "Algebra", 1, 0, "--when", "Mo 8-10", "--prefer", "Oak")


def run(*words):
    outcome = run_command(*words)
    assert outcome.status == 0, outcome
    return outcome


def close(campus, first, last, reason, room="Oak"):
    dates = "--from", f"2040-{first}", "--until", f"2040-{last}"
    run("room", "close", room, *dates, "--reason", reason, "--move", "--across-terms", "--yes")
    return campus.history.seq


def reopen(*options, room="Oak"):
    return run("room", "reopen", room, "--return", *REASON, *options)


def move_by_hand(day, room, to):
    run("room", "move", room, to, "--on", f"2040-{day}", *REASON)


def rooms_of_algebra(campus):
    query = PlacementQuery(campus.history, TERM)
    return [meeting.room for day in MONDAYS for meeting in query.meetings_on(day)]


def closed_mondays(campus, room="Oak"):
    free = Availability.of(campus.history, TERM)
    mask = free.catalog.bits[free.catalog.ids.index(room)]
    return [day.day for day in MONDAYS if mask & free.closed_during(free.calendar.days(day, day))]


@pytest.fixture(params=["10-26", "12-21"], ids=["in the term", "beyond the term"])
def painting(campus, request):
    return close(campus, "10-01", request.param, "painting")


@pytest.fixture
def asbestos(campus, painting):
    return close(campus, "10-08", "10-12", "asbestos")


def test_a_reopening_that_meets_two_closures_lists_them_and_changes_nothing(campus, painting, asbestos):
    outcome = run_command("room", "reopen", "Oak", "--from", "2040-10-03", *REASON)
    assert outcome.status == 1
    for text in (f"event {painting}", f"“asbestos” (Oak, October 8 to 12), event {asbestos}", "--closure", "--all"):
        assert text in str(outcome)
    assert campus.history.seq == asbestos


def test_sections_return_as_each_closure_ends(campus, painting, asbestos):
    reopen("--closure", painting)
    assert (closed_mondays(campus), rooms_of_algebra(campus)) == ([8], ["Oak", "Elm", "Oak", "Oak"])
    reopen()
    assert (closed_mondays(campus), rooms_of_algebra(campus)) == ([], ["Oak"] * 4)


def test_lifting_the_inner_closure_opens_nothing_until_the_outer_one_ends(campus, asbestos):
    reopen("--closure", asbestos)
    assert closed_mondays(campus) == [1, 8, 15, 22]
    reopen("--across-terms")
    assert (closed_mondays(campus), rooms_of_algebra(campus)) == ([], ["Oak"] * 4)


def test_all_lifts_every_closure_on_the_dates(campus, asbestos):
    reopen("--all", "--from", "2040-10-03")
    assert closed_mondays(campus) == [1]


def test_an_event_that_is_no_closure_of_the_room_is_refused(campus, painting):
    other = close(campus, "10-08", "10-12", "lights", "Fir")
    outcome = run_command("room", "reopen", "Oak", "--closure", painting, "--closure", other, *REASON)
    assert f"event {other} is not a closure of these rooms" in str(outcome)
    assert campus.history.seq == other


def test_a_meeting_that_was_moved_by_hand_stays(campus, painting):
    move_by_hand("10-15", "Elm", "Fir")
    reopen("--closure", painting)
    assert rooms_of_algebra(campus) == ["Oak", "Oak", "Fir", "Oak"]


def test_a_section_that_two_closures_displaced_in_turn_returns_to_its_first_room(campus, painting):
    lights = close(campus, "10-08", "12-21", "lights", "Elm")
    reopen("--closure", lights, room="Elm")
    reopen("--closure", painting)
    assert rooms_of_algebra(campus) == ["Oak"] * 4


def test_an_earlier_move_with_the_closures_reason_is_not_reversed(campus):
    run("room", "move", "Oak", "Fir", "--on", "2040-10-15", "--reason", "repairs")
    reopen("--closure", close(campus, "10-01", "12-21", "repairs"))
    assert rooms_of_algebra(campus) == ["Oak", "Oak", "Fir", "Oak"]


def test_closures_and_their_moves_follow_a_renamed_room(campus, painting, asbestos):
    run("room", "edit", "Oak", "--name", "Curie", "--yes")
    reopen("--closure", painting, room="Curie")
    assert (closed_mondays(campus, "Curie"), rooms_of_algebra(campus)) == ([8], ["Curie", "Elm", "Curie", "Curie"])


def test_undoing_a_closure_leaves_another_closure_and_a_move_by_hand(campus, painting, asbestos):
    move_by_hand("10-15", "Elm", "Fir")
    run("room", "undo", painting, *REASON)
    assert (closed_mondays(campus), rooms_of_algebra(campus)) == ([8], ["Oak", "Elm", "Fir", "Oak"])


def test_undoing_the_inner_closure_keeps_the_room_closed(campus, asbestos):
    run("room", "undo", *REASON)
    assert closed_mondays(campus) == [1, 8, 15, 22]
    reopen("--across-terms")
    assert closed_mondays(campus) == []


def test_undoing_a_reopening_restores_its_closure(campus, painting, asbestos):
    run("room", "reopen", "Oak", "--closure", painting, "--no-return", *REASON)
    run("room", "undo", *REASON)
    reopen("--closure", asbestos)
    assert closed_mondays(campus) == [1, 8, 15, 22]
    reopen("--closure", painting)
    assert rooms_of_algebra(campus) == ["Oak"] * 4


def test_undoing_a_reopening_names_the_booking_that_has_taken_the_room(campus, painting):
    run("room", "reopen", "Oak", "--closure", painting, "--no-return", *REASON)
    seq = campus.history.seq
    run("request", "--faculty", 1, "Talk", 1, 0, "--when", "2040-10-09 10-12", "--need", "Oak")
    outcome = run_command("room", "undo", seq, "--dry-run", *REASON)
    assert outcome.status == 1
    assert "Talk" in str(outcome)


def test_a_reopening_does_not_end_a_closure_that_was_recorded_after_it_was_planned(campus):
    close(campus, "10-01", "10-26", "painting")
    correction = TermCorrection(term=TERM, days=DayRange(whole_term=True), reopens=("Oak",))
    plan = plan_correction(campus.history, ACTOR, correction, Attempt(reason="done"))
    close(campus, "10-08", "10-12", "asbestos")
    assert campus.driver.do(plan.command).reason.code == ReasonCode.CLOSURES_CHANGED


def test_a_closure_of_a_joined_room_is_recorded_for_a_part_that_is_closed_already(campus):
    rooms = campus.history.terms[TERM].catalog.current_rooms
    hall = rooms[0]._replace(id="Hall", seats=110, parts=("Oak", "Fir"))
    campus.driver.do(OpenTerm("join", TERM, (*rooms, hall), "operator:ana"))
    painting = close(campus, "10-01", "10-26", "painting")
    close(campus, "10-08", "10-12", "asbestos", "Hall")
    reopen("--closure", painting)
    assert closed_mondays(campus) == [8]


def test_during_an_upgrade_a_closure_within_another_survives_without_the_new_format():
    with patch.object(Driver, "format_level", SIXTH_LEVEL), opened_campus(room_list=ROOMS, setup=SETUP) as campus:
        book_algebra()
        painting = close(campus, "10-01", "10-26", "painting")
        asbestos = close(campus, "10-08", "10-12", "asbestos")
        assert "upgrade finish" in str(run_command("room", "reopen", "Oak", "--closure", asbestos, *REASON))
        reopen("--closure", painting)
        assert (closed_mondays(campus), rooms_of_algebra(campus)) == ([8], ["Oak", "Elm", "Oak", "Oak"])
        assert check_rooms(campus.driver.batches) == []


def test_log_names_the_room_and_dates_of_a_closure_within_another(campus):
    close(campus, "10-01", "10-26", "painting")
    [update] = closure_updates(campus.history, TERM, close(campus, "10-08", "10-12", "asbestos"))
    assert list(closure_updates_in_words([update], get_translations("en"))) == ["Oak is closed: October 8 to 12"]


def test_undoing_the_last_closure_returns_the_meetings_that_it_kept_away(campus, painting, asbestos):
    run("room", "undo", painting, *REASON)
    run("room", "undo", asbestos, *REASON)
    assert (closed_mondays(campus), rooms_of_algebra(campus)) == ([], ["Oak"] * 4)
