"""The built-in sign-in with OpenID Connect, against a certified provider."""

import re
import shutil
import time
from contextlib import ExitStack, closing, contextmanager
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from urllib.parse import urlencode, urlsplit

import httpx2
import pytest
from playwright.sync_api import expect
from websockets.exceptions import ConnectionClosed

from nodes.config.web_interfaces import WebInterfaceConfig
from nodes.keys.principals import Principal
from nodes.replication.status_client import fetch_status
from ops.chat.bootstrap import create_and_allow_keys, ensure_chat_directory
from ops.cluster.grants.files import GrantFiles
from ops.cluster.session_key import SESSION_KEY_FILE, read_session_key
from ops.cluster.sign_in_codes import create_sign_in_code
from ops.config.directory import config_in_force
from ops.config.web_address import local_web_interface
from ops.errors import REFUSED
from ops.lab.scratch_directory import find_free_base_port
from ops.web.authentication.oidc import job, provider, sessions
from ops.web.live.grant_log import FollowedGrantLog
from ops.web.sessions import LOAD_ANEW
from tests.api.page_routes import urls_of
from tests.process.running_cluster import WITHIN_S, aulario, wait_for
from tests.web.certified_provider import CLIENT_SECRET, certified_provider, claims_of, sign_in_with_browser
from tests.web.client import URLENCODED, Client
from tests.web.in_process import in_process_cluster, web_server
from tests.web.requesters import OPERATOR, ProxyClient, ask, init_with_proxy, linked_requester, open_term
from tests.web.routes import PARAMETERS, all_routes, identifying_headers, open_websocket, websocket_status
from tests.web.site import Site

TABLE = """"talker@example.edu" = ["user:talker"]
"chatter@example.edu" = ["user:chatter"]

[web.oidc]
issuer = "{issuer}"
client_id = "aulario"
url = "{url}"
domains = ["Example.edu"]
requester_claims = {{ groups = "lecturers" }}
"""
LECTURER = {"groups": ["library", "lecturers"]}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("oidc") / "c"
    with TemporaryDirectory() as sockets, ExitStack() as stack:
        init_with_proxy(directory, f"{sockets}/web.sock")
        config = config_in_force(directory)
        chat = config_in_force(ensure_chat_directory(config, directory))
        chat_names = "talker", "chatter", "student@example.edu", "linked@example.edu"
        create_and_allow_keys(chat.keys, [Principal("user", name) for name in chat_names])
        running = Site(stack.enter_context(in_process_cluster(directory)))
        open_term(running)
        # For a browser, localhost and 127.0.0.1 are different sites.
        issuer = f"http://localhost:{find_free_base_port(1)}"
        stack.enter_context(certified_provider(directory.parent, issuer, running.url))
        with (directory / "aulario.toml").open("a") as file:
            file.write(TABLE.format(issuer=issuer, url=running.url))
        (directory / "oidc").mkdir()
        (directory / "oidc/client-secret").write_text(f"\ufeff{CLIENT_SECRET}\r\n")
        assert f"redirect URL: {running.url}/entrar/oidc/callback" in running.run("web", "oidc")
        wait_for(lambda: running.browse("/entrar", signed_in=False).count("#oidc"), "the settings to apply")
        yield running


def authenticate(site, name, to="/", edit_request=str, **claims):
    """Sign in at the provider. Return a client with the attempt's cookie, and the callback that it has yet to open."""
    page = Client(site.url, "en")
    with httpx2.Client(verify=False, trust_env=False, timeout=WITHIN_S) as http:
        start = http.get(f"{site.url}/entrar/oidc", params={"to": to})
        page.cookies.update(start.cookies)
        form = http.get(edit_request(start.headers["Location"]), follow_redirects=True)
        answer = http.get(form.url, params={"claims": claims_of(name, **claims)})
        return page, http.send(answer.next_request).headers["Location"]


def sign_in(site, name, to="/", **claims):
    page, callback = authenticate(site, name, to, **claims)
    page.goto(callback)
    return page


def is_signed_in(page):
    return page.get("/sesion").status == 204


def live_updates_path(page):
    return f"/vivo?from={page.find('body')['data-place']}"


