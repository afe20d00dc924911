"""The primary's queue of reads that wait for a commit and for the backups' confirmation (R7)."""

from collections import deque
from dataclasses import dataclass

from es.replication.effects import ClientAnswer


@dataclass(slots=True)
class PendingRead:
    """A reply to a request that wrote nothing.

    It is held until the state that it read (event `needs_seq`) has committed, and the backups have acknowledged a
    beacon above `stamp`, which was the primary's last when the request arrived.
    """

    needs_seq: int
    answer: ClientAnswer
    stamp: int = 0


class ReadQueue(deque[PendingRead]):
    """Waiting reads in order of arrival, so that neither `needs_seq` nor `stamp` decreases."""

    def take_ready(self, commit_seq: int, confirmed_stamp: int) -> list[ClientAnswer]:
        """Remove and return the answers that may be sent. All required backups have acknowledged `confirmed_stamp`."""
        answers = []
        # An equal stamp is not enough: a backup may have acknowledged it, and taken over, before the read arrived.
        while self and self[0].needs_seq <= commit_seq and self[0].stamp < confirmed_stamp:
            answers.append(self.popleft().answer)
        return answers

    def has_read_since(self, stamp: int) -> bool:
        """Return whether a read arrived after the beacon with this stamp was sent."""
        return bool(self) and self[-1].stamp >= stamp
