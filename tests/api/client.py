"""An HTTP client for a running cluster's API."""

import json
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from datetime import UTC, datetime
from http.client import HTTPConnection, HTTPMessage, HTTPResponse
from pathlib import Path
from typing import Any, NamedTuple
from urllib.parse import urlencode
from uuid import uuid4

from nodes.replication.status_client import fetch_status
from nodes.rooms.principals import principal
from ops.config.web_address import web_base_url, web_port
from tests.api.tokens import Tokens
from tests.process.running_cluster import WITHIN_S, RunningCluster, aulario, cluster, wait_for

NOW = datetime(2026, 8, 24, 10, tzinfo=UTC)
"""The current time of the clusters and commands in these tests."""


class Reply(NamedTuple):
    status: int
    headers: HTTPMessage
    content: bytes

    @property
    def json(self) -> Any:
        return json.loads(self.content)


class Api:
    """A client of `running`, which may also be an `InProcessCluster`."""

    def __init__(self, running: RunningCluster, *, repeats_after_503: bool = True) -> None:
        self.cluster, self.directory = running, running.directory
        self._repeats_after_503 = repeats_after_503
        config = running.config
        self.port, self.url = web_port(config), web_base_url(config)
        self.tokens = Tokens(config, self.directory)
        self.reader = self.token("auditor:local")

    def token(self, *principals: str, name: str | None = None) -> str:
        return self.tokens.create(name or f"test-{uuid4().hex[:8]}", [principal(text) for text in principals])

    def connect(self) -> HTTPConnection:
        return HTTPConnection("127.0.0.1", self.port, timeout=WITHIN_S + 30)

    def send(
        self,
        method: str,
        path: str,
        body: object = None,
        *,
        token: str | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Reply:
        """Send one request to any path. `body` is encoded as JSON unless it is bytes."""
        content = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        authorization = {"Authorization": f"Bearer {token}"} if token else {}
        with closing(self.connect()) as connection:
            connection.request(method, path, content, {**authorization, **(headers or {})})
            response = connection.getresponse()
            return Reply(response.status, response.headers, response.read())

    def call(
        self,
        method: str,
        path: str,
        body: object = None,
        *,
        token: str | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Reply:
        """Call a route under /api, by default with a read-only token."""

        def attempt() -> Reply | None:
            reply = self.send(method, f"/api{path}", body, token=token or self.reader, headers=headers)
            return None if reply.status == 503 and self._repeats_after_503 else reply

        return wait_for(attempt, f"a result of {method} {path}")

    def get(self, path: str, **parameters: object) -> Any:
        """Return the JSON of a successful GET."""
        if path == "/day":  # door signs are pollers, which may lag
            self.wait_for_newest_event()
        reply = self.call("GET", f"{path}?{urlencode(parameters)}" if parameters else path)
        assert reply.status == 200, reply.content
        return reply.json

    def wait_for_newest_event(self) -> None:
        """Wait until the web server has read every event. Only pollers and interfaces that do not ask need this."""
        path = f"/events?after={self.cluster.active()['commit']}&limit=1"  # makes the web server read them at once
        wait_for(lambda: self.call("GET", path).status == 200, "the newest event")

    def run(self, *arguments: object, code: int = 0) -> str:
        """Run a command and return its output."""
        process = aulario(*arguments, "--dir", self.directory)
        assert process.returncode == code, process.stderr
        return process.stdout

    def rows(self, *arguments: object) -> list[Any]:
        """Run a command with `-o json` and return its rows."""
        return [json.loads(line) for line in self.run(*arguments, "-o", "json").splitlines()]


@contextmanager
def running_api(directory: Path, *options: object) -> Iterator[Api]:
    """Run the processes of `aulario up`, and yield a client that repeats a call after a 503."""
    with cluster(directory, *options, pages=True) as running:
        api = Api(running)
        wait_for(lambda: fetch_status(api.url), "a web process that answers")
        yield api


@contextmanager
def event_stream(
    api: Api, query: str = "", *, token: str | None = None, headers: Mapping[str, str] | None = None
) -> Iterator[HTTPResponse]:
    """Open a stream of server-sent events, and yield the response."""
    request_headers = {
        "Authorization": f"Bearer {token or api.reader}",
        "Accept": "text/event-stream",
        **(headers or {}),
    }
    with closing(api.connect()) as connection:
        connection.request("GET", f"/api/events?{query}", headers=request_headers)
        with closing(connection.getresponse()) as response:
            yield response


def streamed_events(response: HTTPResponse) -> Iterator[tuple[int, Any]]:
    """Yield the id and the data of each complete event, until the stream ends."""
    fields = {}
    for line in response:
        name, _, value = line.decode().partition(": ")
        fields[name] = value
        if line == b"\n" and "data" in fields:
            yield int(fields.pop("id")), json.loads(fields.pop("data"))


def exported_events(api: Api) -> list[Any]:
    """Return the events that `aulario log export` prints for the primary."""
    process = aulario("log", "export", api.directory / f"server-{api.cluster.active()['name']}")
    assert process.returncode == 0, process.stderr
    return [json.loads(line) for line in process.stdout.splitlines()]
