"""Numbers of each group's most recent messages, used to work out which messages a client missed.

After a failover, the new primary reloads them from the message stores.
"""

from collections.abc import Iterable
from typing import Final

KEPT_MAX: Final = 500
"""Message numbers kept per group, and so the most missed messages that can be reported for a group."""


class RecentNumbers:
    """Recent message numbers by group, in order of publication."""

    def __init__(self) -> None:
        self._numbers_by_group: dict[str, dict[int, None]] = {}

    def add_stored(self, group: str, numbers: Iterable[int]) -> None:
        """Merge in numbers loaded from a store, sorting the group's numbers."""
        known_numbers = self._numbers_by_group.get(group, {})
        self._numbers_by_group[group] = dict.fromkeys(sorted({*known_numbers, *numbers})[-KEPT_MAX:])

    def add(self, group: str, number: int) -> None:
        """Append a newly published message. A republished message keeps its position."""
        numbers = self._numbers_by_group.setdefault(group, {})
        numbers[number] = None
        if len(numbers) > KEPT_MAX:
            del numbers[next(iter(numbers))]

    def remove(self, group: str, number: int) -> None:
        """Forget the number of a message that has been stored but not yet published."""
        self._numbers_by_group.get(group, {}).pop(number, None)

    def newest(self, group: str) -> int:
        """Return the number of the group's latest message, or 0 if there is none."""
        return next(reversed(self._numbers_by_group.get(group, {})), 0)

    def numbers_after(self, group: str, number: int) -> list[int]:
        """Return the numbers of the messages published after message `number`."""
        numbers = list(self._numbers_by_group.get(group, {}))
        return (
            numbers[numbers.index(number) + 1 :]
            if number in numbers
            else [later_number for later_number in numbers if later_number > number]
        )
