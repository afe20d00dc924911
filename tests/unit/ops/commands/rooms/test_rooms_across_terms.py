"""`term open` and `term dates` keep a room's name and size right in the other terms."""

from pathlib import Path

import pytest

from ops.services.terms.room_names import rooms_by_name
from projections.rooms.queries.years import open_years
from tests.laws.campus import opened_campus, run_command

FALL = "2035-09-03", "2035-12-14"
WINTER = "2035-11-05", "2036-02-15"
SPRING = "2036-01-14", "2036-05-02"
OAK, ELM, CURIE = "Oak,Main,40,", "Elm,Main,60,pc", "Curie,Main,40,"


@pytest.fixture
def campus():
    with opened_campus(setup=()) as campus:
        open_term("T", FALL, OAK, ELM)
        campus.connect("2035-09-03 09:00")
        yield campus


def list_rooms(term, *rows, options=()):
    Path("rooms.csv").write_text("\n".join(["Room,Building,Seats,Equipment", *rows]))
    return run_command("term", "open", term, "--rooms", "rooms.csv", "--yes", *options)


def open_term(term, dates, *rows):
    assert list_rooms(term, *rows).status == 0
    assert run_command("term", "dates", term, *dates).status == 0


def open_year():
    assert run_command("request", "Talk", 1, 0, "--faculty", 1, "--when", "2036-06-16 7-8", "--open-year").status == 0


def elm_in(campus, term=None):
    """Return Elm's seats and features in a term, or else between terms."""
    [term] = [term] if term else open_years(campus.history)
    room = rooms_by_name(campus.history.terms[term].catalog)["Elm"]
    return room.seats, room.labels


def test_dates_are_refused_if_a_room_may_have_been_renamed(campus):
    assert list_rooms("Winter", CURIE, ELM).status == 0
    refused = run_command("term", "dates", "Winter", *WINTER)
    assert refused.status == 1
    for text in ("“Oak” in term T and “Curie” in term Winter", "room edit OLD --name NEW", "a list that has both"):
        assert text in " ".join(refused.stderr.split())


def test_rooms_that_a_list_once_had_together_are_different(campus):
    assert list_rooms("Winter", OAK, CURIE, ELM).status == 0
    open_term("Winter", WINTER, CURIE, ELM)


@pytest.mark.parametrize("rows", [("Curie,Main,41,", ELM), ("Curie,Annex,40,", ELM), (CURIE, "Fir,Main,20,")])
def test_unlike_rooms_and_separate_campuses_are_accepted(campus, rows):
    open_term("Winter", WINTER, *rows)


@pytest.mark.parametrize(("options", "seats"), [((), 25), (("--later-terms",), 25), (("--this-term",), 60)])
def test_lost_seats_go_to_later_terms(campus, options, seats):
    open_term("Spring", SPRING, OAK, ELM)
    assert list_rooms("T", OAK, "Elm,Main,25,pc", options=options).status == 0
    assert elm_in(campus, "Spring") == (seats, ("pc",))


@pytest.mark.parametrize("is_year_open", [True, False])
@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        (["Elm,Main,80,piano"], (60, ())),
        (["Elm,Main,25,pc"], (25, ("pc",))),
        (["Elm,Main,80,pc", "Elm,Main,70,pc"], (60, ("pc",))),
        (["Elm,Main,25,", ELM], (60, ("pc",))),
    ],
)
def test_a_room_that_grows_in_spring_does_not_grow_in_december(campus, is_year_open, rows, expected):
    open_term("Spring", SPRING, OAK, ELM)
    if is_year_open:
        open_year()
    for row in rows:
        assert list_rooms("Spring", OAK, row).status == 0
    if not is_year_open:
        open_year()
    assert elm_in(campus) == expected


def test_the_summer_gains_seats_once_the_earlier_gap_is_over(campus):
    open_term("Spring", SPRING, OAK, ELM)
    open_year()
    campus.connect("2036-01-14 09:00")
    assert list_rooms("Spring", OAK, "Elm,Main,80,piano").status == 0
    assert elm_in(campus) == (80, ("piano",))


def test_a_change_reaches_terms_without_dates_before_the_current_term_is_open():
    with opened_campus(setup=()) as campus:
        for term in "AB":
            assert list_rooms(term, OAK, ELM).status == 0
        edit = run_command("room", "edit", "Oak", "--name", "Curie", "--seats", 20, "--term", "A", "--yes")
        assert edit.status == 0
        assert rooms_by_name(campus.history.terms["B"].catalog)["Curie"].seats == 20
