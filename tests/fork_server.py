"""A process that imports the product once, and forks a child for each `aulario` command of the tests.

Imports take most of the time of a short command, and of starting a cluster. The children run the real command, with the
client's streams, environment, directory and network. Tests of startup itself, and those of `tests/packaging`, start
Python.
"""

import atexit
import gc
import marshal
import os
import select
import signal
import socket
import struct
import subprocess
import sys
import threading
import time
from contextlib import suppress
from functools import cache
from importlib import import_module
from pathlib import Path
from uuid import uuid4

from tests import fork_client
lazy from ops.cli import VERBS
lazy from ops.cluster.forked_process import run_cli_in_forked_child
lazy from ops.web.server import HERE, WebApp, compile_templates
lazy from tests.links.network import enter

REPOSITORY = Path(__file__).parents[1]
PRELOADED_MODULES = (
    "encodings.idna",
    "nodes.chat.process",
    "nodes.replication.witness",
    "nodes.rooms.faculty.process",
    "nodes.rooms.server.process",
    "ops.commands.cluster.process_commands",
    "ops.commands.rooms.catalog.closures",
    "ops.commands.rooms.catalog.corrections",
    "ops.commands.rooms.imports.request_file",
    "ops.commands.rooms.catalog.room_file_check",
    "ops.commands.rooms.catalog.room_list",
    "ops.commands.rooms.catalog.room_use",
    "ops.commands.rooms.catalog.room_week",
    "ops.web.process",
    "rich.cells",
    "structlog",
)
"""Modules that commands import only when they need them."""


def server_address(checkout: Path = REPOSITORY) -> str:
    """Start a checkout's server on first use, and return its address. It stops when this process exits."""
    return _start_server(checkout)


@cache
def _start_server(checkout: Path) -> str:
    python = sys.executable if checkout == REPOSITORY else checkout / ".venv/bin/python"
    address = f"/tmp/aulario-tests-{uuid4()}"  # an abstract address could not be reached from other network namespaces
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(address)
        listener.listen()
        server = subprocess.Popen(
            [python, "-m", __name__, str(listener.fileno())],
            cwd=checkout,
            env={name: value for name, value in os.environ.items() if not name.startswith("AULARIO_")},
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            pass_fds=[listener.fileno()],
            start_new_session=True,
        )
    atexit.register(os.unlink, address)
    atexit.register(server.communicate)
    atexit.register(server.kill)  # runs first
    return address


def command_prefix(checkout: Path = REPOSITORY) -> list[str]:
    """Return the words that run `aulario` through the server. The command has another pid than this program."""
    return [sys.executable, "-I", "-S", str(checkout / "tests/fork_client.py"), server_address(checkout)]


def serve(listener: socket.socket) -> None:
    """Handle each connection in a child process, until standard input is closed."""
    gc.disable()
    for module in (*(verb.place.partition(":")[0] for verb in VERBS.values()), *PRELOADED_MODULES):
        import_module(module)
    gc.freeze()
    gc.enable()

    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # the kernel reaps the children
    while sys.stdin not in select.select([listener, sys.stdin], [], [])[0]:
        connection, _ = listener.accept()
        with connection:
            credentials = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12)
            client_pid, user_id, _ = struct.unpack("3i", credentials)
            if user_id != os.geteuid():
                continue
            with suppress(OSError):  # the client may have been killed
                if is_on_another_machine(client_pid):
                    preload_templates()
            if os.fork() == 0:
                try:
                    listener.close()
                    enter_network_of(client_pid)
                    supervise_command(connection)
                finally:
                    os._exit(0)


@cache
def preload_templates() -> None:
    """Compile the pages once. In a cluster of several machines, each web interface would do that as it starts."""
    compile_templates([WebApp(name, HERE / name, routes=()) for name in ("rooms", "api")])


def network_of(pid: int) -> Path:
    return Path(f"/proc/{pid}/ns/net")


def is_on_another_machine(pid: int) -> bool:
    return not network_of(pid).samefile(network_of(os.getpid()))


def enter_network_of(pid: int) -> None:
    if is_on_another_machine(pid):
        enter(network_of(pid))


def supervise_command(connection: socket.socket) -> None:
    """Run the requested command, pass on the client's signals, and send the exit status."""
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    request, streams, _, _ = socket.recv_fds(connection, fork_client.MESSAGE_BYTES_MAX, 3)
    pid = os.fork()
    if pid == 0:
        run_command(*marshal.loads(request), streams)
    for descriptor in streams:
        os.close(descriptor)

    def forward_signals() -> None:
        with suppress(OSError):
            while number := connection.recv(16):
                os.kill(pid, int(number))
        with suppress(ProcessLookupError):  # the client also disconnects after the command has exited
            os.kill(pid, signal.SIGKILL)

    threading.Thread(target=forward_signals, daemon=True).start()
    connection.send(b"%d" % os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))


def run_command(arguments: list[str], environ: dict[str, str], cwd: str, streams: list[int]) -> None:
    os.setpgid(0, 0)
    for number, descriptor in enumerate(streams):
        os.dup2(descriptor, number)
    os.chdir(cwd)
    os.environ.clear()
    os.environ.update(environ)
    time.tzset()
    run_cli_in_forked_child([sys.executable, "-m", "ops.cli", *arguments], arguments, environ)


if __name__ == "__main__":
    serve(socket.socket(fileno=int(sys.argv[1])))
