"""The RPC client's behavior when a chat service changes its endpoint."""

import asyncio

from nodes.chat.principals import BINDER
from nodes.chat.rpc_client import _Connection, _ServiceEndpoint, open_sockets
from nodes.transport.curve import OPEN
from nodes.transport.sockets import connect_request_dealer


def test_closing_a_connection_ends_a_pending_call_with_an_empty_reply() -> None:
    async def scenario() -> None:
        with open_sockets() as sockets:
            unreachable_service = _ServiceEndpoint(BINDER, "tcp://127.0.0.1:1")
            connection = _Connection(
                unreachable_service, connect_request_dealer(sockets, unreachable_service.endpoint, BINDER, OPEN), None
            )
            pending_call = asyncio.create_task(connection.ask(b"", "1"))
            await asyncio.sleep(0)
            connection.close()
            assert await pending_call == {}

    asyncio.run(scenario())
