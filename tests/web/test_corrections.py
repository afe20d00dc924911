"""An operator corrects a term by choosing rooms on the room map."""

from __future__ import annotations

import re
from pathlib import Path

from playwright.sync_api import Page, expect
from python_calamine import CalamineWorkbook

from nodes.rooms.clients.operator_client import ask_servers
from nodes.rooms.wire.schema import DatesRequest
from nodes.transport.curve import security_of
from nodes.transport.sockets import context
from ops.rooms.operator_requests import OPERATOR
from tests.process.running_cluster import aulario
from tests.web.site import Site, Visitor

SETTINGS = {"AULARIO_NOW": "2026-08-24"}


def preview_and_confirm(page: Page, reason: str) -> None:
    page.locator("#motivo").fill(reason)
    page.locator("button.main").click()
    expect(page.locator("#summary")).to_contain_text("Aún no ha cambiado nada.")
    page.locator("button.main").click()
    expect(page.locator("#summary")).to_contain_text("Hecho.")


def correct(page: Page, room: str, act: str, *chosen: str, reason: str = "inundación") -> None:
    page.goto(f"/aulas?periodo=2030-1&aula={room}")
    page.get_by_role("link", name=act).click()
    for chosen_room in chosen:
        page.locator(f'input[value="{chosen_room}"]').check()
    preview_and_confirm(page, reason)


def test_rooms_are_moved_swapped_closed_and_reopened(site: Site, visit: Visitor) -> None:
    for program, classrooms, labs in (("Biología", 2, 0), ("Física", 1, 1)):
        site.run("request", program, classrooms, labs, "--faculty", 2, "--term", "2030-1")
    page = visit("/aulas")
    detail = page.locator("#detail")
    correct(page, "B01-C01", "Mover", "B02-C05")
    page.goto("/aulas?periodo=2030-1&aula=B02-C05")
    expect(detail).to_contain_text("Biología")
    page.get_by_role("link", name="Intercambiar").click()
    expect(page.locator('[name="elegida"]')).to_have_count(1)  # neither Biología's other room nor a lab
    correct(page, "B02-C05", "Intercambiar", "B01-C03")
    page.goto("/aulas?periodo=2030-1&aula=B02-C05")
    expect(detail).to_contain_text("Física")
    page.get_by_role("link", name="Cerrar").click()
    expect(page.locator("button.main")).to_be_in_viewport()
    visit.check_look(page, "correct")
    page.locator("fieldset", has_text="B02").get_by_role("button", name="Todo el edificio").click()
    expect(page.locator("#chosen")).to_contain_text("B02-C01, B02-C02")
    preview_and_confirm(page, "obras")
    page.get_by_role("link", name="Ver en el registro").click()
    expect(page.locator("#moment aside")).to_contain_text("44 aulas quedaron cerradas")
    page.goto("/aulas?periodo=2030-1&aula=B02-C05")
    expect(page.locator("#plan a.closed")).to_have_count(44)
    expect(detail).to_contain_text("obras")
    page.goto("/solicitudes?programa=Física&periodo=2030-1")
    page.get_by_role("link", name="Física").first.click()
    expect(page.locator(".story")).to_contain_text("en lugar de B02-C05: obras")
    expect(page.locator(".given")).not_to_contain_text("B02")
    explanation = page.locator(".why")
    expect(explanation.locator("h2")).to_have_text("Por qué recibió B01-C03 B01-L01")
    page.get_by_role("link", name="Cancelar la reserva").click()
    page.locator("#motivo").fill("se canceló")
    page.locator("button.main").click()
    expect(explanation).to_have_text(
        [re.compile("Por qué\\s*se canceló"), re.compile("Por qué recibió B01-C03 B01-L01")]
    )
    expect(page.locator(".story")).to_contain_text("Operación (local) canceló la reserva: se canceló")
    expect(page.locator(".given")).to_have_count(0)
    correct(page, "B02-C05", "Reabrir", reason="terminaron")
    page.goto("/aulas?periodo=2030-1&aula=B02-C05")
    expect(detail).to_contain_text("libre")


