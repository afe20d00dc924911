"""The names of the listening sockets, to which the rules in `nodes.transport.authorization` refer."""

from typing import Final

REQUESTS: Final = "requests"
HEARTBEATS: Final = "heartbeats"
"""The names of a server's two client-facing sockets. The application defines which principals may use them."""

BATCHES: Final = "batches"
BEACONS: Final = "beacons"
REPAIR: Final = "repair"
WITNESS: Final = "witness"
