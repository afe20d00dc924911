"""The links from corrections to closures: the format level that they need, and their audit."""

import pytest

from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import BAD_FIELD, Change, ClosurePart
from projections.rooms.directory.format_levels import SIXTH_LEVEL
from tests.unit.rooms.driver import with_format_level
from tests.unit.rooms.fall_campus import FALL, MO_WE, TWO_WEEKS, FallCampus, october

ONE_DAY = FALL.periods(october(13), october(13))
LATER_DAY = FALL.periods(october(27), october(27))
MOVE = (Change(1, "Algebra", "A-2", "A-3"),)


@pytest.fixture
def campus():
    campus = FallCampus(40, 40, 40)
    campus.book("Algebra", *MO_WE)
    campus.do(campus.command(changes=(Change(1, "Algebra", "A-1", "A-2"),)))
    campus.close("A-1", TWO_WEEKS)
    campus.outer = campus.batches[-1].last_seq
    campus.close("A-1", ONE_DAY)
    return campus


def outer_closure(campus, periods):
    return tuple(ClosurePart(campus.outer, ("A-1",), *period) for period in periods)


@pytest.mark.parametrize(
    ("fields", "link", "periods", "problem"),
    [
        ({"reopens": ("A-1",), "at": TWO_WEEKS}, "lifts", TWO_WEEKS, "still needs it"),
        ({}, "lifts", TWO_WEEKS, "stays closed"),
        ({}, "lifts", LATER_DAY, "not in force"),
        ({"closes": ("A-1",), "at": LATER_DAY}, "restores", LATER_DAY, "never had"),
        ({}, "restores", LATER_DAY, "stays open"),
        ({"changes": MOVE, "vacates": ("A-1",)}, "lifts", (), "no section leaves"),
        ({"changes": MOVE, "refills": ("A-1",)}, "lifts", (), "no section enters"),
    ],
)
def test_the_audit_reports_a_wrong_link(campus, fields, link, periods, problem):
    campus.do(campus.command(**fields, **{link: outer_closure(campus, periods)}))
    violations = check_rooms(campus.batches)
    assert {violation.rule for violation in violations} == {"closure"}
    assert problem in str(violations)


def test_the_audit_reports_links_below_format_level_7(campus):
    violations = check_rooms(with_format_level(campus.batches, SIXTH_LEVEL))
    assert {violation.rule for violation in violations} == {"activation"}


def test_the_primary_refuses_links_below_format_level_7(monkeypatch):
    monkeypatch.setattr(FallCampus, "format_level", SIXTH_LEVEL)
    campus = FallCampus(40, 40)
    campus.book("Algebra", *MO_WE)
    campus.close("A-2", TWO_WEEKS)
    lifts = (ClosurePart(campus.batches[-1].last_seq, ("A-2",)),)
    assert campus.do(campus.command(reopens=("A-2",), lifts=lifts)).code == BAD_FIELD
