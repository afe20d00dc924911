"""*Download with rooms* agrees with the calendar, and returns the file of the import that is in force."""

import csv
import re

import pytest
from playwright.sync_api import expect

from tests.web.denied_sections import SETTINGS as SETTINGS
from tests.web.denied_sections import STATUSES
from tests.web.denied_sections import term as term

HEADER = "Faculty,Course,Section,Students,Hours\n"
ITALIAN = "1,Italian,A,30,Mo 8-10\n1,Italian,A,30,Th 8-10\n"
COURSES = f"{HEADER}{ITALIAN}1,Law,A,30,Tu 8-10\n1,Music,A,30,Fr 8-10\n"
LANGUAGES = pytest.mark.parametrize("language", ["en", "es"])


def preview(page, term, text):
    page.goto(f"/pedir/lista?periodo={term}")
    page.set_input_files("#archivo", {"name": "courses.csv", "mimeType": "text/csv", "buffer": text.encode()})
    page.click("main button.main")
    expect(page.locator("#counts")).to_be_visible()


def send(page, term, text):
    preview(page, term, text)
    page.click(".decision button")
    expect(page.locator("#progress a[href$=deshacer]")).to_be_visible()


def imports_of(page, term):
    page.goto("/periodos")
    return page.locator(".imports").filter(has=page.locator("h2").get_by_text(re.compile(rf"\b{term}\b")))


def download(page, region):
    with page.expect_download() as started:
        region.locator("a[href*='/periodos/archivos/']").first.click()
    return list(csv.reader(started.value.path().read_text("utf-8-sig").splitlines()))[1:]


@LANGUAGES
def test_each_row_has_the_room_of_its_own_coming_meetings(site, visit, term, tmp_path, language):
    small, large = f"{term}-1", f"{term}-2"
    site.cluster.set_time("2026-08-24 07:00")
    page = visit("/hoy", language=language)
    send(page, term, COURSES)
    site.cluster.set_time("2026-10-14 09:00")
    for hours in ("Th 8-10", "Tu 8-10"):  # most of their meetings are over
        site.run("room", "move", small, large, "--term", term, "--during", hours, "--reason", "swap")
    [music] = site.rows("allocations", "--term", term, "--program", "Music")
    remaining = "--from", "2026-10-14", "--until", "2026-11-13"
    site.run("release", music["transaction_id"], "--faculty", 1, *remaining, "--reason", "ill")
    cancelled = {"en": "the remaining meetings were cancelled", "es": "se cancelaron las clases restantes"}[language]
    for options in STATUSES.values():
        site.run("term", "rules", term, *options)
        rows = download(page, imports_of(page, term))
        assert [row[-2:] for row in rows] == [[small, ""], [large, ""], [large, ""], ["", cancelled]]
    (tmp_path / "courses.csv").write_text(COURSES)
    copy = site.run("allocations", "--into", tmp_path / "courses.csv", "--term", term)
    assert [row[-2] for row in csv.reader(copy.splitlines()[1:5])] == [small, large, large, ""]


@LANGUAGES
def test_preview_leaves_the_stored_file_alone(visit, term, language):
    page = visit("/hoy", language=language)
    send(page, term, COURSES)
    preview(page, term, HEADER + ITALIAN)
    assert [row[-2] for row in download(page, page.locator("main"))] == [f"{term}-1"] * 2
    imports = imports_of(page, term)
    expect(imports.locator("tbody tr")).to_have_count(1)
    assert len(download(page, imports)) == 4


@pytest.mark.parametrize(("language", "undone"), [("en", "Undone"), ("es", "Deshecha:")])
def test_undo_gives_the_earlier_file_back(visit, term, language, undone):
    page = visit("/hoy", language=language)
    send(page, term, COURSES)
    send(page, term, f"{COURSES}1,Wrong,A,30,We 14-16\n")
    result_url = page.url
    assert len(download(page, imports_of(page, term))) == 5
    page.goto(result_url)
    page.click("#progress a[href$=deshacer]")
    page.click("#undo button.main")
    expect(page.locator("#undo-state")).to_contain_text({"en": "Done", "es": "Hecho"}[language])
    imports = imports_of(page, term)
    assert len(download(page, imports)) == 4
    row = imports.locator("tbody tr").first
    expect(row).to_contain_text(undone)
    expect(row.locator("a")).to_have_count(0)
    page.goto(result_url)
    expect(page.locator("#undone")).to_be_visible()
    expect(page.locator("a.button[href$=deshacer]")).to_have_count(0)
