"""Hash a server's live state in a forked child, so that the event loop pauses only for the fork (replication rule R9).

The child has a copy-on-write image of the state and none of the server's other threads. Those threads may have held
locks during the fork, so the child never logs, uses ZeroMQ or LMDB, or runs finalizers.
"""

import mmap
import os
import signal
import time
from collections.abc import Callable
from hashlib import sha256
from typing import Final, NoReturn

from es.codec import HASH_BYTES
from es.log.snapshot import Projection, encode_state
from es.process_priority import use_idle_priority
from nodes.process.forked_child import detach_from_parent

EXIT_WITHIN_S: Final = 0.5

CONFIRMED_WITHIN_S: Final = 20.0
"""How long the child waits for its digest to be confirmed. Peers hash at the lowest priority too."""

# The layout of the shared memory: two flags, the digest, and an error message.
_IS_HASHED: Final = 0
_IS_CONFIRMED: Final = 1
_DIGEST: Final = slice(2, 2 + HASH_BYTES)
_SHARED_BYTES: Final = 512

_RAISED: Final = 2
"""The child's exit status if the shared memory holds an error message."""


class DigestFailed(Exception):
    """The child process ended without computing a digest."""


class DigestProcess:
    """A child process that hashes `state` as it is when this object is created. Raises OSError if the fork fails.

    With `on_confirmed`, the child then waits for `mark_digest_confirmed`, and calls that function with the bytes that
    it hashed.
    """

    def __init__(self, state: Projection, on_confirmed: Callable[[bytes], None] | None = None) -> None:
        self.seq = state.seq
        self._awaits_confirmation = on_confirmed is not None
        self._exit_status: int | None = None
        self._shared_memory = mmap.mmap(-1, _SHARED_BYTES)  # unlike a pipe, this works when no descriptor is free
        server_pid = os.getpid()
        self.pid = os.fork()
        if self.pid == 0:
            _run_child(state, self._shared_memory, server_pid, on_confirmed)

    def poll(self) -> bytes | None:
        """Return the digest, or None while the child is computing it. Raises DigestFailed."""
        has_exited = self.exit_status() is not None
        # A child that only hashes is reaped here. The snapshot manager reaps one that also writes snapshots.
        if self._shared_memory[_IS_HASHED] and (has_exited or self._awaits_confirmation):
            return self._shared_memory[_DIGEST]
        if has_exited:
            raise DigestFailed(self.failure())
        return None

    def mark_digest_confirmed(self) -> None:
        """Tell the child that its state is committed and that a peer has computed the same digest."""
        self._shared_memory[_IS_CONFIRMED] = 1

    def exit_status(self) -> int | None:
        """Return the child's exit status, the negated number of the signal that killed it, or None if it is running."""
        if self._exit_status is None:
            pid, status = os.waitpid(self.pid, os.WNOHANG)
            if pid:
                self._exit_status = os.waitstatus_to_exitcode(status)
        return self._exit_status

    def failure(self) -> str:
        """Return the reason why the child has exited with an error."""
        status = self._exit_status or 0
        if status == _RAISED:
            return self._shared_memory[_DIGEST.stop :].rstrip(b"\0").decode(errors="replace")
        ending = f"was killed by signal {-status}" if status < 0 else f"exited with status {status}"
        return f"the hashing process {ending}"

    def kill(self) -> None:
        """Kill the child without waiting for it. Call `poll` or `close` later to reap it."""
        if self._exit_status is None:
            os.kill(self.pid, signal.SIGKILL)

    def close(self) -> None:
        """Kill the child and wait briefly for it to exit.

        The wait is limited because, on a busy machine, the child may not be scheduled for a long time.
        """
        self.kill()
        deadline_s = time.monotonic() + EXIT_WITHIN_S
        while self.exit_status() is None and time.monotonic() < deadline_s:
            time.sleep(0.005)


def _run_child(
    state: Projection, shared: mmap.mmap, server_pid: int, on_confirmed: Callable[[bytes], None] | None
) -> NoReturn:
    status = 1
    try:
        detach_from_parent(server_pid)
        use_idle_priority()  # only now, because the child may then wait a long time for a processor
        encoded_state = encode_state(state)
        shared[_DIGEST] = sha256(encoded_state).digest()
        shared[_IS_HASHED] = 1
        if on_confirmed is not None:
            _await_confirmation(shared)
            on_confirmed(encoded_state)
        status = 0
    except Exception as error:  # noqa: BLE001 - this runs application code; the server logs the message
        shared.seek(_DIGEST.stop)
        shared.write(str(error).encode(errors="replace")[: _SHARED_BYTES - _DIGEST.stop])
        status = _RAISED
    finally:
        os._exit(status)


def _await_confirmation(shared: mmap.mmap) -> None:
    deadline_s = time.monotonic() + CONFIRMED_WITHIN_S
    while not shared[_IS_CONFIRMED]:
        if time.monotonic() > deadline_s:
            raise TimeoutError("no other server has confirmed the state digest")
        time.sleep(0.05)  # the parent confirms through shared memory, which cannot wake this process
