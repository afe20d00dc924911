"""The state is a function of the log alone: rebuilt from its bytes it is the state that wrote it."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from typing import Any

import msgpack
from hypothesis import given, settings

from es.codec import decode_batch
from projections.rooms.history.export import EventExporter
from tests.unit.rooms.driver import fold, replays
from tests.unit.rooms.histories import STEPS, machine, play
from tests.waiting import WITHIN_S

ROOT = Path(__file__).parents[2]

HISTORY = """
from hashlib import sha256
import msgpack
from projections.rooms.commands import Answer, CloseTerm, Release, Reserve
from tests.unit.rooms.histories import play
steps = []
for n in range(40):
    term = ("2025-2", "2026-1", "2026-2")[n % 3]
    steps.append(Reserve(f"t{n}", n % 3, f"F{n % 3}", n % 5, f"P{n % 5}", term, n % 4, 1, n % 2 == 0))
    steps.append(Answer(f"t{n}", n % 3, n % 4 != 0) if n % 5 else ("advance", 2_000))
    if n % 7 == 0:
        steps.append(Release(f"t{n - 3}", (n - 3) % 3, "operator:registrar", "roof"))
steps.append(CloseTerm("2026-1", "operator:registrar"))
driver = play(steps)
print(driver.batches[-1].hash.hex(), sha256(msgpack.packb(driver.machine.to_plain())).hexdigest())
"""


@settings(max_examples=100, deadline=None)
@given(STEPS)
def test_the_rebuilt_state_is_the_live_state_at_every_position(steps: list[Any]) -> None:
    driver = play(steps)
    live = machine()
    for rebuilt, batch in zip(replays(driver.machine, driver.batches), driver.batches, strict=True):
        fold(live, batch)
        assert rebuilt.to_plain() == live.to_plain()
        assert rebuilt.next_deadline() == live.next_deadline()
    if driver.batches:
        assert rebuilt.to_plain() == driver.machine.to_plain()


@settings(max_examples=100, deadline=None)
@given(STEPS)
def test_a_rebuilt_machine_decides_as_the_live_one(steps: list[Any]) -> None:
    driver = play(steps)
    rebuilt = driver.machine.fresh()
    for batch in driver.batches:
        fold(rebuilt, decode_batch(batch.data))
    for step in steps:
        if not (isinstance(step, tuple) and step[0] in ("advance", "extend")):
            assert rebuilt.decide(step, driver.now_us) == driver.machine.decide(step, driver.now_us)
    assert rebuilt.due(driver.now_us, 100) == driver.machine.due(driver.now_us, 100)


@settings(max_examples=50, deadline=None)
@given(STEPS)
def test_the_state_is_plain_data_and_every_event_can_be_exported(steps: list[Any]) -> None:
    driver = play(steps)
    msgpack.packb(driver.machine.to_plain())
    exporter = EventExporter()
    lines = [line for batch in driver.batches for line in exporter.feed(batch)]
    assert [line["seq"] for line in lines] == list(range(1, len(lines) + 1))


def test_the_same_history_is_the_same_bytes_whatever_the_hash_seed() -> None:
    digests = {
        subprocess.run(
            [sys.executable, "-c", HISTORY],
            cwd=ROOT, env={"PYTHONHASHSEED": seed, "PYTHONPATH": str(ROOT)},
            capture_output=True, text=True, timeout=WITHIN_S, check=True,
        ).stdout
        for seed in ("1", "2")
    }  # fmt: skip
    assert len(digests) == 1
    assert digests != {""}
