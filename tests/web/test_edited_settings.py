"""A running web interface applies edits of `[web.people]` and `[mail]`, and reports the others."""

import pytest

from ops.config.directory import config_in_force
from ops.web.authentication import UserSessions
from tests.mail_campus import SCIENCE, MailCampus
from tests.mail_server import mail_server
from tests.process.running_cluster import wait_for
from tests.web.requesters import COORDINATOR, OPERATOR, ProxyClient, proxied_site

OPERATOR_LINE = f'"{OPERATOR}" = ["operator:local"]\n'


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with proxied_site(tmp_path_factory.mktemp("settings") / "c") as site:
        yield site


@pytest.fixture
def edit(site):
    path = site.cluster.directory / "aulario.toml"
    original = path.read_text()
    yield lambda change: path.write_text(change(original))
    path.write_text(original)
    assert settings_causes(site) == {}


def settings_causes(site):
    [status] = site.rows("status")
    return {cause["code"]: cause for cause in status["diagnosis"]["causes"]}


def is_operator(site):
    return ProxyClient(site, OPERATOR).get("/sistema/accesos").status == 200


def test_removed_operator_loses_access_and_is_not_backed_up(site, edit, tmp_path):
    assert is_operator(site)
    edit(lambda text: text.replace(OPERATOR_LINE, ""))
    wait_for(lambda: not is_operator(site), "the edit to apply")
    assert settings_causes(site) == {}
    site.run("backup", tmp_path)
    assert OPERATOR not in (tmp_path / "aulario.toml").read_text()


def test_edit_ends_only_that_persons_open_connections(site):
    config = config_in_force(site.cluster.directory)
    sessions = UserSessions(config, site.cluster.directory)
    people = [sessions.user_for_proxy_name(name) for name in (OPERATOR, COORDINATOR)]
    sessions.roles.set_configured_people({name: roles for name, roles in config.web.people.items() if name != OPERATOR})
    assert [sessions.is_session_valid(person) for person in people] == [False, True]


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda text: text.replace(OPERATOR_LINE, "oops\n"), "aulario.toml:"),
        (lambda text: text.replace("operator:local", "operador:local"), "is not a principal"),
        (lambda text: "", "cluster_id is missing"),
    ],
)
def test_invalid_file_is_reported_and_changes_nothing(site, edit, change, reason):
    edit(change)
    assert reason in settings_causes(site)["settings_invalid"]["message"]
    assert is_operator(site)


def test_other_edit_is_reported_as_needing_a_restart(site, edit):
    edit(lambda text: text.replace("public_timetable = true", ""))
    cause = settings_causes(site)["restart_pending"]
    assert cause["message"].endswith("(web.public_timetable) do not apply yet to web-a")
    assert cause["next_step"].startswith("stop `aulario up")


def test_mail_starts_and_a_corrected_sender_applies_to_refused_notices(site, edit):
    campus = MailCampus(site.cluster)
    with mail_server() as server:
        table = server.settings("quiet_ms = 500", f'faculties.1 = "{SCIENCE}"')
        server.recipient_replies[SCIENCE] += ["553 5.7.1 Sender address rejected"] * 1_000
        edit(lambda text: text + table.replace('language = "en"', ""))
        wait_for(campus.positions, "the first position")
        campus.open_term("mail")
        campus.ask("Ana", "Ceiba")
        failure = wait_for(lambda: settings_causes(site).get("mail_failed"), "a failed job")
        assert "mail.language is missing" in failure["message"] and not server.attempts
        edit(lambda text: text + table)
        wait_for(lambda: campus.positions()[1:] and campus.positions()[-1]["is_finished"], "a queued notice")
        edit(lambda text: text + table.replace("rooms@example.edu", "Aulas <aulas@example.edu>"))
        attempts = len(server.attempts)
        assert "Sender address rejected" in settings_causes(site)["mail_failed"]["message"]
        wait_for(lambda: len(server.attempts) > attempts + 1, "an attempt with the new settings")
        server.recipient_replies.clear()
        campus.wait_until_finished()
    assert [message["From"] for message in server.messages] == ["Aulas <aulas@example.edu>"]


def test_new_university_name_is_reported_as_needing_a_restart(site, edit):
    edit(lambda text: text.replace("[web]\n", '[web]\nuniversity = "North"\n'))
    assert "(web.university) do not apply yet" in settings_causes(site)["restart_pending"]["message"]
    page = ProxyClient(site, OPERATOR)
    assert page.count(".university") == 0
    assert page.text("head title").endswith(" · Aulario")
