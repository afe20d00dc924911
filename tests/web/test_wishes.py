"""Importing requests from a spreadsheet: the preview, and idempotent sending."""

import re

import pytest
from playwright.sync_api import expect

from nodes.rooms.clients.request_lists import AT_ONCE_MAX
from tests.web.client import Upload
from tests.web.uploads import open_term, preview, send

HAS_CONFIGURED_ROOMS = True

WISHES = """Facultad;Programa;Salones;Laboratorios;Puestos
Ciencias;Biología;2;1;
Ciencias;Física;1;0;30
Ingeniería;Todo;999;0;
"""


CROSS_LISTED = (
    "Facultad;Curso;Grupo;Inscritos;Horario;XListings\nCiencias;Ecología;01;{};Ju 8-10;K1\n"
    "Ciencias;Botánica;02;12;Ju 8-10;K1\n"
)


def test_cross_listed_sections_get_one_room_and_keep_it_when_they_grow(site, browse, check_look):
    page = browse("/pedir/lista")
    preview(page, CROSS_LISTED.format(10))
    assert "Ecología 01 (10): 22 estudiantes" in page.text("#file-choices")
    assert "Botánica 02 / Ecología 01" in page.text("#new")
    send(page, "Reservar aula para un grupo")

    preview(page, CROSS_LISTED.format(500))
    assert "Ecología 01 (500): 512 estudiantes" in page.text("#cross-listed")
    assert "inscritos: 22 → 512" in page.text("#changes")
    assert "es demasiado pequeña" in page.text("#changes")
    check_look(page, "cross-listed")
    send(page, "Modificar un grupo")
    allocations = site.run("allocations", "-o", "csv")
    assert sum("Botánica" in line or "Ecología" in line for line in allocations.splitlines()) == 1, allocations
    page.click("Deshacer la importación")
    assert page.text("#undo-counts") == "Una reserva devuelta a su estado anterior"


def test_preview_for_a_closed_term_says_so_once_and_offers_nothing(site, browse, check_look, tmp_path):
    open_term(site, "Closing", "Room,Seats\nClosing-1,40\n", tmp_path)
    page = browse("/pedir/lista", language="en")
    page.select("#periodo", "Closing")
    page.upload("#archivo", Upload("list.csv", b"Faculty,Course,Hours\n1,Art,Mo 8-10\n1,Law,Tu 8-10\nZoo,Ants,We 8-10"))
    site.run("term", "close", "Closing", "--drop-meetings", "--yes")
    page.submit()
    assert (page.text("main").count("is closed"), page.count("main button")) == (1, 0)
    check_look(page, "refused-list")


def test_retry_form_of_a_denied_request_keeps_its_cross_listed_names(browse):
    page = browse("/pedir?facultad=2&programa=Coro&salones=999&tambien=Canto+A%09Voz+B")
    page.submit()
    page.click("Solicitar de nuevo")
    page.fill("#salones", "1")
    page.submit()
    assert "Canto A / Voz B" in page.text("h1")
    assert page.text(".given")


def test_retry_form_of_a_denied_request_keeps_its_details(site, browse):
    details = "--detail", "contact=Ana", "--detail", "title=a=b <i>"
    [denial] = site.rows("request", "--faculty", 2, "Orquesta", 999, 0, *details, code=1)
    page = browse(f"/solicitudes/{denial['recibo']['seq']}")
    page.click("Solicitar de nuevo")
    assert page.is_checked("contact: Ana; title: a=b <i>") and "Ana" not in page.url
    page.fill("#salones", "many")
    page.submit()
    assert page.is_checked("contact: Ana; title: a=b <i>") and "Ana" not in page.url
    page.fill("#salones", "1")
    page.submit()
    assert page.text(".given")
    assert page.texts("#details dd") == ["Ana"]
    assert page.text(".subtitle") == "a=b <i>"


def test_resubmitting_a_file_creates_no_duplicate_requests(site, visit, browse):
    page = visit("/pedir")
    page.get_by_role("link", name="Importar cursos desde una hoja de cálculo").click()
    file = {"name": "deseos.csv", "mimeType": "text/csv", "buffer": WISHES.encode("utf-8-sig")}
    page.locator("#archivo").set_input_files(file)
    page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("#unplaced")).to_contain_text("No quedan aulas adecuadas")
    result_cells = page.locator("#new td:last-child")
    expect(result_cells).to_have_text([re.compile(r"C\d+, \S+C\d+, \S+L\d+$"), re.compile(r"C\d+$")])
    previewed = result_cells.all_inner_texts()
    visit.check_look(page, "wishes")
    page.get_by_role("button", name="Importar 3 filas").click()
    expect(page.locator("#progress")).to_contain_text("La importación terminó")
    expect(result_cells).to_have_text(previewed)

    again = browse("/pedir/lista")
    preview(again, WISHES, "deseos.csv")
    assert again.text("#counts .unchanged") == "2 sin cambios"
    assert "No hay nada que reservar" in again.text("#progress")
    allocations = site.run("allocations", "-o", "csv")
    assert len([line for line in allocations.splitlines() if "Biología" in line or "Física" in line]) == 2


