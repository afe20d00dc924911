"""Queries in a term with rules. They must not take a requester's request for a short hold or for a course."""

from datetime import date

from ops.services.calendars.calendar_sections import select_sections
from projections.rooms.domain.meeting_times import hour_texts, parse_meeting_times
from projections.rooms.history.columns import CONFIRMED
from projections.rooms.history.latency import LatencyReadModel
from projections.rooms.queries.shortfalls import RemedyKind, remedies_for_lost_room
from projections.rooms.queries.timetable import titles_of_courses, weekly_timetable
from tests.unit.rooms.ruled_campus import TERM, RuledCampus, weekly


def test_a_request_joins_the_timetable_when_it_is_approved_and_never_joins_a_course():
    campus = RuledCampus()
    campus.book("class", weekly("MO 08:00-10:00"))
    campus.ask("talk", program="Algebra")
    assert len(weekly_timetable(campus.history, TERM)) == 1
    campus.answer("talk")
    history = campus.history
    assert len(weekly_timetable(history, TERM)) == 2
    assert list(titles_of_courses(history.bookings(TERM, (CONFIRMED,)))) == ["Algebra"]
    assert len(weekly_timetable(history, TERM, program="Algebra")) == 1
    assert len(select_sections(history, TERM, program="Algebra").sections) == 1


def test_latency_reports_leave_out_requests():
    campus, model = RuledCampus(), LatencyReadModel()
    campus.book("class", weekly("MO 08:00-10:00"))
    campus.ask("approved")
    campus.answer("approved")
    campus.ask("expires", room="A2")
    campus.set_log_time("2031-04-01 08:00")
    campus.expire()
    for batch in campus.batches:
        model.apply_batch(batch)
    assert [row.transaction_id for row in model.requests.values()] == ["class"]


def test_suggested_times_lie_within_the_opening_hours():
    campus = RuledCampus(hours=parse_meeting_times(["MO 08:00-10:00", "MO 15:00-17:00"]))
    for name in "abc":
        campus.book(name, weekly("MO 08:00-10:00", seats=20))
    remedies = remedies_for_lost_room(campus.history, campus.booking("c").number, date(2031, 3, 12))
    other_times = [hour_texts(remedy.hours) for remedy in remedies if remedy.kind == RemedyKind.OTHER_TIME]
    assert other_times == [["MO 15:00-17:00"]]
