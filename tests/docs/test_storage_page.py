"""The reader on the storage page prints every event of a log."""

import re
import subprocess
import sys
from contextlib import closing
from pathlib import Path

from es.log.base import LogWrite, NodeIdentity
from es.log.lmdb_log import LmdbLog
from projections.rooms.domain.catalog import default_catalog
from projections.rooms.machine import RoomsMachine
from tests.unit.rooms.driver import Driver

PAGE = Path(__file__).parents[2] / "docs/reference/storage.md"


def test_example_reader_prints_every_event(tmp_path):
    driver = Driver(RoomsMachine(default_catalog()))
    driver.begin_epoch()
    driver.allocate("t1", 2, 1)
    (tmp_path / "cluster").mkdir()
    with closing(LmdbLog.create(tmp_path / "cluster/server-a", NodeIdentity("campus", "a", "a1"))) as log:
        log.write(LogWrite(driver.batches))

    [reader] = re.findall(r"```python\n(.*?)```", PAGE.read_text(encoding="utf-8"), re.DOTALL)
    printed = subprocess.check_output([sys.executable, "-c", reader], cwd=tmp_path, text=True).splitlines()

    types = [entry.type for batch in driver.batches for entry in batch.entries]
    assert [line.split()[:2] for line in printed] == [[str(seq), name] for seq, name in enumerate(types, start=1)]
    assert re.fullmatch(r"\d+ Confirmed \[\d+\]", printed[-1])
