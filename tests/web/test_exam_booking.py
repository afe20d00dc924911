"""Book an exam that fits in no single room."""

import re
from copy import copy

import pytest
from playwright.sync_api import expect

from ops.web.actions.page_action import PageAction

SETTINGS = {"AULARIO_NOW": "2026-10-14 09:00"}
ROOMS = """room,building,seats
Hall,A,300
Annex,A,200
East,B,160
West,B,100
East+West,B,260
"""


@pytest.fixture(scope="module", autouse=True)
def running_term(site, tmp_path_factory):
    (rooms := tmp_path_factory.mktemp("exam") / "rooms.csv").write_text(ROOMS)
    site.run("term", "open", site.cluster.config.term, "--rooms", rooms, "--yes")
    site.run("term", "dates", site.cluster.config.term, "2026-08-24", "2026-11-13")


def form_url(title, day):
    return f"/pedir/aula?facultad=1&titulo={title}&fecha=2026-10-{day}&desde=14:00&personas=450"


def rooms_of(site, title):
    return [sorted(row["classrooms"]) for row in site.rows("allocations") if row["program"] == title]


def problems_on_today(page, kind, title):
    """Return the rows about one booking. Other tests leave their problems in the same term."""
    page.goto(f"/hoy?ver={kind}")
    return page.find_all(f"#{kind} li" if page.count(f"#{kind} .rows") else f"#{kind}", title)


def test_proposal_is_changed_and_booked_by_keyboard(site, visit):
    form = visit("/pedir/aula?facultad=1&titulo=Final&fecha=2026-10-19&desde=14:00")
    form.locator("#personas").press_sequentially("450")
    expect(form.locator("#total")).to_have_text("Total de puestos: 500 · 450 personas")
    visit.check_look(form, "book-exam")
    form.get_by_role("checkbox", name="Annex").press("Space")
    form.get_by_role("checkbox", name=re.compile("^East ")).press("Space")
    expect(form.locator("#total b")).to_have_text("460")
    form.locator("#personas").fill("455")
    form.locator("#hasta").fill("17:00")
    expect(form.locator(".when")).to_contain_text("17:00")
    form.keyboard.press("Enter")
    expect(form.locator("#meeting")).to_contain_text("Total de puestos: 460")
    visit.check_look(form, "exam")
    assert rooms_of(site, "Final") == [["East", "Hall"]]


def test_series_is_booked_with_one_press_and_only_once(site, browse):
    page = browse(form_url("Quiz", 20) + "&repetir=semanal")
    same_form = copy(page)
    page.submit()
    assert "quedaron reservadas para 4 clases" in page.text(".done")
    assert same_form.submit().url == page.url
    assert rooms_of(site, "Quiz") == [["Annex", "Hall"]]

    page.click("Cambiar la hora")
    page.fill("#desde", "11:00")
    page.submit()
    page.submit()
    assert "Total de puestos: 500" in browse(page.link("Ver la reserva")["href"]).text("#meeting")
    page.click("Deshacer")
    page.submit()
    assert "Total de puestos: 500" in browse(same_form.url).text("#meeting")
    site.run("audit", "check")


@pytest.mark.parametrize(("day", "is_after_validation"), [(21, False), (22, True)])
def test_nothing_is_booked_if_one_room_was_taken(site, browse, monkeypatch, day, is_after_validation):
    page, book = browse(form_url("Late", day)), PageAction.book

    async def book_after_rival(action, sender, faculty_id, request):
        rival = request._replace(transaction_id="rival", classrooms=1, planned="Annex", also_planned=())
        await book(action, sender, faculty_id, rival._replace(program="Rival", fit=request.fit._replace(details=())))
        return await book(action, sender, faculty_id, request)

    if is_after_validation:
        monkeypatch.setattr(PageAction, "book", book_after_rival)
    else:
        site.run("request", "--faculty", 2, "Rival", 1, 0, "--when", f"Oct {day} 14-15", "--need", "Annex")
    page.submit()
    assert f"Annex no está libre a esta hora el {day} de octubre." in page.text("#rooms .note")
    assert "no se reservó nada" in page.text("[role=alert]").lower()
    assert page.is_checked("Hall") and rooms_of(site, "Late") == []


@pytest.mark.parametrize(
    ("rooms", "message"),
    [("Hall West", "Faltan 50 puestos"), ("Hall East%2BWest East", "East+West y East comparten el mismo espacio")],
)
def test_unusable_selection_is_refused(site, browse, rooms, message):
    page = browse(form_url("Wrong", 23) + "".join(f"&aulas={room}" for room in rooms.split()))
    page.submit()
    assert message in page.text("[role=alert]")
    assert rooms_of(site, "Wrong") == []


def test_any_room_can_be_moved_and_missing_seats_are_shown(browse):
    page = browse(form_url("Moved", 26))
    page.submit()
    page.select("#aula", "Hall")
    page.click("Mover a otra aula")
    page.check("East+West")
    page.submit()
    page.submit()
    page.click("Ver la reserva")
    assert "Total de puestos: 460" in page.text("#meeting")
    page.click(page.find("a[href$='/cambiar']"))
    page.fill("Personas", "1,200")
    assert page.submit().status == 400
    page.fill("Personas", "770")
    page.submit()
    assert page.count("#effects.warning") == 1
    page.submit()
    page.click("Ver la reserva")
    assert "310 personas no tienen puesto." in page.text("#meeting")
    assert "310 de 770 personas no tienen puesto" in browse("/hoy?ver=over_capacity").text("main")


