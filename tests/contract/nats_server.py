"""A standalone `nats-server` for tests, with its own data directory.

It has two users: one with full access, and one with the permissions that docs/operate/nats.md lists.
"""

import json
import os
import re
import signal
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from tests.process.running_cluster import wait_for

RIGHTS = {
    "publish": (
        "S.log",
        "S.beacon",
        "S.to.*",
        "$JS.API.STREAM.INFO.S",
        "$JS.API.STREAM.MSG.GET.S",
        "$JS.API.DIRECT.GET.S",
    ),
    "subscribe": ("_INBOX.>", "S.beacon", "S.to.*"),
}
"""The permissions that the servers of a cluster need for the stream S."""

ALL_STREAMS = {
    kind: [re.sub(r"\bS\b(?!TREAM)", "*", subject) for subject in subjects] for kind, subjects in RIGHTS.items()
}
TWO_ACCOUNTS = {
    "authorization": {
        "users": [
            {"user": "all", "password": "x"},
            {"user": "server", "password": "x", "permissions": ALL_STREAMS},
        ]
    }
}

PROGRAM = Path(sys.executable).parent / "nats-server"


class NatsServer:
    """A NATS server on a free port, which it keeps across restarts."""

    def __init__(self, directory: Path, configuration: Mapping[str, Any] = TWO_ACCOUNTS) -> None:
        self.directory = directory
        (directory / "nats.conf").write_text(json.dumps(configuration))
        options = (
            "--config",
            directory / "nats.conf",
            "--addr",
            "127.0.0.1",
            "--jetstream",
            "--store_dir",
            directory / "data",
        )
        self._options = tuple(map(str, options))
        self._process = self._spawn("--port", "-1", "--ports_file_dir", str(directory))
        ports = directory / f"nats-server_{self._process.pid}.ports"
        ports_json = wait_for(lambda: ports.exists() and ports.read_text(), "the ports file")
        self.url: str = json.loads(ports_json)["nats"][0]

    def _spawn(self, *options: str) -> subprocess.Popen[bytes]:
        with (self.directory / "nats.log").open("ab") as log:
            return subprocess.Popen([PROGRAM, *self._options, *options], stdout=log, stderr=log)

    def url_of(self, user: str) -> str:
        """Return the URL with a user's credentials."""
        return self.url.replace("//", f"//{user}:x@")

    def reload(self, configuration: Mapping[str, Any]) -> None:
        (self.directory / "nats.conf").write_text(json.dumps(configuration))
        self._process.send_signal(signal.SIGHUP)

    def freeze(self) -> None:
        self._process.send_signal(signal.SIGSTOP)
        os.waitpid(self._process.pid, os.WUNTRACED)

    def thaw(self) -> None:
        self._process.send_signal(signal.SIGCONT)

    def stop(self) -> None:
        self._process.kill()
        self._process.wait()

    def start(self) -> None:
        self._process = self._spawn("--port", self.url.rpartition(":")[2])
