"""Draw random commands for exams: events whose headcount is spread over several rooms."""

from projections.rooms.commands import Amendment, Change, Reserve
from projections.rooms.domain.requirements import EVENTS_PROGRAM, Requirements
from tests.property.bookings.operations import NotApplicable
from tests.replay.directory_operations import FACULTIES, OPERATORS
from tests.replay.ruled_operations import RuledOperations

WEIGHTS = {
    "book_exam": 5,
    "displace_exam": 4,
    "vacate_exam": 1.5,
    "reschedule_exam": 3,
    "amend_exam": 2,
    "spread_exam": 4,
    "resize_exam": 3,
}
ROOMS_MIN = 4


class ExamOperations(RuledOperations):
    """Each method named in WEIGHTS returns a command. The operations on classes also pick these bookings."""

    def book_exam(self):
        term, faculty_id = self._pick(self._terms()), self._choice(FACULTIES)
        candidates = [room for room in self._rooms(term) if not room.parts and not room.kept_for]
        if len(candidates) < ROOMS_MIN:
            raise NotApplicable
        rooms = sorted(self._some(candidates, ROOMS_MIN, ROOMS_MIN + 1), key=lambda room: room.kind == "lab")
        lab_count = sum(room.kind == "lab" for room in rooms)
        headcount = sum(room.seats for room in rooms) - self._random.randrange(30)
        details = ("headcount", str(headcount)), ("title", self._text("Exam"))
        request = Reserve(
            self._new_id(),
            faculty_id,
            f"F{faculty_id}",
            0,
            EVENTS_PROGRAM,
            term,
            classrooms=len(rooms) - lab_count,
            labs=lab_count,
            fit=Requirements(details=details, **self._exam_times(term)),
            accept=self._happens(0.9),
            attribution=self._staff(faculty_id),
            by_name=True,
        )
        if self._happens(0.15):
            return request._replace(classrooms=self._choice([ROOMS_MIN, 20]))
        first, *others = (room.id for room in rooms)
        return request._replace(planned=first, also_planned=tuple(others), planned_only=self._happens(0.5))

    def spread_exam(self):
        request = self.book_exam()._replace(planned=None, also_planned=(), planned_only=False)
        return request._replace(classrooms=0, labs=0, partial=self._happens(0.3))

    def resize_exam(self):
        exam = self._pick(each for each in self._exams() if not each.room_count)
        amendment = Amendment(*exam.key, seats=exam.headcount + self._random.randint(-20, 80))
        return self._correction(exam, amendments=(amendment,), allow_unplaced=self._happens(0.5))

    def displace_exam(self):
        """Let the primary replace some of its rooms, which may close."""
        exam = self._pick(each for each in self._exams() if len(self._rooms_of(each)) >= ROOMS_MIN)
        rooms = self._some(self._rooms_of(exam), 1, ROOMS_MIN)
        changes = tuple(Change(*exam.key, room, None) for room in rooms)
        command = self._correction(exam, changes=changes, allow_unplaced=self._happens(0.7))
        # The server refuses a faculty's closure before the primary sees it.
        return command._replace(closes=rooms) if command.actor in OPERATORS and self._happens(0.5) else command

    def vacate_exam(self):
        """Release some or all of its rooms."""
        exam = self._pick(filter(self._rooms_of, self._exams()))
        rooms = self._choice([self._rooms_of(exam), self._some(self._rooms_of(exam))])
        return self._correction(exam, changes=tuple(Change(*exam.key, room, "") for room in rooms))

    def reschedule_exam(self):
        exam = self._pick(self._exams())
        times = {"dates": self._dates()} if exam.requirements.dates else {"hours": self._hours()}
        return self._correction(exam, amendments=(Amendment(*exam.key, **times),), allow_unplaced=self._happens(0.7))

    def amend_exam(self):
        exam, title = self._pick(self._exams()), self._text("Exam")
        details = self._some([("headcount", str(self._random.randint(50, 250))), ("title", title)])
        amendment = Amendment(*exam.key, details=tuple(sorted(details)), name=self._choice([None, title]))
        return self._correction(exam, amendments=(amendment,))

    def _exam_times(self, term):
        return {"dates": self._dates()} if self._campus.calendar(term) else {"hours": self._hours()}

    def _exams(self):
        return [booking for booking in self._bookings("confirmed") if booking.headcount]

    @staticmethod
    def _rooms_of(exam):
        return tuple(dict.fromkeys(exam.term.catalog.ids[placement.room] for placement in exam.placements))
