"""Details, row ids, further enrollments and the rooms that a list names."""

import pytest

from es.name_validation import is_name
from ops.lists.files.diagnostics import WARNINGS
from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import read_list
from ops.lists.rooms import read_rooms
from ops.lists.tables.columns import format_columns_option
from projections.rooms.domain.limits import DETAILS_BYTES_MAX

ROOMS = "Building,Room,Seats\nNORTH,101,40\nNORTH,102,50\nNORTH,101+102,90\nSOUTH,101,40\nSOUTH,Aula Magna,200\n"
UNIQUE_ROOMS = "Building,Room,Seats\nNORTH,101,40\nSOUTH,S-2,50\n"


def read(*lines, rooms=ROOMS, **options):
    details = TermDetails(None, read_rooms(rooms.encode()).catalog)
    data = "\n".join(lines).encode()
    return read_list(
        data, ListOptions("2026-2", {1: "Science", 2: "Arts"}, **{"faculty_id": 1, "details": details} | options)
    )


def details(imported):
    return [dict(request.fit.details) for request in imported.requests]


def notes(imported):
    return [(note.code, *note.values, *note.lines) for note in imported.notes]


def ids(imported):
    return [request.transaction_id for request in imported.requests]


def test_plainly_titled_columns_become_details_without_changing_the_id():
    imported = read(
        "Course,Course Title,Hours,Instructor,Instructor Email,Contact,Notes,detail:language",
        "MATH 1,Algebra,Mo 8-10,Noether,en@example.edu,Office 3,N/A,German",
    )
    assert details(imported) == [
        {"title": "Algebra", "instructor": "Noether", "contact": "Office 3", "language": "German"}
    ]
    assert imported.requests[0].stated == {
        "details.title",
        "details.instructor",
        "details.contact",
        "details.note",
        "details.language",
    }
    assert ids(imported) == ids(read("Course,Hours", "MATH 1,Mo 8-10"))


def test_details_do_not_change_the_id_of_a_row_without_meeting_times():
    imported = read("Course,Classrooms,Docente", "Física,2,Pérez")
    assert (details(imported), ids(imported)) == ([{"instructor": "Pérez"}], ids(read("Course,Classrooms", "Física,2")))


def test_title_that_names_the_course_is_also_its_detail():
    [request] = read("Title,Students,Hours", "Algebra,20,Mo 8-10").requests
    assert (request.program, request.fit.title) == ("Algebra", "Algebra")


def test_rows_of_one_section_stay_one_request_with_all_their_instructors():
    rows = "Art,A,Mo 8-10,Vega", "Art,A,We 8-10,Abel", "Art,A,We 8-10,Vega"
    for ordered_rows in (rows, rows[::-1]):
        assert details(read("Course,Section,Hours,Instructor", *ordered_rows)) == [{"instructor": "Abel; Vega"}]


def test_columns_option_names_details_or_turns_them_off():
    lines = "Course,Hours,Instructor,Who,Language", "Art,Mo 8-10,Vega,Abel,Greek"
    assert details(read(*lines, columns="program,hours,-,contact,detail")) == [{"contact": "Abel", "Language": "Greek"}]


@pytest.mark.parametrize("text", ["x" * 300, "语" * 190, "\u0301a\u3164b\x07 " + "é" * 250])
def test_overlong_or_unprintable_details_are_shortened_with_a_note(text):
    imported = read("Course,Hours,Title,Instructor,Notes", f"Art,Mo 8-10,{text},Vega,{text}")
    [texts] = details(imported)
    assert texts["instructor"] == "Vega"
    assert all(map(is_name, texts.values()))
    assert texts["title"].endswith("…")
    assert len("".join((*texts, *texts.values())).encode()) <= DETAILS_BYTES_MAX
    assert ("long_detail", "title", 2) in notes(imported)


def test_ninth_detail_is_dropped_with_a_note():
    imported = read("Course,Hours," + ",".join(f"detail:{name}" for name in "abcdefghi"), "Art,Mo 8-10" + ",x" * 9)
    assert (list(details(imported)[0]), notes(imported)) == (list("abcdefgh"), [("many_details", "8", "i", 2)])


def test_link_to_a_class_is_dropped_with_a_note():
    imported = read("Course,Hours,detail:class_booking,detail:replaced_meeting", "Art,Mo 8-10,21,")
    assert (details(imported), notes(imported)) == ([{}], [("reserved_detail", "class_booking", 2)])


def test_row_id_is_the_registration_number_or_the_id_column():
    imported = read("ID,CRN,Course,Hours", "7,90001,Art,Mo 8-10", "8,,Law,Mo 8-10")
    assert [request.row_id for request in imported.requests] == ["90001", "8"]


