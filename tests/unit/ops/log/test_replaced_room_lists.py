"""Closures that precede a new room list. An unused term takes the list in its order, which changes room positions."""

from datetime import date

import pytest

from ops.log.event_criteria import EventCriteria
from ops.log.event_selection import EventSelection
from ops.services.bookings.corrections import CorrectionBuilder
from ops.services.bookings.displaced_sections import moves_back_to_reopened_rooms
from ops.services.closures.existing_closures import find_lifted_closures
from ops.text.events import build_event_row
from ops.text.translations import get_translations
from projections.rooms.commands import Change, CorrectPlacements, OpenTerm
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.dated_closures import closures_on
from projections.rooms.queries.event_log import EventLogReader
from projections.rooms.queries.room_lookup import find_room
from projections.rooms.queries.undo import UndoRefused, inverse_of
from tests.unit.ops.log.year_campus import ASH, ELM, HALL, OAK, OPERATOR, YEAR, Campus

CURIE = OAK._replace(id="Curie")
ENGLISH = get_translations("en")


@pytest.fixture
def campus():
    return Campus()


@pytest.fixture(params=["log", "snapshot"])
def read(request, campus):
    def read_history():
        history = RequestHistory.of(campus.batches)
        if request.param == "log":
            return history
        restored = RequestHistory()
        restored.restore(history.to_plain())
        restored.seq = history.seq
        return restored

    return read_history


def replace_rooms(campus, term, *rooms, renamed=()):
    return campus.send(OpenTerm, term, rooms, OPERATOR, renamed)


def search(history, kind="corrected", **criteria):
    """Return the first word of each matching event's description, by seq. For a closure, that is the room."""
    selection = EventSelection(history, EventCriteria(kind=kind, **criteria))
    assert selection.find_errors(ENGLISH) == {}
    events = map(EventLogReader(history).event, selection.newest_first(0, history.seq))
    rows = (build_event_row(event, history, selection.subject, ENGLISH) for event in events)
    return {row.event.seq: row.lines[0].split()[0] for row in rows}


@pytest.mark.parametrize(
    "lists",
    [[(ASH, ELM, OAK)], [(CURIE, ASH, OAK)], [(ASH, ELM)], [(ASH,), (ASH, OAK)]],
    ids=["reordered", "added", "removed", "removed and restored"],
)
@pytest.mark.parametrize("term", [None, YEAR, "Fall"])
def test_closure_keeps_its_room(campus, read, lists, term):
    seqs = [campus.close(YEAR), campus.reopen(YEAR)]
    for rooms in lists:
        replace_rooms(campus, YEAR, *rooms)
    later = campus.close(YEAR, rooms=("Ash",))
    oak_events = dict.fromkeys(seqs, "Oak")
    assert search(read(), term=term) == oak_events | {later: "Ash"}
    assert search(read(), term=term, room="Oak") == oak_events
    assert search(read(), term=term, room="Oak", day=date(2030, 10, 7)) == oak_events
    assert search(read(), term=term, room="Ash") == {later: "Ash"}


@pytest.mark.parametrize("room", ["Oak", "oak", "Hall"])
def test_room_that_no_term_lists_any_more(campus, read, room):
    seqs = [campus.close("Spring"), campus.reopen("Spring")]
    replaced = replace_rooms(campus, "Spring", ASH)
    for term in ("Fall", YEAR):
        replace_rooms(campus, term, ASH)
    assert search(read(), room=room) == search(read(), room=room, term=YEAR) == dict.fromkeys(seqs, "Oak")
    assert list(search(read(), kind=None, room=room, term="Spring")) == [replaced, *reversed(seqs)]


def test_new_list_matches_only_the_rooms_that_it_changes(campus, read):
    replaced = replace_rooms(campus, "Fall", ASH, ELM, OAK._replace(seats=50), HALL)
    matches = {room: list(search(read(), kind=None, term="Fall", room=room)) for room in ("Oak", "Elm", "Ash")}
    assert matches == {"Oak": [replaced], "Elm": [replaced], "Ash": []}


