"""Virtual environments for installing this project. They borrow its dependencies from the current one."""

import os
import re
import subprocess
import sys
import venv
from pathlib import Path
from typing import NamedTuple

import click

from tests.waiting import WITHIN_S

REPOSITORY = Path(__file__).parents[2]
DEPENDENCIES = Path(click.__file__).parents[1]

OPTIONS = (
    "--quiet",
    "--disable-pip-version-check",
    "--no-index",
    "--no-deps",
    "--no-build-isolation",
    "--ignore-installed",  # the borrowed packages may include this project
    "--no-compile",  # Python compiles what it imports
)


class Environment(NamedTuple):
    """A virtual environment. `home` is an empty directory in which its commands run."""

    directory: Path
    home: Path

    @property
    def site_packages(self) -> Path:
        """The environment's site-packages directory."""
        return self.directory / f"lib/python{sys.version_info.major}.{sys.version_info.minor}/site-packages"

    @property
    def environ(self) -> dict[str, str]:
        """Environment variables without any reference to this checkout."""
        return {"PATH": os.environ["PATH"], "HOME": str(self.home)}

    def run(self, program: str, *arguments: object, cwd: Path | None = None) -> subprocess.CompletedProcess[str]:
        """Run a program from `bin/`."""
        return subprocess.run(
            [self.directory / "bin" / program, *map(str, arguments)],
            cwd=cwd or self.home,
            env=self.environ,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=WITHIN_S,
        )


def installed(directory: Path, *arguments: str) -> Environment:
    """Create an environment, and run `pip install` in it with the given arguments."""
    home = directory / "home"
    home.mkdir()
    environment = Environment(directory / "environment", home)
    venv.create(environment.directory, symlinks=True)
    (environment.site_packages / "dependencies.pth").write_text(str(DEPENDENCIES))
    process = environment.run("python", "-m", "pip", "install", *OPTIONS, *arguments)
    assert process.returncode == 0, process.stderr
    return environment


def pinned(lock: str) -> dict[str, tuple[str, int]]:
    """Map each locked package's name to its version and number of hashes."""
    text = (REPOSITORY / lock).read_text()
    entries = re.findall(
        r"^([a-z0-9-]+)==(\S+) \\\n((?:    --hash=sha256:[0-9a-f]{64}(?: \\)?\n)+)", text, re.MULTILINE
    )
    return {name: (version, hashes.count("sha256")) for name, version, hashes in entries}
