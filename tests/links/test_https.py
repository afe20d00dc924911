"""The manual's commands let a browser on another machine sign in over HTTPS, and renew the certificate."""

import json
import socket
import ssl
from base64 import b64encode
from hashlib import sha256
from urllib.request import Request, urlopen

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from tests.certificates import client_context, write_certificate
from tests.links.machines import (
    ADDRESSES,
    CERTIFICATE_NAMES,
    INSTALL_WITH_HTTPS,
    REPLACE_B,
    Command,
    book,
    commands_in,
    machines_in,
)
from tests.links.replacement_load import wait_until_disconnected
from tests.process.running_cluster import WITHIN_S
from tests.web.site import chromium, new_context

PRINT_LINK = Command("a", "aulario web link")
RENEW = commands_in("web-access.md", "Renew the certificate")


@pytest.fixture
def machines(tmp_path):
    with machines_in(tmp_path) as new_machines:
        yield new_machines


def read_api(machine, token, **headers):
    request = Request(
        f"https://{ADDRESSES[machine]}:9680/api/rooms", None, {"Authorization": f"Bearer {token}"} | headers
    )
    with urlopen(request, timeout=WITHIN_S, context=client_context()) as response:
        return json.load(response)


def served_certificate(machine, name):
    with (
        socket.create_connection((ADDRESSES[machine], 9680), WITHIN_S) as connection,
        client_context().wrap_socket(connection, server_hostname=name) as encrypted,
    ):
        return x509.load_der_x509_certificate(encrypted.getpeercert(binary_form=True))


def warnings_in_status(machines):
    diagnosis = json.loads(machines.run("a", "aulario status --wait -o json"))["diagnosis"]
    assert diagnosis["verdict"] == "healthy"
    return [(cause["machine"], cause["code"]) for cause in diagnosis["causes"] if "certificate" in cause["code"]]


def test_a_browser_on_another_machine_signs_in_and_gets_live_updates(machines):
    commands = [*INSTALL_WITH_HTTPS, PRINT_LINK]
    assert len(commands) <= 14
    assert {command.text.split()[0] for command in commands} == {"aulario", "scp"}
    certificate = write_certificate(machines.home("a"), *CERTIFICATE_NAMES)
    machines.follow(INSTALL_WITH_HTTPS)
    link = machines.run(*PRINT_LINK).strip()
    assert link.startswith("https://10.0.0.11:9680/entrar#")

    public_key = certificate.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    trust_this_key = f"--ignore-certificate-errors-spki-list={b64encode(sha256(public_key).digest()).decode()}"
    with machines.on("witness"), chromium(trust_this_key) as browser:
        context = new_context(browser)
        page = context.new_page()
        page.goto(link)
        page.wait_for_selector(".who")
        assert {(cookie["secure"], cookie["httpOnly"]) for cookie in context.cookies()} == {(True, True)}

        with page.expect_websocket() as opened:
            page.goto("https://10.0.0.11:9680/solicitudes")
        assert opened.value.url.startswith("wss://10.0.0.11:9680/")
        book(machines, "b", "Astronomy")
        page.get_by_text("Astronomy").first.wait_for()

    token = machines.run("a", "aulario web token new signs --as auditor:local").strip()
    assert read_api("a", token)["rooms"]
    assert read_api("a", token, Host="rooms.example.edu:9680")["rooms"]
    assert machines.run("b", "aulario web calendar new --program Astronomy").startswith("https://10.0.0.12:9680/")
    with machines.on("a"), urlopen("http://127.0.0.1:9680/status", timeout=WITHIN_S) as response:
        assert json.load(response)["kind"] == "web"
    with pytest.raises(ConnectionError):
        urlopen("http://10.0.0.11:9680/status", timeout=WITHIN_S)
    terminals = [path.read_text() for path in machines.home("a").parent.glob("terminal-*-a")]
    assert "rooms: https://10.0.0.11:9680/entrar\n" in terminals[0], "a log must not get a sign-in code"
    machines.stop("a")


def test_an_expired_certificate_is_renewed_without_a_restart_and_reaches_a_replaced_machine(machines):
    write_certificate(machines.home("a"), *CERTIFICATE_NAMES, days=-1)
    machines.follow(INSTALL_WITH_HTTPS)
    assert warnings_in_status(machines) == [("a", "certificate_expired"), ("b", "certificate_expired")]
    with pytest.raises(ssl.SSLCertVerificationError, match="expired"):
        served_certificate("a", ADDRESSES["a"])

    short_lived = write_certificate(machines.home("a"), *CERTIFICATE_NAMES, days=13)
    machines.follow(RENEW)
    assert served_certificate("b", ADDRESSES["b"]) == short_lived
    assert warnings_in_status(machines) == [("a", "certificate_expiring"), ("b", "certificate_expiring")]

    renewed = write_certificate(machines.home("a"), *CERTIFICATE_NAMES)
    machines.follow(RENEW[:1])
    assert served_certificate("a", ADDRESSES["a"]) == short_lived
    assert ("a", "certificate_unusable") in warnings_in_status(machines)
    machines.follow(RENEW[1:])
    assert served_certificate("a", "rooms.example.edu") == renewed
    assert warnings_in_status(machines) == []

    machines.destroy("b")
    wait_until_disconnected(machines, "b")
    machines.follow(REPLACE_B)
    assert warnings_in_status(machines) == []
    assert served_certificate("b", ADDRESSES["b"]) == renewed
