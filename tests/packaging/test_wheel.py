"""The wheel contains one folder, and a .pth file that makes its packages importable by their plain names."""

import subprocess
import zipfile
from importlib.metadata import Distribution, distributions
from pathlib import Path

from tests.packaging.environments import REPOSITORY, Environment
from tests.waiting import WITHIN_S

PACKAGES = {"es", "nodes", "ops", "projections"}


def top_level_names(distribution: Distribution) -> set[str]:
    names = {file.parts[0].partition(".")[0] for file in distribution.files or ()}
    return names | set((distribution.read_text("top_level.txt") or "").split())


def test_no_dependency_has_the_same_top_level_name_as_a_project_package() -> None:
    dependencies = [distribution for distribution in distributions() if distribution.metadata["Name"] != "aulario"]
    assert len(dependencies) > 10, "this looks at what is installed"
    claims = {
        distribution.metadata["Name"]: top_level_names(distribution) & {"aulario", *PACKAGES}
        for distribution in dependencies
    }
    assert {name: claimed for name, claimed in claims.items() if claimed} == {}


def test_wheel_installs_only_the_aulario_top_level_name(wheel: Path) -> None:
    names = {Path(name).parts[0] for name in zipfile.ZipFile(wheel).namelist()}
    assert {name for name in names if not name.endswith(".dist-info")} == {"aulario", "aulario.pth"}


def test_editable_installation_adds_only_the_checkout_to_the_path(in_place: Environment) -> None:
    """Python prints a warning at every start if a .pth file names a missing directory."""
    path_files = in_place.site_packages.glob("*aulario*.pth")
    assert [path.read_text().strip() for path in path_files] == [str(REPOSITORY)]


def test_wheel_contains_every_module_and_data_file(wheel: Path) -> None:
    command = ["git", "ls-files", *PACKAGES, "docs", "grafana", ":!grafana/source"]
    process = subprocess.run(command, cwd=REPOSITORY, check=True, capture_output=True, text=True, timeout=WITHIN_S)
    tracked = process.stdout.split()
    assert {"ops/data/programs.csv", "grafana/dashboards/cluster.json"} < set(tracked)
    assert {f"aulario/{name}" for name in tracked} <= set(zipfile.ZipFile(wheel).namelist())
