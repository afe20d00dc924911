"""Book all that have a free room: one preview, one confirmation and one undo."""

import pytest
from playwright.sync_api import expect

from nodes.rooms.clients.sender import Sender
from nodes.rooms.wire.messages import UNKNOWN, Res
from ops.log.local_log import LocalLog
from ops.web.actions import room_batch
from projections.rooms.queries.import_changes import last_import
from tests.web.denied_sections import SETTINGS as SETTINGS
from tests.web.denied_sections import STATUSES
from tests.web.denied_sections import book_event as book_event
from tests.web.denied_sections import book_weekly as book_weekly
from tests.web.denied_sections import import_list as import_list
from tests.web.denied_sections import term as term

HEADER = "Faculty,Course,Students,Hours\n"
COURSES = f"{HEADER}1,Health,101,Tu 10-12\n2,Law,101,We 10-12\n"
BUTTON = "Book all that have a free room"
COORDINATOR = "faculty:1", "program:1/*"


@pytest.fixture
def freed_rooms(import_list, book_event, book_weekly):
    """Health lacks a room on October 27, and Law on every Wednesday. Their room is free again."""
    cancellations = book_event("2026-10-27"), book_weekly("We 10-12")
    import_list(COURSES)
    for cancel in cancellations:
        cancel()


@pytest.fixture
def open_preview(browse, term):
    def open_page(*principals):
        page = browse(f"/hoy?periodo={term}", *principals, language="en")
        page.click(BUTTON)
        return page

    return open_page


def pending(site, term):
    rows = site.rows("today", "--term", term)
    return {row["section"]: row["kind"] for row in rows if row["section"]}


BOTH_PENDING = {"Health": "no_room_on_some_dates", "Law": "no_room"}


def test_one_undo_reverses_meetings_and_sections(site, term, freed_rooms, open_preview, import_list):
    for _ in range(2):
        page = open_preview()
        health, law = page.texts("#placed tbody tr")
        assert f"{term}-2" in health and "October 27" in health
        assert f"{term}-2" in law
        assert pending(site, term) == BOTH_PENDING
        page.submit()
        assert page.text("#batch-outcome") == "2 courses or events got a room. Undo"
        assert not page.links(BUTTON)
        assert pending(site, term) == {}
        page.click("Undo")
        page.click("Undo the bookings")
        assert pending(site, term) == BOTH_PENDING
    open_preview().submit()
    *_, law = LocalLog(lambda: site.cluster.config).current().bookings(term)
    assert law.origin is not None
    assert "2 unchanged" in import_list(COURSES, code=0)
    site.run("audit", "check")


def test_import_after_an_undo_leaves_the_rows_alone(site, term, freed_rooms, open_preview, import_list):
    page = open_preview()
    page.submit()
    page.click("Undo")
    page.submit()
    import_list(COURSES)
    assert pending(site, term) == BOTH_PENDING


def test_undo_import_without_an_id_skips_the_batch(site, term, import_list, book_event, open_preview):
    cancel = book_event("2026-10-27")
    import_list(f"{HEADER}1,Health,101,Tu 10-12\n")
    list_id = last_import(LocalLog(lambda: site.cluster.config).current())
    cancel()
    open_preview().submit()
    assert pending(site, term) == {}
    assert last_import(LocalLog(lambda: site.cluster.config).current()) == list_id


def test_undo_of_the_list_names_a_class_that_the_batch_booked(site, term, freed_rooms, open_preview):
    open_preview().submit()
    assert "left alone: the section was booked again" in site.run("undo-import", "--yes", code=1)
    assert f"{term}-2" in site.run("allocations", "--term", term, "--program", "Law")


def test_no_button_while_no_room_is_free(browse, term, import_list, book_event):
    book_event("2026-10-27")
    import_list(f"{HEADER}1,Health,101,Tu 10-12\n")
    page = browse(f"/hoy?periodo={term}", language="en")
    assert page.count("#no_room_on_some_dates")
    assert not page.links(BUTTON)


