"""Departments get first call on their rooms, wherever a room is chosen."""

from pathlib import Path

import pytest

from nodes.rooms import principals
from nodes.rooms.wire.field_types import ROOM_LIST
from ops.config.catalog_file import format_catalog_csv
from ops.config.time_zone import now
from ops.lists.rooms import read_rooms
from ops.services.bookings.classes import ClassChoice
from ops.services.bookings.room_batch import plan_room_batch
from ops.services.imports.log_access import LocalImportLog
from ops.services.plans import Actor
from ops.text.translations import get_translations
from ops.web.views.booking_form import FIELDS, BookingForm
from ops.web.views.booking_limits import BookingLimits
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_rules import FACULTY_ROLE
from projections.rooms.policies.departments import CourseNames, own_department_rooms
from projections.rooms.queries.availability import Availability
from tests.laws.calls import Caller
from tests.laws.campus import OPEN_TERM, TERM, opened_campus, run_command

ROOMS = "Room,Seats,Equipment,Department\nA,30,pc,\nB,30,,\nM1,40,,MATH / STAT\nM2,50,,MATH\nP,45,,PC\nHall,300,,ART\n"
HEADER = "Course,Students,Hours\n"


def run(*words):
    outcome = run_command(*words)
    assert outcome.status == 0, outcome
    return outcome


def send(rows, *options, header=HEADER):
    Path("list.csv").write_text(header + rows)
    return run_command("import", "list.csv", "--faculty", 1, "--yes", "--force", *options)


def rooms(campus):
    bookings = campus.history.search(lambda _: True, TERM)
    return {each.name: each.term.catalog.ids[each.placements[-1].room] for each in bookings if each.placements}


def why_not(course, room):
    [answer] = run("explain", course, "--why-not", room, "-o", "json").rows
    return [reason["code"] for reason in answer["why_not"]]


@pytest.fixture
def campus():
    with opened_campus(room_list=ROOMS) as campus:
        yield campus


@pytest.mark.parametrize(
    ("faculty", "program", "fit", "expected"),
    [
        *(("", name, {}, {"MATH"}) for name in ("MATH 101", "MATH101", "math-101 Algebra", "101 MATH")),
        ("", "MATHS 101", {}, set()),
        ("", "Art History 101", {}, {"Art History"}),
        ("", "CHEM 101 ART", {}, set()),
        ("", "MATH 101", {"also": ("ART 200 A",)}, {"MATH", "ART"}),
        ("", "MATH 101", {"details": (("Departamento", "Fisica"),)}, {"Física"}),
        ("", "MATH 101", {"details": (("Department", "Mathematics"),)}, {"MATH"}),
        ("Física", "Óptica", {}, {"Física"}),
    ],
)
def test_subject_of_a_section(faculty, program, fit, expected):
    names = "MATH", "ART", "Art History", "Física"
    catalog = Catalog.in_given_order(Room(name, "classroom", "B", 30, departments=(name,)) for name in names)
    found = own_department_rooms(catalog, CourseNames(faculty, program), Requirements(**fit))
    assert {name for position, name in enumerate(names) if found >> position & 1} == expected


@pytest.mark.parametrize("title", ["Department", "Dept.", "Owning department", "Departamentos", "Depto"])
def test_room_list_names_departments(title):
    listed = read_rooms(f'Room,Seats,{title}\nA,30,"MATH, math; ART"\nA,30,BIO\nB,30,N/A\n'.encode())
    assert [(room.labels, room.departments) for room in listed.rooms] == [((), ("ART", "BIO", "MATH")), ((), ())]
    assert list(Catalog.from_rows(listed.catalog.rows).rooms) == listed.rooms
    assert read_rooms(format_catalog_csv(listed.rooms).encode()).rooms == listed.rooms


@pytest.mark.parametrize("options", [(), ("--in-order",)])
def test_import_prefers_own_rooms_and_counts_them(campus, options):
    rows = "STAT 1,20,Mo 8-10\nSTAT 2,20,Mo 8-10\nMATH 1,20,Mo 8-10\nBIO 1,20,Mo 8-10\n"
    outcome = send(rows, *options)
    assert sorted(rooms(campus).values()) == ["A", "B", "M1", "M2"]
    assert rooms(campus)["MATH 1"] == "M2"
    assert "2 sections have a room of their own department. One that would fit such a room" in outcome.stdout
    seq = campus.history.seq
    send(rows, *options)
    assert campus.history.seq == seq


