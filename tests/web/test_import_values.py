"""Meanings of values on the import page and in the command, which share their answers through the log."""

import json
import shlex
from hashlib import sha256
from uuid import uuid4

import pytest
from playwright.sync_api import expect

from tests.configured_rooms import configured_rooms
from tests.process.running_cluster import aulario
from tests.web.client import Upload
from tests.web.in_process import in_process_cluster
from tests.web.site import Site
from tests.web.uploads import open_term, preview, send

ROOMS = "Aula,Tipo,Cupo\nA1,Aula,30\nL1,Laboratorio,30\n"


@pytest.fixture
def site(tmp_path):
    """A cluster for each test, because kept answers apply to later lists with similar titles."""
    with in_process_cluster(tmp_path / "c", settings=configured_rooms(tmp_path)) as running:
        yield Site(running)


@pytest.fixture
def term():
    return uuid4().hex[:8]


def test_meaning_chosen_on_the_page_is_kept_for_the_command(site, browse, check_look, term, tmp_path):
    open_term(site, term, ROOMS, tmp_path)
    text = "Curso,Forma,Horario\nArte,Cátedra,Lunes 8-9\nDerecho,Cátedra,Martes 8-9\nRedes,<Taller>,Jueves 8-9\n"
    page = browse("/pedir/lista")
    preview(page, text, term=term)
    assert "Cátedra 2, <Taller> 1" in page.text("#values td summary")
    page.select("#valor-1-2", "estas semanas")
    page.fill("#valor-1-2-texto", "impares")
    page.click("Actualizar la vista previa")
    assert "impares" in page.text("#answer-error")
    page.select("#valor-1-2", "laboratorio")
    page.click("Actualizar la vista previa")
    send(page, "Reservar aula para 3 grupos")
    uploaded_hash = sha256(text.encode("utf-8-sig")).hexdigest()
    assert uploaded_hash in site.run("log", "export", "--kind", "imports", "-o", "csv")

    (file := tmp_path / "lista.csv").write_text(text)
    rows = site.rows("import", file, "--term", term, "--faculty", 2, "--yes")
    assert [(row["change"], *row["rooms"]) for row in rows] == [("unchanged", room) for room in ("A1", "A1", "L1")]
    assert "Jueves 8-9,L1" in site.run("allocations", "--term", term, "--into", file)

    preview(page, text + "Botánica,Campo,Viernes 8-9\n", term=term)
    assert "significados guardados" in page.text("#answers")
    assert "Campo aún no tiene significado" in page.text("#unclear")
    check_look(page, "import-values")
    page.select("#valor-1-1", "omitir la fila")
    page.click("Actualizar la vista previa")
    send(page, "Guardar las respuestas")

    preview(page, text, term=term)
    page.check("Descartar las respuestas guardadas")
    page.click("Actualizar la vista previa")
    send(page, "Modificar un grupo")
    assert "L1" not in site.run("allocations", "--term", term)
    preview(page, text, term=term)
    assert not page.count("#answers")


def test_example_that_the_command_prints_can_be_pasted(site, term, tmp_path):
    (file := tmp_path / "list.csv").write_text("Course,Is active,Hours\nArt,Y,Mo 8-9\nLaw,Y,Tu 8-9\nZoo,N,We 8-9\n")
    command = "import", file, "--term", term, "--faculty", 1, "--yes"
    [example] = [line for line in site.run(*command).splitlines() if "--value" in line]
    assert "2 unchanged, 1 missing" in site.run(*command, *shlex.split(example))
    assert "2 unchanged, 1 missing" in site.run(*command)
    assert "3 unchanged, 0 missing" in site.run(*command, "--forget-answers")


def test_columns_chosen_on_the_page_are_kept(browse, site, term, tmp_path):
    open_term(site, term, ROOMS, tmp_path)
    page = browse("/pedir/lista")
    preview(page, "Ders,Saat\nArte,Lunes 8-9\n", term=term)
    page.select("Ders", "program")
    page.select("Saat", "hours")
    page.click("Vista previa")
    send(page, "Reservar aula para un grupo")
    preview(page, "Saat,Bina,Ders\nMartes 8-9,Norte,Derecho\n", term=term)
    assert "columnas guardadas" in page.text("#answers")
    assert "Derecho" in page.text("#new")


def test_numbers_become_starts_when_their_column_is_chosen(browse, check_look, site, term, tmp_path):
    open_term(site, term, ROOMS, tmp_path)
    page = browse("/pedir/lista")
    preview(page, "Curso,Cupo,Día,Inicio,Duración\nArte,20,Lunes,0930,90\n", term=term)
    assert "elija «desde»" in page.text("#values")
    check_look(page, "compact-starts")
    page.select("Inicio", "from")
    page.click("Actualizar la vista previa")
    send(page, "Reservar aula para un grupo")
    assert [row["hours"] for row in site.rows("allocations", "--term", term)] == [["MO 09:30-11:00"]]


