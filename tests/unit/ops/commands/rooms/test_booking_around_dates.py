"""Commands show a class that was booked around taken dates as one booking, and treat it like a displaced one."""

import re
from pathlib import Path

import pytest

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from projections.rooms.domain.taken_dates import AROUND_TAKEN_DATES
from projections.rooms.history.export import EventExporter
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.allocations import AllocationHistory
from projections.rooms.queries.import_summaries import list_imports, summarize_import
from projections.rooms.queries.undo import last_correction
from tests.export_reader.allocations import AllocationsFromExport
from tests.laws.campus import TERM, run_command
from tests.unit.ops.command import aulario, json_lines
from tests.unit.ops.taken_dates import (
    DATES,
    chemistry,
    empty_campus,
    import_around_taken_dates,
    meetings,
    row,
    run,
    send,
    take_dates,
)

pytestmark = pytest.mark.slow


@pytest.fixture
def campus():
    with empty_campus() as campus:
        yield campus


@pytest.fixture
def booking(campus):
    return import_around_taken_dates(campus)


def test_explain_shows_the_rows_own_times_and_the_rooms_by_date(booking):
    text = " ".join(run("explain", "Chemistry").stdout.split())
    assert re.findall(r"event (\d+):", text) == [str(booking.number)] * 2 + [str(booking.confirmed_seq)] * 2
    assert text.count("every week on Tuesday and Thursday 10:00–12:00") == 2
    assert f"{DATES}: its room is taken on some dates." in text
    assert text.endswith("although it was taken on some of these dates. The request got it for all other dates.")

    [fields] = run("explain", "Chemistry", "-o", "json").rows
    reason = fields["reason"]
    assert (fields["dates"], fields["corrections"], reason["fit"]) == (DATES, [], fields["fit"])
    assert (reason["free_classrooms"], reason["has_taken_dates"]) == (0, True)


@pytest.mark.parametrize(
    ("room", "codes"),
    [("Hall", ["given", "closed", "named_by_list"]), ("Annex", ["given"]), ("Elm", ["too_small", "named_by_list"])],
)
def test_why_not_considers_all_dates(booking, room, codes):
    [fields] = run("explain", "Chemistry", "--why-not", room, "-o", "json").rows
    assert [reason["code"] for reason in fields["why_not"]] == codes


def test_correction_cannot_be_undone_alone(campus, booking):
    before = meetings(campus)
    refusal = run("room", "undo", booking.confirmed_seq + 1, "--reason", "test", status=1)
    assert "is part of the booking of Chemistry A, and cannot be undone alone; release" in refusal.stderr
    assert meetings(campus) == before


def test_last_correction_is_not_the_bookings_own(campus):
    run("request", "--faculty", 1, "Choir", 1, 0, "--when", "Fr 8-10", "--transaction-id", "choir")
    run("change", "choir", "--seats", 12, "--as", "faculty:1")
    change_seq = campus.history.seq
    booking = import_around_taken_dates(campus)
    assert last_correction(campus.history, booking.step_at(booking.confirmed_seq + 1).actor) == change_seq


def test_typing_the_same_reason_makes_an_ordinary_correction(campus):
    run("request", "--faculty", 1, "Choir", 1, 0, "--when", "Fr 8-10", "--transaction-id", "choir")
    run("change", "choir", "--when", "Fr 10-12", "--reason", AROUND_TAKEN_DATES)
    run("room", "undo", campus.history.seq, "--reason", "test")
    assert {hours for _, _, hours, _ in meetings(campus)} == {"08:00-10:00"}


def test_import_counts_the_class_once_and_can_be_undone(campus, booking):
    [logged] = list_imports(campus.history)
    assert summarize_import(campus.history, logged).counts == {"Confirmed": 1}
    changes = run("undo-import", logged.id, "--yes", "-o", "json").rows
    assert [change["action"] for change in changes] == ["withdraw"]
    assert meetings(campus) == []


def test_allocation_is_not_marked_as_corrected(campus, booking):
    [allocation] = AllocationHistory(campus.history).all()
    assert (allocation.corrected, allocation.classrooms) == (None, ["Hall", "Annex"])

    exporter, exported = EventExporter(), AllocationsFromExport()
    for batch in campus.driver.batches:
        for event in exporter.export_batch(batch):
            exported.apply_event(event)
    assert list(exported.all()) == [allocation]

    [period] = run("allocations", "--room", "Annex", "--all", "-o", "json").rows
    assert (period["classrooms"], period["dates"]) == (["Annex"], "Annex, September 27")


