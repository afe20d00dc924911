"""A student's address follows one class of one term, whatever happens to its name and its bookings."""

import gc
import weakref
from random import Random

import pytest

from ops.services.calendars import class_chains
from ops.services.calendars.class_keys import classes_of_booking
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.planning.office import WEEKDAYS, day
from tests.web.imported_campus import HEADER, opened_imported_campus
from tests.web.student_campus import StudentCampus, parse

TUESDAY = "41872,Physics,01,25,Tu 10-12"
WEDNESDAY = "40355,Physics,02,25,We 10-12"
LAW = "47001,Law,01,25,Fr 8-10"
FIRST, SECOND = "Physics 01~T~1", "Physics 02~T~1"


@pytest.fixture
def campus(tmp_path):
    with opened_imported_campus(tmp_path) as campus:
        yield campus


def test_namesakes_of_two_faculties_have_their_own_keys(campus):
    campus.import_rows(",Physics,01,25,Mo 8-10")
    campus.import_rows(",Physics,01,25,Fr 14-16", faculty=2)
    assert campus.offered_keys("physics") == [FIRST, "Physics 01~T~2"]
    assert campus.week_of(FIRST) == ["Mo 8"]
    assert campus.week_of("Physics 01~T~2") == ["Fr 14"]
    assert campus.week_of("Physics 01") == ["Mo 8", "Fr 14"]


def test_outdated_classes_are_freed_without_a_garbage_collection(tmp_path):
    campus = StudentCampus(tmp_path)
    campus.add("Physics 01", "MO 08:00-10:00", transaction_id="physics")
    history = RequestHistory.of(campus.batches)
    [booking] = history.bookings_with_id("physics")
    gc.disable()
    try:
        chain = weakref.ref(classes_of_booking(history, booking)[0].chain)
        count = len(campus.batches)
        campus.add("Law 01", "TU 08:00-10:00")
        for batch in campus.batches[count:]:
            history.apply(batch)
        classes_of_booking(history, booking)
        assert chain() is None
    finally:
        gc.enable()


def test_undone_booking_does_not_make_its_class_cancelled(campus):
    campus.import_rows("41872,Physics,01,99,Tu 10-12")
    campus.import_rows(TUESDAY)
    campus.run("undo-import", "--yes")
    campus.campus.connect("2035-10-11 09:00")
    assert parse(campus.get("/semana", grupo=FIRST)).text("#sections li > span") == "Physics 01 No more meetings"


def test_whole_name_leads_to_its_key_unless_it_has_namesakes(campus):
    campus.import_rows(TUESDAY)
    assert campus.get("/buscar", de="physics 01").location == "/horario/semana?grupo=Physics+01~T~1"
    campus.import_rows(",Physics,01,25,Fr 14-16", faculty=2)
    assert campus.get("/buscar", de="physics 01").text.count("add-class") == 2


def test_namesakes_of_one_list_differ_in_their_crns(campus):
    campus.import_rows("11,Topics,25,Mo 8-10", "12,Topics,25,Tu 8-10", header="CRN,Course,Students,Hours\n")
    assert [campus.week_of(key) for key in campus.offered_keys("topics")] == [["Mo 8"], ["Tu 8"]]


@pytest.mark.parametrize("prefix", ["", "4035"], ids=["small CRNs", "usual CRNs"])
def test_key_follows_a_renumbered_section_and_pages_show_its_new_name(campus, prefix):
    campus.import_rows(f"{prefix}1,Physics,01,25,Tu 10-12", f"{prefix}2,Physics,02,25,We 10-12")
    campus.import_rows(f"{prefix}2,Physics,01,25,We 10-12", f"{prefix}3,Physics,02,25,Th 10-12")
    assert campus.offered_keys("physics") == ["Physics 01~T~2", "Physics 02~T~2"]
    assert campus.week_of(FIRST) == []
    assert campus.week_of(SECOND) == campus.week_of("Physics 01~T~2") == ["We 10"]
    assert campus.week_of("Physics 02~T~2") == ["Th 10"]
    assert campus.heading(SECOND) == "Physics 01"
    assert "X-WR-CALNAME:Physics 01" in campus.get("/semana.ics", grupo=SECOND).text
    assert campus.get("/buscar", q="physics", grupo=SECOND).text.count("add-class") == 1


