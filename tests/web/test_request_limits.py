"""One limit covers the parameters of every route, and no cache keeps long texts from requests."""

import gc
import json
import tracemalloc
from html import unescape
from urllib.parse import parse_qs, quote, urlsplit

import pytest

from ops.cluster.sign_in_codes import create_sign_in_code
from ops.web.api.app import ENDPOINTS
from ops.web.request_limits import PARAMETER_CHARS_MAX
from tests.api.page_routes import PARAMETER, routes_of
from tests.unit.rooms.spring_campus import TODAY
from tests.web.public_site import DAY, PublicSite, campus_with

LONGEST = "x" * PARAMETER_CHARS_MAX
TOO_LONG = LONGEST + "x"
PUBLIC_PARAMETERS = {
    "/horario": ("q", "aula", "edificio", "puestos", "necesita", "desde", "hasta", "pagina", "periodo", "fecha"),
    "/horario/buscar": ("q", "de", "grupo"),
    "/horario/pantalla": ("aula", "edificio", "idioma"),
    "/horario/semana": ("aula", "programa", "grupo"),
    "/horario/semana.ics": ("aula", "programa", "grupo"),
    "/entrar": ("to",),
}


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    monkeypatch.setenv("AULARIO_NOW", f"{TODAY} 09:00")


@pytest.fixture
def site(tmp_path):
    return PublicSite(campus_with("Zebra", 3), tmp_path)


def public_urls(value):
    return [f"{path}?fecha={DAY}&{name}={value}" for path, names in PUBLIC_PARAMETERS.items() for name in names]


def test_every_page_names_the_parameter_that_is_too_long(site):
    for method, path in routes_of(site.parts):
        reply = site.send(f"{PARAMETER.sub('1', path)}?q=a&periodo={TOO_LONG}", method)
        assert reply.status == 414, path
        assert "“periodo” is longer than 10,000 characters" in unescape(reply.text)
        assert LONGEST not in reply.text


def test_every_api_route_names_the_parameter_that_is_too_long(site):
    for endpoint in ENDPOINTS:
        reply = site.send(f"/api{PARAMETER.sub('1', endpoint.path)}?term={TOO_LONG}", endpoint.method)
        problem = json.loads(reply.text)
        assert (reply.status, problem["field"]) == (414, "term"), endpoint.path
        assert problem["detail"] == "the parameter term is longer than 10,000 characters; shorten it"


@pytest.mark.parametrize(
    ("url", "headers", "status", "cause"),
    [
        (f"/horario/ayuda/{LONGEST}", {}, 414, "address is longer than 10,000"),
        (f"/api/terms/{LONGEST}/sections", {}, 414, "address is longer than 10,000"),
        ("/horario?" + "necesita=x&" * 6_000, {}, 414, "address is longer than 64,000"),
        (f"/horario?{TOO_LONG}=x", {}, 414, "is longer than 10,000"),
        ("/horario", {"accept-language": TOO_LONG}, 431, "accept-language"),
        ("/horario", {"cookie": f"a=b; aulario-language={TOO_LONG}"}, 431, "aulario-language"),
        ("/api/rooms", {"authorization": TOO_LONG}, 431, "header authorization"),
        ("/horario", {"authorization": TOO_LONG, "cookie": f"other={TOO_LONG}", "x-groups": TOO_LONG}, 200, "Algebra"),
        (f"/horario?necesita={'é' * PARAMETER_CHARS_MAX}", {}, 200, "é" * 100),
    ],
    ids=["path", "API path", "many", "name", "header", "cookie", "token", "unread headers", "characters, not bytes"],
)
def test_limit_applies_to_whatever_is_read(site, url, headers, status, cause):
    reply = site.send(url if "?" in url else f"{url}?fecha={DAY}", **headers)
    assert (reply.status, cause in reply.text) == (status, True)


def test_sign_in_page_accepts_the_redirect_from_any_address(site):
    timetable = "/aulas/semana?" + "&".join(f"grupo={quote('مقدمة في الفيزياء ' * 3)}{n}~2035-2~1" for n in range(20))
    for address, target in ((timetable, timetable), (f"/aulas?q={LONGEST}", "/")):
        location = site.send(address).location
        assert parse_qs(urlsplit(location).query)["to"] == [target]
        assert site.send(location).status == 200


def test_longest_number_is_no_server_error(site, tmp_path):
    digits = "9" * PARAMETER_CHARS_MAX
    for url in public_urls(digits):
        assert site.send(url).status < 500, url[:50]
    cookie = f"aulario-http={site.people.sign_in(create_sign_in_code(tmp_path))}"
    assert site.send(f"/solicitudes/{digits[:5_000]}", cookie=cookie).status == 404


def test_day_grid_does_not_repeat_a_long_filter_in_every_link(site):
    page = site.send(f"/horario?fecha={DAY}&edificio=A&puestos={LONGEST}&necesita=a&necesita=b").text
    assert page.count("edificio=A&amp;puestos=xxx") > 10 and page.count("necesita=a&amp;necesita=b") > 10
    assert page.count(LONGEST) <= 2, "only its field and the language form have the whole text"


def test_malformed_referer_is_no_server_error(site):
    assert site.send("/hoy", "POST", referer="//[").location == "/entrar?to=/&enviado=no"
    assert site.send("/horario/buscar", "POST", referer="//[").status == 405


def test_longest_parameters_are_not_kept_in_memory(site):
    def visit(number):
        for url in public_urls(f"{number}{LONGEST[1:]}"):
            site.send(url)
        return tracemalloc.get_traced_memory()[0]

    visit(0)  # compiles the templates
    gc.disable()  # the web process collects only after hundreds of requests
    tracemalloc.start()
    try:
        first_bytes, *later_bytes = map(visit, range(1, 7))
    finally:
        tracemalloc.stop()
        gc.enable()
    assert later_bytes[-1] - first_bytes < len(later_bytes) * PARAMETER_CHARS_MAX, "a text was kept from each visit"
