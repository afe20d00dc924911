"""`aulario mail test` against a real SMTP server, and the errors that name a wrong setting."""

import ssl

import pytest
from aiosmtpd.smtp import AuthResult
from cryptography.hazmat.primitives.serialization import Encoding

from nodes.config.cluster import ConfigError
from nodes.config.file import load, render_toml
from ops.web.mail.relay import MessageRefused
from tests.certificates import AUTHORITY, write_certificate
from tests.mail_server import DROP, MailServer, mail_server
from tests.unit.ops.in_process_command import aulario

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Session.login_data is deprecated")]

ANA = "ana@example.edu"
CA, ACCOUNT = 'ca = "ca.pem"', 'user = "rooms"\npassword_file = "password"'


@pytest.fixture
def send(tmp_path):
    """Return a function that runs `aulario mail test` with a `[mail]` table, and returns its status and output."""
    assert aulario("init", "--dir", tmp_path, "--faculties", 2, "--base-port", MailServer().port).exit_code == 0
    base = (tmp_path / "aulario.toml").read_text()
    (tmp_path / "ca.pem").write_bytes(AUTHORITY.public_bytes(Encoding.PEM))
    (tmp_path / "password").write_text("\ufeffcorrect horse\r\n")

    def run(settings, address=ANA):
        (tmp_path / "aulario.toml").write_text(base + settings)
        result = aulario("mail", "test", address, "--dir", tmp_path)
        return result.exit_code, " ".join(result.output.split())

    return run


def server_context(directory, host="127.0.0.1"):
    write_certificate(directory, host)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(directory / "rooms.pem", directory / "rooms.key")
    return context


def authenticate(_server, _session, _envelope, _mechanism, login):
    return AuthResult(success=(login.login, login.password) == (b"rooms", b"correct horse"), handled=False)


@pytest.fixture
def strict_server(tmp_path):
    options = {"require_starttls": True, "auth_required": True, "authenticator": authenticate}
    with mail_server(tls_context=server_context(tmp_path), **options) as server:
        yield server


def test_message_is_sent_after_starttls_and_a_password(send, strict_server):
    settings = strict_server.settings(CA, ACCOUNT, 'faculties.1 = "a@example.edu"', security="starttls")
    status, output = send(settings.replace('language = "en"', 'language = "es"'))
    assert status == 0, output
    [message] = strict_server.sent_to(ANA)
    assert message.was_encrypted
    assert (message["From"], message["Subject"]) == ("rooms@example.edu", "Mensaje de prueba de Aulario")
    assert "no mailbox for" in output
    assert ("(1)" in output, "(2)" in output) == (False, True)


def test_language_must_be_chosen(send):
    status, output = send(MailServer().settings().replace('language = "en"', ""))
    assert status == 2 and "mail.language: is missing" in output


@pytest.mark.parametrize(
    ("reply", "remedy"),
    [
        ("550 5.7.30 Basic authentication is not supported for Client Submission.", "A relay without a password"),
        ("535 5.7.139 Authentication unsuccessful, basic authentication is disabled.", "A relay without a password"),
        ("535 5.7.139 SmtpClientAuthentication is disabled for the Tenant.", "A relay without a password"),
        ("535 5.7.139 Authentication unsuccessful, the user credentials were incorrect.", "check mail.user"),
    ],
)
def test_relay_that_refuses_all_passwords_is_told_from_a_wrong_password(send, tmp_path, reply, remedy):
    refusal = AuthResult(success=False, handled=False, message=reply)
    with mail_server(tls_context=server_context(tmp_path), authenticator=lambda *_: refusal) as server:
        assert remedy in send(server.settings(CA, ACCOUNT, security="starttls"))[1]


def test_relay_without_a_mechanism_for_passwords_is_reported(send, tmp_path):
    with mail_server(tls_context=server_context(tmp_path), auth_exclude_mechanism=["LOGIN", "PLAIN"]) as server:
        assert "accepts no passwords" in send(server.settings(CA, ACCOUNT, security="starttls"))[1]


