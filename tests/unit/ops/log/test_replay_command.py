"""`aulario replay`, `--at` and room histories, on a cluster's logs, on a bare read-only copy and on a backup."""

import csv
import re
import shutil
from io import StringIO

import pytest

from es.codec import encode_batch
from es.log.lmdb_log import DATA_FILE
from es.log.snapshot import catch_up
from es.machine import Event
from nodes.replication.snapshots.files import SnapshotFiles
from ops.commands.terminal.progress import FILE_INTERVAL_S, progress_reporter
from ops.log.reader import open_log_readonly
from projections.rooms import events
from projections.rooms.commands import Change, Correct, OpenTerm
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.event_encoding import event_of, with_stamp
from projections.rooms.history.store import RequestHistory
from projections.rooms.machine import RoomsMachine
from tests.unit.ops.command import WITHOUT_ROOT_FILE_ACCESS, aulario, json_lines
from tests.unit.ops.log.stored_timetable import (
    C1,
    C2,
    C3,
    C9,
    GRANTED,
    GRANTED_SEQ,
    GRANTED_US,
    MOVED_SEQ,
    MOVED_US,
    RELEASED_SEQ,
    RELEASED_US,
    SWAPPED_SEQ,
    SWAPPED_US,
    TERM,
    store,
    timetable,
)
from tests.unit.rooms.driver import Driver

MOVED = {**GRANTED, "Algebra": [C9]}
SWAPPED = {**MOVED, "Biology": [C3], "Chemistry": [C2]}
FINAL = {"Algebra": [C9], "Chemistry": [C2]}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    directory = tmp_path_factory.mktemp("cluster")
    assert aulario("init", "--dir", directory).returncode == 0
    config = directory / "aulario.toml"
    settings = re.sub(r"(?m)^time_zone = .*\n", "", config.read_text())
    settings = re.sub(r"(?m)^term = .*$", f'term = "{TERM}"\ntime_zone = "America/Bogota"', settings)
    config.write_text(settings)
    for name in "ab":
        store(directory / f"server-{name}", timetable().batches)
    return directory


@pytest.fixture(scope="module")
def copy(cluster, tmp_path_factory):
    """A read-only copy of one data directory, with no configuration or keys near it."""
    data_dir = shutil.copytree(cluster / "server-b", tmp_path_factory.mktemp("auditor") / "server-b")
    for path in (*data_dir.iterdir(), data_dir):
        path.chmod(0o500)
    yield data_dir
    data_dir.chmod(0o700)


@pytest.fixture(scope="module")
def backup(cluster, tmp_path_factory):
    target = tmp_path_factory.mktemp("backups") / "nightly"
    assert aulario("backup", target, "--dir", cluster).returncode == 0
    return target


def records(*arguments):
    result = aulario(*arguments, "-o", "json")
    assert result.returncode == 0, result.stderr
    return json_lines(result.stdout)


def rooms(*arguments):
    return {record["program"]: record["classrooms"] for record in records(*arguments)}


@pytest.mark.parametrize(
    ("at", "expected"),
    [
        (0, {}),
        (GRANTED_SEQ, GRANTED),
        (MOVED_SEQ, MOVED),
        (RELEASED_SEQ, FINAL),
        ("2025-08-02", {}),
        ("2025-08-04 09:30:19", GRANTED),  # Bogotá is five hours behind UTC
        ("2025-08-04 09:30:20", MOVED),  # the time that tables show for the move
        ("2025-08-04 9:30", MOVED),
        ("2025-08-04T14:30:20.1Z", GRANTED),
        ("2025-08-04 14:30:20 UTC", MOVED),
        ("2025-08-04T16:29+02:00", GRANTED),
        ("2025-08-04", SWAPPED),  # the swap was on the 5th in UTC
        ("2025-08-04 Europe/Madrid", MOVED),
        ("2040-01-01", FINAL),
    ],
)
def test_a17_replay_shows_the_allocations_at_an_event_or_a_time(cluster, at, expected):
    assert rooms("replay", "--dir", cluster, "--at", at) == expected


@pytest.mark.parametrize("options", [(), ("-o", "csv", "--all"), ("-o", "json", "--program", "álgebra")])
def test_replay_and_allocations_print_the_same_output(copy, options):
    replay_result, allocations_result = (
        aulario(verb, copy, "--at", SWAPPED_SEQ, *options) for verb in ("replay", "allocations")
    )
    assert C9 in replay_result.stdout
    assert replay_result.stdout == allocations_result.stdout
    assert f"up to seq {SWAPPED_SEQ}, " in replay_result.stderr
    assert re.search("state digest [0-9a-f]{64}\n", replay_result.stderr)


