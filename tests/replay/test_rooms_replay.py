"""The state depends only on the log: replaying the stored bytes rebuilds the live state."""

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
def test_replayed_state_equals_live_state_after_every_batch(steps: list[Any]) -> None:
    driver = play(steps)
    live_machine = machine()
    for replayed_machine, batch in zip(replays(driver.machine, driver.batches), driver.batches, strict=True):
        fold(live_machine, batch)
        assert replayed_machine.to_plain() == live_machine.to_plain()
        assert replayed_machine.next_deadline() == live_machine.next_deadline()
    if driver.batches:
        assert replayed_machine.to_plain() == driver.machine.to_plain()


@settings(max_examples=100, deadline=None)
@given(STEPS)
def test_replayed_machine_makes_the_same_decisions_as_the_live_machine(steps: list[Any]) -> None:
    driver = play(steps)
    replayed_machine = driver.machine.fresh()
    for batch in driver.batches:
        fold(replayed_machine, decode_batch(batch.data))
    for step in steps:
        if not (isinstance(step, tuple) and step[0] in ("advance", "extend")):
            assert replayed_machine.decide(step, driver.now_us) == driver.machine.decide(step, driver.now_us)
    assert replayed_machine.due(driver.now_us, 100) == driver.machine.due(driver.now_us, 100)


@settings(max_examples=50, deadline=None)
@given(STEPS)
def test_state_is_serializable_and_every_event_is_exported(steps: list[Any]) -> None:
    driver = play(steps)
    msgpack.packb(driver.machine.to_plain())
    exporter = EventExporter()
    lines = [line for batch in driver.batches for line in exporter.feed(batch)]
    assert [line["seq"] for line in lines] == list(range(1, len(lines) + 1))


def test_log_and_state_bytes_do_not_depend_on_the_python_hash_seed() -> None:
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
