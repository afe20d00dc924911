"""The mail to instructors, and to the staff of a faculty without a mailbox."""

from dataclasses import replace
from datetime import date

import pytest

from ops.services.bookings.booking_editor import BookingEditor
from ops.services.bookings.meetings import MeetingChoice
from projections.rooms.commands import (
    Amendment,
    Change,
    CloseTerm,
    CorrectPlacements,
    Release,
    SetTermDates,
    SetTermRules,
)
from projections.rooms.directory.events import PersonRemoved, RolesAssigned
from projections.rooms.domain.attribution import PROXY, Attribution
from projections.rooms.domain.origin import Origin
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from tests.unit.ops.web.mail.campus import CONFIG, FACULTY, OPERATOR, TERM, Campus, lines_of
from tests.unit.rooms.directory.office import grant

EVA, TOM = "eva@example.edu", "tom@math.example.edu"
MONDAY = {"first": "2026-10-12", "last": "2026-10-12"}
NO_MAILBOX = replace(CONFIG, faculties={})


@pytest.fixture
def campus():
    campus = Campus()
    campus.book_course(accounts=(EVA, "guest@notexample.edu", TOM))
    campus.book_course("Physics", "MO 10:00-12:00", accounts=(EVA,))
    campus.book_course("Art", "TU 10:00-12:00", accounts=("other@example.edu",))
    assert campus.mail() == {}
    return campus


def mail_of(campus, config=NO_MAILBOX, people=None):
    drafts = campus.mail(config, people).values()
    by_address = {draft.address: draft for draft in drafts}
    assert len(by_address) == len(drafts)
    return by_address


def test_restored_meetings_are_announced_in_one_message(campus):
    campus.correct(amendments=(Amendment(1, "Calculus", cancels=True),), first="2026-10-12")
    assert list(mail_of(campus)) == [EVA, TOM]
    history = RequestHistory.of(campus.batches)
    [booking] = history.bookings_with_id("Calculus")
    editor = BookingEditor(booking.to_state(), CorrectPlacements("restore", TERM, OPERATOR, "a mistake"))
    choice = MeetingChoice(booking.number, date(2026, 10, 12), 8 * 60, includes_later=True)
    command = choice.restore_in(history, editor).command
    campus.correct(amendments=command.amendments, changes=command.changes, exact=True)
    assert "Now meets Mon 8:00–10:00, October 12 to" in mail_of(campus)[TOM].body


def test_closed_room_gives_each_instructor_one_message(campus):
    changes = Change(1, "Calculus", "Ceiba", ""), Change(1, "Physics", "Ceiba", "Nogal")
    campus.correct(changes=changes, closes=("Ceiba",), reason="police inquiry", **MONDAY)
    mail = mail_of(campus)
    assert list(mail) == [EVA, TOM]
    assert mail[TOM].subject == "No room for Calculus"
    assert lines_of(mail[TOM])[2:] == [
        "Calculus has no room on Monday, October 12, 8:00–10:00, because Ceiba is closed.",
        "Ask Science for another room.",
    ]
    assert "Nogal instead of Ceiba, October 12.\nCeiba is closed then." in mail[EVA].body
    assert not any(word in mail[EVA].body for word in ("@", "police", "Olga"))

    campus.move(first="2026-10-19")
    draft = mail_of(campus, replace(NO_MAILBOX, language="es"))[TOM]
    assert draft.subject == "Reserva de aula modificada: Calculus"
    assert "Calculus no tiene aula (lunes" in draft.body


def test_only_changed_meetings_are_news(campus):
    campus.correct(amendments=(Amendment(1, "Calculus", 30, details=(("note", "a"),)),))
    assert mail_of(campus) == {}
    campus.correct(amendments=(Amendment(1, "Calculus", details=(("note", "secret"),)),), reason="a secret")
    campus.move()
    assert "secret" not in mail_of(campus)[EVA].body


def test_both_instructors_hear_of_a_handover_but_not_its_reason(campus):
    campus.correct(amendments=(Amendment(1, "Physics", accounts=(TOM,)),), first="2026-12-07", reason="a secret")
    mail = mail_of(campus)
    assert [draft.subject for draft in mail.values()] == ["Your teaching has changed: Physics"] * 2
    when, contact = "Mon 10:00–12:00, December 7 to 14 (term 2026-2)", "If this is a problem, contact Science."
    assert lines_of(mail[EVA]) == ["Physics", f"You no longer teach: {when}", contact]
    assert lines_of(mail[TOM]) == ["Physics", f"You now teach: {when}", "Where: Ceiba", contact]