def test_occupants_make_way_in_turn():
    room_list = "Room,Seats,Equipment,Department\nA,20,,\nM,30,map,MATH\nN,30,map,\n"
    with opened_campus(room_list=room_list) as campus:
        # GEO 1 can leave M only for N, and BIO 1 can leave N only for the room that MATH 1 vacates.
        send("MATH 1,20,Mo 8-11,\nGEO 1,20,Mo 8-10,map\nBIO 1,20,Mo 8-10,\n", header=HEADER[:-1] + ",Needs\n")
        assert rooms(campus) == {"MATH 1": "M", "GEO 1": "N", "BIO 1": "A"}


def test_book_all_prefers_own_rooms(campus):
    all_rooms = "A", "B", "M1", "M2", "P", "Hall"
    run("room", "close", *all_rooms, "--reason", "works", "--yes")
    send("MATH 1,20,Mo 8-10\nSTAT 1,20,Mo 8-10\n")
    run("room", "reopen", *all_rooms, "--reason", "done")
    caller = Caller("")
    actor = Actor((principals.OPERATOR, principals.program(1)), "ana")
    batch = plan_room_batch(LocalImportLog(caller.log), caller.config, actor, TERM, "batch")
    assert {each.message.program: each.rooms for each in batch.requests} == {"MATH 1": ("M2",), "STAT 1": ("M1",)}


def test_column_of_the_course_list_names_the_department(campus):
    send("Algebra,20,Mo 8-10,Stat\n", header="Course,Students,Hours,Department\n")
    assert rooms(campus) == {"Algebra": "M1"}


def test_columns_that_an_earlier_release_left_unused_stay_unused(monkeypatch):
    rows, header = "Algebra,20,Mo 8-10,Stat\n", "Course,Students,Hours,Department\n"
    for module in ("tables.columns", "courses.extra_columns"):
        monkeypatch.setattr(f"ops.lists.{module}.is_department_title", lambda _title: False)
    with opened_campus(room_list=ROOMS) as campus:
        send(rows, header=header)
        monkeypatch.undo()
        seq = campus.history.seq
        run(*OPEN_TERM)
        send(rows, header=header)
        assert campus.history.seq == seq
        run(*OPEN_TERM, "--column", "Department=departments")
        assert campus.history.terms[TERM].catalog.rooms[-1].departments == ("ART",)


def test_named_and_preferred_rooms_win(campus):
    send("MATH 1,20,Mo 8-10,B,\nSTAT 1,20,Tu 8-10,,\nBIO 1,20,Tu 8-10,,M1\n", header=HEADER[:-1] + ",Room,Prefers\n")
    assert rooms(campus) == {"MATH 1": "B", "STAT 1": "A", "BIO 1": "M1"}


def test_department_is_not_a_feature(campus):
    send("PC 1,20,Mo 8-10,\nBIO 1,20,Tu 8-10,pc\nBIO 2,20,Tu 8-10,pc\n", header=HEADER[:-1] + ",Needs\n")
    assert rooms(campus) == {"PC 1": "P", "BIO 1": "A"}


def test_small_class_leaves_its_hall_to_a_later_large_one(campus):
    send("ART 1,10,Mo 8-10\n")
    send("ART 1,10,Mo 8-10\nBIO 1,250,Mo 8-10\n")
    assert rooms(campus) == {"ART 1": "A", "BIO 1": "Hall"}
    assert why_not("ART 1", "Hall") == ["department_too_large"]


def test_preference_does_not_cost_a_mixed_list_its_plan(campus):
    # In file order, MATH 1 takes M1 only because of its department, which leaves A to BIO 1.
    rows = "MATH 1,20,Mo 8-10,,1\nBIO 1,20,Mo 8-10,pc,1\nBIO 2,20,Tu 8-10,,2\nBIO 3,900,Tu 8-10,,1\n"
    rows += "".join(f"GEO {number},35,Mo 8-10,,1\n" for number in range(4)) + "GEO 9,20,Mo 8-10,,1\n"
    outcome = send(rows, "--dry-run", header=HEADER[:-1] + ",Needs,Classrooms\n")
    assert "7 of 9 sections get a room" in outcome.stdout
    assert "No plan" in outcome.stdout


def test_closure_prefers_own_rooms(campus):
    send("MATH 1,20,Mo 8-10\n")
    run("room", "close", "M1", "--move", "--reason", "leak", "--yes")
    assert rooms(campus) == {"MATH 1": "M2"}


def test_closure_drops_the_preference_if_more_classes_then_fit():
    room_list = "Room,Seats,Equipment,Department\nO1,40,pc,\nO2,40,,\nO3,40,,\nA,20,pc,\nM,40,pc,MATH\nN,40,,\n"
    with opened_campus(room_list=room_list) as campus:
        rows = "MATH 1,20,Mo 8-10,O1,pc\nX 1,35,Mo 8-10,O2,\nX 2,35,Mo 8-10,O3,\n"
        send(rows, header=HEADER[:-1] + ",Room,Needs\n")
        run("room", "close", "O1", "O2", "O3", "--move", "--reason", "leak", "--yes")
        assert rooms(campus) == {"MATH 1": "A", "X 1": "M", "X 2": "N"}


