"""A log that kills the process that reads it is reported as damaged."""

import os
import signal
from contextlib import closing

import pytest

from es.errors import LogDamaged
from ops.log.subprocess_reader import NowReading, SubprocessIterator


def test_crash_is_blamed_on_the_log_that_the_child_named_last(tmp_path):
    def read():
        yield NowReading(tmp_path / "server-a")
        yield NowReading(tmp_path / "server-b")
        yield "an event"
        signal.signal(signal.SIGBUS, signal.SIG_DFL)  # pytest's handler would print a traceback
        os.kill(os.getpid(), signal.SIGBUS)

    with closing(SubprocessIterator(tmp_path, read)) as items:
        assert next(items) == "an event"
        with pytest.raises(LogDamaged, match="server-b is damaged: the process that read it died of SIGBUS"):
            next(items)
