"""Run a scratch PostgreSQL with a synchronous standby."""

import os
import subprocess
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from pwd import getpwnam
from tempfile import TemporaryDirectory
from typing import Any, Final

import click

from ops.lab.scratch_directory import find_free_base_port

RUN_WITHIN_S: Final = 600
READY_WITHIN_S: Final = 30

HOLDS_TABLE: Final = "CREATE TABLE holds (id bigserial PRIMARY KEY, rooms text, state text);"
ROOMS: Final = " ".join(f"B01-C{number:02d}" for number in range(1, 10))
TWO_COMMITS: Final = f"""
INSERT INTO holds (rooms, state) VALUES ('{ROOMS}', 'held') RETURNING id \\gset
UPDATE holds SET state = 'confirmed' WHERE id = :id;
"""
ONE_COMMIT: Final = f"INSERT INTO holds (rooms, state) VALUES ('{ROOMS}', 'confirmed') RETURNING id;"
"""Both pgbench scripts only store nine given rooms. They neither search for free ones nor refuse a request."""

_INSTALLATIONS: Final = Path("/usr/lib/postgresql")


class PostgreSQL:
    """The programs and the directory of a primary and its standby. `address` is the primary's connection string."""

    def __init__(self, directory: Path, port: int, *, tls: bool) -> None:
        binaries = list(_INSTALLATIONS.glob("*/bin/postgres"))
        if not binaries:
            raise click.ClickException("PostgreSQL is not installed; run apt-get install postgresql")
        self.programs = max(binaries, key=lambda path: float(path.parents[1].name)).parent
        self.directory = directory
        self._host = "127.0.0.1 sslmode=require" if tls else str(directory)
        self.address, self.standby_address = self._address(port), self._address(port + 1)
        self.user = "postgres" if os.geteuid() == 0 else None  # PostgreSQL refuses to run as root
        self.process_options: dict[str, Any] = {
            "user": self.user,
            "cwd": directory,
            "env": os.environ | {"HOME": str(directory)},  # libpq looks for certificates there
            "text": True,
        }

    def _address(self, port: int) -> str:
        return f"host={self._host} port={port} user=postgres dbname=postgres"

    def run(self, program: str, *arguments: object) -> str:
        """Run one of PostgreSQL's programs, or another given by its absolute path, and return its output."""
        process = subprocess.run(
            [self.programs / program, *map(str, arguments)],
            capture_output=True,
            timeout=RUN_WITHIN_S,
            check=False,
            **self.process_options,
        )
        if process.returncode != 0:
            raise click.ClickException(f"{program}: {process.stderr.strip()}")
        return str(process.stdout)

    def sql(self, statements: str, address: str | None = None) -> str:
        return self.run("psql", "-XAtq", "-c", statements, address or self.address).strip()

    def await_true(self, query: str, failure: str) -> None:
        deadline_s = time.monotonic() + READY_WITHIN_S
        while self.sql(query) != "t":
            if time.monotonic() > deadline_s:
                raise click.ClickException(f"{failure} within {READY_WITHIN_S} s")
            time.sleep(0.05)

    def pid(self, server: str) -> int:
        """Return the id of the parent of all processes of the "primary" or the "standby"."""
        return int((self.directory / server / "postmaster.pid").read_text(encoding="utf-8").split()[0])


@contextmanager
def running_postgresql(settings: Mapping[str, str] | None = None, *, tls: bool = False) -> Iterator[PostgreSQL]:
    """Run both servers until the block ends. With `tls`, clients and the standby use TLS instead of a Unix socket."""
    with ExitStack() as stack:
        directory, port = Path(stack.enter_context(TemporaryDirectory(prefix="aulario-bench-"))), find_free_base_port()
        database = PostgreSQL(directory, port, tls=tls)
        if database.user is not None:
            os.chown(directory, getpwnam(database.user).pw_uid, getpwnam(database.user).pw_gid)
        settings = {"listen_addresses": "127.0.0.1", "max_connections": "600", **(settings or {})}
        if tls:
            key, certificate = directory / "server.key", directory / "server.crt"
            database.run(
                "/usr/bin/openssl",
                "req",
                "-x509",
                "-newkey",
                "ed25519",
                "-nodes",
                "-subj",
                "/CN=localhost",
                "-keyout",
                key,
                "-out",
                certificate,
            )
            settings |= {"ssl": "on", "ssl_key_file": str(key), "ssl_cert_file": str(certificate)}
        options = " ".join(f"-c {name}={value}" for name, value in settings.items())

        def start(server: str, port: int) -> None:
            database.run(
                "pg_ctl",
                "start",
                "--wait",
                "-D",
                server,
                "-l",
                f"{server}.log",
                "-o",
                f"-p {port} -k {directory} {options}",
            )
            stack.callback(database.run, "pg_ctl", "stop", "-m", "immediate", "-D", server)

        database.run("initdb", "-D", "primary", "-U", "postgres", "--auth=trust", "--no-sync")
        start("primary", port)
        database.run("pg_basebackup", "-d", database.address, "-D", "standby", "-R", "--checkpoint=fast")
        start("standby", port + 1)
        database.sql("ALTER SYSTEM SET synchronous_standby_names = '*'")
        database.sql("SELECT pg_reload_conf()")
        database.await_true(
            "SELECT sync_state = 'sync' FROM pg_stat_replication", "the standby did not become synchronous"
        )
        yield database
