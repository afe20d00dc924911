"""Once a term has bookings, every change of its dates is previewed."""

import pytest

from tests.web.registrar import FALL, Registrar


@pytest.fixture
def registrar(site, tmp_path):
    registrar = Registrar(site, tmp_path)
    yield registrar
    registrar.close_all()


@pytest.fixture
def term(site, registrar):
    name = registrar.open(["Oak", "Elm"], FALL)
    site.run("term", "dates", name, "--pause", "2026-11-23..2026-11-27 Recess")
    registrar.book(name, "Algebra", "Mo We 8-10")
    registrar.book(name, "Biology", "Tu 8-10")
    return name


def enter_dates(site, term, first, last, language="en"):
    page = site.browse(f"/periodos/fechas?periodo={term}", language=language)
    page.fill("#desde", first)
    page.fill("#hasta", last)
    page.press_enter("#hasta")
    return page


def dates_of(site, term):
    [row] = site.rows("term", "dates", term)
    return row["first"], row["last"]


@pytest.mark.parametrize(
    ("first", "last", "headings"),
    [
        (FALL[0], "2026-12-11", ["This change cancels 3 meetings of 2 classes."]),
        (FALL[0], "2026-12-21", ["This change adds one meeting of one class."]),
        (FALL[0], "2026-12-17", ["This change neither cancels nor adds any booked meetings."]),
        (
            "2026-09-08",
            "2026-12-25",
            ["This change cancels 4 meetings of 2 classes.", "This change adds 3 meetings of 2 classes."],
        ),
    ],
)
def test_new_dates_are_saved_only_after_the_preview(site, term, first, last, headings):
    page = enter_dates(site, term, first, last)
    assert page.texts("#date-effects h2") == headings
    assert dates_of(site, term) == FALL
    page.submit()
    assert dates_of(site, term) == (first, last)


def test_going_back_keeps_the_typed_dates(site, term, check_look):
    page = enter_dates(site, term, "2026-08-17", "2026-12-11", language="es")
    assert "4 clases caen en el pasado" in page.text("#date-effects")
    check_look(page, "date-preview")
    page.click("Volver a las fechas")
    assert (page.value("#desde"), dates_of(site, term)) == ("2026-08-17", FALL)


def test_removing_a_break_is_previewed(site, term):
    page = site.browse(f"/periodos/fechas?periodo={term}", language="en")
    page.click(page.find("[name=quita]"))
    assert page.text("h1") == "Remove the break Recess?"
    assert page.texts("#date-effects h2") == ["This change adds 3 meetings of 2 classes."]
    page.submit()
    assert site.rows("term", "dates", term)[0]["pauses"] == []


def test_a_refusal_comes_instead_of_the_preview(site, registrar, term):
    registrar.book(term, "Exam", "2026-12-17 8-10")
    page = enter_dates(site, term, FALL[0], "2026-12-11")
    assert (page.response.status, page.count("#date-effects")) == (400, 0)
    assert "Exam on 2026-12-17" in page.text("[role=alert]")


def test_first_dates_are_previewed_only_with_bookings(site, registrar):
    assert "The dates were saved" in enter_dates(site, registrar.open(["Oak"]), *FALL).text("main")
    booked = registrar.open(["Ash"])
    registrar.book(booked, "Algebra")
    assert "the term has 16 meetings of one class" in enter_dates(site, booked, *FALL).text("#date-effects")


def test_classes_of_a_break_are_moved_kept_and_moved_back(site, term):
    def class_day():
        return site.rows("term", "dates", term)[0]["pauses"][-1].get("classes_meet_on")

    page = site.browse(f"/periodos/fechas?periodo={term}", language="en")
    page.fill("#pausa", "Monday schedule")
    page.fill("#inicio", "2026-12-08")
    page.click("Add break")
    assert "under “Its classes meet on”" in page.text("[role=alert]")
    page.fill("#pausa", "Holiday")
    page.fill("#inicio", "2026-12-07")
    page.fill("#clases", "2026-12-08")
    page.click("Add break")
    assert page.texts("#date-effects li") == [
        "Monday, December 7: one meeting",
        "Tuesday, December 8: one meeting",
        "Tuesday, December 8: one meeting",
    ]
    assert "Biology: no longer meets December 8" in page.text("#effects")
    page.submit()

    page.click("Save dates")
    page.click(page.find("#breaks a"))
    page.click("Save the break")
    assert class_day() == "2026-12-08"

    page.click(page.find("#breaks a"))
    page.fill("#traslado", "")
    page.click("Save the break")
    assert "no longer meet on Tuesday, December 8" in page.text("main")
    page.submit()
    assert class_day() is None
