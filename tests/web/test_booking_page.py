"""A booking's page: editing, restoring meetings, taking offers, and what coordinators and searches see."""

import json
from itertools import count
from urllib.parse import urlsplit

import pytest

from ops.web.live.log_follower import LogFollower
from ops.web.live.position_tracker import PositionTracker
from tests.process.running_cluster import aulario

SETTINGS = {"AULARIO_NOW": "2026-10-14 09:00"}
NUMBERS = count(1)
ROOMS = "Room,Building,Seats,Equipment\nA-1,A,30,\nA-2,A,100,projector\n"


@pytest.fixture
def term(site, tmp_path):
    """Open a term in its eighth week. Each has rooms of its own, named like `T3-1`, so that terms do not compete."""
    name = f"T{next(NUMBERS)}"
    (tmp_path / "rooms.csv").write_text(ROOMS.replace("A", name))
    site.run("term", "open", name, "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("term", "dates", name, "2026-08-24", "2026-11-13")
    return name


@pytest.fixture
def book(site, browse, term):
    """Return a function that books a course for the whole term and opens its page."""

    def book_course(name, when="Tue 10-12", *options, code=0):
        arguments = "--faculty", 1, "--term", term, "--when", when, "--whole-term", *options
        site.run("request", name, 1, 0, *arguments, code=code)
        page = browse(f"/solicitudes?periodo={term}", language="en")
        page.click(page.find_all("#requests tbody a")[0])
        return page

    return book_course


@pytest.fixture
def import_list(site, term, tmp_path):
    def send(content, *options, code=0):
        (tmp_path / "list.csv").write_text(content)
        return site.run("import", tmp_path / "list.csv", "--term", term, "--yes", "--force", *options, code=code)

    return send


def apply(page):
    """Confirm a preview, and return to the booking."""
    page.submit()
    assert page.text("#summary") == "Done."
    page.click("Show the booking")


def meetings(page):
    return [row.text().partition(", ")[2] for row in page.find_all(".meeting-list a")]


def test_pasted_title_and_contact_are_booked_and_corrected(browse, term):
    page = browse(f"/pedir/aula?facultad=1&periodo={term}&aula={term}-1&fecha=2026-10-20&desde=14:00", language="en")
    page.fill("#titulo", "Thesis\N{NO-BREAK SPACE}def\N{SOFT HYPHEN}nse \N{HEAVY BLACK HEART}\ufe0f")
    page.fill("#contacto", "\u202a+57 1 320\u202c")
    page.submit()
    assert page.text("h1") == f"Thesis defnse \N{HEAVY BLACK HEART} in {term}-1"
    page.click("Edit the booking")
    assert page.value("Contact") == "+57 1 320"
    page.fill("Title", "Thesis defense")
    page.fill("Contact", "")
    page.submit()
    apply(page)
    assert page.text("h1") == f"Thesis defense in {term}-1"
    assert page.count("#details, .subtitle") == 0
    page.click("Undo")
    apply(page)
    assert "defnse" in page.text("h1") and "+57" in page.text("#details")


def test_new_name_and_features_move_the_course_and_both_names_find_it(book, browse, term):
    page = book("Optics", "Tue 10-12", "--group", "A")
    page.click("Edit the booking")
    page.fill("Name", "Light B")
    page.fill("Features", "laser")
    assert page.submit().status == 400
    assert "laser" in page.text("[role=alert]") and page.value("Name") == "Light B"
    page.fill("Features", "projector")
    page.submit()
    apply(page)
    assert page.text("h1") == f"Light B in {term}-2"
    for text, name in (("light b", "Light B"), ("Optics A", "Optics A"), ("opticsa", "Optics A"), ("optics", "Optics")):
        week = browse(f"/aulas/semana?periodo={term}&de={text}", language="en")
        assert week.text("h1") == name
        assert f"{term}-1" in week.text("#schedule")


def test_open_form_changes_only_what_was_edited_and_refuses_a_conflict(site, book, term):
    page = book("Optics", "Mon 10-11", "--seats", 20, "--transaction-id", f"optics-{term}")
    page.click("Edit the booking")
    site.run("change", f"optics-{term}", "--when", "Thu 16-17", "--seats", 22)
    page.fill("Enrollment", "25")
    assert page.submit().status == 400
    assert "changed this to “22”" in page.text("#inscritos-error")
    assert page.value("Enrollment") == "25"
    site.run("change", f"optics-{term}", "--when", "Fri 16-17")
    page.submit()
    apply(page)
    assert page.text("#meeting-title") == "Friday, October 16, 16:00–17:00"
    assert "25 people" in page.text("#meeting")


def test_open_form_for_a_new_time_is_refused_after_a_colleagues_change(site, book, term):
    page = book("Optics", "Tue 10-12", "--transaction-id", f"optics-{term}")
    page.click("Change the time")
    site.run("change", f"optics-{term}", "--when", "Tue 10-13")
    page.fill("#dia", "2026-10-21")
    page.submit()
    assert page.text("[role=alert]").startswith("Nothing was changed. ")
    assert page.text("#meeting-title") == "Tuesday, October 20, 10:00–13:00"


def test_cancelled_and_moved_meetings_are_restored_one_by_one(book, term):
    page, room = book("Algebra"), f"{term}-1"
    first_meetings = meetings(page)
    page.click("Cancel…")
    apply(page)
    page.click("October 27")
    moved_url = page.url
    page.click("Change the time")
    page.fill("#dia", "2026-10-29")
    page.submit()
    apply(page)
    assert meetings(page)[-4:-2] == ["October 20 10:00–12:00 cancelled", f"October 29 10:00–12:00 {room}"]

    page.click(page.find(".cancelled"))
    page.click("Restore the meeting")
    apply(page)
    assert meetings(page)[-4:-2] == [f"October 20 10:00–12:00 {room}", f"October 29 10:00–12:00 {room}"]
    page.goto(moved_url)
    assert "was moved to Thursday, October 29" in page.text("#meeting")
    page.click("Restore the original time")
    apply(page)
    assert meetings(page) == first_meetings
    assert page.count(".story .button") == 1


LISTED_CLASS = (
    "Faculty,Course,Section,Students,Hours,Start date,End date\n1,Algebra,A,20,Tu Th 10-12,2026-09-01,2026-11-05\n"
)


def open_listed_class(browse, term):
    page = browse(f"/solicitudes?periodo={term}", "faculty:1", "program:1/*", language="en")
    page.click("Algebra")
    return page


def release(page):
    page.click("Cancel…")
    page.click("Cancel the booking")
    page.fill("#motivo", "a mistake")
    page.submit()


def test_later_meetings_are_restored_together_and_outlast_a_resent_list(
    site, book, browse, term, import_list, check_look
):
    import_list(LISTED_CLASS, "--whole-term")
    page = open_listed_class(browse, term)
    page.check("This and all later meetings")
    page.click("Cancel…")
    apply(page)
    assert "1 unchanged" in import_list(LISTED_CLASS)
    book("Talk", "Oct 22 10-11")
    check_look(browse(page.url), "restore-later")
    page.check("This and all later meetings")
    page.click("Restore the meeting")
    assert "October 22 stays cancelled, because its room is taken" in page.text("#undo-notes")
    check_look(page, "restore-later-preview")
    apply(page)
    assert "1 unchanged" in import_list(LISTED_CLASS)
    import_list(LISTED_CLASS.replace("11-05", "11-12"))
    page.goto(f"{page.url}&sesiones=todas")
    assert [row for row in meetings(page) if not row.endswith(f"{term}-1")] == ["October 22 10:00–12:00 cancelled"]
    assert meetings(page)[-1].startswith("November 12")
    site.run("audit", "check")


def test_release_is_undone_in_the_browser_and_that_is_undone_too(browse, visit, term, import_list, check_look):
    import_list(LISTED_CLASS, "--whole-term")
    page = open_listed_class(browse, term)
    page.click("Cancel…")
    apply(page)
    page = open_listed_class(browse, term)
    before = meetings(page)
    release(page)
    check_look(browse(page.link("Undo")["href"]), "undo-release")
    tab = visit(urlsplit(page.url).path, language="en")
    for control in tab.get_by_role("link", name="Undo"), tab.get_by_role("button", name="Undo"):
        with tab.expect_navigation():
            control.click()
    page.reload()
    assert meetings(page) == before
    assert "unchanged" in import_list(LISTED_CLASS)

    page.click("Undo")
    assert page.text("h1") == "Cancel Algebra A again"
    page.submit()
    assert page.links("Book again")


def test_preview_of_an_undone_release_names_a_taken_room_and_missed_meetings(site, book, browse, term):
    page = book("Algebra")
    release(page)
    page.click("Undo")
    rival = book("Rival", "Nov 3 10-12")
    page.submit()
    assert "it belongs to Rival. Free the room" in page.text("#problem")
    assert "está ocupada por Rival. Libere" in browse(page.url, language="es").text("#problem")

    release(rival)
    site.cluster.set_time("2026-10-21 09:00")
    page.goto(page.url.partition("?")[0])
    assert "October 20" in page.text("#undo-notes") and "October 20" not in page.text("#effects")
    page.click("Change past meetings too")
    assert "October 20" in page.text("#effects")


def test_released_class_is_booked_again_and_stays_in_its_list(site, browse, term, import_list, check_look):
    import_list(LISTED_CLASS, "--whole-term")
    page = open_listed_class(browse, term)
    release(page)
    released_url = page.url
    check_look(browse(released_url), "book-again")
    page.click("Book again")
    page.submit()
    assert meetings(page)[0] == f"October 15 10:00–12:00 {term}-1"
    released_page = browse(released_url, language="en")
    assert not released_page.links("Book again") and not released_page.links("Undo")
    assert "1 unchanged" in import_list(LISTED_CLASS)
    import_list(LISTED_CLASS.replace(",20,", ",25,"))
    page.reload()
    assert "25 people" in page.text("#meeting")

    import_list(LISTED_CLASS.replace("Algebra", "Law").replace("Tu Th", "Mo"), "--release-missing")
    page.reload()
    assert "import a list that has its row" in page.text("#rebooking")


def test_class_booked_again_follows_a_row_that_had_changed_before(browse, term, import_list):
    import_list(LISTED_CLASS, "--whole-term")
    changed = LISTED_CLASS.replace("10-12", "14-16")
    import_list(changed)
    page = open_listed_class(browse, term)
    release(page)
    assert "One section stays cancelled." in import_list(changed)
    page.click("Book again")
    page.submit()
    assert "1 unchanged" in import_list(changed)
    import_list(LISTED_CLASS.replace("10-12", "16-18"))
    page.reload()
    assert "16:00–18:00" in meetings(page)[0]


def edit_two_meetings(site, term):
    """Cancel the meeting of October 27, and move that of November 3 to the next day. The term has one booking."""
    booking_id = json.loads(site.run("allocations", "--term", term, "-o", "json"))["transaction_id"]
    site.run("release", booking_id, "--faculty", 1, "--on", "2026-10-27", "--reason", "ill")
    site.run("change", booking_id, "--on", "2026-11-03", "--when", "2026-11-04 14-15")


def coming_days(page):
    page.reload()
    return [" ".join(row.split()[:2]) for row in meetings(page) if not row.endswith("cancelled")]


def test_class_booked_again_keeps_its_cancelled_and_moved_meetings(site, browse, term, import_list):
    listed = LISTED_CLASS.replace("Tu Th", "Tu").replace("11-05", "11-10")
    import_list(listed, "--whole-term")
    edit_two_meetings(site, term)
    page = open_listed_class(browse, term)
    release(page)
    assert "the form lists the remaining dates" in page.text("#rebooking")
    page.click("Book again")
    page.submit()
    expected = ["October 20", "November 4", "November 10"]
    assert coming_days(page) == expected
    assert "1 unchanged" in import_list(listed)
    import_list(listed.replace("10-12", "16-18"))
    assert coming_days(page) == expected
    assert "16:00–18:00" in meetings(page)[0]


def test_class_booked_by_hand_is_booked_again_without_its_cancelled_meeting(site, book, term):
    page = book("Choir")
    edit_two_meetings(site, term)
    page.reload()
    release(page)
    page.click("Book again")
    page.submit()
    assert coming_days(page) == ["October 20", "November 4", "November 10"]


def test_event_booked_again_leaves_out_its_cancelled_and_moved_meetings(site, browse, term):
    query = f"periodo={term}&facultad=1&titulo=Club&fecha=2026-10-20&desde=14:00&aula={term}-1&repetir=semanal"
    page = browse(f"/pedir/aula?{query}", language="en")
    page.submit()
    edit_two_meetings(site, term)
    page.reload()
    release(page)
    assert "leaves out the meetings that had been moved" in page.text("#rebooking")
    page.click("Book again")
    assert "Leave out October 27 and November 3" in page.text("#entries")
    page.submit()
    assert coming_days(page) == ["October 20", "November 10"]


@pytest.mark.parametrize("is_final", [False, True])
def test_cancelled_event_is_booked_again_with_its_rooms_and_contact(browse, term, is_final):
    query = f"periodo={term}&facultad=2&titulo=Exam&fecha=2026-10-20&desde=14:00&personas=120&repetir=semanal"
    page = browse(f"/pedir/aula?{query}", language="en")
    page.fill("#contacto", "Noether")
    page.submit()
    before = page.text("h1"), page.text("#details"), page.texts(".lead"), meetings(page)
    if is_final:
        release(page)
    else:
        page.check("This and all later meetings")
        page.click("Cancel…")
        apply(page)
    link = page.link("Book again")["href"]
    page.goto(link)
    assert "Noether" not in link + page.url
    page.submit()
    assert (page.text("h1"), page.text("#details"), page.texts(".lead"), meetings(page)) == before


@pytest.mark.parametrize("path", ["/pedir/aula", "/pedir"])
def test_form_preselects_a_faculty_only_if_the_user_has_no_other(browse, term, path):
    assert browse(f"{path}?periodo={term}").value("#facultad") == ""
    assert browse(f"{path}?periodo={term}", "faculty:2", "program:2/*").value("#facultad") == "2"


def test_explanations_of_a_booked_class_are_folded_until_asked_for(book, term):
    page = book("Algebra")
    assert page.count("details:not([open])", "describes the day of the decision") == 2
    page.fill("#otra", f"{term}-2")
    page.click("Explain")
    assert f"{term}-2 was free" in page.text("#why-not[open]")


def test_only_meeting_of_an_event_is_restored_in_another_room_if_its_own_is_taken(book, term):
    page = book("Talk", "Oct 20 10-12")
    page.click("Cancel…")
    apply(page)
    book("Rival", "Oct 20 10-12")
    page.click("Restore the meeting")
    assert f"Another booking or a closure now occupies {term}-1" in page.text("#undo-notes")
    apply(page)
    assert page.text("h1") == f"Talk in {term}-2"


@pytest.mark.parametrize("days", ["", "2026-09-01,2026-11-03"], ids=["whole term", "stated days"])
def test_freed_room_is_offered_and_the_row_keeps_its_booking(site, browse, term, import_list, days):
    rows = "".join(f"1,{name},A,90,Tu 10-12,{days or ','}\n" for name in ("Algebra", "Biology"))
    content = f"Faculty,Course,Section,Students,Hours,Start date,End date\n{rows}"
    import_list(content, "--whole-term", code=1)
    page = browse(f"/hoy?periodo={term}", language="en")
    assert "free now" not in page.text("#decide")
    [algebra] = site.rows("allocations", "--term", term)
    site.run("release", algebra["transaction_id"], "--faculty", 1, "--reason", "ended")
    page.reload()
    assert f"{term}-2 is free now" in page.text("#decide")

    page.click("Find a room")
    second_tab = browse(page.url, language="en")
    page.click(f"Book {term}-2")
    page.submit()
    assert page.text("h1") == f"Biology A in {term}-2"
    assert meetings(page)[0] == f"October 20 10:00–12:00 {term}-2"
    assert "An earlier request got no room" in page.text(".story")
    second_tab.click(f"Book {term}-2")
    assert "no longer available" in second_tab.text("[role=alert]")
    assert "Biology" not in browse(f"/hoy?periodo={term}").text("#decide")
    before = site.rows("allocations", "--term", term)
    import_list(content.replace(rows.splitlines()[0], ""))
    assert site.rows("allocations", "--term", term) == before


def test_freed_room_is_offered_in_the_afternoon_although_it_was_taken_that_morning(site, book, browse, term):
    book("Algebra", "Wed 10-12", "--seats", 90, "--transaction-id", f"algebra-{term}")
    book("Biology", "Wed 10-12", "--seats", 90, code=1)
    site.cluster.set_time("2026-10-14 15:00")
    site.run("release", f"algebra-{term}", "--faculty", 1, "--reason", "ended")
    page = browse(f"/hoy?periodo={term}", language="en")
    assert f"{term}-2 is free now" in page.text("#decide")
    page.click("Find a room")
    assert page.text("#offer-1") == f"{term}-2 is free now."
    page.click(f"Book {term}-2")
    page.submit()
    assert meetings(page)[0] == f"October 21 10:00–12:00 {term}-2"
    site.run("audit", "check")


def test_afternoon_enrollment_spares_the_mornings_meeting(site, book, term):
    site.cluster.set_time("2026-10-14 15:00")
    page = book("Algebra", "Wed 10-12", "--seats", 20)
    page.click("Edit the booking")
    page.fill("Enrollment", "50")
    page.submit()
    assert "capacity" not in page.text("#effects")
    apply(page)
    assert page.text("#meeting").startswith(f"Wednesday, October 21, 10:00–12:00 {term}-2, 100 seats · 50 people")
    page.click("October 14")
    assert f"{term}-1, 30 seats · 20 people" in page.text("#meeting")


def test_edit_form_explains_its_refusals_and_changes_in_spanish(site, book, browse, term):
    site.run("term", "dates", term, "--pause", "2026-11-03 Fiesta")
    for when, new_times, cause in (
        ("Tue 8-9", "3 nov 8-9", "receso Fiesta"),
        ("Oct 22 8-9, Oct 27 9-10", "vie 8-9", "nuevas fechas"),
    ):
        page = browse(book(when[:3], when).link("Edit the booking")["href"])
        assert page.goto(f"{page.url}?cuando={new_times}").status == 400
        assert cause in page.text("[role=alert]")
    page.fill("#cuando", "")
    page.fill("#titulo", "Óptica")
    page.submit()
    assert page.text("#effects") == "Ahora su título es «Óptica»."


def test_other_time_is_booked_and_stays_when_the_list_is_imported_again(site, browse, term, import_list):
    content = "Faculty,Course,Section,Students,Hours\n1,Algebra,A,90,Tu 10-12\n1,Biology,A,90,Tu 10-12\n"
    import_list(content, code=1)
    page = browse(f"/hoy?periodo={term}", language="en")
    page.click("Find a room")
    page.click(page.find("#remedies li", "Monday 10:00").find("button"))
    page.submit()
    assert page.text("#meeting-title") == "Monday, October 19, 10:00–12:00"
    before = site.rows("allocations", "--term", term)
    import_list(content)
    assert site.rows("allocations", "--term", term) == before


def test_row_that_is_requested_again_with_fewer_seats_stays_in_its_list(browse, term, import_list):
    content = "Faculty,Course,Students,Hours\n1,Algebra,90,Tu 10-12\n1,Biology,80,Tu 10-12\n"
    import_list(content, code=1)
    page = browse(f"/solicitudes?periodo={term}", language="en")
    page.click(page.find("#requests tbody tr", "Biology").find("a"))
    assert not page.links("Request again")
    # Earlier releases linked to this form.
    number = page.url.rpartition("/")[2]
    page.goto(f"/pedir?facultad=1&programa=Biology&salones=1&periodo={term}&cuando=TU+10-12&repite={number}")
    page.fill("#puestos", "30")
    page.submit()
    if page.count("#puestos"):  # the form first shows how it understood the times
        page.submit()
    assert page.text("h1") == f"Biology in {term}-1"
    assert "2 unchanged" in import_list(content)
    assert "1 missing" in import_list(content.replace("1,Biology,80,Tu 10-12\n", ""))


def test_remaining_dates_of_a_denied_event_are_booked_once(site, book, browse, term):
    book("Rival", "Oct 6 10-12", "--seats", 90)
    page = book("Workshop", "Oct 6 10-12, Oct 20 10-12, Oct 28 10-12", "--seats", 90, code=1)
    page.click(f"Book {term}-2")
    page.submit()
    assert [text[:10] for text in meetings(page)] == ["October 20", "October 28"]
    assert "Workshop" not in browse(f"/hoy?periodo={term}").text("#decide")


def test_section_that_lost_its_room_is_offered_other_times(site, book, term):
    page = book("Algebra", "Tue 10-12")
    book("Biology", "Tue 10-12")
    site.run("room", "close", f"{term}-1", "--move", "--allow-unplaced", "--term", term, "--reason", "flood")
    page.reload()
    page.click(page.find("#remedies li", "Monday 10:00").find("a"))
    apply(page)
    assert page.text("h1") == f"Algebra in {term}-2"
    assert page.count(".note.warning") == 0


def test_today_moves_a_section_that_has_outgrown_its_room(site, book, browse, term):
    book("Rival", "Tue 10-12", "--seats", 90, "--transaction-id", f"rival-{term}")
    book("Algebra", "Tue 10-12", "--seats", 20, "--transaction-id", f"algebra-{term}")
    site.run("change", f"algebra-{term}", "--seats", 50)
    site.run("release", f"rival-{term}", "--faculty", 1, "--reason", "ended")
    page = browse(f"/hoy?periodo={term}", language="en")
    page.click(page.find("#over_capacity-action"))
    apply(page)
    assert page.text("h1") == f"Algebra in {term}-2"


def test_history_shows_a_release_and_its_reinstatement(site, browse, term, import_list):
    content = "Faculty,Course,Hours\n1,Algebra,Tu 10-12\n1,Biology,We 10-12\n"
    import_list(content)
    import_list(content.replace("1,Biology,We 10-12\n", ""), "--release-missing")
    site.run("undo-import", "--yes")
    page = browse(f"/solicitudes?periodo={term}", language="en")
    page.click("Biology")
    assert page.text("h1") == f"Biology in {term}-1"
    reinstated, released, *_ = page.texts(".story li")
    assert "reinstated" in reinstated and "cancelled the booking" in released
    assert "(command line)" in reinstated


def test_file_is_cleaned_like_a_form(browse, term, import_list):
    heart = "\N{HEAVY BLACK HEART}"
    import_list(f"Faculty,Course,Section,Hours\n1,Blood\u00a0drive {heart}\ufe0f,A\ufe0f,Tu 10-12\n")
    assert browse(f"/solicitudes?periodo={term}").texts("#requests tbody a")[0] == f"Blood drive {heart} A"


def test_every_change_to_a_cross_listed_class_names_its_sections(browse, term, import_list):
    content = "Faculty,Course,Students,Hours,Cross list\n1,ENG101,10,Fr 8-10,G17\n2,SCI101,10,Fr 8-10,G17\n"
    import_list(content, "--cross-listed")
    page = browse(f"/solicitudes?periodo={term}", "faculty:1", language="en")
    page.click("ENG101")
    url = page.url
    for action in ("Cancel…", "Edit the booking", "Change the time", "Move to another"):
        page.goto(url)
        page.click(action)
        assert "SCI101" in " ".join(page.texts("h1, #cross-listed")), action


def test_closing_a_room_of_two_terms_moves_the_other_terms_meetings_first(site, book, browse, term, tmp_path):
    other = f"{term}-summer"
    site.run("term", "open", other, "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("term", "dates", other, "2026-10-19", "2026-12-18")
    book("Algebra")
    site.run("request", "Law", 1, 0, "--faculty", 1, "--term", other, "--when", "Wed 10-12")

    close = "room", "close", f"{term}-1", "--move", "--term", term, "--reason", "a flood"
    close += "--from", "2026-10-19", "--until", "2026-10-23"
    refusal = aulario(*close, "--dir", site.cluster.directory)
    assert refusal.returncode == 1
    assert "Add --across-terms and --move" in refusal.stdout + refusal.stderr
    assert f"Take one section of term {other} out of the rooms." in site.run(*close, "--across-terms")

    page = browse(f"/aulas/corregir?periodo={term}&accion=cerrar&desde=2026-11-02&hasta=2026-11-06", language="en")
    page.check(f"{term}-1")
    page.fill("Reason", "painting")
    page.submit()
    assert page.texts("#steps li")[0] == f"Take one section of term {other} out of the rooms."
    page.submit()
    assert page.text("#summary").startswith("Done.")


@pytest.mark.parametrize(
    ("principals", "menu"),
    [
        (("faculty:1", "program:1/*"), ["Today", "Calendar", "Bookings", "Terms", "Log", "Book"]),
        (("operator:local",), ["Today", "Calendar", "Bookings", "Terms", "People", "Log", "System"]),
        (("auditor:local",), ["Today", "Calendar", "Bookings", "Terms", "Log", "System"]),
    ],
)
def test_menu_has_only_pages_that_the_role_can_use(browse, principals, menu):
    assert browse("/hoy", *principals, language="en").texts("header nav a") == menu


def test_pages_fit_a_phone_and_are_accessible(site, book, browse, term, check_look):
    course = book("Algebra", "Tue Thu 10-12", "--seats", 90, "--detail", "instructor=Noether")
    denied = book("Biology", "Tue 10-12", "--seats", 90, code=1)
    course.click("Cancel…")
    check_look(browse(course.url, language="es"), "cancel")
    apply(course)
    for name, url in (
        ("booking-restore", course.url),
        ("booking-edit", course.link("Edit the booking")["href"]),
        ("booking-offers", denied.url),
        ("close-rooms", f"/aulas/corregir?periodo={term}&accion=cerrar&aula={term}-1"),
    ):
        check_look(browse(url, language="es"), name)


def test_weekly_hours_for_a_single_date_are_refused_with_advice(book):
    page = book("Draft", "Oct 20 10-12")
    page.click("Edit the booking")
    page.goto(f"{page.url}?cuando=Tue 10-12")
    assert "cannot repeat; request a weekly series" in page.text("main")


def test_outdated_preview_is_planned_again(site, browse, term):
    times = "--when", "Tue 10-12", "--from", "2026-10-20", "--until", "2026-10-20"
    [result] = site.rows("request", "Algebra", 1, 0, "--faculty", 1, "--term", term, *times, "--transaction-id", term)
    page = browse(
        f"/reunion/cancelar?solicitud={result['recibo']['seq'] - 1}&fecha=2026-10-20&hora=10:00", language="en"
    )
    site.run("change", term, "--until", "2026-10-27")
    page.submit()
    assert "confirm again" in page.text("[role=alert]")
    assert page.count("#conflicts") == 1
    apply(page)
    assert meetings(page)[-2:] == ["October 20 10:00–12:00 cancelled", f"October 27 10:00–12:00 {term}-1"]


def test_preview_is_shown_again_if_the_term_got_longer(site, book, term):
    page = book("Algebra")
    page.click("Cancel…")
    site.run("term", "dates", term, "2026-08-24", "2026-11-20")
    page.submit()
    assert "confirm again" in page.text("[role=alert]")
    apply(page)
    assert meetings(page)[-1] == f"November 17 10:00–12:00 {term}-1"


def test_release_form_is_shown_again_if_the_booking_changed(site, book, term):
    page = book("Algebra", "Tue 10-12", "--transaction-id", term)
    booking_url = page.url
    page.goto(f"{booking_url}/liberar")
    page.fill("#motivo", "no students")
    site.run("change", term, "--seats", 90)
    page.submit()
    assert "confirm again" in page.text("[role=alert]")
    assert f"{term}-2" in page.text("#chosen")
    page.submit()
    assert page.url == booking_url


def test_form_waits_for_the_last_local_log_to_be_read(book, term, monkeypatch):
    page = book(term)
    page.click("Edit the booking")
    page.fill("Enrollment", "90")
    has_waited, wait_until = [], LogFollower.wait_until

    async def finish_reading(follower, *arguments):
        has_waited.append(True)
        await wait_until(follower, *arguments)

    monkeypatch.setattr(LogFollower, "wait_until", finish_reading)
    monkeypatch.setattr(LogFollower, "has_caught_up", lambda _: bool(has_waited))
    monkeypatch.setattr(PositionTracker, "is_started", property(lambda _: bool(has_waited)))
    assert page.submit().status == 200


def preview_edit(page, _term):
    page.click("Edit the booking")
    page.fill("Enrollment", "90")
    page.submit()


def preview_new_time(page, _term):
    page.click("Change the time")
    page.fill("#dia", "2026-10-22")
    page.submit()


def preview_room_move(page, term):
    page.goto(f"/aulas/corregir?periodo={term}&accion=mover&aula={term}-1")
    page.fill("#motivo", "noise")
    page.submit()


@pytest.mark.parametrize(
    ("preview", "first_day", "room"), [(preview_edit, 20, 2), (preview_new_time, 22, 1), (preview_room_move, 20, 2)]
)
def test_preview_that_is_planned_again_keeps_a_colleagues_change(site, book, term, preview, first_day, room):
    page = book("Algebra", "Tue 10-12", "--transaction-id", term)
    booking_url = page.url
    preview(page, term)
    site.run("release", term, "--faculty", 1, "--on", "2026-10-27", "--reason", "ill")
    page.submit()
    assert "confirm again" in page.text("[role=alert]")
    page.submit()
    page.goto(booking_url)
    assert meetings(page)[-4:-1] == [
        f"October {first_day} 10:00–12:00 {term}-{room}",
        "October 27 10:00–12:00 cancelled",
        f"November 3 10:00–12:00 {term}-{room}",
    ]


@pytest.mark.parametrize("preview", [preview_edit, preview_new_time, preview_room_move])
def test_preview_of_a_booking_that_was_released_shows_only_the_difference(site, book, term, preview):
    page = book("Algebra", "Tue 10-12", "--transaction-id", term)
    preview(page, term)
    site.run("release", term, "--faculty", 1, "--reason", "no students")
    page.submit()
    assert "Nothing was changed" in page.text("[role=alert]")
    assert (page.count("#conflicts"), page.count("main button.main")) == (1, 0)
