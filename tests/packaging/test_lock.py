"""The lock files pin and hash every package, name no registry, and match pyproject.toml."""

import re
import subprocess
import tomllib

import pytest

from tests.packaging.environments import REPOSITORY, pinned

LOCKS = ("requirements.lock", "requirements-dev.lock")
BUILD_LOCK = "requirements-build.lock"


@pytest.mark.parametrize("lock", LOCKS)
def test_all_dependencies_are_pinned_with_hashes_for_several_platforms(lock: str) -> None:
    packages = pinned(lock)
    lines = [line for line in (REPOSITORY / lock).read_text().splitlines() if line and line[0] not in " #"]
    assert len(lines) == len(packages)
    assert min(count for _, count in packages.values()) >= 2
    assert packages["lmdb"][1] > 10
    assert packages["pyzmq"][1] > 10


@pytest.mark.parametrize("lock", [*LOCKS, BUILD_LOCK])
def test_lock_files_contain_no_registry_url_or_local_path(lock: str) -> None:
    assert not re.search(r"://|--index|--find-links|file:|@ ", (REPOSITORY / lock).read_text())


def test_lock_files_agree_and_cover_the_projects_dependencies() -> None:
    runtime, development = map(pinned, LOCKS)
    assert runtime.items() <= development.items()
    assert {"hatchling", "editables"} <= pinned(BUILD_LOCK).keys()
    assert pinned(BUILD_LOCK).items() <= development.items()
    project = tomllib.loads((REPOSITORY / "pyproject.toml").read_text())["project"]
    required = {re.split(r"[<>=]", requirement)[0] for requirement in project["dependencies"]}
    required_dev = {re.split(r"[<>=]", requirement)[0] for requirement in project["optional-dependencies"]["dev"]}
    assert required <= runtime.keys()
    assert required_dev <= development.keys()


@pytest.mark.parametrize(
    ("target", "needs_tools"),
    [("up", False), ("tour", False), ("demo", False), ("campus", False), ("test", True), ("lint", True)],
)
def test_only_the_targets_for_developers_install_their_tools(target: str, needs_tools: bool) -> None:
    command = ["make", "--dry-run", "--always-make", target]
    plan = subprocess.run(command, cwd=REPOSITORY, capture_output=True, text=True, check=True).stdout
    installed = {name for lock in re.findall(r"-r (\S+\.lock)", plan) for name in pinned(lock)}
    assert {"pyzmq", "hatchling"} <= installed
    assert bool(installed & {"playwright", "mypy", "pytest"}) == needs_tools
    assert "This happens once." in plan
