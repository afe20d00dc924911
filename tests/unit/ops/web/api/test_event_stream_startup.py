"""The API's responses while the web process has not read the log yet, as after a restart."""

import asyncio

import pytest

from ops.config.directory import config_in_force
from ops.web.api.app import ENDPOINTS
from ops.web.api.dispatcher import Dispatcher
from ops.web.api.handler_context import ApiContext
from ops.web.api.tokens import READ_ONLY, create_token
from ops.web.live.log_follower import LogFollower
from tests.unit.ops.command import aulario

STREAM = "text/event-stream"


@pytest.fixture(scope="module")
def get(tmp_path_factory):
    directory = tmp_path_factory.mktemp("c") / "c"
    assert aulario("init", "--dir", directory, "--faculties", 1).returncode == 0
    config = config_in_force(directory)
    api = ApiContext(config, directory, LogFollower(config))
    valid_token = create_token(api.sessions, "reader", [READ_ONLY]).secret

    def get(path, accept, token=valid_token):
        headers = [(b"accept", accept.encode()), (b"authorization", f"Bearer {token}".encode())]
        address = {"path": path, "raw_path": path.encode(), "query_string": b""}
        scope = {"type": "http", "method": "GET", "headers": headers, **address}
        messages = asyncio.Queue()
        asyncio.run(Dispatcher(api, ENDPOINTS)(scope, asyncio.Queue().get, messages.put))
        start, body = messages.get_nowait(), messages.get_nowait()
        return start["status"], dict(start["headers"])[b"content-type"].decode(), body["body"].decode()

    return get


def test_stream_request_during_startup_gets_status_200_and_a_retry_field(get):
    status, content_type, content = get("/api/events", STREAM)
    assert (status, content_type.partition(";")[0]) == (200, STREAM)
    assert content == ": the web server is still reading the log; send the same request again\nretry: 1000\n\n"


@pytest.mark.parametrize(("path", "accept"), [("/api/events", "application/json"), ("/api/rooms", STREAM)])
def test_non_stream_requests_get_status_503_during_startup(get, path, accept):
    assert get(path, accept)[:2] == (503, "application/problem+json")


def test_unknown_token_is_not_refused_during_startup_because_the_unread_log_may_have_it(get):
    assert get("/api/rooms", "application/json", token="unread")[0] == 503
