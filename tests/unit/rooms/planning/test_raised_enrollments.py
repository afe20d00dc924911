"""An enrollment that was raised by hand covers the list's smaller numbers."""

import pytest

from tests.unit.rooms.planning.office import day, ranged


def art(students, hours="Mo 8-10"):
    return ranged("Art", hours, students=students)


def sizes(office):
    return [meeting.size for meeting in office.meetings("Art")]


@pytest.mark.parametrize("listed", [15, 27])
def test_smaller_number_is_no_conflict_until_the_list_is_made_to_win(office, listed):
    office.send(art(20))
    office.change("Art", "--seats", 40)
    seq = office.campus.history.seq
    assert office.send(art(listed)) == ["unchanged"]
    assert (office.status, office.campus.history.seq) == (0, seq)
    assert office.send(art(listed, "Tu 8-10")) == ["changed"]
    assert set(sizes(office)) == {40}
    office.send(art(listed, "Tu 8-10"), "--replace")
    assert set(sizes(office)) == {listed}


@pytest.mark.parametrize(("edited", "listed"), [(28, 45), (15, 10), (15, 18)])
def test_larger_number_and_lowered_enrollment_conflict(office, edited, listed):
    office.send(art(20))
    office.change("Art", "--seats", edited)
    assert office.send(art(listed)) == ["conflicting"]
    assert set(sizes(office)) == {edited}


@pytest.mark.parametrize("hours", ["Mo 8-10", "Tu 8-10"])
def test_raised_date_stays_while_the_others_follow_the_list(office, hours):
    office.send(art(20))
    office.change("Art", "--seats", 80, "--on", day(6))
    office.advance(2, "Fr")
    assert office.send(art(45, hours)) == ["changed"]
    assert sizes(office) == [20, 20, 45, 45, 45, 80, 45, 45, 45, 45]
    assert all(meeting.seats >= meeting.size for meeting in office.meetings("Art"))
    assert office.send(art(25, hours)) == ["changed"]
    assert sizes(office)[4:7] == [25, 80, 25]
