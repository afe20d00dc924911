"""Abbreviated transaction ids."""

import pytest

from ops.commands.terminal.abbreviations import abbreviate_ids, expand_abbreviated_id
from ops.errors import OperationError

FIRST = "362546fd-a4c2-4dc8-89f4-c8e34292d80a"
TWIN = "362546fd-a4ff-4dc8-89f4-c8e34292d80a"
OTHER = "74978b80-1c03-5261-874b-4fe6d9bd3aed"


def test_abbreviation_is_unique_among_all_known_ids():
    assert abbreviate_ids([FIRST, OTHER], [FIRST, TWIN, OTHER, OTHER]) == {FIRST: "362546fd-a4c", OTHER: "74978b80"}


def test_ids_chosen_by_users_are_neither_abbreviated_nor_expanded():
    known_ids = ["20260803-algebra", "enrollment-2026-17"]
    assert abbreviate_ids(known_ids, known_ids) == {known_id: known_id for known_id in known_ids}
    assert [expand_abbreviated_id(typed, known_ids) for typed in ("20260803", "enrollment")] == [
        "20260803",
        "enrollment",
    ]


def test_every_abbreviation_expands_to_its_id():
    known_ids = [FIRST, TWIN, OTHER, "74978b80", f"{FIRST}-2"]
    assert [
        expand_abbreviated_id(abbreviate_ids(known_ids, known_ids)[known_id], known_ids) for known_id in known_ids
    ] == known_ids


def test_exact_match_wins_over_a_prefix():
    assert expand_abbreviated_id("362546fd", [FIRST, TWIN, "362546fd"]) == "362546fd"


@pytest.mark.parametrize(("typed", "expected"), [("74978B80", OTHER), (OTHER[:-1], OTHER), ("74978b8", "74978b8")])
def test_prefix_needs_eight_characters_in_either_case(typed, expected):
    assert expand_abbreviated_id(typed, [FIRST, OTHER]) == expected


def test_ambiguous_prefix_is_refused_with_the_candidates():
    with pytest.raises(OperationError, match=f"ambiguous; 2 ids start with it:\n  {FIRST}\n  {TWIN}$"):
        expand_abbreviated_id("362546fd", [TWIN, OTHER, FIRST])
