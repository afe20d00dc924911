"""/pedir: a request is allocated exactly once, even if the page or the cluster fails (R5, R6, R11, R23)."""

from __future__ import annotations

import json
import re
import signal

import pytest
from playwright.sync_api import Page, expect

from tests.process.running_cluster import aulario
from tests.web.site import Site, Visitor

SETTINGS = {"AULARIO_NOW": "2026-08-24"}
RESULT = re.compile(r"/solicitudes/\d+$")


def fill(page: Page, program: str, classrooms: str = "3", labs: str = "1") -> None:
    """Fill in the request form."""
    page.get_by_label("Programa").fill(program)
    page.get_by_label("Salones").fill(classrooms)
    page.get_by_label("Laboratorios").fill(labs)


def confirmed_count(site: Site, program: str) -> int:
    """Return the number of a program's confirmed transactions."""
    process = aulario("allocations", "--dir", site.cluster.directory, "-o", "json")
    return [json.loads(line)["program"] for line in process.stdout.splitlines()].count(program)


def test_request_can_be_made_with_the_keyboard_alone(visit: Visitor) -> None:
    page = visit("/pedir")
    expect(page.locator("#free")).to_contain_text(re.compile(r"Quedan libres \d+ salones y \d+ laboratorios"))
    expect(page.locator("#facultad")).to_be_focused()  # autofocus may take effect after the load event
    for typed in ("", "Teatro", "4", "1"):
        page.keyboard.type(typed)
        page.keyboard.press("Tab")
    page.keyboard.press("Space")
    expect(page.get_by_label("Aceptar menos")).to_be_checked()
    page.keyboard.press("Enter")
    expect(page.locator("h1")).to_have_text("Teatro recibió 5 aulas")
    expect(page.locator(".given li").first).to_contain_text(re.compile(r"B\d\d"))


def test_parsed_hours_are_shown_before_the_request_is_sent(site: Site, visit: Visitor) -> None:
    page = visit("/pedir")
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
    page = visit("/pedir")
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


def test_free_hour_links_to_a_prefilled_request_form(visit: Visitor) -> None:
    page = visit("/aulas/semana?de=b03-c01")
    expect(page.locator("h1")).to_have_text("B03-C01")
    page.locator(".day", has_text="Viernes").get_by_role("link", name="Libre todo el día").click()
    expect(page.get_by_label("Horario")).to_have_value("Vi 8:00–9:00")
    page.get_by_label("Programa").fill("Canto")
    page.get_by_role("button", name="Solicitar", exact=True).click()
    expect(page.locator(".given")).to_contain_text("C01")
    page.goto("/aulas/semana?programa=Canto")
    expect(page.locator(".meets")).to_contain_text(["B03-C01"])


def test_double_click_and_resubmission_create_one_request(site: Site, visit: Visitor) -> None:
    page = visit("/pedir")
    fill(page, "Geología")
    page.get_by_role("button", name="Solicitar").dblclick()
    page.wait_for_url(RESULT)
    first = page.url
    page.go_back()
    expect(page.locator("main")).to_contain_text("Este formulario ya se envió.")
    fill(page, "Geología")
    page.get_by_role("button", name="Solicitar").click()
    page.wait_for_url(first)
    page.reload()
    assert confirmed_count(site, "Geología") == 1


def test_unknown_outcome_is_retried_until_the_single_result_arrives(site: Site, visit: Visitor) -> None:
    page = visit("/pedir")
    fill(page, "Astronomía")
    # Without frozen faculties, the failover could finish before a busy browser submits the form.
    for faculty in site.cluster.complete_status()["faculties"]:
        site.cluster.kill(faculty["pid"], signal.SIGSTOP)
    site.cluster.kill(site.cluster.active()["pid"])
    page.get_by_role("button", name="Solicitar").click()
    expect(page.locator("h1")).to_have_text("Esperando el resultado")
    site.cluster.thaw()
    expect(page.locator("h1")).to_have_text("Astronomía recibió 4 aulas")
    assert confirmed_count(site, "Astronomía") == 1


