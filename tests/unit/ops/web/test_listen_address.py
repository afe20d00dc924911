"""The web interface on another address than 127.0.0.1. Linux routes all of 127.0.0.0/8 to the loopback device."""

import socket
from http.client import HTTPConnection
from ipaddress import ip_address
from urllib.parse import urlencode

import pytest
from click.testing import CliRunner

from nodes.keys.key_management import create_missing_keys
from nodes.replication.status_client import fetch_status
from ops.cli import cli
from ops.cluster.listen_address import is_exposed, open_listeners
from ops.cluster.sign_in_codes import create_sign_in_code
from ops.config.application_lookup import initial_principals
from ops.config.directory import config_in_force, prepare_cluster
from ops.config.web_address import web_base_url, web_port
from ops.errors import OperationError
from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import spawn, wait_for
from tests.waiting import WITHIN_S

WEB = """
[web]
socket = "web.sock"
hosts = ["rooms.example.edu"]

[web.people]
ana = ["operator:local"]
"""


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    """A stopped cluster whose web interface listens on every address and on a proxy's socket."""
    directory = tmp_path_factory.mktemp("web")
    prepare_cluster(directory, base_port=find_free_base_port(), faculties=1, overrides={})
    with (directory / "aulario.toml").open("a") as file:
        file.write(WEB)
    config = config_in_force(directory)
    create_missing_keys(config.keys, initial_principals(config))
    with spawn("web", "--dir", directory, "--listen", "0.0.0.0", stderr=directory / "stderr") as web:
        try:
            wait_for(lambda: fetch_status(web_base_url(config)), "the web server")
            yield directory
        finally:
            web.terminate()


def send(directory, path, headers, form=None, *, through_proxy=False):
    connection = HTTPConnection("127.0.0.2", web_port(config_in_force(directory)), timeout=WITHIN_S)
    if through_proxy:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(WITHIN_S)
        connection.sock.connect(str(directory / "web.sock"))
    headers = {"Content-Type": "application/x-www-form-urlencoded", **headers}
    connection.request("POST" if form else "GET", path, form and urlencode(form), headers)
    with connection.getresponse() as response:
        response.read()
    connection.close()
    return response


def test_listening_on_all_interfaces_warns_about_missing_encryption(directory):
    port = web_port(config_in_force(directory))
    warning = f"warning: the web interface listens on 0.0.0.0:{port} without encryption"
    assert warning in (directory / "stderr").read_text()


def test_the_user_header_is_accepted_only_from_the_proxy(directory):
    headers = {"Host": "rooms.example.edu", "X-Remote-User": "ana"}
    assert send(directory, "/sesion", headers, through_proxy=True).status == 204
    assert send(directory, "/sesion", headers).headers["Location"].startswith("/entrar")


@pytest.mark.slow
@pytest.mark.parametrize(
    "host", ["192.0.2.7", "192.0.2.7:8080", "[2001:db8::7]:8080", "localhost:8080", "rooms.example.edu:9680"]
)
def test_sign_in_link_works_through_a_forwarded_port(directory, host):
    form = {"code": create_sign_in_code(directory)}
    assert send(directory, "/entrar", {"Host": host, "Origin": "http://192.0.2.8"}, form).status == 403
    signed_in = send(directory, "/entrar", {"Host": host, "Origin": f"http://{host}"}, form)
    cookie = signed_in.headers["Set-Cookie"].partition(";")[0]
    assert send(directory, "/sesion", {"Host": host, "Cookie": cookie}).status == 204


@pytest.mark.parametrize("host", ["other.example", "192.0.2.7.example", "192.0.2", "192.0.2.7/static", "[192.0.2.7]"])
def test_an_unlisted_host_name_is_refused(directory, host):
    assert send(directory, "/entrar", {"Host": host}).status == 400


@pytest.mark.parametrize(
    ("address", "bound", "exposed"),
    [
        (None, ["127.0.0.1"], False),
        ("127.0.0.1", ["127.0.0.1"], False),
        ("127.0.0.2", ["127.0.0.1", "127.0.0.2"], False),
        ("0.0.0.0", ["0.0.0.0"], True),
    ],
)
def test_only_loopback_and_the_given_address_are_bound(address, bound, exposed):
    address = address and ip_address(address)
    with open_listeners("the server", address, 0) as listeners:
        assert [listener.getsockname()[0] for listener in listeners] == bound
    assert is_exposed(address) == exposed


def test_bind_failure_names_the_address_and_closes_the_loopback_socket():
    port = find_free_base_port()
    with socket.create_server(("127.0.0.2", port)):
        error = f"the server cannot listen on 127.0.0.2:{port}: Address already in use"
        with pytest.raises(OperationError, match=error), open_listeners("the server", ip_address("127.0.0.2"), port):
            pass
    socket.create_server(("127.0.0.1", port)).close()


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ("web --listen 0.0.0.0:8080", "'--listen': '0.0.0.0:8080' is not an IP address"),
        ("up --web-listen rooms.example.edu", "'--web-listen': 'rooms.example.edu' is not an IP address"),
        ("up --web-listen 0.0.0.0 --no-web", "give either --no-web or --web-listen"),
        ("up --metrics-listen 0.0.0.0 --observe", "give either --observe or --metrics-listen"),
    ],
)
def test_invalid_options_create_nothing(tmp_path, arguments, error):
    result = CliRunner().invoke(cli, [*arguments.split(), "--dir", str(tmp_path / "c")])
    assert result.exit_code == 2
    assert error in result.output
    assert not (tmp_path / "c").exists()


def test_responses_are_not_delayed_by_nagles_algorithm():
    with (
        open_listeners("the web server", None, 0) as [listener],
        socket.create_connection(listener.getsockname()),
        listener.accept()[0] as accepted,
    ):
        assert accepted.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)
