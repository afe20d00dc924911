"""docs/use/registrar.md: the commands run in order and give the results that the guide describes."""

import re
import shutil
from pathlib import Path

from tests.process.reader import Example, Reader, examples_in
from tests.process.running_cluster import REPOSITORY

ASK_FIRST = ("aulario term open", "aulario import", "aulario term close")
FAILING = ("aulario import", "aulario term close")
"""One section is denied, and the term has not ended."""


def test_guide_commands_give_the_described_results(tmp_path: Path) -> None:
    page = (REPOSITORY / "docs/use/registrar.md").read_text(encoding="utf-8")
    reader = Reader(tmp_path / "home")
    reader.environ.pop("AULARIO_NOW", None)  # the examples must work on the real date
    for example in (REPOSITORY / "docs/examples").glob("*.csv"):
        shutil.copy(example, reader.home)
    outputs = {}
    try:
        reader.type(Example("aulario up --dir cluster", "ready: …\nterm: …\nrooms: …\n"))
        for command, _ in examples_in(page):
            if "TRANSACTION" in command:
                allocations = reader.type(Example("aulario allocations --program Historia -o json --dir cluster", ""))
                command = command.replace("TRANSACTION", re.findall(r'"transaction_id": "([^"]+)"', allocations)[0])
            answer = " --yes" if command.startswith(ASK_FIRST) else ""
            expected = "test $? = 1" if command.startswith(FAILING) else "test $? = 0"
            outputs[command] = reader.type(Example(f"{command}{answer}; {expected}", ""))
    finally:
        reader.stop()
    preview = outputs["aulario import sections.csv --dir cluster"]
    assert "5 of 6 sections get a room. No plan can assign more." in preview and "Wed 10:00–12:00 (A-101)" in preview
    assert re.search(r"A-101 +\d+ +Tue.* Anatomía 01", outputs["aulario explain Fisiología --dir cluster"])
    closure = next(output for command, output in outputs.items() if command.startswith("aulario room close"))
    assert "instead of B-103, October 6 to 13" in closure
    assert "add --drop-meetings" in outputs["aulario term close 2037-2 --dir cluster"]
