"""Requirement A21: a program keeps its id, even across restarts."""

import gzip
import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from es.name_validation import ID_MAX
from nodes.replication.datadir import create_data_directories
from nodes.rooms.faculty import io_shell, program_registry
from nodes.rooms.faculty.program_registry import FILE_NAME, PROGRAMS_MAX, ProgramRegistry, RegistryDamaged
from ops.config.directory import prepare_cluster
from ops.config.machines import config_with_hosts
from ops.errors import INTEGRITY, classify_error
from tests.unit.ops.command import REPOSITORY

FORMAT_2 = REPOSITORY / "tests/replay/registries/format-2.json.gz"


def test_program_ids_persist_and_are_never_reused(tmp_path: Path) -> None:
    program_registry.create(tmp_path / "faculty-1")
    programs = program_registry.load(tmp_path / "faculty-1")
    assert programs.register("Sistemas") == 1
    program_registry.save(tmp_path / "faculty-1", programs.to_json())
    reloaded = program_registry.load(tmp_path / "faculty-1")
    assert reloaded.id_of("Sistemas") == 1
    assert reloaded.register("Economía") == 2
    program_registry.save(tmp_path / "faculty-1", reloaded.to_json())
    assert program_registry.load(tmp_path / "faculty-1").id_of("Economía") == 2
    program_registry.create(tmp_path / "faculty-1")
    assert program_registry.load(tmp_path / "faculty-1").id_of("Economía") == 2
    assert [path.name for path in (tmp_path / "faculty-1").iterdir()] == [FILE_NAME]


def test_faculty_that_lost_its_registry_does_not_reuse_ids(tmp_path: Path) -> None:
    """The key of a reused id's first program would be valid for the second."""
    registries = [program_registry.load(tmp_path) for _ in range(20)]
    for programs in registries:
        programs.add_configured({1: "Civil"})
    assert all(programs.id_of("Civil") == 1 for programs in registries), "a configured program keeps its id"
    assigned_ids = [{programs.register(f"P{number}") for number in range(1_000)} for programs in registries[:3]]
    assert not set.intersection(*assigned_ids)
    first_ids = {min(numbers) for numbers in assigned_ids} | {programs.register("Zeta") for programs in registries[3:]}
    assert len(first_ids) == len(registries)
    assert min(first_ids) > PROGRAMS_MAX, "ids must not overlap those of the lost file"
    assert max(max(numbers) for numbers in assigned_ids) <= ID_MAX


def test_registry_file_is_created_only_with_a_new_configuration(tmp_path: Path) -> None:
    config = prepare_cluster(tmp_path, faculties=1, overrides={})
    file = config.faculty(1).data / FILE_NAME
    file.unlink()
    prepare_cluster(tmp_path, overrides={})
    create_data_directories(config)
    assert not file.exists(), "the lost file may already have assigned ids"


@pytest.mark.parametrize("next_id", [5_000, 1_000_005_000])
def test_configured_ids_are_skipped_without_moving_the_next_id(next_id: int) -> None:
    """A configured id may be from a lost registry, so the ids after it may already be in use."""
    programs = ProgramRegistry(next_id=next_id)
    programs.add_configured({1_000_000_009: "Civil", next_id: "Industrial"})
    assert programs.register("Nueva") == next_id + 1
    reloaded = ProgramRegistry.from_json(programs.to_json())
    assert reloaded.register("Otra") == next_id + 2


def test_programs_configured_by_code_get_unused_ids() -> None:
    programs = ProgramRegistry({"CIT2 Álgebra": 1}, next_id=2)
    programs.add_configured({"CIT1": "CIT1 Física", "CIT2": "CIT2 Álgebra", 2: "Derecho"})
    assert [programs.id_of(name) for name in ("CIT1 Física", "CIT2 Álgebra", "Derecho")] == [3, 1, 2]


def test_configured_ids_are_used_unless_they_conflict_with_assigned_ones() -> None:
    programs = ProgramRegistry({"Sistemas": 1}, next_id=5)
    programs.add_configured({1: "Civil", 7: "Industrial", 9: "Sistemas"})
    assert programs.id_of("Sistemas") == 1
    assert programs.id_of("Industrial") == 7
    assert programs.id_of("Civil") == 5
    assert [programs.register(f"Nueva {n}") for n in range(4)] == [6, 8, 10, 11], "configured ids are skipped"


