"""Status and watchdog notifications to systemd."""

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
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify_socket:
        notify_socket.bind(str(tmp_path / "notify"))
        notify_socket.settimeout(5)
        yield notify_socket


def test_notify_sends_its_fields_to_the_systemd_socket(systemd: socket.socket) -> None:
    notify(READY=1, STATUS="waits")
    assert systemd.recv(100) == b"READY=1\nSTATUS=waits"


def test_watchdog_is_notified_twice_per_interval(systemd: socket.socket, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(systemd_notify, "WATCHDOG_US", 30_000_000)
    watchdog = Watchdog()
    for second in range(1, 32):
        watchdog.on_turn(ClockReading(second * 1_000_000, 0))
    systemd.setblocking(False)
    assert [systemd.recv(100) for _ in range(3)] == [b"WATCHDOG=1"] * 3
    with pytest.raises(BlockingIOError):
        systemd.recv(100)


def test_notify_without_systemd_does_nothing() -> None:
    notify(READY=1)
