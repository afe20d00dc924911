"""Asking the chat's services while they move."""

from __future__ import annotations

import asyncio

from nodes.chat.principals import BINDER
from nodes.chat.rpc_client import _Connection, _ServiceEndpoint, open_sockets
from nodes.transport.curve import OPEN
from nodes.transport.sockets import request_dealer


def test_who_waits_for_a_service_that_moves_is_free_to_ask_it_there() -> None:
    async def scenario() -> None:
        with open_sockets() as sockets:
            nobody = _ServiceEndpoint(BINDER, "tcp://127.0.0.1:1")
            connection = _Connection(nobody, request_dealer(sockets, nobody.endpoint, BINDER, OPEN), None)
            asking = asyncio.create_task(connection.ask(b"", "1"))
            await asyncio.sleep(0)
            connection.close()
            assert await asking == {}

    asyncio.run(scenario())
