"""A public calendar is a subscription: its events are revised in place, and reveal only visible changes."""

import pytest
from icalendar import Calendar

from ops.services.calendars.calendar_files import render_feed_calendar
from ops.services.calendars.calendar_sections import PROGRAM, ROOM, select_feed_sections
from projections.rooms.commands import CloseTerm, OpenTerm, PlacementChange, Release
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.history.store import RequestHistory
from tests.unit.rooms.spring_campus import FROM_TODAY, OPERATOR, ROOMS, TERM, TODAY, on
from tests.web.imported_campus import opened_imported_campus
from tests.web.student_campus import StudentCampus, parse

ALGEBRA = "Algebra A"


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 09:00")


@pytest.fixture
def campus(tmp_path):
    """Algebra meets in A1 on three Mondays before today, and on March 15, March 29 and April 5."""
    campus = StudentCampus(tmp_path)
    campus.add(ALGEBRA, "MO 08:00-10:00")
    return campus


def sequences(campus):
    return [event["SEQUENCE"] for event in campus.events(ALGEBRA)]


def calendars(campus):
    subjects = {"grupo": ALGEBRA}, {"programa": "Algebra"}, {"aula": "A1"}, {"aula": "A2"}
    return [campus.get("/semana.ics", **subject) for subject in subjects]


def test_week_offers_a_subscription_its_address_and_a_download(campus):
    path = "/horario/semana.ics?grupo=Algebra+A"
    for host in ("localhost", "127.0.0.1:8000"):
        offer = parse(campus.get("/semana", {"host": host}, grupo=ALGEBRA, fecha=TODAY)).find("#subscription")
        assert offer.link("Subscribe")["href"] == f"webcal://{host}{path}"
        assert offer.value("Link to the calendar") == f"http://{host}{path}"
        assert offer.link("Download")["href"] == f"{path}&completo=si"


def test_https_site_has_a_button_for_each_reading_of_webcal(campus):
    path = "/horario/semana.ics?grupo=Algebra+A"
    offer = parse(campus.site.send("/horario/semana?grupo=Algebra+A", scheme="https")).find("#subscription")
    assert offer.link("Subscribe on iPhone, iPad or Mac")["href"] == f"webcal://localhost{path}"
    assert offer.link("Subscribe on Android or Windows")["href"] == f"webcals://localhost{path}"


def test_events_have_the_uids_of_release_0_10(campus):
    campus.move(ALGEBRA, "A1", "A2", FROM_TODAY)
    assert campus.events(ALGEBRA)[-1]["UID"] == "241efb8b-3aa9788a-20270405-1"


def test_sequence_rises_only_for_the_meetings_whose_time_or_room_changed(campus):
    uids = [event["UID"] for event in campus.events(ALGEBRA)]
    campus.amend(ALGEBRA, FROM_TODAY, hours=parse_meeting_times(["MO 14:00-16:00"]))
    assert sequences(campus) == [0, 0, 0, 1, 1, 1]
    campus.move(ALGEBRA, "A1", "A2", on("2027-03-29"))
    assert sequences(campus) == [0, 0, 0, 1, 2, 1]
    campus.undo()
    assert sequences(campus) == [0, 0, 0, 1, 3, 1]
    campus.amend(ALGEBRA, on("2027-04-05"), cancels=True)
    notice = campus.events(ALGEBRA)[-1]
    assert (notice["SEQUENCE"], notice["STATUS"]) == (2, "CANCELLED")
    assert (notice["UID"], notice["SUMMARY"]) == (uids[-1], f"Cancelada / Cancelled: {ALGEBRA}")
    campus.undo()
    assert sequences(campus) == [0, 0, 0, 1, 3, 3]
    assert [event["UID"] for event in campus.events(ALGEBRA)] == uids


def test_sequence_rises_when_a_meeting_loses_its_room_or_the_room_is_renamed(campus):
    campus.correct(changes=(PlacementChange(1, ALGEBRA, "A1", ""),), allow_unplaced=True, **on("2027-03-15"))
    campus.move(ALGEBRA, "A1", "A2", on("2027-03-29"))
    rooms = tuple(room._replace(id="B2") if room.id == "A2" else room for room in ROOMS.rooms)
    campus.do(OpenTerm("rename", TERM, rooms, OPERATOR, renamed=(("A2", "B2"),)))
    assert [(event["LOCATION"], event["SEQUENCE"]) for event in campus.events(ALGEBRA)[3:]] == [
        ("Sin aula / No room", 1),
        ("B2 (A)", 2),
        ("A1", 0),
    ]


