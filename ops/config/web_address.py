"""The address of the web interface on this machine."""

from nodes.config.cluster import ClusterConfig, ConfigError
from nodes.config.web_interfaces import WebInterfaceConfig, web_interface
lazy from ops.config.local_servers import has_local_address


def local_web_interface(config: ClusterConfig, server_name: str | None = None) -> WebInterfaceConfig:
    """Return the web interface of the named server, or else of the first server on this machine. Raises ConfigError."""
    if server_name is not None:
        return web_interface(config, config.server(server_name))
    servers = [server for server in config.servers if server.has_web_interface]
    # A released installation may have left an unused copy of the other server's directory, so check both.
    stored_here = [server for server in servers if server.data.exists()] or servers
    server = next((server for server in stored_here if has_local_address(server)), stored_here[0])
    return web_interface(config, server)


def is_reserve_machine(config: ClusterConfig) -> bool:
    """Return whether this machine's only server is a reserve without a web interface."""
    stored_here = [server for server in config.servers if server.data.exists()]
    return bool(stored_here) and not any(server.has_web_interface for server in stored_here)


def refuse_on_reserve_machine(config: ClusterConfig) -> None:
    """Raise ConfigError on the reserve's machine, which serves no pages, sends no mail, and must lack their secrets."""
    if is_reserve_machine(config):
        names = " or ".join(server.name for server in config.servers if server.has_web_interface)
        raise ConfigError("", f"the reserve's machine has no web interface; run this command on machine {names}")


def web_port(config: ClusterConfig) -> int:
    """Return the port of this machine's web interface."""
    return local_web_interface(config).port


def web_base_url(config: ClusterConfig) -> str:
    """Return the base URL for links to this machine's web interface."""
    return local_web_interface(config).browser_url