SECTIONS = """Facultad;Asignatura;Grupo;Cupo;Lunes;Miércoles;Prefiere
Ciencias;Cálculo I;01;25;{hours};8-10;B02-C05
Ciencias;Cálculo I;02;25;8:00 a 10:00;;Z-99|B02-C06
Ciencias;Óptica;01;25;1:00-3:00;;
Ciencias;Teatro;01;900;8-10;;
Ciencias;Tesis;01;1;;;
"""


def test_preview_shows_parsed_sections_and_a_changed_row_amends_its_request(site, browse, check_look):
    def allocation_of(group):
        lines = site.run("allocations", "-o", "csv").splitlines()
        [line] = [line for line in lines if "Cálculo I" in line and f",{group}," in line]
        return line

    page = browse("/pedir/lista")
    preview(page, SECTIONS.format(hours="8-10"), "secciones.csv")
    assert "Empieza antes de las 06:00: escriba 13:00-15:00 o 1:00-3:00 pm" in page.text("#unclear")
    assert "la más grande tiene" in page.text("#unplaced")
    assert "Lu Mi 8:00" in page.text("#new")
    assert "B02-C05 como se prefería" in page.text("#new")
    assert "Z-99: se ignora la preferencia" in page.text("main")
    check_look(page, "sections")
    page.click("English")
    assert "Mon Wed 8:00" in page.text("#new")
    check_look(page, "sections")
    page.click("Español")
    send(page, "Reservar aula para 2 grupos")

    preview(page, SECTIONS.format(hours="9-10"), "secciones.csv")
    assert re.search("Cálculo I 01.*Lu Mi 8:00.* → Lu 9:00.*B02-C05", page.text("#changes"))
    check_look(page, "sections-changed")
    send(page, "Modificar un grupo")
    amended = allocation_of("01")
    assert "MO 09:00-10:00" in amended and "B02-C05" in amended

    address = page.link("Descargar su archivo con aulas")["href"]
    lines = page.get(address).text.splitlines()
    assert lines[1] == "Ciencias;Cálculo I;01;25;9-10;8-10;B02-C05;B02-C05;"
    assert re.fullmatch("Ciencias;Tesis;01;1;;;;;.*horario.*", lines[5])
    for faculty_id, status in ((1, 403), (2, 200)):
        user = browse("/periodos", f"program:{faculty_id}/*")
        assert user.get(address).status == status
        assert ("secciones.csv" in user.response.text) == (status == 200)
    terms = browse("/periodos")
    download = terms.click(terms.find_all(".imports tr", "secciones.csv")[0].link("Descargar"))
    assert (download.filename, download.text.splitlines()) == ("secciones (con aulas).csv", lines)

    page.click("Cálculo I 02")
    request_url = page.url
    page.click("Editar la reserva")
    assert page.value("#cuando") == "Lu 8:00–10:00"
    page.fill("#cuando", "Lu 1-3")
    page.click("Vista previa")
    assert "escriba 13-15 o 1-3 pm" in page.text(".error")
    check_look(page, "hours")
    page.fill("#cuando", "Lu 9-11")
    page.click("Vista previa")
    page.click("Aplicar el cambio")
    assert "Hecho." in page.text("#summary")
    assert "MO 09:00-11:00" in allocation_of("02")
    page.goto(request_url)
    assert "Lu 9:00–11:00" in page.texts("#request p")[0]  # the same request, not a new one


def test_import_pauses_when_a_row_gets_another_room_than_previewed(site, browse, check_look):
    request = "request", "Coro", 1, 0, "--new", "--faculty", 1, "--term", "coros"
    site.run(*request)
    page = browse("/pedir/lista")
    others = "".join(f"Canto {number};1\n" for number in range(AT_ONCE_MAX + 9))  # more than are in flight at once
    preview(page, f"Programa;Salones\nDanza;1\n{others}", term="coros")
    site.run(*request)
    page.click(f"Importar {AT_ONCE_MAX + 10} filas")
    assert "se planificaron de nuevo" in page.text("#progress")
    assert "Todavía no se ha reservado" not in page.text("#progress")
    assert "Fila 2, Danza: recibió" in page.text("#progress")
    check_look(page, "halted")
    send(page, page.text("#progress button.main"))


