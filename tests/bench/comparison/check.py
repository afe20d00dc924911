"""Check a system's answers to the real job, without using its own idea of overlap or fit."""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from functools import cache

from tests.bench.comparison.workloads import CAPACITIES, Pattern, section

MINUTES_A_DAY = 24 * 60


def faults(rooms: Mapping[int, int | None], sections: int) -> Iterator[str]:
    """Describe each wrong answer, given the room or None for each of the sections numbered 0 to `sections` - 1.

    Nothing is ever released. A room that is free at the end was therefore free when the section was decided, in
    whatever order the system decided them.
    """
    if missing := set(range(sections)) - rooms.keys():
        yield f"{len(missing)} sections got no answer"
    booked: defaultdict[int, list[int]] = defaultdict(lambda: [0] * len(CAPACITIES))
    for number, room in rooms.items():
        if room is None:
            continue
        term, _, enrollment, pattern = section(number)
        if CAPACITIES[room] < enrollment:
            yield f"room {room} is too small for section {number}"
        if booked[term][room] & _minutes(pattern):
            yield f"room {room} is booked twice at the times of section {number}"
        booked[term][room] |= _minutes(pattern)
    for number, room in rooms.items():
        term, _, enrollment, pattern = section(number)
        minutes = _minutes(pattern)
        too_large = max(CAPACITIES) + 1 if room is None else CAPACITIES[room]
        for other, seats in enumerate(CAPACITIES):
            if enrollment <= seats < too_large and not booked[term][other] & minutes:
                outcome = "was denied" if room is None else f"got the larger room {room}"
                yield f"section {number} {outcome} although room {other} is free"
                break


@cache
def _minutes(pattern: Pattern) -> int:
    """Return a bitmask with one bit for each minute of the week in which the pattern meets."""
    one_day = (1 << pattern.end) - (1 << pattern.start)
    return sum(one_day << day * MINUTES_A_DAY for day in pattern.days)
