"""Convert dashboard descriptions to Grafana's JSON with the Grafana Foundation SDK."""

import json
import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from grafana_foundation_sdk.builders import common, dashboard, prometheus, stat, statetimeline, table, timeseries
from grafana_foundation_sdk.cog.builder import Builder
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models import common as display
from grafana_foundation_sdk.models import dashboard as model
from grafana_foundation_sdk.models.prometheus import PromQueryFormat

from grafana.source.panels import (
    COUNT,
    DATE,
    EVENT_RATE,
    MESSAGE_RATE,
    MISSING,
    REQUEST_RATE,
    SHARE,
    Board,
    Kind,
    Panel,
)
from grafana.source.promql import CLUSTER, firing

SOURCE: Final = display.DataSourceRef(type_val="prometheus", uid="${datasource}")
REF_IDS: Final = "ABCDEFGH"

GRID_WIDTH: Final = 24
TILE_HEIGHT: Final = 3
"""Two lines of tiles and two of graphs fit a window that is 900 pixels high."""

BARS_MAX: Final = 120
"""Steps in a bar graph. More would make the bars invisibly thin."""

COLUMN_MIN_PX: Final = 85
DATE_COLUMN_PX: Final = 170
"""Grafana's default of 150 pixels for every column would push the last ones out of a panel of half the width."""

PRIMARY_CHANGES: Final = (
    f'sum by (cluster, instance) ((rsm_role{{{CLUSTER}, role="primary"}} == 1) * ignoring (role)'
    f" rsm_role_changed_timestamp_seconds{{{CLUSTER}}}) * 1000"
)
"""Unix time in milliseconds at which each primary took its role. The annotation uses the value as its time."""

CRITICAL_ALERTS: Final = f"max by (cluster, alertname) (max_over_time({firing('critical')}[$__interval]))"

ESTIMATE_NOTE: Final = "An estimate: it omits what a process counted before its first scrape."

IDS_FILE: Final = Path(__file__).with_name("panel_ids.toml")

_TILES: Final = (Kind.STAT, Kind.STATS, Kind.NAMES)


def to_json(board: Board) -> str:
    """Return the dashboard's provisioning file. The output is deterministic."""
    primary_changes = (
        _annotation("New primary", PRIMARY_CHANGES, "blue")
        .use_value_for_time(True)
        .title_format("{{instance}} is primary")
        .tag_keys("instance")
    )
    # Off until the user switches it on: its red lines and shading would hide the failures in the graphs.
    alerts = _annotation("Critical alerts", CRITICAL_ALERTS, "red").title_format("{{alertname}}").enable(False)
    links = dashboard.DashboardLink("Aulario").type(model.DashboardLinkType.DASHBOARDS).tags(["aulario"])
    built = (
        dashboard.Dashboard(f"Aulario: {board.title}")
        .uid(board.uid)
        .description(board.description)
        .tags(["aulario"])
        .timezone("browser")
        .refresh("5s")
        .time("now-30m", "now")
        .tooltip(model.DashboardCursorSync.CROSSHAIR)
        .variables(_variables(board))
        .annotations([primary_changes, alerts])
        .link(links.keep_time(True).include_vars(True))
    )
    _add_panels(built, board)
    document = json.loads(json.dumps(built.build(), cls=JSONEncoder))
    for control in (*document["links"], *document["annotations"]["list"]):
        del control["placement"]  # The SDK's default would hide it in a drop-down menu.
    text = json.dumps(document, indent=2, ensure_ascii=False, sort_keys=True) + "\n"
    return text.replace("$cluster", f"${board.cluster_variable}")


