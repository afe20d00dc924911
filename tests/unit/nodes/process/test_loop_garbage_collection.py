"""After startup, the garbage collector scans only new objects and never rescans long-lived ones."""

import subprocess
import sys

from tests.waiting import WITHIN_S

PROGRAM = """
import gc
from weakref import ref
from nodes.process.loop import YOUNG_OBJECTS_MAX, freeze_gc

class Cycle:
    def __init__(self):
        self.itself = self

freeze_gc()
before = gc.get_freeze_count()
cycles = []
retained = []
for number in range(4 * YOUNG_OBJECTS_MAX):
    cycles.append(ref(Cycle()))
    retained.append([number])
print(gc.get_freeze_count() - before, sum(len(gc.get_objects(generation)) for generation in range(3)),
      sum(cycle() is not None for cycle in cycles), YOUNG_OBJECTS_MAX)
"""


def test_gc_freezes_long_lived_objects_and_still_collects_new_cycles() -> None:
    process = subprocess.run(
        [sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=True, timeout=WITHIN_S
    )
    frozen_count, tracked_count, cycles_left, young_max = map(int, process.stdout.split())
    assert frozen_count > 3 * young_max
    assert tracked_count <= young_max + 100
    assert cycles_left <= young_max
