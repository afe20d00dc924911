"""Two web interfaces accept the same links, sessions, tokens and feeds."""

import json
import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from copy import copy
from dataclasses import replace
from hashlib import sha256
from urllib.parse import urlencode, urlsplit

import pytest

from nodes.keys.key_management import allow_key, rotate_keys
from nodes.keys.secret_keys import load_secret, secret_path
from nodes.rooms.principals import principal
from ops.cluster.sign_in_codes import create_sign_in_code, hash_sign_in_code
from ops.commands.cluster.grants import open_grant_log
from ops.web.authentication import UserSessions
from ops.web.live.position_tracker import PositionTracker
from tests.api.browser import LINKS, Browser, new_link
from tests.api.client import exported_events
from tests.api.feeds import grants_of
from tests.api.second_interface import second_interface, second_interface_behind
from tests.process.running_cluster import aulario, wait_for

TOKENS = "/sistema/programas"


@pytest.fixture
def lagging(api, tmp_path, monkeypatch):
    """Yield an interface that does not ask the primary, as with NATS, so that only the primary can refuse a grant."""
    monkeypatch.setattr(PositionTracker, "start", lambda _: None)
    with second_interface(api, tmp_path) as client:
        yield client


@pytest.fixture(scope="module", autouse=True)
def open_term(api):
    """The first request opens the configured term, which gives the log its rooms."""
    api.run("request", "Algebra", 1, 0, "--faculty", 1)


@pytest.fixture
def operator(api):
    return Browser(api, "operator:local")


def new_token(browser, name):
    page = browser.post(TOKENS, nombre=name, como="operator:local").content.decode()
    return re.search(r"aulario_[\w-]{32}", page)[0]


def new_feed(browser):
    return re.search(r"/calendario/\w+\.ics", browser.post("/aulas/calendario?aula=B01-C01").content.decode())[0]


def submit_code(api, code, **fields):
    headers = {"Origin": api.url, "Content-Type": "application/x-www-form-urlencoded", "Accept-Language": "en"}
    return api.send("POST", "/entrar", urlencode({"code": code, **fields}).encode(), headers=headers)


def moved(browser, api):
    """Return the same browser behind a proxy that has switched to another interface."""
    cookie = browser.headers["Cookie"].partition("=")[2]
    browser = copy(browser)
    browser._api = api
    browser.headers = browser.headers | {"Origin": api.url, "Cookie": f"aulario-{api.port}={cookie}"}
    return browser


def test_session_token_and_feed_work_and_end_on_the_other_interface(api, other, operator, term):
    person = moved(operator.invite(term, "lector"), other)
    token = api.run("web", "token", "new", term, "--as", "auditor:local").strip()
    feed = urlsplit(api.run("web", "calendar", "new", "B01-C01").strip()).path

    def statuses():
        return (
            person.get("/sesion").status,
            other.call("GET", "/rooms", token=token).status,
            other.send("GET", feed).status,
        )

    assert statuses() == (204, 200, 200)
    feed_id = sha256(feed.removeprefix("/calendario/").removesuffix(".ics").encode()).hexdigest()[:10]
    assert all(text in Browser(other, "operator:local").page(LINKS) for text in (term, feed_id))
    operator.post(LINKS, retira=term)
    operator.post(TOKENS, revoca=term)
    operator.post(LINKS, revoca=feed_id)
    assert statuses() == (303, 401, 404)


def test_link_redeemed_on_two_interfaces_at_once_gives_one_session(api, other, operator, term):
    code = new_link(operator, term)
    with ThreadPoolExecutor() as pool:
        replies = list(pool.map(lambda interface: submit_code(interface, code), (api, other, api, other)))
    assert sorted(reply.status for reply in replies) == [303, 403, 403, 403]


def test_interface_that_has_not_seen_a_redemption_gives_no_second_session(api, lagging, operator, term):
    code = new_link(operator, term)
    lagging.wait_for_newest_event()
    with second_interface_behind():
        assert [submit_code(interface, code).status for interface in (api, lagging)] == [303, 403]


def test_revoked_token_cannot_write_through_an_interface_that_has_not_seen_the_revocation(api, lagging, term):
    def book(name):
        return lagging.call("PUT", f"/faculties/1/requests/{term}-{name}", {"program": name}, token=token)

    token = api.token("program:1/*", name=term)
    lagging.wait_for_newest_event()
    assert book("Art").json["status"] == "ACCEPTED"
    with second_interface_behind():
        api.run("web", "token", "revoke", term)
        last_seq = api.cluster.active()["commit"]
        assert lagging.call("GET", "/rooms", token=token).status == 200
        assert book("Botany").status == 401
    assert api.cluster.active()["commit"] == last_seq


