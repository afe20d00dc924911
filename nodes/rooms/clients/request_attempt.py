"""Send a program's request to its faculty once, on a new connection, and wait for the reply."""

from typing import Final, NamedTuple

import zmq

from nodes.keys.principals import Principal
from nodes.process.interrupts import interruptible
from nodes.process.loop import read_clock
from nodes.rooms.clients.auth_monitor import REFUSED_US, AuthMonitor
from nodes.transport import sockets
from nodes.transport.sockets import Context, SocketSecurity

_LAST_TRY_US: Final = 250_000
"""The last part of the time to connect. It is timed separately, so that a pause of this process cannot use it up."""


class AttemptResult(NamedTuple):
    """The outcome of one attempt.

    answer       the reply, or None if none arrived in time
    ended_us     when the attempt ended, in µs since boot
    was_let_in   the handshake succeeded, so the request may have been delivered
    is_refused   the faculty rejected the client's key
    was_there    a process was listening at the address
    """

    answer: bytes | None
    ended_us: int
    was_let_in: bool
    is_refused: bool
    was_there: bool = True


def send_once(
    faculty: Principal,
    endpoint: str,
    payload: bytes,
    until_us: int,
    context: Context,
    security: SocketSecurity,
    there_by_us: int | None = None,
) -> AttemptResult:
    """Send `payload` once and wait for the reply until `until_us` (in µs since boot).

    Give up at `there_by_us` if nothing is listening by then. Also give up early if the faculty disconnects or rejects
    the key. Each attempt uses a new socket, because a REQ socket cannot resend an unanswered request.
    """
    socket, events = sockets.connect_monitored_req(context, endpoint, faculty, security)
    monitor = AuthMonitor(events)
    answer = None
    rejection_deadline_us = read_clock().boot_us + REFUSED_US
    last_try_end_us = None
    poller = zmq.Poller()
    poller.register(socket, zmq.POLLIN)
    poller.register(events, zmq.POLLIN)
    try:
        socket.send(payload, zmq.NOBLOCK)
        while answer is None:
            deadline_us = until_us
            now_us = read_clock().boot_us
            if monitor.is_refused:
                deadline_us = min(until_us, rejection_deadline_us)
            elif there_by_us is not None and not monitor.was_there:
                if last_try_end_us is None and now_us >= there_by_us - _LAST_TRY_US:
                    last_try_end_us = now_us + _LAST_TRY_US
                deadline_us = min(until_us, last_try_end_us or there_by_us - _LAST_TRY_US)
            remaining_ms = -(-(deadline_us - now_us) // 1_000)
            with interruptible():
                ready_sockets = dict(poller.poll(max(remaining_ms, 0)))
            monitor.read_connection_events()
            if socket in ready_sockets:
                answer = socket.recv(zmq.NOBLOCK)
            elif remaining_ms <= 0 or monitor.was_cut_off:
                break
        ended_us = read_clock().boot_us
    finally:
        socket.close()
        monitor.close()
    return AttemptResult(answer, ended_us, monitor.was_let_in, monitor.is_refused, monitor.was_there)
