"""A lecturer's own classes, on the pages and in their feed. It is Monday, 24 August 2026, at 10:00."""

import re
from itertools import count
from typing import NamedTuple
from urllib.parse import urlencode
from uuid import uuid4

import pytest
from icalendar import Calendar
from playwright.sync_api import expect

from tests.api.client import Api
from tests.process.running_cluster import aulario
from tests.web.client import Client
from tests.web.requesters import COORDINATOR, TERM, ProxyClient, ask, linked_requester, open_term, proxied_site

_numbers = count(1)


class Course(NamedTuple):
    name: str
    room: str
    account: str
    colleague: str


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with proxied_site(tmp_path_factory.mktemp("c")) as running:
        open_term(running)
        running.run("term", "dates", TERM, "2026-08-03", "2026-11-28", "--pause", "2026-10-12 Founders Day")
        yield running


def import_row(site, row, term=TERM, code=0):
    path = site.cluster.directory / "courses.csv"
    path.write_text(f"Faculty,Course,Hours,Features,Accounts,Contact\n1,{row},Secret contact")
    site.run("import", path, "--term", term, "--yes", "--force", code=code)


@pytest.fixture
def course(site):
    """Return a class with two lecturers, in a room of its own."""
    number = next(_numbers)
    course = Course(f"Algebra {number}", f"A-{number}", f"ana{number}@example.edu", f"secret{number}@example.edu")
    import_row(site, f'{course.name},"Mo 8-9, We 8-9",{course.room},{course.account} {course.colleague}')
    return course


@pytest.fixture
def lecturer(site, course):
    return ProxyClient(site, course.account)


def open_next_meeting(lecturer):
    lecturer.goto("/")
    lecturer.click(lecturer.find("#next"))


def test_the_first_page_lists_own_classes_and_requests_by_date(site, course, lecturer):
    import_row(site, f"Zoology,Tu 8-9,{course.room},bo@example.edu")
    ask(lecturer, course.room, "Later", fecha="2026-09-04")
    ask(lecturer, course.room, "Sooner", fecha="2026-08-25")
    lecturer.goto("/")
    assert lecturer.text("#next") == f"Next meeting {course.name} Wednesday, August 26, 8:00–9:00 {course.room}"
    meeting = f"8:00–9:00 {course.name} {course.room}"
    assert lecturer.texts("#week li") == [meeting, f"14:00–15:00 Sooner {course.room} Awaiting approval", meeting]
    assert lecturer.texts("#bookings a") == ["Sooner", course.name, "Later"]
    lecturer.click("Next week")
    assert lecturer.texts("#week li b") == [course.name, course.name, "Later"]
    lecturer.goto("/mi-semana?fecha=2026-10-12")
    assert lecturer.texts("#week h3") == ["Monday, October 12 · Founders Day", "Wednesday, October 14"]
    for day in ("0001-01-01", "9999-12-31", "soon"):
        assert lecturer.get(f"/mi-semana?fecha={day}").status == 400


def test_a_lost_room_is_shown_as_the_coordinator_sees_it_but_without_private_facts(site, course, lecturer):
    site.run("room", "close", course.room, "--on", "2026-09-02", "--move", "--allow-unplaced", "--reason", "Secret")
    lecturer.reload()
    assert "No room" in lecturer.text("#missing") and "September 2" in lecturer.text("#missing")
    lecturer.click(lecturer.find("#missing a"))
    coordinator = ProxyClient(site, COORDINATOR, lecturer.url)
    assert lecturer.text(".note.warning") == coordinator.text(".note.warning")
    assert lecturer.texts("#meetings li") == coordinator.texts("#meetings li")
    assert course.colleague in coordinator.text("#details")
    for url in ("/", lecturer.url, "/mi-semana.ics", "/aulas?fecha=2026-08-26"):
        assert "secret" not in lecturer.get(url).text.lower()
    lecturer.click("Cancel this meeting")
    assert lecturer.text(".timeline").count("no room") == 1
    site.cluster.set_time("2026-09-02 09:00")
    lecturer.goto("/")
    assert lecturer.count("#missing") == 0


def test_a_meeting_in_another_room_or_at_another_time_is_marked(site, course, lecturer):
    open_next_meeting(lecturer)
    ProxyClient(site, COORDINATOR, lecturer.url.replace("?", "/mover?destino=A-60&")).submit()
    new_time = "/horario?vista=1&dia=2026-08-27&desde=10:00&hasta=11:00&"
    ProxyClient(site, COORDINATOR, lecturer.url.replace("08-26", "08-31").replace("?", new_time)).submit()
    lecturer.goto("/")
    assert lecturer.text("#next").endswith(f"A-60 instead of {course.room}")
    assert lecturer.text("#day-2026-08-27") == f"10:00–11:00 {course.name} {course.room}"
    lecturer.click("Next week")
    assert "Moved to Thursday, August 27" in lecturer.text("#day-2026-08-31")