def test_snapshot_needs_no_new_field(campus, booking):
    restored = RequestHistory()
    restored.restore(campus.history.to_plain())
    restored.seq = campus.history.seq
    assert restored.booking_by_number(booking.number, at=booking.number).placements == booking.placements


def test_raw_log_has_three_events_but_replay_since_has_one_change(tmp_path):
    with empty_campus() as campus:
        booking = import_around_taken_dates(campus)
    assert aulario("init", "--dir", tmp_path).returncode == 0
    log = LmdbLog.open(tmp_path / "server-a")
    log.write(LogWrite(campus.driver.batches, commit_seq=campus.history.seq))
    log.close()

    def read(*words):
        process = aulario(*words, "--dir", tmp_path, environ={"AULARIO_NOW": campus.now})
        assert process.returncode == 0, process.stderr
        return process.stdout

    since = "--since", booking.number - 1
    [change] = json_lines(read("replay", *since, "--all", "--term", TERM, "-o", "json"))
    assert (change["change"], change["dates_after"]) == ("added", DATES)
    [first] = json_lines(read("replay", "--at", booking.confirmed_seq, "--term", TERM, "-o", "json"))
    assert first["dates"] == "September 4 and September 6, 10:00–12:00"

    table = read("log", "export", *since, "-o", "table")
    reserved, confirmed, *corrected = (line for line in table.splitlines() if "Chemistry" in line)
    assert ["September 4 and September 6" in line for line in (reserved, confirmed)] == [True, True]
    assert any("Annex" in line for line in corrected)
    assert [each["type"] for each in json_lines(read("log", "export", "--room", "Annex", *since))] == ["Corrected"]


def reopen(*options):
    return run_command("room", "reopen", "Hall", *options, "--reason", "dry")


def change(campus, *options):
    return run_command("change", chemistry(campus).transaction_id, *options)


def cancel_and_restore(campus):
    run("release", chemistry(campus).transaction_id, "--faculty", 1, "--on", "2035-09-27", "--reason", "ill")
    return change(campus, "--on", "2035-09-27", "--restore")


def reopen_and_import(_campus):
    reopen("--no-return")
    return send(row())


def reopen_after_closing_the_substitute(_campus):
    run("room", "close", "Annex", "--on", "2035-09-27", "--move", "--allow-unplaced", "--reason", "leak")
    return reopen("--return")


def import_own_export(_campus):
    Path("export.csv").write_text(run("allocations", "-o", "csv").stdout)
    return run_command("import", "export.csv", "--yes")


def write_rooms_into_list(_campus):
    outcome = run("allocations", "--faculty", 1, "--into", "list.csv")
    assert ",Hall,September 27: Annex; " in outcome.stdout
    return outcome


LATER_STEPS = {
    "same list": lambda _: send(row()),
    "new hours": lambda _: send(row(hours="Tu Th 14-16")),
    "further day": lambda _: send(row(hours="Tu Th Fr 10-12")),
    "fewer days": lambda _: send(row(hours="Th 10-12")),
    "new enrollment": lambda _: send(row(students=160)),
    "outgrown room": lambda _: send(row(students=205)),
    "substitute is named": lambda _: send(row(room="Annex")),
    "other room is named": lambda _: send(row(students=30, room="Elm")),
    "reopening": lambda _: reopen("--return"),
    "reopening on one date": lambda _: reopen("--return", "--on", "2035-09-11"),
    "reopening and import": reopen_and_import,
    "reopening after a second closure": reopen_after_closing_the_substitute,
    "restored meeting": cancel_and_restore,
    "own export": import_own_export,
    "rooms written into the list": write_rooms_into_list,
}


@pytest.mark.parametrize("step", LATER_STEPS.values(), ids=LATER_STEPS)
def test_later_steps_do_not_depend_on_whether_the_list_or_the_closure_came_first(step):
    with empty_campus() as campus:
        send(row())
        take_dates()
        expected = step(campus).status, meetings(campus)
    with empty_campus() as campus:
        import_around_taken_dates(campus)
        assert (step(campus).status, meetings(campus)) == expected


@pytest.mark.parametrize("term", [TERM, "Year"])
def test_reopening_returns_all_meetings(campus, term):
    if term != TERM:
        run("term", "open", term, "--rooms", "rooms.csv", "--yes")
        run("term", "dates", term, "2035-01-01", "2035-12-31")
    run("room", "close", "Hall", "--term", term, "--on", "2035-09-27", "--reason", "painting")
    send(row())
    assert {rooms for *_, rooms in meetings(campus)} == {("Hall",), ("Annex",)}
    assert reopen("--return", "--term", TERM).status == 0
    assert [rooms for *_, rooms in meetings(campus)] == [("Hall",)] * 12
