"""A rescheduled meeting gets the instructors of its row, and an added weekday those of its class."""

import pytest

from tests.unit.rooms.planning.office import HEADER, dated, day, ranged
from tests.unit.rooms.planning.registrar import ANA, BO, CY

ACCOUNTS = HEADER.replace("\n", ",accounts\n")
MOVED = day(4, "We")


def taught_by(account, rows):
    return rows.replace("\n", f",{account}\n")


def send(office, weekly, make_up=None, *options):
    rows = taught_by(weekly, ranged("Art", "Mo 8-10", room="Small"))
    if make_up is not None:
        rows += taught_by(make_up, dated("Art", "We 14-16", [4], room="Medium"))
    return office.send(rows, "--keep-rooms", *options, header=ACCOUNTS)


def people(office, *days):
    return [meeting.people for each in days for meeting in office.meetings("Art", each)]


def reschedule(office):
    office.reschedule("Art", day(4), f"{MOVED} 14-16")


def test_rescheduled_meeting_follows_the_instructor_of_its_row(office):
    send(office, ANA)
    reschedule(office)
    assert send(office, ANA, BO) == ["unchanged", "changed"]
    assert people(office, MOVED, day(5)) == [(BO,), (ANA,)]
    send(office, CY, BO)
    assert (people(office, MOVED, day(5)), office.status) == ([(BO,), (CY,)], 0)
    send(office, CY, ANA)
    assert people(office, MOVED, day(5)) == [(ANA,), (CY,)]
    office.run("undo-import", "--yes")
    assert people(office, MOVED, day(5)) == [(BO,), (CY,)]


def test_row_without_an_account_leaves_the_meeting_to_its_class(office):
    send(office, ANA)
    reschedule(office)
    assert send(office, ANA, "") == ["unchanged", "unchanged"]
    assert people(office, MOVED) == [(ANA,)]


@pytest.mark.parametrize("is_moved_first", [True, False])
def test_substitute_keeps_a_rescheduled_meeting_unless_the_list_wins(office, is_moved_first):
    send(office, ANA)
    if is_moved_first:
        reschedule(office)
    office.change("Art", "--on", MOVED if is_moved_first else day(4), "--account", CY)
    if not is_moved_first:
        reschedule(office)
    send(office, ANA, BO)
    assert people(office, MOVED) == [(CY,)]
    send(office, ANA, BO, "--replace")
    assert people(office, MOVED) == [(BO,)]


def test_added_weekday_gets_the_instructors_of_its_week(office):
    rows = taught_by(ANA, ranged("Art", "Mo 8-10")) + taught_by(BO, ranged("Art", "Th 8-10"))
    office.send(rows, header=ACCOUNTS)
    office.change("Art", "--when", "Mo Th Fr 8-10")
    assert people(office, day(3), day(3, "Th"), day(3, "Fr")) == [(ANA,), (BO,), (ANA, BO)]


def test_added_weekday_follows_a_handover(office):
    rows = taught_by(ANA, ranged("Art", "Mo 8-10", (1, 5))) + taught_by(BO, ranged("Art", "Mo 8-10", (6, 10)))
    office.send(rows, header=ACCOUNTS)
    office.change("Art", "--when", "Mo Fr 8-10")
    assert people(office, day(3, "Fr"), day(8, "Fr")) == [(ANA,), (BO,)]
