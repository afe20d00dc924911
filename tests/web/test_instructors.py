"""Instructors of some of a class's meetings, on the pages. It is Monday, 24 August 2026, at 10:00."""

import pytest

from tests.process.running_cluster import aulario
from tests.web.requesters import TERM, ProxyClient, linked_requester, open_term, proxied_site

SUCCESSORS = "New lecturers’ accounts"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with proxied_site(tmp_path_factory.mktemp("c")) as running:
        open_term(running)
        running.run("term", "dates", TERM, "2026-08-03", "2026-11-28")
        yield running


def import_class(site, name, room, code=0):
    """Import a class with a lecturer for Tuesdays and another for Thursdays, and return their accounts."""
    accounts, path = [f"{day}.{name.lower()}@example.edu" for day in ("tu", "th")], site.cluster.directory / "list.csv"
    rows = [f"1,{name},1,{account[:2]} 8-9,{room},{account}" for account in accounts]
    path.write_text("\n".join(["Faculty,Course,Section,Hours,Features,Accounts", *rows]))
    site.run("import", path, "--term", TERM, "--yes", "--whole-term", "--list", name, code=code)
    return accounts


def test_lecturer_sees_and_cancels_only_their_own_meetings(site, check_look):
    tuesday, thursday = (linked_requester(site, account) for account in import_class(site, "Physics", "A-1"))
    tuesday.goto("/mi-semana")
    thursday.goto("/mi-semana")
    assert thursday.texts("#week h3") == ["Thursday, August 27"]
    own_meetings = "Thu 8:00–9:00, August 6 to November 26"
    assert thursday.text("#bookings li p") == own_meetings
    check_look(thursday, "instructor-week")
    for page, day in ((tuesday, "Tuesday"), (thursday, "Thursday")):
        page.click(page.find("#bookings li a"))
        assert page.text("#meeting").startswith(day)
    tuesday.goto("/mi-semana")
    tuesday.click(tuesday.find("#next"))
    thursday.goto(tuesday.url)
    assert thursday.text("#own-meetings") == f"Your meetings: {own_meetings}"
    assert "You do not teach this meeting" in thursday.text("#meeting")
    assert [len(page.texts("#cancel")) for page in (tuesday, thursday)] == [1, 0]
    check_look(thursday, "instructor-colleague")
    tuesday.click("Cancel this meeting")
    thursday.goto("/mi-semana")
    assert len(thursday.texts("#week li")) == 1
    feed = thursday.get("/mi-semana.ics").text
    assert (feed.count("BEGIN:VEVENT"), feed.count("CANCELLED")) == (17, 0)


def test_coordinator_names_a_substitute_and_a_successor(site, check_look):
    tuesday, thursday = import_class(site, "Optics", "A-2")
    lecturer = ProxyClient(site, tuesday)
    lecturer.click(lecturer.find("#next"))
    coordinator = site.browse(lecturer.url.removeprefix(site.url), "faculty:1", language="en")
    coordinator.click("Change the lecturer")
    assert (coordinator.value("#desde"), coordinator.value("#hasta")) == ("2026-08-25", "2026-08-25")
    assert lecturer.get(coordinator.url).status == 403
    check_look(site.browse(coordinator.url.removeprefix(site.url), "faculty:1", language="es"), "instructor-form")
    coordinator.fill(SUCCESSORS, "Marta Gil")
    coordinator.submit()
    assert "Marta Gil" in coordinator.text("#cuentas-error")
    coordinator.fill(SUCCESSORS, "marta@example.edu")
    coordinator.submit()
    assert "now taught by marta@example.edu: august 25" in coordinator.text("main").lower()
    check_look(coordinator, "instructor-preview")
    coordinator.submit()

    coordinator.click("Show the booking")
    coordinator.click("Change the lecturer")
    for label, text in (SUCCESSORS, "nora@example.edu"), ("First day", ""), ("Last day", ""):
        coordinator.fill(label, text)
    coordinator.fill("Only at these weekly times", "Th 8-9")
    coordinator.submit()
    assert "teaches none of these meetings" in coordinator.text("[role=alert]")
    coordinator.select("Lecturer to replace", thursday)
    coordinator.submit()
    coordinator.submit()
    coordinator.click("Show the booking")
    details = coordinator.text("#details")
    assert "marta@example.edu (August 25, 8:00–9:00)" in details
    assert f"{thursday} (Thu 8:00–9:00, August 6, August 13 and August 20)" in details
    check_look(coordinator, "instructor-booking")
    assert ProxyClient(site, "nora@example.edu").texts("#week h3") == ["Thursday, August 27"]
    assert ProxyClient(site, tuesday).texts("#week h3") == []


def test_feed_has_a_class_without_a_room_and_suggests_a_refresh_interval(site):
    import_class(site, "Algebra", "A-3")
    import_class(site, "Botany", "A-3", code=1)
    lecturer = ProxyClient(site, "th.botany@example.edu")
    lecturer.click("Add to my calendar")
    feed = lecturer.get(lecturer.value("#enlace")).text
    assert feed.count("BEGIN:VEVENT") == feed.count("LOCATION:Sin aula / No room") == 17
    assert "REFRESH-INTERVAL;VALUE=DURATION:PT1H" in feed and "X-PUBLISHED-TTL:PT1H" in feed


