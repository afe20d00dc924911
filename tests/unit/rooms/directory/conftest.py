import pytest

from tests.unit.rooms.directory.office import Office


@pytest.fixture
def office():
    office = Office()
    office.raise_format_level()
    yield office
    office.verify()
