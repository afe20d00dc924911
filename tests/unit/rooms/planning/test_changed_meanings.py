"""Adding, changing or dropping a meaning never books a row twice."""

import re
from functools import partial
from itertools import permutations

import pytest

from ops.lists.answers.meanings import Answers, parse_value_option
from tests.unit.rooms.planning.registrar import Registrar

LISTS = {
    "one row": "Course,Section,Type,Hours\nArt,A,P,Tu 8-9\nLaw,A,T,Fr 8-9\n",
    "two rows": "Course,Section,Type,Hours\nArt,A,T,Mo 8-9\nArt,A,P,Tu 8-9\n",
    "no sections": "Course,Type,Hours\nArt,T,Mo 8-9\nArt,P,Tu 8-9\nArt,P,Tu 10-11\n",
}
MEANINGS = (
    (),
    ("Type:P=lab",),
    ("Type:P=weeks:1,3,5,7",),
    ("Type:P=weeks:9-10",),
    ("Course:Art=text:Drawing",),
    ("Hours:Tu=text:We", "Type:P=lab"),
)


def send(registrar, text, values, **options):
    """Import a list with these meanings instead of the earlier ones, or without any answers if `values` is None."""
    answers = Answers() if values is None else Answers(tuple(map(parse_value_option, values)), forgets=True)
    registrar.read = partial(Registrar.read, registrar, answers=answers)
    return registrar.send(text, "", replaces=None, **options)


def booked(registrar):
    return sorted(
        (section.names, section.fit.hours, section.fit.weeks, placement.room == "lab")
        for section in registrar.sections()
        for placement in section.placements
    )


def assert_same_as_first_import(text, *steps, **options):
    registrar, fresh = (Registrar(has_dates=True) for _ in range(2))
    for values in steps:
        send(registrar, text, values, **options)
    send(fresh, text, steps[-1], **options)
    assert booked(registrar) == booked(fresh)
    assert not send(registrar, text, steps[-1], **options).rows_to_send


@pytest.mark.slow
@pytest.mark.parametrize("name", LISTS)
@pytest.mark.parametrize(("before", "after"), list(permutations(MEANINGS, 2)), ids=" ".join)
def test_other_meanings_leave_the_bookings_of_a_first_import(name, before, after):
    assert_same_as_first_import(LISTS[name], before, after)


@pytest.mark.parametrize("values", [MEANINGS[1], MEANINGS[4]])
def test_row_without_meeting_times_is_replaced(values):
    text = "Course,Classrooms,Type\nArt,1,P\nLaw,1,T\n"
    assert_same_as_first_import(text, (), values)
    assert_same_as_first_import(text, (), values, ())


@pytest.mark.parametrize("kind", ["P", "T"])
@pytest.mark.parametrize("values", MEANINGS[1:4])
def test_cross_listed_class_follows_its_meanings(kind, values):
    text = f"Course,Section,Type,Hours,XListings\nArt,A,{kind},Tu 8-9,K1\nLaw,A,P,Tu 8-9,K1\n"
    assert_same_as_first_import(text, (), values, cross_listed=True)
    assert_same_as_first_import(text, values, (), cross_listed=True)


@pytest.mark.parametrize("row", ["1,Art,P,Tu 8-9,", "2,Art,P,Tu 8-9,", "1,Art,P,Tu 8-9,9-10"])
def test_booking_of_a_skipped_row_is_missing(row):
    registrar, text = Registrar(), f"Faculty,Course,Type,Hours,Weeks\n1,Law,T,Mo 8-9,\n{row}\n"
    send(registrar, text, ())
    send(registrar, text, ["Type:P=skip"])
    assert registrar.kinds() == ["unchanged", "Art"]


def test_exam_does_not_replace_a_class_with_meanings():
    registrar = Registrar(has_dates=True)
    send(registrar, LISTS["one row"], ["Type:P=lab"])
    send(registrar, "Course,Section,Date,Hours\nArt,A,2026-12-15,8-9\n", ())
    assert registrar.kinds() == ["new", "Art A", "Law A"]


@pytest.mark.parametrize("values", MEANINGS[1:4])
def test_booking_from_an_early_release_follows_its_meanings(values):
    registrar = Registrar()
    registrar.send_as_released(LISTS["one row"], "")
    before = booked(registrar)
    send(registrar, LISTS["one row"], values)
    assert (registrar.kinds(), len(booked(registrar))) == (["changed", "unchanged"], 2)
    send(registrar, LISTS["one row"], ())
    assert booked(registrar) == before