def test_handover_leaves_the_co_teacher_alone_and_names_both_lecturers(site, check_look):
    tuesday, thursday = import_class(site, "Logic", "A-4")
    lecturer = ProxyClient(site, tuesday)
    lecturer.click(lecturer.find("#next"))
    coordinator = site.browse(lecturer.url.removeprefix(site.url), "faculty:1", language="en")
    coordinator.check("This and all later meetings")
    coordinator.click("Change the lecturer")
    coordinator.fill(SUCCESSORS, "olga@example.edu")
    coordinator.fill("Displayed name", "Dr Olga")
    check_look(coordinator, "handover-form")
    entered = {name: coordinator.value(name) for name in ("#sustituye", "#cuentas", "#docente", "#desde", "#hasta")}
    coordinator.submit()
    coordinator.click("Back")
    assert {name: coordinator.value(name) for name in entered} == entered
    assert "olga" not in coordinator.url
    coordinator.submit()
    when = "Tue 8:00–9:00, August 25 to November 24"
    sentences = f"No longer taught by {tuesday}: {when}.", f"Now taught by olga@example.edu: {when}."
    assert [text for text in coordinator.texts("#effects li") if "@" in text] == list(sentences)
    check_look(coordinator, "handover-preview")
    coordinator.submit()
    coordinator.click("Show the booking")
    assert all(text in coordinator.text("main") for text in (*sentences, "Dr Olga"))
    weeks = [ProxyClient(site, account).texts("#week h3") for account in (tuesday, "olga@example.edu", thursday)]
    assert weeks == [[], ["Tuesday, August 25"], ["Thursday, August 27"]]


def test_pages_and_commands_name_the_other_class_of_a_clash(site, check_look):
    options = "--term", TERM, "--faculty", 1, "--account", "pia@example.edu", "--dir", site.cluster.directory

    def run(*arguments):
        result = aulario(*arguments, *options)
        assert result.returncode == 0, result.stderr
        return [line for line in result.stderr.splitlines() if "Clash" in line]

    assert run("request", "Piano", 1, 0, "--when", "Fr 15-16") == []
    [note] = run("request", "Harp", 1, 0, "--when", "Fr 15-16")
    assert "has both Harp and Piano" in note
    accounts = "--account", "una@example.edu", "--account", "vic@example.edu"
    [viola] = site.rows("request", "Viola", 1, 0, "--when", "Fr 14-17", "--term", TERM, "--faculty", 1, *accounts)
    change = "change", viola["transaction_id"], "--on", "2026-08-28", "--instead-of", "Una@example.edu"
    notes = run(*change, "--dry-run")
    assert notes[0] == "note: Clash: pia@example.edu has both Viola and Piano on August 28, 15:00–16:00"

    lecturer = ProxyClient(site, "una@example.edu")
    lecturer.click(lecturer.find("#next"))
    coordinator = site.browse(lecturer.url.removeprefix(site.url), "faculty:1", language="en")
    coordinator.click("Change the lecturer")
    coordinator.fill(SUCCESSORS, "pia@example.edu")
    coordinator.submit()
    assert [f"note: {text}" for text in coordinator.texts("p.warning")] == notes
    assert coordinator.text("#effects").count("No longer taught") == 2
    check_look(coordinator, "clash-preview")

    assert run(*change) == notes
    assert [len(ProxyClient(site, f"{name}@example.edu").texts("#week h3")) for name in ("una", "vic")] == [0, 1]


def test_hint_names_the_lecturers_who_will_read_a_reason(site, check_look):
    tuesday, thursday = import_class(site, "Geology", "A-40")
    lecturers = {account: linked_requester(site, account) for account in (tuesday, thursday)}
    for page in lecturers.values():
        page.goto("/mi-semana")
        page.click(page.find("#next"))
    staff = site.browse(lecturers[tuesday].url.removeprefix(site.url), language="en")
    staff.click("Cancel…")
    assert staff.text("#motivo-hint") == f"Staff can read it, and so can {tuesday}."
    check_look(staff, "reason-readers")
    release = site.browse(staff.find("#release a")["href"], language="en")
    assert release.text("#motivo-hint") == f"Staff can read it, and so can {thursday}, {tuesday}."
    staff.fill("#motivo", "field trip")
    staff.submit()
    assert [account for account, page in lecturers.items() if "field trip" in page.reload().text] == [tuesday]

    site.run("request", "Untaught", 1, 0, "--faculty", 1, "--term", TERM, "--when", "Fr 8-9")
    staff.goto("/solicitudes?programa=Untaught")
    staff.click("Untaught")
    staff.click("Cancel…")
    assert staff.text("#motivo-hint") == "Only staff can read it."
