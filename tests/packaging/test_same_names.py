"""`aulario` coexists with third-party packages that have the same names as its own."""

import json
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from ops.lab.scratch_directory import find_free_base_port
from tests.packaging.environments import REPOSITORY, Environment
from tests.waiting import WITHIN_S

PRINT_LOCATIONS = "import es, ops; print(es.__file__, ops.__file__, sep='\\n')"
THIS_FILE = Path(__file__).relative_to(REPOSITORY)


def create_same_named_packages(directory: Path) -> list[Path]:
    packages = [directory / name for name in ("es", "ops")]
    for package in packages:
        package.mkdir()
        (package / "__init__.py").touch()
    return packages


@pytest.fixture(params=["from_wheel", "in_place"])
def shared(request: pytest.FixtureRequest) -> Iterator[Environment]:
    """Return an environment that also has third-party packages named `es` and `ops`."""
    environment: Environment = request.getfixturevalue(request.param)
    packages = create_same_named_packages(environment.site_packages)
    yield environment
    for package in packages:
        shutil.rmtree(package)


def test_plain_import_gets_the_third_party_package(shared: Environment) -> None:
    process = shared.run("python", "-c", PRINT_LOCATIONS)
    assert [Path(file).parents[1] for file in process.stdout.split()] == [shared.site_packages] * 2, process.stderr


def test_cluster_runs_when_third_party_packages_have_the_same_names(shared: Environment, tmp_path: Path) -> None:
    """The third-party packages are also in the current directory of every process."""
    create_same_named_packages(tmp_path)
    options = ("--dir", "cluster", "--base-port", str(find_free_base_port()), "--faculties", "1", "--profile", "slow")
    with subprocess.Popen(
        [shared.directory / "bin/aulario", "up", *options, "-o", "json"],
        cwd=tmp_path,
        env=shared.environ,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    ) as up:
        try:
            assert up.stdout is not None
            line = up.stdout.readline()
            assert line, up.communicate()[1]
            assert [server["role"] for server in json.loads(line)["servers"]] == ["primary", "backup"]
            request = shared.run("aulario", "request", "--faculty", 1, "Biología", 7, 2, "--dir", tmp_path / "cluster")
            assert (request.returncode, request.stdout.split()[0]) == (0, "ACCEPTED"), request.stderr
        finally:
            up.terminate()
    assert up.returncode == 0


def test_installed_dashboards_are_at_the_path_that_up_prints(from_wheel: Environment) -> None:
    code = (
        "from ops.commands.cluster.prometheus import grafana_command; print(grafana_command('http://127.0.0.1:9690'))"
    )
    (volume,) = (word for word in from_wheel.run("python", "-c", code).stdout.split() if word.endswith(":z,ro"))
    assert (Path(volume.partition(":")[0]) / "dashboards/cluster.json").is_file()


def test_subprocesses_import_this_checkout(tmp_path: Path) -> None:
    command = [sys.executable, "-c", PRINT_LOCATIONS]
    process = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True, timeout=WITHIN_S)
    assert [Path(file).parents[1] for file in process.stdout.split()] == [REPOSITORY] * 2


def test_tests_use_their_checkout_even_if_a_wheel_is_installed(from_wheel: Environment) -> None:
    test = f"{THIS_FILE}::{test_subprocesses_import_this_checkout.__name__}"
    process = from_wheel.run("python", "-m", "pytest", "-q", "-p", "no:cacheprovider", test, cwd=REPOSITORY)
    assert process.returncode == 0, process.stdout
