"""`aulario log` and `aulario audit` on a stopped node's directory."""

import csv
import json
import shutil
from pathlib import Path
from typing import Any

import pytest

from es.codec import LogEntry, encode_batch
from es.log.base import EMPTY, LogWrite
from es.log.lmdb_log import LmdbLog
from nodes.replication.datadir import rebuild
from ops.config.directory import config_in_force
from ops.log.reader import open_log_readonly
from projections.rooms.event_encoding import event_of, with_stamp
from projections.rooms.events import Released
from tests.unit.ops.command import WITHOUT_ROOT_FILE_ACCESS, aulario, json_lines
from tests.unit.ops.log.node_logs import append, shorten
from tests.unit.ops.log.remote_host import move_to_another_machine

pytestmark = pytest.mark.slow


def damage(directory: Path) -> None:
    data = directory / "data.mdb"
    content = bytearray(data.read_bytes())
    content[content.rfind(b"Confirmed")] ^= 1
    data.write_bytes(content)


def test_export_prints_exactly_the_committed_events(history: Path) -> None:
    exported = aulario("log", "export", history / "server-a", "-o", "json")
    events = json_lines(exported.stdout)
    assert exported.returncode == 0
    assert [event["seq"] for event in events] == list(range(1, len(events) + 1))
    assert [event["type"] for event in events][-2:] == ["Reserved", "Confirmed"]
    reserved = events[-2]
    assert reserved["body"]["transaction_id"] == "t1"
    assert len(reserved["body"]["classrooms"]) == 7
    assert set(reserved) == {"seq", "epoch", "ts", "actor", "type", "hash", "body"}
    assert exported.stdout == aulario("log", "export", history / "server-b").stdout


def test_csv_export_matches_json_export(history: Path) -> None:
    rows = list(csv.DictReader(aulario("log", "export", history / "server-a", "-o", "csv").stdout.splitlines()))
    events = json_lines(aulario("log", "export", history / "server-a").stdout)
    assert [(row["seq"], row["type"]) for row in rows] == [(str(event["seq"]), event["type"]) for event in events]


def test_tail_and_show_select_from_the_exported_events(history: Path) -> None:
    events = json_lines(aulario("log", "export", history / "server-a").stdout)
    assert json_lines(aulario("log", "tail", history / "server-a", "-n", 2, "-o", "json").stdout) == events[-2:]
    assert json_lines(aulario("log", "show", history / "server-a", 2, 3).stdout) == events[1:3]
    assert json_lines(aulario("log", "show", history / "server-a", 3, 3).stdout) == events[2:3]
    backwards = aulario("log", "show", history / "server-a", 5, 2)
    assert (backwards.returncode, backwards.stdout) == (2, "")
    assert "LAST_SEQ 2 is before SEQ 5" in backwards.stderr
    beyond = aulario("log", "show", history / "server-a", len(events) + 1)
    assert (beyond.returncode, beyond.stdout) == (2, "")
    assert f"is committed up to seq {len(events)}" in beyond.stderr


def test_verify_exits_4_for_a_damaged_or_missing_log(history: Path) -> None:
    damage(history / "server-a")
    damaged = aulario("log", "verify", history / "server-a")
    assert damaged.returncode == 4
    assert "is damaged" in damaged.stderr
    assert damaged.stderr.count("\n") == 1
    shutil.rmtree(history / "server-a")
    for command in ("verify", "checkpoint", "tail"):
        process = aulario("log", command, history / "server-a")
        assert (process.returncode, "there is no log in" in process.stderr) == (4, True), command
    assert aulario("log", "verify", history / "server-x").returncode == 2, "no directory of this cluster"
    assert aulario("log", "verify", "", cwd=history / "server-b").returncode == 2, (
        "an empty path does not mean the current directory"
    )


