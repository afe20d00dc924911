"""Reimporting a file does not duplicate requests if a spreadsheet has reformatted its section names."""

import pytest

from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from projections.rooms.commands import Answer, Reserve
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.preview import ImportPreview
from tests.unit.rooms.driver import Driver

TERM = "2025-2"


@pytest.fixture
def send():
    """Return a function that imports rows, and returns their requests and the term's number of allocations."""
    driver, programs = Driver(RoomsMachine(default_catalog())), {}
    driver.begin_epoch()

    def send(*rows):
        data = "\n".join(("Course;Group;Hours;Room", *rows)).encode()
        inventory, machine = driver.machine.inventory, driver.machine.fresh()
        machine.restore(driver.machine.to_plain())
        preview = ImportPreview(machine, driver.batches[-1].last_seq, driver.now_us, {1: "Artes"})
        rows = preview.preview_rows(read_list(data, ListOptions(TERM, {1: "Artes"}, faculty_id=1)).requests, TERM)
        requests = [row.request for row in rows]
        for request in requests:
            program_id = programs.setdefault(request.program, len(programs) + 1)
            driver.do(
                Reserve(request.transaction_id, 1, "Artes", program_id, request.program, TERM, 1, 0, fit=request.fit)
            )
            driver.do(Answer(request.transaction_id, 1, accept=True))
        return [request[:7] for request in requests], len(list(inventory.confirmed_outcomes(inventory.terms[TERM])))

    return send


@pytest.mark.parametrize(
    ("first", "second"),
    [("Art;01", "Art;1"), ("Art;1", "Art;001"), ("Art;A", "Art;a"), ("Art;T01", "Art;t1"), ("0457;1", "457;1.00")],
)
def test_reimporting_a_section_with_another_spelling_creates_no_new_request(send, first, second):
    first_import = send(f"{first};Mo 8-10;R1", f"{first};Mo 9-11;R2")
    assert first_import[1] == 2
    assert send(f"{second};Mo 8-10;R1", f"{second};Mo 9-11;R2") == first_import


def test_two_spellings_of_a_section_name_in_one_file_are_separate_sections(send):
    send("Art;A;Mo 8-10")
    requests, allocations = send("Art;A;Mo 8-10", "Art;a;Mo 8-10")
    assert ([request[6].group for request in requests], allocations) == (["A", "a"], 2)
    assert send("Art;a;Mo 8-10") == ([(2, *requests[1][1:])], 2)


def test_sections_with_different_numbers_are_not_treated_as_respellings(send):
    send("Art;1.5;Mo 8-10", "Law;10;Mo 8-10")
    assert send("Art;1.05;Mo 8-10", "Law;1;Mo 8-10")[1] == 4


def test_edited_row_reuses_the_stored_section_spelling_and_is_sent_once(send):
    send("Art;01;Mo 8-10")
    edited_import = send("Art;1;Tu 8-10")
    assert (edited_import[0][0][6].group, edited_import[1]) == ("01", 2)
    assert send("Art;1;Tu 8-10") == send("Art;01;Tu 8-10") == edited_import
