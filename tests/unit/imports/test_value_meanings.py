"""The values that a preview shows, their meanings, and the answers that are kept."""

from __future__ import annotations

import textwrap
from datetime import date, timedelta

import pytest

from nodes.imports.files.diagnostics import InvalidImportFile
from nodes.imports.requests import TermDetails, read_requests
from nodes.imports.values.meanings import Answers, parse_value_option
from ops.rooms.imports.value_output import print_value_summary
from projections.rooms.domain.meeting_times import format_hours_compactly, week_texts
from projections.rooms.domain.term_calendar import TermCalendar
from tests.unit.rooms.planning.registrar import Registrar

TYPES = "Course,Type,Hours\nArt,Cátedra,Mo 8-9\nLaw,catedra,Tu 8-9\nZoo,Taller,We 8-9\n"
MARKS = "Curso,Inicio,Fin,Lunes,Martes,Miércoles\nArt,8:00,9:00,A101,,B2\nLaw,8:00,9:00,,ON-LINE,\n"
FALL = TermDetails(TermCalendar(date(2026, 8, 31), date(2026, 12, 18)))


def read(text, *values, saved=(), keeps_columns=False, forgets=False, **options):
    answers = Answers(tuple(map(parse_value_option, values)), keeps_columns, forgets)
    options = {"faculty_id": 1, "details": FALL, "answers": answers, "saved_answers": saved} | options
    return read_requests(text.encode(), "T", {1: "Science", 2: "Arts"}, **options)


def shown(imported):
    return {column.name: [value[:2] for value in column.shown_values] for column in imported.column_values}


def days(imported):
    assert not imported.skipped_rows
    return [format_hours_compactly(request.fit.hours).removesuffix(" 08:00-09:00") for request in imported.requests]


def labs(imported):
    return [request.program for request in imported.requests if request.room_counts == (0, 1)]


def test_unused_columns_that_vary_are_counted_or_sampled():
    assert shown(read(TYPES)) == {"Type": [("Cátedra", 2), ("Taller", 1)]}
    rows = "".join(f"Art {number},Mo 8-9,Fall,k{min(number, 12)}\n" for number in range(15))
    assert shown(read(f"Course,Hours,Season,Key\n{rows}")) == {"Key": [("k12", 3), ("k0", 1), ("k1", 1)]}


def test_named_rooms_that_the_term_lacks_are_shown():
    imported = Registrar().read("Course,Hours,Room\nArt,Mo 8-9,plain\nLaw,Tu 8-9,EL68\n")
    assert shown(imported) == {"Room": [("EL68", 1)]}


def test_a_remark_among_many_rooms_in_weekday_columns_is_shown():
    rows = "".join(f"Zoo {number},8:00,9:00,A{number},A{number},\n" for number in range(30))
    assert shown(read(MARKS + rows))["Lunes..Miércoles"][0] == ("ON-LINE", 1)


def test_rooms_in_weekday_columns_become_marks_and_online_days_are_dropped():
    text = MARKS + "Zoo,8:00,9:00,on-line,GIMNASIO,\n"
    assert days(read(text, "Lunes..Miércoles:ON-LINE=text:", "Lunes..Miércoles:*=text:X")) == ["MO WE", "TU"]


@pytest.mark.parametrize(("header", "separator"), [("Día,Hora", ","), ("Horario", " ")])
def test_day_letters_are_read_as_other_text(header, separator):
    text = f"Curso,{header}\n" + "".join(f"Art,{day}{separator}8-9\n" for day in [*"LAMJV", "L A M"])
    column = header.split(",")[0]
    assert ("A", 2) in shown(read(text))[column]
    imported = read(text, f"{column}:A=text:Martes", f"{column}:M=text:Miércoles")
    assert days(imported) == ["MO", "TU", "WE", "TH", "FR", "MO TU WE"]


def test_inactive_rows_are_skipped_with_a_note():
    imported = read("Course,Active,Hours\nArt,Y,Mo 8-9\nLaw,N,some day 8-9\n", "active:n=skip")
    assert days(imported) == ["MO"]
    assert list(map(str, imported.notes)) == ["line 3: skipped: column Active says N"]


@pytest.mark.parametrize("column", ["Pattern", "Weeks"])
def test_weeks_apply_within_the_dates_of_a_row(column):
    text = f"Course,Hours,Dates,{column}\nArt,Mo 8-9,Sep 7 - Oct 9,\nLaw,Mo 8-9,Sep 7 - Oct 9,Odd\n"
    requests = read(text, f"{column}:Odd=weeks:1,3,5,7").requests
    assert [",".join(week_texts(request.fit.weeks)) for request in requests] == ["2-6", "3,5"]
    assert [error.code for error in read(text, f"{column}:Odd=weeks:9").row_errors] == ["no_common_week"]


@pytest.mark.parametrize(
    ("value", "error"),
    [
        ("Kind:Taller=lab", "no column Kind; use one of Course, Type, Hours"),
        ("Type:Taler=lab", "Type has no value 'Taler'"),
        ("Type:Taller=weeks:odd", "invalid term weeks odd"),
        ("Type:Taller=labs", "unknown meaning"),
        ("Type=lab", "write COLUMN:VALUE=MEANING"),
        ("Type:*=skip", "skip every row"),
    ],
)
def test_mistaken_meaning_is_refused(value, error):
    with pytest.raises(ValueError, match=error):
        read(TYPES, value)


