"""Load the report's message catalogs, `data/report.LANGUAGE.toml`. All have the same keys and placeholders."""

import tomllib
from collections.abc import Mapping
from functools import cache
from importlib import resources
from typing import Final

LANGUAGES: Final = ("en", "es")


@cache
def load_report_translations(language: str) -> Mapping[str, str]:
    """Return the message catalog for one of `LANGUAGES`."""
    text = resources.files("ops").joinpath(f"data/report.{language}.toml").read_text(encoding="utf-8")
    return tomllib.loads(text)
