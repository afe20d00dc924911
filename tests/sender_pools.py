"""Close the connections that the senders of this process share."""

import sys


def close_sender_pools() -> None:
    if module := sys.modules.get("nodes.rooms.clients.sender"):
        for pool in list(module._pools.values()):
            for client in list(pool.clients.values()):
                client.close()