def assert_stream_ends(stream):
    with pytest.raises(ConnectionClosed, match=str(LOAD_ANEW)):
        wait_for(lambda: not stream.recv(WITHIN_S), "the end of the stream")


def can_chat(page, name="talker"):
    return 'id="sign-in"' not in page.get(f"/chat/{name}/").text


def last_seq(site):
    return site.cluster.active()["seq"]


def warnings(site):
    return [item["message"] for item in site.rows("status")[0]["diagnosis"]["causes"] if "oidc" in item["code"]]


@contextmanager
def provider_faults(site, faults):
    url = f"{config_in_force(site.cluster.directory).web.oidc.issuer}/faults"
    httpx2.get(url, params=faults, trust_env=False, timeout=WITHIN_S)
    try:
        yield
    finally:
        httpx2.get(url, trust_env=False, timeout=WITHIN_S)


def wait_for_reload(site):
    """Ask the web interface for its status, before which it reads its settings."""
    wait_for(lambda: fetch_status(local_web_interface(site.cluster.config).http), "the web interface's status")


@contextmanager
def edited(site, file, pattern, replacement):
    """Edit a file of the cluster for the duration of a block, or delete it if `replacement` is None."""
    path = site.cluster.directory / file
    original = path.read_text()
    if replacement is None:
        path.unlink()
    else:
        path.write_text(re.sub(pattern, replacement, original))
    try:
        wait_for_reload(site)
        yield
    finally:
        path.write_text(original)
        wait_for_reload(site)


@pytest.fixture
def without_default_role(site):
    """Remove the entry that makes every user of the proxy a requester."""
    with edited(site, "aulario.toml", r'"\*" = .*\n', ""):
        yield


@pytest.fixture
def other_site(site, tmp_path):
    """Run a second web interface, as on another machine: it shares the log and the session key, but not `web/`."""
    shutil.copytree(site.cluster.directory / "oidc", tmp_path / "oidc")
    port = find_free_base_port(2)
    interface = WebInterfaceConfig("b", f"http://127.0.0.1:{port + 1}", port, None, is_required=True)
    with web_server(tmp_path, config_in_force(site.cluster.directory), interface):
        wait_for(lambda: (fetch_status(interface.http) or {}).get("ready"), "a ready interface")
        yield SimpleNamespace(url=interface.url)


def copy_session(page, site):
    """Return a client that has a copy of a page's session cookie, for this site."""
    [cookie] = [value for value in page.cookies.values() if value.startswith(sessions.COOKIE_PREFIX)]
    client = Client(site.url, "en")
    client.cookies[f"aulario-{urlsplit(site.url).port}"] = cookie
    return client


def test_lecturer_returns_to_the_page_and_needs_a_password_after_signing_out(site, visit):
    page = visit("/aulas/semana?aula=A-1&fecha=2026-08-26", signed_in=False)
    visit.check_look(page, "sign-in-oidc")
    sign_in_with_browser(page, "Eva", **LECTURER)
    assert page.url == f"{site.url}/aulas/semana?aula=A-1&fecha=2026-08-26"
    expect(page.locator(".who .name")).to_have_text("eva@example.edu")
    [cookie] = page.context.cookies(f"{site.url}/entrar/oidc/callback")
    assert cookie["httpOnly"]
    copy = Client(site.url)
    copy.cookies[cookie["name"]] = cookie["value"]
    assert is_signed_in(copy)

    page.get_by_role("button", name="Salir").click()
    page.locator("#oidc").click()
    expect(page.locator("[name=claims]")).to_be_visible()
    assert not is_signed_in(copy)


def test_student_lands_on_the_timetable_and_can_learn_why(site, visit):
    page = visit("/registro", signed_in=False)
    sign_in_with_browser(page, "student")
    expect(page.locator(".day-grid")).to_be_visible()
    page.locator("#no-role a").click()
    expect(page.locator("#problem")).to_contain_text("student@example.edu, pero esta cuenta no tiene ningún rol")
    expect(page.get_by_role("button", name="Salir")).to_be_visible()
    page.locator("#claims summary").click()
    expect(page.locator("#claims")).to_contain_text("email: student@example.edu")
    visit.check_look(page, "sign-in-no-role")
    page.get_by_text("Ver el horario").click()
    page.wait_for_url(f"{site.url}/horario")


