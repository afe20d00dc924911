"""Render the report as one self-contained HTML file, with inline charts and no scripts or external resources."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from html import escape
from typing import Any, Final

from ops.lab.report import tables
from ops.lab.report.charts import AxisMarker, ChartSeries, render_line_chart, render_scatter_plot, render_stacked_bars
from ops.lab.report.tables import ReportTable, Words, workload_name
from ops.lab.report.usage_series import FACULTIES, usage_time_series

Plain = Mapping[str, Any]

STATES: Final = ("confirmed", "mobile", "held", "free")
"""The segments of a room occupancy bar, in the order of `charts.BAR_COLOURS`."""

_STYLE: Final = """
:root{--ink:#1b2733;--soft:#5b6b7a;--line:#dce3e9;--back:#fff;--head:#f3f6f8;--good:#00664a;--bad:#b03a00}
*{box-sizing:border-box}
body{margin:0;background:var(--back);color:var(--ink);
 font:16px/1.5 system-ui,-apple-system,"Segoe UI",Roboto,sans-serif}
main{max-width:1120px;margin:0 auto;padding:28px 20px 48px}
h1{font-size:1.9rem;line-height:1.2;margin:0 0 .4em}
h2{font-size:1.3rem;margin:2.2em 0 .4em;padding-top:.5em;border-top:1px solid var(--line)}
h3{font-size:1rem;margin:1.4em 0 .3em}
p{margin:.4em 0 .8em;max-width:75ch}
.soft{color:var(--soft);font-size:.92rem}
table{border-collapse:collapse;width:100%;font-size:.9rem;margin:.6em 0 1em}
th,td{padding:.42em .6em;border-bottom:1px solid var(--line);text-align:left;vertical-align:top}
thead th{background:var(--head);font-weight:600}
td{font-variant-numeric:tabular-nums}
table.figures td:not(:first-child),table.figures th:not(:first-child){text-align:right}
table.table3{table-layout:fixed} table.table3 th:first-child{width:29%} table.table3 th{font-size:.86rem}
.charts{display:grid;grid-template-columns:repeat(auto-fit,minmax(min(100%,440px),1fr));gap:18px 28px;margin:1em 0}
figure{margin:0;max-width:560px}
figcaption{font-weight:600;font-size:.95rem;margin-bottom:.3em}
figure>svg{display:block;width:100%;height:auto;font:11.5px system-ui,sans-serif;fill:var(--ink)}
.legend{display:flex;flex-wrap:wrap;gap:.2em 1.2em;padding-left:14.5%;font-size:.9rem}
.legend svg{vertical-align:-.05em;margin-right:.45em}
svg .grid{stroke:var(--line)} svg .axis{stroke:var(--soft)} svg .mark{stroke:var(--ink);stroke-dasharray:4 3}
svg .label{fill:var(--soft)} svg .small{font-size:10px}
ul{padding-left:1.2em;max-width:80ch} li{margin:.25em 0}
summary{cursor:pointer;font-weight:600;margin:.6em 0}
.met{color:var(--good);font-weight:600} .not_met{color:var(--bad);font-weight:600} .not_measured{color:var(--soft)}
@media(max-width:700px){
 main{padding:18px 14px 36px} h1{font-size:1.5rem}
 table,tbody,tr,td{display:block;width:100%} thead{display:none}
 tr{border:1px solid var(--line);border-radius:6px;margin:0 0 .7em;padding:.2em .7em}
 td{border:0;padding:.22em 0;text-align:left!important;overflow-wrap:anywhere}
 td:first-child{font-weight:600}
 td:not(:first-child)::before,.numbered td::before{content:attr(data-label) ": ";color:var(--soft)}
 figure>svg{font-size:14px} svg .small{font-size:13px}
 table.dense tr{display:grid;grid-template-columns:repeat(3,1fr);column-gap:.6em}
 table.dense td:nth-child(-n+3){grid-column:1/-1}
}
@media print{main{max-width:none} h2{break-after:avoid} figure,tr{break-inside:avoid}}
"""


def render_report_page(figures: Plain, words: Words, language: str) -> str:
    """Render the complete HTML document."""
    parts = [
        _render_header(figures, words),
        _render_latency_table(figures, words),
        _render_protocol_steps(figures, words),
        _render_recovery_section(figures, words),
        _render_stress_section(figures, words),
        _render_resource_usage(figures, words),
        _render_room_charts(figures, words),
        _render_acceptance_cases(figures, words),
        _render_conclusion(figures, words),
        f'<p class="soft">{escape(words["footer"])}</p>',
    ]
    return (
        f'<!doctype html>\n<html lang="{language}"><head><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width,initial-scale=1">'
        f"<title>{escape(words['title'])}</title><style>{_STYLE}</style></head>\n"
        f"<body><main>\n{''.join(parts)}</main></body></html>\n"
    )


def _render_header(figures: Plain, words: Words) -> str:
    run = figures["run"]
    if run is None:
        description = words["no_run"].format(cluster_id=figures["cluster_id"])
    else:
        started_at = datetime.fromisoformat(run["began"]).strftime("%Y-%m-%d %H:%M UTC")
        description = words["began"].format(**(run | run["host"] | {"began": started_at}))
    return f"<h1>{escape(words['title'])}</h1>\n<p>{escape(description)}</p>\n"


def _render_latency_table(figures: Plain, words: Words) -> str:
    if not figures["loads"]:
        return f"<p>{escape(words['no_timings'])}</p>\n"
    description = words["table3_about" if figures["run"] else "table3_read"]
    notes = [description, words["server_about"]]
    if any(load["seen_by"] == "faculty" for load in figures["loads"]):
        notes.append(words["seen_by_faculty"])
    charts = [_render_latency_distribution(figures, measured_by, words) for measured_by in ("server", "program")]
    return (
        _render_section_heading(words["table3"], " ".join(notes))
        + _render_table(tables.build_latency_table(figures, words), "figures table3")
        + _render_chart_group(charts)
        + _render_collapsible(words["by_program"], _render_table(tables.build_program_table(figures, words)))
    )


def _render_latency_distribution(figures: Plain, measured_by: str, words: Words) -> str:
    series = []
    for load in figures["loads"]:
        if distribution := load["distribution"][measured_by]:
            points = [(max(ms, 0.001), share) for share, ms in enumerate(distribution, 1)]
            series.append(ChartSeries(workload_name(load), points))
    chart = render_line_chart(series, words["ms"], words["share"], log_x=True)
    return _render_figure(words[f"distribution_{measured_by}"], chart)


def _render_protocol_steps(figures: Plain, words: Words) -> str:
    if not figures["legs"]:
        return ""
    table = _render_table(tables.build_protocol_step_table(figures, words), "dense")
    return _render_section_heading(words["legs"], words["legs_about"]) + _render_collapsible(words["every_leg"], table)


def _render_recovery_section(figures: Plain, words: Words) -> str:
    if not figures["recoveries"]:
        return _render_section_heading(words["recovery"], words["no_recovery"])
    primary_kill = figures["strike"]
    description = words["recovery_log"]
    chart = ""
    if primary_kill is not None:
        description = f"{words['recovery_about'].format(**primary_kill)} {description}"
        chart = _render_failover_timeline(primary_kill, words)
    return (
        _render_section_heading(words["recovery"], description)
        + _render_table(tables.build_failover_table(figures, words), "figures numbered")
        + chart
    )


def _render_failover_timeline(primary_kill: Plain, words: Words) -> str:
    """Render a scatter plot of each request's duration against its start time since the primary was killed."""
    patterns = sorted({pattern for _, _, pattern in primary_kill["timeline"]})
    series = []
    for pattern in patterns:
        points = [
            (began_ms, max(took_ms, 0.1))
            for began_ms, took_ms, request_pattern in primary_kill["timeline"]
            if request_pattern == pattern
        ]
        series.append(ChartSeries(words[pattern], points))
    markers = [AxisMarker(0, words["killed"])]
    if primary_kill["first_reply_ms"] is not None:
        markers.append(AxisMarker(primary_kill["first_reply_ms"], words["first_result"]))
    return _render_chart_group(
        [
            _render_figure(
                words["timeline"],
                render_scatter_plot(
                    series,
                    words["since_kill"],
                    words["request_ms"],
                    markers,
                    log_y=True,
                ),
            )
        ]
    )


def _render_stress_section(figures: Plain, words: Words) -> str:
    steps = [step for step in figures["steps"] if step["program"]]
    if not steps:
        return ""
    rate = render_line_chart(
        [ChartSeries(words["per_second"], [(step["in_flight"], step["per_second"]) for step in steps])],
        words["programs_at_once"],
        words["per_second"],
        log_x=True,
    )
    percentiles = []
    for name in ("p50", "p95", "p99"):
        points = [(step["in_flight"], step["program"][f"{name}_ms"]) for step in steps]
        percentiles.append(ChartSeries(words[name], points))
    times = render_line_chart(percentiles, words["programs_at_once"], words["ms"], log_x=True, log_y=True)
    return (
        _render_section_heading(words["stress"], words["stress_about"])
        + _render_table(tables.build_stress_table(figures, words), "figures numbered")
        + _render_chart_group([_render_figure(words["stress_rate"], rate), _render_figure(words["stress_time"], times)])
    )


def _render_resource_usage(figures: Plain, words: Words) -> str:
    if not figures["usage"]:
        return ""
    charts = []
    for title, values in (("cpu_chart", "cpu_percent"), ("memory_chart", "resident_mb")):
        groups = usage_time_series(figures["usage"], values)
        series = [ChartSeries(words["faculties"] if name == FACULTIES else name, groups[name]) for name in groups]
        unit = words[title].rpartition(", ")[2]
        charts.append(_render_figure(words[title], render_line_chart(series, words["since_start"], unit)))
    return (
        _render_section_heading(words["usage"], words["usage_about"])
        + _render_chart_group(charts)
        + _render_collapsible(
            words["every_process"], _render_table(tables.build_resource_usage_table(figures, words), "figures")
        )
    )


def _render_room_charts(figures: Plain, words: Words) -> str:
    rooms = figures["rooms"]
    if not rooms:
        return ""
    charts = []
    for kind in ("classrooms", "labs"):
        parts = []
        for state in STATES:
            points = [(0, _count_rooms_in_state(term[kind], state)) for term in rooms]
            parts.append(ChartSeries(words[state], points))
        chart = render_stacked_bars([term["name"] for term in rooms], parts, words["room_count"])
        charts.append(_render_figure(words[kind].capitalize(), chart))
    return _render_section_heading(
        words["rooms"], words["rooms_about"] if figures["run"] else ""
    ) + _render_chart_group(charts)


def _count_rooms_in_state(occupancy: Plain, state: str) -> float:
    """Return the number of rooms in one segment of the stacked bar chart of room states.

    Mobile labs have their own segment, so they are subtracted from the held rooms first and then from the confirmed
    ones. An idle cluster has no held rooms.
    """
    if state == "confirmed":
        return float(occupancy["confirmed"] - max(occupancy["mobile"] - occupancy["held"], 0))
    if state == "held":
        return float(occupancy["held"] - min(occupancy["mobile"], occupancy["held"]))
    return float(occupancy[state])


def _render_acceptance_cases(figures: Plain, words: Words) -> str:
    if not figures["cases"]:
        return ""
    verdicts = {True: "met", False: "not_met", None: "not_measured"}
    verdict_labels = [verdicts[case["is_met"]] for case in figures["cases"]]
    return _render_section_heading(words["cases"], "") + _render_table(
        tables.build_acceptance_table(figures, words), last_cell_classes=verdict_labels
    )


def _render_conclusion(figures: Plain, words: Words) -> str:
    sentences = tables.conclusion_sentences(figures, words)
    if not sentences:
        return ""
    items = "".join(f"<li>{escape(sentence)}</li>" for sentence in sentences)
    return _render_section_heading(words["conclusion"], "") + f"<ul>{items}</ul>\n"


def _render_section_heading(title: str, description: str) -> str:
    return f"<h2>{escape(title)}</h2>\n" + (f"<p>{escape(description)}</p>\n" if description else "")


def _render_collapsible(title: str, content: str) -> str:
    return f"<details><summary>{escape(title)}</summary>{content}</details>\n"


def _render_figure(title: str, svg: str) -> str:
    return f"<figure><figcaption>{escape(title)}</figcaption>{svg}</figure>" if svg else ""


def _render_chart_group(figures: Sequence[str]) -> str:
    return f'<div class="charts">{"".join(figures)}</div>\n' if any(figures) else ""


def _render_table(table: ReportTable, kind: str = "", last_cell_classes: Sequence[str] = ()) -> str:
    """Render a table. Cells carry a `data-label`, so that narrow screens can show each row as a labeled block."""
    head = "".join(f"<th>{escape(column)}</th>" for column in table.columns)
    body = []
    for number, row in enumerate(table.rows):
        cells = [
            f'<td data-label="{escape(column)}">{escape(cell)}</td>'
            for column, cell in zip(table.labels, row, strict=True)
        ]
        if last_cell_classes:
            cells[-1] = cells[-1].replace("<td ", f'<td class="{last_cell_classes[number]}" ', 1)
        body.append(f"<tr>{''.join(cells)}</tr>")
    return f'<table class="{kind}"><thead><tr>{head}</tr></thead><tbody>{"".join(body)}</tbody></table>\n'
