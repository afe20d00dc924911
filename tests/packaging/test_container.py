"""The Containerfile and compose.yaml agree with the product's ports, paths and options."""

import json
import re
import shlex
import shutil
import subprocess
import tomllib
from importlib.metadata import requires
from pathlib import Path

import click
import pytest
from packaging.requirements import Requirement

from nodes.config.schema import SCALARS
from nodes.config.web_interfaces import PAGES_PORT as WEB_PORT
from ops.cli import cli
from ops.cluster.prometheus.rules import RULE_FILES, render_rules_yml
from ops.cluster.supervisor import STOP_WITHIN_S
from ops.commands.cluster import prometheus
from ops.config.directory import prepare_cluster
from tests.packaging.environments import pinned
from tests.waiting import WITHIN_S

ROOT = Path(__file__).parents[2]
IMAGE = (ROOT / "Containerfile").read_text()
COMPOSE = (ROOT / "compose.yaml").read_text()
SERVICES = dict(re.findall(r"^  (\w+):(?: &\w+)?\n((?:    .*\n)+)", COMPOSE, re.MULTILINE))
SCRAPING = ROOT / "grafana/prometheus/compose.yml"


def only_match(pattern, text):
    [match] = re.findall(pattern, text, re.MULTILINE)
    return match


def options_of(arguments):
    """Parse an `aulario` command line without running it."""
    name, *rest = arguments
    return cli.get_command(click.Context(cli), name).make_context(name, rest).params


def test_container_commands_are_valid_and_listen_on_all_interfaces():
    default = options_of(json.loads(only_match(r"^CMD (.+)", IMAGE)))
    composed = options_of(json.loads(only_match(r"command: (.+)", SERVICES["aulario"])))
    assert default["restart"] and default["web_listen"].is_unspecified and default["metrics_listen"] is None
    assert composed["metrics_listen"].is_unspecified
    assert composed | {"metrics_listen": None} == default
    assert options_of(shlex.split(only_match(r"^HEALTHCHECK .* CMD aulario (.+) \|\|", IMAGE)))["wait_s"]


def test_container_ports_match_the_defaults_and_are_published_on_loopback():
    assert only_match(r"^EXPOSE (\d+)", IMAGE) == str(WEB_PORT)
    assert only_match(r"url: (.+)", SCRAPING.read_text()) == f"http://aulario:{prometheus.PORT}/targets"
    lists = "".join(re.findall(r"ports:\n((?: +- .*\n)+)", COMPOSE))
    published = [re.sub(r"\$\{\w+:-(.*)\}", r"\1", port) for port in re.findall(r'- "?([^"\n]+)', lists)]
    assert published == [f"127.0.0.1:{port}:{port}" for port in (WEB_PORT, WEB_PORT, 9090, 3000)]
    page = (ROOT / "docs/operate/install.md").read_text()
    assert all(f"`http://{port.rpartition(':')[0]}`" in page for port in published)


def test_container_runs_as_non_root_and_stores_the_cluster_in_the_volume():
    volume = only_match(r"^VOLUME (.+)", IMAGE)
    assert Path(only_match(r"AULARIO_DIR=(\S+)", IMAGE)).parent == Path(volume)
    assert f"- aulario:{volume}\n" in SERVICES["aulario"]
    assert only_match(r"^USER (\d+):", IMAGE) == only_match(r"useradd --uid (\d+)", IMAGE) != "0"


def test_the_tour_service_is_optional_and_keeps_its_cluster_out_of_the_volume():
    service = SERVICES["tour"]
    options = options_of(json.loads(only_match(r"command: (.+)", service)))
    assert "profiles: [tour]" in service and "volumes: []" in service
    assert options["directory"] == Path(only_match(r"AULARIO_DIR: (.+)", service)), "the health check reads it"
    assert options["directory"].parent == Path(only_match(r"tmpfs:\n +- (.+)", SERVICES["aulario"]))


def test_the_tour_service_is_reachable_like_the_main_service():
    options = options_of(json.loads(only_match(r"command: (.+)", SERVICES["tour"])))
    assert options["default_ports"] and options["web_listen"].is_unspecified
    assert options["metrics_listen"].is_unspecified
    assert only_match(r"aliases: \[(.+)\]", SERVICES["tour"]) == only_match(r"url: http://(\w+)", SCRAPING.read_text())


