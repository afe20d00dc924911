"""The table of exceptions, and the decorators that fill it."""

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
    is_known_fault: bool


EXCEPTIONS = []


def allows(laws, reason, *, ends_history=False, skips_section=False, is_known_fault=False):
    """Add a condition to the table. `laws` has keys of `LAWS` and `SAMPLED_LAWS`."""

    def add(applies):
        EXCEPTIONS.append(Exemption(laws.split(), reason, applies, ends_history, skips_section, is_known_fault))

    return add


def known_fault(laws, reason):
    """Like `allows`, for behavior that is wrong. `saved/unfixed` has a history for each."""
    return allows(laws, reason, is_known_fault=True)