def test_new_hours_prefer_own_rooms(campus):
    send("STAT 1,20,Tu 8-10\nMATH 1,20,Mo 8-10\n")
    send("STAT 1,20,Tu 8-10\nMATH 1,20,Tu 8-10\n")
    assert rooms(campus) == {"STAT 1": "M1", "MATH 1": "M2"}


def test_single_request_prefers_own_rooms(campus):
    run("request", "--faculty", 1, "MATH 1", 1, 0, "--seats", 20, "--when", "Mo 8-10")
    assert rooms(campus) == {"MATH 1": "M1"}
    assert [why_not("MATH 1", room) for room in ("A", "M2")] == [["department"], ["larger"]]


def test_new_departments_move_no_class_and_explain_no_earlier_decision(campus):
    send("BIO 1,20,Mo 8-10\n")
    run("room", "edit", "A", "--departments", "GEO", "--yes")
    run("room", "edit", "P", "--departments", "BIO, PC", "--yes")
    send("BIO 1,20,Mo 8-10\nBIO 2,20,Tu 8-10\n", "--move")
    assert rooms(campus) == {"BIO 1": "A", "BIO 2": "P"}
    assert [why_not("BIO 1", "P"), why_not("BIO 2", "A")] == [["larger"], ["department"]]


def test_departments_survive_an_export_and_reach_later_terms(campus):
    send("MATH 1,20,Mo 8-10\nMATH 2,20,Tu 8-10\n")
    Path("export.csv").write_text(run("room", "list", "-o", "csv").stdout)
    run("term", "open", "Next", "--rooms", "export.csv", "--yes")
    run("room", "edit", "B", "--departments", "GEO", "--yes")
    old, new = (campus.history.terms[name].catalog for name in (TERM, "Next"))
    assert new.rooms == old.rooms
    assert [room.departments for room in new.rooms[1:3]] == [("GEO",), ("MATH", "STAT")]


@pytest.mark.parametrize("dates", [("", ""), ("2035-09-03,2035-10-12", "2036-09-01,2036-10-10")])
def test_last_years_rooms_are_kept(campus, dates):
    header = "CRN,Course,Students,Hours,Start Date,End Date"
    old, new = (text or "," for text in dates)
    send(f"11,BIO 1,20,Mo 8-10,{old},M2\n12,GEO 1,20,We 8-10,{old},P\n", header=header + ",Room\n")
    run("term", "open", "Next", "--rooms", "rooms.csv", "--yes")
    run("term", "dates", "Next", "2036-09-01", "2036-10-10")
    campus.connect("2036-06-01 09:00")
    rows = f"21,BIO 1,25,Tu 8-10,{new}\n12,LAW 1,20,We 8-10,{new}\n11,GEO 1,20,Th 8-10,{new}\n"
    Path("fall.csv").write_text(f"{header}\n{rows}")
    Path("fall-rooms.csv").write_text(run("allocations", "--term", TERM, "--into", "fall.csv").stdout)
    outcome = run("import", "fall-rooms.csv", "--term", "Next", "--keep-rooms", "--faculty", 1, "--yes", "-o", "json")
    assert [row["rooms"] for row in outcome.rows] == [["M2"], ["A"], ["P"]]


@pytest.mark.parametrize(("department_count", "labels_sent"), [(1, ["pc", "department|D0"]), (16, ["pc"])])
def test_departments_are_sent_as_labels_if_they_fit(department_count, labels_sent):
    room = Room("A", "classroom", "B", 30, ("pc",), departments=tuple(f"D{n}" for n in range(department_count)))
    fields = ROOM_LIST.write((room,))
    assert fields["aulas"][0].split("\t")[4:] == labels_sent
    assert ROOM_LIST.read(fields) == (room,)


def test_booking_form_offers_own_rooms_first(campus):
    values = dict.fromkeys(FIELDS, "") | {"fecha": "2035-09-04", "desde": "09:00", "hasta": "10:00", "personas": "20"}
    availability = Availability.of(campus.history, TERM)
    limits = BookingLimits(None, FACULTY_ROLE, now())
    classes = {"STAT 1": ClassChoice("STAT 1", 1, "STAT 1")}
    form = BookingForm(values | {"clase": "STAT 1"}, 1, availability, limits, get_translations("en"), classes)
    assert [room.id for room in form.free_rooms[:2]] == ["M1", "A"]
    form = BookingForm(values, 1, availability, limits, get_translations("en"), faculty="PC")
    assert [room.id for room in form.free_rooms[:2]] == ["P", "A"]
