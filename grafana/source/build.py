"""Convert dashboard descriptions to Grafana's JSON with the Grafana Foundation SDK."""

from __future__ import annotations

import json
from typing import Any, Final

from grafana_foundation_sdk.builders import common, dashboard, prometheus, stat, statetimeline, table, timeseries
from grafana_foundation_sdk.cog.builder import Builder
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.models import common as display
from grafana_foundation_sdk.models import dashboard as model
from grafana_foundation_sdk.models.prometheus import PromQueryFormat

from grafana.source.panels import MISSING, Board, Kind, Panel
from grafana.source.promql import CLUSTER

SOURCE: Final = display.DataSourceRef(type_val="prometheus", uid="${datasource}")
HEIGHT: Final = 8
STAT_HEIGHT: Final = 4
REF_IDS: Final = "ABCDEFGH"

ROLE_CHANGES: Final = (
    f"sum by (cluster, instance, role) ((rsm_role{{{CLUSTER}}} == 1) * ignoring (role) group_left ()"
    f" rsm_role_changed_timestamp_seconds{{{CLUSTER}}}) * 1000"
)
"""Unix time in milliseconds at which each server took its role. The annotation uses the value as its time."""

FIRING: Final = f'max by (cluster, alertname) (max_over_time(ALERTS{{{CLUSTER}, alertstate="firing"}}[$__interval]))'


def to_json(board: Board) -> str:
    """Return the dashboard's provisioning file. The output is deterministic."""
    role_changes = (
        _annotation("Role changes", ROLE_CHANGES, "blue")
        .use_value_for_time(True)
        .title_format("{{instance}} is {{role}}")
        .tag_keys("cluster,instance,role")
    )
    alerts = _annotation("Alerts", FIRING, "red").title_format("{{alertname}}").tag_keys("cluster")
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
        .annotations([role_changes, alerts])
        .link(links.keep_time(True).include_vars(True))
    )
    for row in board.rows:
        built = built.with_row(dashboard.Row(row.title))
        for panel in row.panels:
            built = built.with_panel(_BUILDERS.get(panel.kind, _time_series)(panel))
    document = json.loads(json.dumps(built.build(), cls=JSONEncoder))
    for control in (*document["links"], *document["annotations"]["list"]):
        del control["placement"]  # The SDK's default would hide it in a drop-down menu.
    return json.dumps(document, indent=2, ensure_ascii=False, sort_keys=True) + "\n"


def _variables(board: Board) -> list[Builder[model.VariableModel]]:
    metrics = {"cluster": "rsm_role", **board.variables}
    source = dashboard.DatasourceVariable("datasource").label("Prometheus").type("prometheus")
    # Preselect the provisioned data source: Grafana's default one may be another Prometheus.
    source = source.current(model.VariableOption(selected=True, text="Aulario", value="aulario"))
    return [source, *(_label_variable(name, metric) for name, metric in metrics.items())]


def _label_variable(name: str, metric: str) -> Builder[model.VariableModel]:
    scope = "" if name == "cluster" else f"{{{CLUSTER}}}"
    return (
        dashboard.QueryVariable(name)
        .label(name.capitalize())
        .datasource(SOURCE)
        .query(f"label_values({metric}{scope}, {name})")
        .refresh(model.VariableRefresh.ON_TIME_RANGE_CHANGED)
        .multi(True)
        .include_all(True)
        .all_value(".+")  # ".*" would also match other applications' series, which lack the label
        .current(model.VariableOption(selected=True, text="All", value="$__all"))
    )


def _annotation(name: str, expr: str, color: str) -> dashboard.AnnotationQuery:
    return dashboard.AnnotationQuery().name(name).datasource(SOURCE).enable(True).icon_color(color).expr(expr)


