"""The filters and readable rows of `log tail` and `log export`, and the notes of `replay` that lead to them."""

from __future__ import annotations

import csv
import shlex
import subprocess
import sys
from io import BytesIO, StringIO
from itertools import chain
from zipfile import ZipFile

import pytest

from es.codec import decode_batch, encode_batch
from es.machine import Event
from es.replication import events as kernel
from ops.log.event_criteria import ALL_EVENTS, KINDS, EventCriteria
from ops.log.event_selection import EventSelection
from ops.text.events import build_event_row
from ops.text.translations import LANGUAGES, get_translations
from projections.rooms import events
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.event_encoding import attribution_of, with_attribution
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_log import EventLogReader
from tests.replay.kept_logs import full_history
from tests.unit.ops.command import aulario, json_lines
from tests.unit.ops.log.test_replay_command import C1, RELEASED_SEQ, SWAPPED_SEQ, store, timetable

ALL_TYPES = {*events.TYPES, *(name for name, _ in kernel.TYPES)}
IMPERSONAL_TYPES = {
    "CatalogAdopted",
    "FacultyRegistered",
    "ProgramRegistered",
    "ProgramAliased",
    "Expired",
    "AlertRaised",
}


@pytest.fixture(scope="module")
def batches():
    return full_history().batches


@pytest.fixture(scope="module")
def log(tmp_path_factory, batches):
    return store(tmp_path_factory.mktemp("filters") / "log", batches)


def export(log, *options):
    result = aulario("log", "export", log, *options)
    assert result.returncode == 0, result.stderr
    return json_lines(result.stdout)


@pytest.mark.parametrize("language", LANGUAGES)
def test_every_event_type_has_a_kind_and_a_readable_row(batches, language):
    history, translate, described = RequestHistory.of(batches), get_translations(language), set()
    for event in EventLogReader(history).events(limit=history.seq):
        row = build_event_row(event, history, EventSelection(history, ALL_EVENTS).subject, translate)
        assert row.actor and row.lines[0] not in ("", translate("log.other", type=event.type))
        described.add(event.type)
    assert described == ALL_TYPES == set(chain.from_iterable(KINDS.values()))


def test_filter_by_person_finds_every_event_type_that_a_person_can_cause(batches):
    history = RequestHistory()
    for batch in batches:
        entries = []
        for entry in batch.entries:
            if entry.application == events.NAME and attribution_of(entry) is None:
                event = with_attribution(Event(*entry[2:]), Attribution("Zoë", COMMAND))
                entry = entry._replace(version=event.version, body=event.body)
            entries.append(entry)
        history.apply(decode_batch(encode_batch(1, batch.first_seq, batch.prev_hash, batch.ts_us, entries).data))
    found = set()
    for name in history.people:
        seqs = EventSelection(history, EventCriteria(person=name.upper())).newest_first(0, history.seq)
        found.update(map(history.event_type, seqs))
    assert found == events.TYPES.keys() - IMPERSONAL_TYPES


def test_filtered_events_are_those_of_the_full_export(log):
    everything = export(log)
    own = [event for event in everything if event["body"].get("attribution", {}).get("name") == "Olga"]
    assert len(own) > 10
    assert export(log, "--person", "olga") == own
    assert export(log, "--since", 20, "--until", 25) == everything[20:25]
    assert json_lines(aulario("log", "tail", log, "--person", "olga", "-n", 3, "-o", "json").stdout) == own[-3:]


@pytest.mark.parametrize(
    ("options", "expected"),
    [
        ("--person carla --kind rejected", ["was rejected|exam week"]),
        ("--program withdrawn --term 2031-1", ["eva asked for A1", "eva withdrew the request"]),
        ("--room a2 --meeting-date 2031-03-04", ["A2 is closed"]),
        ("--kind rules --term 2031-1", ["Hours of notice: 48"]),
        ("--kind access --person olga", ["revoked: A1|no longer needed"]),
        (
            "--room Turing --term 2027-1 --kind terms",
            ["A1 is closed", "A3 instead of A1", "catalog of term 2027-1 was replaced"],
        ),
        ("--since 2030-09-09 --until 2030-09-11", ["Term 2030-2 was closed"]),
        ("--faculty 2 --term 2028-1 --kind corrected", ["A1 instead of A2"]),
    ],
)
def test_readable_rows(log, options, expected):
    result = aulario("log", "export", log, "--readable", "-o", "csv", *options.split())
    texts = [f"{row['what']}|{row['reason']}" for row in csv.DictReader(StringIO(result.stdout))]
    assert len(texts) == len(expected), (texts, result.stderr)
    for text, phrase in zip(texts, expected, strict=True):
        assert phrase in text


@pytest.mark.slow
def test_spreadsheet_has_the_readable_rows(log):
    command = [sys.executable, "-m", "ops", "log", "export", log, "--person", "carla", "-o", "xlsx"]
    with ZipFile(BytesIO(subprocess.check_output(command))) as workbook:
        assert b"exam week" in workbook.read("xl/sharedStrings.xml")
        assert workbook.read("xl/worksheets/sheet1.xml").count(b"<row ") == 3


@pytest.mark.parametrize("option", ["--person", "--room", "--program", "--term", "--faculty"])
def test_unknown_name_is_refused(log, option):
    result = aulario("log", "tail", log, option, "4711")
    assert (result.returncode, result.stdout) == (2, "")
    assert "4711" in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize("options", [(), ("--readable",)])
def test_follow_filters_new_events(tmp_path, options):
    batches = timetable().batches
    log = store(tmp_path / "log", batches[:-3])
    command = [sys.executable, "-m", "ops", "log", "tail", log, "-f", "-n1", "--program", "biology", "-o", "json"]
    with subprocess.Popen([*command, *options], stdout=subprocess.PIPE, text=True) as process:
        try:
            assert "Confirmed" in process.stdout.readline()
            store(log, batches[-3:])
            later_events = json_lines(process.stdout.readline() + process.stdout.readline())
        finally:
            process.terminate()
    assert [event["seq"] for event in later_events] == [SWAPPED_SEQ, RELEASED_SEQ]


def test_replay_gives_a_command_for_the_events_that_it_leaves_out(log):
    result = aulario("replay", log, "--person", "carla", "--since", 1, "--all")
    assert "exam week" not in result.stdout
    assert "exam week" in aulario(*shlex.split(result.stderr.splitlines()[-1])[1:]).stdout


def test_replay_notes_only_what_it_really_leaves_out(tmp_path):
    log = store(tmp_path / "log", timetable().batches)
    assert "net change of 2 steps; add --all" in aulario("replay", log, "--since", 0, "--room", C1).stderr
    assert "note:" not in aulario("replay", log, "--since", 0, "--room", C1, "--all").stderr
