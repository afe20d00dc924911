"""The values that a preview shows, their meanings, and the answers that are kept."""

from datetime import date, timedelta
from hashlib import sha256

import pytest

from ops.commands.rooms.imports.value_output import print_value_summary
from ops.lists.answers.meanings import Answers, parse_value_option
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.list_options import ListOptions, TermDetails
from ops.lists.requests import read_list
from ops.services.imports.list_reader import ListReader, ReadOptions
from projections.rooms.directory.events import ImportAnswersSaved
from projections.rooms.directory.import_answers import has_answers, with_saved_answers
from projections.rooms.domain.meeting_times import format_hours_compactly, week_texts
from projections.rooms.domain.term_calendar import TermCalendar
from tests.unit.ops.lists.kept_tables import TableRegistrar
from tests.unit.rooms.planning.campus import TERM
from tests.unit.rooms.planning.registrar import FACULTIES, Registrar

TYPES = "Course,Type,Hours\nArt,Cátedra,Mo 8-9\nLaw,catedra,Tu 8-9\nZoo,Taller,We 8-9\n"
MARKS = "Curso,Inicio,Fin,Lunes,Martes,Miércoles\nArt,8:00,9:00,A101,,B2\nLaw,8:00,9:00,,ON-LINE,\n"
FALL = TermDetails(TermCalendar(date(2026, 8, 31), date(2026, 12, 18)))


def read(text, *values, saved=(), keeps_columns=False, forgets=False, roles=(), **options):
    answers = Answers(tuple(map(parse_value_option, values)), keeps_columns, forgets, roles)
    options = {"faculty_id": 1, "details": FALL, "saved_answers": saved} | options
    return read_list(text.encode(), ListOptions("T", {1: "Science", 2: "Arts"}, **options), answers)


def shown(imported):
    columns = [column.values for column in imported.column_table.columns if column.values]
    return {column.name: [value[:2] for value in column.shown_values] for column in columns}


def days(imported):
    assert not imported.skipped_rows
    return [format_hours_compactly(request.fit.hours).removesuffix(" 08:00-09:00") for request in imported.requests]


def labs(imported):
    return [request.program for request in imported.requests if request.room_counts == (0, 1)]


def test_unused_columns_that_vary_are_counted_or_sampled():
    assert shown(read(TYPES)) == {"Type": [("Cátedra", 2), ("Taller", 1)]}
    rows = "".join(f"Art {number},Mo 8-9,Fall,k{number}\n" for number in range(25))
    assert shown(read(f"Course,Hours,Season,Key\n{rows}")) == {"Season": [("Fall", 25)], "Key": []}


def test_named_rooms_that_the_term_lacks_are_shown():
    imported = Registrar().read("Course,Hours,Room\nArt,Mo 8-9,plain\nLaw,Tu 8-9,EL68\n")
    assert shown(imported) == {"Room": [("EL68", 1)]}


def test_a_remark_among_many_rooms_in_weekday_columns_is_shown():
    rows = "".join(f"Zoo {number},8:00,9:00,A{number},A{number},\n" for number in range(30))
    assert shown(read(MARKS + rows))["Lunes..Miércoles"][0] == ("ON-LINE", 1)


def test_rooms_in_weekday_columns_become_marks_and_online_days_are_dropped():
    text = MARKS + "Zoo,8:00,9:00,on-line,GIMNASIO,\n"
    assert days(read(text, "Lunes..Miércoles:ON-LINE=text:", "Lunes..Miércoles:*=text:X")) == ["MO WE", "TU"]


def test_remark_after_a_time_in_a_weekday_column_is_a_value():
    text = "Curso,Lunes,Martes,Miércoles\nArt,,10-12 L,13-15\nLaw,8-9,,1-3 pm L\nZoo,8-9,,\n"
    assert shown(read(text))["Lunes..Miércoles"] == [("L", 2)]
    assert days(read(text, "Lunes..Miércoles:L=text:")) == days(read(text.replace(" L", "")))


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
        ("Type:Taller=weeks:odd", "invalid term weeks odd"),
        ("Type:Taller=labs", "unknown meaning"),
        ("Type=lab", "write COLUMN:VALUE=MEANING"),
        ("Type:*=skip", "skip every row"),
    ],
)
def test_mistaken_meaning_is_refused(value, error):
    with pytest.raises(ValueError, match=error):
        read(TYPES, value)


