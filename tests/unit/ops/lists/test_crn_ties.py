"""A CRN decides between sections that are otherwise equal."""

import pytest

from ops.services.imports.row_matching import TermRequests
from tests.unit.rooms.planning.registrar import TERM, Registrar

HEADER = "CRN,Course,Students,Hours\n"


def rows(*crns, seats=20):
    return "".join(f"{crn},Law,{seats},Mo 8-10\n" for crn in crns)


def send(registrar, text, header=HEADER, **options):
    """Import a list, and return the rooms of each row by its id."""
    registrar.send(text, header, **options)
    ids = [line.partition(",")[0] for line in text.splitlines()]
    return {row_id: tuple(row.rooms) for row_id, row in zip(ids, registrar.report.rows, strict=True)}


@pytest.fixture
def registrar():
    return Registrar()


@pytest.mark.parametrize("prefix", ["", "7300", "x" * 70], ids=["small", "usual", "stored as a digest"])
def test_sections_keep_their_rooms_when_rows_are_sorted_added_and_dropped(registrar, prefix):
    first, second, third = (prefix + digit for digit in "123")
    rooms = send(registrar, rows(first, second))
    assert send(registrar, rows(second, first)) == rooms
    assert send(registrar, rows(third, second, first)).items() > rooms.items()
    assert registrar.kinds() == ["new", "unchanged", "unchanged"]
    assert send(registrar, rows(second), releases_missing=True) == {second: rooms[second]}
    assert registrar.rooms() == [f"Law 20 MO 08 {rooms[second][0]}"]


def test_changed_row_keeps_its_own_booking(registrar):
    rooms = send(registrar, rows(1, 2))
    assert send(registrar, rows(1, seats=21) + rows(2)) == rooms
    assert send(registrar, rows(2, 1, seats=22)) == rooms


def test_changed_crn_changes_nothing(registrar):
    rooms = send(registrar, rows(7001, 7002))
    seq = registrar.seq
    assert send(registrar, rows(7003, 7001), releases_missing=True) == {"7001": rooms["7001"], "7003": rooms["7002"]}
    assert registrar.seq == seq


def test_denied_section_takes_only_the_room_of_a_section_that_has_left(registrar):
    rooms = send(registrar, rows(1, 2, seats=80))
    assert rooms == {"1": ("large",), "2": ()}
    assert send(registrar, rows(2, seats=80) + rows(1, seats=81)) == rooms
    assert send(registrar, rows(2, 1, seats=80)) == rooms
    assert send(registrar, rows(2, seats=80), releases_missing=True) == {"2": ("large",)}


def test_released_section_stays_released(registrar):
    send(registrar, rows(1, 2))
    registrar.release(1)
    assert send(registrar, rows(2)) == {"2": ()}


def test_equal_sections_pass_to_another_faculty(registrar):
    header = "CRN,Faculty,Course,Hours\n"
    text = "1,{0},Law,Mo 8-10\n2,{0},Law,Mo 8-10\n3,1,Art,Tu 8-10\n"
    send(registrar, text.format(1), header)
    registrar.preview(text.format(2), header)
    assert registrar.kinds() == ["changed", "changed", "unchanged"]


def test_id_column_breaks_no_tie(registrar):
    header = HEADER.replace("CRN", "id")
    rooms = send(registrar, rows(1, 2), header, apart=True)
    assert send(registrar, rows(2, 1), header, apart=True) == {"2": rooms["1"], "1": rooms["2"]}


@pytest.mark.parametrize("seats", [20, 80], ids=["both booked", "one denied"])
def test_rooms_are_written_into_the_rows_with_their_crns(registrar, seats):
    send(registrar, rows(1, 2, seats=seats))
    parsed_file = registrar.read(HEADER + rows(2, 1, seats=seats))
    requests = parsed_file.requests
    matched = TermRequests(registrar.history, TERM).match_rows(parsed_file)
    matches = {match.row.transaction_id: match.booking for match in matched}
    assert [matches[request.transaction_id].origin.row_id for request in requests] == ["2", "1"]