def test_sections_in_shared_rooms_can_be_moved(site: Site, visit: Visitor, tmp_path: Path) -> None:
    for group, when in (("01", "Lu 8-10"), ("02", "Ma 8-10")):
        by_hour = ("--when", when, "--group", group, "--seats", 35, "--term", "2030-3")
        site.run("request", "Danza", 1, 0, "--faculty", 2, *by_hour)
    page = visit("/aulas/corregir?periodo=2030-3&accion=mover&aula=B01-C01")
    expect(page.locator("main")).to_contain_text("Se mueven los 2.")
    expect(page.locator("#chosen")).to_be_empty()
    page.goto("/solicitudes?programa=Danza&periodo=2030-3")
    page.get_by_role("link", name="Danza 02").click()
    page.get_by_role("link", name="Cambiar de aula").click()
    expect(page.locator("main li").first).to_contain_text("Danza 02 Ma 8:00–10:00, 35 estudiantes")
    preview_and_confirm(page, "ruido")
    expect(page.locator("#placed tbody td").last).to_have_text(re.compile("^B01-C(?!01)"))
    page.goto(f"/aulas?periodo=2030-3&aula={page.locator('#placed tbody td').last.inner_text()}")
    page.get_by_role("link", name="Mover").click()
    page.locator("label.soft input[value=B01-L01]").check()
    expect(page.locator("#chosen")).to_have_text("B01-L01: 35 estudiantes, 24 puestos")
    visit.check_look(page, "move")
    page.locator('input[value="B02-C05"]').check()
    expect(page.locator("#chosen")).to_have_text("B02-C05")
    preview_and_confirm(page, "silla de ruedas")
    page.goto("/aulas?periodo=2030-3&aula=B02-C05")
    expect(page.locator("#detail .story.at")).to_contain_text("Danza 02")
    page.goto("/aulas/semana?periodo=2030-3&programa=Danza")
    expect(page.locator(".meets")).to_have_text([re.compile("B01-C01.*01"), re.compile("B02-C05.*02")])
    page.goto("/aulas/corregir?periodo=2030-3&accion=cambiar&aula=B02-C05")
    expect(page.locator(".choices")).to_have_text(re.compile("^\\s*B01-C01 Danza, "))
    page.goto("/registro")
    expect(page.locator("#moment aside")).to_contain_text("Un aula quedó compartida por horas.")
    page.goto("/aulas/corregir?periodo=2030-3&accion=cerrar&aula=B01-C01")
    expect(page.locator("#groups")).to_have_text("Grupos que tienen clase en estas aulas: 1")
    page.locator('input[value="B02-C05"]').check()
    expect(page.locator("#groups b")).to_have_text("2")
    preview_and_confirm(page, "obras")
    page.get_by_role("link", name="Ver en el registro").click()
    expect(page.locator("#moment aside")).to_contain_text(re.compile("Danza 01: .* en lugar de B01-C01"))
    with page.expect_download() as download:
        page.get_by_role("link", name="Descargar los cambios de aula").click()
    download.value.save_as(tmp_path / "moves.xlsx")
    rows = CalamineWorkbook.from_path(tmp_path / "moves.xlsx").get_sheet_by_index(0).to_python()
    assert sorted((row[0], row[1], row[4]) for row in rows[1:]) == [
        ("Danza", "01", "B01-C01"), ("Danza", "02", "B02-C05"),
    ]  # fmt: skip


def test_closing_an_occupied_room_without_moving_explains_the_refusal(site: Site, visit: Visitor) -> None:
    site.run("request", "Química", 2, 0, "--faculty", 2, "--term", "2030-2")
    page = visit("/aulas?periodo=2030-2&q=Química")
    room = page.locator("#plan a.taken:not(.away)").first.get_attribute("title") or ""
    page.goto(f"/aulas/corregir?periodo=2030-2&accion=cerrar&aula={room.partition(',')[0]}")
    page.locator('input[name="mudar"]').uncheck()
    page.locator("#motivo").fill("obras")
    page.locator("button.main").click()
    expect(page.locator(".note")).to_contain_text("Marque «Trasladar a los ocupantes a otras aulas»")
    expect(page.locator(".note")).to_contain_text("Ocupantes: Química.")
    expect(page.locator('input[name="mudar"]')).not_to_be_checked()
    expect(page.locator("#motivo")).to_have_value("obras")


