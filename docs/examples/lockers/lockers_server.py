"""Run a locker server that accepts requests from operators: `python lockers_server.py a`."""

import os
import sys
from pathlib import Path

from lockers import Lockers

from es.errors import EsError
from es.name_validation import is_name
from nodes.config.file import load
from nodes.keys.principals import NODES, PEOPLE
from nodes.replication import server
from nodes.replication.application import Application, ApplicationFrontend
from nodes.transport.authorization import REQUESTS, RolePermissions


class LockersFrontend(ApplicationFrontend):
    def __init__(self, runtime):
        self.replica = runtime.replica

    def on_ready(self, now):
        for received in self.door.messages():
            request_id = received.frames[-1].decode(errors="replace")
            if is_name(request_id):
                refusal = self.replica.submit(received.session, "lockers", request_id, now)
                if refusal is not None:
                    self.door.send(received.session, b"", getattr(refusal, "code", refusal).encode())

    def on_answers(self, effect, now):
        for session, locker, _ in effect.answers:
            self.door.send(session, b"", str(locker).encode())


roles = RolePermissions({**NODES, **PEOPLE}, {REQUESTS: {"operator": (str,)}})
try:
    config = load(Path("cluster/aulario.toml"), os.environ, {})
    server.run(config, sys.argv[1], Application(Lockers(100), LockersFrontend, roles))
except EsError as error:
    sys.exit(f"Error: {error}")
