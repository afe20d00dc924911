"""A year on the pages of terms and in `aulario term`."""

import pytest

from tests.web.registrar import FALL, SPRING, Registrar


@pytest.fixture
def registrar(site, tmp_path):
    registrar = Registrar(site, tmp_path)
    yield registrar
    registrar.close_all()


def test_a_year_is_never_the_current_term(site, registrar, check_look):
    registrar.open(["Oak"], FALL)
    registrar.open(["Oak"], SPRING)
    year = registrar.open_year(["Oak"])
    page = site.browse("/periodos")
    assert year not in page.text("main")
    check_look(page, "terms-with-a-year")
    assert page.post("/periodos/actual", {"periodo": year}).status == 400
    refused = registrar.attempt("term", "use", year)
    assert (refused.returncode, "Choose a term" in " ".join(refused.stderr.split())) == (1, True)


def test_a_year_is_no_model_for_a_term_and_causes_no_warning(site, registrar):
    fall = registrar.open(["Oak"], FALL)
    year = registrar.open_year(["Oak"])
    site.run("term", "rules", year, "--notice-hours", 77)
    assert site.browse("/periodos/nuevo").find("[name=origen]")["value"] == fall
    assert site.browse(f"/periodos/reglas?periodo={fall}").value("#notice_hours") != "77"
    assert "can bypass" not in site.browse("/periodos", language="en").text("main")


def test_the_reserved_name_is_refused_for_a_new_term(site, registrar):
    page = site.browse("/periodos/nuevo", language="en")
    page.fill("#periodo", "Year 2030-01-07")
    assert page.submit().status == 400
    assert "reserved" in page.text(".error")
    assert "reserved" in registrar.upload("Year 2030-01-07", ["Oak"]).text("[role=alert]")


def test_pages_keep_the_dates_and_status_of_a_year(site, registrar):
    year = registrar.open_year(["Oak"])
    dates = site.rows("term", "dates", year)
    dates_url = f"/periodos/fechas?periodo={year}"
    page = site.browse(dates_url)
    assert page.text("h1") == "Reglas entre periodos"
    assert page.post(dates_url, {"desde": FALL[0], "hasta": FALL[1]}).status == 400
    assert site.rows("term", "dates", year) == dates

    rules_url = f"/periodos/reglas?periodo={year}"
    page.goto(rules_url)
    assert page.text("h1") == "Reglas entre periodos"
    page.post(rules_url, {"status": "everyone", "notice_hours": "5", "answer_days": "7", "pending_max": "5"})
    rules = site.rows("term", "rules", year)[0]["rules"]
    assert (rules["notice_hours"], rules["open_to"], rules["published"]) == (5, "operators", True)


def test_closing_a_year_first_lists_what_it_drops(site, registrar, check_look):
    year = registrar.open_year(["Oak", "Elm"])
    site.run("term", "rules", year, "--open-to", "faculties")
    registrar.book(year, "Old talk", "2026-09-01 8-10")
    registrar.book(year, "Talk", "2027-01-05 8-10")
    site.run(
        "room", "close", "Elm", "--term", year, "--from", "2026-12-01", "--until", "2027-02-01", "--reason", "Roof"
    )
    site.cluster.set_time("2026-10-01 09:00")
    lines = ["Elm is closed: December 1 to February 1 (Roof)", "Talk: January 5, 8:00–10:00 (Oak)"]
    assert site.browse(f"/periodos/cerrar?periodo={year}", language="en").texts("#year-losses li") == lines
    check_look(site.browse(f"/periodos/cerrar?periodo={year}"), "close-year")
    unconfirmed = registrar.attempt("term", "close", year, "--drop-meetings")
    assert (unconfirmed.returncode, [line for line in lines if line in unconfirmed.stderr]) == (2, lines)
    assert registrar.history().terms[year].closed_seq is None


def test_only_the_current_term_is_marked(site, registrar):
    fall, spring = registrar.open(["Oak"], FALL), registrar.open(["Oak"], SPRING)
    site.run("term", "use", fall)
    site.run("term", "close", fall, "--yes")
    page = site.browse("/periodos", language="en")
    assert [row.text("a[href^='/aulas']") for row in page.find_all("#terms tr", "current")] == [fall]
    assert page.value("#actual") == ""
    page.select("#actual", spring)
    page.click("Use this term")
    assert spring in page.find("#terms tr", "current").text()
