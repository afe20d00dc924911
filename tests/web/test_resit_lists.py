"""Lists of exams whose dates lie outside the term for which they are uploaded."""

import pytest

from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import aulario
from tests.web.client import Upload
from tests.web.two_terms import SETTINGS as SETTINGS
from tests.web.two_terms import (
    YEAR,
    close_the_year_while_it_is_opened,
    days_in,
    import_courses,
    open_term,
    site_with_two_terms,
)

COORDINATOR = "faculty:1", "program:1/*"


@pytest.fixture
def site(tmp_path):
    assert (
        aulario("init", "--dir", tmp_path / "c", "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    )
    with (tmp_path / "c" / "aulario.toml").open("a") as file:
        file.write("\n[web]\npublic_timetable = true\n")
    with site_with_two_terms(tmp_path) as site:
        yield site


def resits(algebra="2027-01-12", latin="2027-01-13"):
    header = "Course,Section,Title,Students,Date,Start,End\n"
    return f"{header}Algebra,A,Resit,12,{algebra},15:00,18:00\nLatin,A,Resit,8,{latin},15:00,18:00\n"


def upload(browse, text, *principals, language="en", term="Fall"):
    page = browse(f"/pedir/lista?periodo={term}", *principals, language=language)
    page.select("#facultad", page.texts("#facultad option")[1])
    page.upload("#archivo", Upload("resits.csv", text.encode()))
    page.submit()
    return page


def import_between_terms(browse, text, *principals, term="Fall"):
    page = upload(browse, text, *principals, term=term)
    page.click("Preview between terms")
    page.click(page.find("button.main"))
    assert "import is complete" in page.text("#progress")
    return page


def terms(site):
    return {row["term"] for row in site.rows("term", "list")}


def exam_days(site):
    return [day for room in ("Ash", "Elm", "Oak") for day in days_in(site, room, "Algebra") if day > "2026-12-18"]


def test_an_operator_imports_resits_between_terms_changes_them_and_undoes_the_change(site, browse, check_look):
    check_look(upload(browse, resits(), language="es"), "resits-offer")
    page = upload(browse, resits())
    assert page.text("#outside-dates") == (
        "All dates of this list lie outside the term: January 12, 2027 to January 13, 2027. "
        "They can be booked between terms."
    )
    assert YEAR not in terms(site)
    page.click("Preview between terms")
    assert page.text("h1") == "resits.csv, between terms"
    assert "year" not in page.text("main").lower()
    assert "The term" not in page.text("main")
    assert exam_days(site) == []
    check_look(page, "resits-preview")
    page.click("Book 2 sections")
    assert "2027-01-12" in page.find("#progress a.main")["href"]
    assert exam_days(site) == ["2027-01-12"]

    page = import_between_terms(browse, resits(algebra="Jan 14"))
    assert exam_days(site) == ["2027-01-14"]
    page.click("Undo the import")
    assert page.text("main .soft").startswith("Between terms, ")
    page.submit()
    assert exam_days(site) == ["2027-01-12"]


def test_students_find_a_resit_in_their_timetable_until_the_import_is_undone(site, browse):
    def visit_as_student(path):
        site.wait_for_newest_event()
        return browse(path, language="en", signed_in=False)

    import_courses(site, "Fall", "Algebra,A,30,Mo 8-10,Ash", "Botany,A,30,Tu 8-10,Ash")
    page = import_between_terms(browse, resits())
    timetable = "/horario/semana?grupo=Algebra+A&grupo=Botany+A"
    for path in ("/horario/semana?grupo=Algebra+A", "/horario/semana?programa=Algebra", timetable):
        assert "Resit" in visit_as_student(f"{path}&fecha=2027-01-12").text(".entry")
    site.cluster.set_time("2027-01-04 09:00")
    assert "Resit" in visit_as_student(timetable).text(".entry")
    assert "Algebra A: Resit" in page.get(timetable.replace("?", ".ics?")).text

    page.click("Undo the import")
    page.submit()
    week = visit_as_student(f"{timetable}&fecha=2027-01-12")
    assert (week.texts(".entry b"), week.texts(".entry em")) == (["Resit"], ["Cancelled"])


def test_the_next_terms_resits_leave_the_earlier_ones_alone(site, browse):
    import_between_terms(browse, resits())
    site.cluster.set_time("2027-05-03 09:00")
    assert upload(browse, resits("2027-05-04", "2027-05-05")).buttons("Preview for term Spring")
    import_between_terms(browse, resits("2027-06-15", "2027-06-16"), term="Spring")
    assert sorted(exam_days(site)) == ["2027-01-12", "2027-06-15"]


def test_dates_within_another_term_go_there_unless_the_list_is_already_between_terms(site, browse):
    in_spring = resits("2027-01-19", "2027-01-20")
    page = upload(browse, in_spring)
    page.click("Preview for term Spring")
    assert page.text("h1") == "resits.csv, for term Spring"
    assert YEAR not in terms(site)

    import_between_terms(browse, resits())
    import_between_terms(browse, in_spring)
    assert exam_days(site) == ["2027-01-19"]


def test_a_button_that_names_an_outdated_term_shows_the_new_offer(site, browse):
    page = upload(browse, resits())
    open_term(site, "Winter", "2027-01-04", "2027-01-15")
    page.click("Preview between terms")
    assert page.buttons("Preview for term Winter")
    assert YEAR not in terms(site)


def test_pressing_again_finishes_after_the_year_could_not_be_opened(site, browse, monkeypatch):
    page = upload(browse, resits())
    close_the_year_while_it_is_opened(site, monkeypatch)
    page.click("Preview between terms")
    assert page.text("[role=alert]").startswith("Nothing was changed. Aulario could not prepare the dates")
    page.click("Preview between terms")
    assert page.buttons("Book 2 sections")


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        (resits(latin="2026-12-15"), "One row has a date outside the term: January 12, 2027. If that date is right"),
        (resits(latin="2026-12-15").replace(",8,", ",many,"), "use two files"),
        (resits("2027-08-27", "2027-08-31"), "both before 2027-08-30 and from that day on. Use two files."),
        (resits("2072-01-12", "2072-01-13"), "more than 5 years ahead"),
        (resits("2025-01-14", "2025-01-15"), "No term contains them."),
    ],
)
def test_a_list_that_no_other_term_can_take_whole_gets_advice_instead(browse, text, advice):
    page = upload(browse, text)
    assert advice in page.text("#outside-dates")
    assert not page.count("[name=periodo]")


