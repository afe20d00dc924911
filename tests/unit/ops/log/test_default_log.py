"""Without a data directory, `aulario log` reads the same log as `aulario replay`."""

import json
import shutil
import subprocess
import sys
from contextlib import closing

import pytest

from es.log.lmdb_log import LmdbLog
from tests.unit.ops.command import REPOSITORY, aulario, json_lines
from tests.unit.ops.log.node_logs import append, shorten


def last_entry(data_dir):
    with closing(LmdbLog.open(data_dir, readonly=True)) as log:
        return log.batch_at(log.head().seq).entries[-1]


@pytest.mark.slow
@pytest.mark.parametrize("command", ["tail {} -n 3", "show {} 2", "show {} 2 4", "export {}", "verify {}"])
def test_command_reads_the_longest_log(history, tmp_path_factory, command):
    shorten(history / "server-a")
    home = tmp_path_factory.mktemp("home")
    (home / "cluster").symlink_to(history)
    expected = aulario("log", *command.format(history / "server-b").split())
    assert expected.stdout
    for options in ("", f"--dir {history}"):
        process = aulario("log", *command.format(options).split(), cwd=home)
        assert (process.returncode, process.stdout) == (expected.returncode, expected.stdout)


def test_events_that_every_server_stored_count_before_the_commit_point_is_recorded(history):
    with closing(LmdbLog.open(history / "server-a", readonly=True)) as log:
        commit_seq, last_seq = log.commit_seq(), log.head().seq
    assert commit_seq < last_seq
    for command in (["tail"], ["export"], ["show", last_seq]):
        assert json_lines(aulario("log", *command, "--dir", history, "-o", "json").stdout)[-1]["seq"] == last_seq


@pytest.mark.slow
def test_missing_log_of_another_server_is_reported(history):
    assert aulario("log", "tail", "--dir", history).stderr == ""
    shutil.rmtree(history / "server-a")
    assert "the log on this machine may be outdated" in aulario("log", "tail", "--dir", history).stderr


def test_show_accepts_a_data_directory_that_is_named_like_a_number(history):
    shutil.copytree(history / "server-a", history / "2026")
    assert [event["seq"] for event in json_lines(aulario("log", "show", "2026", 2, cwd=history).stdout)] == [2]


@pytest.mark.parametrize("arguments", ["", "server-a", "0", "1 2 3", "1 two"])
def test_show_refuses_other_arguments(history, arguments):
    process = aulario("log", "show", *arguments.split(), "--dir", history, cwd=history)
    assert (process.returncode, process.stdout) == (2, "")


@pytest.mark.slow
def test_follow_prints_each_event_once_whichever_server_has_it(history):
    entry = last_entry(history / "server-a")._replace(offset=0)
    command = [sys.executable, "-m", "ops.cli", "log", "tail", "-n", "1", "--follow", "-o", "json", "--dir", history]
    variables = {"PYTHONUNBUFFERED": "1"}
    with subprocess.Popen(command, cwd=REPOSITORY, env=variables, stdout=subprocess.PIPE) as process:
        try:
            seqs = [json.loads(process.stdout.readline())["seq"]]
            append(history / "server-b", entry)
            seqs.append(json.loads(process.stdout.readline())["seq"])
            append(history / "server-a", entry)
            append(history / "server-a", entry)
            seqs.append(json.loads(process.stdout.readline())["seq"])
        finally:
            process.terminate()
    assert seqs == [seqs[0], seqs[0] + 1, seqs[0] + 2]
