"""The report page is self-contained, well-formed HTML that matches the tables, in both languages."""

import re
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

import pytest

from ops.lab.report import tables
from ops.lab.report.html_page import render_report_page
from ops.lab.report.translations import LANGUAGES, load_report_translations
from tests.unit.ops.lab.report.sample_run import RUN, a_report

VOID = {"meta", "circle", "line", "polyline", "br"}
LOADS = {"src", "href", "srcset", "poster", "data", "action", "xlink:href"}


class Parsed(HTMLParser):
    """Checks that tags are balanced, and collects resource references and text."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.open: list[str] = []
        self.loaded: list[str] = []
        self.written: list[str] = []
        self.feed(text)
        assert self.open == []

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        assert tag not in {"script", "link", "iframe", "img", "object"}
        self.loaded += [f"{name}={value}" for name, value in attrs if name in LOADS]
        if tag not in VOID:
            self.open.append(tag)

    def handle_startendtag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        assert tag in VOID

    def handle_endtag(self, tag: str) -> None:
        assert self.open.pop() == tag

    def handle_data(self, data: str) -> None:
        self.written.append(data)


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize("run", [RUN, None])
def test_page_is_self_contained_and_includes_the_tables(tmp_path: Path, language: str, run: Any) -> None:
    figures, words = a_report(tmp_path, run), load_report_translations(language)
    text = render_report_page(figures, words, language)
    assert not re.search(r"https?://|@import|url\(", text)
    parsed = Parsed(text)
    assert parsed.loaded == []
    written = " ".join(parsed.written)
    for table in (
        tables.build_latency_table(figures, words),
        tables.build_protocol_step_table(figures, words),
        tables.build_acceptance_table(figures, words),
    ):
        for cell in (*table.columns, *(cell for row in table.rows for cell in row)) if table.rows else ():
            assert cell in written
    for sentence in tables.conclusion_sentences(figures, words):
        assert sentence in written
    assert text.count("<figure>") == (9 if run else 4)


def test_user_supplied_names_are_escaped(tmp_path: Path) -> None:
    figures = a_report(tmp_path)
    figures["programs"][0]["program"] = '<script>alert("x")</script>'
    figures["rooms"][0]["name"] = "<b>"
    Parsed(render_report_page(figures, load_report_translations("en"), "en"))


def test_an_empty_cluster_has_a_page(tmp_path: Path) -> None:
    figures = a_report(tmp_path, None) | {"loads": [], "legs": [], "programs": [], "recoveries": [], "rooms": []}
    assert load_report_translations("en")["no_recovery"] in render_report_page(
        figures, load_report_translations("en"), "en"
    )