@pytest.mark.parametrize(
    "words",
    [
        ("log", "verify", "{}/server-a"), ("log", "tail", "{}/server-a"), ("log", "export", "{}/server-a"),
        ("log", "checkpoint", "{}/server-a"), ("audit", "check", "{}/server-a"), ("allocations", "--dir", "{}"),
        ("term", "list", "--dir", "{}"), ("report", "{}"), ("server", "a", "--dir", "{}"),
    ],
    ids=" ".join,
)  # fmt: skip
def test_permission_denied_on_a_log_is_a_usage_error(history: Path, words: tuple[str, ...]) -> None:
    data = history / "server-a" / "data.mdb"
    data.chmod(0)
    refused = aulario(*(word.format(history) for word in words), started_with=WITHOUT_ROOT_FILE_ACCESS)
    assert (refused.returncode, refused.stdout) == (2, "")
    assert f"{data}: Permission denied" in refused.stderr.splitlines()[-1]
    assert "Traceback" not in refused.stderr


def test_unreadable_log_suggests_other_logs_and_does_not_hide_damage(history: Path) -> None:
    forbidden = history / "server-a" / "data.mdb"
    forbidden.chmod(0)
    allocations = aulario("allocations", "--dir", history, started_with=WITHOUT_ROOT_FILE_ACCESS)
    assert (
        allocations.returncode,
        f"name its directory ({history}/server-a, {history}/server-b)" in allocations.stderr,
    ) == (2, True)
    damage(history / "server-b")
    audit = aulario("audit", "check", "--dir", history, started_with=WITHOUT_ROOT_FILE_ACCESS)
    assert (audit.returncode, audit.stdout) == (4, "")
    assert f"the log in {history}/server-b is damaged" in audit.stderr
    assert f"{forbidden}: Permission denied" in audit.stderr


def test_truncated_log_makes_every_command_exit_4_with_one_line(history: Path) -> None:
    with (history / "server-a" / "data.mdb").open("r+b") as data:
        data.truncate(20_000)
    data_dir, cluster = history / "server-a", ("--dir", history)
    for command in (
        ("log", "verify", data_dir),
        ("log", "export", data_dir),
        ("log", "tail", data_dir),
        ("log", "show", data_dir, 1),
        ("log", "checkpoint", data_dir),
        ("audit", "check", *cluster),
        ("report", history),
        ("init", *cluster),
    ):
        damaged = aulario(*command)
        assert damaged.returncode == 4, command
        prefixes = (
            f"Error: the log in {data_dir} is damaged: ",
            f"Error: a log of the cluster in {history} is damaged: ",
        )
        assert damaged.stderr.startswith(prefixes), command
        assert damaged.stderr.count("\n") == 1
        if command[:2] == ("log", "verify"):  # it checks the storage pages before it reads any event
            assert "truncated" in damaged.stderr.rpartition("is damaged")[2]


@pytest.mark.parametrize("command", ["allocations", "room list", "log export", "audit check"])
def test_event_of_a_newer_version_makes_every_command_fail_with_a_message(history: Path, command: str) -> None:
    for name in "ab":
        log = LmdbLog.open(history / f"server-{name}")
        head, entry = log.head(), LogEntry(0, "rooms", "Reserved", 99, "faculty:1", "t9", ())
        batch = encode_batch(head.epoch, head.seq + 1, head.hash, head.ts_us + 1, [entry])
        log.write(LogWrite([batch], commit_seq=batch.last_seq))
        log.close()
    location = [history / "server-a"] if command == "log export" else ["--dir", history]
    result = aulario(*command.split(), *location)
    assert result.returncode == 1
    error_line = result.stderr.splitlines()[-1]
    assert error_line.startswith("Error: the log holds an event this program does not know: Reserved version 99"), (
        error_line
    )


@pytest.mark.parametrize(
    "command", [("log", "export"), ("log", "tail"), ("log", "show"), ("log", "verify"), ("audit", "check")]
)
def test_directory_without_a_log_is_a_usage_error(history: Path, command: tuple[str, str]) -> None:
    seq = (1,) if command == ("log", "show") else ()
    hint = f"; name one of its data directories: {history / 'server-a'}, {history / 'server-b'}"
    for directory, suffix in ((history, hint), (history / "witness", "")):
        missing = aulario(*command, directory, *seq)
        assert (missing.returncode, missing.stdout) == (2, "")
        assert f"there is no log in {directory}{suffix}\n" in missing.stderr
    assert aulario(*command, history / "nowhere", *seq).returncode == 2


