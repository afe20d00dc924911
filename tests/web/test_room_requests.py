"""Lecturers ask for rooms and coordinators answer, on the pages. It is Monday, 24 August 2026, at 10:00."""

from itertools import count
from urllib.parse import urlsplit
from uuid import uuid4

import pytest
from playwright.sync_api import expect

from ops.errors import UNREACHABLE, OperationError
from ops.web.rooms.pages.bookings import booking as booking_page
from tests.api.client import Api
from tests.web.client import Upload
from tests.web.requesters import (
    COORDINATOR,
    OPERATOR,
    TERM,
    ProxyClient,
    ask,
    linked_requester,
    open_term,
    proxied_site,
)

SENT_BEFORE = (
    "You have already sent this form, so nothing else was booked. "
    "To add another booking with these values, send it again."
)
_numbers = count(1)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with proxied_site(tmp_path_factory.mktemp("c")) as running:
        open_term(running)
        yield running


@pytest.fixture
def room():
    """Return a room that no other test uses."""
    return f"A-{next(_numbers)}"


@pytest.fixture
def lecturer(site):
    return new_lecturer(site)


@pytest.fixture
def coordinator(site):
    return ProxyClient(site, COORDINATOR)


def new_lecturer(site):
    return ProxyClient(site, f"{uuid4().hex[:8]}@example.edu")


def state_of(lecturer, url):
    lecturer.goto(url)
    return lecturer.text(".outcome b")


def number_in(url):
    return url.rpartition("/")[2]


def approve(coordinator, url):
    coordinator.goto(url)
    coordinator.click("Approve")


def test_a_request_is_pending_until_it_is_approved_and_names_no_other_person(lecturer, coordinator, room):
    url = ask(lecturer, room, "Review session")
    assert "Your request was sent" in lecturer.text("main")
    assert state_of(lecturer, url) == "Awaiting approval"
    approve(coordinator, url)
    assert coordinator.text("#answers") == f"Review session: approved in {room}."

    lecturer.click("My week")
    assert lecturer.text(".outcome b") == "Booked"
    lecturer.click("Review session")
    assert lecturer.texts(".timeline p") == ["The request was approved.", f"You asked for {room}."]
    assert "luis" not in lecturer.response.text


def test_a_room_without_approval_is_booked_at_once_and_without_notice(lecturer):
    url = ask(lecturer, "Study", "Tutoring", fecha="2026-08-24")
    assert state_of(lecturer, url) == "Booked"
    assert "without approval" in lecturer.text(".timeline")


def test_a_rejection_needs_a_reason_which_the_lecturer_sees(lecturer, coordinator, room):
    url = ask(lecturer, room, "Party")
    refusal = coordinator.post("/solicitudes/respuestas", {"solicitud": number_in(url), "respuesta": "no"})
    assert "Nothing was changed" in refusal.text
    assert state_of(lecturer, url) == "Awaiting approval"

    coordinator.goto(url)
    coordinator.fill("Reason for rejecting", "Exams <that> week")
    coordinator.press_enter("Reason for rejecting")
    coordinator.goto(url)
    assert coordinator.text("#rejection") == "Rejected: Exams <that> week"
    assert state_of(lecturer, url) == "Rejected"
    assert "Reason: Exams <that> week" in lecturer.text(".timeline")
    lecturer.click("Ask again")
    assert lecturer.value("Title") == "Party"


def test_approval_with_another_room_moves_the_booking_unless_that_room_was_taken(site, lecturer, coordinator, room):
    url, taken, free = ask(lecturer, room, "Talk"), f"A-{next(_numbers)}", f"A-{next(_numbers)}"
    coordinator.goto(url)
    coordinator.select("Room to book", taken)
    ask(new_lecturer(site), taken, "Faster")
    coordinator.submit()
    assert taken in coordinator.text("[role=alert]")
    assert state_of(lecturer, url) == "Awaiting approval"

    coordinator.select("Room to book", free)
    coordinator.submit()
    assert coordinator.text("#answers") == f"Talk: approved in {free}."
    assert state_of(lecturer, url) == "Booked"
    assert f"{free} instead of {room}" in lecturer.text(".timeline")


