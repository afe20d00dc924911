"""A command keeps the room changes that a colleague saves between its preview and its request."""

from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import pytest

from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire import schema
from nodes.rooms.wire.messages import OpenRequest
from ops.services.errors import InvalidInput
from ops.services.plans import Actor
from ops.services.terms.concurrent_lists import ATTEMPTS_MAX
from ops.services.terms.list_commands import plan_room_lists
from ops.services.terms.opening import TermRoomList
from projections.rooms.commands import OpenTerm
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.limits import LABELS_MAX, OTHER_TERMS_MAX
from tests.laws.campus import opened_campus, run_command
from tests.laws.memory_server import MemoryConnection, serve

FIRST_ROOMS = {"Oak": 40, "Elm": 60}


@pytest.fixture
def campus():
    with opened_campus(setup=()) as campus:
        for term, *dates in (("T", "2035-09-03", "2035-12-14"), ("U", "2036-01-14", "2036-05-02")):
            assert list_rooms(term, FIRST_ROOMS, "--yes").status == 0
            assert run_command("term", "dates", term, *dates).status == 0
        yield campus


def list_rooms(term, seats, *options):
    Path("rooms.csv").write_text("\n".join(["Room,Building,Seats", *(f"{name},Main,{seats[name]}" for name in seats)]))
    return run_command("term", "open", term, "--rooms", "rooms.csv", *options)


def seats_in(campus, term):
    return {room.id: room.seats for room in campus.history.terms[term].catalog.current_rooms}


def save_as_colleague(campus, term, seats, renamed=()):
    rooms = tuple(Room(name, "classroom", "Main", count) for name, count in seats.items())
    campus.driver.do(OpenTerm(f"colleague {campus.history.seq}", term, rooms, "operator:eva", renamed))


@contextmanager
def overtaken_by(campus, *changes):
    """Save one of a colleague's changes just before each room list reaches the primary."""
    pending = list(changes)

    def overtake(request):
        if isinstance(request, OpenRequest) and pending:
            save_as_colleague(campus, *pending.pop(0))

    with patch.object(MemoryConnection, "before_call", staticmethod(overtake)):
        yield
    assert not pending


@contextmanager
def terminal(meanwhile, *answers):
    """Call `meanwhile` during the first question, and expect one question for each answer."""
    pending = list(answers)

    def confirm(*_, **__):
        if len(pending) == len(answers):
            meanwhile()
        return pending.pop(0)

    with patch("click.confirm", confirm), patch("ops.commands.terminal.confirmation.sys"):
        yield
    assert not pending


@pytest.mark.parametrize("term", ["T", "U"])
def test_independent_changes_are_both_kept(campus, term):
    with overtaken_by(campus, (term, {"Oak": 40, "Elm": 20, "Fir": 10})):
        assert list_rooms("T", {"Oak": 34, "Elm": 60}, "--yes").status == 0
    assert seats_in(campus, term) == {"Oak": 34, "Elm": 20, "Fir": 10}
    assert seats_in(campus, "T")["Oak"] == seats_in(campus, "U")["Oak"] == 34


def test_a_rename_keeps_a_colleagues_rename_of_another_room(campus):
    with overtaken_by(campus, ("T", {"Oak": 40, "Gauss": 60}, (("Elm", "Gauss"),))):
        assert run_command("room", "edit", "Oak", "--name", "Curie", "--yes").status == 0
    assert (seats_in(campus, "T"), seats_in(campus, "U")) == ({"Curie": 40, "Gauss": 60}, {"Curie": 40, "Elm": 60})


@pytest.mark.parametrize(
    "change",
    [
        ("T", {"Oak": 20, "Elm": 60}),
        ("U", {"Oak": 20, "Elm": 60}),
        ("T", {"Elm": 60}),
        ("T", {"Curie": 40, "Elm": 60}, (("Oak", "Curie"),)),
    ],
)
def test_a_script_is_refused_if_both_changed_the_same_room(campus, change):
    with overtaken_by(campus, change):
        refused = list_rooms("T", {"Oak": 34, "Elm": 60}, "--yes")
    assert (refused.status, f"the same rooms in term {change[0]}" in " ".join(refused.stderr.split())) == (1, True)
    assert {term: seats_in(campus, term) for term in "TU"} == {"T": FIRST_ROOMS, "U": FIRST_ROOMS, change[0]: change[1]}


