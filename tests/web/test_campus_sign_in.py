"""Sign-in through the university's proxy, which alone may identify users (R8)."""

import os
import ssl
from base64 import b64encode
from collections.abc import Iterator
from contextlib import closing, suppress
from http.client import HTTPResponse, HTTPSConnection
from http.cookies import SimpleCookie
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from urllib.parse import urlencode

import pytest
from playwright.sync_api import Browser, Error, Page, expect

from nodes.keys.principals import Principal
from nodes.rooms.principals import faculty
from ops.chat.bootstrap import create_and_allow_keys, ensure_chat_directory
from ops.cluster.sign_in_codes import create_sign_in_code
from ops.config.directory import config_in_force
from ops.config.web_address import web_base_url
from ops.lab.scratch_directory import find_free_base_port
from ops.web.authentication import UserSessions
from tests.process.running_cluster import aulario
from tests.web.nginx import HOST, NOBODYS_GROUP, Addresses, nginx
from tests.web.site import chromium_path, new_context, pages_of

WEB = f"""
[web]
socket = "%s/web.sock"
hosts = ["{HOST}"]
public_timetable = true

[web.people]
"luis@example.edu" = ["faculty:1"]
"rita@example.edu" = ["auditor:local"]
"ana@example.edu" = ["operator:local", "user:ana"]
"jose\u0301" = ["operator:local"]
"""

SEND_LIST = """async (length) => {
    const rows = Array.from({ length: 400 }, (_, i) => `${101 + i},classroom,${"x".repeat(length)}`);
    const body = new FormData();
    body.set("periodo", "2031-1");
    body.set("archivo", new File([["room,type,notes", ...rows].join("\\n")], "rooms.csv"));
    const answer = await fetch("/periodos/lista", { method: "POST", body });
    const page = new DOMParser().parseFromString(await answer.text(), "text/html");
    return [answer.status, page.querySelector("h1").textContent];
}"""
"""Uploads a room list with notes of the given length. Returns the response's status and heading."""


@pytest.fixture(scope="module")
def socket_directory() -> Iterator[Path]:
    """Create a directory that belongs to the proxy's group."""
    with TemporaryDirectory() as path:
        if os.geteuid() == 0:
            os.chown(path, -1, NOBODYS_GROUP)
        os.chmod(path, 0o750)
        yield Path(path)


@pytest.fixture(scope="module")
def directory(tmp_path_factory: pytest.TempPathFactory, socket_directory: Path) -> Iterator[Path]:
    """Run the web server of a stopped cluster and messenger."""
    cluster_directory = tmp_path_factory.mktemp("c")
    assert aulario("init", "--dir", cluster_directory, "--base-port", find_free_base_port()).returncode == 0
    with (cluster_directory / "aulario.toml").open("a") as file:
        file.write(WEB % socket_directory)
    messenger = config_in_force(ensure_chat_directory(config_in_force(cluster_directory), cluster_directory))
    create_and_allow_keys(messenger.keys, [Principal("user", "ana"), Principal("user", "luis@example.edu")])
    with pages_of(cluster_directory):
        yield cluster_directory


@pytest.fixture(scope="module")
def proxy(directory: Path, socket_directory: Path) -> Iterator[Addresses]:
    """Run nginx with the configurations in docs/nginx."""
    with nginx(socket_directory) as ports:
        yield ports


@pytest.fixture(scope="module")
def mapped_browser(browser: Browser, proxy: Addresses) -> Iterator[Browser]:
    """Launch a browser that resolves the proxy's host name."""
    with closing(browser.browser_type.launch(executable_path=chromium_path(), args=[proxy.mapped])) as launched:
        yield launched


@pytest.fixture
def visitor(mapped_browser: Browser) -> Iterator[Browser]:
    """Close each test's pages, which would keep polling."""
    yield mapped_browser
    for context in mapped_browser.contexts:
        context.close()