@pytest.mark.usefixtures("without_default_role")
def test_refusal_behind_the_proxy_leads_to_the_messenger_and_the_timetable(site, visit):
    page = ProxyClient(site, "chatter@example.edu", "/registro", "es")
    assert [link["href"] for link in page.find_all("main a")] == ["/chat/chatter/", "/horario"]
    shown = visit("/entrar", signed_in=False)  # a browser cannot use the proxy's socket
    shown.route("**/entrar", lambda route: route.fulfill(body=page.response.content, content_type="text/html"))
    shown.reload()
    expect(shown.locator("h1")).to_have_text("Sin acceso")
    visit.check_look(shown, "no-access")
    assert page.goto("/mensajes").url == f"{site.url}/chat/chatter/"


def test_link_signs_in_although_its_form_is_folded(site, visit):
    expect(visit(site.new_link(), signed_in=False).locator(".who")).to_be_visible()


@pytest.mark.parametrize(
    ("claims", "cause"),
    [
        ({"token_overrides": {"nonce": "other"}}, "nonce"),
        ({"token_overrides": {"iss": "https://other.example"}}, "not possible at the moment"),
        ({"token_overrides": {"aud": "other", "azp": "aulario"}}, "'aud'"),
        ({"token_overrides": {"exp": 1_000_000_000}}, "not possible at the moment"),
        ({"wrong_key": True}, "not possible at the moment"),
        ({"email": "eva@notexample.edu"}, "Use an address at example.edu"),
        ({"email": "\N{KELVIN SIGN}im@example.edu"}, "web.oidc.account_claim"),
        ({"email_verified": False}, "web.oidc.allow_unverified_email"),
        ({"email_verified": None}, "web.oidc.allow_unverified_email"),
        ({"token_overrides": {"email": "not-in-userinfo@example.edu"}}, "has not verified"),
        ({"error": "access_denied"}, "access_denied"),
    ],
)
def test_faulty_token_or_address_is_refused(visit, claims, cause):
    page = visit("/entrar", language="en", signed_in=False)
    assert sign_in_with_browser(page, "faulty", **LECTURER, **claims).status == 403
    assert cause in page.locator("#problem").inner_text()
    assert "/entrar" in page.goto("/sesion").url


@pytest.mark.parametrize(
    ("claims", "cause"),
    [
        ({"shared_key": True}, "HS512 is not accepted"),
        ({"wrong_key": True}, "publishes the key"),
        ({"token_overrides": {"exp": 1_000_000_000}}, "check the clocks"),
        ({"token_overrides": {"nbf": 4_000_000_000}}, "check the clocks"),
    ],
)
def test_unverifiable_token_fails_the_job_until_someone_signs_in(site, monkeypatch, claims, cause):
    monkeypatch.setattr(job, "RECHECK_S", 0)  # the provider passes that check
    assert not is_signed_in(sign_in(site, "unverified", **LECTURER, **claims))
    assert cause in warnings(site)[0]
    assert is_signed_in(sign_in(site, "verified", **LECTURER))
    assert warnings(site) == []


def test_secret_that_only_a_sign_in_finds_expired_keeps_the_job_failing(site, monkeypatch):
    monkeypatch.setattr(job, "RECHECK_S", 0)
    with provider_faults(site, {"expired_secret": 1, "client_auth": "post"}):
        assert sign_in(site, "expired", **LECTURER).response.status == 502
        assert "sign in to verify it" in site.run("web", "oidc")
        assert "the provider rejected the client" in warnings(site)[0]
    assert is_signed_in(sign_in(site, "renewed", **LECTURER))
    assert warnings(site) == []


def test_visitor_cannot_make_the_job_fail(site):
    assert is_signed_in(sign_in(site, "before", **LECTURER))
    page = sign_in(site, "visitor", edit_request=lambda url: url.replace("nonce=", "nonce=x"))
    assert "nonce" in page.text("#problem")
    page = sign_in(site, "visitor", without_token=True)
    assert "no ID token" in page.text("#problem")
    for replacement in ("code=x", "other=", "error="):
        page, callback = authenticate(site, "visitor")
        assert page.goto(callback.replace("code=", replacement)).status == 403
    assert warnings(site) == []


