"""Reserve file descriptors for the process's own files, however many peers connect.

A thread outside our control accepts connections until the soft descriptor limit is reached. We keep the soft limit
below the hard limit, so that code that runs out of descriptors while opening one of our files can raise it temporarily.
"""

import errno
import os
import resource
from collections.abc import Callable
from threading import Lock
from typing import Final

RESERVED: Final = 256
"""Number of descriptors kept between the soft limit and the hard limit."""

DESCRIPTORS_MAX: Final = 1 << 20
"""Cap on the descriptor limit, even if the host allows more."""


_limit_lock = Lock()


def reserve_descriptors() -> int:
    """Set the soft file descriptor limit to the host's maximum minus `RESERVED`.

    Return the number of descriptors available outside the reserve. It is below 1 if the host allows no more than the
    reserve.
    """
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    available_count = available_descriptors()
    resource.setrlimit(resource.RLIMIT_NOFILE, (max(available_count, 1), hard_limit))
    return available_count


def available_descriptors() -> int:
    """Return what `reserve_descriptors` would return, without changing the limit."""
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    return (DESCRIPTORS_MAX if hard_limit == resource.RLIM_INFINITY else min(hard_limit, DESCRIPTORS_MAX)) - RESERVED


def call_with_spare_descriptors[T](act: Callable[[], T]) -> T:
    """Call `act` and return its result. If it runs out of file descriptors, retry with the soft limit raised."""
    try:
        return act()
    except OSError as error:
        if error.errno != errno.EMFILE:
            raise
    with _limit_lock:
        soft_limit, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
        raised_limit = (
            soft_limit + RESERVED if hard_limit == resource.RLIM_INFINITY else min(soft_limit + RESERVED, hard_limit)
        )
        resource.setrlimit(resource.RLIMIT_NOFILE, (raised_limit, hard_limit))
        try:
            return act()
        finally:
            resource.setrlimit(resource.RLIMIT_NOFILE, (soft_limit, hard_limit))


def open_with_spare_descriptor(path: str | os.PathLike[str], flags: int, mode: int = 0o666) -> int:
    """Open a file like `os.open`, using a reserved file descriptor if no other is free."""
    return call_with_spare_descriptors(lambda: os.open(path, flags, mode))