def get(port: int, path: str, headers: dict[str, str], form: str | None = None) -> tuple[HTTPResponse, bytes]:
    """Send a request to a proxy without a browser, and return the response and its body. A `form` is posted."""
    if form is not None:
        headers = {"Origin": f"https://{HOST}", "Content-Type": "application/x-www-form-urlencoded", **headers}
    with closing(HTTPSConnection("127.0.0.1", port, context=ssl._create_unverified_context())) as connection:
        connection.request("GET" if form is None else "POST", path, form, {"Host": HOST, **headers})
        response = connection.getresponse()
        return response, response.read()


def visit(browser: Browser, url: str, name: str | None, **options: Any) -> Page:
    """Open the rooms page through the proxy as user `name`, or signed out if `name` is None."""
    context = new_context(browser, locale="es-CO", ignore_https_errors=True, base_url=url, **options)
    if name is not None:
        cookies = {"known": "yes", "name": name}
        context.add_cookies([{"name": key, "value": value, "url": url} for key, value in cookies.items()])
    page = context.new_page()
    page.goto("/aulas")
    return page


@pytest.fixture(params=["https", "http", "https with a port"])
def url(request: pytest.FixtureRequest, proxy: Addresses) -> str:
    """Return each URL under which the proxy serves the pages."""
    return {"https": f"https://{HOST}", "http": f"http://{HOST}"}.get(request.param) or proxy.url(proxy.service)


def test_pages_work_at_every_address_of_the_proxy(visitor: Browser, url: str, directory: Path) -> None:
    """Redirects keep the address, and WebSockets share the page's session."""
    page = visit(visitor, url, "")
    assert page.url == f"{url}/entrar?to=/aulas"
    page.locator("#code").fill(create_sign_in_code(directory))
    with page.expect_websocket() as news:
        page.locator("#code").press("Enter")
        page.wait_for_url(f"{url}/aulas")
    news.value.wait_for_event("framereceived")
    (session,) = (cookie for cookie in page.context.cookies() if cookie["name"].startswith("aulario-"))
    assert session["secure"] == url.startswith("https")

    answer = page.goto("/periodos/")
    assert answer is not None and answer.request.redirected_from is not None
    redirect = answer.request.redirected_from.response()
    assert redirect is not None and redirect.headers["location"] == "/periodos"
    page.evaluate("""() => {
        const form = document.querySelector("main form");
        form.action = "/periodos/cerrar";
        form.enctype = "application/x-www-form-urlencoded";
        form.submit();
    }""")
    page.wait_for_url(f"{url}/periodos/cerrar?*")


def test_proxy_user_is_identified_until_the_proxy_session_ends(visitor: Browser) -> None:
    page = visit(visitor, f"https://{HOST}", "luis@example.edu")
    expect(page.locator(".who .name")).to_have_text("luis@example.edu")
    expect(page.get_by_role("button", name="Salir")).to_have_count(0)
    page.goto("/sistema")
    page.context.clear_cookies()
    expect(page.locator("body")).to_have_text("who are you?")  # an open page redirects by itself


def test_proxy_sign_in_also_signs_in_to_the_chat(visitor: Browser) -> None:
    """The chat user has the same name, unless the configuration maps it to another."""
    luis = visit(visitor, f"https://{HOST}", "luis@example.edu")
    luis.get_by_role("link", name="Mensajes").click()
    expect(luis.locator(".who.own")).to_contain_text("luis@example.edu · usuario")
    expect(luis.get_by_role("button", name="Salir")).to_have_count(0)
    ana = visit(visitor, f"https://{HOST}", "ana@example.edu")
    ana.get_by_role("link", name="Mensajes").click()
    ana.get_by_role("link", name="Abrir la página de ana").click()
    expect(ana.locator(".who.own")).to_contain_text("ana · usuario")
    ana.goto("/chat/luis@example.edu/")
    expect(ana.locator("#sign-in")).to_be_visible()
    rita = visit(visitor, f"https://{HOST}", "rita@example.edu")
    expect(rita.get_by_role("link", name="Mensajes")).to_have_count(0)
    rita.goto("/mensajes")
    expect(rita.locator("main")).to_contain_text("Todavía no tiene cuenta de mensajería")


