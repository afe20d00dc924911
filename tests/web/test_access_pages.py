"""Sign-in links, the form for dismissing a request and the public timetable in a browser, on a stopped cluster."""

import pytest
from playwright.sync_api import expect

from es.log.base import LogWrite
from es.log.lmdb_log import LmdbLog
from ops.lab.scratch_directory import find_free_base_port
from tests.api.feeds import grants_of
from tests.process.running_cluster import aulario, wait_for
from tests.unit.rooms.driver import Driver
from tests.unit.rooms.spring_campus import TERM, TODAY
from tests.web.public_site import DAY, campus_with
from tests.web.site import pages_of


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Driver, "format_level", 0)  # the pages then expect no primary
        campus = campus_with("Arts", 7)
    assert aulario("init", "--dir", directory, "--faculties", 2, "--base-port", find_free_base_port()).returncode == 0
    with (directory / "aulario.toml").open("a") as file:
        file.write("\n[web]\npublic_timetable = true\n")
    log = LmdbLog.open(directory / "server-a")
    log.write(LogWrite(campus.batches, commit_seq=campus.batches[-1].last_seq))
    log.close()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("AULARIO_NOW", f"{TODAY} 09:00")
        with pages_of(directory) as stopped_site:
            yield stopped_site


def test_operator_creates_a_link_by_keyboard_and_its_code_works_without_javascript(visit, browse):
    page = visit("/sistema")
    page.get_by_role("link", name="Personas").click()
    page.get_by_label("Persona", exact=True).fill("Luisa Ortega")
    page.get_by_label("Persona", exact=True).press("Enter")
    expect(page.locator("#facultad-error")).to_have_text("Elija la facultad que coordina.")
    page.get_by_label("Facultad que coordina").select_option("1")
    page.get_by_label("Persona", exact=True).press("Enter")
    expect(page.get_by_label("Enlace para Luisa Ortega")).to_be_focused()
    visit.check_look(page, "sign-in-links")

    coordinator = browse("/entrar", signed_in=False)
    coordinator.fill("Código", page.locator(".new-link .code").inner_text())
    coordinator.press_enter("Código")
    assert page.reload().request.method == "GET"
    expect(page.locator("#secret-gone")).to_be_visible()
    expect(page.locator(".new-link")).to_have_count(0)
    assert coordinator.text(".who .name") == "Luisa Ortega"
    page.get_by_role("link", name="Luisa Ortega").click()
    page.get_by_role("button", name="Revocar: Luisa Ortega").click()
    expect(page.locator("#links")).to_have_count(0)
    coordinator.reload()
    assert coordinator.count("#sign-in") == 1


@pytest.mark.parametrize(
    ("path", "name_field", "button", "secret_field"),
    [
        ("/sistema/accesos", "#nombre", "Crear un enlace", "#enlace"),
        ("/sistema/accesos", "#token-name", "Crear un token", "#token"),
        (f"/aulas/calendario?programa=Botany&periodo={TERM}", None, "Crear", "input[readonly]"),
    ],
    ids=["link", "token", "feed"],
)
def test_reloading_or_resending_creates_no_second_secret(site, browse, path, name_field, button, secret_field):
    grants = grants_of(site.cluster.directory)
    before = grants.list_valid_grants()
    page = browse(path)
    if name_field:
        page.fill(name_field, "once")
        page.check("[value=lector]")
    form = page.node
    page.click(button)
    secret = page.find(secret_field)["value"]
    assert secret[-16:] not in page.url and page.response.method == "GET"

    page.reload()
    assert secret not in page.response.text and page.count("#secret-gone") == 1
    page.node = form
    page.click(button)
    assert page.count("#secret-gone") == 1
    created = [grant for grant in grants.list_valid_grants() if grant not in before]
    grants.revoke(created)
    assert len(created) == 1


