"""The address of a cluster's web interface."""

from __future__ import annotations

from nodes.config.cluster import BASE_PORTS, HOST, ClusterConfig

PORT = 9680
"""Default web port. A cluster with a base port uses the second-to-last port of its range instead."""


def listen_port(config: ClusterConfig) -> int:
    """Return the port of a cluster's web interface."""
    return PORT if config.base_port is None else config.base_port + BASE_PORTS - 2


def page_url(config: ClusterConfig) -> str:
    """Return the base URL of a cluster's web interface."""
    return f"http://{HOST}:{listen_port(config)}"
