"""Students see an imported section without a room once, however often the registrar tries to find it one."""

import pytest
from icalendar import Calendar

from tests.process.running_cluster import aulario, find_free_base_port
from tests.web.in_process import in_process_cluster
from tests.web.site import Site

TERM, TODAY = "2026-2", "2026-10-13"
PATHS = "/horario/semana?grupo=Huge+A", "/horario/semana.ics?grupo=Huge+A", "/horario/buscar?q=huge"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    assert aulario("init", "--dir", directory, "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    with (directory / "aulario.toml").open("a") as file:
        file.write("\n[web]\npublic_timetable = true\n")
    (directory / "rooms.csv").write_text("Room,Seats\nOak,60\n")
    with in_process_cluster(directory, settings={"AULARIO_NOW": f"{TODAY} 10:00"}) as cluster:
        site = Site(cluster)
        site.run("term", "open", TERM, "--rooms", directory / "rooms.csv", "--yes")
        site.run("term", "dates", TERM, "2026-10-05", "2026-11-13")
        site.run("term", "use", TERM)
        yield site


def import_list(site, path, rows, *options):
    path.write_text("Course,Section,Students,Hours\n" + rows)
    site.run("import", path, "--faculty", 1, "--yes", *options, code=1)
    site.wait_for_newest_event()


def test_denied_section_stays_the_same_for_visitors_until_it_is_dismissed(site, tmp_path):
    visitor = site.browse("/horario", language="en", signed_in=False)
    site.run("request", "Large", 1, 0, "--faculty", 1, "--when", "Th 14-16", "--seats", 50)
    import_list(site, tmp_path / "list.csv", "Huge,A,50,Mo Th 14-16\n", "--whole-term")
    before = [visitor.get(path) for path in PATHS]
    events = Calendar.from_ical(before[1].content).walk("VEVENT")
    assert f"{events[0].start:%F}" < TODAY < f"{events[-1].start:%F}"
    import_list(site, tmp_path / "list.csv", "Huge,A,51,Mo Th 14-16\n")
    attempt = "request", "Huge", 1, 0, "--faculty", 1, "--group", "A", "--when", "Mo Th 14-16", "--seats", 51
    site.run(*attempt, "--new", code=1)
    site.wait_for_newest_event()
    after = [visitor.get(path) for path in PATHS]
    assert [reply.text for reply in after] == [reply.text for reply in before]
    assert after[1].headers["ETag"] == before[1].headers["ETag"]
    site.run("dismiss", "Huge A", "--reason", "online")
    site.wait_for_newest_event()
    visitor.goto(PATHS[0])
    assert set(visitor.texts(".entry em")) == {"No longer listed"}
    events = Calendar.from_ical(visitor.get(PATHS[1]).content).walk("VEVENT")
    assert {event.get("STATUS") for event in events} == {"CANCELLED"}


def test_staff_get_no_dead_links_for_a_course_without_a_room(site, tmp_path):
    import_list(site, tmp_path / "list.csv", "Vast,A,900,Fr 14-16\n", "--list", "other")
    page = site.browse("/aulas/semana?programa=Vast", language="en")
    assert "No room" in page.text(".entry")
    assert [link for link in page.find_all("main a") if page.get(link["href"]).status != 200] == []
