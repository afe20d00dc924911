"""The guides for each role are the same in both languages, and their labels exist."""

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

ROOT = Path(__file__).parents[2]
SUFFIXES = {"en": ".md", "es": ".es.md"}
LABELS_MIN = {"registrar": 21, "coordinator": 10, "lecturer": 6, "student": 10}


def texts(table: dict[str, Any]) -> Iterator[str]:
    for value in table.values():
        if isinstance(value, dict):
            yield from texts(value)
        else:
            yield value


def read(guide: str, language: str) -> str:
    return (ROOT / "docs/use" / (guide + SUFFIXES[language])).read_text(encoding="utf-8")


@pytest.mark.parametrize("guide", LABELS_MIN)
@pytest.mark.parametrize("language", SUFFIXES)
def test_every_mentioned_label_exists_in_the_interface(guide: str, language: str) -> None:
    with (ROOT / f"ops/data/web.{language}.toml").open("rb") as file:
        patterns = [re.sub(r"\\\{\w+\\\}", ".+", re.escape(text)) for text in texts(tomllib.load(file))]
    labels = re.findall(r"(?<!\*)\*([^*\n]+)\*(?!\*)", read(guide, language))
    assert len(labels) >= LABELS_MIN[guide]
    assert [label for label in labels if not any(re.fullmatch(text, label) for text in patterns)] == []


def test_both_languages_show_the_same_commands_and_files() -> None:
    pages = [read("registrar", language) for language in SUFFIXES]
    blocks = [re.findall(r"^```\n(.*?)^```", page, re.MULTILINE | re.DOTALL) for page in pages]
    assert blocks[0] == blocks[1]


@pytest.mark.parametrize("guide", LABELS_MIN)
def test_both_languages_have_the_same_number_of_sentences_in_each_paragraph(guide: str) -> None:
    english, spanish = (read(guide, language).split("\n\n") for language in SUFFIXES)
    for original, translation in zip(english, spanish, strict=True):
        assert original.count(". ") == translation.count(". "), translation