def test_loading_a_named_link_signs_nobody_in_until_its_button_is_pressed(visit, browse):
    operator = browse("/sistema/accesos")
    assert "queda en el registro" in operator.text("#nombre-hint")
    operator.fill("#nombre", "Eva Ruiz")
    operator.check("[value=lector]")
    operator.click("Crear un enlace")
    link = operator.value("#enlace")

    scanner = visit(link, signed_in=False)
    expect(scanner.locator(".lead")).to_contain_text("Este enlace es para Eva Ruiz")
    assert scanner.context.cookies() == []
    visit.check_look(scanner, "named-link")
    page = visit(link, signed_in=False)
    expect(page.locator(".lead")).to_contain_text("Eva Ruiz")
    page.get_by_role("button", name="Entrar").click()
    page.wait_for_url("**/hoy")
    page.goto(link)
    page.wait_for_url("**/hoy")
    operator.goto("/sistema/accesos")
    operator.click("Eva Ruiz")
    operator.click("Revocar: Eva Ruiz")


def test_operator_removes_a_person_with_the_token_that_they_created(site, browse, check_look):
    operator = browse("/sistema/accesos")
    operator.fill("#nombre", "Olga Núñez")
    operator.check("[value=operador]")
    operator.click("Crear un enlace")
    olga = browse("/entrar", signed_in=False)
    olga.sign_in(operator.value("#enlace"))
    olga.goto("/sistema/accesos")
    olga.fill("#token-name", "pantallas")
    olga.click("Crear un token")
    grants_of(site.cluster.directory).create_feed("room", "A-1", "Olga Núñez")

    operator.goto("/sistema/accesos")
    check_look(operator, "access")
    operator.click("Olga Núñez")
    assert operator.is_checked("Token pantallas") and not operator.is_checked("Aula A-1")
    check_look(operator, "access-person")
    operator.click("Retirar el acceso a Olga Núñez")
    assert "no tiene enlace" in operator.text("main") and not operator.is_checked("Aula A-1")
    operator.goto("/sistema/accesos")
    assert [operator.count(table) for table in ("#people", "#tokens", "#feeds")] == [0, 0, 1]
    olga.goto("/hoy")
    assert olga.count("#sign-in") == 1


def test_removal_ends_the_sessions_of_a_name_in_any_case_and_points_to_similar_names(browse, check_look):
    operator, sessions = browse("/sistema/accesos"), []
    for name in ("Inés Peña", "inés  peña", "Ines Pena", "Iván Mora"):
        operator.fill("#nombre", name)
        operator.check("[value=lector]")
        operator.click("Crear un enlace")
        sessions.append(browse("/entrar", signed_in=False))
        sessions[-1].sign_in(operator.value("#enlace"))

    operator.click("Inés Peña")
    check_look(operator, "access-similar-names")
    operator.click("Retirar el acceso a Inés Peña")
    assert [session.get("/sesion").status == 204 for session in sessions] == [False, False, True, True]
    assert operator.texts("#similar a") == ["Ines Pena"]
    operator.click("Ines Pena")
    operator.click("Retirar el acceso a Ines Pena")
    operator.goto("/sistema/accesos")
    operator.click("Iván Mora")
    operator.click("Revocar: Iván Mora")
    assert operator.count("#links") == 0


def test_start_page_leads_to_the_form_that_dismisses_a_denied_request(browse, check_look):
    page = browse("/hoy")
    page.click("Descartar")
    assert page.text("h1") == "Descartar la solicitud de Arts denied"
    check_look(page, "dismiss")


def test_visitor_goes_from_the_day_to_a_courses_week(browse, check_look):
    page = browse(f"/horario?fecha={DAY}", signed_in=False)
    wait_for(
        lambda: page.reload() and not page.count(".note.warning") and page.links("Botany"),
        "a timetable that is up to date",
    )
    check_look(page, "public-day")
    page.click(page.links("Botany")[0])
    assert page.text("h1") == "Botany"
    check_look(page, "public-week")
