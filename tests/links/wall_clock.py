"""Shift the wall clock of individual processes, leaving all other clocks unchanged.

A preloaded library (wall_clock.c) adds an offset to the system's wall clock. Each process reads its offset from a file
in the cluster's directory.
"""

import shutil
import struct
import subprocess
from pathlib import Path
from typing import Final

from ops.cluster.supervisor import LaunchOptions, Surround
from ops.lab.check_results import UnsupportedHost

SOURCE: Final = Path(__file__).with_name("wall_clock.c")


def with_wall_clocks(directory: Path, surroundings: Surround) -> Surround:
    """Add a shiftable wall clock to each process's launch options. Raises UnsupportedHost if gcc is missing."""
    compiler, library = shutil.which("gcc"), directory / "wall_clock.so"
    if compiler is None:
        raise UnsupportedHost("shifting wall clocks requires gcc: apt-get install gcc")
    options = ["-O2", "-Wall", "-Werror", "-shared", "-fPIC"]
    subprocess.run([compiler, *options, "-o", library, SOURCE, "-ldl"], check=True)

    def with_clock(process: str) -> LaunchOptions:
        launch_options = surroundings(process)
        set_clock(directory, process, 0)
        preload_environ = {"LD_PRELOAD": str(library), "WALL_CLOCK_OFFSET": str(_offset(directory, process))}
        return launch_options._replace(environ={**launch_options.environ, **preload_environ})

    return with_clock


def set_clock(directory: Path, process: str, ahead_s: int) -> None:
    """Set the offset of a process's wall clock from the system clock. The offset may be negative."""
    path = _offset(directory, process)
    with path.open("r+b" if path.exists() else "wb") as file:  # the process has it mapped
        file.write(struct.pack("=q", ahead_s * 1_000_000_000))


def _offset(directory: Path, process: str) -> Path:
    return directory / f"{process}.clock"
