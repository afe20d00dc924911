"""docs/operate/troubleshooting.md: each recovery procedure prints the output shown and leaves a healthy cluster."""

import re
import shutil
from collections.abc import Callable, Sequence
from pathlib import Path

import pytest

from ops.lab.scratch_directory import find_free_base_port
from tests.process.reader import Example, Reader, examples_in, normalized
from tests.process.running_cluster import REPOSITORY

PAGE = (REPOSITORY / "docs/operate/troubleshooting.md").read_text(encoding="utf-8")
PROCESSES = ("witness", "server a", "server b", "faculty 1")
WITNESS, A, B, FACULTY = (f"aulario {process} --dir cluster" for process in PROCESSES)
UP = Example("aulario up --dir cluster --faculties 1", "ready: …\n")
REQUEST = Example("aulario request --dir cluster --faculty 1 Historia 1 0", "")
AUDIT = Example("aulario audit check --dir cluster", "")


@pytest.fixture(scope="module")
def base_port() -> int:
    """Reserve the ports that all copies of the cluster use. Further reservations would release this one."""
    return find_free_base_port()


@pytest.fixture(scope="module")
def stopped(tmp_path_factory: pytest.TempPathFactory, base_port: int) -> Path:
    """Create a stopped cluster, plus an outdated copy of its `server-b` directory."""
    reader = Reader(tmp_path_factory.mktemp("s") / "home", base_port=base_port)
    for _ in range(2):
        if (data := reader.home / "cluster/server-b").exists():
            shutil.copytree(data, reader.home / "old", ignore=shutil.ignore_patterns("workers"))
        try:
            for command in (UP, REQUEST):
                reader.type(command)
        finally:
            reader.stop()
    return reader.home


def _damage_a_log(home: Path) -> None:
    log = home / "cluster/server-b/data.mdb"
    log.write_bytes(log.read_bytes().replace(b"Historia", b"Iistoria"))  # every copy: some are on unused pages


def _put_an_old_copy_back(home: Path) -> None:
    shutil.rmtree(home / "cluster/server-b")
    (home / "old").rename(home / "cluster/server-b")


def _lose_the_witness(home: Path) -> None:
    shutil.rmtree(home / "cluster/witness")


def _damage_the_programs(home: Path) -> None:
    (home / "cluster/faculty-1/programs.json").write_text("")


def _revoke(home: Path) -> None:
    for key in (home / "cluster/keys/allowed").glob("server-b.*"):
        key.unlink()


@pytest.mark.parametrize(
    ("section", "cause_fault", "started_before", "started_after"),
    [
        ("A damaged log", _damage_a_log, (WITNESS, A, FACULTY), ()),
        ("A rolled-back or lost disk", _put_an_old_copy_back, (WITNESS, A, FACULTY), ()),
        ("A lost witness", _lose_the_witness, (), (A, B, FACULTY)),
        ("A lost faculty", _damage_the_programs, (WITNESS, A, B), ()),
        ("A revoked key", _revoke, (WITNESS, A, FACULTY), ()),
    ],
)
def test_documented_procedure_recovers_the_cluster(
    stopped: Path,
    base_port: int,
    tmp_path: Path,
    section: str,
    cause_fault: Callable[[Path], None],
    started_before: Sequence[str],
    started_after: Sequence[str],
) -> None:
    shutil.copytree(stopped, tmp_path / "home", ignore=shutil.ignore_patterns("workers", "run"))
    cause_fault(tmp_path / "home")
    reader = Reader(tmp_path / "home", base_port=base_port)
    try:
        for command in started_before:
            reader.type(Example(command, ""))
        for shown in _commands_of(section):
            output = normalized(reader.type(shown))
            pattern = ".+".join(map(re.escape, normalized(shown.output).split("…")))
            assert re.fullmatch(pattern, output, re.DOTALL), f"{shown.command}: {output}"
        for command in started_after:
            reader.type(Example(command, ""))
        reader.wait_ready()
        reader.type(REQUEST)
        assert "logs equal" in reader.type(AUDIT)
    finally:
        reader.stop()


def _commands_of(section: str) -> list[Example]:
    text = re.search(rf"^### {section}\n(.*?)(?=^##)", PAGE, re.MULTILINE | re.DOTALL)
    assert text is not None
    return list(examples_in(text[1]))
