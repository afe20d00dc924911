"""The PromQL expressions under grafana/, and helpers that query Prometheus."""

import json
import math
import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlencode
from urllib.request import urlopen

from prometheus_client.parser import text_string_to_metric_families

from ops.commands.cluster.prometheus import INTERVAL_S
from tests.process.running_cluster import metrics
from tests.waiting import WITHIN_S

REPOSITORY = Path(__file__).parents[2]
GRAFANA = REPOSITORY / "grafana"
BOARDS = tuple(sorted((GRAFANA / "dashboards").glob("*.json")))
MESSAGES_BOARD = GRAFANA / "dashboards" / "messages.json"
"""The dashboard for messengers. The other dashboards are for room clusters."""
ENUMERATED = ("bound", "code", "kind", "leg", "phase", "role", "state", "step", "verb")
"""Labels with a fixed set of values, which the HELP texts explain."""


def rules(name: str) -> dict[str, str]:
    """Return the text of each rule in a rule file, by the name of the alert or recorded series."""
    text = (GRAFANA / "prometheus" / name).read_text(encoding="utf-8")
    return dict(re.findall(r"^ {6}- (?:alert|record): (\S+)\n((?: {8}.*\n)+)", text, re.MULTILINE))


def _expr(rule: str) -> str:
    return re.findall(r"expr: \|\n((?: {10}.*\n)+)", rule)[0]


class Expression(NamedTuple):
    """An expression, and the panel or rule that contains it (`where`)."""

    where: str
    expr: str


def panels(board: Path) -> list[Mapping[str, Any]]:
    """Return the panels of a dashboard file, excluding row headings."""
    top_level = json.loads(board.read_text(encoding="utf-8"))["panels"]
    nested = [inner for panel in top_level for inner in panel.get("panels", [])]
    return [panel for panel in (*top_level, *nested) if panel["type"] != "row"]


def panel_expressions(boards: Iterable[Path]) -> Iterator[Expression]:
    """Yield the queries of every panel and annotation, without a final filter that would hide zeros."""
    for board in boards:
        for panel in panels(board):
            exprs = [interpolate(target["expr"]).removesuffix(" > 0") for target in panel["targets"]]
            if panel["title"] == "Firing alerts":
                exprs = [" or ".join(exprs[:3])]  # Critical, warning or none: one of them always has a result.
            for expr in exprs:
                yield Expression(f"{board.stem}: {panel['title']}", expr)
        for annotation in json.loads(board.read_text(encoding="utf-8"))["annotations"]["list"]:
            yield Expression(f"{board.stem}: annotation {annotation['name']}", interpolate(annotation["expr"]))


def recording_expressions() -> Iterator[Expression]:
    """Yield each recorded series and the expression of its rule."""
    for name, rule in rules("recording.yml").items():
        yield Expression(f"recorded {name}", name)
        yield Expression(f"recording {name}", _expr(rule))


def alert_expressions() -> Iterator[Expression]:
    """Yield the alert expressions, which are empty for a healthy cluster."""
    for name, rule in rules("alerts.yml").items():
        yield Expression(f"alert {name}", _expr(rule))


def interpolate(expr: str, range_s: int = 1_800, step_s: int = 300, scrape_s: int = INTERVAL_S) -> str:
    """Replace Grafana's variables, with all clusters and terms selected. `scrape_s` is the data source's setting."""
    values = {
        "cluster": ".+",
        "messenger": ".+",
        "term": ".+",
        "__range": f"{range_s}s",
        "__range_s": range_s,
        "__interval": f"{step_s}s",
        "__interval_ms": step_s * 1_000,
        "__rate_interval": f"{max(step_s + scrape_s, 4 * scrape_s)}s",
    }
    return re.sub(r"\$(\w+)", lambda match: str(values[match[1]]), expr)


def ask(url: str, expr: str) -> list[tuple[Mapping[str, str], float]]:
    """Run an instant query, and return (labels, value) for each series. Raises HTTPError if it fails."""
    with urlopen(f"{url}/api/v1/query?{urlencode({'query': expr})}", timeout=WITHIN_S) as answer:
        data = json.load(answer)["data"]
    assert data["resultType"] == "vector", expr
    return [(series["metric"], float(series["value"][1])) for series in data["result"]]


def numbers(url: str, expr: str) -> list[float]:
    """Return a query's values, without NaN."""
    return [value for _, value in ask(url, expr) if not math.isnan(value)]


def empty(url: str, expressions: Iterable[Expression]) -> list[str]:
    """Return the locations of the expressions that give no number."""
    return [where for where, expr in expressions if not numbers(url, expr)]


def documented_metrics(prefixes: str) -> set[str]:
    """Return the metrics in the tables of docs/reference/metrics.md whose prefix matches the pattern `prefixes`."""
    text = (REPOSITORY / "docs/reference/metrics.md").read_text(encoding="utf-8")
    rows = "\n".join(line for line in text.splitlines() if line.startswith("|"))
    return set(re.findall(rf"`((?:{prefixes})_[a-z_]+)`", rows))


def unexplained_label_values(https: Iterable[str]) -> set[tuple[str, str]]:
    """Return (metric, value) for each value of an enumerated label that the metric's HELP text does not mention."""
    missing = set()
    for http in https:
        with urlopen(f"{http}/metrics", timeout=WITHIN_S) as answer:
            families = text_string_to_metric_families(answer.read().decode())
        for family in families:
            words = re.findall(r"\w+", family.documentation)
            labels = (label for sample in family.samples for label in sample.labels.items())
            missing |= {(family.name, value) for name, value in labels if name in ENUMERATED and value not in words}
    return missing


def exposed_metrics(https: Iterable[str], *prefixes: str) -> set[str]:
    """Return the names of the metrics that the processes expose."""
    samples = {sample.partition("{")[0] for http in https for sample in metrics(http)}
    return {re.sub(r"(_bucket|_count|_sum)$", "", name) for name in samples if name.startswith(prefixes)}


def the_value(url: str, expr: str) -> float | None:
    """Return the value of a query's only series, or None if it has none."""
    series = ask(url, expr)
    assert len(series) <= 1, series
    return series[0][1] if series else None