def test_empty_enrollment_is_not_stated_but_other_empty_cells_are():
    imported = read("Course,Students,Hours,Needs,Labs,Weeks", "Art,0,Mo 8-10,,,1-7", "Law,,Mo 8-10,,,")
    assert [request.stated - {"needs", "rooms", "dates"} for request in imported.requests] == [{"seats"}, set()]
    assert imported.requests[1].stated == {"needs", "rooms", "dates"}


def test_skipped_row_has_its_faculty_if_that_is_known():
    imported = read("Faculty,Course,Hours", "Arts,Art,Mo 10-8", "Law,Law,Mo 8-10", faculty_id=None)
    assert [row.faculty_id for row in imported.skipped_rows] == [2, None]


@pytest.mark.parametrize(
    "titles",
    ["Max Enrollment,Current Enrollment", "Cap,Act", "Cupo,Inscritos", "Enrolled,Max", "Actual Enrollment,Cap"],
)
def test_larger_of_limit_and_enrollment_is_used(titles):
    imported = read(f"Course,{titles},Hours", "A,40,62,Mo 8-10", "B,35,30,Mo 8-10", "C,,9,Mo 8-10", "D,9,,Mo 8-10")
    assert [request.fit.seats for request in imported.requests] == [62, 35, 9, 9]
    assert [note.code for note in imported.notes] == ["larger_enrollment"]


def test_further_enrollment_keeps_a_section_whole_and_the_id_of_a_row_without_times():
    imported = read("Course,Section,Cap,Enrolled,Hours", "A,1,40,41,Mo 8-10", 'A,1,40,"1,200",We 8-10')
    assert [request.fit.seats for request in imported.requests] == [1200]
    untimed = read("Course,Cupo,Inscritos", "A,40,62")
    assert (untimed.requests[0].fit.seats, ids(untimed)) == (62, ids(read("Course,Cupo", "A,40")))


@pytest.mark.parametrize("title", ["Room Capacity", "Capacity", "Seats Available", "Waitlist"])
def test_other_numbers_are_not_enrollments(title):
    imported = read(f"Course,Students,Hours,Room,{title}", "A,20,Mo 8-10,101,40")
    assert (imported.requests[0].fit.seats, notes(imported)) == (20, [])


@pytest.mark.parametrize(
    ("titles", "cells", "columns", "warning"),
    [
        ("Cap,Enrolled", "40,62", "program,hours,seats,-", ("larger_unused", "Enrolled", 2)),
        ("Cap,Enrollment at census", "40,62", None, ("larger_unused", "Enrollment at census", 2)),
        ("Cap,Enrolled", "40,about 60", "program,hours,seats,seats", ("unread_enrollment", "Enrolled", 2)),
        ("Credits,Current Enrollment", "3,62", None, ("unused_enrollment", "Current Enrollment", 2)),
        ("Niveau,Verwacht", "300,22", None, ("unused_enrollment", "Verwacht", 2)),
    ],
)
def test_enrollment_that_is_not_used_gets_a_warning(titles, cells, columns, warning):
    assert notes(read(f"Course,Hours,{titles}", f"A,Mo 8-10,{cells}", columns=columns)) == [warning]
    assert warning[0] in WARNINGS


def test_combined_class_seats_all_enrolled_students_although_its_room_is_smaller():
    lines = (
        "Course,Cap,Enrolled,Hours,Bldg,Room,Title",
        "Law,30,{},Mo 8-10,NORTH,101,L",
        "Art,30,{},Mo 8-10,NORTH,101,A",
    )
    for enrolled, seats in ((15, 40), (22, 44)):
        [(_, request)] = read(*(line.format(enrolled) for line in lines)).combinable_listings
        assert (request.program, request.fit.seats, request.fit.title) == ("Art", seats, "A")


@pytest.mark.parametrize(
    ("titles", "first", "second", "is_combined"),
    [
        ("Room,Location", "A-1,Main Campus", "A-2,Main Campus", False),
        ("Room,Location", "A-1,Main Campus", "A-1,Main Campus", True),
        ("Hall,Room", "North,101", "South,101", False),
        ("Sala,Lotação da sala", "A-1,40", "A-2,40", False),
        ("Location", "Main Campus", "Main Campus", False),
        ("Location", "B 12", "B 12", True),
        ("Venue", "SOUTH Aula Magna", "SOUTH Aula Magna", True),
    ],
)
def test_sections_are_cross_listed_only_by_a_common_room(titles, first, second, is_combined):
    imported = read(f"Course,Hours,{titles}", f"Art,Mo 8-10,{first}", f"Law,Mo 8-10,{second}")
    assert bool(imported.combinable_listings) == is_combined


def test_sections_that_already_share_a_request_stay_combined_by_a_place_that_the_term_lacks():
    term = TermDetails(cross_listed_sections=dict.fromkeys(("Art", "Law"), frozenset([1])))
    imported = read("Course,Hours,Venue", "Art,Mo 8-10,Great Hall", "Law,Mo 8-10,Great Hall", details=term)
    assert [request.fit.also for request in imported.requests] == [("Law",)]