def _add_panels(built: dashboard.Dashboard, board: Board) -> None:
    ids = tomllib.loads(IDS_FILE.read_text(encoding="utf-8"))[board.uid]
    panels, top = _lay_out(board.overview, 0, ids["panels"])
    for panel in panels:
        built.with_panel(panel)
    for row in board.rows:
        heading = dashboard.Row(row.title).id(_find_id(ids["rows"], row.title))
        heading.grid_pos(model.GridPos(h=1, w=GRID_WIDTH, x=0, y=top))
        panels, bottom = _lay_out(row.panels, top + 1, ids["panels"])
        if row.collapsed:
            # A collapsed row contains its panels, and takes only the height of its heading.
            for panel in panels:
                heading.with_panel(panel)
            built.with_row(heading)
            top += 1
        else:
            built.with_row(heading)
            for panel in panels:
                built.with_panel(panel)
            top = bottom


def _find_id(ids: Mapping[str, int], title: str) -> int:
    if title not in ids:
        raise LookupError(f'"{title}" has no id; add it to {IDS_FILE}')
    return ids[title]


def _lay_out(panels: Sequence[Panel], top: int, ids: Mapping[str, int]) -> tuple[list[Builder[model.Panel]], int]:
    """Place panels from left to right, starting at `top`. Return their builders and the bottom of the last line."""
    builders = []
    left, bottom = 0, top
    for panel in panels:
        if left + panel.width > GRID_WIDTH:
            left, top = 0, bottom
        height = TILE_HEIGHT if panel.kind in _TILES else panel.height
        builder = _BUILDERS.get(panel.kind, _time_series)(panel).id(_find_id(ids, panel.title))
        builders.append(builder.grid_pos(model.GridPos(h=height, w=panel.width, x=left, y=top)))
        left += panel.width
        bottom = max(bottom, top + height)
    return builders, bottom


def _variables(board: Board) -> list[Builder[model.VariableModel]]:
    source = dashboard.DatasourceVariable("datasource").label("Prometheus").type("prometheus")
    # Preselect the provisioned data source: Grafana's default one may be another Prometheus.
    source = source.current(model.VariableOption(selected=True, text="Aulario", value="aulario"))
    variables: list[Builder[model.VariableModel]] = [source, _cluster_variable(board)]
    for name, metric in board.variables.items():
        variables.append(
            _label_variable(name, f"{metric}{{{CLUSTER}}}", name)
            .multi(True)
            .include_all(True)
            .all_value(".+")
            .current(model.VariableOption(selected=True, text="All", value="$__all"))
        )
    return variables


def _cluster_variable(board: Board) -> dashboard.QueryVariable:
    """List the clusters of the time range, running ones first, because Grafana selects the first.

    They are ranked by their latest scrape: after Prometheus restarts, a replaced cluster looks up for five minutes.
    """
    known = f"group by (cluster) (last_over_time({board.clusters}[$__range]))"
    running = 'max by (cluster) (timestamp(up{cluster!~".+-chat"}) and up == 1)'
    running_messengers = "max by (cluster) (timestamp(up) and up == 1) / 2"  # after their room clusters
    return (
        dashboard.QueryVariable(board.cluster_variable)
        .label(board.cluster_variable.capitalize())
        .datasource(SOURCE)
        .query(f"query_result(sort_desc(({running} or {running_messengers} or {known}) and {known}))")
        .regex('/cluster="([^"]+)"/')
        .refresh(model.VariableRefresh.ON_TIME_RANGE_CHANGED)
        .sort(model.VariableSort.DISABLED)
    )


def _label_variable(name: str, series: str, label: str) -> dashboard.QueryVariable:
    return (
        dashboard.QueryVariable(name)
        .label(name.capitalize())
        .datasource(SOURCE)
        .query(f"label_values({series}, {label})")
        .refresh(model.VariableRefresh.ON_TIME_RANGE_CHANGED)
        .sort(model.VariableSort.ALPHABETICAL_ASC)
    )


def _annotation(name: str, expr: str, color: str) -> dashboard.AnnotationQuery:
    return dashboard.AnnotationQuery().name(name).datasource(SOURCE).enable(True).icon_color(color).expr(expr)


