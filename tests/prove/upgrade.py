"""`python -m tests.prove.upgrade`: upgrade the previous release under load, as docs/operate/upgrade.md says.

One process after the other ends and starts again in this checkout's version. After each, a client of the previous
release asks for rooms. In the end both logs must be equal and contain every result that any client saw, and the
servers' state digests must agree. While the servers' versions differ, the bookings of a running term are changed
(tests.prove.upgraded_term).

Every second run, and any with more than two servers, also kills each primary after each step, so that both versions
decide and replay. In the other runs Prometheus watches the upgrade if it is installed, and no alert may fire.
tests/links/test_upgrade.py covers the web interface's users.
"""

import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any, Final

import click

from es.testing.checker import RequestSpan
from nodes.config.cluster import ClusterConfig
from nodes.process.loop import read_clock
from nodes.rooms import principals
from nodes.rooms.key_provisioning import ensure_keys
from nodes.rooms.load.sustained_load import FIRST_CLIENT_ID, SustainedLoad
from ops.cluster.digest_status import compare_state_digests
from ops.cluster.launcher import process_cli_arguments
from ops.cluster.status_polling import fetch_cluster_status, process_label, urls_by_process_name, why_cluster_not_ready
from ops.cluster.supervisor import PLAIN, LaunchOptions, Supervisor
from ops.commands.cluster.prometheus import is_ready, prometheus_url
from ops.config.directory import config_in_force, log_directory
from ops.lab.check_results import CheckFailure, RunSeriesSummary, UnsupportedHost
from ops.lab.consistency_check import check_consistency, drain_load
from ops.lab.drills.fault_trial import longest_completion_gap_us
from ops.lab.scratch_directory import find_free_base_port, scratch_directory
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from tests.observability.queries import ask
from tests.process.running_cluster import metrics, wait_for
from tests.prove.command import command, replay, start
from tests.prove.upgraded_term import UpgradedTerm

NAME: Final = "prove.upgrade"
PREVIOUS_RELEASE: Final = "f6d802bd"
REPOSITORY: Final = Path(__file__).parents[2]
SOURCE: Final = ("aulario", "es", "projections", "nodes", "ops", "pyproject.toml")
"""Without `pyproject.toml`, a release would report the version of the installed package as its own."""
_PYTHON: Final = "RELEASE_PYTHON"
FACULTIES, PROGRAMS, CLIENTS = 2, 2, 2
READY_WITHIN_S = 60.0
DIGEST_WITHIN_S = 150.0
LOAD_ALERTS: Final = frozenset({"LabsExhausted", "NotEnoughRooms"})
"""Alerts that the load causes with or without an upgrade: it fills its terms."""


def upgrades(count: int, seed: int, servers: int = 2, python: str = sys.executable) -> RunSeriesSummary:
    """Run `count` upgrades, from the previous release, which runs under the interpreter `python`."""
    began_s = time.monotonic()
    failures, details = [], {"seed": seed}
    repeat = f"{NAME} --servers {servers} --python {python}"
    for number in range(count):
        has_kills = number % 2 == 1 or servers > 2
        with scratch_directory("upgrade") as scratch:
            problems, figures = _upgrade(scratch.path, seed + number, servers, python, has_kills=has_kills)
            scratch.is_kept = bool(problems)
        failures += [CheckFailure(problem, replay(repeat, count, seed, scratch.path)) for problem in problems]
        details |= {f"run {number + 1}: {name}": figure for name, figure in figures.items()}
    return RunSeriesSummary(NAME, count, tuple(failures), round(time.monotonic() - began_s, 1), details)


