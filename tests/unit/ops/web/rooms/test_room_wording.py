"""How pages name several rooms, features with two spellings, and the time between terms."""

import re

import pytest

from ops.text.page_translations import get_page_translations
from ops.text.refusals import translate_refusal
from ops.text.translations import get_translations
from projections.rooms.commands import CorrectPlacements, OpenTerm, SetTermDates
from tests.unit.ops.log.year_campus import ASH, ELM, OAK, OPERATOR, YEAR, Campus
from tests.unit.ops.web.dated_site import Site
from tests.unit.ops.web.dated_site import set_clock as set_clock

MONDAY = "2030-10-07"


@pytest.fixture
def campus(set_clock):
    set_clock(f"{MONDAY} 09:00")
    return Campus()


def test_rooms_are_separated_by_commas(campus, tmp_path):
    campus.close("Fall", rooms=("Oak", "Ash"))
    assert "Oak, Ash are closed" in Site(campus, tmp_path).text("/registro")


@pytest.mark.parametrize(
    ("query", "expected"), [("", ("Projector", "")), ("&necesita=projector", ("projector", " checked"))]
)
def test_feature_has_one_filter(campus, tmp_path, query, expected):
    rooms = OAK._replace(labels=("Projector",)), ELM._replace(labels=("projector",)), ASH
    campus.send(OpenTerm, "Fall", rooms, OPERATOR)
    page = Site(campus, tmp_path).get(f"/aulas?fecha={MONDAY}{query}")
    assert re.findall(r'type="checkbox" name="necesita" value="(\w+)"( checked)?', page) == [expected]


def test_refused_undo_does_not_name_the_year(campus, tmp_path):
    closed = campus.close(YEAR)
    campus.send(CorrectPlacements, YEAR, OPERATOR, "done", reopens=("Oak",))
    text = Site(campus, tmp_path).get(f"/registro/{closed}/deshacer", 409)
    assert "the time between terms" in text and YEAR not in text


def test_servers_refusal_does_not_name_the_year(campus):
    campus.close(YEAR, "2030-12-23", "2030-12-23")
    campus.reserve("latin", 3, 0, term="Fall", accept=True)
    refusal = campus.do(SetTermDates("longer", "Fall", OPERATOR, "2030-09-02", "2030-12-27"))
    assert YEAR in refusal.reason
    text = translate_refusal(refusal.reason, get_page_translations("en", is_operator=True))
    assert text.endswith("(the time between terms)")


def test_only_commands_and_the_log_name_a_year():
    assert get_page_translations("en")("terms.settled", term=YEAR) == "The time between terms has these rooms."
    assert get_page_translations("es")("terms.settled", term=YEAR).startswith("El tiempo entre periodos")
    assert YEAR in get_page_translations("en")("log.what.TermClosed", term=YEAR)
    assert YEAR in get_translations("en")("terms.settled", term=YEAR)
