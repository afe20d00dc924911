"""The preview offers the other rooms to a section that names several at once, but was booked in one."""

from tests.web.client import Upload

HAS_CONFIGURED_ROOMS = True
HEADER = "Course,Section,Hours,Room\n"


def test_user_books_the_other_room(site, browse, check_look, tmp_path):
    term = "two-rooms"
    (tmp_path / "rooms.csv").write_text("room,seats\nOak,40\nElm,40\n")
    site.run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes")

    def upload(rows):
        page = browse("/pedir/lista")
        page.select("#periodo", term)
        page.select("#facultad", "Ciencias")
        page.upload("#archivo", Upload("lista.csv", (HEADER + rows).encode()))
        page.click("Vista previa")
        return page

    # Older releases made the same request of the two rows below.
    upload('Art,A,Mo 8-10,"Oak, Elm"\n').click("Reservar aula para un grupo")
    rows = "Art,A,Mo 8-10,Oak\nArt,A,Mo 8-10,Elm\n"
    page = upload(rows)
    assert "Reservar también las otras aulas" in page.text("#warnings") and page.count("#new") == 0
    check_look(page, "other-rooms")

    page.check("[name=todas_aulas]")
    page.click(page.find("#update"))
    assert "Elm" in page.text("#new") and page.count("#warnings") == 0
    page.click(page.find(".decision button"))

    page = upload(rows)
    assert (page.count("#new"), page.count("#warnings"), page.count("[name=todas_aulas]")) == (0, 0, 0)
