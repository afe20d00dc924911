"""Starts such as `0930` without an end."""

import pytest

from ops.lists.answers.meanings import Answers
from ops.lists.files.diagnostics import InvalidImportFile
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from projections.rooms.domain.meeting_times import hour_texts

HEADER = "Course,Students,Day,Start,Duration\n"
ROWS = "Law,20,Mo,0930,90\nArt,20,Tu,930,60\nMusic,20,We,1400,45\n"
HOURS = ["MO 09:30-11:00", "TU 09:30-10:30", "WE 14:00-14:45"]
CHOSEN = Answers(roles=[("Start", "from")])


def read(text, answers=None, **options):
    return read_list(text.encode(), ListOptions("T", {1: "Arts"}, faculty_id=1, **options), answers)


def hours(parsed):
    return [text for request in parsed.requests for text in hour_texts(request.fit.hours)]


def warnings(parsed):
    return [str(note) for note in parsed.notes if note.code == "compact_start"]


@pytest.mark.parametrize("options", [{"answers": CHOSEN}, {"columns": "program,seats,days,from,duration"}])
def test_number_is_a_start_in_a_chosen_column(options):
    parsed = read(HEADER + ROWS, **options)
    assert (hours(parsed), warnings(parsed)) == (HOURS, [])


def test_number_is_a_start_only_with_a_duration():
    text = "Course,Students,Day,Start\nLaw,20,Mo,0930\n"
    assert hours(read(text, answers=CHOSEN, duration=90)) == HOURS[:1]
    with pytest.raises(InvalidImportFile, match="an end or a duration"):
        read(text, answers=CHOSEN)


@pytest.mark.parametrize("title", ["Start", "Time"])
def test_guessed_column_gets_a_warning(title):
    parsed = read(HEADER.replace("Start", title) + ROWS)
    assert (len(parsed.requests), hours(parsed)) == (3, [])
    assert f'--column "{title}=from"' in warnings(parsed)[0]


def test_refusal_names_the_option():
    with pytest.raises(InvalidImportFile, match='--column "Start=from"'):
        read("Course,Day,Start,Duration\nLaw,Mo,0930,90\n")


def test_number_among_clock_times_is_unclear_until_the_role_is_chosen():
    text = HEADER + ROWS.replace("930", "9:30")
    parsed = read(text)
    assert (hours(parsed), len(parsed.skipped_rows)) == (HOURS[:2], 1)
    assert [column.name for column in parsed.column_table.columns if column.needs_choice] == ["Start"]
    assert hours(read(text, answers=CHOSEN)) == HOURS


@pytest.mark.parametrize("start", ["0975", "2500", "130", "9"])
def test_impossible_or_ambiguous_start_is_unclear(start):
    parsed = read(f"{HEADER}{ROWS}Dance,20,Th,{start},60\n", answers=CHOSEN)
    assert [row.program for row in parsed.skipped_rows] == ["Dance"]


@pytest.mark.parametrize(
    ("answers", "columns", "expected"),
    [(CHOSEN, None, HOURS), (Answers(keeps_columns=True), "program,seats,days,from,duration", HOURS), (None, None, [])],
)
def test_later_list_is_read_like_the_first(answers, columns, expected):
    first = read(HEADER + ROWS, answers=answers, columns=columns, saved_answers=[])
    later = read(HEADER + ROWS, saved_answers=[first.answers_to_save])
    assert (hours(later), warnings(later)) == (expected, warnings(first))


@pytest.mark.parametrize("text", ["Course,Day,Start,End\nLaw,Mo,0930,1100\n", "Course,Students,Start\nLaw,20,2026\n"])
def test_no_warning_for_a_start_with_an_end_or_for_a_year(text):
    assert warnings(read(text)) == []
