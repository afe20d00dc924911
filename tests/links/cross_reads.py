"""Write through one machine's web interface, and read through the other's. No call is repeated."""

import json
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.client import HTTPConnection
from itertools import count
from threading import Event

from tests.links.machines import Machines
from tests.process.running_cluster import WITHIN_S, wait_for


class Interfaces:
    """The API on both servers' machines of a newly installed cluster."""

    def __init__(self, machines: Machines) -> None:
        self.machines, self._numbers = machines, count()
        machines.install()
        machines.run("a", f"aulario term dates {machines.config().term} 2040-02-06 2040-02-28")
        self._token = machines.run("a", "aulario web token new sis --as operator:local --as 'program:1/*'").strip()

    def roles(self) -> tuple[str, str]:
        """Return the machines of the primary and the backup, once all processes are ready."""
        self.machines.wait_until_ready()
        wait_for(lambda: all(self.call(name, "GET", "/api/rooms")[0] == 200 for name in "ab"), "both interfaces")
        primary = self.machines.status()["witness"]["primary"]
        return primary, "b" if primary == "a" else "a"

    def call(self, machine: str, method: str, path: str, body: object = None, token: str = "") -> tuple[int, bytes]:
        """Return the status and the content of a response."""
        with self.machines.on(machine), closing(HTTPConnection("127.0.0.1", 9680, timeout=WITHIN_S)) as connection:
            headers = {"Authorization": f"Bearer {token or self._token}"}
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            response = connection.getresponse()
            return response.status, response.read()

    def book(self, machine: str, **fields: object) -> str:
        """Book a room on Mondays, and return the request's id."""
        number = next(self._numbers)
        name, hour = f"booking-{number}", number % 20
        body = {"program": "Choir", "hours": [f"MO {hour:02}:00-{hour + 1:02}:00"], **fields}
        status, content = self.call(machine, "PUT", f"/api/faculties/1/requests/{name}", body)
        assert (status, json.loads(content)["status"]) == (200, "ACCEPTED"), content
        return name

    def read(self, machine: str, newest_id: str) -> str:
        status, content = self.call(machine, "GET", "/api/requests?limit=1")
        if status != 200:
            return "failed"
        return "current" if [request["id"] for request in json.loads(content)["requests"]] == [newest_id] else "stale"

    def read_after_writes(self, reads: int) -> Counter[str]:
        outcomes = Counter[str]()
        for number in range(reads):
            writer, reader = "ab" if number % 2 else "ba"
            outcomes[self.read(reader, self.book(writer))] += 1
        return outcomes

    def read_during_failover(self, fault: Callable[[str], object]) -> Counter[str]:
        """Read on the backup's machine from before `fault(primary)` until it has taken over. Count the outcomes."""
        primary, survivor = self.roles()
        newest_id, outcomes, is_over = self.book(primary), Counter[str](), Event()

        def read_until_over() -> None:
            while not is_over.is_set():
                outcomes[self.read(survivor, newest_id)] += 1

        with ThreadPoolExecutor(1) as pool:
            reader = pool.submit(read_until_over)
            try:
                wait_for(lambda: outcomes, "the first read")
                fault(primary)
                wait_for(lambda: self.machines.status()["witness"]["primary"] == survivor, "the failover")
            finally:
                is_over.set()
            reader.result()
        return outcomes
