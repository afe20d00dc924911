"""The proxies of docs/operate/web-access.md: nginx on each server's machine, and the university's in front of them."""

import os
import signal
import socket
import ssl
import subprocess
import time
from collections.abc import Mapping
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from tempfile import mkdtemp

from tests.links.machines import ADDRESSES, Machines
from tests.process.running_cluster import WITHIN_S
from tests.web.client import Client, Response
from tests.web.nginx import HOST, create_certificate, documented_config, start_nginx

SITE = f"https://{HOST}"
FRONT_ADDRESS = "10.0.0.1"
WEB_TABLE = f'\n[web]\nsocket = "web.sock"\nhosts = ["{HOST}"]\n'
"""The socket's path is relative, because the machines share one file system."""

TIMEOUT_S = 5
RETRY_AFTER_S = 0.2


class Proxies:
    """The front proxy runs in the test's own namespace."""

    def __init__(self, machines: Machines, directory: Path) -> None:
        self._machines, self._directory = machines, directory
        self._running: dict[str, subprocess.Popen[bytes]] = {}
        directory.mkdir()
        create_certificate(directory / "rooms", HOST)
        create_certificate(directory / "aulario-ca", "Aulario CA")
        create_certificate(directory / "front", "front", authority=directory / "aulario-ca")
        create_certificate(directory / "machine", "aulario-web", authority=directory / "aulario-ca")
        self._tls = ssl.create_default_context(cafile=directory / "rooms.crt")
        self.start_front()

    def start_front(self) -> None:
        self._start("front", "front.conf", {f"{name}.example.edu": ADDRESSES[name] for name in ("a", "b")})

    def start_on(self, machine: str) -> None:
        with self._machines.on(machine):
            self._start(machine, "machine.conf", {"/srv/aulario-web/": f"{self._machines.home(machine)}/cluster/"})

    def kill(self, name: str) -> None:
        process = self._running.pop(name)
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    def close(self) -> None:
        for name in list(self._running):
            self.kill(name)

    def client(self, *, retries: bool = True) -> Client:
        return RetryingClient(self._tls) if retries else ProxyClient(self._tls)

    def _start(self, name: str, file: str, replacements: Mapping[str, str]) -> None:
        servers = documented_config(file, {"/etc/nginx/": f"{self._directory}/", **replacements})
        self._running[name] = start_nginx(Path(mkdtemp(prefix=name, dir=self._directory)), servers, user="root")


class ProxyClient(Client):
    """A browser or program that reaches the cluster through the front proxy."""

    timeout_s = WITHIN_S

    def __init__(self, tls: ssl.SSLContext) -> None:
        super().__init__(SITE)
        self._tls = tls

    def _connect(self, address: str) -> HTTPConnection:
        connection = HTTPConnection(address)
        plain_socket = socket.create_connection((FRONT_ADDRESS, 443), self.timeout_s)
        connection.sock = self._tls.wrap_socket(plain_socket, server_hostname=address)
        return connection


class RetryingClient(ProxyClient):
    """Repeats a request that gets no answer, like `curl --max-time --retry` or a person who reloads the page."""

    timeout_s = TIMEOUT_S
    retry_count = 0

    def request(
        self, method: str, url: str, body: bytes | None = None, headers: Mapping[str, str] | None = None
    ) -> Response:
        deadline_s = time.monotonic() + 2 * WITHIN_S
        while True:
            try:
                response = super().request(method, url, body, headers)
                if response.status not in (502, 503, 504):
                    return response
                failure = f"{response.status} {response.text[:200]}"
            except ConnectionRefusedError:
                raise  # the front proxy is never lost, so the test has ended
            except (OSError, HTTPException) as error:
                failure = repr(error)
            assert time.monotonic() < deadline_s, f"{method} {url} keeps failing: {failure}"
            self.retry_count += 1
            time.sleep(RETRY_AFTER_S)
