"""Offers for a denied section: their preview and undo, and rooms that are too small."""

import os

import pytest

from projections.rooms.policies.other_times import TeachingHours
from tests.web.client import Upload
from tests.web.denied_sections import COURSES
from tests.web.denied_sections import SETTINGS as SETTINGS
from tests.web.denied_sections import import_list as import_list
from tests.web.denied_sections import open_denial as open_denial
from tests.web.denied_sections import term as term


def take_monday(page):
    page.click(page.find("#remedies li", "Monday 10:00").find("button"))
    page.submit()


def test_preview_changes_nothing_and_names_the_meetings_that_are_booked(site, term, import_list, open_denial):
    import_list()
    before, page = site.rows("allocations", "--term", term), open_denial()
    page.click(page.find("#remedies li", "Monday 10:00").find("button"))
    assert page.texts("#effects li") == [
        "It will meet on Monday 10:00–12:00 instead of Tuesday 10:00–12:00.",
        "3 meetings: October 19 to November 9.",
        "Its enrollment stays 101.",
    ]
    assert site.rows("allocations", "--term", term) == before
    page.submit()
    days = [text.partition(", ")[2].split(" 10:00")[0] for text in page.texts(".meeting-list a")]
    assert days == ["October 19", "October 26", "November 9"]


def test_offer_that_was_taken_after_its_preview_books_nothing(site, term, import_list, open_denial):
    import_list()
    page = open_denial()
    page.click(page.find("#remedies li", "Monday 10:00").find("button"))
    site.run("request", "Rival", 1, 0, "--faculty", 1, "--term", term, "--when", "Mo 10-12", "--seats", 99)
    page.submit()
    assert page.text("h1") == "Health has no room"
    assert "Nothing was booked" in page.text("[role=alert]")


@pytest.mark.parametrize("principals", [(), ("faculty:1", "program:1/*")])
def test_undo_returns_the_section_to_today_and_the_list_still_matches(term, import_list, open_denial, principals):
    import_list()
    for _ in range(2):
        page = open_denial(*principals)
        take_monday(page)
        assert "Health" not in page.get(f"/hoy?periodo={term}").text
        page.click(page.find("#undo"))
        page.submit()
        assert "Health" in page.text("#no_room")
    import_list()
    take_monday(open_denial())
    assert "2 unchanged" in import_list(code=0)


def test_undo_keeps_the_meetings_that_took_place(site, browse, term, import_list, open_denial):
    import_list()
    page = open_denial()
    take_monday(page)
    site.cluster.set_time("2026-10-19 15:00")
    page.click(page.find("#undo"))
    page.submit()
    assert "Health" in page.text("#no_room")
    assert "Health" in browse(f"/aulas?periodo={term}&fecha=2026-10-19").text("#schedule")
    later = browse(f"/aulas?periodo={term}&fecha=2026-10-26")
    assert "Health" not in "".join(later.texts(".entry:not(.is-changed)"))
    assert "Health" in later.text(".entry.is-changed")


def test_undo_of_the_import_names_the_offer_that_stays(browse, term, import_list, open_denial):
    import_list()
    booking = open_denial()
    take_monday(booking)
    page = browse("/periodos", language="en")
    page.click(page.find_all(".imports", f"term {term}")[0].link("Undo"))
    assert "Health" in page.find("tr", "left alone").text()
    page.submit()
    booking.reload()
    assert not booking.count("#undo")  # it could not return the section to Today


def test_denial_and_its_booking_lead_to_each_other(site, term, import_list, open_denial):
    import_list()
    first = open_denial()
    site.run("request", "Health", 1, 0, "--faculty", 1, "--term", term, "--when", "Tu 9-11", "--seats", 101, code=1)
    first.reload()
    assert first.text("h1") == "Health was requested again"
    first.click("Show the later request")
    assert "9:00–11:00" in first.text(".lead")
    page = open_denial()
    page.click(page.find_all("#remedies button")[0])
    page.submit()
    assert "imported file" not in page.text(".story")
    page.click("An earlier request got no room.")
    assert page.text("h1") == "Health now has a room"
    assert not (page.count("#remedies") or page.links("Dismiss"))
    page.click("Show the booking")
    assert page.text("h1") == f"Health in {term}-2"


def test_no_offer_drops_seats_or_features(term, import_list, open_denial):
    import_list("Faculty,Course,Students,Hours,Needs\n1,A,40,Tu 10-12,projector\n1,B,40,Tu 10-12,projector\n")
    page = open_denial()
    assert not page.find("#remedies li", "Do without projector").count("button")
    assert f"{term}-1" not in " ".join(page.texts("#remedies button"))


def accepted_crowding(browse, term):
    page = browse(f"/hoy?periodo={term}", language="en")
    assert not page.count("#over_capacity")
    page.click(page.find("#accepted_over_capacity-action"))
    return page.text("#decided")


@pytest.mark.parametrize("students", [101, 500])
def test_operator_books_a_room_that_is_too_small(site, browse, term, import_list, open_denial, students):
    courses = COURSES.replace("101", str(students))
    import_list(courses)
    page = open_denial()
    assert f"{term}-1" not in " ".join(page.texts("#remedies"))
    page.click("Use a room that is too small…")
    assert page.texts(".room-option") == [f"{term}-1 {students} students, 48 seats"]
    page.check("[name=aula]")
    page.submit()
    assert f"{term}-1 has 48 seats for {students} students." in page.text("main")
    assert page.text(".why p").endswith("November 10. An operator chose the room although it has too few seats.")
    assert f"{students} students, 48 seats" in accepted_crowding(browse, term)
    assert "2 unchanged" in import_list(courses, code=0)
    site.run("audit", "check")


