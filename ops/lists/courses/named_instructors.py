"""Compare the instructors that the rows of a list name."""

from collections.abc import Iterable
from typing import NamedTuple

from ops.lists.courses.roomless_rows import is_undecided
from ops.lists.tables.cells import split_labels
from ops.words import words_in


class NamedInstructors(NamedTuple):
    """The words of the names in some rows, so that `Brook, Ada` equals `Ada Brook`, and their accounts."""

    name_words: frozenset[str]
    accounts: frozenset[str]

    @staticmethod
    def of(name_cells: Iterable[str], account_cells: Iterable[str]) -> NamedInstructors:
        return NamedInstructors(_words_and_addresses(name_cells), _words_and_addresses(account_cells))

    def differ_from(self, other: NamedInstructors) -> bool:
        """A blank cell, a surname alone or an additional co-teacher is no difference."""
        return any(own - others and others - own for own, others in zip(self, other, strict=True))


def _words_and_addresses(cells: Iterable[str]) -> frozenset[str]:
    words = set[str]()
    for name in split_labels(";".join(cells).casefold()):
        if name != "staff" and not is_undecided(name):
            words.update(name.split() if "@" in name else words_in(name))
    return frozenset(words)