def test_proxy_user_without_a_role_gets_the_timetable_and_learns_whom_to_ask(visitor: Browser) -> None:
    page = visit(visitor, f"https://{HOST}", "eva@example.edu")
    assert page.url == f"https://{HOST}/horario?rol=no"
    with page.expect_navigation():
        page.locator("#no-role a").click()
    expect(page.locator("#problem")).to_contain_text("pida acceso a un operador")
    expect(page.locator("#sign-in")).to_have_count(0)
    page.get_by_role("link", name="Ver el horario").click()
    page.wait_for_url(f"https://{HOST}/horario")


def test_calendar_feeds_pass_both_proxies_without_sign_in(proxy: Addresses) -> None:
    for port in (proxy.service, proxy.passwords):
        response, body = get(port, "/calendario/unknown.ics", {})
        assert (response.status, body) == (404, b"This calendar does not exist or was revoked.")


def test_the_api_passes_both_proxies_without_sign_in(proxy: Addresses) -> None:
    for port in (proxy.service, proxy.passwords):
        response, _ = get(port, "/api/rooms", {"X-Remote-User": "ana"})
        assert (response.status, response.headers["www-authenticate"]) == (401, "Bearer")


def test_public_timetable_passes_both_proxies_and_opens_no_other_page(visitor: Browser, proxy: Addresses) -> None:
    claims = {"X-Remote-User": "ana@example.edu"}
    for port in (proxy.service, proxy.passwords):
        page = new_context(visitor, locale="es-CO", ignore_https_errors=True, extra_http_headers=claims).new_page()
        replies: dict[str, int] = {}
        page.on("response", lambda response, replies=replies: replies.update({response.url: response.status}))
        page.goto(f"{proxy.url(port)}/horario")
        page.get_by_role("button", name="English").click()
        page.get_by_role("link", name="Week", exact=True).click()
        expect(page.locator("h1")).to_have_text("Weekly schedule")
        assert all("/horario" in url and status < 400 for url, status in replies.items()), replies
        # nginx matches the last two paths with the block of the timetable, but forwards them as they are.
        for path in ("/aulas", "/horarios", "/horario/..%2Faulas", "/solicitudes/..%2Fhorario", "/x/..%2Fhorario/"):
            response, _ = get(port, path, claims)
            assert response.status in (302, 303, 401), path


def test_identity_headers_sent_by_the_browser_are_ignored(visitor: Browser, proxy: Addresses, directory: Path) -> None:
    claims = {
        "Authorization": f"Basic {b64encode(b'ana@example.edu:x').decode()}",
        "X-Remote-User": "ana@example.edu",
    }
    page = visit(visitor, f"https://{HOST}", None, extra_http_headers=claims)
    expect(page.locator("body")).to_have_text("who are you?")
    page = visit(visitor, f"https://{HOST}", "luis@example.edu", extra_http_headers=claims)
    expect(page.locator(".who .name")).to_have_text("luis@example.edu")
    with suppress(Error):  # a browser with windows would ask for another password, and does not get this far
        page = visit(visitor, proxy.url(proxy.passwords), None, extra_http_headers=claims)
        expect(page.locator("body")).to_contain_text("401")
    page = visit(visitor, web_base_url(config_in_force(directory)), None, extra_http_headers=claims)
    assert "/entrar" in page.url


@pytest.mark.parametrize("encoding", ["utf-8", "latin-1"])
def test_user_name_with_an_accent_is_recognized(visitor: Browser, proxy: Addresses, encoding: str) -> None:
    headers = {"Authorization": f"Basic {b64encode('josé:secret'.encode(encoding)).decode()}"}
    page = visit(visitor, proxy.url(proxy.passwords), None, extra_http_headers=headers)
    expect(page.locator(".who .name")).to_have_text("josé")
    page.goto("/periodos")
    expect(page.locator("#archivo")).to_be_visible()  # for operators


