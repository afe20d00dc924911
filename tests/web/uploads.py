"""Upload room lists and course lists on the Spanish pages."""

from tests.web.client import Upload

ROOMS = "Salas 2026\n\nEdificio;Aula;Tipo;Puestos\nNorte;101;Salón;40\nNorte;102;Salón;60\nSur;201;Laboratorio;24\n"


def preview_rooms(page, term, text):
    page.goto("/periodos")
    page.fill("#periodo", term)
    page.upload("#archivo", Upload("aulas.csv", text.encode("utf-8")))
    page.click("Vista previa")


def preview(page, text, name="lista.csv", term=None, *, is_new_version=True):
    """Upload a list. One for a named term has no faculty column, and belongs to Ciencias.

    Most changes make a few rows unlike their last version, so this answers the question about that.
    """
    page.goto("/pedir/lista")
    if term is not None:
        page.select("#periodo", term)
        page.select("#facultad", "Ciencias")
    page.upload("#archivo", Upload(name, text.encode("utf-8-sig")))
    page.click("Vista previa")
    if is_new_version and page.count("#list-question"):
        page.click("Una nueva versión de esta lista")


def send(page, button):
    page.click(button)
    assert "La importación terminó" in page.text("#progress")


def open_term(site, term, rooms, tmp_path):
    (tmp_path / "aulas.csv").write_text(rooms)
    site.run("term", "open", term, "--rooms", tmp_path / "aulas.csv", "--yes")