@pytest.mark.parametrize("values", [MEANINGS[1], MEANINGS[2], MEANINGS[4], ("Type:P=skip",)])
def test_undo_restores_the_bookings_before_a_meaning(values):
    registrar, text = Registrar(has_dates=True), LISTS["one row"]
    send(registrar, text, ())
    before = booked(registrar)
    send(registrar, text, values, releases_missing=True)
    after = booked(registrar)
    assert not registrar.undo()
    assert booked(registrar) == before != after
    send(registrar, text, values, releases_missing=True)
    assert booked(registrar) == after


@pytest.mark.parametrize("values", [MEANINGS[1], MEANINGS[3]])
def test_row_whose_hours_change_with_its_meaning_is_booked_once(values):
    registrar, text = Registrar(has_dates=True), LISTS["one row"] + "Zoo,A,P,Th 8-9\n"
    send(registrar, text, ())
    send(registrar, text.replace("Tu 8-9", "We 10-11"), values)
    assert registrar.kinds() == ["changed", "unchanged", "changed"]
    send(registrar, text, ())
    assert (registrar.kinds(), len(booked(registrar))) == (["changed", "unchanged", "changed"], 3)


def test_separate_file_of_labs_leaves_the_lectures_alone():
    registrar, header = Registrar(), "Course,Section,Type,Hours\n"
    send(registrar, header + "Art,A,T,Mo 8-9\n", ())
    send(registrar, header + "Art,A,P,Tu 8-9\n", ["Type:P=lab"])
    assert len(booked(registrar)) == 2


def test_unclear_row_keeps_the_booking_that_a_meaning_renamed():
    registrar, text = Registrar(), LISTS["one row"]
    send(registrar, text, ["Course:Art=text:Drawing"])
    send(registrar, text.replace("Tu", "Xq"), (), releases_missing=True)
    assert registrar.names() == {"Drawing A", "Law A"}


def without_types(text):
    return re.sub(r"\b(Type|P|T),", "", text)


@pytest.mark.parametrize("name", LISTS)
@pytest.mark.parametrize("values", MEANINGS[1:4], ids=" ".join)
def test_list_without_the_column_keeps_what_its_meanings_gave(name, values):
    registrar = Registrar(has_dates=True)
    send(registrar, LISTS[name], values)
    before = booked(registrar)
    assert not send(registrar, without_types(LISTS[name]), None, releases_missing=True).rows_to_send
    assert (set(registrar.kinds()), booked(registrar)) == ({"unchanged"}, before)


@pytest.mark.parametrize("name", ["one row", "two rows"])
@pytest.mark.parametrize("values", MEANINGS[1:4], ids=" ".join)
def test_list_without_the_column_moves_a_meeting_and_its_meaning_can_still_be_withdrawn(name, values):
    registrar, fresh, plain = (Registrar(has_dates=True) for _ in range(3))
    moved = LISTS[name].replace("Tu 8-9", "We 10-11")
    send(registrar, LISTS[name], values)
    send(registrar, without_types(moved), None)
    send(fresh, moved, values)
    assert booked(registrar) == booked(fresh)
    registrar.read = partial(Registrar.read, registrar, answers=Answers([parse_value_option("Type:P=nothing")]))
    registrar.send(moved, "", replaces=None)
    send(plain, moved, None)
    assert booked(registrar) == booked(plain)


def test_list_without_the_column_keeps_the_lab_of_a_row_without_meeting_times():
    registrar = Registrar()
    send(registrar, "Course,Type,Seats\nArt,P,10\n", ["Type:P=lab"])
    assert not send(registrar, "Course,Seats\nArt,10\n", None).rows_to_send


def test_denied_lab_is_not_retried_as_a_classroom():
    registrar = Registrar()
    registrar.send("Course,Section,Labs,Seats,Hours\nArt,A,1,900,Tu 8-9\n", "")
    send(registrar, "Course,Section,Hours\nArt,A,Tu 8-9\n", None, again=True)
    assert registrar.kinds() == ["unplaced"]


def test_one_row_for_a_lecture_and_its_lab_is_a_conflict():
    registrar = Registrar()
    send(registrar, LISTS["two rows"], ["Type:P=lab"])
    before = booked(registrar)
    send(registrar, "Course,Section,Hours\nArt,A,Mo Tu 8-9\n", None, releases_missing=True)
    assert (registrar.kinds(), booked(registrar)) == (["conflicting"], before)
