"""Detect that the process which created a temporary resource has exited."""

from ops.lab.drills.faults import is_process_alive


def is_gone(pid: str) -> bool:
    return not is_process_alive(int(pid))
