"""What the primary accepts from an instructor, and who may set accounts or create a personal feed."""

from datetime import date

import pytest

from ops.services.bookings.booking_editor import BookingEditor
from projections.rooms.audit.checker import check_rooms
from projections.rooms.commands import Amendment, Change, Release, SetTermRules
from projections.rooms.directory.events import GrantCreated, RolesAssigned
from projections.rooms.directory.grants import FEED, PERSON
from projections.rooms.domain.instructor_accounts import InvalidAccounts, parse_accounts
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.history.store import RequestHistory
from tests.unit.ops.web.mail.campus import FACULTY, LUIS, OPERATOR, TERM, Campus
from tests.unit.rooms.decisions.instructor_commands import BASE, BY_EVA, EVA, TOM, amend, book
from tests.unit.rooms.directory.office import grant, holder_of
from tests.unit.rooms.driver import with_format_level
from tests.unit.rooms.personal_meetings import personal_meetings

CANCEL = amend(cancels=True)
OTHER_CHANGES = {
    "a colleague's meeting": amend("Physics", cancels=True),
    "also a colleague's meeting": CANCEL._replace(
        amendments=CANCEL.amendments + amend("Physics", cancels=True).amendments
    ),
    "two meetings": amend(cancels=True, last="2026-10-19"),
    "all later meetings": amend(cancels=True, last=""),
    "an ended meeting": amend(cancels=True, first="2026-08-31", last="2026-08-31"),
    "also seats": amend(cancels=True, seats=5),
    "also details": amend(cancels=True, details=(("title", "Mine"),)),
    "also accounts": amend(cancels=True, accounts=(EVA, TOM)),
    "accounts": amend(accounts=()),
    "name": BASE._replace(amendments=(Amendment(1, "Calculus", name="Mine"),)),
    "another date": amend(dates=(("2026-10-13", 480, 600),)),
    "a shorter meeting": amend(dates=(("2026-10-12", 540, 600),)),
    "another room": BASE._replace(changes=(Change(1, "Calculus", "Ceiba", "Nogal"),)),
    "also a closure": CANCEL._replace(closes=("Nogal",)),
    "a release": Release("Calculus", 1, FACULTY, "", attribution=BY_EVA),
}


@pytest.fixture
def campus():
    campus = Campus()
    campus.book_course(accounts=(EVA,))
    campus.book_course("Physics", "MO 10:00-12:00", accounts=(TOM,))
    return campus


def refusal_of(campus, command):
    count, result = len(campus.batches), campus.do(command)
    assert len(campus.batches) == count
    return getattr(result.reason, "code", result.code)


def editor_of(campus, name):
    [booking] = RequestHistory.of(campus.batches).bookings_with_id(name)
    return BookingEditor(booking.to_state(), BASE)


@pytest.mark.parametrize(
    "times",
    [
        Requirements(hours=parse_meeting_times(["TU 08:00-10:00"])),
        Requirements(hours=parse_meeting_times(["TU 07:00-08:00", "TU 08:00-10:00"])),
        Requirements(dates=(("2026-10-13", 480, 600),)),
        Requirements(dates=(("2026-10-13", 480, 600), ("2026-10-15", 480, 600))),
    ],
)
def test_instructor_cancels_one_meeting(campus, times):
    campus.run(book(times._replace(accounts=(EVA, TOM))))
    editor = editor_of(campus, "Lab")
    selected = editor.select_meeting(date(2026, 10, 13), 480)
    command = selected.cancel()
    with_seats = command._replace(amendments=(command.amendments[0]._replace(seats=5),))
    assert refusal_of(campus, with_seats) == "FORBIDDEN"
    assert campus.do(command) == campus.do(command)
    assert set(editor.meetings) ^ set(editor_of(campus, "Lab").meetings) == {selected.occurrence}
    campus.verify()


@pytest.mark.parametrize("name", OTHER_CHANGES)
def test_primary_refuses_every_other_change_and_the_audit_would_report_it(campus, monkeypatch, name):
    assert refusal_of(campus, OTHER_CHANGES[name]) == ("PAST_LOCKED" if name == "an ended meeting" else "FORBIDDEN")
    monkeypatch.setattr("projections.rooms.machine.decide_under_rules", lambda *values: values[-3](*values[-2:]))
    campus.run(OTHER_CHANGES[name])
    assert check_rooms(campus.batches)


def test_instructor_cannot_restore_a_meeting_or_shorten_the_series(campus):
    assert refusal_of(campus, amend(cancels=True, first="2026-12-14", last="")) == "FORBIDDEN"
    campus.run(CANCEL._replace(transaction_id="first"))
    assert refusal_of(campus, editor_of(campus, "Calculus").restore_meeting(date(2026, 10, 12))) == "FORBIDDEN"


def test_meeting_cannot_be_cancelled_once_it_has_begun(campus):
    campus.set_log_time("2026-10-12 08:00")
    assert refusal_of(campus, CANCEL) == "PAST_LOCKED"


def test_term_must_be_open_to_everyone(campus):
    campus.run(SetTermRules("close", TERM, OPERATOR, "faculties"))
    assert refusal_of(campus, CANCEL) == "TERM_NOT_OPEN"