def test_several_requests_are_answered_at_once_with_a_result_for_each(site, lecturer, room):
    urls = [ask(lecturer, room, f"Part {day}", fecha=f"2026-08-{day}", facultad="2") for day in (28, 26, 27)]
    today = ProxyClient(site, "marta@example.edu")
    assert today.texts("#approvals li b") == ["Part 26", "Part 27", "Part 28"]  # by deadline, and only her faculty's
    today.check("Part 26")
    today.check("Part 27")
    lecturer.goto(urls[2])
    lecturer.click("Withdraw")
    today.click("Approve selected")
    assert today.texts("#answers li") == [f"Part 26: approved in {room}.", "Part 27: the lecturer had withdrawn it."]

    today.check("Part 28")
    today.fill("Reason for rejecting", "Too many parts")
    today.press_enter("Reason for rejecting")
    assert [state_of(lecturer, url) for url in urls] == ["Rejected", "Booked", "Withdrawn"]
    assert today.text("#approvals") == ""


def test_a_coordinator_of_another_faculty_cannot_answer(site, lecturer, room):
    url = ask(lecturer, room, "Not hers")
    other = ProxyClient(site, "marta@example.edu", url)
    assert other.count("#answer") == 0
    assert other.post("/solicitudes/respuestas", {"solicitud": number_in(url), "respuesta": "si"}).status == 403


@pytest.mark.parametrize("repetition", ["", "semanal", "quincenal", "laborables"])
def test_editing_withdraws_the_request_and_fills_in_the_form(lecturer, room, repetition):
    fields = {"personas": "12", "repetir": repetition, "ultimo": "2026-09-23" if repetition else "2026-11-28"}
    url = ask(lecturer, room, "Draft", **fields)
    lecturer.click("Withdraw and edit")
    expected = fields | {"titulo": "Draft", "fecha": "2026-08-26", "desde": "14:00", "hasta": "15:00", "facultad": "1"}
    assert {name: lecturer.value(f"#{name}") for name in expected} == expected
    lecturer.submit()
    assert lecturer.text(".outcome b") == "Awaiting approval"
    assert state_of(lecturer, url) == "Withdrawn"


def test_withdrawing_an_approved_request_changes_nothing(lecturer, coordinator, room):
    url = ask(lecturer, room, "Late")
    approve(coordinator, url)
    lecturer.click("Withdraw and edit")
    assert "was approved before you withdrew it" in lecturer.text("[role=alert]")
    assert lecturer.text(".outcome b") == "Booked"


def test_a_lecturers_open_form_does_not_cancel_meetings_that_were_added(site, lecturer, coordinator, room):
    url = ask(lecturer, room, "Colloquium", repetir="semanal", ultimo="2026-09-02")
    approve(coordinator, url)
    lecturer.goto(url)
    [booking] = site.rows("allocations", "--term", TERM, "--room", room)
    site.run("change", booking["transaction_id"], "--until", "2026-09-16")
    lecturer.check("All 2 remaining meetings")
    lecturer.click("Cancel the chosen meetings")
    assert "confirm again" in lecturer.text("[role=alert]")
    lecturer.check("All 4 remaining meetings")
    lecturer.click("Cancel the chosen meetings")
    assert lecturer.text(".outcome b") == "Cancelled"


