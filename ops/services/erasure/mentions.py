"""Find and replace people's addresses and names in text, as whole words in any letter case."""

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Final

from es.name_validation import fold_for_search
from projections.rooms.directory.erasure import pseudonym_of
from projections.rooms.directory.events import ErasureOrdered
from projections.rooms.queries.notices import OWNER_PREFIX

ERASED_TEXT: Final = "*"

_ANY_ADDRESS: Final = r"\w[\w.+'-]{0,100}@[\w-]+(?:\.[\w-]+)*"


class Mentions:
    """The address and names of an order. Other addresses never match, even if they contain one of these."""

    def __init__(self, order_seq: int, order: ErasureOrdered) -> None:
        self._order_seq = order_seq
        self.account = order.account
        # Group 1 is the address. The longest name comes first, so that `Ana Ruiz` wins over `Ana`.
        names = [f"({_phrase_pattern(name)})" for name in sorted(order.names, key=len, reverse=True)]
        alternatives = [rf"({re.escape(order.account)})(?!-|\.\w)", _ANY_ADDRESS, *names]
        self._pattern = re.compile(rf"(?<!\w)(?:{'|'.join(alternatives)})(?!\w)", re.IGNORECASE)

    def redact(self, text: str) -> str:
        return self._pattern.sub(lambda match: ERASED_TEXT if match.lastindex else match[0], text)

    def pseudonymize(self, text: str) -> str:
        """Replace the address with a pseudonym, and a name with its own if it is all that someone acted under.

        A link named `Ana Ruiz` outlasted the removal of `ana@example.edu`, so one pseudonym would falsify the history.
        """
        is_person = self.is_person(text.removeprefix(OWNER_PREFIX))
        return self._pattern.sub(lambda match: self._pseudonym_for(match) if is_person or match[1] else match[0], text)

    def is_person(self, name: str) -> bool:
        """Return whether a name under which someone acted is the address or one of the names."""
        match = self._pattern.fullmatch(name.strip())
        return match is not None and match.lastindex is not None

    def _pseudonym_for(self, match: re.Match[str]) -> str:
        return pseudonym_of(self._order_seq, match.lastindex - 1) if match.lastindex else match[0]


class MentionIndex:
    """The mentions of several orders. A search takes no longer for more people, unlike a regular expression's."""

    def __init__(self, orders: Mapping[int, ErasureOrdered]) -> None:
        self.by_order = {seq: Mentions(seq, order) for seq, order in orders.items()}
        self._phrases_by_word = defaultdict[str, list[tuple[set[str], int]]](list)
        for seq, order in orders.items():
            for words in filter(None, map(_words_of, (order.account, *order.names))):
                self._phrases_by_word[words[0]].append((set(words), seq))
        self.find_orders = lru_cache(50_000)(self._find_orders)

    def redact(self, text: str) -> str:
        for seq in self.find_orders(text):
            text = self.by_order[seq].redact(text)
        return text

    def pseudonymize(self, text: str) -> str:
        for seq in self.find_orders(text):
            text = self.by_order[seq].pseudonymize(text)
        return text

    def is_person(self, name: str) -> bool:
        return any(self.by_order[seq].is_person(name) for seq in self.find_orders(name))

    def _find_orders(self, text: str) -> list[int]:
        """Return the sorted numbers of the orders that may match, because the text has all words of a name."""
        words = set(_words_of(text))
        return sorted({seq for word in words for phrase, seq in self._phrases_by_word.get(word, ()) if phrase <= words})


def _words_of(text: str) -> list[str]:
    # `upper` makes a dotless i equal to `i`, as it is for `re.IGNORECASE`.
    return [fold_for_search(word.upper()) for word in re.findall(r"\w+", text)]


def redact_phrases(text: str, phrases: Iterable[str]) -> str:
    for phrase in sorted(phrases, key=lambda phrase: (-len(phrase), phrase)):
        text = re.sub(rf"(?<!\w){_phrase_pattern(phrase)}(?!\w)", ERASED_TEXT, text)
    return text


def _phrase_pattern(phrase: str) -> str:
    return r"\s+".join(map(re.escape, phrase.split()))
