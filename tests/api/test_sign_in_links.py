"""The page on which operators create and revoke sign-in links."""

import re

import pytest

from tests.api.browser import LINKS, Browser


@pytest.fixture
def operator(api):
    return Browser(api, "operator:local")


def faculties_offered(browser):
    form = browser.page("/pedir/lista")
    select = re.search(r'<select id="facultad".*?</select>', form, re.DOTALL)
    return re.findall(r'<option value="(\d+)"', select[0]) if select else []


def test_each_role_books_for_its_faculties_and_only_operators_create_links(operator, term):
    invited_operator = operator.invite(f"{term} Ana", "operador")
    coordinator = invited_operator.invite(f"{term} Luis", "coordinador", 2)
    reader = operator.invite(f"{term} Eva", "lector")
    assert [faculties_offered(browser) for browser in (invited_operator, reader)] == [["1", "2"], []]
    assert "1" not in faculties_offered(coordinator)
    assert f"{term} Luis" in coordinator.page("/hoy")
    assert "Max-Age=2592000" in coordinator.cookie and "Max-Age=43200" in operator.cookie
    assert operator.link("/sistema", "People") == LINKS
    for browser in (coordinator, reader):
        assert browser.link("/sistema", "People") is None
        assert browser.get(LINKS).status == 403
        assert browser.post(LINKS, nombre="Mallory", rol="operador").status == 403


def test_revoked_link_ends_its_session_and_no_other(operator, term):
    first, second = (operator.invite(f"{term} <{name}>", "coordinador", 1) for name in ("Ana", "Luis"))
    page = operator.link(LINKS, f"{term} &lt;Ana&gt;")
    [link_id] = re.findall(rf'value="(\w+)" aria-label="Revoke: {term} &lt;Ana&gt;"', operator.page(page))
    assert second.post(LINKS, revoca=link_id).status == 403
    assert operator.post(LINKS, revoca=link_id).status == 303
    assert (first.get("/sesion").status, second.get("/sesion").status) == (303, 204)
    assert link_id not in operator.page(page)


def test_coordinator_cannot_create_a_token_that_would_outlast_the_link(api, operator, term):
    coordinator = operator.invite(term, "coordinador", 1)
    assert coordinator.post("/sistema/programas", nombre=term, como=["faculty:1"]).status == 403
    assert api.tokens.named(term) is None


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"nombre": " ", "rol": "lector"}, "Enter a name"),
        ({"nombre": "x" * 81, "rol": "lector"}, "Enter a name"),
        ({"nombre": "Ana", "rol": "coordinador"}, "Choose the coordinator"),
        ({"nombre": "Ana", "rol": "coordinador", "facultad": "99"}, "Choose the coordinator"),
        ({"nombre": "Ana", "rol": "operador", "facultad": "1"}, "Only a coordinator is limited"),
    ],
)
def test_invalid_form_names_the_problem_and_creates_no_link(api, operator, fields, message):
    before = operator.page(LINKS).count("<tr>")
    reply = operator.post(LINKS, **fields)
    assert (reply.status, message in reply.content.decode()) == (400, True)
    assert operator.page(LINKS).count("<tr>") == before
