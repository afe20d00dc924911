"""The one-line summaries of `aulario log tail`."""

from ops.log.event_summaries import event_row, export_events_with_calendars
from projections.rooms.history.export import EventExporter
from tests.replay.kept_logs import open_stored_log
from tests.unit.rooms.planning.registrar import Registrar


def test_origin_is_exported_but_left_out_of_summaries():
    registrar, exporter = Registrar(), EventExporter()
    for seats in (20, 21):
        registrar.send(f"Art,A,{seats},Mo 8-10,", list_name="lectures")
    events = [event for batch in registrar.driver.batches for event in export_events_with_calendars(exporter, batch)]
    assert [event["type"] for event in events if "lectures" in str(event["body"])] == ["Reserved", "Corrected"]
    assert not [event for event in events if "lectures" in event_row(event)["what"]]


def test_every_event_of_the_newest_sample_log_has_a_summary():
    exporter = EventExporter()
    with open_stored_log("rooms-moments") as log:
        events = [event for batch in log.batches() for event in export_events_with_calendars(exporter, batch)]
    summaries = "\n".join(event_row(event)["what"] for event in events)
    assert "tx returns reason undone except Mon 8:00–10:00 (weeks 3–4)" in summaries
    assert "tx offered reason offer undone as an undo" in summaries
