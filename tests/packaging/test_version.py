"""Each commit has a higher version than the previous one, so that it installs as an upgrade."""

import os
import subprocess
import sys
import tarfile
from pathlib import Path

from packaging.version import Version

from nodes.process.version import RELEASE, describe_version, version, version_of
from tests.packaging.environments import REPOSITORY, Environment


def git(folder: Path, *words: str, second: int = 0) -> None:
    at = f"2026-12-01T00:00:{second:02} +0500"
    identity = {f"GIT_{role}_{field}": "t" for role in ("AUTHOR", "COMMITTER") for field in ("NAME", "EMAIL")}
    environ = os.environ | identity | {"GIT_COMMITTER_DATE": at, "GIT_CONFIG_GLOBAL": os.devnull}
    subprocess.run(["git", *words], cwd=folder, env=environ, check=True, capture_output=True, timeout=30)


def test_version_increases_with_each_commit_even_in_a_shallow_clone(tmp_path: Path) -> None:
    folder = tmp_path / "project"
    folder.mkdir()
    git(folder, "init")
    versions = [Version("0.1.0"), Version("0.2.20261227.72552")]
    for second in (0, 1, 2):
        git(folder, "commit", "--allow-empty", "--message", "x", second=second)
        versions.append(Version(version_of(folder)))
    assert versions == sorted(set(versions))
    assert str(versions[-1]) == f"{RELEASE}+20261130.190002"
    git(tmp_path, "clone", "--depth", "1", folder.as_uri(), "clone")
    assert version_of(tmp_path / "clone") == str(versions[-1])


def test_only_the_tagged_commit_has_the_plain_version_and_later_commits_upgrade_it(tmp_path: Path) -> None:
    git(tmp_path, "init")
    git(tmp_path, "commit", "--allow-empty", "--message", "x")
    git(tmp_path, "tag", f"v{RELEASE}")
    assert version_of(tmp_path) == RELEASE
    git(tmp_path, "commit", "--allow-empty", "--message", "y", second=1)
    assert Version(version_of(tmp_path)) > Version(RELEASE)


def test_version_without_git_history_comes_from_the_newest_file_mtime(tmp_path: Path) -> None:
    (tmp_path / "es").mkdir()
    for name, at in (("old.py", 1_790_000_000), ("new.py", 1_796_000_000)):
        (tmp_path / "es" / name).touch()
        os.utime(tmp_path / "es" / name, (at, at))
    assert version_of(tmp_path) == f"{RELEASE}+20261130.5320"


def test_version_for_people_has_the_build_in_parentheses() -> None:
    assert describe_version("0.4.0+20261229.42515") == "0.4.0 (build 20261229.42515)"
    assert describe_version("0.4.0") == "0.4.0"


def test_installed_command_reports_the_version_of_its_wheel(wheel: Path, from_wheel: Environment) -> None:
    assert wheel.name.split("-")[1] == version()
    assert from_wheel.run("aulario", "--version").stdout == f"aulario {describe_version(version())}\n"


def test_a_wheel_of_a_source_archive_has_the_version_of_the_archive(tmp_path: Path) -> None:
    def build(kind: str, folder: Path) -> Path:
        command = [sys.executable, "-m", "hatchling", "build", "-t", kind, "-d", str(tmp_path)]
        subprocess.run(command, cwd=folder, check=True, capture_output=True, timeout=60)
        [built] = tmp_path.glob({"sdist": "*.tar.gz", "wheel": "*.whl"}[kind])
        return built

    archive = build("sdist", REPOSITORY)
    with tarfile.open(archive) as files:
        files.extractall(tmp_path)
    folder = tmp_path / archive.name.removesuffix(".tar.gz")
    assert version_of(folder) == version()
    assert build("wheel", folder).name.startswith(f"aulario-{version()}-")