def test_key_follows_a_renumbered_section_without_a_room(campus):
    campus.import_rows(TUESDAY, "40355,Physics,02,500,We 10-12")
    campus.import_rows("40355,Physics,01,500,We 10-12")
    assert (campus.week_of(FIRST), campus.week_of(SECOND)) == ([], ["We 10"])
    campus.import_rows("40355,Physics,01,25,We 10-12")
    assert (campus.week_of(FIRST), campus.week_of(SECOND)) == ([], ["We 10"])


def test_keys_follow_their_sections_through_joining_and_dividing(campus):
    def import_rows(stats_hours, stats_room):
        rows = "41872,Physics,01,20,Tu 10-12,R1", f"40355,Stats,01,20,{stats_hours},{stats_room}"
        campus.import_rows(*rows, header=HEADER.replace("\n", ",Room\n"), options=("--cross-listed",))

    def weeks_of(key):
        return [campus.week_of(key, week) for week in (1, 3, 5)]

    import_rows("We 10-12", "R2")
    campus.advance(2)
    import_rows("Tu 10-12", "R1")
    assert campus.booking("Physics", day(3, "Tu")).names == ("Physics 01", "Stats 01")
    assert campus.offered_keys("stats") == ["Stats 01~T~1"]
    campus.advance(4)
    import_rows("Th 10-12", "R2")
    assert weeks_of(FIRST) == [["Tu 10"], ["Tu 10"], ["Tu 10"]]
    assert weeks_of("Stats 01~T~1") == [["We 10"], ["Tu 10"], ["Th 10"]]


def test_new_section_that_joins_a_class_does_not_continue_it(campus):
    settings = {"header": HEADER.replace("\n", ",Room\n"), "options": ("--cross-listed",)}
    campus.import_rows(f"{TUESDAY},R1", **settings)
    campus.import_rows(f"{TUESDAY},R1", "40355,Astronomy,01,20,Tu 10-12,R1", **settings)
    campus.import_rows(f"{TUESDAY},R1", "40355,Astronomy,01,20,Th 10-12,R1", **settings)
    assert (campus.week_of(FIRST), campus.week_of("Astronomy 01~T~1")) == (["Tu 10"], ["Th 10"])


@pytest.mark.parametrize("hours", ["We 10-12", "Tu 10-12"], ids=["other hours", "equal hours"])
def test_keys_and_cancellations_follow_a_renumbered_cross_listed_class(campus, hours):
    def import_rows(*rows):
        campus.import_rows(*rows, LAW, header=HEADER.replace("\n", ",Room\n"), options=("--cross-listed",))

    first = "41872,Physics,01,20,Tu 10-12,R1", "41873,Physics,H1,10,Tu 10-12,R1"
    import_rows(*first, f"40355,Physics,02,20,{hours},R2", f"40356,Physics,H2,10,{hours},R2")
    transaction_id = campus.results[1]["transaction_id"]
    campus.run("release", transaction_id, "--faculty", 1, "--on", day(4, hours[:2]), "--reason", "ill")
    import_rows(f"40355,Physics,01,20,{hours},R2", f"40356,Physics,H1,10,{hours},R2")
    assert campus.starts(FIRST) == campus.starts("Physics H1~T~1") == []
    for key, name in (SECOND, "Physics 01"), ("Physics H2~T~1", "Physics H1"):
        assert (campus.heading(key), campus.week_of(key, 4), campus.week_of(key, 5)) == (name, [], [hours[:5]])


