"""The remedy for a witness whose register is missing, damaged or outdated."""

from nodes.config.cluster import ClusterConfig, http_address


def witness_remedy(config: ClusterConfig) -> str:
    """Return the command that repairs the witness. A local rebuild needs the data of every server."""
    witness_host, _ = http_address(config.witness.endpoint)
    local_servers = [server for server in config.servers if http_address(server.requests)[0] == witness_host]
    if len(local_servers) == len(config.servers):
        return "stop the servers, and run `aulario witness --rebuild`"
    if any(not server.reserve for server in local_servers):  # `replace-machine` would replace that server too
        return "plan an outage, stop all servers, and run `aulario replace-witness new` on a server's machine"
    return "stop Aulario on this machine, and run `aulario replace-machine witness` on a server's machine"