@pytest.mark.parametrize("faults", [{"client_auth": "post"}, {"client_auth": "unencoded"}, {"unusable_keys": 1}])
def test_lecturer_signs_in_despite_the_providers_quirks(site, faults):
    with provider_faults(site, faults):
        assert is_signed_in(sign_in(site, "patient", **LECTURER))
        site.run("web", "oidc")


def test_failing_user_info_blocks_only_incomplete_tokens(site):
    site.run("people", "add", "complete@example.edu", "--as", "auditor")
    address = {"email": "complete@example.edu", "email_verified": True}
    with provider_faults(site, {"/me": 401}):
        assert is_signed_in(sign_in(site, "complete", token_overrides=address))
        assert warnings(site) == []
        assert sign_in(site, "complete").response.status == 502
    assert re.search("lacks email, email_verified.*/me responded with status 401", warnings(site)[0])


def test_warning_ends_when_the_provider_recovers(site, monkeypatch):
    assert is_signed_in(sign_in(site, "before", **LECTURER))
    monkeypatch.setattr(job, "RECHECK_S", 0.2)
    with provider_faults(site, {"/jwks": 503}):
        assert site.browse("/entrar/oidc", signed_in=False).response.status == 502
        assert "status 503" in warnings(site)[0]
    wait_for(lambda: not warnings(site), "the end of the warning")


def test_person_sees_their_claims_and_the_log_explains_the_missing_role(site, caplog):
    page = sign_in(site, "curious", groups=["<b>former</b> lecturers"], token_overrides={"address": {"city": "Tunja"}})
    page.click("Do you teach or book rooms?")
    assert {"groups: <b>former</b> lecturers", "address.city: Tunja"} <= set(page.texts("#claims p"))
    assert site.browse("/entrar", signed_in=False).count("#claims") == 0
    assert "groups is '<b>former</b> lecturers', but web.oidc.requester_claims needs one of ['lec" in caplog.text
    assert "address.city" in caplog.text and "Tunja" not in caplog.text
    assert "email_verified: false" in sign_in(site, "curious", email_verified=False).texts("#claims p")


def test_google_asks_for_an_account_after_signing_out(site, monkeypatch):
    monkeypatch.setattr(provider, "GOOGLE_ISSUER", config_in_force(site.cluster.directory).web.oidc.issuer)
    page = sign_in(site, "leaving", **LECTURER)
    page.post("/salir", {})
    response = httpx2.get(f"{site.url}/entrar/oidc", cookies=page.cookies, trust_env=False, timeout=WITHIN_S)
    assert response.next_request.url.params["prompt"] == "select_account"


def test_callback_needs_its_own_state_and_browser_and_works_once(site):
    page, callback = authenticate(site, "once", **LECTURER)
    other, _ = authenticate(site, "other", **LECTURER)
    assert page.goto(callback.replace("state=", "state=x")).status == 403
    assert other.goto(callback).status == 403
    assert not is_signed_in(page) and not is_signed_in(other)

    other.cookies = dict(page.cookies)
    assert page.goto(callback).status == 200 and is_signed_in(page)
    assert page.goto(callback).status == 403 and "already used" in page.text("#problem")
    assert other.goto(callback).status == 403 and "invalid_grant" in other.text("#problem")
    assert not is_signed_in(other)


@pytest.mark.parametrize("target", ["https://other.example/x", "//other.example/x", "/\\other.example/x"])
def test_return_address_on_another_site_is_ignored(site, target):
    assert sign_in(site, "returning", target, **LECTURER).url == sign_in(site, "returning", **LECTURER).url


def test_first_change_binds_the_subject_until_an_operator_clears_it(site):
    first = sign_in(site, "reassigned", **LECTURER)
    second = sign_in(site, "reassigned", sub="successor", **LECTURER)
    booking = ask(first, "Study", "Thesis defense")
    assert "Thesis defense" in linked_requester(site, "Reassigned@example.edu").get(booking).text
    assert is_signed_in(first) and not is_signed_in(second)
    assert "another university account" in sign_in(site, "reassigned", sub="successor").text("#problem")

    site.run("people", "unbind", "reassigned@example.edu")
    assert not is_signed_in(first)
    assert is_signed_in(sign_in(site, "reassigned", sub="successor", **LECTURER))


