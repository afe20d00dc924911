"""Read the section of an exam that several sections take together, such as `01, 02`, `1-3` or `ALL`."""

import re
from typing import Final

from projections.rooms.domain.name_matching import normalize_name

_ALL_SECTIONS: Final = re.compile(
    r"\*+|(?:all|every|tod[oa]s|alle|tou(?:s|tes)|tutt[ie])(?: (?:the|l[oae]s|[oa]s))?"
    r"(?: (?:sections?|sec[st]?s?\.?|groups?|grupos|secciones|paralelos|turmas|gruppen|groupes))?"
)
_SEPARATOR: Final = re.compile(r"[,;/&+| ]+")
_CONJUNCTION: Final = re.compile(r"(?<=[^,;/&+| ]),? (?:and|y|e|und|et) (?=[^,;/&+| ])")
_RANGE_WORD: Final = re.compile(r"(?<=\d) (?:to|a|al|bis) (?=\d)| (?:to|through|thru) ")
_NUMBER_RANGE: Final = re.compile(r"(?P<prefix>[a-z]*)(?P<first>\d{1,3})-(?P=prefix)?(?P<last>\d{1,3})")
_LETTER_RANGE: Final = re.compile(r"(?P<first>[a-z])-(?P<last>[a-z])")


def means_all_sections(text: str) -> bool:
    return _ALL_SECTIONS.fullmatch(normalize_name(text).strip("()[]")) is not None


def parse_section_list(text: str) -> list[str]:
    """Return the sections in a text, without case, accents and leading zeros."""
    normalized = _RANGE_WORD.sub("-", normalize_name(text).strip("()[]"))
    parts = _SEPARATOR.split(_CONJUNCTION.sub(",", normalized))
    return [section for part in parts if part for section in _expand_range(part)]


def _expand_range(text: str) -> list[str]:
    if match := _NUMBER_RANGE.fullmatch(text):
        return [f"{match['prefix']}{number}" for number in range(int(match["first"]), int(match["last"]) + 1)]
    if match := _LETTER_RANGE.fullmatch(text):
        return list(map(chr, range(ord(match["first"]), ord(match["last"]) + 1)))
    parts = text.split("-")
    return parts if len(parts) > 2 else [text]  # `1-2-3` is a list
