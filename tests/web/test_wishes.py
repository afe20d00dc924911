"""Importing requests from a spreadsheet: the preview, and idempotent sending."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from ops.web.command import new_link
from tests.process.running_cluster import aulario, wait_for
from tests.web.site import Site, Visitor

WISHES = """Facultad;Programa;Salones;Laboratorios;Puestos
Ciencias;Biología;2;1;
Ciencias;Física;1;0;30
Ingeniería;Todo;999;0;
"""


def hand_in(page: Page, tmp_path: Path) -> None:
    file = tmp_path / "deseos.csv"
    file.write_text(WISHES, encoding="utf-8-sig")
    page.goto("/pedir")
    page.get_by_role("link", name="Importar solicitudes desde una hoja de cálculo").click()
    page.locator("#archivo").set_input_files(file)
    page.get_by_role("button", name="Vista previa").click()


CROSS_LISTED = (
    "Facultad;Curso;Grupo;Inscritos;Horario;XListings\nCiencias;Ecología;01;{};Ju 8-10;K1\n"
    "Ciencias;Botánica;02;12;Ju 8-10;K1\n"
)


def test_cross_listed_sections_get_one_room_and_keep_it_when_they_grow(site, visit, tmp_path):
    page, file = visit("/pedir/lista"), tmp_path / "cursos.csv"
    for students in (10, 500):
        file.write_text(CROSS_LISTED.format(students), encoding="utf-8-sig")
        page.goto("/pedir/lista")
        page.locator("#archivo").set_input_files(file)
        page.get_by_role("button", name="Vista previa").click()
        expect(page.locator("#cross-listed")).to_contain_text(f"Ecología 01 ({students}): {students + 12} estudiantes")
        if students == 10:
            page.get_by_role("button", name="Unir los grupos que comparten clase").click()
            expect(page.locator("#new")).to_contain_text("Botánica 02 / Ecología 01")
        else:
            expect(page.locator("#changes")).to_contain_text("inscritos: 22 → 512")
            expect(page.locator("#changes")).to_contain_text("es demasiado pequeña")
            visit.check_look(page, "cross-listed")
        page.get_by_role("button", name="Enviar una solicitud").click()
        expect(page.locator("#progress")).to_contain_text("Se enviaron todas")
    allocations = aulario("allocations", "-o", "csv", "--dir", site.cluster.directory).stdout
    assert sum("Botánica" in line or "Ecología" in line for line in allocations.splitlines()) == 1, allocations
    page.get_by_role("link", name="Deshacer los cambios").click()
    expect(page.locator("#placed td").first).to_contain_text("22 estudiantes")


def test_retry_form_of_a_denied_request_keeps_its_cross_listed_names(visit):
    page = visit("/pedir?facultad=2&programa=Coro&salones=999&tambien=Canto+A%09Voz+B")
    page.locator("form.fields button.main").click()
    page.get_by_role("link", name="Solicitar de nuevo").click()
    page.locator("#salones").fill("1")
    page.locator("form.fields button.main").click()
    expect(page.locator("#request .lead").last).to_contain_text("Canto A, Voz B")
    expect(page.locator(".given")).to_be_visible()


def test_retry_form_of_a_denied_request_keeps_its_details(visit):
    page = visit("/pedir?facultad=2&programa=Orquesta&salones=999&detalles=contact%09Ana%09title%09a%3Db+%3Ci%3E")
    page.locator("form.fields button.main").click()
    page.get_by_role("link", name="Solicitar de nuevo").click()
    expect(page.get_by_label("contact: Ana; title: a=b <i>")).to_be_checked()
    page.locator("#salones").fill("1")
    page.locator("form.fields button.main").click()
    expect(page.locator(".given")).to_be_visible()
    expect(page.locator("#details dd")).to_have_text(["Ana"])
    expect(page.locator(".subtitle")).to_have_text("a=b <i>")


def test_resubmitting_a_file_creates_no_duplicate_requests(site: Site, visit: Visitor, tmp_path: Path) -> None:
    page = visit("/pedir")
    hand_in(page, tmp_path)
    expect(page.locator("#unplaced")).to_contain_text("No quedan aulas adecuadas")
    result_cells = page.locator("#new td:last-child")
    expect(result_cells).to_have_text([re.compile(r"C\d+ \S+C\d+ \S+L\d+$"), re.compile(r"C\d+$")])
    previewed = result_cells.all_inner_texts()
    visit.check_look(page, "wishes")
    page.get_by_role("button", name="Enviar 3 solicitudes").click()
    expect(page.locator("#progress")).to_contain_text("Se enviaron todas")
    expect(result_cells).to_have_text(previewed)
    hand_in(page, tmp_path)
    expect(page.locator("#counts .unchanged")).to_have_text("2 sin cambios")
    expect(page.locator("#progress")).to_contain_text("No hay nada que enviar")
    allocations = aulario("allocations", "-o", "csv", "--dir", site.cluster.directory)
    assert len([line for line in allocations.stdout.splitlines() if "Biología" in line or "Física" in line]) == 2


SECTIONS = """Facultad;Asignatura;Grupo;Cupo;Lunes;Miércoles;Prefiere
Ciencias;Cálculo I;01;25;{hours};8-10;B02-C05
Ciencias;Cálculo I;02;25;8:00 a 10:00;;Z-99|B02-C06
Ciencias;Óptica;01;25;1:00-3:00;;
Ciencias;Teatro;01;900;8-10;;
Ciencias;Tesis;01;1;;;
"""


def test_preview_shows_parsed_sections_and_a_changed_row_amends_its_request(
    site: Site, visit: Visitor, tmp_path: Path
) -> None:
    page, file = visit("/pedir/lista"), tmp_path / "secciones.csv"

    def hand_in(hours: str) -> None:
        file.write_text(SECTIONS.format(hours=hours), encoding="utf-8-sig")
        page.goto("/pedir/lista")
        page.locator("#archivo").set_input_files(file)
        page.get_by_role("button", name="Vista previa").click()

    hand_in("8-10")
    expect(page.locator("#unclear")).to_contain_text("Empieza antes de las 06:00: escriba 13:00-15:00 o 1:00-3:00 pm")
    expect(page.locator("#unplaced")).to_contain_text("la más grande tiene")
    expect(page.locator("#new")).to_contain_text("Lu Mi 8:00")
    expect(page.locator("#new")).to_contain_text("B02-C05 como se prefería")
    expect(page.locator("main")).to_contain_text("Z-99: se ignora la preferencia")
    visit.check_look(page, "sections")
    page.get_by_role("button", name="English").click()
    expect(page.locator("#new")).to_contain_text("Mon Wed 8:00")
    visit.check_look(page, "sections")
    page.get_by_role("button", name="Español").click()
    page.get_by_role("button", name="Enviar 3 solicitudes").click()
    expect(page.locator("#progress")).to_contain_text("Se enviaron todas")
    hand_in("9-10")
    expect(page.locator("#changes")).to_contain_text(re.compile("Cálculo I 01.*Lu Mi 8:00.* → Lu 9:00.*B02-C05", re.S))
    visit.check_look(page, "sections-changed")
    page.get_by_role("button", name="Enviar una solicitud").click()
    expect(page.locator("#progress")).to_contain_text("Se enviaron todas")
    allocations = aulario("allocations", "-o", "csv", "--dir", site.cluster.directory).stdout
    rows = [line for line in allocations.splitlines() if "Cálculo I" in line and ",01," in line]
    assert len(rows) == 1 and "MO 09:00-10:00" in rows[0] and "B02-C05" in rows[0], allocations
    address = page.get_by_role("link", name="Descargar su archivo con aulas").get_attribute("href")
    assert address is not None
    lines = page.request.get(address).body().decode("utf-8-sig").splitlines()
    assert lines[1] == "Ciencias;Cálculo I;01;25;9-10;8-10;B02-C05;B02-C05;"
    assert re.fullmatch("Ciencias;Tesis;01;1;;;;;.*horario.*", lines[5])
    for faculty_id, status in ((1, 403), (2, 200)):
        user = visit("/entrar", signed_in=False)
        user.goto(new_link(site.cluster.directory, site.cluster.config, f"program:{faculty_id}/*"))
        user.wait_for_url(lambda url: "/entrar" not in url)
        assert user.request.get(address).status == status
        assert ("secciones.csv" in user.request.get("/periodos").text()) == (status == 200)
    terms = visit("/periodos")
    with terms.expect_download() as download:
        terms.get_by_role("link", name="secciones.csv").click()
    assert download.value.suggested_filename == "secciones (con aulas).csv"
    assert download.value.path().read_text(encoding="utf-8-sig").splitlines() == lines

    page.locator("#unchanged summary").click()
    page.get_by_role("link", name="Cálculo I 02").click()
    before = page.url
    page.get_by_role("link", name="Cambiar los inscritos o el horario").click()
    expect(page.locator("#cuando")).to_have_value("Lu 8:00–10:00")
    page.locator("#cuando").fill("Lu 1-3")
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator(".error")).to_contain_text("escriba 13-15 o 1-3 pm")
    visit.check_look(page, "hours")
    page.locator("#cuando").fill("Lu 9-11")
    page.get_by_role("button", name="Vista previa").click()
    page.get_by_role("button", name="Aplicar el cambio").click()
    expect(page.locator("#summary")).to_contain_text("Hecho.")
    allocations = aulario("allocations", "-o", "csv", "--dir", site.cluster.directory).stdout
    rows = [line for line in allocations.splitlines() if "Cálculo I" in line and ",02," in line]
    assert len(rows) == 1 and "MO 09:00-11:00" in rows[0], allocations
    page.goto(before)
    expect(page.locator("#request p").first).to_contain_text("Lu 9:00–11:00")  # the same request, not a new one


def test_import_pauses_when_a_row_gets_another_room_than_previewed(site: Site, visit: Visitor, tmp_path: Path) -> None:
    request = "request", "Coro", 1, 0, "--new", "--faculty", 1, "--term", "coros"
    site.run(*request)
    page, file = visit("/pedir/lista"), tmp_path / "otra.csv"
    file.write_text("Facultad;Programa;Salones\nCiencias;Danza;1\nCiencias;Piano;1\nCiencias;Canto;1\n")
    term_option = page.locator("#periodo option", has_text="coros")
    wait_for(lambda: page.reload() and term_option.count(), "the new term on the pages")
    page.locator("#periodo").select_option("coros")
    page.locator("#archivo").set_input_files(file)
    page.get_by_role("button", name="Vista previa").click()
    expect(page.get_by_role("button", name="Enviar 3 solicitudes")).to_be_visible()
    site.run(*request)
    page.get_by_role("button", name="Enviar 3 solicitudes").click()
    expect(page.locator("#progress")).to_contain_text("se planificaron de nuevo")
    expect(page.locator("#progress")).to_contain_text("Fila 2, Danza: recibió")
    visit.check_look(page, "halted")
    page.get_by_role("button", name="Enviar 2 solicitudes").click()
    expect(page.locator("#progress")).to_contain_text("Se enviaron todas")


def test_dates_in_a_list_determine_the_booked_weeks(visit: Visitor, tmp_path: Path) -> None:
    page, file = visit("/pedir/lista"), tmp_path / "fechas.csv"
    rows = "".join(f"Ciencias;Taller de fechas;01;Lu;18-20;{day}\n" for day in ("03/08/2026", "17/08/2026"))
    file.write_text(f"Facultad;Asignatura;Grupo;Día;Horario;Fecha\n{rows}", encoding="utf-8-sig")
    page.locator("#archivo").set_input_files(file)
    page.locator("summary", has_text="Primer día del periodo").click()
    page.locator("#desde").fill("2026-08-03")
    visit.check_look(page, "weeks-first-day")
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("#new")).to_contain_text("(semanas 1, 3)")
    visit.check_look(page, "weeks")


def test_missing_columns_are_chosen_without_uploading_the_file_again(visit: Visitor, tmp_path: Path) -> None:
    page, file = visit("/pedir/lista"), tmp_path / "cursos.csv"
    rows = "Ciencias;Geología;1400;A;Lu;6:00;7:00\nCiencias;Geología;2300;A;Ma;6:00;7:00\n"
    file.write_text(f"Unidad;Asignatura;Serie;Grupo;Patrón;Inicio;Fin\n{rows}", encoding="utf-8")
    page.locator("#archivo").set_input_files(file)
    preview_button = page.get_by_role("button", name="Vista previa")
    preview_button.click()
    expect(page.get_by_role("alert")).to_contain_text("falta la columna de la facultad")
    visit.check_look(page, "choose-columns")
    page.get_by_label("Unidad").select_option(label="facultad")
    preview_button.click()
    expect(page.get_by_role("alert")).to_contain_text("falta la columna de los días")
    expect(page.get_by_label("Patrón")).to_have_value("days")
    preview_button.click()
    expect(page.locator("#warnings")).to_contain_text("podrían identificar un curso: Serie")
    visit.check_look(page, "merged-courses")
    page.get_by_role("link", name="Elegir columnas y hojas").click()
    page.get_by_label("Serie").select_option(label="programa")
    preview_button.click()
    expect(page.locator("#new")).to_contain_text("Geología 2300 A")
    expect(page.locator("#warnings")).to_have_count(0)


def test_duration_is_asked_for_if_the_rows_have_no_end(visit: Visitor, tmp_path: Path) -> None:
    page, file = visit("/pedir/lista"), tmp_path / "sin-fin.csv"
    file.write_text("Facultad;Asignatura;Día;Inicio;Docente\nCiencias;Óptica;Sábado;6:00;Vega\n", encoding="utf-8")
    page.locator("#archivo").set_input_files(file)
    preview_button = page.get_by_role("button", name="Vista previa")
    preview_button.click()
    expect(page.get_by_role("alert")).to_contain_text("falta la hora de fin")
    expect(page.get_by_label("Docente")).to_have_value("instructor")
    page.get_by_label("Duración en minutos").fill("50")
    preview_button.click()
    expect(page.locator("main")).to_contain_text("6:50")


def test_a_section_that_lost_its_leading_zero_is_not_sent_again(site: Site, visit: Visitor, tmp_path: Path) -> None:
    file = tmp_path / "ceros.csv"
    file.write_text("Facultad;Asignatura;Grupo;Horario\nCiencias;Topografía;01;Vi 6-7\n", encoding="utf-8")
    site.run("request", "--file", file, "--yes")
    file.write_text(file.read_text(encoding="utf-8").replace("01", "1"), encoding="utf-8")
    page = visit("/pedir/lista")
    page.locator("#archivo").set_input_files(file)
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("#counts .unchanged")).to_have_text("1 sin cambios")
    address = page.get_by_role("link", name="Descargar su archivo con aulas").get_attribute("href")
    output = aulario("allocations", "--into", file, "--dir", site.cluster.directory).stdout
    assert re.search(r"Topografía;1;Vi 6-7;B\d+-C\d+;$", output)
    assert page.request.get(address or "").text() == output


def test_upload_form_keeps_its_values_when_the_file_is_refused(visit: Visitor, tmp_path: Path) -> None:
    page, file = visit("/pedir/lista"), tmp_path / "vacio.csv"
    file.write_text("", encoding="utf-8")
    page.locator("#archivo").set_input_files(file)
    page.locator("#facultad").select_option(label="Ingeniería")
    page.locator("[name=aparte]").check()
    page.get_by_role("button", name="Vista previa").click()
    expect(page.get_by_role("alert")).to_contain_text("vacio.csv")
    expect(page.locator("#facultad option:checked")).to_have_text("Ingeniería")
    expect(page.locator("[name=aparte]")).to_be_checked()


@pytest.mark.prove
def test_a_list_that_exceeds_a_limit_cannot_be_sent(site: Site, visit: Visitor) -> None:
    rows = "Facultad;Programa;Salones\n" + "".join(f"Ciencias;Curso {n};1\n" for n in range(10_001))
    page = visit("/pedir")
    upload = {"archivo": {"name": "cursos.csv", "mimeType": "text/csv", "buffer": rows.encode()}}
    origin, commit = {"Origin": site.url}, site.cluster.active()["commit"]
    preview = page.request.post("/pedir/lista", multipart=upload, headers=origin)  # too long to render quickly
    for answer in (preview, page.request.post(preview.url, form={}, headers=origin)):
        assert "No se puede importar este archivo" in answer.text()
        assert 'class="main"' not in answer.text()
    assert site.cluster.active()["commit"] == commit


def test_import_plans_rooms_and_moves_an_allocation_to_fit_a_later_section(
    site: Site, visit: Visitor, tmp_path: Path
) -> None:
    rooms, file = tmp_path / "aulas.csv", tmp_path / "plan.csv"
    rooms.write_text("room,seats,labels\nPC-1,30,pc\nA-1,40,\n")
    site.run("term", "open", "plan", "--rooms", rooms, "--yes")
    page = visit("/pedir/lista")
    rows = ["Historia;20;Lu 8-10;", "Redes;20;Lu 8-10;pc", "Datos;20;Lu 8-10;pc", "Latín;20;Ma 8-10;"]

    def hand_in() -> None:
        file.write_text("\n".join(["Asignatura;Cupo;Horario;Requiere", *rows]), encoding="utf-8-sig")
        page.goto("/pedir/lista")
        page.locator("#periodo").select_option("plan")
        page.locator("#facultad").select_option(label="Ciencias")
        page.locator("#archivo").set_input_files(file)
        page.get_by_role("button", name="Vista previa").click()

    hand_in()
    expect(page.locator("#progress")).to_contain_text("3 de 4 grupos reciben aula. Ningún plan puede asignar más.")
    expect(page.locator("#slots")).to_contain_text("2 grupos compiten por un aula")
    expect(page.locator("#unplaced")).to_contain_text(re.compile("Datos.*Hay un aula libre en", re.S))
    page.get_by_role("button", name="Enviar 4 solicitudes").click()
    expect(page.locator("#progress")).to_contain_text("Se enviaron todas")
    rows[2] = "Robótica;20;Ma 8-10;pc"
    hand_in()
    expect(page.locator("#progress")).to_contain_text("3 de 4 grupos reciben aula")
    page.get_by_label("Mover a otros").check()
    page.get_by_role("button", name="Planificar de nuevo").click()
    expect(page.locator("#moves tbody td")).to_have_text(["Latín", re.compile("Ma 8:00"), "PC-1", "A-1"])
    visit.check_look(page, "plan-moves")
    page.get_by_role("button", name="Enviar una solicitud y mover un grupo").click()
    expect(page.locator("#progress")).to_contain_text("Se movió una asignación")
    allocations = aulario("allocations", "-o", "json", "--term", "plan", "--dir", site.cluster.directory).stdout
    allocated = {row["program"]: row["classrooms"] for row in map(json.loads, allocations.splitlines())}
    assert allocated == {"Historia": ["A-1"], "Redes": ["PC-1"], "Latín": ["A-1"], "Robótica": ["PC-1"]}


def test_earlier_rows_have_priority_unless_the_ignore_order_option_is_set(
    site: Site, visit: Visitor, tmp_path: Path
) -> None:
    rooms, file, directory = tmp_path / "aulas.csv", tmp_path / "orden.csv", site.cluster.directory
    rooms.write_text("room,seats,labels\nPC-1,30,pc\nA-1,40,\n")
    rows = "Arte;20;Lu 8-10;", "Redes;20;Lu 8-10;pc", "Taller;40;Ma 8-12;", "Coro;40;Ma 8-10;", "Danza;40;Ma 10-12;"
    file.write_text("\n".join(["Asignatura;Cupo;Horario;Requiere", *rows]))

    def rooms_with(flag: str) -> list[str]:
        site.run("term", "open", flag.strip("-"), "--rooms", rooms, "--yes")
        arguments = "--file", file, "--faculty", 1, "--term", flag.strip("-"), flag, "--yes", "-o", "json"
        output = aulario("request", *arguments, "--dir", directory).stdout
        return ["".join(json.loads(line).get("aulas", ())) for line in output.splitlines()]

    assert rooms_with("--in-order") == ["PC-1", "", "A-1", "", ""]
    assert rooms_with("--ignore-order") == ["A-1", "PC-1", "", "A-1", "A-1"]
    site.run("term", "open", "orden", "--rooms", rooms, "--yes")
    page = visit("/pedir/lista")
    page.locator("#periodo").select_option("orden")
    page.locator("#facultad").select_option(label="Ciencias")
    page.locator("#archivo").set_input_files(file)
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("#progress")).to_contain_text("3 de 5 grupos reciben aula")
    expect(page.locator("#order-hint")).to_contain_text("Un grupo más recibiría aula")
    page.get_by_label("Ignorar el orden de las filas").check()
    page.get_by_role("button", name="Planificar de nuevo").click()
    expect(page.locator("#progress")).to_contain_text("4 de 5 grupos reciben aula")
    page.get_by_role("button", name="Enviar 5 solicitudes").click()
    expect(page.locator("#progress")).to_contain_text("Se enviaron todas")
    allocations = aulario("allocations", "-o", "json", "--term", "orden", "--dir", directory).stdout
    assert {json.loads(line)["program"] for line in allocations.splitlines()} == {"Arte", "Redes", "Coro", "Danza"}


def test_an_operator_adds_the_faculties_of_a_file_with_one_button(site: Site, visit: Visitor, tmp_path: Path) -> None:
    file = tmp_path / "colegios.csv"
    file.write_text("Facultad;Programa;Salones\nEnfermería;Anatomía;1\nDerecho;Penal;1\nCiencia;Lógica;1\n")
    page = visit("/pedir/lista")
    page.locator("#archivo").set_input_files(file)
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("#new-faculties li")).to_have_text(["Derecho", "Enfermería"])
    expect(page.locator("#new-faculties")).to_contain_text("Ciencia parece un error al escribir Ciencias")
    visit.check_look(page, "new-faculties")

    faculty_page = visit("/entrar", signed_in=False)
    faculty_page.goto(new_link(site.cluster.directory, site.cluster.config, "faculty:1"))
    faculty_page.wait_for_url(lambda url: "/entrar" not in url)
    faculty_page.goto(page.url)
    expect(faculty_page.locator("#new-faculties")).to_contain_text("Solo un operador")
    assert faculty_page.evaluate("fetch(location + '/facultades', {method: 'POST'}).then(reply => reply.status)") == 403
    assert len(site.cluster.config.faculties) == 2

    page.get_by_label("Ciencia es otra facultad").check()
    page.get_by_role("button", name="Agregar facultades").click()
    page.get_by_role("button", name="Enviar 3 solicitudes").click()
    expect(page.locator("#progress")).to_contain_text("Se enviaron todas")
    expect(page.locator("#new .faculty")).to_have_text(["Enfermería", "Derecho", "Ciencia"])

    file.write_text("Facultad;Programa;Salones\nMúsica;Piano;1\n")
    site.run("request", "--file", file, "--add-faculties", "--yes")
    page.goto("/pedir")
    expect(page.locator("#facultad option", has_text="Música")).to_have_count(1)


def test_conflicts_and_missing_rows_are_decided_on_the_preview(site, visit, tmp_path):
    rooms, file = tmp_path / "aulas.csv", tmp_path / "lista.csv"
    rooms.write_text("building,room,seats\nNorte,101,40\nNorte,102,70\n")
    site.run("term", "open", "lista", "--rooms", rooms, "--yes")
    page = visit("/pedir/lista")

    def upload(*rows):
        file.write_text("\n".join(["Asignatura;Grupo;Cupo;Horario;Edificio;Aula", *rows]), encoding="utf-8-sig")
        option = page.locator("#periodo option", has_text="lista")
        wait_for(lambda: page.goto("/pedir/lista") and option.count(), "the new term on the pages")
        page.locator("#periodo").select_option("lista")
        page.locator("#facultad").select_option(label="Ciencias")
        page.locator("#archivo").set_input_files(file)
        page.get_by_role("button", name="Vista previa").click()

    def allocations():
        output = aulario("allocations", "-o", "json", "--term", "lista", "--dir", site.cluster.directory).stdout
        return {row["program"]: row for row in map(json.loads, output.splitlines())}

    upload("Arte;A;20;Lu 8-10;Norte;102", "Coro;A;20;Ma 8-10;Norte;102", "Latín;A;20;Mi 8-10;Norte;101")
    page.get_by_role("button", name="Conservar estas aulas").click()
    expect(page.locator("#named-rooms")).to_contain_text("3 conservan su aula")
    page.get_by_role("button", name="Enviar 3 solicitudes").click()
    expect(page.locator("#progress")).to_contain_text("Se enviaron todas")
    for program in ("Arte", "Coro"):
        site.run("request", "--change", allocations()[program]["transaction_id"], "--seats", 62)

    upload("Arte;A;25;Lu 8-10;Norte;102", "Coro;A;25;Ma 8-10;Norte;102")
    expect(page.locator("#changes .kind")).to_have_text(["conflicto", "conflicto", "ausente"])
    expect(page.locator("#progress")).to_contain_text("No hay nada que enviar")
    visit.check_look(page, "conflicts")
    page.get_by_label("Usar los valores de la lista (Coro A)").check()
    page.get_by_role("button", name="Liberar también la que falta").click()
    page.get_by_role("button", name="Enviar una solicitud y liberar una reserva").click()
    expect(page.locator("#progress")).to_contain_text("Se enviaron todas")
    assert set(allocations()) == {"Arte", "Coro"}
    upload("Arte;A;25;Lu 8-10;Norte;102", "Coro;A;25;Ma 8-10;Norte;102")
    expect(page.locator("#changes tbody tr")).to_have_text([re.compile("Arte A.*62 → 25", re.S)])
