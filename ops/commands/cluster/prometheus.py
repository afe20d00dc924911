"""`aulario prometheus`: replace this process with a Prometheus that monitors a cluster."""

import json
import os
import shlex
import shutil
import socket
import stat
from collections.abc import Sequence
from pathlib import Path
from typing import Final
from urllib.error import HTTPError
from urllib.request import ProxyHandler, build_opener

import click

from es.atomic_files import create_directory, write_file
from nodes.config.cluster import BASE_PORTS, CHAT, HOST, ClusterConfig
from nodes.process.parent_death import die_with_parent
from ops.cluster.prometheus.configuration import render_prometheus_yml
from ops.cluster.prometheus.probe import EXPORTER_ADDRESS, Probe, parse_exporter_address, parse_probe_url
from ops.cluster.prometheus.rules import GRAFANA_DIRECTORY, RULE_FILES, render_rules_yml
from ops.commands.terminal.options import directory_option, parent_option
from ops.config.directory import config_in_force
from ops.errors import UNREACHABLE, OperationError

PROGRAM: Final = "prometheus"
PORT: Final = 9690
"""The default port. A cluster with a base port uses the last port of its range instead."""

INTERVAL_S: Final = 2
"""The scrape interval. Scrapes on one host are cheap, so role changes can show up within two seconds."""

GRAFANA_IMAGE: Final = "grafana/grafana:12.4.16"
"""The last minor release of a major version has the longest support: this one until May 2027."""

GRAFANA_URL: Final = f"http://{HOST}:3000"

GRAFANA_SETTINGS: Final = {
    "GF_PATHS_PROVISIONING": "/etc/aulario/provisioning",
    "GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH": "/etc/aulario/dashboards/cluster.json",
    "GF_AUTH_ANONYMOUS_ENABLED": "true",
    "GF_AUTH_ANONYMOUS_ORG_ROLE": "Viewer",
    "GF_AUTH_DISABLE_LOGIN_FORM": "true",
    "GF_AUTH_BASIC_ENABLED": "false",
    "GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION": "true",
}
"""As in compose.yaml: visitors see *Cluster* without a login, and there is no account with a default password."""

RETENTION: Final = ("--storage.tsdb.retention.time=15d", "--storage.tsdb.retention.size=1GB")
READY_LIMIT_S: Final = 1.0


def prometheus_port(config: ClusterConfig) -> int:
    """Return the port of the Prometheus server that `aulario up --observe` runs."""
    return PORT if config.base_port is None else config.base_port + BASE_PORTS - 1


def prometheus_url(config: ClusterConfig) -> str:
    """Return the URL of the Prometheus server that `aulario up --observe` runs."""
    return f"http://{HOST}:{prometheus_port(config)}"


def is_ready(config: ClusterConfig) -> bool:
    """Return whether Prometheus is running and has tried to scrape every target since it started.

    Rates need a sample from before the first request, and the first scrape comes several seconds after startup.
    """
    opener = build_opener(ProxyHandler({}))  # the proxy in `http_proxy` cannot reach this machine's loopback
    try:
        with opener.open(f"{prometheus_url(config)}/api/v1/targets?state=active", timeout=READY_LIMIT_S) as response:
            targets = json.load(response)["data"]["activeTargets"]
    except HTTPError as response:  # Prometheus is still starting
        response.close()
        return False
    except OSError, ValueError:
        return False
    return bool(targets) and all(target["health"] != "unknown" for target in targets)


def grafana_command(url: str) -> str:
    """Return a shell command that runs Grafana at `GRAFANA_URL`, with the dashboards for the Prometheus at `url`."""
    # Prometheus listens on loopback, so the container shares the host's network and must limit its own address.
    environment = {"GF_SERVER_HTTP_ADDR": HOST, "PROMETHEUS_URL": url, "PROMETHEUS_INTERVAL": f"{INTERVAL_S}s"}
    volume = f"{GRAFANA_DIRECTORY}:/etc/aulario:z,ro"  # z lets the container read it under SELinux
    arguments = ["docker", "run", "--rm", "--network", "host", "-v", volume]
    for name, value in (environment | GRAFANA_SETTINGS).items():
        arguments += ["-e", f"{name}={value}"]
    return shlex.join([*arguments, GRAFANA_IMAGE])


def grafana_prerequisites() -> list[str]:
    """Return what the user may have to do before `grafana_command` works."""
    notes = ['With Docker Desktop, first select "Enable host networking" in its settings.']
    if not _is_readable_by_all(GRAFANA_DIRECTORY):  # Grafana runs as a user of its own
        notes.append(f"Grafana cannot read its files; first run `chmod -R a+rX {shlex.quote(str(GRAFANA_DIRECTORY))}`")
    return notes


