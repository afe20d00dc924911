"""The behavior of `aulario up`, `status`, `request` and `demo` that scripts rely on, tested on a real cluster."""

import csv
import fcntl
import json
import os
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path
from typing import IO, Any
from urllib.request import urlopen

import pytest

from nodes.config.cluster import BASE_PORTS
from nodes.replication.status_client import fetch_status
from ops.cluster.status_polling import why_cluster_not_ready
from ops.config.directory import prepare_cluster, read_process_ids
from ops.lab.scratch_directory import find_free_base_port
from tests.fork_server import command_prefix
from tests.process.running_cluster import up, wait_for, wait_for_exit, without_events
from tests.unit.ops.command import REPOSITORY, aulario, json_lines
from tests.waiting import WITHIN_S


def status(directory: Path) -> dict[str, Any]:
    (cluster_status,) = json_lines(aulario("status", "--dir", directory, "-o", "json").stdout)
    assert isinstance(cluster_status, dict)
    return cluster_status


def pids(cluster: dict[str, Any]) -> list[int | None]:
    return [process["pid"] for process in (*cluster["servers"], cluster["witness"], *cluster["faculties"])]


def command_line(pid: int) -> str:
    """Return a process's command line, as `ps` shows it."""
    return Path(f"/proc/{pid}/cmdline").read_text().replace("\0", " ")


def parent_of(pid: int) -> int:
    return int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])


def exists(pid: int) -> bool:
    return Path(f"/proc/{pid}").exists()


def test_up_starts_a_cluster_that_reports_status_and_stops_without_leftover_processes(tmp_path: Path) -> None:
    base = find_free_base_port()
    with up(tmp_path, "--base-port", str(base), "--faculties", "2") as (process, ready):
        assert [server["requests"] for server in ready["servers"]] == [f"tcp://127.0.0.1:{base + i}" for i in (0, 1)]
        assert [faculty["pattern"] for faculty in ready["faculties"]] == ["async", "async"]
        assert [server["role"] for server in ready["servers"]] == ["primary", "backup"]
        assert ready["term"] == {"name": prepare_cluster(tmp_path, overrides={}).term, "sample_rooms": True}
        assert pids(status(tmp_path)) == pids(ready)
        for server in ready["servers"]:
            assert f"-m ops.cli server {server['name']} --dir {tmp_path} " in command_line(server["pid"])

        granted = aulario("request", "--dir", tmp_path, "--faculty", 1, "Biología", 7, 2, "-o", "json")
        assert granted.returncode == 0
        assert json.loads(granted.stdout)["recibo"]["copias"] == 2
        denied = aulario("request", "--dir", tmp_path, "--faculty", 2, "Biología", 500, 0)
        assert (denied.returncode, denied.stdout.split()[0]) == (1, "DENIED")

        for option in ([], ["-o", "json"]):
            retry_arguments = retry_arguments_after_lost_output(tmp_path, *option)
            repeated = aulario("request", *retry_arguments, "-o", "json")
            assert (repeated.returncode, json.loads(repeated.stdout)["transaction_id"] in retry_arguments) == (0, True)

        copy = tmp_path / "copy"
        shutil.copytree(tmp_path, copy, ignore=shutil.ignore_patterns("workers", "control.sock", "copy"))
        refused = aulario("up", "--dir", copy)
        assert (refused.returncode, refused.stdout, refused.stderr.count("\n")) == (3, "", 1), refused.stderr
        assert "in use" in refused.stderr, "the ports belong to the first cluster"

        second = aulario("up", "--dir", tmp_path)
        assert (second.returncode, second.stderr) == (1, f"Error: a cluster is already running in {tmp_path}\n")

        *other_pids, faculty, second_faculty = pids(ready)
        assert faculty == second_faculty, "the faculties share a process"
        os.kill(faculty, signal.SIGKILL)
        wait_for_exit(faculty)
        assert pids(status(tmp_path)) == [*other_pids, None, None]

        process.send_signal(signal.SIGINT)
        assert process.wait(WITHIN_S) == 0
        assert [pid for pid in pids(ready) if pid is not None and exists(pid)] == []
    assert aulario("status", "--dir", tmp_path).returncode == 3


