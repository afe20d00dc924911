"""Random operations on dated bookings agree with a naive model. `tests.property.bookings.histories` runs many more."""

from collections import Counter

import pytest

from tests.property.bookings import edits
from tests.property.bookings.histories import HISTORY_LENGTH, WEIGHTS, History, play

SEEDS = (*range(20), 100826, 101047, 101073)
"""The last three reach rare cases: a series that ends in a break, a moved meeting, and a room used by another term."""


@pytest.mark.slow
def test_random_booking_operations_match_the_reference_model():
    succeeded = Counter()
    for seed in SEEDS:
        history = History(seed)
        with history.reporting_failures():
            succeeded += play(history, HISTORY_LENGTH)
    assert set(succeeded) == set(WEIGHTS), "some kinds of operation never succeed, so they are not tested"


@pytest.mark.slow
def test_ten_edits_of_one_booking_match_the_reference_model():
    succeeded = Counter()
    for seed in range(2 * len(edits.STORED_BOOKINGS)):
        history = edits.EditHistory(seed)
        with history.reporting_failures():
            succeeded += play(history, edits.HISTORY_LENGTH)
    assert set(succeeded) == set(edits.KINDS), "some kinds of operation never succeed, so they are not tested"
    assert succeeded["stored_booking"] == len(edits.STORED_BOOKINGS)
