"""Read the rule files in grafana/prometheus and adapt them to a scrape interval."""

import re
from pathlib import Path
from typing import Final

import ops

GRAFANA_DIRECTORY: Final = Path(ops.__file__).resolve().parents[1] / "grafana"
"""Dashboards, provisioning files and rules. The directory is next to `ops` both in a checkout and in a wheel."""

RULE_FILES: Final = ("recording.yml", "alerts.yml")

SCRAPE_INTERVAL_S: Final = 5
"""The interval of the jobs and rule groups in grafana/prometheus."""

SCRAPES_MIN: Final = 4
"""Scrapes that every range must span: a rate needs two, and some may fail or be late."""

_RULE_START: Final = re.compile(r"^(?= *- (?:alert|record): )", re.MULTILINE)
_RANGE: Final = re.compile(r"(?<=\[)[0-9]+[smh](?=\])")
_FOR: Final = re.compile(r"(?<= for: )[0-9]+[smh]$", re.MULTILINE)
_UNITS_S: Final = {"s": 1, "m": 60, "h": 3_600}


def render_rules_yml(name: str, interval_s: int) -> str:
    """Return the text of a Prometheus rule file for jobs that are scraped every `interval_s` seconds.

    Groups that run once per scrape get that interval, and each query range covers at least `SCRAPES_MIN` scrapes.
    """
    text = (GRAFANA_DIRECTORY / "prometheus" / name).read_text(encoding="utf-8")
    text = text.replace(f" interval: {SCRAPE_INTERVAL_S}s\n", f" interval: {interval_s}s\n")
    return "".join(_widen_query_ranges(rule, SCRAPES_MIN * interval_s) for rule in _RULE_START.split(text))


def _widen_query_ranges(rule: str, range_min_s: int) -> str:
    """Widen a Prometheus rule's query ranges to at least `range_min_s` seconds.

    Its `for` duration grows by the same amount, because a single event now stays in range longer.
    """
    added_s = max((range_min_s - _parse_duration_s(duration) for duration in _RANGE.findall(rule)), default=0)
    if added_s <= 0:
        return rule
    rule = _RANGE.sub(lambda match: f"{max(_parse_duration_s(match[0]), range_min_s)}s", rule)
    return _FOR.sub(lambda match: f"{_parse_duration_s(match[0]) + added_s}s", rule)


def _parse_duration_s(duration: str) -> int:
    return int(duration[:-1]) * _UNITS_S[duration[-1]]
