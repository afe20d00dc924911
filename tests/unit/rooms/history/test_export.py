"""The exported form of each event."""

import json
import uuid

import pytest

from es.codec import GENESIS_HASH, LogEntry, encode_batch
from ops.commands.log.event_summaries import brief_event_row, event_row, export_events_with_calendars
from projections.rooms.commands import CloseTerm, Release
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.history.export import EventExporter
from projections.rooms.machine import RoomsMachine
from tests.replay.kept_logs import full_history, open_stored_log
from tests.unit.rooms.driver import Driver

TRANSACTION = str(uuid.UUID(int=5))


@pytest.fixture
def lines() -> list[dict[str, object]]:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.allocate(TRANSACTION, 2, 1, faculty_id=3)
    driver.extend(1_000)
    driver.reserve("denied", 900, 0, faculty_id=3)
    driver.reserve("rejected", 1, 0, faculty_id=3)
    driver.reject("rejected", 3)
    driver.reserve("expired", 1, 61, faculty_id=3)
    driver.now_us += 60_000_000
    driver.expire()
    driver.do(Release(TRANSACTION, 3, "operator:registrar", "roof"))
    driver.do(CloseTerm("2025-2", "operator:registrar", drops_meetings=True))
    exporter = EventExporter()
    return [json.loads(json.dumps(line)) for batch in driver.batches for line in exporter.export_batch(batch)]


def body(lines: list[dict[str, object]], name: str) -> object:
    return next(line["body"] for line in lines if line["type"] == name)


def test_sequence_numbers_have_no_gaps_and_every_line_the_same_fields(lines: list[dict[str, object]]) -> None:
    assert [line["seq"] for line in lines] == list(range(1, len(lines) + 1))
    assert {tuple(line) for line in lines} == {("seq", "epoch", "ts", "actor", "type", "hash", "body")}
    assert {len(str(line["hash"])) for line in lines} == {64}


def test_reserved_event_is_exported_with_room_and_program_names(lines: list[dict[str, object]]) -> None:
    assert body(lines, "Reserved") == {
        "transaction_id": TRANSACTION,
        "faculty_id": 3,
        "program_id": 1,
        "program": "Sistemas",
        "term": "2025-2",
        "asked": {"classrooms": 2, "labs": 1},
        "partial": False,
        "policy": "whole-then-mobile/1",
        "classrooms": ["B01-C01", "B01-C02"],
        "labs": ["B01-L01"],
        "mobile": [],
        "deadline": 6_000_000,
    }


def test_other_events_are_exported_with_named_fields(lines: list[dict[str, object]]) -> None:
    moment = "1970-01-01 00:01"
    assert body(lines, "Confirmed") == {"transaction_id": TRANSACTION, "faculty_id": 3}
    assert body(lines, "Rejected") == {"transaction_id": "rejected", "faculty_id": 3}
    assert body(lines, "Expired") == {"transaction_id": "expired", "faculty_id": 3}
    assert body(lines, "Released") == {
        "transaction_id": TRANSACTION,
        "faculty_id": 3,
        "reason": "roof",
        "is_reversible": True,
        "moment": moment,
    }
    assert body(lines, "FacultyRegistered") == {"faculty_id": 3, "faculty": "Ingeniería"}
    assert body(lines, "ProgramRegistered") == {"faculty_id": 3, "program_id": 1, "program": "Sistemas"}
    assert body(lines, "TermClosed") == {"term": "2025-2", "moment": moment}
    assert body(lines, "AlertRaised") == {"code": "NOT_ENOUGH_ROOMS", "term": "2025-2"}
    assert body(lines, "OutageExtended") == {"by_us": 1_000}
    assert body(lines, "Denied") == {
        "transaction_id": "denied",
        "faculty_id": 3,
        "program_id": 1,
        "program": "Sistemas",
        "term": "2025-2",
        "asked": {"classrooms": 900, "labs": 0},
        "partial": False,
        "policy": "whole-then-mobile/1",
        "code": "NOT_ENOUGH_ROOMS",
    }


def test_an_opened_term_lists_its_rooms(lines: list[dict[str, object]]) -> None:
    opened_body = body(lines, "TermOpened")
    assert isinstance(opened_body, dict)
    assert opened_body["term"] == "2025-2"
    assert opened_body["rooms"][0] == {"id": "B01-C01", "kind": "classroom", "building": "B01", "seats": 40}
    assert len(opened_body["rooms"]) == 440


def test_every_body_with_a_transaction_names_the_faculty(lines: list[dict[str, object]]) -> None:
    for line in lines:
        assert isinstance(line["body"], dict)
        assert ("transaction_id" in line["body"]) <= ("faculty_id" in line["body"])


def test_skipped_batch_fails_an_assertion() -> None:
    driver = Driver(RoomsMachine(default_catalog()))
    driver.allocate("t1", 1, 0)
    with pytest.raises(AssertionError, match="expected seq 1"):
        list(EventExporter().export_batch(driver.batches[1]))


def test_other_applications_events_are_exported_with_raw_bodies() -> None:
    batch = encode_batch(
        1, 1, GENESIS_HASH, 5, [LogEntry(0, "groups", "Joined", 1, "x", "", (1, b"\xff", ("a", None)))]
    )
    [line] = EventExporter().export_batch(batch)
    assert line["body"] == [1, "ff", ["a", None]]


def test_row_export_and_partial_export_match_the_full_export() -> None:
    full_exporter, row_exporter, late_exporter = EventExporter(), EventExporter(), EventExporter()
    batches = full_history().batches
    for batch in batches[: len(batches) // 2]:
        late_exporter.skip(batch)
    for number, batch in enumerate(batches):
        events = list(full_exporter.export_batch(batch))
        expected = [(*list(event.values())[:-1], json.dumps(event["body"])) for event in events]
        assert list(row_exporter.rows(batch, json.dumps)) == expected
        if number >= len(batches) // 2:
            assert list(late_exporter.export_batch(batch)) == events


def test_dated_events_are_exported_and_summarized_with_only_the_fields_that_have_values() -> None:
    exporter = EventExporter()
    with open_stored_log("rooms-bookings") as log:
        exported = [event for batch in log.batches() for event in export_events_with_calendars(exporter, batch)]
    first_release, *_, release = (event for event in exported if event["type"] == "Released")
    *_, cancellation, _, dismissal = (event for event in exported if event["type"] == "Corrected")
    series = next(event for event in exported if event["body"].get("group") == "series")
    assert first_release["body"].keys() == {"transaction_id", "faculty_id", "reason"}
    assert release["body"].keys() == {"transaction_id", "faculty_id", "reason", "since", "at", "by_import"}
    assert (series["body"]["schedule"], series["body"]["details"]) == (["MO 08:00-10:00 2-8"], {"title": "Genética"})
    assert cancellation["body"]["amendments"][0]["cancelled"] == ("2029-02-12",)
    assert dismissal["body"]["dismissed"] == [{"transaction_id": "too large", "faculty_id": 1}]
    assert event_row(release)["what"] == "tx released reason not in the list since 2029-01-24 by import"
    assert "details title=Genética" in event_row(series)["what"]
    assert (
        "from 2029-01-10 until 2029-02-26"
        in brief_event_row(series | {"step": ("series", "")}, {"series": "series"})["what"]
    )
    assert "dismissed tx too large" in event_row(dismissal)["what"]
