"""Load the message templates in `ops/data/web.LANGUAGE.toml`."""

import re
import tomllib
from collections.abc import Iterator, Mapping
from functools import cache
from pathlib import Path
from typing import Any, Final

_TABLE_HEADER: Final = re.compile(r"^\[(?=([\w-]+))", re.MULTILINE)


@cache
def load_catalog(language: str) -> Mapping[str, Any]:
    """Return the tables of a language's catalog, by name."""
    path = Path(__file__).parent / f"data/web.{language}.toml"
    return _LazyTables(path.read_text(encoding="utf-8"))


class _LazyTables(Mapping[str, Any]):
    """The top-level tables of a catalog, each parsed on first use. A command needs few, and parsing all is slow."""

    def __init__(self, text: str) -> None:
        self._toml_sources: dict[str, str] = {}
        self._parsed_tables: dict[str, Any] = {}
        _, *pieces = _TABLE_HEADER.split(text)
        for name, source in zip(pieces[::2], pieces[1::2], strict=True):
            self._toml_sources[name] = f"{self._toml_sources.get(name, '')}[{source}"

    def __getitem__(self, name: str) -> Any:
        if name not in self._parsed_tables:
            self._parsed_tables[name] = tomllib.loads(self._toml_sources[name])[name]
        return self._parsed_tables[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._toml_sources)

    def __len__(self) -> int:
        return len(self._toml_sources)
