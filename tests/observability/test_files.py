"""The files under grafana/ are up to date, complete and valid."""

import json
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from grafana.source.__main__ import generated
from ops.cluster.prometheus.rules import RULE_FILES
from tests.observability.dashboard import color
from tests.observability.promtool import check_rule_tests
from tests.observability.queries import BOARDS, GRAFANA, REPOSITORY, panels, rules
from tests.waiting import WITHIN_S

PROMETHEUS = GRAFANA / "prometheus"
ALERT_NAMES = (
    "NoPrimary", "TwoPrimaries", "DigestMismatch", "StateMismatch", "BackupMissing", "NothingCommits", "LagHigh",
    "ReserveLagging", "ClockSkew", "ApplicationErrors",
    "WitnessMissing", "NoFaculty", "FacultyMissing", "NoWebInterface", "WebInterfaceMissing",
    "PublicAddressDown", "BlackboxExporterMissing", "MailDelayed", "JobFailing", "BackupOutdated",
    "EngineMissing", "FailoverSlow", "FailoverFlapping", "FsyncSlow", "LatencySLO", "Overloaded",
    "LimitReached", "LabsExhausted", "NotEnoughRooms", "ExpirySpike", "AuthRefusals", "StaleEpochWrites", "DiskFilling",
    "NoLockService", "StorageDown", "StoreMissing", "ScreensMissEvents",
)  # fmt: skip


