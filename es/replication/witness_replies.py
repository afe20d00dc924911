"""Distinguish the witness's reply to a handover notice from its replies to other requests (R11).

Only the reply to the notice shows that the witness's disk works, but replies do not identify their request. If n other
requests are unanswered, at least one of the next n + 1 replies must answer a notice.
"""

from typing import Final

OUTSTANDING_MAX: Final = 32
"""Lost requests stay in the count, so an outage of the witness would otherwise raise it without limit."""


class OutstandingRequests:
    """Count the unanswered requests to the witness, other than handover notices."""

    def __init__(self) -> None:
        self._count = 0

    @property
    def notices_needed(self) -> int:
        """How many copies of a notice produce enough replies, even if every outstanding request was lost."""
        return self._count + 1

    def add(self) -> None:
        self._count = min(self._count + 1, OUTSTANDING_MAX)

    def match_reply(self) -> bool:
        """Count a reply against an outstanding request. Return False if there is none."""
        if not self._count:
            return False
        self._count -= 1
        return True
