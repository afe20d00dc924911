"""Commands that book and amend classes with instructors."""

from projections.rooms.commands import Amendment, CorrectPlacements, Reserve
from projections.rooms.domain.attribution import PROXY, Attribution
from tests.unit.ops.web.mail.campus import FACULTY, TERM

EVA, TOM = "eva@example.edu", "tom@example.edu"
BY_EVA = Attribution("Eva@example.edu", PROXY, role="requester")
BASE = CorrectPlacements("change", TERM, FACULTY, "", attribution=BY_EVA)


def amend(name="Calculus", first="2026-10-12", last="2026-10-12", **values):
    return BASE._replace(first=first, last=last, amendments=(Amendment(1, name, **values),))


def book(requirements, **fields):
    return Reserve("Lab", 1, "Science", 0, "Lab", TERM, 1, 0, fit=requirements, by_name=True, accept=True, **fields)
