"""The university's sign-in with a real nginx, oauth2-proxy and OIDC provider, configured as in the manual."""

import os
from contextlib import closing
from pathlib import Path
from tempfile import TemporaryDirectory
from uuid import NAMESPACE_DNS, uuid5

import pytest
from playwright.sync_api import expect

from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import aulario
from tests.web.nginx import HOST, NOBODYS_GROUP, nginx
from tests.web.oauth2_proxy import oauth2_proxy
from tests.web.oidc_provider import oidc_provider
from tests.web.site import chromium_path, new_context, pages_of

SITE = f"https://{HOST}"
WEB = f"""
[web]
socket = "%s/web.sock"
hosts = ["{HOST}"]

[web.people]
"*" = ["requester"]
"ana@example.edu" = ["operator:local"]
"luis@example.edu" = ["faculty:1", "program:1/*"]
"""
ACCOUNTS = {
    "ana": {"sub": "6f1c2a7e", "email": "ana@example.edu"},
    "luis": {
        "sub": "55d04c1b",
        "email": "Luis@Example.edu",
        "groups": [str(uuid5(NAMESPACE_DNS, str(number))) for number in range(200)],
    },
    "eva": {"sub": "9a530d6e", "email": "eva@example.edu"},
    "guest": {"sub": "4b7f21aa", "email": "ana@example.org"},
}


@pytest.fixture(scope="module")
def mapped_browser(tmp_path_factory, browser):
    """Run the web server of a stopped cluster behind the proxies, and launch a browser that resolves their name."""
    directory = tmp_path_factory.mktemp("c")
    with (
        oidc_provider(ACCOUNTS) as issuer,
        oauth2_proxy(tmp_path_factory.mktemp("oidc"), issuer) as sign_in_port,
        TemporaryDirectory() as sockets,
    ):
        if os.geteuid() == 0:
            os.chown(sockets, -1, NOBODYS_GROUP)
        os.chmod(sockets, 0o750)
        assert aulario("init", "--dir", directory, "--base-port", find_free_base_port()).returncode == 0
        with (directory / "aulario.toml").open("a") as file:
            file.write(WEB % sockets)
        with (
            pages_of(directory),
            nginx(Path(sockets), sign_in_port) as proxy,
            closing(browser.browser_type.launch(executable_path=chromium_path(), args=[proxy.mapped])) as launched,
        ):
            yield launched


@pytest.fixture
def page(mapped_browser):
    with closing(new_context(mapped_browser, locale="en", ignore_https_errors=True, base_url=SITE)) as context:
        yield context.new_page()


def sign_in(page, name):
    """Choose an account on the provider's page, and return the status of the page that follows."""
    with page.expect_navigation() as navigation:
        page.get_by_role("link", name=name).click()
    return navigation.value.status


def test_user_returns_to_the_requested_page_with_their_address_and_role(page):
    page.goto("/periodos?periodo=2031-1&x=a%26b")
    with page.expect_websocket() as updates:
        assert sign_in(page, "ana") == 200
    updates.value.wait_for_event("framereceived")
    assert page.url == f"{SITE}/periodos?periodo=2031-1&x=a%26b"
    expect(page.locator(".who .name")).to_have_text("ana@example.edu")
    expect(page.locator("#archivo")).to_be_visible()  # for operators
    page.get_by_role("button", name="Español").click()
    expect(page.locator("html")).to_have_attribute("lang", "es")


def test_user_with_many_groups_and_capitals_in_the_address_gets_their_role(page):
    page.goto("/pedir/lista")
    assert sign_in(page, "luis") == 200
    assert sum(len(cookie["value"]) for cookie in page.context.cookies(SITE)) > 16_000
    expect(page.locator("#archivo")).to_be_visible()  # for coordinators


def test_sign_in_succeeds_although_another_tab_has_started_one(page):
    page.goto("/aulas")
    page.context.new_page().goto("/hoy")
    assert sign_in(page, "ana") == 200


def test_address_of_another_domain_is_refused(page):
    page.goto("/aulas")
    assert sign_in(page, "guest") == 403


def test_unlisted_user_is_a_requester_whatever_the_browser_claims(page):
    page.set_extra_http_headers({"X-Auth-Request-Email": "ana@example.edu", "X-Remote-User": "ana@example.edu"})
    page.goto("/")
    assert sign_in(page, "eva") == 200
    expect(page.locator(".who .name")).to_have_text("eva@example.edu")
    assert page.goto("/aulas").status == 200
    assert page.goto("/registro").status == 403  # a reader could see it