def test_operator_is_bound_at_sign_in_and_acts_without_a_key(site):
    site.run("people", "add", "dean@example.edu", "--as", "operator")
    page = sign_in(site, "dean", "/sistema/accesos")
    assert page.response.status == 200
    assert sign_in(site, "dean", sub="successor").response.status == 403
    page.goto(f"/pedir?{urlencode({'programa': 'Council', 'salones': 1, 'facultad': 1})}")
    page.submit()
    assert [row["person"] for row in site.rows("replay") if row["program"] == "Council"] == ["dean@example.edu"]


@pytest.mark.usefixtures("without_default_role")
def test_instructor_becomes_a_requester(site, tmp_path):
    pages = sign_in(site, "teacher"), ProxyClient(site, "Teacher@Example.edu")
    assert not any(map(is_signed_in, pages))
    (tmp_path / "list.csv").write_text("faculty,program,hours,accounts\n2,Optics,TU 08:00-10:00,teacher@example.edu\n")
    site.run("import", tmp_path / "list.csv", "--yes", "--force")
    for page in pages:
        assert is_signed_in(page) and page.get("/registro").status == 403
        assert "Optics" in page.goto("/mi-semana").text


@pytest.mark.parametrize("open_to", ["faculties", None])
def test_instructor_sees_a_published_term_in_which_lecturers_cannot_book(site, tmp_path, open_to):
    term, name = f"Term {open_to}", f"reader-{open_to}".lower()
    (tmp_path / "rooms.csv").write_text("room,seats\nA-1,30\n")
    site.run("term", "open", term, "--rooms", tmp_path / "rooms.csv", "--yes")
    site.run("term", "dates", term, "2027-01-11", "2027-04-30")
    if open_to:
        site.run("term", "rules", term, "--open-to", open_to)
    when = "Mo 8-9" if open_to else "Tu 8-9"
    site.run(
        "request", "Optics", 1, 0, "--faculty", 1, "--term", term, "--when", when, "--account", f"{name}@example.edu"
    )
    page = sign_in(site, name, "/mi-semana")
    page.click(page.find("#next"))
    assert "Optics" in page.text("h1") and "Cancel" not in page.texts("main button")
    page.goto("/mi-semana")
    page.click("Add to my calendar")
    assert page.count("main a[href^=webcal]") == 1


@pytest.mark.parametrize(
    ("account", "is_outside"), [("ada@exmaple.edu", True), ("ada@my-example.edu", True), ("ada@example.edu", False)]
)
def test_address_outside_the_domains_gets_a_warning(site, tmp_path, account, is_outside):
    warning = f"{account} is outside the university's domains (example.edu)"
    booking = "--faculty", 1, "--account", account
    for command in (
        ("people", "add", account, "--as", "lecturer"),
        ("request", "Logic", 1, 0, *booking, "--when", "Fr 8-9", "--transaction-id", account),
        ("change", account, *booking, "--seats", 9),
    ):
        result = aulario(*command, "--dir", site.cluster.directory)
        assert result.returncode == 0 and (warning in " ".join(result.stderr.split())) == is_outside, command
    assert (warning in site.browse(f"/sistema/accesos?persona={account}", language="en").text("main")) == is_outside

    (tmp_path / "list.csv").write_text(f"faculty,program,hours,accounts\n2,Of {account},Fr 9-10,{account}\n")
    result = aulario("import", tmp_path / "list.csv", "--yes", "--force", "--dir", site.cluster.directory)
    assert ("outside the university's domains" in " ".join((result.stdout + result.stderr).split())) == is_outside
    page = site.browse(f"/solicitudes/{site.rows('explain', account)[0]['number']}/cambiar", language="en")
    page.fill("[name=cuentas]", f"other.{account}")
    page.submit()
    assert (warning in page.text("main")) == is_outside


def test_instructor_whose_only_class_was_denied_is_a_requester(site):
    site.run("request", "Zoology", 900, 0, "--faculty", 1, "--account", "denied@example.edu", code=REFUSED)
    assert is_signed_in(sign_in(site, "denied"))


