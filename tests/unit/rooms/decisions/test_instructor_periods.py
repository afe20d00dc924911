"""Periods of instructors that a program sent, which need not be in the order in which Aulario writes them."""

from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from tests.unit.ops.web.mail.campus import Campus
from tests.unit.rooms.decisions.instructor_commands import EVA, TOM, amend, book


def test_instructors_cancellation_passes_the_audit_whatever_the_order_of_the_periods():
    campus, hours = Campus(), parse_meeting_times(["TU 08:00-10:00", "TH 08:00-10:00"])
    periods = (TOM, hours[2:], 0), (EVA, hours[:2], 0)
    campus.run(book(Requirements(hours=hours, accounts=(EVA, TOM), assignments=periods)))
    campus.run(amend("Lab", "2026-10-13", "2026-10-13", cancels=True))
    campus.verify()
