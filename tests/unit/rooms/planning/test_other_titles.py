"""An imported cross-listed class keeps the title of each of its sections."""

import pytest

from projections.rooms.domain.section_titles import OTHER_TITLES, section_title
from projections.rooms.queries.notices import is_visible
from tests.unit.rooms.planning.office import day

pytestmark = pytest.mark.slow

HEADER = "Course,Section,Title,Students,Hours,Taught with\n"


def row(course, title, code="K17", hours="Mo 8-10"):
    return f"{course},1,{title},10,{hours},{code}\n"


ART, BIO, LAW = row("Art", "Drawing"), row("Bio", "Anatomy"), row("Law", "Drawing")


def send(office, rows, *options):
    return office.send(rows, "--cross-listed", *options, header=HEADER)


def titles(office, course="Art"):
    booking = office.booking(course, day(10))
    return {name: section_title(booking.requirements, name) for name in booking.names}


def stored_text(office, course="Art"):
    return dict(office.booking(course, day(10)).requirements.details).get(OTHER_TITLES)


def test_titles_follow_whole_and_partial_lists(office):
    send(office, ART + BIO + LAW)
    assert stored_text(office) == "Bio 1: Anatomy"
    send(office, row("Law", "Evidence: I | II"))
    assert titles(office) == {"Art 1": "Drawing", "Bio 1": "Anatomy", "Law 1": "Evidence: I / II"}
    booking = office.booking("Art", day(10))
    assert not is_visible(booking.step_at(booking.revision_seqs[-1]).effect())
    office.send("Art,1,12,Mo 8-10\n", header="Course,Section,Students,Hours\n")
    send(office, ART)
    send(office, LAW)
    assert stored_text(office) == "Bio 1: Anatomy"
    send(office, ART + row("Bio", "Drawing") + LAW)
    assert stored_text(office) is None


def test_divided_class_keeps_no_title_of_a_former_member(office):
    send(office, ART + BIO)
    send(office, row("Art", "Drawing", "") + row("Bio", "Anatomy", "", "Mo 14-16"), "--release-missing")
    assert (titles(office), titles(office, "Bio")) == ({"Art 1": "Drawing"}, {"Bio 1": "Anatomy"})
    assert stored_text(office) is stored_text(office, "Bio") is None


def test_title_that_does_not_fit_is_left_out(office):
    send(office, ART + row("Bio", "a" * 199) + row("Law", "Evidence"))
    assert stored_text(office) == "Law 1: Evidence"
