"""A process that cannot start prints one line and exits with the matching status."""

from pathlib import Path

from ops.errors import INTEGRITY, USAGE
from tests.unit.ops.command import aulario


def refused(exit_code: int, *arguments: object) -> str:
    process = aulario(*map(str, arguments))
    assert (process.returncode, process.stderr.count("\n")) == (exit_code, 1), process.stderr
    return process.stderr


def test_log_file_in_a_missing_directory_is_a_usage_error(cluster: Path) -> None:
    stderr = refused(USAGE, "faculty", 1, "--dir", cluster, "--log-file", cluster / "none" / "x.log")
    assert stderr == f"Error: {cluster}/none/x.log: No such file or directory\n"


def test_uncreatable_cluster_directory_is_a_usage_error(cluster: Path) -> None:
    assert refused(USAGE, "up", "--dir", "/proc/x") == "Error: /proc/x: No such file or directory\n"


def test_damaged_program_registry_is_an_integrity_error_and_is_left_unchanged(cluster: Path) -> None:
    """Starting a new registry would assign program ids twice."""
    programs = cluster / "faculty-1" / "programs.json"
    programs.parent.mkdir(exist_ok=True)
    programs.write_text("x")
    stderr = refused(INTEGRITY, "faculty", 1, "--dir", cluster)
    assert stderr.startswith(f"Error: {programs} is not a valid program registry (")
    assert programs.read_text() == "x"
