"""A registrar's tasks on the pages: importing rooms, releasing rooms and closing a term."""

import re
from io import BytesIO
from pathlib import Path

import pytest
from playwright.sync_api import expect
from python_calamine import CalamineWorkbook

from ops.lists.rooms import read_rooms
from tests.unit.ops.lists.files import workbook
from tests.web.client import Upload
from tests.web.site import Site, Visitor
from tests.web.uploads import ROOMS, preview_rooms

SETTINGS = {"AULARIO_NOW": "2030-12-02"}
HAS_CONFIGURED_ROOMS = True


def test_term_dates_a_break_and_a_single_date_booking_are_entered_in_forms(site, browse, check_look, tmp_path):
    (tmp_path / "aulas.csv").write_text(ROOMS, encoding="utf-8")
    site.run("term", "open", "2031-2", "--rooms", tmp_path / "aulas.csv", "--yes")
    page = browse("/periodos")
    page.click(page.find("#terms tr", "2031-2").link("Fijar fechas"))
    page.fill("#desde", "2031-08-04")
    page.fill("#hasta", "2031-07-28")
    page.click("Guardar fechas")
    assert "El último día, 2031-07-28, es anterior al primero" in page.text("[role=alert]")
    site.run("term", "dates", "2031-2", "2031-08-04", "2031-11-28", "--pause", "2031-08-07 Boyacá")
    page.goto("/periodos/fechas?periodo=2031-2")
    page.fill("#pausa", "Exámenes")
    page.fill("#inicio", "2031-10-13")
    page.fill("#fin", "2031-10-17")
    page.click("Agregar receso")
    assert page.count("#breaks tbody tr") == 2
    page.click("Quitar Boyacá")
    assert "Exámenes13 al 17 de octubre" in page.text("#breaks tbody tr")
    check_look(page, "term-dates")

    page.goto("/pedir?facultad=1&periodo=2031-2&programa=Charla&salones=1&puestos=50&cuando=14+oct+10-12")
    assert "14 de octubre, 10:00–12:00" in page.text(".understood")
    page.submit()
    assert re.search("14 de octubre, 10:00–12:00 · .* · 2031-2", page.text("#request"))
    for day, taken in ((14, 1), (21, 0)):
        page.goto(f"/aulas?periodo=2031-2&cuando={day}+oct+11-12")
        assert page.count("#plan a.room.shared") == taken
    page.goto("/aulas/semana?periodo=2031-2&programa=Charla&vista=tipica")
    assert page.texts(".footnotes li") == ["1 14 de octubre"]
    check_look(page, "week-dates")

    page.click(page.find_all(".meets a")[0])
    transaction = page.texts("dd.code")[0]
    page.click("Editar la reserva")
    assert "14 de octubre, 10:00–12:00" in page.text("form.edit")
    page.click("Cambiar la hora")
    page.fill("#dia", "2031-10-21")
    page.submit()
    assert "21 de octubre, 10:00–12:00" in page.text("#effects")
    page.submit()
    assert "Hecho." in page.text("#summary")
    changed = site.run("change", transaction, "--when", "Nov 5 8-9")
    assert [line for line in changed.splitlines() if line.startswith("section")] == [
        "section      Charla: no longer meets October 21, 10:00–12:00, in 102",
        "section      Charla: now meets November 5, 8:00–9:00, in 102",
    ]
    assert [meeting["seats"] for meeting in site.rows("room", "week", "102", "--term", "2031-2")] == [50]
    site.run("term", "close", "2031-2", "--drop-meetings", "--yes")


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

    site.run("term", "close", term, "--drop-meetings", "--yes")
    expect(request.get_by_role("link", name="Cancelar…")).to_have_count(0)


def test_term_rooms_can_be_imported_from_a_file(visit, browse):
    page = visit("/periodos")
    page.locator("#periodo").fill("2030-1")
    file = {"name": "aulas.csv", "mimeType": "text/csv", "buffer": ROOMS.encode("windows-1252")}
    page.locator("#archivo").set_input_files(file)
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("#encodings")).to_be_visible()
    visit.check_look(page, "encodings")
    page.get_by_role("button", name="Salón Windows-1252").click()
    expect(page.locator("h1")).to_have_text("3 aulas para el periodo 2030-1")
    expect(page.locator("main")).to_contain_text("se leyó como windows-1252")
    expect(page.locator("section:last-child tbody tr")).to_have_text(
        [re.compile("Norte.*40–60$"), re.compile("Sur.*24$")]
    )
    visit.check_look(page, "room-list")
    page.get_by_role("button", name="Usar estas aulas").click()
    expect(page.locator(".room-row")).to_have_count(3)
    expect(page.locator("main")).not_to_contain_text("aulas de muestra")

    again = browse("/periodos")
    preview_rooms(again, "2030-1", ROOMS.replace("102", "103"))
    again.select("#renombra-1", "102 se retiró, no cambió de nombre")
    again.submit()
    assert again.texts(".given li") == ["Un aula nueva103", "Un aula eliminada102"]