def test_key_follows_a_section_to_another_faculty(campus):
    header = f"Faculty,{HEADER}"
    campus.import_rows(f"1,{TUESDAY}", f"1,{LAW}", header=header)
    campus.import_rows(f"2,{TUESDAY}", f"1,{LAW}", header=header)
    assert campus.booking("Physics", day(6, "Tu")).faculty_id == 2
    assert (campus.offered_keys("physics"), campus.week_of(FIRST)) == ([FIRST], ["Tu 10"])


def test_key_survives_a_rename_by_hand_and_its_undo(campus):
    transaction_id, _ = campus.import_rows(TUESDAY, WEDNESDAY)
    campus.run("change", transaction_id, "--name", "Mechanics A")
    assert (campus.offered_keys("mechanics"), campus.heading(FIRST)) == (["Mechanics A~T~1"], "Mechanics A")
    campus.run("room", "undo", "--reason", "mistake", "--yes")
    assert (campus.heading("Mechanics A~T~1"), campus.week_of("Mechanics A~T~1")) == ("Physics 01", ["Tu 10"])


def test_keys_survive_the_undo_of_an_import(campus):
    campus.import_rows(TUESDAY, WEDNESDAY)
    campus.import_rows("40355,Physics,01,25,We 10-12")
    history = campus.campus.history
    campus.run("undo-import", history.attribution(history.seq).import_id, "--yes")
    assert campus.offered_keys("physics") == [FIRST, SECOND]
    assert (campus.week_of(FIRST), campus.week_of("Physics 01~T~2")) == (["Tu 10"], ["We 10"])


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [("41872", "41872", ["Th 10"]), ("", "", ["Th 10"]), ("41872", "49999", [])],
    ids=["same CRN", "no CRN", "another CRN"],
)
def test_section_that_returns_keeps_its_key_unless_it_has_another_crn(campus, before, after, expected):
    campus.import_rows(f"{before},Physics,01,25,Tu 10-12", LAW)
    campus.import_rows(LAW)
    assert campus.week_of(FIRST) == []
    campus.import_rows(f"{after},Physics,01,25,Th 10-12", LAW)
    assert campus.week_of(FIRST) == expected


def test_room_booked_by_hand_joins_its_class_but_links_it_to_no_other(campus):
    campus.import_rows(TUESDAY, LAW)
    campus.run("request", "--faculty", 1, "Physics", 0, 1, "--group", "01", "--when", "Mo 14-16")
    assert (campus.offered_keys("physics"), campus.week_of(FIRST)) == ([FIRST], ["Mo 14", "Tu 10"])
    campus.import_rows(LAW)
    campus.import_rows("49999,Physics,01,25,Th 10-12", LAW)
    assert campus.week_of("Physics 01~T~2") == ["Th 10"]


def test_numbered_rows_of_a_lecture_and_its_lab_are_one_class(campus):
    rows = "1,Physics,01,25,Tu 10-12,1,0", "2,Physics,01,25,Th 10-12,0,1"
    campus.import_rows(*rows, header="Id,Course,Section,Students,Hours,Classrooms,Labs\n")
    assert len(campus.results) == 2
    assert (campus.offered_keys("physics"), campus.week_of(FIRST)) == ([FIRST], ["Tu 10", "Th 10"])


def test_key_of_a_draft_looks_unknown_and_drafts_do_not_count(campus):
    def replies():
        return [campus.get(path, grupo="Physics 01~U~1")[:3] for path in ("/semana", "/semana.ics")]

    campus.import_rows(LAW)
    campus.run("term", "open", "U", "--rooms", "rooms.csv", "--yes")
    campus.run("term", "dates", "U", "2036-01-07", "2036-01-18")
    campus.run("term", "rules", "U", "--no-publish")
    unknown = replies()
    campus.import_rows(TUESDAY, WEDNESDAY, "47719,Physics,03,500,Th 10-12", options=("--term", "U"))
    campus.import_rows("40355,Physics,01,25,We 10-12", "47719,Physics,02,500,Th 10-12", options=("--term", "U"))
    assert replies() == unknown
    assert [status for status, *_ in unknown] == [404, 404]
    campus.run("term", "rules", "U", "--publish")
    assert campus.offered_keys("physics") == ["Physics 01~U~1", "Physics 02~U~1"]
    assert {f"{start:%a}" for start in campus.starts("Physics 01~U~1")} == {"Wed"}
    assert campus.get("/semana.ics", grupo="Physics 03~U~1").status == 404


