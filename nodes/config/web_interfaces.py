"""The web interface on each server's machine: its addresses, with the defaults filled in."""

from pathlib import Path
from typing import Final, NamedTuple

from nodes.config.cluster import BASE_PORTS, HOST, ROOMS, SERVERS_MIN, ClusterConfig, ServerConfig, http_address

HTTPS_PORT: Final = 443
PAGES_PORT: Final = 9680
STATUS_PORT: Final = 9681
_PORTS_PER_SERVER: Final = 6


class WebInterfaceConfig(NamedTuple):
    """The addresses of one web interface.

    name          the server on whose machine it runs; its key is `web:NAME`
    http          where it serves /status, /metrics, /readyz and /livez
    port          the port of its pages and API
    socket        the Unix socket for the proxy, if there is one
    is_required   whether the configuration sets `web_http`; otherwise the cluster may run without this interface
    https_host    the name under which browsers reach it over HTTPS, if they do
    """

    name: str
    http: str
    port: int
    socket: Path | None
    is_required: bool
    https_host: str | None = None

    @property
    def url(self) -> str:
        """The base URL of its pages, on its own machine."""
        return f"http://{HOST}:{self.port}"

    @property
    def browser_url(self) -> str:
        """The base URL for links, which works on other machines if there is a certificate."""
        if self.https_host is None:
            return self.url
        return f"https://{self.https_host}:{self.port}".removesuffix(f":{HTTPS_PORT}")


def web_interface(config: ClusterConfig, server: ServerConfig) -> WebInterfaceConfig:
    """Return the web interface of a server's machine. The default ports are the same on every machine."""
    pages_port, status_port = PAGES_PORT, STATUS_PORT
    if config.base_port is not None:
        pages_port = config.base_port + BASE_PORTS - 2
        # The third and later servers take the ports just below the pages' port.
        status_port = pages_port - 1 - _PORTS_PER_SERVER * (len(config.servers) - SERVERS_MIN)
    host, _ = http_address(server.http)
    https_host = server.web_host or http_address(server.requests)[0]
    has_https = config.web.certificate is not None and https_host not in (HOST, "localhost")
    return WebInterfaceConfig(
        name=server.name,
        http=server.web_http or f"http://{host}:{status_port}",
        port=server.web_port or pages_port,
        socket=server.web_socket or config.web.socket,
        is_required=server.web_http is not None,
        https_host=https_host if has_https else None,
    )


def web_interfaces(config: ClusterConfig) -> list[WebInterfaceConfig]:
    """Return a cluster's web interfaces. Servers on one host share the first one's, unless they set `web_http`."""
    if config.application != ROOMS:
        return []
    by_address: dict[str, WebInterfaceConfig] = {}
    for server in config.servers:
        if server.has_web_interface:
            interface = web_interface(config, server)
            by_address.setdefault(interface.http, interface)
    return list(by_address.values())


def spans_machines(config: ClusterConfig) -> bool:
    """Return whether the servers are on several hosts."""
    hosts = {http_address(server.requests)[0] for server in config.servers}
    return len(hosts) > 1