@pytest.mark.slow
def test_other_commands_accept_at_and_ignore_a_newer_snapshot(cluster, tmp_path):
    data_dir, history = shutil.copytree(cluster / "server-a", tmp_path / "copy"), RequestHistory()
    with open_log_readonly(data_dir) as log:
        catch_up(history, log, SWAPPED_SEQ)
        SnapshotFiles(data_dir, ()).write(history, log, None)
    for at, expected in ((MOVED_SEQ, MOVED), ("2025-08-03 UTC", GRANTED), (RELEASED_SEQ, FINAL)):
        assert rooms("allocations", data_dir, "--at", at) == expected
        room_records = records("room", "list", data_dir, "--taken", "--at", at)
        assert {record["program"]: [record["id"]] for record in room_records} == expected
        assert {
            record["program"]: [record["room"]] for record in records("room", "week", data_dir, "--at", at)
        } == expected


@pytest.mark.slow
def test_a17_since_shows_the_difference_between_two_points(cluster):
    def changes(*options):
        fields = "change", "program", "before", "after", "changed", "changed_by", "change_reason"
        return [tuple(map(record.get, fields)) for record in records("replay", "--dir", cluster, *options)]

    move = "moved", "Algebra", [C1], [C9], MOVED_US, "operator:ana", "repair"
    swap = "moved", "Chemistry", [C3], [C2], SWAPPED_US, "operator:eva", "closer"
    release = RELEASED_US, "operator:ana", "canceled"
    assert changes("--since", GRANTED_SEQ) == [move, swap, ("released", "Biology", [C2], [], *release)]
    assert changes("--since", "2025-08-04 09:30", "--at", MOVED_SEQ) == [move]
    assert changes("--since", GRANTED_SEQ, "--room", C3) == [swap]
    assert changes("--since", 0, "--program", "Biology") == []
    assert [(change[0], change[3]) for change in changes("--since", 0, "--program", "Biology", "--all")] == [
        ("added", [C2]),
        ("moved", [C3]),
        ("released", []),
    ]
    table = aulario("replay", "--dir", cluster, "--since", GRANTED_SEQ, "--at", MOVED_SEQ).stdout
    assert re.search(rf"moved .* Algebra +{C9} instead of {C1} +2025-08-04 09:30:20 +operator:ana +repair", table)


def test_a17_room_history_lists_every_holder_with_start_and_end(copy):
    def history(room):
        fields = "program", "classrooms", "confirmed", "ended", "state", "moved_from", "moved_to", "reason"
        return [tuple(map(record.get, fields)) for record in records("allocations", copy, "--all", "--room", room)]

    assert history(C1) == [("Algebra", [C1], GRANTED_US, MOVED_US, "moved", None, C9, "repair")]
    assert history(C3) == [
        ("Chemistry", [C3], GRANTED_US, SWAPPED_US, "moved", None, C2, "closer"),
        ("Biology", [C3], SWAPPED_US, RELEASED_US, "released", C2, None, "canceled"),
    ]
    _, second_period = csv.DictReader(StringIO(aulario("allocations", copy, "--all", "--room", C2, "-o", "csv").stdout))
    swap = timetable().batches[-2]
    assert (second_period["program"], second_period["seq"], second_period["hash"]) == (
        "Chemistry",
        str(SWAPPED_SEQ),
        swap.hash.hex(),
    )
    assert [record.get("corrected") for record in records("allocations", copy, "--at", MOVED_SEQ)] == [
        MOVED_US,
        None,
        None,
    ]


READ_COMMANDS = [
    ("replay",), ("allocations",), ("term", "list"), ("program", "list"), ("room", "list"), ("room", "use"),
    ("room", "week"), ("room", "week", C2), ("explain", C2),
]  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("command", READ_COMMANDS, ids=" ".join)
def test_read_commands_give_the_same_result_on_cluster_copy_and_backup(cluster, copy, backup, command):
    expected = records(*command, "--dir", cluster)
    assert expected
    for source in ((copy,), ("--dir", copy), (backup,), ("--dir", backup)):
        assert records(*command, *source) == expected


@pytest.mark.slow
@pytest.mark.parametrize("command", [("replay",), ("room", "list"), ("audit", "check"), ("log", "export")])
def test_copy_is_readable_without_write_permission(copy, command):
    result = aulario(*command, copy.name, cwd=copy.parent, started_with=WITHOUT_ROOT_FILE_ACCESS)
    assert result.returncode == 0, result.stderr