def test_secret_feeds_agree_that_a_meeting_has_no_room(campus):
    def locations(kind, name):
        feed = render_feed_calendar(select_feed_sections(RequestHistory.of(campus.batches), kind, name), name).content
        return [event.get("LOCATION") for event in Calendar.from_ical(feed).walk("VEVENT")]

    campus.correct(changes=(PlacementChange(1, ALGEBRA, "A1", ""),), allow_unplaced=True, **on("2027-03-15"))
    assert locations(PROGRAM, "Algebra") == ["A1", "A1", "A1", "Sin aula / No room", "A1", "A1"]
    assert locations(ROOM, "A1") == ["A1"] * 5


def test_meetings_that_a_later_break_removes_stay_as_cancelled_events(tmp_path):
    with opened_imported_campus(tmp_path) as campus:
        campus.run("term", "dates", "T", "--pause", "2035-09-04 Holiday")
        campus.import_rows("41872,Physics,01,25,Tu 10-12", "40355,Physics,02,99,Tu 14-16")
        campus.run("term", "dates", "T", "--pause", "2035-09-04 Holiday", "--pause", "2035-09-18 Strike")
        secret = render_feed_calendar(select_feed_sections(campus.campus.history, PROGRAM, "Physics"), "Physics")
        for text in (campus.get("/semana.ics", programa="Physics").text, secret.content):
            notices = [event for event in Calendar.from_ical(text).events if "STATUS" in event]
            assert [(f"{event.start:%F}", event["SUMMARY"]) for event in notices] == [
                ("2035-09-18", "Cancelada / Cancelled: Physics 01"),
                ("2035-09-18", "Cancelada / Cancelled: Physics 02"),
            ]


@pytest.mark.parametrize(
    ("change", "undo", "day"),
    [
        (("--exchange", "2035-09-17", "2035-09-18"), ("--drop-exchange", "2035-09-17"), "2035-09-18"),
        (("--pause", "2035-09-25 Strike"), ("--drop-pause", "2035-09-25"), "2035-09-25"),
    ],
    ids=["exchange", "break"],
)
def test_feeds_follow_new_dates_that_are_undone(tmp_path, change, undo, day):
    def feeds_after(*options):
        campus.run("term", "dates", "T", *options)
        secret = render_feed_calendar(select_feed_sections(campus.campus.history, PROGRAM, "Physics"), "Physics")
        texts = campus.get("/semana.ics", programa="Physics").text, secret.content
        events = [event for text in texts for event in Calendar.from_ical(text).events]
        return {event["UID"]: event for event in events if f"{event.start:%F}" == day}

    with opened_imported_campus(tmp_path) as campus:
        campus.run("term", "dates", "T", "--pause", "2035-09-17 Holiday")
        campus.import_rows("41872,Physics,01,25,Mo 10-12", "40355,Physics,02,25,Tu 14-16")
        changed = feeds_after(*change)
        undone = feeds_after(*undo)
    assert changed and undone.keys() == changed.keys()
    for uid, event in undone.items():
        assert ("STATUS" in event) != ("STATUS" in changed[uid])
        assert event["SEQUENCE"] > changed[uid]["SEQUENCE"]


def test_sequence_continues_when_a_cancelled_class_is_booked_again(campus):
    campus.move(ALGEBRA, "A1", "A2", on("2027-03-29"))
    before = campus.events(ALGEBRA)[4]
    campus.do(Release(ALGEBRA, 1, OPERATOR, "by mistake"))
    campus.add(ALGEBRA, "MO 08:00-10:00", transaction_id="again")
    after = campus.events(ALGEBRA)[4]
    assert (after["UID"], after["LOCATION"]) == (before["UID"], "A1")
    assert after["SEQUENCE"] > before["SEQUENCE"]