@pytest.mark.parametrize("is_undone", [True, False], ids=["undo", "one meeting returns"])
def test_the_return_to_the_usual_room_is_marked(site, course, lecturer, is_undone):
    other_room = f"A-{next(_numbers)}"
    import_row(site, f'Botany {other_room},"Mo 8-9, We 8-9",{other_room},bo@example.edu')
    site.run("room", "swap", course.room, other_room, "--reason", "Closer")
    seq = site.cluster.active()["commit"]
    site.cluster.set_time("2026-08-27 09:00")
    if is_undone:
        site.browse(f"/registro/{seq}/deshacer").submit()
    else:
        site.run("room", "swap", course.room, other_room, "--on", "2026-08-31", "--reason", "Once")
    lecturer.goto("/")
    assert lecturer.text("#next").endswith(f"{course.room} instead of {other_room}")
    assert lecturer.text("#day-2026-08-26").endswith(f"{other_room} instead of {course.room}")


def test_a_meeting_that_was_moved_twice_names_its_usual_room(site, course, lecturer):
    first, second = (f"A-{next(_numbers)}" for _ in range(2))
    for rooms in ((course.room, first), (first, second)):
        site.run("room", "move", *rooms, "--on", "2026-08-26", "--reason", "Leak")
    lecturer.goto("/")
    assert lecturer.text("#day-2026-08-26").endswith(f"{second} instead of {course.room}")


def test_a_denied_class_is_shown_without_a_room_until_it_is_placed(site, course):
    import_row(site, f"Crowded,We 8-9,{course.room},eva@example.edu", code=1)
    lecturer = ProxyClient(site, "eva@example.edu")
    assert lecturer.texts("#week li") == ["8:00–9:00 Crowded No room"]
    open_next_meeting(lecturer)
    assert lecturer.text(".outcome") == "Needs a room"
    coordinator = ProxyClient(site, COORDINATOR, lecturer.url)
    coordinator.click(coordinator.find_all("#remedies button")[0])
    coordinator.submit()
    lecturer.goto("/")
    assert (lecturer.count("#missing"), lecturer.texts("#week strong")) == (0, [course.room])


def test_an_instructor_cancels_one_meeting_and_is_offered_a_replacement(site, course, lecturer):
    open_next_meeting(lecturer)
    lecturer.fill("Note for the faculty", "At a conference")
    lecturer.click("Cancel this meeting")
    assert "This meeting was cancelled" in lecturer.text("#meeting")
    assert "You changed" in lecturer.text(".timeline")
    assert "You changed" not in ProxyClient(site, course.colleague, lecturer.url).text(".timeline")
    assert "At a conference" in ProxyClient(site, COORDINATOR, lecturer.url).text(".story")
    lecturer.click("Ask for a replacement")
    assert [lecturer.value(name) for name in ("Title", "Faculty", "From")] == [course.name, "1", "08:00"]
    assert lecturer.count("#rooms .note") == 0
    lecturer.goto("/")
    assert lecturer.text("#day-2026-08-26") == f"8:00–9:00 {course.name} Cancelled"
    assert "Monday, August 31" in lecturer.text("#next")


@pytest.mark.parametrize(("hours", "expected"), [("We Th Fr 6-7", "2026-08-31"), ("Mo We Th Fr 6-7", "2026-09-01")])
def test_proposed_replacement_avoids_the_other_meetings_of_the_class(site, course, lecturer, hours, expected):
    import_row(site, f"{course.name},{hours},{course.room},{course.account}")
    open_next_meeting(lecturer)
    lecturer.click("Cancel this meeting")
    lecturer.click("Ask for a replacement")
    assert lecturer.value("Date") == expected


def cancel_meeting(lecturer, day="2026-08-26"):
    lecturer.goto(f"/mi-semana?fecha={day}")
    lecturer.click(lecturer.find(f"#day-{day} a"))
    return lecturer.click("Cancel this meeting").url


def ask_for_replacement(lecturer, room, title="Extra session"):
    lecturer.click("Ask for a replacement")
    lecturer.goto(f"{lecturer.url}&aula={room}")
    lecturer.fill("Title", title)
    return lecturer.submit().url.partition("?")[0]