def test_a_lecturer_cancels_one_future_meeting_or_all_but_no_past_one(site, lecturer, coordinator, room):
    url = ask(lecturer, room, "Seminar", repetir="semanal", ultimo="2026-09-16")
    approve(coordinator, url)
    site.cluster.set_time("2026-08-27 10:00")
    assert "has begun" in lecturer.post(f"{url}/cancelar", {"sesion": "2026-08-26/840"}).text

    api = Api(site.cluster)

    def days_with_the_seminar():
        days = ("2026-08-26", "2026-09-02", "2026-09-09", "2026-09-16")
        return [day for day in days if api.get("/day", room=room, date=day)["classes"]]

    lecturer.goto(url)
    lecturer.click("September 9")
    lecturer.click("Cancel the chosen meetings")
    assert days_with_the_seminar() == ["2026-08-26", "2026-09-02", "2026-09-16"]
    lecturer.goto(url)
    lecturer.check("All 2 remaining meetings")
    lecturer.click("Cancel the chosen meetings")
    assert lecturer.text(".outcome b") == "Cancelled"
    assert days_with_the_seminar() == ["2026-08-26"]


def test_a_requester_sees_and_changes_nothing_of_other_people(site, lecturer, coordinator, room):
    other = ProxyClient(site, "Secret.Owner@example.edu")
    pending = ask(other, room, "Secret title")
    approved = ask(other, room, "Public title", desde="16:00", hasta="17:00")
    approve(coordinator, approved)
    site.run("request", "--faculty", 1, "Class", 1, 0, "--when", "We 8-9", "--need", room,
             "--detail", "contact=Secret contact", "--detail", "instructor=Secret instructor")  # fmt: skip
    site.run("room", "close", room, "--on", "2026-08-27", "--reason", "Secret reason")

    day = "fecha=2026-08-26"
    for path in (
        f"/aulas?{day}", f"/aulas?{day}&q=ecret", f"/aulas?{day}&vista=mapa&aula={room}", "/aulas?fecha=2026-08-27",
        f"/aulas/semana?{day}&aula={room}", f"/aulas/semana?{day}&aula={room}&vista=tipica", "/aulas/semana?de=ecret",
        f"/aulas/semana?{day}&programa=(requests)", f"/pedir/aula?{day}&desde=14:00&aula={room}", "/solicitudes",
        "/aulas/buscar?q=ecret", f"/aulas/buscar?q={room}&{day}", pending, approved,
    ):  # fmt: skip
        assert "secret" not in lecturer.get(path).text.lower(), path
        assert "secret" not in lecturer.get(path, {"Aulario-Refresh": "1"}).text.lower(), path
    lecturer.goto(f"/aulas/semana?{day}&aula={room}")
    assert lecturer.texts(".is-held b") == ["◔ Requested"]
    assert "Public title" in lecturer.text("#schedule")
    lecturer.goto(f"/aulas?{day}&q=ecret")
    assert lecturer.count(".room-row") == 0
    assert "Requested" not in lecturer.get(f"/horario?{day}").text

    assert lecturer.post(f"{pending}/retirar").status == 404
    assert lecturer.post(f"{approved}/cancelar", {"sesion": "todas"}).status == 404
    same_person = ProxyClient(site, "secret.owner@example.edu")
    assert [state_of(same_person, url) for url in (pending, approved)] == ["Awaiting approval", "Booked"]


def test_the_grid_offers_only_the_times_and_rooms_that_the_rules_allow(lecturer, room):
    def free_starts(name, day):
        lecturer.goto(f"/aulas/semana?aula={name}&fecha={day}")
        return [link["data-start"] for link in lecturer.find_all(f'.slot a[href*="fecha={day}"]')]

    assert free_starts(room, "2026-08-24") == []
    assert free_starts(room, "2026-08-25")[:2] == ["10:30", "11:00"]
    assert lecturer.texts(".unavailable-time") == [
        f"Not available {times}" for times in ("8:00–20:00", "8:00–10:30", "8:00–9:00", "12:00–20:00")
    ]
    assert free_starts(room, "2026-08-29") == ["9:00", "10:00", "11:00"]
    assert free_starts(room, "2026-08-30") == []
    assert free_starts("Study", "2026-08-24")[0] == "10:30"
    assert free_starts("Senate", "2026-08-26") == []
    lecturer.goto("/aulas")
    assert "24 hours ahead" in lecturer.text("#notice")
    lecturer.click("Ask for a room")
    assert (lecturer.value("Date"), lecturer.value("From")) == ("2026-08-25", "11:00")