def retry_arguments_after_lost_output(directory: Path, *option: str) -> list[str]:
    """Request rooms with stdout on a full disk, and return the arguments of the suggested retry command."""
    command = ["request", "--dir", str(directory), "--faculty", "1", "Historia del Arte", "1", "0", "--new", *option]
    with open("/dev/full", "wb") as full:
        process = subprocess.run(
            [*command_prefix(), *command],
            cwd=REPOSITORY,
            stdout=full,
            stderr=subprocess.PIPE,
            text=True,
            timeout=WITHIN_S,
            check=False,
        )
    expected = "Error: the output was lost: stdout: No space left on device; the outcome is ACCEPTED"
    assert (process.returncode, process.stderr.startswith(expected)) == (3, True), process.stderr
    assert process.stderr.count("\n") == 1
    return shlex.split(process.stderr.partition(": aulario request ")[2])


def test_taken_web_port_does_not_stop_the_cluster(tmp_path: Path) -> None:
    base = find_free_base_port()
    options = ("--base-port", str(base), "--faculties", "0")
    with socket.create_server(("127.0.0.1", base + 198)), up(tmp_path, *options, pages=True) as (process, ready):
        assert "web" not in ready
        assert process.stderr is not None
        message = f"web: the web server cannot listen on 127.0.0.1:{base + 198}: Address already in use"
        assert lines_up_to(process.stderr, "`") == [f"{message}; to start it again run `aulario web --dir {tmp_path}`"]
        cluster_status = status(tmp_path)
        assert why_cluster_not_ready(cluster_status) == "no answer from web-a"
        assert why_cluster_not_ready({**cluster_status, "web_interfaces": []}) is None


def test_listening_on_all_addresses_warns_and_keeps_the_sign_in_link_out_of_the_log(tmp_path: Path) -> None:
    base = find_free_base_port()
    options = ("--base-port", str(base), "--faculties", "0", "--web-listen", "0.0.0.0", "--metrics-listen", "0.0.0.0")
    with up(tmp_path, *options, pages=True) as (process, ready):
        assert process.stderr is not None
        assert select.select([process.stderr], [], [], 0)[0], "the warnings precede the ready line"
        metrics, web, *_ = os.read(process.stderr.fileno(), 65_536).decode().splitlines()
        assert metrics.startswith(f"warning: metrics are served on 0.0.0.0:{base + 199} without encryption")
        assert web.startswith(f"warning: the web interface listens on 0.0.0.0:{base + 198} without encryption")
        assert "#" not in ready.get("web", {}).get("url", "")
        assert wait_for(lambda: fetch_status(f"http://127.0.0.2:{base + 198}"), "the web server")["kind"] == "web"
        wait_for(lambda: "targets: " in (tmp_path / "logs/metrics.log").read_text(), "the metrics gateway")
        scrape = f"http://127.0.0.2:{base + 199}/metrics/{ready['cluster_id']}/server-a"
        with urlopen(scrape, timeout=WITHIN_S) as response:
            assert b"\nrsm_active" in response.read()


def test_a_taken_chat_port_is_reported_without_waiting_for_the_chat(tmp_path: Path) -> None:
    base = find_free_base_port(2 * BASE_PORTS)
    options = ("--base-port", str(base), "--faculties", "0", "--chat")
    with socket.create_server(("127.0.0.1", base + BASE_PORTS)), up(tmp_path, *options) as (process, ready):
        assert f"127.0.0.1:{base + BASE_PORTS}: Address already in use" in ready["chat"]["trouble"]
        assert process.stderr is not None
        [line] = lines_up_to(process.stderr, "`")
        assert line.endswith(f"to start it again run `aulario up --dir {tmp_path / 'chat'}`")
        assert why_cluster_not_ready(status(tmp_path)) is None


