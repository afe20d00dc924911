"""Prepare a forked child that computes a result from its copy of the parent's memory."""

import gc
import os
import signal
from contextlib import suppress
from pathlib import Path

from nodes.process.parent_death import die_with_parent


def detach_from_parent(parent_pid: int, keep: int | None = None) -> None:
    """Release what the child inherited, except standard output, standard error and the descriptor `keep`."""
    gc.disable()  # a collection would copy every page, and could finalize the parent's objects
    signal.set_wakeup_fd(-1)
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, signal.SIG_DFL)
    if keep is None:
        with suppress(OSError):
            os.close(0)  # frees a descriptor for the listing
    else:
        os.closerange(3, keep)
    # Inherited descriptors would keep ports, connections and the data directory's lock open.
    close_descriptors_from(3 if keep is None else keep + 1)
    die_with_parent(parent_pid)
    with suppress(OSError):
        Path("/proc/self/oom_score_adj").write_bytes(b"1000")  # if memory runs out, kill the child, not the parent


def close_descriptors_from(lowest: int) -> None:
    """Close the open descriptors from `lowest` up. Some builds of Python make a system call for each possible one."""
    os.closerange(lowest, max(map(int, os.listdir("/proc/self/fd"))) + 1)