def test_forms_left_open_change_only_the_requests_that_they_displayed(site: Site, visit: Visitor) -> None:
    term = "--term", "2030-4"

    def submit(page: Page, *chosen: str) -> None:
        for room in chosen:
            page.locator(f'input[value="{room}"]').check()
        page.locator("#motivo").fill("ruido")
        page.locator("button.main").click()

    def allocations() -> str:
        return aulario("allocations", *term, "-o", "csv", "--dir", site.cluster.directory).stdout

    for program, rooms in (("Robótica", 2), ("Teatro", 1)):
        site.run("request", program, rooms, 0, "--faculty", 2, *term)
    form = "/aulas/corregir?periodo=2030-4&accion="
    move, swap, close = (visit(form + act) for act in ("mover&aula=B01-C01", "cambiar&aula=B01-C03", "cerrar"))
    release = visit("/solicitudes?programa=Robótica&periodo=2030-4")
    release.get_by_role("link", name="Robótica").first.click()
    release.get_by_role("link", name="Cancelar la reserva").click()
    release.locator('input[value="B01-C02"]').uncheck()
    preview = visit(form + "mover&aula=B01-C01")
    submit(preview, "B01-C05")
    expect(preview.locator("#summary")).to_be_visible()
    close.evaluate("document.querySelector('button.main').removeAttribute('name')")  # applies without a preview
    site.run("room", "move", "B01-C01", "B01-C09", *term, "--reason", "obras")
    site.run("request", "Pintura", 1, 0, "--faculty", 2, *term)
    before = allocations()
    assert re.search("Pintura.*B01-C01", before)
    for page, *rooms in ((move, "B01-C05"), (swap, "B01-C01"), (close, "B01-C01"), (preview,)):
        submit(page, *rooms)
        expect(page.locator("#conflicts td")).to_have_text(["Robótica", "B01-C01 B01-C02", "B01-C02 B01-C09"])
    visit.check_look(move, "move-conflict")
    submit(release)
    expect(release.locator(".note")).to_contain_text("No se cambió nada")
    assert allocations() == before


def test_a_closure_of_two_weeks_is_previewed_shortened_and_undone_without_scripts(
    site: Site, visit: Visitor, tmp_path: Path
) -> None:
    (tmp_path / "rooms.csv").write_text("Room,Type,Building,Seats\nA1,classroom,A,60\nA2,classroom,A,30\n")
    site.run("term", "open", "2026-9", "--rooms", tmp_path / "rooms.csv", "--yes")
    dates = DatesRequest("dates", "2026-9", "2026-08-31", "2026-12-18")
    config = site.cluster.config
    with context() as sockets:
        servers = {server.name: server.requests for server in config.servers}
        ask_servers(servers, dates, 30_000_000, context=sockets, security=security_of(config, OPERATOR))
    site.run("request", "Álgebra", 1, 0, "--faculty", 1, "--term", "2026-9", "--seats", 50, "--when", "Lu Mi 8-10")
    page = visit("/aulas/corregir?periodo=2026-9&accion=cerrar&aula=A1", java_script_enabled=False)

    def limit(first: str, last: str) -> None:
        page.locator("#desde").fill(first)
        page.locator("#hasta").fill(last)
        page.locator("#motivo").fill("pintura")
        page.locator("button.main").click()

    page.locator(".limits summary").click()
    limit("2026-10-23", "2026-10-12")
    expect(page.locator(".note")).to_contain_text("2026-10-12, es anterior a la inicial")
    limit("2026-10-12", "2026-10-23")
    expect(page.locator("#unplaced td").nth(2)).to_contain_text("12 al 21 de octubre")
    visit.check_look(visit(page.url), "close-preview")
    page.locator("button.main").click()
    undo_closure = page.get_by_role("link", name="Deshacer").get_attribute("href") or ""
    request = page.get_by_role("link", name="Álgebra").get_attribute("href")
    page.goto(f"{request}/aula")
    page.locator("#unplaced select").select_option("A2")
    page.locator("button.main").click()
    expect(page.locator("#placed")).to_contain_text("excede la capacidad de A2")
    page.goto(undo_closure)
    expect(page.get_by_role("alert")).to_contain_text("No se puede deshacer")
    page.goto("/aulas?periodo=2026-9&aula=A1")
    page.get_by_role("link", name="Reabrir").click()
    page.locator(".limits summary").click()
    limit("2026-10-19", "2026-10-23")
    page.get_by_role("button", name="Reabrir y que vuelva el grupo").click()
    expect(page.locator("#placed td").last).to_contain_text(re.compile("A1, .*19 al 21 de octubre"))
    page.get_by_role("link", name="Ver en el registro").click()
    page.get_by_role("link", name="Deshacer").click()
    page.locator("button.main").click()
    expect(page.locator("#summary")).to_contain_text("Hecho.")
    expect(page.locator("#placed td").last).to_contain_text(re.compile("A2, .*19 al 21 de octubre"))
    site.run("request", "Examen", 1, 0, "--faculty", 1, "--term", "2026-9", "--seats", 50, "--when", "Dec 18 8-11")
    page.goto("/aulas?periodo=2026-9&aula=A1")
    expect(page.locator("#detail")).to_contain_text("Un grupo la usa 4 h a la semana")
    page.goto("/aulas/semana?periodo=2026-9&aula=A1&vista=tipica")
    expect(page.locator(".sheet .lead")).to_contain_text("Un grupo la usa 4 h a la semana")
    expect(page.locator(".sheet .lead a[href*=corregir]")).to_have_text(["Mover", "Intercambiar", "Cerrar", "Reabrir"])
    page.locator(".meets a").first.click()
    page.get_by_role("link", name="Mover esta clase").click()
    expect(page.locator("#durante")).to_have_value("Lu 8:00–10:00")


