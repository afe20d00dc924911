"""The format level keeps the log readable for older releases until an operator raises it."""

import pytest

from es.machine import UnknownEvent
from projections.rooms import events
from projections.rooms.audit import checked_directory
from projections.rooms.audit.checker import check_rooms
from projections.rooms.directory.events import CurrentTermChosen, DirectoryActivated, FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.event_declarations import required_level
from projections.rooms.event_encoding import VERSIONS, event_of
from projections.rooms.events import TYPES
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.directory.office import TERM, Office


def forge(office, record):
    office.machine.evolve = lambda *_: None
    office.commit(events.NAME, event_of(record, "operator", "forged"))


@pytest.mark.parametrize("is_active", [False, True])
def test_newest_level_is_reached_in_one_step_and_includes_the_directory(is_active):
    office = Office(is_active)
    assert office.directory.format_level == int(is_active)
    assert office.change(FormatLevelRaised(NEWEST_LEVEL)) == "ACCEPTED"
    assert office.change(CurrentTermChosen(TERM)) == "ACCEPTED"
    assert office.directory.format_level == NEWEST_LEVEL
    office.verify()


def test_level_never_falls():
    office = Office(is_active=False)
    office.change(FormatLevelRaised(NEWEST_LEVEL))
    for change in (FormatLevelRaised(NEWEST_LEVEL), FormatLevelRaised(1), DirectoryActivated()):
        assert office.change(change) == "ACCEPTED"
    assert [entry.type for entry in office.events()] == ["EpochStarted", "FormatLevelRaised"]


def test_primary_refuses_the_level_of_a_newer_release(office):
    assert office.change(FormatLevelRaised(NEWEST_LEVEL + 1)) == "BAD_FIELD"
    assert office.directory.format_level == 1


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
    office = Office()
    forge(office, FormatLevelRaised(1))
    assert [violation.rule for violation in check_rooms(office.batches)] == ["activation"]


def test_the_declared_levels_agree_with_the_audits_own_table():
    declared = {}
    for name, record_type in TYPES.items():
        for version in range(1, VERSIONS[name] + 1):
            if level := required_level(record_type, version):
                declared[name, version] = level
    assert declared == checked_directory._LEVELS
