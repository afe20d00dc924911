"""The end of a server's turn."""

import select

import pytest

from nodes.process.loop import read_clock
from tests.unit.nodes.running_process import running as running


@pytest.mark.parametrize("running", ["server"], indirect=True)
def test_r9_a_write_that_ends_during_a_long_turn_is_no_stalled_disk(running):
    server, now = running.shell, read_clock()
    node = server.replica.node
    node.persist(now.boot_us)
    server.on_turn(now)
    assert select.select([server._log_writer.ready_fd], [], [], 60)[0]

    later = now._replace(boot_us=now.boot_us + 2 * node.timing.stall_us)
    assert node.is_disk_stalled(later.boot_us)
    server.on_turn(later)
    assert server.replica.may_send_heartbeats(later)
