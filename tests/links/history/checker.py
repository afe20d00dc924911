"""Check what clients saw against the final log. This module imports nothing from the product.

The state is a set of facts: that a booking meets in some week, or that a token is valid. The log fixes the order of
writes, so checking linearizability needs no search. Each answer is placed at the earliest position that explains it,
which leaves the most room for the answers that follow.
"""

import re
from bisect import bisect_left, bisect_right
from collections import defaultdict
from dataclasses import dataclass, field
from heapq import heappop, heappush
from math import inf
from typing import NamedTuple

VALID = 0
"""Takes the place of the week in a token's fact."""


@dataclass
class Operation:
    """A client's call. A write is logged with `id` as its reason, or as the name of what it creates.

    - `is_answered`: whether it got a definite answer without a warning
    - `present`, `absent`: the facts that the answer states and denies
    - `lag`: by how many seconds the answer may precede the call
    - `receipt`: the number and hash of the event that the answer names
    - `may_remove`: the facts whose removal was asked for
    - `is_refused`: whether the client was told that nothing changed
    - `replies`: the beginning of each reply, for investigating a fault
    """

    id: str
    kind: str
    called: float
    returned: float = inf
    machine: str = ""
    is_answered: bool = False
    present: set = field(default_factory=set)
    absent: set = field(default_factory=set)
    lag: float = 0
    receipt: tuple[int, str] | None = None
    may_remove: set = field(default_factory=set)
    is_refused: bool = False
    replies: list = field(default_factory=list)

    def __str__(self):
        return f"{self.id} ({self.kind} on {self.machine})"


class Fault(NamedTuple):
    rule: str
    description: str


class Write(NamedTuple):
    seq: int
    cause: str
    removed: set


def parse_weeks(text):
    """Return the numbers in a text such as "1-3, 5"."""
    weeks = set()
    for first, last in re.findall(r"(\d+)(?:[-\N{EN DASH}](\d+))?", text):
        weeks.update(range(int(first), int(last or first) + 1))
    return weeks


def revocation_id(token):
    return f"revoke {token}"


class Log:
    """The facts after each event of `aulario log export`."""

    def __init__(self, events):
        self.hashes = {event["seq"]: event["hash"] for event in events}
        self.writes = []
        self._facts_by_subject = defaultdict(set)
        self._flips = defaultdict(list)  # for each fact, the events that made it true, false, true and so on
        proposals, tokens = {}, {}
        for event in events:
            seq, body = event["seq"], event["body"]
            booking = body.get("transaction_id")
            match event["type"]:
                case "Reserved":
                    proposals[booking] = _scheduled_weeks(body)
                case "Confirmed":
                    self._write(seq, booking, booking, proposals[booking])
                case "Corrected":
                    for amendment in body.get("amendments", ()):
                        if "schedule" in amendment:  # an amendment lists it only if it changes
                            self._write(seq, body["reason"], amendment["transaction_id"], _scheduled_weeks(amendment))
                case "Released":
                    self._write(seq, body["reason"], booking, ())
                case "GrantCreated":
                    tokens[body["grant_id"]] = body["name"]
                    self._write(seq, body["name"], body["name"], [VALID])
                case "GrantsRevoked":
                    for token in filter(None, map(tokens.get, body["grant_ids"])):
                        self._write(seq, revocation_id(token), token, ())

    def _write(self, seq, cause, subject, values):
        old_facts, new_facts = self._facts_by_subject[subject], {(subject, value) for value in values}
        for fact in old_facts ^ new_facts:
            self._flips[fact].append(seq)
        self._facts_by_subject[subject] = new_facts
        self.writes.append(Write(seq, cause, old_facts - new_facts))

    def contradictions(self, operation, seq):
        """Return the facts about which an answer differs from the state after event `seq`."""
        facts = operation.present | operation.absent
        true_facts = {fact for fact in facts if bisect_right(self._flips[fact], seq) % 2}
        return sorted(true_facts ^ operation.present)

    def first_match(self, operation, start):
        """Return the first position from `start` on whose state agrees with an answer, or None."""
        candidates = {start}
        for fact in operation.present | operation.absent:
            candidates.update(seq for seq in self._flips[fact] if seq > start)
        return next((seq for seq in sorted(candidates) if not self.contradictions(operation, seq)), None)


def _scheduled_weeks(fields):
    """Return the weeks of a schedule such as ["MO 08:00-09:00 1,3"]."""
    return parse_weeks(",".join(entry[len("MO 08:00-09:00") :] for entry in fields["schedule"]))


def check(operations, events):
    """Return the faults in a history."""
    log = Log(events)
    return [*_check_writes(operations, log), *_check_answers(operations, log)]


def _check_writes(operations, log):
    by_id = {operation.id: operation for operation in operations}
    for seq, cause, removed in log.writes:
        operation = by_id.get(cause)
        if excess := removed - (operation.may_remove if operation else set()):
            yield Fault("removed too much", f"event {seq} of {operation or cause} also removed {sorted(excess)}")
        if operation and operation.is_refused:
            yield Fault("refused but applied", f"{operation} was refused, but caused event {seq}")
    for operation in operations:
        if operation.receipt and log.hashes.get(operation.receipt[0]) != operation.receipt[1]:
            yield Fault("lost write", f"the log lacks event {operation.receipt[0]}, the receipt of {operation}")


def _check_answers(operations, log):
    calls = {operation.id: operation.called for operation in operations}
    # A position cannot have been reached before all writes up to it were asked for.
    write_seqs, earliest_times = [0], [-inf]
    for write in log.writes:
        write_seqs.append(write.seq)
        earliest_times.append(max(earliest_times[-1], calls.get(write.cause, -inf)))

    running = []  # a heap of the return time and position of the answers that were placed
    return_times, known_seqs = [-inf], [0]  # the highest position that any client had seen by each time
    for operation in sorted(operations, key=lambda operation: operation.called):
        if not operation.is_answered:
            continue
        while running and running[0][0] < operation.called:
            returned, seq = heappop(running)
            return_times.append(returned)
            known_seqs.append(max(known_seqs[-1], seq))
        known_seq = known_seqs[bisect_left(return_times, operation.called - operation.lag) - 1]
        start = max(known_seq, operation.receipt[0] if operation.receipt else 0)
        seq = log.first_match(operation, start)
        if seq is not None and earliest_times[bisect_right(write_seqs, seq) - 1] <= operation.returned:
            heappush(running, (operation.returned, seq))
            continue
        first_seq = log.first_match(operation, 0)
        facts = log.contradictions(operation, start)
        is_stale = facts and first_seq is not None and first_seq < start
        problem = f"differs from event {start} in {facts}" if facts else f"returned before event {start} could exist"
        yield Fault("stale answer" if is_stale else "impossible answer", f"{operation} {problem}")