def test_kept_meanings_apply_only_to_a_similar_list_of_the_same_faculty():
    saved = [read(TYPES, "Type:Taller=lab").answers_to_save]
    again = read(TYPES.replace(",", ";").upper(), saved=saved)
    assert (labs(again), again.answer_notes[0].code, again.answers_to_save) == (["ZOO"], "kept_meanings", None)
    assert labs(read(TYPES, saved=saved, faculty_id=2)) == []
    other = read(TYPES.replace("Course", "Subject").replace("Hours", "Time"), saved=saved)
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
    assert (both.requests[1].fit.accounts, both.unusable_answers[0].code) == ((), "other_columns")


SHARED_HEADER = "Faculty,Course,Hours,Zahl,Post\n"
SCIENCE_ROW, ARTS_ROW = "Science,Bio,Mo 8-9,20,ana@example.edu\n", "Arts,Art,Mo 8-9,30,eva@example.edu\n"


def test_faculties_keep_the_roles_that_they_share():
    text = SHARED_HEADER + SCIENCE_ROW + ARTS_ROW
    saved = [read(text, roles=[("Zahl", "seats")]).answers_to_save]
    arts = read(SHARED_HEADER + ARTS_ROW, roles=[("Post", "accounts")], saved=saved)
    saved = with_saved_answers(saved, arts.answers_to_save)
    for roles in ([], [("Course", "program")]):
        disputed = read(text, roles=roles, saved=saved)
        assert [(row.fit.seats, row.fit.accounts) for row in disputed.requests] == [(20, ()), (30, ())]
        assert ["roles kept for Post are" in str(note) for note in disputed.unusable_answers] == [True]

    saved = with_saved_answers(saved, read(text, roles=[("Post", "accounts")], saved=saved).answers_to_save)
    settled = read(text, saved=saved)
    assert [(row.fit.seats, len(row.fit.accounts)) for row in settled.requests] == [(20, 1), (30, 1)]
    assert not settled.unusable_answers


def test_columns_kept_without_titles_apply_after_one_faculty_has_imported():
    text = SHARED_HEADER + SCIENCE_ROW + ARTS_ROW
    saved = [ImportAnswersSaved("3df09cb7eb62aa80dcfef30f504bd0c1", (1, 2), "faculty,program,hours,seats")]
    saved = with_saved_answers(saved, read(SHARED_HEADER + ARTS_ROW, saved=saved).answers_to_save)
    assert [bool(record.titles) for record in saved] == [True, False]
    both = read(text, saved=saved)
    assert ([row.fit.seats for row in both.requests], both.unusable_answers) == ([20, 30], [])


@pytest.mark.parametrize("cell", ["", "TBA"])
def test_list_that_lost_all_its_times_needs_a_person(cell):
    registrar, header = Registrar(), "Course,Section,Students,Hours\n"
    assert not registrar.read(f"{header}Art,1,20,{cell}\n").unusable_answers
    registrar.send("Art,1,20,Mo 8-9\n", header)
    assert [note.code for note in registrar.read(f"{header}Art,1,20,{cell}\n").unusable_answers] == ["lost_times"]
    assert not registrar.read(f"{header}Law,1,20,{cell}\n").unusable_answers
    assert not registrar.read("Program,Classrooms\nArt,1\n").unusable_answers


def test_columns_are_kept_only_on_request():
    text = "Ders,Saat,Sonra\nArt,Mo 8-9,Tu 8-9\n"
    # The record only lets a later import find these bookings.
    temporary = read(text, columns="program,hours").answers_to_save
    assert (has_answers(temporary), temporary.tables[0]) == (False, ())
    saved = [read(text, columns="program,hours", keeps_columns=True).answers_to_save]
    assert days(read(text, saved=saved)) == ["MO"]
    assert days(read(text, saved=saved, columns="program,-,hours")) == ["TU"]


