"""Sockets follow host names without letting a name server block them. Each scenario runs in private namespaces."""

import os
import socket
import subprocess
import sys
from contextlib import closing, suppress
from pathlib import Path

import pytest
import zmq

from nodes.process import host_names
from nodes.process.loop import Loop
from nodes.rooms import principals
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from nodes.transport.exit_detector import ExitDetector
from nodes.transport.reconnect_watchdog import Reconnector
from tests.process.running_cluster import wait_for
from tests.unit.ops.command import REPOSITORY
from tests.waiting import WITHIN_S

HOSTS = Path("/etc/hosts")


class Process:
    """The event loop and the outgoing sockets of a process."""

    def __init__(self):
        self.context, self.loop, self.exits = sockets.context(), Loop(), []
        self.reconnector = Reconnector(self.loop, self.context)

    def listen(self, address):
        return sockets.bind_request_router(self.context, f"tcp://{address}:5555", OPEN)

    def connect(self, host):
        dealer = sockets.connect_request_dealer(self.context, f"tcp://{host}:5555", principals.server("a"), OPEN)
        self.reconnector.watch_socket(dealer, ExitDetector(self.exits.append, lambda: None))
        return dealer

    def deadline(self):
        return 0

    def on_turn(self, now):
        self.reconnector.tick(now)

    def run_until(self, condition, what):
        wait_for(lambda: self.loop.turn(self) or condition(), what)

    def deliver(self, dealer, router):
        def has_arrived():
            with suppress(zmq.Again):
                dealer.send(b"hello")
            return router.poll(0)

        self.run_until(has_arrived, "a message arrives")


def name_appears_moves_and_disappears(process):
    dealer = process.connect("peer.test")
    process.run_until(lambda: host_names.unresolved_names() == {"peer.test": None}, "the name is reported")
    process.run_until(lambda: process.reconnector.failing_since_us(dealer), "the peer counts as unreachable")
    for address in ("127.0.0.2", "127.0.0.3"):
        HOSTS.write_text(f"{address} peer.test\n")
        with closing(process.listen(address)) as router:
            process.deliver(dealer, router)
            assert host_names.unresolved_names() == {}
    HOSTS.write_text("")
    process.run_until(lambda: host_names.unresolved_names() == {"peer.test": "127.0.0.3"}, "the name is reported")
    process.deliver(process.connect("peer.test"), process.listen("127.0.0.3"))


def silent_name_server_delays_neither_messages_nor_exit_detection(process):
    HOSTS.write_text("127.0.0.2 peer.test\n")
    with socket.socket(type=socket.SOCK_DGRAM) as name_server:
        name_server.bind(("127.0.0.1", 53))
        process.connect("other.test")
        name_server.recv(512)  # the look-up now waits for longer than this test may take
        router, dealer = process.listen("peer.test"), process.connect("peer.test")
        process.deliver(dealer, router)
        HOSTS.write_text("")
        router.close(linger=0)
        process.run_until(lambda: process.exits, "the exit is detected")
        assert "other.test" not in host_names.unresolved_names(), "its look-up must still be in progress"


@pytest.mark.slow
@pytest.mark.parametrize(
    "scenario", [name_appears_moves_and_disappears, silent_name_server_delays_neither_messages_nor_exit_detection]
)
def test_host_names(scenario, tmp_path):
    if subprocess.run(["sh", "-c", "unshare --net --mount ip link"], capture_output=True, check=False).returncode:
        pytest.skip("needs root and iproute2")
    files = {
        "hosts": "",
        "nsswitch.conf": "hosts: files dns\n",
        "resolv.conf": "nameserver 127.0.0.1\noptions timeout:30 attempts:5\n",
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    mounts = [f'mount --bind "$0/{name}" /etc/{name}' for name in files]
    script = " && ".join(["ip link set lo up", *mounts, 'exec "$@"'])
    python = sys.executable, "-m", "tests.unit.transport.test_host_names", scenario.__name__, tmp_path
    command = ["unshare", "--net", "--mount", "sh", "-c", script, tmp_path, *python]
    subprocess.run(command, cwd=REPOSITORY, timeout=WITHIN_S, check=True)


if __name__ == "__main__":
    assert HOSTS.samefile(Path(sys.argv[2], "hosts")), "the machine's own file must not be changed"
    host_names.REFRESH_S = 0.05
    running_process = Process()
    globals()[sys.argv[1]](running_process)
    os._exit(0)  # without closing the sockets