@pytest.mark.parametrize(("label", "typed", "error"), [
    ("Programa", "x\u200by", "sin caracteres invisibles"),
    ("Programa", "<script>alert(1)</script>" * 20, "200 caracteres"),
    ("Salones", "=1+1", "número de 0 a 1000"),
    ("Salones", "-1", "número de 0 a 1000"),
    ("Laboratorios", "muchos", "número de 0 a 1000"),
    ("Laboratorios", "9" * 400, "número de 0 a 1000"),
])  # fmt: skip
def test_invalid_input_is_preserved_and_the_error_is_shown_at_its_field(
    visit: Visitor, label: str, typed: str, error: str
) -> None:
    page = visit("/pedir")
    fill(page, "Química")
    field = page.get_by_label(label)
    field.evaluate("(field, text) => { field.removeAttribute('maxlength'); field.value = text; }", typed)
    page.get_by_role("button", name="Solicitar").click()
    expect(field).to_have_attribute("aria-invalid", "true")
    expect(field).to_have_value(typed)
    expect(field).to_be_focused()
    expect(field).to_have_accessible_description(re.compile(error))
    expect(page.locator(".error")).to_have_count(1)
    for field_label, value in {"Programa": "Química", "Salones": "3", "Laboratorios": "1"}.items():
        if field_label != label:
            expect(page.get_by_label(field_label)).to_have_value(value)


def test_request_can_specify_seats_and_preferences(visit: Visitor) -> None:
    page = visit("/pedir")
    page.locator("#programa").fill("Geografía")
    page.locator("#salones").fill("1")
    page.get_by_text("Características de las aulas").click()
    page.locator("#puestos").fill("300")
    page.locator("#puestos").press("Enter")
    expect(page.locator(".note")).to_contain_text("Ninguna aula del periodo cumple estos requisitos")
    page.locator("#puestos").fill("30")
    page.locator("#prefiere").fill("B07")
    page.locator("#prefiere").press("Enter")
    expect(page.locator("main")).to_contain_text("con 30 puestos")
    expect(page.locator(".given")).to_contain_text("B07")


def test_held_rooms_can_be_accepted_or_rejected(site: Site, visit: Visitor) -> None:
    site.run("request", "Danza", 1, 0, "--faculty", 1)
    results = {"Aceptar": "Danza recibió 4 aulas", "Rechazar": "La facultad rechazó 4 aulas para Danza"}
    for answer, result in results.items():
        page = visit("/pedir")
        fill(page, "Danza")
        page.get_by_role("button", name="Apartar y revisar").click()
        expect(page.locator("h1")).to_have_text("Hay 4 aulas apartadas para Danza")
        expect(page.locator("#left")).to_contain_text("5 minutos")
        other = visit(page.url)
        page.get_by_role("button", name=answer).click()
        expect(page.locator("h1")).to_have_text(result)
        expect(other.locator("h1")).to_have_text(result)


@pytest.fixture
def summer_term(site):
    """Open a second term for one test only, because it adds a field to the form and so changes the tab order."""
    site.run("term", "dates", "verano", "2027-01-04", "2027-02-26")
    yield
    site.run("term", "close", "verano", "--yes")


def test_form_books_several_dates(site, visit, summer_term):
    page = visit("/pedir?periodo=verano")
    fill(page, "Soldadura", "1", "")
    page.get_by_label("Horario").fill("12 ene 10-12, 20 ene 14-16")
    page.get_by_label("Horario").press("Tab")
    expect(page.locator(".understood")).to_contain_text(re.compile("12 de enero.*20 de enero"))
    page.get_by_role("button", name="Solicitar", exact=True).click()
    page.wait_for_url(RESULT)
    calendar = aulario("room", "week", "--term", "verano", "-o", "ics", "--dir", site.cluster.directory).stdout
    assert re.findall(r"DTSTART\S*:(2027\d{4})", calendar) == ["20270112", "20270120"]