@pytest.mark.parametrize(
    ("fields", "rule"),
    [
        ({"desde": "19:30", "hasta": "20:30"}, "opening hours"),
        ({"fecha": "2026-08-24"}, "24 h of notice"),
        ({"fecha": "2026-08-21"}, "past"),
        ({"aula": "Senate"}, "Senate cannot be requested"),
    ],
)
def test_the_form_names_the_rule_that_a_request_breaks(lecturer, room, fields, rule):
    ask(lecturer, room, "Against the rules", **fields)
    assert rule in lecturer.text("#rooms .note")
    lecturer.click("My week")
    assert "There are no current classes or requests" in lecturer.text("main")


def test_suggested_times_are_within_the_opening_hours(coordinator):
    coordinator.goto("/pedir/aula?fecha=2026-08-29&desde=11:30&hasta=12:30")
    assert "opening hours" in coordinator.text("#rooms .note")
    assert coordinator.texts(".suggestions button") == ["11:00–12:00", "11:30–12:00"]


def test_the_primary_limits_a_lecturers_pending_requests(lecturer, room):
    for day in range(1, 5):
        ask(lecturer, room, "Many", fecha=f"2026-09-0{day}")
    assert "3" in lecturer.text("[role=alert]")
    lecturer.click("My week")
    assert lecturer.count("#bookings li") == 3


def test_a_closures_preview_and_a_blocked_move_link_the_request(site, lecturer, room):
    url, other_room = ask(lecturer, room, "In the way"), f"A-{next(_numbers)}"
    site.run("request", "--faculty", 1, "Moved class", 1, 0, "--when", "We 14-15", "--need", other_room)
    operator = ProxyClient(site, OPERATOR)
    move = {"periodo": TERM, "accion": "mover", "aula": other_room, "elegida": room, "motivo": "test", "vista": "1"}
    operator.goto(operator.post("/aulas/corregir", move).url)
    assert "In the way" in operator.text("[role=alert]")
    assert url.endswith(operator.find("#blocking")["href"])

    operator.goto(f"/aulas/corregir?periodo={TERM}&accion=cerrar&aula={room}")
    operator.fill("#motivo", "Secret leak")
    operator.submit()
    assert url.endswith(operator.find("#rejected-requests").link("In the way")["href"])
    operator.submit()
    assert state_of(lecturer, url) == "Rejected"
    assert "the room is closed" in lecturer.text(".timeline")
    assert "Secret" not in lecturer.response.text


def test_preview_of_a_move_names_the_request_that_stays(site, lecturer, room):
    ask(lecturer, room, "Left behind")
    site.run("request", "--faculty", 1, "Leaving class", 1, 0, "--when", "Mo 8-9", "--need", room)
    operator = ProxyClient(site, OPERATOR)
    other_room = f"A-{next(_numbers)}"
    move = {"periodo": TERM, "accion": "mover", "aula": room, "elegida": other_room, "motivo": "test", "vista": "1"}
    operator.goto(operator.post("/aulas/corregir", move).url)
    assert f"Left behind stays in {room}" in operator.text("#undo-notes")


