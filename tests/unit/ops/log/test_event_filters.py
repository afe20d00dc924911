"""The filters and readable rows of `log tail` and `log export`, and the notes of `replay` that lead to them."""

import csv
import shlex
import subprocess
import sys
from io import BytesIO, StringIO
from itertools import chain
from zipfile import ZipFile

import pytest

from es.codec import LogEntry, decode_batch, encode_batch
from es.machine import Event
from es.replication import events as kernel
from ops.log.event_criteria import ALL_EVENTS, KINDS, EventCriteria
from ops.log.event_selection import EventSelection
from ops.text.events import build_event_row
from ops.text.translations import LANGUAGES, get_translations
from projections.rooms import events
from projections.rooms.directory.events import DirectoryActivated, ImportAnswersSaved
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.event_encoding import attribution_of, event_of, with_attribution
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.event_log import EventLogReader
from tests.replay.kept_logs import full_history
from tests.unit.ops.command import aulario, json_lines
from tests.unit.ops.log.node_logs import export
from tests.unit.ops.log.stored_timetable import C1, RELEASED_SEQ, SWAPPED_SEQ, store, timetable
from tests.unit.rooms.directory.office import Office

pytestmark = pytest.mark.slow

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
def batches_of_all_types(batches):
    """Also has the event that only old logs contain."""
    last = batches[-1]
    entry = LogEntry(0, events.NAME, *event_of(DirectoryActivated(), events.OPERATOR_ACTOR, "activate"))
    return [*batches, decode_batch(encode_batch(last.epoch, last.last_seq + 1, last.hash, last.ts_us, [entry]).data)]


@pytest.fixture(scope="module")
def log(tmp_path_factory, batches):
    return store(tmp_path_factory.mktemp("filters") / "log", batches)


@pytest.mark.parametrize("language", LANGUAGES)
def test_every_event_type_has_a_kind_and_a_readable_row(batches_of_all_types, language):
    history, translate, described = RequestHistory.of(batches_of_all_types), get_translations(language), set()
    for event in EventLogReader(history).events(limit=history.seq):
        row = build_event_row(event, history, EventSelection(history, ALL_EVENTS).subject, translate)
        assert row.actor and row.lines[0] not in ("", translate("log.other", type=event.type))
        described.add(event.type)
    assert described == ALL_TYPES == set(chain.from_iterable(KINDS.values()))


def test_filter_by_person_finds_every_event_type_that_a_person_can_cause(batches_of_all_types):
    history = RequestHistory()
    for batch in batches_of_all_types:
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
            ["A1 is closed", "A3 instead of A1", "renamed to Turing"],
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


def test_expired_holds_have_their_own_kind_and_still_count_as_answered(log):
    expired = [event for event in export(log) if event["type"] == "Expired"]
    assert expired and export(log, "--kind", "expired") == expired
    assert expired[0] in export(log, "--kind", "answered")


def test_people_are_listed_with_the_roles_that_they_had_at_an_event(log):
    assigned = next(event for event in export(log) if event["type"] == "RolesAssigned")

    def roles_at(seq):
        result = aulario("people", "list", log, "--at", seq, "-o", "json")
        assert result.returncode == 0, result.stderr
        return {row["account"]: row["as"] for row in json_lines(result.stdout)}

    assert roles_at(assigned["seq"] - 1) == {}
    assert roles_at(assigned["seq"]) == {assigned["body"]["account"]: ["faculty:1", "program:1/*"]}


def test_rows_give_the_duration_of_a_failover_and_the_answers_of_an_import(tmp_path):
    office = Office()
    office.begin_epoch(kernel.EpochStarted("b", ("b",), "failover", silence_ms=600, promote_ms=25))
    meanings = ("Type", "Workshop", "lab"), ("Type", "Online", "skip"), ("Room", "TBA", "text:A1")
    office.change(ImportAnswersSaved("header", (1,), "program,-", meanings))
    office.change(ImportAnswersSaved("header", (1,)))
    rows = export(store(tmp_path / "log", office.batches), "--readable", "-o", "json")
    assert [row["what"] for row in rows[-4:]] == [
        "Server b became the primary after a failover of 625 ms",
        f"The log was set to format level {NEWEST_LEVEL}",
        "An import changed the answers kept for lists with its header; columns: program,-; "
        "Type: Workshop (lab), Online (skip the row); Room: TBA (read as: A1)",
        "An import removed the answers kept for lists with its header",
    ]


def test_unknown_meaning_is_shown_as_it_was_sent(tmp_path):
    office = Office()
    office.change(ImportAnswersSaved("header", (1,), "", (("Type", "Workshop", "studio"),)))
    rows = export(store(tmp_path / "log", office.batches), "--readable", "-o", "json")
    assert rows[-1]["what"].endswith("Type: Workshop (studio)")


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
