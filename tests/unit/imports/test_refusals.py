"""A refused list gets a message that names the cause, and options that work."""

from __future__ import annotations

import re
import shlex
from datetime import date
from pathlib import Path

import pytest

from nodes.imports.files.diagnostics import WARNINGS, InvalidImportFile
from nodes.imports.requests import read_requests
from ops.rooms.options.import_files import import_error
from projections.rooms.domain.meeting_times import format_hours_compactly

OPTIONS = {"--faculty": {"faculty_id": 1}, "--duration": {"duration": 120}, "--from": {"first_day": date(2030, 9, 2)}}


def read(text, **options):
    return read_requests(text.encode(), "2030-2", {1: "Science"}, **options)


def refusal(text, **options):
    with pytest.raises(InvalidImportFile) as raised:
        read(text, **options)
    return str(import_error(Path("list.csv"), raised.value))


CLASS = "Algebra;35;Mon;9:00;11:00\nBotany;45;Tue;9:00;11:00\n"
EXAM = "Algebra;35;2030-12-16;9:00{0}\nBotany;45;2030-12-17;9:00{0}\n"


@pytest.mark.parametrize("given", [{}, OPTIONS["--faculty"] | OPTIONS["--from"]])
@pytest.mark.parametrize(
    "text",
    [
        CLASS,
        "Paper;Students;Day;Start;End\n" + CLASS,
        "Course;Students;Pattern;Start;End\n" + CLASS,
        "Course;Students;Day;Opens;Closes\n" + CLASS,
        "Course;Students;Day;Start;Finish\n" + CLASS,
        EXAM.format(";11:00"),
        EXAM.format(";2 hours"),
        EXAM.format(""),
        "Exam;Students;Date;Time\n" + EXAM.format(""),
        "Course;Students;Termin;Start;End\n" + EXAM.format(";11:00"),
        "Course;Students;Date;Sitting;Duration\n" + EXAM.format(";120"),
        "Course;Students;Sitting\n" + EXAM.format("").replace(";9:00", " 9:00"),
        "2030-12-16;Mon;Algebra;Hall;35;9:00-11:00\n2030-12-17;Tue;Botany;Hall;45;9:00-11:00\n",
    ],
)
def test_suggested_options_import_the_file(text, given):
    message = refusal(text, **given)
    if message.endswith("title its column Faculty"):
        given = OPTIONS["--faculty"]
        message = refusal(text, **given)
    columns, *words = shlex.split(message.partition("--columns ")[2])
    options = {name: value for word in words[::2] for name, value in OPTIONS[word].items()}

    imported = read(text, columns=columns, **given | options)

    rows = [
        (request.program, request.fit.seats, format_hours_compactly(request.fit.hours)) for request in imported.requests
    ]
    assert rows == [("Algebra", 35, "MO 09:00-11:00"), ("Botany", 45, "TU 09:00-11:00")]
    assert all(bool(request.fit.weeks) == ("2030" in text) and not request.fit.needs for request in imported.requests)
    assert [note for note in imported.notes if note.code in WARNINGS] == []


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTSTART;TZID=UTC:20301216T090000\nSUMMARY:Art, A\n", "a calendar"),
        ("Time;Monday;Tuesday;Wednesday\n8:00-9:00;Algebra;;Botany\n9:00-10:00;;Drawing;Ethics\n", "grid"),
        ("Day;8:00-9:00;9:00-10:00;10:00-11:00\nMon;Algebra;;Botany\nTue;;Drawing;Ethics\n", "grid"),
        (";A-101;A-102;A-103\nfirst;Algebra;;Botany\nsecond;;Drawing;Ethics\n", "grid"),
        ("Course;Students;Date;Time\n" + EXAM.format(""), "end time is missing.*--duration"),
        ("Course;Students;Date;Start\n" + EXAM.format(""), "end time is missing.*--duration"),
        ("Course;Students;Time\nAlgebra;35;9:00-11:00\n", "no column for days"),
        ("Course;Students;Slot\nAlgebra;35;9:00-11:00\n", "does not suffice: no column for days"),
        ("Students;Hours\n35;Mo 9-11\n", "no column for programs"),
    ],
)
def test_file_that_no_column_names_can_repair_gets_its_cause_and_no_suggestion(text, cause):
    message = refusal(text, faculty_id=1, first_day=date(2030, 9, 2))
    assert re.search(cause, message)
    assert "--columns " not in message


def test_words_for_times_are_never_taken_for_room_features():
    assert "no meeting times" in refusal("Algebra;35;3\n", faculty_id=1, columns="program,seats,from")
    imported = read("Algebra;35;Mon\n", faculty_id=1, columns="program,seats,days")
    assert (imported.requests[0].fit.needs, [note.code for note in imported.notes]) == ((), ["no_times"])


@pytest.mark.parametrize(
    ("text", "columns"),
    [
        (
            "Br;Course Name/Group Name;Instructor;Time\nCE;Art;T1;Mo 9-10\nCE;Law;T2;Mo 9-10\n",
            "-,program,instructor,hours",
        ),
        ("Paper;Course Instructor;Venue;Hours\nArt;T1;Hall A;Mo 9-10\nArt;T2;Hall B;Tu 9-10\n", "program,-,-,hours"),
        ("Paper;Slot;minutes\nArt;Mo 9:00;90\nLaw;Tu 9:00;120\n", "program,hours,duration"),
        ("Lecturer;Paper;Slot\nT1;Art;Mo 9-10\nT2;Art;Tu 9-10\nT3;Law;Tu 9-10\n", "-,program,hours"),
        ("deptname;coursenumber;coursesection;meetingtimes\nART;252;A;Mo 9-10\n", "program,program,group,hours"),
        ("Instructor;Students;Hours\nT1;30;Mo 9-10\n", "instructor,seats,hours"),
    ],
)
def test_suggestion_never_contradicts_a_known_title(text, columns):
    with pytest.raises(InvalidImportFile) as raised:
        read(text, faculty_id=1)
    assert raised.value.columns == columns