def _upgrade(
    directory_root: Path, seed: int, servers: int, python: str, *, has_kills: bool
) -> tuple[list[str], Mapping[str, int]]:
    """Upgrade one cluster, and return its problems and figures."""
    old_release = {**extract_release(PREVIOUS_RELEASE, directory_root / "former"), _PYTHON: python}
    directory = directory_root / "cluster"
    base = find_free_base_port()
    run_release(
        old_release, "init", "--dir", directory, "--base-port", base, "--faculties", FACULTIES, "--servers", servers
    )
    config = config_in_force(directory)
    ensure_keys(config, (principals.faculty(FIRST_CLIENT_ID + number) for number in range(CLIENTS)))
    upgraded = {"prometheus"}
    is_watched = shutil.which("prometheus") is not None and not has_kills  # kills raise alerts
    # A server finds its workers' module in the release's directory. `shift` drops the supervisor's interpreter.
    script = f'cd "$PYTHONPATH" && shift && exec "${_PYTHON}" "$@"'
    old_launch = LaunchOptions(("sh", "-c", script, "sh"), old_release)
    supervisor = Supervisor(
        log_directory(directory), lambda _: None, lambda name: PLAIN if name in upgraded else old_launch
    )
    try:
        dir_option = "--dir", str(directory)
        supervisor.start(
            {name: [*process_cli_arguments(config, name), *dir_option] for name in urls_by_process_name(config)}
        )
        supervisor.await_ready(lambda: why_cluster_not_ready(fetch_cluster_status(config)), READY_WITHIN_S)
        run_release(old_release, "term", "zone", "UTC", *dir_option)  # as the upgrade notes ask
        if is_watched:
            supervisor.start_auxiliary("prometheus", ["prometheus", "--interval-s", "1", *dir_option])
            supervisor.await_ready(lambda: None if is_ready(config) else "Prometheus does not answer", READY_WITHIN_S)
        terms: list[UpgradedTerm] = []
        # A lighter load keeps the log short, so that the servers compare digests every few seconds.
        load = SustainedLoad(config, programs=PROGRAMS, clients=CLIENTS, seed=seed, rest_ms=100)
        load.start()
        try:
            pauses = {}
            order = _order(config)
            for name in order:
                began_us = read_clock().boot_us
                upgraded.add(name)
                supervisor.restart_gracefully(name)
                run_release({}, "status", "--wait", "--dir", directory)
                run_release(old_release, "request", "Historia", 1, 0, "--faculty", 1, "--dir", directory)
                pauses[f"longest pause after {name}, ms"] = _pause_ms(load, began_us)
                are_servers_mixed = name == order[1]
                for _ in range(len(config.servers) if has_kills else 1):
                    if are_servers_mixed:
                        terms.append(UpgradedTerm(config, f"running-{len(terms)}"))
                        supervisor.await_ready(partial(_lacks_comparison, config, _last_seq(config)), DIGEST_WITHIN_S)
                    if has_kills:
                        _kill_primary(config, supervisor, load)
            run_release(old_release, "audit", "check", "--dir", directory)
            run_release({}, "upgrade", "finish", "--dir", directory)
            run_release(old_release, "request", "Historia", 1, 0, "--faculty", 1, "--dir", directory)
            drain_load(config, [load])
            verdict = check_consistency(config, [load], began_seq=0)
            # Only now, because a backup applies an event shortly after the primary has answered.
            levels = [server["format_level"] for server in fetch_cluster_status(config)["servers"]]
            supervisor.await_ready(partial(_lacks_comparison, config, 0), DIGEST_WITHIN_S)
            counts = {
                counter: int(sum(metrics(server.http)[f"rsm_state_{counter}_total"] for server in config.servers))
                for counter in ("comparisons", "mismatch")
            }
            alerts = _alerts_fired(config) - LOAD_ALERTS if is_watched else set()
        finally:
            load.close()
    finally:
        supervisor.stop()
    audited = run_release({}, "audit", "check", "--dir", directory)
    problems = [*verdict.violation_messages(), *([] if "logs equal" in audited else [audited])]
    problems += [f"the alert {alert} fired" for alert in sorted(alerts)]
    problems += ["the servers' state digests differed"] if counts["mismatch"] else []
    problems += [f"a server has the format level {level}" for level in levels if level != NEWEST_LEVEL]
    figures = {"requests": verdict.requests, "results": verdict.result_count, "events": verdict.events}
    figures |= {"state comparisons": counts["comparisons"], "watched by Prometheus": is_watched}
    for term in terms:
        term.check_log()
        problems += term.problems
    return problems, figures | pauses


