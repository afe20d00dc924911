"""Rows that an import did not apply are answered on the start page, on a booking's page, or in the preview."""

from uuid import uuid4

import pytest
from playwright.sync_api import expect

from ops.text.translations import get_translations
from tests.process.running_cluster import aulario
from tests.web.client import Upload
from tests.web.open_questions import CHANGED_LIST, FIRST_LIST, ChangedTerm
from tests.web.requesters import linked_requester

ALL = ["Art 1", "Botany 1", "Chemistry 1", "Drama 1"]


@pytest.fixture
def changed(site, tmp_path):
    return ChangedTerm(site, f"q{uuid4().hex[:4]}", tmp_path)


@pytest.fixture
def asked(changed):
    assert changed.send() == 1
    return changed


def start_page(browse, term, *principals, language="en"):
    return browse(f"/hoy?periodo={term.name}", *principals, language=language)


def question(page, name):
    [found] = [each for each in page.find_all(".question") if each.text("a[id]") == name]
    return found


def press(page, container, label):
    [button] = container.buttons(label)
    page.click(button)


def upload(browse, term, *principals, language="en"):
    page = browse("/pedir/lista", *principals, language=language)
    page.select("#periodo", term.name)
    page.upload("#archivo", Upload("list.csv", term.list_text(CHANGED_LIST).encode()))
    page.submit()
    return page


def preview_row(page, name):
    [found] = [row for row in page.find_all("#changes tbody tr") if row.texts("td")[1] == name]
    return found


def test_start_page_shows_both_values_and_the_buttons_of_each_cause(browse, asked):
    page = start_page(browse, asked)
    assert page.text("#row_not_applied .count") == "4"
    assert page.text("#row_not_applied-title") == "rows not applied"
    assert "Nothing needs a decision" not in page.text()
    assert question(page, "Art 1").text(".compared") == "Enrollment Mine: 25 The list's: 45"
    assert question(page, "Botany 1").text(".compared") == "Times Mine: Tue 10:00–12:00 The list's: Tue 12:00–14:00"
    assert {name: question(page, name).texts("button") for name in ALL} == {
        "Art 1": ["Keep mine", "Use the list's"],
        "Botany 1": ["Keep mine", "Use the list's"],
        "Chemistry 1": [f"Wait for {asked.name}-L"],
        "Drama 1": ["Keep the old hours"],
    }
    page.click("Show Law 1")
    assert "Law 1" in page.text("h1")


def test_room_that_does_not_suit_the_class_is_not_waited_for(browse, asked):
    asked.send(CHANGED_LIST | {"Law": "2,Law,1,50,We 9-11,{term}-L"})
    asked.send(CHANGED_LIST | {"Law": "2,Law,1,50,We 9-11,{term}-S"})
    law = question(start_page(browse, asked), "Law 1")
    assert f"{asked.name}-S does not suit this class" in law.text()
    assert law.texts("button") == ["Keep mine"]


def test_answers_say_when_they_take_effect_and_the_next_import_succeeds(browse, asked):
    page = start_page(browse, asked)
    for name, label, effect in (
        ("Art 1", "Use the list's", "Art 1 now has the list's values"),
        ("Botany 1", "Use the list's", "Botany 1 now has the list's values"),
        ("Chemistry 1", "Wait for", f"The first import that finds {asked.name}-L free"),
        ("Drama 1", "Keep the old hours", "Drama 1 stays as it is"),
    ):
        press(page, question(page, name), label)
        assert effect in page.text("#answered")
    assert "Nothing needs a decision" in page.text("#decide")
    assert asked.send() == 0
    assert asked.allocation("Art")["classrooms"] == [f"{asked.name}-L"]
    assert asked.allocation("Botany")["hours"] == ["TU 12:00-14:00"]


def test_listed_hours_move_the_class_at_once(visit, asked):
    page = visit(f"/hoy?periodo={asked.name}", language="en")
    page.locator(".question", has_text="Botany 1").get_by_role("button", name="Use the list's").click()
    expect(page.locator("#answered")).to_contain_text("Botany 1 now has the list's values")
    assert asked.allocation("Botany")["hours"] == ["TU 12:00-14:00"]
    expect(page.locator("#awaits_import")).to_have_count(0)


