"""A grid gives each class its exam or its make-up meeting, which its students and instructors see."""

import csv
import re
from datetime import date
from pathlib import Path

import pytest
from icalendar import Calendar

from ops.services.calendars.calendar_files import render_feed_calendar
from ops.services.calendars.calendar_sections import PERSON, select_feed_sections
from projections.rooms.directory.events import ErasureOrdered
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.queries.day_events import events_on
from tests.laws.campus import TERM, run_command
from tests.unit.ops.services.erasure.rewriting import rewrite
from tests.web.imported_campus import opened_imported_campus
from tests.web.student_campus import parse

HEADER = "CRN,Course,Section,Students,Hours,Weeks,Labs,Room,Instructor,Accounts,Cross list,Title\n"
ART = "90001,ART 1,A,20,Mo We 8-9,,,R1,Ada,ada@example.edu,,Drawing"
LAW = "90002,LAW 1,A,30,Mo We 9-10,,,R1,Ben,,,Torts"
GRID = "MWF,8:00,2035-10-08,8:00,10:00\nTR,8:00,2035-10-09,8:00,10:00\n"
MONDAY, TUESDAY = "2035-10-08", "2035-10-09"


@pytest.fixture
def office(tmp_path):
    with opened_imported_campus(tmp_path) as campus:
        campus.run("term", "dates", TERM, "--pause", "2035-10-08..2035-10-12 Exams")
        yield campus


def import_classes(office, *rows):
    office.import_rows(*rows, header=HEADER, options=("--cross-listed",))


def import_grid(office, rows=GRID, *options):
    """Import a grid, and check that importing it again, without options, logs nothing."""
    Path("grid.csv").write_text("Days,From,Date,Start,End\n" + rows)
    outcome = run_command("import", "grid.csv", "--grid", "--yes", *options)
    seq = office.campus.history.seq
    repeated = run_command("import", "grid.csv", "--grid", "--yes")
    assert office.campus.history.seq == seq, repeated
    return outcome


def grid_bookings(office, event="exam"):
    bookings = office.campus.history.bookings(TERM, (CONFIRMED,))
    return {each.full_name: each for each in bookings if each.requirements.class_event == event}


def exams(office, event="exam"):
    """Return the date and the room of each exam, by its name."""
    found = {}
    for name, booking in grid_bookings(office, event).items():
        [(day, _, _)] = booking.requirements.dates
        found[name] = day, *booking.term.catalog.names(tuple(placement.room for placement in booking.placements))
    return found


def test_exams_are_combined_only_where_their_classes_are(office):
    import_classes(
        office,
        ART,
        "90002,LAW 1,A,30,Mo We 9-10,,,R1,Ada,,,Torts",
        "90003,BIO 1,A,10,Tu Th 8-9,,,R3,Cy,,X1,Cells",
        "90004,MED 1,A,10,Tu Th 8-9,,,R3,Cy,,X1,Cells",
    )
    outcome = import_grid(office)
    found = exams(office)
    assert found.pop("ART 1 A")[1] != "R1"
    assert found == {"LAW 1 A": (MONDAY, "R1"), "BIO 1 A / MED 1 A": (TUESDAY, "R3")}
    origin = grid_bookings(office)["BIO 1 A / MED 1 A"].origin
    assert (origin.list_name, origin.row_id, origin.further_ids) == ("exam grid", "90003", ("90004",))
    assert outcome.status == 0
    assert "Clash: Ada has both" in outcome.stdout


def test_section_has_one_exam_by_its_lecture_and_other_classes_are_named(office):
    import_classes(
        office,
        "90001,BIO 1,A,20,Tu Th 9-10,,,R1,Staff,,,",
        "90001,BIO 1,A,20,Mo 14-17,,1,Lab,Staff,,,",
        "90002,GEO 1,A,20,Tu Th 10-11,,,R2,Staff,,,",
        "90002,GEO 1,A,20,Mo 14-17,,,R2,Staff,,,",
        "90003,HALF 1,A,20,Mo We 9-10,1-2,,R3,,,,",
        "90004,DAWN 1,A,20,Mo We 7-8,,,R3,,,,",
        "90005,BIG 1,A,500,Mo We 11-12,,,,,,,",
    )
    outcome = import_grid(office)
    assert exams(office) == {"BIO 1 A": (TUESDAY, "R1"), "GEO 1 A": (TUESDAY, "R2")}
    assert outcome.status == 1
    for text in ("because they end early: HALF 1 A", "DAWN 1", "no row of the grid", "BIG 1 A"):
        assert text in outcome.stdout
    assert "Clash" not in outcome.stdout
    assert "keeps" not in outcome.stdout  # the room of DAWN 1 A is its class's, not its exam's
    import_grid(office, GRID, "--include", "half")
    assert exams(office)["HALF 1 A"] == (MONDAY, "R3")