def test_missing_log_of_a_configured_server_is_an_integrity_error(history: Path) -> None:
    data_dir = history / "server-b"
    (data_dir / "data.mdb").unlink()
    for command in (("log", "verify", data_dir), ("log", "tail", data_dir), ("audit", "check", data_dir)):
        missing = aulario(*command)
        assert (missing.returncode, missing.stderr) == (
            4,
            f"Error: there is no log in {data_dir}: the log of this server was lost or never created\n",
        )
    shutil.rmtree(data_dir)
    audit = aulario("audit", "check", "--dir", history)
    assert (audit.returncode, audit.stderr) == (4, f"Error: there is no log in {data_dir}\n")


def test_a_log_is_not_compared_with_itself(history: Path) -> None:
    (history / "again").symlink_to("server-a")
    for twin in (history / "server-a", history / "again", f"{history}/server-b/../server-a"):
        process = aulario("audit", "check", history / "server-a", twin)
        assert (process.returncode, process.stdout, "are the same directory" in process.stderr) == (2, "", True)


def test_data_dirs_and_cluster_option_are_mutually_exclusive(history: Path) -> None:
    for option, path in (("--dir", history), ("--config", history / "aulario.toml")):
        process = aulario("audit", "check", history / "server-a", option, path)
        assert (process.returncode, process.stdout, f"either DATA_DIRS or {option}" in process.stderr) == (2, "", True)
    remote = {"AULARIO_DIR": "/nowhere", "AULARIO_CONFIG": "/nowhere/aulario.toml"}
    of_environment = aulario("audit", "check", history / "server-a", environ=remote)
    assert of_environment.returncode == 0, "the command line overrides the environment"


@pytest.fixture
def one_machine(history: Path) -> Path:
    """Return the cluster directory on server a's machine, with server b on another host."""
    move_to_another_machine(history, "b")
    return history


def test_audit_checks_only_local_logs_in_a_multi_host_cluster(one_machine: Path) -> None:
    audit = aulario("audit", "check", "--dir", one_machine)
    cause = "there is no web, operator or faculty key here with which to ask the primary"
    warning = f"warning: the log on this machine may be outdated: {cause}\n"
    assert (audit.returncode, audit.stderr) == (0, warning)
    assert audit.stdout.splitlines()[1:] == [
        "server-b: not on this machine",
        "server-b: no checkpoint here is signed with its allowed key",
        "the logs could not be compared",
    ]
    (findings,) = json_lines(aulario("audit", "check", "--dir", one_machine, "-o", "json").stdout)
    assert (findings["ok"], findings["logs_equal"], findings["not_here"]) == (True, None, ["server-b"])
    log = LmdbLog.open(one_machine / "server-a", readonly=True)
    confirmed = next(entry for batch in log.batches() for entry in batch.entries if entry.type == "Confirmed")
    log.close()
    append(one_machine / "server-a", confirmed._replace(offset=0))
    assert aulario("audit", "check", "--dir", one_machine).returncode == 4


def test_audit_reports_a_missing_local_log_in_a_multi_host_cluster(one_machine: Path) -> None:
    (one_machine / "server-b").mkdir()
    audit = aulario("audit", "check", "--dir", one_machine)
    assert (audit.returncode, audit.stderr) == (4, f"Error: there is no log in {one_machine}/server-b\n")
    (one_machine / "server-b").rmdir()
    shutil.rmtree(one_machine / "server-a")
    audit = aulario("audit", "check", "--dir", one_machine)
    assert (audit.returncode, audit.stderr) == (4, f"Error: there is no log in {one_machine}/server-a\n")


def test_audit_exits_3_on_a_machine_without_servers(one_machine: Path) -> None:
    move_to_another_machine(one_machine, "a")
    audit = aulario("audit", "check", "--dir", one_machine)
    message = f"Error: no server of the cluster in {one_machine} is on this machine: server-a, server-b\n"
    assert (audit.returncode, audit.stdout, audit.stderr) == (3, "", message)


