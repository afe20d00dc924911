"""Add the certificate of `--certificate` and `--key` to a new or restored cluster."""

import socket
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from es.atomic_files import create_directory, write_file
from nodes.config.cluster import HOST, ClusterConfig, ConfigError, http_address
from ops.commands.terminal.wrapping import echo
from ops.config.certificate import Certificate, load_certificate
from ops.config.directory import create_private_directory


def config_with_certificate(config: ClusterConfig, directory: Path, path: Path, key_path: Path) -> ClusterConfig:
    """Copy a certificate and its key to `directory`, and return the configuration that serves HTTPS with them.

    Raise ConfigError, before anything is written, unless the certificate is valid for every web interface.
    """
    certificate = load_certificate(path, key_path)
    servers = []
    for server in config.servers:
        host = http_address(server.requests)[0]
        has_valid_name = server.web_host is not None and certificate.is_valid_for(server.web_host)
        if host == HOST or has_valid_name or not server.has_web_interface:
            servers.append(server)  # a restored cluster keeps its names, and one on a single machine needs none
            continue
        name = _name_for_host(certificate, host)
        if name is None:
            raise ConfigError(
                "",
                f"{path} is not valid for machine {server.name} ({host}), only for {', '.join(certificate.names)}; "
                "get a certificate that names every server's machine, or add a name for this machine to the DNS",
            )
        servers.append(replace(server, web_host=None if name == host else name))
    if certificate.expires < datetime.now(UTC):
        echo(f"warning: {path} expired on {certificate.expires.date()}; browsers will refuse it", err=True)

    copy, key_copy = directory / "tls/certificate.pem", directory / "tls/key.pem"
    create_private_directory(directory)
    create_directory(directory / "tls", 0o700)
    write_file(copy, path.read_bytes(), 0o600)
    write_file(key_copy, key_path.read_bytes(), 0o600)
    return replace(config, servers=tuple(servers), web=replace(config.web, certificate=copy, key=key_copy))


def _name_for_host(certificate: Certificate, host: str) -> str | None:
    """Return `host` if the certificate is valid for it, or else a name in the certificate with the same address."""
    if certificate.is_valid_for(host):
        return host
    addresses = _resolve(host)
    for name in certificate.names:
        # A name that several machines share would send a sign-in link to the wrong one.
        if "*" not in name and addresses and _resolve(name) == addresses:
            return name
    return None


def _resolve(host: str) -> set[str]:
    try:
        return set(socket.gethostbyname_ex(host)[2])
    except OSError, UnicodeError:
        return set()
