"""Scratch directories and the reservation of ports."""

import os
import secrets
import socket
import subprocess
import sys

import pytest

from nodes.config.cluster import BASE_PORTS
from ops.lab import scratch_directory as scratch_directory_module
from ops.lab.check_results import UnsupportedHost
from ops.lab.scratch_directory import CLAIMS_KEPT, find_free_base_port, scratch_directory

RESERVE_PORTS = (
    "from ops.lab.scratch_directory import find_free_base_port; print(find_free_base_port(), flush=True); input()"
)


@pytest.mark.slow
def test_ports_reserved_by_another_process_are_not_reused(monkeypatch: pytest.MonkeyPatch) -> None:
    """The ports must be avoided although nothing listens on them yet."""
    with subprocess.Popen(
        [sys.executable, "-c", RESERVE_PORTS], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as other_process:
        assert other_process.stdout is not None
        other_base_port, own_base_port = int(other_process.stdout.readline()), find_free_base_port()
        monkeypatch.setattr(scratch_directory_module, "BASE_PORTS_TRIED", range(other_base_port, other_base_port + 1))
        assert find_free_base_port() == other_base_port, "there is no other"
        monkeypatch.setattr(scratch_directory_module, "BASE_PORTS_TRIED", (other_base_port, own_base_port))
        assert {find_free_base_port() for _ in range(10)} == {own_base_port}


def test_scratch_directory_is_removed_unless_marked_as_kept() -> None:
    with scratch_directory("test") as removed_scratch:
        (removed_scratch.path / "log").touch()
    with scratch_directory("test") as kept_scratch:
        kept_scratch.is_kept = True
    assert (removed_scratch.path.exists(), kept_scratch.path.exists()) == (False, True)
    kept_scratch.path.rmdir()


@pytest.mark.parametrize(
    ("error_type", "is_kept"), [(OSError, True), (UnsupportedHost, False), (KeyboardInterrupt, False)]
)
def test_scratch_directory_is_kept_after_an_unexpected_error(
    error_type: type[BaseException], is_kept: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(error_type), scratch_directory("test") as scratch:
        raise error_type("it went wrong")
    assert scratch.path.exists() == is_kept
    assert (str(scratch.path) in capsys.readouterr().err) == is_kept
    if is_kept:
        scratch.path.rmdir()


def test_port_search_skips_a_port_block_reserved_by_another_process(monkeypatch: pytest.MonkeyPatch) -> None:
    own_base_port, other_base_port = find_free_base_port(2 * BASE_PORTS), 40_000 + os.getpid() % 20_000
    probed = []
    monkeypatch.setattr(scratch_directory_module, "_is_port_free", lambda port: probed.append(port) or True)
    monkeypatch.setattr(scratch_directory_module, "BASE_PORTS_TRIED", (other_base_port - BASE_PORTS, own_base_port))
    monkeypatch.setattr(secrets, "randbelow", lambda _: 0)
    with socket.socket(socket.AF_UNIX) as claim:
        claim.bind(f"\0aulario-ports-{other_base_port}")
        assert find_free_base_port(BASE_PORTS + 1) == own_base_port
    assert other_base_port not in probed


def is_reserved(base_port: int) -> bool:
    with socket.socket(socket.AF_UNIX) as probe:
        try:
            probe.bind(f"\0aulario-ports-{base_port}")
        except OSError:
            return True
    return False


def test_ports_stay_reserved_while_a_server_listens_on_one(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise another process could take them while the server restarts."""
    own_blocks = range(12_000, 20_000, BASE_PORTS)

    def reserve(index: int) -> int:
        monkeypatch.setattr(scratch_directory_module, "BASE_PORTS_TRIED", own_blocks[index:])
        return find_free_base_port()

    monkeypatch.setattr(secrets, "randbelow", lambda _: 0)
    used_base_port, unused_base_port = reserve(0), reserve(2)
    with socket.create_server(("127.0.0.1", used_base_port + 7)):
        for count in range(2, 2 + CLAIMS_KEPT):
            reserve(2 * count)
    assert (is_reserved(used_base_port), is_reserved(unused_base_port)) == (True, False)
