"""List the web server's routes, and call those that are WebSockets."""

from collections import defaultdict

from starlette.routing import Mount, WebSocketRoute
from websockets.exceptions import ConnectionClosed, InvalidStatus
from websockets.sync.client import connect, unix_connect

from ops.config.directory import config_in_force
from ops.web import process, server
from ops.web.api.app import ENDPOINTS
from ops.web.authentication import UserSessions
from ops.web.live.log_follower import LogFollower
from tests.web.requesters import ProxyClient

PARAMETERS = defaultdict(lambda: ["1"])


def all_routes(site, monkeypatch):
    """Return the method and path of every route, from the table that the web server builds."""
    directory, applications = site.cluster.directory, []
    config = config_in_force(directory)
    monkeypatch.setattr(server, "add_security_middleware", lambda *_: None)
    starlette = server.Starlette
    monkeypatch.setattr(server, "Starlette", lambda **options: applications.append(options) or starlette(**options))
    parts = process._build_apps(directory, config, LogFollower(config))
    server.build_asgi_app(parts, UserSessions(config, directory))
    routes = {f"{endpoint.method} /api{endpoint.path}" for endpoint in ENDPOINTS}
    for route in [*applications[0]["routes"][1:], *(route for part in parts for route in part.routes)]:
        if isinstance(route, WebSocketRoute):
            routes.add(f"WEBSOCKET {route.path}")
        elif isinstance(route, Mount):
            assert route.path.startswith("/static")
        else:
            routes |= {f"{method} {route.path}" for method in route.methods - {"HEAD"}}
    return routes


def identifying_headers(client):
    headers = {"Cookie": "; ".join(f"{name}={value}" for name, value in client.cookies.items())}
    return headers | {"X-Remote-User": client.user} if isinstance(client, ProxyClient) else headers


def open_websocket(client, path):
    """Open a WebSocket as `client` would: with its cookies, and through the proxy's socket if it uses that."""
    origin = client._site_url
    url = origin.replace("http", "ws") + path
    headers = identifying_headers(client)
    if isinstance(client, ProxyClient):
        return unix_connect(client.socket_path, url, origin=origin, additional_headers=headers)
    return connect(url, origin=origin, additional_headers=headers, proxy=None)


def websocket_status(client, path):
    """Return 101 if a WebSocket sends a frame, or else the code with which it was refused or closed."""
    try:
        with open_websocket(client, path) as websocket:
            websocket.recv()
    except InvalidStatus as refusal:
        return refusal.response.status_code
    except ConnectionClosed as closed:
        return closed.rcvd.code
    return 101
