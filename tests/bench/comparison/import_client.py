"""Send sections straight to the primary, with the client and the queue that an import uses.

This script runs in the checkout that is measured, so it imports only names that release 0.11.0 has. Its argument is
the cluster's directory. For each line of input, which is one phase in JSON, it prints one line of results.
"""

import json
import sys
import time
from contextlib import closing
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path
from typing import Any

import click

from nodes.keys.principals import Principal
from nodes.process.histogram import LEG_BOUNDS_US, Histogram
from nodes.rooms.wire.messages import ProgramRequest, Res
from ops.config.directory import config_in_force
from projections.rooms.domain.attribution import COMMAND, Attribution
from projections.rooms.domain.requirements import Requirements

if find_spec("nodes.rooms.clients.direct"):
    from nodes.rooms.clients.direct import DirectClient
    from nodes.rooms.clients.request_lists import send_in_order
else:  # 0.11.0
    DirectClient = import_module("nodes.rooms.client.direct").DirectClient  # type: ignore[misc]
    send_in_order = import_module("nodes.rooms.client.request_lists").send_in_order


class _LatencyRecorder(Histogram):
    """A histogram that also keeps each value."""

    def __init__(self) -> None:
        super().__init__(LEG_BOUNDS_US)
        self.values_us: list[int] = []

    def observe(self, value: int) -> None:
        super().observe(value)
        self.values_us.append(value)


def _request(section: list[Any]) -> tuple[int, ProgramRequest]:
    faculty_id, program, term, transaction_id, import_id, seats, hours, group = section
    requirements = Requirements(seats, hours=tuple(hours), group=group)
    attribution = Attribution("registrar", COMMAND, import_id=import_id)
    return faculty_id, ProgramRequest(program, 1, 0, term, transaction_id, fit=requirements, attribution=attribution)


def _run_phase(client: DirectClient, requests: list[tuple[int, ProgramRequest]], in_flight: int) -> dict[str, Any]:
    results: list[Res] = []

    def on_result(_faculty_id: int, result: Res) -> bool:
        results.append(result)
        return True

    client.latencies = recorder = _LatencyRecorder()
    started_s, client_started_s = time.perf_counter(), time.process_time()
    send_in_order(client, requests, in_flight, on_result)
    seconds, client_s = time.perf_counter() - started_s, time.process_time() - client_started_s
    return {
        "seconds": seconds,
        "client_s": client_s,
        "latencies_us": recorder.values_us,
        "results": [(result.transaction_id, result.status, result.code, result.classrooms) for result in results],
    }


def main(directory: Path) -> None:
    with closing(DirectClient(config_in_force(directory), Principal("operator", "local"))) as client:
        for line in sys.stdin:
            phase = json.loads(line)
            requests = [_request(section) for section in phase["sections"]]
            click.echo(json.dumps(_run_phase(client, requests, phase["in_flight"])))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
