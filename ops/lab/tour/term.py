"""The invented term of the tour: its rooms, and the messages that fill them. It uses no clock or socket."""

import random
import tomllib
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from datetime import date, timedelta
from importlib import resources
from typing import Any, Final, NamedTuple

from nodes.rooms.wire.messages import DatesRequest, PlacementsRequest, ProgramRequest
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from projections.rooms.commands import Amendment, Change
from projections.rooms.domain.catalog import CLASSROOM, LAB, Room
from projections.rooms.domain.meeting_times import DAYS, parse_meeting_times
from projections.rooms.domain.real_week import start_of_week, weekday_code
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.term_rules import EVERYONE, TermRules

WEEKS: Final = 16
CURRENT_WEEK: Final = 8
BREAK_WEEK: Final = 5

TIME_SLOTS: Final = {
    ("MO", "WE", "FR"): (
        "07:00-08:30",
        "08:30-10:00",
        "10:00-11:30",
        "11:30-13:00",
        "14:00-15:30",
        "15:30-17:00",
        "17:00-18:30",
        "18:30-20:00",
    ),
    ("TU", "TH"): ("07:00-09:00", "09:00-11:00", "11:00-13:00", "14:00-16:00", "16:00-18:00", "18:00-20:00"),
    ("SA", "SU"): ("07:00-10:00", "10:00-13:00", "14:00-17:00", "17:00-20:00"),
}
"""Weekends are as busy as weekdays, because the calendar opens on today."""

DAY_NAMES: Final = ("Lun", "Mar", "Mié", "Jue", "Vie", "Sáb", "Dom")
OCCUPANCY: Final = 0.75
SEED: Final = 1
FREE_TIME: Final = "20:00-21:30"
"""A time after all of TIME_SLOTS, at which the changed list finds every room free."""

SEATS_SHORT: Final = 3
CLOSED_ROOM: Final = "Ceiba 102"

RULES: Final = TermRules(open_to=EVERYONE, hours=parse_meeting_times(f"{day} 07:00-22:00" for day in DAYS))
LECTURER: Final = "lecturer@example.edu"
PENDING_REQUESTS: Final = (
    (LECTURER, 1, "Repaso para el parcial", "Ceiba 201", 45),
    ("lecturer2@example.edu", 8, "Charla sobre arbitraje", "Guayacán 203", 65),
    ("lecturer3@example.edu", 2, "Taller de estadística", "Cómputo 1", 25),
)
"""The requester, faculty id, title, room and number of people of each request."""


class InventedSection(NamedTuple):
    """A section of a course, and the room that is planned for it."""

    transaction_id: str
    faculty_id: int
    course: str
    room: Room
    days: tuple[str, ...]
    times: str
    requirements: Requirements

    def to_request(self) -> ProgramRequest:
        classrooms, labs = (0, 1) if self.room.kind == LAB else (1, 0)
        return ProgramRequest(
            self.course, classrooms, labs, None, self.transaction_id, fit=self.requirements, planned=self.room.id
        )


