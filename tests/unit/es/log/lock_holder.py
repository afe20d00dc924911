"""Another process that holds a data directory's lock."""

import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

ROOT = Path(__file__).parents[4]
LOCKING_SCRIPT = (
    "import sys; from pathlib import Path; from es.log.directory_lock import DirectoryLock; "
    "lock = DirectoryLock(Path(sys.argv[1])); print(flush=True); input()"
)


@contextmanager
def held(directory: Path, *arguments: str) -> Iterator[int]:
    """Lock the directory from another process and yield its pid. `arguments` are appended to its command line."""
    with subprocess.Popen(
        [sys.executable, "-c", LOCKING_SCRIPT, str(directory), *arguments],
        cwd=ROOT,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as holder:
        assert holder.stdout is not None
        holder.stdout.readline()
        yield holder.pid
        holder.kill()
