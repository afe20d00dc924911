"""A tiny term, on which the real commands and use cases run in this process, with a given clock."""

import gc
import json
import os
import signal
import sys
import time
from contextlib import ExitStack, chdir, contextmanager, redirect_stderr, redirect_stdout
from dataclasses import replace
from datetime import date
from io import BytesIO, StringIO, TextIOWrapper
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from typing import NamedTuple
from unittest.mock import patch
from weakref import WeakValueDictionary

from es.replication.fold import Fold
from nodes.config.cluster import single_host_config
from nodes.config.today import NOW_VARIABLE
from nodes.process.interrupts import SIGNALS
from nodes.rooms.clients.auth_monitor import NOT_REACHED
from nodes.rooms.clients.program_client import ProgramReply
from nodes.rooms.wire.messages import Res
from ops.cli import cli
from ops.commands.terminal.exit_codes import _run_for_exit_code
from ops.config.catalog_file import create_configured_machine
from ops.config.time_zone import configured_zone, set_display_zone
from ops.log.local_log import LocalLog, empty_history
from ops.log.log_source import LogSource
from ops.log.reader import limit_batches
from projections.rooms.commands import UNAVAILABLE
from tests.laws.memory_server import MemoryConnection
from tests.naive_calendar import naive_calendar
from tests.unit.rooms.driver import Driver, fold

TERM, FIRST_DAY, LAST_DAY, OPENING_TIME = "T", date(2035, 9, 3), date(2035, 10, 12), "2035-08-20 09:00"
SEATS = {"Small": 30, "Medium": 50, "Large": 90, "Lab": 40}
ROOM_LIST = "Room,Seats,Type,Equipment\nSmall,30,room,\nMedium,50,room,pc\nLarge,90,room,\nLab,40,lab,pc\n"
SETTINGS = {"TZ": "UTC", "AULARIO_TIME_ZONE": "UTC", "AULARIO_TERM": TERM}
OPEN_TERM = "term", "open", TERM, "--rooms", "rooms.csv", "--yes"
SETUP = OPEN_TERM, ("term", "dates", TERM, str(FIRST_DAY), str(LAST_DAY))
ID_SOURCE = Random()
"""The source of UUIDs. A history seeds it, so that it can be repeated."""

NEW_VERSION = "--force", "--release-limit", "100"
"""Most changes make a list of a few rows unlike its last version."""


class Outcome(NamedTuple):
    """The exit status of a command or a call, and what it printed."""

    status: int
    stdout: str = ""
    stderr: str = ""

    @property
    def rows(self):
        return [json.loads(line) for line in self.stdout.splitlines()]


def run_command(*words: object) -> Outcome:
    """Run an `aulario` command in this process. An unexpected exception is raised."""
    stdout, stderr = (TextIOWrapper(BytesIO(), "utf-8", write_through=True) for _ in range(2))
    with redirect_stdout(stdout), redirect_stderr(stderr), patch.object(sys, "stdin", StringIO()):
        status = _run_for_exit_code(lambda: cli.main(list(map(str, words)), "aulario", standalone_mode=False))
    return Outcome(status, *(stream.buffer.getvalue().decode() for stream in (stdout, stderr)))


class Campus:
    """A cluster's log. Commands and use cases act on the campus whose `connect` was called last."""

    current = None

    def __init__(self, machine, batches=(), now=OPENING_TIME):
        self.driver, self._history = Driver(machine.fresh()), empty_history()
        self.driver.batches, self.now = list(batches), now
        for batch in batches:
            fold(self.driver.machine, batch)

    def event_types_after(self, seq):
        history = self.history
        return [history.event_type(each) for each in range(seq + 1, history.seq + 1)]

    def copy(self):
        return Campus(self.driver.machine, self.driver.batches, self.now)

    def connect(self, now=None):
        Campus.current, self.now = self, now or self.now
        os.environ[NOW_VARIABLE] = self.now
        self.driver.set_log_time(self.now)
        self.driver.expire()
        return self

    @property
    def calendar(self):
        return self.calendar_of(TERM)

    def calendar_of(self, term):
        history = self.history
        return naive_calendar(history.terms[term].calendar_at(history.seq))

    def dates_command(self, holidays, exchanges, term=TERM):
        """Return the command that gives a term these single holidays, with the dates on which their classes meet."""
        calendar = self.calendar_of(term)
        old = {(day, calendar.exchanges.get(day)) for day in calendar.holidays}
        new = {(day, exchanges.get(day)) for day in holidays}
        words = ["term", "dates", term]
        for day, _ in sorted(old - new):
            words += "--drop-pause", day
        for day, target in sorted(new - old or new):
            words += "--pause", f"{day} Holiday"
            words += ("--exchange", day, target) if target else ()
        return tuple(words)

    @property
    def history(self):
        for batch in self.driver.batches:
            if batch.first_seq > self._history.seq:
                self._history.apply(batch)
        return self._history


