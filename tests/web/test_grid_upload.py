"""The registrar uploads a grid, leaves classes out in its preview, and books the exams."""

from playwright.sync_api import expect

from tests.web.denied_sections import SETTINGS as SETTINGS
from tests.web.denied_sections import import_list as import_list
from tests.web.denied_sections import term as term

CLASSES = (
    "Faculty,Course,Section,Students,Hours,Title\n"
    "1,Art,A,20,Mo We 8-9,Drawing\n1,Bio,L1,20,Mo 9-12,Cell lab\n"
    "2,Geo,L1,20,Tu 9-12,Rock lab\n2,Law,A,20,Tu 8-9,Torts\n"
)
GRID = "Días,Desde,Fecha,Inicio,Fin\nLu Mi Vi,8:00,2026-11-02,8:00,10:00\nMa Ju,8:00,2026-11-02,11:00,13:00\n"


def press(page, name):
    with page.expect_navigation():
        page.get_by_role("button", name=name, exact=True).first.click()


def test_classes_are_left_out_by_words_and_by_boxes(site, term, import_list, visit, tmp_path):
    import_list(CLASSES, code=0)
    page = visit(f"/pedir/examenes?periodo={term}")

    def upload(text):
        (path := tmp_path / "cuadro.csv").write_text(text)
        page.locator("#archivo").set_input_files(path)
        press(page, "Vista previa")

    upload(GRID.replace("11-02,11", "12-02,11"))
    expect(page.get_by_role("alert")).to_contain_text("no está dentro del periodo")
    visit.check_look(page, "grid-upload")
    upload(GRID)
    page.locator("#palabras").fill("lab, cine, law")
    press(page, "Omitir")
    expect(page.locator("#answer-error")).to_contain_text("Ninguna clase coincide con «cine»")
    page.get_by_text("Se omiten 3 clases").click()
    page.get_by_label("Law A").check()
    visit.check_look(page, "grid-preview")
    press(page, "Incluir las marcadas")
    page.locator(".decision .main").click()
    expect(page.locator('a[href$="/deshacer"]')).to_be_visible()
    rows = site.rows("allocations", "--term", term)
    assert sorted(row["program"] for row in rows if "class_event" in row["details"]) == ["Art", "Law"]
    page.goto(f"/solicitudes?periodo={term}")
    expect(page.get_by_role("link", name="Examen de Art A")).to_be_visible()

    page.goto(f"/pedir/examenes?periodo={term}")
    upload(GRID)
    expect(page.get_by_text("Se omiten 2 clases")).to_be_visible()
    expect(page.locator(".decision .main")).to_have_count(0)