@pytest.mark.parametrize("button", [BUTTON, "Find a room"])
def test_meeting_returns_to_the_usual_room_although_a_smaller_one_fits(
    site, browse, term, import_list, book_event, book_weekly, button
):
    cancellations = book_weekly("Tu 10-12", seats=10), book_event("2026-10-27")
    import_list(f"{HEADER}1,Health,30,Tu 10-12\n")
    for cancel in cancellations:
        cancel()
    page = browse(f"/hoy?periodo={term}", language="en")
    assert f"{term}-2 is free now" in page.text("#no_room_on_some_dates")
    page.click(button)
    page.submit()
    assert f"{term}-1" not in site.run("allocations", "--term", term, "--program", "Health")
    assert pending(site, term) == {}


def test_one_of_two_dates_is_given_back(site, term, import_list, book_event, open_preview):
    site.cluster.set_time("2026-09-14 09:00")
    cancel = book_event("2026-10-20")
    book_event("2026-10-27", "Fair")
    import_list(f"{HEADER}1,Health,101,Tu 10-12\n")
    cancel()
    page = open_preview()
    assert "October 20" in page.text("#placed td div:first-child")
    assert "October 27" in page.text("#placed .problem")
    page.submit()
    assert "October 20" not in page.text("#no_room_on_some_dates")
    assert not page.links(BUTTON)


def test_sections_that_want_one_room_are_planned_together(site, term, import_list, book_weekly, open_preview):
    cancel = book_weekly("We 8-14")
    import_list(f"{HEADER}1,Long,110,We 9-12\n1,Early,101,We 8-10\n1,Late,101,We 11-13\n")
    cancel()
    page = open_preview()
    assert page.texts("#placed td a") == ["Early", "Late"]
    assert page.texts("#left-out a") == ["Long"]
    page.submit()
    assert pending(site, term) == {"Long": "no_room"}


def test_request_for_several_rooms_is_booked_too(site, term, book_weekly, open_preview):
    cancel = book_weekly("We 10-12")
    site.run("request", "Workshop", 2, 0, "--faculty", 1, "--term", term, "--when", "We 10-12", code=1)
    cancel()
    page = open_preview()
    assert page.texts("#placed td b") == [f"{term}-1", f"{term}-2"]
    page.submit()
    assert pending(site, term) == {}


def test_outdated_preview_books_nothing_and_shows_the_new_one(site, term, freed_rooms, book_weekly, open_preview):
    page = open_preview()
    book_weekly("We 11-13")
    page.submit()
    assert "Nothing was booked" in page.text("[role=alert]")
    assert page.texts("#placed td a") == ["Health"]
    assert pending(site, term) == BOTH_PENDING


def test_refused_command_takes_back_the_earlier_ones(site, term, freed_rooms, book_weekly, open_preview, monkeypatch):
    send = room_batch.send_room_batch

    def send_after_a_rival(*arguments):
        book_weekly("We 11-13")
        return send(*arguments)

    monkeypatch.setattr(room_batch, "send_room_batch", send_after_a_rival)
    page = open_preview()
    page.submit()
    assert "Nothing was booked" in page.text("[role=alert]")
    assert pending(site, term) == BOTH_PENDING


def test_form_that_is_sent_twice_books_once(site, freed_rooms, open_preview):
    page = open_preview()
    url, fields = page.url, {field["name"]: field["value"] for field in page.find_all("main [type=hidden]")}
    page.submit()
    events = site.run("log", "tail")
    assert page.post(url, fields).url == page.url
    assert site.run("log", "tail") == events


def test_coordinator_books_and_undoes_only_their_own_faculty(site, browse, term, freed_rooms, open_preview):
    operators_plan = {field["name"]: field["value"] for field in open_preview().find_all("main [type=hidden]")}
    page = open_preview(*COORDINATOR)
    assert page.texts("#placed td a") == ["Health"]
    assert "Nothing was booked" in page.post(page.url, operators_plan).text
    page.submit()
    assert pending(site, term) == {"Law": "no_room"}
    assert not page.links(BUTTON)
    page.click("Undo")
    page.submit()
    assert pending(site, term) == BOTH_PENDING
    assert not browse(f"/hoy?periodo={term}", "auditor:local", language="en").links(BUTTON)


