"""Reimporting rows with additional columns recognizes the rooms that they got in the earlier import."""

import pytest

from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from projections.rooms.commands import Answer, Reserve
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from projections.rooms.planning.preview import ImportPreview
from tests.unit.rooms.driver import Driver

TERM, FACULTIES = "2025-2", {1: "Science"}


def superseded(first_csv, second_csv):
    """Import the first file, and return how many allocations each request of the second one would replace."""
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    old_requests, new_requests = (
        read_list(text.encode(), ListOptions(TERM, FACULTIES, faculty_id=1)).requests
        for text in (first_csv, second_csv)
    )
    for request in old_requests:
        driver.do(Reserve(request.transaction_id, 1, "Science", 1, request.program, TERM, 1, 0, fit=request.fit))
        driver.do(Answer(request.transaction_id, 1, accept=True))
    preview = ImportPreview(driver.machine, driver.batches[-1].last_seq, driver.now_us, FACULTIES)
    return [len(row.former) for row in preview.preview_rows(new_requests, TERM)]


def test_reimport_supersedes_courses_that_were_merged_before():
    text = "Subj,{},Sec,Hours\nBIOL,1400,A,Mo 8-10\nBIOL,2300,A,Tu 8-10\n"
    assert superseded(text.format("Unknown"), text.format("#")) == [1, 1]


def test_reimport_supersedes_rows_that_are_now_one_section():
    text = "Course,{},Hours\nArt,7,Mo 8-10\nArt,7,Tu 8-10\n"
    assert superseded(text.format("Unknown"), text.format("CRN")) == [2]


@pytest.mark.parametrize(
    "row",
    [
        "Law 2,A,30,Mo We 8-10",
        "Art 2,B,30,Mo We 8-10",
        "Art 2,A,20,Mo We 8-10",
        "Art 2,A,30,Mo 8-10",
        "Art 2,A,30,Mo We 8-10\nArt,B,30,Fr 8-10",
    ],
)
def test_reimport_of_a_different_course_supersedes_nothing(row):
    header = "Course,Sec,Students,Hours\n"
    assert not any(superseded(header + "Art,A,30,Mo We 8-10", header + row))
