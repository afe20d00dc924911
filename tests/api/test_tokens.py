"""Managing API tokens from the command line and the web interface."""

import json
import re
import stat
from hashlib import sha256

from nodes.replication.status_client import fetch_status
from nodes.rooms.clients.account import invoking_user_name
from ops.errors import USAGE
from tests.api.browser import Browser
from tests.process.running_cluster import aulario, wait_for

PAGE = "/sistema/programas"


def test_a_token_works_until_it_is_revoked_and_only_its_hash_is_stored(api, term):
    printed = api.run("web", "token", "new", term, "--as", "auditor:local")
    assert re.fullmatch(r"aulario_[\w-]{32}\n", printed)
    token = printed.strip()
    assert api.call("GET", "/rooms", token=token).status == 200
    assert api.tokens.named(term).hash == sha256(token.encode()).hexdigest()
    assert stat.S_IMODE((api.directory / "web/tokens").stat().st_mode) == 0o700
    [listed] = (row for row in api.rows("web", "token", "list") if row["name"] == term)
    assert (listed["as"], listed["created_by"]) == (["auditor:local"], invoking_user_name().name)
    api.run("web", "token", "new", term, "--as", "auditor:local", code=USAGE)
    api.run("web", "token", "revoke", term)
    refused = api.call("GET", "/rooms", token=token)
    assert (refused.status, refused.headers["WWW-Authenticate"]) == (401, "Bearer")
    api.run("web", "token", "revoke", term, code=USAGE)


def test_a_token_needs_a_role(api, term):
    process = aulario("web", "token", "new", term, "--dir", api.directory)
    assert (process.returncode, process.stdout) == (USAGE, "") and "add --as visitor" in process.stderr
    assert api.tokens.named(term) is None


def test_token_creation_fails_for_a_principal_without_a_local_key(api, term):
    for principal in ("operator:nobody", "server:a"):
        process = aulario("web", "token", "new", term, "--as", principal, "--dir", api.directory)
        assert process.returncode != 0 and principal in process.stderr
    assert api.tokens.named(term) is None


def test_token_loses_the_permissions_of_a_principal_whose_key_is_revoked(api, term):
    api.run("keys", "new", f"operator:{term}")
    operator_token, mixed_token = api.token(f"operator:{term}"), api.token(f"operator:{term}", "auditor:local")
    assert api.call("GET", "/rooms", token=operator_token).status == 200
    api.run("keys", "revoke", f"operator:{term}")
    assert api.call("GET", "/rooms", token=operator_token).status == 401
    assert list(map(str, api.tokens.authenticate(mixed_token).principals)) == ["auditor:local"]


def test_session_cookie_is_invalid_for_the_api_and_api_token_is_invalid_for_pages(api):
    browser = Browser(api)
    assert "API tokens" in browser.page(PAGE)
    assert api.send("GET", "/api/rooms", headers=browser.headers | {"X-Remote-User": "ana"}).status == 401
    assert api.send("GET", PAGE, token=api.token("operator:local")).status == 303


def test_token_page_creates_and_revokes_tokens_and_logs_both_actions(api, term):
    browser = Browser(api)
    created = browser.post(PAGE, nombre=term, como=["operator:local", "program:1/*"])
    [token] = re.findall(r"aulario_[\w-]{32}", created.content.decode())
    assert list(map(str, api.tokens.authenticate(token).principals)) == ["operator:local", "program:1/*"]
    assert term in browser.page(PAGE) and token not in browser.page(PAGE)
    for name, principals in ((term, ["auditor:local"]), ("two words", ["auditor:local"]), ("unused", [])):
        assert browser.post(PAGE, nombre=name, como=principals).status == 400
    browser.post(PAGE, revoca=term)
    assert api.call("GET", "/rooms", token=token).status == 401
    acts = map(json.loads, (api.directory / "web/acts.jsonl").read_text().splitlines())
    assert [entry["act"] for entry in acts if entry.get("token") == term] == [
        "created an API token",
        "revoked an API token",
    ]


def test_users_grant_only_their_own_principals_and_revoke_only_their_own_tokens(api, term):
    auditor = Browser(api, "auditor:local")
    api.token("auditor:local", name=f"{term}-signs")
    assert auditor.post(PAGE, nombre=term, como=["operator:local"]).status == 403
    assert auditor.post(PAGE, revoca=f"{term}-signs").status == 403
    assert f"{term}-signs" not in auditor.page(PAGE)
    assert auditor.post(PAGE, nombre=term, como=["auditor:local"]).status == 200
    auditor.post(PAGE, revoca=term)
    assert [token.name for token in api.tokens.all() if term in token.name] == [f"{term}-signs"]


def test_requests_reach_a_faculty_after_its_key_is_rotated(api, term):
    def book(name):
        return api.call("PUT", f"/faculties/2/requests/{term}-{name}", {"program": name}, token=token).json["status"]

    def faculty_key():
        return (fetch_status(api.cluster.config.faculty(2).http) or {}).get("key")

    token, old_key = api.token("program:2/*"), wait_for(faculty_key, "the faculty's status")
    assert book("Art") == "ACCEPTED"
    api.run("keys", "rotate", "faculty:2")
    wait_for(lambda: faculty_key() not in (None, old_key), "the faculty's new key")
    assert book("Botany") == "ACCEPTED"