class MemoryLog(LocalLog):
    """Reads the current campus, where `LocalLog` reads a file in a child process."""

    @contextmanager
    def select(self):
        yield LogSource(Path("memory"))

    def _read(self, choose, check, at=None):
        history = Campus.current.history
        if at is not None:
            history = empty_history()
            for batch in limit_batches(Campus.current.driver.batches, 1, at.seq):
                history.apply(batch)
        return history, LogSource(Path("memory"))

    def query_state(self, read):
        state = Fold([Campus.current.driver.machine])
        for batch in Campus.current.driver.batches:
            state.apply(batch)
        yield from read(state)


class _CurrentDriver:
    def __getattr__(self, name):
        return getattr(Campus.current.driver, name)


def _ask_stopped_faculty(_faculty, _endpoint, request, *_, **__):
    """The faculties do not run, so a command sends its request to the primary instead."""
    return ProgramReply(Res(request.transaction_id, UNAVAILABLE, NOT_REACHED), 0, 1)


@contextmanager
def opened_campus(*, room_list=ROOM_LIST, setup=SETUP):
    """Replace the sockets, the log's files, the clock and the source of ids. Yield a campus with an empty term."""
    replacements = {
        "nodes.rooms.clients.sender.DirectClient": lambda *arguments: MemoryConnection(_CurrentDriver(), *arguments),
        "nodes.rooms.clients.sender._pools": WeakValueDictionary(),
        "nodes.rooms.clients.sender.ask": _ask_stopped_faculty,
        "ops.cluster.status_polling.fetch_status": lambda _url: None,  # the settings then come from the log
        "ops.commands.log.command_log.LocalLog": MemoryLog,
        "ops.services.logged_settings.LocalLog": MemoryLog,
        "tests.laws.calls.LocalLog": MemoryLog,
        "nodes.config.today.wall_clock_us": lambda: Campus.current.driver.now_us,
        "uuid.os": SimpleNamespace(urandom=ID_SOURCE.randbytes),
    }
    environ = {name: value for name, value in os.environ.items() if not name.startswith("AULARIO_")} | SETTINGS
    with ExitStack() as stack:
        # Commands assume that they own their process.
        stack.callback(time.tzset)
        stack.callback(set_display_zone, configured_zone())
        stack.callback(gc.set_threshold, *gc.get_threshold())
        stack.callback(setattr, sys, "unraisablehook", sys.unraisablehook)
        for number in SIGNALS:
            stack.callback(signal.signal, number, signal.getsignal(number))
        stack.enter_context(patch.dict(os.environ, environ, clear=True))
        time.tzset()
        stack.enter_context(chdir(stack.enter_context(TemporaryDirectory())))
        Path("rooms.csv").write_text(room_list)
        # Without keys and logs, commands have no files to read, and start no child to look for a time zone.
        config = single_host_config(Path("cluster").absolute(), cluster_id="campus", faculties=2)
        config = replace(config, term=TERM, security="none", time_zone="UTC")
        Path("cluster").mkdir()
        Path("cluster/aulario.toml").touch()
        replacements["ops.config.cluster_options.config_in_force"] = lambda _directory: config
        for target, replacement in replacements.items():
            stack.enter_context(patch(target, replacement))

        ID_SOURCE.seed("setup")
        campus = Campus(create_configured_machine(config)).connect()
        campus.driver.begin_epoch()
        for words in setup:
            outcome = run_command(*words)
            assert outcome.status == 0, outcome
        yield campus