@pytest.mark.parametrize("open_to", ["operators", "faculties"])
@pytest.mark.parametrize("published", [True, False])
def test_teaching_gives_access_while_the_term_is_published(campus, open_to, published):
    campus.run(SetTermRules("close", TERM, OPERATOR, open_to, published=published))
    assert RequestHistory.of(campus.batches).teaches_in_open_term(EVA) == published


def test_class_passes_to_another_instructor(campus):
    campus.correct(LUIS, amendments=(Amendment(1, "Calculus", accounts=(TOM,)),))
    assert refusal_of(campus, CANCEL) == "FORBIDDEN"
    history = RequestHistory.of(campus.batches)
    assert [len(history.bookings_of_instructor(account)) for account in (EVA, TOM)] == [0, 2]


def test_requester_cannot_set_accounts(campus):
    requirements = Requirements(dates=(("2026-10-13", 480, 600),), accounts=(TOM,))
    assert refusal_of(campus, book(requirements, planned="Booth", attribution=BY_EVA)) == "FORBIDDEN"
    campus.ask("Talk", EVA, "Booth")
    assert refusal_of(campus, amend("Talk", "", "", accounts=(TOM,))) == "FORBIDDEN"


def test_accounts_are_validated_and_no_part_of_a_retry(campus):
    assert refusal_of(campus, book(Requirements(accounts=("Eva",)))) == "BAD_FIELD"
    assert campus.do(book(Requirements(accounts=(EVA,)))) == campus.do(book(None))


def feed(secret, name=EVA, subject=PERSON):
    return GrantCreated(grant(secret, kind=FEED, subject=subject, creator=EVA)._replace(name=name))


@pytest.mark.parametrize("by_link", [True, False])
def test_person_has_one_feed_of_their_own(campus, by_link):
    campus.change(RolesAssigned(EVA, ("requester",)), actor=OPERATOR)
    eva = holder_of(campus.add(grant("Eva@example.edu", "requester"))) if by_link else BY_EVA._replace(role="")
    results = [campus.change(feed(secret), eva) for secret in ("old", "new", "new", "old")]
    assert results == ["ACCEPTED", "ACCEPTED", "ACCEPTED", "INVALID_GRANT"]
    assert campus.change(feed("other", TOM), eva) == "FORBIDDEN"
    if by_link:
        assert campus.change(feed("room", subject="room"), eva) == "FORBIDDEN"
    assert (campus.directory.personal_feed(EVA), campus.directory.grant_counts[FEED]) == (feed("new").grant, 1)
    campus.verify()


def test_audit_reports_accounts_and_personal_feeds_before_level_3():
    campus = Campus()
    campus.book_course()
    campus.change(feed("new"))
    campus.run(book(Requirements(accounts=(EVA,))))
    campus.run(amend(first="", last="", accounts=(EVA,))._replace(attribution=LUIS))
    violations = check_rooms(with_format_level(campus.batches, 2))
    assert sum("precedes format level 3" in violation.sentence for violation in violations) == 3


@pytest.mark.parametrize(
    "text",
    [
        f"{TOM}; EVA@example.edu;",
        f"{EVA}\n{TOM}\xa0{EVA}",
        f"mailto:{EVA} / {TOM}",
        f'{EVA}, "Ruiz, Tom" <{TOM}>',
        f"Eva <{EVA}>\nTom <{TOM}>",
    ],
)
def test_accounts_are_read_as_people_type_them(text):
    assert parse_accounts(text) == (EVA, TOM)


@pytest.mark.parametrize(
    "text", ["eva", "eva ruiz@example.edu", "eva@example,edu", " ".join(f"{n}{EVA}" for n in range(51))]
)
def test_other_texts_are_not_accounts(text):
    with pytest.raises(InvalidAccounts):
        parse_accounts(text)


def test_instructor_cannot_cancel_a_colleagues_meeting_and_the_audit_would_report_it(campus, monkeypatch):
    substitute = Amendment(1, "Calculus", accounts=(TOM,), assignments=())
    campus.correct(amendments=(substitute,), first="2026-10-12", last="2026-10-12")
    campus.run(amend(cancels=True, first="2026-10-19", last="2026-10-19")._replace(transaction_id="own"))
    campus.verify()
    assert refusal_of(campus, CANCEL) == "FORBIDDEN"
    monkeypatch.setattr("projections.rooms.machine.decide_under_rules", lambda *values: values[-3](*values[-2:]))
    campus.run(CANCEL)
    assert "of their own" in str(check_rooms(campus.batches))


def test_substitute_takes_a_meeting_that_moves_in_the_same_amendment(campus):
    move = Amendment(1, "Calculus", dates=(("2026-10-13", 480, 600),), accounts=(TOM,), assignments=())
    campus.correct(amendments=(move,), first="2026-10-12", last="2026-10-12")
    meetings = personal_meetings(RequestHistory.of(campus.batches), TOM)
    assert [meeting.day for meeting, booking in meetings if booking.name == "Calculus"] == [date(2026, 10, 13)]
