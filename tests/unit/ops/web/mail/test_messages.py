"""The recipients and contents of the messages about a range of events."""

from dataclasses import replace
from datetime import timedelta
from email import message_from_bytes, policy

import pytest

from ops.web.mail.messages import draft_messages
from ops.web.mail.relay import Draft, build_message
from projections.rooms.commands import (
    Amendment,
    Answer,
    Change,
    CloseTerm,
    CorrectPlacements,
    OpenTerm,
    Release,
    SetTermDates,
    SetTermRules,
)
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.catalog import Room
from projections.rooms.history.store import RequestHistory
from tests.unit.ops.web.mail.campus import ANA, CONFIG, FACULTY, LUIS, OLGA, OPERATOR, TERM, Campus, lines_of

CONTACT = "If this is a problem, contact Science."


@pytest.fixture
def campus():
    return Campus()


def test_message_about_a_booking_between_terms_does_not_name_its_year(campus):
    year = "Year 2026-08-31"
    campus.run(OpenTerm("open year", year, (Room("Ceiba", "classroom", "Main", 40),), OPERATOR))
    campus.run(SetTermDates("year dates", year, OPERATOR, "2026-08-31", "2027-08-29"))
    campus.run(SetTermRules("year rules", year, OPERATOR, "everyone"))
    campus.run(OpenTerm("open spring", "Spring", (Room("Ceiba", "classroom", "Main", 40),), OPERATOR))
    campus.run(SetTermDates("spring dates", "Spring", OPERATOR, "2027-01-18", "2027-05-07"))
    campus.ask(day="2027-01-12", term=year)
    [request] = campus.mail().values()
    assert lines_of(request)[:2] == ["Thesis defense", "When: January 12, 10:00–12:00"]


def test_request_approval_and_closure_reach_the_right_people(campus):
    campus.ask()
    [request] = campus.mail().values()
    assert request[:2] == ("science@example.edu", "Room request to answer: Thesis defense")
    booking = ["Thesis defense", "When: October 14, 10:00–12:00 (term 2026-2)"]
    assert lines_of(request)[:-1] == [*booking, "Where: Ceiba", "Requested by Ana."]
    [number] = [each.number for each in RequestHistory.of(campus.batches).pending_requests()]
    assert f"\nhttps://rooms.example.edu/solicitudes/{number}\n" in request.body

    campus.answer()
    [approval] = campus.mail().values()
    assert approval[:2] == ("ana@example.edu", "Room request approved: Thesis defense")
    assert lines_of(approval) == [*booking, "Where: Ceiba", "The request was approved."]

    campus.move("Thesis defense", closes=("Ceiba",))
    mail = campus.mail()
    assert list(mail) == [FACULTY, ANA]
    assert lines_of(mail[ANA]) == [*booking, "Nogal instead of Ceiba.", "Ceiba is closed then.", CONTACT]
    assert lines_of(mail[FACULTY]) == [*lines_of(mail[ANA])[:-1], "Changed by Olga Núñez.", "Reason: painting"]


def test_requester_learns_neither_the_author_nor_the_reason_of_a_swap(campus):
    campus.ask()
    campus.answer()
    campus.ask("Seminar", "Eva", "Nogal")
    campus.run(Answer("Seminar", 1, True, LUIS))
    campus.mail()
    swap = Change(1, "Thesis defense", "Ceiba", "Nogal"), Change(1, "Seminar", "Nogal", "Ceiba")
    campus.correct(reason="Eva cannot climb stairs", changes=swap)
    assert lines_of(campus.mail()[ANA])[2:] == ["Nogal instead of Ceiba.", CONTACT]


def expire(campus):
    campus.set_log_time("2026-09-09 10:00")
    campus.expire()


@pytest.mark.parametrize("language", ["en", "es"])
@pytest.mark.parametrize(
    ("end", "subject", "last_lines"),
    [
        (lambda campus: campus.answer(False, reason="exams"), "rejected", "was rejected.\nReason: exams"),
        (lambda campus: campus.correct(closes=("Ceiba",)), "rejected", "the room is closed.\nYou can request"),
        (lambda campus: campus.run(CloseTerm(TERM, OPERATOR, drops_meetings=True)), "rejected", "The term was closed"),
        (expire, "expired", "Nobody answered"),
    ],
)
def test_requester_hears_why_a_request_ended(campus, language, end, subject, last_lines):
    campus.ask()
    campus.mail()
    end(campus)
    [draft] = campus.mail(replace(CONFIG, language=language)).values()
    assert draft.address == "ana@example.edu"
    if language == "en":
        assert draft.subject == f"Room request {subject}: Thesis defense"
        assert last_lines in draft.body
    else:
        assert "Cuándo: 14 de octubre, 10:00–12:00" in draft.body


