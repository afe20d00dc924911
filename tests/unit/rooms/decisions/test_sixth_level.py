"""The hash of an imported file, which logs have from format level 6."""

import pytest

from projections.rooms.directory.events import ImportStarted
from projections.rooms.event_encoding import with_moment
from tests.unit.rooms.spring_campus import TERM
from tests.unit.rooms.upgraded_campus import NOW, UpgradedCampus, operator_event

START = ImportStarted("import", TERM, (1,), "d1", "f6" * 32)


def test_hash_of_a_file_is_logged_and_exported():
    campus = UpgradedCampus()
    assert campus.change(START).status == "ACCEPTED"
    assert campus.batches[-1].entries[-1].body[: len(START)] == START
    assert campus.exported("ImportStarted")["file_sha256"] == START.file_sha256


def test_import_that_continues_with_another_file_adds_no_event():
    campus = UpgradedCampus()
    campus.change(START)
    seq = campus.batches[-1].last_seq
    assert campus.change(START._replace(file_sha256="e5" * 32)).status == "ACCEPTED"
    assert campus.batches[-1].last_seq == seq


@pytest.mark.parametrize(("level", "rules"), [(5, ["activation"]), (6, [])])
def test_audit_reports_a_hash_before_its_level(level, rules):
    event = with_moment(operator_event(START), NOW)
    assert UpgradedCampus(level).rules_broken_by(event) == rules
