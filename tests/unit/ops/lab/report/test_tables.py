"""The report's performance table (Table 3), acceptance verdicts and conclusions."""

from pathlib import Path

import pytest

from ops.lab.report import tables
from ops.lab.report.translations import LANGUAGES, load_report_translations
from tests.unit.ops.lab.report.sample_run import a_report


@pytest.mark.parametrize("language", LANGUAGES)
def test_summary_table_starts_with_five_measures_and_has_a_column_per_load(tmp_path: Path, language: str) -> None:
    words = load_report_translations(language)
    table = tables.build_latency_table(a_report(tmp_path), words)
    measures = ("server_mean", "server_range", "program_mean", "satisfied", "unsatisfied")
    assert [row[0] for row in table.rows[:5]] == [words[name] for name in measures]
    assert table.labels == [words["measure"], "async 7+2", "lbb 10+4"]
    assert all(len(row) == len(table.columns) == 3 for row in table.rows)


def test_summary_table_shows_the_expected_figures(tmp_path: Path) -> None:
    rows = [row[1:] for row in tables.build_latency_table(a_report(tmp_path), load_report_translations("en")).rows]
    assert rows == [
        ["7.25", "12.25"],
        ["0.00 … 14.50", "5.00 … 19.50"],
        ["14.50", "24.50"],
        ["8 to 10 (18 in all)"] * 2,
        ["0 to 2 (2 in all)"] * 2,
        ["0.00 … 29.00", "10.00 … 39.00"],
        ["18 / 2 / 0 / 0 / 0"] * 2,
        ["20.0"] * 2,
    ]


@pytest.mark.parametrize("language", LANGUAGES)
def test_summary_table_labels_every_outcome_that_it_counts(language: str) -> None:
    assert len(load_report_translations(language)["outcomes"].split(" / ")) == len(tables.OUTCOMES)


def test_case_verdict_is_met_not_met_or_not_measured(tmp_path: Path) -> None:
    rows = tables.build_acceptance_table(a_report(tmp_path), load_report_translations("en")).rows
    assert [(row[0], row[3]) for row in rows] == [
        ("CP3", "met"),
        ("CP6", "not met"),
        ("CP11", "not measured in this run"),
    ]
    assert rows[1][2].endswith("logs equal: no.")


def test_the_conclusion_names_what_is_not_met_and_what_was_not_measured(tmp_path: Path) -> None:
    conclusions = tables.conclusion_sentences(a_report(tmp_path), load_report_translations("en"))
    assert "In Table 3, 36 of 40 requests were satisfied." in conclusions
    assert {"1 of 3 acceptance cases are met.", "Not met: CP6.", "Not measured in this run: CP11."} <= set(conclusions)
    assert any("within 450 ms" in sentence for sentence in conclusions)


@pytest.mark.parametrize(
    ("figure", "text"), [(None, "–"), (0.5, "0.50"), (12.346, "12.35"), (123.46, "123.5"), (1234.5, "1234"), (7, "7")]
)
def test_figures_are_rounded_by_magnitude(figure: float | None, text: str) -> None:
    assert tables.format_figure(figure) == text
