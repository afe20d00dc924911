"""An HTTP connection that any thread can interrupt, and that detects a hung web interface."""

import socket
from collections.abc import Callable, Mapping
from concurrent.futures import FIRST_COMPLETED, Future, wait
from contextlib import suppress
from functools import partial
from threading import Thread
from typing import Any, Final

import httpx2

from aulario._library.addresses import Addresses

HEALTH_PATH: Final = "/api/"
"""A proxy that signs people in answers `/readyz` itself, but forwards this. The interface's 404 shows that it runs."""

POSITION_HEADER: Final = "Aulario-Position"
"""Every response of the API has this header, and no response of a proxy."""

_KEEPALIVE: Final = {"TCP_KEEPIDLE": 3, "TCP_KEEPINTVL": 1, "TCP_KEEPCNT": 3, "TCP_USER_TIMEOUT": 6_000}
"""A lost machine sends no reset. With these options, a connection to it fails after six seconds."""

_SOCKET_OPTIONS: Final = [
    (socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1),
    *(
        (socket.IPPROTO_TCP, getattr(socket, name), value)
        for name, value in _KEEPALIVE.items()
        if hasattr(socket, name)
    ),
]


class InterfaceSilent(httpx2.TimeoutException):
    """A web interface responded neither to a request nor to a health check."""


class HttpConnection:
    def __init__(self, addresses: Addresses) -> None:
        # One connection, so that `interrupt` knows its socket. It expires before a web interface would close it.
        limits = httpx2.Limits(max_connections=1, keepalive_expiry=2)
        transport = httpx2.HTTPTransport(
            addresses.tls, limits=limits, proxy=addresses.proxy, socket_options=_SOCKET_OPTIONS
        )
        self._http = httpx2.Client(transport=transport, trust_env=False, follow_redirects=False)
        self._addresses = addresses
        self._socket: socket.socket | None = None
        self.is_interrupted = self.has_sent_request = False

    def request(self, method: str, url: str, path: str, silence_s: float, **options: Any) -> httpx2.Response:
        """Return the response. Raises InterfaceSilent if it, and then a health check, take more than `silence_s`."""
        self.has_sent_request = False
        if len(set(self._addresses.urls)) == 1:  # there is no other interface to try
            return self._send(method, url + path, **options)
        response = _run_in_thread(partial(self._send, method, url + path, **options))
        try:
            while not wait([response], silence_s).done:
                second = HttpConnection(self._addresses)
                health_check = _run_in_thread(partial(second._send, "GET", url + HEALTH_PATH, timeout=2 * silence_s))
                try:
                    if not wait([response, health_check], silence_s, FIRST_COMPLETED).done:
                        raise InterfaceSilent("a health check timed out too")
                    if _is_proxy_response(health_check) and not wait([response], silence_s).done:
                        raise InterfaceSilent("only a proxy responded to a health check")
                finally:
                    second._abandon(health_check)
        except BaseException:
            self._abandon(response)
            raise
        return response.result()

    def interrupt(self) -> None:
        """Make the current request and all later ones fail."""
        self.is_interrupted = True
        if self._socket is not None:
            with suppress(OSError):  # closing it would not wake its reader, and SSLSocket's method is not thread-safe
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def close(self) -> None:
        self._http.close()

    def _abandon(self, response: Future[httpx2.Response]) -> None:
        self.interrupt()
        response.add_done_callback(lambda _: self.close())

    def _send(self, method: str, url: str, **options: Any) -> httpx2.Response:
        return self._http.request(method, url, extensions={"trace": self._on_step}, **options)

    def _on_step(self, step: str, details: Mapping[str, Any]) -> None:
        if step.endswith((".connect_tcp.complete", ".start_tls.complete")):
            self._socket = details["return_value"].get_extra_info("socket")
            if self.is_interrupted:
                self.interrupt()
        elif step.endswith(".send_request_headers.started"):
            self.has_sent_request = details["request"].method != b"CONNECT"  # which only opens a proxy's tunnel


def _is_proxy_response(health_check: Future[httpx2.Response]) -> bool:
    # A refused connection is no sign of a hang: an interface that is stopping finishes its calls.
    if not health_check.done() or health_check.exception():
        return False
    return POSITION_HEADER not in health_check.result().headers


def _run_in_thread(send: Callable[[], httpx2.Response]) -> Future[httpx2.Response]:
    """A host name's look-up cannot be interrupted, so it runs in a thread that not even the program's exit awaits."""
    response = Future[httpx2.Response]()

    def run() -> None:
        try:
            response.set_result(send())
        except Exception as error:  # noqa: BLE001 - the caller raises it
            response.set_exception(error)

    try:
        Thread(target=run, name="aulario request", daemon=True).start()
    except RuntimeError:  # out of threads, or in an exit handler
        run()
    return response