@pytest.mark.parametrize(("rooms", "room_id"), [((ASH, ELM, CURIE), "Curie"), ((ASH,), None)])
def test_room_renamed_before_a_new_list(campus, read, rooms, room_id):
    campus.open("Summer", "2032-06-01", "2032-07-30", (ELM, ASH, OAK._replace(id="Fir")))
    closed = campus.close("Summer", rooms=("Fir",))
    replace_rooms(campus, "Summer", ELM, ASH, CURIE, renamed=(("Fir", "Curie"),))
    reopened = campus.send(CorrectPlacements, "Summer", OPERATOR, "done", reopens=("Curie",))
    replace_rooms(campus, "Summer", *reversed(rooms))
    assert search(read(), room="Fir") == search(read(), room="Curie") == {closed: "Curie", reopened: "Curie"}
    assert search(read(), room="Elm") == search(read(), room="Ash") == {}
    history = read()
    position = find_room(history, "Fir").position_in(history.terms["Summer"])
    assert (None if position is None else history.terms["Summer"].catalog.ids[position]) == room_id


@pytest.mark.parametrize("classrooms", [1, 9], ids=["booked", "denied"])
def test_room_renamed_after_a_new_list(campus, read, classrooms):
    seqs = [campus.close("Fall"), campus.reopen("Fall")]
    replace_rooms(campus, "Fall", ASH, ELM, OAK)
    campus.reserve("t", classrooms, 0, term="Fall", accept=True)
    replace_rooms(campus, "Fall", ASH, ELM, CURIE, renamed=(("Oak", "Curie"),))
    assert search(read(), room="Oak") == search(read(), room="Curie") == dict.fromkeys(seqs, "Curie")
    assert search(read(), room="Ash") == {}


def test_date_names_the_closure_of_a_room_removed_before_a_new_list(campus, read):
    seq = campus.close(YEAR)
    campus.set_log_time("2030-11-01 09:00")
    replace_rooms(campus, YEAR, ELM, ASH)
    replace_rooms(campus, YEAR, ASH, ELM)
    day = date(2030, 10, 7)
    assert [(each.room, each.seq) for _, each in closures_on(read(), day, {"Fall": {"Oak"}})] == [("Oak", seq)]
    assert list(closures_on(read(), day, {"Fall": {"Ash"}})) == []


def test_reopening_after_a_shorter_list(campus, read):
    campus.close("Spring")
    campus.reopen("Spring")
    replace_rooms(campus, "Spring", ASH)
    campus.close("Spring", rooms=("Ash",), reason="leak")
    command = CorrectPlacements("t", "Spring", OPERATOR, "done", reopens=("Ash",))
    assert [closure.reason for closure in find_lifted_closures(read(), command)] == ["leak"]
    assert moves_back_to_reopened_rooms(CorrectionBuilder(read(), command), ["Ash"]) == ()


def test_closure_of_another_room_returns_no_section(campus, read):
    campus.reserve("latin", 1, 0, term="Fall", accept=True)
    campus.send(CorrectPlacements, "Fall", OPERATOR, "roof", changes=(Change(1, "latin", "Oak", "Elm"),))
    campus.close(YEAR, rooms=("Ash",), reason="roof")
    campus.send(CorrectPlacements, YEAR, OPERATOR, "done", reopens=("Ash",))
    replace_rooms(campus, YEAR, ASH, ELM, OAK)
    campus.close(YEAR, reason="leak")
    builder = CorrectionBuilder(read(), CorrectPlacements("t", "Fall", OPERATOR, "done"))
    assert moves_back_to_reopened_rooms(builder, ["Oak"], in_all_terms=True) == ()


def test_undo_does_not_close_the_room_that_took_a_position(campus, read):
    campus.close("Fall")
    campus.close("Fall", rooms=("Elm",))
    reopened = campus.reopen("Fall")
    campus.rename_oak("Fall")
    campus.send(CorrectPlacements, "Fall", OPERATOR, "done", reopens=("Elm",))
    assert inverse_of(read(), reopened, "t", OPERATOR, "mistake").closes == ("Curie",)
    replaced = replace_rooms(campus, "Fall", ASH, ELM, CURIE)
    with pytest.raises(UndoRefused, match=f"event {replaced} replaced the list of rooms"):
        inverse_of(read(), reopened, "t", OPERATOR, "mistake")