def test_coordinator_manages_the_tokens_that_they_created_behind_a_proxy(site):
    site.run("people", "add", "moved@example.edu", "--as", "faculty:1")
    ProxyClient(site, "Moved@Example.edu").post("/sistema/programas", {"nombre": "nightly", "como": "faculty:1"})
    page = sign_in(site, "moved", "/sistema/programas")
    assert "nightly" in page.text("#tokens")
    page.post("/sistema/programas", {"revoca": "nightly"})
    assert "nightly" not in site.run("web", "token", "list")


@pytest.mark.parametrize("way", ["oidc", "proxy"])
def test_roles_and_removal_apply_to_the_next_page_and_end_streams(site, way):
    account = f"{way}@example.edu"
    page = sign_in(site, way, **LECTURER) if way == "oidc" else ProxyClient(site, account.upper())
    assert page.get("/registro").status == 403
    site.run("people", "add", account, "--as", "faculty:1")
    assert page.goto("/registro").status == 200

    with open_websocket(page, live_updates_path(page)) as stream:
        stream.recv(WITHIN_S)
        site.run("people", "remove", account)
        assert not is_signed_in(page)
        assert_stream_ends(stream)
    assert "was removed" in sign_in(site, way, **LECTURER).text("#problem")
    assert "was removed" in ProxyClient(site, account).text("#problem")

    site.run("people", "add", account, "--as", "auditor")
    assert is_signed_in(page) == (way == "proxy")
    assert is_signed_in(sign_in(site, way))


def test_chat_identity_gives_no_room_page_and_ends_with_a_removal(site):
    assert not can_chat(sign_in(site, "student"), "student@example.edu")
    by_oidc, by_proxy, by_link = sign_in(site, "talker"), ProxyClient(site, "talker@example.edu"), Client(site.url)
    by_link.sign_in(f"/chat/talker/#{create_sign_in_code(site.cluster.directory, 'user:talker', expires=False)}")
    pages = by_oidc, by_proxy, by_link
    assert all(map(can_chat, pages)) and not is_signed_in(by_oidc)
    site.run("people", "remove", "talker@example.edu")
    wait_for(lambda: not any(map(can_chat, pages)), "the removal")  # chat pages do not ask the primary
    site.run("people", "add", "talker@example.edu", "--as", "requester")
    wait_for(lambda: can_chat(by_proxy), "the new role")
    assert not can_chat(by_oidc) and not can_chat(by_link)


def test_accounts_wait_until_the_log_with_the_removals_is_read(site, monkeypatch):
    pages = sign_in(site, "early", **LECTURER), ProxyClient(site, "early@example.edu"), site.browse("/")
    monkeypatch.setattr(FollowedGrantLog, "is_complete", lambda _: False)
    assert [page.get("/sesion").status for page in pages] == [503, 503, 204]


def comparable_answer(client, method, path):
    """Return a route's response, without the parts that may differ between two requests of a visitor."""
    if method == "WEBSOCKET":
        return websocket_status(client, path)
    headers = {**identifying_headers(client), "Origin": client._site_url, "Content-Type": URLENCODED}
    with closing(client._connect(urlsplit(client._site_url).netloc)) as connection:  # a client would follow redirects
        connection.request(method, path, headers=headers)
        response = connection.getresponse()
        body = response.read()
    if path.startswith("/entrar"):  # these have the explanation, or a random state
        return response.status
    # The position, the warning of an outdated log, and the time may change.
    varying = rb'data-place="[^"]*"|<div class="note warning" role="status">.*?</div>\n?|\d\d:\d\d(:\d\d)?'
    return response.status, response.headers.get("Location"), re.sub(varying, b"", body)


