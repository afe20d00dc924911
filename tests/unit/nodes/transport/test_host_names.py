"""Sockets follow host names without letting a name server block them. Each scenario runs in private namespaces."""

import os
import socket
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import asdict, replace
from pathlib import Path

import pytest
import zmq

import aulario
from nodes.process import host_names
from nodes.process.loop import Loop
from nodes.rooms import principals
from nodes.rooms.clients.position import ask_position
from nodes.transport import sockets
from nodes.transport.curve import OPEN
from nodes.transport.exit_detector import ExitDetector
from nodes.transport.reconnect_watchdog import Reconnector
from ops.services.logged_settings import fetch_logged_settings
from tests.api.client import Api
from tests.process.running_cluster import wait_for
from tests.unit.ops.command import REPOSITORY
from tests.waiting import WITHIN_S
from tests.web.in_process import in_process_cluster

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


def with_host_name(server, host):
    endpoints = {
        name: value.replace("127.0.0.1", host) for name, value in asdict(server).items() if "://" in str(value)
    }
    return replace(server, **endpoints)


def clients_do_not_wait_for_the_name_of_a_lost_machine(_process):
    host_names.FIRST_LOOKUP_S = 10 * WITHIN_S
    with socket.socket(type=socket.SOCK_DGRAM) as name_server, in_process_cluster(Path(sys.argv[2], "c")) as cluster:
        name_server.bind(("127.0.0.1", 53))
        api, servers = Api(cluster), cluster.config.servers
        lost = replace(with_host_name(servers[0], "lost.test"), name="lost", data=Path(sys.argv[2]))
        config = replace(cluster.config, servers=(lost, *servers))
        assert ask_position(config, time.monotonic() + WITHIN_S).seq > 0
        assert fetch_logged_settings(config).is_known
        aulario.connect(["https://lost.test", api.url], token=api.reader).close()
        assert host_names.is_lookup_pending("lost.test")


def timeout_does_not_run_during_the_lookup_of_the_primary(_process):
    host_names.FIRST_LOOKUP_S, timeout_s = WITHIN_S, 3
    with socket.socket(type=socket.SOCK_DGRAM) as name_server, in_process_cluster(Path(sys.argv[2], "c")) as cluster:
        name_server.bind(("127.0.0.1", 53))
        servers = tuple(with_host_name(server, "slow.test") for server in cluster.config.servers)
        config = replace(cluster.config, servers=servers)
        with ThreadPoolExecutor() as pool:
            position = pool.submit(ask_position, config, time.monotonic() + timeout_s)
            settings = pool.submit(fetch_logged_settings, config)
            query, client = name_server.recvfrom(512)
            time.sleep(timeout_s + 1)  # the name server is slow
            header = query[:2] + bytes.fromhex("8180 0001 0001 0000 0000")
            address_record = bytes.fromhex("c00c 0001 0001 0000003c 0004") + socket.inet_aton("127.0.0.1")
            name_server.sendto(header + query[12:] + address_record, client)
        assert position.result().seq > 0 and settings.result().is_known


@pytest.mark.slow
@pytest.mark.parametrize(
    "scenario",
    [
        name_appears_moves_and_disappears,
        silent_name_server_delays_neither_messages_nor_exit_detection,
        clients_do_not_wait_for_the_name_of_a_lost_machine,
        timeout_does_not_run_during_the_lookup_of_the_primary,
    ],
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
    python = sys.executable, "-m", "tests.unit.nodes.transport.test_host_names", scenario.__name__, tmp_path
    command = ["unshare", "--net", "--mount", "sh", "-c", script, tmp_path, *python]
    subprocess.run(command, cwd=REPOSITORY, timeout=WITHIN_S, check=True)


if __name__ == "__main__":
    assert HOSTS.samefile(Path(sys.argv[2], "hosts")), "the machine's own file must not be changed"
    host_names.REFRESH_S = 0.05
    running_process = Process()
    globals()[sys.argv[1]](running_process)
    os._exit(0)  # without closing the sockets