def test_coordinator_gets_no_button_in_a_term_for_operators(site, browse, term, freed_rooms, open_preview):
    page = open_preview(*COORDINATOR)
    site.run("term", "rules", term, "--open-to", "operators")
    assert not browse(f"/hoy?periodo={term}", *COORDINATOR, language="en").links(BUTTON)
    page.submit()
    assert page.count("[role=alert]", "operators")
    assert not page.count("main button")


@pytest.mark.parametrize("language", ["en", "es"])
@pytest.mark.parametrize(
    "rules", [*STATUSES.values(), ("--hours", "Mo-Fr 14-18", "--lock-past")], ids=[*STATUSES, "outside the hours"]
)
def test_operator_books_what_today_offers_under_any_rules(site, visit, term, freed_rooms, rules, language):
    site.run("term", "rules", term, *rules)
    page = visit(f"/hoy?periodo={term}", language=language)
    expect(page.locator("#no_room")).to_contain_text(f"{term}-2")
    page.click("#book-all")
    expect(page.locator("#placed td a")).to_have_text(["Health", "Law"])
    page.click("button.main")
    expect(page.locator("#batch-outcome.done")).to_contain_text("2")
    assert pending(site, term) == {}


@pytest.mark.parametrize(("language", "rule"), [("en", "opening hours"), ("es", "horario")])
def test_section_that_a_rule_refuses_leaves_its_room_to_another(
    site, browse, visit, term, import_list, book_weekly, language, rule
):
    cancel = book_weekly("We 7-21")
    import_list(f"{HEADER}1,Dawn,110,We 7-10\n1,Law,101,We 9-11\n1,Night,101,We 19-21\n")
    cancel()
    site.run("term", "rules", term, "--hours", "Mo-Fr 8-18")
    page = visit.show(browse(f"/hoy?periodo={term}", *COORDINATOR, language=language))
    page.click("#book-all")
    expect(page.locator("#refused li")).to_contain_text([rule, rule])
    page.click("button.main")
    expect(page.locator("#batch-outcome.done")).to_be_visible()
    assert pending(site, term) == {"Dawn": "no_room", "Night": "no_room"}
    page.click("#book-all")
    expect(page.locator("#refused li")).to_contain_text(["Night"])
    expect(page.locator("#summary")).to_have_count(0)  # a room is free


@pytest.mark.parametrize(
    ("language", "notice", "button"),
    [("en", "was interrupted", "Book the rest"), ("es", "se interrumpió", "Reservar el resto")],
)
def test_interrupted_batch_offers_to_finish(site, visit, term, freed_rooms, monkeypatch, language, notice, button):
    page = visit(f"/hoy/reservar?periodo={term}", language=language)
    form = {field.get_attribute("name"): field.input_value() for field in page.locator("main [type=hidden]").all()}
    with monkeypatch.context() as patch:  # the connection fails after the correction for Health
        patch.setattr(Sender, "request_rooms", lambda _self, _id, lost: Res(lost.transaction_id, UNKNOWN, None, ""))
        page.click("button.main")
        expect(page.locator("#batch-outcome")).to_contain_text(notice)
    assert pending(site, term) == {"Law": "no_room"}
    # After a restart of the web server, the user sends the form again or only opens the start page.
    assert notice in site.browse("/hoy", language=language).post(f"/hoy/reservar?periodo={term}", form).text
    page.goto(f"/hoy?periodo={term}")
    expect(page.locator("#batch-outcome")).to_contain_text(notice)
    page.get_by_role("link", name=button).click()
    page.click("button.main")
    expect(page.locator("#batch-outcome.done")).to_be_visible()
    assert pending(site, term) == {}
    page.goto(f"/hoy?periodo={term}")
    expect(page.locator("#batch-outcome")).to_have_count(0)


def test_pages_look_right(browse, term, freed_rooms, check_look):
    page = browse(f"/hoy?periodo={term}")
    check_look(page, "batch-today")
    page.click(page.find("#book-all"))
    check_look(page, "batch-preview")
    page.submit()
    check_look(page, "batch-done")
    page.click("Deshacer")
    check_look(page, "batch-undo")