def test_proxy_allows_uploads_and_urls_up_to_the_web_servers_limits(visitor: Browser) -> None:
    page = visit(visitor, f"https://{HOST}", "ana@example.edu")
    page.goto("/periodos?" + f"x={'x' * 10_000}&" * 4)
    page.get_by_role("button", name="English").click()
    expect(page.locator("html")).to_have_attribute("lang", "en")
    assert page.evaluate(SEND_LIST, 30_000) == [200, "400 rooms for term 2031-1"]
    status, heading = page.evaluate(SEND_LIST, 45_000)
    assert (status, "Too much data" in heading) == (413, True)


@pytest.mark.parametrize(
    ("fields", "location", "cookie"),
    [
        ({"language": "x" * 70_000, "to": "/horario"}, "/horario", None),
        ({"language": "en", "to": "/horario?" + "é" * 12_000}, "/", "en"),
        ({"language": "en", "to": "/horario?" + "x" * 40_000}, "/horario?" + "x" * 40_000, "en"),
    ],
    ids=["unknown language", "overlong address", "long address"],
)
def test_response_to_the_public_language_form_fits_the_proxys_buffer(
    proxy: Addresses, fields, location, cookie
) -> None:
    for port in (proxy.service, proxy.passwords):
        response, _ = get(port, "/horario/idioma", {}, urlencode(fields))
        assert (response.status, response.headers["Location"]) == (303, location)
        cookies = SimpleCookie("; ".join(response.headers.get_all("Set-Cookie", [])))
        assert getattr(cookies.get("aulario-language"), "value", None) == cookie


def test_redirect_that_exceeds_the_proxys_buffer_is_refused(proxy: Addresses) -> None:
    """The redirect to the path without a slash quotes the address, which triples its length."""
    response, body = get(
        proxy.service, "/aulas/?" + f"x={'<' * 10_000}&" * 3, {"Cookie": "known=yes; name=ana@example.edu"}
    )
    assert (response.status, body) == (414, b"the address is too long; go back and shorten it")


def test_large_form_that_is_refused_unread_is_no_failure_for_the_proxy(proxy: Addresses) -> None:
    for path, status in (("/pedir/lista", 403), ("/horario/idioma", 413), ("/api/rooms", 405)):
        response, _ = get(proxy.service, path, {"Cookie": "known=yes; name=rita@example.edu"}, "x" * 15_000_000)
        assert response.status == status


def test_configured_users_get_their_principals_and_other_users_get_none(directory: Path) -> None:
    people = UserSessions(config_in_force(directory), directory)
    luis = people.user_for_proxy_name("luis@example.edu")
    assert (luis.may_act_as(faculty(1)), luis.may_act_as(faculty(2))) == (True, False)
    assert people.user_for_proxy_name("eva@example.edu").identities == ()
    assert people.user_for_proxy_name("Luis@Example.edu").identities == luis.identities
    assert people.user_for_proxy_name("José").identities == ()  # another account in a password file


@pytest.mark.parametrize(
    ("web", "message"),
    [
        ('socket = "127.0.0.1:80"', "web.socket: must be the path of a Unix socket"),
        ('people = {ana = ["operador:ana"]}', "web.people.ana: 'operador:ana' is not a principal"),
    ],
)
def test_invalid_web_settings_are_refused_at_startup(tmp_path: Path, web: str, message: str) -> None:
    (tmp_path / "aulario.toml").write_text(f"base_port = {find_free_base_port()}\n[web]\n{web}\n")
    refused = aulario("web", "--dir", tmp_path)
    assert (refused.returncode, message in refused.stderr) == (2, True), refused.stderr
