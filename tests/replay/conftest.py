"""Fixtures of the replay tests."""

from functools import cache
from operator import call

import pytest


@pytest.fixture(scope="module")
def check_once(pytestconfig):
    """A function that checks a history only once, however many tests need its coverage."""
    # The coverage tests do not run with other seeds, whose histories could fill the memory.
    return call if pytestconfig.getoption("seeds") else cache(call)