@pytest.mark.parametrize(
    ("rooms", "titles", "cells", "expected"),
    [
        (ROOMS, "Bldg,Room", "north,102", ["NORTH 102"]),
        (ROOMS, "Room No,Building", "101+102,NORTH", ["NORTH 101+NORTH 102"]),
        (ROOMS, "Hall,Room", "SOUTH,101", ["SOUTH 101"]),
        (ROOMS, "Location", "NORTH-102; SOUTH 101", ["NORTH 102", "SOUTH 101"]),
        (ROOMS, "Room", "101", []),
        (ROOMS, "Bldg,Room", "NORTH,TBA", []),
        (UNIQUE_ROOMS, "Bldg,Room", "NORTH,101", ["101"]),
        (UNIQUE_ROOMS, "Bldg,Room", "EAST,101", []),
        (UNIQUE_ROOMS, "Room,Location", "101,Main Campus", ["101"]),
        (UNIQUE_ROOMS, "Room", "s-02", ["S-2"]),
    ],
)
def test_named_rooms_are_preferred_on_request(rooms, titles, cells, expected):
    imported = read(f"Course,Hours,Wishes,{titles}", f"Art,Mo 8-10,projector,{cells}", rooms=rooms)
    assert imported.requests[0].fit.wishes == ("projector",)
    kept = imported.with_named_rooms()
    assert (imported.named_room_count, kept.requests[0].fit.wishes) == (int(bool(expected)), (*expected, "projector"))
    assert ids(kept) == ids(imported)


@pytest.mark.parametrize(
    ("art", "law", "is_clash"),
    [
        ("102,30,Klee,", "102,21,,", True),
        ("102,30,,", "102,21,,", True),
        ("999,150,Klee,", "999,51,,", True),
        ("102,30,Klee,", "102,20,,", False),
        ("102,30,Klee,", "102,21,Klee,", False),
        ("102,30,Klee,Law", "102,21,Ulpian,", False),
    ],
)
def test_sections_clash_if_only_a_room_that_is_too_small_links_them(art, law, is_clash):
    header = "Course,Hours,Bldg,Room,Enrolled,Instructor,XListings"
    imported = read(header, f"Art,Mo 8-10,NORTH,{art}", f"Law,Mo 8-10,NORTH,{law}")
    assert len(imported.combinable_listings) == 1
    assert imported.combinable_groups(clashing=is_clash) == imported.combinable_listings


def test_named_rooms_are_kept_whether_sections_are_combined_before_or_after():
    imported = read("Course,Hours,Bldg,Room", "Art,Mo 8-10,NORTH,102", "Law,Mo 8-10,NORTH,102")
    before = imported.with_combined_sections(imported.combinable_listings).with_named_rooms()
    after = imported.with_named_rooms()
    assert before.requests == after.with_combined_sections(after.combinable_listings).requests
    assert (imported.named_room_count, before.named_room_count, before.requests[0].fit.wishes) == (2, 1, ("NORTH 102",))


def test_section_that_meets_in_two_rooms_is_split_only_to_keep_them():
    imported = read(
        "Course,Section,Hours,Room",
        "Art,A,Mo 8-10,NORTH 101",
        "Art,A,We 8-10,NORTH 101",
        "Art,A,Fr 8-10,SOUTH 101",
        "Law,A,Tu 8-10,NORTH 102",
        "Bio,A,Tu 8-10,NORTH 102",
    )
    imported = imported.with_combined_sections(imported.combinable_listings)
    kept = imported.with_named_rooms()
    assert [(row.program, kept.times_texts[row.transaction_id], *row.fit.wishes) for row in kept.requests] == [
        ("Art", "Mo 8-10; We 8-10", "NORTH 101"),
        ("Art", "Fr 8-10", "SOUTH 101"),
        ("Bio", "Tu 8-10", "NORTH 102"),
    ]
    assert (len(imported.requests), ids(imported)[-1]) == (2, ids(kept)[-1])


@pytest.mark.parametrize("columns", ["wishes,wishes", "building,wishes"])
def test_building_and_room_are_joined_as_a_preference(columns):
    imported = read("Course,Hours,Bldg,Room", "Art,Mo 8-10,NORTH,102", columns=f"program,hours,{columns}")
    assert imported.requests[0].fit.wishes[0] == "NORTH 102"


def test_detected_columns_give_the_same_import_when_they_are_named():
    lines = "ID,Course,Title,Cap,Enrolled,Hours,Bldg,Room,detail:a b", "1,Art,Oils,9,12,Mo 8-10,NORTH,101,x"
    detected = read(*lines)
    assert format_columns_option(detected.columns) == "id,program,title,seats,seats,hours,building,room,detail"
    assert read(*lines, columns=format_columns_option(detected.columns)) == detected