def test_room_is_reserved_for_the_faculty_named_in_the_list(browse, check_look):
    page = browse("/periodos")
    rows = "Aula;Tipo;Cupo;Facultad\n101;Salón;40;\n201;Laboratorio;24;Facultad de Ingeniería\n202;Salón;9;Rectorado\n"
    preview_rooms(page, "2030-4", rows)
    assert "Línea 3: reservada para Ingeniería" in page.text("main")
    assert "Línea 4: para cualquier facultad, porque ninguna se llama Rectorado" in page.text("main")
    page.click("Usar estas aulas")
    page.goto(f"{page.url}&vista=mapa")
    page.click(page.find("#plan a.lab"))
    assert "Reservada paraIngeniería" in page.text("#detail dl")
    check_look(page, "kept-room")
    page.click("Ver como tabla")
    assert "Ingeniería" in page.find("#rooms tr", "201").text()


def test_sheets_can_be_chosen(browse, check_look):
    sheets = [["Aula", "Cupo"], ["1", 4]], [["Aula", "Cupo"], ["2", 4]]
    page = browse("/periodos")

    def preview_sheets(names):
        page.fill("#periodo", "2030-5")
        page.upload("#archivo", Upload("aulas.xlsx", workbook(*sheets, names="Norte,Sur")))
        page.fill("#hojas", names)
        page.click("Vista previa")

    preview_sheets("Norte\nEste")
    assert "ninguna hoja se llama 'Este'; hay: Norte, Sur" in page.text("[role=alert]")
    assert page.value("#hojas") == "Norte\nEste"
    preview_sheets("Norte\nSur")
    assert page.text("h1") == "2 aulas para el periodo 2030-5"
    assert "se usan los nombres de las hojas" in page.text("main")

    page.goto("/periodos")
    preview_sheets("")
    assert "tienen las mismas columnas y no se leen: Sur" in page.text("#warnings")
    check_look(page, "other-sheets")
    page.click("Leer también estas hojas")
    assert page.text("h1") == "2 aulas para el periodo 2030-5"
    page.click("Elegir columnas y hojas")
    check_look(page, "choose-sheets")
    page.uncheck("Norte")
    page.click("Vista previa")
    assert page.text("h1") == "Un aula para el periodo 2030-5"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (ROOMS.replace(";24", ";viele"), "Línea 6: puestos: debe ser un número de 0 a 10000, no 'viele'"),
        ("101;40\n102;40\n", "no se reconoce como encabezado"),
        ("", "el archivo está vacío"),
    ],
)
def test_room_list_with_an_error_cannot_be_submitted(browse, text, message):
    page = browse("/periodos")
    preview_rooms(page, "2030-2", text)
    assert message in page.text("main")
    assert page.buttons("Usar estas aulas") == []


def test_rooms_are_released_with_a_reason(site, browse, visit):
    site.run("request", "Biología", 2, 0, "--faculty", 2)
    page = browse("/aulas?aula=B01-C02")
    page.click("Ver la solicitud")
    page.click("Cancelar…")
    form = visit.show(page)
    expect(form.locator("#chosen")).to_have_text("B01-C02")
    form.get_by_label("B01-C01").check()
    expect(form.locator("#chosen")).to_have_text("B01-C01, B01-C02")
    visit.check_look(form, "release")

    page.uncheck("B01-C02")
    page.fill("#motivo", "un grupo menos")
    page.submit()
    assert page.text(".error") == "Elija al menos un aula."
    page.uncheck("B01-C02")
    page.submit()
    assert page.text("h1") == "Biología en B01-C02"
    assert re.fullmatch(r"Ya no tiene B01-C01\. .* · un grupo menos Deshacer", page.texts(".story li")[0])
    page.click("Cancelar…")
    page.fill("#motivo", "el grupo se canceló")
    page.submit()
    assert "Se canceló Biología" in page.text("h1")
    assert "el grupo se canceló" in page.text("main")


