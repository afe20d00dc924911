"""The registrar's guide is the same in both languages, and its labels exist in the web interface."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

ROOT = Path(__file__).parents[2]
PAGES = {"en": "registrar.md", "es": "registrar.es.md"}


def texts(table: dict[str, Any]) -> Iterator[str]:
    for value in table.values():
        if isinstance(value, dict):
            yield from texts(value)
        else:
            yield value


def read(language: str) -> str:
    return (ROOT / "docs/use" / PAGES[language]).read_text(encoding="utf-8")


@pytest.mark.parametrize("language", PAGES)
def test_every_mentioned_label_exists_in_the_interface(language: str) -> None:
    with (ROOT / f"ops/data/web.{language}.toml").open("rb") as file:
        patterns = [re.sub(r"\\\{\w+\\\}", ".+", re.escape(text)) for text in texts(tomllib.load(file))]
    labels = re.findall(r"(?<!\*)\*([^*\n]+)\*(?!\*)", read(language))
    assert len(labels) > 20
    assert [label for label in labels if not any(re.fullmatch(text, label) for text in patterns)] == []


def test_both_languages_show_the_same_commands_and_files() -> None:
    blocks = [re.findall(r"^```\n(.*?)^```", read(language), re.MULTILINE | re.DOTALL) for language in PAGES]
    assert blocks[0] == blocks[1]