def test_second_import_follows_the_classes_and_keeps_the_choices(office):
    lab = "90003,BIO 1,L01,20,Tu 9-12,,1,Lab,,,,"
    import_classes(office, ART, LAW, lab, "90004,GYM 1,A,20,Tu 9-10,,,R4,,,,")
    import_grid(office, GRID, "--leave-out", "L0*")
    assert exams(office).keys() == {"ART 1 A", "LAW 1 A", "GYM 1 A"}
    before = exams(office)
    # The lab gets a new booking, because it now needs a classroom.
    changed = "90001,ART 1,B,20,Tu Th 8-9,,,R1,Eve,eve@example.edu,,Drawing", "90003,BIO 1,L01,20,Tu 9-12,,,R5,,,,"
    import_classes(office, *changed, "90004,GYM 1,A,20,Tu 9-10,,,R4,,,,", "90005,NEW 1,A,20,Fr 9-10,,,R6,,,,")
    assert exams(office) == before
    import_grid(office, GRID, "--leave-out", "GYM *")
    assert exams(office) == {"ART 1 B": (TUESDAY, "R1"), "NEW 1 A": (MONDAY, "R6")}
    assert grid_bookings(office)["ART 1 B"].requirements.accounts == ("eve@example.edu",)


def test_class_in_a_lab_is_found_by_that_word(office):
    import_classes(office, ART, "90003,BIO 1,B,20,Tu 9-12,,1,Lab,,,,", "90004,ECO 1,A,20,Tu 9-10,,,R4,,,,Labor")
    import_grid(office, GRID, "--leave-out", "lab")
    assert exams(office).keys() == {"ART 1 A", "ECO 1 A"}


def test_exam_at_the_last_meeting_of_its_class_has_its_own_booking(office):
    office.run("term", "dates", TERM, "--drop-pause", MONDAY)
    import_classes(office, "90001,ART 1,A,20,Mo 8-10,,,R1,Ada,,,")
    office.advance(5, "Tu")
    outcome = import_grid(office)
    assert exams(office)["ART 1 A"][1] != "R1"
    assert "Clash: Ada has both" in outcome.stdout
    assert "classes still meet" in outcome.stderr


def test_exam_is_labelled_and_follows_a_renamed_class_without_crn(office):
    import_classes(office, ART.removeprefix("90001"), LAW.removeprefix("90002"))
    import_grid(office)
    office.change("ART", "--name", "ART 7 Z", week=1)
    assert office.week_of("ART 7 Z") == ["Mo 8"]
    assert "Exam for ART 1 A" in parse(office.get("/semana", grupo="ART 7 Z", fecha=MONDAY)).text("main")
    assert "Exam for ART 1 A" in parse(office.get("/buscar", q="Drawing")).text("main")
    feed = render_feed_calendar(select_feed_sections(office.campus.history, PERSON, "ada@example.edu"), "Ada")
    summaries = {str(event["summary"]) for event in Calendar.from_ical(feed.content).walk("VEVENT")}
    assert "Examen / Exam · ART 1 A: Drawing" in summaries


def test_make_up_days_are_classes_in_lists_of_their_own(office):
    import_classes(office, ART, LAW, "90003,BIO 1,A,20,Tu 9-10,,,R2,,,,")
    import_grid(office)
    before = exams(office)
    import_grid(office, "Monday,,2035-09-22,,")
    import_grid(office, "Mo,9:00,2035-09-29,,")
    assert exams(office) == before
    assert office.week_of("ART 1 A", 3) == ["Mo 8", "We 8", "Sa 8"]
    assert office.week_of("ART 1 A", 4) == ["Mo 8", "We 8"]
    assert office.week_of("LAW 1 A", 4) == ["Mo 9", "We 9", "Sa 9"]
    text = parse(office.get("/semana", grupo="ART 1 A", fecha="2035-09-22")).text("main")
    assert ("Make-up class" in text, "Exam for" in text) == (True, False)
    assert not events_on(office.campus.history, date(2035, 9, 22))


def test_refused_grid_changes_nothing(office):
    office.import_rows(ART, header=HEADER, options=("--list", "classes"))
    Path("grid.csv").write_text("Days,From,Date,Start,End\n" + GRID)
    seq = office.campus.history.seq
    for options, message in {
        ("--list", "classes"): "has classes",
        ("--leave-out", "draw"): "no class matches",
        ("--leave-out", "draw*"): "all classes would be left out",
        ("--faculty", "1"): "omit the options for lists",
    }.items():
        outcome = run_command("import", "grid.csv", "--grid", "--yes", *options)
        assert outcome.status and message in outcome.stderr, outcome
    assert office.campus.history.seq == seq


def test_printed_list_can_be_imported(office):
    shared = "90003,BIO 1,A,10,Mo We 11-12,,,R1,,,X1,", "90004,MED 1,A,15,Mo We 11-12,,,R1,,,X1,"
    import_classes(office, "90001,ART 1,A,20,Mo We 8-9,,,R1,,ada@example.edu,,", *shared)
    Path("grid.csv").write_text("Days,From,Date,Start,End\n" + GRID)
    printed = run_command("allocations", "--grid", "grid.csv", "-o", "csv").stdout
    assert [row["crn"] for row in csv.DictReader(printed.splitlines())] == ["90001", "90003", "90004"]
    Path("exams.csv").write_text(printed)
    office.run("import", "exams.csv", "--list", "exams", "--cross-listed", "--yes")
    booked = [each for each in office.campus.history.bookings(TERM, (CONFIRMED,)) if each.origin.list_name]
    assert {each.full_name: (each.requirements.seats, each.requirements.accounts) for each in booked} == {
        "ART 1 A": (20, ("ada@example.edu",)),
        "BIO 1 A / MED 1 A": (25, ()),
    }
    assert office.week_of("MED 1 A") == ["Mo 8"]


