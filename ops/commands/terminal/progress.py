"""Report the progress of a long command on stderr."""

import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

import click

TERMINAL_INTERVAL_S: Final = 0.5
FILE_INTERVAL_S: Final = 5.0
_ERASE_LINE: Final = "\r\x1b[K"


@contextmanager
def progress_reporter(label: str, clock: Callable[[], float] = time.monotonic) -> Iterator[Callable[[int, int], None]]:
    """Yield a function to call with the amount done and the total. A short job prints nothing.

    On a terminal one line is redrawn, and erased at the end. Elsewhere a new line is written every few seconds.
    """
    is_terminal = sys.stderr.isatty()
    interval_s = TERMINAL_INTERVAL_S if is_terminal else FILE_INTERVAL_S
    started_s = shown_s = clock()

    def report_progress(done_count: int, total: int) -> None:
        nonlocal shown_s
        if clock() - shown_s >= interval_s:
            shown_s = clock()
            line = f"{label}: {done_count} of {total} ({100 * done_count // max(total, 1)} %)"
            click.echo(_ERASE_LINE + line if is_terminal else line, err=True, nl=not is_terminal)

    try:
        yield report_progress
    finally:
        if is_terminal and shown_s > started_s:
            click.echo(_ERASE_LINE, err=True, nl=False)
