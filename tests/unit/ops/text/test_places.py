"""A place names its building once."""

import pytest

from ops.text.places import Place, place_in_words, split_place


@pytest.mark.parametrize(
    ("rooms", "expected"),
    [
        ([("204", "Science"), ("310", "Library"), ("205", "Science")], "204, 205 (Science); 310 (Library)"),
        ([("Science Centre 204", "Science Centre")], "Science Centre 204"),
        ([("B01-C02", "B01"), ("a1", "A")], "B01-C02, a1"),
        ([("Hall 2", "A"), ("210", "1")], "Hall 2 (A); 210 (1)"),
        ([("204", "Campus")], "204"),
    ],
)
def test_building_is_added_unless_the_name_has_it(rooms, expected):
    assert place_in_words(Place(*room) for room in rooms) == expected
    assert "".join(room + text for room, text in split_place(Place(*room) for room in rooms)) == expected
