"""A cluster on a machine that uses UTC, before and after someone chooses its time zone."""

import pytest
from playwright.sync_api import expect

from tests.process.running_cluster import aulario, find_free_base_port, wait_for
from tests.time_zones import NO_ZONE
from tests.web.in_process import in_process_cluster
from tests.web.site import Site, new_context

DATES = "term", "dates", "T", "2030-02-04", "2030-05-31"


@pytest.fixture
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c")
    assert aulario("init", "--dir", directory, "--faculties", 1, "--base-port", find_free_base_port()).returncode == 0
    with (directory / "aulario.toml").open("a") as file:
        file.write("\n[web]\npublic_timetable = true\n")
    with in_process_cluster(directory, settings=NO_ZONE | {"AULARIO_TERM": "T"}) as cluster:
        yield Site(cluster)


def is_zone_reported(site):
    [status] = site.rows("status")
    return any(cause["code"] == "no_time_zone" for cause in status["diagnosis"]["causes"])


def test_dates_wait_for_a_zone_and_the_browsers_is_suggested(site, browser, browse, check_look):
    assert not is_zone_reported(site)
    assert "--zone" in site.run(*DATES, code=1)
    site.run(*DATES[:-1], "2030-01-01", "--zone", "Asia/Tokyo", code=1)
    rules = "term", "rules", "T", "--lock-past", "--dir", site.cluster.directory
    assert "no time_zone" in aulario(*rules).stderr
    assert is_zone_reported(site)

    form = browse("/periodos/fechas?periodo=T", language="en")
    refusal = form.post(form.url, {"desde": "2030-02-04", "hasta": "2030-05-31", "zona": ""})
    assert (refusal.status, "dates need a time zone" in refusal.text) == (400, True)
    assert site.rows("term", "dates", "T")[0]["first"] is None
    check_look(browse("/hoy"), "missing-zone")
    feed_url = site.run("web", "calendar", "new", "B01-C01").strip()
    calendars = feed_url, "/horario/semana.ics?aula=B01-C01"
    assert [form.get(url).status for url in calendars] == [409, 409]

    with new_context(browser, timezone_id="Europe/Madrid", storage_state=site.signed_in) as context:
        page = context.new_page()
        for path in ("/hoy", "/periodos/fechas?periodo=T", "/periodos/reglas?periodo=T"):
            page.goto(site.url + path)
            page.click("#no-zone a")
            expect(page.locator("#zona")).to_have_value("Europe/Madrid")
        page.goto(site.url + "/pedir/aula?periodo=T&fecha=2030-03-04")
        expect(page.locator("#zona")).to_have_value("Europe/Madrid")
        page.fill("#desde", "2030-02-04")
        page.fill("#hasta", "2030-05-31")
        with page.expect_navigation():
            page.click("#dates button")
    assert site.run("term", "zone") == "Europe/Madrid\n"
    assert site.rows("term", "dates", "T")[0]["first"] == "2030-02-04"
    wait_for(lambda: not is_zone_reported(site), "both servers to have the zone")
    assert form.get(feed_url).status == 200
    assert "time_zone" not in aulario(*rules).stderr
