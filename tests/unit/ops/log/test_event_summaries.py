"""The one-line summaries of `aulario log tail`."""

import pytest

from ops.commands.log.event_summaries import event_row, export_events_with_calendars
from projections.rooms.history.export import EventExporter
from tests.replay.kept_logs import open_stored_log, stored_log_names
from tests.unit.rooms.planning.registrar import Registrar


def test_origin_is_exported_but_left_out_of_summaries():
    registrar, exporter = Registrar(), EventExporter()
    for seats in (20, 21):
        registrar.send(f"Art,A,{seats},Mo 8-10,", list_name="lectures")
    events = [event for batch in registrar.driver.batches for event in export_events_with_calendars(exporter, batch)]
    assert [event["type"] for event in events if "lectures" in str(event["body"])] == ["Reserved", "Corrected"]
    assert not [event for event in events if "lectures" in event_row(event)["what"]]


def summaries_of(name):
    exporter = EventExporter()
    with open_stored_log(name) as log:
        events = [event for batch in log.batches() for event in export_events_with_calendars(exporter, batch)]
    return "\n".join(event_row(event)["what"] for event in events)


@pytest.mark.parametrize("name", stored_log_names())
def test_every_stored_event_has_a_summary(name):
    """The stored logs have every kind of event, so a new field that cannot be described fails here."""
    assert summaries_of(name).strip()


def test_summaries_describe_undos():
    summaries = summaries_of("rooms-moments")
    assert "tx returns reason undone except Mon 8:00–10:00 (weeks 3–4)" in summaries
    assert "tx offered reason offer undone as an undo" in summaries


def test_summaries_describe_assignments_and_kept_answers():
    summaries = summaries_of("rooms-settings")
    assert "practice@example.edu teaches Thu 8:00–10:00" in summaries
    assert "value Tipo:taller=lab" in summaries
