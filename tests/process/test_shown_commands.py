"""Every command on the listed manual pages works and prints the output shown below it."""

import re
import subprocess
import sys
import time
from datetime import UTC, datetime
from pathlib import Path

import pytest

from tests.process.reader import Example, Reader, examples_in, is_long_running, normalized
from tests.process.running_cluster import REPOSITORY, wait_for
from tests.pseudo_terminal import pseudo_terminal

PAGES = (
    "README.md",
    "docs/operate/security.md",
    "docs/use/lists.md",
    "docs/use/terms.md",
)
UP = Example("aulario up", "ready: …\nterm: …\nrooms: …\n")
WITH_SHORT_HOLD = """
from projections.rooms.domain import limits
limits.HOLD_MS_MAX = limits.HOLD_MS_MIN
from ops.cli import main
main()
"""
"""The `aulario` command, except that `--review` holds rooms for a second instead of five minutes."""


def let_a_proposal_expire(reader: Reader, arguments: str) -> None:
    """Run a request with `--review` in a terminal, and leave its question unanswered."""
    command = [sys.executable, "-c", WITH_SHORT_HOLD, *arguments.split()]
    last_event = Example("aulario log tail -n 1", "")
    with pseudo_terminal() as (terminal, _):
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal)
        with subprocess.Popen(command, cwd=reader.home, env=reader.environ, **streams) as process:
            try:
                wait_for(lambda: process.poll() or "Expired" in reader.type(last_event), "the proposal's expiry")
                assert process.poll() is None, "the command waits for an answer"
            finally:
                process.kill()


def assert_output_matches(printed: str, example: Example) -> None:
    """Compare an output with the manual, where a line with only "…" stands for one or more omitted lines."""
    parts = normalized(example.output).split("\n…\n")
    pattern = r"\n(?:.+\n)+".join(map(re.escape, parts))
    assert re.fullmatch(pattern, normalized(printed)), f"{example.command} printed:\n{printed}"


@pytest.mark.parametrize("page", PAGES)
def test_commands_print_the_output_shown_on_the_page(page: str, tmp_path: Path) -> None:
    text = (REPOSITORY / page).read_text(encoding="utf-8")
    examples = list(examples_in(text))
    reader = Reader(tmp_path / "home", in_terminal=True)
    reader.environ["AULARIO_TERM"] = "2026-2"  # the default follows the date
    reader.environ["AULARIO_NOW"] = "2026-08-24"  # before the term, unless a page sets another day
    try:
        if not any(example.command.startswith((UP.command, "aulario init")) for example in examples):
            reader.type(UP)
        for example in examples:
            if example.command.startswith("aulario init"):
                reader.stop()
            elif not is_long_running(example):
                reader.wait_ready()
            if page == "README.md" and example.command.startswith("aulario log tail"):
                let_a_proposal_expire(reader, re.search("`aulario (request [^`]* --review)`", text)[1])
            assert_output_matches(reader.type(example), example)
    finally:
        reader.stop()


def test_the_audit_page_finds_the_previous_occupant_of_a_room(tmp_path: Path) -> None:
    """Run the manual's example, replacing "last Tuesday" with a time between the first request and the room move."""
    first, *rest = examples_in((REPOSITORY / "docs/use/audit.md").read_text(encoding="utf-8"))
    last_tuesday = "2026-12-22 14:30"
    assert any(last_tuesday in example.command for example in rest)
    reader = Reader(tmp_path / "home", in_terminal=True)
    try:
        reader.type(UP)
        reader.wait_ready()
        assert reader.type(first) == first.output
        second = int(time.time())
        wait_for(lambda: time.time() >= second + 1, "the next second")  # --at includes the whole second
        moment = f"{datetime.fromtimestamp(second, UTC):%Y-%m-%d %H:%M:%S}Z"
        for example in rest:
            reader.wait_ready()
            printed = reader.type(example._replace(command=example.command.replace(last_tuesday, moment)))
            assert normalized(printed) == normalized(example.output), example.command
    finally:
        reader.stop()
