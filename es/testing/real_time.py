"""Check linearizability through sequence numbers.

If one request finished before another began, it must come earlier in the log. A reply from a deposed primary or from
uncommitted state shows up as a sequence number that is too low.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple


class RequestSpan(NamedTuple):
    """A request's first send time and reply time, in µs on one clock, and the sequence number in its reply."""

    began_us: int
    ended_us: int
    seq: int


def stale(spans: Iterable[RequestSpan]) -> list[RequestSpan]:
    """Return the spans whose `seq` is not above that of every span that ended before they began (I6), by start time."""
    by_beginning = sorted(spans)
    by_end = sorted(by_beginning, key=lambda span: span.ended_us)
    highest_seq, ended, found = 0, 0, []
    for span in by_beginning:
        while by_end[ended].ended_us < span.began_us:
            highest_seq = max(highest_seq, by_end[ended].seq)
            ended += 1
        if span.seq <= highest_seq:
            found.append(span)
    return found
