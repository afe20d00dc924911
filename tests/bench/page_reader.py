"""Simulate open pages: `python -m tests.bench.page_reader` reads one JSON object of settings from stdin.

It opens the pages, prints a line, and follows their live updates until stdin ends. Then it prints its figures.
"""

import asyncio
import json
import re
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass, field
from functools import reduce
from http.client import HTTPConnection
from random import Random
from typing import Any, Final
from urllib.parse import urlencode, urlsplit

import click
from websockets.asyncio.client import ClientConnection, connect
from websockets.exceptions import ConnectionClosed

AT_ONCE: Final = 20
"""The number of pages that are opened at a time."""

REST_S: Final = 1.0
"""As in live.js."""


@dataclass(slots=True)
class Settings:
    """The settings of the simulated pages.

    Each of the sign-in `links` creates one session. Every page gets a random session and one of two languages. `paths`
    has each page's path and its `data-live` value; a page without that value receives updates but never reloads.
    """

    links: Sequence[str]
    pages: int
    paths: Sequence[tuple[str, str]] = ()


@dataclass(slots=True)
class Figures:
    """The results of the simulated pages.

    `ended` counts the connections that the server closed, and `failed` the refetches whose status was not 200.
    `waits_s` has the duration of each refetch, and `lags_s` the time from a change to the end of its refetch. A refetch
    that is still pending at the end counts with its time so far.
    """

    frames: int = 0
    ended: int = 0
    failed: int = 0
    waits_s: list[float] = field(default_factory=list)
    lags_s: list[float] = field(default_factory=list)


def signed_in(link: str) -> tuple[str, str]:
    """Return the cookie of a new session, and the current position in the stream of live updates."""
    parts = urlsplit(link)
    headers = {"Origin": f"http://{parts.netloc}", "Content-Type": "application/x-www-form-urlencoded"}
    connection = HTTPConnection(parts.netloc, timeout=30)
    connection.request("POST", parts.path, urlencode({"code": parts.fragment}), headers)
    answer = connection.getresponse()
    answer.read()
    cookie = (answer.headers["Set-Cookie"] or "").partition(";")[0]
    connection.request("GET", "/aulas?vista=mapa", headers={"Cookie": cookie})
    match = re.search(r'data-place="([^"]+)"', connection.getresponse().read().decode())
    connection.close()
    assert match is not None, "every page has a position"
    return cookie, match[1]


class _Page:
    """A simulated page that refetches itself after a live update, as live.js does.

    It works both with releases that stagger refetches into turns and with those that do not.
    """

    def __init__(self, site: str, headers: Mapping[str, str], path: str, live: str, figures: Figures) -> None:
        self._site, self._live, self._figures = site, live, figures
        lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        self._request = f"GET {path} HTTP/1.1\r\nHost: {site}\r\nAulario-Refresh: 1\r\n{lines}\r\n".encode()
        view = headers["Accept-Language"] + path
        self._hash = reduce(lambda total, character: (31 * total + ord(character)) % 65521, view, 0)
        self._outdated_s: float | None = None
        self._is_wanted = asyncio.Event()
        self._connection: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def listen(self, socket: ClientConnection) -> None:
        with suppress(ConnectionClosed):
            async for text in socket:
                self._figures.frames += 1
                if not self._live:
                    continue
                frame = json.loads(text)
                if self._outdated_s is None and any(map(self._is_affected, frame["changes"])):
                    self._outdated_s = time.monotonic()
                if self._outdated_s is not None and self._hash % frame.get("turns", 1) == frame.get("turn", 0):
                    self._is_wanted.set()
        self._figures.ended += 1

    async def refetch(self) -> None:
        while await self._is_wanted.wait():
            self._is_wanted.clear()
            started_s, outdated_s, self._outdated_s = time.monotonic(), self._outdated_s, None
            try:
                self._figures.failed += not await self._get()
            finally:
                self._figures.waits_s.append(time.monotonic() - started_s)
                self._figures.lags_s.append(time.monotonic() - (outdated_s or started_s))
            await asyncio.sleep(REST_S)

    def _is_affected(self, change: Mapping[str, Any]) -> bool:
        if "range" in change and self._live.removeprefix(change["about"]).isdecimal():
            return bool(change["range"][0] <= int(self._live.removeprefix(change["about"])) <= change["range"][1])
        shorter, longer = sorted((self._live, str(change["about"])), key=len)
        return shorter == longer or (shorter.endswith("/") and longer.startswith(shorter))

    async def _get(self) -> bool:
        """Fetch the page and return whether that succeeded. Like a browser, retry once if the connection is closed."""
        for _ in range(2):
            with suppress(OSError, asyncio.IncompleteReadError):
                host, _, port = self._site.rpartition(":")
                reader, writer = self._connection = self._connection or await asyncio.open_connection(host, port)
                writer.write(self._request)
                head = await reader.readuntil(b"\r\n\r\n")
                length = re.search(rb"content-length: (\d+)", head)
                await reader.readexactly(int(length[1]) if length else 0)
                return head.startswith(b"HTTP/1.1 200")
            if self._connection is not None:
                self._connection[1].close()
            self._connection = None
        return False


async def read(settings: Settings) -> Figures:
    """Keep the pages open until stdin closes, and return their figures."""
    sessions = [signed_in(link) for link in settings.links]
    site, position = urlsplit(settings.links[0]).netloc, sessions[-1][1]
    gate, random, figures = asyncio.Semaphore(AT_ONCE), Random(0), Figures()

    async def opened(path: str, live: str) -> tuple[_Page, ClientConnection]:
        headers = {"Cookie": random.choice(sessions)[0], "Accept-Language": random.choice(("es", "en"))}
        async with gate:
            return _Page(site, headers, path, live, figures), await connect(
                f"ws://{site}/vivo?from={position}",
                origin=f"http://{site}",  # type: ignore[arg-type]
                additional_headers=headers,
                compression=None,
                ping_interval=None,
                open_timeout=60,
                close_timeout=1,
            )

    pages = await asyncio.gather(*(opened(*page_spec) for page_spec in settings.paths or [("", "")] * settings.pages))
    tasks = [asyncio.create_task(work) for page, socket in pages for work in (page.listen(socket), page.refetch())]
    sys.stdout.write("open\n")
    sys.stdout.flush()
    await asyncio.to_thread(sys.stdin.read)
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)
    await asyncio.gather(*(socket.close() for _, socket in pages))
    return figures


@contextmanager
def pages_open(settings: Settings, enter: Callable[[], None] | None = None) -> Iterator[Figures]:
    """Keep pages open in another process, which first calls `enter`. The figures are filled in on exit."""
    command, figures = [sys.executable, "-P", "-m", __name__], Figures()
    with subprocess.Popen(
        command,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
        preexec_fn=enter,  # processors are shared among sessions first
    ) as reader:
        assert reader.stdin is not None and reader.stdout is not None
        reader.stdin.write(json.dumps(asdict(settings)) + "\n")
        reader.stdin.flush()
        if reader.stdout.readline() != "open\n":
            raise click.ClickException("the pages could not be opened")
        yield figures
        reader.stdin.close()
        for name, value in json.loads(reader.stdout.read()).items():
            setattr(figures, name, value)


if __name__ == "__main__":
    json.dump(asdict(asyncio.run(read(Settings(**json.loads(sys.stdin.readline()))))), sys.stdout)