def test_former_and_removed_instructors_get_nothing(campus):
    campus.correct(amendments=(Amendment(1, "Calculus", accounts=(EVA,)),))
    assert list(mail_of(campus)) == [TOM]
    campus.move()
    assert campus.change(PersonRemoved(EVA), actor=OPERATOR) == "ACCEPTED"
    assert mail_of(campus) == {}


def test_changes_before_publication_are_no_news(campus):
    campus.run(SetTermDates("not begun", TERM, OPERATOR, first="2026-09-03"))
    campus.mail()
    campus.run(SetTermRules("hide", TERM, OPERATOR, "operators"))
    campus.move()
    campus.run(SetTermRules("show", TERM, OPERATOR, "everyone"))
    assert mail_of(campus) == {}


def test_cancellation_reaches_the_faculty_and_the_other_instructor(campus):
    amendments, eva = (Amendment(1, "Calculus", cancels=True),), Attribution(EVA, PROXY, role="requester")
    campus.run(CorrectPlacements("c", TERM, FACULTY, "surgery", amendments=amendments, attribution=eva, **MONDAY))
    mail = mail_of(campus, people={"luis": (FACULTY,)})
    assert list(mail) == ["luis@example.edu", TOM]
    assert all("No longer meets October 12, 8:00–10:00" in draft.body for draft in mail.values())
    assert [("surgery" in draft.body, EVA in draft.body) for draft in mail.values()] == [(True, True), (False, False)]


def test_notice_of_a_closed_term_links_to_a_page_that_instructors_can_open(campus):
    campus.run(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    assert f"{CONFIG.url}/mi-semana\n" in mail_of(campus)[TOM].body


def test_holiday_is_named_once(campus):
    campus.run(SetTermDates("break", TERM, OPERATOR, pauses=(("2026-10-12", "2026-10-12", "Strike"),)))
    mail = mail_of(campus, CONFIG)
    assert list(mail) == ["science@example.edu", EVA, TOM]
    for draft in mail.values():
        assert (draft.subject, draft.body.count("Strike")) == ("No classes: October 12 (Strike)", 1)
    assert "of 2 bookings" in mail["science@example.edu"].body


@pytest.mark.parametrize(
    ("hours", "subjects"), [("MO 10:00-12:00", []), ("WE 10:00-12:00", ["Room booking changed: Physics I"])]
)
def test_booking_that_an_import_replaces_is_not_reported_as_cancelled(campus, hours, subjects):
    [old] = RequestHistory.of(campus.batches).bookings_with_id("Physics")
    campus.run(Release("Physics", 1, OPERATOR, "replaced", by_import=True))
    origin = Origin(Requirements(), replaces=(old.confirmed_seq,)).to_stored()
    campus.book_course("Physics I", hours, accounts=(EVA,), origin=origin)
    assert [draft.subject for draft in mail_of(campus).values()] == subjects


def test_request_names_its_note_its_break_and_its_deadline(campus):
    campus.run(SetTermDates("break", TERM, OPERATOR, pauses=(("2026-10-14", "2026-10-14", "Strike"),)))
    campus.ask(details=(("note", "Two guests"),))
    note, term_break, deadline = lines_of(campus.mail()[FACULTY])[-3:]
    assert (note, term_break) == ("Note: Two guests", "The request falls in a break: Strike.")
    assert "before it expires on September 8" in deadline


def test_request_without_a_mailbox_reaches_the_coordinators_or_else_the_operators(campus):
    people = {"olga": (OPERATOR,), "arts@example.edu": ("faculty:2",)}
    campus.add(grant("Luis", FACULTY))
    campus.ask()
    assert list(mail_of(campus, people=people)) == ["olga@example.edu"]
    campus.add(grant(EVA, FACULTY))
    assert campus.change(RolesAssigned(TOM, (FACULTY,)), actor=OPERATOR) == "ACCEPTED"
    campus.ask("Seminar", room="Nogal")
    assert list(mail_of(campus, people=people)) == [EVA, TOM]