def _moved(directory: Path, *servers: str) -> None:
    """Move servers to other hosts, leaving only the empty directories that `init` creates."""
    toml = directory / "aulario.toml"
    for number, name in enumerate(servers, 7):
        server = config_in_force(directory).server(name)
        shutil.rmtree(server.data)
        assert aulario("init", "--dir", directory).returncode == 0
        toml.write_text(toml.read_text().replace(server.requests, f"tcp://192.0.2.{number}:5555"))


def test_unused_local_directory_of_a_remote_server_is_not_treated_as_its_log(history: Path) -> None:
    _moved(history, "b")
    message = "server b never ran here: its log is on 192.0.2.7"
    for arguments in (("--dir", history), (history / "server-a", history / "server-b")):
        audit = aulario("audit", "check", *arguments)
        assert (audit.returncode, "may be outdated" in audit.stderr) == (0, "--dir" in arguments)
        lines = audit.stdout.splitlines()
        assert (lines[1], lines[-1]) == (message, "the logs could not be compared")
    (findings,) = json_lines(aulario("audit", "check", "--dir", history, "-o", "json").stdout)
    assert (findings["ok"], findings["logs_equal"], findings["not_here"]) == (True, None, ["server-b"])
    single_audit = aulario("audit", "check", history / "server-b")
    assert (single_audit.returncode, single_audit.stdout, single_audit.stderr) == (3, "", f"Error: {message}\n")
    allocations = aulario("allocations", "--dir", history)
    assert (allocations.returncode, "the log on this machine may be outdated" in allocations.stderr) == (
        0,
        True,
    )


def test_commands_exit_3_if_no_server_ever_ran_locally(history: Path) -> None:
    _moved(history, "a", "b")
    audit = aulario("audit", "check", "--dir", history)
    message = "server a never ran here: its log is on 192.0.2.7; server b never ran here: its log is on 192.0.2.8"
    assert (audit.returncode, audit.stdout, audit.stderr) == (3, "", f"Error: {message}\n")
    allocations = aulario("allocations", "--dir", history)
    assert (allocations.returncode, allocations.stdout) == (3, "")
    assert "no log of this cluster is on this machine" in allocations.stderr


def test_a_new_cluster_on_one_machine_has_empty_logs_that_are_equal(cluster: Path) -> None:
    audit = aulario("audit", "check", "--dir", cluster)
    assert (audit.returncode, audit.stdout.splitlines()[-1]) == (0, "logs equal")


def test_audit_passes_valid_logs(history: Path) -> None:
    audit = aulario("audit", "check", "--dir", history, "-o", "json")
    (findings,) = json_lines(audit.stdout)
    assert audit.returncode == 0
    assert (findings["ok"], findings["logs_equal"]) == (True, True)
    assert [log["violations"] for log in findings["logs"]] == [[], []]


@pytest.fixture
def accepted(history: Path) -> dict[str, Any]:
    """Return the reply that the client of transaction t1 received."""
    events = json_lines(aulario("log", "export", history / "server-a", "-o", "json").stdout)
    reserved, confirmed = events[-2:]
    return {
        "faculty_id": confirmed["body"]["faculty_id"],
        "transaction_id": "t1",
        "status": "ACCEPTED",
        "recibo": {"epoch": confirmed["epoch"], "seq": confirmed["seq"], "hash": confirmed["hash"], "copias": 2},
        "aulas": reserved["body"]["classrooms"],
        "laboratorios": reserved["body"]["labs"],
        "moviles": reserved["body"]["mobile"],
    }


def checked_against(history: Path, *results: dict[str, Any]) -> tuple[int, dict[str, Any], str]:
    """Run `audit check --receipts`, and return the exit status, the JSON findings and the text output."""
    file = history / "results.jsonl"
    file.write_text("".join(json.dumps(result) + "\n" for result in results))
    check = ("audit", "check", "--dir", history, "--receipts", file)
    (findings,) = json_lines(aulario(*check, "-o", "json").stdout)
    process = aulario(*check)
    return process.returncode, findings, process.stdout


