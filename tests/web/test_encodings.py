"""Uploading a list that is not Unicode."""

import pytest

from tests.web.client import Upload
from tests.web.uploads import open_term

LIST = "Curso;Horario\r\nDiseño;Lu 8-10\r\n"


@pytest.mark.parametrize(
    ("language", "encoding", "label"),
    [("es", "windows-1252", "Windows-1252 (occidental)"), ("en", "macintosh", "Macintosh (Western)")],
)
def test_chosen_encoding_applies_to_the_import_and_its_download(site, browse, tmp_path, language, encoding, label):
    open_term(site, encoding, f"Room,Seats\nSalón {language},40\n", tmp_path)
    page = browse("/pedir/lista", language=language)
    page.select("#periodo", encoding)
    page.select("#facultad", "Ciencias")
    page.upload("#archivo", Upload("lista.csv", LIST.encode(encoding)))
    assert page.click({"es": "Vista previa", "en": "Preview"}[language]).status == 400
    assert "Windows-1252" in page.texts("#encodings button")[0]
    page.click(f"Diseño {label}")
    assert "Diseño" in page.text("#new")
    page.click({"es": "Reservar aula para un grupo", "en": "Book one section"}[language])
    copy = page.click(page.find("a[href*='/periodos/archivos/']")).content
    assert copy.decode(encoding).splitlines()[1] == f"Diseño;Lu 8-10;Salón {language};"


def test_encoding_is_kept_while_the_columns_are_chosen(site, browse, tmp_path):
    open_term(site, "DOS", "Room,Seats\nDOS-1,40\n", tmp_path)
    page = browse("/pedir/lista")
    page.select("#periodo", "DOS")
    page.upload("#archivo", Upload("lista.csv", LIST.encode("cp850")))
    page.click("Vista previa")
    page.click("Diseño MS-DOS 850 (occidental)")
    page.select("#facultad", "Ciencias")
    page.click("Vista previa")
    assert "Diseño" in page.text("main")
    assert not page.count("#encodings")


def test_preview_in_a_wrong_encoding_leaves_the_stored_file_of_the_import(site, browse, tmp_path):
    open_term(site, "wrong", "Room,Seats\nW-1,40\n", tmp_path)

    text = "Asignatura;Grupo;Estudiantes;Horario;Docente\r\nÓptica;01;20;Mi 14-16;Núñez\r\n"

    def preview(button):
        page = browse("/pedir/lista")
        page.select("#periodo", "wrong")
        page.select("#facultad", "Ciencias")
        page.upload("#archivo", Upload("lista.csv", text.encode("cp1252")))
        page.click("Vista previa")
        page.click(next(label for label in page.texts("#encodings button") if button in label))
        return page

    imported = preview("Windows-1252")
    imported.click("Reservar aula para un grupo")
    assert "conflicto" in preview("Windows-1251").text("main")
    copy = imported.click(imported.find("a[href*='/periodos/archivos/']")).content
    assert copy.decode("cp1252").splitlines()[1].endswith("Núñez;W-1;")