def _time_series(panel: Panel) -> Builder[model.Panel]:
    """Build a graph of lines, points, stacked areas or stacked bars, with its thresholds as dashed lines."""
    is_stacked = panel.kind in (Kind.STACK, Kind.BARS)
    legend = (
        common.VizLegendOptions()
        .show_legend(True)
        .display_mode(display.LegendDisplayMode.TABLE)
        .placement(display.LegendPlacement.BOTTOM)
        .calcs(["sum" if panel.kind is Kind.BARS else "last", "max"])
    )
    builder = (
        _configure(timeseries.Panel(), panel, HEIGHT)
        .legend(legend)
        .tooltip(common.VizTooltipOptions().mode(display.TooltipDisplayMode.MULTI))
        .line_width(1 if is_stacked else 2)
        .fill_opacity(40 if is_stacked else 0)
        .show_points(display.VisibilityMode.ALWAYS if panel.kind is Kind.POINTS else display.VisibilityMode.AUTO)
        .axis_soft_min(0)
    )
    if panel.kind is Kind.POINTS:
        builder = builder.point_size(3)
    if panel.kind is Kind.BARS:
        builder = builder.draw_style(display.GraphDrawStyle.BARS)
    if is_stacked:
        builder = builder.stacking(common.StackingConfig().mode(display.StackingMode.NORMAL).group("A"))
    if len(panel.limits) > 1:
        dashed = common.GraphThresholdsStyleConfig().mode(display.GraphThresholdsStyleMode.DASHED)
        builder = builder.thresholds_style(dashed)
    built: Builder[model.Panel] = builder
    return built


def _stat(panel: Panel) -> Builder[model.Panel]:
    """Build a stat panel. Without the mapping, Grafana would show missing data in the base threshold's color."""
    missing = model.DashboardSpecialValueMapOptions(
        model.SpecialValueMatch.NULL_AND_NAN, model.ValueMappingResult(text=panel.no_data, color=MISSING, index=0)
    )
    built: Builder[model.Panel] = (
        _configure(stat.Panel(), panel, STAT_HEIGHT)
        .mappings([model.SpecialValueMap(missing)])
        .reduce_options(common.ReduceDataOptions().calcs(["last"]).values(False))
        .color_mode(display.BigValueColorMode.BACKGROUND)
        .graph_mode(display.BigValueGraphMode.NONE)
        .text_mode(display.BigValueTextMode.AUTO)
    )
    return built


def _table(panel: Panel) -> Builder[model.Panel]:
    """Build a table with a row per label set and a column per query, sorted by the first query, descending."""
    headings = {f"Value #{ref}": query.legend for ref, query in zip(REF_IDS, panel.queries, strict=False)}
    organize = {"excludeByName": {"Time": True}, "renameByName": headings}
    builder = (
        _configure(table.Panel(), panel, HEIGHT)
        .unit("string")  # the default unit also applies to label columns, such as the epoch
        .no_value(panel.no_data)
        .with_transformation(model.DataTransformerConfig("merge", options={}))
        .with_transformation(model.DataTransformerConfig("organize", options=organize))
        .sort_by([common.TableSortByFieldState().display_name(panel.queries[0].legend).desc(True)])
    )
    for query in panel.queries:
        builder = builder.override_by_name(query.legend, [model.DynamicConfigValue("unit", query.unit or panel.unit)])
    built: Builder[model.Panel] = builder
    return built


def _timeline(panel: Panel) -> Builder[model.Panel]:
    texts = {
        str(value): model.ValueMappingResult(text=state.text, color=state.color, index=index)
        for index, (value, state) in enumerate(panel.states.items())
    }
    built: Builder[model.Panel] = (
        _configure(statetimeline.Panel(), panel, HEIGHT)
        .mappings([model.ValueMap(options=texts)])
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
    return built


_BUILDERS: Final = {Kind.STAT: _stat, Kind.TABLE: _table, Kind.TIMELINE: _timeline}


def _configure(builder: Any, panel: Panel, height: int) -> Any:
    """Apply the settings that all panels share. The SDK's builders have the same methods but no common type."""
    targets = []
    for ref, query in zip(REF_IDS, panel.queries, strict=False):
        target = prometheus.Dataquery().expr(query.expr).legend_format(query.legend).ref_id(ref)
        if panel.kind is Kind.TABLE:
            target = target.format(PromQueryFormat.TABLE)
        # Grafana rounds the end of a range query down to the step: over a week, its last value is half an hour old.
        targets.append(target.instant() if panel.kind in (Kind.STAT, Kind.TABLE) else target.range())
    steps = [model.Threshold(value=limit.value, color=limit.color) for limit in panel.limits]
    return (
        builder.title(panel.title)
        .description(panel.description)
        .datasource(SOURCE)
        .unit(panel.unit)
        .thresholds(dashboard.ThresholdsConfig().mode(model.ThresholdsMode.ABSOLUTE).steps(steps))
        .targets(targets)
        .span(panel.width)
        .height(height)
    )