def _kill_primary(config: ClusterConfig, supervisor: Supervisor, load: SustainedLoad) -> None:
    """Kill the primary, and restart it once another server has taken over."""
    primary = wait_for(partial(_ready_primary, config), "a ready cluster")
    load.journal.await_epoch_after(primary["epoch"])
    os.kill(primary["pid"], signal.SIGKILL)
    wait_for(lambda: load.journal.new_result, "a result from the next primary")
    supervisor.restart_killed(process_label(primary))
    wait_for(partial(_ready_primary, config), "a ready cluster")


def _ready_primary(config: ClusterConfig) -> dict[str, Any] | None:
    status = fetch_cluster_status(config)
    return None if why_cluster_not_ready(status) else next(server for server in status["servers"] if server["active"])


def _last_seq(config: ClusterConfig) -> int:
    return max(int(server["seq"]) for server in fetch_cluster_status(config)["servers"])


def _lacks_comparison(config: ClusterConfig, first_seq: int) -> str | None:
    """Return what is missing until the servers' digests agree at an event from `first_seq` on."""
    comparison = compare_state_digests(fetch_cluster_status(config)["servers"])
    if comparison["agree"] and comparison["seq"] >= first_seq:
        return None
    return f"no equal state digests from event {first_seq} on: {comparison}"


def _alerts_fired(config: ClusterConfig) -> set[str]:
    fired = ask(prometheus_url(config), 'count_over_time(ALERTS{alertstate="firing"}[1h])')
    return {labels["alertname"] for labels, _ in fired}


def _order(config: ClusterConfig) -> list[str]:
    """Return the processes in upgrade order: witness, backup, primary, faculties."""
    servers = sorted(fetch_cluster_status(config)["servers"], key=lambda server: bool(server["active"]))
    names = ["witness", *(f"server-{server['name']}" for server in servers)]
    return names + [f"faculty-{faculty.id}" for faculty in config.faculties]


def _pause_ms(load: SustainedLoad, began_us: int) -> int:
    spans: list[RequestSpan] = list(load.journal.spans)
    return longest_completion_gap_us(spans, began_us) // 1_000


def extract_release(release: str, directory_root: Path) -> Mapping[str, str]:
    """Extract a release, and return the environment variables with which Python runs it."""
    directory_root.mkdir()
    archived = subprocess.run(["git", "archive", release, *SOURCE], cwd=REPOSITORY, capture_output=True, check=False)
    if archived.returncode:
        raise UnsupportedHost(f"this checkout lacks commit {release}: {archived.stderr.decode().strip()}")
    subprocess.run(["tar", "-x", "-C", directory_root], input=archived.stdout, check=True)
    return {"PYTHONPATH": str(directory_root)}


def run_release(release: Mapping[str, str], *arguments: object) -> str:
    """Run a command of a release, and return its output. Raises CalledProcessError."""
    command_line = [release.get(_PYTHON, sys.executable), "-P", "-m", "ops.cli", *map(str, arguments)]
    # Without PYTHONSAFEPATH, its subprocesses would import the code in the current directory.
    environ = {**os.environ, "PYTHONPATH": str(REPOSITORY), "PYTHONSAFEPATH": "1", **release}
    return subprocess.run(command_line, env=environ, stdout=subprocess.PIPE, text=True, check=True).stdout


if __name__ == "__main__":
    proof = command(NAME, upgrades, count=2, what="Upgrade clusters of the previous release under load.")
    python_help = "The interpreter of the previous release, with its libraries."
    proof = click.option("--python", default=sys.executable, help=python_help)(proof)
    start(click.option("--servers", default=2, show_default=True, help="The number of servers.")(proof))
