"""Answer 503 instead of 500 if a request fails because the interface is stopping or its disk refuses a write.

Neither is the request's fault. After a 503, a client sends the request again, and a proxy tries another machine.
"""

import errno
import logging
from asyncio import CancelledError
from collections.abc import Callable

from starlette.requests import ClientDisconnect
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from es.durable_files import DISK_REFUSES
from ops.web.outages import Outage
from ops.web.readiness import outage_responder


class TemporaryFailureMiddleware:
    def __init__(self, app: ASGIApp, is_stopping: Callable[[], bool]) -> None:
        self._app = app
        self._is_stopping = is_stopping

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await self._app(scope, receive, send)
            return
        has_started = False
        # The pages and the API send their 500 before they raise its cause, so the response is held back until then.
        held_messages: list[Message] = []

        async def send_unless_server_error(message: Message) -> None:
            nonlocal has_started
            if held_messages or message.get("status") == 500:
                held_messages.append(message)
            else:
                has_started = True
                await send(message)

        try:
            await self._app(scope, receive, send_unless_server_error)
        except ClientDisconnect:
            pass  # the request was never completed, and nobody awaits an answer
        except (Exception, CancelledError) as error:  # uvicorn cancels the requests that outlast its grace period
            is_disk_error = isinstance(error, OSError) and error.errno in (*DISK_REFUSES, errno.EACCES)
            if has_started or not (is_disk_error or self._is_stopping()):
                raise
            held_messages.clear()
            if is_disk_error:
                logging.getLogger(__name__).warning("could not write to the disk: %s", error)
                outage = Outage("refusal.disk", "this web interface could not write to its disk", has_begun=True)
            else:
                outage = Outage("refusal.stopping", "this web interface is stopping", has_begun=True)
            await outage_responder(self._app, outage)(scope, receive, send)
        finally:
            for message in held_messages:
                await send(message)
