"""What is committed below grafana/: as the code writes it, complete, and sound to the tools that will read it."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from grafana.source.__main__ import generated
from tests.observability.dashboard import color
from tests.observability.queries import BOARDS, GRAFANA, REPOSITORY, panels, rules
from tests.waiting import WITHIN_S

PROMETHEUS = GRAFANA / "prometheus"
ALERT_NAMES = (
    "NoPrimary", "TwoPrimaries", "DigestMismatch", "StateMismatch", "BackupMissing", "NothingCommits", "LagHigh",
    "ClockSkew", "ApplicationErrors",
    "WitnessMissing", "NoFaculty", "FacultyMissing",
    "EngineMissing", "FailoverSlow", "FailoverFlapping", "FsyncSlow", "LatencySLO", "Overloaded",
    "LimitReached", "LabsExhausted", "ExpirySpike", "AuthRefusals", "StaleEpochWrites", "DiskFilling", "NoLockService",
    "StorageDown", "StoreMissing", "ScreensMissEvents",
)  # fmt: skip


def run(tool: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    if shutil.which(tool) is None:
        pytest.skip(f"{tool} is not installed: apt-get install prometheus prometheus-alertmanager")
    return subprocess.run(
        [tool, *arguments], cwd=PROMETHEUS, capture_output=True, text=True, timeout=WITHIN_S, check=False
    )


@pytest.mark.parametrize(("path", "text"), generated().items(), ids=str)
def test_what_is_generated_is_committed_as_the_code_writes_it(path: Path, text: str) -> None:
    assert (GRAFANA / path).read_text(encoding="utf-8") == text, "run `python -m grafana.source`"


@pytest.mark.parametrize("name", ["prometheus.yml", "recording.yml", "alerts.yml"])
def test_promtool_finds_nothing_wrong(name: str) -> None:
    checked = run("promtool", "check", "config" if name == "prometheus.yml" else "rules", name)
    assert checked.returncode == 0, checked.stdout + checked.stderr
    assert "SUCCESS" in checked.stdout


def test_each_alert_fires_and_does_not_fire_as_promtool_tests_it() -> None:
    tested = run("promtool", "test", "rules", "alerts_test.yml")
    assert tested.returncode == 0, tested.stdout + tested.stderr


@pytest.mark.parametrize("alert", ALERT_NAMES)
def test_the_tests_of_the_rules_show_each_alert_firing_and_not_firing(alert: str) -> None:
    text = (PROMETHEUS / "alerts_test.yml").read_text(encoding="utf-8")
    expected = re.findall(rf"- alertname: {alert}\n +eval_time: \w+\n +exp_alerts:(.*)\n", text)
    assert "" in expected, "firing"
    assert " []" in expected, "not firing"


@pytest.mark.parametrize(
    ("labels", "receiver"),
    [
        (["severity=critical", "alertname=NoPrimary"], "pager"),
        (["severity=warning", "alertname=LagHigh"], "mail"),
        (["severity=warning", "alertname=AuthRefusals"], "security"),
    ],
)
def test_the_example_of_routing_sends_each_severity_where_it_belongs(labels: list[str], receiver: str) -> None:
    checked = run("amtool", "check-config", "alertmanager.yml")
    assert checked.returncode == 0, checked.stdout + checked.stderr
    routed = run("amtool", "config", "routes", "test", "--config.file=alertmanager.yml", *labels)
    assert routed.stdout.split() == [receiver]


def test_every_alert_has_a_runbook_section_with_its_meaning_and_remedy() -> None:
    alerts = rules("alerts.yml")
    assert tuple(alerts) == ALERT_NAMES
    text = (REPOSITORY / "docs/alerts.md").read_text(encoding="utf-8")
    for name, rule in alerts.items():
        (severity,) = re.findall(r"severity: (\w+)", rule)
        assert re.search(rf"^\| {severity}: .*\b{name}\b", text, re.MULTILINE), name
        section = re.search(rf"^### {name}\n(.*?)(?=^##|\Z)", text, re.MULTILINE | re.DOTALL)
        assert section is not None, name
        assert len(section[1].strip().split("\n\n")) == 2, f"{name} needs two paragraphs: meaning and remedy"
        assert f"runbook_url: docs/alerts.md#{name.lower()}\n" in rule


def test_every_recorded_series_is_explained() -> None:
    text = (PROMETHEUS / "recording.yml").read_text(encoding="utf-8")
    explained = re.findall(r"# .+\n +- record: (.+)", text)
    assert explained == re.findall(r"- record: (.+)", text) == list(rules("recording.yml"))


@pytest.mark.parametrize("board", BOARDS, ids=lambda board: board.stem)
def test_a_stat_shows_the_present_and_is_not_green_without_data(board: Path) -> None:
    stats = [panel for panel in panels(board) if panel["type"] == "stat"]
    assert stats
    for panel in stats:
        assert all(target["instant"] and not target["range"] for target in panel["targets"]), panel["title"]
        assert color(panel, None) == "#808080", panel["title"]


def test_provisioning_fits_a_grafana_that_has_other_data_sources() -> None:
    source = (GRAFANA / "provisioning/datasources/prometheus.yml").read_text(encoding="utf-8")
    assert "isDefault" not in source
    (path,) = re.findall(r"path: (.+)", (GRAFANA / "provisioning/dashboards/aulario.yml").read_text(encoding="utf-8"))
    assert path in (REPOSITORY / "docs/monitoring.md").read_text(encoding="utf-8")
    for board in BOARDS:
        document = json.loads(board.read_text(encoding="utf-8"))
        assert f"uid: {document['templating']['list'][0]['current']['value']}\n" in source
        assert document["links"]
        assert not [each for each in (*document["links"], *document["annotations"]["list"]) if "placement" in each]


@pytest.mark.parametrize("board", BOARDS, ids=lambda board: board.stem)
def test_every_panel_explains_itself(board: Path) -> None:
    shown = panels(board)
    assert len(shown) > 15
    assert len({panel["title"] for panel in shown}) == len(shown)
    for panel in shown:
        defaults: dict[str, Any] = panel["fieldConfig"]["defaults"]
        assert len(panel["description"]) > 15, panel["title"]
        assert defaults["unit"], panel["title"]
        assert defaults["thresholds"]["steps"][0]["value"] is None, panel["title"]
        assert all(target["legendFormat"] for target in panel["targets"]), panel["title"]
        assert panel["datasource"] == {"type": "prometheus", "uid": "${datasource}"}
        if panel["type"] == "timeseries":
            assert panel["options"]["legend"]["showLegend"], panel["title"]


@pytest.mark.parametrize("board", BOARDS, ids=lambda board: board.stem)
def test_a_new_primary_is_annotated_when_it_took_the_role(board: Path) -> None:
    document = json.loads(board.read_text(encoding="utf-8"))
    roles = next(one for one in document["annotations"]["list"] if one["name"] == "New primary")
    assert roles["useValueForTime"] is True
    assert "rsm_role_changed_timestamp_seconds" in roles["expr"]


def test_the_roles_are_a_state_timeline_with_a_name_for_every_state() -> None:
    cluster = next(board for board in BOARDS if board.stem == "cluster")
    timeline = next(panel for panel in panels(cluster) if panel["title"] == "Servers")
    assert timeline["type"] == "state-timeline"
    assert set(timeline["fieldConfig"]["defaults"]["mappings"][0]["options"]) == {"-1", "0", "1", "2"}