@pytest.mark.usefixtures("without_default_role")
def test_every_route_treats_a_user_without_a_role_as_a_visitor(site, monkeypatch):
    users = {
        "no role, with OpenID Connect": sign_in(site, "student"),
        "no role, behind the proxy": ProxyClient(site, "unlisted@example.edu"),
        "a role without a key": ProxyClient(site, "keyless@example.edu"),
        "an unknown faculty": ProxyClient(site, "retired@example.edu"),
        "only the messenger, with OpenID Connect": sign_in(site, "chatter"),
        "only the messenger, behind the proxy": ProxyClient(site, "chatter@example.edu"),
    }
    assert [can_chat(client, "chatter") for client in users.values()] == [False] * 4 + [True] * 2
    assert all("ask an Aulario operator" in client.goto("/entrar").text for client in users.values())
    visitor, operator = Client(site.url, "en"), ProxyClient(site, OPERATOR)
    stream_path = live_updates_path(operator)  # without a position, the stream is closed for everyone
    assert websocket_status(operator, stream_path) == 101

    routes = all_routes(site, monkeypatch)
    assert routes > {"GET /registro", "POST /pedir", "WEBSOCKET /vivo", "GET /api/requests", "GET /mensajes"}
    routes |= {route.replace("GET", "HEAD", 1) for route in routes}
    for route in [*sorted(routes - {"POST /salir"}), "POST /salir"]:
        method, pattern = route.split()
        path = stream_path if pattern == "/vivo" else next(urls_of(pattern, PARAMETERS))
        expected = comparable_answer(visitor, method, path)
        for name, client in users.items():
            assert comparable_answer(client, method, path) == expected, f"{route}: {name}"


def test_sign_out_ends_the_accounts_sessions_and_streams_on_every_machine(site, other_site):
    site.run("people", "add", "linked@example.edu", "--as", "auditor")
    page, phone, colleague = sign_in(site, "linked"), sign_in(site, "linked"), sign_in(site, "colleague", **LECTURER)
    code = create_sign_in_code(site.cluster.directory, "user:linked@example.edu", expires=False)
    messenger = Client(site.url)
    messenger.sign_in(f"/chat/linked@example.edu/#{code}")
    copy = copy_session(page, other_site)
    copy.goto("/registro")
    with open_websocket(copy, live_updates_path(copy)) as stream:
        stream.recv(WITHIN_S)
        page.click("Sign out")
        assert "other servers" not in page.text("main")
        assert not is_signed_in(copy) and not is_signed_in(phone)
        assert_stream_ends(stream)
    assert is_signed_in(colleague) and can_chat(messenger, "linked@example.edu")
    assert "linked@example.edu signed out" in site.browse("/registro", language="en").text("main")

    for url in (site.url, other_site.url):
        page, callback = authenticate(site, "linked")
        browser = Client(url)
        browser.cookies = page.cookies
        browser.goto(callback.replace(site.url, url))
        assert is_signed_in(copy_session(browser, site)) and is_signed_in(copy_session(browser, other_site))
        browser.post("/salir", {})
    assert not is_signed_in(copy)


@pytest.mark.parametrize("failing_method", ["send_change", "is_complete"])
def test_sign_out_during_an_outage_reaches_the_other_machine_afterwards(site, other_site, failing_method):
    page = sign_in(site, failing_method, **LECTURER)
    near, far = copy_session(page, site), copy_session(page, other_site)
    method = getattr(FollowedGrantLog, failing_method)

    def fail_on_first_machine(log, *arguments, **options):
        return log._machine_name == "b" and method(log, *arguments, **options)

    with pytest.MonkeyPatch.context() as patch:  # no primary replies, or the log is still being read
        patch.setattr(FollowedGrantLog, failing_method, fail_on_first_machine)
        assert "The other servers will end the session" in page.post("/salir", {}).text
        assert not is_signed_in(near) and is_signed_in(far)
    wait_for(lambda: not is_signed_in(far), "the forwarded sign-out")
    wait_for(lambda: not GrantFiles(site.cluster.directory).sign_outs(), "the removal of its file")
    assert is_signed_in(sign_in(site, failing_method, **LECTURER))


def test_sign_out_of_the_next_holder_of_an_address_ends_no_other_session(site):
    site.run("people", "add", "inherited@example.edu", "--as", "auditor")
    successor = sign_in(site, "inherited", "/entrar", sub="successor")  # this page does not bind the account
    holder = sign_in(site, "inherited")
    successor.post("/salir", {})
    assert is_signed_in(holder)


