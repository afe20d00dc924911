"""The requests of the comparison. Each is a function of its number, so that every system gets the same ones.

The real job's distributions are rounded from the timetable and the rooms of a public university's autumn term.
"""

from bisect import bisect_right
from itertools import accumulate
from typing import Final, NamedTuple

from projections.rooms.domain.meeting_times import DAYS

SECTIONS, COUNTS = WORKLOADS = "sections", "counts"
"""The real job, in which each section gets the smallest free room, and requests for seven classrooms and two labs."""

DIRECT, THROUGH_FACULTIES = PATHS = "direct", "faculties"
"""How Aulario's requests reach the primary. Only sections take the direct path."""

ROOMS: Final = 400
SECTIONS_PER_TERM: Final = 5_000
COURSES: Final = 1_000
CLASSROOMS_ASKED, LABS_ASKED = 7, 2

_CAPACITY_PERCENTS: Final = {
    16: 4, 18: 4, 20: 3, 22: 4, 24: 6, 26: 2, 28: 2, 30: 6, 32: 5, 35: 4, 36: 3, 38: 3, 40: 5, 42: 5, 45: 4, 48: 8,
    50: 4, 55: 3, 60: 4, 65: 3, 72: 4, 85: 3, 100: 3, 120: 2, 160: 1, 180: 2, 200: 1, 300: 2,
}  # fmt: skip
_ENROLLMENT_PERCENTS: Final = {
    6: 4, 10: 3, 12: 2, 15: 5, 18: 5, 20: 10, 22: 4, 24: 5, 25: 5, 28: 3, 30: 6, 32: 2, 35: 4, 40: 7, 45: 4, 48: 5,
    50: 4, 55: 3, 60: 4, 70: 3, 85: 2, 100: 2, 120: 2, 150: 2, 180: 2, 200: 1, 280: 1,
}  # fmt: skip
_PATTERN_WEIGHTS: Final = {
    ("TU TH", 75): {"08:30": 66, "10:05": 102, "11:40": 96, "13:15": 95, "14:50": 90, "16:25": 42},
    ("MO WE FR", 50): {"08:30": 27, "09:40": 85, "10:50": 103, "12:00": 75, "13:10": 79, "14:20": 62, "15:30": 16},
    ("MO WE", 75): {"08:00": 10, "15:30": 60, "17:05": 25},
    ("MO", 180): {"08:30": 5, "12:00": 20, "16:05": 10, "18:00": 10},
    ("TU", 180): {"08:30": 5, "13:15": 10, "16:35": 25},
    ("WE", 180): {"08:30": 5, "12:00": 20, "16:05": 15, "18:40": 5},
    ("TH", 180): {"13:15": 15, "16:35": 10, "18:00": 15},
    ("MO", 120): {"08:30": 5, "12:00": 5, "17:05": 15},
    ("WE", 120): {"13:10": 10, "18:00": 10},
    ("TH", 120): {"18:00": 10},
    ("FR", 120): {"08:30": 5, "13:00": 15},
    ("TU", 75): {"08:30": 5, "14:50": 15},
    ("TH", 75): {"10:05": 5, "14:50": 10},
    ("MO", 50): {"14:20": 10},
    ("TU", 50): {"10:05": 5, "11:40": 10, "16:25": 15},
    ("WE", 50): {"08:30": 5, "13:10": 15, "17:05": 10},
    ("TH", 50): {"11:40": 10, "13:15": 10, "16:25": 10},
    ("FR", 50): {"12:00": 10, "15:30": 10},
}
"""For the days and the length in minutes, the weight of each start time."""


class Pattern(NamedTuple):
    """Weekly meetings. Monday is day 0, and times are in minutes since midnight."""

    days: tuple[int, ...]
    start: int
    end: int


class Section(NamedTuple):
    term: int
    course: int
    enrollment: int
    pattern: Pattern


def _patterns() -> dict[Pattern, int]:
    weights = {}
    for (names, length), starts in _PATTERN_WEIGHTS.items():
        days = tuple(map(DAYS.index, names.split()))
        for time, weight in starts.items():
            start = int(time[:2]) * 60 + int(time[3:])
            weights[Pattern(days, start, start + length)] = weight
    return weights


CAPACITIES: Final = [seats for seats, percent in _CAPACITY_PERCENTS.items() for _ in range(ROOMS * percent // 100)]
"""The seats of each room, by room number."""

ENROLLMENTS: Final = list(_ENROLLMENT_PERCENTS)
ENROLLMENT_BOUNDS: Final = list(accumulate(_ENROLLMENT_PERCENTS.values()))
PATTERNS: Final = list(_patterns())
PATTERN_BOUNDS: Final = list(accumulate(_patterns().values()))

MULTIPLIER: Final = 1_583_458_089
MODULUS: Final = 2**31 - 1


def section(number: int) -> Section:
    """Draw the section with this number. The generator is simple enough for a pgbench script to repeat it."""
    seed = (number + 1) * MULTIPLIER % MODULUS
    first_draw = seed * seed % MODULUS
    second_draw = first_draw * first_draw % MODULUS
    return Section(
        term=number // SECTIONS_PER_TERM,
        course=number % COURSES,
        enrollment=ENROLLMENTS[bisect_right(ENROLLMENT_BOUNDS, first_draw % ENROLLMENT_BOUNDS[-1])],
        pattern=PATTERNS[bisect_right(PATTERN_BOUNDS, second_draw % PATTERN_BOUNDS[-1])],
    )


class Plan(NamedTuple):
    """The request numbers of one turn's three phases, and how many are in flight in the first two."""

    warm_up: range
    measured: range
    alone: range
    in_flight: int

    @classmethod
    def of(cls, warm_up: int, measured: int, alone: int, in_flight: int) -> Plan:
        end = warm_up + measured
        return cls(range(warm_up), range(warm_up, end), range(end, end + alone), in_flight)

    @property
    def terms(self) -> int:
        """The number of terms that the sections fill."""
        return (self.alone.stop - 1) // SECTIONS_PER_TERM + 1


class Measurement(NamedTuple):
    """The result of one system's turn.

    `seconds`, `latencies_ms` and `processor_s` (by process) cover the measured phase. `rooms` has the room number, or
    None after a denial, of every section in all phases; it is empty for other workloads.
    """

    mode: str
    seconds: float
    latencies_ms: list[float]
    alone_ms: list[float]
    processor_s: dict[str, float]
    rooms: dict[int, int | None]