def test_listed_hours_without_a_free_room_say_so_and_stay_under_today(site, visit, browse, check_look, asked):
    site.run("request", "Fair", 2, 0, "--faculty", 2, "--when", "Tu 12-14", "--term", asked.name)
    page = visit(f"/hoy?periodo={asked.name}", language="es")
    page.locator(".question", has_text="Botany 1").get_by_role("button").last.click()
    expect(page.locator("#answered")).to_contain_text("no hay un aula adecuada libre")
    today = start_page(browse, asked)
    assert "Botany 1" in today.text("#awaits_import")
    assert "no suitable room is free" in today.text("#awaits_import")
    check_look(today, "questions-awaiting")
    asked.send()
    assert start_page(browse, asked).count("#awaits_import") == 0


def test_undo_of_an_answer_asks_again(browse, asked):
    page = start_page(browse, asked)
    press(page, question(page, "Botany 1"), "Keep mine")
    page.click(page.find("#undo-answer"))
    assert "The question about its row is open again" in page.text("main")
    page.submit()
    assert asked.asked_sections() == ALL


def test_undo_of_an_import_brings_back_the_earlier_questions(visit, browse, asked):
    page = start_page(browse, asked)
    press(page, question(page, "Drama 1"), "Keep the old hours")
    before = start_page(browse, asked).texts(".question")
    # Art gets another question, Botany loses its own, Drama's answer is used up, and Law gets one besides a change.
    wrong_rows = {"Art": "1,Art,1,55,Mo 8-10,{term}-S", "Law": "2,Law,1,40,We 9-11,{term}-S"}
    asked.send(CHANGED_LIST | wrong_rows | {"Botany": FIRST_LIST["Botany"], "Zoology": "1,Zoology,1,20,Mo 12-14,"})
    assert asked.asked_sections() == ["Art 1", "Chemistry 1", "Law 1"]
    asked.change("Law", "--seats", 41)  # the undo must leave this booking alone
    page = visit("/periodos", language="en")
    page.goto(page.locator("a[href$='/deshacer']").first.evaluate("link => link.href"))
    expect(page.locator("#undo-questions")).to_contain_text("from before the import")
    page.get_by_role("button", name="Undo the import").click()
    expect(page.locator("#undo-state")).to_contain_text("Done")
    expect(page.locator("#undo-counts")).to_have_text("One booking left alone")
    assert start_page(browse, asked).texts(".question") == before
    asked.send()
    assert asked.asked_sections() == ALL[:3]


def test_undo_that_can_change_no_booking_still_removes_the_questions(site, changed):
    changed.send(CHANGED_LIST | {"Law": "2,Law,1,30,We 9-11,{term}-L", "Ethics": "1,Ethics,1,20,We 1-3,"})
    changed.change("Law", "--seats", 41)
    assert aulario("undo-import", "--yes", "--dir", site.cluster.directory).returncode == 1
    assert site.rows("today", "--term", changed.name) == []


def test_double_click_and_a_second_person_change_nothing_more(site, browse, asked):
    first, repeated, second = (start_page(browse, asked) for _ in range(3))
    press(first, question(first, "Art 1"), "Keep mine")
    seq = site.cluster.active()["commit"]
    press(repeated, question(repeated, "Art 1"), "Keep mine")
    assert "Art 1 stays as it is" in repeated.text("#answered")
    press(second, question(second, "Art 1"), "Use the list's")
    assert "someone has already answered this question" in second.text("[role=alert]")
    assert site.cluster.active()["commit"] == seq


def test_answer_to_a_question_that_has_changed_is_refused(browse, asked):
    page = start_page(browse, asked)
    asked.send(CHANGED_LIST | {"Art": "1,Art,1,55,Mo 8-10,{term}-S"})
    press(page, question(page, "Art 1"), "Use the list's")
    assert "changed while the page was open" in page.text("[role=alert]")
    assert question(page, "Art 1").text(".compared") == "Enrollment Mine: 25 The list's: 55"


def test_new_dates_of_the_term_do_not_prevent_an_answer(site, browse, asked):
    site.run("term", "dates", asked.name, "2026-08-31", "2026-12-11")
    page = start_page(browse, asked)
    press(page, question(page, "Art 1"), "Keep mine")
    assert asked.asked_sections() == ALL[1:]


