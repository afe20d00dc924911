"""The titles of a cross-listed class's further sections, if they differ from the class's title.

They share one detail, as in `STA 330 01: Statistical Learning | MAT 330 01: Data Analysis`.
"""

from collections.abc import Mapping
from typing import Final

from es.name_validation import TEXT_CHARS_MAX
from projections.rooms.domain.limits import DETAILS_BYTES_MAX, DETAILS_MAX
from projections.rooms.domain.requirements import Requirements

OTHER_TITLES: Final = "other_titles"
_SEPARATOR: Final = " | "


def other_titles(requirements: Requirements) -> dict[str, str]:
    """Return the further sections that have their own title, each with that title."""
    if not requirements.also:
        return {}
    entries = dict(requirements.details).get(OTHER_TITLES, "").split(_SEPARATOR)
    titles = {}
    for name in requirements.also:
        for entry in entries:
            if entry.startswith(f"{name}: "):
                titles[name] = entry.removeprefix(f"{name}: ")
    return titles


def section_title(requirements: Requirements, name: str) -> str:
    """Return the title of one of a class's sections."""
    return other_titles(requirements).get(name, requirements.title)


def further_sections_with_titles(requirements: Requirements) -> list[str]:
    """Return the names of the cross-listed sections, each followed by its title if that differs."""
    titles = other_titles(requirements)
    return [f"{name}: {titles[name]}" if name in titles else name for name in requirements.also]


def format_other_titles(requirements: Requirements, titles: Mapping[str, str]) -> str:
    """Return the detail for a class whose sections have these titles. It omits those that exceed a detail's limits."""
    details = [(name, text) for name, text in requirements.details if name != OTHER_TITLES]
    if len(details) >= DETAILS_MAX:
        return ""
    free_bytes = DETAILS_BYTES_MAX - len(OTHER_TITLES) - sum(len(f"{name}{text}".encode()) for name, text in details)
    entries: list[str] = []
    for name in requirements.also:
        title = titles.get(name, "")
        entry = f"{name}: {title.replace(_SEPARATOR, ' / ')}"
        text = _SEPARATOR.join([*entries, entry])
        fits = len(text) <= TEXT_CHARS_MAX and len(text.encode()) <= free_bytes
        if fits and title not in ("", requirements.title):
            entries.append(entry)
    return _SEPARATOR.join(entries)


def with_other_titles(requirements: Requirements, text: str) -> Requirements:
    """Replace the detail, or remove it if `text` is empty."""
    details = [pair for pair in requirements.details if pair[0] != OTHER_TITLES]
    if text:
        details.append((OTHER_TITLES, text))
    return requirements._replace(details=tuple(sorted(details)))