def students_week(site, name, day="2026-08-26"):
    site.wait_for_newest_event()
    return site.browse(f"/horario/semana?grupo={name}&fecha={day}", language="en", signed_in=False)


def press(page, name, role="button"):
    with page.expect_navigation():
        page.get_by_role(role, name=name).click()


def test_a_replacement_with_another_title_reaches_the_coordinator_and_the_students(site, course, visit, check_look):
    lecturer = linked_requester(site, course.account)
    meeting_url = cancel_meeting(lecturer)
    page = visit.show(lecturer)
    press(page, "Ask for a replacement", "link")
    expect(page.get_by_label(f"Make-up for {course.name}")).to_be_checked()
    page.get_by_label("Title").fill("Extra session")
    page.locator("#necesita").fill("")
    page.locator("[name=aula]:not([value=Study])").first.check()
    with page.expect_navigation(url=re.compile("/solicitudes/")):  # the form's script also changes the address
        page.get_by_role("button", name="Ask for this room").click()
    request_url, link = page.url.partition("?")[0], f"Make-up for {course.name} · Replaces Wednesday, August 26"
    page.goto(meeting_url)
    expect(page.locator("#replacement")).to_contain_text("Awaiting approval")
    expect(page.get_by_role("link", name="Ask for a replacement")).to_have_count(0)
    assert "Someone else" in ProxyClient(site, course.colleague, meeting_url).text("#replacement")

    coordinator = ProxyClient(site, COORDINATOR, "/hoy")
    assert link in coordinator.text("#approvals")
    coordinator.goto(request_url)
    coordinator.select("#destino", "A-58, 40 seats")
    coordinator.click("Approve")
    coordinator.goto(request_url)
    coordinator.click("Edit the booking")
    assert "class_booking" not in coordinator.text("main") and "replaced_meeting" not in coordinator.text("main")
    coordinator.fill("Contact", "Porter")
    coordinator.submit()
    coordinator.submit()
    number = request_url.rpartition("/")[2]
    for old, new in (("08", "12"), ("12", "14")):
        meeting = f"solicitud={number}&fecha=2026-08-27&hora={old}:00"
        coordinator.goto(f"/reunion/horario?{meeting}&vista=1&dia=2026-08-27&desde={new}:00&hasta={new}:50")
        coordinator.submit()
    coordinator.click("Undo")
    coordinator.submit()
    coordinator.goto(request_url)
    assert coordinator.text("#class-link").startswith(link) and coordinator.texts("#details dt") == ["Contact"]
    entry = students_week(site, course.name).find(".entry.is-single", "Extra session").text()
    assert "Make-up class" in entry and "A-58" in entry and "12:00" in entry and "Single booking" not in entry
    for command in (("explain", "Extra session"), ("allocations",), ("room", "week", "A-58"), ("room", "list")):
        output = site.run(*command)
        assert link in output and "class_booking" not in output, command

    page.goto(meeting_url)
    press(page, "Replacement:", "link")
    page.get_by_text("Cancel…").click()
    press(page, "Cancel this meeting")
    lecturer.goto(meeting_url)
    lecturer.click("Ask for a replacement")
    check_look(lecturer, "replacement-form")


def test_each_cancelled_meeting_has_its_own_replacement_which_keeps_its_class(site, course, lecturer):
    later_url = cancel_meeting(lecturer, "2026-08-31")
    meeting_url = cancel_meeting(lecturer)
    request_url = ask_for_replacement(lecturer, course.room)
    assert ProxyClient(site, course.account, later_url).links("Ask for a replacement")
    coordinator = ProxyClient(site, COORDINATOR, request_url)
    coordinator.fill("#motivo", "Too soon")
    coordinator.click("Reject")
    assert ProxyClient(site, course.account, meeting_url).links("Ask for a replacement")
    lecturer.reload()
    for action in ("Ask again", "Withdraw and edit"):
        lecturer.click(action)
        lecturer.submit()
        assert lecturer.text("#class-link").startswith(f"Make-up for {course.name} · Replaces"), action
    assert not ProxyClient(site, course.account, meeting_url).links("Ask for a replacement")
    lecturer.click("Withdraw")


