"""`python -m tests.bench.metrics_switch FILE …`: run a server command with metrics on in alternate time slices.

Only tests.bench.metrics_cost uses this; the product has no such switch. Each slice is appended to FILE as one line.
"""

import json
import sys
import time
from collections.abc import Callable
from functools import wraps
from pathlib import Path
from threading import Thread
from typing import Any, Final, NamedTuple

from es.replication.clock_reading import ClockReading
from es.replication.effects import SendAnswers
from nodes.replication.metrics import ReplicaMetrics
from nodes.rooms.latency_file import GATHER_S, LatencyFileWriter
from nodes.rooms.server.frontend_core import FrontendCore
from nodes.rooms.server.metrics import ServerMetrics
from ops import cli

SLICE_S: Final = 0.25
SETTLE_S: Final = 1.5 * GATHER_S
"""After a change: what was under way, timings that wait to be written among it, is not counted for either."""

WHAT_IS_MEASURED: Final = {
    ServerMetrics: ("on_measured", "on_late", "on_expiry", "on_refusal", "on_registrar", "on_direct_result"),
    ReplicaMetrics: ("observe_fsync", "on_answers", "on_role", "on_turn"),
    LatencyFileWriter: ("add",),
}


class Slice(NamedTuple):
    """A server's CPU time (all threads), replies sent and elapsed time in one time slice. Times are in ns."""

    is_measured: bool
    cpu_ns: int
    answers: int
    ns: int


class Switch:
    """Enables the server's metrics only while `is_on` is true, and always keeps its own count of replies."""

    def __init__(self) -> None:
        self.is_on = True
        self.answers = 0

    def install(self) -> None:
        """Patch the metrics methods. Call this before creating any object that could keep a reference to one."""
        for measured_class, names in WHAT_IS_MEASURED.items():
            for name in names:
                setattr(measured_class, name, self._switched(vars(measured_class)[name]))
        FrontendCore.on_answers = self._counted(FrontendCore.on_answers)  # type: ignore[method-assign, assignment]

    def _switched(self, measure: Callable[..., None]) -> Callable[..., None]:
        @wraps(measure)
        def switched(*args: Any, **kwargs: Any) -> None:
            if self.is_on:
                measure(*args, **kwargs)

        return switched

    def _counted(
        self, on_answers: Callable[[Any, SendAnswers, ClockReading], None]
    ) -> Callable[[Any, SendAnswers, ClockReading], None]:
        def counted(core: Any, effect: SendAnswers, now: ClockReading) -> None:
            self.answers += len(effect.answers)
            on_answers(core, effect, now)

        return counted

    def slice(self, is_on: bool) -> Slice:
        """Turn metrics on or off, and measure one time slice."""
        self.is_on = is_on
        time.sleep(SETTLE_S)
        cpu_ns, answers, began_ns = time.process_time_ns(), self.answers, time.monotonic_ns()
        time.sleep(SLICE_S)
        return Slice(is_on, time.process_time_ns() - cpu_ns, self.answers - answers, time.monotonic_ns() - began_ns)


def _alternate(switch: Switch, path: Path) -> None:
    is_on = True
    with path.open("a", encoding="utf-8", buffering=1) as file:
        while True:
            file.write(json.dumps(switch.slice(is_on)) + "\n")
            is_on = not is_on


def main(file: str, *command: str) -> None:
    """Run the `aulario` arguments in `command`, which has the form `python -m ops.cli ARGUMENTS`."""
    switch = Switch()
    switch.install()
    Thread(target=_alternate, args=(switch, Path(file)), daemon=True).start()
    sys.argv = ["aulario", *command[command.index("ops.cli") + 1 :]]
    cli.main()


if __name__ == "__main__":
    main(*sys.argv[1:])
