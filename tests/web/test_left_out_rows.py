"""The rows that an import left out stay under Today until a later import of their list settles them."""

from uuid import uuid4

import pytest
from playwright.sync_api import expect

from tests.web.client import Upload
from tests.web.open_questions import FIRST_LIST, ChangedTerm

UNCLEAR_LIST = FIRST_LIST | {"Ethics": "1,Ethics,1,20,We 1-3,", "Law": "2,Law,1,20,We 2-4,{term}-L"}
CLEAR_LIST = FIRST_LIST | {"Ethics": "1,Ethics,1,20,We 13-15,"}


@pytest.fixture
def term(site, tmp_path):
    return ChangedTerm(site, f"u{uuid4().hex[:4]}", tmp_path)


def left_out(site, term):
    rows = site.rows("today", "--term", term.name)
    return {row["section"]: row["detail"] for row in rows if row["kind"] == "row_left_out"}


def confirm(browse, term, rows, *principals):
    page = browse("/pedir/lista", *principals, language="en")
    page.select("#periodo", term.name)
    page.upload("#archivo", Upload("list.csv", term.list_text(rows).encode()))
    page.submit()
    page.click("Confirm the list")
    assert page.count("[role=alert]") == 0


def test_unclear_row_is_listed_until_the_list_is_confirmed_without_it(visit, term):
    def upload_and_confirm(rows):
        page = visit("/pedir/lista", language="en")
        page.select_option("#periodo", term.name)
        file = {"name": "list.csv", "mimeType": "text/csv", "buffer": term.list_text(rows).encode()}
        page.set_input_files("#archivo", file)
        page.get_by_role("button", name="Preview").click()
        page.get_by_role("button", name="Confirm the list").click()
        expect(page.get_by_role("link", name="Show the calendar")).to_be_visible()
        return visit(f"/hoy?periodo={term.name}", language="en")

    page = upload_and_confirm(FIRST_LIST | {"Ethics": UNCLEAR_LIST["Ethics"]})
    expect(page.locator("#row_left_out .question")).to_contain_text(["Ethics 1 We 1-3"])
    expect(page.locator("#row_left_out")).to_contain_text("No room was booked for it")
    expect(page.locator("#decide")).not_to_contain_text("Nothing needs a decision")
    expect(upload_and_confirm(FIRST_LIST).locator("#decide")).to_contain_text("Nothing needs a decision")


def test_command_records_each_cause_once(site, term):
    assert term.send(UNCLEAR_LIST) == 1
    details = left_out(site, term)
    assert details.keys() == {"Ethics 1", "Law 1"}
    assert "write 14-16" in details["Law 1"]
    assert details["Law 1"].endswith("Its section keeps its booking.")
    seq = site.cluster.active()["commit"]
    assert term.send(dict(reversed(UNCLEAR_LIST.items()))) == 1
    assert site.cluster.active()["commit"] == seq
    assert term.send(CLEAR_LIST) == 0
    assert left_out(site, term) == {}


def test_another_list_settles_nothing(site, term):
    term.send(UNCLEAR_LIST)
    assert term.send({"Exam": "1,Exam,1,20,Mo 16-18,"}, "--list", "evening") == 0
    assert len(left_out(site, term)) == 2
    term.send({name: FIRST_LIST[name] for name in ("Botany", "Law")})
    assert left_out(site, term).keys() == {"Ethics 1"}


def test_list_that_gets_a_name_settles_its_rows(site, term):
    term.send(UNCLEAR_LIST)
    assert term.send(CLEAR_LIST, "--list", "classes") == 0
    assert left_out(site, term) == {}


def test_undo_brings_back_the_earlier_rows(site, term):
    term.send(UNCLEAR_LIST)
    before = left_out(site, term)
    term.send(CLEAR_LIST | {"French": "2,French,1,20,Mo 2-4,"})
    assert left_out(site, term).keys() == {"French 1"}
    site.run("undo-import", "--yes")
    assert left_out(site, term) == before


def test_conflict_without_a_booking_to_hold_it_is_listed(site, browse, term):
    site.run("release", term.allocation("Botany")["transaction_id"], "--faculty", 2, "--reason", "cancelled")
    confirm(browse, term, FIRST_LIST | {"Botany": "2,Botany,1,20,Tu 12-14,{term}-S"})
    assert "cancelled by hand" in left_out(site, term)["Botany 1"]


def test_coordinator_records_and_sees_only_their_faculty(site, browse, term):
    term.send(UNCLEAR_LIST)
    coordinator = "faculty:2", "program:2/*"
    rows = {name: FIRST_LIST[name] for name in ("Botany", "Law")} | {"French": "2,French,1,20,Mo 2-4,"}
    confirm(browse, term, rows, *coordinator)
    assert browse(f"/hoy?periodo={term.name}", *coordinator).texts("#row_left_out .question b") == ["French 1"]
    assert left_out(site, term).keys() == {"Ethics 1", "French 1"}


def test_rows_beyond_one_event_are_counted(browse, term):
    term.send(FIRST_LIST | {number: f"1,Ethics,{number},20,We 1-3," for number in range(230)})
    page = browse(f"/hoy?periodo={term.name}&ver=row_left_out&pagina=9", language="en")
    assert page.text("#row_left_out .count") == "230"
    assert page.texts("#row_left_out .question b")[-1].endswith("more rows")


@pytest.mark.parametrize(("language", "cause"), [("en", "starts before 06:00"), ("es", "antes de las")])
def test_page_is_translated_and_accessible(browse, check_look, term, language, cause):
    term.send(UNCLEAR_LIST)
    page = browse(f"/hoy?periodo={term.name}", language=language)
    assert cause in page.text("#row_left_out")
    check_look(page, "left-out-rows")
