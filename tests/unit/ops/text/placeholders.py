"""The placeholders in a file of translated texts."""

import re
from collections.abc import Iterator, Mapping
from typing import Any


def fields(tables: Mapping[str, Any], path: str = "") -> Iterator[tuple[str, frozenset[str]]]:
    """Yield each text's key and placeholders. The plural forms of a text count as one text."""
    for name, value in tables.items():
        if isinstance(value, dict) and not value.keys() <= {"none", "one", "other"}:
            yield from fields(value, f"{path}{name}.")
        else:
            yield f"{path}{name}", frozenset(re.findall(r"\{(\w+)\}", str(value)))
