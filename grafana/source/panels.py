"""Plain data types that describe a dashboard."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import Final, NamedTuple

SECONDS: Final = "s"
BYTES: Final = "bytes"
COUNT: Final = "locale"
"""A number with all its digits: the unit `short` would round 1,234 to 1.23 K."""
PER_SECOND: Final = "cps"
SHARE: Final = "percentunit"
DATE: Final = "dateTimeAsIso"
AGO: Final = "dateTimeFromNow"
"""`DATE` and `AGO` take Unix time in milliseconds."""

GOOD: Final = "green"
FAIR: Final = "yellow"
BAD: Final = "red"
NEUTRAL: Final = "blue"
MISSING: Final = "#808080"


class Kind(Enum):
    """The visualization of a panel. `STAT` and `TABLE` use instant queries."""

    LINES = "lines"
    POINTS = "points"
    STACK = "stack"
    BARS = "bars"
    STAT = "stat"
    TABLE = "table"
    TIMELINE = "timeline"


class Query(NamedTuple):
    """A PromQL expression and its legend, in which `{{label}}` is replaced by the label's value.

    In a table each query is a column: `legend` is its heading, and `unit` overrides the panel's unit.
    """

    expr: str
    legend: str
    unit: str | None = None


class Limit(NamedTuple):
    """A threshold: values from `value` upward are shown in `color`. None is the base of the scale."""

    value: float | None
    color: str


class State(NamedTuple):
    """The text and color of one value in a state timeline."""

    text: str
    color: str


class Panel(NamedTuple):
    """A dashboard panel. The dashboard is 24 units wide. A stat or table without data shows `no_data`."""

    title: str
    description: str
    unit: str
    queries: tuple[Query, ...]
    limits: tuple[Limit, ...] = (Limit(None, NEUTRAL),)
    kind: Kind = Kind.LINES
    width: int = 12
    states: Mapping[int, State] = {}
    no_data: str = "No data"


class Row(NamedTuple):
    """A group of panels under a heading."""

    title: str
    panels: tuple[Panel, ...]


class Board(NamedTuple):
    """A dashboard. `variables` maps each additional variable, a label name, to the metric that has the label."""

    uid: str
    title: str
    description: str
    rows: tuple[Row, ...]
    variables: Mapping[str, str] = {}


def stat(title: str, description: str, unit: str, expr: str, *limits: Limit, no_data: str = "No data") -> Panel:
    """Return a stat panel with one value per cluster."""
    queries = (Query(expr, "{{cluster}}"),)
    return Panel(title, description, unit, queries, limits or (Limit(None, NEUTRAL),), Kind.STAT, 4, no_data=no_data)