def test_audit_checks_receipts_against_the_logs(history: Path, accepted: dict[str, Any]) -> None:
    unknown = {"transaction_id": "another", "status": "UNKNOWN"}
    code, findings, output = checked_against(history, accepted, unknown)
    assert code == 0
    assert output.endswith("1 receipt (1 accepted) checked, 1 other result skipped, no violations\n")

    code, findings, output = checked_against(history, {**accepted, "aulas": ["another room"]})
    assert (code, [log["violations"] for log in findings["logs"]]) == (4, [[], []])
    (violation,) = findings["receipts"]["violations"]
    assert "accepted with other rooms" in violation
    assert output.endswith(f"checked, 0 other results skipped, 1 violation\n  {violation}\n")


def test_receipt_beyond_the_local_logs_is_unchecked_if_a_log_is_remote(
    one_machine: Path, accepted: dict[str, Any]
) -> None:
    code, findings, output = checked_against(one_machine, accepted)
    assert (code, findings["receipts"]["violations"]) == (0, [])
    later = {**accepted, "transaction_id": "t9", "recibo": {"epoch": 1, "seq": 999, "hash": "ab", "copias": 2}}
    code, findings, output = checked_against(one_machine, accepted, later)
    assert (code, findings["receipts"]["beyond"], findings["receipts"]["violations"]) == (0, 1, [])
    assert "1 receipt lies beyond the logs that are here: not checked\n" in output


def test_receipt_beyond_every_log_is_a_violation(history: Path, accepted: dict[str, Any]) -> None:
    shorten(history / "server-b")
    code, findings, output = checked_against(history, accepted)
    behind = accepted["recibo"]["seq"] - 1
    assert (code, findings["ok"], findings["compared_to_seq"]) == (0, True, findings["logs"][1]["events"])
    assert findings["compared_to_seq"] <= behind
    assert f"logs equal up to seq {findings['compared_to_seq']}\n" in output

    shorten(history / "server-a")
    code, findings, _ = checked_against(history, accepted)
    assert code == 4
    (violation,) = findings["receipts"]["violations"]
    assert f"no log is committed beyond seq {findings['compared_to_seq']}" in violation


def test_events_stored_by_every_server_count_as_committed_after_a_crash(
    history: Path, accepted: dict[str, Any]
) -> None:
    for name in ("server-a", "server-b"):
        shorten(history / name, keeps_events=True)
    code, findings, output = checked_against(history, accepted)
    assert (code, findings["receipts"]["violations"]) == (0, [])
    assert findings["compared_to_seq"] >= accepted["recibo"]["seq"]
    assert "logs equal\n" in output

    explicit_audit = aulario("audit", "check", history / "server-a", history / "server-b", "-o", "json")
    assert json.loads(explicit_audit.stdout)["compared_to_seq"] < accepted["recibo"]["seq"], "these may not be all logs"
    allocations = aulario("allocations", "--dir", history, "-o", "json").stdout
    assert [json.loads(line)["transaction_id"] for line in allocations.splitlines()] == ["t1"]

    shorten(history / "server-b")
    code, findings, _ = checked_against(history, accepted)
    assert (code, findings["compared_to_seq"]) == (0, findings["logs"][1]["events"]), "server a has the receipt's hash"
    assert aulario("allocations", "--dir", history, "-o", "json").stdout == ""

    shorten(history / "server-a")
    assert checked_against(history, accepted)[0] == 4


@pytest.mark.parametrize(
    ("status", "code"), [("DENIED", "LABS_EXHAUSTED"), ("CANCELED", "ACK_TIMEOUT"), ("CANCELED", "RELEASED")]
)
def test_refusal_of_a_confirmed_transaction_is_a_violation(history: Path, status: str, code: str) -> None:
    refused = {"faculty_id": 1, "transaction_id": "t1", "status": status, "code": code}
    exit_code, findings, _ = checked_against(history, refused)
    assert exit_code == 4
    (violation,) = findings["receipts"]["violations"]
    assert f"a client saw transaction t1 of faculty 1 {status}; it is confirmed" in violation


def test_audit_accepts_a_released_status_for_a_transaction_that_was_released(history: Path) -> None:
    with open_log_readonly(history / "server-a") as log:
        entries = [entry for batch in log.batches() for entry in batch.entries]
    confirmed = next(entry for entry in entries if entry.type == "Confirmed")
    released = with_stamp(event_of(Released(1, "moved"), confirmed.actor, "t1"), day="2025-08-04")
    append(history / "server-a", confirmed._make((0, confirmed.application, *released)))
    refused = {"faculty_id": 1, "transaction_id": "t1", "status": "CANCELED", "code": "RELEASED"}
    code, findings, _ = checked_against(history, refused)
    assert (code, findings["receipts"]["violations"]) == (0, [])


