"""The students of `first_morning` and `lost_machine`, who each build a timetable, and their HTTPS client.

They share the processor with the system under test, so they use plain streams and decompress only what they read.
"""

import asyncio
import gzip
import json
import re
import ssl
import time
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass, field
from html import unescape
from itertools import accumulate
from random import Random
from typing import Final, NamedTuple
from urllib.parse import parse_qsl, urlencode, urlsplit

import click

CLASSES_PER_STUDENT: Final = 5
TITLE_SHARE: Final = 0.25
RESPONSE_WITHIN_S: Final = 60
FINISH_WITHIN_S: Final = 10
NO_RESPONSE: Final = 0
"""Counted in place of a status if the connection failed or timed out."""

_SCRIPT: Final = "/horario/static/rooms/timetable.js"
_MIRROR: Final = "/horario/guardado"
_STATIC_FILE: Final = re.compile(r'(?:href|src)="(/horario/static/[^"]+)"')
_ADD_LINK: Final = re.compile(r'<a class="[^"]*\badd-class\b[^"]*" href="([^"]+)"')
_WEEK_LINK: Final = re.compile(r'href="(/horario/semana\?(?:grupo|programa)=[^"]+)"')


class Site(NamedTuple):
    """An nginx at `address`, whose certificate is for `host`."""

    host: str
    port: int
    tls: ssl.SSLContext
    address: str = "127.0.0.1"


class Section(NamedTuple):
    course: str
    title: str
    enrollment: int


class Response(NamedTuple):
    status: int
    headers: Mapping[str, str]
    body: bytes

    @property
    def cookie(self) -> str:
        return self.headers["set-cookie"].partition(";")[0]

    def text(self) -> str:
        is_compressed = self.headers.get("content-encoding") == "gzip"
        return (gzip.decompress(self.body) if is_compressed else self.body).decode()


class RequestFailed(Exception):
    """A request got an error or no response. It is already counted in its `Tally`."""


@dataclass(slots=True)
class Tally:
    """The statuses and latencies of a group of requests, including those that failed."""

    statuses: Counter[int] = field(default_factory=Counter)
    latencies_ms: list[float] = field(default_factory=list)

    def error_count(self) -> int:
        return sum(count for status, count in self.statuses.items() if status == NO_RESPONSE or status >= 400)


class Connection:
    """A keep-alive HTTPS connection with cookies. The first request opens it, so its latency includes the handshake."""

    def __init__(self, site: Site, tally: Tally, headers: Mapping[str, str] | None = None) -> None:
        self._site = site
        self._tally = tally
        self._headers = {"Host": f"{site.host}:{site.port}", "Accept-Encoding": "gzip", **(headers or {})}
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def request(
        self, path: str, method: str = "GET", body: bytes = b"", headers: Mapping[str, str] | None = None
    ) -> Response:
        """Send a request and count it, also if the caller is cancelled. Raises RequestFailed."""
        status = NO_RESPONSE
        began_s = time.monotonic()
        try:
            async with asyncio.timeout(RESPONSE_WITHIN_S):
                response = await self._exchange(path, method, body, {**self._headers, **(headers or {})})
            status = response.status
        except (OSError, asyncio.IncompleteReadError) as error:
            self.close()
            raise RequestFailed(f"{method} {path} failed: {error!r}") from error
        finally:
            self._tally.statuses[status] += 1
            self._tally.latencies_ms.append(1_000 * (time.monotonic() - began_s))
        if status >= 400:
            raise RequestFailed(f"{method} {path} returned {status}")
        return response

    async def post_form(self, path: str, fields: Sequence[tuple[str, str]]) -> Response:
        """Post a form as a page of the site does, and send the response's cookie from then on."""
        headers = {"Sec-Fetch-Site": "same-origin", "Content-Type": "application/x-www-form-urlencoded"}
        response = await self.request(path, "POST", urlencode(fields).encode(), headers)
        self._headers["Cookie"] = response.cookie
        return response

    def close(self) -> None:
        if self._streams is not None:
            _, writer = self._streams
            writer.transport.abort()
            self._streams = None

    async def _exchange(self, path: str, method: str, body: bytes, headers: Mapping[str, str]) -> Response:
        if self._streams is None:
            site = self._site
            self._streams = await asyncio.open_connection(
                site.address, site.port, ssl=site.tls, server_hostname=site.host
            )
        reader, writer = self._streams
        header_lines = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        length_line = f"Content-Length: {len(body)}\r\n" if body else ""
        writer.write(f"{method} {path} HTTP/1.1\r\n{header_lines}{length_line}\r\n".encode() + body)
        response = await _read_response(reader)
        if response.headers.get("connection") == "close":
            self.close()
        return response


async def _read_response(reader: asyncio.StreamReader) -> Response:
    head = await reader.readuntil(b"\r\n\r\n")
    status_line, *header_lines = head.decode("latin-1").strip().split("\r\n")
    headers = {}
    for line in header_lines:
        name, _, value = line.partition(":")
        headers[name.lower()] = value.strip()
    if headers.get("transfer-encoding") == "chunked":
        body = await _read_chunks(reader)
    else:
        body = await reader.readexactly(int(headers.get("content-length", 0)))
    return Response(int(status_line.split()[1]), headers, body)


