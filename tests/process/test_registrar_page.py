"""docs/registrar.md: the commands run in order and give the results that the guide describes."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

from tests.process.reader import Reader, Shown, shown_in
from tests.process.running_cluster import REPOSITORY

ASK_FIRST = ("aulario term open", "aulario request --file")


def test_a_term_goes_as_the_page_tells(tmp_path: Path) -> None:
    page = (REPOSITORY / "docs/registrar.md").read_text(encoding="utf-8")
    reader = Reader(tmp_path / "home")
    reader.environ["AULARIO_TERM"] = "2026-2"
    reader.environ["AULARIO_NOW"] = "2026-07-27"
    for example in (REPOSITORY / "docs/examples").glob("*.csv"):
        shutil.copy(example, reader.home)
    said = {}
    try:
        reader.type(Shown("aulario up --dir cluster", "ready: …\nterm: …\nrooms: …\n"))
        for command, _ in shown_in(page):
            if "TRANSACTION" in command:
                found = reader.type(Shown("aulario allocations --program Historia -o json --dir cluster", ""))
                command = command.replace("TRANSACTION", re.findall(r'"transaction_id": "([^"]+)"', found)[0])
            answer = " --yes" if command.startswith(ASK_FIRST) else ""
            expected = "test $? = 1" if "--file" in command else "test $? = 0"  # one section is denied
            said[command] = reader.type(Shown(f"{command}{answer}; {expected}", ""))
    finally:
        reader.stop()
    preview = said["aulario request --file sections.csv --dir cluster"]
    assert "5 of 6 sections get a room. No plan can assign more." in preview and "Wed 10:00–12:00 (A-101)" in preview
    assert re.search(r"A-101 +\d+ +Tue.* Anatomía 01", said["aulario explain Fisiología --dir cluster"])
    closure = next(output for command, output in said.items() if command.startswith("aulario room close"))
    assert "instead of B-103, October 6 to 13" in closure
