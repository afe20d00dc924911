"""Grants in files: those of a released version, those made without a primary, and those of a restored backup."""

import json
import shutil
from contextlib import contextmanager
from hashlib import sha256
from time import time_ns
from urllib.parse import urlsplit

import pytest

from nodes.keys.secret_keys import load_secret
from nodes.rooms.principals import principal
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import find_free_base_port
from ops.web.authentication import load_cookie_signer
from tests.api.browser import Browser
from tests.api.client import Api
from tests.api.conftest import DEFAULT_SETTINGS
from tests.api.feeds import grants_of, list_feeds
from tests.api.second_interface import second_interface
from tests.process.running_cluster import aulario, wait_for
from tests.web.in_process import in_process_cluster

ONLY_HERE = "only on this machine"


@contextmanager
def running(directory):
    with in_process_cluster(directory, settings=DEFAULT_SETTINGS) as cluster:
        api = Api(cluster)
        wait_for(lambda: api.send("GET", "/readyz").status == 200, "a web interface that is ready")
        yield api


@pytest.fixture
def directory(tmp_path):
    assert (
        aulario("init", "--dir", tmp_path / "c", "--faculties", 2, "--base-port", find_free_base_port()).returncode == 0
    )
    return tmp_path / "c"


def run(directory, *arguments):
    process = aulario(*arguments, "--dir", directory)
    assert process.returncode == 0, process.stderr
    return process


def wait_until_forwarded(directory):
    wait_for(lambda: not list(directory.glob("web/*/*")), "files that have moved into the log")


def session_status(api, cookie):
    return api.send("GET", "/sesion", headers={"Cookie": f"aulario-{api.port}={cookie}"}).status


def write_released_file(directory, folder, secret, **fields):
    path = directory / "web" / folder / sha256(secret.encode()).hexdigest()
    path.parent.mkdir(parents=True, exist_ok=True)
    fields["created_us"] = time_ns() // 1_000
    path.write_text("".join(f'{name} = "{value}"\n' for name, value in fields.items()))
    return path


def test_released_grants_keep_working_move_into_the_log_and_stay_revoked(directory, tmp_path):
    key = load_secret(config_in_force(directory).keys, principal("auditor:local")).public.fingerprint
    owner = {"keys": f"auditor:local={key}", "creator": "operator:local"}
    write_released_file(directory, "tokens", "aulario_old", name="signs", **owner)
    write_released_file(directory, "calendars", "c0ffee", kind="room", name="B01-C01")
    write_released_file(directory, "invitations", "0123456789ABCDEF", name="Eva", **owner)
    used_link = write_released_file(directory, "invitations", "FEDCBA9876543210", name="Ana%20%C3%91", **owner)
    used_link.with_suffix(".used").touch()
    cookie = load_cookie_signer(directory, "invitation").dumps(used_link.name)
    shutil.copytree(directory / "web", tmp_path / "stale")

    def statuses(api):
        token_status = api.call("GET", "/rooms", token="aulario_old").status
        return session_status(api, cookie), token_status, api.send("GET", "/calendario/c0ffee.ics").status

    with running(directory) as api, second_interface(api, tmp_path / "b") as other:
        wait_until_forwarded(directory)
        assert statuses(other) == (303, 200, 200), "only the first machine can verify the cookie"
        assert statuses(api) == (204, 200, 200)
        wait_for(lambda: session_status(other, cookie) == 204, "the cookie's hash in the log")
        assert "Eva" in Browser(other, code="0123-4567-89AB-CDEF").page("/hoy")
        assert Browser(other).post("/entrar", code="FEDC-BA98-7654-3210").status == 403

        grants = grants_of(directory)
        assert grants.revoke([grant for grant in grants.list_valid_grants() if not grant.name.startswith("test-")])
        wait_until_forwarded(directory)
        shutil.copytree(tmp_path / "stale", directory / "web", dirs_exist_ok=True)
        assert statuses(api) == (303, 401, 404)
        wait_until_forwarded(directory)
        assert statuses(api) == statuses(other) == (303, 401, 404)