@pytest.mark.parametrize("change", ["grows", "moves"])
def test_closure_and_accepted_crowding_need_no_decision_until_the_class_changes(site, browse, term, check_look, change):
    page = browse(f"/pedir/lista?periodo={term}", language="en")
    rows = f"Faculty,Course,Students,Hours,Room\n1,Art,500,Tu 10-12,{term}-1\n"
    page.upload("#archivo", Upload("list.csv", rows.encode()))
    page.submit()
    page.check("[name=conserva]")
    page.submit()
    page.submit()
    options = "--term", term, "--reason", "painting"
    site.run("room", "close", f"{term}-1", "--from", "2026-11-04", "--until", "2026-11-05", *options)
    page.goto(f"/hoy?periodo={term}&ver=closed_room")
    assert not page.count("#decide .decisions") and page.find("#decided").links("Reopen")
    if change == "grows":
        check_look(browse(page.url), "today-decided")
        [art] = site.rows("allocations", "--term", term)
        site.run("change", art["transaction_id"], "--seats", 501)
    else:
        site.run("room", "move", f"{term}-1", f"{term}-2", *options)
    page.reload()
    assert "Art" in page.text("#decide #over_capacity")


def test_coordinator_may_not_book_a_room_that_is_too_small(term, import_list, open_denial):
    import_list()
    page = open_denial("faculty:1", "program:1/*")
    assert not page.links("Use a room that is too small…")
    assert page.post(f"{page.url}/oferta", {"id": term, "oferta": "menor", "aula": f"{term}-1"}).status == 403


def preview_list_with_rooms(browse, term, *principals, language="en"):
    page = browse(f"/pedir/lista?periodo={term}", *principals, language=language)
    rows = f"Faculty,Course,Students,Hours,Room\n1,Art,49,Tu 10-12,{term}-1\n1,Law,50,We 10-12,{term}-1\n"
    page.upload("#archivo", Upload("list.csv", rows.encode()))
    page.submit()
    return page


def test_import_keeps_a_room_that_is_too_small_only_where_an_operator_says_so(site, browse, term):
    page = preview_list_with_rooms(browse, term, "faculty:1", "program:1/*")
    assert f"{term}-1: 49 students, 48 seats" in page.text("#displaced")
    assert not page.count("[name=conserva]")
    assert page.post(page.url, {"sobrecupo": "1", "conserva": "0"}).status == 403

    page = preview_list_with_rooms(browse, term)
    page.check("[name=conserva][value='0']")
    page.submit()  # a new tick is previewed before anything is sent
    assert ("Art" in page.text("#over_capacity"), "Art" in page.text("#displaced")) == (True, False)
    page.submit()
    assert site.run("allocations", "--term", term).count(f"{term}-1") == 1
    assert "49 students, 48 seats" in accepted_crowding(browse, term)
    assert "2 unchanged" in preview_list_with_rooms(browse, term).text("main")


@pytest.mark.parametrize("language", ["es", "en"])
def test_look_of_an_import_that_keeps_a_small_room(browse, term, check_look, language):
    page = preview_list_with_rooms(browse, term, language=language)
    page.check("[name=conserva][value='0']")
    page.click(page.find("#update"))
    check_look(page, "import-small-room")


@pytest.mark.parametrize("language", ["es", "en"])
def test_look(import_list, open_denial, check_look, language):
    import_list()
    page = open_denial(language=language)
    denial_url = page.url
    check_look(page, "denial")
    page.click(page.find_all("#remedies button")[0])
    check_look(page, "offer")
    page.goto(f"{denial_url}/oferta?oferta=menor")
    check_look(page, "offer-smaller-room")
    page.check("[name=aula]")
    page.submit()
    check_look(page, "offer-taken")
    page.click(page.find("#undo"))
    check_look(page, "offer-undo")
    page.goto(denial_url)
    check_look(page, "denial-placed")


@pytest.fixture
def searching_processes(monkeypatch, tmp_path):
    """Provide a function that returns the id of the process of each search for other times since its last call."""
    path, search = tmp_path / "searches", TeachingHours.other_times

    def record_search(*arguments, **options):
        with path.open("a") as file:
            print(os.getpid(), file=file)
        return search(*arguments, **options)

    def take():
        ids = list(map(int, path.read_text().split()))
        path.write_text("")
        return ids

    path.touch()
    monkeypatch.setattr(TeachingHours, "other_times", record_search)
    return take


def test_web_server_leaves_the_search_for_other_times_to_a_worker(import_list, open_denial, searching_processes):
    import_list()
    searching_processes()
    take_monday(open_denial())
    ids = searching_processes()
    assert len(ids) >= 3, "the page, the preview and the booking each search"
    assert os.getpid() not in ids


def test_no_other_time_is_sought_for_a_class_that_fits_in_no_room(import_list, open_denial, searching_processes):
    import_list(COURSES.replace("101", "450"))
    searching_processes()
    assert "Health" in open_denial().text("h1")
    assert searching_processes() == []


def test_import_offers_moves_for_crowded_classes_and_counts_the_rest(import_list, browse, term):
    rows = "Faculty,Course,Students,Hours\n1,Art,{0},Tu 10-12\n1,Law,{1},Tu 10-12\n1,Zoo,{2},We 10-12\n"
    import_list(rows.format(40, 100, 100), code=0)
    import_list(rows.format(100, 40, 130), code=0)
    page = browse(f"/pedir/lista?periodo={term}", language="en")
    page.upload("#archivo", Upload("list.csv", rows.format(100, 40, 130).encode()))
    page.submit()
    page.check("[name=mover]")
    page.click(page.find("#update"))
    assert "One section of the term remains over capacity." in page.text("main")
    page.click("Change 2 sections")
    assert "2 bookings were moved." in page.text("main")
