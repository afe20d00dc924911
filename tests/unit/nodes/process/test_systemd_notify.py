"""Services tell systemd how they are."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from es.replication.clock_reading import ClockReading
from nodes.process import systemd_notify
from nodes.process.systemd_notify import Watchdog, notify


@pytest.fixture
def systemd(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[socket.socket]:
    monkeypatch.setattr(systemd_notify, "SOCKET", str(tmp_path / "notify"))
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as bound:
        bound.bind(str(tmp_path / "notify"))
        bound.settimeout(5)
        yield bound


def test_what_is_told_arrives(systemd: socket.socket) -> None:
    notify(READY=1, STATUS="waits")
    assert systemd.recv(100) == b"READY=1\nSTATUS=waits"


def test_a_process_that_turns_says_so_twice_in_each_interval(
    systemd: socket.socket, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(systemd_notify, "WATCHDOG_US", 30_000_000)
    watchdog = Watchdog()
    for second in range(1, 32):
        watchdog.on_turn(ClockReading(second * 1_000_000, 0))
    systemd.setblocking(False)
    assert [systemd.recv(100) for _ in range(3)] == [b"WATCHDOG=1"] * 3
    with pytest.raises(BlockingIOError):
        systemd.recv(100)


def test_without_systemd_nothing_happens() -> None:
    notify(READY=1)
