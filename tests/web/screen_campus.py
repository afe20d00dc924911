"""A campus with classes on Wednesday, March 10, and its corridor screens."""

from projections.rooms.commands import OpenTerm
from projections.rooms.domain.catalog import Room
from tests.unit.rooms.spring_campus import OPERATOR, ROOMS, TERM
from tests.web.student_campus import StudentCampus, parse


class ScreenCampus(StudentCampus):
    """Algebra meets in A1 from 8 to 10, Latin from 10 to 11, and Chess from 14 to 15."""

    def __init__(self, directory):
        super().__init__(directory)
        self.add("Algebra A", "WE 08:00-10:00", details=(("instructor", "Dr Secret"), ("title", "Rings <i>")))
        self.add("Latin B", "WE 10:00-11:00")
        self.add("Chess C", "WE 14:00-15:00", "TH 09:00-10:00")

    def list_rooms(self, rooms, term=TERM, renames=()):
        self.do(OpenTerm(f"rooms {len(self.batches)}", term, tuple(rooms), OPERATOR, renames))

    def fill_building(self, room_count, title):
        """Give the building more rooms, each with a class now and one later."""
        numbers = range(4, room_count + 1)
        self.list_rooms([*ROOMS.rooms, *(Room(f"A{number}", "classroom", "A", 20) for number in numbers)])
        for number in range(2, room_count + 1):
            self.add(f"Course {number}", "WE 08:00-10:00", "WE 10:00-11:00", details=(("title", title),))

    def screen(self, **query):
        """Return the frame that a screen shows first."""
        return parse(self.get("/pantalla", **query)).find(".frame:not([hidden])")
