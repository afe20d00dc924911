"""A faculty's listener for programs, on real sockets, when a key is revoked during a request."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.unit.nodes.rooms.faculty.faculty_harness import FacultyHarness


@pytest.fixture
def harness(tmp_path: Path) -> Iterator[FacultyHarness]:
    harness = FacultyHarness(tmp_path)
    yield harness
    harness.close()


def test_queued_request_of_a_revoked_key_is_not_executed(harness: FacultyHarness) -> None:
    harness.ask()
    harness.revoke()
    harness.turn()
    assert harness.shell.core.in_flight == 0
    assert harness.revoked_count() == 1


def test_reply_to_a_revoked_key_is_not_sent(harness: FacultyHarness) -> None:
    peer = harness.ask()
    harness.turn()
    assert harness.shell.core.in_flight == 1
    harness.revoke()
    harness.turn(later_us=3_600_000_000)
    assert harness.shell.core.in_flight == 0
    assert harness.revoked_count() == 1
    assert not peer.poll(100)
