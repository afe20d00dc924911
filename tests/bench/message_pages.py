"""Measure the cost of many open chat pages, and the time until all of them show a new message.

python -m tests.bench.message_pages --pages 1000
"""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import Sequence
from urllib.parse import quote

import click
from websockets.asyncio.client import ClientConnection, connect

from nodes.chat.principals import USER
from nodes.config.cluster import CHAT
from nodes.keys.principals import Principal
from ops.chat.administration import add_people
from ops.chat.bootstrap import locate_chat
from ops.cluster.status_polling import fetch_status
from ops.config.web_address import web_base_url
from ops.lab.report.resource_usage import cpu_time_s
from ops.lab.scratch_directory import scratch_directory
from ops.terminal.output import JSON, TABLE, output_option, print_rows
from ops.web.chat.authentication import ChatUserSessions
from tests.bench.load import percentile
from tests.bench.open_pages import own_mb
from tests.process.running_cluster import RunningCluster, cluster, wait_for

GROUP = "Ingeniería de Sistemas"
AT_ONCE = 20
IDLE_S = 10.0
MESSAGES = 20


class OpenPage:
    """A simulated chat page that talks to the web server without a browser."""

    def __init__(self, socket: ClientConnection) -> None:
        self._socket = socket
        self.missed = 0

    async def ask(self, action: str, **fields: object) -> None:
        """Send a request and wait for its reply."""
        await self._socket.send(json.dumps({"id": 1, "do": action, **fields}))
        answer = await self._next("DONE", "FAILED", "NOT_KNOWN")
        assert answer["tipo"] == "DONE", answer

    async def shows(self, text: str) -> float:
        """Wait until the page receives a message with this text, and return its arrival time."""
        while (await self._next("MESSAGE"))["text"] != text:
            pass
        return time.monotonic()

    async def _next(self, *kinds: str) -> dict[str, object]:
        async for text in self._socket:
            frame: dict[str, object] = json.loads(text)
            self.missed += frame["tipo"] == "MISSED"
            if frame["tipo"] in kinds:
                return frame
        raise click.ClickException("a page was closed")


async def measure(running: RunningCluster, pages: int) -> dict[str, object]:
    """Open the pages, measure them while idle, and then send messages from one additional page."""
    location, url = locate_chat(running.directory), web_base_url(running.config)
    names = [f"page {number}" for number in range(pages + 1)]
    await asyncio.to_thread(add_people, location, USER, dict.fromkeys(names, (GROUP,)))
    people, gate, pid = ChatUserSessions(location), asyncio.Semaphore(AT_ONCE), (fetch_status(url) or {})["pid"]

    async def opened(name: str) -> OpenPage:
        cookie = people.sign_in(name, people.create_sign_in_code(Principal(USER, name)))
        port = running.config.base_port + 198  # type: ignore[operator]
        async with gate:
            socket = await connect(
                f"{url.replace('http', 'ws')}/chat/{quote(name)}/vivo",
                origin=url,  # type: ignore[arg-type]
                compression=None,
                additional_headers={"Cookie": f"aulario-{port}-{quote(name)}={cookie}"},
                open_timeout=60,
            )
            page = OpenPage(socket)
            await page.ask("enter", shown={})
            return page

    alone_mb, began_s = own_mb(pid), time.monotonic()
    writer, *readers = await asyncio.gather(*map(opened, names))
    opened_s, before_s = time.monotonic() - began_s, cpu_time_s(pid)
    await asyncio.sleep(IDLE_S)
    share = (cpu_time_s(pid) - before_s) / IDLE_S
    took_ms = sorted([await _send(writer, readers, f"message {number}") for number in range(MESSAGES)])
    return {
        "pages": pages,
        "open_s": round(opened_s, 1),
        "cpu": f"{share:.1%}",
        "memory_mb": round(own_mb(pid) - alone_mb),
        "last_p50_ms": round(percentile(took_ms, 0.5)),
        "last_max_ms": round(took_ms[-1]),
        "missed": sum(page.missed for page in readers),
    }


async def _send(writer: OpenPage, readers: Sequence[OpenPage], text: str) -> float:
    """Send a message, and return the milliseconds until the last page shows it."""
    displays = [asyncio.create_task(page.shows(text)) for page in readers]
    began_s = time.monotonic()
    await writer.ask("send", group=GROUP, text=text, name=text)
    return (max(await asyncio.gather(*displays)) - began_s) * 1_000


@click.command()
@click.option("--pages", default=1_000, show_default=True)
@output_option(TABLE, JSON)
def main(pages: int, output: str) -> None:
    """Measure the process that serves the pages: time to open all, share of a core while nobody writes, memory, and the
    time from sending to the last page."""
    with scratch_directory("message-pages") as scratch:
        options = ("--faculties", 1, "--profile", "slow", f"--{CHAT}")
        with cluster(scratch.path / "c", *options, pages=True) as running:
            wait_for(lambda: fetch_status(web_base_url(running.config)), "pages that answer")
            row = asyncio.run(measure(running, pages))
    print_rows([row], tuple(row), output)


if __name__ == "__main__":
    main()