@pytest.mark.slow
def test_audit_accepts_a_backup_as_path_dir_or_config(backup):
    for source in ((backup,), ("--dir", backup), ("--config", backup / "aulario.toml")):
        [findings] = records("audit", "check", *source)
        assert (findings["ok"], findings["logs"][0]["events"]) == (True, RELEASED_SEQ)
    assert len(records("log", "export", backup)) == RELEASED_SEQ


@pytest.mark.parametrize("command", [("replay",), ("allocations",), ("audit", "check"), ("log", "verify")])
def test_backup_with_an_older_log_is_reported_as_damaged(backup, tmp_path, command):
    target = shutil.copytree(backup, tmp_path / "backup", ignore=shutil.ignore_patterns("log"))
    store(target / "log", timetable().batches[:-1])
    result = aulario(*command, target)
    assert (result.returncode, f"seq {RELEASED_SEQ} is missing" in result.stderr) == (4, True), result.stderr


@pytest.mark.slow
@pytest.mark.parametrize("command", [("program", "list"), ("room", "list"), ("room", "use"), ("room", "week")])
def test_copy_with_several_terms_requires_the_term_option(cluster, tmp_path, command):
    driver = timetable()
    driver.allocate("later", 1, 0, term="2026-1")
    data_dir = store(tmp_path / "copy", driver.batches)
    (tmp_path / "cluster").symlink_to(cluster)  # the default directory, but of another cluster
    result = aulario(*command, data_dir, cwd=tmp_path)
    assert (result.returncode, f"--term: {TERM}, 2026-1" in result.stderr) == (2, True), result.stderr
    assert records(*command, data_dir, "--term", "2026-1")
    assert records(*command, data_dir, "--dir", cluster) == records(*command, data_dir, "--term", TERM)


@pytest.mark.slow
def test_copy_uses_the_time_zone_of_the_default_or_named_cluster(cluster, copy, tmp_path):
    (tmp_path / "cluster").symlink_to(cluster)
    for options, cwd in (((), tmp_path), (("--dir", cluster), copy), (("--config", cluster / "aulario.toml"), copy)):
        result = aulario("replay", copy, "--at", "2025-08-04 09:30:20", *options, cwd=cwd)
        assert f"up to seq {MOVED_SEQ}, 2025-08-04 09:30:20 America/Bogota" in result.stderr


@pytest.mark.slow
def test_each_room_of_a_corrected_allocation_has_its_own_history(tmp_path):
    driver = Driver(RoomsMachine(default_catalog()), GRANTED_US)
    driver.begin_epoch()
    driver.allocate("Algebra", 3, 0)
    granted_seq = driver.batches[-1].last_seq
    renamed_rooms = tuple(room._replace(id="Turing") if room.id == C9 else room for room in default_catalog().rooms)
    for driver.now_us, command in (
        (MOVED_US, Correct("move", TERM, "operator:ana", "repair", (), (), (Change(1, "Algebra", C1, C9),))),
        (SWAPPED_US, Correct("shrink", TERM, "operator:eva", "unused", (), (), (Change(1, "Algebra", C2, ""),))),
        (RELEASED_US, OpenTerm("rename", TERM, renamed_rooms, "operator:ana", ((C9, "Turing"),))),
    ):
        driver.do(command)
    data_dir = store(tmp_path / "log", driver.batches)

    def replay_fields(fields, *options):
        return [tuple(map(record.get, fields.split())) for record in records("replay", data_dir, *options)]

    net_changes = "change changed change_reason", "--since", granted_seq
    assert replay_fields(*net_changes) == [("moved", MOVED_US, "repair")]
    assert replay_fields(*net_changes, "--room", C1) == [("moved", MOVED_US, "repair")]
    assert replay_fields(*net_changes, "--room", C2) == [("released", SWAPPED_US, "unused")]
    assert replay_fields(*net_changes, "--room", C3) == []
    assert replay_fields("change before after", "--since", driver.batches[-2].last_seq) == [
        ("renamed", [C3, C9], [C3, "Turing"])
    ]
    assert replay_fields("classrooms state ended", "--all", "--room", C2) == [([C2], "released", SWAPPED_US)]
    assert replay_fields("classrooms state confirmed", "--all", "--room", C9) == [(["Turing"], "confirmed", MOVED_US)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("options", "cause"),
    [
        (("--at", 18), "there is no event 18: the log is committed up to seq 17"),
        (("--at", "04/08/2025"), "a time such as 2026-08-03"),
        (("--at", "2025-02-30"), "not a valid time"),
        (("--at", "2025-08-04 Europe/Bogota"), "unknown time zone"),
        (("--at", "2025-10-26 02:30"), "skipped or repeated by a clock change"),
        (("--since", "2025-03-30 02:30"), "skipped or repeated by a clock change"),
        (("--since", 15, "--at", 14), "--since (seq 15) is later than --at (seq 14)"),
        (("--at", 1, "--term", TERM), f"there is no term {TERM}"),
    ],
)
def test_invalid_replay_point_is_rejected_with_the_cause(copy, options, cause):
    result = aulario("replay", copy, *options, environ={"TZ": "Europe/Madrid", "LANG": "C.UTF-8"})
    assert (result.returncode, result.stdout, cause in result.stderr) == (2, "", True), result.stderr


