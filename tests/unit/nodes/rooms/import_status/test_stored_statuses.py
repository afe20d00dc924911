"""The stored outcomes of unattended imports, and their copies on other machines."""

import fcntl
import os
import shutil
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import msgspec
import pytest
from prometheus_client import CollectorRegistry

from nodes.process.exporter import HttpExporter
from nodes.process.jobs import JobStatus
from nodes.rooms.import_status.file import IMPORT_STATUS_FILE, RunningImport, read_import_statuses
from nodes.rooms.import_status.job import summarize_imports
from nodes.rooms.import_status.model import STATUSES_MAX, ImportOutcome, ImportStatus
from nodes.rooms.import_status.peers import PeerStatusCopier

SAMPLE = Path(__file__).with_name("import-status-format-1.json")
HANGING_IMPORT = """
import sys, pathlib
from nodes.rooms.import_status.file import RunningImport
from nodes.rooms.import_status.model import ImportStatus
run = RunningImport(pathlib.Path(sys.argv[1]))
run.update(ImportStatus("T", "", "sis", (1,), time_s=20))
print(flush=True)
sys.stdin.read()
"""


def status(outcome, time_s, list_name="", faculty_ids=(1,)):
    return ImportStatus("T", list_name, "sis", faculty_ids, outcome, time_s)


def record(data, *fields):
    run = RunningImport(data)
    run.update(status(ImportOutcome.UNFINISHED, *fields[1:]))
    run.finish(status(*fields))


def outcomes(data):
    return [each.outcome for each in read_import_statuses(data)]


def test_stored_sample_is_read(tmp_path):
    shutil.copy(SAMPLE, tmp_path / IMPORT_STATUS_FILE)
    (tmp_path / "import-status.0123456789abcdef0123456789abcdef.lock").touch()
    refused, imported, killed = statuses = read_import_statuses(tmp_path)
    assert refused == ImportStatus(
        term="2027-1",
        list_name="classes",
        sender="5d41402abc4b2a76",
        faculty_ids=(1, 2),
        outcome=ImportOutcome.OVER_LIMIT,
        time_s=1798586400.5,
        released=186,
        total=492,
        last_success_s=1798500000.5,
        last_error_s=1798586400.5,
    )
    assert (imported.problems, killed.list_name, killed.outcome) == (4, "exams", ImportOutcome.UNFINISHED)
    error = "it did not finish (term 2027-1), and 1 more failed"
    assert summarize_imports(statuses, lambda _term: True) == JobStatus(True, 1798586460, 1798586500, error)
    assert not summarize_imports(statuses, lambda _term: False).failing


def test_stored_sample_of_format_2_is_read(tmp_path):
    shutil.copy(SAMPLE.with_name("import-status-format-2.json"), tmp_path / IMPORT_STATUS_FILE)
    [refused] = statuses = read_import_statuses(tmp_path)
    assert refused.file == "7d793037a0760186"
    error = summarize_imports(statuses, lambda _term: True).last_error
    assert error == "it would give new times to 27 of 30 sections (term 2027-1)"


@pytest.mark.parametrize(
    "content",
    [
        b"",
        b"[]",
        b"\xff",
        SAMPLE.read_bytes().replace(b'"format":1', b'"format":3'),
        SAMPLE.read_bytes().replace(b"1798586400.5", b"1e30"),
    ],
    ids=range(5),
)
def test_unreadable_file_counts_as_empty_and_is_replaced(tmp_path, content):
    (tmp_path / IMPORT_STATUS_FILE).write_bytes(content)
    assert outcomes(tmp_path) == []
    record(tmp_path, ImportOutcome.IMPORTED, 10)
    assert outcomes(tmp_path) == [ImportOutcome.IMPORTED]


def test_import_counts_as_unfinished_only_once_it_is_killed(tmp_path):
    record(tmp_path, ImportOutcome.IMPORTED, 10)
    command = sys.executable, "-c", HANGING_IMPORT, tmp_path
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline()
        record(tmp_path, ImportOutcome.IMPORTED, 30, "other")
        assert outcomes(tmp_path) == [ImportOutcome.IMPORTED, ImportOutcome.IMPORTED]
        process.kill()
    assert outcomes(tmp_path) == [ImportOutcome.UNFINISHED, ImportOutcome.IMPORTED]
    record(tmp_path, ImportOutcome.IMPORTED, 40, "other")
    assert outcomes(tmp_path) == [ImportOutcome.UNFINISHED, ImportOutcome.IMPORTED]
    assert [path.name for path in tmp_path.iterdir()] == [IMPORT_STATUS_FILE]


def test_concurrent_imports_lose_no_status(tmp_path):
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda number: record(tmp_path, ImportOutcome.IMPORTED, 10, str(number)), range(12)))
    assert outcomes(tmp_path) == [ImportOutcome.IMPORTED] * 12


@pytest.mark.slow
def test_suspended_writer_does_not_block_an_import(tmp_path):
    descriptor = os.open(tmp_path, os.O_RDONLY)
    fcntl.flock(descriptor, fcntl.LOCK_EX)
    with pytest.raises(OSError, match="locked by another import"):
        record(tmp_path, ImportOutcome.IMPORTED, 10)
    os.close(descriptor)


def test_successes_of_other_lists_do_not_push_out_a_failure(tmp_path):
    record(tmp_path, ImportOutcome.REFUSED, 1)
    for number in range(STATUSES_MAX + 2):
        record(tmp_path, ImportOutcome.IMPORTED, 10 + number, str(number))
    assert outcomes(tmp_path) == [ImportOutcome.REFUSED] + [ImportOutcome.IMPORTED] * (STATUSES_MAX - 1)


def test_success_clears_a_failure_with_unknown_faculties_or_a_later_time(tmp_path):
    record(tmp_path, ImportOutcome.UNREADABLE, 5, "", ())
    record(tmp_path, ImportOutcome.REFUSED, 1000, "", (1, 2))
    record(tmp_path, ImportOutcome.IMPORTED, 10)
    assert outcomes(tmp_path) == [ImportOutcome.IMPORTED]


@pytest.mark.parametrize(
    ("difference", "outcome"),
    [
        ({}, ImportOutcome.IMPORTED),
        ({"cluster_id": "other"}, ImportOutcome.REFUSED),
        ({"pending_erasures": [7]}, ImportOutcome.REFUSED),
        ({"imports": "nonsense"}, ImportOutcome.REFUSED),
        ({"imports": msgspec.to_builtins([status(ImportOutcome.IMPORTED, 5)])}, ImportOutcome.REFUSED),
    ],
)
def test_only_a_newer_status_of_the_same_cluster_is_copied(tmp_path, difference, outcome):
    record(tmp_path, ImportOutcome.REFUSED, 10)
    peer = {
        "cluster_id": "c",
        "pending_erasures": [],
        "imports": msgspec.to_builtins([status(ImportOutcome.IMPORTED, 20)]),
    }
    with closing(
        HttpExporter("127.0.0.1", 0, status=lambda: peer | difference, registry=CollectorRegistry())
    ) as server:
        PeerStatusCopier("c", tmp_path, [server.url], list).copy_once()
    assert outcomes(tmp_path) == [outcome]