def test_restored_exam_gets_its_own_rooms(site, browse):
    page = browse(form_url("Restored", 29), language="en")
    page.submit()
    for action in ("Cancel…", "Restore the meeting"):
        page.click(action)
        page.submit()
        page.click("Show the booking")
    assert rooms_of(site, "Restored") == [["Annex", "Hall"]]


def test_lost_room_is_replaced_from_today_unless_the_others_suffice(site, browse):
    browse(form_url("Lost", 30)).submit()
    site.run(
        "room", "close", "Hall", "East", "West", "--on", "2026-10-30", "--move", "--allow-unplaced", "--reason", "leak"
    )
    site.run("room", "reopen", "East", "West", "--no-return", "--reason", "dry")
    [exam] = (row["transaction_id"] for row in site.rows("allocations") if row["program"] == "Lost")
    site.run("change", exam, "--detail", "headcount=200")
    page = browse("/hoy", language="en")
    assert not problems_on_today(page, "over_capacity", "Lost")
    assert not problems_on_today(page, "no_room_on_some_dates", "Lost")
    site.run("room", "undo", "--reason", "mistyped")
    [problem] = problems_on_today(page, "no_room_on_some_dates", "Lost")
    page.click(problem.link("Find a room"))
    assert "the same rooms, and" in page.text("#placed")
    page.submit()
    assert rooms_of(site, "Lost") == [["Annex", "East+West"]]


def test_form_says_if_all_free_rooms_together_are_too_small(browse):
    assert "Ni siquiera varias" in browse(form_url("Huge", 28) + "&personas=761").text("#rooms")


def test_day_view_opens_on_the_date_that_was_just_typed(visit):
    form = visit("/pedir/aula?fecha=2026-10-19")
    form.locator("#fecha").fill("2026-11-05")
    form.get_by_text("Todas las aulas ese día").click()
    expect(form).to_have_url(re.compile(r"/aulas\?.*fecha=2026-11-05"))


def test_cancelled_exam_needs_no_decision(browse):
    page = browse(form_url("Dropped", 15), language="en")
    page.submit()
    page.click("Cancel…")
    page.submit()
    assert page.goto("/hoy").status == 200
    assert "Dropped" not in browse("/hoy?ver=over_capacity").text("main")


def test_headcount_is_only_a_text_in_a_booking_of_one_room(site, browse):
    options = "--faculty", 1, "--when", "Nov 4 9-10", "--seats", 20, "--detail", "headcount=450"
    [result] = site.rows("request", "Club", 1, 0, *options, "--transaction-id", "club")
    site.run("room", "move", "West", "Annex", "--on", "2026-11-04", "--reason", "larger")
    assert "Club" not in browse("/hoy?ver=over_capacity").text("main")
    page = browse(f"/solicitudes/{result['recibo']['seq'] - 1}")
    assert "Total de puestos" not in page.text("#meeting")
    page.click(page.find("a[href$='/cambiar']"))
    page.fill("Personas", "about 500")
    page.fill("#inscritos", "25")
    assert (page.submit().status, page.count("#effects.warning")) == (200, 0)
    site.run("room", "close", "Annex", "--on", "2026-11-04", "--move", "--reason", "leak")
    assert rooms_of(site, "Club") == [["West"]]


def test_closure_previews_the_new_rooms_or_the_people_without_a_seat(site, browse):
    browse(form_url("Flood", 16)).submit()

    def preview(*rooms):
        query = f"periodo={site.cluster.config.term}&accion=cerrar&desde=2026-10-16&hasta=2026-10-16"
        page = browse(f"/aulas/corregir?{query}" + "".join(f"&aula={room}" for room in rooms), language="en")
        page.fill("[name=motivo]", "leak")
        page.submit()
        return page

    page = preview("Hall", "East", "West")
    assert "no longer has Hall" in page.text("#placed") and "250 people are left without" in page.text("#summary")
    preview("Hall").submit()
    assert rooms_of(site, "Flood") == [["Annex", "East+West"]]


def test_denied_exam_is_offered_several_rooms_and_keeps_its_lecturers(site, browse, tmp_path):
    rows = "Course,Date,Hours,Students,accounts\nOptics,2026-11-09,9:00-12:00,450,ana@example.edu\n"
    (path := tmp_path / "exams.csv").write_text(rows)
    site.run("import", path, "--faculty", 1, "--yes", code=1)
    page = browse("/hoy", language="en")
    [problem] = problems_on_today(page, "no_room", "Optics")
    page.click(problem.link("Find a room"))
    assert "Hall and Annex" in page.text("#remedies")
    page.click("Book 2 rooms")
    page.submit()
    assert "Total seats: 500" in page.text("#meeting") and "ana@example.edu" in page.text("main")
    assert "Optics" not in browse("/hoy?ver=no_room").text("main")


def test_today_leads_to_the_swap_that_seats_a_grown_class(site, browse):
    for name in ("Shrunk", "Grown"):
        options = "--when", "Nov 11 9-10", "--seats", 290 if name == "Shrunk" else 190, "--transaction-id", name
        site.run("request", name, 1, 0, "--faculty", 1, *options)
    site.run("change", "Grown", "--seats", 280)
    page = browse("/hoy", language="en")
    [problem] = problems_on_today(page, "over_capacity", "Grown")
    assert "swap" not in problem.text()
    site.run("change", "Shrunk", "--seats", 150)
    assert any("could swap with Shrunk in Hall (300 seats)" in row["detail"] for row in site.rows("today"))
    [problem] = problems_on_today(page, "over_capacity", "Grown")
    page.click(problem.link("Swap"))
    assert "Shrunk" in page.text("main") and "/mover" in str(page.url)
