"""What the booking form and a booking's page show. `tests/web/test_booking.py` submits them."""

import re
from html import unescape

import pytest

from nodes.rooms import principals
from ops.cluster.sign_in_codes import create_sign_in_code
from ops.config.directory import config_in_force
from ops.config.time_zone import now
from ops.services.bookings.book import build_request
from ops.services.plans import Actor
from ops.text.translations import get_translations
from ops.web.authentication import UserSessions
from ops.web.views.booking_form import FIELDS, BookingForm
from ops.web.views.booking_limits import BookingLimits
from projections.rooms.commands import Change, CloseTerm, OpenTerm, Release
from projections.rooms.domain.catalog import OwningFaculty, Room
from projections.rooms.domain.meeting_times import parse_meeting_times
from projections.rooms.domain.term_rules import EVERYONE, FACULTY_ROLE, REQUESTER_ROLE, TermRules
from projections.rooms.history.store import RequestHistory
from projections.rooms.queries.availability import Availability
from tests.unit.ops.commands.rooms.spring_changes import select
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock
from tests.unit.rooms.spring_campus import OPERATOR, TERM, TODAY, SpringCampus, on

FORM = "/pedir/aula?id=1&fecha=2027-03-15&desde=09:00&hasta=11:00"


@pytest.fixture
def campus():
    """Return a campus on which `course` has room A1 on Mondays from 8 to 10."""
    campus = SpringCampus()
    campus.book("course", seats=15, details=(("instructor", "Noether <i>"), ("title", "Rings")))
    return campus


@pytest.fixture
def site(campus, tmp_path):
    return Site(campus, tmp_path)


def panel(campus, day="2027-03-15", step=""):
    history = RequestHistory.of(campus.batches)
    [row] = history.rows_with_id("course")
    return f"/reunion{step}?solicitud={history.decided[row]}&fecha={day}&hora=08:00"


def offered(html):
    return re.findall(r'type="radio" name="(?:aula|destino)" value="([^"]+)"', html)


@pytest.mark.parametrize(
    ("query", "rooms"),
    [
        ("", ["A2", "A3"]),
        ("&desde=10:00", ["A1", "A2", "A3"]),
        ("&personas=41", ["A3"]),
        ("&personas=61", []),
        ("&necesita=piano", []),
        ("&repetir=semanal", ["A3"]),
        ("&repetir=semanal&ultimo=2027-03-29", ["A2", "A3"]),
        ("&repetir=quincenal", ["A2", "A3"]),
        ("&fecha=2027-03-16&repetir=laborables&ultimo=2027-03-29", ["A2", "A3"]),
    ],
)
def test_form_lists_and_counts_the_rooms_that_are_free_for_everything_entered(campus, site, query, rooms):
    campus.correct(closes=("A2",), **on("2027-04-05"))
    free_rooms, _, _ = site.get(FORM + query).partition('id="nearly-free"')
    assert offered(free_rooms) == rooms
    assert ("No", "One", "2", "3")[len(rooms)] + " suitable room" in site.text(FORM + query)


def test_form_suggests_the_nearest_times_if_no_room_is_free(campus, site):
    campus.book("large", hours=parse_meeting_times(["MO 09:30-12:05"]), seats=60)
    assert re.findall(r'name="sugerida" value="([^"]+)"', site.get(f"{FORM}&personas=50")) == [
        "07:30-09:30",
        "09:00-09:30",
        "12:15-14:15",
    ]


