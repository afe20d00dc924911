"""Every command that these pages show works as it stands there, and says what stands below it."""

from __future__ import annotations

import time
from datetime import UTC, datetime
from pathlib import Path

import pytest

from tests.process.reader import Reader, Shown, alike, shown_in, stays
from tests.process.running_cluster import REPOSITORY, wait_for

PAGES = ("README.md", "docs/commands.md", "docs/security.md", "docs/lists.md", "docs/terms.md")
UP = Shown("aulario up", "ready: …\nterm: …\nrooms: …\n")


@pytest.mark.parametrize("page", PAGES)
def test_what_a_page_shows_is_what_a_reader_sees(page: str, tmp_path: Path) -> None:
    shown = list(shown_in((REPOSITORY / page).read_text(encoding="utf-8")))
    reader = Reader(tmp_path / "home", in_terminal=True)
    reader.environ["AULARIO_TERM"] = "2026-2"  # the default follows the date
    reader.environ["AULARIO_NOW"] = "2026-08-24"  # before the term, unless a page sets another day
    try:
        if not any(one.command.startswith((UP.command, "aulario init")) for one in shown):
            reader.type(UP)
        for one in shown:
            if one.command.startswith("aulario init"):
                reader.stop()
            elif not stays(one):
                reader.wait_ready()
            assert alike(reader.type(one)) == alike(one.output), f"{page}: {one.command}"
    finally:
        reader.stop()


def test_the_audit_page_finds_the_previous_occupant_of_a_room(tmp_path: Path) -> None:
    """Run the page's session, replacing its "last Tuesday" with a moment between the first request and the move."""
    first, *rest = shown_in((REPOSITORY / "docs/audit.md").read_text(encoding="utf-8"))
    last_tuesday = "2026-12-22 14:30"
    assert any(last_tuesday in one.command for one in rest)
    reader = Reader(tmp_path / "home", in_terminal=True)
    try:
        reader.type(UP)
        reader.wait_ready()
        assert reader.type(first) == first.output
        second = int(time.time())
        wait_for(lambda: time.time() >= second + 1, "the next second")  # --at includes the whole second
        moment = f"{datetime.fromtimestamp(second, UTC):%Y-%m-%d %H:%M:%S}Z"
        for one in rest:
            reader.wait_ready()
            printed = reader.type(one._replace(command=one.command.replace(last_tuesday, moment)))
            assert alike(printed) == alike(one.output), one.command
    finally:
        reader.stop()
