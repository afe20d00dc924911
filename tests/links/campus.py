"""Three machines behind nginx, used by a signed-in coordinator, an API token and a calendar feed."""

import json
import re
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager
from itertools import count
from pathlib import Path
from threading import Event
from typing import NamedTuple

from tests.links.machines import Machines, commands_in, machines_in, replacement_of
from tests.links.proxies import SITE, WEB_TABLE, Proxies
from tests.process.running_cluster import wait_for
from tests.web.client import Client

SERVERS = ("a", "b")
COORDINATOR, TOKEN, IMPORT_TOKEN = "Coordinator", "events", "sis"
IMPORT_ROWS = 1_000
CALLS_AT_ONCE = 8
CALL_EVERY_S = 1.0


class Traffic:
    """Call a function at a fixed rate, without waiting for earlier calls, as independent users do."""

    def __init__(self, function: Callable[[], None], interval_s: float) -> None:
        self._start_times_s: list[float] = []  # of the calls that succeeded
        self._function, self._interval_s = function, interval_s
        self._is_stopping = Event()
        self._pool = ThreadPoolExecutor(1 + CALLS_AT_ONCE)
        self._scheduler = self._pool.submit(self._schedule)

    def wait_for_new_calls(self) -> None:
        """Wait until three calls that start from now on have succeeded."""
        now_s = time.monotonic()

        def has_new_calls() -> bool:
            if self._scheduler.done():
                self._scheduler.result()
            return sum(started_s > now_s for started_s in self._start_times_s) >= 3

        wait_for(has_new_calls, f"results of {self._function.__name__}")

    def close(self) -> None:
        self._is_stopping.set()
        self._pool.shutdown()
        self._scheduler.result()

    def _schedule(self) -> None:
        running: list[Future[None]] = []
        while not self._is_stopping.wait(self._interval_s):
            for future in [future for future in running if future.done()]:
                future.result()
                running.remove(future)
            if len(running) < CALLS_AT_ONCE:
                running.append(self._pool.submit(self._call))
        for future in running:
            future.result()

    def _call(self) -> None:
        started_s = time.monotonic()
        self._function()
        self._start_times_s.append(started_s)


class Outage(NamedTuple):
    """How often the import's client sent its list again while a machine was lost."""

    import_retries: int


