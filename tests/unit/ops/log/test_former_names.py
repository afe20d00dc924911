"""A room is found by its former names, in every term and interface."""

import pytest

from ops.log.event_criteria import EventCriteria
from ops.log.event_selection import EventSelection
from ops.services.calendars.calendar_sections import find_feed_subject, select_feed_sections
from projections.rooms.commands import CloseTerm, CorrectPlacements, OpenTerm
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.room_lookup import find_former_names, find_room
from tests.unit.ops.log.year_campus import ASH, ELM, OAK, OPERATOR, YEAR, Campus

CURIE = OAK._replace(id="Curie")


def rename(campus, term, **new_ids):
    """Rename rooms. The closure makes the term record that at any format level."""
    rooms = RequestHistory.of(campus.batches).terms[term].catalog.single_rooms
    campus.close(term, rooms=("Ash",), reason=f"event {len(campus.batches)}")
    listed = tuple(room._replace(id=new_ids.get(room.id, room.id)) for room in rooms)
    campus.send(OpenTerm, term, listed, OPERATOR, tuple(new_ids.items()))


@pytest.fixture
def campus():
    """Only the year is open. Fall and Spring keep the original names."""
    campus = Campus()
    for term in ("Fall", "Spring"):
        campus.do(CloseTerm(term, OPERATOR, drops_meetings=True))
    return campus


def look_up(campus, text, term=None):
    """Return the room's name today, in Fall and in the year, after checking that a snapshot gives the same."""
    history = RequestHistory.of(campus.batches)
    restored = RequestHistory()
    restored.restore(history.to_plain())
    restored.seq = history.seq
    room = find_room(history, text, term)
    assert find_room(restored, text, term) == room
    return room and (room.name, room.name_in("Fall"), room.name_in(YEAR))


@pytest.mark.parametrize("text", ["Oak", "oak", "Curie", "Noether"])
def test_chain_of_renames(campus, text):
    rename(campus, YEAR, Oak="Curie")
    rename(campus, YEAR, Curie="Noether")
    assert look_up(campus, text) == ("Noether", "Oak", "Noether")
    assert find_former_names(RequestHistory.of(campus.batches), YEAR) == {"Oak": "Noether", "Curie": "Noether"}
    assert look_up(campus, "Fir") is None


def test_rename_and_back(campus):
    rename(campus, YEAR, Oak="Curie")
    rename(campus, YEAR, Curie="Oak")
    assert look_up(campus, "Curie") == look_up(campus, "Oak") == ("Oak", "Oak", "Oak")


def test_swapped_names(campus):
    for new_ids in ({"Oak": "Spare"}, {"Elm": "Oak"}, {"Spare": "Elm"}):
        rename(campus, YEAR, **new_ids)
    assert look_up(campus, "Oak") == ("Oak", "Elm", "Oak")
    assert look_up(campus, "Spare") == look_up(campus, "Elm") == look_up(campus, "Oak", "Fall") == ("Elm", "Oak", "Elm")
    assert find_former_names(RequestHistory.of(campus.batches), YEAR) == {"Spare": "Elm"}


def test_new_room_takes_a_former_name(campus):
    rename(campus, YEAR, Oak="Curie")
    campus.send(OpenTerm, YEAR, (OAK, CURIE, ELM, ASH), OPERATOR)
    assert look_up(campus, "Oak") == ("Oak", None, "Oak")
    assert look_up(campus, "Curie") == ("Curie", "Oak", "Curie")


def test_new_term_with_both_names_has_two_rooms(campus):
    rename(campus, YEAR, Oak="Curie")
    campus.open("Summer", "2032-06-01", "2032-07-30", (OAK, CURIE))
    assert look_up(campus, "Oak") == ("Oak", None, None)
    assert look_up(campus, "Curie") == ("Curie", "Oak", "Curie")


def test_room_takes_the_name_of_a_removed_room(campus):
    campus.close(YEAR, rooms=("Ash",))
    campus.send(OpenTerm, YEAR, (OAK, ASH), OPERATOR)
    rename(campus, YEAR, Oak="Elm")
    assert look_up(campus, "Oak") == look_up(campus, "Elm") == ("Elm", "Oak", "Elm")


@pytest.mark.parametrize("is_opened_first", [True, False])
def test_term_that_never_had_the_former_name(campus, is_opened_first):
    if not is_opened_first:
        rename(campus, YEAR, Oak="Curie")
    campus.open("Summer", "2032-06-01", "2032-07-30", (CURIE, ELM))
    if is_opened_first:
        rename(campus, YEAR, Oak="Curie")
    history = RequestHistory.of(campus.batches)
    assert find_feed_subject(history, "room", "Oak", ["Summer"]) == "Curie"
    for name in ("Oak", "Curie"):
        rooms = [term.rooms for term in select_feed_sections(history, "room", name)]
        assert rooms == [("Oak",), ("Oak",), ("Curie",), ("Curie",)]


def test_log_follows_a_room_through_terms():
    campus = Campus()
    in_fall = campus.close("Fall")
    campus.close("Fall", rooms=("Elm",))
    for term in ("Fall", "Spring", YEAR):
        campus.do(CloseTerm(term, OPERATOR, drops_meetings=True))
    campus.open("Summer", "2032-06-01", "2032-07-30")
    rename(campus, "Summer", Oak="Curie")
    rename(campus, "Summer", Elm="Oak")
    in_summer = campus.send(CorrectPlacements, "Summer", OPERATOR, "leak", closes=("Curie",))
    history = RequestHistory.of(campus.batches)

    def search(room):
        return sorted(EventSelection(history, EventCriteria(room=room, kind="corrected")).newest_first(0, history.seq))

    assert search("Curie") == [in_fall, in_summer]
    assert search("Oak") == search("Elm") == [in_fall + 1]
