"""A faculty's lists of classes and of exams never disturb each other, over a whole term."""

import pytest

from tests.laws.nightly_histories import NightlyHistory, opened_long_term
from tests.laws.nightly_lists import NightlyGenerator


@pytest.mark.slow
@pytest.mark.seeds(*range(30))
def test_random_history_of_two_lists(seed):
    with opened_long_term() as campus:
        history = NightlyHistory(campus, NightlyGenerator(seed).draw_lists())
        if history.failure:
            # Shrinking can drift to another fault, so the report has the original too.
            pytest.fail(f"{history.failure}\n\nAfter shrinking, {history.shrink().describe()}", pytrace=False)
