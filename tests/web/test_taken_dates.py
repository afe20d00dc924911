"""Rooms that are taken on a few dates of a series: in offers, in the booking form, and in an import's preview."""

from urllib.parse import urlencode

import pytest
from playwright.sync_api import expect

from tests.web.client import Upload
from tests.web.denied_sections import SETTINGS as SETTINGS
from tests.web.denied_sections import book_event as book_event
from tests.web.denied_sections import book_weekly as book_weekly
from tests.web.denied_sections import import_list as import_list
from tests.web.denied_sections import open_denial as open_denial
from tests.web.denied_sections import term as term
from tests.web.requesters import linked_requester

HEALTH = "Faculty,Course,Students,Hours\n1,Health,101,Tu 10-12\n"


def meeting_rows(page):
    return page.texts(".meeting-list li")


@pytest.fixture
def denied_by_one_date(import_list, book_event, book_weekly):
    """Health was denied because of a weekly class. Since that left, only an open day takes its room."""
    cancel = book_weekly("Tu 10-12")
    import_list(HEALTH)
    cancel()
    return book_event("2026-10-27")


@pytest.mark.parametrize("principals", [(), ("faculty:1", "program:1/*")])
def test_offer_books_a_nearly_free_room_and_can_be_undone(
    term, denied_by_one_date, import_list, open_denial, principals
):
    for _ in range(2):
        page = open_denial(*principals)
        first, *others = page.texts("#remedies li span")
        assert first == f"Keep its times and use {term}-2, except October 27 (Open day): no room."
        assert any(text.startswith("Meet on") for text in others)
        page.click(page.find_all("#remedies button")[0])
        assert "One meeting will have no room, and will be listed under Today." in page.texts("#effects li")
        page.submit()
        assert page.text(".note.done") == f"{term}-2 is booked, except on the dates when it is taken. Undo"
        booking_url = page.url
        page.goto(f"/hoy?periodo={term}")
        assert not page.count("#no_room")
        assert "October 27" in page.text("#no_room_on_some_dates")
        page.goto(booking_url)
        page.click(page.find("#undo"))
        page.submit()
        assert "Health" in page.text("#no_room")
        assert not page.count("#no_room_on_some_dates")
    page = open_denial()
    page.click(page.find_all("#remedies button")[0])
    page.submit()
    assert "1 unchanged" in import_list(HEALTH, code=0)


def test_explain_names_the_nearly_free_room(site, term, denied_by_one_date):
    [denial] = site.rows("today", "--term", term)
    advice = site.run("explain", denial["transaction"]).partition("What would help now:")[2]
    assert advice.split("\n")[1].strip() == f"Keep its times and use {term}-2, except October 27 (Open day): no room."


def test_offer_is_gone_once_another_date_is_taken(denied_by_one_date, book_event, open_denial):
    page = open_denial()
    page.click(page.find_all("#remedies button")[0])
    book_event("2026-11-03")
    page.submit()
    assert "Nothing was booked" in page.text("[role=alert]")
    assert "Keep its times" not in page.text("#remedies")  # two of four dates are too many


def test_offer_for_listed_dates_uses_a_substitute_and_settles_the_denial(site, term, browse, book_event, open_denial):
    book_event("2026-10-20")
    book_event("2026-11-10", "Talk", seats=10)  # the last date, by which a later request is recognized
    dates = ", ".join(f"2026-{day} 10-12" for day in ("10-20", "10-27", "11-03", "11-10"))
    site.run("request", "Choir", 1, 0, "--faculty", 1, "--term", term, "--when", dates, "--seats", 30, code=1)
    page = open_denial()
    page.click(page.find("#remedies li", f"{term}-1, except November 10 (Talk): {term}-2.").find("button"))
    page.submit()
    assert [text.partition(",")[0] for text in page.texts(".by-room li")] == [f"{term}-1", f"{term}-2"]
    assert not browse(f"/hoy?periodo={term}").count("#no_room, #no_room_on_some_dates")
    site.run("audit", "check")


def test_class_that_lost_its_room_is_offered_a_nearly_free_one(
    site, term, browse, import_list, book_event, book_weekly
):
    cancel = book_weekly("Tu 10-12")
    import_list(HEALTH.replace("101", "30"), code=0)
    site.run("room", "close", f"{term}-1", "--term", term, "--move", "--allow-unplaced", "--reason", "leak", "--yes")
    cancel()
    book_event("2026-10-27")
    page = browse(f"/solicitudes?periodo={term}", language="en")
    page.click("Health")
    assert page.texts("#remedies span")[0] == f"Keep its times and use {term}-2, except October 27 (Open day): no room."
    page.click(page.find_all("#remedies a")[0])
    page.submit()
    page.goto(f"/hoy?periodo={term}")
    assert "October 27" in page.text("#no_room_on_some_dates")


def series_url(term, **fields):
    values = {"periodo": term, "titulo": "Choir", "fecha": "2026-10-20", "desde": "10:00", "hasta": "12:00"}
    return f"/pedir/aula?{urlencode(values | {'repetir': 'semanal', 'facultad': 1} | fields)}"


def choose_large_room(page, term):
    page.check(f"[name=aula][value={term}-2]")
    page.submit()
    assert "Nothing was booked" in page.text("[role=alert]")


