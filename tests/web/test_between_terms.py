"""Today and Import courses after the current term has ended."""

import pytest

from tests.web.two_terms import SETTINGS as SETTINGS
from tests.web.two_terms import open_term, site_with_two_terms


@pytest.fixture
def site(tmp_path):
    with site_with_two_terms(tmp_path) as site:
        site.run("term", "rules", "Spring", "--open-to", "everyone")
        yield site


def import_term(browse):
    return browse("/pedir/lista").text("select[name=periodo] option[selected]")


def test_today_shows_the_next_published_term_and_offers_to_make_it_current(site, browse, check_look):
    open_term(site, "Winter", "2027-01-11", "2027-01-15")
    site.run("term", "rules", "Winter", "--open-to", "operators")
    assert not browse("/hoy").count("#make-current")

    site.cluster.set_time("2027-01-06 09:00")
    check_look(browse("/hoy"), "today-between-terms")
    assert not browse("/hoy", "faculty:1").count("#make-current")
    page = browse("/hoy", language="en")
    assert page.text("#summary") == "Term Spring begins in 12 days, on January 18."
    assert site.cluster.active()["current_term"] is None
    page.click("Make Spring current")
    assert site.cluster.active()["current_term"] == "Spring"
    assert not browse("/hoy").count("#make-current")


def test_import_prefers_an_empty_draft_once_the_current_term_has_ended_and_never_offers_a_year(site, browse):
    open_term(site, "Summer", "2027-06-07", "2027-07-30")
    site.run("term", "rules", "Summer", "--open-to", "operators")
    site.run("room", "close", "Fir", "--on", "2027-01-05", "--reason", "paint", "--across-terms", "--yes")
    assert import_term(browse) == "Fall"
    site.cluster.set_time("2027-01-06 09:00")
    assert import_term(browse) == "Summer"
    site.run("term", "rules", "Summer", "--publish")
    assert import_term(browse) == "Spring"
    site.cluster.set_time("2027-08-02 09:00")
    assert sorted(browse("/pedir/lista").texts("select[name=periodo] option")) == ["Fall", "Spring", "Summer"]
    assert "Prepare the next term" in browse("/hoy", language="en").text("#summary")