def test_a_new_term_is_proposed_the_last_rules_and_is_hidden_while_it_is_prepared(site, lecturer):
    site.run("term", "open", "2027-1", "--rooms", site.cluster.directory / "rooms.csv", "--yes")
    site.run("term", "dates", "2027-1", "2027-01-18", "2027-05-15")
    site.run("request", "--faculty", 1, "Draft course", 1, 0, "--when", "Mo 8-9", "--term", "2027-1")
    operator = ProxyClient(site, OPERATOR, "/aulas?periodo=2027-1")
    operator.click("Set the rules")
    assert operator.is_checked("[name=status][value=faculties]")
    operator.check("[name=status][value=draft]")
    assert operator.value("Opening hours") == "Mon-Fri 08:00-20:00, Sat 09:00-12:00"
    operator.fill("Opening hours", "always")
    operator.fill("Rooms without approval", "Studdy")
    operator.submit()
    assert operator.count(".error") == 2
    operator.fill("Opening hours", "Mo-Fr 7-21")
    operator.fill("Rooms without approval", "")
    operator.submit()
    assert "The rules were saved" in operator.text("main")
    rules = site.rows("term", "rules", "2027-1")[0]["rules"]
    assert (rules["open_to"], rules["lock_past"], rules["without_approval"]) == ("operators", True, [])

    paths = (
        "?periodo=2027-1",
        "?fecha=2027-01-18",
        f"?periodo={TERM}&fecha=2027-01-18",
        "/semana?programa=Draft+course",
        "/buscar?q=Draft",
        "/buscar?q=Draft&periodo=2027-1",
    )
    for path in (prefix + rest for prefix in ("/aulas", "/horario") for rest in paths):
        response = lecturer.get(path)
        assert response.status == 404 or ("Draft course" not in response.text and "2027-1" not in response.text), path
    lecturer.goto("/pedir/aula?periodo=2027-1&fecha=2027-01-18")
    assert lecturer.find("#booking [name=periodo]")["value"] == TERM

    operator.check("[value=everyone]")
    operator.submit()
    assert "Draft course" in lecturer.get("/aulas?fecha=2027-01-18").text


@pytest.mark.parametrize(("user", "is_exempt"), [(OPERATOR, True), (COORDINATOR, False)])
def test_previews_and_forms_apply_the_rules_of_the_users_role(site, room, user, is_exempt):
    page = ProxyClient(site, user, f"/pedir/lista?periodo={TERM}")
    page.upload("#archivo", Upload("late.csv", f"Faculty,Course,Hours\n1,Late {room},Mo 21-22".encode()))
    page.submit()
    assert ("outside the opening hours" in page.text("main")) != is_exempt

    ask(page, room, "Last week", fecha="2026-08-18")
    assert ("is booked" in page.text("main")) == is_exempt
    if is_exempt:
        meeting = page.url.replace("/reunion", "/reunion/cancelar")
        assert "is in the past" in ProxyClient(site, COORDINATOR, meeting).text("[role=alert]")
        assert ProxyClient(site, OPERATOR, meeting).count("[role=alert]") == 0


def test_a_user_who_is_listed_only_as_operator_books_for_any_faculty(site, room):
    operator = ProxyClient(site, OPERATOR)
    ask(operator, room, "Board meeting", facultad="2")
    assert "reservada=1" in operator.url


def test_an_imported_section_names_and_links_the_request_that_blocks_it(site, lecturer, room):
    url = ask(lecturer, room, "In the way", repetir="semanal")
    site.run("request", "--faculty", 1, f"Booked {room}", 1, 0, "--when", "We 15-16", "--need", room)
    rows = f"1,Blocked {room},We 13-15,{room}\n1,Blocked twice {room},We 14-16,{room}"
    page = ProxyClient(site, OPERATOR, f"/pedir/lista?periodo={TERM}")
    page.upload("#archivo", Upload("blocked.csv", f"Faculty,Course,Hours,Features\n{rows}".encode()))
    page.submit()
    assert page.text("main").count(f"{room} is held for pending request {number_in(url)}, In the way") == 1
    assert url.endswith(page.find(".import-rows", "See the pending request").link("See the pending request")["href"])