class Campus:
    """`confirmed` has the room and the person of each program whose booking a client saw confirmed."""

    def __init__(self, machines: Machines, proxies: Proxies) -> None:
        self.machines, self.proxies = machines, proxies
        self.confirmed: dict[str, tuple[str, str]] = {}
        self._numbers = count()
        self._import_faculties = count(2)
        self._install()
        self._create_grants()

    def book_with_form(self) -> None:
        self.submit_form(self.open_form(self.proxies.client()))

    def open_form(self, page: Client) -> Client:
        page.cookies.update(self._cookies)
        page.goto("/pedir?facultad=1")
        assert page.texts(".who .name") == [COORDINATOR], page.text()
        return page

    def submit_form(self, page: Client) -> None:
        number = next(self._numbers)
        page.fill("#programa", f"Seminar {number}")
        page.fill("#salones", "1")
        page.fill("#cuando", _hours(number))
        page.submit()  # shows how the hours were understood
        page.submit()
        while page.find_all("#again"):  # in a browser, a script submits the waiting page's form
            page.click("Consultar de nuevo")
        self.confirmed[f"Seminar {number}"] = re.search(r"B\d\d-C\d\d", page.text(".given"))[0], COORDINATOR

    def book_with_token(self) -> None:
        number = next(self._numbers)
        body = {"program": f"Event {number}", "hours": [_hours(number)]}
        result = self._call_api(self.proxies.client(), TOKEN, "PUT", f"/faculties/1/requests/event-{number}", body)
        assert result["status"] == "ACCEPTED", result
        self.confirmed[f"Event {number}"] = result["rooms"][0], TOKEN

    def read_feed(self) -> None:
        assert "SUMMARY:Seminar 0" in self.proxies.client().get(self._feed).text

    def import_list(self, client: Client, faculty_id: int, row_count: int) -> None:
        rows = []
        for number in range(row_count):
            rows.append({"faculty": faculty_id, "program": f"Course {faculty_id}-{number}", "hours": _hours(number)})
        result = self._call_api(client, IMPORT_TOKEN, "PUT", f"/terms/{self._term}/sections", {"sections": rows})
        assert result["counts"] == {"ACCEPTED": row_count}
        for row, section in zip(rows, result["sections"], strict=True):
            self.confirmed[row["program"]] = section["rooms"][0], IMPORT_TOKEN

    def lose(self, machine: str) -> Outage:
        """Destroy a machine and its directory in the middle of an import, and wait until everyone is served again."""
        faculty_id, importer = next(self._import_faculties), self.proxies.client()
        with self._traffic(), ThreadPoolExecutor(1) as pool:
            running_import = pool.submit(self.import_list, importer, faculty_id, IMPORT_ROWS)
            wait_for(lambda: running_import.done() or self._has_requests(faculty_id), "the import's first rows")
            self.machines.unplug(machine)
            assert not running_import.done(), f"the import ended too early: {running_import.exception()}"
            if machine in SERVERS:
                self.proxies.kill(machine)
            self.machines.destroy(machine)
            running_import.result()
        return Outage(importer.retry_count)

    def replace(self, machine: str) -> None:
        self.machines.plug_in(machine)
        self.machines.follow(replacement_of(machine, _survivor_of(machine)))
        self.proxies.start_on(machine)
        self.machines.run(machine, "aulario status --wait")

    def check_replay(self, lost_machine: str) -> None:
        """Assert that a survivor's log has exactly the confirmed bookings, each with its room and person."""
        survivor = _survivor_of(lost_machine)
        expected = Counter((program, *details) for program, details in self.confirmed.items())
        rows = map(json.loads, self.machines.run(survivor, "aulario replay --all -o json").splitlines())
        replayed = Counter((row["program"], *row["classrooms"], row["person"]) for row in rows)
        assert not expected - replayed, f"lost or changed: {list(expected - replayed)[:5]}"
        assert not replayed - expected, f"doubled or never confirmed: {list(replayed - expected)[:5]}"

    @contextmanager
    def _traffic(self) -> Iterator[None]:
        with (
            closing(Traffic(self.book_with_form, CALL_EVERY_S)) as forms,
            closing(Traffic(self.book_with_token, CALL_EVERY_S)) as api_calls,
            closing(Traffic(self.read_feed, CALL_EVERY_S)) as feed_reads,
        ):
            traffic = forms, api_calls, feed_reads
            for users in traffic:
                users.wait_for_new_calls()
            yield
            for users in traffic:
                users.wait_for_new_calls()

    def _install(self) -> None:
        for machine, command in commands_in("install.md", "Create the cluster"):
            self.machines.run(machine, command)
            if command.startswith("aulario join") and machine in SERVERS:
                with (self.machines.home(machine) / "cluster/aulario.toml").open("a") as file:
                    file.write(WEB_TABLE)
                self.proxies.start_on(machine)
        self._term = self.machines.config().term
        self.machines.run("a", f"aulario term dates {self._term} 2040-02-06 2040-02-28")

    def _create_grants(self) -> None:
        """Create every grant on machine a, which is the first to be lost."""
        run = self.machines.run
        importer_scope = " ".join(f"--as 'program:{faculty_id}/*'" for faculty_id in range(2, 5))
        self._tokens = {
            TOKEN: run("a", f"aulario web token new {TOKEN} --as 'program:1/*'").strip(),
            IMPORT_TOKEN: run("a", f"aulario web token new {IMPORT_TOKEN} {importer_scope}").strip(),
        }
        console, coordinator = self.proxies.client(), self.proxies.client()
        console.sign_in(f"{SITE}/entrar#{run('a', 'aulario web link').strip().partition('#')[2]}")
        console.goto("/sistema/accesos")
        console.fill("Persona", COORDINATOR)
        console.select("Facultad que coordina", "1")
        console.click("Crear un enlace")
        coordinator.sign_in(f"{SITE}/entrar#{console.text('.new-link .code')}")
        self._cookies = coordinator.cookies
        self.book_with_form()
        self._feed = re.search(r"/calendario/\S+", run("a", "aulario web calendar new --program 'Seminar 0'"))[0]

    def _has_requests(self, faculty_id: int) -> bool:
        path = f"/requests?faculty={faculty_id}&limit=1"
        return bool(self._call_api(self.proxies.client(), TOKEN, "GET", path)["requests"])

    def _call_api(self, client: Client, token_name: str, method: str, path: str, body: dict | None = None) -> dict:
        headers = {"Authorization": f"Bearer {self._tokens[token_name]}", "Content-Type": "application/json"}
        response = client.request(method, f"/api{path}", body and json.dumps(body).encode(), headers)
        assert response.status == 200, response.text
        return json.loads(response.text)


def _hours(number: int) -> str:
    day, hour = ("MO", "TU", "WE", "TH", "FR")[number % 5], 8 + number // 5 % 12
    return f"{day} {hour:02}:00-{hour:02}:50"


def _survivor_of(lost_machine: str) -> str:
    return "b" if lost_machine == "a" else "a"


@contextmanager
def campus_in(root: Path) -> Iterator[Campus]:
    with machines_in(root) as machines, closing(Proxies(machines, root / "nginx")) as proxies:
        yield Campus(machines, proxies)
