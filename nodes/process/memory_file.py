"""In-memory files for passing data between processes. Unlike a pipe or a disk, they do not fill up."""

import os
import tempfile
from contextlib import suppress
from typing import IO


def memory_file() -> IO[bytes]:
    """Open an anonymous in-memory file for reading and writing."""
    with suppress(OSError, AttributeError):  # a sandbox may forbid the call, and conda-forge's Python lacks it
        return os.fdopen(os.memfd_create("aulario"), "w+b")
    return tempfile.TemporaryFile(dir="/dev/shm")
