"""Plain data types that describe a dashboard."""

from collections.abc import Mapping
from enum import Enum
from typing import Final, Literal, NamedTuple

SECONDS: Final = "s"
BYTES: Final = "bytes"
COUNT: Final = "locale"
"""A number with all its digits: the unit `short` would round 1,234 to 1.23 K."""
REQUEST_RATE: Final = "reqps"
EVENT_RATE: Final = "eps"
MESSAGE_RATE: Final = "mps"
SHARE: Final = "percentunit"
DATE: Final = "dateTimeAsIso"
AGO: Final = "dateTimeFromNow"
"""`DATE` and `AGO` take Unix time in milliseconds."""

GOOD: Final = "green"
FAIR: Final = "yellow"
BAD: Final = "red"
NEUTRAL: Final = "blue"
MISSING: Final = "#808080"

NOT_SCRAPED: Final = "Appears when Prometheus reaches the cluster's processes"


class Kind(Enum):
    """The visualization of a panel. `STAT` shows one value, `STATS` each series' name and value, and `NAMES` its name.

    These three and `TABLE` use instant queries.
    """

    LINES = "lines"
    POINTS = "points"
    STACK = "stack"
    BARS = "bars"
    STAT = "stat"
    STATS = "stats"
    NAMES = "names"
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
    """The text and color of one value in a state timeline or a stat panel."""

    text: str
    color: str


class Panel(NamedTuple):
    """A dashboard panel. The dashboard is 24 units wide. An empty panel shows `no_data`: what would fill it.

    Set `ranked` on a graph that can have more series than fit on a line. Its legend is then a table beside the graph,
    with the largest series first and without those that stayed at 0. Other legends show each series' `worst` value,
    or the total of its bars.

    `colors` maps the last word of a series' name to a fixed color. `label_columns` maps the labels that a table shows
    to their headings. Set `is_estimate` on a graph of estimated counts, which may be fractions.
    """

    title: str
    description: str
    unit: str
    queries: tuple[Query, ...]
    limits: tuple[Limit, ...] = (Limit(None, NEUTRAL),)
    kind: Kind = Kind.LINES
    width: int = 12
    states: Mapping[int, State] = frozendict()
    no_data: str = NOT_SCRAPED
    ranked: bool = False
    colors: Mapping[str, str] = frozendict()
    worst: Literal["max", "min"] = "max"
    log_scale: bool = False
    label_columns: Mapping[str, str] = frozendict()
    height: int = 7
    is_estimate: bool = False


class Row(NamedTuple):
    """A group of panels under a heading. Grafana runs the queries of a collapsed row only when it is opened."""

    title: str
    panels: tuple[Panel, ...]
    collapsed: bool = False


class Board(NamedTuple):
    """A dashboard of one cluster. `overview` fills the first screen, and `rows` follow it.

    The user selects one of the clusters that have the series `clusters`, in the variable `cluster_variable`.
    `variables` maps each additional variable, a label name, to the metric that has the label.
    """

    uid: str
    title: str
    description: str
    clusters: str
    overview: tuple[Panel, ...]
    rows: tuple[Row, ...]
    variables: Mapping[str, str] = frozendict()
    cluster_variable: str = "cluster"


def stat(
    title: str, description: str, unit: str, expr: str, *limits: Limit, no_data: str = "Needs a running server"
) -> Panel:
    """Return a stat panel with one value. It has room for about five words of `no_data`."""
    queries = (Query(expr, title),)
    return Panel(title, description, unit, queries, limits or (Limit(None, NEUTRAL),), Kind.STAT, 4, no_data=no_data)