def test_long_list_is_folded_and_an_answer_returns_to_its_page(browse, asked, monkeypatch):
    monkeypatch.setattr("ops.web.views.questions.FOLDED_ROWS", 1)
    monkeypatch.setattr("ops.web.views.questions.PAGE_ROWS", 2)
    page = start_page(browse, asked)
    assert page.count(".question") == 1
    page.click("and 3 more")
    page.click(page.find("#row_not_applied [rel=next]"))
    answered, remaining = page.texts(".question a[id]")
    page.click(question(page, answered).find_all("button")[0])
    assert page.texts(".question a[id]") == [remaining]


def test_booking_page_shows_the_question_and_still_offers_to_undo_the_edit(browse, asked):
    page = start_page(browse, asked)
    page.click(question(page, "Art 1").link("Art 1"))
    assert "Mine: 25 The list's: 45" in page.text("#open-question")
    newest, edit, *_ = page.find_all(".story li")
    assert "Its row in the list is not applied, and needs a decision" in newest.text()
    assert (newest.count("#undo"), edit.count("#undo")) == (0, 1)
    page.click("Keep mine")
    assert "Art 1 stays as it is" in page.text("#answered")
    assert "The question about its row is answered" in page.texts(".story li")[0]
    assert page.count("#open-question") == 0
    page.goto("/registro")
    assert "Art 1: the question about its row is answered" in page.text("main")


def test_auditor_cannot_answer_and_a_lecturer_sees_no_question(site, browse, asked):
    page = start_page(browse, asked, "auditor:local")
    assert (page.count(".question"), page.count(".question button")) == (4, 0)
    booking_url = question(page, "Art 1").link("Art 1")["href"]
    assert page.post(f"{booking_url}/pregunta", {"respuesta": "mine"}).status == 403
    asked.change("Art", "--account", "ana@example.edu")
    lecturer = linked_requester(site, "ana@example.edu")
    lecturer.goto(booking_url)
    assert "Art 1" in lecturer.text("h1")
    assert [word for word in ("question", "list", "45") if word in lecturer.text("main").split()] == []
    assert lecturer.post(f"{booking_url}/pregunta", {"respuesta": "mine"}).status == 403


def test_list_that_only_adds_or_removes_questions_can_be_confirmed(visit, changed):
    def preview(rows):
        page = visit("/pedir/lista", language="en")
        page.select_option("#periodo", changed.name)
        file = {"name": "list.csv", "mimeType": "text/csv", "buffer": changed.list_text(rows).encode()}
        page.set_input_files("#archivo", file)
        page.get_by_role("button", name="Preview").click()
        return page

    for rows, expected in ((CHANGED_LIST, ALL), (FIRST_LIST, [])):
        page = preview(rows)
        expect(page.locator("#progress")).to_contain_text("No booking changes")
        page.get_by_role("button", name="Confirm the list").click()
        expect(page.get_by_role("link", name="Show the calendar")).to_be_visible()
        assert changed.asked_sections() == expected
    expect(preview(FIRST_LIST).locator("#progress")).to_contain_text("There is nothing to book or change")


def test_preview_with_only_answers_can_be_sent(browse, changed):
    page = upload(browse, changed)
    assert page.texts("#progress button") == ["Confirm the list"]
    for name, label in zip(ALL, ("Keep mine", "Keep mine", "Wait for", "Keep the old hours"), strict=True):
        press(page, preview_row(page, name), label)
        assert f"Your answer: {label}" in preview_row(page, name).text()
    page.click("Save the answers")
    assert (changed.asked_sections(), changed.send()) == ([], 0)
    assert changed.allocation("Botany")["hours"] == ["TU 10:00-12:00"]


def test_preview_applies_one_answer_and_asks_about_the_one_that_was_taken_back(browse, changed):
    page = upload(browse, changed)
    for name in ("Art 1", "Botany 1"):
        press(page, preview_row(page, name), "Use the list's")
    press(page, preview_row(page, "Art 1"), "Take back")
    assert preview_row(page, "Art 1").texts("button") == ["Keep mine", "Use the list's"]
    page.submit()
    assert changed.allocation("Botany")["hours"] == ["TU 12:00-14:00"]
    assert changed.asked_sections() == ["Art 1", "Chemistry 1", "Drama 1"]