def test_too_many_values_are_refused_unless_all_others_have_one_meaning():
    text = "Course,Hours\n" + "".join(f"Art {number},Mo 8-9\n" for number in range(801))
    with pytest.raises(InvalidImportFile, match="more than 800 values"):
        read(text, "Course:Art 1=skip")
    assert len(read(text, "Course:Art 1=skip", "Course:*=nothing").answers_to_save.meanings) == 2


def test_meanings_apply_once_without_a_log():
    imported = read(TYPES, "Type:Taller=lab", saved=None)
    assert (labs(imported), imported.answers_to_save) == (["Zoo"], None)
    assert imported.answer_notes[0].code == "answers_not_kept"


def test_summary_groups_many_problems_by_cause(capsys):
    rows = "".join(f"Art {number},8-9,{date(2020, 1, 1) + timedelta(number // 2)}\n" for number in range(200))
    imported = read("Course,Hours,Date\n" + rows)
    print_value_summary(imported, imported.row_errors, shows_all=False)
    output = capsys.readouterr().out
    assert output.count("outside the term") == 6
    assert "(values: 94, rows: 188)" in output


def test_columns_that_may_change_a_booking_come_before_amounts():
    text = "Fee,Credits,Course,Hours,Campus,Status,Email\n$5,3,Art,Mo 8-9,North,Open,ana@example.edu\n"
    columns = read(text + "$9,4,Law,Tu 8-9,South,Held,eva@example.edu\n").column_table.by_priority
    assert [column.name for column in columns] == ["Email", "Status", "Campus", "Course", "Hours", "Fee", "Credits"]


def test_value_that_no_row_has_is_a_note_and_applies_to_later_lists():
    imported = read(TYPES, "Type:Campo=lab")
    assert (len(imported.requests), [note.code for note in imported.notes]) == (3, ["absent_value"])
    assert labs(read(TYPES + "Bio,Campo,Th 8-9\n", saved=[imported.answers_to_save])) == ["Bio"]


LIVE = "Paper,Part,Type,Live,Hours\nArt,1,Taller,Y,Mo 8-9\nLaw,2,Clase,N,Tu 8-9\n"
PAPER = [("Paper", "program"), ("Part", "program")]


def rearranged(text, *titles):
    """Return a list with these columns. New ones have the same text in every row."""
    header, *rows = (line.split(",") for line in text.splitlines())
    lines = [titles, *([dict(zip(header, row, strict=True)).get(title, "x") for title in titles] for row in rows)]
    return "".join(",".join(line) + "\n" for line in lines)


@pytest.fixture
def saved():
    return [read(LIVE, "Type:Taller=lab", "Live:N=skip", roles=PAPER).answers_to_save]


@pytest.mark.parametrize(
    "titles",
    ["Campus Paper Part Type Live Hours", "Hours Live Type Part Paper", "Paper Part Type Live Hours a b c d e g"],
)
def test_answers_survive_added_and_moved_columns(saved, titles):
    imported = read(rearranged(LIVE, *titles.split()), saved=saved)
    assert (labs(imported), len(imported.requests), imported.unusable_answers) == (["Art 1"], 1, [])


def test_answers_for_a_missing_column_are_kept_for_its_return(saved):
    without = read(rearranged(LIVE, "Paper", "Part", "Live", "Hours"), "Live:M=skip", saved=saved)
    assert (without.answer_notes[0][:2], without.unusable_answers) == (("missing_column", ("Type",)), [])
    assert without.answers_to_save.header == saved[0].header
    assert labs(read(LIVE, saved=[without.answers_to_save])) == ["Art 1"]


