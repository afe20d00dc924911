"""`aulario prometheus` and `up --observe`: startup errors and scrape targets."""

import re
import shlex
import shutil
import socket
import subprocess
from collections.abc import Iterable
from pathlib import Path

import pytest
from click.testing import CliRunner

from ops.chat.bootstrap import ensure_chat_directory
from ops.cli import cli
from ops.cluster.prometheus.rules import RULE_FILES
from ops.commands.cluster import prometheus as command
from ops.commands.cluster.prometheus import INTERVAL_S, grafana_command, prometheus_port
from ops.config.directory import prepare_cluster
from ops.errors import UNREACHABLE, OperationError
from ops.lab.scratch_directory import find_free_base_port
from ops.launch.console import print_grafana_command
from tests.observability.promtool import check_rule_tests
from tests.observability.queries import BOARDS, GRAFANA, REPOSITORY

INTERVAL_S_MAX = 60
RULE_TEST = """
rule_files: [recording.yml, alerts.yml]
evaluation_interval: {interval}s
group_eval_order: [aulario-recording, aulario-alerts]
tests:
  - interval: {fifth}ms
    input_series:
      - series: 'aulario_refusals_total{{cluster="c", instance="server-a", job="aulario-server", code="BUSY"}}'
        values: "{refused}"
      - series: 'rsm_stale_epoch_total{{cluster="c", instance="again-and-again", job="aulario-server"}}'
        values: "{rising}"
      - series: 'rsm_stale_epoch_total{{cluster="c", instance="once", job="aulario-server"}}'
        values: "{once}"
    promql_expr_test:
      - expr: 'count by (alertname, instance) (last_over_time(ALERTS{{alertstate="firing"}}[1h]))'
        eval_time: {duration}s
        exp_samples:
          - {{labels: '{{alertname="Overloaded"}}', value: 1}}
          - {{labels: '{{alertname="StaleEpochWrites", instance="again-and-again"}}', value: 1}}
"""


def command_error(*arguments: object) -> OperationError:
    result = CliRunner().invoke(cli, list(map(str, arguments)), standalone_mode=False)
    assert isinstance(result.exception, OperationError), result.output
    return result.exception