def test_a_request_can_name_only_a_class_that_its_lecturer_teaches(site, course, lecturer):
    open_next_meeting(lecturer)
    number = int(re.search(r"solicitud=(\d+)", lecturer.url)[1])
    stranger = ProxyClient(site, "stranger@example.edu")
    for text in (str(number), "1", "x"):
        ask(stranger, course.room, "Party", clase_de=text)
        assert "not one that you teach" in stranger.text("#class-error") and course.name not in stranger.text("main")

    api = Api(site.cluster)

    def put(token, faculty, **link):
        body = {"program": "Quiz", "room": course.room, "dates": ["2026-09-11 16:00-17:00"], **link}
        return api.call("PUT", f"/faculties/{faculty}/requests/{uuid4()}", body, token=token).json

    token = api.token("requester", name="stranger@example.edu")
    for link in ({"class_booking": number}, {"details": {"class_booking": str(number)}}):
        assert "not one that you teach" in put(token, 1, **link)["detail"]
    assert "ask its coordinator" in put(api.token("program:2/*"), 2, class_booking=number)["detail"]
    token = api.token("requester", name=course.account)
    assert "replaced_meeting must be" in put(token, 1, details={"replaced_meeting": "soon"})["detail"]
    assert put(token, 1, class_booking=number)["status"] == "HELD"
    lecturer.goto("/")
    lecturer.click(lecturer.find("#bookings a", "Quiz"))
    assert lecturer.text("#class-link") == f"Make-up for {course.name}"
    lecturer.click("Withdraw")


def test_an_exam_names_one_of_two_namesakes(site, course, visit):
    path = site.cluster.directory / "namesake.csv"
    path.write_text(f"Faculty,Course,Hours,Features\n2,{course.name},Fr 8-9,{course.room}")
    site.run("import", path, "--term", TERM, "--yes", "--force")
    query = f"fecha=2026-09-17&desde=16:00&hasta=17:00&titulo=Midterm&aula={course.room}&facultad=2"
    page = visit(f"/pedir/aula?{query}&clase={course.name}", language="en")
    expect(page.locator("#clase-error")).to_contain_text("Several classes")
    labels = page.locator("#classes option").evaluate_all("options => options.map(option => option.value)")
    [label] = [each for each in labels if each == f"{course.name} · {site.cluster.config.faculty_names()[2]}"]
    page.locator("#clase").fill(label)
    with page.expect_navigation(url=re.compile("/reunion")):
        page.locator("#clase").press("Enter")
    expect(page.locator("#class-link")).to_have_text(f"Exam for {course.name}")
    rows = site.rows("allocations", "--program", course.name)
    [number] = [row["details"]["class_booking"] for row in rows if "class_booking" in row.get("details", {})]
    assert "Fri" in site.browse(f"/solicitudes/{number}", language="en").text(".lead")

    request = "request", "Oral", 1, 0, "--faculty", 2, "--term", TERM, "--when", "2026-09-18 16-17", "--class"
    refusal = aulario(*request, 1, "--dir", site.cluster.directory)
    assert refusal.returncode == 1 and "--class 1 is not the request number of a class" in refusal.stderr
    site.run(*request, number, "--need", course.room)
    assert students_week(site, course.name, "2026-09-18").count(".entry", "Oral") == 1


def test_the_replacement_form_avoids_and_warns_of_the_lecturers_other_classes(site, course, visit):
    import_row(site, f"Other {course.name},Tu Th Fr 8-9,{course.room},{course.account}")
    lecturer = linked_requester(site, course.account)
    cancel_meeting(lecturer)
    lecturer.click("Ask for a replacement")
    page = visit.show(lecturer)
    assert (page.input_value("#fecha"), page.input_value("#desde")) == ("2026-08-27", "09:00")
    expect(page.locator(".clash")).to_have_count(0)
    page.locator("#desde").fill("08:30")
    expect(page.locator(".clash")).to_contain_text(f"You already have Other {course.name} on Thursday, August 27")


def test_a_replacement_at_an_offered_time_keeps_its_class(site, course, lecturer):
    site.run("request", "Rival", 1, 0, "--faculty", 1, "--need", course.room, "--when", "2026-08-27 8-9")
    meeting_url = cancel_meeting(lecturer)
    lecturer.click("Ask for a replacement")
    lecturer.click(lecturer.find("[name=sugerida]", "9:00–10:00"))
    lecturer.goto(f"{lecturer.url}&aula={course.room}")
    lecturer.fill("Title", "Extra session")
    ProxyClient(site, COORDINATOR, lecturer.submit().url).click("Approve")
    entry = students_week(site, course.name).find(".entry", "Extra session").text()
    assert "Make-up class" in entry and "9:00–10:00" in entry and course.name in entry
    assert ProxyClient(site, course.account, meeting_url).count("#replacement") == 1