def test_dates_in_a_list_determine_the_booked_weeks(browse, visit):
    rows = "".join(f"Ciencias;Taller de fechas;01;Lu;18-20;{day}\n" for day in ("03/08/2026", "17/08/2026"))
    page = browse("/pedir/lista")
    form = visit.show(page)
    form.locator("summary", has_text="Primer día del periodo").click()
    visit.check_look(form, "weeks-first-day")
    page.upload("#archivo", Upload("fechas.csv", f"Facultad;Asignatura;Grupo;Día;Horario;Fecha\n{rows}".encode()))
    page.fill("#desde", "2026-08-03")
    page.click("Vista previa")
    assert "(semanas 1, 3)" in page.text("#new")


def test_missing_columns_are_chosen_without_uploading_the_file_again(browse, check_look):
    page = browse("/pedir/lista")
    rows = "Ciencias;Geología;1400;A;Lu;6:00;7:00\nCiencias;Geología;2300;A;Ma;6:00;7:00\n"
    preview(page, f"Unidad;Asignatura;Serie;Grupo;Patrón;Inicio;Fin\n{rows}")
    assert "falta la columna de la facultad" in page.text("[role=alert]")
    check_look(page, "choose-columns")
    page.select("Unidad", "facultad")
    page.click("Vista previa")
    assert "falta la columna de los días" in page.text("[role=alert]")
    assert "Ninguna columna se lee como: días, fechas" in page.text("[role=alert]")
    page.select("Patrón", "days")
    page.click("Vista previa")
    assert "podrían identificar un curso: Serie" in page.text("#warnings")
    check_look(page, "merged-courses")
    page.select("Serie", "curso")
    page.click("Actualizar la vista previa")
    assert "Geología 2300 A" in page.text("#new")
    assert page.count("#warnings") == 0


@pytest.mark.parametrize("header", ["Wat;Wie;Wanneer;Hoeveel\n", ""])
def test_samples_are_shown_if_the_header_is_not_recognized(browse, check_look, header):
    rows = [[f"Sueco {number}", "Vega", f"Sábado {number + 13}:00-{number + 14}:00", "25"] for number in range(1, 8)]
    page = browse("/pedir/lista")
    preview(page, header + "\n".join(map(";".join, rows)))
    titles = header.strip().split(";") if header else [str(number) for number in range(1, 5)]
    assert page.texts("#values td > label") == titles
    assert page.texts("#values td.soft")[:2] == ["Sueco 1 | Sueco 2 | Sueco 3", "Vega"]
    check_look(page, "column-samples")
    page.select("#facultad", "Ciencias")
    for number, field in enumerate(("program", "instructor", "hours", "seats"), 1):
        page.select(f"#columna-{number}", field)
    page.click("Vista previa")
    assert page.text("#counts .new") == "7 nuevas"
    assert re.search("Sueco 1.*14:00.*25 estudiantes", page.texts("#new tbody tr")[0])


def test_list_of_another_term_can_be_confirmed_and_undone(site, browse, check_look, tmp_path):
    def timetable(course):
        return "Asignatura;Horario\n" + "".join(f"{course} {number};Lu 8-10\n" for number in range(12))

    (tmp_path / "rooms.csv").write_text("Room,Capacity\n" + "".join(f"A-{number},30\n" for number in range(24)))
    site.run("term", "open", "ajena", "--rooms", tmp_path / "rooms.csv", "--yes")
    page = browse("/pedir/lista")
    preview(page, timetable("Otoño"), term="ajena", is_new_version=False)
    assert page.count("#list-question") == 0
    send(page, "Reservar aula para 12 grupos")
    preview(page, timetable("Primavera"), term="ajena", is_new_version=False)
    assert "12 de los 12 grupos" in page.text("#list-question")
    page.click("Una nueva versión de esta lista")
    send(page, "Reservar aula para 12 grupos")
    page.click("Deshacer la importación")
    check_look(page, "undo-import")
    page.click("Deshacer la importación")
    assert "se deshizo la importación" in page.text("#undo-state")


def test_duration_is_asked_for_if_the_rows_have_no_end(browse):
    page = browse("/pedir/lista")
    preview(page, "Facultad;Asignatura;Día;Inicio;Docente\nCiencias;Óptica;Sábado;6:00;Vega\n")
    assert "falta la hora de fin" in page.text("[role=alert]")
    assert page.value("Docente") == "instructor"
    page.fill("Duración en minutos", "50")
    page.click("Vista previa")
    assert "6:50" in page.text("main")