def test_approval_with_another_room_is_one_notice(campus):
    campus.ask()
    campus.answer()
    campus.move("Thesis defense", by=LUIS, reason="larger")
    [draft] = campus.mail().values()  # the faculty need not hear of a request that is already answered
    assert lines_of(draft)[2:] == [
        "Where: Nogal",
        "Nogal instead of Ceiba.",
        "The request was approved.",
        "Reason: larger",
    ]


def test_nobody_hears_of_their_own_actions(campus):
    ana = Attribution("Ana", PROXY, role="requester")
    campus.ask("Granted at once", room="Booth")
    campus.ask("Withdrawn", day="2026-10-15")
    campus.run(Answer("Withdrawn", 1, False, ana))
    campus.ask(name="LUIS")
    campus.answer(by=LUIS)
    campus.book_course()
    campus.move(by=LUIS)
    assert campus.mail() == {}
    campus.move(room="Nogal", to="Ceiba")
    campus.run(Release("Calculus", 1, FACULTY, "not offered"))
    assert campus.mail() == {}


def test_change_that_is_undone_in_the_same_range_causes_no_message(campus):
    campus.book_course()
    campus.move()
    campus.move(room="Nogal", to="Ceiba")
    assert campus.mail() == {}


def test_past_meetings_are_left_out(campus):
    campus.book_course()
    campus.set_log_time("2026-10-12 10:00")  # a Monday, at the end of the meeting
    campus.move(last="2026-10-12")
    assert campus.mail() == {}
    campus.move(room="Nogal", to="Booth", last="2026-10-12")
    campus.move(first="2026-10-19", last="2026-10-26")
    assert lines_of(campus.mail()[FACULTY])[1:3] == [
        "When: Mon 8:00–10:00, October 19 to December 14 (term 2026-2)",
        "Nogal instead of Ceiba, October 19 to 26.",
    ]


def test_meetings_that_are_left_without_a_room_are_named(campus):
    campus.book_course()
    days = {"first": "2026-10-12", "last": "2026-10-23"}
    campus.move(to=None, closes=("Ceiba", "Nogal", "Booth"), allow_unplaced=True, **days)
    assert lines_of(campus.mail()[FACULTY])[2:] == [
        "Calculus has no room on Mon 8:00–10:00, October 12 to 19 (2 meetings), because Ceiba is closed.",
        "Changed by Olga Núñez.",
        "Reason: painting",
        "Please find another room.",
    ]


def test_faculty_hears_of_an_enrollment_a_cancelled_meeting_and_a_release(campus):
    campus.book_course()
    campus.correct(amendments=(Amendment(1, "Calculus", 30),))
    campus.correct(amendments=(Amendment(1, "Calculus", cancels=True),), first="2026-10-12", last="2026-10-12")
    body = campus.mail()[FACULTY].body
    assert "30" in body
    assert "No longer meets October 12, 8:00–10:00, in Ceiba" in body
    campus.run(Release("Calculus", 1, OPERATOR, "not offered", attribution=OLGA))
    draft = campus.mail()[FACULTY]
    assert draft.subject == "Room booking cancelled: Calculus"
    assert lines_of(draft)[2:] == ["Where: Ceiba", "Cancelled by Olga Núñez.", "Reason: not offered"]


