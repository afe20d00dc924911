import pytest

from tests.unit.rooms.directory.office import Office


@pytest.fixture
def office():
    office = Office()
    yield office
    office.verify()
