"""A booking whose meetings were all cancelled occupies nothing, also in a term that lacks some weekdays."""

from datetime import date

from ops.services.bookings.booking_editor import build_exact_amendment
from projections.rooms.commands import ACCEPTED, Reserve, SetTermDates
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requested_dates import without_meetings
from projections.rooms.domain.requirements import Requirements
from tests.property.bookings.campus import FACULTY, OPERATOR, Campus

TERM = "exams"
MONDAY, FRIDAY = "2027-03-01", "2027-03-05"
MONDAYS = Requirements(hours=parse_meeting_times(["MO 08:00-10:00"]))


def book(campus, name):
    answer, _ = campus.send(Reserve(name, FACULTY, "F", 1, "P", TERM, 1, 0, fit=MONDAYS, accept=True))
    assert answer.status == ACCEPTED
    return answer.classrooms


def test_cancelling_every_meeting_frees_the_room_in_a_term_of_five_days():
    campus = Campus(date(2027, 2, 1))
    campus.send(SetTermDates("dates", TERM, OPERATOR, MONDAY, FRIDAY, ()))
    rooms = book(campus, "cancelled")

    booked = campus.booking("cancelled").requirements
    amendment = build_exact_amendment((FACULTY, "cancelled"), booked, without_meetings(booked, campus.calendar(TERM)))
    campus.send(campus.correction(TERM)._replace(amendments=(amendment,), exact=True))

    assert book(campus, "next") == rooms
    assert campus.restored().machines[campus.machine.name].to_plain() == campus.machine.to_plain()
