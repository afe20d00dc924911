"""`aulario import` keeps each list's answers under its name."""

from pathlib import Path

import pytest

from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import SEVENTH_LEVEL, SIXTH_LEVEL
from tests.laws.campus import run_command
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.planning.office import opened_office
from tests.unit.rooms.planning.registrar import OPERATOR

pytestmark = pytest.mark.slow

CLASSES = "Course,Students,Hours\nArt,20,Mo 8-10\nLaw,20,Tu 8-10\n"
WITH_SECTIONS = "Course,Section,Students,Hours\nArt,1,25,Mo 8-10\nLaw,1,25,Tu 8-10\n"
EVENING = "Course,Section,Students,Hours\nZoo,1,20,We 18-20\n"


def send(text, *options):
    Path("list.csv").write_text(text)
    outcome = run_command("import", "list.csv", "--faculty", 1, "--yes", "-o", "json", *options)
    assert outcome.status == 0, outcome
    return [row["change"] for row in outcome.rows]


def test_list_gets_a_name_and_the_columns_of_another_list_at_once():
    with opened_office() as office:
        send(CLASSES)
        send(EVENING, "--list", "evening")
        assert send(WITH_SECTIONS, "--list", "classes") == ["changed"] * 2
        assert send(WITH_SECTIONS, "--list", "classes") == ["unchanged"] * 2
        assert len(office.meetings("Art")) == 10


def test_upgraded_list_logs_its_answers_only_with_a_change(monkeypatch):
    monkeypatch.setattr(Driver, "format_level", SIXTH_LEVEL)
    with opened_office() as office:
        send(CLASSES)
        send(EVENING, "--list", "evening")
        office.campus.driver.do(ChangeDirectory("finish", FormatLevelRaised(SEVENTH_LEVEL), OPERATOR))
        seq = office.campus.history.seq
        send(CLASSES)
        send(EVENING, "--list", "evening")
        assert office.campus.history.seq == seq

        send(CLASSES.replace("20", "22"))
        assert office.campus.history.directory.import_answers[0].list_name == ""
        assert send(WITH_SECTIONS) == ["changed"] * 2
