"""The names of the listening sockets, to which the rules in `nodes.transport.authorization` refer."""

from typing import Final

from nodes.keys.principals import Principal

REQUESTS: Final = "requests"
HEARTBEATS: Final = "heartbeats"
"""The names of a server's two client-facing sockets. The application defines which principals may use them."""

BATCHES: Final = "batches"
BEACONS: Final = "beacons"
REPAIR: Final = "repair"
WITNESS: Final = "witness"


def zap_domain_of(listener_name: str, local_principal: Principal) -> bytes:
    """Return a listener's authentication (ZAP) domain.

    It includes the principal, because one process can host several.
    """
    return f"{listener_name} {local_principal}".encode()
