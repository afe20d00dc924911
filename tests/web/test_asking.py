"""/pedir: a request is allocated exactly once, even if the form is sent twice (R5, R6, R11, R23)."""

import re
from uuid import uuid4

import pytest
from playwright.sync_api import Page, expect

from tests.web.site import Site, Visitor

SETTINGS = {"AULARIO_NOW": "2026-08-24"}
RESULT = re.compile(r"/solicitudes/\d+$")


def fill(page: Page, program: str, classrooms: str = "3", labs: str = "1") -> None:
    """Fill in the request form."""
    page.get_by_label("Curso o evento").fill(program)
    page.get_by_label("Aulas", exact=True).fill(classrooms)
    page.get_by_label("Laboratorios").fill(labs)


def confirmed_count(site: Site, program: str) -> int:
    """Return the number of a program's confirmed transactions."""
    return [row["program"] for row in site.rows("allocations")].count(program)


def test_request_can_be_made_with_the_keyboard_alone(visit: Visitor) -> None:
    page = visit("/pedir")
    expect(page.locator("#free")).to_contain_text(re.compile(r"Quedan libres \d+ aulas y \d+ laboratorios"))
    expect(page.locator("#facultad")).to_be_focused()  # autofocus may take effect after the load event
    page.keyboard.press("ArrowDown")
    for typed in ("", "Teatro", "4", "1"):
        page.keyboard.type(typed)
        page.keyboard.press("Tab")
    page.keyboard.press("Space")
    expect(page.get_by_label("Aceptar menos")).to_be_checked()
    page.keyboard.press("Enter")
    expect(page.locator("h1")).to_have_text("Teatro recibió 5 aulas")
    expect(page.locator(".given li").first).to_contain_text(re.compile(r"B\d\d"))


def test_parsed_hours_are_shown_before_the_request_is_sent(site: Site, visit: Visitor) -> None:
    page = visit("/pedir?facultad=1")
    fill(page, "Coro", "1", "")
    page.get_by_label("Grupo").fill("02")
    when = page.get_by_label("Horario")
    when.fill("LMV 8-10")
    when.press("Enter")
    page.wait_for_url("**revisar=1**")
    expect(when).to_have_accessible_description(re.compile("M puede ser lunes"))
    when.fill("LMi 8-10")
    when.press("Tab")
    expect(page.locator("#hours")).to_contain_text("Cada semana: Lu Mi 8:00–10:00.")
    expect(page.locator("#free")).to_contain_text("Cada semana, Lu Mi 8:00–10:00.")
    # Typed and sent before the page can show how it is understood.
    when.evaluate("field => { field.value = 'MaJu 8-10'; field.form.requestSubmit(); }")
    page.wait_for_url("**revisar=1**")
    expect(page.get_by_role("status").filter(has_text="La solicitud aún no se ha enviado")).to_be_visible()
    assert confirmed_count(site, "Coro") == 0
    page.get_by_role("button", name="Solicitar", exact=True).click()
    expect(page.locator("h1")).to_have_text(re.compile(r"^Coro 02 en B\d\d-C\d\d$"))
    expect(page.locator(".story")).to_contain_text("cada martes y jueves 8:00–10:00")


def test_request_can_be_limited_to_some_weeks(visit: Visitor) -> None:
    page = visit("/pedir?facultad=1")
    fill(page, "Taller de semanas", "1", "")
    page.get_by_label("Horario").fill("Vi 14-18")
    page.get_by_label("Horario").press("Tab")
    weeks = page.get_by_label("Semanas")
    weeks.fill("0-7")
    weeks.press("Enter")
    expect(weeks).to_have_accessible_description(re.compile("Escriba semanas de 1 a 53"))
    page.wait_for_load_state()  # its script shows how the next weeks are understood
    weeks.fill("1-7, 9")
    weeks.press("Tab")
    expect(page.locator("#hours")).to_contain_text("Vi 14:00–18:00 (semanas 1–7, 9)")
    visit.check_look(page, "ask-weeks")
    weeks.press("Enter")
    page.wait_for_url(RESULT)
    expect(page.locator("main")).to_contain_text("(semanas 1–7, 9)")


def test_free_hour_links_to_a_prefilled_request_form(browse):
    page = browse("/aulas/semana?de=b03-c01")
    assert page.text("h1") == "B03-C01"
    page.click(page.find(".day", "Viernes").link("Libre todo el día"))
    assert page.value("Horario") == "Vi 8:00–9:00"
    page.fill("Curso o evento", "Canto")
    page.select("#facultad", "1")
    page.submit()
    assert "C01" in page.text(".given")
    page.goto("/aulas/semana?programa=Canto")
    assert "B03-C01" in page.text(".meets")


