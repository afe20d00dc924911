"""The fixture that evaluates dashboard queries with promtool."""

import json

import pytest

from ops.cluster.prometheus.rules import RULE_FILES
from tests.observability.promtool import check_rule_tests


@pytest.fixture
def check(tmp_path):
    def run(interval, inputs, expectations, *, rules=False, rule_interval=None):
        document = {
            "rule_files": RULE_FILES if rules else [],
            "evaluation_interval": rule_interval or interval,
            "group_eval_order": ["aulario-recording", "aulario-alerts"] if rules else [],
            "tests": [{"interval": interval, "input_series": inputs, "promql_expr_test": expectations}],
        }
        check_rule_tests(tmp_path, json.dumps(document))

    return run
