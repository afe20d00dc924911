"""Sign-in links, sessions, and the pages for signed-out users (R7, R9)."""

import json

import pytest
from playwright.sync_api import expect

from tests.process.running_cluster import aulario
from tests.web.site import Site, Visitor

HOW = "Pídalo a un operador de Aulario"


def test_sign_in_link_works_once_and_its_code_is_removed_from_the_url(site: Site, visit: Visitor) -> None:
    link = site.new_link()
    page = visit(link, signed_in=False)
    page.wait_for_url("**/hoy")
    expect(page.locator("#live")).to_have_text("En vivo")
    assert "#" not in page.url

    second_page = visit(link, signed_in=False)
    expect(second_page.locator("#code-error")).to_contain_text("ya se usó")
    assert "#" not in second_page.url


def test_start_page_updates_live_and_links_each_free_room_count_to_its_rooms(site: Site, visit: Visitor) -> None:
    page = visit("/hoy?fecha=2026-10-14", language="en")
    expect(page.locator("#decide")).to_contain_text("Get started")
    expect(page.locator("#live")).to_have_text("Live")
    request = "request", "--faculty", 1, "--when", "We 9:30-10:15", "--need", "B02-C01"
    site.run(*request, "Danza", 1, 0)
    site.run(*request, "Canto", 1, 0, code=1)
    expect(page.locator("#no_room")).to_contain_text("Canto: Wed 9:30\N{EN DASH}10:15")
    building = page.get_by_role("row", name="B02")
    expect(building.get_by_role("cell")).to_have_text(["44", "43", "43", *["44"] * 9])
    building.get_by_role("link").nth(1).click()
    expect(page.locator(".room-row")).to_have_count(43)
    expect(page.get_by_role("link", name="B02-C01")).to_have_count(0)
    assert [page.request.get(f"/hoy?{query}").status for query in ("fecha=x", "periodo=x")] == [400, 404]


def test_user_can_sign_in_with_a_link_in_an_open_page_or_by_typing_the_code(site: Site, visit: Visitor) -> None:
    page = visit("/sistema", signed_in=False)
    page.goto(f"{page.url}#{site.new_link().partition('#')[2]}")
    page.wait_for_url("**/sistema")

    page = visit("/entrar", signed_in=False)
    page.get_by_label("Código").fill(site.new_link().partition("#")[2].lower().replace("-", " "))
    page.keyboard.press("Enter")
    page.wait_for_url("**/hoy")


def test_link_to_a_section_is_no_code_and_survives_the_sign_in(site: Site, visit: Visitor) -> None:
    section = "/ayuda/use/registrar.md#8-correct-a-booking"
    page = visit(section, signed_in=False)
    expect(page.locator("#sign-in [name=to]")).to_have_value(section)
    page.get_by_label("Código").fill(site.new_link().partition("#")[2])
    page.keyboard.press("Enter")
    page.wait_for_url(f"**{section}")


@pytest.mark.parametrize("path", ["/", "/aulas", "/registro?evento=1", "/nada"])
def test_signed_out_pages_explain_how_to_get_a_link(browse, path):
    page = browse(path, signed_in=False)
    assert HOW in page.text("main")
    assert page.count("nav") == 0
    assert page.count(".command") == page.count("details:not([open]) .command")


def test_a_session_ends_when_its_key_is_revoked(site, browse):
    site.run("keys", "new", "operator:ana")
    page = browse("/entrar", signed_in=False)
    page.sign_in(site.new_link())
    assert page.url.endswith("/hoy")
    site.run("keys", "revoke", "operator:ana")
    page.goto("/registro")
    assert HOW in page.text("main")
    acts = [json.loads(line) for line in (site.cluster.directory / "web/acts.jsonl").read_text().splitlines()]
    assert (acts[-1]["who"], acts[-1]["act"]) == ("operator:ana", "signed in")


def test_link_for_one_principal_grants_only_its_permissions(site, browse):
    page = browse("/entrar", signed_in=False)
    page.sign_in(site.run("web", "link", "--as", "auditor:local").strip())
    assert page.url.endswith("/hoy")
    assert "Auditoría" in page.text("header")
    page.goto("/pedir")
    assert page.text("main h1")
    assert page.count("form[action='/pedir']") == 0

    refused = aulario("web", "link", "--as", "auditor:eva", "--dir", site.cluster.directory)
    assert refused.returncode != 0 and "auditor:eva" in refused.stderr


def test_signing_out_ends_the_session(browse):
    page = browse("/hoy", "operator:local")
    cookies = dict(page.cookies)
    page.click("Salir")
    page.cookies.update(cookies)
    page.goto("/aulas")
    assert HOW in page.text("main")


def test_form_input_survives_session_expiry(site: Site, visit: Visitor) -> None:
    page = visit("/pedir")
    page.locator("#facultad").select_option("1")
    page.get_by_label("Curso o evento").fill("Teatro")
    page.get_by_text("Características de las aulas").click()
    page.locator("#puestos").fill("x")
    page.context.clear_cookies()
    page.get_by_role("button", name="Solicitar").click()
    expect(page.get_by_role("alert")).to_contain_text("No se envió nada")
    page.goto(site.new_link())
    page.wait_for_url("**/pedir?id=*")
    expect(page.get_by_label("Curso o evento")).to_have_value("Teatro")
    expect(page.locator("#puestos")).to_have_value("x")
    page.get_by_role("button", name="Solicitar").click()
    expect(page.locator("#puestos-error")).to_be_visible()


def test_selected_file_survives_sign_in_in_another_tab(site: Site, visit: Visitor) -> None:
    page = visit("/periodos")
    page.locator("#archivo").set_input_files({"name": "aulas.csv", "mimeType": "", "buffer": b"Aula;Puestos\n101;40\n"})
    page.context.clear_cookies()
    preview_button = page.get_by_role("button", name="Vista previa")
    preview_button.click()
    expect(page.get_by_role("alert")).to_contain_text("No se envió nada")
    with page.expect_popup() as popup:
        page.get_by_role("link", name="Entrar").click()
    popup.value.goto(site.new_link())
    popup.value.wait_for_url("**/hoy")
    preview_button.click()
    expect(page.locator("h1")).to_contain_text("Un aula para el periodo")


def test_without_scripts_expired_session_reports_the_unsent_form_and_returns_to_it(site, browse):
    page = browse("/pedir")
    form_url = page.url
    page.select("#facultad", "1")
    page.fill("Curso o evento", "Teatro")
    page.cookies.clear()
    page.submit()
    assert "No se envió nada" in page.text("[role=alert]")
    page.fill("Código", site.new_link().partition("#")[2])
    page.submit()
    assert page.url == form_url