def test_session_that_ended_without_a_role_stays_ended_when_the_role_returns(site, other_site):
    line = '"returning@example.edu" = ["auditor:local"]\n'
    with edited(site, "aulario.toml", '"talker@', f'{line}"talker@'):
        page = sign_in(site, "returning", "/registro")
        assert is_signed_in(page)
    assert not is_signed_in(page)
    copy = copy_session(page, other_site)
    page.post("/salir", {})
    site.run("people", "add", "returning@example.edu", "--as", "auditor")
    assert not is_signed_in(copy)


@pytest.mark.parametrize("count", [10, pytest.param(2_000, marks=[pytest.mark.prove, pytest.mark.timeout(1_200)])])
def test_students_sign_ins_and_sign_outs_log_no_event(site, count):
    before = last_seq(site)
    for number in range(count):
        page = sign_in(site, f"student{number}")
        page.click(page.find("#no-role a"))
        assert f"signed in as student{number}@example.edu" in page.text("#problem")
        page.click("Sign out")
    assert is_signed_in(sign_in(site, "looking", **LECTURER))
    assert last_seq(site) == before


def test_session_lasts_twelve_hours(site, monkeypatch):
    page = sign_in(site, "late", **LECTURER)
    monkeypatch.setattr(sessions, "time", SimpleNamespace(time=lambda: time.time() + 11.9 * 3600))
    assert is_signed_in(page)
    monkeypatch.setattr(sessions, "time", SimpleNamespace(time=lambda: time.time() + 12 * 3600))
    assert not is_signed_in(page)


def test_edited_claim_rules_end_sessions_and_apply_without_a_restart(site):
    page = sign_in(site, "edited", **LECTURER)
    with edited(site, "aulario.toml", r"\Z", 'allow_unverified_email = true\nrequired_claims = {groups = ["staff"]}'):
        assert not is_signed_in(page)
        assert "web.oidc.required_claims" in sign_in(site, "edited", **LECTURER).text("#problem")
        assert is_signed_in(sign_in(site, "edited", groups=["staff", "lecturers"], email_verified=False))


@pytest.mark.parametrize(
    ("file", "pattern", "replacement", "cause"),
    [
        ("aulario.toml", r"localhost:\d+", lambda _: f"localhost:{find_free_base_port(1)}", "could not connect to"),
        ("aulario.toml", r"localhost:\d+", r"\g<0>/realm", "responded with status 404"),
        ("aulario.toml", r"localhost:\d+", r"\g<0>/", "correct web.oidc.issuer"),
        ("oidc/client-secret", "Qx8", "old", "the provider rejected the client"),
        ("oidc/client-secret", "", None, "save the client secret there"),
        (SESSION_KEY_FILE, '".*"', '""', "is not a valid key file"),
    ],
)
def test_only_command_and_status_name_the_cause_and_links_still_work(site, file, pattern, replacement, cause):
    with edited(site, file, pattern, replacement):
        page = sign_in(site, "unlucky") if "rejected" in cause else site.browse("/entrar/oidc", signed_in=False)
        assert page.response.status == 502 and cause not in page.text("#problem")
        check = aulario("web", "oidc", "--dir", site.cluster.directory)
        assert check.returncode != 0 and cause in " ".join(check.stderr.split())
        assert cause in warnings(site)[0]
        assert is_signed_in(site.browse("/sistema", "auditor:local"))
    assert warnings(site) == []
    assert is_signed_in(sign_in(site, "lucky", **LECTURER))


def test_backup_has_the_settings_but_no_secret_and_restore_creates_another_key(site, tmp_path):
    key = read_session_key(site.cluster.directory)
    site.run("backup", tmp_path / "backup")
    contents = b"".join(path.read_bytes() for path in tmp_path.rglob("*") if path.is_file())
    assert key.secret.encode() not in contents and CLIENT_SECRET.encode() not in contents
    restored = tmp_path / "restored"
    assert "oidc/client-secret  the client secret" in aulario("restore", tmp_path / "backup", "--dir", restored).stdout
    assert read_session_key(restored) not in (None, key)
    original = config_in_force(site.cluster.directory).web.oidc
    assert config_in_force(restored).web.oidc.access_settings() == original.access_settings()