def test_values_of_a_room_list_get_meanings_in_its_preview(browse, check_look, term):
    page = browse("/periodos")
    page.fill("#periodo", term)
    page.upload("#archivo", Upload("aulas.csv", b"Aula,Cupo,Destino\nA1,30,Teoria\nA2,30,Teoria\nT1,20,Taller\n"))
    page.click("Vista previa")
    check_look(page, "room-values")
    page.select("#valor-1-2", "laboratorio")
    page.click("Leer el archivo así")
    assert page.texts("section:last-child td")[:3] == ["Campus", "2", "1"]


def test_confirming_with_an_unapplied_choice_shows_a_new_preview(site, visit, term, tmp_path):
    open_term(site, term, ROOMS, tmp_path)
    page = visit(f"/pedir/lista?periodo={term}")
    text = b"Facultad,Curso,Forma,Horario\n1,Arte,Aula,Lunes 8-9\n1,Cine,Aula,Martes 8-9\n1,Redes,Taller,Jueves 8-9\n"
    page.locator("#archivo").set_input_files({"name": "lista.csv", "mimeType": "text/csv", "buffer": text})
    page.get_by_role("button", name="Vista previa").click()
    page.locator("#values td summary").first.click()
    page.locator("#valor-1-2").select_option("skip")
    page.get_by_role("button", name="Reservar aula para 3 grupos").click()
    page.get_by_role("button", name="Reservar aula para 2 grupos").click()
    expect(page.locator("#progress")).to_contain_text("La importación terminó")
    assert sorted(row["program"] for row in site.rows("allocations", "--term", term)) == ["Arte", "Cine"]


def test_json_has_unclear_rows_on_request(site, term, tmp_path):
    (file := tmp_path / "list.csv").write_text("Course,Hours\nArt,Mo 8-9\nLaw,Tu 8-9\nZoo,Xyz 8-9\n")
    command = "import", file, "--term", term, "--faculty", 1, "--yes", "-o", "json", "--dir", site.cluster.directory
    process = aulario(*command)
    assert (len(process.stdout.splitlines()), "line 4" in process.stderr) == (2, True)
    rows = map(json.loads, aulario(*command, "--show-all").stdout.splitlines())
    assert {row["line"]: row["change"] for row in rows} == {2: "unchanged", 3: "unchanged", 4: "unclear"}


def test_coordinator_who_skips_another_faculty_answers_only_for_their_own(site, browse):
    header = "Facultad,Curso,Estado,Horario\n"
    page = browse("/pedir/lista", "faculty:2", "program:2/*")
    preview(page, header + "2,Arte,A,Lunes 8-9\n2,Coro,A,Martes 8-9\n1,Redes,B,Jueves 8-9\n")
    page.select("#valor-1-2", "omitir la fila")
    page.click("Leer el archivo así")
    send(page, "Reservar aula para 2 grupos")

    preview(page, header + "2,Danza,B,Jueves 8-9\n")
    assert "omiten todas las filas" in page.text("#answer-error")
    operator = browse("/pedir/lista")
    preview(operator, header + "1,Redes,B,Jueves 8-9\n")
    assert not operator.count("#answers")
    assert "Redes" in operator.text("#new")


def test_role_corrected_in_one_term_renames_the_bookings_of_another(site, term, tmp_path):
    (file := tmp_path / "list.csv").write_text("Nombre,Course,Section,Hours\nAna,Art,A,Mo 8-9\n")
    options = file, "--faculty", 1, "--yes", "--term"
    [booked] = site.rows("import", *options, term)
    site.run("import", *options, f"{term}-2", "--column", "Nombre=instructor")
    for change in ("changed", "unchanged"):
        assert booked["rooms"][0] in site.run("allocations", "--term", term, "--into", file)
        assert [row["change"] for row in site.rows("import", *options, term)] == [change]
    assert [row["display_name"] for row in site.rows("allocations", "--term", term)] == ["Art A"]


def test_command_and_page_share_the_answers_for_room_lists(site, browse, term, tmp_path):
    (file := tmp_path / "own.csv").write_text("Room,Seats,Open\nB1,40,Y\nB2,40,Y\nX1,40,N\n")
    site.run("term", "open", term, "--rooms", file, "--yes", "--value", "Open:N=skip")
    assert "2 rooms" in site.run("room", "check", file)
    assert "3 rooms" in site.run("room", "check", file, "--forget-answers")
    page = browse("/periodos")
    page.fill("#periodo", term)
    page.upload("#archivo", Upload("own.csv", file.read_bytes()))
    page.click("Vista previa")
    assert "2 aulas" in page.text("h1")
    page.click("Descartar las respuestas guardadas")
    page.click(page.text("#send button"))
    assert "3 rooms" in site.run("room", "check", file)
