"""Describe an exception from application code in one line."""

import os
import sys
from traceback import format_exception_only, walk_tb

SUMMARY_CHARS_MAX = 300


def summarize_exception(error: BaseException) -> str:
    """Return the exception and the last line of application code that it passed, as in `KeyError: 3 (loans.py:45)`.

    Frames of the kernel and of libraries are skipped, because the mistake is in the code that called them.
    """
    text = " ".join("".join(format_exception_only(error)).split())
    if len(text) > SUMMARY_CHARS_MAX:
        text = f"{text[:SUMMARY_CHARS_MAX]}..."
    application = location = None
    for frame, line in walk_tb(error.__traceback__):
        module = str(frame.f_globals.get("__name__"))
        path = frame.f_code.co_filename
        package = module.partition(".")[0]
        if package in sys.stdlib_module_names or (package == "es" and not module.startswith("es.testing")):
            continue
        application = application or package  # the application itself may be installed like a library
        if package == application or "site-packages" not in path:
            location = f"{os.path.basename(path)}:{line}"
    return text if location is None else f"{text} ({location})"
