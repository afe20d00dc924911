"""A cluster behind the university's sign-in, where every unlisted user is a requester."""

from __future__ import annotations

import socket
from contextlib import contextmanager
from http.client import HTTPConnection
from tempfile import TemporaryDirectory

from ops.chat.bootstrap import ensure_chat_directory
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import aulario
from tests.waiting import WITHIN_S
from tests.web.client import Client
from tests.web.in_process import in_process_cluster
from tests.web.site import Site

WEB = """
[web]
socket = "{socket}"
public_timetable = true

[web.people]
"*" = ["requester"]
"registrar@example.edu" = ["operator:local"]
"luis@example.edu" = ["faculty:1", "program:1/*"]
"marta@example.edu" = ["faculty:2", "program:2/*"]
"retired@example.edu" = ["faculty:99"]
"keyless@example.edu" = ["operator:keyless"]
"""


class ProxyClient(Client):
    """A browser whose requests arrive through the proxy's socket, under a user's name."""

    def __init__(self, site, user, path="/", language="en"):
        super().__init__(site.url, language)
        self._socket_path, self._user = str(site.cluster.config.web.socket), user
        self.goto(path)

    def request(self, method, url, body=None, headers=None):
        return super().request(method, url, body, {"X-Remote-User": self._user.encode(), **(headers or {})})

    def _connect(self, address):
        connection = HTTPConnection(address)
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(WITHIN_S)
        connection.sock.connect(self._socket_path)
        return connection


@contextmanager
def proxied_site(directory, *, with_chat=False):
    with TemporaryDirectory() as sockets:  # a socket's path must be short
        init = aulario("init", "--dir", directory, "--faculties", 2, "--base-port", find_free_base_port())
        assert init.returncode == 0, init.stderr
        with (directory / "aulario.toml").open("a") as file:
            file.write(WEB.format(socket=f"{sockets}/web.sock"))
        if with_chat:  # only its pages run
            ensure_chat_directory(config_in_force(directory), directory)
        with in_process_cluster(directory) as cluster:
            yield Site(cluster)


def linked_requester(site, account, language="en"):
    """Return a client that signed in with a requester's named link."""
    client = Client(site.url, language)
    client.sign_in(site.run("web", "link", "--as", "requester", "--name", account).strip())
    return client
