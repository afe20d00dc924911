"""Build the report's localized tables, which are shared by the terminal, CSV and HTML output."""

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

Words = Mapping[str, str]
Plain = Mapping[str, Any]
NOTHING = "–"

OUTCOMES: Final = ("satisfied", "denied", "canceled", "refused", "unanswered")
"""The mutually exclusive outcomes of a request.

`refused` means an UNAVAILABLE or INVALID reply, and `unanswered` means UNKNOWN or no reply.
"""


class ReportTable(NamedTuple):
    """A table of text whose first column labels the rows. `labels` are shorter column titles for narrow layouts."""

    columns: Sequence[str]
    rows: Sequence[Sequence[str]]
    labels: Sequence[str]


def workload_name(load: Plain) -> str:
    """Return a workload's short name, such as `async 7+2` (messaging pattern, classrooms + labs)."""
    rooms = f" {load['classrooms']}+{load['labs']}" if load["classrooms"] is not None else ""
    return f"{load['pattern']}{rooms}"


def workload_title(load: Plain, words: Words) -> str:
    """Return a workload's column title in the latency table."""
    request_text = words["as_asked"] if load["classrooms"] is None else words["each_asks"].format(**load)
    return f"{words[load['pattern']]}: {request_text}"


def build_latency_table(figures: Plain, words: Words) -> ReportTable:
    """Build the latency table (Table 3 of the report): the standard rows in a fixed order, then additional ones."""
    loads = figures["loads"]
    rows = [
        [words["server_mean"], *(_format_statistic(load["server"], "mean_ms") for load in loads)],
        [words["server_range"], *(_format_min_max(load["server"]) for load in loads)],
        [words["program_mean"], *(_format_statistic(load["program"], "mean_ms") for load in loads)],
        [words["satisfied"], *(_format_program_counts(figures, load, "satisfied", words) for load in loads)],
        [words["unsatisfied"], *(_format_program_counts(figures, load, "unsatisfied", words) for load in loads)],
        [words["program_range"], *(_format_min_max(load["program"]) for load in loads)],
        [words["outcomes"], *(_format_outcomes(load) for load in loads)],
        [words["per_second"], *(format_one_decimal(load["per_second"]) for load in loads)],
    ]
    columns = [words["measure"], *(workload_title(load, words) for load in loads)]
    return ReportTable(columns, rows, [words["measure"], *map(workload_name, loads)])


def _format_outcomes(load: Plain) -> str:
    return " / ".join(str(load[outcome]) for outcome in OUTCOMES)


def build_program_table(figures: Plain, words: Words) -> ReportTable:
    """Build the table of each program's satisfied and unsatisfied requests, by workload."""
    loads = figures["loads"]
    rows = []
    for program in figures["programs"]:
        counts = {_workload_key(load): f"{load['satisfied']} + {load['unsatisfied']}" for load in program["loads"]}
        faculty = f"{program['faculty_id']} {program['faculty']}"
        rows.append([program["program"], faculty, *(counts.get(_workload_key(load), NOTHING) for load in loads)])
    return _build_table([words["program"], words["faculty"], *map(workload_name, loads)], rows)


def build_protocol_step_table(figures: Plain, words: Words) -> ReportTable:
    """Build the table of latency statistics for each protocol step of each workload."""
    names = {"server": words["by_server"], "faculty": words["by_faculty"], "program": words["by_program_itself"]}
    rows = []
    for leg in figures["legs"]:
        title = words["leg_program"] if leg["leg"] == "program" else words[leg["leg"]]
        latencies = [format_figure(leg[f"{name}_ms"]) for name in ("mean", "min", "p50", "p95", "p99", "max")]
        rows.append([workload_name(leg), names[leg["measured_by"]], title, str(leg["measured"]), *latencies])
    headings = ("load", "measured_by", "leg", "count", "mean", "min", "p50", "p95", "p99", "max")
    return _build_table([words[head] for head in headings], rows)


def build_failover_table(figures: Plain, words: Words) -> ReportTable:
    """Build the table of failovers and their phase durations. The kill's row has the delay that programs saw."""
    primary_kill = figures["strike"]
    after_kill = [
        recovery for recovery in figures["recoveries"] if primary_kill and recovery["epoch"] > primary_kill["epoch"]
    ]
    rows = []
    for recovery in figures["recoveries"]:
        first_reply_ms = primary_kill["first_reply_ms"] if recovery in after_kill[:1] else None
        phases = (recovery["detect_ms"], recovery["promote_ms"], recovery["first_event_ms"], first_reply_ms)
        rows.append([str(recovery["epoch"]), recovery["primary"], *map(format_figure, phases)])
    return _build_table(
        [words[key] for key in ("epoch", "by", "detect", "promote", "first_event", "first_reply")], rows
    )


