"""Destroy a machine and replace it with the guide's commands, while a program books rooms through the HTTP API."""

import json
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection, HTTPException
from itertools import count, cycle
from pathlib import Path
from threading import Event
from typing import NamedTuple

from ops.cluster.status_polling import connected_processes
from ops.config.machines import find_machine
from tests.links.campus import SERVERS, Traffic
from tests.links.machines import Machines, replacement_of
from tests.process.running_cluster import WITHIN_S, wait_for

RETRY_AFTER_S = 1.0
BOOK_EVERY_S = 0.25


class Replacement(NamedTuple):
    """The home directory of the destroyed machine, and the programs whose booking was confirmed."""

    old_home: Path
    confirmed: list[str]


def book_on(machines: Machines, machine: str, token: str, program: str, hours: str) -> bool:
    """Return whether a machine's API confirms a booking within `RETRY_AFTER_S`."""
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    body = json.dumps({"program": program, "hours": [hours]})
    connection = HTTPConnection("127.0.0.1", 9680, timeout=RETRY_AFTER_S)
    with machines.on(machine), closing(connection), suppress(OSError, HTTPException):
        connection.request("PUT", f"/api/faculties/1/requests/{program}", body, headers)
        response = connection.getresponse()
        result = response.read()
        assert response.status in (200, 202, 503, 504), result
        return response.status == 200 and json.loads(result)["status"] == "ACCEPTED"
    return False


def wait_until_disconnected(machines: Machines, machine: str) -> None:
    """Wait until the servers have noticed that a machine is gone, as they would have before a person reacts."""
    survivor = "b" if machine == "a" else "a"
    processes = set(find_machine(machines.config(survivor), machine).process_names)
    wait_for(lambda: not processes & connected_processes(machines.status(survivor)), f"the disconnection of {machine}")


@contextmanager
def booking_load(machines: Machines, token: str, name: str, confirmed: list[str]) -> Iterator[Traffic]:
    """Book through both web interfaces during the block, and add each confirmed program to `confirmed`."""
    numbers, is_over = count(), Event()

    def book() -> None:
        number = next(numbers)
        program = f"Course-{name}-{number}"
        day, hour = ("TU", "WE", "TH", "FR")[number % 4], 8 + number // 4 % 12
        deadline_s = time.monotonic() + WITHIN_S
        for machine in cycle(SERVERS if number % 2 else reversed(SERVERS)):
            retry_s = time.monotonic() + RETRY_AFTER_S
            if book_on(machines, machine, token, program, f"{day} {hour:02}:00-{hour:02}:50"):
                confirmed.append(program)
                return
            assert retry_s < deadline_s, f"{program} was never confirmed"
            if is_over.wait(max(0, retry_s - time.monotonic())):  # a machine without power would not even refuse
                return

    with closing(Traffic(book, BOOK_EVERY_S)) as traffic:
        try:
            traffic.wait_for_new_calls()
            yield traffic
        finally:
            is_over.set()


def replace_under_load(machines: Machines, lost: str, token: str) -> Replacement:
    survivor = "b" if lost == "a" else "a"
    confirmed: list[str] = []
    with booking_load(machines, token, lost, confirmed) as traffic:
        machines.unplug(lost)
        old_home = machines.destroy(lost)
        traffic.wait_for_new_calls()
        wait_until_disconnected(machines, lost)
        machines.plug_in(lost)
        machines.follow(replacement_of(lost, survivor))
        machines.run(survivor, "aulario status --wait")
        traffic.wait_for_new_calls()
    return Replacement(old_home, confirmed)