def test_a_changed_row_names_the_request_that_blocks_it(site, lecturer, room, tmp_path):
    url, path = ask(lecturer, room, "In the way", repetir="semanal"), tmp_path / "courses.csv"
    path.write_text(f"Faculty,Course,Hours,Features\n1,Longer {room},We 13-14,{room}")
    site.run("import", path, "--term", TERM, "--yes", "--force")
    path.write_text(path.read_text().replace("13-14", "13-15"))
    output = " ".join(site.run("import", path, "--term", TERM, "--yes", "--force", code=1).split())
    assert f"{room} is held for pending request {number_in(url)}, In the way" in output


def test_a_section_that_loses_its_named_room_names_the_request(site, lecturer, room, tmp_path):
    url, path = ask(lecturer, room, "In the way", repetir="semanal"), tmp_path / "courses.csv"
    path.write_text(f"Faculty,Course,Hours,Room\n1,Named {room},We 14-15,{room}")
    output = " ".join(site.run("import", path, "--term", TERM, "--keep-rooms", "--yes", "--force").split())
    assert f"{room} is held for pending request {number_in(url)}, In the way" in output


def test_an_edit_names_and_links_the_request_that_blocks_it(site, lecturer, room):
    url = ask(lecturer, room, "In the way")
    site.run("request", "--faculty", 1, f"Edited {room}", 1, 0, "--when", "We 13-14", "--need", room)
    operator = ProxyClient(site, OPERATOR, f"/solicitudes?periodo={TERM}")
    operator.goto(operator.link(f"Edited {room}")["href"] + "/cambiar?cuando=We+13-15")
    assert f"{room} is held for pending request {number_in(url)}, In the way" in operator.text("main")
    assert url.endswith(operator.find("#blocking")["href"])


def test_the_rules_form_shows_opening_hours_in_the_users_language(site):
    page = ProxyClient(site, OPERATOR, f"/periodos/reglas?periodo={TERM}", "es")
    assert page.find("[name=hours]")["value"] == "Lu-Vi 08:00-20:00, Sá 09:00-12:00"


def test_only_an_operator_sets_rules(coordinator):
    assert coordinator.post(f"/periodos/reglas?periodo={TERM}", {"open_to": "everyone"}).status == 403


@pytest.mark.parametrize("language", ["es", pytest.param("en", marks=pytest.mark.prove)])
def test_pages_are_accessible_and_fit_a_phone(site, check_look, room, language):
    def client(person, path):
        if person == "operator":
            return site.browse(path, language=language)
        lecturer.goto(path)
        return lecturer

    lecturer, operator = linked_requester(site, f"ana.{language}@example.edu", language), client("operator", "/")
    series = ask(lecturer, room, "Seminario de tesis", repetir="semanal", personas="25")
    rejected = ask(lecturer, room, "Cine club", fecha="2026-08-27")
    pending = ask(lecturer, room, "Repaso para el parcial", fecha="2026-08-28", personas="30")
    operator.post("/solicitudes/respuestas", {"solicitud": number_in(series), "respuesta": "si"})
    answer = {"solicitud": number_in(rejected), "respuesta": "no", "motivo": "Hay exámenes esa semana"}
    pages = {
        "requester-day": ("requester", "/aulas?fecha=2026-08-25&q=A-1"),
        "requester-week": ("requester", f"/aulas/semana?aula={room}"),
        "ask-for-room": ("requester", f"/pedir/aula?aula={room}&fecha=2026-08-27&desde=16:00"),
        "my-requests": ("requester", "/solicitudes"),
        "my-booking": ("requester", series),
        "approvals": ("operator", operator.post("/solicitudes/respuestas", answer).url),
        "pending-request": ("operator", pending),
        "terms": ("operator", "/periodos"),
        "term-rules": ("operator", f"/periodos/reglas?periodo={TERM}"),
    }
    for name, (person, path) in pages.items():
        check_look(client(person, path), name)


