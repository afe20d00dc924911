"""Pages, calendars, mail and chat show a class that was booked around taken dates as one booking."""

from datetime import date

import pytest

from ops.chat.bootstrap import ChatLocation
from ops.services.bookings.denials import may_undo_placement
from ops.services.calendars.calendar_sections import PERSON, ROOM, select_feed_sections
from ops.services.imports.term_for_import import inherit_denied_row_origin
from ops.text.translations import get_translations
from ops.web.chat.room_announcer import ANNOUNCED_TYPES, RoomAnnouncer
from ops.web.mail.messages import draft_messages
from ops.web.views.personal_week import PersonalWeek
from ops.web.views.room_map import RoomMapBuilder
from projections.rooms.commands import Reserve
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.periods import Times
from projections.rooms.domain.requirements import Requirements
from projections.rooms.domain.taken_dates import Substitute
from projections.rooms.queries.dated_schedule import DatedSchedule
from projections.rooms.queries.former_meetings import ScheduleReader
from projections.rooms.queries.notices import find_notices
from tests.laws.campus import TERM
from tests.laws.laws import MAIL
from tests.unit.ops.taken_dates import (
    ANA,
    DATES,
    chemistry,
    empty_campus,
    import_around_taken_dates,
    row,
    run,
    send,
    take_dates,
)
from tests.unit.ops.web.dated_site import Site, listed_events, set_clock  # noqa: F401

pytestmark = pytest.mark.slow

ENGLISH = get_translations("en")
HOURS = parse_meeting_times(["TU 10:00-12:00", "TH 10:00-12:00"])
REQUEST = Reserve("chemistry", 1, "Science", 0, "Chemistry", TERM, 1, 0, accept=True)._replace(
    fit=Requirements(seats=150, hours=HOURS, group="A", accounts=(ANA,)),
    planned="Hall",
    elsewhere=(Substitute(("2035-09-11", 600, 720)), Substitute(("2035-09-27", 600, 720), "Annex")),
)


@pytest.fixture
def campus():
    with empty_campus() as campus:
        yield campus


@pytest.fixture
def site(campus, tmp_path):
    return Site(campus.driver, tmp_path)


@pytest.fixture
def booking(campus):
    """Book the class without an import."""
    take_dates()
    campus.driver.do(REQUEST)
    return chemistry(campus)


def test_booking_page_has_one_entry_and_no_undo_link(site, booking):
    url = f"/solicitudes/{booking.number}"
    text = site.text(url)
    assert f"Hall was booked. {DATES}: its room is taken on some dates." in text
    assert "for section A, every week on Tuesday and Thursday 10:00–12:00." in text
    assert "/deshacer" not in site.get(url)


def test_log_page_refuses_the_undo_and_offers_no_link(site, booking):
    seq = booking.confirmed_seq + 1
    assert f"/registro/{seq}/deshacer" not in site.get(f"/registro?evento={seq}")
    assert "cannot be undone alone. Cancel the booking" in site.get(f"/registro/{seq}/deshacer", 409)


@pytest.mark.parametrize("query", ["", "aula=Hall", "aula=Annex", "fecha=2035-09-04", "fecha=2035-10-09"])
def test_log_page_has_one_line(site, booking, query):
    assert {seq for seq in listed_events(site, query) if seq >= booking.number} == {booking.confirmed_seq}
    assert "September 4 and September 6" not in site.text(f"/registro?{query}")


def test_log_page_lists_the_correction_among_corrections(site, booking):
    assert booking.confirmed_seq + 1 in listed_events(site, "tipo=corrected")


def test_room_found_for_a_denied_row_can_be_taken_back(campus):
    run("room", "close", "Hall", "Annex", "--reason", "building work")
    send(row())
    denial = chemistry(campus)
    run("room", "reopen", "Hall", "Annex", "--reason", "done")
    take_dates()
    campus.driver.do(inherit_denied_row_origin(campus.history, denial.number, 1, REQUEST))
    assert may_undo_placement(campus.history, chemistry(campus))


def test_timetable_shows_no_meeting_as_changed(campus, booking):
    schedule = DatedSchedule(
        campus.history, TERM, booking.term.catalog, booking.calendar, ScheduleReader(date(2035, 8, 20))
    )
    days = [meeting.day for meeting in booking.dated_times(Times.of(HOURS)).occurrences()]
    shown = [meeting for day in days for meeting in schedule.meetings_of_requests([booking.number], day)]
    assert [meeting.change for meeting in shown] == [None] * 12


@pytest.mark.parametrize(("kind", "name"), [(ROOM, "Hall"), (ROOM, "Annex"), (PERSON, ANA)])
def test_feed_has_one_version(campus, booking, kind, name):
    [term] = select_feed_sections(campus.history, kind, name)
    [section] = term.sections
    assert [(version.hours, version.stamp.sequence) for version in section.versions] == [(booking.hours, 0)]


def test_lecturers_week_has_the_rooms_by_date(campus, booking):
    week = PersonalWeek(campus.history, ANA, date(2035, 9, 24), ENGLISH)
    entries = week.entries()
    assert [(entry.rooms, entry.note) for entry in entries] == [("Hall", ""), ("Annex", "")]


def test_chat_has_one_message(site, booking):
    site.read_log()
    location = ChatLocation(site.config, site.directory, site.directory)
    announcer = RoomAnnouncer(site.follower, RoomMapBuilder(site.follower, site.config), location)
    events = site.follower.log.events(types=ANNOUNCED_TYPES, after=booking.number)
    [message] = (text for event in events for text in announcer._announcements_by_group(event, ENGLISH).values())
    assert message.endswith(f"{DATES}: its room is taken on some dates.")


def test_first_booking_sends_no_mail(campus, booking):
    assert find_notices(campus.history, booking.number, campus.history.seq) == {}
    assert find_notices(campus.history, booking.confirmed_seq + 1, campus.history.seq) == {}


def test_first_import_sends_no_mail(campus):
    booking = import_around_taken_dates(campus)
    assert find_notices(campus.history, booking.number, campus.history.seq) == {}


def test_mail_about_a_further_class_has_its_rooms_by_date(campus):
    lab = row(hours="Fr 8-10", students=20, room="Elm")
    send(lab)
    take_dates()
    first_seq = campus.history.seq + 1
    send(lab, row())
    [(recipient, draft)] = draft_messages(campus.history, MAIL, first_seq, campus.history.seq).items()
    assert recipient == f"owner:{ANA}"
    assert [line.strip() for line in draft.body.splitlines() if "Where" in line] == [
        "Where: Hall, September 4 to 6, September 13 to 25 and October 2 to 11",
        "Where: Annex, September 27",
        "Where: no room, September 11",
    ], draft.body
