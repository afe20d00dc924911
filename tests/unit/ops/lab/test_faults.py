"""Detecting that a process has exited."""

import socket
import subprocess
import sys
from pathlib import Path

from ops.lab.drills.faults import is_process_alive
from tests.process.running_cluster import wait_for

EXIT_MAIN_THREAD = """
import ctypes, socket, sys, threading
listener = socket.create_server(("127.0.0.1", 0))
print(listener.getsockname()[1], flush=True)
threading.Thread(target=sys.stdin.read).start()
ctypes.CDLL(None).pthread_exit(None)
"""


def test_process_is_alive_until_its_last_thread_has_released_its_port():
    command = [sys.executable, "-c", EXIT_MAIN_THREAD]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            address = "127.0.0.1", int(process.stdout.readline())
            status = Path(f"/proc/{process.pid}/status")
            wait_for(lambda: "zombie" in status.read_text(), "the exit of the main thread")
            assert is_process_alive(process.pid)
        finally:
            process.kill()
        wait_for(lambda: not is_process_alive(process.pid), "the exit of the other thread")
        socket.create_server(address).close()
    assert not is_process_alive(process.pid)
