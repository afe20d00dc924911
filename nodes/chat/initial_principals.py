"""The identities (principals) that get keys when a chat cluster is created.

People get theirs from `aulario chat person`.
"""

from __future__ import annotations

from nodes.chat.principals import part
from nodes.config.cluster import ClusterConfig
from nodes.keys.key_management import LOCAL, nodes_of
from nodes.keys.principals import Principal


def processes_of(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return the principals of the servers, the witness and the auxiliary services."""
    return (*nodes_of(config), *(part(service.name) for service in config.parts))


def principals_of(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return the principals of all processes, plus the local operator and auditor."""
    return (*processes_of(config), *LOCAL)
