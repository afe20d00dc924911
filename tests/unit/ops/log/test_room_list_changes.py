"""What the log says about a room list: in readable rows, in the export and on the page."""

import pytest

from ops.commands.log.event_summaries import event_row
from ops.commands.log.selected_events import describe_matches
from ops.log.event_criteria import EventCriteria
from ops.log.event_selection import EventSelection
from projections.rooms.commands import OpenTerm
from projections.rooms.domain.catalog import OwningFaculty, Room
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from tests.unit.ops.log.year_campus import ASH, ELM, HALL, OAK, OPERATOR, Campus
from tests.unit.ops.web.dated_site import Site, listed_events
from tests.unit.ops.web.dated_site import set_clock as set_clock

CURIE = OAK._replace(id="Curie", seats=55, labels=("projector",), kept_for=(OwningFaculty(1, "Arts"),))
FIR = Room("Fir", "lab", "South", 12)
RENAMED = "Oak was renamed to Curie: seats 40 → 55; features none → projector; kept for none → Arts"
ADDED = "Fir was added: type lab; building South; seats 12"


@pytest.fixture
def campus():
    """The last event renames and changes Oak, adds Fir, and removes Ash."""
    campus = Campus()
    campus.close("Fall")
    campus.send(OpenTerm, "Fall", (FIR, ELM, CURIE), OPERATOR, (("Oak", "Curie"),))
    return campus


def describe_lists(campus, room=None):
    history = RequestHistory.of(campus.batches)
    selection = EventSelection(history, EventCriteria(room=room))
    seqs = sorted(selection.newest_first(0, history.seq, ["TermRelisted"]))
    return [row["what"] for rows in describe_matches([(selection, seqs, ())]) for row in rows or ()]


def export_last_event(campus):
    exporter = EventExporter()
    return [event for batch in campus.batches for event in exporter.export_batch(batch)][-1]


def change_many_rooms(campus):
    rooms = [OAK._replace(id=f"R{number}") for number in range(300)]
    campus.open("Summer", "2032-06-01", "2032-07-30", tuple(rooms))
    return campus.send(OpenTerm, "Summer", tuple(room._replace(seats=41) for room in rooms[1:]), OPERATOR)


def test_each_change_has_a_row(campus):
    assert describe_lists(campus) == [f"{text} (term Fall)" for text in (RENAMED, ADDED, "Ash was removed")]


@pytest.mark.parametrize(
    ("room", "expected"), [("Oak", [RENAMED]), ("Curie", [RENAMED]), ("Fir", [ADDED]), ("Elm", [])]
)
def test_room_filter_shows_only_that_rooms_change(campus, room, expected):
    assert describe_lists(campus, room) == [f"{text} (term Fall)" for text in expected]


def test_order_of_rooms_and_features_is_no_change():
    campus = Campus()
    campus.send(OpenTerm, "Fall", (OAK._replace(labels=("a", "b")), ELM, ASH), OPERATOR)
    campus.send(OpenTerm, "Fall", (ASH, ELM, OAK._replace(labels=("b", "a"))), OPERATOR)
    first = "Oak: features none → a, b (term Fall)"
    assert describe_lists(campus) == [first, "No room changed. (term Fall)"]
    assert describe_lists(campus, "Oak") == [first]


def test_renaming_a_part_does_not_change_its_neighbor(campus):
    campus.close("Spring")
    rooms = ASH, ELM, OAK._replace(id="Curie"), HALL._replace(parts=("Curie", "Elm"))
    campus.send(OpenTerm, "Spring", rooms, OPERATOR, (("Oak", "Curie"),))
    assert describe_lists(campus, "Elm") == []
    assert describe_lists(campus, "Hall") == ["Oak was renamed to Curie (term Spring)"]


def test_export_has_the_old_and_new_rooms(campus):
    event = export_last_event(campus)
    oak = {"id": "Oak", "kind": "classroom", "building": "North", "seats": 40}
    reservation = [{"faculty_id": 1, "faculty": "Arts"}]
    curie = oak | {"id": "Curie", "seats": 55, "labels": ["projector"], "kept_for": reservation}
    assert event["body"]["changed"] == [{"old": oak, "new": curie}]
    assert event["body"]["added"] == [{"id": "Fir", "kind": "lab", "building": "South", "seats": 12}]
    assert event["body"]["removed"] == [oak | {"id": "Ash", "building": "South"}]
    assert event_row(event)["what"].endswith(f"3 rooms ({RENAMED}) ({ADDED}) (Ash was removed)")


def test_summary_counts_many_changes(campus):
    change_many_rooms(campus)
    assert event_row(export_last_event(campus))["what"].endswith("299 rooms (299 rooms changed, 1 room removed)")


def test_page_says_what_changed(campus, tmp_path):
    site = Site(campus, tmp_path)
    text = site.text("/registro")
    assert text.count(f"The room list of term Fall was changed {RENAMED} {ADDED} Ash was removed") == 2
    assert "A room list was stored" not in text
    site.headers["accept-language"] = "es"
    assert "Oak pasó a llamarse Curie: puestos 40 → 55" in site.text("/registro")


def test_page_shortens_a_list_that_changes_many_rooms(campus, tmp_path):
    seq = change_many_rooms(campus)
    site = Site(campus, tmp_path)
    first_rooms = " ".join(f"R{number}: seats 40 → 41" for number in (1, 2, 3))
    assert f"changed: 299 rooms changed, 1 room removed {first_rooms} and 297 more" in site.text("/registro")
    assert seq not in listed_events(site, "aula=Oak")
    shown, _, on_request = site.get(f"/registro?aula=R200&evento={seq}").partition('id="further-changes"')
    assert "R200: seats" in shown and "R12: seats" not in shown
    assert "R12: seats" in on_request and "R0 was removed" in on_request
