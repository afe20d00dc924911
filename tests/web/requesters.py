"""A cluster behind the university's sign-in, where every unlisted user is a requester."""

import socket
from contextlib import contextmanager
from http.client import HTTPConnection
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.parse import urlencode
from uuid import uuid4

from ops.chat.bootstrap import ensure_chat_directory
from ops.config.directory import config_in_force
from ops.lab.scratch_directory import find_free_base_port
from tests.api.client import Api
from tests.process.running_cluster import aulario
from tests.waiting import WITHIN_S
from tests.web.client import Client
from tests.web.in_process import in_process_cluster
from tests.web.site import Site

TERM, OPERATOR, COORDINATOR = "2026-2", "registrar@example.edu", "luis@example.edu"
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

    def __init__(self, site: Site, user: str, path: str = "/", language: str = "en") -> None:
        super().__init__(site.url, language)
        self.socket_path, self.user = str(site.cluster.config.web.socket), user
        self.goto(path)

    def request(self, method, url, body=None, headers=None):
        return super().request(method, url, body, {"X-Remote-User": self.user.encode(), **(headers or {})})

    def _connect(self, address):
        connection = HTTPConnection(address)
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(WITHIN_S)
        connection.sock.connect(self.socket_path)
        return connection


def init_with_proxy(directory: Path, socket_path: Path) -> None:
    init = aulario("init", "--dir", directory, "--faculties", 2, "--base-port", find_free_base_port())
    assert init.returncode == 0, init.stderr
    with (directory / "aulario.toml").open("a") as file:
        file.write(WEB.format(socket=socket_path))


@contextmanager
def proxied_site(directory, *, with_chat=False):
    with TemporaryDirectory() as sockets:  # a socket's path must be short
        init_with_proxy(directory, Path(sockets) / "web.sock")
        if with_chat:  # only its pages run
            ensure_chat_directory(config_in_force(directory), directory)
        with in_process_cluster(directory) as cluster:
            site = Site(cluster)
            site.wait_until_ready()  # until then, a proxy's users get a page that reloads itself
            yield site


def linked_requester(site, account, language="en"):
    """Return a client that signed in with a requester's named link."""
    client = Client(site.url, language)
    client.sign_in(site.run("web", "link", "--as", "requester", "--name", account).strip())
    return client


def open_term(site: Site | Api) -> None:
    """Open TERM to everyone. Its rooms are A-1 to A-60, Study, which needs no approval, and Senate, which is barred."""
    rooms = [
        "room,building,seats",
        *(f"A-{number},A,40" for number in range(1, 61)),
        "Study,Library,8",
        "Senate,Hall,90",
    ]
    path = site.cluster.directory / "rooms.csv"
    path.write_text("\n".join(rooms))
    site.run("term", "open", TERM, "--rooms", path, "--yes")
    site.run("term", "dates", TERM, "2026-08-03", "2026-11-28")
    site.run(
        "term", "rules", TERM, "--open-to", "everyone", "--hours", "Mo-Fr 8-20, Sa 9-12", "--lock-past",
        "--request-rooms", "A,Library", "--without-approval", "Study", "--pending-max", 3,
    )  # fmt: skip


def ask(client: Client, room: str, title: str, **fields: str) -> str:
    """Submit the form, by default for Wednesday at 14:00. Return the URL of the next page, without its query."""
    values = {"aula": room, "titulo": title, "fecha": "2026-08-26", "desde": "14:00", "hasta": "15:00", "facultad": "1"}
    client.goto(f"/pedir/aula?{urlencode(values | fields)}")
    client.submit()
    return client.url.partition("?")[0]


def ask_through_api(site: Site, account: str, room: str, title: str, day: str) -> None:
    """Leave a pending request for 14:00 in the term or year that contains the day."""
    api = Api(site.cluster)
    token = api.token("requester", name=account)
    body = {"program": title, "room": room, "dates": [f"{day} 14:00-15:00"]}
    reply = api.call("PUT", f"/faculties/1/requests/{uuid4()}", body, token=token)
    assert reply.json["status"] == "HELD", reply.json
