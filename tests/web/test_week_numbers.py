"""The preview asks what doubtful numbers of weeks count, and says when rows take the whole week."""

import pytest

from tests.web.client import Upload

HAS_CONFIGURED_ROOMS = True
YEARS = iter((2035, 2046, 2057, 2063, 2074, 2085, 2091))
"""These years have the same calendar, so that each test's term has the same weeks, but its own rooms."""


@pytest.fixture
def preview(site, browse, tmp_path):
    """Return a function that uploads a list for a new term, which has the calendar weeks 36 to 50."""
    year = next(YEARS)
    term = f"weeks-{year}"
    (tmp_path / "rooms.csv").write_text("room,seats\nA-1,40\n")
    site.run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("term", "dates", term, f"{year}-09-03", f"{year}-12-14")

    def upload(text, *, has_recess=False):
        if has_recess:
            site.run("term", "dates", term, "--pause", f"{year}-10-15..{year}-10-19 Descanso")
        page = browse("/pedir/lista")
        page.select("#periodo", term)
        page.select("#facultad", "Ciencias")
        page.upload("#archivo", Upload("lista.csv", text.encode()))
        page.click("Vista previa")
        return page, year

    return upload


def test_user_chooses_what_doubtful_weeks_count(preview, check_look):
    page, year = preview("Course,Section,Hours,Weeks\nArt,A,Mo 8-10,38-40\n")
    assert (page.count("#week-numbers details[open]"), page.count("#unclear"), page.count("#new")) == (1, 1, 0)
    check_look(page, "week-numbers")

    page.select("#semanas", "semanas del año")
    page.click("Leer las semanas otra vez")
    assert "17 de septiembre" in page.text("#new")

    # The button that books must not ignore a choice that was not applied.
    page.select("#semanas", "semanas desde una fecha")
    page.fill("#semana-uno", f"{year}-01-08")
    page.click("Reservar aula para un grupo")
    assert "24 de septiembre" in page.text("#new")
    page.click("Reservar aula para un grupo")
    assert "La importación terminó" in page.text("#progress")

    copy = page.click(page.find("a[href*='/periodos/archivos/']"))
    assert copy.text.splitlines()[1] == "Art,A,Mo 8-10,38-40,A-1,"


def test_user_chooses_the_role_of_a_column_that_may_hold_weeks(preview, check_look):
    rows = "Asignatura,Horario,Semana\nArte,Lu 8-10,8\nDerecho,Ma 8-10,\n"
    page, _ = preview(rows)
    assert (page.count("#unclear"), page.value("#columna-1")) == (1, "")
    check_look(page, "doubtful-column")
    page.click(page.find("#update"))  # sending the form is no answer
    assert "La columna Semana no se usa" in page.text("#unclear")

    page.select("#columna-1", "no se usa")
    page.click(page.find("#update"))
    assert page.count("#unclear") == 0
    page.click("Reservar aula para 2 grupos")
    assert "La importación terminó" in page.text("#progress")

    page, _ = preview(f"{rows}Física,Ju 8-10,9\n")
    assert (page.count("#unclear"), page.count("#new")) == (0, 1)


def test_preview_says_how_weeks_were_counted_and_offers_teaching_weeks(preview, check_look):
    page, _ = preview("Course,Section,Hours,Weeks\nArt,A,Mo 8-10,7-12\n", has_recess=True)
    assert "pueden contar u omitir Descanso" in page.text("#warnings")
    assert (page.count("#unclear"), page.count("#new")) == (1, 0)
    assert page.text("#semanas option[selected]") == "Elija…"

    page.select("#semanas", "semanas lectivas")
    page.click("Leer las semanas otra vez")
    assert "semanas lectivas, que omiten Descanso" in page.text("#week-counting")
    assert page.count("#warnings") == 0
    assert "22 de octubre" in page.text("#new") and "26 de noviembre" in page.text("#new")
    check_look(page, "teaching-weeks")

    page.click("Reservar aula para un grupo")
    copy = page.click(page.find("a[href*='/periodos/archivos/']"))
    assert copy.text.splitlines()[1] == "Art,A,Mo 8-10,7-12,A-1,"


def test_preview_says_that_rows_take_the_whole_week(preview, check_look):
    page, _ = preview("Course,Students,Mtg Days,Mtg Beg\nArt,20,MWF,900\n")
    assert "toda la semana" in page.text("#whole-week.warning")
    assert "Mtg Days" in page.text("#warnings")
    check_look(page, "whole-week")