def test_double_click_and_resubmission_create_one_request(site: Site, visit: Visitor) -> None:
    page = visit("/pedir?facultad=1")
    fill(page, "Geología")
    page.get_by_role("button", name="Solicitar").dblclick()
    expect(page).to_have_url(RESULT)  # `wait_for_url` fails if the second click aborts the first one's navigation
    first = page.url
    page.go_back()
    expect(page.locator("main")).to_contain_text("Este formulario ya se envió.")
    form_url = page.url
    fill(page, "Geología")
    page.get_by_role("button", name="Solicitar").click()
    page.wait_for_url(first)
    page.reload()
    assert confirmed_count(site, "Geología") == 1

    page.goto(form_url)
    fill(page, "Geofísica")
    with page.expect_navigation():
        page.get_by_role("button", name="Solicitar").click()
    expect(page.get_by_role("alert")).to_contain_text("Ya había enviado este formulario")
    assert first.endswith(page.get_by_role("link", name="Cambiar o cancelar la primera").get_attribute("href"))


@pytest.mark.parametrize(
    ("label", "typed", "error"),
    [
        ("Curso o evento", "\u200b", "200 caracteres"),
        ("Curso o evento", "<script>alert(1)</script>" * 20, "200 caracteres"),
        ("Aulas", "=1+1", "número de 0 a 1000"),
        ("Aulas", "-1", "número de 0 a 1000"),
        ("Laboratorios", "muchos", "número de 0 a 1000"),
        ("Laboratorios", "9" * 400, "número de 0 a 1000"),
    ],
)
def test_invalid_input_is_preserved_and_the_error_is_shown_at_its_field(browse, label, typed, error):
    page = browse("/pedir?facultad=1")
    values = {"Curso o evento": "Química", "Aulas": "3", "Laboratorios": "1", label: typed}
    for field_label, value in values.items():
        page.fill(field_label, value)
    page.submit()
    field, message = page.field(label), page.find(".error")
    assert {field_label: page.value(field_label) for field_label in values} == values
    assert (field["aria-invalid"], field["aria-describedby"]) == ("true", message["id"])
    assert page.find("[autofocus]")["id"] == field["id"]
    assert error in message.text()


def test_request_can_specify_seats_and_preferences(browse):
    page = browse("/pedir?facultad=1")
    page.fill("#programa", "Geografía")
    page.fill("#salones", "1")
    page.fill("#puestos", "300")
    page.press_enter("#puestos")
    assert "Ninguna aula del periodo cumple estos requisitos" in page.text(".note")
    assert page.count("details[open] #puestos") == 1
    page.fill("#puestos", "30")
    page.fill("#prefiere", "B07")
    page.press_enter("#prefiere")
    assert "con 30 puestos" in page.text("main")
    assert "B07" in page.text(".given")


def test_held_rooms_can_be_accepted_or_rejected(site, browse, visit, summer_term):
    site.run("request", "Danza", 1, 0, "--faculty", 1, "--term", summer_term)
    results = {"Aceptar": "Danza recibió 4 aulas", "Rechazar": "La facultad rechazó 4 aulas para Danza"}
    for answer, result in results.items():
        page = browse(f"/pedir?facultad=1&periodo={summer_term}&programa=Danza&salones=3&laboratorios=1")
        page.click("Apartar y revisar")
        assert page.text("h1") == "Hay 4 aulas apartadas para Danza"
        other = visit.show(page)
        expect(other.locator("#left")).to_contain_text("5 minutos")
        page.click(answer)
        assert page.text("h1") == result
        expect(other.locator("h1")).to_have_text(result)


@pytest.fixture
def summer_term(site):
    """Open a second term for one test only, because it adds a field to the form and so changes the tab order."""
    name = f"verano-{uuid4().hex[:6]}"
    site.run("term", "dates", name, "2027-01-04", "2027-02-26")
    yield name
    site.run("term", "close", name, "--drop-meetings", "--yes")


def test_form_books_several_dates(site, browse, summer_term):
    page = browse(f"/pedir?facultad=1&periodo={summer_term}")
    page.fill("Curso o evento", "Soldadura")
    page.fill("Aulas", "1")
    page.fill("Horario", "12 ene 10-12, 20 ene 14-16")
    page.submit()  # without scripts, this only shows how the dates are understood
    assert re.search("12 de enero.*20 de enero", page.text(".understood"))
    page.submit()
    assert RESULT.search(page.url)
    calendar = site.run("room", "week", "--term", summer_term, "-o", "ics")
    assert re.findall(r"DTSTART\S*:(2027\d{4})", calendar) == ["20270112", "20270120"]