def test_changes_on_a_stopped_cluster_apply_here_at_once_and_are_forwarded_later(directory, tmp_path):
    with running(directory) as api:
        api.run("keys", "new", "operator:ana")
        old_token, token_of_key = api.token("auditor:local", name="old"), api.token("operator:ana")
        wait_until_forwarded(directory)
    created = run(directory, "web", "token", "new", "new", "--as", "program:1/*")
    assert ONLY_HERE in created.stderr
    assert ONLY_HERE in run(directory, "web", "token", "revoke", "old").stderr
    assert "still work on other machines" in run(directory, "keys", "revoke", "operator:ana").stderr
    assert [token.name for token in grants_of(directory).list_valid_grants() if token.keys][1:] == ["new"]

    tokens = created.stdout.strip(), old_token, token_of_key
    with running(directory) as api, second_interface(api, tmp_path / "b") as other:
        assert api.call("PUT", "/faculties/1/requests/art", {"program": "Art"}, token=tokens[0]).status < 300
        wait_until_forwarded(directory)
        assert [other.call("GET", "/rooms", token=token).status for token in tokens] == [200, 401, 401]


def test_token_is_not_created_on_a_machine_without_a_server(directory):
    for server in config_in_force(directory).servers:
        shutil.rmtree(server.data)
    refusal = aulario("web", "token", "new", "signs", "--as", "auditor:local", "--dir", directory)
    assert (refusal.returncode, refusal.stdout) == (2, "")
    assert "on a server's machine" in refusal.stderr


def test_restore_to_an_earlier_event_keeps_the_latest_feeds_and_people_and_ends_other_grants(directory, tmp_path):
    def new_feed(room):
        return urlsplit(api.run("web", "calendar", "new", room).strip()).path

    with running(directory) as api:
        api.run("request", "Art", 1, 0, "--faculty", 1)  # opens a term, which gives the log its rooms
        feeds = [new_feed("B01-C01"), new_feed("B01-C02"), new_feed("B01-C03")]
        token = api.token("auditor:local", name="signs")
        cookie = Browser(api, "operator:local").invite("Ana", "lector").headers["Cookie"].partition("=")[2]
        api.run("people", "add", "former@example.edu", "--as", "operator")
        moment = api.cluster.active()["commit"]
        api.run("people", "remove", "former@example.edu")
        api.run("people", "add", "new@example.edu", "--as", "reader")
        api.run("web", "calendar", "revoke", list_feeds(directory)[1].id)
        feeds.append(new_feed("B01-C04"))
    run(directory, "web", "calendar", "revoke", list_feeds(directory)[1].id)  # only a file records this one
    run(directory, "backup", tmp_path / "backup")

    restored = tmp_path / "restored"
    output = run(restored, "restore", tmp_path / "backup", "--at", moment).stdout
    assert "session Ana" in output and "token new signs" in output
    assert "new@example.edu  auditor:local" in output and "former@" not in output
    people = grants_of(restored).log.directory.list_people()
    assert [(person.roles, person.is_blocked) for person in people] == [((), True), (("auditor:local",), False)]
    assert [room for room in ("C01", "C02", "C03", "C04") if room in output] == ["C01", "C04"]
    assert [grant.name for grant in grants_of(restored).list_valid_grants()] == ["B01-C01", "B01-C04"]
    with running(restored) as api:
        assert [api.send("GET", feed).status for feed in feeds] == [200, 404, 404, 200]
        assert (api.call("GET", "/rooms", token=token).status, session_status(api, cookie)) == (401, 303)
    run(restored, "audit", "check")


def test_backup_keeps_a_feed_that_this_machine_lacks_but_not_one_that_was_revoked(directory, tmp_path):
    def feeds_after_backup():
        run(directory, "backup", tmp_path / "backup")
        return [feed["name"] for feed in json.loads((tmp_path / "backup/web.json").read_text())["feeds"]]

    kept, revoked = (grants_of(directory).create_feed("room", room).feed for room in ("A-1", "A-2"))
    assert feeds_after_backup() == [kept.name, revoked.name]
    run(directory, "web", "calendar", "revoke", revoked.id)
    assert feeds_after_backup() == [kept.name]
    shutil.rmtree(directory / "web")
    assert feeds_after_backup() == [kept.name]
