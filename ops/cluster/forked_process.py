"""Start an `aulario` process by forking without exec.

The child inherits the loaded modules. Importing them again would take longer than the rest of its startup.
"""

import ctypes
import gc
import os
import signal
import sys
import traceback
from collections.abc import Mapping, Sequence
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from typing import Final, NoReturn

from nodes.process.forked_child import close_descriptors_from
from nodes.process.interrupts import SIGNALS

ENTRY_MODULE: Final = "ops.cli"
"""The module that every process runs, whether it is forked or started with `python -m`."""

_ADDRESS_FIELDS: Final = slice(45, 49)
"""The fields of /proc/PID/stat with the addresses of the command line and environment, counted from the state field."""


def is_safe_to_fork() -> bool:
    """Return whether this process is single-threaded and so safe to fork.

    A forked child would inherit the locks of other threads, but not the threads that release them.
    """
    return len(os.listdir("/proc/self/task")) == 1


def run_cli_in_forked_child(command: Sequence[str], arguments: Sequence[str], environ: Mapping[str, str]) -> NoReturn:
    """Run `aulario` with `arguments` in a newly forked child, as if it had been started by `command`."""
    exit_code = 1
    try:
        gc.freeze()  # collecting an inherited file object could close a new file that reuses its descriptor
        close_descriptors_from(3)
        os.environ.clear()
        os.environ.update(environ)
        _set_process_title(command)
        for number in SIGNALS:
            if signal.getsignal(number) != signal.SIG_IGN:
                signal.signal(number, signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL)
        import_module(ENTRY_MODULE).main(arguments)
    except SystemExit as end:
        exit_code = end.code if isinstance(end.code, int) else 1
    except BaseException:  # noqa: BLE001 - mimic the interpreter's handling of uncaught exceptions
        traceback.print_exc()
    finally:
        with suppress(OSError):
            sys.stderr.flush()
        os._exit(exit_code)


def _set_process_title(command: Sequence[str]) -> None:
    """Set the command line that `ps` shows.

    This overwrites the original command line and the environment block after it. That is safe because the environment
    is stored elsewhere once it has been modified.
    """
    Path("/proc/self/comm").write_text(Path(command[0]).name)
    fields = Path("/proc/self/stat").read_text().rpartition(")")[2].split()
    begin, end, _, environ_end = map(int, fields[_ADDRESS_FIELDS])
    line = " ".join(command).encode(errors="surrogateescape").ljust(end - begin, b"\0")
    ctypes.memmove(begin, line[: environ_end - begin - 1] + b"\0", min(len(line) + 1, environ_end - begin))