class InventedTerm:
    """A term that is half over on `today`, with a denied section, and a closure and a cancellation on that day."""

    def __init__(self, name: str, today: date, faculty_names: Mapping[int, str]) -> None:
        self.name = name
        self.today = today
        self.first = start_of_week(today) - timedelta(weeks=CURRENT_WEEK - 1)
        self.last = self.first + timedelta(weeks=WEEKS, days=-1)
        # The sections are read as an import would read them, so that importing the changed list recognizes them.
        planned = list(_plan_sections())
        options = ListOptions(name, faculty_names, cross_listing=False)
        imported = read_list(_format_course_list(planned).encode(), options)
        self.sections = [
            section._replace(transaction_id=request.transaction_id, requirements=request.requirements)
            for section, request in zip(planned, imported.requests, strict=True)
        ]

    def build_instructor_request(self) -> PlacementsRequest:
        """Give LECTURER a section on every day of the week, in the closed room, so that their week has changes."""
        sections = {section.days: section for section in self.sections if section.room.id == CLOSED_ROOM}
        amendments = [
            Amendment(each.faculty_id, each.transaction_id, accounts=(LECTURER,)) for each in sections.values()
        ]
        return PlacementsRequest("instructor", self.name, reason="Asignación docente", amendments=tuple(amendments))

    def changed_course_list(self) -> str:
        """Return the term's list as CSV, in which one section has grown, one has another time, and one is new."""
        *unchanged, grown, rescheduled = [section for section in self.sections if section.room.kind != LAB]
        labs = [section for section in self.sections if section.room.kind == LAB]
        grown = grown._replace(requirements=grown.requirements._replace(seats=grown.room.seats + SEATS_SHORT))
        rescheduled = rescheduled._replace(times=FREE_TIME)
        new = unchanged[0]._replace(course="Robótica", times=FREE_TIME)
        return _format_course_list([grown, rescheduled, new, *unchanged, *labs])

    def build_term_dates_request(self) -> DatesRequest:
        monday = self.first + timedelta(weeks=BREAK_WEEK - 1)
        term_break = str(monday), str(monday + timedelta(days=6)), "Semana de receso"
        return DatesRequest("dates", self.name, str(self.first), str(self.last), (term_break,))

    def section_to_be_denied(self) -> InventedSection:
        """Return a section that is just too large for the free rooms, but fits if a smaller section moves to one."""
        classrooms = {room for room in campus_rooms() if room.kind == CLASSROOM}
        for rival in self.sections:
            hours = rival.requirements.hours
            occupied = {section.room for section in self.sections if section.requirements.hours == hours}
            free_seats = max(room.seats for room in classrooms - occupied)
            if rival.requirements.seats <= free_seats <= rival.room.seats - SEATS_SHORT:
                requirements = Requirements(seats=free_seats + SEATS_SHORT, hours=hours, group="01")
                return rival._replace(transaction_id="late-section", course="Cátedra de Paz", requirements=requirements)
        raise AssertionError("the invented term has no such section")

    def build_room_closure_request(self) -> PlacementsRequest:
        """Return a closure of ten days. The primary chooses other rooms for the displaced sections."""
        displaced = [section for section in self.sections if section.room.id == CLOSED_ROOM]
        moves = [Change(section.faculty_id, section.transaction_id, CLOSED_ROOM, to=None) for section in displaced]
        return PlacementsRequest(
            "closure",
            self.name,
            reason="Reparación del techo",
            closes=(CLOSED_ROOM,),
            changes=tuple(moves),
            first=str(self.today),
            last=str(self.today + timedelta(days=9)),
        )

    def build_cancellation_request(self) -> PlacementsRequest:
        section = next(filter(self._meets_today, self.sections))
        return PlacementsRequest(
            "cancellation",
            self.name,
            reason="Salida de campo",
            amendments=(Amendment(section.faculty_id, section.transaction_id, cancels=True),),
            first=str(self.today),
            last=str(self.today),
        )

    def pending_requests(self) -> Iterator[tuple[str, int, str, Room, Requirements]]:
        """Yield a request for each of the days after tomorrow, at lunchtime, when no section meets."""
        rooms = {room.id: room for room in campus_rooms()}
        for days, (requester, faculty_id, title, room, seats) in enumerate(PENDING_REQUESTS, start=2):
            meeting = str(self.today + timedelta(days)), 13 * 60, 14 * 60
            yield requester, faculty_id, title, rooms[room], Requirements(seats=seats, dates=(meeting,))

    def _meets_today(self, section: InventedSection) -> bool:
        return weekday_code(self.today) in section.days


def campus_rooms() -> list[Room]:
    rooms: list[Room] = []
    for group in _read_room_groups():
        rooms += _rooms_in_group(group)
    return rooms


def _read_room_groups() -> list[Mapping[str, Any]]:
    text = resources.files("ops").joinpath("data/tour.toml").read_text(encoding="utf-8")
    return list(tomllib.loads(text)["groups"])


def _rooms_in_group(group: Mapping[str, Any]) -> Iterator[Room]:
    for name, seats in group["rooms"].items():
        yield Room(name, group["kind"], group["building"], seats, tuple(group["labels"]))


def _plan_sections() -> Iterator[InventedSection]:
    """Fill most time slots of every room with one of the courses that its group hosts."""
    rng = random.Random(SEED)
    section_counts: Counter[str] = Counter()
    for group in _read_room_groups():
        courses = [(int(faculty_id), name) for faculty_id, names in group["courses"].items() for name in names]
        if not courses:
            continue
        for room in _rooms_in_group(group):
            for days, times in _random_time_slots(rng):
                faculty_id, course = rng.choice(courses)
                section_counts[course] += 1
                requirements = Requirements(
                    seats=rng.randint(room.seats * 2 // 3, room.seats),
                    hours=parse_meeting_times(f"{day} {times}" for day in days),
                    group=f"{section_counts[course]:02}",
                )
                yield InventedSection(f"{rng.getrandbits(32):08x}", faculty_id, course, room, days, times, requirements)


def _format_course_list(sections: Iterable[InventedSection]) -> str:
    lines = ["Facultad,Asignatura,Grupo,Estudiantes,Laboratorios,Días,Inicio,Fin"]
    for section in sections:
        group, seats = section.requirements.group, section.requirements.seats
        days = " ".join(DAY_NAMES[DAYS.index(day)] for day in section.days)
        labs = 1 if section.room.kind == LAB else ""
        start, end = section.times.split("-")
        lines.append(f"{section.faculty_id},{section.course},{group},{seats},{labs},{days},{start},{end}")
    return "\n".join(lines) + "\n"


def _random_time_slots(rng: random.Random) -> Iterator[tuple[tuple[str, ...], str]]:
    for days, slots in TIME_SLOTS.items():
        for times in rng.sample(slots, round(OCCUPANCY * len(slots))):
            yield days, times