@pytest.mark.parametrize(
    ("repetition", "days"),
    [
        ("", ["03-09"]),
        ("semanal", ["03-09", "03-16", "03-30"]),
        ("quincenal", ["03-09"]),
        ("laborables", [f"03-{day:02}" for day in (9, 10, 11, 12, 15, 16, 17, 18, 19, 29, 30)]),
    ],
)
def test_form_books_the_chosen_room_on_the_dates_that_it_shows(campus, cluster, repetition, days):
    values = dict.fromkeys(FIELDS, "") | {"titulo": "Defense", "contacto": "Ana", "aula": "a3", "personas": "5"}
    values |= {"fecha": "2027-03-09", "desde": "23:00", "hasta": "00:00", "repetir": repetition, "ultimo": "2027-03-30"}
    history = RequestHistory.of(campus.batches)
    availability = Availability.of(history, TERM)
    form = BookingForm(
        values | {"id": "event"}, 1, availability, BookingLimits(None, FACULTY_ROLE, now()), get_translations("en")
    )
    assert not form.errors
    actor = Actor.with_key(principals.program(1))
    request, _ = build_request(lambda: history, config_in_force(cluster), actor, form.to_booking(TERM))
    options = {"fit": request.fit, "planned": request.planned, "planned_only": request.planned_only}
    campus.reserve("event", request.classrooms, request.labs, term=TERM, accept=True, **options)
    assert campus.meetings("event") == [f"{day} 23:00 A3" for day in days]
    assert [f"{meeting.day:%m-%d}" for meeting in form.meetings] == days
    assert dict(request.fit.details) == {"title": "Defense", "contact": "Ana"}

    assert campus.reserve("rival", 1, 0, term=TERM, accept=True, **options).code == "NOT_FREE"
    campus.correct(closes=("A3",), changes=(Change(1, "event", "A3", None),))
    assert campus.meetings("event") == [f"{day} 23:00 A1" for day in days]


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("&aula=A1&repetir=semanal", "A1 is not free at this time on March 15, March 29 and April 5."),
        ("&aula=A2&personas=50&necesita=piano", "A2 has only 40 seats. A2 does not have piano."),
        ("&aula=A2&desde=06:00&hasta=07:00&fecha=2027-03-22", "March 22 is in the break “Spring break”."),
        ("&aula=A1&desde=06:00&hasta=07:00", "20 seats · free until 8:00"),
        ("&aula=Z9", "This term has no room Z9."),
        ("&fecha=2027-03-09", "March 9 is in the past."),
        ("&fecha=2207-05-01", "May 1, 2207 is more than 5 years ahead"),
        ("&fecha=15/3", "Enter a date such as"),
        ("&hasta=08:00", "The end must be after the start."),
        ("&desde=09:07", "in steps of five minutes"),
        ("&personas=many", "Enter a whole number"),
        ("&repetir=semanal&ultimo=2027-03-01", "The last day, March 1, 2027, is before the first day"),
        ("&necesita=A, pianno", "No room has pianno."),
        ("&necesita=A1, A2", "No room has A1 and A2."),
        ("&personas=61", "The largest suitable room has 60 seats."),
        ("&revisar=1", "Choose a room. Nothing was booked."),
    ],
)
def test_form_explains_its_input(site, query, message):
    assert message in site.text(FORM + query)


@pytest.mark.parametrize(
    ("query", "count"),
    [
        ("", "are 2 classrooms"),
        ("&puestos=50", "is one classroom"),
        ("&puestos=61", "No room is free"),
        ("&necesita=A1", "No room is free"),
    ],
)
def test_general_form_counts_only_rooms_that_the_request_could_get(site, query, count):
    assert count in site.text(f"/pedir?id=1&cuando=Mon 8-10{query}")


def test_general_form_counts_a_joined_room_if_its_parts_are_too_small(campus, site):
    rooms = [Room(name, "classroom", "J", 30) for name in ("J1", "J2")]
    campus.do(OpenTerm("open", "fall", (*rooms, Room("J12", "classroom", "J", 60, parts=("J1", "J2"))), OPERATOR))
    assert "is one classroom" in site.text("/pedir?id=1&periodo=fall&puestos=50")
    assert "are 2 classrooms" in site.text("/pedir?id=1&periodo=fall&puestos=30")


def test_form_selects_the_faculty_for_which_the_room_is_kept(campus, tmp_path):
    rooms = Room("J1", "classroom", "J", 30), Room("K1", "classroom", "K", 50, kept_for=(OwningFaculty(2, "Law"),))
    campus.do(OpenTerm("open", "fall", rooms, OPERATOR))
    campus.set_dates("fall", "2027-09-06", "2027-12-10")
    site, form = Site(campus, tmp_path, faculties=2), f"{FORM}&fecha=2027-09-07"
    assert '<option value="2" selected>' in site.get(f"{form}&aula=K1")
    assert "50 seats · kept for Law" in site.text(f"{form}&aula=K1")
    assert " selected>" not in site.get(f"{form}&aula=J1")
    assert "K1 is reserved for Law." in site.text(f"{form}&aula=K1&facultad=1")
    assert "Every suitable room is reserved" in site.text(f"{form}&personas=50")


def test_panel_shows_the_meeting_and_its_history(campus, site):
    campus.move("course", "A1", "A2", on("2027-03-15"))
    campus.amend("course", on("2027-03-29"), cancels=True)
    text = site.text(panel(campus)).replace("\N{WORD JOINER}", "")
    assert "Sistemas course in A2 Rings" in text
    assert "Lecturer Noether <i> Monday, March 15, 8:00–10:00 A2, 40 seats · 15 people" in text
    assert "Monday, March 29 8:00–10:00 cancelled" in text
    assert re.search(r"No longer meets March 29.+Undo A2 instead of A1, March 15\..+A1 was booked\.", text)
    assert "This meeting was cancelled. Restore" in site.text(panel(campus, "2027-03-29"))
    assert "which is in the break “Spring break”" in site.text(panel(campus, "2027-03-22"))
    assert "This and all later" not in site.text(panel(campus, "2027-04-05"))


@pytest.mark.parametrize(
    "ending", [Release("course", 1, OPERATOR, "ended", since=TODAY), CloseTerm(TERM, OPERATOR, drops_meetings=True)]
)
def test_panel_of_an_ended_booking_shows_past_meetings_and_offers_no_change(campus, site, ending):
    campus.set_log_time(TODAY)
    campus.do(ending)
    text = site.text(panel(campus, "2027-03-08")).replace("\N{WORD JOINER}", "")
    assert "Monday, March 8, 8:00–10:00 A1, 20 seats" in text
    assert "Cancel…" not in text
    site.get(panel(campus, "2027-03-08", "/cancelar"), 403)


