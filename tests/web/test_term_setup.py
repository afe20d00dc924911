"""A term's status, the sample rooms and the time zone, which a registrar sets without editing a file."""

from datetime import datetime
from itertools import count
from zoneinfo import ZoneInfo

import pytest

from aulario import open_log
from tests.process.running_cluster import aulario
from tests.web.client import Upload
from tests.web.registrar import status

ROOMS = b"Room,Seats\nA-1,30\nA-2,100\n"
NUMBERS = count(1)


@pytest.fixture
def term(browse):
    """Return a new term, whose rooms were imported on the page."""
    name, page = f"T{next(NUMBERS):02}", browse("/periodos", language="en")
    page.fill("#periodo", name)
    page.upload("#archivo", Upload("rooms.csv", ROOMS))
    page.submit()
    page.submit()
    return name


def test_terms_that_pages_create_are_drafts(site, browse, term):
    assert status(site, term) == ("operators", False)
    assert "Publish the term" in browse(f"/hoy?periodo={term}", language="en").text("#first-steps")
    site.run("term", "rules", term, "--open-to", "everyone")
    page = browse("/periodos/nuevo", language="en")
    page.fill("#periodo", f"{term} copy")
    page.uncheck("[name=reglas]")
    page.click(f"Open with the 2 rooms of {term}")
    assert status(site, f"{term} copy") == ("operators", False)

    site.run("term", "use", f"{term} next")
    page.goto(f"/periodos/fechas?periodo={term}+next")
    page.fill("#desde", "2031-03-03")
    page.fill("#hasta", "2031-05-30")
    page.click("Save dates")
    assert status(site, f"{term} next") == ("operators", False)
    assert "its requests are refused" in page.text("main")


def test_new_rooms_leave_the_status_alone(site, browse, term, tmp_path):
    (tmp_path / "rooms.csv").write_bytes(ROOMS)
    site.run("term", "open", f"{term} by command", "--rooms", tmp_path / "rooms.csv", "--yes")
    page = browse(f"/periodos?periodo={term}+by+command", language="en")
    page.upload("#archivo", Upload("rooms.csv", ROOMS + b"A-3,10\n"))
    page.submit()
    page.submit()
    assert status(site, f"{term} by command") is None
    page.goto(f"/periodos/reglas?periodo={term}+by+command")
    page.submit()
    assert status(site, f"{term} by command") == ("faculties", True)


@pytest.mark.parametrize(
    ("name", "label", "expected"),
    [
        ("draft_for_faculties", "Draft that faculties can book", ("faculties", False)),
        ("published", "Published", ("operators", True)),
        ("faculties", "Open to faculties", ("faculties", True)),
        ("everyone", "Open to everyone", ("everyone", True)),
    ],
)
def test_only_choosing_a_status_changes_it(site, browse, term, name, label, expected):
    page, outdated_page = (browse(f"/periodos/reglas?periodo={term}", language="en") for _ in range(2))
    page.check(f"[name=status][value={name}]")
    page.submit()
    assert status(site, term) == expected
    assert label in browse("/periodos", language="en").find("#terms tr", term).text()
    for each in (page, outdated_page):
        each.fill("#hours", "8-20")
        each.submit()
        assert (status(site, term), each.is_checked(f"[name=status][value={name}]")) == (expected, True)
    page.check("[name=status][value=draft]")
    page.submit()
    assert status(site, term) == ("operators", False)


def test_limits_are_folded_unless_one_is_wrong(browse, term, check_look):
    page = browse(f"/periodos/reglas?periodo={term}", language="en")
    assert page.count("#lecturer-limits:not([open]) #notice_hours") == 1
    check_look(page, "term-status")
    page.fill("#request_rooms", "Nowhere")
    page.submit()
    assert page.count("#lecturer-limits[open] .error") == 1


def test_term_use_names_a_mistake(site, term):
    def use(name):
        return aulario("term", "use", name, "--dir", site.cluster.directory)

    refused = use(term.lower())
    assert (refused.returncode, f"use {term}" in refused.stderr) == (1, True)
    assert "Import its rooms" in use("later").stderr
    assert "is not open; import its rooms" in site.run("request", "Optics", 1, 0, "--faculty", 1, code=1)
    assert use(term).stderr == ""


def test_zone_is_chosen_on_the_page_and_by_command(site, browse, term, check_look):
    page = browse(f"/periodos/fechas?periodo={term}", language="en")
    page.fill("#zona", "Bogotá")
    assert page.click("Save only the time zone").status == 400
    assert "such as America/Bogota" in page.text(".error")
    page.fill("#zona", "america/new york")
    page.click("Save only the time zone")
    assert "The time zone is America/New_York" in page.text("main")
    check_look(page, "time-zone")
    assert site.run("term", "zone") == "America/New_York\n"
    assert browse("/hoy", "faculty:1").post(page.url, {"zona": "UTC"}).status == 403

    site.run("term", "zone", "Asia/Tokyo")
    page.reload()
    assert (page.value("#zona"), page.count("#no-zone")) == ("Asia/Tokyo", 0)
    assert "Asia/Tokyo" in aulario("term", "rules", term, "--dir", site.cluster.directory).stderr
    assert "Europe/Madrid" in aulario("term", "zone", "Madrid", "--dir", site.cluster.directory).stderr


@pytest.mark.parametrize(("name", "example"), [("est", "America/New_York"), ("MST", "America/Denver")])
def test_abbreviation_without_daylight_saving_time_is_refused(site, name, example):
    result = aulario("term", "zone", name, "--dir", site.cluster.directory)
    assert result.returncode == 2
    assert example in result.stderr


def test_backup_reads_the_same_on_any_machine(site, term, tmp_path, monkeypatch):
    site.run("term", "dates", term, "2031-03-03", "2031-03-07")
    site.run("request", "Optics", 1, 0, "--faculty", 1, "--term", term, "--when", "Mo 8-10")
    site.run("term", "zone", "Asia/Kathmandu")
    site.run("backup", tmp_path / "backup")
    [booking] = site.rows("allocations", "--term", term)
    booked_at = datetime.fromtimestamp(booking["confirmed"] // 10**6, ZoneInfo("Asia/Kathmandu"))
    monkeypatch.setenv("TZ", "America/Los_Angeles")
    for log in (("--dir", site.cluster.directory), (tmp_path / "backup",)):
        assert f"{booked_at:%H:%M:%S}" in aulario("log", "tail", *log).stdout
        listing = aulario("allocations", *log, "--term", term, "--at", f"{booked_at:%Y-%m-%d %H:%M:%S}")
        assert ("Optics" in listing.stdout, "Asia/Kathmandu" in listing.stderr) == (True, True)
        calendar = aulario("room", "week", "--program", "Optics", "--term", term, "-o", "ics", "--dir", log[-1]).stdout
        assert "DTSTART:20310303T021500Z" in calendar  # 08:00 at UTC+05:45
    with open_log(tmp_path / "backup") as log:
        [meeting] = log.bookings(term=term)[0].meetings
    assert meeting.start.isoformat() == "2031-03-03T08:00:00+05:45"


def test_feeds_are_listed_with_dates_in_the_logged_zone(site, term):
    site.run("web", "calendar", "new", "A-1")
    dates = set()
    for zone in ("Pacific/Kiritimati", "Pacific/Pago_Pago"):  # 25 hours apart
        site.run("term", "zone", zone)
        dates.add(site.rows("web", "calendar", "list")[0]["created"])
    assert len(dates) == 2
