"""The load stops at a refusal that retrying cannot change."""

from dataclasses import replace

import pytest

from nodes.config.cluster import single_host_config
from nodes.rooms import wire
from nodes.rooms.load.sustained_load import LoadRefused, SustainedLoad
from nodes.rooms.wire.messages import Res
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from nodes.transport.encoding import Encoding
from ops.lab.consistency_check import poll_until


@pytest.fixture
def routers():
    """Yield the sockets of a faculty and of two servers (requests and heartbeats), on free ports."""
    context = sockets.context()
    bound_routers = [sockets.bind_request_router(context, "tcp://127.0.0.1:*", OPEN) for _ in range(5)]
    yield bound_routers
    context.destroy(linger=0)


@pytest.mark.parametrize("code", ["FAILED", "LIMIT_REACHED"])
@pytest.mark.parametrize("is_direct", [False, True], ids=["program", "direct client"])
def test_a_final_refusal_stops_the_load(tmp_path, routers, code, is_direct):
    config, endpoints = single_host_config(tmp_path, cluster_id="c", faculties=1), map(sockets.bound_endpoint, routers)
    faculties = (replace(config.faculties[0], endpoint=next(endpoints)),)
    servers = tuple(replace(server, requests=next(endpoints), heartbeats=next(endpoints)) for server in config.servers)
    config, router = replace(config, security="none", servers=servers, faculties=faculties), routers[is_direct]
    load = SustainedLoad(config, programs=int(not is_direct), clients=int(is_direct), seed=1, window=1)
    load.start()
    try:
        assert router.poll(30_000)
        route, _, payload = router.recv_multipart()
        request = wire.decode_requests(payload).messages[0] if is_direct else wire.decode_program_request(payload)[0]
        refusal = Res(request.transaction_id, "UNAVAILABLE", code, "the reason")
        router.send_multipart((route, b"", wire.encode(refusal, Encoding.MSGPACK)))
        with pytest.raises(LoadRefused, match=f"{code}: the reason"):
            poll_until(lambda: False, 30, [load])
    finally:
        load.close()
