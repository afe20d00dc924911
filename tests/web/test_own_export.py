"""Upload a term's own exports."""

import pytest

from tests.web.client import Upload

CLASSES = """Faculty,Course,Section,Students,Hours,Weeks,Taught with
1,Botany,01,20,Mo We 8-10,,X1
1,Ecology,01,20,Mo We 8-10,,X1
1,Art,01,17,Tu Th 8-10,,
1,Law,01,10,Fr 8-10,"1-2,4-6",
"""


@pytest.fixture(scope="module")
def term(site, tmp_path_factory):
    term, tmp_path = "Exported", tmp_path_factory.mktemp("export")
    (rooms := tmp_path / "rooms.csv").write_text(f"Room,Seats\n{term}-1,50\n{term}-2,90\n")
    (classes := tmp_path / "classes.csv").write_text(CLASSES)
    site.run("term", "open", term, "--rooms", rooms, "--yes")
    site.run("term", "dates", term, "2035-09-03", "2035-12-14")
    site.run("import", classes, "--term", term, "--cross-listed", "--yes")
    return term


@pytest.fixture
def page(browse, term):
    return browse("/pedir/lista", language="en")


def preview(page, term, data):
    page.select("#periodo", term)
    page.upload("#archivo", Upload("export", data))
    page.submit()
    return page.text("main")


def test_export_of_allocations_is_unchanged(site, page, term):
    assert "3 unchanged" in preview(page, term, site.run("allocations", "--term", term, "-o", "csv").encode())


@pytest.mark.parametrize(("kind", "language"), [("csv", "es"), ("xlsx", "en")])
def test_downloaded_timetable_is_unchanged(browse, page, term, kind, language):
    download = browse("/pedir/lista", language=language).get(f"/aulas/semana.{kind}?periodo={term}")
    assert "3 unchanged" in preview(page, term, download.content)


def test_deleting_a_meeting_changes_a_plain_class_but_not_a_cross_listed_one(browse, page, term):
    lines = browse("/pedir/lista").get(f"/aulas/semana.csv?periodo={term}").text.splitlines()
    text = preview(page, term, "\n".join(line for line in lines if not line.startswith(("WE", "TH"))).encode())
    assert "1 changed" in text
    assert "1 unchanged" in text
    assert "change the booking itself" in text