def test_form_lists_nearly_free_rooms_after_the_free_ones(browse, term, book_event):
    book_event("2026-10-27")
    page = browse(series_url(term), language="en")
    assert [box["value"] for box in page.find_all("[name=aula]")] == [f"{term}-1", f"{term}-2"]
    assert page.text("#nearly-free .room-option").endswith("taken on October 27")
    book_event("2026-11-03")
    page.reload()
    assert not page.count("#nearly-free")


@pytest.mark.parametrize(
    ("choice", "meeting_count", "is_on_today"), [("Skip that date", 3, False), ("Keep that meeting", 4, True)]
)
def test_form_skips_taken_dates_or_keeps_them(site, browse, term, book_event, choice, meeting_count, is_on_today):
    book_event("2026-10-20")
    page = browse(series_url(term), language="en")
    choose_large_room(page, term)
    page.check(choice)
    form = {field["name"]: field["value"] for field in page.find_all("#booking [type=hidden], #booking [checked]")}
    form |= {name: page.value(f"#{name}") for name in ("titulo", "fecha", "desde", "hasta", "repetir", "ultimo")}
    page.submit()
    assert page.text("h1") == f"Choir in {term}-2"
    assert len(meeting_rows(page)) == meeting_count
    assert page.post("/pedir/aula", form | {"facultad": "1"}).url == page.url  # sent twice
    page.goto(f"/hoy?periodo={term}")
    assert ("Choir" in page.text("#decide")) == is_on_today


def test_choice_does_not_cover_a_date_that_was_taken_later(site, browse, term, book_event):
    site.cluster.set_time("2026-09-14 09:00")
    book_event("2026-10-20")
    page = browse(series_url(term, fecha="2026-09-15"), language="en")
    choose_large_room(page, term)
    page.check("Skip that date")
    book_event("2026-11-03")
    page.submit()
    assert "October 20 and November 3" in page.text("[role=alert]")
    assert not page.count("[name=ocupadas][checked]")
    assert "Choir" not in site.run("allocations", "--term", term)


def test_staff_can_still_combine_rooms_instead(site, browse, term, book_event, tmp_path):
    (tmp_path / "rooms.csv").write_text(f"Room,Building,Seats\n{term}-1,A,48\n{term}-2,A,120\n{term}-3,A,48\n")
    site.run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes")
    book_event("2026-10-27")
    page = browse(series_url(term, personas=90), language="en")
    page.click("Combine several rooms instead")
    assert [box["value"] for box in page.find_all("[name=aulas][checked]")] == [f"{term}-1", f"{term}-3"]


def test_lecturer_can_only_skip_and_sees_no_other_booking(site, term, book_event):
    site.run("term", "rules", term, "--open-to", "everyone", "--request-rooms", f"{term}-2")
    book_event("2026-10-27", "Secret meeting")
    book_event("2026-11-03", "Talk", seats=10)
    page = linked_requester(site, "eva@example.edu")
    page.goto(series_url(term))
    assert [box["value"] for box in page.find_all("[name=aula]")] == [f"{term}-2"]
    choose_large_room(page, term)
    assert "Secret" not in page.response.text
    assert page.texts("#taken-dates label") == ["Skip that date"]
    page.find("[name=ocupadas]").node.attrs["value"] = "conservar,2026-10-27"
    page.check("Skip that date")
    page.submit()
    assert "Nothing was booked" in page.text("[role=alert]")
    page.check("Skip that date")
    page.submit()
    [request] = site.rows("today", "--term", term)
    assert request["detail"].endswith("(3 meetings)")


def test_form_asks_about_taken_dates_by_keyboard(visit, term, book_event):
    book_event("2026-10-27")
    page = visit(series_url(term))
    page.locator(f"[name=aula][value={term}-1]").focus()
    page.keyboard.press("ArrowDown")
    expect(page.locator("#taken-dates legend")).to_contain_text("27 de octubre")
    page.keyboard.press("Tab")
    page.keyboard.press("Space")
    expect(page.get_by_label("Omitir esa fecha")).to_be_checked()
    visit.check_look(page, "nearly-free-form")
    page.keyboard.press("Enter")
    expect(page.locator(".note.done")).to_contain_text("3 clases")


@pytest.mark.parametrize(
    ("language", "heading", "row"),
    [
        ("en", "One section needs another room on some dates", "except October 27 (<b>Fair</b>): no room"),
        ("es", "Un grupo necesita otra aula en algunas fechas", "salvo el 27 de octubre (<b>Fair</b>): sin aula"),
    ],
)
def test_upload_preview_has_a_group_for_taken_dates(browse, term, book_event, check_look, language, heading, row):
    book_event("2026-10-27", "<b>Fair</b>")
    page = browse("/pedir/lista", language=language)
    page.select("#periodo", term)
    page.upload("#archivo", Upload("list.csv", f"{HEALTH}1,Art,20,Tu 10-12\n".encode()))
    page.submit()
    assert page.text("#taken_dates h2") == heading
    assert row in page.text("#taken_dates tbody tr")
    assert "Health" not in page.text("#new")
    check_look(page, "taken-dates-preview")
    page.submit()
    assert row in page.text("#taken_dates tbody tr")


def test_offer_looks_right(denied_by_one_date, open_denial, check_look):
    page = open_denial(language="es")
    check_look(page, "nearly-free-offer")
    page.click(page.find_all("#remedies button")[0])
    check_look(page, "nearly-free-offer-preview")
    page.submit()
    check_look(page, "nearly-free-booked")