@pytest.mark.parametrize(
    ("title", "answer"),
    [("Live", {"values": ["Live:N=nothing"]}), ("Part", {"roles": [("Part", "-")]})],
)
def test_missing_column_that_selects_or_names_rows_needs_a_decision(saved, title, answer):
    text = rearranged(LIVE, *({"Paper", "Part", "Type", "Live", "Hours"} - {title}))
    assert [note.values for note in read(text, saved=saved).unusable_answers] == [(title,)]
    withdrawn = read(text, *answer.get("values", ()), roles=answer.get("roles", ()), saved=saved)
    assert withdrawn.unusable_answers == read(text, saved=[withdrawn.answers_to_save]).unusable_answers == []


@pytest.mark.parametrize("has_table", [True, False])
def test_missing_column_of_hours_needs_a_decision(saved, has_table):
    registrar = TableRegistrar()
    if has_table:
        registrar.load(LIVE, **dict(PAPER))  # a guessed role stops only a list that has bookings
    else:
        registrar.change(saved[0]._replace(tables=()))
    text = rearranged(LIVE, "Paper", "Part", "Type", "Live")
    reader = ListReader.for_term(registrar.history, None, TERM)
    undecided = reader.read(text.encode(), FACULTIES, ReadOptions(1))
    assert [note.values for note in undecided.unusable_answers] == [("Hours",)]
    assert registrar.answer(text, Hours="-").unusable_answers == registrar.answer(text).unusable_answers == []


def test_role_passes_to_a_renamed_column(saved):
    text = LIVE.replace("Part", "Unit")
    assert read(text, saved=saved).unusable_answers
    saved = [read(text, roles=[("Unit", "program")], saved=saved).answers_to_save]
    assert (labs(imported := read(text, saved=saved)), imported.unusable_answers) == (["Art 1"], [])


def test_answer_for_a_repeated_title_survives_an_added_column():
    text = "Course,Type,Type,Hours\nArt,P,T,Mo 8-9\nLaw,T,P,Tu 8-9\n"
    saved = [read(text, "Type 3:P=lab").answers_to_save]
    assert labs(read("".join(f"x,{line}\n" for line in text.splitlines()), saved=saved)) == ["Law"]


def test_list_of_exams_keeps_its_own_answers():
    classes = "Course,Section,Type,Live,Hours\nArt,A,P,Y,Mo 8-9\nLaw,A,T,N,Tu 8-9\n"
    exams = "Course,Section,Type,Date,Hours\nArt,A,P,2026-12-15,8-9\nLaw,A,T,2026-12-16,8-9\n"
    saved = [read(classes, "Type:P=lab", "Live:N=skip").answers_to_save]
    assert (labs(first := read(exams, saved=saved)), first.unusable_answers) == ([], [])
    saved = with_saved_answers(saved, read(exams, "Type:T=lab", saved=saved).answers_to_save)
    assert (labs(read(classes, saved=saved)), labs(read(exams, saved=saved))) == (["Art"], ["Law"])


def test_answers_without_titles_apply_to_an_identical_header_and_then_get_them():
    digest = sha256(b"paper\npart\ntype\nlive\nhours").hexdigest()[:32]
    meanings = (("Type", "clase", "nothing"), ("Type", "taller", "lab"))
    stored = ImportAnswersSaved(digest, (1,), "program,program,-,-,hours", meanings)
    imported = read(LIVE, saved=[stored])
    later = read(rearranged(LIVE, "Hours", "Campus", "Paper", "Part", "Type"), saved=[imported.answers_to_save])
    assert labs(imported) == labs(later) == ["Art 1"]


@pytest.mark.parametrize(("title", "name"), [("Zahl", "Zahl 4"), ("", "4")])
def test_role_stays_with_the_second_of_two_columns_with_one_title(title, name):
    text = f"Course,{title},Hours,{title},Kind\nArt,5,Mo 8-9,30,T\n"
    first = read(text, roles=[(name, "seats")])
    assert first.requests[0].fit.seats == 30
    assert read(text, saved=[first.answers_to_save]).requests[0].fit.seats == 30