def build_stress_table(figures: Plain, words: Words) -> ReportTable:
    """Build the table of stress test results by concurrency level."""
    rows = []
    for step in figures["steps"]:
        counts = [str(step[name]) for name in ("in_flight", "requests", "answered", "refused")]
        rate = format_one_decimal(step["per_second"])
        latencies = [_format_statistic(step["program"], f"{key}_ms") for key in ("p50", "p95", "p99", "max")]
        rows.append([*counts, rate, *latencies])
    names = ("in_flight", "requests", "answered", "refused", "per_second", "p50", "p95", "p99", "max")
    return _build_table([words[name] for name in names], rows)


def build_resource_usage_table(figures: Plain, words: Words) -> ReportTable:
    """Build the table of CPU and memory usage by process."""
    names = ("cpu_mean_percent", "cpu_max_percent", "resident_max_mb")
    rows = []
    for usage in figures["usage"]:
        values = [format_one_decimal(usage[name]) for name in names]
        rows.append([usage["process"], *values])
    return _build_table([words[key] for key in ("process", "cpu_mean", "cpu_max", "memory_max")], rows)


def build_acceptance_table(figures: Plain, words: Words) -> ReportTable:
    """Build the table of expected and observed results for the acceptance tests."""
    verdicts = {True: words["met"], False: words["not_met"], None: words["not_measured"]}
    rows = [
        [
            case["name"],
            words[f"expected_{case['name']}"],
            _describe_observed_result(case, words),
            verdicts[case["is_met"]],
        ]
        for case in figures["cases"]
    ]
    return _build_table([words[key] for key in ("case", "expected", "observed", "verdict")], rows)


def _describe_observed_result(case: Plain, words: Words) -> str:
    answers = {True: words["yes"], False: words["no"], None: NOTHING}
    values = {
        name: answers[value] if value is None or value is True or value is False else value
        for name, value in case["told"].items()
    }
    return words[case["sentence"]].format(**values)


def conclusion_sentences(figures: Plain, words: Words) -> list[str]:
    """Return the sentences of the report's conclusion."""
    loads, sentences = figures["loads"], []
    if loads:
        requests = sum(load["requests"] for load in loads)
        satisfied = sum(load["satisfied"] for load in loads)
        sentences.append(words["conclude_satisfied"].format(satisfied=satisfied, requests=requests))
    timed = [load for load in loads if load["server"] and load["program"]]
    if timed:
        servers = [load["server"]["mean_ms"] for load in timed]
        program_means = [load["program"]["mean_ms"] for load in timed]
        sentences.append(
            words["conclude_times"].format(
                least=format_figure(min(servers)),
                most=format_figure(max(servers)),
                program_least=format_figure(min(program_means)),
                program_most=format_figure(max(program_means)),
            )
        )
    if figures["strike"] and figures["strike"]["first_reply_ms"] is not None:
        sentences.append(words["conclude_recovery"].format(ms=round(figures["strike"]["first_reply_ms"])))
    if figures["steps"]:
        sentences.append(words["conclude_stress"].format(**figures["steps"][-1]))
    return sentences + _acceptance_conclusions(figures["cases"], words)


def _acceptance_conclusions(results: Sequence[Plain], words: Words) -> list[str]:
    if not results:
        return []
    names = {
        verdict: [case["name"] for case in results if case["is_met"] is verdict] for verdict in (True, False, None)
    }
    sentences = [words["conclude_cases"].format(met=len(names[True]), cases=len(results))]
    if names[False]:
        sentences.append(words["conclude_not_met"].format(names=", ".join(names[False])))
    if names[None]:
        sentences.append(words["conclude_not_measured"].format(names=", ".join(names[None])))
    return sentences


def format_figure(figure: float | None) -> str:
    """Format a number with up to two decimals, using fewer as it gets larger."""
    if figure is None:
        return NOTHING
    if isinstance(figure, int) or figure >= 1_000:
        return f"{figure:.0f}"
    return f"{figure:.1f}" if figure >= 100 else f"{figure:.2f}"


def format_one_decimal(figure: float | None) -> str:
    """Format a number with one decimal."""
    return NOTHING if figure is None else f"{figure:.1f}"


def _build_table(columns: Sequence[str], rows: Sequence[Sequence[str]]) -> ReportTable:
    return ReportTable(columns, rows, columns)


def _workload_key(load: Plain) -> tuple[Any, ...]:
    return load["pattern"], load["classrooms"], load["labs"]


def _format_statistic(summary: Plain | None, name: str) -> str:
    return NOTHING if summary is None else format_figure(summary[name])


def _format_min_max(summary: Plain | None) -> str:
    return NOTHING if summary is None else f"{format_figure(summary['min_ms'])} … {format_figure(summary['max_ms'])}"


def _format_program_counts(figures: Plain, load: Plain, outcome: str, words: Words) -> str:
    """Format the request counts of a workload's programs as a range (one number if all are equal) and a total."""
    counts = [
        row[outcome]
        for program in figures["programs"]
        for row in program["loads"]
        if _workload_key(row) == _workload_key(load)
    ]
    if not counts:
        return NOTHING
    least = min(counts)
    maximum = max(counts)
    count_text = (
        words["each"].format(count=least) if least == maximum else words["between"].format(least=least, most=maximum)
    )
    return words["in_all"].format(counts=count_text, total=load[outcome])
