"""Who is a requester, and which routes answer one."""

import pytest

from ops.errors import USAGE
from tests.api.client import Api
from tests.api.page_routes import urls_of
from tests.web.client import URLENCODED, Client
from tests.web.requesters import ProxyClient, linked_requester, proxied_site
from tests.web.routes import PARAMETERS, all_routes, websocket_status

ALLOWED = {
    "GET /",
    "GET /sesion",
    "GET /ayuda",
    "GET /ayuda/{name:path}",
    "GET /aulas",
    "GET /aulas/semana",
    "GET /aulas/semana.ics",
    "GET /aulas/buscar",
    "GET /pedir/aula",
    "POST /pedir/aula",
    "GET /pedir/aula/espera",
    "GET /mi-semana",
    "GET /mi-semana.ics",
    "GET /mi-semana/anteriores",
    "GET /mi-semana/calendario",
    "POST /mi-semana/calendario",
    "GET /reunion",
    "GET /solicitudes",
    "GET /solicitudes/{number:int}",
    "POST /solicitudes/{number:int}/retirar",
    "POST /solicitudes/{number:int}/cancelar",
    "GET /api/requests",
    "PUT /api/faculties/{f}/requests/{id}",
    "PUT /api/faculties/{f}/requests/{id}/answer",
    "DELETE /api/faculties/{f}/requests/{id}",
}

WITHOUT_SESSION = {
    "GET /api/openapi.json",
    "GET /calendario/{code}.ics",
    "GET /chat/{name}/",
    "POST /chat/{name}/",
    "POST /chat/{name}/salir",
    "WEBSOCKET /chat/{name}/vivo",
    "GET /entrar",
    "GET /entrar/oidc",
    "GET /entrar/oidc/callback",
    "POST /entrar",
    "POST /idioma",
    "POST /salir",
    "GET /status",
    "GET /horario",
    "GET /horario/",
    "GET /horario/semana",
    "GET /horario/semana.ics",
    "GET /horario/buscar",
    "GET /horario/pantalla",
    "GET /horario/ayuda",
    "GET /horario/ayuda/{name:path}",
    "GET /horario/{rest:path}",
    "POST /horario/idioma",
    "GET /horario/guardado",
    "POST /horario/guardado",
}
"""The routes that are public or have their own secrets. They treat a requester like a stranger."""


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with proxied_site(tmp_path_factory.mktemp("c"), with_chat=True) as running:
        yield running


def test_only_the_known_routes_answer_a_requester(site, monkeypatch):
    routes, api = all_routes(site, monkeypatch), Api(site.cluster)
    token, stranger = api.token("requester", name="eva@example.edu"), Client(site.url)
    assert routes >= ALLOWED | WITHOUT_SESSION
    assert "WEBSOCKET /vivo" in routes

    def status_of(client, route):
        method, path = route.split()
        url = next(urls_of(path, PARAMETERS))
        if method == "WEBSOCKET":
            return websocket_status(client, url)
        if path.startswith("/api/"):
            return api.send(method, url, token=None if client is stranger else token).status
        form = {"Content-Type": URLENCODED}
        return client.request(method, url, b"facultad=1" if method == "POST" else None, form).status

    requester = linked_requester(site, "eva@example.edu")
    answering = {route for route in routes - WITHOUT_SESSION if status_of(requester, route) not in (403, 405)}
    assert answering == ALLOWED
    for route in sorted(WITHOUT_SESSION - {"POST /salir"}):
        assert status_of(requester, route) == status_of(stranger, route), route


@pytest.mark.parametrize("user", ["anyone@example.edu", "retired@example.edu", "keyless@example.edu"])
def test_a_proxy_user_without_a_usable_role_is_a_requester(site, user):
    page = ProxyClient(site, user)
    assert page.url.endswith("/mi-semana")
    assert page.get("/registro").status == 403


def test_a_listed_proxy_user_keeps_their_role(site):
    assert ProxyClient(site, "luis@example.edu").get("/registro").status == 200


def test_a_requesters_link_needs_an_account_name_and_a_similar_one_is_questioned(site):
    page = site.browse("/sistema/accesos", language="en")

    def create_link(name):
        page.fill("#nombre", name)
        page.check("[value=solicitante]")
        page.click("Create a link")
        return page.text("#nombre-error") if page.count("#nombre-error") else ""

    assert "must be an account name or address" in create_link("Inés Peña")
    assert create_link("ines.peña@example.edu") == ""
    assert create_link("Ines.Peña@example.edu") == ""  # the same person
    for similar in ("ines.pena@example.edu", "ines.peña", "inse.peña@example.edu"):
        assert "The lecturer ines.peña@example.edu already exists" in create_link(similar)
    assert create_link("inse.peña@example.edu") == ""  # asked twice
    assert create_link("pablo.mora@example.edu") == ""
    page.click(page.find("#lecturers a"))
    assert "Lecturer" in page.text("#people")


def test_only_an_operator_creates_a_requesters_token(site):
    fields = {"nombre": "olga@example.edu", "como": "requester"}
    assert ProxyClient(site, "luis@example.edu").post("/sistema/programas", fields).status == 403
    assert "aulario_" in ProxyClient(site, "registrar@example.edu").post("/sistema/programas", fields).text


def test_a_requesters_token_has_its_name_questioned_and_ends_when_the_person_is_removed(site):
    linked_requester(site, "tomas.rey@example.edu")
    page, api = site.browse("/sistema/programas", language="en"), Api(site.cluster)
    page.fill("#token-name", "tomas.rey")
    page.select("#permisos", "Lecturer")
    page.click("Create a token")
    assert "tomas.rey@example.edu already exists" in page.text("#token-name-error")
    page.click("Create a token")
    token = page.value("#token")
    assert api.call("GET", "/requests", token=token).status == 200
    page.goto("/sistema/accesos?persona=Tomas.Rey")
    page.click("Remove Tomas.Rey")
    assert api.call("GET", "/requests", token=token).status == 401


@pytest.mark.parametrize(
    "arguments",
    [
        ("web", "token", "new", "raul", "--as", "requester", "--as", "auditor:local"),
        ("web", "token", "new", "Raul Gil", "--as", "requester"),
        ("web", "link", "--as", "requester"),
        ("web", "link", "--as", "requester", "--name", "Raul Gil"),
        ("keys", "new", "requester"),
    ],
)
def test_a_requester_has_an_account_name_and_no_other_role_or_key(site, arguments):
    site.run(*arguments, code=USAGE)
