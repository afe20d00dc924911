"""Structured logging to stderr, or to a file with `--log-file`. Command output never goes to the log.

Each line is a JSON object with the fields ts, level and event, plus others such as node, role, epoch, seq and tx. On a
terminal and with `--log-text`, lines are formatted for human readers. In the systemd journal, they have a priority.
"""

import os
import sys
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from functools import partial
from importlib import import_module
from io import BufferedWriter, FileIO, TextIOWrapper
from pathlib import Path
from typing import Any, TextIO

lazy import structlog

from nodes.process.service import is_journal, with_priority

READING = "reading the log"
"""The progress event that a server logs periodically while it replays its log or copies it from a peer.

`aulario up` keeps waiting while these events appear.
"""

LEVELS: Mapping[str, int] = {"debug": 10, "info": 20, "warning": 30, "error": 40}


class _LogFile(FileIO):
    """A log file that drops lines it cannot write, so that a full disk does not stop the process."""

    def write(self, data: Any, /) -> int:
        """Write `data` and return the number of bytes written or dropped."""
        try:
            return super().write(data) or 0
        except OSError:
            return len(data)


def configure(*, level: str = "info", log_file: Path | None = None, as_text: bool = False, **bound: object) -> TextIO:
    """Set up logging and return the log stream. Call this once, at process start.

    The `bound` fields, such as node="a", are added to every JSON line; a terminal shows only one process. Raises
    OSError if the file cannot be opened for appending.
    """
    stream: TextIO = sys.stderr
    if log_file is not None:
        stream = TextIOWrapper(BufferedWriter(_LogFile(log_file, "a")), "utf-8", line_buffering=True)
    is_terminal = log_file is None and stream.isatty()
    _preload_structlog(is_terminal)
    renderer: Any = (
        structlog.dev.ConsoleRenderer(colors="NO_COLOR" not in os.environ, timestamp_key="ts")
        if is_terminal
        else structlog.processors.JSONRenderer(ensure_ascii=False, default=str)
    )
    if as_text and not is_terminal:
        renderer = _render_text
    if log_file is None and is_journal(2):
        renderer = partial(_render_for_journal, renderer)
    processors: list[Any] = [
        structlog.contextvars.merge_contextvars,
        add_log_node,
        structlog.processors.add_log_level,
    ]
    if is_terminal:
        processors.append(structlog.processors.TimeStamper(fmt="%H:%M:%S", utc=False, key="ts"))
    else:
        processors.append(structlog.processors.TimeStamper(fmt="iso", utc=True, key="ts"))
        processors.append(structlog.processors.format_exc_info)
    structlog.configure(
        processors=[*processors, renderer],
        wrapper_class=structlog.make_filtering_bound_logger(LEVELS[level]),
        logger_factory=structlog.WriteLoggerFactory(stream),
        cache_logger_on_first_use=True,
    )
    if not is_terminal:
        structlog.contextvars.bind_contextvars(**bound)
    _log_node.set(None)
    return stream


def _render_for_journal(render: Callable[..., str], log: Any, method: str, line: dict[str, Any]) -> str:
    """Put the priority and the message first. The journal removes the priority, so a JSON line stays valid."""
    return with_priority(line["level"], render(log, method, {"event": line["event"], **line}))


def _render_text(_logger: Any, _method: str, line: dict[str, Any]) -> str:
    """Return the message and the other fields. The journal records the time, the level and the process."""
    text = str(line["event"])
    for name, value in line.items():
        if name not in ("event", "level", "ts", "process", "exception"):
            text += f" {name}={value!r}"
    return f"{text}\n{line.get('exception', '')}".rstrip()


def _preload_structlog(is_terminal: bool) -> None:
    """Import structlog without rich, unless the output is for a terminal.

    structlog needs rich only for terminal tracebacks, and rich takes 5 MB and more import time than structlog itself.
    """
    if is_terminal or "rich" in sys.modules:
        return
    absent: dict[str, Any] = {"rich": None}
    sys.modules.update(absent)
    try:
        import_module("structlog")
    finally:
        del sys.modules["rich"]


_deferred: Mapping[str, Any] | None = None


def configure_on_first_log(**bound: object) -> None:
    """Defer `configure` until the first log line, which saves 18 MB in processes that rarely log."""
    global _deferred
    _deferred = bound


_log_node: ContextVar[str | None] = ContextVar("log_node", default=None)


def set_log_node(node: str) -> None:
    """Set the `node` field of this thread's subsequent log lines, when one process hosts several faculties."""
    _log_node.set(node)


def add_log_node(_logger: Any, _method: str, line: Any) -> Any:
    """Add the name from `set_log_node` to a log line. This is a structlog processor."""
    node = _log_node.get()
    if node is not None:
        line["node"] = node
    return line


def logger() -> Any:
    """Return a logger with the methods debug, info, warning and error: `logger().info("ready", epoch=3)`."""
    global _deferred
    if _deferred is not None:
        bound, _deferred = _deferred, None
        configure(**bound)
    if not structlog.is_configured():  # a command, whose standard output may be parsed
        return structlog.wrap_logger(structlog.PrintLogger(sys.stderr))
    return structlog.get_logger()