def test_revoked_operator_cannot_change_grants_through_an_interface_that_is_behind(api, lagging, operator, term):
    dismissed, colleague = moved(operator.invite(term, "operador"), lagging), operator.invite(f"{term} Eva", "lector")
    lagging.wait_for_newest_event()
    with second_interface_behind():
        operator.post(LINKS, retira=term)
        last_seq = api.cluster.active()["commit"]
        for reply in (
            dismissed.post(LINKS, nombre="Accomplice", rol="operador"),
            dismissed.post(TOKENS, nombre=term, como="operator:local"),
            dismissed.post(LINKS, retira=f"{term} Eva"),
        ):
            assert reply.headers["Location"].startswith("/entrar?")
        assert moved(colleague, lagging).get("/sesion").status == 204
    assert api.cluster.active()["commit"] == last_seq


def test_signing_out_ends_the_session_on_every_interface(api, other, operator, term):
    person = operator.invite(term, "coordinador", 1)
    assert person.post("/salir").headers["Location"] == "/entrar"
    assert [browser.get("/sesion").status for browser in (person, moved(person, other))] == [303, 303]
    assert term not in operator.page(LINKS)


def test_signing_out_ends_one_console_session(api, operator):
    second = Browser(api, "operator:local")
    second.post("/salir")
    assert [browser.get("/sesion").status for browser in (second, operator)] == [303, 204]


def test_script_of_the_sign_in_page_does_not_use_a_named_link(api, operator, term):
    code = new_link(operator, term)
    reply = submit_code(api, code, automatico="si")
    assert (reply.status, reply.headers["Set-Cookie"]) == (200, None)
    assert f"This link is for {term}." in reply.content.decode()
    assert submit_code(api, code).status == 303
    assert submit_code(api, create_sign_in_code(api.directory), automatico="si").status == 303


def test_own_link_opened_again_leads_to_the_start_page(api, operator, term):
    for code in (new_link(operator, term), create_sign_in_code(api.directory)):
        reply = Browser(api, code=code).post("/entrar", code=code.lower(), automatico="si")
        assert (reply.status, reply.headers["Location"]) == (303, "/")
        assert operator.post("/entrar", code=code).status == 403


def test_removing_a_person_ends_their_sessions_and_the_selected_grants_that_they_created(api, operator, term):
    laptop, phone = operator.invite(term, "operador"), operator.invite(term, "lector")
    colleague, unused_code = laptop.invite(f"{term} Eva", "lector"), new_link(laptop, f"{term} Luis")
    token, feed = new_token(laptop, term), new_feed(laptop)

    page = operator.page(f"{LINKS}?persona={term}")
    assert len(re.findall(r'"checkbox" name="revoca"', page)) == 4
    operator.post(LINKS, retira=term, revoca=re.findall(r'name="revoca" value="(\w+)" checked', page))
    assert [browser.get("/sesion").status for browser in (laptop, phone, colleague)] == [303, 303, 204]
    assert submit_code(api, unused_code).status == 403
    assert (api.call("GET", "/rooms", token=token).status, api.send("GET", feed).status) == (401, 200)
    actions = operator.page(operator.link(f"{LINKS}?persona={term}", "See what this person did"))
    assert f"The API token {term} was created" in actions and f"created for {term}<" not in actions


def test_coordinator_cannot_see_or_remove_people(operator, term):
    coordinator, reader = operator.invite(f"{term} Ana", "coordinador", 1), operator.invite(term + "x", "lector")
    assert f"{term}x" not in coordinator.page(TOKENS)
    assert coordinator.get(f"{LINKS}?persona={term}x").status == 403
    assert coordinator.post(LINKS, retira=f"{term}x").status == 403
    assert reader.get("/sesion").status == 204


@pytest.mark.parametrize("command", ["revoke", "rotate"])
def test_revoked_key_ends_sessions_and_narrows_tokens_on_the_other_interface(api, other, term, command):
    owner = f"operator:{term}"
    api.run("keys", "new", owner)
    person = moved(Browser(api, owner).invite(term, "operador"), other)
    only_token, wider_token = api.token(owner), api.token(owner, "auditor:local")
    api.run("keys", command, owner)
    assert person.get("/sesion").status == 303
    assert [other.call("GET", "/rooms", token=token).status for token in (only_token, wider_token)] == [401, 200]
    assert list(map(str, api.tokens.authenticate(wider_token).principals)) == ["auditor:local"]


def test_revoked_key_that_is_allowed_again_gives_no_token_until_it_is_rotated(api, term):
    owner = f"operator:{term}"
    api.run("keys", "new", owner)
    public_keys = load_secret(api.cluster.config.keys, principal(owner)).public
    api.run("keys", "revoke", owner)
    allow_key(api.cluster.config.keys, public_keys)
    refusal = aulario("web", "token", "new", term, "--as", owner, "--dir", api.directory)
    assert refusal.returncode != 0 and f"no allowed key for {owner}" in refusal.stderr
    api.run("keys", "rotate", owner)
    assert api.call("GET", "/rooms", token=api.token(owner)).status == 200