def test_a_cancellation_that_is_sent_twice_shows_the_same_meeting(site, course, visit):
    lecturer = linked_requester(site, course.account)
    open_next_meeting(lecturer)
    page = visit.show(lecturer)
    first_result = lecturer.click("Cancel this meeting").url
    page.get_by_text("Cancel…").click()
    expect(page.locator("#cancel")).to_contain_text("Only your coordinator can restore")
    press(page, "Cancel this meeting")
    assert page.url == first_result


@pytest.mark.parametrize("width", [390, 1280])
def test_large_text_keeps_the_time_apart_from_the_name(site, course, visit, width):
    import_row(site, f"Late {course.name},Th 10:00-20:00,{course.room},late-{course.account}")
    page = visit.show(linked_requester(site, f"late-{course.account}"))
    page.set_viewport_size({"width": width, "height": 800})
    gap = page.locator("#week li a").evaluate("""row => {
        document.documentElement.style.fontSize = "200%";
        row.firstElementChild.style.letterSpacing = ".12em";
        const time = new Range();
        time.selectNodeContents(row.firstElementChild);
        return row.children[1].getBoundingClientRect().left - time.getBoundingClientRect().right;
    }""")
    assert gap >= 12


@pytest.mark.parametrize("placed_by", ["import", "offer"])
def test_a_meeting_without_a_room_is_cancelled_and_stays_so_when_its_class_is_placed(site, course, visit, placed_by):
    name, account = f"Crowded {course.name}", f"crowded-{course.account}"
    path = site.cluster.directory / "crowded.csv"

    def import_class(students, *options, code):
        path.write_text(
            f"Faculty,Course,Hours,Features,Accounts,Students\n1,{name},We 8-9,{course.room},{account},{students}"
        )
        site.run("import", path, "--term", TERM, "--yes", "--force", *options, code=code)

    def assert_shown(day, text):
        lecturer.goto(f"/mi-semana?fecha={day}")
        assert text in lecturer.text(f"#day-{day} li") and text in students_week(site, name, day).text(".entry")
        calendar = Calendar.from_ical(lecturer.get(f"/horario/semana.ics?{urlencode({'grupo': name})}").content)
        [event] = [each for each in calendar.walk("VEVENT") if f"{each.start:%F}" == day]
        assert (event.get("STATUS") == "CANCELLED") == (text == "Cancelled")
        search = site.browse(f"/horario/buscar?{urlencode({'q': name})}", language="en", signed_in=False)
        [line] = search.find_all("#classes p", f"{event.start:%B %-d},")
        assert text.lower() in line.text().lower()

    import_class(20, code=1)
    lecturer = linked_requester(site, account)
    restored_url = cancel_meeting(lecturer, "2026-09-02")
    page = visit.show(lecturer)
    page.goto(f"{site.url}/mi-semana")
    press(page, "Next meeting", "link")
    page.get_by_text("Cancel…").click()
    press(page, "Cancel this meeting")
    expect(page.get_by_role("link", name="Ask for a replacement")).to_be_visible()
    assert_shown("2026-08-26", "Cancelled")
    assert_shown("2026-09-02", "Cancelled")

    coordinator = ProxyClient(site, COORDINATOR, restored_url)
    coordinator.click(coordinator.find("#meeting button"))
    coordinator.submit()
    assert_shown("2026-09-02", "No room")
    import_class(25, code=1)
    assert_shown("2026-08-26", "Cancelled")
    lecturer.click(lecturer.find("#day-2026-08-26 a"))
    assert lecturer.links("Ask for a replacement")

    [rival] = site.rows("allocations", "--program", course.name)
    site.run("release", rival["transaction_id"], "--faculty", 1, "--reason", "Online")
    if placed_by == "offer":
        open_next_meeting(lecturer)
        coordinator.goto(lecturer.url)
        coordinator.click(coordinator.find_all("#remedies button")[0])
        coordinator.submit()
    import_class(25, "--again", code=0)
    import_class(30, code=0)
    assert_shown("2026-08-26", "Cancelled")
    assert_shown("2026-09-02", course.room)
    assert site.rows("room", "week", course.room, "--on", "2026-08-26") == []
    site.run("audit", "check")


