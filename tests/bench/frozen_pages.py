"""Freeze chat pages in turn, and check that no message is silently missed, shown twice or sent twice.

python -m tests.bench.frozen_pages --pages 20
"""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Sequence
from typing import Final

import click
from playwright.sync_api import Browser, CDPSession, Page, expect

from nodes.chat.principals import USER
from nodes.config.cluster import CHAT
from nodes.keys.principals import Principal
from ops.chat.administration import add_people
from ops.chat.bootstrap import locate_chat
from ops.chat.sign_in_links import create_sign_in_link
from ops.cluster.status_polling import fetch_status
from ops.config.web_address import web_base_url
from ops.lab.consistency_check import poll_until
from ops.lab.scratch_directory import scratch_directory
from ops.terminal.output import JSON, TABLE, output_option, print_rows
from tests.bench.message_pages import GROUP
from tests.process.running_cluster import WITHIN_S, RunningCluster, aulario, cluster, wait_for
from tests.web.site import chromium

FROZEN: Final = 4
"""So many pages are frozen at a time."""

FROZEN_MS: Final = 2_000
"""Between two that are frozen: each is for longer than a page takes to notice that the server does not answer."""

MESSAGE_TEXTS: Final = "[...document.querySelectorAll('#messages .said')].map(one => one.textContent)"
CLICK: Final = "name => { const found = [...document.querySelectorAll('#messages button')].filter(one => \
one.textContent === name); found.forEach(one => one.click()); return found.length; }"


class FrozenPage:
    """One user's chat page in a browser, which can be frozen and taken offline."""

    def __init__(self, browser: Browser, link: str) -> None:
        self.page: Page = browser.new_context(locale="en-GB").new_page()
        self.page.goto(link)
        expect(self.page.locator("h1")).to_have_text(GROUP)
        self._devtools: CDPSession = self.page.context.new_cdp_session(self.page)

    def write(self, text: str) -> None:
        """Send a message."""
        self.page.locator("#text").fill(text)
        self.page.locator("#text").press("Enter")

    def freeze(self, text: str, *, is_late: bool) -> None:
        """Send a message, then go offline and freeze the page. With `is_late`, go offline before sending."""
        if is_late:
            self.page.context.set_offline(offline=True)
        self.write(text)
        self.page.context.set_offline(offline=True)
        self._devtools.send("Page.setWebLifecycleState", {"state": "frozen"})

    def thaw(self) -> None:
        """Resume the page and bring it back online."""
        self._devtools.send("Page.setWebLifecycleState", {"state": "active"})
        self.page.context.set_offline(offline=False)


def measure(running: RunningCluster, pages: Sequence[FrozenPage], rounds: int) -> dict[str, int]:
    """Freeze each page once per round while the other pages send messages."""
    count = len(pages)
    texts: list[str] = []
    frozen: deque[FrozenPage] = deque()

    def new_text(kind: str) -> str:
        texts.append(f"{kind} {len(texts)}")
        return texts[-1]

    for turn in range(count * rounds):
        if len(frozen) == FROZEN:
            frozen.popleft().thaw()
        page = pages[turn % count]
        page.freeze(new_text("before"), is_late=turn % 2 == 1)
        frozen.append(page)
        for offset in (count // 3, count // 2):
            pages[(turn + offset) % count].write(new_text("meanwhile"))
        pages[(turn + count // 2) % count].page.wait_for_timeout(FROZEN_MS)
    for page in frozen:
        page.thaw()
    for page in pages:
        expect(page.page.locator("#state")).to_have_text("Connected")
    resent = sum(page.page.evaluate(CLICK, "Send again") for page in pages)
    for page in pages:
        expect(page.page.locator("#messages .sending")).to_have_count(0)
    poll_until(lambda: all(set(texts) <= set(page.page.evaluate(MESSAGE_TEXTS)) for page in pages), WITHIN_S)
    shown_counts = [Counter(page.page.evaluate(MESSAGE_TEXTS)) for page in pages]
    traced = aulario("chat", "trace", GROUP, "-o", "csv", "--dir", running.directory).stdout.splitlines()
    stored_counts = Counter(line.rpartition(",")[2] for line in traced)
    return {
        "pages": count,
        "frozen": count * rounds,
        "messages": len(texts),
        "sent_again": resent,
        "not_shown": sum(page[text] == 0 for page in shown_counts for text in texts),
        "shown_twice": sum(page[text] > 1 for page in shown_counts for text in texts),
        "not_sent": sum(stored_counts[text] == 0 for text in texts),
        "sent_twice": sum(stored_counts[text] > 1 for text in texts),
    }


@click.command()
@click.option("--pages", type=click.IntRange(min=12), default=20, show_default=True)
@click.option("--rounds", default=2, show_default=True)
@output_option(TABLE, JSON)
def main(pages: int, rounds: int, output: str) -> None:
    """Freeze pages in a browser, let others write, and send again what is not known to be sent."""
    options = ("--faculties", 1, "--profile", "slow", f"--{CHAT}")
    names = [f"page {number}" for number in range(pages)]
    with scratch_directory("frozen-pages") as scratch, cluster(scratch.path / "c", *options, pages=True) as running:
        wait_for(lambda: fetch_status(web_base_url(running.config)), "pages that answer")
        location = locate_chat(running.directory)
        add_people(location, USER, dict.fromkeys(names, (GROUP,)))
        with chromium() as browser:
            frozen_pages = [FrozenPage(browser, create_sign_in_link(location, Principal(USER, name))) for name in names]
            row = measure(running, frozen_pages, rounds)
    print_rows([row], tuple(row), output)


if __name__ == "__main__":
    main()
