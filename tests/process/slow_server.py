"""Run an `aulario` server whose decision about a break is slow, in the way that the break's name says.

python -m tests.process.slow_server PYTHON -m ops.cli ARGUMENTS

The name is `MODE PID`, so that only one server is affected.
"""

import os
import sys
import time
from collections import Counter
from threading import Event, Thread

from es.log.lmdb_log import LmdbLog
from ops import cli
from projections.rooms.machine import RoomsMachine

SLOW_S = 3.5
decide, write = RoomsMachine.decide, LmdbLog.write
disk_hangs, attempts = Event(), Counter()


def compute(seconds):
    end_s = time.monotonic() + seconds
    while time.monotonic() < end_s:
        sum(range(1_000))


def decide_slowly(machine, command, now_us):
    for _, _, name in getattr(command, "pauses", ()):
        mode, pid = name.split()
        if int(pid) != os.getpid():
            continue
        attempts[command.transaction_id] += 1
        match mode, attempts[command.transaction_id]:
            case ("computes", 1) | ("hangs", 2):  # the client retries while the disk hangs
                compute(SLOW_S)
            case "queues", 1:
                compute(1)
            case "loops", 1:
                compute(8)
            case "blocks", 1:
                Thread(target=compute, args=(SLOW_S,)).start()
                time.sleep(SLOW_S)
            case "hangs", 1:
                disk_hangs.set()
    return decide(machine, command, now_us)


def write_slowly(log, *arguments):
    if disk_hangs.is_set():
        disk_hangs.clear()
        time.sleep(SLOW_S)
    return write(log, *arguments)


if __name__ == "__main__":
    RoomsMachine.decide, LmdbLog.write = decide_slowly, write_slowly
    sys.argv = ["aulario", *sys.argv[sys.argv.index("ops.cli") + 1 :]]
    cli.main()