def test_term_without_meeting_times_counts_its_taken_rooms(site, browse):
    site.run("request", "Física", 2, 0, "--faculty", 2, "--term", "2038-2")
    assert browse("/periodos").find("#terms tr", "2038-2").text("td.num") == "440 (2 ocupadas) · Ocupación"


def test_closing_a_term_drops_a_new_meeting_only_with_the_checkbox(site, visit):
    site.run("term", "dates", "2050-1", "2050-02-07", "2050-02-25")
    page = visit("/periodos/cerrar?periodo=2050-1", language="en")
    assert page.locator("#cancela").count() == 0
    site.run("request", "Física", 1, 0, "--faculty", 2, "--term", "2050-1", "--when", "Mo 8-10")

    def close():
        page.fill("#nombre", "2050-1")
        with page.expect_navigation():
            page.click("text=Close permanently")

    close()
    assert page.inner_text("[role=alert]").endswith("or tick the box to drop them.")
    page.get_by_label("Drop the 3 meetings that have not begun.").check()
    close()
    assert "closed" in page.locator("#terms tr", has_text="2050-1").inner_text()


def test_closing_a_term_requires_typing_its_name(site, browse, check_look):
    for options in ((), ("--when", "Mo 8-10", "--group", "01"), ("--when", "Tu 8-10", "--group", "02")):
        site.run("request", "Física", 1, 0, "--faculty", 2, "--term", "2031-1", *options)
    page = browse("/periodos")
    row = page.find("tr", "2031-1")
    assert row.texts("td.num") == ["440 · Ocupación"]
    page.click(row.link("Cerrar"))
    assert "reservas de 2 aulas. 2 grupos tienen aulas por horas." in page.text("main")
    check_look(page, "close-term")
    assert page.text("label.check") == "Eliminar las 3 reservas, que no tienen fechas y pueden seguir en uso."
    page.fill("#nombre", "2031-2")
    page.check("#cancela")
    page.submit()
    assert page.text(".error") == "No es el nombre del periodo."
    page.fill("#nombre", "2031-1")
    page.check("#cancela")
    page.submit()
    assert "cerrado" in page.find("tr", "2031-1").text()

    page.click("2031-1")
    page.goto(f"{page.url}&vista=mapa")
    assert "El periodo está cerrado" in page.text("#summary")
    assert page.count("#plan a.taken") == 1
    page.goto("/pedir?facultad=1&periodo=2031-1&programa=Física")
    assert "El periodo 2031-1 está cerrado" in page.text("main")
    assert page.count("#programa") == 0
    check_look(page, "ask-closed")
    page.click("Solicitar aulas en")
    assert page.value("#programa") == "Física"


def test_faculty_shares_page_and_downloads_match_the_allocations(site, browse):
    request = "request", "Química", "--faculty", 2, "--term", "2032-1"
    site.run(*request, 3, 1)
    page = browse("/reparto?periodo=2032-1")
    assert page.texts("#shares tbody td") == ["Ciencias", "4", "3", "1"]
    page.goto("/aulas?periodo=2032-1")
    for link, name in (("Descargar CSV", "2032-1.csv"), ("Descargar para Excel", "2032-1.xlsx")):
        download = page.click(link)
        room_list = read_rooms(download.content)
        assert (download.filename, len(room_list.rooms), room_list.problems) == (name, 440, [])

    for group, when in (("01", "Mo 8-10"), ("02", "Tu 8-10")):
        site.run(*request, 1, 0, "--group", group, "--when", when)
    page.goto("/aulas/tabla?periodo=2032-1&estado=shared")
    first, second = page.texts("#rooms tbody tr")
    assert re.search(r"Química\s*Ciencias\s*01\s*Lu 8", first) and re.search(r"Ciencias\s*02\s*Ma 8", second)
    shared_list = read_rooms(page.click("Descargar para Excel").content)
    assert (len(shared_list.rooms), shared_list.problems) == (1, [])