def test_a_meeting_without_a_room_is_restored_after_an_import_has_repeated_its_class(site, course):
    name, account = f"Crowded {course.name}", f"crowded-{course.account}"
    path = site.cluster.directory / "crowded.csv"

    def import_class(students):
        path.write_text(
            f"Faculty,Course,Hours,Features,Accounts,Students\n1,{name},We 8-9,{course.room},{account},{students}"
        )
        site.run("import", path, "--term", TERM, "--yes", "--force", code=1)

    import_class(20)
    meeting_url = cancel_meeting(linked_requester(site, account), "2026-09-02")
    import_class(25)
    coordinator = ProxyClient(site, COORDINATOR, meeting_url)
    coordinator.click("Show the later request")
    coordinator.click(coordinator.find("#meetings a", "September 2 "))
    coordinator.click(coordinator.find("#meeting button"))
    coordinator.submit()
    import_class(30)
    assert students_week(site, name, "2026-09-02").texts(".entry em") == ["No room"]


def test_a_meeting_that_was_moved_and_then_cancelled_is_offered_one_replacement(site, course, visit):
    lecturer = linked_requester(site, course.account)
    open_next_meeting(lecturer)
    original_url = lecturer.url
    new_time = "/horario?vista=1&dia=2026-08-27&desde=10:00&hasta=11:00&"
    ProxyClient(site, COORDINATOR, original_url.replace("?", new_time)).submit()
    cancel_meeting(lecturer, "2026-08-27")
    page = visit.show(lecturer)
    expect(page.locator("#meeting")).to_contain_text("This meeting was cancelled")
    expect(page.get_by_role("link", name="Ask for a replacement")).to_be_visible()
    ask_for_replacement(lecturer, course.room)
    for url in (page.url, original_url):
        lecturer.goto(url)
        assert lecturer.count("#replacement") == 1


def test_a_cancelled_meeting_survives_later_imports_and_a_colleagues_departure_stays_private(site, course, lecturer):
    open_next_meeting(lecturer)
    lecturer.click("Cancel this meeting")
    import_row(site, f'{course.name},"Mo 8-9, We 8-9",{course.room},{course.account} new@example.edu')
    [row] = site.rows("allocations", "--program", course.name)
    site.run("change", row["transaction_id"], "--account", course.account, "--reason", "Sick leave")
    assert "Sick leave" not in lecturer.reload().text
    assert lecturer.count(".timeline li") == 2
    assert "This meeting was cancelled" in lecturer.text("#meeting")


def test_a_class_that_an_import_replaces_is_listed_once(site):
    path = site.cluster.directory / "replaced.csv"
    for classrooms, day in ((1, "2026-08-24"), (2, "2026-08-26")):
        site.cluster.set_time(f"{day} 10:00")
        path.write_text(f'Faculty,Course,Hours,Classrooms,Accounts\n2,Drama,"Tu Fr 18-19",{classrooms},jo@example.edu')
        site.run("import", path, "--term", TERM, "--yes", "--force")
    lecturer = ProxyClient(site, "jo@example.edu")
    assert (lecturer.texts("#week li b"), lecturer.texts("#bookings a")) == (["Drama", "Drama"], ["Drama"])
    assert "Cancelled" not in lecturer.text("main")


def test_a_denied_class_is_dropped_when_it_is_placed_with_another_lecturer(site, course):
    import_row(site, f"Ethics,We 8-9,{course.room},kim@example.edu", code=1)
    import_row(site, f"Ethics,We 9-10,{course.room},lee@example.edu")
    assert ProxyClient(site, "kim@example.edu").count("#bookings") == 0


def test_a_booking_without_times_does_not_hide_the_next_class(site, course, lecturer):
    site.run("request", "Office", 1, 0, "--faculty", 1, "--term", TERM, "--need", "A-59", "--account", course.account)
    lecturer.reload()
    [office] = site.rows("allocations", "--program", "Office")
    site.run("release", office["transaction_id"], "--faculty", 1, "--whole-term", "--reason", "other tests need it")
    assert "Office" in lecturer.text("#bookings") and course.name in lecturer.text("#next")


def test_the_faculty_undoes_the_cancellation_of_a_cross_listed_class(site):
    path = site.cluster.directory / "cross.csv"
    rows = "2,ART 101,Th 18-19,X1,pia@example.edu\n2,HIS 101,Th 18-19,X1,secret@example.edu"
    path.write_text(f"Faculty,Course,Hours,Cross List,Accounts\n{rows}")
    site.run("import", path, "--term", TERM, "--cross-listed", "--yes", "--force")
    lecturer = ProxyClient(site, "secret@example.edu")
    open_next_meeting(lecturer)
    lecturer.fill("Note for the faculty", "A secret")
    lecturer.click("Cancel this meeting")
    colleague = ProxyClient(site, "pia@example.edu", lecturer.url)
    assert "This meeting was cancelled" in colleague.text("#meeting")
    coordinator = ProxyClient(site, "marta@example.edu", lecturer.url)
    coordinator.click(coordinator.find("#meeting button"))
    coordinator.submit()
    assert "secret" not in colleague.reload().text
    assert colleague.count("#cancel") == 1


