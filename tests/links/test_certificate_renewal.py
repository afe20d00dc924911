"""nginx accepts a corrected certificate without a reload, although it resumes TLS sessions."""

import socket
import ssl
from contextlib import closing, suppress
from http.client import HTTPSConnection

import pytest

from tests.certificates import VALIDITY_DAYS, client_context, write_certificate
from tests.links.machines import ADDRESSES
from tests.links.production import installed_cluster, interface_of
from tests.process.running_cluster import WITHIN_S, wait_for
from tests.web.nginx import HOST

NAMES = ADDRESSES["a"], HOST
SECONDS_PER_DAY = 86_400


@pytest.fixture
def cluster(tmp_path):
    with installed_cluster(tmp_path) as installed:
        yield installed


def install_certificate(cluster, names=NAMES, **options):
    home = cluster.machines.home("a")
    write_certificate(home, *names, **options)
    (home / "rooms.pem").replace(home / "cluster/tls/certificate.pem")
    (home / "rooms.key").replace(home / "cluster/tls/key.pem")


def start_interface(cluster):
    def is_listening():
        with suppress(ConnectionRefusedError), socket.create_connection(interface_of("a"), WITHIN_S):
            return True

    cluster.start("web-a")
    wait_for(is_listening, "the web interface")


def status_through(load_balancer):
    with closing(HTTPSConnection(*load_balancer, timeout=WITHIN_S, context=client_context())) as connection:
        connection.request("GET", "/status", headers={"Host": HOST})
        return connection.getresponse().status


def connect(context, session=None):
    """Return the TLS session of a request to the interface, and whether it was resumed."""
    with (
        socket.create_connection(interface_of("a"), WITHIN_S) as plain,
        context.wrap_socket(plain, server_hostname=HOST, session=session) as connection,
    ):
        connection.sendall(b"GET /status HTTP/1.0\r\nHost: localhost\r\n\r\n")
        connection.recv(1)  # with TLS 1.3, the session arrives after the handshake
        return connection.session, connection.session_reused


def test_corrected_certificate_works_through_nginx(cluster):
    def wait_until_accepted(what):
        wait_for(lambda: status_through(load_balancer) == 200, f"a response through nginx after {what}")

    def is_rejected_as_premature():
        install_certificate(cluster, days=VALIDITY_DAYS + 1 / SECONDS_PER_DAY)
        return status_through(load_balancer) == 502

    install_certificate(cluster, names=[ADDRESSES["a"]])  # so the interface starts without the public name
    start_interface(cluster)
    load_balancer = cluster.start_load_balancer()
    assert status_through(load_balancer) == 502
    install_certificate(cluster)
    wait_until_accepted("a wrong name")

    for fault in ({"days": -1}, {"is_trusted": False}):
        install_certificate(cluster, **fault)
        assert status_through(load_balancer) == 502
        install_certificate(cluster)
        wait_until_accepted(fault)

    wait_for(is_rejected_as_premature, "a request before the certificate is valid")
    wait_until_accepted("the certificate became valid")


def test_sessions_are_resumed_until_the_certificate_changes(cluster):
    start_interface(cluster)
    for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
        context = client_context()
        context.maximum_version = version
        session, _ = connect(context)
        for _ in range(2):
            session, is_resumed = connect(context, session)
            assert is_resumed

            install_certificate(cluster)
            session, is_resumed = connect(context, session)
            assert not is_resumed
