"""The limits on the number of connections and on the time for a request."""

import asyncio
import socket
from contextlib import asynccontextmanager

import pytest
import uvicorn
from starlette.requests import Request
from starlette.responses import Response
from uvicorn.server import ServerState
from websockets.asyncio.client import connect
from websockets.frames import CloseCode

from ops.config.certificate import load_certificate
from ops.web import connections
from ops.web.render_throttle import RenderThrottle
from tests.certificates import client_context, write_certificate

GET = b"GET / HTTP/1.1\r\nHost: a\r\n\r\n"
UPLOAD = b"POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 40000\r\n\r\n"
DOWNLOAD_BYTES = 20_000_000


class Server:
    def __init__(self, listener, tls):
        self._listener, self._tls = listener, tls
        self.writers, self.requests, self.may_answer = [], asyncio.Queue(), asyncio.Event()
        config = uvicorn.Config(self._app, log_config=None, interface="asgi3", timeout_keep_alive=1_000, ws="none")
        self.limiter = connections.HttpConnectionLimiter(
            RenderThrottle(), config=config, server_state=ServerState(), app_state={}
        )
        self.limiter.serve(listener, (lambda: tls) if tls else None)

    async def _app(self, scope, receive, send):
        async for chunk in Request(scope, receive).stream():
            self.requests.put_nowait(chunk)
        if scope["path"] == "/slow":
            await self.may_answer.wait()
        await Response(bytes(DOWNLOAD_BYTES if scope["path"] == "/large" else 0))(scope, receive, send)

    async def connect(self, data=b"", *, shakes_hands=True):
        tls = client_context() if self._tls and shakes_hands else None
        reader, writer = await asyncio.open_connection(*self._listener.getsockname(), ssl=tls)
        self.writers.append(writer)
        writer.write(data)
        return reader

    def pass_time(self, seconds):
        loop = asyncio.get_running_loop()
        self.limiter.close_overdue()
        clock = loop.time
        loop.time = lambda: clock() + seconds
        self.limiter.close_overdue()


@asynccontextmanager
async def running_server(tls):
    server = Server(socket.create_server(("127.0.0.1", 0)), tls)
    async with asyncio.timeout(55):
        yield server
        server.limiter.close()
        for writer in server.writers:
            writer.transport.abort()
        while server.limiter._connections:
            await asyncio.sleep(0.01)


@pytest.fixture(params=["http", "https"])
def tls(request, tmp_path):
    if request.param == "http":
        return None
    write_certificate(tmp_path, "127.0.0.1")
    return load_certificate(tmp_path / "rooms.pem", tmp_path / "rooms.key").context


async def is_answered(reader):
    return (await reader.readuntil(b"\r\n\r\n")).startswith(b"HTTP/1.1 200")


@pytest.mark.slow
def test_oldest_idle_connections_make_room_and_busy_ones_stay(tls, monkeypatch):
    monkeypatch.setattr(connections, "CONNECTIONS_MAX", 4)

    async def check():
        async with running_server(tls) as server:
            slow = await server.connect(GET.replace(b"/ ", b"/slow "))
            await server.requests.get()
            download = await server.connect(GET.replace(b"/ ", b"/large "))
            assert await is_answered(download)
            idle = [await server.connect(shakes_hands=False), await server.connect(shakes_hands=False)]
            for reader in idle:
                assert await is_answered(await server.connect(GET))
                assert await reader.read() == b""
            server.may_answer.set()
            assert await is_answered(slow)
            await download.readexactly(DOWNLOAD_BYTES)

    asyncio.run(check())


def test_unfinished_requests_have_a_deadline_that_a_steady_upload_extends(tls):
    async def check():
        async with running_server(tls) as server:
            unfinished = [await server.connect(shakes_hands=False), await server.connect(GET[:9])]
            unfinished.append(await server.connect(UPLOAD))
            upload = await server.connect(UPLOAD)
            slow = await server.connect(GET.replace(b"/ ", b"/slow "))
            kept_alive = await server.connect(GET)
            assert await is_answered(kept_alive)
            _, head_writer, _, upload_writer, _, kept_writer = server.writers

            server.pass_time(20)
            head_writer.write(GET[9:10])
            upload_writer.write(bytes(20_000))
            while not await server.requests.get():
                pass
            server.pass_time(15)
            assert [await reader.read() for reader in unfinished] == [b""] * 3
            upload_writer.write(bytes(20_000))
            kept_writer.write(GET)
            server.may_answer.set()
            assert [await is_answered(reader) for reader in (upload, slow, kept_alive)] == [True] * 3

    asyncio.run(check())


@pytest.mark.parametrize("page_closes_first", [False, True])
def test_shutdown_closes_a_websocket_once(page_closes_first):
    state, close_codes = ServerState(), []

    async def app(scope, receive, send):
        await receive()
        await send({"type": "websocket.accept"})
        [connection] = state.connections
        if page_closes_first:
            message = await receive()  # this returns just before asyncio reports the lost connection
            connection.shutdown()
        else:
            connection.shutdown()
            message = await receive()
        close_codes.append(message["code"])

    async def check():
        config = uvicorn.Config(app, log_config=None, ws=connections.WebSocketConnection)
        limiter = connections.HttpConnectionLimiter(RenderThrottle(), config=config, server_state=state, app_state={})
        listener = socket.create_server(("127.0.0.1", 0))
        limiter.serve(listener)
        page = await connect(f"ws://127.0.0.1:{listener.getsockname()[1]}", proxy=None)
        await page.close()
        limiter.close()

    asyncio.run(check())
    assert close_codes == [CloseCode.NORMAL_CLOSURE if page_closes_first else CloseCode.SERVICE_RESTART]


def test_request_that_is_too_long_to_parse_is_refused_with_the_cause(tls):
    async def scenario():
        async with running_server(tls) as server:
            reader = await server.connect(b"GET /" + b"x" * 20_000)  # above uvicorn's default limit
            assert b"the address and headers are longer than" in await reader.read()

    asyncio.run(scenario())
