"""Every text of the pages exists in every language."""

import re
import tomllib
from importlib import resources

import pytest

from ops.diagnostic import TERMINAL_TEMPLATES, Diagnostic
from ops.lists.files.diagnostics import UNUSABLE_ANSWERS, WARNINGS
from ops.text.translations import LANGUAGES, get_translations
from projections.rooms.queries.room_status import STATES
from tests.unit.ops.text.placeholders import fields


def test_all_languages_have_the_same_texts_with_the_same_fields() -> None:
    first, *other_languages = (dict(fields(get_translations(language)._tables)) for language in LANGUAGES)
    for other in other_languages:
        assert other == first


@pytest.mark.parametrize("language", LANGUAGES)
def test_tables_parsed_one_by_one_equal_the_whole_catalog(language: str) -> None:
    text = resources.files("ops").joinpath(f"data/web.{language}.toml").read_text(encoding="utf-8")
    assert dict(get_translations(language)._tables) == tomllib.loads(text)


@pytest.mark.parametrize("language", LANGUAGES)
def test_every_import_remark_is_translated(language: str) -> None:
    assert get_translations(language).table("lists.remarks").keys() >= {
        *TERMINAL_TEMPLATES,
        *WARNINGS,
        *UNUSABLE_ANSWERS,
    }


def test_terminal_templates_do_not_repeat_the_catalog() -> None:
    assert not TERMINAL_TEMPLATES.items() & get_translations("en").table("lists.remarks").items()


def test_every_import_remark_can_be_printed() -> None:
    for code in get_translations("en").table("lists.remarks"):
        assert "{" not in str(Diagnostic(code, ("one", "two", "three")))


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize("table", ["rooms.states", "rooms.legend", "log.became"])
def test_every_room_state_is_translated(language: str, table: str) -> None:
    assert get_translations(language).table(table).keys() >= set(STATES)


def test_every_variant_for_years_replaces_an_existing_text() -> None:
    translate = get_translations("en")
    assert dict(fields(translate.table("year_variants"))).keys() <= dict(fields(translate._tables)).keys()


def test_spanish_pages_have_one_word_for_a_room() -> None:
    texts = resources.files("ops").joinpath("data/web.es.toml").read_text(encoding="utf-8")
    assert re.findall(r"\bsal(?:ón|ones)\b", texts, re.IGNORECASE) == []
