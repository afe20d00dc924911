"""A refused list gets a message that names the cause, and a table whose columns the user can choose."""

import re
from datetime import date
from pathlib import Path

import pytest

from ops.commands.rooms.options.import_files import refuse_file
from ops.errors import OperationError
from ops.lists.answers.meanings import Answers, parse_column_option
from ops.lists.files.diagnostics import WARNINGS, InvalidImportFile
from ops.lists.list_options import ListOptions
from ops.lists.request_rows import ROLES
from ops.lists.requests import read_list
from projections.rooms.domain.meeting_times import format_hours_compactly, week_texts


def read(text, *roles, **options):
    answers = Answers(roles=[parse_column_option(role, ROLES) for role in roles])
    options = {"faculty_id": 1, "first_day": date(2030, 9, 2)} | options
    return read_list(text.encode(), ListOptions("2030-2", {1: "Science"}, **options), answers)


def refusal(text, *roles, **options):
    with pytest.raises(InvalidImportFile) as raised:
        read(text, *roles, **options)
    with pytest.raises(OperationError) as refused:
        refuse_file(Path("list.csv"), raised.value, ROLES)
    return str(refused.value)


CLASS = "Algebra;35;Mon;9:00;11:00\nBotany;45;Tue;9:00;11:00\n"
EXAM = "Algebra;35;2030-12-16;9:00{0}\nBotany;45;2030-12-17;9:00{0}\n"


@pytest.mark.parametrize(
    ("text", "missing", "roles"),
    [
        (CLASS, "program, hours, seats", "1=program 2=seats 3=days 4=from 5=until"),
        ("Paper;Students;Day;Start;End\n" + CLASS, "program", "Paper=program"),
        ("Course;Students;Pattern;Start;End\n" + CLASS, "days, dates", "pattern=days"),
        ("Course;Students;Day;Opens;Closes\n" + CLASS, "hours", "Opens=from Closes=until"),
        ("Course;Students;Day;Start;Finish\n" + CLASS, "until, duration", "Finish=until"),
        ("Course;Students;Termin;Start;End\n" + EXAM.format(";11:00"), "days, dates", "Termin=dates"),
        ("Course;Students;Date;Sitting;Duration\n" + EXAM.format(";120"), "hours", "Sitting=from"),
        ("Course;Kaç;Gün;Önce;Sonra\n" + CLASS, "hours, seats", "Kaç=seats Gün=days Önce=from Sonra=until"),
    ],
)
def test_refusal_names_the_missing_roles_and_choosing_them_imports_the_file(text, missing, roles):
    assert f"missing roles: {missing};" in refusal(text)

    imported = read(text, *roles.split())

    rows = [(each.program, each.fit.seats, format_hours_compactly(each.fit.hours)) for each in imported.requests]
    assert rows == [("Algebra", 35, "MO 09:00-11:00"), ("Botany", 45, "TU 09:00-11:00")]
    assert all(bool(request.fit.weeks) == ("2030" in text) and not request.fit.needs for request in imported.requests)
    assert [note for note in imported.notes if note.code in WARNINGS] == []


def test_refusal_shows_each_column_and_guesses_none_from_its_cells(capsys):
    text = (
        "Module Name;Duration (minutes);Event Size;Timeslot;Weeks\nArt;50;3;Monday 09:00;7\nLaw;50;2;Friday 11:00;2\n"
    )
    refusal(text)
    rows = [re.split(r"\s\s+", line.strip())[:3] for line in capsys.readouterr().err.splitlines()]
    assert ["Event Size", "3 | 2", "-"] in rows
    assert ["Duration (minutes)", "50", "duration"] in rows

    roles = "Module Name=program", "Event Size=seats", "Timeslot=hours"
    assert [note.code for note in read(text, *roles).notes if note.code in WARNINGS] == ["week_counts"]
    request, _ = read(text, *roles, "Weeks=weeks").requests
    assert (request.room_counts, request.fit.seats, list(week_texts(request.fit.weeks))) == ((1, 0), 3, ["7"])


@pytest.mark.parametrize(
    ("text", "roles", "cause"),
    [
        ("BEGIN:VCALENDAR\nBEGIN:VEVENT\nDTSTART;TZID=UTC:20301216T090000\nSUMMARY:Art, A\n", (), "a calendar"),
        ("Time;Monday;Tuesday;Wednesday\n8:00-9:00;Algebra;;Botany\n9:00-10:00;;Drawing;Ethics\n", (), "grid"),
        ("Day;8:00-9:00;9:00-10:00;10:00-11:00\nMon;Algebra;;Botany\nTue;;Drawing;Ethics\n", (), "grid"),
        (";A-101;A-102;A-103\nfirst;Algebra;;Botany\nsecond;;Drawing;Ethics\n", (), "grid"),
        ("Course;Students;Date;Time\n" + EXAM.format(""), (), "end time is missing.*--duration"),
        ("Course;Students;Time\nAlgebra;35;9:00-11:00\n", (), "no column for days"),
        ("Students;Hours\n35;Mo 9-11\n", (), "no column for programs"),
        ("Course;Hours\nArt;Mo 9-11\n", ["Size=seats"], "no column Size; use one of Course, Hours"),
        ("Course;Hours;A;B\nArt;Mo 9-11;1;2\n", ["A=group", "B=group"], "A and B are both read as group"),
    ],
)
def test_refusal_names_its_cause(text, roles, cause):
    assert re.search(cause, refusal(text, *roles))


def test_chosen_role_replaces_the_detected_one():
    text = "Course;Section;Turn;Teacher;Hours\nArt;1;B;Ruiz;Mo 9-10\n"
    [request] = read(text, "Turn=group", "Teacher=-").requests
    assert (request.fit.group, request.fit.details) == ("B", ())


def test_mistyped_role_is_no_room_feature():
    with pytest.raises(ValueError, match="one of program, code"):
        read("Course;Size\nArt;20\n", "Size=seets")


def test_words_for_times_are_never_taken_for_room_features():
    assert "no meeting times" in refusal("Algebra;35;3\n", faculty_id=1, columns="program,seats,from")
    imported = read("Algebra;35;Mon\n", faculty_id=1, columns="program,seats,days")
    assert (imported.requests[0].fit.needs, [note.code for note in imported.notes]) == ((), ["unread_days"])