def run(tool: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    if shutil.which(tool) is None:
        pytest.skip(f"{tool} is not installed: apt-get install prometheus prometheus-alertmanager")
    return subprocess.run(
        [tool, *arguments], cwd=PROMETHEUS, capture_output=True, text=True, timeout=4 * WITHIN_S, check=False
    )


def test_generated_files_are_up_to_date() -> None:
    outdated = [path for path, text in generated().items() if (GRAFANA / path).read_text(encoding="utf-8") != text]
    assert not outdated, "run `python -m grafana.source`"


def test_promtool_accepts_the_configuration_and_its_rule_files() -> None:
    process = run("promtool", "check", "config", "prometheus.yml")
    assert process.returncode == 0, process.stdout + process.stderr
    assert process.stdout.count("SUCCESS") == 2 + len(RULE_FILES), "the rule files' list, the configuration, each file"


@pytest.mark.parametrize("alert", ALERT_NAMES)
def test_each_alert_passes_a_firing_and_a_non_firing_test(alert: str, tmp_path: Path) -> None:
    text = (PROMETHEUS / "alerts_test.yml").read_text(encoding="utf-8")
    expected = re.findall(rf"- alertname: {alert}\n +eval_time: \w+\n +exp_alerts:(.*)\n", text)
    assert "" in expected, "firing"
    assert " []" in expected, "not firing"
    header, *cases = re.split(r"^(?=  - name: )", text, flags=re.MULTILINE)
    # A case that checks several alerts runs with the first of them.
    cases_by_alert = {name: [] for name in ALERT_NAMES}
    for case in cases:
        cases_by_alert[re.findall(r"- alertname: (\w+)", case)[0]].append(case)
    check_rule_tests(tmp_path, header + "".join(cases_by_alert[alert]))


@pytest.mark.parametrize(
    ("labels", "receiver"),
    [
        (["severity=critical", "alertname=NoPrimary"], "pager"),
        (["severity=warning", "alertname=LagHigh"], "mail"),
        (["severity=warning", "alertname=AuthRefusals"], "security"),
    ],
)
def test_example_routing_sends_each_alert_to_its_receiver(labels: list[str], receiver: str) -> None:
    process = run("amtool", "check-config", "alertmanager.yml")
    assert process.returncode == 0, process.stdout + process.stderr
    routed = run("amtool", "config", "routes", "test", "--config.file=alertmanager.yml", *labels)
    assert routed.stdout.split() == [receiver]


def test_every_alert_has_a_runbook_section_with_its_meaning_and_remedy() -> None:
    alerts = rules("alerts.yml")
    assert tuple(alerts) == ALERT_NAMES
    text = (REPOSITORY / "docs/operate/troubleshooting.md").read_text(encoding="utf-8")
    for name, rule in alerts.items():
        (severity,) = re.findall(r"severity: (\w+)", rule)
        assert re.search(rf"^\| {severity}: .*\b{name}\b", text, re.MULTILINE), name
        section = re.search(rf"^### {name}\n(.*?)(?=^##|\Z)", text, re.MULTILINE | re.DOTALL)
        assert section is not None, name
        assert len(section[1].strip().split("\n\n")) == 2, f"{name} needs two paragraphs: meaning and remedy"
        assert f'aulario_source }}}}docs/operate/troubleshooting.md#{name.lower()}"\n' in rule


def test_every_recorded_series_is_explained() -> None:
    text = (PROMETHEUS / "recording.yml").read_text(encoding="utf-8")
    explained = re.findall(r"# .+\n +- record: (.+)", text)
    assert explained == re.findall(r"- record: (.+)", text) == list(rules("recording.yml"))


@pytest.mark.parametrize("board", BOARDS, ids=lambda board: board.stem)
def test_stat_panels_use_instant_queries_and_are_gray_without_data(board: Path) -> None:
    stats = [panel for panel in panels(board) if panel["type"] == "stat"]
    assert stats
    for panel in stats:
        assert all(target["instant"] and not target["range"] for target in panel["targets"]), panel["title"]
        assert color(panel, None) == "#808080", panel["title"]


@pytest.mark.parametrize("board", BOARDS, ids=lambda board: board.stem)
def test_an_empty_panel_says_what_would_fill_it(board: Path) -> None:
    for panel in panels(board):
        defaults = panel["fieldConfig"]["defaults"]
        text = defaults["mappings"][0]["options"]["result"]["text"] if panel["type"] == "stat" else defaults["noValue"]
        assert text.startswith(("Appears ", "Needs ")), panel["title"]


@pytest.mark.parametrize("board", BOARDS, ids=lambda board: board.stem)
def test_queries_are_short_enough_to_read(board: Path) -> None:
    for panel in panels(board):
        for target in panel["targets"]:
            assert len(target["expr"]) <= 500, f"{panel['title']}: move a part of the query to recording.yml"


@pytest.mark.parametrize("board", BOARDS, ids=lambda board: board.stem)
def test_estimated_counts_are_described_as_estimates(board: Path) -> None:
    for panel in panels(board):
        is_estimate = any("$__interval_ms" in target["expr"] for target in panel["targets"])
        assert ("An estimate" in panel["description"]) == is_estimate, panel["title"]


def test_rates_of_requests_are_shown_in_requests_per_second() -> None:
    rates = [panel for panel in panels(GRAFANA / "dashboards/allocation.json") if "per second" in panel["description"]]
    assert {panel["fieldConfig"]["defaults"]["unit"] for panel in rates} == {"reqps"}


def test_grafana_provisioning_does_not_override_the_default_data_source() -> None:
    source = (GRAFANA / "provisioning/datasources/prometheus.yml").read_text(encoding="utf-8")
    assert "isDefault" not in source
    (path,) = re.findall(r"path: (.+)", (GRAFANA / "provisioning/dashboards/aulario.yml").read_text(encoding="utf-8"))
    assert path in (REPOSITORY / "docs/operate/monitoring.md").read_text(encoding="utf-8")
    for board in BOARDS:
        document = json.loads(board.read_text(encoding="utf-8"))
        assert f"uid: {document['templating']['list'][0]['current']['value']}\n" in source
        assert document["links"]
        assert not [item for item in (*document["links"], *document["annotations"]["list"]) if "placement" in item]


@pytest.mark.parametrize("board", BOARDS, ids=lambda board: board.stem)
def test_every_panel_has_a_description_unit_and_legend(board: Path) -> None:
    board_panels = panels(board)
    assert len(board_panels) > 15
    assert len({panel["title"] for panel in board_panels}) == len(board_panels)
    for panel in board_panels:
        defaults: dict[str, Any] = panel["fieldConfig"]["defaults"]
        assert len(panel["description"]) > 15, panel["title"]
        assert defaults["unit"], panel["title"]
        assert defaults["thresholds"]["steps"][0]["value"] is None, panel["title"]
        assert all(target["legendFormat"] for target in panel["targets"]), panel["title"]
        assert panel["datasource"] == {"type": "prometheus", "uid": "${datasource}"}
        if panel["type"] == "timeseries":
            assert panel["options"]["legend"]["showLegend"], panel["title"]


@pytest.mark.parametrize("board", BOARDS, ids=lambda board: board.stem)
def test_new_primary_annotation_uses_the_time_of_the_role_change(board: Path) -> None:
    document = json.loads(board.read_text(encoding="utf-8"))
    roles = next(annotation for annotation in document["annotations"]["list"] if annotation["name"] == "New primary")
    assert roles["useValueForTime"] is True
    assert "rsm_role_changed_timestamp_seconds" in roles["expr"]


def test_server_roles_panel_is_a_state_timeline_that_labels_every_state() -> None:
    cluster = next(board for board in BOARDS if board.stem == "cluster")
    timeline = next(panel for panel in panels(cluster) if panel["title"] == "Servers")
    assert timeline["type"] == "state-timeline"
    assert set(timeline["fieldConfig"]["defaults"]["mappings"][0]["options"]) == {"-1", "0", "1", "2", "3", "4"}


def test_state_timelines_have_a_legend_that_names_only_states_and_gaps() -> None:
    timelines = [panel for board in BOARDS for panel in panels(board) if panel["type"] == "state-timeline"]
    assert timelines
    for panel in timelines:
        defaults = panel["fieldConfig"]["defaults"]
        assert panel["options"]["legend"]["showLegend"], panel["title"]
        assert defaults["color"]["mode"] == "fixed", panel["title"]
        _, gaps = defaults["mappings"]
        assert (gaps["options"]["match"], gaps["options"]["result"]["text"]) == ("null+nan", "no data"), panel["title"]