def _is_readable_by_all(directory: Path) -> bool:
    paths = [directory]
    for name in ("dashboards", "provisioning"):
        paths += [directory / name, *(directory / name).rglob("*")]
    for path in paths:
        required = stat.S_IROTH | stat.S_IXOTH if path.is_dir() else stat.S_IROTH
        if path.stat().st_mode & required != required:
            return False
    return True


def find_prometheus() -> str:
    """Return the path of the `prometheus` executable. Raise OperationError if it is not installed."""
    path = shutil.which(PROGRAM)
    if path is None:
        raise OperationError("`prometheus` was not found in PATH; install it: apt-get install prometheus", UNREACHABLE)
    return path


def _require_free_port(port: int) -> None:
    """Raise OperationError if the port is in use. Prometheus would bury that error among its log lines."""
    try:
        socket.create_server((HOST, port)).close()
    except OSError as error:
        reason = os.strerror(error.errno or 0)
        raise OperationError(f"prometheus cannot listen on {HOST}:{port}: {reason}", UNREACHABLE) from None


def write_configuration(
    directory: Path, clusters: Sequence[ClusterConfig], interval_s: int, *, web: bool = True, probe: Probe | None = None
) -> Path:
    """Write the configuration and rules to `directory`/prometheus, and return the path of `prometheus.yml`."""
    target = directory / "prometheus"
    create_directory(target)
    for name in RULE_FILES:
        write_file(target / name, render_rules_yml(name, interval_s))
    write_file(target / "prometheus.yml", render_prometheus_yml(clusters, interval_s, web=web, probe=probe))
    return target / "prometheus.yml"


@click.command()
@directory_option
@click.option(
    "--interval-s",
    type=click.IntRange(1, 60),
    default=INTERVAL_S,
    show_default=True,
    help="Seconds between scrapes, and between evaluations of the rules.",
)
@click.option("--chat", is_flag=True, help="Also monitor the cluster's messenger.")
@click.option("--no-web", is_flag=True, help="Do not monitor the web interfaces.")
@click.option(
    "--probe",
    "probe_url",
    type=parse_probe_url,
    metavar="URL",
    help="Also probe the cluster's public address, such as its load balancer. Needs a running blackbox exporter.",
)
@click.option(
    "--blackbox-exporter",
    "exporter",
    type=parse_exporter_address,
    metavar="HOST:PORT",
    help=f"The blackbox exporter for --probe.  [default: {EXPORTER_ADDRESS}]",
)
@click.option("--write-only", is_flag=True, help="Write the configuration, print its path and exit.")
@parent_option
def prometheus(
    directory: Path,
    interval_s: int,
    chat: bool,
    no_web: bool,
    write_only: bool,
    parent: int | None,
    probe_url: str | None = None,
    exporter: str | None = None,
) -> None:
    """Run Prometheus with a cluster's processes as targets, and Aulario's rules and alerts.

    It listens only on 127.0.0.1: on port 9690, or on the last port of the range if the cluster has a
    base port. Its configuration and data are stored under prometheus/ in the cluster's directory.

    \b
    Examples:
      aulario prometheus --dir cluster
      aulario prometheus --dir campus --chat
      aulario prometheus --dir cluster --probe https://rooms.example.edu
      aulario prometheus --dir cluster --interval-s 5 --write-only
    """
    if exporter is not None and probe_url is None:
        raise click.UsageError("--blackbox-exporter needs --probe; give the address to probe")
    directory = directory.absolute()
    program = "" if write_only else find_prometheus()
    if parent is not None:
        die_with_parent(parent)
    config = config_in_force(directory)
    clusters = [config, *([config_in_force(directory / CHAT)] if chat else [])]
    probe = Probe(config.cluster_id, probe_url, exporter or EXPORTER_ADDRESS) if probe_url else None
    if write_only:
        click.echo(write_configuration(directory, clusters, interval_s, web=not no_web, probe=probe))
        return
    _require_free_port(prometheus_port(config))
    config_file = write_configuration(directory, clusters, interval_s, web=not no_web, probe=probe)
    arguments = [
        program,
        f"--config.file={config_file}",
        f"--storage.tsdb.path={config_file.parent / 'data'}",
        f"--web.listen-address={HOST}:{prometheus_port(config)}",
        *RETENTION,
    ]
    os.execv(program, arguments)
