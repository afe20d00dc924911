"""The README in `tests/laws/saved/unfixed` describes the histories beside it."""

import re
from pathlib import Path

UNFIXED = Path(__file__).parents[1] / "laws/saved/unfixed"


def test_every_unfixed_history_has_one_entry():
    readme = (UNFIXED / "README.md").read_text(encoding="utf-8")
    described = re.findall(r"^- `([\w-]+)`: ", readme, re.MULTILINE)
    assert sorted(described) == sorted(path.stem for path in UNFIXED.glob("*.jsonl"))