def test_kept_meanings_apply_only_to_the_same_header_and_faculty():
    saved = [read(TYPES, "Type:Taller=lab").answers_to_save]
    again = read(TYPES.replace(",", ";").upper(), saved=saved)
    assert (labs(again), again.answer_notes[0].code, again.answers_to_save) == (["ZOO"], "kept_meanings", None)
    assert labs(read(TYPES, saved=saved, faculty_id=2)) == []
    other = read(TYPES.replace("Hours", "Time"), saved=saved)
    assert (labs(other), other.answer_notes[0].code) == ([], "other_header")
    for dropped in (read(TYPES, "Type:Taller=nothing", saved=saved), read(TYPES, saved=saved, forgets=True)):
        assert (labs(dropped), dropped.answers_to_save.meanings) == ([], ())


def test_new_value_is_unclear_until_it_has_a_meaning():
    saved, text = [read(TYPES, "Type:Taller=lab").answers_to_save], TYPES + "Bio,Campo,Th 8-9\n"
    assert [error[:3] for error in read(text, saved=saved).row_errors] == [("new_value", ("Type", "Campo"), (5,))]
    assert labs(read(text, "Type:Campo=lab", saved=saved)) == ["Zoo", "Bio"]
    assert len(read(text, "Type:*=nothing", saved=saved).requests) == 4


def test_value_on_which_faculties_disagree_is_unclear():
    header, science, arts = "Faculty,Course,Type,Hours\n", "SCI,Zoo,T,Mo 8-9\n", "Arts,Art,T,Mo 8-9\n"
    first = read(header + science, "Faculty:SCI=text:Science", "Faculty:*=nothing", "Type:T=lab", faculty_id=None)
    saved = [first.answers_to_save, read(header + arts, "Type:T=weeks:1-7").answers_to_save]
    assert labs(read(header + science, saved=saved, faculty_id=None)) == ["Zoo"]
    assert len(read(header + science + arts, saved=saved, faculty_id=None).skipped_rows) == 2


@pytest.mark.parametrize("value", ["P", "*"])
def test_meaning_does_not_skip_the_rows_of_another_faculty(value):
    science = "Faculty,Course,Type,Hours\nScience,Bio,T,Mo 8-9\nScience,Zoo,P,Tu 8-9\n"
    saved = [read(science, f"Type:{value}=skip", "Type:T=nothing").answers_to_save]
    assert days(read(science + "Arts,Art,T,We 8-9\n", saved=saved)) == ["MO", "WE"]
    both = science + "Arts,Art,P,We 8-9\n"
    assert [row.program for row in read(both, saved=saved).skipped_rows] == ["Zoo", "Art"]
    still_open = [read(both, "Course:Bio=lab", saved=saved).answers_to_save]
    assert len(read(both, saved=still_open).skipped_rows) == 2
    answered = read(both, f"Type:{value}=skip", "Type:T=nothing", saved=saved).answers_to_save
    assert (answered.faculty_ids, days(read(both, saved=[answered]))) == ((1, 2), ["MO"])


def test_kept_columns_do_not_log_the_addresses_of_another_faculty():
    science = "Faculty,Course,Hours,Email\nScience,Bio,Mo 8-9,ana@example.edu\n"
    saved = [read(science, columns="faculty,program,hours,accounts", keeps_columns=True).answers_to_save]
    assert read(science, saved=saved).requests[0].fit.accounts == ("ana@example.edu",)
    both = read(science + "Arts,Art,Mo 8-9,eva@example.edu\n", saved=saved)
    assert (both.requests[1].fit.accounts, both.answer_notes[0].code) == ((), "other_columns")


def test_columns_are_kept_only_on_request():
    text = "Ders,Saat,Sonra\nArt,Mo 8-9,Tu 8-9\n"
    assert read(text, columns="program,hours").answers_to_save is None
    saved = [read(text, columns="program,hours", keeps_columns=True).answers_to_save]
    assert days(read(text, saved=saved)) == ["MO"]
    assert days(read(text, saved=saved, columns="program,-,hours")) == ["TU"]


def test_too_many_values_are_refused_unless_all_others_have_one_meaning():
    text = "Course,Hours\n" + "".join(f"Art {number},Mo 8-9\n" for number in range(801))
    with pytest.raises(InvalidImportFile, match="more than 800 values"):
        read(text, "Course:Art 1=skip")
    assert len(read(text, "Course:Art 1=skip", "Course:*=nothing").answers_to_save.meanings) == 2


def test_meanings_apply_once_if_the_log_cannot_keep_them():
    imported = read(TYPES, "Type:Taller=lab", saved=None)
    assert (labs(imported), imported.answers_to_save) == (["Zoo"], None)
    assert imported.answer_notes[0].code == "answers_not_kept"


def test_summary_of_a_wide_list_with_many_problems_fits_in_60_lines(capsys):
    text = "Course,Hours,Date" + "".join(f",Extra{number}" for number in range(60))
    for number in range(200):
        text += f"\nArt {number},8-9,{date(2020, 1, 1) + timedelta(number // 2)}" + f",some kind {number % 12}" * 60
    imported = read(text)
    print_value_summary(imported, imported.row_errors, shows_all=False)
    output = capsys.readouterr().out
    assert sum(len(textwrap.wrap(line, 100, subsequent_indent=" " * 9)) for line in output.splitlines()) <= 60
    assert output.count("outside the term") == 6
    assert "(values: 94, rows: 188)" in output
