"""Match a search word by word, ignoring order, case, accents and punctuation."""

import re
from collections.abc import Iterable
from typing import Final

from es.name_validation import fold_for_search
from es.text_cache import text_cache

_WORD: Final = re.compile(r"\d+|[^\W\d_]+")
"""Digits and letters are separate words, so that `chem 1400` finds `CHEM1400`."""


def matches_all_words(query: str, texts: Iterable[str]) -> bool:
    """Return whether each word of the query begins a word of one of the texts."""
    prefixes = _query_prefixes(query)
    searched = "|".join(map(_spaced_words, texts))
    return bool(prefixes) and all(prefix in searched for prefix in prefixes)


@text_cache
def _query_prefixes(query: str) -> tuple[str, ...]:
    """Split only at spaces. The parts of `A-1` must stay adjacent, or they would match most sections."""
    return tuple(filter(None, map(_spaced_words, query.split())))


@text_cache  # every search reads the same names and titles
def _spaced_words(text: str) -> str:
    """Put a space before each word, so that a substring with a leading space matches only the start of a word."""
    return "".join(f" {word}" for word in _WORD.findall(fold_for_search(text)))
