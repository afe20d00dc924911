"""Idle chat users, in a separate process because Playwright already runs an event loop in the test process.

The process reads the names from stdin, and logs the users out when stdin closes.
"""

import asyncio
import json
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from nodes.chat.clients import User
from nodes.chat.rpc_client import open_sockets
from ops.chat.bootstrap import locate_chat
from tests.process.running_cluster import environ
from tests.unit.ops.command import REPOSITORY


@contextmanager
def crowd(directory: Path, names: Sequence[str]) -> Iterator[None]:
    """Log all users in at once, and log them out at the end of the block."""
    command = [sys.executable, "-m", "tests.web.crowd", str(directory)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, text=True, cwd=REPOSITORY, env=environ()) as process:
        assert process.stdin is not None
        process.stdin.write(json.dumps(names) + "\n")
        process.stdin.flush()
        yield


async def _stay_logged_in(directory: Path, names: Sequence[str]) -> None:
    config = locate_chat(directory).config
    with open_sockets() as sockets:
        people = [User(config, name, sockets, lambda _: None) for name in names]
        await asyncio.gather(*(person.login() for person in people))
        await asyncio.to_thread(sys.stdin.read)
        await asyncio.gather(*(person.logout() for person in people))
        for person in people:
            await person.close()


if __name__ == "__main__":
    asyncio.run(_stay_logged_in(Path(sys.argv[1]), json.loads(sys.stdin.readline())))