def test_up_with_nats_handles_a_quoted_directory_name_and_keeps_its_config_private(tmp_path: Path) -> None:
    directory = tmp_path / 'the "new" one'
    prepare_cluster(directory, base_port=find_free_base_port(), faculties=0, engine=True, overrides={})
    (directory / "aulario.toml").chmod(0o600)
    with up(directory):
        assert (directory / "nats/jetstream").is_dir()
        assert (directory / "run/cluster.toml").stat().st_mode & 0o777 == 0o600


def test_restarted_cluster_keeps_its_rooms_and_allocations(tmp_path: Path) -> None:
    rooms = tmp_path / "salones.csv"
    rooms.write_text("Salón;Tipo;Cupo\n101;Aula;40\n102;Aula;40\n103;Taller;24\n", encoding="utf-8")
    room_options = ("--rooms", str(rooms), "--kind", "taller=lab")
    options = ("--base-port", str(find_free_base_port()), "--faculties", "1", *room_options)
    request = ("request", "--dir", tmp_path, "--faculty", 1, "Física", 2, 1, "--transaction-id", "again", "-o", "json")
    with up(tmp_path, *options) as (_, ready):
        assert not ready["term"]["sample_rooms"]
        first = json.loads(aulario(*request).stdout)
    with up(tmp_path, *room_options):
        second = json.loads(aulario(*request).stdout)
    assert (first["status"], first["aulas"], first["laboratorios"]) == ("ACCEPTED", ["101", "102"], ["103"])
    assert (second["aulas"], second["recibo"]["seq"]) == (first["aulas"], first["recibo"]["seq"])
    refused = aulario("up", "--dir", tmp_path, "--rooms", rooms)
    assert (refused.returncode, "was created with other rooms" in refused.stderr) == (1, True), refused.stderr


def test_up_with_an_invalid_room_list_creates_no_cluster(tmp_path: Path) -> None:
    rooms = tmp_path / "salones.csv"
    rooms.write_text("Salón;Tipo;Cupo\n101;Aula;viele\n", encoding="utf-8")
    refused = aulario("up", "--dir", tmp_path / "c", "--rooms", rooms)
    problem = "PROBLEM  line 2: seats must be a number from 0 to 10000, not 'viele'\n"
    assert (refused.returncode, refused.stdout.endswith(problem), (tmp_path / "c").exists()) == (1, True, False)
    assert refused.stderr == f"Error: {rooms}: 1 problem; the cluster was not started\n"


def test_options_of_the_first_start_are_stored_for_the_next(tmp_path: Path) -> None:
    """The stored options also include `--profile slow`, which the `up` helper adds."""
    options = ("--base-port", str(find_free_base_port()), "--faculties", "1", "--pattern", "lbb", "--security", "none")
    with up(tmp_path, *options):
        running = aulario("config", "show", "--dir", tmp_path, "--running").stdout
    assert 'security = "none"\n' in running
    assert aulario("config", "show", "--dir", tmp_path).stdout == running


def test_chat_groups_and_guests_persist_across_restarts(tmp_path: Path) -> None:
    base = find_free_base_port(BASE_PORTS + 50)
    with up(tmp_path, "--base-port", str(base), "--faculties", "0", "--chat", "--guests") as (_, ready):
        first = ready["chat"]
    with up(tmp_path) as (_, ready):
        assert (ready["chat"]["groups"], [*ready["chat"]["links"]]) == (first["groups"], [*first["links"]])
        assert len(first["links"]) == 4


def test_child_processes_exit_when_the_up_command_is_killed(tmp_path: Path) -> None:
    with up(tmp_path, "--base-port", str(find_free_base_port()), "--faculties", "2", "--apart") as (process, ready):
        assert len({*pids(ready)}) == len(pids(ready)), "every faculty is a process of its own"
        process.kill()
        wait_for_exit(*filter(None, pids(ready)))