def test_compose_stop_grace_period_exceeds_the_cluster_shutdown_timeout():
    assert int(only_match(r"stop_grace_period: (\d+)s", COMPOSE)) > STOP_WITHIN_S


def test_documented_upgrade_recreates_every_service():
    """Compose would keep Prometheus running with its old rules, because they are mounted files."""
    command = only_match(r"^docker compose (up .+)", (ROOT / "docs/operate/upgrade.md").read_text()).split()
    assert {"--build", "--force-recreate"} <= set(command)
    assert not SERVICES.keys() & set(command)


def test_the_time_zone_variable_sets_the_zone(tmp_path, monkeypatch):
    monkeypatch.setenv(only_match(r"(AULARIO_\w*ZONE):", SERVICES["aulario"]), "America/Bogota")
    assert prepare_cluster(tmp_path, faculties=0, overrides={}).time_zone == "America/Bogota"


def test_both_services_receive_every_timing_variable():
    variables = {"AULARIO_" + key.replace(".", "_").upper() for key in SCALARS if key.startswith("timing.")}
    assert "AULARIO_TIMING_PROFILE" in variables
    assert set(re.findall(r"^ +(AULARIO_TIMING_\w+):$", SERVICES["aulario"], re.MULTILINE)) == variables
    assert only_match(r"environment: &(\w+)", SERVICES["aulario"]) == only_match(r" {6}<<: \*(\w+)", SERVICES["tour"])


@pytest.mark.parametrize("service", ["prometheus", "grafana"])
def test_every_configured_path_is_mounted_from_the_checkout(service):
    source, target = only_match(r"- \./(\S+):(\S+):z,ro", SERVICES[service])
    provider = (ROOT / "grafana/provisioning/dashboards/aulario.yml").read_text() if service == "grafana" else ""
    paths = re.findall(r"(?:=|: )(/etc/\S+)", SERVICES[service] + provider)
    assert paths
    for path in paths:
        assert (ROOT / source / Path(path).relative_to(target)).exists()


def test_compose_monitoring_settings_match_those_of_the_prometheus_command():
    scraping = SCRAPING.read_text()
    interval_s = int(only_match(r"scrape_interval: (\d+)s", scraping))
    assert tuple(re.findall(r"- (\w+\.yml)", scraping)) == RULE_FILES
    for name in RULE_FILES:
        assert render_rules_yml(name, interval_s) == SCRAPING.with_name(name).read_text(), (
            "a range spans too few scrapes"
        )
    assert tuple(re.findall(r"--storage.tsdb.retention\S+", COMPOSE)) == prometheus.RETENTION
    assert only_match(r"image: (.+)", SERVICES["grafana"]) == prometheus.GRAFANA_IMAGE
    variables = re.findall(r"\$(\w+)", (ROOT / "grafana/provisioning/datasources/prometheus.yml").read_text())
    values = [only_match(rf"{name}: (.+)", SERVICES["grafana"]) for name in variables]
    assert values == ["http://prometheus:9090", f"{interval_s}s"]


@pytest.mark.skipif(shutil.which("promtool") is None, reason="promtool is not installed: apt-get install prometheus")
def test_prometheus_accepts_its_configuration():
    checked = subprocess.run(["promtool", "check", "config", SCRAPING], capture_output=True, timeout=WITHIN_S)
    assert checked.returncode == 0, checked.stderr


def test_the_build_context_has_the_sources_of_the_wheel_and_no_other_directory():
    first, *patterns = re.findall(r"^[^#\n]+", (ROOT / ".dockerignore").read_text(), re.MULTILINE)
    included = {pattern[1:] for pattern in patterns if pattern.startswith("!")}
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    assert first == "*"
    assert included == {
        *project["tool"]["hatch"]["build"]["targets"]["wheel"]["only-include"],
        *project["project"]["license-files"],
        project["project"]["readme"],
        "pyproject.toml",
        *only_match(r"^COPY (requirements.+) \./", IMAGE).split(),
    }


def test_every_download_is_pinned_by_hash():
    installs = re.findall(r"pip install (.+)", IMAGE)
    assert installs and all("--require-hashes" in line or "--no-index" in line for line in installs)
    needed = [Requirement(line) for line in requires("hatchling")]
    names = {
        "hatchling",
        *(requirement.name for requirement in needed if requirement.marker is None or requirement.marker.evaluate()),
    }
    assert set(pinned(only_match(r"/opt/build/bin/pip install .* -r (\S+)", IMAGE))) == {*names, "editables"}