def test_message_is_sent_over_tls_only_to_a_trusted_relay(send, tmp_path):
    with mail_server(ssl_context=server_context(tmp_path)) as server:
        assert "is not trusted" in send(server.settings(security="tls"))[1]
        assert send(server.settings(CA, security="tls"))[0] == 0
    assert [message.was_encrypted for message in server.messages] == [True]


@pytest.mark.parametrize(
    ("lines", "security", "problem", "setting"),
    [
        ([ACCOUNT], "starttls", "is not trusted", "mail.ca"),
        ([ACCOUNT, 'ca = "password"'], "starttls", "could not load a certificate", "mail.ca"),
        ([CA], "starttls", "530", "mail.user"),
        ([CA, ACCOUNT.replace("rooms", "other")], "starttls", "535", "mail.user"),
        ([CA, ACCOUNT.replace('"password"', '"wrong"')], "starttls", "535", "mail.password_file"),
        ([CA, ACCOUNT.replace('"password"', '"missing"')], "starttls", "could not read", "mail.password_file"),
        ([CA, ACCOUNT.replace('"password"', '"ca.pem"')], "starttls", "one line", "mail.password_file"),
        ([CA], "tls", "could not start TLS", "mail.security"),
        ([], "none", "530", "mail.security"),
    ],
)
def test_error_names_the_wrong_setting(send, strict_server, tmp_path, lines, security, problem, setting):
    (tmp_path / "wrong").write_text("battery staple\n")
    status, output = send(strict_server.settings(*lines, security=security))
    assert (status, strict_server.messages) == (1, [])
    assert problem in output
    assert setting in output


def test_certificate_of_another_host_is_not_trusted(send, tmp_path):
    with mail_server(tls_context=server_context(tmp_path, "smtp.example.edu")) as server:
        assert "is not trusted" in send(server.settings(CA, security="starttls"))[1]
    assert server.messages == []


def test_nothing_is_sent_unencrypted_to_a_relay_without_starttls(send):
    with mail_server() as server:
        assert "does not offer STARTTLS; check mail.security" in send(server.settings(security="starttls"))[1]
    assert server.attempts == []


def test_refusals_and_lost_connections_fail_the_command(send):
    with mail_server() as server:
        server.recipient_replies[ANA] += "451 Later", "550 No such user"
        server.data_replies[ANA] += "554 Spam", DROP
        for text in ("'451 Later'; try again later", "'550 No such user'; check the", "'554 Spam'", "unexpectedly"):
            status, output = send(server.settings())
            assert status == 1
            assert text in output
    assert "Connection refused); check mail.relay" in send(server.settings())[1]


@pytest.mark.parametrize(
    ("host", "name"),
    [("rooms.example.edu:9680", "rooms.example.edu"), ("10.0.0.11", "example.edu"), ("localhost", "example.edu")],
)
def test_greeting_names_the_site_or_else_the_senders_domain(send, host, name):
    with mail_server() as server:
        assert send(server.settings().replace("rooms.example.edu", host))[0] == 0
    assert server.messages[0].greeting == name


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_error_quotes_a_refused_greeting(send, tmp_path, monkeypatch, is_encrypted):
    async def refuse(_handler, smtp, session, _envelope, name, replies):
        session.host_name = name
        if is_encrypted and session.ssl is None:
            return replies
        await smtp.push("421 4.7.0 Closing connection")
        smtp.transport.close()
        return []

    monkeypatch.setattr(MailServer, "handle_EHLO", refuse, raising=False)
    with mail_server(tls_context=server_context(tmp_path)) as server:
        assert "answered '421 4.7.0 Closing connection'" in send(server.settings(CA, security="starttls"))[1]


