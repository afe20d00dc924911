"""Proxies in front of the API that lose, delay or refuse calls."""

import ssl
import threading
import time
from contextlib import ExitStack, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from cryptography.hazmat.primitives.serialization import Encoding

from tests.api.writing import EVERY_PRINCIPAL
from tests.certificates import AUTHORITY, write_certificate
from tests.process.running_cluster import wait_for

LATE_S = 1.5
"""Longer than the timeout for bookings in the manual's nginx files."""


class Relay(BaseHTTPRequestHandler):
    """A proxy in front of the API. `server.faults` has what happens to the next calls, instead of a response."""

    def handle(self):
        # With TLS, the first read starts the handshake.
        if not self.server.is_stopping.wait(self.server.handshake_s):
            with suppress(ConnectionError, ssl.SSLEOFError):  # the client did not wait
                super().handle()

    def end_headers(self):
        self.server.request_headers.append(self.headers)
        super().end_headers()

    def do_GET(self):
        self.server.gets.append((self.path, self.headers["Authorization"]))
        self.send_response(self.server.ready_status)
        self.send_header("Content-Type", self.server.content_type)
        self.send_header("Cache-Control", "max-age=300")
        if self.server.forwards_health_checks:
            self.send_header("Aulario-Position", "1")
        self.end_headers()

    def do_PUT(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.paths.append(self.path)
        fault = self.server.faults.pop(0) if self.server.faults else None
        if fault == "hang":
            self.rfile.read()  # until the client disconnects
            return
        if fault == "late":
            time.sleep(LATE_S)
        if fault == "slow":
            wait_for(lambda: len(self.server.gets) >= 2, "a second health check")
        headers = {} if fault == "forget token" else {"Authorization": self.headers["Authorization"]}
        if isinstance(fault, int):
            status, content = fault, self.headers["Authorization"].encode()
            headers = {"Location": f"{self.server.url}/sign-in?{content.decode()}"}
        else:
            status, headers, content = self.server.api.send(self.command, self.path, body, headers=headers)
        if fault != "lose response":
            self.send_response(status)
            for name, value in headers.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(content)

    def do_POST(self):
        self.do_PUT()

    def do_DELETE(self):
        self.do_PUT()

    def log_message(self, *_):
        pass


@pytest.fixture
def start_relay(api):
    def start(*faults, tls=None):
        server = resources.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Relay))
        server.api, server.faults, server.paths = api, list(faults), []
        server.gets, server.ready_status, server.forwards_health_checks = [], 200, True
        server.handshake_s, server.request_headers = 0, []
        server.content_type = "text/plain"
        server.is_stopping = threading.Event()
        server.url = f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        resources.callback(server.shutdown)
        resources.callback(server.is_stopping.set)
        return server

    with ExitStack() as resources:
        yield start


@pytest.fixture(scope="module")
def token(api):
    return api.token(*EVERY_PRINCIPAL)


def server_context(directory, *hosts, days=90):
    write_certificate(directory, *hosts, days=days)
    (directory / "ca.pem").write_bytes(AUTHORITY.public_bytes(Encoding.PEM))
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(directory / "rooms.pem", directory / "rooms.key")
    return tls
