"""Meetings of a class without a room can be cancelled, and stay cancelled. The campus audits every event."""

from datetime import date

import pytest

from ops.text.translations import get_translations
from ops.web.mail.notice_texts import describe_notice
from projections.rooms.commands import (
    UNKNOWN_TRANSACTION,
    Amendment,
    Change,
    CorrectPlacements,
    OpenTerm,
    Release,
    Reserve,
    SetTermDates,
)
from projections.rooms.directory.format_levels import SEVENTH_LEVEL, SIXTH_LEVEL
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.catalog import Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.origin import origin_of_answer
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.taken_dates import Substitute
from projections.rooms.queries.notices import find_notices
from tests.property.bookings.campus import OPERATOR, Campus

TERM = "spring"
MONDAYS = [(f"2033-03-{day:02}", 480, 600) for day in (7, 14, 21, 28)]
WEEKLY = Requirements(hours=parse_meeting_times(["MO 08:00-10:00"]))
LISTED = Requirements(dates=tuple(MONDAYS))


def send(campus, command):
    return campus.send(command, is_recorded=False)[0]


def request(name, requirements, **options):
    return Reserve(name, 1, "F1", 1, "P1", TERM, 1, 0, False, requirements._replace(group=name), accept=True, **options)


def campus_with_denial(requirements=WEEKLY, level=SEVENTH_LEVEL):
    campus = Campus(date(2033, 3, 1), level)
    send(campus, OpenTerm("open", TERM, (Room("Ash", "classroom", "North", 40),), OPERATOR))
    send(campus, SetTermDates("dates", TERM, OPERATOR, "2033-03-07", "2033-04-01"))
    send(campus, request("rival", WEEKLY))
    send(campus, request("denied", requirements))
    return campus


def cancellation(day="2033-03-14"):
    amendments = (Amendment(1, "denied", cancels=True),)
    return CorrectPlacements("cancel", TERM, OPERATOR, "ill", amendments=amendments, first=day, last=day)


def days_of(campus, name):
    [booking] = campus.history.bookings_with_id(name)
    return [meeting.day.day for meeting in booking.dated_times(Times.of(booking.hours)).occurrences()]


def answer_to_denial(campus, requirements, **options):
    origin = origin_of_answer(campus.history.bookings_with_id("denied")[0].number)
    return request("placed", requirements._replace(origin=origin), attribution=Attribution("ana", COMMAND), **options)


def faculty_mail(campus):
    history = campus.history
    [notice] = find_notices(history, history.seq, history.seq)["faculty:1"]
    lines = describe_notice(history, notice, history.moment(history.seq), get_translations("en"), is_personal=False)
    return "\n".join(lines)


@pytest.mark.parametrize("requirements", [WEEKLY, LISTED], ids=["weekly", "listed"])
@pytest.mark.parametrize("taken", [(), MONDAYS[1:2], MONDAYS[1:3]], ids=["free", "taken then", "taken later too"])
def test_the_class_is_placed_without_its_cancelled_meeting(requirements, taken):
    campus = campus_with_denial(requirements)
    send(campus, cancellation())
    assert days_of(campus, "denied") == [7, 21, 28]
    assert send(campus, request("denied", requirements)).status == "DENIED", "a retry has the original meetings"
    send(campus, Release("rival", 1, OPERATOR, "online"))
    if taken:
        send(campus, request("talk", Requirements(dates=tuple(taken))))
    placement = answer_to_denial(campus, requirements, planned="Ash", elsewhere=tuple(map(Substitute, taken)))
    assert [send(campus, placement).status for _ in range(2)] == ["ACCEPTED", "ACCEPTED"]
    assert days_of(campus, "placed") == [7, 21, 28]


def test_a_log_at_level_6_gets_no_amendment_of_a_denial():
    campus = campus_with_denial(level=SIXTH_LEVEL)
    assert send(campus, cancellation()).code == UNKNOWN_TRANSACTION


@pytest.mark.parametrize(
    "fields",
    [
        {"amendments": (Amendment(1, "denied", seats=5),)},
        {"amendments": (Amendment(1, "denied", seats=5),), "exact": True},
        {"amendments": (Amendment(1, "denied", hours=parse_meeting_times(["TU 08:00-10:00"])),), "exact": True},
        {"changes": (Change(1, "denied", "", "Ash"),)},
    ],
)
def test_nothing_else_of_a_denial_can_change(fields):
    assert send(campus_with_denial(), cancellation()._replace(**fields)).code == UNKNOWN_TRANSACTION


def test_the_faculty_is_told_of_the_cancellation():
    campus = campus_with_denial()
    send(campus, cancellation())
    assert "March 14" in faculty_mail(campus)


def test_mail_names_the_class_of_an_exam():
    campus = campus_with_denial()
    details = (("class_booking", str(campus.history.bookings_with_id("rival")[0].number)),)
    send(campus, request("exam", Requirements(dates=(("2033-03-15", 480, 600),), details=details)))
    send(campus, Release("exam", 1, OPERATOR, "postponed"))
    assert "Exam for P1 rival" in faculty_mail(campus)
