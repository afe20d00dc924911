"""`python -m tests.prove.api_fuzz`: run schemathesis against every route of a temporary cluster's HTTP API."""

import json
import os
import subprocess
import sys
import time
from collections import Counter, defaultdict
from pathlib import Path
from typing import Final

from ops.lab.check_results import CheckFailure, RunSeriesSummary
from tests.prove.api_cluster import ApiCluster, api_cluster, find_tool
from tests.prove.command import command, replay, start

HOOKS: Final = Path(__file__).parent.parent / "api" / "external" / "schemathesis_hooks.py"
CHECKS: Final = (
    "not_a_server_error", "status_code_conformance", "content_type_conformance", "response_headers_conformance",
    "response_schema_conformance", "negative_data_rejection", "unsupported_method", "ignored_auth",
)  # fmt: skip
"""Without `positive_data_acceptance`: a schema cannot state every rule, such as that a meeting ends after it starts."""

CONFIGURATION: Final = '[checks.not_a_server_error]\nexpected-statuses = ["2xx", "3xx", "4xx", 503]\n'
WITHIN_S: Final = 7_200


def prove(count: int, seed: int) -> RunSeriesSummary:
    tool, began_s = find_tool("schemathesis"), time.monotonic()
    with api_cluster() as api:
        (api.scratch / "schemathesis.toml").write_text(CONFIGURATION)
        statuses = api.scratch / "statuses.txt"
        settings = {"SCHEMATHESIS_HOOKS": str(HOOKS), "KNOWN_VALUES": _known_values(api), "STATUS_FILE": str(statuses)}
        process = subprocess.run(
            [
                tool,
                "run",
                f"{api.url}/api/openapi.json",
                "--header",
                f"Authorization: Bearer {api.token}",
                "--checks",
                ",".join(CHECKS),
                "--max-examples",
                str(count),
                "--seed",
                str(seed),
                "--max-redirects",
                "0",
                "--phases",
                "examples,coverage,fuzzing",
                "--request-timeout",
                "40",
                "--suppress-health-check",
                "all",
                "--continue-on-failure",
                "--no-shrink",
            ],
            cwd=api.scratch,
            env=os.environ | settings,
            stdout=sys.stderr,
            timeout=WITHIN_S,
            check=False,
        )
        by_route = defaultdict[str, Counter[str]](Counter)
        for route, _, status in (line.rpartition(" ") for line in statuses.read_text().splitlines()):
            by_route[route][status] += 1
    faults = ["schemathesis reported failures"] if process.returncode else []
    faults += [f"no case of {route} succeeded" for route, counts in by_route.items() if not counts["200"]]
    failures = tuple(CheckFailure(fault, replay("prove.api_fuzz", count, seed)) for fault in faults)
    details = {"seed": seed} | {route: dict(sorted(counts.items())) for route, counts in sorted(by_route.items())}
    runs = sum(counts.total() for counts in by_route.values())
    return RunSeriesSummary("api_fuzz", runs, failures, time.monotonic() - began_s, details)


def _known_values(api: ApiCluster) -> str:
    """Set the term's dates and create some requests. Return JSON that maps field names to values that now exist."""
    term, ids, rooms = api.running.config.term, [f"known-{number}" for number in range(4)], []
    api.run("term", "dates", term, "2026-08-31", "2026-12-18")
    for name in ids:
        options = "--faculty", 1, "--when", "Mo We 8-10", "--transaction-id", name, "-o", "json"
        rooms += json.loads(api.run("request", "Art", 1, 0, *options))["aulas"]
    return json.dumps(
        {
            "term": [term],
            "f": [1],
            "faculty_id": [1],
            "faculty": [1, 2],
            "program": ["Art", "Biology"],
            "id": [*ids, *(f"new-{number}" for number in range(20))],
            "transaction_id": ids,
            "room": rooms,
            "to": rooms,
            "building": ["B01"],
            "reason": ["repairs"],
            "from": ["2026-10-12"],
            "until": ["2026-10-23"],
        }
    )


if __name__ == "__main__":
    WHAT = "Send --count random cases to each route, besides the boundary cases. Needs schemathesis."
    start(command("prove.api_fuzz", prove, count=100, what=WHAT))
