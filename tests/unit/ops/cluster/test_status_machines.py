"""`aulario status` explains faults between machines, given what the processes report."""

import json
from dataclasses import replace

import pytest
from click.testing import CliRunner

from es.log.directory_lock import DirectoryLock
from nodes.config.cluster import PROFILES, single_host_config
from nodes.config.digests import process_digests, server_digests
from nodes.config.file import load, render_toml
from nodes.config.term_dates import TermDatesConfig
from nodes.config.web_interfaces import web_interfaces
from ops.cluster import status_polling, status_web
from ops.commands.cluster.status import status
from ops.config.machines import config_with_hosts
from ops.errors import OperationError

THREE_MACHINES = {"a": "127.0.0.2", "b": "127.0.0.3", "witness": "127.0.0.4"}


class Cluster:
    """A healthy cluster's reports, which a test changes or removes before it runs the command."""

    def __init__(self, directory, monkeypatch, hosts, faculties=1):
        config = single_host_config(directory, cluster_id="c", faculties=faculties, base_port=20_000)
        (directory / "aulario.toml").write_text(
            render_toml(config_with_hosts(config, hosts, adds_reserve=False) if hosts else config, directory)
        )
        self.directory = directory
        self.config = config = load(directory / "aulario.toml", {}, {})
        server = {"kind": "server", "ready": True, "in_sync": ["a", "b"]}
        server["configuration_digests"] = server_digests(config)
        self.reports = {
            "server-a": {**server, "name": "a", "active": True, "connected": ["server-b", "witness"]},
            "server-b": {**server, "name": "b", "connected": ["server-a", "witness"]},
            "witness": {"kind": "witness", "in_sync": ["a", "b"], "configuration_digests": process_digests(config)},
            "faculty-1": {"kind": "faculty", "id": 1, "follows": "a"},
        }
        self.names = {url: name for name, url in status_polling.urls_by_process_name(config).items()}
        for interface in web_interfaces(config):
            self.reports[f"web-{interface.name}"] = {"kind": "web", "ready": True}
            self.names[interface.http] = f"web-{interface.name}"
        for module in (status_polling, status_web):
            monkeypatch.setattr(module, "fetch_status", self.fetch_status)

    def fetch_status(self, url):
        report = self.reports.get(self.names.get(url))
        return report and {"cluster_id": "c", "epoch": 2, "pid": 1, **report}

    def stop(self, *names):
        for name in names:
            del self.reports[name]
        for report in self.reports.values():
            if "connected" in report:
                report["connected"] = [peer for peer in report["connected"] if peer not in names]

    def status(self, *options):
        result = CliRunner().invoke(status, ["--dir", str(self.directory), *options])
        if isinstance(result.exception, OperationError):
            result.exit_code = result.exception.kind
        return result

    def warnings(self):
        result = self.status()
        assert result.exit_code == 0, result.output
        return result.stderr

    def state(self, name):
        return next(line.split()[1] for line in self.status().stdout.splitlines() if f" {name} " in line)


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    return Cluster(tmp_path, monkeypatch, THREE_MACHINES)


def test_healthy_cluster_has_no_warnings(cluster):
    result = cluster.status("--wait", "1")
    assert (result.exit_code, result.stderr) == (0, "")
    assert result.stdout.splitlines()[-1].startswith("healthy: ")


def test_machine_that_differs_from_the_majority_is_named_with_the_setting(cluster):
    changed = replace(cluster.config, timing=PROFILES["slow"])
    cluster.reports["server-a"]["configuration_digests"] = server_digests(changed)
    assert cluster.warnings().splitlines()[0] == "warning: the configuration differs on machine a (server-a): timing"


@pytest.mark.parametrize("name", ["a", "b"])
def test_backup_is_the_one_of_two_servers_that_differs_whatever_the_local_file_says(cluster, name):
    changed = replace(cluster.config, dates={"2026-2": TermDatesConfig("2026-08-03", "2026-11-27")})
    cluster.reports[f"server-{name}"]["configuration_digests"] = server_digests(changed)
    assert "differs on machine b (server-b): dates\n" in cluster.warnings()


def test_paths_do_not_affect_the_digests(tmp_path):
    here, there = (single_host_config(tmp_path / name, cluster_id="c", faculties=1, base_port=20_000) for name in "12")
    assert server_digests(here) == server_digests(there)


def test_machine_with_other_keys_is_named_and_processes_without_digests_are_not(cluster):
    for name, digest in (("server-a", "new"), ("server-b", "new"), ("witness", "old")):
        cluster.reports[name]["key_digests"] = {"server": digest, "witness": "same"}
    warnings = cluster.warnings()
    assert warnings.startswith("warning: the allowed keys differ on machine witness (witness): server\n")
    assert "aulario keys list" in warnings


def test_unreachable_port_is_named_with_the_server_that_needs_it(cluster):
    endpoint = cluster.config.server("a").batches
    cluster.reports["server-b"]["unreachable"] = {"server-a": [endpoint]}
    assert cluster.warnings().startswith(f"server-b cannot connect to server-a at {endpoint}\n")


def test_faculties_that_cannot_reach_a_server_share_one_warning(tmp_path, monkeypatch):
    cluster = Cluster(tmp_path, monkeypatch, THREE_MACHINES, faculties=5)
    endpoint = cluster.config.server("b").requests
    for number in range(1, 6):
        cluster.reports[f"faculty-{number}"] = {"kind": "faculty", "id": number, "unreached": {"b": [endpoint]}}
    cause, _step = cluster.warnings().splitlines()
    assert cause == f"faculty-1, faculty-2, …, faculty-5 cannot connect to server-b at {endpoint}"