def test_calendar_feed_reflects_corrections_until_it_is_revoked(site, browse, check_look):
    site.run("term", "dates", "2033-1", "2033-01-10", "2033-01-30", "--pause", "2033-01-17 Festivo")
    site.run("request", "Química", 1, 0, "--faculty", 2, "--term", "2033-1", "--when", "Mo 8-10")
    page = browse("/aulas/semana?periodo=2033-1&programa=Química")
    page.click("Añadir al calendario")
    content = page.click("Descargar").text.replace("\r\n", "\n")
    assert re.findall(r"-(2033\d+)-1\n", content) == ["20330110", "20330124"]
    [room] = set(re.findall(r"LOCATION:(.*)", content))

    page.click("Crear un enlace")
    url = page.value("Enlace del calendario")
    check_look(page, "calendar")
    subscriber = browse("/entrar", signed_in=False)
    first = subscriber.get(url)
    assert first.headers["content-type"] == "text/calendar; charset=utf-8"
    assert first.text.count(f"LOCATION:{room}") == 2
    cache_headers = {"If-None-Match": first.headers["etag"]}
    assert subscriber.get(url, cache_headers).status == 304
    site.run("room", "close", room, "--move", "--reason", "pintura", "--term", "2033-1")
    # A feed may be five seconds old, unless a page has shown the change.
    page.goto(page.url)
    moved = subscriber.get(url, cache_headers).text
    assert (moved.count("SEQUENCE:1"), room in moved) == (2, False)

    reader = browse(page.url, "auditor:local")
    assert "Pida un enlace a un operador" in reader.text("main")
    assert reader.post(page.url).status == 403

    page.click("Revocar")
    assert page.count("#feeds") == 0
    assert subscriber.get(url, cache_headers).status == 404
    logs = [*site.cluster.directory.glob("logs/*"), site.cluster.directory / "web/acts.jsonl"]
    assert not any(Path(url).stem in log.read_text(encoding="utf-8") for log in logs)


def test_week_can_be_downloaded_as_ics_and_xlsx_and_counts_toward_room_use(site, browse, check_look):
    request = "request", "Química", 1, 0, "--faculty", 2, "--term", "2032-2", "--seats", 30
    site.run(*request, "--group", "02", "--when", "Mo, We 8-10")
    page = browse("/aulas/semana?periodo=2032-2&programa=Química")
    download = page.click("Descargar para Excel")
    assert download.filename == "Química 2032-2.xlsx"
    rows = (
        CalamineWorkbook.from_filelike(BytesIO(download.content))
        .get_sheet_by_index(0, load_merged_cells=False)
        .to_python()
    )
    assert [(row[0], row[1], row[2], row[5], row[6]) for row in rows[1:]] == [
        ("MO", "08:00", "10:00", "Química", "02"),
        ("WE", "08:00", "10:00", "Química", "02"),
    ]

    page.click("Añadir al calendario")
    check_look(page, "week-days")
    page.fill("Primer día", "2032-08-02")
    page.fill("Último día", "2031-11-27")
    page.click("Descargar")
    assert page.text(".error") == "El último día es anterior al primero."
    page.fill("Último día", "2032-11-27")
    assert b"\r\nRRULE:FREQ=WEEKLY;BYDAY=MO,WE;UNTIL=20321127T235959\r\n" in page.click("Descargar").content

    page.goto("/reparto?periodo=2032-2")
    assert page.texts("#shares tbody td") == ["Ciencias", "1"]
    check_look(page, "shares")
    page.click("Por facultad")
    page.fill("Horario de apertura", "lun 8-12")
    page.press_enter("Horario de apertura")
    assert page.texts("#use tbody td") == ["Ciencias", "1", "1 760", "2", "0,1", "75"]
    page.fill("Horario de apertura", "LMV 8-12")
    page.press_enter("Horario de apertura")
    assert "M" in page.text("#unclear")


def test_publishing_without_a_public_timetable_names_the_missing_step(site, browse, check_look):
    site.run("term", "dates", "2039-1", "2039-02-07", "2039-05-27")
    page = browse("/periodos/reglas?periodo=2039-1")
    page.check("[value=published]")
    page.submit()
    assert "public_timetable = true" in page.text("#visibility")
    assert not page.count("#visibility a")
    check_look(page, "published-privately")


def test_imports_of_a_closed_term_are_listed_on_request(site, browse, check_look, tmp_path):
    term = "2041 A&B"
    (tmp_path / "rooms.csv").write_text("Room,Seats\nOld-1,40\n")
    (tmp_path / "courses.csv").write_text("Faculty,Course,Students,Hours\n1,History,30,Tu 10-12\n")
    site.run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("import", tmp_path / "courses.csv", "--term", term, "--yes")
    page = browse("/periodos", language="en")
    assert "1 booked" in page.find(".imports", term).text()

    site.run("term", "close", term, "--drop-meetings", "--yes")
    page.reload()
    assert page.count(".imports", term) == 0
    check_look(browse("/periodos"), "closed-imports")
    page.click(f"Imports for term {term}")
    assert "1 booked" in page.find("#chosen-imports", term).text()
    assert not page.find("#chosen-imports").links("Undo")
