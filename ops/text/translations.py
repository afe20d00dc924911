"""Translations for the web pages, loaded from `ops/data/web.LANGUAGE.toml`, which has one table per page.

A text may contain {placeholders} and *emphasis*. A text that depends on the `count` placeholder is a table of plural
forms: `one`, `other` and optionally `none`.
"""

import re
import time
from collections.abc import Mapping
from functools import cache
from typing import Any, Final

lazy from markupsafe import Markup, escape

from ops.config.time_zone import local_datetime
from ops.message_catalog import load_catalog

LANGUAGES: Final = ("es", "en")
"""Supported languages. The first is the default."""

_NUMBERS: Final = {"es": str.maketrans({",": "\N{NARROW NO-BREAK SPACE}", ".": ","}), "en": {}}
_EMPHASIS: Final = re.compile(r"\*(.+?)\*")


class Translations:
    """The message catalog of one language. Keys are dotted paths, as in `translate("session.title")`.

    `shows_internals` is whether the reader may see the servers' own messages, which name addresses and protocol fields.
    """

    def __init__(self, language: str, tables: Mapping[str, Any], *, shows_internals: bool = True) -> None:
        self.language = language
        self.shows_internals = shows_internals
        self._tables = tables
        self._html_without_fields: dict[str, Markup] = {}

    def __call__(self, key: str, /, **fields: object) -> str:
        """Return a translation as plain text, for JSON, CSV and similar output. Raises KeyError."""
        return self._message_template(key, fields).replace("*", "").format(**self._format_fields(fields))

    def translate_html(self, key: str, /, **fields: object) -> Markup:
        """Return a translation as HTML, with fields escaped and *emphasis* in bold. Raises KeyError."""
        if not fields and key in self._html_without_fields:  # most of a page's texts
            return self._html_without_fields[key]
        pattern = _template_to_html(self._message_template(key, fields))
        if "{" in pattern or "}" in pattern:
            return pattern.format(**self._format_fields(fields))
        if not fields:
            self._html_without_fields[key] = pattern
        return pattern

    def for_operators(self, message: str | None) -> str:
        """Return an internal message, or "" if the reader could not act on it."""
        return message if message and self.shows_internals else ""

    def table(self, key: str) -> Mapping[str, str]:
        """Return a whole table of translations, for use by a script. Raises KeyError."""
        entry = self._lookup(key)
        assert isinstance(entry, dict), f"{key} is a single text, not a table"
        return entry

    def format_number(self, value: float) -> str:
        """Format a number with this language's separators."""
        return f"{value:,}".translate(_NUMBERS[self.language])

    def _message_template(self, key: str, fields: Mapping[str, object]) -> str:
        entry = self._lookup(key)
        if isinstance(entry, dict):
            form = {0: "none", 1: "one"}.get(fields["count"], "other")  # type: ignore[call-overload]
            entry = entry.get(form, entry["other"])
        assert isinstance(entry, str)
        return entry

    def _lookup(self, key: str) -> Any:
        entry: Any = self._tables
        for step in key.split("."):
            entry = entry[step]
        return entry

    def _format_fields(self, fields: Mapping[str, object]) -> dict[str, object]:
        return {name: self.format_number(value) if type(value) is int else value for name, value in fields.items()}


@cache
def _template_to_html(pattern: str) -> Markup:
    return Markup(_EMPHASIS.sub(r"<b>\1</b>", str(escape(pattern))))


@cache
def get_translations(language: str) -> Translations:
    """Return the message catalog for one of LANGUAGES."""
    return Translations(language, load_catalog(language))


def negotiate_language(accepted: str) -> str:
    """Return the supported language that an `Accept-Language` header prefers, or the default language."""
    preferences = []
    for position, entry in enumerate(accepted.split(",")):
        name, _, quality = entry.partition(";q=")
        try:
            weight = float(quality or 1)
        except ValueError:
            continue
        preferences.append((-weight, position, name.strip().partition("-")[0].lower()))
    return next((name for weight, _, name in sorted(preferences) if weight and name in LANGUAGES), LANGUAGES[0])


def format_time_of_day(moment_us: int) -> str:
    """Format the local time of day of a timestamp (µs since the epoch), such as 10:41:58."""
    return local_datetime(moment_us).strftime("%H:%M:%S")


def format_local_date(moment_us: int) -> str:
    """Format the local date of a timestamp, such as 2025-01-31."""
    return local_datetime(moment_us).strftime("%Y-%m-%d")


def format_date_and_time(moment_us: int) -> str:
    """Format the local time of day of a timestamp, preceded by its date unless that is today."""
    is_today = format_local_date(moment_us) == format_local_date(time.time_ns() // 1_000)
    return (
        format_time_of_day(moment_us) if is_today else f"{format_local_date(moment_us)} {format_time_of_day(moment_us)}"
    )