def test_failed_write_of_the_process_list_is_reported_once_and_retried(tmp_path: Path) -> None:
    with up(tmp_path, "--base-port", str(find_free_base_port()), "--faculties", "1", "--restart") as (process, ready):
        assert process.stderr is not None
        obstacle = tmp_path / "run" / f".processes.json.{parent_of(ready['witness']['pid'])}.part"
        obstacle.mkdir()
        faculty = ready["faculties"][0]["pid"]
        os.kill(faculty, signal.SIGKILL)
        lines = lines_up_to(process.stderr, "; trying again")
        assert lines[0] == "faculty-1 was killed by SIGKILL; restarting it in 1 s"
        assert lines[1].startswith("could not write the process list: ")
        assert read_process_ids(tmp_path)["faculty-1"] == faculty

        obstacle.rmdir()
        deadline_s = time.monotonic() + WITHIN_S
        while read_process_ids(tmp_path)["faculty-1"] == faculty:
            assert time.monotonic() < deadline_s
        assert pids(status(tmp_path))[:3] == pids(ready)[:3], "nothing else was stopped"
        process.send_signal(signal.SIGINT)
        assert process.wait(WITHIN_S) == 0
        assert without_events(process.stderr.read()) == "", "a lasting problem is reported once"


def test_killed_process_message_has_a_working_restart_command(tmp_path: Path) -> None:
    directory = tmp_path / "our cluster"
    with up(directory, "--base-port", str(find_free_base_port()), "--faculties", "1") as (process, ready):
        assert process.stderr is not None
        killed = {"server-a": ready["servers"][0], "witness": ready["witness"], "faculty-1": ready["faculties"][0]}
        started = []
        try:
            for name, entry in killed.items():
                os.kill(entry["pid"], signal.SIGKILL)
                (line,) = lines_up_to(process.stderr, "`")
                message, _, command = line.removesuffix("`").partition("; to start it again run `")
                assert message == f"{name} was killed by SIGKILL"
                program, *arguments = shlex.split(command)
                assert program == "aulario"
                started.append(
                    subprocess.Popen(
                        [*command_prefix(), *arguments],
                        cwd=tmp_path,
                        stderr=subprocess.DEVNULL,
                        env={**os.environ, "PYTHONPATH": str(REPOSITORY)},
                    )
                )
            deadline_s = time.monotonic() + WITHIN_S
            while (reason := why_cluster_not_ready(status(directory))) is not None:
                assert time.monotonic() < deadline_s, reason
        finally:
            for entry in started:
                entry.terminate()
                entry.wait(WITHIN_S)


def test_up_exits_when_all_its_processes_have_died(tmp_path: Path) -> None:
    with up(tmp_path, "--base-port", str(find_free_base_port()), "--faculties", "0") as (process, ready):
        for pid in (*pids(ready)[:-1], ready["witness"]["pid"]):
            if pid is not None and exists(pid):
                os.kill(pid, signal.SIGKILL)
        assert process.wait(WITHIN_S) == 3
        assert process.stderr is not None
        assert process.stderr.read().splitlines()[-1] == "Error: every process of the cluster has ended"


def test_signal_during_the_ready_line_is_a_normal_stop(tmp_path: Path) -> None:
    options = ["--dir", str(tmp_path), "--base-port", str(find_free_base_port()), "--faculties", "1", "--no-web"]
    command = [sys.executable, "-m", "aulario", "up", "-o", "json", *options]
    # The line does not fit in this pipe, so the command is still printing it when the signal arrives.
    with subprocess.Popen(command, cwd=REPOSITORY, stdout=subprocess.PIPE, pipesize=4096) as process:
        pipe_bytes = fcntl.fcntl(process.stdout, fcntl.F_GETPIPE_SZ)
        try:
            assert select.select([process.stdout], [], [], WITHIN_S)[0], "no ready line in time"
        finally:
            process.terminate()
            printed, _ = process.communicate(timeout=WITHIN_S)
    assert len(printed.splitlines()[0]) > pipe_bytes, "the ready line fits in the pipe; add faculties to lengthen it"
    assert process.returncode == 0


