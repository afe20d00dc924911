"""A three-member etcd with its default timing, as a baseline for failover."""

import json
import subprocess
from contextlib import ExitStack, closing
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any, Final

from ops.lab.scratch_directory import find_free_base_port
from tests.process.running_cluster import wait_for

MEMBERS: Final = range(3)
PUT_TIMEOUT_S: Final = 0.05
"""A write that was forwarded to a dead leader fails only after seven seconds, so the client retries much sooner."""


class EtcdCluster:
    """Runs until `stack` is closed. Its client writes through a follower."""

    name = "etcd"

    def __init__(self, directory: Path, stack: ExitStack) -> None:
        self._directory, self._stack = directory, stack
        self._base_port = find_free_base_port()
        self._processes = {member: self._start(member) for member in MEMBERS}
        self._leader = 0
        self.clients = {"API": self._put}

    def wait_for_primary(self) -> int:
        """Wait until all members have the same leader, and return its process id."""
        wait_for(self._find_leader, "a leader of etcd")
        return self._processes[self._leader].pid

    def restart_primary(self) -> None:
        self._processes[self._leader].wait()
        self._processes[self._leader] = self._start(self._leader)

    def _find_leader(self) -> bool:
        statuses = [self._post(member, "maintenance/status", {}, timeout_s=1) for member in MEMBERS]
        if not all(statuses):
            return False
        leaders = {status.get("leader") for status in statuses}
        for member, status in enumerate(statuses):
            if leaders == {status["header"]["member_id"]}:
                self._leader = member
                return True
        return False

    def _put(self) -> None:
        follower = (self._leader + 1) % len(MEMBERS)
        for _ in range(1_000):
            if self._post(follower, "kv/put", {"key": "cm9vbQ==", "value": "MQ=="}, PUT_TIMEOUT_S):
                return
        raise TimeoutError("etcd accepted no write")

    def _post(self, member: int, path: str, body: object, timeout_s: float) -> Any:
        with closing(HTTPConnection("127.0.0.1", self._base_port + member, timeout=timeout_s)) as connection:
            try:
                connection.request("POST", f"/v3/{path}", json.dumps(body).encode())
                response = connection.getresponse()
                return json.load(response) if response.status == 200 else None
            except OSError, HTTPException:
                return None

    def _start(self, member: int) -> subprocess.Popen[bytes]:
        client_url = f"http://127.0.0.1:{self._base_port + member}"
        peer_urls = [f"http://127.0.0.1:{self._base_port + len(MEMBERS) + peer}" for peer in MEMBERS]
        command = [
            "etcd",
            f"--name=m{member}",
            f"--data-dir={self._directory / str(member)}",
            f"--listen-client-urls={client_url}",
            f"--advertise-client-urls={client_url}",
            f"--listen-peer-urls={peer_urls[member]}",
            f"--initial-advertise-peer-urls={peer_urls[member]}",
            "--initial-cluster=" + ",".join(f"m{peer}={url}" for peer, url in enumerate(peer_urls)),
        ]
        process = self._stack.enter_context(subprocess.Popen(command, stderr=subprocess.DEVNULL))
        self._stack.callback(process.kill)
        return process
