"""Lists that are sent again, exam lists and cross-listed sections, from the file to the servers' state."""

from datetime import date

import pytest

from nodes.rooms import wire
from nodes.rooms.clients.operator_client import correction_request, payload_of
from ops.lists.files.diagnostics import InvalidImportFile
from ops.text.row_changes import cross_listing_in_words
from projections.rooms.commands import (
    BAD_FIELD,
    DENIED,
    INVALID,
    Amendment,
    Result,
)
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import ANY
from projections.rooms.history.store import RequestHistory
from projections.rooms.planning.trial.amendment_batches import RowAmendment, amend_in_batches
from projections.rooms.queries.undo import inverse_of
from tests.unit.rooms.planning.registrar import HEADER, OPERATOR, TEXTS, Registrar


def test_an_enrollment_that_changes_and_changes_back_amends_one_request():
    registrar = Registrar()
    registrar.send("Art,A,30,Mo 8-10,")
    for _ in range(2):
        registrar.send("Art,A,62,Mo 8-10,")
        assert (registrar.rooms(), registrar.count("Corrected")) == (["Art A 62 MO 08 large"], 1)
    assert not registrar.preview("Art,A,62,Mo 8-10,", replaces=None).changed_rows
    assert registrar.preview("Art,A,30,Mo 8-10,", replaces=None).changed_rows
    registrar.send("Art,A,30,Mo 8-10,")
    assert (registrar.rooms(), registrar.count("Reserved")) == (["Art A 30 MO 08 large"], 1)


def test_added_row_whose_id_belongs_to_an_amended_request_gets_a_new_request():
    registrar = Registrar()
    registrar.send("Art,A,30,Mo 8-10,")
    registrar.send("Art,A,30,Tu 8-10,")
    for _ in range(2):
        registrar.send("Art,A,30,Mo 8-10,", replaces=False)
        assert registrar.rooms() == ["Art A 30 TU 08 computers", "Art A 30 MO 08 computers"]


def test_section_too_large_for_every_free_room_keeps_its_current_room():
    registrar = Registrar()
    registrar.send("Art,A,40,Mo 8-10,\nLaw,A,80,Mo 8-10,\nBio,A,20,Mo 8-10,")
    registrar.send("New,A,40,Mo 8-10,\nArt,A,41,Mo 8-10,\nLaw,A,81,Mo 8-10,\nBio,A,21,Mo 8-10,")
    assert sorted(registrar.rooms()) == ["Art A 41 MO 08 plain", "Bio A 21 MO 08 computers", "Law A 81 MO 08 large"]
    assert [row.notes for row in registrar.report.rows[1:]] == [["plain is too small for its enrollment"], [], []]


def test_two_sections_swap_times_even_if_another_rows_change_is_refused():
    registrar, blocking_rows = Registrar(), "\nX,A,20,We 8-10,\nY,A,40,We 8-10,\nZ,A,90,We 8-10,"
    registrar.send("Art,A,80,Mo 8-10,\nLaw,A,80,Tu 8-10,\nLaw,B,20,Th 8-10," + blocking_rows)
    preview = registrar.send("Art,A,80,Tu 8-10,\nLaw,A,80,Mo 8-10,\nLaw,B,20,We 8-10," + blocking_rows)
    assert {"Art A 80 TU 08 large", "Law A 80 MO 08 large", "Law B 20 TH 08 computers"} < set(registrar.rooms())
    assert (registrar.count("Corrected"), preview.rows[2].result.status) == (1, DENIED)
    assert registrar.report.rows[2].reason == "no room is free at the new times; keeps computers Thu 8:00–10:00"


@pytest.mark.slow
def test_a_long_list_is_amended_and_undone_in_one_correction():
    registrar = Registrar()
    times = [
        f"{day} {minute // 60:02}:{minute % 60:02}-{minute // 60:02}:{minute % 60 + 5:02}"
        for day in ("Mo", "Tu", "We", "Th", "Fr")
        for minute in range(480, 980, 10)
    ]
    rows = "\n".join(f"Art,{room}-{number},{{0}},{hours}," for room in "ab" for number, hours in enumerate(times))
    registrar.send(rows.format(20), in_order=True)
    names_before = registrar.rooms()
    [batch] = (step.amendments for step in registrar.send(rows.format(21), in_order=True).steps)
    assert len(batch) == 500
    history = RequestHistory.of(registrar.driver.batches)
    request = correction_request(undo := inverse_of(history, history.seq, "undo", OPERATOR, "wrong file"))
    assert wire.decode_requests(payload_of(request)).messages == [request]
    registrar.driver.do(undo)
    assert registrar.rooms() == names_before


