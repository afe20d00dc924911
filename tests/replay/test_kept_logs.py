"""Logs written by earlier versions must replay to the same state and export."""

import json
from datetime import date

import pytest

from es.codec import FORMAT, is_canonical
from es.replication.log_invariants import check_history
from ops.commands.log import event_summaries
from projections.rooms.audit.checker import check_rooms
from projections.rooms.domain.questions import Question
from projections.rooms.domain.series import Series
from projections.rooms.event_encoding import ATTRIBUTED
from projections.rooms.events import NAME, TYPES
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from projections.rooms.upcast import UPCASTER, record_of
from tests.replay.activated_history import SECRET_HASHES
from tests.replay.department_history import DEPARTMENT_ROOM
from tests.replay.kept_logs import (
    LOGS_DIR,
    current_event_kinds,
    open_stored_log,
    stored_log_names,
    summarize,
)
from tests.replay.question_history import QUESTION

LEGACY_ACTOR = "by 'registrar'"
"""The actor of releases and term closes in the oldest stored log. No real server wrote it, so the audit flags it."""


@pytest.mark.parametrize("name", stored_log_names())
def test_stored_log_replays_to_its_recorded_summary(name: str) -> None:
    expected = json.loads((LOGS_DIR / f"{name}.json").read_text(encoding="utf-8"))
    del expected["format"]
    with open_stored_log(name) as log:
        assert summarize(log) == expected
        assert all(map(is_canonical, log.batches()))
        violations = [*check_history(log.batches()), *check_rooms(log.batches())]
    assert [
        violation for violation in violations if violation.rule != "actor" or LEGACY_ACTOR not in violation.sentence
    ] == []


@pytest.mark.parametrize("name", stored_log_names())
def test_every_way_of_upcasting_appends_only_the_defaults_of_later_fields(name: str) -> None:
    with open_stored_log(name) as log:
        entries = [entry for batch in log.batches() for entry in batch.entries if entry.application == NAME]
    for entry in entries:
        record_type = TYPES[entry.type]
        fields = entry.body[:-1] if entry.version > ATTRIBUTED else entry.body
        later_fields = record_type._fields[len(fields) :]
        expected = (*fields, *(record_type._field_defaults[field] for field in later_fields))
        assert record_of(entry) == expected
        assert UPCASTER.to_latest_version(entry.type, entry.version, entry.body) == expected


def test_stored_logs_cover_the_current_format_and_every_event_kind() -> None:
    """If this test fails, store a new sample log with `python -m tests.replay.kept_logs NAME`."""
    summaries = [json.loads((LOGS_DIR / f"{name}.json").read_text(encoding="utf-8")) for name in stored_log_names()]
    assert FORMAT in {summary["format"] for summary in summaries}
    stored_kinds = [kind.rpartition("/") for summary in summaries for kind in summary["kinds"]]
    assert current_event_kinds() <= {f"{name}/{int(version) % ATTRIBUTED}" for name, _, version in stored_kinds}


def test_stored_series_keeps_its_restored_meeting() -> None:
    with open_stored_log("rooms-restored") as log:
        [booking] = RequestHistory.of(log.batches()).bookings_with_id("paused")
    series = Series.of(booking.requirements, booking.calendar)
    assert [meeting.day for meeting in series.restored_meetings] == [date(2029, 2, 23)]


def test_stored_denial_passes_its_cancellations_on() -> None:
    with open_stored_log("rooms-denied-classes") as log:
        history = RequestHistory.of(log.batches())
    cancelled_days = {}
    for name in ("first denial", "second denial", "placed"):
        [booking] = history.bookings_with_id(name)
        series = Series.of(booking.requirements, booking.calendar)
        cancelled_days[name] = [meeting.day.day for meeting in series.cancelled_meetings]
    assert cancelled_days == {"first denial": [10, 11], "second denial": [11, 12], "placed": [11, 12]}


def test_no_export_or_summary_has_the_hash_of_a_secret() -> None:
    exporter = EventExporter()
    with open_stored_log("rooms-people") as log:
        batches = list(log.batches())
    exported = [event for batch in batches for event in exporter.export_batch(batch)]
    history = RequestHistory.of(batches)
    shown = str((exported, list(map(event_summaries.event_row, exported)), history.notes.values))
    for secret_hash in SECRET_HASHES:
        assert any(secret_hash.encode() in batch.data for batch in batches)
        assert secret_hash not in shown
    assert "by Olga faculties 7 Music" in shown


def test_stored_question_and_unfinished_mark_are_read():
    with open_stored_log("rooms-questions") as log:
        [booking] = RequestHistory.of(log.batches()).bookings_with_id("question")
    assert booking.at(0).origin.is_unfinished
    assert Question.of(booking.origin) == QUESTION


def test_stored_log_keeps_departments_and_enrolled_counts() -> None:
    with open_stored_log("rooms-departments") as log:
        [booking] = RequestHistory.of(log.batches()).bookings_with_id("enrolled")
    assert booking.term.catalog.rooms == (DEPARTMENT_ROOM,)
    assert (booking.at(booking.number).origin.enrolled, booking.origin.enrolled) == ((12, 0), (14, None))