def test_move_offers_the_rooms_that_are_free_for_the_selected_meetings(campus, site):
    campus.correct(closes=("A2",), **on("2027-04-05"))
    assert offered(site.get(panel(campus, step="/mover"))) == ["A2", "A3"]
    assert offered(site.get(panel(campus, step="/mover") + "&alcance=siguientes")) == ["A3"]


def test_new_time_asks_for_a_room_if_the_own_room_is_taken(campus, site):
    campus.book("other", hours=parse_meeting_times(["MO 10:00-11:00"]), seats=15)
    html = site.get(panel(campus, step="/horario") + "&vista=1&desde=09:00&hasta=11:00")
    assert "A1 is not free at the new time" in html
    assert offered(html) == ["A2", "A3"]


@pytest.mark.parametrize(
    ("query", "message"),
    [
        ("", "already meets at this time"),
        ("&dia=2027-03-23", "is in the break"),
        ("&dia=2027-03-29&desde=09:00", "would have two meetings at once"),
        ("&alcance=siguientes&desde=09:00", "Choose at least one weekday."),
    ],
)
def test_invalid_new_time_is_explained(campus, site, query, message):
    assert message in site.get(f"{panel(campus, step='/horario')}&vista=1{query}", 400)


def test_booking_without_meetings_is_shown_as_cancelled_and_needs_no_decision(campus, site):
    url = panel(campus)
    campus.do(select(campus, "02-22 08", later=True).cancel())
    assert "Sistemas course was cancelled" in site.text(url)
    assert "To decide" not in site.text("/hoy")
    assert site.classes("A1", "2027-03-15") == []
    number = re.search(r"solicitud=(\d+)", url)[1]
    for path in ("/solicitudes", f"/solicitudes/{number}"):
        assert "ancelled" in site.text(path)
        assert "no room" not in re.sub(r"<option.*?</option>", "", site.get(path))  # the filter lists every result
    assert f"/registro/{site.follower.history.seq}/deshacer?volver=%2Fsolicitudes" in site.get(f"/solicitudes/{number}")
    assert "cancelled" in site.text("/aulas?fecha=2027-03-15").lower()


@pytest.mark.parametrize(("person", "offers_changes"), [("faculty:1", True), ("program:1/*", False)])
def test_changes_are_offered_only_with_the_key_of_the_faculty(campus, site, person, offers_changes):
    campus.move("course", "A1", "A2", on("2027-03-29"))
    code = create_sign_in_code(site.directory, person)
    site.headers["cookie"] = f"aulario-http={UserSessions(site.config, site.directory).sign_in(code)}"
    text = site.text(panel(campus))
    assert ("Cancel…" in text, "Undo" in text) == (offers_changes, offers_changes)
    site.get(panel(campus, step="/mover"), 200 if offers_changes else 403)
    site.get(panel(campus, step="/horario"), 200 if offers_changes else 403)


def test_navigation_opens_the_short_form_unless_the_term_is_allocated_by_the_week(campus, site, tmp_path):
    assert '<a href="/pedir/aula"' in site.get("/hoy")
    assert site.redirect("/pedir/aula").startswith("/pedir/aula?fecha=2027-03-10&desde=10:00&hasta=11:00&id=")
    (tmp_path / "weekly").mkdir()
    weekly_site = Site(SpringCampus(), tmp_path / "weekly")
    weekly_site.campus.book("all-week", hours=())
    assert weekly_site.redirect("/pedir/aula") == "/pedir"


def test_term_without_dates_links_to_the_filled_in_general_form(campus, site):
    campus.do(OpenTerm("open", "fall", (Room("J1", "classroom", "J", 30),), OPERATOR))
    html = site.get("/pedir/aula?periodo=fall&aula=J1&fecha=2027-03-16&desde=14:00&hasta=15:00")
    url = unescape(re.search(r'href="([^"]+)">Request a room for every week', html)[1])
    assert "necesita=J1" in url
    assert "Every week: Tue 14:00–15:00" in site.text(f"{url.replace('+', ' ')}&id=1")


@pytest.mark.parametrize(("role", "rooms"), [(FACULTY_ROLE, ["A3", "A2"]), (REQUESTER_ROLE, [])])
@pytest.mark.parametrize("chosen", ["", "A2\tA3"])
def test_only_staff_can_combine_rooms(campus, role, rooms, chosen):
    values = dict.fromkeys(FIELDS, "") | {"fecha": "2027-03-15", "desde": "09:00", "hasta": "10:00", "personas": "90"}
    availability = Availability.of(RequestHistory.of(campus.batches), TERM)
    limits = BookingLimits(TermRules(open_to=EVERYONE), role, now())
    form = BookingForm(values | {"aulas": chosen}, 1, availability, limits, get_translations("en"))
    assert "reglas" not in form.errors
    assert [room.id for room in form.combinable_rooms] == rooms
