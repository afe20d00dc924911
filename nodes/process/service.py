"""What a process does differently as a service. It survives SIGHUP, and gives its log lines a priority."""

import os
import signal
from typing import Final

_SYSLOG_PRIORITIES: Final = {"critical": 2, "error": 3, "warning": 4, "info": 6, "debug": 7}


def ignore_hangup_without_terminal() -> None:
    """Ignore SIGHUP, unless it may mean that a terminal was closed. Administrators send it to reload a service."""
    try:
        os.close(os.open("/dev/tty", os.O_RDONLY | os.O_NONBLOCK))
    except OSError:
        signal.signal(signal.SIGHUP, signal.SIG_IGN)


def is_journal(descriptor: int) -> bool:
    """Return whether a file descriptor is connected to the systemd journal."""
    if "JOURNAL_STREAM" not in os.environ:
        return False
    try:
        status = os.fstat(descriptor)
    except OSError:
        return False
    return os.environ["JOURNAL_STREAM"] == f"{status.st_dev}:{status.st_ino}"


def with_priority(level: str, text: str) -> str:
    """If stderr is the journal, prefix each line with the priority of a log level; see sd-daemon(3)."""
    if not is_journal(2):
        return text
    return "\n".join(f"<{_SYSLOG_PRIORITIES[level]}>{line}" for line in text.split("\n"))
