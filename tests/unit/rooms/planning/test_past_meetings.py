"""A changed row gives its booking no meeting on a day that is over."""

from collections.abc import Callable

import pytest

from tests.unit.rooms.planning.office import WEEKS, Office, dated, ranged

LAW = ranged("Law", "Fr 8-10")
Spelling = Callable[..., str]

each_spelling = pytest.mark.parametrize("spell", [ranged, dated])


def weeks_of_art(office: Office) -> list[int]:
    return [week for week in WEEKS if office.times("Art", week)]


@each_spelling
@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        pytest.param([8], [5, 6, 7], [6, 7], id="event starts earlier"),
        pytest.param(range(7, 11), range(3, 11), [6, 7, 8, 9, 10], id="coming class starts earlier"),
        pytest.param(range(3, 11), range(1, 9), [3, 4, 5, 6, 7, 8], id="running class starts earlier"),
        pytest.param(range(3, 11), range(1, 5), [3, 4, 5], id="running class is over"),
        pytest.param(range(1, 5), range(1, 9), [1, 2, 3, 4, 6, 7, 8], id="finished class is extended"),
    ],
)
def test_new_dates_apply_from_today(
    office: Office, spell: Spelling, old: range, new: range, expected: list[int]
) -> None:
    office.send(spell("Art", "Tu 8-10", old) + LAW)
    office.advance(6)
    assert office.send(spell("Art", "Tu 8-10", new) + LAW) == ["changed", "unchanged"]
    assert weeks_of_art(office) == expected


@each_spelling
def test_class_that_has_not_met_skips_a_weekday_that_is_over(office: Office, spell: Spelling) -> None:
    office.send(spell("Art", "Th 8-10") + LAW)
    office.advance(1, "We")
    assert office.send(spell("Art", "Mo 8-10") + LAW) == ["changed", "unchanged"]
    assert [office.times("Art", week) for week in (1, 2)] == [[], ["Mo 8"]]


@each_spelling
@pytest.mark.parametrize(("old", "new"), [([8], [4]), ([7, 8, 9, 10], [1, 2, 3, 4])])
def test_booking_moves_into_the_past_only_with_whole_term(
    office: Office, spell: Spelling, old: list[int], new: list[int]
) -> None:
    office.send(spell("Art", "Tu 8-10", old) + LAW)
    office.advance(6)
    rows = spell("Art", "Tu 8-10", new) + LAW
    assert office.send(rows) == ["conflicting", "unchanged"]
    assert weeks_of_art(office) == old
    assert office.send(rows, "--whole-term") == ["changed", "unchanged"]
    assert weeks_of_art(office) == new


def test_replacement_of_a_booking_that_has_not_met_books_no_past(office: Office) -> None:
    header = "Course,Section,Students,Hours,Weeks,Classrooms\n"
    office.send("Art,1,20,Tu 8-10,7-10,1\n", header=header)
    office.advance(6)
    assert office.send("Art,1,20,Tu 8-10,1-4,2\n", header=header) == ["conflicting"]
    assert weeks_of_art(office) == [7, 8, 9, 10]


def test_finished_class_leaves_its_coming_exam_alone(office: Office) -> None:
    office.advance(6)
    office.send(dated("Art", "Fr 8-10", [10]), "--list", "exams")
    assert office.send(dated("Art", "Mo 9-11", [5]) + ranged("Law", "Mo We 8-10", (1, 4))) == ["new", "new"]
    assert office.times("Art", 10) == ["Fr 8"]
