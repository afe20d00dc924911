"""Spreading an exam from the request form and from an import's preview. The classrooms have 48 and 120 seats."""

import re

import pytest

from tests.web.client import Upload
from tests.web.denied_sections import SETTINGS as SETTINGS
from tests.web.denied_sections import import_list as import_list
from tests.web.denied_sections import open_denial as open_denial
from tests.web.denied_sections import term as term


def test_form_spreads_a_request_and_repeats_it(browse, term):
    page = browse(f"/pedir?facultad=1&periodo={term}&programa=Art&salones=2&puestos=200", language="en")
    page.check("[name=repartir]")
    page.submit()
    assert "leave the numbers of classrooms and labs empty" in page.text("main")
    page.fill("#salones", "")
    page.fill("#puestos", "")
    page.submit()
    assert "Enter the total number of people." in page.text("main")
    page.fill("#puestos", "200")
    page.submit()
    page.click(page.find("main a[href*='puestos=200']"))
    page.fill("#puestos", "150")
    page.submit()
    assert "/solicitudes/" in page.url
    assert f"{term}-1" in page.text("main") and f"{term}-2" in page.text("main")


def test_preview_offers_to_spread_an_exam_without_a_room(site, browse, term):
    page = browse(f"/pedir/lista?periodo={term}", language="en")
    rows = b"Faculty,Course,Students,Date,Time\n1,Art,150,2026-10-20,9:00-11:00\n"
    page.upload("#archivo", Upload("exams.csv", rows))
    page.submit()
    assert "spread them over several rooms" in page.text("a[href='#file-choices']")
    page.check("[name=repartir]")
    page.click(page.find("#update"))
    assert "The section gets a room" in page.text("main")
    page.submit()
    assert f"{term}-1 {term}-2" in site.run("allocations", "--term", term, "-o", "csv")

    page.goto(f"/pedir/lista?periodo={term}")
    page.upload("#archivo", Upload("timetable.csv", page.get(f"/aulas/semana.csv?periodo={term}").content))
    page.submit()
    assert "1 unchanged" in page.text("main") and not re.search(r"\d (new|unclear)", page.text("main"))


def test_room_that_is_kept_over_capacity_is_the_only_room(site, browse, term):
    page = browse(f"/pedir/lista?periodo={term}", language="en")
    rows = f"Faculty,Course,Students,Date,Time,Room\n1,Art,125,2026-10-20,9:00-11:00,{term}-2\n"
    page.upload("#archivo", Upload("exams.csv", rows.encode()))
    page.submit()
    page.check("[name=repartir]")
    page.check("[name=conserva]")
    page.submit()  # a new tick is previewed first
    page.submit()
    assert f",{term}-2," in site.run("allocations", "--term", term, "-o", "csv")


@pytest.mark.parametrize("options", [(), ("--spread",)])
def test_list_resizes_an_exam_that_took_the_offer_of_several_rooms(
    site, term, tmp_path, import_list, open_denial, options
):
    rows = "Faculty,Course,Students,Date,Time,Classrooms\n1,Art,{},2026-10-20,9:00-11:00,1\n"
    import_list(rows.format(150))
    page = open_denial()
    page.click(page.find("#remedies li", f"{term}-1").find("button"))
    page.submit()
    for students, expected in ((150, "1 unchanged"), (160, "enrollment 150 → 160; keeps"), (160, "1 unchanged")):
        (tmp_path / "list.csv").write_text(rows.format(students))
        output = site.run("import", tmp_path / "list.csv", "--term", term, "--yes", *options)
        assert expected in output and "by hand" not in output
