"""Naming a class's future instructors again gives them all its coming meetings."""

import pytest

from tests.laws.campus import run_command
from tests.unit.rooms.planning.office import day

ANA, BO, TOM = "ana@example.edu", "bo@example.edu", "tom@example.edu"


def accounts(*people):
    return [word for person in people for word in ("--account", person)]


def hand_over_in_week_6(office, *successors):
    office.run("request", "Art", 1, 0, "--faculty", 1, "--when", "We 8-10", *accounts(BO), "--transaction-id", "art")
    office.run("change", "art", "--from", day(6), *accounts(*successors))
    office.advance(3)


def instructors(office):
    return [meeting.people for meeting in office.meetings("Art")]


@pytest.mark.parametrize("successors", [(ANA,), (ANA, TOM)])
def test_future_instructors_take_over_from_today(office, successors):
    hand_over_in_week_6(office, *successors)
    office.run("change", "art", *accounts(*successors))
    assert instructors(office) == [(BO,)] * 2 + [successors] * 8


def test_accounts_that_are_written_back_with_another_change_keep_the_handover(office):
    hand_over_in_week_6(office, ANA)
    outcome = run_command("change", "art", "--seats", 28, *accounts(ANA))
    assert instructors(office) == [(BO,)] * 5 + [(ANA,)] * 5
    assert f"{BO} still teaches" in outcome.stdout + outcome.stderr


def test_substitute_who_is_named_alone_teaches_every_meeting(office):
    office.run("request", "Art", 1, 0, "--faculty", 1, "--when", "We 8-10", "--transaction-id", "art")
    office.run("change", "art", "--on", day(2, "We"), *accounts(ANA))
    office.run("change", "art", "--on", day(3, "We"), *accounts(BO))
    office.run("change", "art", *accounts(ANA))
    assert instructors(office) == [(ANA,)] * 10