async def _read_chunks(reader: asyncio.StreamReader) -> bytes:
    chunks: list[bytes] = []
    while True:
        size = int(await reader.readuntil(b"\r\n"), 16)
        chunk_and_line_end = await reader.readexactly(size + 2)
        if size == 0:
            return b"".join(chunks)
        chunks.append(chunk_and_line_end[:size])


async def imported_sections(site: Site, token: str, term: str) -> list[Section]:
    """Read the sections from the API, so that the course list may have any columns that the importer understands."""
    sections = []
    address = f"/api/requests?term={term}"
    with closing(Connection(site, Tally(), {"Authorization": f"Bearer {token}"})) as connection:
        while address:
            page = json.loads((await connection.request(address)).body)
            for row in page["requests"]:
                title = row.get("details", {}).get("title", "")
                sections.append(Section(row["program"], title, row["seats"] or 0))
            address = page["next"]
    if not sections:
        raise click.ClickException("no section was imported; try the course list with `aulario import`")
    return sorted(sections)


class Students:
    """The students of one measurement. A student leaves after the first failed request."""

    def __init__(self, site: Site, sections: Sequence[Section]) -> None:
        self._site = site
        self._sections = sections
        # A section without an enrollment counts as one student, so a list without any is chosen from evenly.
        self._cumulative_weights = list(accumulate(max(section.enrollment, 1) for section in sections))
        self._static_files_by_path: dict[str, list[str]] = {}
        self._mirrors_timetable: bool | None = None
        self.tally = Tally()
        self.served_count = 0.0
        """How many students were served. Unfinished visits count in part, because under overload almost none ends."""
        self.timetable_count = 0
        """How many searches led to a timetable or a week. A section without meetings may have none."""

    async def rush(self, rate: float, seconds: float, random: Random) -> None:
        """Start the visits at random times, and cancel those that do not end soon after the rush."""
        arrivals_s = sorted(random.uniform(0, seconds) for _ in range(round(rate * seconds)))
        began_s = time.monotonic()
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds + FINISH_WITHIN_S), asyncio.TaskGroup() as visits:
                for arrival_s in arrivals_s:
                    await asyncio.sleep(began_s + arrival_s - time.monotonic())
                    # With a generator of its own, a student's choices do not depend on the order of responses.
                    visits.create_task(self.visit(Random(random.random())))
                await asyncio.sleep(began_s + seconds - time.monotonic())

    async def visit(self, random: Random) -> None:
        """Open the timetable as one student, and add five classes to it."""
        with closing(Connection(self._site, self.tally)) as connection, suppress(RequestFailed):
            loaded_files: set[str] = set()
            chosen: list[tuple[str, str]] = []
            await self._open_page(connection, "/horario", loaded_files)
            if self._mirrors_timetable:
                await connection.request(_MIRROR)
            for text in self._search_texts(random):
                chosen = await self._add_class(connection, text, chosen, loaded_files, random)
                self.served_count += 1 / CLASSES_PER_STUDENT

    async def _add_class(
        self, connection: Connection, text: str, chosen: list[tuple[str, str]], loaded_files: set[str], random: Random
    ) -> list[tuple[str, str]]:
        """Search for a class, and follow one of the results. Return the timetable's new `grupo` parameters."""
        query = urlencode([("q", text), *chosen])
        page = await self._open_page(connection, f"/horario/buscar?{query}", loaded_files)
        results = page.text()
        add_links = _ADD_LINK.findall(results)
        links = add_links or _WEEK_LINK.findall(results)  # release 0.10.0 shows one class at a time
        if not links:
            return chosen
        address = unescape(random.choice(links))
        await self._open_page(connection, address, loaded_files)
        self.timetable_count += 1
        if not add_links:
            return chosen
        chosen = [(name, value) for name, value in parse_qsl(urlsplit(address).query) if name == "grupo"]
        if self._mirrors_timetable:
            await connection.post_form(_MIRROR, chosen)
        return chosen

    def _search_texts(self, random: Random) -> list[str]:
        texts = []
        for section in random.choices(self._sections, cum_weights=self._cumulative_weights, k=CLASSES_PER_STUDENT):
            is_by_title = random.random() < TITLE_SHARE and section.title
            texts.append(section.title if is_by_title else section.course.lower())
        return texts

    async def _open_page(self, connection: Connection, address: str, loaded_files: set[str]) -> Response:
        """Get a page, and those of its static files that are not yet among the student's `loaded_files`."""
        page = await connection.request(address)
        if "location" in page.headers:  # a search that matches only a room leads to its week
            return await self._open_page(connection, page.headers["location"], loaded_files)
        path = urlsplit(address).path
        if path not in self._static_files_by_path:
            self._static_files_by_path[path] = [unescape(file) for file in _STATIC_FILE.findall(page.text())]
        for file in self._static_files_by_path[path]:
            if file not in loaded_files:
                loaded_files.add(file)
                response = await connection.request(file)
                if file == _SCRIPT and self._mirrors_timetable is None:  # release 0.11.0 has no cookie
                    self._mirrors_timetable = _MIRROR in response.text()
        return page
