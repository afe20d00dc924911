"""Keys for the independent wire clients. Key files are read as plain TOML; only missing keys are created by
the product's code.
"""

import tomllib
from collections.abc import Mapping
from typing import Any

import zmq

from nodes.rooms.key_provisioning import ensure_keys
from nodes.rooms.principals import principal as principal_of
from tests.process.running_cluster import RunningCluster

FACULTY = "faculty:501"
"""The principal of the tests' SOLs (wire_client.sol)."""

FACULTY_PORTS = 100
"""A faculty's port is the base port plus this offset plus its id."""


class WireKeys:
    """Sets a socket's keys: those of faculty 501 to connect to a server, and a program's to connect to a faculty.

    It does nothing if the cluster's security is disabled.
    """

    def __init__(self, cluster: RunningCluster) -> None:
        self._cluster = cluster
        self._keys = cluster.directory / "keys"

    def __call__(self, socket: zmq.Socket[bytes], endpoint: str) -> None:
        if self._cluster.config.security == "curve":
            self.give(socket, *self._parties(endpoint))

    def give(self, socket: zmq.Socket[bytes], listener: str, client: str) -> None:
        """Set the listener's public key and the client's key pair, which is created if it is missing."""
        secret = self.secret(client)
        socket.set(zmq.CURVE_SERVERKEY, self.public(listener).encode())
        socket.set(zmq.CURVE_PUBLICKEY, secret["curve_public"].encode())
        socket.set(zmq.CURVE_SECRETKEY, secret["curve_secret"].encode())

    def public(self, principal: str) -> str:
        """Return the CURVE public key (Z85) of an allowed principal."""
        (path,) = (self._keys / "allowed").glob(f"{_file_name(principal)}.????????????????.toml")
        public: str = tomllib.loads(path.read_text())["curve_public"]
        return public

    def secret(self, principal: str) -> Mapping[str, Any]:
        """Return a principal's key pair."""
        path = self._keys / "secret" / f"{_file_name(principal)}.toml"
        if not path.exists():
            ensure_keys(self._cluster.config, [principal_of(principal)])
        return tomllib.loads(path.read_text())

    def _parties(self, endpoint: str) -> tuple[str, str]:
        for server in self._cluster.ready["servers"]:
            if server["requests"] == endpoint:
                return f"server:{server['name']}", FACULTY
        faculty = int(endpoint.rpartition(":")[2]) - self._cluster.base_port - FACULTY_PORTS
        return f"faculty:{faculty}", f"program:{faculty}/*"


def _file_name(principal: str) -> str:
    return principal.replace(":", "-").replace("/", "-").replace("*", "all")
