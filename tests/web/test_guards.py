"""Cross-site protection and handling of invalid input (R10, R11)."""

import threading
from collections.abc import Iterator
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import Browser

from tests.waiting import WITHIN_S
from tests.web.client import URLENCODED, Upload
from tests.web.site import Site, Visitor, new_context

BAD = ("", "9" * 10_000, "\x07\x1b[31m", "<script>document.title = 'taken over'</script>", '=HYPERLINK("x")', "-1")

SEND_BAD = """async (texts) => {
    const answers = [];
    for (const field of document.querySelectorAll("main :is(input, select, textarea)")) {
        for (const text of texts) {
            const form = new URLSearchParams(new FormData(field.form));
            form.set(field.name, text);
            const options = field.form.method === "post" ? { method: "POST", body: form } : {};
            const answer = await fetch(options.body ? field.form.action : `${field.form.action}?${form}`, options);
            const page = new DOMParser().parseFromString(await answer.text(), "text/html");
            answers.push([field.name, text, page.title, page.querySelector("main")?.textContent ?? ""]);
        }
    }
    return answers;
}"""
"""Submits each form once per field and text. Returns the field, the text, and the response's title and main text."""


class _OtherSite(BaseHTTPRequestHandler):
    """Serves a page that embeds Aulario in a frame and posts a form to it."""

    site_url = ""

    def do_GET(self) -> None:
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.end_headers()
        self.wfile.write(
            f'<iframe src="{self.site_url}/aulas"></iframe>'
            f'<form method="post" action="{self.site_url}/salir"><button>Win a prize</button></form>'.encode()
        )

    def log_message(self, *_: object) -> None:
        """Suppress request logging."""


@pytest.fixture
def other_site(site: Site) -> Iterator[str]:
    """Return the other site's URL. It is on this machine, but a browser treats it as another origin."""
    _OtherSite.site_url = site.url
    with HTTPServer(("127.0.0.1", 0), _OtherSite) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        yield f"http://localhost:{server.server_port}/"
        server.shutdown()
        thread.join()


def test_other_site_cannot_frame_pages_or_post_forms(site: Site, browser: Browser, other_site: str) -> None:
    context = new_context(browser, storage_state=site.signed_in)
    page = context.new_page()
    page.goto(other_site)
    assert "Aulario" not in page.frames[1].content()
    with page.expect_response("**/salir") as answer:
        page.get_by_role("button").click()
    assert answer.value.status == 403
    context.close()


@pytest.mark.parametrize(("host", "status"), [("evil.example", 400), ("", 400), ("localhost", 200), ("127.0.0.1", 200)])
def test_only_allowed_host_names_are_served(site: Site, host: str, status: int) -> None:
    """Checking the host name prevents DNS rebinding."""
    connection = HTTPConnection(urlsplit(site.url).netloc, timeout=WITHIN_S)
    connection.request("GET", "/entrar", headers={"Host": host})
    assert connection.getresponse().status == status
    connection.close()


def test_oversized_body_is_refused_with_a_message(browse):
    page = browse("/pedir")
    large_file = page.post("/idioma", {"to": Upload("rooms.csv", b"x" * 16_000_000)})
    many_fields = page.request("POST", "/idioma", b"to=x&" * 5_000, {"Content-Type": URLENCODED})
    for response in (large_file, many_fields):
        assert (response.status, "Demasiados datos" in response.text) == (413, True)


@pytest.mark.prove
def test_invalid_input_in_any_form_field_causes_no_server_error(visit: Visitor) -> None:
    """The forms are posted directly, which bypasses the browser's validation."""
    page = visit("/aulas")
    response_count = 0
    for path in ["/entrar", *(link.get_attribute("href") or "" for link in page.locator("nav a").all())]:
        page.goto(path)
        answers = page.evaluate(SEND_BAD, BAD)
        response_count += len(answers)
        for field, typed, title, text in answers:
            case = f"{path}, {field}, {typed[:20]!r}"
            assert title.endswith("· Aulario"), case
            assert "Error interno" not in text, case
    assert response_count > 5 * len(BAD), "there are forms"


@pytest.mark.parametrize("path", ["/registro?evento=0", "/registro?evento=x", f"/registro?evento={'9' * 5000}", "/x"])
def test_not_found_page_has_a_search_field(browse, path):
    page = browse(path)
    assert page.count("header input[type=search]") == 1
    assert ("no existe" if "evento" in path else "Página no encontrada") in page.text("h1")


@pytest.mark.parametrize(
    ("path", "content"),
    [("/pedir/lista", b"Course,Faculty,Seats,Hours\nLaw,1,20,Mo 8-9\n"), ("/periodos/lista", b"Room,Seats\nA-1,20\n")],
)
def test_preview_expires_when_newer_uploads_need_its_memory(browse, monkeypatch, path, content):
    page, fields = browse("/hoy"), {"periodo": "2031-1", "archivo": Upload("list.csv", content)}
    first, second = page.post(path, fields).url, page.post(path, fields).url
    assert (page.get(first).status, page.get(second).status) == (200, 200)
    monkeypatch.setattr("ops.web.actions.uploads.MEMORY_BYTES_MAX", len(content))
    newest = page.post(path, fields).url
    assert [page.get(url).status for url in (first, second, newest)] == [404, 404, 200]