def test_today_warns_that_the_requester_teaches_then(site, room):
    account = "busy@example.edu"
    site.run("request", "Optics", 1, 0, "--faculty", 1, "--when", "Thu 18-19", "--seats", 90, "--account", account)
    requester = ProxyClient(site, account)
    url = ask(requester, room, "Tutorial", facultad="2", fecha="2026-08-27", desde="18:00", hasta="19:00")
    page = ProxyClient(site, "marta@example.edu", "/hoy")
    assert "has both Tutorial and Optics on August 27" in page.find("#approvals li", account).text(".problem")
    requester.goto(url)
    requester.click("Withdraw")  # another test lists all pending requests of this faculty


def test_form_changed_after_back_offers_the_first_request_or_another(site, visit, room):
    page = visit(site.run("web", "link", "--as", "requester", "--name", "back").strip(), signed_in=False, language="en")
    with page.expect_navigation(url="**/mi-semana"):
        page.get_by_role("button", name="Sign in").click()
    page.goto(f"/pedir/aula?aula={room}&titulo=Talk&fecha=2026-08-26&desde=14:00&hasta=15:00&facultad=1")

    def send():
        with page.expect_navigation():
            page.get_by_role("button", name="Ask for this room").click()
        return urlsplit(page.url).path

    first = send()
    page.go_back()
    assert send() == first
    page.go_back()
    page.get_by_label("Date", exact=True).fill("2026-08-27")
    expect(page.locator(".when")).to_contain_text("27")
    send()
    expect(page.get_by_role("alert")).to_have_text(f"{SENT_BEFORE} Change or cancel the first booking")
    assert page.get_by_role("link", name="Change or cancel the first booking").get_attribute("href") == first
    second = send()
    assert second != first and second.startswith("/solicitudes/")


@pytest.mark.parametrize("changed", ["titulo", "contacto", "aula", "facultad"])
def test_changed_form_is_not_taken_for_a_retry(site, room, changed):
    page = ProxyClient(site, OPERATOR)
    values = {"aula": room, "titulo": "Talk", "fecha": "2026-08-26", "desde": "14:00", "hasta": "15:00"}
    values |= {"facultad": "1", "contacto": "Eva", "id": str(uuid4())}
    first = page.post("/pedir/aula", values).url
    assert "reservada=1" in first and page.post("/pedir/aula", values).url == first

    others = {"titulo": "Debate", "contacto": "Luis", "aula": "Senate", "facultad": "2"}
    page.goto(page.post("/pedir/aula", values | {changed: others[changed]}).url)
    assert page.text("main > [role=alert]") == f"{SENT_BEFORE} Change or cancel the first booking"
    assert page.find("[name=id]")["value"] != values["id"]


def test_correction_resent_for_another_room_is_not_taken_for_a_retry(site, room):
    page = ProxyClient(site, OPERATOR)
    form = {"periodo": TERM, "accion": "cerrar", "motivo": "Paint", "id": str(uuid4())}
    rooms = room, f"A-{next(_numbers)}"
    for name in rooms:
        page.post("/aulas/corregir", form | {"elegida": name})
    lecturer = new_lecturer(site)
    assert [ask(lecturer, name, "Talk").endswith("/pedir/aula") for name in rooms] == [True, True]


@pytest.mark.parametrize("user", ["lecturer@example.edu", OPERATOR])
def test_internal_error_keeps_the_menu_and_says_that_the_result_is_unknown(site, monkeypatch, room, user):
    def fail(*_arguments, **_options):
        raise OperationError("could not connect to tcp://127.0.0.1:1", UNREACHABLE)

    page = ProxyClient(site, user)
    monkeypatch.setattr(booking_page, "wait_for_request_number", fail)
    page.expects_server_error = True
    ask(page, room, "Unlucky")
    assert page.response.status == 500 and page.count("header nav a") > 2
    assert page.text("#advice").startswith("It is not known whether your change was made.")
    assert ("tcp://" in page.text()) == (user == OPERATOR)
    assert page.link("Back to the previous page")["href"].startswith("/pedir/aula?")