def test_missing_table_unknown_faculty_and_bad_address_are_named(send):
    with mail_server() as server:
        assert "mail: is missing" in send("")[1]
        assert "mail.faculties.9: is not the id" in send(server.settings('faculties.9 = "a@example.edu"'))[1]
        assert send(server.settings(), f"{ANA},eva@example.edu")[0] == 2
    assert server.attempts == []


@pytest.mark.parametrize("name", ["Aulas, Ingeniería", '"Aulas, Ingeniería"'])
def test_sender_may_have_a_display_name(send, name):
    with mail_server() as server:
        assert send(server.settings().replace('"rooms@example.edu"', f"'{name} <rooms@example.edu>'"))[0] == 0
    [sender] = server.messages[0]["From"].addresses
    assert (sender.display_name, sender.addr_spec) == ("Aulas, Ingeniería", "rooms@example.edu")


@pytest.mark.parametrize(
    ("reply", "expected"),
    [
        ("550 5.1.1 <ana@example.edu>: Recipient address rejected: User unknown", True),
        ("550 5.4.1 Recipient address rejected: Access denied", True),
        ("552 5.2.2 Mailbox full", True),
        ("550 No such user", True),
        ("554 5.7.1 <ana@example.edu>: Recipient address rejected: Access denied", False),
        ("454 4.7.1 Relay access denied", False),
        ("550 5.4.5 Daily quota exceeded", False),
        ("554 5.2.0 Not allowed to send as this user", False),
        ("550 5.1.0 Sender address rejected: User unknown", False),
        ("550 Unrouteable address; sender verify failed", False),
        ("550 10.5.1.1 may not relay", False),
    ],
)
def test_only_a_bad_address_or_mailbox_blames_the_recipient(reply, expected):
    code, text = int(reply[:3]), reply[4:]
    assert MessageRefused(code, text, at_recipient=True).blames_recipient == expected
    assert not MessageRefused(code, text, at_recipient=False).blames_recipient


REQUIRED = {"relay": '"smtp.example.edu:587"', "sender": '"rooms@example.edu"', "url": '"https://rooms.example.edu/"'}


def load_settings(directory, values):
    lines = [f"{key} = {value}" for key, value in (REQUIRED | values).items() if value]
    (directory / "aulario.toml").write_text("\n".join(["[mail]", *lines]))
    return load(directory / "aulario.toml", {}, {})


@pytest.mark.parametrize(
    ("values", "error"),
    [
        ({"relay": '"smtp.example.edu"'}, "mail.relay: must be a host and a port"),
        ({"sender": '"Rooms\\nBcc: a@example.edu <rooms@example.edu>"'}, "mail.sender: must be one address"),
        ({"url": '"rooms.example.edu"'}, "mail.url: must be"),
        ({"url": None}, "mail.url: is missing"),
        ({"domain": '"@example.edu"'}, "mail.domain: must be"),
        ({"user": '"rooms"'}, "mail.password_file: is missing"),
        ({"user": '"a"', "password_file": '"b"', "security": '"none"'}, "mail.security: .* password unencrypted"),
        ({"faculties.1": '"a@example.edu, b@example.edu"'}, "mail.faculties.1: must be one address"),
        ({"faculties.Science": '"a@example.edu"'}, "mail.faculties: must be a table of faculty ids"),
        ({"quiet_ms": "0"}, "mail.quiet_ms: must be"),
    ],
)
def test_invalid_setting_is_refused_with_its_name(tmp_path, values, error):
    with pytest.raises(ConfigError, match=error):
        load_settings(tmp_path, values)


def test_settings_survive_being_written(tmp_path):
    values = {"user": '"rooms"', "password_file": '"password"', "enabled": "false", "faculties.3": '"a@example.edu"'}
    config = load_settings(tmp_path, values)
    (tmp_path / "aulario.toml").write_text(render_toml(config, tmp_path))
    assert load(tmp_path / "aulario.toml", {}, {}) == config
    assert (config.mail.url, config.mail.faculties) == ("https://rooms.example.edu", {3: "a@example.edu"})
