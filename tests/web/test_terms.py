"""A registrar's tasks in the browser: importing rooms, releasing rooms and closing a term."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect
from python_calamine import CalamineWorkbook

from nodes.imports.rooms import read_rooms
from ops.web.command import new_link
from tests.process.running_cluster import aulario, wait_for
from tests.unit.imports.files import workbook
from tests.web.site import Site, Visitor

ROOMS = "Salas 2026\n\nEdificio;Aula;Tipo;Puestos\nNorte;101;Salón;40\nNorte;102;Salón;60\nSur;201;Laboratorio;24\n"

SETTINGS = {"AULARIO_NOW": "2030-12-02"}


def hand_in(page: Page, term: str, text: str, tmp_path: Path) -> None:
    file = tmp_path / "aulas.csv"
    file.write_text(text, encoding="windows-1252")
    page.locator("#periodo").fill(term)
    page.locator("#archivo").set_input_files(file)
    page.get_by_role("button", name="Vista previa").click()


def confirm_rooms(page: Page) -> None:
    """Confirm the previewed room list, and retry as long as the page reports an unknown result."""

    def press() -> bool:
        with page.expect_event("load"):
            page.get_by_role("button", name="Usar estas aulas").click()
        return not page.get_by_text("Aún no se conoce el resultado").count()

    page.wait_for_load_state()
    wait_for(press, "an answer from the cluster")


def test_term_dates_a_break_and_a_single_date_booking_can_be_entered_in_the_browser(
    site: Site, visit: Visitor, tmp_path: Path
) -> None:
    (tmp_path / "aulas.csv").write_text(ROOMS, encoding="utf-8")
    site.run("term", "open", "2031-2", "--rooms", tmp_path / "aulas.csv", "--yes")
    page = visit("/periodos")
    page.locator("#terms tr", has_text="2031-2").get_by_role("link", name="Fijar fechas").click()
    page.locator("#desde").fill("2031-08-04")
    page.locator("#hasta").fill("2031-07-28")
    page.get_by_role("button", name="Guardar fechas").click()
    expect(page.get_by_role("alert")).to_contain_text("El último día, 2031-07-28, es anterior al primero")
    site.run("term", "dates", "2031-2", "2031-08-04", "2031-11-28", "--pause", "2031-08-07 Boyacá")
    page.goto("/periodos/fechas?periodo=2031-2")
    page.locator("#pausa").fill("Exámenes")
    page.locator("#inicio").fill("2031-10-13")
    page.locator("#fin").fill("2031-10-17")
    page.get_by_role("button", name="Agregar receso").click()
    # The old page has this button too, but ignores it while it is submitting another form.
    expect(page.locator("#breaks tbody tr")).to_have_count(2)
    page.get_by_role("button", name="Quitar Boyacá").click()
    expect(page.locator("#breaks tbody tr")).to_have_text([re.compile("Exámenes13 al 17 de octubre")])
    visit.check_look(page, "term-dates")
    page.goto("/pedir?periodo=2031-2&programa=Charla&salones=1&puestos=50&cuando=14+oct+10-12")
    expect(page.locator(".understood")).to_contain_text("14 de octubre, 10:00–12:00")
    page.locator("form.fields button.main").click()
    expect(page.locator("#request")).to_contain_text(re.compile("14 de octubre, 10:00–12:00 · .* · 2031-2"))
    for day, taken in ((14, 1), (21, 0)):
        page.goto(f"/aulas?periodo=2031-2&cuando={day}+oct+11-12")
        expect(page.locator("#plan a.room.shared")).to_have_count(taken)
    page.goto("/aulas/semana?periodo=2031-2&programa=Charla&vista=tipica")
    expect(page.locator(".footnotes li")).to_have_text(["1 14 de octubre"])
    visit.check_look(page, "week-dates")
    page.locator(".meets a").first.dispatch_event("click")
    page.get_by_text("Detalles técnicos").click()
    transaction = page.locator("dd.code").first.inner_text()
    page.get_by_role("link", name="Cambiar los inscritos o el horario").click()
    expect(page.locator("#cuando")).to_have_value("14 de octubre, 10:00–12:00")
    page.locator("#cuando").fill("21 de octubre, 10:00–12:00")
    page.locator("button.main").click()
    expect(page.locator("#placed td").first).to_contain_text("21 de octubre, 10:00–12:00")
    page.locator("button.main").click()
    expect(page.locator("#summary")).to_contain_text("Hecho.")
    changed = aulario("request", "--change", transaction, "--when", "Nov 5 8-9", "--dir", site.cluster.directory)
    assert [line for line in changed.stdout.splitlines() if line.startswith("section")] == [
        "section      Charla: no longer meets October 21, 10:00–12:00, in 102",
        "section      Charla: now meets November 5, 8:00–9:00, in 102",
    ], changed.stderr
    meeting = aulario("room", "week", "102", "--term", "2031-2", "-o", "json", "--dir", site.cluster.directory)
    assert json.loads(meeting.stdout)["seats"] == 50
    site.run("term", "close", "2031-2", "--yes")


def test_open_pages_follow_corrections_and_changes_to_a_term(site: Site, visit: Visitor, tmp_path: Path) -> None:
    term, rooms = "2034-1", tmp_path / "aulas.csv"
    rooms.write_text(ROOMS, encoding="utf-8")
    site.run("term", "open", term, "--rooms", rooms, "--yes")
    site.run("term", "dates", term, "2034-01-09", "2034-04-28", "--pause", "2034-03-20 Festivo")
    site.run("request", "Química", 1, 0, "--faculty", 2, "--term", term, "--seats", 30)
    room_map, terms = visit(f"/aulas?periodo={term}"), visit("/periodos")
    dates, request = visit(f"/periodos/fechas?periodo={term}"), visit(f"/solicitudes?periodo={term}")
    request.get_by_role("link", name="Química").click()
    expect(request.locator(".given")).to_contain_text("101")

    site.run("room", "close", "101", "--move", "--reason", "pintura", "--term", term)
    expect(room_map.locator("#plan a.closed")).to_have_attribute("title", re.compile("^101, "))
    expect(room_map.locator("#plan a.taken")).to_have_attribute("title", re.compile("^102, .*Química"))
    expect(request.locator(".given")).to_contain_text("102")

    site.run("term", "dates", term, "--pause", "2034-04-03 Pascua")
    expect(dates.locator("#breaks tbody tr")).to_have_text([re.compile("^Festivo"), re.compile("^Pascua")])
    expect(terms.locator("#terms tr", has_text=term)).to_contain_text("Pascua")

    rooms.write_text(ROOMS + "Norte;100;Salón;20\n", encoding="utf-8")
    site.run("term", "open", term, "--rooms", rooms, "--yes")
    expect(room_map.locator("#plan a.room")).to_have_count(4)
    expect(room_map.locator("#plan a.taken")).to_have_attribute("title", re.compile("^102, .*Química"))

    site.run("term", "close", term, "--yes")
    expect(request.get_by_role("link", name="Cancelar la reserva")).to_have_count(0)


def test_term_rooms_can_be_imported_from_a_file(visit: Visitor, tmp_path: Path) -> None:
    page = visit("/periodos")
    hand_in(page, "2030-1", ROOMS, tmp_path)
    expect(page.locator("h1")).to_have_text("3 aulas para el periodo 2030-1")
    expect(page.locator("main")).to_contain_text("se leyó como Windows-1252")
    expect(page.locator("main tbody tr")).to_have_text([re.compile("Norte.*40–60$"), re.compile("Sur.*24$")])
    visit.check_look(page, "room-list")
    confirm_rooms(page)
    expect(page.locator("#plan a.room")).to_have_count(3)
    expect(page.locator("main")).not_to_contain_text("aulas de muestra")
    page.goto("/periodos")
    hand_in(page, "2030-1", ROOMS.replace("102", "103"), tmp_path)
    expect(page.locator(".given li")).to_have_text(["Un aula nueva103", "Un aula eliminada102"])


def test_room_is_reserved_for_the_faculty_named_in_the_list(visit: Visitor, tmp_path: Path) -> None:
    page = visit("/periodos")
    rows = "Aula;Tipo;Cupo;Facultad\n101;Salón;40;\n201;Laboratorio;24;Facultad de Ingeniería\n202;Salón;9;Rectorado\n"
    hand_in(page, "2030-4", rows, tmp_path)
    expect(page.locator("main")).to_contain_text("Línea 3: reservada para Ingeniería")
    expect(page.locator("main")).to_contain_text("Línea 4: para cualquier facultad, porque ninguna se llama Rectorado")
    confirm_rooms(page)
    page.locator("#plan a.lab").click()
    expect(page.locator("#detail dl")).to_contain_text("Reservada paraIngeniería")
    visit.check_look(page, "kept-room")
    page.get_by_role("link", name="Ver como tabla").click()
    expect(page.locator("#rooms tr", has_text="201")).to_contain_text("Ingeniería")


def test_room_import_replaces_sample_rooms_and_asks_about_renamed_allocated_rooms(
    site: Site, visit: Visitor, tmp_path: Path
) -> None:
    request = "request", "Historia", 1, 0, "--faculty", 2, "--term", "2030-3"
    site.run(*request)
    page = visit("/periodos")
    hand_in(page, "2030-3", ROOMS, tmp_path)
    expect(page.locator("main")).to_contain_text("reemplazan las aulas de muestra: una solicitud pierde las suyas")
    site.run("request", "Latín", 1, 0, "--faculty", 2, "--term", "2030-3")
    confirm_rooms(page)
    expect(page.locator(".note")).to_contain_text("No se cambió nada: las aulas se modificaron")
    expect(page.locator("main li:has(a)")).to_have_text(["Historia B01-C01", "Latín B01-C02"])
    confirm_rooms(page)
    expect(page.locator("#plan a.room")).to_have_count(3)
    page.goto("/solicitudes?programa=Historia")
    page.get_by_role("link", name="Historia").first.click()
    expect(page.locator("main")).to_contain_text("canceló la reserva: las aulas de muestra se reemplazaron")
    site.run(*request, "--new")
    page.goto("/periodos")
    hand_in(page, "2030-3", ROOMS.replace("101", "101 Turing"), tmp_path)
    expect(page.locator("fieldset")).to_contain_text("Un aula asignada no está en el archivo. ¿Cambió de nombre?")
    visit.check_look(page, "renamed-room")
    page.get_by_label("101 Turing es el aula 101").check()
    confirm_rooms(page)
    expect(page.locator("#plan a.taken")).to_have_attribute("href", re.compile("101%20Turing"))


def test_sheets_can_be_chosen(visit: Visitor, tmp_path: Path) -> None:
    file = tmp_path / "aulas.xlsx"
    file.write_bytes(workbook([["Aula", "Cupo"], ["1", 4]], [["Aula", "Cupo"], ["2", 4]], names="Norte,Sur"))
    page = visit("/periodos")
    page.locator("#periodo").fill("2030-3")
    page.locator("#archivo").set_input_files(file)
    page.get_by_text("Hojas que se importan").first.click()
    page.locator("#hojas").fill("Norte\nEste")
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("[role=alert]")).to_contain_text("ninguna hoja se llama 'Este'; hay: Norte, Sur")
    expect(page.locator("#hojas")).to_have_value("Norte\nEste")
    page.locator("#hojas").fill("Norte\nSur")
    page.locator("#archivo").set_input_files(file)
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("h1")).to_have_text("2 aulas para el periodo 2030-3")
    expect(page.locator("main")).to_contain_text("se usan los nombres de las hojas")
    page.goto("/periodos")
    page.locator("#periodo").fill("2030-3")
    page.locator("#archivo").set_input_files(file)
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("#warnings")).to_contain_text("tienen las mismas columnas y no se leen: Sur")
    visit.check_look(page, "other-sheets")
    page.get_by_role("button", name="Leer también estas hojas").click()
    expect(page.locator("h1")).to_have_text("2 aulas para el periodo 2030-3")
    page.get_by_role("link", name="Elegir columnas y hojas").click()
    page.get_by_label("Norte").uncheck()
    visit.check_look(page, "choose-sheets")
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("h1")).to_have_text("Un aula para el periodo 2030-3")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (ROOMS.replace(";24", ";viele"), "Línea 6: puestos: debe ser un número de 0 a 10000, no 'viele'"),
        ("101;40\n102;40\n", "no se reconoce como encabezado"),
        ("", "el archivo está vacío"),
    ],
)
def test_room_list_with_an_error_cannot_be_submitted(visit: Visitor, tmp_path: Path, text: str, message: str) -> None:
    page = visit("/periodos")
    hand_in(page, "2030-2", text, tmp_path)
    expect(page.locator("main")).to_contain_text(message)
    expect(page.get_by_role("button", name="Usar estas aulas")).to_have_count(0)


def test_sample_rooms_notice_links_to_the_room_import(site: Site, visit: Visitor) -> None:
    term = site.cluster.config.term
    page = visit(f"/aulas?periodo={term}")
    expect(page.locator("main")).to_contain_text(f"El periodo {term} tiene aulas de muestra")
    page.get_by_role("link", name="Importar aulas").click()
    expect(page.locator("#archivo")).to_be_visible()


def test_rooms_are_released_with_a_reason(site: Site, visit: Visitor) -> None:
    site.run("request", "Biología", 2, 0, "--faculty", 2)
    page = visit("/aulas?aula=B01-C02")
    page.get_by_role("link", name="Ver la solicitud").click()
    page.get_by_role("link", name="Cancelar la reserva").click()
    expect(page.locator("#chosen")).to_have_text("B01-C02")
    page.get_by_label("B01-C01").check()
    expect(page.locator("#chosen")).to_have_text("B01-C01, B01-C02")
    visit.check_look(page, "release")
    for room in ("B01-C01", "B01-C02"):
        page.get_by_label(room).uncheck()
    page.locator("#motivo").fill("un grupo menos")
    page.locator("#motivo").press("Enter")
    expect(page.locator(".error")).to_have_text("Elija al menos un aula.")
    page.wait_for_load_state()
    page.get_by_label("B01-C02").uncheck()
    page.locator("#motivo").press("Enter")
    expect(page.locator("h1")).to_have_text("Biología en B01-C02")
    expect(page.locator(".story")).to_contain_text("Se liberó B01-C01: un grupo menos")
    page.get_by_role("link", name="Cancelar la reserva").click()
    page.locator("#motivo").fill("el grupo se canceló")
    page.locator("#motivo").press("Enter")
    expect(page.locator("h1")).to_contain_text("Se canceló Biología")
    expect(page.locator("main")).to_contain_text("el grupo se canceló")


def test_closing_a_term_requires_typing_its_name(site: Site, visit: Visitor) -> None:
    for options in ((), ("--when", "Mo 8-10", "--group", "01"), ("--when", "Tu 8-10", "--group", "02")):
        request = "request", "Física", 1, 0, "--faculty", 2, "--term", "2031-1"
        site.run(*request, *options)
    page = visit("/periodos")
    expect(page.locator("tr", has_text="2031-1").locator("td.num")).to_have_text(["440", "2"])
    page.locator("tr", has_text="2031-1").get_by_role("link", name="Cerrar").click()
    expect(page.locator("main")).to_contain_text("asignación de 2 aulas. 2 grupos tienen aulas por horas.")
    visit.check_look(page, "close-term")
    page.locator("#nombre").fill("2031-2")
    page.locator("#nombre").press("Enter")
    expect(page.locator(".error")).to_have_text("No es el nombre del periodo.")
    page.locator("#nombre").fill("2031-1")
    page.locator("#nombre").press("Enter")
    expect(page.locator("tr", has_text="2031-1")).to_contain_text("cerrado")
    page.get_by_role("link", name="2031-1").click()
    page.get_by_role("link", name="Mapa").click()
    expect(page.locator("#summary")).to_contain_text("El periodo está cerrado")
    expect(page.locator("#plan a.taken")).to_have_count(1)
    page.goto("/pedir?periodo=2031-1&programa=Física")
    expect(page.locator("main")).to_contain_text("El periodo 2031-1 está cerrado")
    expect(page.locator("#programa")).to_have_count(0)
    visit.check_look(page, "ask-closed")
    page.get_by_role("link", name="Solicitar aulas en").click()
    expect(page.locator("#programa")).to_have_value("Física")


def test_faculty_shares_page_and_downloads_match_the_allocations(site: Site, visit: Visitor, tmp_path: Path) -> None:
    request = "request", "Química", "--faculty", 2, "--term", "2032-1"
    site.run(*request, 3, 1)
    page = visit("/reparto?periodo=2032-1")
    expect(page.locator("#shares tbody td")).to_have_text(["Ciencias", " 4", "3", "1", "0", "0"])
    page.goto("/aulas?periodo=2032-1")
    for link, name in (("Descargar CSV", "2032-1.csv"), ("Descargar para Excel", "2032-1.xlsx")):
        with page.expect_download() as download:
            page.get_by_role("link", name=link).click()
        assert download.value.suggested_filename == name
        download.value.save_as(tmp_path / name)
        room_list = read_rooms((tmp_path / name).read_bytes())
        assert len(room_list.rooms) == 440
        assert not room_list.problems
    for group, when in (("01", "Mo 8-10"), ("02", "Tu 8-10")):
        site.run(*request, 1, 0, "--group", group, "--when", when)
    page.goto("/aulas/tabla?periodo=2032-1&estado=shared")
    rows = page.locator("#rooms tbody tr")
    expect(rows).to_have_text([re.compile(r"Química\s*Ciencias\s*01\s*Lu 8"), re.compile(r"Ciencias\s*02\s*Ma 8")])
    with page.expect_download() as download:
        page.get_by_role("link", name="Descargar para Excel").click()
    download.value.save_as(tmp_path / "shared.xlsx")
    shared_list = read_rooms((tmp_path / "shared.xlsx").read_bytes())
    assert (len(shared_list.rooms), shared_list.problems) == (1, [])


def test_calendar_feed_reflects_corrections_until_it_is_revoked(site: Site, visit: Visitor) -> None:
    site.run("term", "dates", "2033-1", "2033-01-10", "2033-01-30", "--pause", "2033-01-17 Festivo")
    site.run("request", "Química", 1, 0, "--faculty", 2, "--term", "2033-1", "--when", "Mo 8-10")
    page = visit("/aulas/semana?periodo=2033-1&programa=Química")
    page.get_by_role("link", name="Añadir al calendario").click()
    with page.expect_download() as download:
        page.get_by_role("button", name="Descargar").click()
    content = download.value.path().read_text(encoding="utf-8")
    assert re.findall(r"-(2033\d+)-1\n", content) == ["20330110", "20330124"]
    [room] = set(re.findall(r"LOCATION:(.*)", content))

    page.get_by_role("button", name="Crear un enlace").click()
    url = page.get_by_label("Enlace del calendario").input_value()
    visit.check_look(page, "calendar")
    subscriber = visit("/entrar", signed_in=False).request
    first = subscriber.get(url)
    assert first.headers["content-type"] == "text/calendar; charset=utf-8"
    assert first.text().count(f"LOCATION:{room}") == 2
    cache_headers = {"If-None-Match": first.headers["etag"]}
    assert subscriber.get(url, headers=cache_headers).status == 304
    site.run("room", "close", room, "--move", "--reason", "pintura", "--term", "2033-1")
    moved = subscriber.get(url, headers=cache_headers).text()
    assert (moved.count("SEQUENCE:1"), room in moved) == (2, False)

    reader = visit("/entrar", signed_in=False)
    reader.goto(new_link(site.cluster.directory, site.cluster.config, "auditor:local"))
    reader.wait_for_url(lambda address: "/entrar" not in address)
    reader.goto(page.url)
    expect(reader.locator("main")).to_contain_text("Pida un enlace a un operador")
    assert reader.request.post(page.url, headers={"Origin": site.url}).status == 403

    page.get_by_role("button", name="Revocar").click()
    expect(page.locator("#feeds")).to_have_count(0)
    assert subscriber.get(url, headers=cache_headers).status == 404
    logs = [*site.cluster.directory.glob("logs/*"), site.cluster.directory / "web/acts.jsonl"]
    assert not any(Path(url).stem in log.read_text(encoding="utf-8") for log in logs)


def test_week_can_be_downloaded_as_ics_and_xlsx_and_counts_toward_room_use(
    site: Site, visit: Visitor, tmp_path: Path
) -> None:
    request = "request", "Química", 1, 0, "--faculty", 2, "--term", "2032-2", "--seats", 30
    site.run(*request, "--group", "02", "--when", "Mo, We 8-10")
    page = visit("/aulas/semana?periodo=2032-2&programa=Química")
    with page.expect_download() as download:
        page.get_by_role("link", name="Descargar para Excel").click()
    assert download.value.suggested_filename == "Química 2032-2.xlsx"
    download.value.save_as(tmp_path / "week.xlsx")
    rows = CalamineWorkbook.from_path(tmp_path / "week.xlsx").get_sheet_by_index(0).to_python()
    assert [(row[0], row[1], row[2], row[5], row[6]) for row in rows[1:]] == [
        ("MO", "08:00", "10:00", "Química", "02"), ("WE", "08:00", "10:00", "Química", "02"),
    ]  # fmt: skip
    page.get_by_role("link", name="Añadir al calendario").click()
    expect(page.get_by_label("Primer día")).to_be_visible()
    visit.check_look(page, "week-days")
    page.get_by_label("Primer día").fill("2032-08-02")
    page.get_by_label("Último día").fill("2031-11-27")
    page.get_by_role("button", name="Descargar").click()
    expect(page.locator(".error")).to_have_text("El último día es anterior al primero.")
    page.get_by_label("Último día").fill("2032-11-27")
    with page.expect_download() as download:
        page.get_by_role("button", name="Descargar").click()
    download.value.save_as(tmp_path / "week.ics")
    calendar = (tmp_path / "week.ics").read_bytes()
    assert b"\r\nRRULE:FREQ=WEEKLY;BYDAY=MO,WE;UNTIL=20321127T235959\r\n" in calendar

    page.goto("/reparto?periodo=2032-2")
    expect(page.locator("#shares tbody td")).to_have_text(["Ciencias", " 1", "0", "0", "0", "1"])
    visit.check_look(page, "shares")
    page.get_by_role("link", name="Por facultad").click()
    page.wait_for_url("**por=**")  # The page before it has the same field.
    page.get_by_label("Horario de apertura").fill("lun 8-12")
    page.get_by_label("Horario de apertura").press("Enter")
    page.wait_for_url("**cuando=lun**")  # It has loaded then, and takes the next hours.
    expect(page.locator("#use tbody td")).to_have_text(["Ciencias", "1", re.compile("1.760"), "2", "0,1", "75", "0"])
    page.get_by_label("Horario de apertura").fill("LMV 8-12")
    page.get_by_label("Horario de apertura").press("Enter")
    expect(page.locator("#unclear")).to_contain_text("M")
