"""The address of the web interface on this machine."""

from nodes.config.cluster import ClusterConfig
from nodes.config.web_interfaces import WebInterfaceConfig, web_interface
lazy from ops.config.local_servers import has_local_address


def local_web_interface(config: ClusterConfig, server_name: str | None = None) -> WebInterfaceConfig:
    """Return the web interface of the named server, or else of the first server on this machine. Raises ConfigError."""
    if server_name is not None:
        return web_interface(config, config.server(server_name))
    # A released installation may have left an unused copy of the other server's directory, so check both.
    stored_here = [server for server in config.servers if server.data.exists()] or list(config.servers)
    server = next((server for server in stored_here if has_local_address(server)), stored_here[0])
    return web_interface(config, server)


def web_port(config: ClusterConfig) -> int:
    """Return the port of this machine's web interface."""
    return local_web_interface(config).port


def web_base_url(config: ClusterConfig) -> str:
    """Return the base URL for links to this machine's web interface."""
    return local_web_interface(config).browser_url
