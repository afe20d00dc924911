"""The previews of course and room lists, and the steps that lead from them to a published term."""

import pytest
from playwright.sync_api import expect

from tests.process.running_cluster import aulario
from tests.web.client import Upload
from tests.web.in_process import in_process_cluster
from tests.web.registrar import status
from tests.web.site import Site
from tests.web.uploads import open_term, preview, send

ROOMS = "room,seats,features\nA-1,40,projector\nA-2,70,\nA-3,90,\n"
COURSES = (
    "Facultad,Curso,Forma,Cupo,Horario,Aula\n1,Redes,Taller,10,Ju 8-9,A-3\n"
    "1,Arte,Aula,10,Lu 8-10,A-2\n1,Coro,Aula,10,Lu 8-10,A-2\n1,Cine,Aula,50,Ma 8-10,A-1\n"
)
KEEP, COMBINE, READ = "Conservar estas aulas", "Unir los grupos que comparten clase", "Leer el archivo así"
UPDATE = "Actualizar la vista previa"


@pytest.fixture
def site(tmp_path):
    """A cluster for each test, because kept answers, the time zone and the current term apply to all terms."""
    with in_process_cluster(tmp_path / "c") as running:
        site = Site(running)
        open_term(site, "T", ROOMS, tmp_path)
        site.run("term", "use", "T")
        yield site


def upload_in_browser(page, text):
    page.locator("#archivo").set_input_files({"name": "lista.csv", "mimeType": "text/csv", "buffer": text.encode()})
    page.get_by_role("button", name="Vista previa").click()


def test_choosing_columns_keeps_the_answers(browse):
    page = browse("/pedir/lista")
    preview(page, COURSES)
    page.uncheck(KEEP)
    page.uncheck(COMBINE)
    page.click(UPDATE)
    page.select("#columna-1", "note")
    page.click(UPDATE)
    assert (page.is_checked(KEEP), page.is_checked(COMBINE)) == (False, False)
    page.click(page.find('main a[href*="/columnas"]'))
    page.submit()
    assert (page.is_checked(KEEP), page.is_checked(COMBINE)) == (False, False)
    send(page, "Reservar aula para 4 grupos")


def test_ticked_row_stays_ticked_when_an_earlier_row_is_skipped(browse):
    page = browse("/pedir/lista")
    preview(page, COURSES)
    page.check("[name=conserva]")
    page.submit()
    page.select("#valor-1-2", "omitir la fila")
    page.click(UPDATE)
    send(page, "Reservar aula para 2 grupos")
    assert "50 estudiantes, 40 puestos" in browse("/hoy?ver=accepted_over_capacity").text("#accepted_over_capacity")


@pytest.mark.parametrize("control", ["button.main", "#update", 'main a[href*="/columnas"]'])
def test_unapplied_box_survives_a_choice_of_columns(site, visit, control):
    page = visit("/pedir/lista")
    upload_in_browser(page, COURSES)
    page.get_by_label(KEEP).uncheck()
    page.locator("#columna-1").select_option("note")
    page.click(control)
    if "href" in control:
        page.get_by_role("button", name="Vista previa").click()
    expect(page.locator("#named-rooms")).to_contain_text("Se ignoran")
    expect(page.get_by_label(KEEP)).not_to_be_checked()


def test_room_list_keeps_its_boxes_when_it_is_read_again(site, visit):
    site.run("term", "rules", "T", "--open-to", "everyone")
    page = visit("/periodos?periodo=Next")
    upload_in_browser(page, ROOMS)
    page.uncheck("[name=reglas]")
    with page.expect_navigation():
        page.get_by_role("button", name=READ).click()
    expect(page.locator("[name=reglas]")).not_to_be_checked()


def test_resent_list_shows_its_changes_first(browse):
    page = browse("/pedir/lista")
    preview(page, COURSES)
    page.submit()
    preview(page, COURSES.replace("Taller,10", "Taller,12") + "1,Danza,Aula,10,Vi 8-9,A-3\n")
    assert [section["id"] for section in page.find_all("#import section")][:3] == ["changes", "new", "file-choices"]


def test_rows_without_a_room_come_first_and_many_new_rows_are_folded(browse, check_look):
    rows = [f"1,{day} {hour},Aula,10,{day} {hour}:00-{hour}:30,A-3\n" for day in ("Mi", "Vi") for hour in range(8, 21)]
    page = browse("/pedir/lista")
    preview(page, COURSES + "".join(rows) + "1,Física,Aula,95,Lu 12-13,A-3\n")
    sections = [section["id"] for section in page.find_all("#import section")]
    assert sections[:4] == ["unplaced", "displaced", "file-choices", "values"]
    assert page.texts(".import-rows td").count("Física") == page.count("#unplaced [name=conserva]") == 1
    assert page.count("#new tbody tr") == page.count("#new details:not([open]) tbody tr") == len(rows) + 3
    assert page.texts("main button:not([hidden])") == ["Reservar aula para 29 grupos", UPDATE]
    check_look(page, "decisions-first")


def test_refused_change_is_listed_once_and_is_not_called_a_success(browse):
    text = "Curso,Cupo,Horario\nArte,80,Lu 8-10\nCine,80,Ma 8-10\nCoro,80,Mi 8-10\n"
    page = browse("/pedir/lista")
    preview(page, text, term="T")
    page.submit()
    preview(page, text.replace("Ma 8", "Lu 8"), term="T")
    assert page.text(".decision b") == "Un cambio no se aplicará, así que su grupo conserva su reserva."
    assert page.texts(".import-rows td").count("Cine") == 1


