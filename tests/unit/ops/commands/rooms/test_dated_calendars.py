"""Calendars of part-term courses, listed dates, changes from today and released sections."""

from datetime import date

import pytest

from ops.config.time_zone import set_display_zone
from ops.services.calendars.calendar_files import render_dated_calendar, render_feed_calendar, render_weekly_calendar
from ops.services.calendars.calendar_sections import find_feed_subject, select_feed_sections, select_sections
from projections.rooms.commands import Release
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.history.store import RequestHistory
from tests.unit.ops.commands.rooms.calendar_parser import displayed_meetings, events_of
from tests.unit.rooms import ruled_campus, spring_campus
from tests.unit.rooms.spring_campus import FROM_TODAY, OPERATOR, TERM, TODAY, SpringCampus, on


@pytest.fixture(autouse=True)
def madrid():
    set_display_zone("Europe/Madrid")
    yield
    set_display_zone(None)


def dated(campus, **filters):
    return events_of(render_dated_calendar([select_sections(RequestHistory.of(campus.batches), TERM, **filters)]))


def weekly(campus):
    sections = select_sections(RequestHistory.of(campus.batches), TERM)
    return events_of(render_weekly_calendar(sections, date(2027, 1, 1), date(2027, 12, 31)))


def feed(campus, room):
    terms = select_feed_sections(RequestHistory.of(campus.batches), "room", room)
    return events_of(render_feed_calendar(terms, room).content)


def release(campus, name):
    return campus.do(Release(name, 1, OPERATOR, "ended", since=TODAY))


CHANGES = {
    "enrollment that fits": lambda campus: campus.amend("algebra", FROM_TODAY, seats=18),
    "move": lambda campus: campus.move("algebra", "A1", "A2", FROM_TODAY),
    "move of one meeting": lambda campus: campus.move("algebra", "A1", "A2", on("2027-03-15")),
    "new hours": lambda campus: campus.amend("algebra", FROM_TODAY, hours=parse_meeting_times(["MO 07:00-09:00"])),
    "cancelled meeting": lambda campus: campus.amend("algebra", on("2027-03-15"), cancels=True),
    "rescheduled meeting": lambda campus: campus.amend("algebra", on("2027-03-15"), dates=(("2027-03-16", 540, 600),)),
    "private detail": lambda campus: campus.amend("algebra", FROM_TODAY, details=(("note", "keys"),)),
    "release": lambda campus: release(campus, "algebra"),
}


@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_change_from_today_leaves_past_events_identical_and_updates_imported_files(change):
    campus = SpringCampus()
    campus.book("algebra", seats=15)
    before, imported = dated(campus), weekly(campus)
    batches_before = len(campus.batches)
    change(campus)
    assert len(campus.batches) > batches_before, "the change was refused"

    def past(events):
        return {uid: event for uid, event in events.items() if event["DTSTART"] < TODAY.replace("-", "")}

    assert len(past(before)) == 3
    assert past(dated(campus)) == past(feed(campus, "A1")) == past(before)
    for uid, event in weekly(campus).items():
        if uid not in imported or int(event["SEQUENCE"]) > int(imported[uid]["SEQUENCE"]):
            imported[uid] = event
    assert [f"{start}:00 {room}" for start, room in displayed_meetings(imported)] == campus.meetings("algebra")
    assert [(start[:5], room) for start, room in displayed_meetings(dated(campus))] == [
        (meeting[:5], meeting[-2:]) for meeting in campus.meetings("algebra")
    ]


@pytest.mark.parametrize(
    ("fields", "starts"),
    [
        ({"first": "2027-03-09", "last": "2027-03-30"}, ["03-15 08", "03-29 08"]),
        (
            {"hours": (), "dates": (("2027-03-15", 480, 600), ("2027-03-22", 540, 660), ("2027-03-30", 480, 540))},
            ["03-15 08", "03-22 09", "03-30 08"],
        ),
    ],
)
def test_part_term_course_and_listed_dates_have_only_their_own_meetings(fields, starts):
    campus = SpringCampus()
    campus.book("seminar", **fields)
    assert [start for start, _ in displayed_meetings(weekly(campus))] == starts
    assert [start[:5] for start, _ in displayed_meetings(dated(campus))] == [start[:5] for start in starts]


def test_file_cancels_the_meetings_of_a_released_section_and_feed_omits_them():
    campus = SpringCampus()
    campus.book("algebra")
    release(campus, "algebra")
    cancelled = [event for event in dated(campus).values() if event.get("STATUS") == "CANCELLED"]
    assert [(event["DTSTART"][4:8], event["SEQUENCE"]) for event in cancelled] == [
        ("0315", "1"),
        ("0329", "1"),
        ("0405", "1"),
    ]
    assert [event["DTSTART"][4:8] for event in feed(campus, "A1").values()] == ["0222", "0301", "0308"]


def test_feed_shows_the_title_and_no_other_detail():
    campus = SpringCampus()
    campus.book("algebra", details=(("instructor", "Noether"), ("title", "Rings")))
    events = feed(campus, "A1").values()
    assert {event["SUMMARY"] for event in events} == {"Sistemas algebra: Rings"}
    assert "Noether" not in str(list(events))


def test_meeting_that_starts_in_the_skipped_hour_keeps_its_length():
    campus = SpringCampus()
    campus.book("observatory", hours=(), dates=(("2027-03-28", 150, 195),))
    [event] = dated(campus).values()
    assert (event["DTSTART"], event["DTEND"]) == ("20270328T013000Z", "20270328T021500Z")


def test_calendar_of_a_joined_room_has_the_meetings_in_it_and_in_its_parts(monkeypatch):
    rooms = [Room(name, "classroom", "A", 30) for name in ("A1", "A2")]
    joined = Room("A1+A2", "classroom", "A", 60, parts=("A1", "A2"))
    monkeypatch.setattr(spring_campus, "ROOMS", Catalog.in_given_order([*rooms, joined]))
    campus = SpringCampus()
    campus.book("large", seats=55)
    campus.book("small", hours=parse_meeting_times(["TU 08:00-10:00"]), seats=20)
    assert find_feed_subject(RequestHistory.of(campus.batches), "room", "a1+a2", [TERM]) == "A1+A2"
    assert {event["LOCATION"] for event in feed(campus, "A1+A2").values()} == {"A1\\, A2", "A1"}


def test_a_feed_omits_a_term_while_it_is_being_prepared():
    campus = ruled_campus.RuledCampus(open_to="operators")
    assert (
        campus.book("exam", ruled_campus.on(ruled_campus.NEXT_WEEK), ruled_campus.REGISTRAR, "A1").status == "ACCEPTED"
    )
    assert not feed(campus, "A1")
    campus.set_rules(open_to="faculties")
    assert len(feed(campus, "A1")) == 1