def test_amendments_are_split_if_they_exceed_one_correction():
    rows = [RowAmendment(Amendment(1, str(number), 30), "Art", ANY) for number in range(10)]
    batches = amend_in_batches(rows, lambda batch: Result("", INVALID, BAD_FIELD) if batch[4:] else None).batches
    assert [amendment for batch in batches for amendment in batch] == [row.amendment for row in rows]
    assert max(map(len, batches)) <= 4


def test_row_with_a_new_feature_moves_its_booking():
    registrar = Registrar()
    registrar.send("Art,A,35,Mo 8-10,")
    registrar.send("Art,A,30,Mo 8-10,pc")
    assert (registrar.rooms(), registrar.count("Reserved")) == (["Art A 30 MO 08 computers"], 1)


def test_replacement_books_its_new_rooms_before_releasing_the_old_one():
    registrar, header = Registrar(), "Course,Section,Students,Hours,Classrooms\n"
    registrar.send("Art,A,20,Mo 8-10,1", header)
    registrar.send("Art,A,20,Mo 8-10,2", header, releases=False)
    assert [len(section.placements) for section in registrar.sections()] == [1, 2]
    registrar.send("Art,A,20,Mo 8-10,2", header)
    room_counts = [len(section.placements) for section in registrar.sections()]
    assert room_counts == [2], "sending it again completes an interrupted import"


def test_section_keeps_its_room_when_it_adds_a_required_feature():
    registrar = Registrar()
    registrar.send("Art,A,20,Mo 8-10,\nLaw,A,20,Mo 8-10,")
    names_before = registrar.rooms()
    rows = registrar.send("Art,A,20,Mo 8-10,pc\nLaw,A,20,Mo 8-10,pc").rows
    assert (registrar.rooms(), registrar.count("Reserved")) == (names_before, 2)
    needs = {section.name: section.fit.needs for section in registrar.sections()}
    assert [(row.has_other_features, row.is_refused) for row in rows] == [(False, False), (False, True)]
    assert needs == {"Art A": ("pc",), "Law A": ()}


EXAMS = "Course,Section,Students,Date,Start,End\n"


def test_exams_get_rooms_during_a_break_and_leave_the_classes_alone():
    registrar = Registrar(has_dates=True)
    registrar.send("Art,A,80,Mo We 8-10,")
    preview = registrar.send("Art,A,80,2026-12-14,8:00,11:00\nLaw,A,80,2026-12-07,8:00,11:00", EXAMS)
    assert ([row.has_room for row in preview.rows], preview.changed_rows) == ([True, False], [])
    registrar.send("Art,A,80,2026-12-15,8:00,11:00", EXAMS)
    classes, exam = registrar.sections()
    assert [occurrence.day for occurrence in exam.placements[0].when.occurrences()] == [date(2026, 12, 15)]
    assert not classes.revisions


@pytest.mark.parametrize(
    ("text", "hours", "weeks"),
    [
        ("Course,Exam Date,Start Time,End Time\nArt,12/14/2026,8:00,11:00", "MO 08:00-11:00", 1 << 15),
        ("Course,Final Exam Date,Final Exam Time\nArt,2026-12-14,8:00-11:00", "MO 08:00-11:00", 1 << 15),
        ("Asignatura,Día,Fecha del examen,Hora\nArt,lunes,14/12/2026,8-11", "MO 08:00-11:00", 1 << 15),
        ("Course,Hours,Exam Date,Exam Time\nArt,Tu 9-10,2026-12-14,8:00-11:00", "TU 09:00-10:00", 0),
        ("Course,Hours,Exam Date,Exam Time\nArt,Mo 9-10,2026-12-14,8:00-11:00", "MO 09:00-10:00", 0),
        ("Course,Days,Start,End,Exam Date\nArt,MW,9:00,10:00,2026-12-14", "MO 09:00-10:00,WE 09:00-10:00", 0),
    ],
)
def test_exam_time_columns_are_used_only_when_importing_an_exam_list(text, hours, weeks):
    [request] = Registrar(has_dates=True).read(text).requests
    assert (request.fit.hours, request.fit.weeks) == (parse_meeting_times(hours.split(",")), weeks)


