"""`aulario` works beside other people's packages that are called as ours are, and those work too."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from ops.lab.scratch_directory import free_base_port
from tests.packaging.environments import REPOSITORY, Environment
from tests.waiting import WITHIN_S

WHO_IS_FOUND = "import es, ops; print(es.__file__, ops.__file__, sep='\\n')"
THIS_FILE = Path(__file__).relative_to(REPOSITORY)


def others_packages(directory: Path) -> list[Path]:
    made = [directory / name for name in ("es", "ops")]
    for package in made:
        package.mkdir()
        (package / "__init__.py").touch()
    return made


@pytest.fixture(params=["from_wheel", "in_place"])
def shared(request: pytest.FixtureRequest) -> Iterator[Environment]:
    """An environment in which others' packages are installed too."""
    environment: Environment = request.getfixturevalue(request.param)
    theirs = others_packages(environment.site_packages)
    yield environment
    for package in theirs:
        shutil.rmtree(package)


def test_who_imports_a_name_that_others_have_gets_theirs(shared: Environment) -> None:
    found = shared.run("python", "-c", WHO_IS_FOUND)
    assert [Path(file).parents[1] for file in found.stdout.split()] == [shared.site_packages] * 2, found.stderr


def test_a_whole_cluster_runs_on_our_own_code(shared: Environment, tmp_path: Path) -> None:
    """Every process of it is started where others' packages are also in the current directory."""
    others_packages(tmp_path)
    options = ("--dir", "cluster", "--base-port", str(free_base_port()), "--faculties", "1", "--profile", "slow")
    with subprocess.Popen(
        [shared.directory / "bin/aulario", "up", *options, "-o", "json"], cwd=tmp_path, env=shared.environ,
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
    ) as up:  # fmt: skip
        try:
            assert up.stdout is not None
            line = up.stdout.readline()
            assert line, up.communicate()[1]
            assert [server["role"] for server in json.loads(line)["servers"]] == ["primary", "backup"]
            asked = shared.run("aulario", "request", "--faculty", 1, "Biología", 7, 2, "--dir", tmp_path / "cluster")
            assert (asked.returncode, asked.stdout.split()[0]) == (0, "ACCEPTED"), asked.stderr
        finally:
            up.terminate()
    assert up.returncode == 0


def test_the_dashboards_are_found(from_wheel: Environment) -> None:
    """Where `aulario up --observe` says they are."""
    code = "from ops.cluster.prometheus.command import grafana_command; print(grafana_command('http://127.0.0.1:9690'))"
    (volume,) = (word for word in from_wheel.run("python", "-c", code).stdout.split() if word.endswith(":ro"))
    assert (Path(volume.partition(":")[0]) / "dashboards/cluster.json").is_file()


def test_what_tests_start_imports_their_checkout(tmp_path: Path) -> None:
    command = [sys.executable, "-c", WHO_IS_FOUND]
    found = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True, timeout=WITHIN_S)
    assert [Path(file).parents[1] for file in found.stdout.split()] == [REPOSITORY] * 2


def test_tests_are_of_the_checkout_that_they_are_run_in(from_wheel: Environment) -> None:
    """Whatever else is installed: here it is a wheel."""
    test = f"{THIS_FILE}::{test_what_tests_start_imports_their_checkout.__name__}"
    done = from_wheel.run("python", "-m", "pytest", "-q", "-p", "no:cacheprovider", test, cwd=REPOSITORY)
    assert done.returncode == 0, done.stdout