def test_a_whole_class_a_begun_meeting_and_a_colleagues_class_cannot_be_cancelled(site, lecturer):
    open_next_meeting(lecturer)
    action, stranger = lecturer.find("#cancel form")["action"], ProxyClient(site, "stranger@example.edu")
    assert stranger.get(lecturer.url).status == stranger.post(action, {"sesion": "2026-08-26/480"}).status == 404
    assert "rechazo=FORBIDDEN" in lecturer.post(action, {"sesion": "todas"}).url
    site.cluster.set_time("2026-08-26 08:10")
    lecturer.click("Cancel this meeting")
    assert "has begun" in lecturer.text("[role=alert]")
    assert lecturer.count("#cancel") == 0


def test_the_feed_of_an_https_site_has_no_unencrypted_link(site, lecturer, visit, monkeypatch):
    request = lecturer.request
    https = {"X-Forwarded-Proto": "https", "Origin": site.url.replace("http:", "https:")}
    monkeypatch.setattr(
        lecturer, "request", lambda method, url, body, headers: request(method, url, body, headers | https)
    )
    lecturer.click("Add to my calendar")
    assert lecturer.link("Subscribe")["href"] == lecturer.value("#enlace").replace("https:", "webcals:")
    assert "iPhone" in lecturer.text("main")
    assert not lecturer.count("[href^='webcal:']")
    visit.check_look(lecturer, "my-feed-https")


def test_feed_address_is_copied_or_else_selected(site, course, visit):
    page = visit.show(linked_requester(site, course.account))
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page.get_by_role("button", name="Add to my calendar").click()
    page.get_by_role("button", name="Copy the link").click()
    expect(page.locator("#copy-status")).to_have_text("Copied.")
    assert page.evaluate("navigator.clipboard.readText()") == page.input_value("#enlace")
    page.evaluate("delete Navigator.prototype.clipboard")
    page.get_by_role("button", name="Copy the link").click()
    expect(page.locator("#copy-status")).to_contain_text("Could not copy")
    expect(page.locator("#enlace")).to_be_focused()


def test_the_feed_follows_changes_and_ends_only_when_it_is_replaced(site, course, lecturer):
    lecturer.click("Add to my calendar")
    url, application = lecturer.value("#enlace"), Client(site.url)
    assert lecturer.link("Subscribe")["href"] == url.replace("http:", "webcal:")
    feed = application.get(url).text
    assert feed.count("SUMMARY:") == feed.count(f"SUMMARY:{course.name}\r") == 2 * 14 - 1  # 14 weeks, one holiday
    assert "@" not in feed
    open_next_meeting(lecturer)
    lecturer.click("Cancel this meeting")
    lecturer.goto("/")
    lecturer.click("Add to my calendar")
    [before] = [event for event in Calendar.from_ical(feed).events if f"{event.start:%F}" == "2026-08-26"]
    events = Calendar.from_ical(application.get(url).text).events
    [notice] = [event for event in events if "STATUS" in event]
    assert (len(events), notice["SUMMARY"]) == (2 * 14 - 1, f"Cancelada / Cancelled: {course.name}")
    assert (notice["UID"], notice["SEQUENCE"]) == (before["UID"], before["SEQUENCE"] + 1)
    lecturer.click("Replace the link")
    assert (application.get(url).status, application.get(lecturer.value("#enlace")).status) == (404, 200)
    assert site.browse("/sistema/accesos").response.status == 200


def test_a_coordinator_edits_the_accounts_and_staff_who_teach_get_a_week(site, course, lecturer):
    open_next_meeting(lecturer)
    coordinator = ProxyClient(site, COORDINATOR, lecturer.url)
    assert coordinator.links("My week") == []
    coordinator.click("Edit the booking")
    coordinator.fill("Lecturers' accounts", "Marta Gil")
    coordinator.submit()
    assert "Marta Gil" in coordinator.text("#cuentas-error")
    coordinator.fill("Lecturers' accounts", "Marta Gil <Marta@Example.edu>")
    coordinator.submit()
    coordinator.submit()
    lecturer.goto("/mi-semana")
    assert course.name in lecturer.text("#bookings")
    assert lecturer.texts("#next") == []
    marta = ProxyClient(site, "marta@example.edu")
    marta.click("My week")
    assert course.name in marta.text("#next")
    marta.click("Add to my calendar")
    assert course.name in marta.get(marta.value("#enlace")).text