def test_room_list_fails_at_a_point_before_the_term_was_opened(cluster):
    result = aulario("room", "list", "--dir", cluster, "--at", 1)
    assert (result.returncode, result.stdout) == (2, "")


@pytest.mark.slow
def test_a17_corrupt_event_is_reported_and_earlier_events_still_replay(tmp_path):
    file = store(tmp_path / "log", timetable().batches) / DATA_FILE
    file.write_bytes(file.read_bytes().replace(b"closer", b"closes"))
    result = aulario("replay", file.parent)
    assert (result.returncode, result.stdout) == (4, "")
    assert f"seq {SWAPPED_SEQ} " in result.stderr and f"(--at {MOVED_SEQ})" in result.stderr
    assert rooms("replay", file.parent, "--at", MOVED_SEQ) == MOVED
    assert rooms("replay", file.parent, "--at", "2025-08-03 UTC") == GRANTED
    assert aulario("replay", file.parent, "--at", "2025-08-07").returncode == 4


INTO_A_TAKEN_ROOM = events.Corrected(1, ((1, "Algebra", *map(default_catalog().ids.index, (C9, C2))),), (), (), "")


@pytest.mark.parametrize(
    ("forged", "rule"),
    [
        (event_of(INTO_A_TAKEN_ROOM, "operator:ana", "forged"), "double-grant"),
        (event_of(events.Released(1, ""), "faculty:2", "Algebra"), "actor"),
        (Event("Released", 1, "faculty:1", "Algebra", ()), "state"),
        (Event("Released", 1, "faculty:1", "Algebra", (1, 0.5)), "encoding"),
    ],
)
def test_a17_forged_event_with_valid_hashes_is_reported(tmp_path, forged, rule):
    batches = timetable().batches
    last_batch = batches[-1]
    entry = last_batch.entries[0]._make((0, events.NAME, *with_stamp(forged, day="2025-08-06")))
    batch = encode_batch(last_batch.epoch, last_batch.last_seq + 1, last_batch.hash, last_batch.ts_us, [entry])
    result = aulario("replay", store(tmp_path / "log", [*batches, batch]))
    assert (result.returncode, result.stdout) == (4, "")
    assert f"breaks a rule at seq {RELEASED_SEQ + 1}: {rule}: " in result.stderr


def test_log_of_another_application_is_a_usage_error_not_corruption(tmp_path):
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    [first_batch] = driver.batches
    entry = first_batch.entries[0]._make((0, "chat", "GroupCreated", 1, "operator:ana", "", ("Chess",)))
    result = aulario(
        "replay",
        store(tmp_path / "log", [first_batch, encode_batch(1, 2, first_batch.hash, first_batch.ts_us, [entry])]),
    )
    assert (result.returncode, "application 'chat'" in result.stderr) == (2, True), result.stderr


def test_uncommitted_events_are_omitted_and_counted(tmp_path):
    data_dir = store(tmp_path / "log", timetable().batches, commit_seq=MOVED_SEQ)
    assert rooms("replay", data_dir) == MOVED
    assert "2 later events left out" in aulario("replay", data_dir).stderr


def test_progress_is_printed_at_most_once_per_interval(capsys):
    now_s = 0.0
    with progress_reporter("replaying events", lambda: now_s) as report:
        report(10, 200)
        now_s = FILE_INTERVAL_S
        report(50, 200)
        report(60, 200)
    assert capsys.readouterr().err == "replaying events: 50 of 200 (25 %)\n"