def test_calendar_does_not_reveal_the_history_of_a_draft(tmp_path):
    def publish_after(name, rooms, time):
        campus = StudentCampus(tmp_path / name)
        campus.publish(False)
        campus.add(ALGEBRA, "MO 08:00-10:00")
        for old, new in rooms:
            campus.move(ALGEBRA, old, new, {})
        campus.set_log_time(f"2027-03-09 {time}")
        campus.publish()
        return campus

    direct = publish_after("direct", [("A1", "A2")], "08:00")
    indirect = publish_after("indirect", [("A1", "A3"), ("A3", "A2")], "08:05")
    assert calendars(direct) == calendars(indirect)
    stamps = {(event["SEQUENCE"], f"{event['DTSTAMP'].dt:%F}") for event in direct.events(ALGEBRA)}
    assert stamps == {(0, "2027-03-09")}


def test_class_that_only_a_draft_had_is_unknown(campus):
    campus.publish(False)
    campus.add("Secret A", "TU 08:00-10:00")
    campus.do(Release("Secret A", 1, OPERATOR, "dropped"))
    campus.publish()
    assert campus.get("/semana.ics", grupo="Secret A").status == 404


def test_only_a_client_with_the_current_tag_gets_a_304(campus):
    def poll(tag):
        return campus.get("/semana.ics", {"if-none-match": tag}, grupo=[ALGEBRA, "Gone"])

    first = poll("")
    assert (poll(first.etag).status, poll(f"W/{first.etag}").status, poll(first.etag).text) == (304, 304, "")
    assert poll("") == first
    campus.move(ALGEBRA, "A1", "A2", on("2027-03-29"))
    assert poll(first.etag).status == 200


def test_subscription_keeps_a_closed_term_for_a_year_and_continues_in_the_next(campus, monkeypatch):
    campus.add("Soil A", "WE 14:00-16:00", seats=90)
    campus.correct(dismisses=((1, "Soil A"),))
    assert {event["STATUS"] for event in campus.events("Soil A")} == {"CANCELLED"}
    past_events = campus.events(ALGEBRA)[:3]
    campus.set_log_time("2027-03-10 12:00")
    campus.do(CloseTerm(TERM, OPERATOR, drops_meetings=True))
    monkeypatch.setenv("AULARIO_NOW", "2028-03-09")
    assert campus.events(ALGEBRA) == past_events
    monkeypatch.setenv("AULARIO_NOW", "2028-03-10")
    assert campus.events(ALGEBRA) == []
    campus.set_dates("summer", "2027-06-07", "2027-06-11")
    campus.add(ALGEBRA, "MO 08:00-10:00", term="summer", transaction_id="summer")
    assert [f"{event.start:%F}" for event in campus.events(ALGEBRA, "Soil A")] == ["2027-06-07"]


def test_names_from_the_address_stay_text(campus):
    name = "x\r\nBEGIN:VEVENT\r\nSUMMARY:Injected;\r\nEND:VEVENT"
    calendar = Calendar.from_ical(campus.get("/semana.ics", grupo=[ALGEBRA, name]).text)
    assert {event["SUMMARY"] for event in calendar.walk("VEVENT")} == {ALGEBRA}


def uids(campus, **subject):
    return {event["UID"] for event in campus.events(**subject) if "STATUS" not in event}


def test_twin_gets_uids_of_its_own_and_keeps_them(campus):
    first = uids(campus, aula="A1")
    campus.move(ALGEBRA, "A1", "A2", {})
    campus.add(ALGEBRA, "MO 08:00-10:00", transaction_id="twin")
    twin = uids(campus, aula="A1")
    assert (uids(campus, aula="A2"), len(twin - first)) == (first, 6)
    assert uids(campus, programa="Algebra") == first | twin
    campus.do(Release(ALGEBRA, 1, OPERATOR, "merged"))
    assert uids(campus, programa="Algebra") == twin


def test_uids_outlast_the_renaming_of_the_first_room(campus):
    before = uids(campus, programa="Algebra")
    rooms = tuple(room._replace(id="B1") if room.id == "A1" else room for room in ROOMS.rooms)
    campus.do(OpenTerm("rename", TERM, rooms, OPERATOR, renamed=(("A1", "B1"),)))
    assert uids(campus, programa="Algebra") == before


def test_uids_do_not_reveal_the_room_that_a_draft_had_first(tmp_path):
    def publish(name, first_room):
        campus = StudentCampus(tmp_path / name)
        campus.publish(False)
        campus.add(ALGEBRA, "MO 08:00-10:00", needs=(first_room,))
        campus.amend(ALGEBRA, {}, needs=("A3",))
        campus.publish()
        return uids(campus, aula="A3")

    assert publish("one", "A1") == publish("other", "A2") != set()
