"""A correction removes exactly its own keys from a term's packed list, even if their bytes also occur elsewhere."""

from __future__ import annotations

from random import Random

import pytest

from projections.rooms.domain.catalog import default_catalog
from projections.rooms.state.term import Term


@pytest.mark.parametrize("lengths", [(2,), (3,), (2, 3, 5)])
def test_removing_keys_leaves_the_others_in_order(lengths):
    random, catalog = Random(1), default_catalog()

    def keys(count):
        return list(dict.fromkeys(bytes(random.choices((2, 3), k=random.choice(lengths))) for _ in range(count)))

    for _ in range(300):
        term, stored, removed = Term("t", 1, catalog), keys(random.randint(0, 6)), keys(2)
        for key in stored:
            term._add_allocation_key(key)
        term._remove_allocation_keys(removed)
        assert list(term.allocation_keys()) == [key for key in stored if key not in removed]
