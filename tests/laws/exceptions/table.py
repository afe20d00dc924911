"""The table of exceptions, and the decorator that fills it."""

from collections.abc import Callable
from typing import NamedTuple


class Exemption(NamedTuple):
    """`applies` takes a `Case`.

    The tester cannot follow a term past an exemption that `ends_history`, or a section past one that `skips_section`.
    """

    laws: list[str]
    reason: str
    applies: Callable
    ends_history: bool
    skips_section: bool


EXCEPTIONS = []


def allows(laws, reason, *, ends_history=False, skips_section=False):
    """Add a condition to the table. `laws` has keys of `LAWS` and `SAMPLED_LAWS`."""

    def add(applies):
        EXCEPTIONS.append(Exemption(laws.split(), reason, applies, ends_history, skips_section))

    return add
