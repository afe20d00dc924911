"""A process that imports the product once, and forks a child for each `aulario` command of the tests.

Imports take most of the time of a short command, and of starting a cluster. The children run the real command, with the
client's streams, environment, directory and network. Tests of startup itself, and those of `tests/packaging`, start
Python.
"""

import atexit
import gc
import marshal
import os
import selectors
import signal
import socket
import struct
import subprocess
import sys
import time
import traceback
from contextlib import suppress
from functools import cache, partial
from importlib import import_module
from pathlib import Path
from uuid import uuid4

from nodes.process.parent_death import die_with_parent
from tests import fork_client
from tests.huge_pages import move_heap_to_huge_pages
lazy from ops.cli import VERBS
lazy from ops.cluster.forked_process import run_cli_in_forked_child
lazy from tests.links.network import enter
lazy from tests.web.compiled_templates import preload_templates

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
    "tomllib._re",
)
"""Modules that commands import only when they need them."""

PAGE_COMMANDS = frozenset({"tour", "up", "web"})


def server_address(checkout: Path = REPOSITORY) -> str:
    """Start a checkout's server on first use, and return its address. It stops when this process exits."""
    return start_server(__name__, checkout)


@cache
def start_server(module: str, checkout: Path) -> str:
    """Run `module` with the descriptor of a listening socket, and return that socket's address."""
    python = sys.executable if checkout == REPOSITORY else checkout / ".venv/bin/python"
    address = f"/tmp/aulario-tests-{uuid4()}"  # an abstract address could not be reached from other network namespaces
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
        listener.bind(address)
        listener.listen()
        server = subprocess.Popen(
            [python, "-m", module, str(listener.fileno())],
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
    """Run a command for each connection, until standard input is closed."""
    gc.disable()
    for module in (*(verb.place.partition(":")[0] for verb in VERBS.values()), *PRELOADED_MODULES):
        import_module(module)
    gc.freeze()
    gc.enable()
    move_heap_to_huge_pages()
    ForkServer(listener).run()


class ForkServer:
    """Fork the command that each client requests, pass on the client's signals, and send it the exit status.

    One loop serves all clients, because forking this large process takes as long as many commands do.
    """

    def __init__(self, listener: socket.socket) -> None:
        self._connections_by_pid: dict[int, socket.socket] = {}
        wakeups, self._wakeup_sender = socket.socketpair()
        self._wakeup_sender.setblocking(False)
        signal.set_wakeup_fd(self._wakeup_sender.fileno())
        signal.signal(signal.SIGCHLD, lambda *_: None)
        self._selector = selectors.DefaultSelector()
        self._selector.register(sys.stdin, selectors.EVENT_READ, lambda _: sys.exit())
        self._selector.register(listener, selectors.EVENT_READ, self._accept)
        self._selector.register(wakeups, selectors.EVENT_READ, self._send_exit_statuses)

    def run(self) -> None:
        while True:
            for key, _ in self._selector.select():
                key.data(key.fileobj)

    def _accept(self, listener: socket.socket) -> None:
        connection, _ = listener.accept()
        client_pid, user_id = read_peer_ids(connection)
        if user_id == os.geteuid():
            self._selector.register(connection, selectors.EVENT_READ, partial(self._start_command, client_pid))
        else:
            connection.close()

    def _start_command(self, client_pid: int, connection: socket.socket) -> None:
        request, streams, _, _ = socket.recv_fds(connection, fork_client.MESSAGE_BYTES_MAX, 3)
        if not request:  # the client was killed
            self._disconnect(connection)
            return
        arguments, environ, cwd = marshal.loads(request)
        if not PAGE_COMMANDS.isdisjoint(arguments[:1]) and "--no-web" not in arguments:
            _prepare_for_pages()
        server_pid = os.getpid()
        pid = os.fork()
        if pid == 0:
            try:
                signal.set_wakeup_fd(-1)
                signal.signal(signal.SIGCHLD, signal.SIG_DFL)
                die_with_parent(server_pid)
                enter_network_of(client_pid)
                run_command(arguments, environ, cwd, streams)
            except OSError:
                traceback.print_exc()
            finally:
                os._exit(1)
        for descriptor in streams:
            os.close(descriptor)
        self._connections_by_pid[pid] = connection
        self._selector.modify(connection, selectors.EVENT_READ, partial(self._forward_signal, pid))

    def _forward_signal(self, pid: int, connection: socket.socket) -> None:
        try:
            number = connection.recv(16)
        except ConnectionResetError:  # the client was killed before it read the exit status
            number = b""
        if self._connections_by_pid.get(pid) is connection:
            os.kill(pid, int(number or signal.SIGKILL))
        if not number:
            self._disconnect(connection)

    def _send_exit_statuses(self, wakeups: socket.socket) -> None:
        wakeups.recv(4096)
        for pid in list(self._connections_by_pid):
            ended_pid, status = os.waitpid(pid, os.WNOHANG)
            if ended_pid:
                with suppress(OSError):  # the client may have disconnected
                    self._connections_by_pid.pop(pid).send(b"%d" % os.waitstatus_to_exitcode(status))

    def _disconnect(self, connection: socket.socket) -> None:
        self._selector.unregister(connection)
        connection.close()


@cache
def _prepare_for_pages() -> None:
    preload_templates()
    move_heap_to_huge_pages()


def read_peer_ids(connection: socket.socket) -> tuple[int, int]:
    """Return the client's process id and user id."""
    return struct.unpack("3i", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[:2]


def enter_network_of(pid: int) -> None:
    network = Path(f"/proc/{pid}/ns/net")
    if not network.samefile("/proc/self/ns/net"):
        enter(network)


def adopt_environment(environ: dict[str, str], cwd: str, streams: list[int]) -> None:
    for number, descriptor in enumerate(streams):
        os.dup2(descriptor, number)
    os.chdir(cwd)
    os.environ.clear()
    os.environ.update(environ)
    time.tzset()


def run_command(arguments: list[str], environ: dict[str, str], cwd: str, streams: list[int]) -> None:
    os.setpgid(0, 0)
    adopt_environment(environ, cwd, streams)
    run_cli_in_forked_child([sys.executable, "-m", "ops.cli", *arguments], arguments, environ)


if __name__ == "__main__":
    serve(socket.socket(fileno=int(sys.argv[1])))
