"""Messages from a server that break the protocol are counted and change nothing."""

import pytest

from nodes.rooms import principals
from nodes.transport import sockets
from nodes.transport.curve import security_of
from nodes.transport.sockets import BEAT_FRAME_BYTES_MAX
from tests.process.running_cluster import WITHIN_S, RunningCluster, ignored, wait_for
from tests.process.verdict import Journal
from tests.process.wire_client import Clients, ack, sol
from tests.property.hostile_frames import crafted
from tests.property.raw_peer import RawPeer

ROOM_BYTES = 64
"""The overhead of encryption per frame. A frame above the size limit would close the connection."""


@pytest.mark.parametrize("port", ["repair", "witness"])
def test_invalid_peer_messages_are_counted_and_service_continues(
    running: RunningCluster, clients: Clients, journal: Journal, term: str, port: str
) -> None:
    config, before = running.config, running.active()
    leader = config.server(before["name"])
    security = security_of(config, principals.server(running.passive()["name"]))
    frames = [frame for frame in crafted() if len(frame) + ROOM_BYTES <= BEAT_FRAME_BYTES_MAX]
    with sockets.context() as context:
        if port == "repair":
            socket = sockets.connect_repair_dealer(context, leader.repair, principals.server(leader.name), security)
        else:
            socket = sockets.connect_witness_dealer(context, config.witness.endpoint, security)
        http = (leader if port == "repair" else config.witness).http
        peer, ignored_before = RawPeer(socket), ignored(http)
        try:
            for frame in frames:
                assert peer.send([frame], round(WITHIN_S * 1_000)), "it takes nothing any more"
            wait_for(lambda: ignored(http) >= ignored_before + len(frames), f"{len(frames)} frames counted")
        finally:
            peer.close()
    client, request = clients.dealer(leader.requests), sol(term, 1, 0)
    assert client.ask(request)["tipo"] == "PROP"
    assert journal.saw(request["faculty_id"], client.ask(ack(request)))["status"] == "ACCEPTED"
    assert running.active()["pid"] == before["pid"]