@pytest.mark.parametrize(
    "line", [b"no json", b"\xff\xfe", b"[]", b'{"status": "DENIED"}', b'{"status": "ACCEPTED", "recibo": 1e999}']
)
def test_invalid_receipt_line_is_reported_with_its_number(history: Path, line: bytes) -> None:
    file = history / "results.jsonl"
    file.write_bytes(b"\n" + line + b"\n")
    process = aulario("audit", "check", "--dir", history, "--receipts", file)
    message = "not UTF-8" if line == b"\xff\xfe" else "not a result"
    assert (process.returncode, f"line 2: {message}" in process.stderr) == (2, True), process.stderr


def test_audit_finds_a_transaction_confirmed_twice_and_logs_that_differ(history: Path) -> None:
    log = LmdbLog.open(history / "server-a", readonly=True)
    confirmed = next(entry for batch in log.batches() for entry in batch.entries if entry.type == "Confirmed")
    log.close()
    append(history / "server-a", confirmed._replace(offset=0))
    append(history / "server-b", confirmed._replace(offset=0, type="Rejected"))
    audit = aulario("audit", "check", "--dir", history)
    assert audit.returncode == 4
    assert "one-outcome" in audit.stdout
    assert "logs differ at seq" in audit.stdout


@pytest.mark.parametrize(
    "command", [("audit", "check", "--receipts"), ("log", "verify", "--against"), ("log", "verify", "--key")]
)
def test_missing_input_file_is_a_usage_error(history: Path, command: tuple[str, str, str]) -> None:
    verb, name, option = command
    missing = aulario(verb, name, history / "server-a", option, history / "nothing")
    assert (missing.returncode, missing.stdout) == (2, "")
    assert f"Invalid value for '{option}': File '{history}/nothing' does not exist." in missing.stderr


def test_audit_of_a_damaged_log_names_the_intact_logs(history: Path) -> None:
    """The operator can rebuild the damaged log from an intact one."""
    damage(history / "server-a")
    process = aulario("audit", "check", "--dir", history)
    assert (process.returncode, process.stdout) == (4, "")
    assert f"intact: {history / 'server-b'}" in process.stderr


def test_rebuild_sets_a_damaged_log_aside_and_begins_an_empty_one(history: Path) -> None:
    config = config_in_force(history)
    assert rebuild(config, config.server("a")) is None
    damage(history / "server-a")
    aside = rebuild(config, config.server("a"))
    assert aside is not None
    assert (aside / "data.mdb").exists()
    old, new = LmdbLog.open(history / "server-b", readonly=True), LmdbLog.open(history / "server-a", readonly=True)
    assert (new.head(), new.identity.node) == (EMPTY, "a")
    assert new.identity.incarnation != old.identity.incarnation
    old.close()
    new.close()


def test_server_with_a_damaged_log_exits_4_and_suggests_rebuild(history: Path) -> None:
    damage(history / "server-a")
    refused = aulario("server", "a", "--dir", history)
    assert (refused.returncode, refused.stdout) == (4, "")
    assert refused.stderr.startswith(f"Error: the log in {history}/server-a is damaged")
    assert "--rebuild" in refused.stderr


def test_report_without_timings_prints_a_notice(history: Path) -> None:
    process = aulario("report", history)
    assert (process.returncode, process.stdout) == (0, "There are no timings yet: no request was answered.\n")
    page = (history / "report" / "report.html").read_text(encoding="utf-8")
    assert "There are no timings yet: no request was answered." in page


def test_report_run_refuses_an_existing_cluster_directory(history: Path) -> None:
    before = sorted(history.iterdir())
    nested = aulario("report", history, "--run", "--table3")
    assert (nested.returncode, nested.stdout) == (1, "")
    assert nested.stderr == (f"Error: {history} already contains a cluster: give --run a new directory\n")
    assert sorted(history.iterdir()) == before