@pytest.mark.parametrize(("time", "recipients"), [("2026-12-01 10:00", [FACULTY]), ("2026-12-19 10:00", [])])
def test_closing_a_term_is_news_only_before_the_last_meeting(campus, time, recipients):
    campus.book_course()
    campus.set_log_time(time)
    campus.run(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    assert list(campus.mail()) == recipients


def add_break(campus):
    campus.run(
        SetTermDates("break", TERM, OPERATOR, pauses=(("2026-10-12", "2026-10-12", "Strike"),), attribution=OLGA)
    )


def test_new_term_dates_are_news_only_for_the_bookings_that_lose_meetings(campus):
    campus.book_course()
    campus.book_course("Physics", "TU 08:00-10:00")
    campus.ask()
    campus.mail()
    add_break(campus)
    [draft] = campus.mail().values()
    assert draft[:2] == ("science@example.edu", "No classes: October 12 (Strike)")
    assert lines_of(draft) == ["No classes: October 12 (Strike).", "", "The meetings of one booking were updated:"]


def test_new_term_dates_and_a_move_in_one_range_are_both_described(campus):
    campus.book_course()
    add_break(campus)
    campus.move()
    assert lines_of(campus.mail()[FACULTY])[4:6] == [
        "No longer meets October 12, 8:00–10:00, in Ceiba.",
        "Nogal instead of Ceiba, September 7 to December 14.",
    ]


def test_term_that_ends_early_cancels_a_series_unless_its_dates_are_restored(campus):
    campus.book_course()
    campus.set_log_time("2026-12-08 10:00")
    campus.run(SetTermDates("shorter", TERM, OPERATOR, last="2026-12-11"))
    campus.run(SetTermDates("as before", TERM, OPERATOR, last="2026-12-18"))
    assert campus.mail() == {}
    campus.run(SetTermDates("shorter again", TERM, OPERATOR, last="2026-12-11"))
    assert campus.mail()[FACULTY].subject == "Room booking cancelled: Calculus"


def test_later_events_do_not_change_the_messages_of_a_range(campus):
    campus.ask()
    campus.book_course()
    campus.move()
    mail = campus.mail()
    assert mail[FACULTY].subject == "Updates on 2 room bookings"
    campus.answer(False, reason="exams")
    campus.move(room="Nogal", to="Booth")
    campus.run(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    assert draft_messages(RequestHistory.of(campus.batches), CONFIG, 1, campus.sent_seq) == mail


@pytest.mark.parametrize(
    ("name", "address"),
    [
        ("Ana.O'Neil", "ana.o'neil@example.edu"),
        ("ana@example.org", "ana@example.org"),
        ("ana@example.edu, eva@example.org", None),
        ("eva@example.org,ana", None),
        ("Ana <eva@example.org>", None),
        ("Ana Ruiz", None),
        ("josé", None),
    ],
)
def test_name_gives_one_address_or_none(campus, name, address):
    campus.ask(name=name)
    campus.answer()
    assert [draft.address for draft in campus.mail().values()] == [address]


@pytest.mark.parametrize(
    "title",
    [
        "Tesis\r\nBcc: eva@example.org",
        "Tesis\u2028Bcc: eva@example.org\n\nbody",
        "=?utf-8?q?Tesis=0ABcc:_eva@example.org?=",
        "Cálculo, álgebra y diseño " * 7,
    ],
)
def test_title_adds_no_header(title):
    data = build_message(CONFIG, Draft("ana@example.edu", title, f"{title}\n"), (1,)).as_bytes()
    assert data.isascii()
    message, plain = message_from_bytes(data, policy=policy.default), Draft("ana@example.edu", "a", "b")
    assert message.keys() == build_message(CONFIG, plain, (1,)).keys()
    assert message["Subject"].replace("= ?", "=?").split() == title.split()
    assert message.get_content().split() == title.split()


def test_message_about_several_changes_names_all_their_authors(campus):
    campus.book_course()
    campus.move()
    amendments, sender = (Amendment(1, "Calculus", seats=7),), OLGA._replace(name="Berta")
    campus.do(CorrectPlacements("seats", TERM, OPERATOR, "enrollment", amendments=amendments, attribution=sender))
    assert "Changed by Olga Núñez, Berta." in lines_of(campus.mail()[FACULTY])


@pytest.mark.parametrize("needs_approval", [True, False])
def test_faculty_hears_of_a_requesters_cancellation_only_after_an_approval(campus, needs_approval):
    campus.ask(room="Ceiba" if needs_approval else "Booth")
    if needs_approval:
        campus.answer()
    campus.mail()
    campus.run(Release("Thesis defense", 1, FACULTY, "ill", attribution=Attribution("Ana", PROXY, role="requester")))
    subjects = {name: draft.subject for name, draft in campus.mail().items()}
    assert subjects == ({FACULTY: "Room booking cancelled: Thesis defense"} if needs_approval else {})


def test_message_is_relevant_until_its_last_changed_meeting_ends():
    campus = Campus()
    campus.book_course()
    campus.mail()
    campus.move(first="2026-09-07", last="2026-09-14")
    assert campus.mail()["faculty:1"].relevant_for_s == timedelta(days=13).total_seconds()
    campus.ask(day="2026-09-03")
    assert campus.mail()["faculty:1"].relevant_for_s == timedelta(days=2, hours=2).total_seconds()
