"""The `aulario init` and `aulario config` commands."""

import json
import os
import shutil
import subprocess
import sys
from datetime import date
from pathlib import Path
from typing import Any

import pytest

from es.atomic_files import write_file
from es.limits import MEMBERS_MAX
from es.log.directory_lock import DirectoryLock
from es.log.lmdb_log import LmdbLog
from es.replication.messages import Member, unpack_register
from nodes.config.cluster import BASE_PORTS, ConfigError
from nodes.config.file import render_toml
from nodes.replication import witness_state_file
from nodes.replication.datadir import register_path
from nodes.rooms.faculty.io_shell import build_faculty_settings
from ops.commands.cluster.prometheus import prometheus_port as prometheus_port
from ops.config import directory as cluster_dir
from ops.config.directory import (
    prepare_cluster,
    run_directory,
    term_name_for_date,
    uses_local_nats_engine,
)
from ops.config.web_address import web_port as page_port
from tests.unit.ops.command import REPOSITORY, aulario

pytestmark = pytest.mark.slow


def identities(directory: Path) -> list[Member]:
    return [log_identity(directory / f"server-{name}") for name in "ab"]


def log_identity(data: Path) -> Member:
    log = LmdbLog.open(data, readonly=True)
    log.close()
    return Member(log.identity.node, log.identity.incarnation)


def test_init_creates_logs_and_register_and_is_idempotent(tmp_path: Path) -> None:
    assert aulario("init", "--dir", tmp_path).returncode == 0
    members = identities(tmp_path)
    stored = witness_state_file.load(register_path(tmp_path / "witness"))
    assert stored is not None
    register = unpack_register(stored)
    assert (register.epoch, register.primary.node, list(register.in_sync)) == (1, "a", members)
    assert members[0].incarnation != members[1].incarnation
    before = (tmp_path / "aulario.toml").read_text()

    assert aulario("init", "--dir", tmp_path).returncode == 0
    assert aulario("init", "--dir", tmp_path, "--faculties", 10).returncode == 0, "the option matches the configuration"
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


def test_init_refuses_to_recreate_the_register_if_logs_have_events(tmp_path: Path, history: Path) -> None:
    (register_path(history / "witness")).unlink()
    refused = aulario("init", "--dir", history)
    assert refused.returncode == 4
    assert "witness/register is missing, but the servers have a history" in refused.stderr


def test_config_show_prints_the_effective_configuration_and_round_trips(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path, "--faculties", 2)
    process = aulario("config", "show", "--dir", tmp_path, environ={"AULARIO_TIMING_PROFILE": "slow"})
    assert "grace_ms = 1500" in process.stdout
    (tmp_path / "copy.toml").write_text(process.stdout)
    reread = aulario("config", "show", "--config", tmp_path / "copy.toml", "-o", "json")
    assert json.loads(reread.stdout)["timing"]["grace_ms"] == 1500
    assert len(json.loads(reread.stdout)["faculties"]) == 2


def test_the_reference_faculties_have_their_names_and_programs(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path)
    faculties = json.loads(aulario("config", "show", "--dir", tmp_path, "-o", "json").stdout)["faculties"]
    assert [len(faculty["programs"]) for faculty in faculties] == [5] * 10
    assert faculties[0]["name"] == "Ingeniería"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("\n\n[timing]\ngrace = 3\n", "aulario.toml:4: timing.grace: unknown key; did you mean grace_ms?"),
        ("[timing]\ngrace_ms = 100\n", "aulario.toml:2: timing.lease_ms: must be < grace_ms, but 300 is not < 100"),
    ],
)
def test_invalid_file_is_reported_with_line_and_key_and_exit_code_2(tmp_path: Path, text: str, message: str) -> None:
    (tmp_path / "aulario.toml").write_text(text)
    for verb in (("config", "validate"), ("server", "a"), ("up",), ("init",)):
        refused = aulario(*verb, "--dir", tmp_path)
        assert (refused.returncode, refused.stdout) == (2, "")
        assert refused.stderr == f"Error: {tmp_path}/{message}\n"