def test_forms_apply_from_today_in_a_running_term(site: Site, visit: Visitor, tmp_path: Path) -> None:
    term = "--term", "2026-8"
    (tmp_path / "rooms.csv").write_text("Room,Type,Building,Seats\nA1,classroom,A,30\nA2,classroom,A,60\n")
    site.run("term", "open", "2026-8", "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("request", "Coro", 1, 0, "--faculty", 1, *term, "--seats", 20, "--when", "Ma 8-10")
    site.run("term", "dates", "2026-8", "2026-08-03", "2026-08-28")
    page = visit("/periodos/fechas?periodo=2026-8")
    page.locator("#pausa").fill("Festivo")
    page.locator("#inicio").fill("2026-08-11")
    page.locator("#add-break button").click()
    expect(page.locator("#effects li")).to_have_text("Coro: ya no se reúne: 11 de agosto, 8:00–10:00, en A1")

    page.goto("/solicitudes?programa=Coro&periodo=2026-8")
    request = page.get_by_role("link", name="Coro").first.get_attribute("href")
    page.goto(f"{request}/cambiar")
    expect(page.locator("#from-today")).to_contain_text("a partir de hoy, 24 de agosto")
    page.locator("#inscritos").fill("50")
    page.locator("button.main").click()
    expect(page.locator("#placed td").last).to_have_text("A2, 25 de agosto")
    page.locator("button.main").click()
    expect(page.locator("#summary")).to_contain_text("Hecho.")

    page.goto("/aulas/corregir?periodo=2026-8&accion=mover&aula=A1")
    expect(page.locator(".problem")).to_contain_text("a partir de hoy")
    page.get_by_label("Aplicar a todo el periodo").check()
    visit.check_look(page, "move-whole-term")
    page.locator("#motivo").fill("error")
    page.locator("button.main").click()
    expect(page.locator("#placed td").last).to_contain_text("A2, 4 al 18 de agosto")

    page.goto(f"{request}/liberar")
    expect(page.locator("#effects li")).to_have_text("ya no se reúne: 25 de agosto, 8:00–10:00, en A2")
    visit.check_look(page, "release-from-today")
    page.locator("#motivo").fill("se canceló")
    page.locator("button.main").click()
    expect(page.locator(".story")).to_contain_text("se canceló")
    calendar = aulario("room", "week", "A1", *term, "-o", "ics", "--dir", site.cluster.directory).stdout
    assert re.findall(r"DTSTART:(\d{8})", calendar) == ["20260804", "20260818"]
