"""Wall clocks of single processes that jump when told to; every other clock goes on as it does.

The system's own wall clock is not touched: a library that is loaded into the process answers for it (wall_clock.c).
Each process has a file in the cluster's directory that says how far its clock is ahead.
"""

from __future__ import annotations

import shutil
import struct
import subprocess
from pathlib import Path
from typing import Final

from ops.cluster.supervisor import LaunchOptions, Surround
from ops.lab.check_results import UnsupportedHost

SOURCE: Final = Path(__file__).with_name("wall_clock.c")


def with_wall_clocks(directory: Path, surroundings: Surround) -> Surround:
    """The same surroundings, with a wall clock for each process. Raises UnsupportedHost if there is no C compiler."""
    compiler, library = shutil.which("gcc"), directory / "wall_clock.so"
    if compiler is None:
        raise UnsupportedHost("the clock that jumps is compiled with gcc: apt-get install gcc")
    options = ["-O2", "-Wall", "-Werror", "-shared", "-fPIC"]
    subprocess.run([compiler, *options, "-o", library, SOURCE, "-ldl"], check=True)

    def with_clock(process: str) -> LaunchOptions:
        plain = surroundings(process)
        set_clock(directory, process, 0)
        loaded = {"LD_PRELOAD": str(library), "WALL_CLOCK_OFFSET": str(_offset(directory, process))}
        return plain._replace(environ={**plain.environ, **loaded})

    return with_clock


def set_clock(directory: Path, process: str, ahead_s: int) -> None:
    """From now on the process's wall clock is so far ahead of the system's, or behind it."""
    path = _offset(directory, process)
    with path.open("r+b" if path.exists() else "wb") as file:  # the process has it mapped
        file.write(struct.pack("=q", ahead_s * 1_000_000_000))


def _offset(directory: Path, process: str) -> Path:
    return directory / f"{process}.clock"