@pytest.mark.parametrize("verb", [("prometheus",), ("up", "--observe")], ids=" ".join)
def test_missing_prometheus_binary_starts_nothing(
    verb: tuple[str, ...], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    error = command_error(*verb, "--dir", tmp_path / "c")
    assert error.kind == UNREACHABLE
    assert str(error) == "`prometheus` was not found in PATH; install it: apt-get install prometheus"
    assert not (tmp_path / "c" / "run").exists()


def test_port_in_use_is_reported(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    program = tmp_path / "prometheus"
    program.touch(mode=0o700)
    monkeypatch.setenv("PATH", str(tmp_path))
    config = prepare_cluster(tmp_path / "c", base_port=find_free_base_port(), faculties=1, overrides={})
    with socket.create_server(("127.0.0.1", prometheus_port(config))):
        error = command_error("prometheus", "--dir", tmp_path / "c")
    assert str(error) == f"prometheus cannot listen on 127.0.0.1:{prometheus_port(config)}: Address already in use"
    assert error.kind == UNREACHABLE


def test_prometheus_config_uses_the_clusters_last_port_and_lists_every_process(tmp_path: Path) -> None:
    config = prepare_cluster(tmp_path, base_port=30_000, faculties=2, overrides={})
    assert prometheus_port(config) == 30_199
    written = CliRunner().invoke(cli, ["prometheus", "--dir", str(tmp_path), "--interval-s", "7", "--write-only"])
    assert written.output == f"{tmp_path}/prometheus/prometheus.yml\n"
    text = Path(written.output.strip()).read_text()
    assert 'scrape_interval: "7s"\n' in text
    for target in ("127.0.0.1:30027", "127.0.0.1:30028", "127.0.0.1:30029", "127.0.0.1:30030", "127.0.0.1:30031"):
        assert f'- "{target}"\n' in text
    assert '- "127.0.0.1:30197"\n' in text, "the web interface"
    assert text.count(f'cluster: "{config.cluster_id}"') == 6
    assert 'instance: "faculty-2"' in text
    assert {path.name for path in (tmp_path / "prometheus").iterdir()} == {
        "prometheus.yml",
        "recording.yml",
        "alerts.yml",
    }


def test_chat_option_adds_the_messengers_targets(tmp_path: Path) -> None:
    rooms = prepare_cluster(tmp_path, base_port=30_000, faculties=1, overrides={})
    chat = ensure_chat_directory(rooms, tmp_path)
    targets = {}
    for directory, *options in ((tmp_path,), (tmp_path, "--chat"), (chat,)):
        arguments = ["prometheus", "--dir", str(directory), "--write-only", *options]
        text = Path(CliRunner().invoke(cli, arguments).output.strip()).read_text()
        targets[(directory, *options)] = set(re.findall(r'- "(127\.0\.0\.1:\d+)"', text))
    assert len(targets[tmp_path,]) == 5, "servers, witness, faculty and web interface"
    assert len(targets[chat,]) == 3 + 1 + 5 + 2, "servers and witness, binder, stores, both lock services"
    assert targets[tmp_path, "--chat"] == targets[tmp_path,] | targets[chat,]


def settings_by_name(path: Path, name_key: str) -> dict[str, dict[str, str]]:
    """Return the scalar settings of each job or rule group in a Prometheus file."""
    _, *blocks = path.read_text().replace('"', "").split(f"\n  - {name_key}: ")
    return {block.split()[0]: dict(re.findall(r"^ {4}(\w+): (.+)", block, re.MULTILINE)) for block in blocks}


def assert_intervals_are_stated(config_file: Path, interval: str, timeout: str) -> None:
    jobs = settings_by_name(config_file, "job_name")
    assert jobs
    for name, settings in jobs.items():
        assert settings == {"scrape_interval": interval, "scrape_timeout": timeout}, name
    groups = {}
    for name in RULE_FILES:
        groups |= settings_by_name(config_file.with_name(name), "name")
    assert groups == {
        "aulario-recording": {"interval": interval},
        "aulario-outages": {"interval": "2s"},
        "aulario-history": {"interval": "1m"},
        "aulario-alerts": {"interval": interval},
    }


@pytest.mark.parametrize(("interval_s", "timeout"), [(1, "1s"), (7, "7s"), (INTERVAL_S_MAX, "10s")])
def test_written_jobs_and_rule_groups_state_their_intervals(tmp_path: Path, interval_s: int, timeout: str) -> None:
    ensure_chat_directory(prepare_cluster(tmp_path, base_port=30_000, faculties=1, overrides={}), tmp_path)
    arguments = ["prometheus", "--dir", str(tmp_path), "--chat", "--interval-s", str(interval_s), "--write-only"]
    written = Path(CliRunner().invoke(cli, arguments).output.strip())
    assert_intervals_are_stated(written, f"{interval_s}s", timeout)


@pytest.mark.parametrize("name", ["prometheus.yml", "compose.yml"])
def test_shipped_jobs_and_rule_groups_state_their_intervals(name: str) -> None:
    assert_intervals_are_stated(GRAFANA / "prometheus" / name, "5s", "5s")


def scraped(values: Iterable[int]) -> str:
    """Format values as a promtool series in which each sample is as old as possible when rules are evaluated.

    Each scrape comes a fifth of the interval after a rule evaluation.
    """
    return " ".join(f"_ {value} _ _ _" for value in values)


@pytest.mark.parametrize("interval_s", [INTERVAL_S, 16, 35, INTERVAL_S_MAX])
def test_rate_alerts_fire_at_every_scrape_interval(tmp_path: Path, interval_s: int) -> None:
    prepare_cluster(tmp_path, base_port=30_000, faculties=1, overrides={})
    arguments = ["prometheus", "--dir", str(tmp_path), "--interval-s", str(interval_s), "--write-only"]
    written = Path(CliRunner().invoke(cli, arguments).output.strip())
    duration_s = max(360, 30 * interval_s)  # long enough for a false alert after the single event, too
    scrapes = range(duration_s // interval_s)
    test = RULE_TEST.format(
        interval=interval_s,
        duration=duration_s,
        fifth=interval_s * 200,
        refused=scraped(20 * interval_s * i for i in scrapes),
        rising=scraped(10 * i for i in scrapes),
        once=scraped(12 * (i > 10) for i in scrapes),
    )
    check_rule_tests(tmp_path, test, source=written.parent)


def test_printed_grafana_command_has_the_settings_of_the_compose_file_and_listens_on_loopback(monkeypatch) -> None:
    monkeypatch.setattr(command, "GRAFANA_DIRECTORY", Path("/My projects/it's/grafana"))
    arguments = shlex.split(grafana_command("http://127.0.0.1:9690"))
    assert arguments[arguments.index("-v") + 1] == "/My projects/it's/grafana:/etc/aulario:z,ro"
    settings = dict(argument.split("=") for argument in arguments if argument.startswith("GF_"))
    assert settings.pop("GF_SERVER_HTTP_ADDR") == "127.0.0.1"
    assert settings == dict(re.findall(r'(GF_\w+): "?([^"\n]+)', (REPOSITORY / "compose.yaml").read_text()))


@pytest.mark.parametrize("private", [".", "dashboards/cluster.json", "provisioning/datasources"])
def test_grafana_command_comes_with_a_remedy_for_unreadable_files(private, tmp_path, monkeypatch, capsys) -> None:
    copy = shutil.copytree(GRAFANA, tmp_path / "my grafana")
    monkeypatch.setattr(command, "GRAFANA_DIRECTORY", copy)
    (copy / private).chmod(0o700)
    print_grafana_command("http://127.0.0.1:9690", None)
    [remedy] = re.findall("`(chmod .*)`", capsys.readouterr().out)

    subprocess.run(shlex.split(remedy), check=True)
    print_grafana_command("http://127.0.0.1:9690", None)
    printed = capsys.readouterr().out
    assert "chmod" not in printed
    assert "Docker Desktop" in printed


def test_dashboard_ranges_span_several_scrapes_at_every_interval() -> None:
    """Grafana derives `$__rate_interval` from the data source's scrape interval."""
    text = "".join(board.read_text(encoding="utf-8") for board in BOARDS)
    assert "[$__rate_interval]" in text
    assert set(re.findall(r"\[([0-9]+[a-z])\]", text)) == {"5m", "10m", "15m", "24h", "15d"}, "four scrapes at least"
    source = (GRAFANA / "provisioning/datasources/prometheus.yml").read_text(encoding="utf-8")
    assert "timeInterval: $PROMETHEUS_INTERVAL\n" in source
    assert f" -e PROMETHEUS_INTERVAL={INTERVAL_S}s " in grafana_command("http://127.0.0.1:9690")