def test_a_coordinator_needs_an_operator_to_open_the_dates_between_terms(site, browse, check_look):
    site.run("term", "rules", "Spring", "--open-to", "everyone")
    advice = "Ask an operator to open “Between terms” under “Terms”"
    page = upload(browse, resits(), *COORDINATOR)
    assert advice in page.text("#outside-dates")
    check_look(upload(browse, resits(), *COORDINATOR, language="es"), "resits-coordinator")
    page.post(f"{page.url}/periodo", {"periodo": YEAR})
    assert YEAR not in terms(site)

    upload(browse, resits()).click("Preview between terms")
    assert advice in upload(browse, resits(), *COORDINATOR).text("#outside-dates")
    assert advice in upload(browse, resits(), *COORDINATOR, term=YEAR).text("#progress")

    site.run("term", "rules", YEAR, "--open-to", "faculties")
    import_between_terms(browse, resits(), *COORDINATOR)
    assert exam_days(site) == ["2027-01-12"]


def test_the_command_names_the_term_that_takes_the_list(site, browse, tmp_path):
    def refusal(text):
        (tmp_path / "resits.csv").write_text(text)
        arguments = "import", tmp_path / "resits.csv", "--faculty", 1, "--yes"
        process = aulario(*arguments, "--dir", site.cluster.directory)
        assert process.returncode == 1
        return " ".join(process.stderr.split())

    assert "To book them, pass --term Spring" in refusal(resits("2027-01-19", "2027-01-20"))
    assert "Their year is not open yet" in refusal(resits())
    assert YEAR not in terms(site)
    upload(browse, resits()).click("Preview between terms")
    assert f"To book them, pass --term '{YEAR}'" in refusal(resits())
    assert "use two files" in refusal(resits(latin="2026-12-15"))
