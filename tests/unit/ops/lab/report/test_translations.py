"""The report's languages have the same keys and placeholders, and no unused texts."""

import re
from pathlib import Path
from string import Formatter

import pytest

import ops.lab.report
from nodes.config.cluster import PATTERNS
from ops.lab.report.translations import LANGUAGES, load_report_translations

CODE = "\n".join(path.read_text(encoding="utf-8") for path in sorted(Path(ops.lab.report.__file__).parent.glob("*.py")))


def fields(text: str) -> set[str]:
    return {name for _, name, _, _ in Formatter().parse(text) if name}


@pytest.mark.parametrize("language", LANGUAGES)
def test_language_has_every_key_and_placeholder(language: str) -> None:
    english, words = load_report_translations("en"), load_report_translations(language)
    assert words.keys() == english.keys()
    assert {key: fields(text) for key, text in words.items()} == {key: fields(text) for key, text in english.items()}
    assert all(text.strip() for text in words.values())


def test_spanish_texts_differ_from_english() -> None:
    english, spanish = load_report_translations("en"), load_report_translations("es")
    untranslated = {key for key in english if english[key] == spanish[key]}
    assert untranslated <= {"lbb", "ms", "seconds", "p50", "p95", "p99", "no"}


def test_every_key_in_the_code_exists_and_every_text_is_used() -> None:
    defined_keys = load_report_translations("en").keys()
    used_keys = set(re.findall(r"""words\[["'](\w+)["']\]""", CODE))
    assert used_keys <= defined_keys
    quoted = set(re.findall(r"""["'](\w+)["']""", CODE))
    built = {key for key in defined_keys if re.match(r"(expected|observed|distribution)_", key)}
    assert defined_keys - quoted - built <= set(PATTERNS)


def test_every_case_has_expected_and_observed_texts() -> None:
    for number in range(1, 12):
        assert {f"expected_CP{number}", f"observed_CP{number}"} <= load_report_translations("en").keys()
