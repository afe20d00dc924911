"""A registrar's recurring tasks: opening a term, finding an import, cancelling, closing a room and creating tokens."""

from hashlib import sha256
from itertools import count

import pytest

from tests.web.client import Upload

SETTINGS = {"AULARIO_NOW": "2026-10-14 09:00"}
ROOMS = "Room,Building,Seats\nA-1,A,30\nA-2,A,100\nB-1,B,40\n"
COURSES = b"Faculty,Course,Students,Hours\n1,Algebra,90,Tu 10-12\n1,Biology,80,Tu 10-12\n1,Choir,10,We 8-9\n"
NUMBERS = count(1)


@pytest.fixture
def term(site, tmp_path):
    number = next(NUMBERS)
    name = f"T{number}"
    (tmp_path / "rooms.csv").write_text(ROOMS.replace("-", f"{number}-"))
    site.run("term", "open", name, "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("term", "dates", name, "2026-08-24", "2026-11-13")
    return name


@pytest.fixture
def course(site, browse, term):
    site.run("request", "Optics", 1, 0, "--faculty", 1, "--term", term, "--when", "Tue 10-12", "--whole-term")
    page = browse(f"/solicitudes?periodo={term}", language="en")
    page.click("Optics")
    return page


def test_new_term_gets_the_last_rooms_and_rules(site, browse, term, check_look):
    page = browse(f"/periodos/reglas?periodo={term}", language="en")
    page.fill("#notice_hours", "5")
    page.submit()
    page.click("Terms")
    page.click("New term")
    check_look(browse(page.url), "new-term")
    page.fill("#periodo", term)
    assert page.submit().status == 400
    assert "already exists" in page.text(".error")

    page.fill("#periodo", f"{term}-next")
    page.click(f"Open with the 3 rooms of {term}")
    assert page.count("#dates") == 1
    old_rooms, new_rooms = (page.get(f"/aulas.csv?periodo={name}").text for name in (term, f"{term}-next"))
    assert new_rooms == old_rooms
    page.goto(f"/periodos/reglas?periodo={term}-next")
    assert page.value("#notice_hours") == "5"
    page.click("Terms")
    assert page.find("#terms tr", f"{term}-next").links("Set the rules") == []


def test_new_term_with_other_rooms_leads_to_the_upload(browse):
    page = browse("/periodos/nuevo", language="en")
    page.fill("#periodo", "Summer")
    page.click("Import its rooms from a file")
    assert page.value("#periodo") == "Summer"
    assert browse("/periodos/nuevo", "faculty:1").response.status == 403
    assert browse("/hoy", "faculty:1").post("/periodos/nuevo", {"periodo": "Summer"}).status == 403


def test_import_has_one_row_under_terms_and_one_line_in_the_log(browse, term, check_look):
    page = browse(f"/pedir/lista?periodo={term}", language="en")
    page.upload("#archivo", Upload("courses.csv", COURSES))
    page.submit()
    page.submit()
    page.click("Log")
    lines = [line for line in page.texts("#events tbody tr") if "Import for" in line or "Algebra" in line]
    assert len(lines) == 1 and f"Import for term {term}: 2 booked, 1 without a room" in lines[0]
    file_hash = sha256(COURSES).hexdigest()
    assert f"SHA-256 of the file: {file_hash}" in lines[0]
    starts = browse("/registro?tipo=imports")
    starts.click(starts.find("#events tbody tr", f"{term}SHA-256 del archivo: {file_hash}").find("a"))
    assert file_hash in starts.text("#moment aside")
    check_look(starts, "log-import-start")
    assert "primary" not in page.text("#events")
    assert "primary" in browse("/registro?tipo=cluster", language="en").text("#events")
    assert "Choir" in browse("/registro?facultad=1", language="en").text("#events")
    check_look(browse("/registro"), "log-import")
    check_look(browse("/periodos"), "terms-imports")

    assert browse("/periodos", "faculty:2", "program:2/*").count(".imports a") == 0
    page.click("Terms")
    row = page.find(".imports", f"term {term}").find("tbody tr")
    assert "courses.csv" in row.text() and "2 booked, 1 without a room" in row.text()
    assert "Choir" in page.click(row.link("Download")).text
    page.click(row.link("Undo"))
    page.submit()
    page.click("Log")
    newest, previous, *_ = page.texts("#events tbody tr")
    assert "Undo of an import" in newest and "Import for term" in previous
    assert file_hash not in newest
    page.click("Terms")
    assert "Undone" in page.find(".imports", f"term {term}").text()


def test_double_booked_sections_are_combined_only_on_request(browse, term, check_look):
    room = f"A{term[1:]}-2"
    rows = f"1,Art,Tu 10-12,{room},90,Klee\n1,Law,Tu 10-12,{room},35,TBA\n"
    page = browse(f"/pedir/lista?periodo={term}", language="en")
    page.upload("#archivo", Upload("clash.csv", f"Faculty,Course,Hours,Room,Enrolled,Instructor\n{rows}".encode()))
    page.submit()
    clashes = page.texts("#clashes li")
    check_look(page, "double-booked")
    assert "Book 2 sections" in page.text("main")
    assert clashes == ["Art (90) + Law (35): 125 students"]
    page.check("Combine these sections anyway")
    page.submit()
    assert "Art (90) + Law (35)" in page.text("#cross-listed")


def test_cancellation_asks_for_its_scope_once(course):
    assert len(course.links("Cancel") + course.buttons("Cancel")) == 1
    course.check("This and all later meetings")
    course.click("Cancel…")
    assert course.text("h1") == "Cancel 4 meetings of Optics"
    assert course.count("[type=radio]") == 0
    course.click("Cancel the booking")
    assert course.url.endswith("/liberar") and "You can undo this" in course.text("main")


def test_weekly_hours_have_one_form_and_the_subtitle_shows_the_current_ones(course):
    course.click("Edit the booking")
    assert course.count("#cuando") == 0
    course.click("Change the time")
    course.uncheck("Tue")
    course.check("Thu")
    for _ in ("preview", "confirm"):
        course.submit()
    course.click("Show the booking")
    assert "Thu 10:00–12:00" in course.text(".lead") and "Tue" not in course.text(".lead")


def test_term_with_meeting_times_does_not_lead_to_the_pages_for_whole_weeks(browse, course, term):
    room = course.text("h1").rpartition(" ")[2]
    week = f"/aulas/semana?aula={room}&"
    for path in ("/aulas?", week, f"{week}vista=tipica&", "/aulas/tabla?", "/reparto?", "/pedir/aula?", "/pedir?"):
        page = browse(f"{path}periodo={term}", language="en")
        assert page.response.status == 200
        links = page.count("[href*='vista=mapa'], [href^='/pedir?'], [formaction='/pedir/antes']")
        assert links == int(path.startswith("/pedir/aula")), path  # the only way to ask for a number of rooms
    assert browse(f"/aulas?vista=mapa&periodo={term}").count("#plan") == 1


def test_closure_names_its_room_and_folds_the_others(browse, course, term):
    room = course.text("h1").rpartition(" ")[2]
    page = browse(f"/aulas/corregir?periodo={term}&accion=cerrar&aula={room}", language="en")
    assert page.text("h1") == f"Close {room}"
    assert page.count("details:not([open]) [name=elegida]") == 3
    assert page.is_checked(room)


@pytest.mark.parametrize(
    ("action", "fields", "days"),
    [
        ("cerrar", {"#hasta": "2026-10-30"}, "October 14 to 30"),
        ("cerrar", {}, "October 14 to"),
        ("cerrar", {"#durante": "Tu 10-12"}, "October 20 to"),
        ("cerrar", {"#desde": "2026-10-05", "#hasta": "2026-10-30"}, "October 5 to 30"),
        ("mover", {"#hasta": "2026-10-30"}, "October 14 to 30"),
    ],
)
def test_heading_names_the_days_that_change(browse, course, term, action, fields, days):
    room = course.text("h1").rpartition(" ")[2]
    page = browse(f"/aulas/corregir?periodo={term}&accion={action}&aula={room}", language="en")
    for name, value in {**fields, "#motivo": "flood"}.items():
        page.fill(name, value)
    page.submit()
    assert days in page.text("h1")
    page.submit()
    assert "Done." in page.text("#summary") and days in page.text("h1")


def test_move_shows_the_title_of_a_short_booking(site, browse, term):
    options = "--faculty", 1, "--term", term, "--when", "2026-10-22 8-10", "--detail", "title=Midterm"
    site.run("request", "Optics", 1, 0, *options)
    [booking] = site.rows("allocations", "--term", term)
    page = browse(f"/aulas/corregir?periodo={term}&accion=mover&aula={booking['classrooms'][0]}", language="en")
    assert "Midterm" in page.text("main")
    page.fill("#motivo", "flood")
    page.submit()
    assert "Midterm" in page.text("#placed")


def test_token_gets_a_role_by_name_unless_principals_are_selected(site, browse, check_look):
    page = browse("/sistema/accesos", language="en")
    assert page.count("[name=como]") == page.count("details:not([open]) [name=como]") > 0
    for name, principal in (("by-role", None), ("by-principal", "faculty:2")):
        page.fill("#token-name", name)
        page.select("#permisos", "Coordinator of Ingeniería")
        if principal:
            page.check(principal)
        page.click("Create a token")
    assert "Coordinator of Ingeniería" in page.find("#tokens tr", "by-role").text()
    assert page.find("#tokens tr", "by-principal").texts("td")[1] == "faculty:2"
    check_look(browse("/sistema/accesos"), "people")
