"""`aulario init` and `aulario config`, as a shell sees them."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
from datetime import date
from pathlib import Path
from typing import Any

import pytest

from es.limits import MEMBERS_MAX
from es.log.directory_lock import DirectoryLock
from es.log.lmdb_log import LmdbLog
from es.replication.messages import Member, unpack_register
from nodes.config.cluster import BASE_PORTS, ConfigError
from nodes.config.file import render
from nodes.replication import witness_state_file
from nodes.replication.datadir import register_path
from nodes.rooms.faculty.io_shell import settings_of
from ops.cluster.faculties.planning import plan_faculties
from ops.cluster.prometheus.command import listen_port as prometheus_port
from ops.config import directory as cluster_dir
from ops.config.directory import is_on_trial, prepare, run_directory, term_on, write_whole
from ops.config.web_address import listen_port as page_port
from tests.unit.ops.command import REPOSITORY, aulario


def identities(directory: Path) -> list[Member]:
    return [log_identity(directory / f"server-{name}") for name in "ab"]


def log_identity(data: Path) -> Member:
    log = LmdbLog.open(data, readonly=True)
    log.close()
    return Member(log.identity.node, log.identity.incarnation)


def test_init_makes_logs_and_the_first_register_and_a_second_time_changes_nothing(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path).returncode == 0
    members = identities(tmp_path)
    stored = witness_state_file.load(register_path(tmp_path / "witness"))
    assert stored is not None
    register = unpack_register(stored)
    assert (register.epoch, register.primary.node, list(register.in_sync)) == (1, "a", members)
    assert members[0].incarnation != members[1].incarnation
    before = (tmp_path / "aulario.toml").read_text()

    assert aulario("init", "--dir", tmp_path).returncode == 0
    assert aulario("init", "--dir", tmp_path, "--faculties", 10).returncode == 0, "that is what it says"
    for option in (("--faculties", 3), ("--base-port", 20_000), ("--pattern", "lbb")):
        refused = aulario("init", "--dir", tmp_path, *option)
        assert (refused.returncode, refused.stdout) == (2, "")
        assert f"{tmp_path}/aulario.toml conflicts with these options, and init does not change it" in refused.stderr
    assert identities(tmp_path) == members
    assert witness_state_file.load(register_path(tmp_path / "witness")) == stored
    assert (tmp_path / "aulario.toml").read_text() == before


def test_a_directory_of_another_cluster_is_refused(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path / "one")
    aulario("init", "--dir", tmp_path / "two")
    (tmp_path / "one/aulario.toml").write_text((tmp_path / "two/aulario.toml").read_text())
    refused = aulario("init", "--dir", tmp_path / "one")
    assert refused.returncode == 4
    assert refused.stderr.startswith(f"Error: {tmp_path}/one/server-a belongs to cluster 'aulario-")
    assert refused.stderr.count("\n") == 1


def test_the_register_is_not_made_anew_over_a_history(tmp_path: Path, history: Path) -> None:
    (register_path(history / "witness")).unlink()
    refused = aulario("init", "--dir", history)
    assert refused.returncode == 4
    assert "witness/register is missing, but the servers have a history" in refused.stderr


def test_show_prints_what_is_in_force_and_can_be_read_back(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path, "--faculties", 2)
    shown = aulario("config", "show", "--dir", tmp_path, environ={"AULARIO_TIMING_PROFILE": "slow"})
    assert "grace_ms = 1500" in shown.stdout
    (tmp_path / "copy.toml").write_text(shown.stdout)
    again = aulario("config", "show", "--config", tmp_path / "copy.toml", "-o", "json")
    assert json.loads(again.stdout)["timing"]["grace_ms"] == 1500
    assert len(json.loads(again.stdout)["faculties"]) == 2


def test_the_reference_faculties_have_their_names_and_programs(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path)
    faculties = json.loads(aulario("config", "show", "--dir", tmp_path, "-o", "json").stdout)["faculties"]
    assert [len(faculty["programs"]) for faculty in faculties] == [5] * 10
    assert faculties[0]["name"] == "Ingeniería"


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("\n\n[timing]\ngrace = 3\n", "aulario.toml:4: timing.grace: unknown key; did you mean grace_ms?"),
        ("[timing]\ngrace_ms = 100\n", "aulario.toml:2: timing.lease_ms: must be < grace_ms, but 300 is not < 100"),
    ],
)
def test_a_bad_file_is_named_with_line_and_key_and_exit_code_2(tmp_path: Path, text: str, sentence: str) -> None:
    (tmp_path / "aulario.toml").write_text(text)
    for verb in (("config", "validate"), ("server", "a"), ("up",), ("init",)):
        refused = aulario(*verb, "--dir", tmp_path)
        assert (refused.returncode, refused.stdout) == (2, "")
        assert refused.stderr == f"Error: {tmp_path}/{sentence}\n"


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ('workers = "three"', "aulario.toml:1: workers: must be a whole number, not 'three'"),
        ('term = "x', "aulario.toml:1: Illegal character '\\n'"),
        ("x = " + "[" * 20_000, "aulario.toml: brackets are nested too deeply"),
        ("workers = " + "9" * 5_000, "aulario.toml: a number has too many digits"),
        ("#" * (1 << 20), "aulario.toml: the file exceeds the limit of 1048576 bytes"),
        ('catalog = "none.csv"', "none.csv"),
    ],
    ids=lambda value: value[:20],
)
def test_validate_says_in_one_sentence_why_a_file_cannot_be_used(tmp_path: Path, text: str, sentence: str) -> None:
    (tmp_path / "aulario.toml").write_text(text + "\n")
    refused = aulario("config", "validate", "--dir", tmp_path)
    assert (refused.returncode, refused.stdout) == (2, "")
    assert refused.stderr.startswith("Error: ")
    assert sentence in refused.stderr
    assert refused.stderr.count("\n") == 1


def test_what_is_no_file_is_refused_and_an_empty_file_is_a_cluster(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe.toml")
    (tmp_path / "folder.toml").mkdir()
    (tmp_path / "loop.toml").symlink_to("loop.toml")
    (tmp_path / "empty.toml").touch()
    sentences = {
        "pipe.toml": "pipe.toml: not a regular file",
        "folder.toml": "folder.toml' is a directory.",
        "loop.toml": "loop.toml: Too many levels of symbolic links",
        "missing.toml": "missing.toml: No such file or directory",
        "/dev/zero": "/dev/zero: not a regular file",
    }
    for name, sentence in sentences.items():
        refused = aulario("config", "validate", "--config", tmp_path / name)
        assert (refused.returncode, refused.stdout) == (2, "")
        assert refused.stderr.splitlines()[-1].endswith(sentence)
    refused = aulario("config", "validate", "--dir", tmp_path / ("x" * 300))
    assert (refused.returncode, refused.stderr.count("\n")) == (2, 1)
    assert refused.stderr.endswith("File name too long\n")
    assert aulario("config", "validate", "--config", tmp_path / "empty.toml").returncode == 0


@pytest.mark.parametrize("text", ["", " \n\t\n", "# servers: see the wiki\n", "\ufeff"], ids=repr)
def test_validate_says_of_an_empty_file_that_it_is_empty(tmp_path: Path, text: str) -> None:
    path = tmp_path / "aulario.toml"
    path.write_text(text, encoding="utf-8")
    for where in (("--dir", tmp_path), ("--config", path)):
        judged = aulario("config", "validate", *where)
        assert (judged.returncode, judged.stdout) == (0, "ok: cluster aulario, 2 servers, 10 faculties\n")
        assert judged.stderr == f"{path} is empty: using the defaults\n"
    path.write_text("workers = 2\n")
    assert aulario("config", "validate", "--dir", tmp_path).stderr == ""


@pytest.mark.parametrize(
    ("day", "term"),
    [
        (date(2026, 1, 1), "2026-1"), (date(2026, 6, 30), "2026-1"),
        (date(2026, 7, 1), "2026-2"), (date(2026, 12, 31), "2026-2"),
    ],
)  # fmt: skip
def test_a_term_is_called_after_its_half_of_the_year(day: date, term: str) -> None:
    assert term_on(day) == term


def test_a_new_cluster_has_the_term_of_the_date_and_keeps_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def term_of(name: str) -> str:
        return prepare(tmp_path / name, overrides={}).term

    monkeypatch.setattr(cluster_dir, "term_on", lambda _: "2031-1")
    assert term_of("new") == "2031-1"
    monkeypatch.undo()
    assert term_of("new") == "2031-1"
    (tmp_path / "old").mkdir()
    (tmp_path / "old/aulario.toml").write_text("workers = 2\n")
    assert term_of("old") == "2025-2"


def test_faculties_of_a_new_cluster_speak_async_and_those_of_others_as_before(tmp_path: Path) -> None:
    def patterns(name: str, **options: Any) -> list[str]:
        return [faculty.pattern for faculty in prepare(tmp_path / name, overrides={}, **options).faculties]

    assert patterns("new", faculties=3) == ["async"] * 3
    assert patterns("new", faculties=4) == ["async"] * 4, "one that is added speaks like the others"
    assert patterns("new", pattern="both") == ["async", "lbb", "async"]
    assert patterns("new") == ["async"] * 3

    (tmp_path / "old").mkdir()
    (tmp_path / "old/aulario.toml").write_text("[[faculties]]\nid = 1\n[[faculties]]\nid = 2\n")
    assert patterns("old") == ["async", "lbb"]
    assert patterns("old", faculties=4) == ["async", "lbb"] * 2


def test_only_async_faculties_of_new_clusters_use_one_round_trip(tmp_path: Path) -> None:
    def in_effect(name: str, **options: Any) -> list[bool]:
        config = prepare(tmp_path / name, overrides={}, **options)
        added = plan_faculties(["Law"], config, config, tmp_path / name).added
        return [settings_of(config, faculty).one_round_trip for faculty in (*config.faculties, *added)]

    assert in_effect("new", faculties=2) == [True] * 3
    assert in_effect("new", faculties=3) == [True] * 4
    assert in_effect("new", pattern="lbb") == [False] * 3
    assert in_effect("mixed", faculties=2, pattern="both") == [True, False, True]
    assert in_effect("empty", faculties=0) == [True]
    assert in_effect("old", faculties=2, one_round_trip=False) == [False] * 3
    assert in_effect("old", faculties=3) == [False] * 4
    assert "one_round_trip" not in (tmp_path / "old/aulario.toml").read_text(), "older releases refuse the key"


def test_full_exchange_is_stored_in_a_new_cluster_and_lasts_one_run_in_an_existing_one(tmp_path: Path) -> None:
    options = "--base-port", 20_000, "--faculties", 1, "--full-exchange"
    assert aulario("init", "--dir", tmp_path / "course", *options).returncode == 0
    assert not prepare(tmp_path / "course", overrides={}).uses_one_round_trip
    prepare(tmp_path / "new", base_port=20_000, faculties=1, overrides={})
    assert aulario("init", "--dir", tmp_path / "new", *options).returncode == 2
    assert not prepare(tmp_path / "new", one_round_trip=False, overrides={}).uses_one_round_trip
    assert prepare(tmp_path / "new", overrides={}).uses_one_round_trip


def test_a_faculty_added_later_listens_below_the_same_base(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path, "--base-port", 20_000, "--faculties", 1)
    with (tmp_path / "aulario.toml").open("a") as file:
        file.write("[[faculties]]\nid = 2\n")
    shown = json.loads(aulario("config", "show", "--dir", tmp_path, "-o", "json").stdout)
    assert shown["faculties"][1]["endpoint"] == "tcp://127.0.0.1:20102"
    assert shown["faculties"][1]["http"] == "http://127.0.0.1:20031"

    config = prepare(tmp_path, faculties=3, overrides={})
    assert [faculty.endpoint for faculty in config.faculties] == [f"tcp://127.0.0.1:2010{i}" for i in (1, 2, 3)]
    moved = prepare(tmp_path, base_port=30_000, faculties=3, overrides={})
    assert (moved.base_port, moved.faculty(3).endpoint) == (30_000, "tcp://127.0.0.1:30103")
    with pytest.raises(ConfigError, match="faculty 88 does not fit the 200 ports from 20000"):
        prepare(tmp_path, faculties=88, overrides={})


@pytest.mark.parametrize("base_port", [None, 20_000])
def test_as_many_servers_as_a_cluster_can_have_find_ports(tmp_path: Path, base_port: int | None) -> None:
    config = prepare(tmp_path, servers=MEMBERS_MAX, base_port=base_port, overrides={})  # no two endpoints are equal
    assert [server.name for server in config.servers] == [*"abcdefg"]
    ports = {int(place.rpartition(":")[2]) for _, place in config.endpoints()}
    assert not ports & {page_port(config), prometheus_port(config)}
    if base_port is not None:
        assert ports <= {*range(base_port, base_port + BASE_PORTS)}


def test_another_number_of_servers_than_a_cluster_has_is_refused(tmp_path: Path) -> None:
    made = aulario("init", "--dir", tmp_path, "--servers", 3)
    assert (made.returncode, ", 3 servers, " in made.stdout) == (0, True)
    for verb in ("init", "up"):
        refused = aulario(verb, "--dir", tmp_path, "--servers", 4)
        why = "the cluster has 3 servers, not 4: see its [[servers]] tables"
        assert (refused.returncode, refused.stderr) == (2, f"Error: {tmp_path}/aulario.toml: {why}\n")


def test_a_nats_server_to_try_belongs_to_the_cluster_from_its_start_on(tmp_path: Path) -> None:
    made = prepare(tmp_path / "nats", engine=True, base_port=20_000, overrides={})
    assert is_on_trial(made)
    moved = prepare(tmp_path / "nats", base_port=30_000, overrides={})
    assert moved.engine is not None and moved.engine.urls == ("nats://127.0.0.1:30026",)
    prepare(tmp_path / "pair", overrides={})
    refused = aulario("up", "--dir", tmp_path / "pair", "--engine")
    assert (refused.returncode, "--engine is for a new cluster" in refused.stderr) == (2, True)


def test_a_directory_without_a_cluster_is_a_usage_error(tmp_path: Path) -> None:
    for verb in (("status",), ("server", "a"), ("config", "validate")):
        refused = aulario(*verb, "--dir", tmp_path)
        assert refused.returncode == 2
        assert refused.stderr == f"Error: there is no cluster in {tmp_path}: aulario.toml is missing\n"


def test_on_one_of_several_machines_nothing_is_made_that_belongs_on_another(tmp_path: Path) -> None:
    cluster = ("--dir", tmp_path)
    aulario("init", *cluster, "--faculties", 1)
    gone = [tmp_path / name for name in ("server-a", "server-b", "witness", "keys/secret")]
    for directory in gone:
        shutil.rmtree(directory)
    made = aulario("init", *cluster, "--only", "b")
    assert (made.returncode, made.stderr) == (0, "")
    assert [one for one in gone if one.exists()] == [tmp_path / "server-b"]
    member = log_identity(tmp_path / "server-b")
    assert aulario("init", *cluster, "--only", "b").returncode == 0
    assert log_identity(tmp_path / "server-b") == member, "what is there stays"
    refused = aulario("init", *cluster, "--only", "c")
    assert (refused.returncode, "no server 'c'" in refused.stderr) == (2, True)
    nowhere = aulario("init", "--dir", tmp_path / "none", "--only", "a")
    assert (nowhere.returncode, (tmp_path / "none").exists()) == (2, False)


def test_what_is_judged_and_shown_is_what_the_next_start_reads(tmp_path: Path) -> None:
    cluster = ("--dir", tmp_path)
    aulario("init", *cluster, "--faculties", 1)
    nothing = aulario("config", "show", *cluster, "--running")
    assert (nothing.returncode, nothing.stdout) == (1, "")
    run_directory(tmp_path).mkdir()
    before = prepare(tmp_path, overrides={})
    write_whole(run_directory(tmp_path) / "cluster.toml", render(before, tmp_path))
    left_behind = aulario("config", "show", *cluster, "--running")
    assert (left_behind.returncode, left_behind.stdout) == (1, ""), "by an `up` that was killed"
    up = DirectoryLock(run_directory(tmp_path))
    assert aulario("config", "validate", *cluster).stderr == ""

    other = {"AULARIO_TERM": "2031-1"}
    said = aulario("config", "validate", *cluster, environ=other)
    assert (said.returncode, said.stdout.endswith("2 servers, 1 faculty\n")) == (0, True)
    assert "uses a different configuration" in said.stderr
    assert 'term = "2031-1"' in aulario("config", "show", *cluster, environ=other).stdout
    assert f'term = "{before.term}"' in aulario("config", "show", *cluster, "--running", environ=other).stdout

    for verb in ("validate", "show"):
        refused = aulario("config", verb, *cluster, environ={"AULARIO_TIMING_PROFILE": "bogus"})
        assert (refused.returncode, "AULARIO_TIMING_PROFILE" in refused.stderr) == (2, True)
    (tmp_path / "aulario.toml").write_text("workers = 0\n")
    for verb in ("validate", "show"):
        refused = aulario("config", verb, *cluster)
        assert refused.returncode == 2
        assert refused.stderr.startswith(f"Error: {tmp_path}/aulario.toml:1: workers")
    up.release()


def test_data_without_their_configuration_become_no_other_cluster(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path)
    kept = (tmp_path / "aulario.toml").rename(tmp_path / "aside.toml")
    for verb in ("init", "up"):
        refused = aulario(verb, "--dir", tmp_path)
        assert (refused.returncode, refused.stdout) == (2, "")
        assert refused.stderr == (
            f"Error: {tmp_path} has data of a cluster (server-a), and its aulario.toml is missing: restore that file\n"
        )
        assert not (tmp_path / "aulario.toml").exists()
    kept.rename(tmp_path / "aulario.toml")
    assert aulario("init", "--dir", tmp_path).returncode == 0


def test_one_cluster_is_named_and_the_command_line_goes_before_the_environment(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path, "--faculties", 1)
    (tmp_path / "other.toml").write_text("")
    one, other = ("--dir", tmp_path), ("--config", tmp_path / "other.toml")
    for command in (("config", "show"), ("keys", "list"), ("request", "--faculty", 1, "P", 1, 1)):
        both = aulario(*command, *one, *other)
        assert (both.returncode, both.stdout, "either --config or --dir" in both.stderr) == (2, "", True)
    for named, of_environment, faculties in (
        (one, {"AULARIO_CONFIG": str(other[1])}, 1),
        (other, {"AULARIO_DIR": str(tmp_path)}, 10),
    ):
        shown = aulario("config", "show", *named, "-o", "json", environ=of_environment)
        assert len(json.loads(shown.stdout)["faculties"]) == faculties
    for verb in (("up",), ("init",), ("status",), ("config", "validate")):
        nowhere = aulario(*verb, "--dir", "", cwd=tmp_path)
    assert (nowhere.returncode, nowhere.stdout) == (2, "")
    assert "'--dir': the path must not be empty" in nowhere.stderr


def test_the_environment_names_the_cluster_for_every_command(tmp_path: Path, history: Path) -> None:
    nowhere = {"AULARIO_CONFIG": str(history / "aulario.toml")}
    for command, says in (
        (("status",), f"no process of the cluster of {history}/aulario.toml answers"),
        (("audit", "check"), "logs equal"),
        (("term", "list"), f"from the log in {history}"),
    ):
        shown = aulario(*command, environ=nowhere, cwd=tmp_path)
        assert says in shown.stdout + shown.stderr, command


def test_who_comes_at_the_same_time_finds_the_cluster_made(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "ops.cli", "init", "--dir", str(tmp_path / "c")]
    made = [subprocess.Popen(command, cwd=REPOSITORY, stdout=subprocess.PIPE, text=True) for _ in range(4)]
    said = [(one.communicate()[0], one.returncode) for one in made]
    assert len(set(said)) == 1 and said[0][1] == 0, said


def test_who_is_not_alone_is_told_so(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cluster_dir, "ALONE_WITHIN_S", 0.0)
    with cluster_dir.alone_in(tmp_path), pytest.raises(ConfigError, match="another command is creating a cluster in"):
        cluster_dir.prepare(tmp_path, overrides={})
    assert cluster_dir.prepare(tmp_path, overrides={}).servers


@pytest.mark.parametrize("command", ["up", "init"])
def test_what_is_refused_makes_no_directory(tmp_path: Path, command: str) -> None:
    refused = aulario(command, "--dir", tmp_path / "c", "--base-port", 70_000)
    assert (refused.returncode, (tmp_path / "c").exists()) == (2, False)