def test_a_script_is_refused_if_someone_else_opened_the_term(campus):
    with overtaken_by(campus, ("V", {"Fir": 10})):
        refused = list_rooms("V", FIRST_ROOMS, "--yes")
    assert (refused.status, "has just opened term V" in refused.stderr) == (1, True)
    assert seats_in(campus, "V") == {"Fir": 10}


def test_a_command_gives_up_if_the_rooms_keep_changing(campus):
    with overtaken_by(campus, *[("U", {"Oak": 40, "Elm": seats}) for seats in range(ATTEMPTS_MAX)]):
        refused = list_rooms("T", {"Oak": 34, "Elm": 60}, "--yes")
    assert (refused.status, "OVERTAKEN" in refused.stdout, seats_in(campus, "T")) == (1, True, FIRST_ROOMS)


@pytest.mark.parametrize(("is_confirmed", "seats"), [(True, 34), (False, 20)])
def test_a_person_is_asked_again_about_the_same_room(campus, is_confirmed, seats):
    with terminal(lambda: save_as_colleague(campus, "U", {"Oak": 20, "Elm": 25}), True, is_confirmed):
        outcome = list_rooms("T", {"Oak": 34, "Elm": 60})
    assert "Oak: seats 20 → 34" in outcome.stderr
    assert seats_in(campus, "U") == {"Oak": seats, "Elm": 25}


def test_a_rename_reaches_a_term_that_was_opened_during_the_question(campus):
    with terminal(lambda: save_as_colleague(campus, "V", FIRST_ROOMS), True, True):
        assert run_command("room", "edit", "Oak", "--name", "Curie").status == 0
    assert seats_in(campus, "V") == {"Curie": 40, "Elm": 60}


def test_a_person_is_asked_again_if_a_new_class_would_lose_its_seats(campus):
    def book():
        Path("list.csv").write_text("Course,Section,Students,Hours\nLogic,A,55,Mo 8-10")
        assert run_command("import", "list.csv", "--faculty", 1, "--yes").status == 0

    with terminal(book, True, False):
        outcome = run_command("room", "edit", "Elm", "--seats", 30)
    assert ("Logic" in outcome.stderr, seats_in(campus, "T")) == (True, FIRST_ROOMS)


def test_a_primary_of_the_previous_release_changes_one_term_but_not_several(campus, monkeypatch):
    def serve_without_abr2(*arguments):
        with monkeypatch.context() as server:
            server.delitem(schema._TO_SERVERS, "ABR2")
            return serve(*arguments)

    monkeypatch.setattr("tests.laws.memory_server.serve", serve_without_abr2)
    refused = list_rooms("T", {"Oak": 34, "Elm": 60}, "--yes")
    assert (refused.status, "upgraded" in refused.stderr, seats_in(campus, "T")) == (1, True, FIRST_ROOMS)
    assert list_rooms("T", {"Oak": 34, "Elm": 60}, "--yes", "--this-term").status == 0


@pytest.mark.parametrize(("term_count", "room_count"), [(OTHER_TERMS_MAX + 2, 1), (8, 1_000)])
def test_changes_that_exceed_a_message_are_refused_before_sending(campus, term_count, room_count):
    labels = tuple(f"feature {number}" for number in range(LABELS_MAX))
    catalog = Catalog.in_given_order(Room(str(number), "lab", "Main", 9, labels) for number in range(room_count))
    lists = [TermRoomList(f"T{number}", catalog) for number in range(term_count)]
    for rooms in lists:
        save_as_colleague(campus, rooms.term, FIRST_ROOMS)
    with pytest.raises(InvalidInput, match="Change fewer rooms"):
        plan_room_lists(campus.history, Actor.with_key(OPERATOR), lists)