def test_exams_follow_sections_that_part_and_keep_edits_by_hand(office):
    bio = "90003,BIO 1,A,10,Tu Th 8-9,,,R3,Cy,,X1,Cells"
    import_classes(office, ART, bio, "90004,MED 1,A,10,Tu Th 8-9,,,R3,Cy,,X1,Cells")
    import_grid(office)
    office.run("change", grid_bookings(office)["ART 1 A"].transaction_id, "--when", "2035-10-11 8-10")
    import_classes(office, ART, bio, "90004,MED 1,A,10,Mo We 11-12,,,R4,Di,,,Cells")
    import_grid(office)
    assert exams(office) == {"ART 1 A": ("2035-10-11", "R1"), "BIO 1 A": (TUESDAY, "R3"), "MED 1 A": (MONDAY, "R4")}
    assert (office.week_of("BIO 1 A"), office.week_of("MED 1 A")) == (["Tu 8"], ["Mo 8"])


def test_missed_date_is_made_up_by_the_classes_that_lost_it(office):
    odd_weeks, late = '90003,ODD 1,A,10,Mo 11-12,"1,3,5",,R3,,,,', "90004,LATE 1,A,10,Mo 12-13,3-5,,R3,,,,"
    others = odd_weeks, late, "90005,OLD 1,A,10,Mo 14-15,1-2,,R4,,,,"
    import_classes(office, ART, *others)
    office.advance(3, "Tu")
    office.run("term", "dates", TERM, "--pause", "2035-09-10 Snow")
    import_classes(office, ART.replace("Mo We 8-9", "Tu 11-12").replace("R1", "R5"), *others)
    outcome = import_grid(office, "2035-09-10,,2035-09-22,,")
    assert exams(office, "make_up") == {"ART 1 A": ("2035-09-22", "R1"), "OLD 1 A": ("2035-09-22", "R4")}
    assert grid_bookings(office, "make_up")["ART 1 A"].requirements.accounts == ("ada@example.edu",)
    assert office.week_of("ART 1 A", 3) == ["Mo 8", "Tu 11", "Sa 8"]
    assert "classes still meet" not in outcome.stderr
    # A corrected date moves the make-up day.
    import_grid(office, "2035-09-10,,2035-09-29,,")
    assert len(list(office.campus.history.bookings(TERM, (CONFIRMED,)))) == 6
    assert exams(office, "make_up") == {"ART 1 A": ("2035-09-29", "R1"), "OLD 1 A": ("2035-09-29", "R4")}


def test_any_date_of_a_grid_may_be_a_class_day(office):
    import_classes(office, ART, "90003,BIO 1,A,20,Tu 9-10,,,R2,,,,")
    outcome = import_grid(office, GRID.replace(MONDAY, "2035-09-22").replace(TUESDAY, "2035-09-25"))
    assert "classes still meet on 2035-09-25" in outcome.stderr


def test_exam_that_an_undo_reinstated_is_no_longer_left_out(office):
    import_classes(office, ART, LAW)
    import_grid(office)
    outcome = import_grid(office, GRID, "--leave-out", "law")
    office.run("undo-import", re.search(r"undo-import (\S+)", outcome.stderr)[1], "--yes")
    import_grid(office)
    assert exams(office).keys() == {"ART 1 A", "LAW 1 A"}


def test_grid_and_list_are_not_mistaken_for_each_other(office):
    import_classes(office, ART, LAW)
    Path("grid.csv").write_text("Days,From,Date,Start,End\n" + GRID)
    Path("exams.csv").write_text(f"Course,Section,Day,Date,Start,End\nART 1,A,Monday,{MONDAY},8:00,10:00\n")
    seq = office.campus.history.seq
    assert "import it with --grid" in run_command("import", "grid.csv", "--yes").stderr
    assert "import it as a list" in run_command("import", "exams.csv", "--grid", "--yes").stderr
    assert office.campus.history.seq == seq


def test_erasure_reaches_an_exam_that_names_the_instructor_of_a_lab(office):
    import_classes(office, ART, "90001,ART 1,A,20,Fr 14-16,,,R1,Bo Zhang,bo@example.edu,,Drawing")
    import_grid(office)
    assert grid_bookings(office)["ART 1 A"].requirements.accounts == ("ada@example.edu",)
    order = ErasureOrdered("bo@example.edu", ("Bo Zhang",))
    batches = rewrite(office.campus.driver.batches, office.campus.history.seq + 1, order)
    assert not any(b"Zhang" in batch.data for batch in batches)
