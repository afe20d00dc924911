"""Registrars, lecturers and students read one word for each thing, and none of the servers' terms."""

import re
import tomllib
from importlib import resources

import pytest

from ops.text.translations import LANGUAGES

JARGON = {
    "en": r"\b(unplaced|denied|denial|cluster|allocat|programs?\b)",
    "es": r"\b(deneg|cl[uú]ster|asignaci[oó]n|programas?\b)",
}
SENDING = {"en": r"\bsen(d|ds|ding|t)\b", "es": r"\benv[ií]"}

EXEMPT_KEYS = (
    # System, Log and the messaging application
    "system.",
    "log.",
    "chat.",
    # Here, a program is software.
    "people.program",
    "tokens.lead",
    "tokens.name_hint",
    "lists.remarks.markup",
    "story.asked",
    "story.fewer",
    # Scripts read these in downloaded files.
    "request.program",
    "copy.other_times",
)
LOG_KEYS_ON_OTHER_PAGES = ("log.import_counts.", "log.what.Reserved", "log.what.dismissed")
IMPORT_KEYS = ("copy.", "faculties.", "import_undo.", "imports.", "lists.", "plan.", "sections.", "values.", "wishes.")


def flatten(table, prefix=""):
    for name, value in table.items():
        if isinstance(value, dict):
            yield from flatten(value, f"{prefix}{name}.")
        else:
            yield prefix + name, value


def keys_matching(pattern, language):
    """Return the keys of the texts that match outside their placeholders."""
    source = resources.files("ops").joinpath(f"data/web.{language}.toml").read_text(encoding="utf-8")
    texts = flatten(tomllib.loads(source))
    return [key for key, text in texts if re.search(pattern, re.sub(r"\{.*?\}", "", text), re.IGNORECASE)]


@pytest.mark.parametrize("language", LANGUAGES)
def test_everyday_pages_and_mail_have_no_jargon(language):
    keys = keys_matching(JARGON[language], language)
    assert [key for key in keys if key.startswith(LOG_KEYS_ON_OTHER_PAGES) or not key.startswith(EXEMPT_KEYS)] == []


@pytest.mark.parametrize("language", LANGUAGES)
def test_an_import_books_and_does_not_send(language):
    assert [key for key in keys_matching(SENDING[language], language) if key.startswith(IMPORT_KEYS)] == []