def test_changed_column_is_previewed_without_javascript(site, browse):
    page = browse("/pedir/lista")
    preview(page, COURSES)
    page.press_enter("#valor-1-2-texto")
    page.select("#valor-1-2", "omitir la fila")
    page.uncheck(KEEP)
    page.submit()
    assert (page.text("button.main"), page.is_checked(KEEP)) == ("Reservar aula para 2 grupos", False)
    assert site.rows("allocations") == []


@pytest.mark.parametrize(
    ("box", "label"),
    [("liberar", "Modificar un grupo y liberar una reserva"), ("agregar", "Reservar aula para un grupo")],
)
def test_ticking_or_unticking_a_box_is_previewed(browse, box, label):
    page = browse("/pedir/lista")
    preview(page, "Curso,Horario\nArte,Lu 8-10\nCine,Ma 8-10\n", term="T")
    page.submit()
    preview(page, "Curso,Horario\nArte,Mi 8-10\n", term="T")
    for change, expected in ((page.check, label), (page.uncheck, "Modificar un grupo")):
        change(f"[name={box}]")
        page.submit()
        assert page.texts("main button:not([hidden])") == [expected, UPDATE]


@pytest.mark.parametrize(("draft", "open_to"), [("draft", "operators"), ("draft_for_faculties", "faculties")])
def test_result_leads_to_publishing_a_draft(site, browse, draft, open_to):
    page = browse("/periodos/reglas")
    page.check(f"[name=status][value={draft}]")
    page.submit()
    preview(page, COURSES)
    page.submit()
    result_url = page.url
    assert not browse(result_url, "faculty:1").links("Publicar el periodo")
    page.click("Publicar el periodo")
    assert "aún es un borrador" in page.text("main")
    assert status(site, "T") == (open_to, False)
    page.submit()
    assert status(site, "T") == (open_to, True)
    assert not browse(result_url).links("Publicar el periodo")


def test_save_dates_saves_the_zone_or_nothing(site, browse):
    def save(last, zone):
        for field, value in (("#desde", "2031-03-03"), ("#hasta", last), ("#zona", zone)):
            page.fill(field, value)
        return page.click("Save dates").status

    page = browse("/periodos/fechas", language="en")
    assert save("2031-05-30", "Kathmandu") == save("2031-01-01", "Asia/Kathmandu") == 400
    saved = browse("/periodos/fechas")
    assert not saved.value("#desde") and saved.value("#zona") != "Asia/Kathmandu"
    assert save("2031-05-30", "Asia/Kathmandu") == 200
    assert (site.run("term", "zone"), page.value("#hasta")) == ("Asia/Kathmandu\n", "2031-05-30")
    site.run("term", "zone", "Asia/Tokyo")
    page.click("Save dates")  # the outdated form must not restore its zone
    assert site.run("term", "zone") == "Asia/Tokyo\n"


@pytest.mark.parametrize(("day", "expected"), [("2031-03-10", "T"), ("2031-09-10", "Autumn")])
def test_forms_preselect_the_running_term_once_the_current_one_has_ended(site, browse, tmp_path, day, expected):
    open_term(site, "Autumn", ROOMS, tmp_path)
    site.run("term", "dates", "T", "2031-03-03", "2031-05-30")
    site.run("term", "dates", "Autumn", "2031-09-01", "2031-12-12")
    site.cluster.set_time(f"{day} 09:00")
    for path in ("/pedir/lista", "/pedir", "/periodos"):
        assert browse(path).value("#periodo") == expected, path
        assert browse(f"{path}?periodo=T").value("#periodo") == "T", path
    for path in ("/periodos/fechas", "/periodos/reglas"):
        assert expected in browse(path).text("h1").split(), path
    assert browse("/aulas/corregir?accion=cerrar").value("[name=periodo]") == expected


def test_room_list_names_changed_rooms_and_the_classes_that_they_no_longer_suit(site, browse, check_look, tmp_path):
    site.run("term", "dates", "T", "2031-03-03", "2031-05-30")
    for name, seats, when, *needs in (
        ("Art", 35, "Mo 8-10"),
        ("Film", 10, "Tu 8-10", "--need", "projector"),
        ("Law", 20, "We 8-10"),
        ("Welcome", 35, "2031-03-06 8-10"),
    ):
        site.run("request", name, 1, 0, "--faculty", 1, "--seats", seats, "--when", when, *needs)
    site.cluster.set_time("2031-03-20 09:00")
    (file := tmp_path / "new.csv").write_text(ROOMS.replace("40,projector", "20,"))
    page = browse("/periodos", language="en")
    page.upload("#archivo", Upload("rooms.csv", file.read_bytes()))
    page.submit()
    check_look(page, "changed-rooms")
    command = "term", "open", "T", "--rooms", file, "--dir", site.cluster.directory
    for text in (page.text("main"), aulario(*command).stdout, aulario(*command, "--yes", "-o", "json").stderr):
        assert "A-1: seats 40 → 20; features projector → none" in text
        assert "2 classes will lack seats or a required feature" in text
        assert "Art (A-1: 35 students, 20 seats)" in text
        assert "Film (A-1 lacks projector)" in text
    assert "will lack" not in aulario(*command, "--yes").stdout
