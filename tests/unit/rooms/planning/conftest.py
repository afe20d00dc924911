import pytest

from tests.unit.rooms.planning.office import opened_office


@pytest.fixture
def office():
    with opened_office() as opened:
        yield opened