def test_preview_lets_the_list_win_a_conflict_that_no_booking_can_hold(site, browse, changed):
    site.run("release", changed.allocation("Botany")["transaction_id"], "--faculty", 2, "--reason", "cancelled")
    page = upload(browse, changed)
    assert preview_row(page, "Botany 1").texts("button") == ["Use the list's"]
    for label in ("Use the list's", "Take back", "Use the list's"):
        press(page, preview_row(page, "Botany 1"), label)
    page.submit()
    assert changed.allocation("Botany")["hours"] == ["TU 12:00-14:00"]


def test_preview_is_shown_again_if_an_answered_booking_has_changed(browse, changed):
    page = upload(browse, changed)
    press(page, preview_row(page, "Art 1"), "Keep mine")
    changed.change("Art", "--seats", 26)
    page.submit()
    assert get_translations("en")("imports.outdated") in page.text("#progress")


def test_preview_accepts_the_field_of_earlier_releases(browse, changed):
    page = upload(browse, changed)
    page.post(page.url, {"conflictos": "1", "gana": "1", "vista": "1"})
    page.reload()
    assert "Your answer: Use the list's" in preview_row(page, "Botany 1").text()
    page.submit()
    assert changed.allocation("Botany")["hours"] == ["TU 12:00-14:00"]


@pytest.mark.parametrize("posted", ["", "9:mine", "0:other", "2:list", "4:mine"])
def test_preview_refuses_an_answer_that_it_did_not_offer(browse, changed, posted):
    page = upload(browse, changed)
    assert page.post(page.url, {"responder": posted, "vista": "1"}).status == 400


@pytest.mark.parametrize("language", ["en", "es"])
def test_pages_are_accessible_and_fit(browse, check_look, asked, language):
    translate = get_translations(language)
    preview = upload(browse, asked, language=language)
    press(preview, preview_row(preview, "Art 1"), translate("questions.keep_mine"))
    check_look(preview, "questions-preview")
    page = start_page(browse, asked, language=language)
    press(page, question(page, "Botany 1"), translate("questions.use_list"))
    check_look(page, "questions-today")
    page.click(question(page, "Art 1").link("Art 1"))
    check_look(page, "questions-booking")


def test_keyboard_continues_with_the_next_question(visit, asked):
    page = visit(f"/hoy?periodo={asked.name}", language="en")
    following = page.locator(".question a[id]").nth(2).inner_text()
    page.locator(".question").nth(1).get_by_role("button").first.press("Enter")
    expect(page.locator("#answered")).to_be_focused()
    page.keyboard.press("Tab")
    page.keyboard.press("Tab")
    expect(page.get_by_role("link", name=following, exact=True)).to_be_focused()


@pytest.mark.parametrize(("language", "answer", "class_count"), [("en", "use_list", 2), ("es", "keep_together", 1)])
def test_class_with_different_instructors_is_divided_on_request(
    site, browse, changed, tmp_path, language, answer, class_count
):
    def send(instructor):
        rows = [f"2,{name},10,Mo 16-18,{changed.name}-L,{who}" for name, who in (("Ink", "Klee"), ("Oil", instructor))]
        (tmp_path / "shared.csv").write_text("\n".join(["Faculty,Course,Students,Hours,Room,Instructor", *rows]))
        options = "--list", "shared", "--cross-listed", "--release-missing", "--yes"
        site.run("import", tmp_path / "shared.csv", "--term", changed.name, *options)

    translate = get_translations(language)
    send("TBA")
    send("Ulpian")
    page = start_page(browse, changed, language=language)
    assert translate("questions.causes.different_instructors") in question(page, "Ink").text()
    press(page, question(page, "Ink"), translate(f"questions.{answer}"))
    send("Ulpian")
    programs = [row["program"] for row in site.rows("allocations", "--term", changed.name)]
    assert (sum(program in ("Ink", "Oil") for program in programs), changed.asked_sections()) == (class_count, [])
