"""Send many programs' requests at once, each on its own connection, and print the outcome as JSON.

`tests.bench.bursts` runs this file with the packages of the checkout under test, so it must also work with older ones.
"""

from __future__ import annotations

import json
import resource
import sys
import time
from collections import Counter
from functools import cache
from importlib import import_module
from pathlib import Path

from nodes.rooms import principals
from nodes.rooms.wire.schema import ProgramRequest
from nodes.transport import sockets
from nodes.transport.curve import security_of
from ops.config.directory import config_in_force


def main(directory: Path, programs: int) -> None:
    client = import_module("nodes.rooms.clients.program_crowd")  # the former name, which every version has
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    config = config_in_force(directory)
    faculties = config.faculties
    requests = [
        client.Wish(faculties[number % len(faculties)], ProgramRequest(f"Program {number}", 1, 0, f"t{number // 200}"))
        for number in range(programs)
    ]
    security = cache(lambda faculty_id: security_of(config, principals.program(faculty_id)))
    with sockets.context(len(faculties)) as context:
        began_s = time.monotonic()
        replies = client.run_crowd(config, requests, programs, context, security, lambda _: None)
        seconds = time.monotonic() - began_s
    statuses, attempts = Counter(reply.status for reply in replies), sum(reply.attempts for reply in replies)
    json.dump({"seconds": seconds, "statuses": statuses, "attempts": attempts}, sys.stdout)


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]))