def test_calendar_keeps_its_meetings_when_the_term_closes_and_never_gets_the_next_term(campus):
    campus.import_rows(TUESDAY)
    meetings = campus.starts(FIRST)
    campus.run("term", "open", "U", "--rooms", "rooms.csv", "--yes")
    campus.run("term", "dates", "U", "2036-01-07", "2036-01-18")
    campus.import_rows(TUESDAY, options=("--term", "U"))
    campus.advance(9)
    campus.run("term", "use", "U")
    campus.run("term", "close", "T", "--yes")
    assert (len(meetings), campus.starts(FIRST)) == (6, meetings)
    assert len(campus.starts("Physics 01")) == 8


def test_names_may_contain_the_separator(campus):
    campus.import_rows("41872,A~T,~2,25,Tu 10-12", "40355,B~T~1,,25,We 10-12")
    assert campus.week_of("A~T ~2~T~1") == ["Tu 10"]
    assert campus.week_of("B~T~1~T~1") == campus.week_of("B~T~1") == ["We 10"]


@pytest.mark.parametrize("seed", range(3))
def test_every_key_follows_its_crn_through_random_lists(campus, seed):
    """Each night, sections swap numbers, leave, arrive with or without a room, and move, often to equal hours."""
    random = Random(seed)
    crns = [40001, 40002, 40003, 40004]
    hours = {}
    sizes = {}
    crn_by_key = {}
    for night in range(5):
        if night:
            vacated = random.randrange(len(crns))
            crns[vacated] = 41000 + night
            # An import takes a new CRN under the name of one that has left for a correction.
            while crns[vacated] == 41000 + night:
                random.shuffle(crns)
        for crn in crns:
            if crn not in hours or random.random() < 0.3:
                hours[crn] = random.choice(WEEKDAYS[:2]), random.choice((8, 10))
            if sizes.get(crn) != 20:
                sizes[crn] = random.choice((20, 20, 500))
        rows = []
        for section, crn in enumerate(crns, 1):
            weekday, start = hours[crn]
            rows.append(f"{crn},Physics,0{section},{sizes[crn]},{weekday} {start}-{start + 2}")
        campus.import_rows(*rows, LAW)
        keys = campus.offered_keys("physics")
        assert [key.partition("~")[0] for key in keys] == [f"Physics 0{section}" for section in range(1, 5)]
        for key, crn in zip(keys, crns, strict=True):
            assert crn_by_key.setdefault(key, crn) == crn, (night, key)
    for key, crn in crn_by_key.items():
        assert campus.week_of(key) == (["{} {}".format(*hours[crn])] if crn in crns else []), key


def test_work_grows_in_proportion_to_the_namesakes(tmp_path, monkeypatch):
    campus = StudentCampus(tmp_path)
    for number in range(60):
        campus.add("Huge A", "MO 08:00-10:00", transaction_id=f"huge-{number}", seats=500)
    history = RequestHistory.of(campus.batches)
    created = []
    original = class_chains.Booking.__init__

    def count_booking(booking, *arguments):
        created.append(booking)
        original(booking, *arguments)

    monkeypatch.setattr(class_chains.Booking, "__init__", count_booking)
    keys = {each.key for booking in history.bookings("spring") for each in classes_of_booking(history, booking)}
    assert keys == {"Huge A~spring~1"}
    assert len(created) < 60 * 40
