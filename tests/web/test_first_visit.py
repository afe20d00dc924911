"""Pages of a new cluster, in which no other test has booked."""

from tests.api.client import Api
from tests.api.writing import Writer
from tests.web.client import Upload
from tests.web.in_process import in_process_cluster
from tests.web.site import Site

SUNDAY = "2026-10-11"


def test_first_steps_lead_from_a_trial_booking_to_a_full_calendar(tmp_path):
    with in_process_cluster(tmp_path, settings={"AULARIO_NOW": SUNDAY}) as cluster:
        page = Site(cluster).browse("/hoy", language="en")
        rooms = page.click("Download example rooms as CSV")
        courses = page.click("Download example courses as CSV")

        page.click("Import rooms")
        page.upload("#archivo", Upload(rooms.filename, rooms.content))
        page.submit()
        page.submit()
        assert page.texts("main .main") == ["Set term dates"]

        page.click(page.find('.day-grid a[href*="aula=A-101"][href*="desde=14:00"]'))
        page.fill("First day", "2026-08-03")
        page.fill("Last day", "2026-11-28")
        page.submit()
        assert (page.text("h1"), page.value("#fecha")) == ("Book A-101", SUNDAY)
        page.fill("#titulo", "Trial")
        page.select("#facultad", "1")
        page.submit()

        page.goto("/hoy")
        page.click("Import courses")
        page.upload("#archivo", Upload(courses.filename, courses.content))
        page.submit()
        assert "All 73 sections get a room" in page.text("#progress")
        assert not page.count(".warning")
        page.submit()

        page.click("Show the calendar")
        assert page.text("h1") == "Monday, October 12"
        assert page.count(".day-grid .is-weekly") == courses.text.count(",Mon")
        page.goto("/hoy")
        assert page.texts("#first-steps .count") == ["✓", "✓", "✓", "4"]  # the term is still a draft
        page.click(page.find("#first-steps .main"))
        page.check("Open to faculties")
        page.submit()
        page.goto("/hoy")
        assert not page.count("#first-steps")
        assert not page.count("#tour")


def test_unused_initial_term_is_not_listed_after_another_is_chosen(tmp_path):
    with in_process_cluster(tmp_path) as cluster:
        site = Site(cluster)
        site.run("term", "dates", "next", "2040-01-09", "2040-04-27")
        assert cluster.config.term in site.browse("/periodos").texts("#terms a")
        site.run("term", "use", "next")
        assert cluster.config.term not in site.browse("/periodos").texts("#terms a")


def test_initial_term_can_be_named_after_another_is_chosen(tmp_path):
    with in_process_cluster(tmp_path) as cluster:
        site, term = Site(cluster), cluster.config.term
        site.run("term", "use", "next")
        site.run("term", "rules", term)
        assert site.rows("room", "list", "--term", term, "--when", "Mo 8-10")
        for path in ("/hoy", "/aulas", "/solicitudes", "/periodos/reglas", "/periodos/fechas"):
            assert site.browse(f"{path}?periodo={term}").response.status == 200, path
        assert site.browse(f"/pedir?periodo={term}").value("#periodo") == term
        reply = Writer(Api(cluster), term).send_list([{"faculty": 1, "program": "Botany", "hours": "Tu 8-10"}])
        assert reply["counts"] == {"ACCEPTED": 1}