def _time_series(panel: Panel) -> Any:
    """Build a graph of lines, points, stacked areas or stacked bars, with its thresholds as dashed lines."""
    is_stacked = panel.kind in (Kind.STACK, Kind.BARS)
    builder = (
        _configure(timeseries.Panel(), panel)
        .no_value(panel.no_data)
        .legend(_legend(panel))
        .tooltip(common.VizTooltipOptions().mode(display.TooltipDisplayMode.MULTI))
        .line_width(0 if is_stacked else 2)
        .fill_opacity(80 if is_stacked else 0)
        .show_points(display.VisibilityMode.NEVER if is_stacked else display.VisibilityMode.AUTO)
    )
    if panel.log_scale:
        builder.scale_distribution(common.ScaleDistributionConfig().type(display.ScaleDistribution.LOG).log(10))
    else:
        builder.axis_soft_min(0)
    if panel.unit in (COUNT, REQUEST_RATE, EVENT_RATE, MESSAGE_RATE, SHARE):
        builder.axis_soft_max(1)  # otherwise a line at 0 gets an axis up to 100
    if panel.unit == COUNT:
        builder.decimals(1 if panel.is_estimate else 0)
    if panel.kind is Kind.POINTS:
        builder.show_points(display.VisibilityMode.ALWAYS).point_size(3).line_width(1)
    if panel.kind is Kind.BARS:
        # A bar counts the step that ends at its timestamp.
        builder.draw_style(display.GraphDrawStyle.BARS).bar_alignment(display.BarAlignment.BEFORE)
        builder.max_data_points(BARS_MAX)
    if is_stacked:
        builder.stacking(common.StackingConfig().mode(display.StackingMode.NORMAL).group("A"))
    if len(panel.limits) > 1:
        builder.thresholds_style(common.GraphThresholdsStyleConfig().mode(display.GraphThresholdsStyleMode.DASHED))
    for name, color in panel.colors.items():
        fixed_color = model.DynamicConfigValue("color", {"mode": "fixed", "fixedColor": color})
        builder.override_by_regexp(f"/(^| ){name}$/", [fixed_color])
    if panel.ranked:
        always_zero = model.MatcherConfig("byValue", {"reducer": "allIsZero", "op": "gte", "value": 0})
        hidden = model.DynamicConfigValue("custom.hideFrom", {"legend": True, "tooltip": True, "viz": False})
        builder.with_override(always_zero, [hidden])
    return builder


def _legend(panel: Panel) -> common.VizLegendOptions:
    is_bars = panel.kind is Kind.BARS
    legend = common.VizLegendOptions().show_legend(True)
    if not panel.ranked:
        legend.display_mode(display.LegendDisplayMode.LIST).placement(display.LegendPlacement.BOTTOM)
        return legend.calcs(["sum" if is_bars else panel.worst])
    legend.display_mode(display.LegendDisplayMode.TABLE).placement(display.LegendPlacement.RIGHT)
    return legend.calcs(["sum"] if is_bars else ["last", "max"]).sort_by("Total" if is_bars else "Max").sort_desc(True)


def _missing_data_mapping(text: str, index: int) -> model.SpecialValueMap:
    result = model.ValueMappingResult(text=text, color=MISSING, index=index)
    return model.SpecialValueMap(model.DashboardSpecialValueMapOptions(model.SpecialValueMatch.NULL_AND_NAN, result))


def _state_mapping(panel: Panel) -> model.ValueMap:
    texts = {
        str(value): model.ValueMappingResult(text=state.text, color=state.color, index=index)
        for index, (value, state) in enumerate(panel.states.items())
    }
    return model.ValueMap(options=texts)