def test_a_section_that_lost_its_leading_zero_is_not_sent_again(site, browse, tmp_path):
    file = tmp_path / "ceros.csv"
    file.write_text("Facultad;Asignatura;Grupo;Horario\nCiencias;Topografía;01;Vi 6-7\n", encoding="utf-8")
    site.run("import", file, "--yes", "--force")
    file.write_text(file.read_text(encoding="utf-8").replace("01", "1"), encoding="utf-8")
    page = browse("/pedir/lista")
    page.upload("#archivo", file)
    page.click("Vista previa")
    assert page.text("#counts .unchanged") == "1 sin cambios"
    output = site.run("allocations", "--into", file)
    assert re.search(r"Topografía;1;Vi 6-7;B\d+-C\d+;$", output)
    assert page.click("Descargar su archivo con aulas").content.decode() == output


def test_upload_form_keeps_its_values_when_the_file_is_refused(browse):
    page = browse("/pedir/lista")
    page.upload("#archivo", Upload("vacio.csv", b""))
    page.select("#facultad", "Ingeniería")
    page.check("[name=aparte]")
    page.click("Vista previa")
    assert "vacio.csv" in page.text("[role=alert]")
    assert page.text("#facultad option[selected]") == "Ingeniería"
    assert page.is_checked("[name=aparte]")


def test_each_option_of_the_upload_form_has_its_own_line(visit):
    page = visit("/pedir/lista")
    first, second = (page.locator(f"[name={name}]").bounding_box() for name in ("aparte", "todo"))
    assert first["x"] == second["x"] and first["y"] < second["y"]


@pytest.mark.prove
def test_a_list_that_exceeds_a_limit_cannot_be_sent(site, browse):
    page, commit = browse("/pedir/lista"), site.cluster.active()["commit"]
    preview(page, "Facultad;Programa;Salones\n" + "".join(f"Ciencias;Curso {n};1\n" for n in range(10_001)))
    for response in (page.response, page.post(page.url)):
        assert "No se puede importar este archivo" in response.text
        assert 'class="main"' not in response.text
    assert site.cluster.active()["commit"] == commit


def test_import_plans_rooms_and_moves_an_allocation_to_fit_a_later_section(site, browse, check_look, tmp_path):
    open_term(site, "plan", "room,seats,labels\nPC-1,30,pc\nA-1,40,\n", tmp_path)
    rows = "Asignatura;Cupo;Horario;Requiere\nHistoria;20;Lu 8-10;\nRedes;20;Lu 8-10;pc\n{}\nLatín;20;Ma 8-10;"
    page = browse("/pedir/lista")
    preview(page, rows.format("Datos;20;Lu 8-10;pc"), term="plan")
    assert "3 de 4 grupos reciben aula. Todavía no se ha reservado" in page.text("#progress")
    assert page.count(".remedy") == 0
    assert "2 grupos compiten por un aula" in page.text("#slots")
    assert re.search("Datos.*Hay un aula libre en", page.text("#unplaced"))
    send(page, "Reservar aula para 3 grupos")

    preview(page, rows.format("Robótica;20;Ma 8-10;pc"), term="plan")
    assert "3 de 4 grupos reciben aula" in page.text("#progress")
    page.check("Mover a otros")
    page.click("Actualizar la vista previa")
    assert page.texts("#moves tbody td") == ["Latín", "Ma 8:00–10:00", "PC-1", "A-1"]
    check_look(page, "plan-moves")
    page.click("Reservar aula para un grupo y mover un grupo")
    assert "Se movió una reserva" in page.text("#progress")
    allocated = {row["program"]: row["classrooms"] for row in site.rows("allocations", "--term", "plan")}
    assert allocated == {"Historia": ["A-1"], "Redes": ["PC-1"], "Latín": ["A-1"], "Robótica": ["PC-1"]}


