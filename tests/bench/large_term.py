"""Generate a large campus for benchmarks: a room catalog, an import file of sections, and a log of allocations."""

from collections.abc import Iterable, Sequence
from random import Random
from typing import Final, NamedTuple

from nodes.config.cluster import ClusterConfig, FacultyConfig
from projections.rooms.commands import Reserve, SetTermDates
from projections.rooms.directory.commands import ChangeDirectory
from projections.rooms.directory.events import FormatLevelRaised
from projections.rooms.directory.format_levels import NEWEST_LEVEL
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.events import OPERATOR_ACTOR
from tests.bench.fill import write_logs

SECTIONS_PER_ROOM: Final = 15
SECTIONS_PER_COURSE: Final = 4
ROOMS_PER_BUILDING: Final = 50
CAPACITIES: Final = (30, 30, 40, 40, 40, 60, 60, 80, 120, 200)
ENROLLMENTS: Final = (*range(8, 40), *range(20, 60, 2), 70, 80, 100, 150)
TIMES: Final = (
    *((("MO", "WE", "FR"), f"{hour:02}:00-{hour:02}:50") for hour in range(7, 21)),
    *((("TU", "TH"), f"{hour:02}:00-{hour + 1:02}:15") for hour in range(7, 21, 2)),
    *(((day,), f"{hour:02}:00-{hour + 1:02}:50") for day in ("TU", "TH", "SA") for hour in range(7, 21, 2)),
)


class Section(NamedTuple):
    faculty: FacultyConfig
    course: str
    group: str
    enrollment: int
    days: tuple[str, ...]
    time: str


def room_id(number: int) -> str:
    return f"B{number // ROOMS_PER_BUILDING:02}-{number % ROOMS_PER_BUILDING:02}"


def rooms_csv(sections: int) -> str:
    """Return a CSV room catalog that is large enough for nearly all of the given number of sections."""
    rows = (
        f"{room_id(number)},classroom,B{number // ROOMS_PER_BUILDING:02},{CAPACITIES[number % len(CAPACITIES)]}\n"
        for number in range(sections // SECTIONS_PER_ROOM)
    )
    return "id,kind,building,seats\n" + "".join(rows)


def sections_csv(config: ClusterConfig, numbers: Iterable[int], prefix: str = "") -> str:
    """Return an import file with these sections. `prefix` distinguishes their names from those in the log."""
    rows = (
        f"{section.faculty.name},{section.course},{prefix}{section.group},{section.enrollment},"
        f"{' '.join(section.days)},{section.time}\n"
        for section in (generated_section(config, number) for number in numbers)
    )
    return "Faculty,Course,Section,Enrollment,Days,Time\n" + "".join(rows)


def fill_term(config: ClusterConfig, sections: int, dates: tuple[str, str] | None = None, lecturers: int = 0) -> int:
    """Request rooms for the first sections in the empty logs of a new cluster. Return the number of events.

    `dates` are the term's first and last day. The sections are shared out among `lecturers` accounts.
    """

    def prepare(numbers: Sequence[int]) -> list[ChangeDirectory | SetTermDates]:
        commands: list[ChangeDirectory | SetTermDates] = []
        if lecturers and 0 in numbers:
            commands.append(ChangeDirectory("level", FormatLevelRaised(NEWEST_LEVEL), OPERATOR_ACTOR))
        if dates and 0 in numbers:
            commands.append(SetTermDates("dates", config.term, OPERATOR_ACTOR, *dates))
        return commands

    def request(number: int) -> Reserve:
        section, course = generated_section(config, number), number // SECTIONS_PER_COURSE
        requirements = Requirements(
            section.enrollment,
            hours=parse_meeting_times(f"{day} {section.time}" for day in section.days),
            group=section.group,
            accounts=(lecturer_account(number % lecturers),) if lecturers else (),
        )
        return Reserve(
            f"{number:08x}-0000-4000-8000-{section.faculty.id:012x}",
            section.faculty.id,
            section.faculty.name,
            1_000 + course // len(config.faculties),
            section.course,
            config.term,
            1,
            0,
            fit=requirements,
        )

    return write_logs(config, sections, request, prepare)


def imported_request(config: ClusterConfig, number: int, index: int, term: str) -> Reserve:
    """Return request `number`, for section `index` of a term. It has details and an origin, as if it was imported."""
    section = generated_section(config, index)
    course = index // SECTIONS_PER_COURSE
    meetings = [f"{day} {section.time}" for day in section.days]
    details = ("instructor", f"Instructor Number {index // 3}"), ("title", f"Principles of Subject {course}")
    requirements = Requirements(
        section.enrollment, hours=parse_meeting_times(meetings), group=section.group, details=details
    )
    requirements = requirements._replace(origin=Origin.of(requirements).to_stored())
    return Reserve(
        f"{number:08x}-0000-4000-8000-{section.faculty.id:012x}",
        section.faculty.id,
        section.faculty.name,
        1_000 + course // len(config.faculties),
        section.course,
        term,
        1,
        0,
        fit=requirements,
    )


def lecturer_account(number: int) -> str:
    return f"lecturer{number}@example.edu"


def generated_section(config: ClusterConfig, number: int) -> Section:
    course, group = divmod(number, SECTIONS_PER_COURSE)
    faculty, random = config.faculties[course % len(config.faculties)], Random(number)
    return Section(faculty, f"Introduction {course}", "ABCD"[group], random.choice(ENROLLMENTS), *random.choice(TIMES))