def _stat(panel: Panel) -> Any:
    """Build a stat panel. Without the mapping, Grafana would show missing data in the base threshold's color."""
    mappings: list[model.ValueMapping] = [_missing_data_mapping(panel.no_data, len(panel.states))]
    if panel.states:
        mappings.append(_state_mapping(panel))
    builder = (
        _configure(stat.Panel(), panel)
        .mappings(mappings)
        .reduce_options(common.ReduceDataOptions().calcs(["last"]).values(False))
        .color_mode(display.BigValueColorMode.BACKGROUND)
        .graph_mode(display.BigValueGraphMode.NONE)
        .text_mode(display.BigValueTextMode.AUTO)
    )
    if panel.kind is Kind.STATS:
        builder.text_mode(display.BigValueTextMode.VALUE_AND_NAME)
    if panel.kind is Kind.NAMES:
        builder.text_mode(display.BigValueTextMode.NAME).justify_mode(display.BigValueJustifyMode.CENTER)
    return builder


def _table(panel: Panel) -> Any:
    """Build a table with a row per label set, sorted by the first query, descending.

    There is a column per query, followed by a column per label.
    """
    headings = {f"Value #{ref}": query.legend for ref, query in zip(REF_IDS, panel.queries, strict=False)}
    headings |= panel.label_columns
    organize = {
        "excludeByName": {"Time": True, "cluster": True},
        "indexByName": {name: index for index, name in enumerate(headings)},
        "renameByName": headings,
    }
    builder = (
        _configure(table.Panel(), panel)
        .unit("string")  # the default unit also applies to label columns, such as the epoch
        .no_value(panel.no_data)
        .min_width(COLUMN_MIN_PX)
        .with_transformation(model.DataTransformerConfig("merge", options={}))
        .with_transformation(model.DataTransformerConfig("organize", options=organize))
        .sort_by([common.TableSortByFieldState().display_name(panel.queries[0].legend).desc(True)])
    )
    for query in panel.queries:
        properties = [model.DynamicConfigValue("unit", query.unit or panel.unit)]
        properties.append(model.DynamicConfigValue("noValue", "none"))  # an empty cell would repeat `no_data`
        if query.unit == DATE:
            properties.append(model.DynamicConfigValue("custom.width", DATE_COLUMN_PX))
        builder.override_by_name(query.legend, properties)
    return builder


def _timeline(panel: Panel) -> Any:
    return (
        _configure(statetimeline.Panel(), panel)
        .no_value(panel.no_data)
        # Grafana omits the legend in the default color mode, a gradient, and ignores the mappings in threshold mode.
        .color_scheme(dashboard.FieldColor().mode(model.FieldColorModeId.FIXED).fixed_color(MISSING))
        # Without a mapping for gaps, the legend would list the empty panel's text as a state.
        .mappings([_state_mapping(panel), _missing_data_mapping("no data", len(panel.states))])
        .merge_values(True)
        .show_value(display.VisibilityMode.AUTO)
        .row_height(0.8)
        .legend(
            common.VizLegendOptions()
            .show_legend(True)
            .display_mode(display.LegendDisplayMode.LIST)
            .placement(display.LegendPlacement.BOTTOM)
        )
    )


_BUILDERS: Final = {**dict.fromkeys(_TILES, _stat), Kind.TABLE: _table, Kind.TIMELINE: _timeline}


def _configure(builder: Any, panel: Panel) -> Any:
    """Apply the settings that all panels share. The SDK's builders have the same methods but no common type."""
    targets = []
    for ref, query in zip(REF_IDS, panel.queries, strict=False):
        target = prometheus.Dataquery().expr(query.expr).legend_format(query.legend).ref_id(ref)
        if panel.kind is Kind.TABLE:
            target = target.format(PromQueryFormat.TABLE)
        # Grafana rounds the end of a range query down to the step: over a week, its last value is half an hour old.
        targets.append(target.instant() if panel.kind in (*_TILES, Kind.TABLE) else target.range())
    steps = [model.Threshold(value=limit.value, color=limit.color) for limit in panel.limits]
    return (
        builder.title(panel.title)
        .description(f"{panel.description} {ESTIMATE_NOTE}" if panel.is_estimate else panel.description)
        .datasource(SOURCE)
        .unit(panel.unit)
        .thresholds(dashboard.ThresholdsConfig().mode(model.ThresholdsMode.ABSOLUTE).steps(steps))
        .targets(targets)
    )
