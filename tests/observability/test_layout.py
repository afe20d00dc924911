"""The dashboards fit a window of 1600 by 900 pixels with Grafana's side menu open, and their legends are readable."""

import json
import re
from itertools import combinations

import pytest

from tests.observability.dashboard import find_panel
from tests.observability.queries import BOARDS, GRAFANA, panels

HEADER_PX, GRID_ROW_PX, WINDOW_HEIGHT_PX = 104, 38, 900
GRID_COLUMN_PX, GAP_PX = 53, 8

FIRST_SCREEN = {
    "cluster": {
        "Primaries",
        "Up-to-date backups",
        "Latency, median",
        "Longest outage, 24 h",
        "Last failover took",
        "Firing alerts",
        "Latency",
        "Failed requests",
        "Outages",
        "Servers",
        "Failovers",
    },
    "allocation": {
        "Free classrooms, weekday average",
        "Firing alerts",
        "Whole request",
        "Results by status",
        "Classrooms",
        "Labs",
    },
    "messages": {"Stores", "Firing alerts", "Publishing", "Services", "Store lag"},
}

each_board = pytest.mark.parametrize("board", BOARDS, ids=lambda board: board.stem)


def load(board):
    return json.loads(board.read_text(encoding="utf-8"))


def graphs(board):
    return [panel for panel in panels(board) if panel["type"] == "timeseries"]


def overrides(panel, matcher):
    """Return the properties that a panel's overrides set for the fields that `matcher` selects."""
    matching = [override for override in panel["fieldConfig"].get("overrides", []) if override["matcher"] == matcher]
    return {setting["id"]: setting["value"] for override in matching for setting in override["properties"]}


@each_board
def test_the_main_panels_are_fully_on_the_first_screen(board):
    visible = set()
    for panel in load(board)["panels"]:
        bottom = panel["gridPos"]["y"] + panel["gridPos"]["h"]
        if HEADER_PX + bottom * GRID_ROW_PX <= WINDOW_HEIGHT_PX:
            visible.add(panel["title"])
    assert FIRST_SCREEN[board.stem] <= visible


@each_board
def test_panels_do_not_overlap_and_have_unique_ids(board):
    top_level = load(board)["panels"]
    rows = [panel for panel in top_level if panel["type"] == "row"]
    for group in (top_level, *(row["panels"] for row in rows)):
        for first, second in combinations([panel["gridPos"] for panel in group], 2):
            assert first["x"] + first["w"] <= second["x"] or first["y"] + first["h"] <= second["y"]
    ids = [panel["id"] for panel in (*rows, *panels(board))]
    assert len(set(ids)) == len(ids)


@each_board
def test_a_dashboard_shows_exactly_one_cluster(board):
    variable = load(board)["templating"]["list"][1]
    assert re.search(variable["regex"].strip("/"), '{cluster="c-1"} 1 1700000000000')[1] == "c-1"
    assert not variable.get("multi")
    assert not variable.get("includeAll")
    for panel in panels(board):
        for target in panel["targets"]:
            assert f'cluster=~"${variable["name"]}"' in target["expr"], panel["title"]


def test_every_column_of_the_failover_table_fits():
    table = find_panel("cluster", "Failovers")
    organize = table["transformations"][-1]["options"]
    headings = [
        organize["renameByName"][name] for name in sorted(organize["indexByName"], key=organize["indexByName"].get)
    ]
    assert headings == ["When", "Clients", "Servers", "Detect", "Promote", "Primary", "Epoch"]
    assert organize["excludeByName"] == {"Time": True, "cluster": True}
    default_px = table["fieldConfig"]["defaults"]["custom"]["minWidth"]
    widths = [overrides(table, {"id": "byName", "options": name}).get("custom.width", default_px) for name in headings]
    assert sum(widths) <= table["gridPos"]["w"] * GRID_COLUMN_PX - GAP_PX


@each_board
def test_a_graph_with_many_series_sorts_its_legend_and_hides_zeros(board):
    many_values = re.compile(r"\{\{(why|reason|code|bound|state|faculty|pattern|term)\}\}")
    titles = {"Results by status", "Memory", "CPU", "Durable write", "Write", "Store lag"}
    crowded = [
        panel
        for panel in graphs(board)
        if panel["title"] in titles or many_values.search(panel["targets"][0]["legendFormat"])
    ]
    assert crowded
    always_zero = {"id": "byValue", "options": {"reducer": "allIsZero", "op": "gte", "value": 0}}
    for panel in crowded:
        legend = panel["options"]["legend"]
        assert (legend["placement"], legend["sortDesc"]) == ("right", True), panel["title"]
        assert {"Total": "sum", "Max": "max"}[legend["sortBy"]] in legend["calcs"], panel["title"]
        assert overrides(panel, always_zero)["custom.hideFrom"]["legend"], panel["title"]
        assert panel["gridPos"]["w"] >= 12, panel["title"]


@each_board
def test_bar_graphs_have_few_steps(board):
    bars = [panel for panel in graphs(board) if panel["fieldConfig"]["defaults"]["custom"].get("drawStyle") == "bars"]
    assert bars
    for panel in bars:
        assert panel["maxDataPoints"] <= 120, panel["title"]


def test_proposal_graphs_are_collapsed_and_explain_why_they_may_be_empty():
    (row,) = (panel for panel in load(GRAFANA / "dashboards/allocation.json")["panels"] if "proposal" in panel["title"])
    assert row["collapsed"]
    assert len(row["panels"]) == 4
    for panel in row["panels"]:
        assert panel["fieldConfig"]["defaults"]["noValue"].endswith("without one_round_trip")