def test_dates_are_read_with_the_terms_calendar():
    registrar = Registrar(has_dates=True)
    imported = registrar.read(
        "Course,Hours,Start date,End date\nArt,Mo 8-10,2026-08-31,2026-12-11\nLaw,Mo 8-10,2026-08-31,2026-09-11\n"
        "Bio,Sa 8-10,2026-12-19,2026-12-19"
    )
    assert [request.fit.weeks for request in imported.requests] == [0, 0b11], "a range over the whole term skips breaks"
    assert [row.reasons[0].code for row in imported.skipped_rows] == ["not_in_term"]
    with pytest.raises(InvalidImportFile, match="begins on 2026-08-31"):
        registrar.read(HEADER + "Art,A,80,Mo 8-10,", first_day=date(2026, 8, 24))


LISTED = "Course,Section,Max Enrollment,Hours,Room,Taught with\n"


@pytest.mark.parametrize(
    ("rows", "combined"),
    [
        ("Law,B,20,Mo 8-10,,Art A\nArt,A,25,Mo 8-10,,", [("Art", ("Law B",), 45)]),
        ("Art,A,25,Mo 8-10,,K7\nLaw,B,20,Mo 8-10,,K7\nBio,A,20,Mo 8-10,,K8", [("Art", ("Law B",), 45)]),
        ("Art,A,25,Mo 8-10,plain,\nLaw,B,20,Mo 8-10,plain,", [("Art", ("Law B",), 40)]),
        ("Art,A,50,Mo 8-10,plain,\nLaw,B,20,Mo 8-10,plain,", [("Art", ("Law B",), 50)]),
        ("Art,A,25,Mo 8-10,plain,Law B\nLaw,B,20,Tu 8-10,plain,Art A", []),
        ("Art,A,25,Mo 8-10,TBA,yes\nLaw,B,20,Mo 8-10,TBA,yes", []),
        ("Art,A,25,Mo 8-10,,Law B2\nLaw,B,20,Mo 8-10,,", []),
    ],
)
def test_cross_listed_sections_are_recognized(rows, combined):
    imported = Registrar().read(LISTED + rows)
    assert [
        (request.program, request.fit.also, request.fit.seats) for _, request in imported.combinable_listings
    ] == combined
    assert len(imported.requests) == len(rows.splitlines()), "combining is off unless requested"
    combined_import = imported.with_combined_sections(imported.combinable_listings)
    assert sum(len(combined_import.source_rows[request.transaction_id]) for request in combined_import.requests) == len(
        imported.requests
    )


def test_combined_enrollment_capped_by_the_previous_room_is_explained():
    imported = Registrar().read(LISTED + "Art,A,25,Mo 8-10,plain,\nLaw,B,20,Mo 8-10,plain,")
    [text] = [cross_listing_in_words(group, TEXTS) for group in imported.combinable_listings]
    assert text == "Art A (25) + Law B (20): 40 students, since the sum exceeds their listed room"


def test_combined_sections_stay_combined_and_are_requested_once():
    registrar, rows = Registrar(), "Art,A,{},Mo 8-10,,Law B\nLaw,B,20,Mo 8-10,,"
    registrar.send(rows.format(15), LISTED, cross_listed=True)
    assert not registrar.send("\n".join(reversed(rows.format(15).splitlines())), LISTED).changed_rows
    registrar.send(rows.format(18), LISTED)
    assert (registrar.rooms(), registrar.count("Reserved")) == (["Art A / Law B 38 MO 08 plain"], 1)


def test_combined_sections_without_a_room_stay_combined():
    registrar, rows = Registrar(), "Art,A,45,Mo 8-10,,Law B\nLaw,B,20,Mo 8-10,,"
    registrar.send("Bio,A,80,Mo 8-10,")
    assert not registrar.send(rows, LISTED, cross_listed=True).assigned_count
    assert [(request.program, request.fit.also) for request in registrar.read(LISTED + rows).requests] == [
        ("Art", ("Law B",))
    ]


def test_separate_sections_are_combined_and_split_without_losing_a_room():
    registrar, rows = Registrar(), "Art,A,15,Mo 8-10,,Law B\nLaw,B,20,{} 8-10,,"
    registrar.send(rows.format("Mo"), LISTED)
    registrar.send(rows.format("Mo"), LISTED, cross_listed=True)
    assert registrar.rooms() == ["Art A / Law B 35 MO 08 plain"]
    registrar.send(rows.format("Tu"), LISTED)
    assert registrar.rooms() == ["Art A 15 MO 08 plain", "Law B 20 TU 08 computers"]
