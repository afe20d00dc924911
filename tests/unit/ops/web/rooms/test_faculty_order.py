"""The order of faculties in lists and selects."""

from ops.config.sample_faculties import sample_faculty_names
from ops.web.views.faculty_order import ordered_faculties
from projections.rooms.history.store import RequestHistory

SAMPLES = {faculty_id: sample_faculty_names()[faculty_id].name for faculty_id in (1, 2)} | {11: "Facultad 11"}


def test_sample_faculties_alone_keep_their_order():
    assert list(ordered_faculties(SAMPLES, RequestHistory())) == [1, 2, 11]


def test_unused_sample_faculties_follow_real_and_used_ones():
    history = RequestHistory()
    history.faculties[1] = SAMPLES[1]
    names = ordered_faculties(SAMPLES | {12: "Zoology", 13: "Ética"}, history)
    assert list(names.values()) == ["Ética", "Ingeniería", "Zoology", "Ciencias", "Facultad 11"]


def test_unused_sample_faculties_are_hidden_once_an_added_one_is_used():
    history, added = RequestHistory(), {12: "Zoology", 13: "Artes"}
    history.directory.faculties.update(added)
    history.faculties[1] = SAMPLES[1]
    assert list(ordered_faculties(SAMPLES | added, history)) == [13, 1, 12, 2, 11]
    history.faculties[12] = added[12]
    assert list(ordered_faculties(SAMPLES | added, history)) == [13, 1, 12]
    assert list(ordered_faculties({2: SAMPLES[2]}, history)) == [2], "a coordinator keeps their only faculty"
