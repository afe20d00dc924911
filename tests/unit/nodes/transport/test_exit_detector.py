"""Only an established connection that closes and is then refused shows that the peer has exited."""

import pytest
import zmq

from es.replication.clock_reading import ClockReading
from nodes.transport.exit_detector import ExitDetector

ACCEPTED = [zmq.EVENT_CONNECT_DELAYED, zmq.EVENT_CONNECTED]
ESTABLISHED = [*ACCEPTED, zmq.EVENT_HANDSHAKE_SUCCEEDED]
CLOSED = [zmq.EVENT_DISCONNECTED, zmq.EVENT_CONNECT_RETRIED]
FAILED = [zmq.EVENT_CONNECT_DELAYED, zmq.EVENT_CLOSED, zmq.EVENT_CONNECT_RETRIED]

CASES = {
    "exit": ({0: ESTABLISHED, 5: CLOSED, 15: FAILED, 35: FAILED}, ["connected", 5_000]),
    "port closes last": ({0: ESTABLISHED, 5: CLOSED, 15: ACCEPTED + CLOSED, 25: FAILED}, ["connected", 5_000]),
    "handshake before monitoring": ({5: CLOSED, 15: FAILED}, [5_000]),
    "reset": ({5: CLOSED, 15: ESTABLISHED}, ["connected"]),
    "timeout": ({5: CLOSED, 515: FAILED}, []),
    "never established": ({0: ACCEPTED, 5: CLOSED, 15: FAILED}, []),
    "already back": ({5: CLOSED + FAILED + ESTABLISHED}, ["connected"]),
}


@pytest.mark.parametrize(("events_by_ms", "expected"), CASES.values(), ids=CASES)
def test_exit_is_reported_once_with_the_time_of_the_close(events_by_ms, expected):
    reports = []
    detector = ExitDetector(reports.append, lambda: reports.append("connected"))
    for at_ms, events in events_by_ms.items():
        detector.on_events(events, ClockReading(at_ms * 1_000, 0))
    assert reports == expected
