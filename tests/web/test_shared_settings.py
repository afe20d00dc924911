"""Added faculties and the current term, which the log records for every machine."""

import tomllib

from tests.process.running_cluster import aulario
from tests.web.client import Upload

HAS_CONFIGURED_ROOMS = True


def test_an_operator_adds_the_faculties_of_a_file_with_one_button(site, browse, check_look, tmp_path):
    rows = "Facultad;Programa;Salones\nEnfermería;Anatomía;1\nDerecho;Penal;1\nCiencia;Lógica;1\n"
    page = browse("/pedir/lista")
    page.upload("#archivo", Upload("colegios.csv", rows.encode()))
    page.click("Vista previa")
    assert page.texts("#new-faculties li") == ["Derecho", "Enfermería"]
    assert "Ciencia parece un error al escribir Ciencias" in page.text("#new-faculties")
    assert page.count("#values [name=significado]") == 0
    check_look(page, "new-faculties")

    faculty_page = browse(page.url, "faculty:1")
    assert "Solo un operador" in faculty_page.text("#new-faculties")
    assert faculty_page.post(f"{page.url}/facultades").status == 403
    assert browse("/pedir").count("#facultad option", "Derecho") == 0

    page.check("Ciencia es otra facultad")
    page.click("Agregar facultades")
    page.click("Importar 3 filas")
    assert "La importación terminó" in page.text("#progress")
    assert page.texts("#new .faculty") == ["Enfermería", "Derecho", "Ciencia"]

    file = tmp_path / "música.csv"
    file.write_text("Facultad;Programa;Salones\nMúsica;Piano;1\n", encoding="utf-8")
    site.run("import", file, "--add-faculties", "--yes")
    page.goto("/pedir")
    assert page.count("#facultad option", "Música") == 1
    refusal = aulario("request", "Piano", 1, 0, "--faculty", 99, "--dir", site.cluster.directory)
    [music_id] = {row["faculty_id"] for row in site.rows("allocations") if row["program"] == "Piano"}
    assert f"{music_id})" in refusal.stderr


def test_chosen_term_applies_to_pages_commands_and_faculties(site, browse, check_look):
    def term_of(program):
        [term] = [row["term"] for row in site.rows("allocations", "--term", "next") if row["program"] == program]
        return term

    def requesting_programs():
        return [row["program"] for row in site.rows("program", "list") if row["requests"]]

    configured_term = site.cluster.config.term
    site.run("request", "Opening", 1, 0, "--faculty", 1, "--term", "next", "--new")
    site.run("term", "dates", "later", "2040-01-09", "2040-04-27")
    page = browse("/periodos", language="en")
    check_look(page, "current-term")
    assert browse("/periodos", "faculty:1").post("/periodos/actual", {"periodo": "next"}).status == 403
    page.select("#actual", "next")
    page.click("Use this term")
    try:
        assert page.value("#actual") == "next"
        assert browse("/pedir").value("#periodo") == "next"
        requested = aulario("request", "Botany", 1, 0, "--faculty", 1, "--dir", site.cluster.directory)
        assert configured_term not in requested.stderr
        assert term_of("Botany") == "next"
        assert sorted(requesting_programs()) == ["Botany", "Opening"]
        assert aulario("term", "use", "next", "--dir", site.cluster.directory).stderr == ""
        assert "nxet does not exist yet" in aulario("term", "use", "nxet", "--dir", site.cluster.directory).stderr
    finally:
        site.run("term", "use", configured_term)
    site.run("request", "Zoology", 1, 0, "--faculty", 1)
    assert {"Botany", "Zoology"} & set(requesting_programs()) == {"Zoology"}


def test_term_use_accepts_an_unlisted_term_only_if_it_exists(site, tmp_path):
    configured_term = site.cluster.config.term
    rooms = tmp_path / "rooms.csv"
    rooms.write_text("Room,Type,Seats\nZ1,classroom,50\n")
    site.run("term", "open", "summer", "--rooms", rooms, "--yes")
    config = site.cluster.directory / "with-terms.toml"
    settings = config.with_name("aulario.toml").read_text()  # its term is that of the real date
    config.write_text(f'terms = ["{tomllib.loads(settings)["term"]}"]\n{settings}')
    try:
        assert "not listed in terms" in aulario("term", "use", "sumer", "--config", config).stderr
        assert "The current term is summer" in aulario("term", "use", "summer", "--config", config).stdout
    finally:
        site.run("term", "use", configured_term)


def test_import_asks_its_questions_after_its_faculties_were_added(browse):
    page = browse("/pedir/lista")
    page.upload("#archivo", Upload("lista.csv", b"Facultad;Curso;Horario;Aula\nVeterinaria;Equinos;Lu 8-10;B01-C05\n"))
    page.click("Vista previa")
    page.click(page.find("#new-faculties button"))
    assert page.is_checked("Conservar estas aulas")
