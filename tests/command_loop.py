"""A process that runs the commands about rooms one after another, for the tests of the pages and the API.

Those tests use them mostly to prepare and inspect what a page or the API shows. A forked command spends most of its
time copying memory and filling caches. This process does so once, and also reads the log without forking a child. It
speaks the protocol of `fork_client.py`, but takes no signals.
"""

import marshal
import os
import pickle
import select
import socket
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from threading import Lock

from tests.fork_client import MESSAGE_BYTES_MAX
from tests.fork_server import REPOSITORY, adopt_environment, read_peer_ids, server_address, start_server
from tests.sender_pools import close_sender_pools
lazy from ops import cli
lazy from ops.config.time_zone import set_display_zone, set_logged_zone
lazy from ops.log import local_log, logged_zone
lazy from ops.log.subprocess_reader import NowReading

TEST_FOLDERS = ("tests/api/", "tests/web/")

_loop_in_use = Lock()


@contextmanager
def choose_server(arguments: list[str]) -> Iterator[str]:
    """Yield the address for one command. A command is forked while the loop runs another, which may hang."""
    if _may_run_in_loop(arguments) and _loop_in_use.acquire(blocking=False):
        yield start_server(__name__, REPOSITORY)
        _loop_in_use.release()
    else:
        yield server_address()


def _may_run_in_loop(arguments: list[str]) -> bool:
    """Other commands rely on their exit to release locks, logs and ports."""
    verb = cli.VERBS.get(arguments[0]) if arguments else None
    is_about_rooms = verb is not None and verb.place.startswith("ops.commands.rooms.")
    return is_about_rooms and os.environ.get("PYTEST_CURRENT_TEST", "").startswith(TEST_FOLDERS)


def serve(listener: socket.socket) -> None:
    """Run a command for each connection, until standard input is closed."""
    local_log.iterate_in_child_process = _iterate_here
    local_log.call_in_child_process = logged_zone.call_in_child_process = lambda _path, read: read()
    parent = os.dup(0)
    while parent not in select.select([parent, listener], [], [])[0]:
        connection, _ = listener.accept()
        with connection:
            if read_peer_ids(connection)[1] == os.geteuid():
                _answer(connection)


def _iterate_here(_path: Path, read: Callable[[], Iterator[object]]) -> Iterator[object]:
    """Yield copies of the items, as they would arrive from a child."""
    for item in read():
        if not isinstance(item, NowReading):
            yield pickle.loads(pickle.dumps(item))


def _answer(connection: socket.socket) -> None:
    request, streams, _, _ = socket.recv_fds(connection, MESSAGE_BYTES_MAX, 3)
    arguments, environ, cwd = marshal.loads(request)
    adopt_environment(environ, cwd, streams)
    for descriptor in streams:
        os.close(descriptor)
    status = _run(arguments)
    _forget_command()
    with suppress(BrokenPipeError):  # the test has timed out
        connection.send(b"%d" % status)


def _run(arguments: list[str]) -> int:
    try:
        cli.main(arguments)
    except SystemExit as end:
        return end.code
    except Exception:  # noqa: BLE001 - as the interpreter does
        traceback.print_exc()
    return 1


def _forget_command() -> None:
    """Do what the end of a process would."""
    sys.stdout.flush()
    sys.stderr.flush()
    sys.stdout, sys.stderr = sys.__stdout__, sys.__stderr__
    set_logged_zone(None)
    set_display_zone(None)
    close_sender_pools()


if __name__ == "__main__":
    serve(socket.socket(fileno=int(sys.argv[1])))
