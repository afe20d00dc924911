"""Lower the priority of a web interface's long computations.

The interface itself keeps the normal priority, because it answers 503 unless it confirms its reads in time.
"""

import os
from contextlib import suppress
from typing import Final

NICENESS: Final = 10


def lower_priority(pid: int) -> None:
    with suppress(OSError):  # the process has exited, or its priority is even lower
        os.setpriority(os.PRIO_PROCESS, pid, NICENESS)
