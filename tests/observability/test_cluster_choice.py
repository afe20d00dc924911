"""A dashboard opens on a running cluster, and still offers the stopped ones."""

import json
import re

import pytest

from tests.observability.promtool import check_rule_tests
from tests.observability.queries import GRAFANA, interpolate

SCRAPES = {
    "a-down": "1x5 0x14",
    "b-removed": "1x5 stale",
    "c-before-restart": "1x17",  # a restarted Prometheus does not mark the old series as stale
    "d-running": "1x19",
}


@pytest.mark.parametrize(
    ("board", "first", "count"),
    [("cluster", "d-running", 8), ("allocation", "d-running", 4), ("messages", "d-running-chat", 4)],
)
def test_running_cluster_is_the_first_choice(board, first, count, tmp_path):
    variable = json.loads((GRAFANA / f"dashboards/{board}.json").read_text())["templating"]["list"][1]
    assert variable["sort"] == 0, "Grafana must keep the order of the query"
    ranks = interpolate(re.fullmatch(r"query_result\(sort_desc\((.+)\)\)", variable["query"])[1])

    series = []
    for name, values in SCRAPES.items():
        for selector in (
            f'up{{cluster="{name}", job="aulario-server"}}',
            f'aulario_inflight{{cluster="{name}"}}',
            f'up{{cluster="{name}-chat", job="aulario-server"}}',
            f'up{{cluster="{name}-chat", job="aulario-binder"}}',
        ):
            series.append({"series": selector, "values": values})
    expected = [
        (f"group by (cluster) (({ranks}) == scalar(max({ranks})))", f'{{cluster="{first}"}}', 1),
        (f"count({ranks})", "{}", count),
    ]
    queries = [
        {"expr": expr, "eval_time": "19m", "exp_samples": [{"labels": labels, "value": value}]}
        for expr, labels, value in expected
    ]
    test = {"interval": "1m", "input_series": series, "promql_expr_test": queries}
    check_rule_tests(tmp_path, json.dumps({"tests": [test]}))
