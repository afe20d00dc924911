"""The report's performance table (Table 3) fits the terminal and keeps every label and figure."""

import json
import re
from collections import Counter

import pytest

from ops.lab.report import command, tables
from ops.lab.report.terminal_table3 import format_latency_table
from ops.lab.report.translations import LANGUAGES, load_report_translations
from tests.unit.ops.lab.report.sample_run import a_report


def words_in(texts):
    return Counter(re.findall(r"[\w.+]+", " ".join(texts)))


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize(("loads", "width", "parts"), [(4, 100, 1), (8, 100, 2), (4, 60, 2), (8, 200, 1)])
def test_summary_table_fits_the_terminal_without_truncation(tmp_path, language, loads, width, parts):
    figures = a_report(tmp_path)
    figures["loads"] = (figures["loads"] * loads)[:loads]
    table = tables.build_latency_table(figures, load_report_translations(language))
    lines = format_latency_table(table, width)
    assert max(map(len, lines)) <= width
    rows = [table.labels, *table.rows]
    assert words_in(lines) == words_in([row[0] for row in rows] * parts + [cell for row in rows for cell in row[1:]])


def test_the_option_table3_prints_nothing_after_the_table(tmp_path, capsys, monkeypatch):
    monkeypatch.setenv("COLUMNS", "100")
    command._print_report(json.loads(json.dumps(a_report(tmp_path))), "en", "table", only_table3=True)
    lines = capsys.readouterr().out.splitlines()
    assert lines[1] == "Table 3: performance"
    assert lines[-1].startswith("Requests a second")
    assert len(lines) <= 24
