"""Imports record how many students are enrolled, and the utilization report follows them through the term."""

from pathlib import Path

import pytest

from ops.config.time_zone import current_moment
from ops.lists.list_options import TermDetails
from ops.services.imports.questions import open_questions
from ops.services.imports.section_list_parser import Section, parse_section_list
from projections.rooms.queries.utilization import UtilizationQuery
from tests.laws.campus import TERM, run_command
from tests.unit.rooms.planning.office import day

HEADER = "Course,Section,Hours,Room,Max Enrollment,Current Enrollment\n"


def overall(office):
    return UtilizationQuery(office.campus.history, TERM).overall()


def counts(office, course="Art"):
    return office.booking(course, office.meetings(course)[-1].day).origin.enrolled


def test_nightly_count_is_followed_without_changing_the_booking(office):
    office.send("Art,1,Mo 8-10,Medium,40,10\n", header=HEADER)
    assert office.send("Art,1,Mo 8-10,Medium,40,25\n", header=HEADER) == ["unchanged"]
    assert (overall(office).filled, overall(office).enrolled) == (40 / 50, 25 / 50)
    assert "25 students are enrolled" in run_command("explain", office.booking("Art", day(1)).transaction_id).stdout
    office.send("Art,1,Mo 8-10,Medium,40,\n", header=HEADER)
    office.send("Art,1,Tu 8-10,Medium,40\n", header=HEADER.replace(",Current Enrollment", ""))
    assert counts(office) == (25,)


def test_new_count_does_not_prevent_an_undo(office):
    office.send("Art,1,Mo 8-10,Medium,40,10\n", header=HEADER)
    office.change("Art", "--seats", 45)
    office.send("Art,1,Mo 8-10,Medium,40,25\n", header=HEADER)
    office.run("room", "undo", "--reason", "Mistake")
    assert (overall(office).filled, counts(office)) == (40 / 50, (25,))
    office.run("undo-import", "--yes")
    assert not office.meetings("Art")


def test_undo_of_an_import_restores_the_earlier_counts(office):
    office.send("Art,1,Mo 8-10,Medium,40,10\nLaw,1,Tu 8-10,Medium,40,11\n", header=HEADER)
    office.send("Art,1,Mo 8-10,Medium,40,20\nLaw,1,We 8-10,Medium,40,21\n", header=HEADER)
    assert (counts(office), counts(office, "Law")) == ((20,), (21,))
    office.run("undo-import", "--yes")
    assert (counts(office), counts(office, "Law")) == ((10,), (11,))


def test_count_is_followed_although_the_row_has_a_conflict(office):
    office.send("Art,1,Mo 8-10,Medium,40,10\n", header=HEADER)
    office.change("Art", "--when", "Tu 8-10")
    office.send("Art,1,We 8-10,Medium,40,25\n", header=HEADER)
    assert office.questions()
    assert counts(office) == (25,)


def test_cross_listed_sections_keep_their_own_counts(office):
    office.send("Art,1,Mo 8-10,Medium,20,10\nLaw,1,Mo 8-10,Medium,20,\n", "--cross-listed", header=HEADER)
    assert (counts(office), overall(office).enrolled) == ((10, None), None)
    office.send("Law,1,Mo 8-10,Medium,20,5\n", header=HEADER)
    assert overall(office).enrolled == 15 / 50
    office.send("Law,1,Mo 8-10,Medium,20,6\n", "--release-missing", header=HEADER)
    assert counts(office, "Law") == (6,)


def test_class_in_two_rooms_is_counted_once(office):
    office.send("Art,1,Mo 8-10,2,50,35\n", header=HEADER.replace("Room", "Classrooms"))
    assert overall(office).enrolled == pytest.approx(35 / (50 + 90))


@pytest.mark.parametrize(
    ("titles", "cells", "expected"),
    [
        ("Students", "20", ()),
        ("Enrolled", "20", (20,)),
        ("Cupo,Inscritos", "20,0", (0,)),
        ("Max Enrollment,Enrollment", "20,12", (12,)),
        ("Max Enrollment,Expected Enrollment", "20,12", ()),
    ],
)
def test_only_a_real_count_is_recorded(office, titles, cells, expected):
    office.send(f"Art,1,Mo 8-10,{cells}\n", header=f"Course,Section,Hours,{titles}\n")
    assert counts(office) == expected


def test_row_without_times_follows_its_count(office):
    for count in (10, 12):
        Path("list.csv").write_text(f"Course,Classrooms,Cupo,Inscritos\nArt,1,20,{count}\n")
        office.run("import", "list.csv", "--faculty", 1, "--yes")
        assert overall(office).enrolled == count / 30


def test_json_rows_have_counts():
    rows = [
        Section(1, name, "Mo 8-10", seats=20, enrolled=count, cross_list="k1") for name, count in (("A", 7), ("B", 0))
    ]
    [request] = parse_section_list(rows, TERM, {1: "Arts"}, TermDetails()).parsed_file.requests
    assert (request.requirements.seats, request.enrolled) == (40, (7, 0))


def test_history_has_only_the_latest_count(office):
    for count in (10, 11, 12):
        office.send(f"Art,1,Mo 8-10,Medium,40,{count}\n", header=HEADER)
    booking = office.booking("Art", day(1))
    explanation = run_command("explain", booking.transaction_id).stdout
    assert ("11 students" in explanation, "12 students" in explanation) == (False, True)
    assert not booking.revision_seqs
    assert "corrected" not in run_command("allocations", "-o", "csv").stdout
    office.run("room", "undo", office.campus.history.seq, "--reason", "Mistake")
    assert counts(office) == (11,)


def test_new_count_does_not_outdate_an_answer(office):
    office.send("Art,1,Mo 8-10,Medium,40,10\n", header=HEADER)
    office.change("Art", "--when", "Tu 8-10")
    seqs = set()
    for count in (11, 12):
        office.send(f"Art,1,We 8-10,Medium,40,{count}\n", header=HEADER)
        seqs.update(asked.seq for asked in open_questions(office.campus.history, TERM, current_moment()))
    assert len(seqs) == 1


@pytest.mark.parametrize("cells", ["40,11", "41,10"])
def test_correction_near_the_size_limit_is_planned_in_halves(office, monkeypatch, cells):
    def send(cells):
        rows = "".join(f"Art,{hour},Mo {hour}-{hour + 1},Medium,{cells}\n" for hour in range(8, 20))
        office.send(rows, header=HEADER)

    send("40,10")
    seq = office.campus.history.seq
    trial = office.campus.copy().connect()
    sizes = []
    with monkeypatch.context() as patch:
        patch.setattr("projections.rooms.decisions.corrections.check_event_size", sizes.append)
        send(cells)
    assert trial.event_types_after(seq).count("Corrected") == 1
    office.campus.connect()
    monkeypatch.setattr("projections.rooms.decisions.requested_changes.ENTRY_BYTES_MAX", sizes[-1] - 1)
    send(cells)
    assert (office.status, office.campus.event_types_after(seq).count("Corrected")) == (0, 2)


def test_preview_says_that_counts_are_recorded(office):
    office.send("Art,1,Mo 8-10,Medium,40,10\n", header=HEADER)
    Path("list.csv").write_text(HEADER + "Art,1,Mo 8-10,Medium,40,11\n")
    outcome = run_command("import", "list.csv", "--faculty", 1, "--yes")
    assert "One section has a new number of enrolled" in outcome.stdout
    assert "already imported" not in outcome.stderr