def test_revoking_a_principal_ends_grants_that_depend_on_its_key_from_a_replaced_machine(api, other, term):
    owner, keys = f"operator:{term}", api.cluster.config.keys
    api.run("keys", "new", owner)
    token = api.token(owner)
    rotate_keys(keys, principal(owner), keep_old=False)  # like replacing a machine, this logs nothing
    assert other.call("GET", "/rooms", token=token).status == 200
    api.run("keys", "revoke", owner)
    assert other.call("GET", "/rooms", token=token).status == 401


def test_proxy_user_loses_a_role_whose_key_was_revoked_on_another_machine(api, term, tmp_path):
    owner, config = f"operator:{term}", api.cluster.config
    api.run("keys", "new", owner)
    shutil.copytree(config.keys / "allowed", tmp_path / "keys/allowed")
    config = replace(config, keys=tmp_path / "keys", web=replace(config.web, people={"ana": (owner,)}))

    def roles():
        return list(
            map(str, UserSessions(config, tmp_path, open_grant_log(config)).user_for_proxy_name("ana").identities)
        )

    assert roles()[0] == owner
    api.run("keys", "revoke", owner)
    assert roles() == []


def test_log_names_who_gave_and_ended_access(api, operator, term, monkeypatch):
    monkeypatch.setenv("SUDO_USER", "ana")
    grants = grants_of(api.directory)
    grants.revoke([grants.create_feed("room", "B01-C01").feed])
    olga = operator.invite(term, "operador")
    new_token(olga, f"{term}-signs")
    olga.post("/salir")
    operator.post(TOKENS, revoca=f"{term}-signs")

    rows = re.findall(r'"Description">(.*)</td>\n<td data-head="Who">(.*)</td>', operator.page("/registro?tipo=access"))
    scope = '<br><span class="small soft">operator:local</span>'
    assert rows[6::-1] == [
        ("A calendar feed was created for B01-C01", "ana (command line)"),
        ("Access was revoked: B01-C01", "ana (command line)"),
        (f"A sign-in link was created for {term}{scope}", "Operator (local)"),
        (f"{term} signed in with a link", term),
        (f"The API token {term}-signs was created{scope}", term),
        (f"{term} signed out", term),
        (f"Access was revoked: {term}-signs", "Operator (local)"),
    ]


def test_operator_creates_grants_on_a_machine_without_their_secret_key(api, other, term):
    owner = f"operator:{term}"
    api.run("keys", "new", owner)
    person = moved(Browser(api, owner).invite(term, "operador"), other)
    secret_path(api.cluster.config.keys, principal(owner)).unlink()
    assert person.post(TOKENS, nombre=term, como=owner).status == 200
    assert person.invite(f"{term} Eva", "operador").get(LINKS).status == 200


def test_grants_are_listed_by_the_machine_that_created_them(api, other, operator, term):
    new_token(operator, f"{term}-a")
    new_token(Browser(other, "operator:local"), f"{term}-b")
    grants = grants_of(api.directory)
    for machine in "ab":
        assert [grant.name for grant in grants.grants_created_on_machine(machine) if term in grant.name] == [
            f"{term}-{machine}"
        ]


def test_no_secret_is_in_a_file_export_or_backup_and_no_hash_is_shown(api, operator, term, tmp_path):
    code, token, feed = new_link(operator, term), new_token(operator, term), new_feed(operator)
    session = Browser(api, code=code).headers["Cookie"].partition("=")[2]
    secrets = [code, code.replace("-", ""), session, token, re.search(r"[0-9a-f]{32}", feed)[0]]
    assert len(secrets[1]) * 5 >= 128
    api.run("backup", tmp_path / "backup")
    wait_for(lambda: not list(api.directory.glob("web/tokens/*")), "files that have moved into the log")

    paths = [*api.directory.glob("server-*/*.mdb"), *api.directory.glob("logs/*"), *api.directory.glob("web/*.jsonl")]
    paths = [path for path in (*paths, *tmp_path.rglob("*")) if path.is_file() and path.name != "lock.mdb"]
    stored = b"".join(path.read_bytes() for path in paths).decode("latin-1")
    shown = operator.page("/registro") + operator.page(LINKS) + json.dumps(api.get("/events", limit=1000))
    exported = json.dumps(exported_events(api))
    assert hash_sign_in_code(code) in stored and term in shown and term in exported
    for secret in secrets:
        assert secret not in stored + shown + exported
        assert sha256(secret.encode()).hexdigest() not in shown
