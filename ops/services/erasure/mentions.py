"""Find and replace a person's address and names in text, as whole words in any letter case."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Final

from projections.rooms.directory.erasure import pseudonym_of
from projections.rooms.directory.events import ErasureOrdered

ERASED_TEXT: Final = "*"

_ANY_ADDRESS: Final = r"\w[\w.+'-]{0,100}@[\w-]+(?:\.[\w-]+)*"


class Mentions:
    """The address and names of an order. Other addresses never match, even if they contain one of these."""

    def __init__(self, order_seq: int, order: ErasureOrdered) -> None:
        self._order_seq, self.account = order_seq, order.account
        # Group 1 is the address. The longest name comes first, so that `Ana Ruiz` wins over `Ana`.
        names = [f"({_phrase_pattern(name)})" for name in sorted(order.names, key=len, reverse=True)]
        alternatives = [rf"({re.escape(order.account)})(?!-|\.\w)", _ANY_ADDRESS, *names]
        self._pattern = re.compile(rf"(?<!\w)(?:{'|'.join(alternatives)})(?!\w)", re.IGNORECASE)

    def redact(self, text: str) -> str:
        return self._pattern.sub(lambda match: ERASED_TEXT if match.lastindex else match[0], text)

    def pseudonymize(self, text: str) -> str:
        """Replace the address and each name with a pseudonym of its own.

        A link named `Ana Ruiz` outlasted the removal of `ana@example.edu`, so one pseudonym would falsify the history.
        """
        return self._pattern.sub(self._pseudonym_for, text)

    def is_person(self, name: str) -> bool:
        """Return whether a name under which someone acted is the address or one of the names."""
        match = self._pattern.fullmatch(name.strip())
        return match is not None and match.lastindex is not None

    def _pseudonym_for(self, match: re.Match[str]) -> str:
        return pseudonym_of(self._order_seq, match.lastindex - 1) if match.lastindex else match[0]


def redact_phrases(text: str, phrases: Iterable[str]) -> str:
    for phrase in sorted(phrases, key=len, reverse=True):
        text = re.sub(rf"(?<!\w){_phrase_pattern(phrase)}(?!\w)", ERASED_TEXT, text)
    return text


def _phrase_pattern(phrase: str) -> str:
    return r"\s+".join(map(re.escape, phrase.split()))
