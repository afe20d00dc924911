"""Evaluate dashboard panels as Grafana does, with its variables, step sizes and alignment of time ranges."""

import json
import math
import time
from collections.abc import Mapping
from itertools import pairwise
from typing import Any
from urllib.parse import urlencode
from urllib.request import urlopen

from ops.commands.cluster.prometheus import INTERVAL_S
from tests.observability.queries import GRAFANA, interpolate, panels
from tests.waiting import WITHIN_S

DAY_S = 86_400
RANGES_S = (1_800, DAY_S, 7 * DAY_S)
"""The default time range, 24 hours and 7 days."""

WIDTH_PX = 1_800
STEPS_S = (1, 2, 5, 10, 15, 20, 30, 60, 120, 300, 600, 900, 1_200, 1_800, 3_600, 7_200, 10_800)
"""Grafana divides the range by the panel's width and rounds to the nearest of these."""


def find_panel(board: str, title: str) -> Mapping[str, Any]:
    return next(panel for panel in panels(GRAFANA / "dashboards" / f"{board}.json") if panel["title"] == title)


def step_of(panel, range_s, scrape_s=INTERVAL_S):
    exact_s = range_s / panel.get("maxDataPoints", WIDTH_PX * panel["gridPos"]["w"] / 24)
    return max(scrape_s, next(step for step, larger in pairwise(STEPS_S) if exact_s < (step + larger) / 2))


def query(url, board, title, range_s, ref="A", steps_later=0, scrape_s=INTERVAL_S):
    """Return (labels, values) for each series of a panel's query, for a range that ends now or some steps later."""
    panel = find_panel(board, title)
    target = next(target for target in panel["targets"] if target["refId"] == ref)
    step_s = step_of(panel, range_s, scrape_s)
    end_s = time.time() + steps_later * step_s
    path, arguments = "query", {"time": end_s}
    if not target["instant"]:
        path = "query_range"
        arguments = {"start": (end_s - range_s) // step_s * step_s, "end": end_s // step_s * step_s, "step": step_s}
    body = urlencode({"query": interpolate(target["expr"], range_s, step_s, scrape_s), **arguments}).encode()
    with urlopen(f"{url}/api/v1/{path}", body, timeout=WITHIN_S) as response:
        results = json.load(response)["data"]["result"]
    return [
        (series["metric"], [float(value) for _, value in series.get("values") or [series["value"]]])
        for series in results
    ]


def stat(url, board, title, range_s):
    """Return the number that a stat panel shows for one cluster, or None if it shows that data is missing."""
    results = query(url, board, title, range_s)
    assert len(results) <= 1, results
    return None if not results or math.isnan(results[0][1][-1]) else results[0][1][-1]


def color(panel, value):
    """Return the background color of a stat panel that shows `value`."""
    defaults = panel["fieldConfig"]["defaults"]
    if value is None:
        for mapping in defaults.get("mappings", ()):
            if mapping["type"] == "special" and mapping["options"]["match"] == "null+nan":
                return mapping["options"]["result"]["color"]
    base, *steps = defaults["thresholds"]["steps"]
    return [base, *(step for step in steps if value is not None and value >= step["value"])][-1]["color"]
