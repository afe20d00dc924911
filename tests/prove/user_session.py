"""Run the main commands, pages and downloads of an installed Aulario, and collect everything that fails."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.client import HTTPException
from pathlib import Path
from textwrap import shorten
from typing import Final
from urllib.request import Request, urlopen

from websockets.exceptions import WebSocketException
from websockets.sync.client import connect
from websockets.typing import Origin

from nodes.process.parent_death import die_with_parent
from ops.lab.scratch_directory import find_free_base_port
from tests.bench.page_reader import signed_in
from tests.packaging.environments import REPOSITORY, Environment
from tests.process.running_cluster import CHAT_PORTS
from tests.waiting import WITHIN_S

IMPORT_EVERYTHING: Final = """
import importlib, pkgutil
for name in ("es", "projections", "nodes", "ops"):
    for module in pkgutil.walk_packages(importlib.import_module(name).__path__, name + "."):
        if not module.name.endswith("__main__"):
            importlib.import_module(module.name)
"""

SECTIONS: Final = """\
Facultad;Asignatura;Grupo;Estudiantes;Horario
Ingeniería;Cálculo I;01;55;LMi 8-10
Medicina;Anatomía;01;100;Ma 9-11, Ju 9-11
"""

# Each command is followed by text that its output must contain.
COMMANDS: Final = {
    "status --wait 60": "primary",
    "term open spring --rooms rooms.csv --yes": "spring",
    "term dates spring 2026-08-03 2026-11-27 --zone America/Bogota": "2026",
    "import sections.csv --term spring --yes -o json": "ACCEPTED",
    "request --faculty 1 Algebra 1 0 --term spring --when 'Fr 8-10' --transaction-id algebra -o json": "ACCEPTED",
    "request --faculty 2 Botany 1 0 --term spring --when 'Fr 8-10' -o json": "ACCEPTED",
    "explain algebra": "Algebra",
    "allocations --term spring": "Algebra",
    "program list --term spring": "Algebra",
    "room list --term spring": "A-101",
    "room week --term spring --program Algebra -o ics": "BEGIN:VEVENT",
    "today --term spring --on 2026-10-13": "week 11 of 17",
    "release algebra --faculty 1 --reason test -o json": "algebra",
    "switchover": "primary",
    "replay --all": "Algebra",
    "audit check": "",
    "log verify cluster/server-a": "",
    "log tail cluster/server-a": "Released",
    "config validate": "ok",
    "keys list": "operator",
    "backup saved": "saved",
    "chat person add 'José Ñandú' --group Biología": "http://",
}
STANDALONE_COMMANDS: Final = {
    "--help": "Get started",
    "request --help": "--faculty",
    "room check downloaded.xlsx": "8",
    "restore saved --dir restored": "restored",
    "sim --seeds 1": "no violation",
    "report --run --table3 --repeat 1": "Table 3",
}

XLSX_START: Final = "PK"
PAGES: Final = {
    "/hoy": "</html>",
    "/aulas": "A-101",
    "/aulas/tabla": "A-101",
    "/aulas/semana?aula=A-101": "Anatomía",
    "/aulas/calendario?aula=A-101": "A-101",
    "/solicitudes": "Botany",
    "/pedir": "<form",
    "/reparto": "</html>",
    "/periodos": "spring",
    "/registro": "</html>",
    "/sistema": "</html>",
    "/aulas.csv": "A-101",
    "/aulas.xlsx": XLSX_START,
    "/aulas/semana.csv?aula=A-101": "Anatomía",
    "/aulas/semana.xlsx?aula=A-101": XLSX_START,
    "/aulas/semana.ics?aula=A-101": "BEGIN:VEVENT",
    "/reparto.xlsx": XLSX_START,
}
API_ROUTES: Final = {"/api/rooms": "A-101", "/api/requests": "Botany", "/api/calendar.ics": "BEGIN:VEVENT"}


class UserSession:
    """One pass through the product in a new `directory`. `steps` counts the checks, and `problems` the failed ones."""

    def __init__(self, environment: Environment, directory: Path) -> None:
        self._programs = environment.directory / "bin"
        self._directory = directory
        path = f"{os.environ['PATH']}{os.pathsep}{Path(sys.executable).parent}"  # nats-server is a test dependency
        self._environ = environment.environ | {"PATH": path, "AULARIO_TIMING_PROFILE": "slow"}
        self.steps = 0
        self.problems: list[str] = []

    def run(self) -> None:
        self._directory.mkdir()
        shutil.copy(REPOSITORY / "docs/examples/rooms.csv", self._directory)
        (self._directory / "sections.csv").write_text(SECTIONS, encoding="utf-8-sig")  # as Excel saves it
        self._command(shlex.join(["-c", IMPORT_EVERYTHING]), program="python")
        with self._cluster("cluster", "--chat", "--guests", "--pattern", "both") as is_ready:
            if is_ready:
                for arguments, expected in COMMANDS.items():
                    self._command(arguments, expected)
                self._browse()
        with self._cluster("engine", "--engine", "--no-web", "--faculties", "1") as is_ready:
            if is_ready:
                self._command("request --dir engine --faculty 1 Algebra 1 0 -o json", "ACCEPTED")
        for arguments, expected in STANDALONE_COMMANDS.items():
            self._command(arguments, expected)

    @contextmanager
    def _cluster(self, name: str, *options: str) -> Iterator[bool]:
        """Run `aulario up`, and yield whether it became ready."""
        ports = "--base-port", str(find_free_base_port(2 * CHAT_PORTS))
        errors = self._directory / f"{name}.stderr"
        with (
            errors.open("w") as stderr,
            subprocess.Popen(
                [self._programs / "aulario", "up", "--dir", name, "-o", "json", *ports, *options],
                cwd=self._directory,
                env=self._environ,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=stderr,
                preexec_fn=partial(die_with_parent, os.getpid()),
            ) as up,
        ):
            assert up.stdout is not None
            try:
                yield bool(up.stdout.readline())
            finally:
                up.terminate()
                up.wait(WITHIN_S)
        self._record(f"aulario up {' '.join(options)}", _exit_problem(up.returncode, errors.read_text()))

    def _command(self, arguments: str, expected: str = "", program: str = "aulario") -> str:
        """Run a command and return its standard output."""
        step = f"{program} {shorten(arguments, 100)}"
        try:
            process = subprocess.run(
                [self._programs / program, *shlex.split(arguments)],
                cwd=self._directory,
                env=self._environ,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=WITHIN_S,
            )
        except subprocess.TimeoutExpired:
            self._record(step, "timed out")
            return ""
        self._record(
            step,
            _exit_problem(process.returncode, process.stderr) or _missing(expected, process.stdout + process.stderr),
        )
        return process.stdout

    def _browse(self) -> None:
        """Sign in, and fetch the pages, the downloads, the API, a calendar feed and live updates."""
        link = re.search(r"(http://\S+)/entrar\S+", self._command("web link", "/entrar"))
        if link is None:
            return
        site = link[1]
        try:
            cookie, position = signed_in(link[0])
        except (OSError, HTTPException, AssertionError) as error:
            self._record("sign in", repr(error))
            return
        for path, expected in PAGES.items():
            url = f"{site}{path}{'&' if '?' in path else '?'}periodo=spring"
            content = self._fetch(url, {"Cookie": cookie}, expected)
            if path == "/aulas.xlsx":
                (self._directory / "downloaded.xlsx").write_bytes(content)
        token = self._command("web token new proof --as operator:local").strip()
        for path, expected in API_ROUTES.items():
            self._fetch(f"{site}{path}?term=spring", {"Authorization": f"Bearer {token}"}, expected)
        if feed := re.search(r"http://\S+\.ics", self._command("web calendar new --program Botany", ".ics")):
            self._fetch(feed[0], {}, "BEGIN:VEVENT")
        self._await_live_update(site, cookie, position)

    def _fetch(self, url: str, headers: dict[str, str], expected: str) -> bytes:
        try:
            with urlopen(Request(url, headers=headers), timeout=WITHIN_S) as response:
                content: bytes = response.read()
        except (OSError, HTTPException) as error:
            self._record(f"GET {url}", str(error))
            return b""
        self._record(f"GET {url}", _missing(expected, content.decode(errors="replace")))
        return content

    def _await_live_update(self, site: str, cookie: str, position: str) -> None:
        url = f"{site.replace('http', 'ws', 1)}/vivo?from={position}"
        problem = None
        try:
            with connect(url, origin=Origin(site), additional_headers={"Cookie": cookie}, proxy=None) as socket:
                self._command("request --faculty 1 Geology 1 0 --term spring --when 'Fr 14-16' -o json", "ACCEPTED")
                socket.recv(WITHIN_S)
        except (OSError, WebSocketException) as error:
            problem = repr(error)
        self._record("live updates", problem)

    def _record(self, step: str, problem: str | None) -> None:
        self.steps += 1
        if problem is not None:
            self.problems.append(f"{step}: {problem}")


def _exit_problem(status: int, stderr: str) -> str | None:
    if status == 0 and "Traceback" not in stderr and "Warning:" not in stderr:
        return None
    return f"exit status {status}: {' '.join(stderr.strip().splitlines()[-2:])}"


def _missing(expected: str, output: str) -> str | None:
    return None if expected in output else f"the output lacks {expected!r}"
