"""Appending a field to `Requirements`, as docs/develop/recipes.md describes, changes nothing that was stored."""

import json
import re
import subprocess
import sys
from hashlib import sha256
from pathlib import Path

import msgpack

from es.log.snapshot import catch_up
from ops.lists.list_options import ListOptions
from ops.lists.requests import read_list
from projections.rooms.domain import requirements
from projections.rooms.history.store import RequestHistory
from tests.replay.kept_logs import open_stored_log, stored_log_names, summarize

ROWS = b"Course;Section;Students;Hours;Cross list\nBIOL 1;A;20;Tu 8-10;K1\nCHEM 1;A;10;Tu 8-10;K1\n"
WITH_NEW_SOURCE = f"""
import json, sys, types
module = sys.modules["{requirements.__name__}"] = types.ModuleType("{requirements.__name__}")
exec(sys.stdin.read(), module.__dict__)
from {__name__} import fingerprints
print(json.dumps([module.Requirements._fields[-1], fingerprints()]))
"""


def fingerprints():
    """Return the digests of each stored log's state, export and history, and the ids of imported rows."""
    imported = read_list(ROWS, ListOptions("2026-2", {1: "F"}, faculty_id=1))
    rows = (*imported.requests, *imported.with_combined_sections(imported.combinable_listings).requests)
    values = {"ids": [row.transaction_id for row in rows]}
    for name in stored_log_names():
        history = RequestHistory()
        with open_stored_log(name) as log:
            catch_up(history, log, log.commit_seq())
            values[name] = summarize(log) | {"history": sha256(msgpack.packb(history.to_plain())).hexdigest()}
    return values


def test_unused_field_changes_no_digest_and_no_transaction_id():
    source = Path(requirements.__file__).read_text(encoding="utf-8")
    source = re.sub(r"(@added_fields\(.*)\]\)", r'\1, ("floor",)])', source)
    source = source.replace("\n    def __str__", "    floor: int = 0\n\n    def __str__", 1)
    process = subprocess.run(
        [sys.executable, "-c", WITH_NEW_SOURCE],
        input=source,
        cwd=Path(__file__).parents[2],
        stdout=subprocess.PIPE,
        encoding="utf-8",
        check=True,
        timeout=120,
    )
    assert json.loads(process.stdout) == ["floor", fingerprints()]
