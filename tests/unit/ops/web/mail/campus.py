"""A term that is open to everyone, and the mail about it."""

from nodes.config.mail import MailConfig
from ops.web.mail.messages import draft_messages
from projections.rooms.commands import (
    Answer,
    Change,
    CorrectPlacements,
    OpenTerm,
    Reserve,
    SetTermDates,
    SetTermRules,
)
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.directory.office import Office

TERM, OPERATOR, FACULTY = "2026-2", "operator:local", "faculty:1"
OLGA, LUIS = Attribution("Olga Núñez", PROXY, role=OPERATOR), Attribution("Luis", PROXY, role=FACULTY)
CONFIG = MailConfig(
    "smtp.example.edu:587",
    "rooms@example.edu",
    "https://rooms.example.edu",
    domain="example.edu",
    language="en",
    faculties={1: "science@example.edu"},
)
ANA = "owner:ana"


class Campus(Office):
    def __init__(self):
        super().__init__()
        self.set_log_time("2026-09-01 10:00")
        rooms = tuple(Room(name, "classroom", "Main", 40) for name in ("Ceiba", "Nogal", "Booth"))
        self.run(OpenTerm("open", TERM, rooms, OPERATOR))
        self.run(SetTermDates("dates", TERM, OPERATOR, "2026-08-31", "2026-12-18"))
        self.run(SetTermRules("rules", TERM, OPERATOR, "everyone", without_approval=("Booth",)))
        self.sent_seq = 0

    def run(self, command):
        count = len(self.batches)
        answer = self.do(command)
        assert len(self.batches) > count, answer

    def ask(self, title="Thesis defense", name="Ana", room="Ceiba", day="2026-10-14", term=TERM, **values):
        requirements = Requirements(dates=((day, 600, 720),), **values)
        request = Reserve(title, 1, "Science", 0, title, term, 1, 0, fit=requirements, planned=room, by_name=True)
        self.run(request._replace(attribution=Attribution(name, PROXY, role="requester")))

    def answer(self, accept=True, by=LUIS, reason=""):
        self.run(Answer("Thesis defense", 1, accept, by, reason))

    def book_course(self, name="Calculus", hours="MO 08:00-10:00", **values):
        requirements = Requirements(20, hours=parse_meeting_times([hours]), **values)
        fields = {"fit": requirements, "planned": "Ceiba", "by_name": True, "accept": True}
        self.run(Reserve(name, 1, "Science", 0, name, TERM, 1, 0, **fields))

    def correct(self, by=OLGA, reason="painting", **fields):
        self.run(CorrectPlacements(f"c{len(self.batches)}", TERM, by.role, reason, attribution=by, **fields))

    def move(self, name="Calculus", room="Ceiba", to="Nogal", **fields):
        self.correct(changes=(Change(1, name, room, to),), **fields)

    def mail(self, config=CONFIG, people=None):
        """Return the messages about the events since the last call."""
        history = RequestHistory.of(self.batches)
        first_seq, self.sent_seq = self.sent_seq + 1, history.seq
        return draft_messages(history, config, first_seq, history.seq, people)


def lines_of(draft):
    """Return the lines about the first booking, without its link."""
    return draft.body.partition("\nhttps://")[0].splitlines()
