"""Sign-in codes, invitations and the sessions that they start."""

import json
import time
from hashlib import sha256

import pytest
from click.testing import CliRunner

from nodes.keys.key_management import create_missing_keys
from nodes.rooms.principals import principal
from ops.cli import cli
from ops.cluster.grants.model import DAY_US
from ops.config.application_lookup import initial_principals
from ops.config.directory import config_in_force, prepare_cluster
from ops.web.authentication import UserSessions, load_cookie_signer
from ops.web.authentication.user import NO_ROLE, OidcSession
from projections.rooms.directory.events import FormatLevelRaised, KeyRevoked
from projections.rooms.directory.format_levels import SIXTH_LEVEL

COORDINATOR = (principal("faculty:1"), principal("program:1/*"))


@pytest.fixture
def people(tmp_path):
    prepare_cluster(tmp_path, base_port=20_000, faculties=2, overrides={})
    config = config_in_force(tmp_path)
    create_missing_keys(config.keys, initial_principals(config))
    return UserSessions(config, tmp_path)


@pytest.fixture
def aulario(tmp_path):
    return lambda *arguments: CliRunner().invoke(cli, [*arguments, "--dir", str(tmp_path)])


@pytest.fixture
def operator(people, aulario):
    return people.user_for_cookie(people.sign_in(code_in(aulario("web", "link", "--as", "operator:local"))))


def code_in(result):
    assert result.exit_code == 0, result.output
    return result.output.strip().partition("#")[2]


def test_repeated_as_option_grants_every_principal_until_one_key_is_revoked(people, aulario):
    cookie = people.sign_in(code_in(aulario("web", "link", "--as", "faculty:1", "--as", "program:1/*")))
    person = people.user_for_cookie(cookie)
    assert person.identities == COORDINATOR
    assert aulario("keys", "revoke", "program:1/*").exit_code == 0
    assert people.user_for_cookie(cookie) is None
    assert not people.is_session_valid(person)


def test_sign_out_ends_a_console_sessions_open_connections(people, aulario, operator):
    cookie = people.sign_in(code_in(aulario("web", "link")))
    person = people.user_for_cookie(cookie)
    assert people.sign_out(person, cookie)
    assert people.user_for_cookie(cookie) is None
    assert [people.is_session_valid(each) for each in (person, operator)] == [False, True]


def test_sign_out_stays_on_its_machine_until_the_upgrade_is_finished(people):
    people.grants.log.directory.apply(FormatLevelRaised(SIXTH_LEVEL), 1, 0)
    assert people.oidc.sign_out(OidcSession("id", "ana@example.edu", "subject", True, 0, int(time.time()) + 60))
    assert people.grants.files.sign_outs() == {}


def test_revoked_key_ends_the_open_connections_of_a_configured_role(people):
    people.roles.set_configured_people({"ana": ["auditor:local"]})
    directory = people.grants.log.directory
    directory.apply(FormatLevelRaised(SIXTH_LEVEL), 1, 0)
    person = people.user_for_proxy_name("ana")
    assert person.is_staff and people.is_session_valid(person)
    directory.apply(KeyRevoked("auditor:local", people.keys.allowed_fingerprint(principal("auditor:local"))), 2, 0)
    assert not people.is_session_valid(person)
    assert people.user_for_proxy_name("ana").refusal == NO_ROLE


def test_link_is_refused_if_any_principal_has_no_key(people, aulario, tmp_path):
    result = aulario("web", "link", "--as", "faculty:9", "--as", "program:1/*")
    assert result.exit_code != 0 and "faculty:9" in str(result.exception)
    assert not list(tmp_path.glob("web/codes/*"))


def test_codes_and_cookies_in_the_released_format_stay_valid(people, tmp_path):
    (tmp_path / "web/codes").mkdir()
    (tmp_path / "web/codes" / sha256(b"0123456789ABCDEF").hexdigest()).write_text("auditor:local")
    assert people.user_for_cookie(people.sign_in("0123-4567-89ab-cdef")).identities == (principal("auditor:local"),)
    _, fingerprint = people.keys.key_for_new_session("operator:local")
    restricted, unrestricted = (
        people.user_for_cookie(load_cookie_signer(tmp_path).dumps(["operator:local", fingerprint, flag]))
        for flag in (True, False)
    )
    assert restricted.identities == (principal("operator:local"),)
    assert set(unrestricted.identities) > set(COORDINATOR)


def test_invitation_works_once_and_its_session_ends_when_it_is_revoked(people, operator, tmp_path):
    code = people.create_named_link(operator, 'Ana "Ñ" \\', COORDINATOR)
    cookie = people.sign_in(code.lower())
    assert people.sign_in(code) is None
    person = people.user_for_cookie(cookie)
    assert (person.identities, person.audit_name, person.name) == (COORDINATOR, 'Ana "Ñ" \\', None)
    last_act = json.loads((tmp_path / "web/acts.jsonl").read_text().splitlines()[-1])
    assert (last_act["who"], last_act["act"]) == (person.audit_name, "signed in")
    people.grants.revoke([person.grant])
    assert people.user_for_cookie(cookie) is None and people.sign_in(code) is None
    assert not people.is_session_valid(person)


def test_invited_session_ends_when_one_of_its_keys_is_revoked(people, operator, aulario):
    cookie = people.sign_in(people.create_named_link(operator, "Ana", COORDINATOR))
    assert aulario("keys", "revoke", "program:1/*").exit_code == 0
    assert people.user_for_cookie(cookie) is None


def test_invited_operator_books_for_every_faculty_but_is_no_other_operator(people, operator, aulario):
    assert aulario("keys", "new", "operator:eva").exit_code == 0
    person = people.user_for_cookie(people.sign_in(people.create_named_link(operator, "Ana", [operator.principal])))
    assert set(person.identities) == set(people.local_principals()) - {principal("operator:eva")}


def test_unused_link_lasts_seven_days_and_its_session_thirty(people, operator, monkeypatch, tmp_path):
    unused = people.create_named_link(operator, "Ana", COORDINATOR)
    cookie = people.sign_in(people.create_named_link(operator, "Eva", COORDINATOR))
    now_ns = time.time_ns()

    def names_after(days):
        monkeypatch.setattr("time.time_ns", lambda: now_ns + int(days * DAY_US * 1_000))
        return [link.name for link in people.grants.list_valid_grants()]

    assert names_after(6.9) == ["Ana", "Eva"]
    assert names_after(7.1) == ["Eva"] and people.sign_in(unused) is None
    assert names_after(29.9) == ["Eva"] and people.user_for_cookie(cookie) is not None
    assert names_after(30.1) == [] and people.user_for_cookie(cookie) is None
    people.create_named_link(operator, "Luz", COORDINATOR)
    assert len(list(tmp_path.glob("web/invitations/*"))) == 1