def test_earlier_rows_have_priority_unless_the_ignore_order_option_is_set(site, browse, tmp_path):
    rooms, file = "room,seats,labels\nPC-1,30,pc\nA-1,40,\n", tmp_path / "orden.csv"
    rows = "Arte;20;Lu 8-10;", "Redes;20;Lu 8-10;pc", "Taller;40;Ma 8-12;", "Coro;40;Ma 8-10;", "Danza;40;Ma 10-12;"
    file.write_text("\n".join(["Asignatura;Cupo;Horario;Requiere", *rows]))

    def rooms_with(flag):
        open_term(site, flag.strip("-"), rooms, tmp_path)
        results = site.rows("import", file, "--faculty", 1, "--term", flag.strip("-"), flag, "--yes", code=1)
        return ["".join(result.get("aulas", ())) for result in results]

    assert rooms_with("--in-order") == ["PC-1", "", "A-1", "", ""]
    assert rooms_with("--ignore-order") == ["A-1", "PC-1", "", "A-1", "A-1"]
    open_term(site, "orden", rooms, tmp_path)
    page = browse("/pedir/lista")
    preview(page, file.read_text(), term="orden")
    assert "3 de 5 grupos reciben aula" in page.text("#progress")
    assert "Un grupo más recibiría aula" in page.text("#order-hint")
    assert "Ignorar el orden de las filas" in page.text(".remedy")
    page.check("Ignorar el orden de las filas")
    page.click("Actualizar la vista previa")
    assert "4 de 5 grupos reciben aula" in page.text("#progress")
    send(page, "Reservar aula para 4 grupos")
    assert {row["program"] for row in site.rows("allocations", "--term", "orden")} == {"Arte", "Redes", "Coro", "Danza"}


def test_import_asks_about_rooms_and_cross_listing_in_its_preview(site, browse, check_look, tmp_path):
    open_term(site, "pregunta", "room,seats\nA-1,40\nA-2,70\n", tmp_path)
    text = "Asignatura;Grupo;Cupo;Horario;Aula\nArte;A;10;Lu 8-10;A-2\nCoro;A;10;Lu 8-10;A-2\n"
    page = browse("/pedir/lista")
    preview(page, text, term="pregunta")
    assert page.texts("main .main") == ["Reservar aula para un grupo"]
    check_look(page, "file-choices")
    assert re.search("Arte A / Coro A.*A-2", page.text("#new"))
    assert "Un grupo conserva" in page.text("#named-rooms")

    page.uncheck("Unir los grupos que comparten clase")
    page.submit()  # a changed box is previewed, not sent
    assert re.search("Coro A.*A-2 está ocupada", page.text("#displaced"))
    assert page.texts("main .main") == ["Reservar aula para 2 grupos"]

    preview(page, text, term="pregunta")
    page.post(page.url)  # as a script does, which gets the command's defaults
    assert {row["program"] for row in site.rows("allocations", "--term", "pregunta")} == {"Arte", "Coro"}


def test_conflicts_and_missing_rows_are_decided_on_the_preview(site, browse, check_look, tmp_path):
    open_term(site, "lista", "building,room,seats\nNorte,101,40\nNorte,102,70\n", tmp_path)
    page = browse("/pedir/lista")

    def upload(*rows):
        preview(page, "\n".join(["Asignatura;Grupo;Cupo;Horario;Edificio;Aula", *rows]), term="lista")

    def allocations():
        return {row["program"]: row for row in site.rows("allocations", "--term", "lista")}

    upload("Arte;A;20;Lu 8-10;Norte;102", "Coro;A;20;Ma 8-10;Norte;102", "Latín;A;20;Mi 8-10;Norte;101")
    send(page, "Reservar aula para 3 grupos")
    for program in ("Arte", "Coro"):
        site.run("change", allocations()[program]["transaction_id"], "--seats", 15)

    upload("Arte;A;25;Lu 8-10;Norte;102", "Coro;A;25;Ma 8-10;Norte;102")
    assert page.texts("#changes .kind") == ["conflicto", "conflicto"]
    assert page.count("#missing tbody tr") == 1
    assert "No cambia ninguna reserva" in page.text("#progress")
    check_look(page, "conflicts")
    page.click(page.find("#changes tbody tr", "Coro A").buttons("Usar lo de la lista")[0])
    page.check("Liberar también la que falta")
    page.click("Actualizar la vista previa")
    send(page, "Modificar un grupo y liberar una reserva")
    assert set(allocations()) == {"Arte", "Coro"}
    upload("Arte;A;25;Lu 8-10;Norte;102", "Coro;A;25;Ma 8-10;Norte;102")
    assert re.search("Arte A.*15 → 25", page.text("#changes tbody tr"))


def test_changed_request_without_times_keeps_its_booking(site, browse, tmp_path):
    open_term(site, "Cambios", "Room,Seats\nCambios-1,40\nCambios-2,40\n", tmp_path)
    page = browse("/pedir/lista")
    for students in (25, 28):
        preview(page, f"Programa;Salones;Puestos\nÓptica;1;{students}\n", term="Cambios")
        assert ("25 → 28" in page.text("main")) == (students == 28)
        send(page, "Importar una fila")
    assert [row["classrooms"] for row in site.rows("allocations", "--term", "Cambios")] == [["Cambios-1"]]