def test_server_with_a_blocked_http_port_is_silent_and_needs_no_replacement(cluster):
    cluster.stop("server-b", "web-b")
    cluster.reports["server-a"]["connected"] = ["server-b", "witness"]
    assert cluster.state("server-b") == "silent"
    assert cluster.config.server("b").http in cluster.warnings()
    assert "replace" not in cluster.warnings()


@pytest.mark.parametrize(
    ("hosts", "lost", "command"),
    [
        (THREE_MACHINES, ["server-b", "web-b"], "aulario replace-machine b"),
        (THREE_MACHINES, ["witness", "faculty-1"], "aulario replace-machine witness"),
        (THREE_MACHINES, ["server-b", "web-b", "witness", "faculty-1"], "aulario replace-machine b"),
        ({"a": "127.0.0.2", "b": "127.0.0.3"}, ["server-b", "web-b", "witness", "faculty-1"], "“Replace a machine”"),
    ],
)
def test_lost_machine_gets_the_command_that_replaces_it(tmp_path, monkeypatch, hosts, lost, command):
    cluster = Cluster(tmp_path, monkeypatch, hosts)
    cluster.stop(*lost)
    cluster.reports["server-a"]["in_sync"] = ["a"]
    cluster.reports["server-a"]["epoch"] = 3
    assert command in cluster.warnings()


@pytest.mark.slow
def test_idle_primary_without_backup_and_witness_cannot_commit(cluster):
    cluster.reports["server-b"]["unreachable"] = {"server-a": [cluster.config.server("a").repair]}
    assert "cannot commit" not in cluster.status().stdout
    cluster.reports["server-a"]["unreachable"] = {"witness": [cluster.config.witness.endpoint]}
    assert "down: cannot commit, because server-a needs either server-b or the witness\n" in cluster.status().stdout
    assert cluster.status("--wait", "1").exit_code == 3


def test_new_witness_names_the_servers_that_it_waits_for(cluster):
    cluster.stop("server-b", "web-b")
    for report in cluster.reports.values():
        report.update(epoch=0, active=False, in_sync=[])
    cluster.reports["witness"]["bootstrap"] = {"missing": ["b"], "registered": []}
    assert cluster.warnings().startswith("no answer from machine b (server-b, web-b)\n  on b (127.0.0.3): ")
    assert "run `aulario join` with its bundle" in cluster.warnings()
    assert "the witness is waiting" not in cluster.warnings()
    assert "symptom: the witness is waiting for server-b\n" in cluster.status("--verbose").stderr
    assert (
        "the witness is waiting for server-b"
        in json.loads(cluster.status("-o", "json").stdout)["diagnosis"]["symptoms"]
    )
    assert "replace" not in cluster.warnings()


@pytest.mark.slow
def test_witness_that_was_joined_again_must_be_replaced(cluster):
    cluster.reports["witness"].update(epoch=0, in_sync=[], bootstrap={"missing": ["a", "b"], "registered": ["a"]})
    assert "aulario replace-machine witness" in cluster.warnings()
    assert cluster.status("--wait", "1").exit_code == 3


def test_servers_that_were_all_joined_again_need_a_restore(cluster):
    cluster.reports["server-a"].update(active=False, ready=False)
    assert "aulario restore" not in cluster.warnings()
    cluster.reports["server-b"].update(ready=False)
    assert "aulario restore" in cluster.warnings()


@pytest.mark.slow
def test_required_web_interface_that_is_down_fails_the_wait(cluster):
    cluster.stop("web-b")
    result = cluster.status("--wait", "1")
    assert (result.exit_code, cluster.state("web-b")) == (3, "dead")
    assert "no answer from web-b\n  on b (127.0.0.3): " in result.stderr
    assert "replace" not in result.stderr


@pytest.mark.slow
def test_web_interface_that_is_not_ready_reports_why(cluster):
    cluster.reports["web-a"].update(ready=False, waits_for="its server is behind")
    result = cluster.status("--wait", "1")
    assert (result.exit_code, result.stderr.splitlines()[0]) == (3, "web-a waits: its server is behind")


def test_cluster_without_a_web_interface_shows_no_problem(tmp_path, monkeypatch):
    cluster = Cluster(tmp_path, monkeypatch, hosts=None)
    cluster.stop("web-a")
    result = cluster.status("--wait", "1")
    assert (result.exit_code, result.stderr, cluster.state("web-a")) == (0, "", "off")
    assert "web" not in cluster.status("-o", "csv").stdout.replace(str(tmp_path), "")
    (interface,) = json.loads(cluster.status("-o", "json").stdout)["web_interfaces"]
    assert (interface["alive"], interface["expected"]) == (False, False)


def test_faculty_is_a_risk_only_once_it_has_run(tmp_path, monkeypatch):
    cluster = Cluster(tmp_path, monkeypatch, None)
    cluster.stop("faculty-1")
    cluster.config.faculty(1).data.mkdir()
    assert "healthy: the cluster serves, with all the protection" in cluster.status().stdout
    assert cluster.state("faculty-1") == "off"
    assert cluster.warnings().startswith("note: never started: faculty-1\n")
    [cause] = json.loads(cluster.status("-o", "json").stdout)["diagnosis"]["causes"]
    assert (cause["code"], cause["warning"]) == ("never_started", True)
    assert cause["message"] == "warning: never started: faculty-1"
    DirectoryLock(cluster.config.faculty(1).data).release()
    assert ("at risk: " in cluster.status().stdout, cluster.state("faculty-1")) == (True, "dead")