@pytest.mark.parametrize(
    ("text", "message"),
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
def test_validate_reports_an_unusable_file_in_one_line(tmp_path: Path, text: str, message: str) -> None:
    (tmp_path / "aulario.toml").write_text(text + "\n")
    refused = aulario("config", "validate", "--dir", tmp_path)
    assert (refused.returncode, refused.stdout) == (2, "")
    assert refused.stderr.startswith("Error: ")
    assert message in refused.stderr
    assert refused.stderr.count("\n") == 1


def test_validate_refuses_non_regular_files_and_accepts_an_empty_file(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe.toml")
    (tmp_path / "folder.toml").mkdir()
    (tmp_path / "loop.toml").symlink_to("loop.toml")
    (tmp_path / "empty.toml").touch()
    messages = {
        "pipe.toml": "pipe.toml: not a regular file",
        "folder.toml": "folder.toml' is a directory.",
        "loop.toml": "loop.toml: Too many levels of symbolic links",
        "missing.toml": "missing.toml: No such file or directory",
        "/dev/zero": "/dev/zero: not a regular file",
    }
    for name, message in messages.items():
        refused = aulario("config", "validate", "--config", tmp_path / name)
        assert (refused.returncode, refused.stdout) == (2, "")
        assert refused.stderr.splitlines()[-1].endswith(message)
    refused = aulario("config", "validate", "--dir", tmp_path / ("x" * 300))
    assert (refused.returncode, refused.stderr.count("\n")) == (2, 1)
    assert refused.stderr.endswith("File name too long\n")
    assert aulario("config", "validate", "--config", tmp_path / "empty.toml").returncode == 0


@pytest.mark.parametrize("text", ["", " \n\t\n", "# servers: see the wiki\n", "\ufeff"], ids=repr)
def test_validate_warns_about_an_empty_file(tmp_path: Path, text: str) -> None:
    path = tmp_path / "aulario.toml"
    path.write_text(text, encoding="utf-8")
    for option in (("--dir", tmp_path), ("--config", path)):
        process = aulario("config", "validate", *option)
        assert (process.returncode, process.stdout) == (0, "ok: cluster aulario, 2 servers, 10 faculties\n")
        assert process.stderr == f"{path} is empty: using the defaults\n"
    path.write_text("workers = 2\n")
    assert aulario("config", "validate", "--dir", tmp_path).stderr == ""


@pytest.mark.parametrize(
    ("day", "term"),
    [
        (date(2026, 1, 1), "2026-1"),
        (date(2026, 6, 30), "2026-1"),
        (date(2026, 7, 1), "2026-2"),
        (date(2026, 12, 31), "2026-2"),
    ],
)
def test_term_is_named_after_its_half_of_the_year(day: date, term: str) -> None:
    assert term_name_for_date(day) == term


def test_default_term_is_derived_from_the_cluster_creation_date_and_stored(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def term_of(name: str) -> str:
        return prepare_cluster(tmp_path / name, overrides={}).term

    monkeypatch.setattr(cluster_dir, "term_name_for_date", lambda _: "2031-1")
    assert term_of("new") == "2031-1"
    monkeypatch.undo()
    assert term_of("new") == "2031-1"
    (tmp_path / "old").mkdir()
    (tmp_path / "old/aulario.toml").write_text("workers = 2\n")
    assert term_of("old") == "2025-2"


def test_new_clusters_default_to_async_and_older_clusters_alternate_patterns(tmp_path: Path) -> None:
    def patterns(name: str, **options: Any) -> list[str]:
        return [faculty.pattern for faculty in prepare_cluster(tmp_path / name, overrides={}, **options).faculties]

    assert patterns("new", faculties=3) == ["async"] * 3
    assert patterns("new", faculties=4) == ["async"] * 4, "an added faculty uses the same pattern"
    assert patterns("new", pattern="both") == ["async", "lbb", "async"]
    assert patterns("new") == ["async"] * 3

    (tmp_path / "old").mkdir()
    (tmp_path / "old/aulario.toml").write_text("[[faculties]]\nid = 1\n[[faculties]]\nid = 2\n")
    assert patterns("old") == ["async", "lbb"]
    assert patterns("old", faculties=4) == ["async", "lbb"] * 2


def test_only_async_faculties_of_new_clusters_use_one_round_trip(tmp_path: Path) -> None:
    def in_effect(name: str, **options: Any) -> list[bool]:
        config = prepare_cluster(tmp_path / name, overrides={}, **options)
        added = [cluster_dir.build_new_faculty_config(config, tmp_path / name, len(config.faculties) + 1, None)]
        return [build_faculty_settings(config, faculty).one_round_trip for faculty in (*config.faculties, *added)]

    assert in_effect("new", faculties=2) == [True] * 3
    assert in_effect("new", faculties=3) == [True] * 4
    assert in_effect("new", pattern="lbb") == [False] * 3
    assert in_effect("mixed", faculties=2, pattern="both") == [True, False, True]
    assert in_effect("empty", faculties=0) == [True]
    assert in_effect("old", faculties=2, one_round_trip=False) == [False] * 3
    assert in_effect("old", faculties=3) == [False] * 4


def test_full_exchange_option_is_saved_for_a_new_cluster_but_not_for_an_existing_one(tmp_path: Path) -> None:
    options = "--base-port", 20_000, "--faculties", 1, "--full-exchange"
    assert aulario("init", "--dir", tmp_path / "course", *options).returncode == 0
    assert not prepare_cluster(tmp_path / "course", overrides={}).uses_one_round_trip
    prepare_cluster(tmp_path / "new", base_port=20_000, faculties=1, overrides={})
    assert aulario("init", "--dir", tmp_path / "new", *options).returncode == 2
    assert not prepare_cluster(tmp_path / "new", one_round_trip=False, overrides={}).uses_one_round_trip
    assert prepare_cluster(tmp_path / "new", overrides={}).uses_one_round_trip


def test_faculty_added_later_gets_ports_from_the_base_port(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path, "--base-port", 20_000, "--faculties", 1)
    with (tmp_path / "aulario.toml").open("a") as file:
        file.write("[[faculties]]\nid = 2\n")
    settings = json.loads(aulario("config", "show", "--dir", tmp_path, "-o", "json").stdout)
    assert settings["faculties"][1]["endpoint"] == "tcp://127.0.0.1:20102"
    assert settings["faculties"][1]["http"] == "http://127.0.0.1:20031"

    config = prepare_cluster(tmp_path, faculties=3, overrides={})
    assert [faculty.endpoint for faculty in config.faculties] == [f"tcp://127.0.0.1:2010{i}" for i in (1, 2, 3)]
    moved = prepare_cluster(tmp_path, base_port=30_000, faculties=3, overrides={})
    assert (moved.base_port, moved.faculty(3).endpoint) == (30_000, "tcp://127.0.0.1:30103")
    with pytest.raises(ConfigError, match="faculty 88 does not fit the 200 ports from 20000"):
        prepare_cluster(tmp_path, faculties=88, overrides={})


@pytest.mark.parametrize("base_port", [None, 20_000])
def test_maximum_number_of_servers_gets_distinct_ports(tmp_path: Path, base_port: int | None) -> None:
    config = prepare_cluster(
        tmp_path, servers=MEMBERS_MAX, base_port=base_port, overrides={}
    )  # no two endpoints are equal
    assert [server.name for server in config.servers] == [*"abcdefg"]
    ports = {int(endpoint.rpartition(":")[2]) for _, endpoint in config.endpoints()}
    assert not ports & {page_port(config), prometheus_port(config)}
    if base_port is not None:
        assert ports <= {*range(base_port, base_port + BASE_PORTS)}


def test_servers_option_that_contradicts_the_cluster_is_refused(tmp_path: Path) -> None:
    process = aulario("init", "--dir", tmp_path, "--servers", 3)
    assert (process.returncode, ", 3 servers, " in process.stdout) == (0, True)
    for verb in ("init", "up"):
        refused = aulario(verb, "--dir", tmp_path, "--servers", 4)
        message = "the cluster has 3 servers, not 4: see its [[servers]] tables"
        assert (refused.returncode, refused.stderr) == (2, f"Error: {tmp_path}/aulario.toml: {message}\n")


def test_engine_option_applies_only_to_a_new_cluster_and_follows_the_base_port(tmp_path: Path) -> None:
    config = prepare_cluster(tmp_path / "nats", engine=True, base_port=20_000, overrides={})
    assert uses_local_nats_engine(config)
    moved = prepare_cluster(tmp_path / "nats", base_port=30_000, overrides={})
    assert moved.engine is not None and moved.engine.urls == ("nats://127.0.0.1:30026",)
    prepare_cluster(tmp_path / "pair", overrides={})
    refused = aulario("up", "--dir", tmp_path / "pair", "--engine")
    assert (refused.returncode, "--engine is for a new cluster" in refused.stderr) == (2, True)


def test_a_directory_without_a_cluster_is_a_usage_error(tmp_path: Path) -> None:
    for verb in (("status",), ("config", "validate")):
        refused = aulario(*verb, "--dir", tmp_path)
        assert refused.returncode == 2
        assert refused.stderr == f"Error: there is no cluster in {tmp_path}: aulario.toml is missing\n"


def test_init_only_creates_just_the_named_servers_data(tmp_path: Path) -> None:
    cluster = ("--dir", tmp_path)
    aulario("init", *cluster, "--faculties", 1)
    removed = [tmp_path / name for name in ("server-a", "server-b", "witness", "keys/secret")]
    for directory in removed:
        shutil.rmtree(directory)
    process = aulario("init", *cluster, "--only", "b")
    assert (process.returncode, process.stderr) == (0, "")
    assert [directory for directory in removed if directory.exists()] == [tmp_path / "server-b"]
    member = log_identity(tmp_path / "server-b")
    assert aulario("init", *cluster, "--only", "b").returncode == 0
    assert log_identity(tmp_path / "server-b") == member, "the existing log is kept"
    refused = aulario("init", *cluster, "--only", "c")
    assert (refused.returncode, "no server 'c'" in refused.stderr) == (2, True)
    missing_directory = aulario("init", "--dir", tmp_path / "none", "--only", "a")
    assert (missing_directory.returncode, (tmp_path / "none").exists()) == (2, False)


def test_validate_and_show_use_the_next_configuration_unless_running_is_given(tmp_path: Path) -> None:
    cluster = ("--dir", tmp_path)
    aulario("init", *cluster, "--faculties", 1)
    not_running = aulario("config", "show", *cluster, "--running")
    assert (not_running.returncode, not_running.stdout) == (1, "")
    run_directory(tmp_path).mkdir()
    before = prepare_cluster(tmp_path, overrides={})
    write_file(run_directory(tmp_path) / "cluster.toml", render_toml(before, tmp_path))
    stale = aulario("config", "show", *cluster, "--running")
    assert (stale.returncode, stale.stdout) == (1, ""), "a killed `up` left this file behind"
    up = DirectoryLock(run_directory(tmp_path))
    assert aulario("config", "validate", *cluster).stderr == ""

    environ = {"AULARIO_TERM": "2031-1"}
    validation = aulario("config", "validate", *cluster, environ=environ)
    assert (validation.returncode, validation.stdout.endswith("2 servers, 1 faculty\n")) == (0, True)
    assert "uses a different configuration" in validation.stderr
    assert 'term = "2031-1"' in aulario("config", "show", *cluster, environ=environ).stdout
    assert f'term = "{before.term}"' in aulario("config", "show", *cluster, "--running", environ=environ).stdout

    for verb in ("validate", "show"):
        refused = aulario("config", verb, *cluster, environ={"AULARIO_TIMING_PROFILE": "bogus"})
        assert (refused.returncode, "AULARIO_TIMING_PROFILE" in refused.stderr) == (2, True)
    (tmp_path / "aulario.toml").write_text("workers = 0\n")
    for verb in ("validate", "show"):
        refused = aulario("config", verb, *cluster)
        assert refused.returncode == 2
        assert refused.stderr.startswith(f"Error: {tmp_path}/aulario.toml:1: workers")
    up.release()


def test_data_without_configuration_file_is_not_reinitialized(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path)
    moved_file = (tmp_path / "aulario.toml").rename(tmp_path / "aside.toml")
    for verb in ("init", "up"):
        refused = aulario(verb, "--dir", tmp_path)
        assert (refused.returncode, refused.stdout) == (2, "")
        assert refused.stderr == (
            f"Error: {tmp_path} has data of a cluster (server-a), and its aulario.toml is missing: restore that file\n"
        )
        assert not (tmp_path / "aulario.toml").exists()
    moved_file.rename(tmp_path / "aulario.toml")
    assert aulario("init", "--dir", tmp_path).returncode == 0


def test_dir_and_config_are_exclusive_and_override_the_environment(tmp_path: Path) -> None:
    aulario("init", "--dir", tmp_path, "--faculties", 1)
    (tmp_path / "other.toml").write_text("")
    dir_option, config_option = ("--dir", tmp_path), ("--config", tmp_path / "other.toml")
    for command in (("config", "show"), ("keys", "list"), ("request", "--faculty", 1, "P", 1, 1)):
        both = aulario(*command, *dir_option, *config_option)
        assert (both.returncode, both.stdout, "either --config or --dir" in both.stderr) == (2, "", True)
    for option, environ, faculties in (
        (dir_option, {"AULARIO_CONFIG": str(config_option[1])}, 1),
        (config_option, {"AULARIO_DIR": str(tmp_path)}, 10),
    ):
        process = aulario("config", "show", *option, "-o", "json", environ=environ)
        assert len(json.loads(process.stdout)["faculties"]) == faculties
    for verb in (("up",), ("init",), ("status",), ("config", "validate")):
        missing_directory = aulario(*verb, "--dir", "", cwd=tmp_path)
    assert (missing_directory.returncode, missing_directory.stdout) == (2, "")
    assert "'--dir': the path must not be empty" in missing_directory.stderr


def test_config_variable_selects_the_cluster_for_every_command(tmp_path: Path, history: Path) -> None:
    environ = {"AULARIO_CONFIG": str(history / "aulario.toml")}
    for command, expected in (
        (("status",), f"no process of the cluster of {history}/aulario.toml answers"),
        (("audit", "check"), "logs equal"),
        (("term", "list"), f"from the log in {history}"),
    ):
        process = aulario(*command, environ=environ, cwd=tmp_path)
        assert expected in process.stdout + process.stderr, command


def test_concurrent_init_commands_create_one_cluster(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "ops.cli", "init", "--dir", str(tmp_path / "c")]
    processes = [subprocess.Popen(command, cwd=REPOSITORY, stdout=subprocess.PIPE, text=True) for _ in range(4)]
    results = [(process.communicate()[0], process.returncode) for process in processes]
    assert len(set(results)) == 1 and results[0][1] == 0, results


def test_init_is_refused_while_another_command_holds_the_lock(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(cluster_dir, "ALONE_WITHIN_S", 0.0)
    with (
        cluster_dir.lock_cluster_directory(tmp_path),
        pytest.raises(ConfigError, match="another command is creating a cluster in"),
    ):
        cluster_dir.prepare_cluster(tmp_path, overrides={})
    assert cluster_dir.prepare_cluster(tmp_path, overrides={}).servers


@pytest.mark.parametrize("command", ["up", "init"])
def test_invalid_options_create_no_directory(tmp_path: Path, command: str) -> None:
    refused = aulario(command, "--dir", tmp_path / "c", "--base-port", 70_000)
    assert (refused.returncode, (tmp_path / "c").exists()) == (2, False)
