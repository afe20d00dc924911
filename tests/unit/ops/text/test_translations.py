"""Everything that the pages may say is there in each of their languages."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any

import pytest

from nodes.imports.files.diagnostics import SENTENCES
from ops.text.translations import LANGUAGES, texts_of
from projections.rooms.queries.room_status import STATES


def fields(tables: Mapping[str, Any], path: str = "") -> Iterator[tuple[str, frozenset[str]]]:
    """Each text's key, and the fields that it fills in; of one that depends on a number, those of all its forms."""
    for name, value in tables.items():
        if isinstance(value, dict) and not value.keys() <= {"none", "one", "other"}:
            yield from fields(value, f"{path}{name}.")
        else:
            yield f"{path}{name}", frozenset(re.findall(r"\{(\w+)\}", str(value)))


def test_all_languages_have_the_same_texts_with_the_same_fields() -> None:
    first, *others = (dict(fields(texts_of(language)._tables)) for language in LANGUAGES)
    for other in others:
        assert other == first


@pytest.mark.parametrize("language", LANGUAGES)
def test_whatever_is_said_of_a_list_is_said_on_the_pages(language: str) -> None:
    assert texts_of(language).table("lists.remarks").keys() == SENTENCES.keys()


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize("table", ["rooms.states", "rooms.legend", "log.became"])
def test_every_state_of_a_room_has_its_words(language: str, table: str) -> None:
    assert texts_of(language).table(table).keys() >= set(STATES)