def test_a_class_is_hidden_until_its_term_is_published(site):
    site.run("term", "open", "2027-1", "--rooms", site.cluster.directory / "rooms.csv", "--yes")
    site.run("term", "dates", "2027-1", "2027-01-18", "2027-05-15")
    site.run("term", "rules", "2027-1", "--open-to", "operators")
    import_row(site, "Draft,Mo 8-9,A-1,ines@example.edu", "2027-1")
    lecturer = ProxyClient(site, "ines@example.edu")
    assert "Draft" not in lecturer.response.text + lecturer.get("/mi-semana.ics").text
    site.run("term", "rules", "2027-1", "--open-to", "faculties")
    open_next_meeting(lecturer)
    assert "To cancel this meeting, ask the coordinator" in lecturer.text("#meeting")


def test_a_break_and_a_note_reach_whoever_answers(site, lecturer):
    lecturer.goto("/pedir/aula?fecha=2026-10-13")
    assert lecturer.find(".room-option", "No approval needed").text("b") == "Study"
    lecturer.goto("/pedir/aula?fecha=2026-10-12")
    assert "Founders Day" in lecturer.text("#rooms")
    assert "No approval needed" not in lecturer.text("#rooms")
    url = ask(lecturer, "Study", "Tutoring", fecha="2026-10-12", nota="For <two> students")
    for path in ("/hoy", url):
        text = ProxyClient(site, COORDINATOR, path).text("main")
        assert "October 12 is in the break “Founders Day”" in text and "For <two> students" in text
    lecturer.click("Withdraw and edit")
    assert lecturer.value("#nota") == "For <two> students"


@pytest.mark.parametrize(
    ("query", "rule"),
    [
        ("fecha=2026-08-24&desde=18:00&personas=35", "excludes 60 free rooms. A request needs 24 h of notice"),
        ("fecha=2026-08-24&desde=18:00", "24 h of notice"),  # Study remains
        ("fecha=2026-08-28&personas=80", "Only some rooms are open to requests"),
        ("fecha=2026-08-28&desde=21:00", "opening hours"),
        ("fecha=2026-08-28&desde=08:00&hasta=19:00", "7 h"),
        ("fecha=2026-11-27", "dates up to November 22"),
    ],
)
def test_the_form_names_the_rule_that_removes_free_rooms(site, query, rule):
    site.run("term", "rules", TERM, "--longest-hours", 7, "--days-ahead", 90)
    lecturer = ProxyClient(site, "olga@example.edu", f"/pedir/aula?{query}")
    assert rule in lecturer.text("#rooms .note")
    assert "No suitable room" not in lecturer.text("#rooms")


def test_requests_of_earlier_terms_stay_available(site, course, check_look):
    lecturer = linked_requester(site, f"earlier-{course.account}")
    url = ask(lecturer, course.room, "Viva", fecha="2026-08-27")
    lecturer.goto("/mi-semana")
    assert not lecturer.links("Earlier requests")
    site.cluster.set_time("2027-08-24 10:00")
    lecturer.reload()
    assert "no current classes or requests" in lecturer.text("main")
    lecturer.click("Earlier requests")
    [row] = lecturer.texts("#bookings li")
    assert row.startswith(f"Viva {TERM} · ") and "August 27" in row and course.room in row
    lecturer.cookies["aulario-language"] = "es"
    lecturer.reload()
    check_look(lecturer, "earlier-requests")
    assert lecturer.click("Viva").url == url


def test_a_phone_shows_the_next_room_at_once_and_needs_few_taps(site, course, visit, check_look):
    lecturer = linked_requester(site, course.account)
    page = visit.show(lecturer)
    page.set_viewport_size({"width": 390, "height": 664})
    expect(page.locator("#next").get_by_text(course.room)).to_be_in_viewport()
    page.locator("#next").click()
    page.get_by_text("Cancel…").click()
    page.get_by_role("button", name="Cancel this meeting").click()
    expect(page.locator("#meeting")).to_contain_text("This meeting was cancelled")

    page.goto(f"{site.url}/aulas")
    expect(page.get_by_label("Building")).to_be_hidden()
    page.get_by_text("Date and filters").click()
    expect(page.get_by_label("Building")).to_be_visible()

    lecturer.cookies["aulario-language"] = "es"
    lecturer.reload()
    check_look(lecturer, "my-week")
    lecturer.click("Añadir a mi calendario")
    check_look(lecturer, "my-feed")
