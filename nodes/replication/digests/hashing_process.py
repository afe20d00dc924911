"""Hash a server's live state in a forked child, so that the event loop pauses only for the fork (replication rule R9).

The child has a copy-on-write image of the state and none of the server's other threads. Those threads may have held
locks during the fork, so the child never logs, uses ZeroMQ or LMDB, or runs finalizers.
"""

from __future__ import annotations

import mmap
import os
import signal
import time
from typing import Final, NoReturn

from es.codec import HASH_BYTES
from es.log.snapshot import Projection, state_digest
from es.process_priority import use_idle_priority
from nodes.process.forked_child import detach_from

RESULT_BYTES: Final = 512
"""Size of the shared memory in which the child returns the digest or an error message."""

EXIT_WITHIN_S: Final = 0.5

_RAISED: Final = 2
"""The child's exit status if the shared memory holds an error message."""


class DigestFailed(Exception):
    """The child process ended without computing a digest."""


class DigestProcess:
    """A child process that hashes `state` as it is when this object is created. Raises OSError if the fork fails."""

    def __init__(self, state: Projection) -> None:
        self._result = mmap.mmap(-1, RESULT_BYTES)  # unlike a pipe, this works when no descriptor is free
        server_pid = os.getpid()
        self.pid = os.fork()
        if self.pid == 0:
            _run_child(state, self._result, server_pid)

    def poll(self) -> bytes | None:
        """Return the digest, or None while the child is running. Raises DigestFailed.

        Do not use this object again once the call has returned a digest or raised.
        """
        pid, status = os.waitpid(self.pid, os.WNOHANG)
        if pid == 0:
            return None
        code = os.waitstatus_to_exitcode(status)
        with self._result as result:
            if code == 0:
                return result[:HASH_BYTES]
            if code == _RAISED:
                raise DigestFailed(result[:].rstrip(b"\0").decode(errors="replace"))
        ending = f"was killed by signal {-code}" if code < 0 else f"exited with status {code}"
        raise DigestFailed(f"the hashing process {ending}")

    def kill(self) -> None:
        """Kill the child without waiting for it. Call `poll` or `close` later to reap it."""
        os.kill(self.pid, signal.SIGKILL)

    def close(self) -> None:
        """Kill the child and wait briefly for it to exit.

        The wait is limited because, on a busy machine, the child may not be scheduled for a long time.
        """
        self.kill()
        deadline_s = time.monotonic() + EXIT_WITHIN_S
        while os.waitpid(self.pid, os.WNOHANG)[0] == 0 and time.monotonic() < deadline_s:
            time.sleep(0.005)
        self._result.close()


def _run_child(state: Projection, result: mmap.mmap, server_pid: int) -> NoReturn:
    status = 1
    try:
        detach_from(server_pid)
        use_idle_priority()  # only now, because the child may then wait a long time for a processor
        result.write(state_digest(state))
        status = 0
    except Exception as error:  # noqa: BLE001 - `to_plain` is application code; the server logs the message
        result.write(f"{type(error).__name__}: {error}".encode(errors="replace")[:RESULT_BYTES])
        status = _RAISED
    finally:
        os._exit(status)