def test_lost_ready_line_does_not_stop_the_cluster(tmp_path: Path) -> None:
    command = ["up", "--dir", str(tmp_path), "--base-port", str(find_free_base_port()), "--faculties", "0"]
    with open("/dev/full", "wb") as full:
        process = subprocess.Popen(
            [*command_prefix(), *command], cwd=REPOSITORY, stdout=full, stderr=subprocess.PIPE, text=True
        )
    with process:
        try:
            assert process.stderr is not None
            lines = lines_up_to(process.stderr, "; the cluster runs")
            assert lines == ["the ready line was lost: stdout: No space left on device; the cluster runs"]
            assert aulario("status", "--dir", tmp_path).returncode == 0
        finally:
            process.send_signal(signal.SIGINT)
        assert process.wait(WITHIN_S) == 0


def lines_up_to(stream: IO[str], ending: str) -> list[str]:
    """Read until the last line has the given ending. Cluster events, which start with a time, are left out."""
    written = ""
    while not without_events(written).endswith(f"{ending}\n"):
        assert select.select([stream], [], [], WITHIN_S)[0], written
        piece = os.read(stream.fileno(), 65_536).decode()
        assert piece, written
        written += piece
    return without_events(written).splitlines()


@pytest.mark.timing
def test_demo_loses_and_duplicates_nothing_when_the_primary_is_killed(tmp_path: Path) -> None:
    process = aulario("demo", "--seed", 7, "--dir", tmp_path, "-o", "json")
    assert process.returncode == 0, process.stderr
    (summary,) = json_lines(process.stdout)
    assert summary["programs"] == 50
    assert sum(summary[name] for name in ("accepted", "denied", "canceled", "unknown")) == 50
    assert (summary["conservation"], summary["logs_equal"]) == (True, True)
    assert (summary["lost"], summary["duplicates"], summary["unknown"]) == (0, 0, 0)
    assert summary["failover_ms"] > 0
    assert summary["seconds"] > 0
    assert summary["seed"] == 7
    assert aulario("audit", "check", "--dir", tmp_path).returncode == 0
    assert process.stderr.splitlines()[-1].endswith(f": aulario up --dir {tmp_path}")

    repeated = aulario("demo", "--dir", tmp_path)
    refusal = f"{tmp_path} already contains a cluster: give the demo a new directory"
    assert (repeated.returncode, repeated.stderr.splitlines()[-1]) == (1, f"Error: {refusal}")


def test_faculties_that_an_import_adds_need_no_process_and_survive_a_restart(tmp_path: Path) -> None:
    directory, file, base = tmp_path / "c", tmp_path / "requests.csv", find_free_base_port()
    file.write_text("faculty,program,classrooms\nNursing,Anatomy,1\nLaw,Torts,2\nIngeniería,Civil,1\n")
    send = ("import", "--dir", directory, file, "--yes")
    with up(directory, "--base-port", str(base), "--faculties", "1") as (_, ready):
        files = {path: path.read_bytes() for path in (directory / "aulario.toml", *directory.glob("keys/*/*"))}
        declined = aulario(*send)
        assert declined.returncode == 1
        assert "lacks 2 faculties: Law, Nursing" in declined.stderr
        added = aulario(*send, "--add-faculties")
        assert added.returncode == 0, added.stderr
        assert {path: path.read_bytes() for path in (directory / "aulario.toml", *directory.glob("keys/*/*"))} == files
        assert pids(status(directory)) == pids(ready)
    with up(directory):
        assert aulario("request", "--dir", directory, "--faculty", 3, "Midwifery", 1, 0).returncode == 0
        rows = csv.DictReader(aulario("allocations", "--dir", directory, "-o", "csv").stdout.splitlines())
        assert {(row["faculty"], row["program"]) for row in rows} == {
            ("Nursing", "Anatomy"),
            ("Law", "Torts"),
            ("Ingeniería", "Civil"),
            ("Nursing", "Midwifery"),
        }
