"""A wheel built from this checkout, and environments in which the project is installed."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.packaging.environments import REPOSITORY, Environment, installed
from tests.waiting import WITHIN_S


@pytest.fixture(scope="session")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    directory = tmp_path_factory.mktemp("wheel")
    command = [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", str(directory)]
    subprocess.run(command, cwd=REPOSITORY, check=True, capture_output=True, timeout=WITHIN_S)
    (built,) = directory.glob("*.whl")
    return built


@pytest.fixture(scope="session")
def from_wheel(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Environment:
    return installed(tmp_path_factory.mktemp("from_wheel"), str(wheel))


@pytest.fixture(scope="session")
def in_place(tmp_path_factory: pytest.TempPathFactory) -> Environment:
    """An editable installation of this checkout."""
    return installed(tmp_path_factory.mktemp("in_place"), "--editable", str(REPOSITORY))
