"""The identities (principals) that get keys when a chat cluster is created.

People get theirs from `aulario chat person`.
"""

from nodes.chat.principals import service_principal
from nodes.config.cluster import ClusterConfig
from nodes.keys.key_management import LOCAL, node_principals
from nodes.keys.principals import Principal


def process_principals(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return the principals of the servers, the witness and the auxiliary services."""
    return (*node_principals(config), *(service_principal(service.name) for service in config.parts))


def cluster_principals(config: ClusterConfig) -> tuple[Principal, ...]:
    """Return the principals of all processes, plus the local operator and auditor."""
    return (*process_principals(config), *LOCAL)