def test_copies_of_a_registry_on_two_machines_never_give_one_id_to_two_programs(tmp_path: Path) -> None:
    """The key of one program would be valid for the other."""
    config = prepare_cluster(tmp_path, faculties=1, overrides={})
    config = config_with_hosts(config, {"a": "10.0.0.11", "b": "10.0.0.12", "witness": "10.0.0.13"})
    first = config.faculty(1)
    second = replace(first, endpoint="tcp://10.0.0.11:6000", data=tmp_path / "second")
    program_registry.save(first.data, ProgramRegistry({"Minas": 50}, next_id=51).to_json())
    shutil.copytree(first.data, second.data)
    registries = [io_shell._load_programs(config, faculty) for faculty in (first, second)]
    assert [programs.id_of("Minas") for programs in registries] == [50, 50]
    assert len({51, registries[0].register("Arte"), registries[1].register("Cine")}) == 3


def test_conflicting_configured_id_is_logged_as_a_warning(tmp_path: Path) -> None:
    config = prepare_cluster(tmp_path, faculties=1, overrides={})
    faculty = config.faculty(1)
    program_registry.save(faculty.data, ProgramRegistry({"Sistemas": 1}, next_id=5).to_json())
    with capture_logs() as lines:
        io_shell._load_programs(config, replace(faculty, programs={1: "Civil", 7: "Industrial"}))
    [line] = lines
    assert (line["log_level"], line["program"], line["configured"], line["program_id"]) == ("warning", "Civil", 1, 5)


@pytest.mark.parametrize(
    "content",
    [
        "",
        "{",
        "[]",
        '{"programs": {}}',
        '{"programs": {"a": 1, "b": 1}, "next_id": 2}',
        '{"programs": 1, "next_id": 2}',
        b"\xff\xfe\x00",
    ],
)
def test_damaged_registry_is_an_integrity_error_that_names_the_file(tmp_path: Path, content: str | bytes) -> None:
    (tmp_path / FILE_NAME).write_bytes(content if isinstance(content, bytes) else content.encode())
    with pytest.raises(RegistryDamaged, match=FILE_NAME) as raised:
        program_registry.load(tmp_path)
    assert classify_error(raised.value) == (str(raised.value), INTEGRITY)


def test_write_error_names_the_registry_file(tmp_path: Path) -> None:
    (tmp_path / f".{FILE_NAME}.new").mkdir()
    with pytest.raises(IsADirectoryError) as raised:
        program_registry.save(tmp_path, ProgramRegistry({"Sistemas": 1}).to_json())
    assert raised.value.filename == str(tmp_path / FILE_NAME)


def test_a_large_registry_is_appended_to_and_a_small_one_stays_plain_json(tmp_path: Path) -> None:
    path, programs = tmp_path / FILE_NAME, ProgramRegistry({f"P{n}": n for n in range(1, 1_000)}, 1_000)

    def register(name: str) -> str:
        programs.register(name)
        program_registry.save_changes(tmp_path, programs)
        return path.read_text()

    assert json.loads(register("last in format 1")).keys() == {"next_id", "programs"}
    document = register("first in format 2")
    assert register("Física") == f'{document}[1002, "F\\u00edsica"]\n'
    path.unlink()
    register("after the file was removed")
    reloaded = program_registry.load(tmp_path)
    assert (len(reloaded), reloaded.id_of("Física"), reloaded.register("next")) == (1_003, 1_002, 1_004)


@pytest.mark.parametrize("interrupted", [b"", b'[1004, "Bio', b"\0" * 20])
def test_the_stored_sample_of_format_2_opens_even_after_an_interrupted_write(
    tmp_path: Path, interrupted: bytes
) -> None:
    config = prepare_cluster(tmp_path, faculties=1, overrides={})
    faculty = config.faculty(1)
    (faculty.data / FILE_NAME).write_bytes(gzip.decompress(FORMAT_2.read_bytes()) + interrupted)
    programs = io_shell._load_programs(config, replace(faculty, programs={}))
    assert len(json.loads((faculty.data / FILE_NAME).read_text())["programs"]) == 1_003, "merged at startup"
    assert (programs.id_of("P7"), programs.id_of("Química")) == (7, 1_003)
    assert programs.register("Biología") == 1_004


@pytest.mark.parametrize("line", [b"junk\n", b'[7, "a second name"]\n', b"7\n"])
def test_damaged_line_appended_to_the_program_registry_is_refused(tmp_path: Path, line: bytes) -> None:
    (tmp_path / FILE_NAME).write_bytes(gzip.decompress(FORMAT_2.read_bytes()) + line)
    with pytest.raises(RegistryDamaged):
        program_registry.load(tmp_path)


def test_program_ids_wrap_around_at_the_maximum_wire_value() -> None:
    programs = ProgramRegistry(next_id=ID_MAX - 1)
    assert [programs.register(name) for name in "abcd"] == [ID_MAX - 1, ID_MAX, PROGRAMS_MAX + 1, PROGRAMS_MAX + 2]
