"""The format level only rises, and limits what the primary may log."""

import pytest

from es.machine import UnknownEvent
from projections.rooms import events
from projections.rooms.audit import checked_directory
from projections.rooms.audit.checker import check_rooms
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import CurrentTermChosen, DirectoryActivated, FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.event_declarations import required_level
from projections.rooms.event_encoding import VERSIONS, event_of
from projections.rooms.events import TYPES
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.directory.office import TERM, Office
from tests.unit.rooms.directory.sample_changes import ANSWERS


def forge(office, record):
    office.machine.evolve = lambda *_: None
    office.commit(events.NAME, event_of(record, "operator", "forged"))


@pytest.mark.parametrize("level", range(NEWEST_LEVEL))
def test_newest_level_is_reached_in_one_step_and_includes_the_directory(level):
    office = Office(level)
    office.raise_format_level()
    assert office.directory.format_level == level
    assert office.change(FormatLevelRaised(NEWEST_LEVEL)) == "ACCEPTED"
    assert office.change(CurrentTermChosen(TERM)) == "ACCEPTED"
    assert office.directory.format_level == NEWEST_LEVEL
    office.verify()


def test_log_that_begins_with_the_activation_of_the_directory_can_be_raised():
    office = Office(format_level=0)
    office.commit(events.NAME, event_of(DirectoryActivated(), "operator", "activate"))
    assert office.directory.format_level == 1
    office.verify()
    assert office.change(FormatLevelRaised(NEWEST_LEVEL)) == "ACCEPTED"
    office.verify()


def test_change_that_needs_a_higher_level_names_the_command_that_raises_it():
    office = Office(format_level=3)
    assert office.change(ANSWERS) == "ACCEPTED"
    refusal = office.do(ChangeDirectory("titles", ANSWERS._replace(titles=("Course",)), "web:a"))
    assert refusal.code == "NOT_ACTIVATED"
    assert "aulario upgrade finish" in refusal.reason


def test_level_never_falls(office):
    for change in (FormatLevelRaised(NEWEST_LEVEL), FormatLevelRaised(1)):
        assert office.change(change) == "ACCEPTED"
    assert [entry.type for entry in office.events()] == ["EpochStarted", "FormatLevelRaised"]


def test_primary_refuses_the_level_of_a_newer_release(office):
    assert office.change(FormatLevelRaised(NEWEST_LEVEL + 1)) == "BAD_FIELD"
    assert office.directory.format_level == NEWEST_LEVEL


def test_every_reader_halts_at_the_level_of_a_newer_release():
    office = Office()
    machine, exporter = office.machine.fresh(), EventExporter()
    record = FormatLevelRaised(NEWEST_LEVEL + 1)
    forge(office, record)
    readers = (
        lambda: machine.inventory.apply_event(event_of(record, "operator", ""), 1, 0),
        lambda: RequestHistory.of(office.batches),
        lambda: check_rooms(office.batches),
        lambda: [exporter.skip(batch) for batch in office.batches],
    )
    for read in readers:
        with pytest.raises(UnknownEvent, match=f"format level {NEWEST_LEVEL + 1} is unknown"):
            read()


def test_audit_reports_a_level_that_does_not_rise():
    office = Office(format_level=1)
    office.raise_format_level()
    forge(office, FormatLevelRaised(1))
    assert [violation.rule for violation in check_rooms(office.batches)] == ["activation"]


def test_the_declared_levels_agree_with_the_audits_own_table():
    declared = {}
    for name, record_type in TYPES.items():
        for version in range(1, VERSIONS[name] + 1):
            if level := required_level(record_type, version):
                declared[name, version] = level
    assert declared == checked_directory._LEVELS
