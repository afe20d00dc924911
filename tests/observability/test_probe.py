"""`aulario prometheus --probe` monitors the public address through the blackbox exporter."""

import os
import shutil
import subprocess
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from urllib.error import HTTPError, URLError

import pytest
from click.testing import CliRunner

from nodes.process.parent_death import die_with_parent
from ops.cli import cli
from ops.commands.cluster.prometheus import prometheus_url
from ops.config.directory import prepare_cluster
from tests.links.production import installed_cluster
from tests.observability.queries import ask
from tests.process.running_cluster import wait_for

EXPORTER = "prometheus-blackbox-exporter"
PROBE_ALERTS = 'ALERTS{alertname=~"PublicAddressDown|BlackboxExporterMissing"}'


def write_configuration(directory, *options):
    prepare_cluster(directory, base_port=30_000, faculties=1, overrides={})
    return CliRunner().invoke(cli, ["prometheus", "--dir", str(directory), "--write-only", *options])


def probe_job(directory, *options):
    path = Path(write_configuration(directory, *options).output.strip())
    return path.read_text().partition('job_name: "aulario-probe"')[2]


def test_nothing_is_probed_by_default(tmp_path):
    assert probe_job(tmp_path) == ""


@pytest.mark.parametrize(
    ("given", "probed"),
    [
        ("https://rooms.example.edu", "https://rooms.example.edu/status"),
        ("https://[::1]:8443/", "https://[::1]:8443/status"),
        ("https://rooms.example.edu/api/openapi.json", "https://rooms.example.edu/api/openapi.json"),
    ],
)
def test_url_without_a_path_gets_the_status_path(tmp_path, given, probed):
    assert f'__param_target: "{probed}"\n' in probe_job(tmp_path, "--probe", given)


@pytest.mark.parametrize(("interval_s", "interval", "timeout"), [(1, "5s", "5s"), (30, "30s", "10s")])
def test_probe_uses_the_given_exporter_and_has_time_for_a_failover(tmp_path, interval_s, interval, timeout):
    options = "--probe", "https://rooms.example.edu", "--blackbox-exporter", "monitor:9000"
    job = probe_job(tmp_path, *options, "--interval-s", str(interval_s))
    assert '- "monitor:9000"\n' in job
    assert f'scrape_interval: "{interval}"\n' in job
    assert f'scrape_timeout: "{timeout}"\n' in job


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--probe rooms.example.edu", "not an HTTP address"),
        ("--probe ftp://rooms.example.edu", "not an HTTP address"),
        ("--probe https://rooms.example.edu:port", "not an HTTP address"),
        ("--probe https://ana:secret@rooms.example.edu", "would appear in alerts"),
        ("--probe https://rooms.example.edu --blackbox-exporter monitor", "not a host and a port"),
        ("--probe https://rooms.example.edu --blackbox-exporter monitor:9115/probe", "not a host and a port"),
        ("--blackbox-exporter monitor:9115", "needs --probe"),
    ],
)
def test_invalid_options_are_refused(tmp_path, options, message):
    result = write_configuration(tmp_path, *options.split())
    assert result.exit_code == 2
    assert message in result.output
    assert not (tmp_path / "prometheus").exists()


def query(url, expr):
    """Return None while Prometheus is starting."""
    try:
        return ask(url, expr)
    except HTTPError as response:
        response.close()
    except URLError:
        pass


@pytest.mark.skipif(
    not (shutil.which("prometheus") and shutil.which(EXPORTER)),
    reason=f"not installed: apt-get install prometheus {EXPORTER}",
)
def test_alert_fires_when_nginx_stops(tmp_path):
    with installed_cluster(tmp_path) as cluster, ExitStack() as stack:
        cluster.start("web-a")
        host, port = load_balancer = cluster.start_load_balancer()
        with cluster.machines.on("witness"):
            exporter = subprocess.Popen(
                [EXPORTER, "--config.file=/etc/prometheus/blackbox.yml"],
                env=cluster.machines.environment() | {"SSL_CERT_FILE": str(cluster.ca)},
                preexec_fn=partial(die_with_parent, os.getpid()),
            )
        stack.enter_context(exporter)
        stack.callback(exporter.kill)
        prometheus = cluster.machines.spawn("witness", f"aulario prometheus --probe https://{host}:{port}")
        stack.enter_context(prometheus)
        stack.callback(prometheus.terminate)
        stack.enter_context(cluster.machines.on("witness"))
        url = prometheus_url(cluster.machines.config("witness"))
        wait_for(lambda: query(url, "probe_success == 1"), "a successful probe")
        wait_for(lambda: not ask(url, PROBE_ALERTS), "no alert")

        cluster.stop_load_balancer(load_balancer)
        [(labels, _)] = wait_for(lambda: ask(url, f'{PROBE_ALERTS} and ALERTS{{alertstate="firing"}}'), "the alert")
        assert (labels["alertname"], labels["instance"]) == ("PublicAddressDown", f"https://{host}:{port}/status")
        assert labels["cluster"] == cluster.machines.config().cluster_id
