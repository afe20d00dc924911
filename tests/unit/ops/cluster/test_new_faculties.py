"""Planning new faculties, and adding them to the text of aulario.toml."""

from __future__ import annotations

import socket
from dataclasses import replace

import pytest

from nodes.config.add_faculties import with_faculties
from nodes.config.cluster import ConfigError, http_address
from nodes.imports.faculty_lookup import FacultyResolver
from nodes.keys.key_management import revoke_keys
from nodes.rooms.key_provisioning import ensure_keys
from nodes.rooms.principals import principal
from ops.cluster import launcher
from ops.cluster.faculties.planning import FacultiesNotAdded, check_host, plan_faculties
from ops.config.directory import config_path, next_config, prepare
from ops.lab.scratch_directory import free_base_port
from ops.rooms.services.new_faculties import is_operator, offer_faculties
from ops.terminal.options import ClusterOptions
from tests.unit.ops.command import aulario


def new_cluster(directory, **options):
    return prepare(directory, overrides={}, **{"faculties": 2, "base_port": 20_000} | options)


@pytest.mark.parametrize(("unknown", "new", "typos"), [
    ({"CALS": 3, "CEMS": 2, "CESS": 1}, ["CALS", "CEMS", "CESS"], {}),
    ({"Ingeneria": 1, "Facultad de Cienicas": 1}, [], {"Ingeneria": "Ingeniería", "Facultad de Cienicas": "Ciencias"}),
    ({"Nursng": 1, "Nursing": 9, "NURSING ": 2}, ["Nursing"], {"Nursng": "Nursing"}),
    ({"College of Arts": 2, "College of Law": 1}, ["College of Arts", "College of Law"], {}),
    ({"Campus A": 2, "Campus B": 1, "Zone10": 1, "Zone11": 1}, ["Campus A", "Campus B", "Zone10", "Zone11"], {}),
    ({"Ciencias Sociales": 1}, ["Ciencias Sociales"], {}),
    ({"": 1, "99": 1, "--": 1, "a\u202eb": 1, "x" * 201: 1}, [], {}),
])  # fmt: skip
def test_unknown_names_are_split_into_new_faculties_and_typos(unknown, new, typos):
    assert FacultyResolver({1: "Ingeniería", 2: "Ciencias", 3: "CAS"}).split_unknown(unknown) == (new, typos)


def test_confirmed_faculty_name_is_added_although_it_resembles_an_existing_one():
    assert FacultyResolver({1: "Medicina"}).split_unknown({"Medicine": 1}, ["medicine"]) == (["Medicine"], {})


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("text", [
    "# año\n[[faculties]]\nid = 1  # ours\n\n[timing]\nprofile = 'slow' # no final newline",
    "# año\r\n[[faculties]]\r\nid = 1\r\n",
    "# año: ten faculties by default\n",
    "faculties = []  # año\n[timing]\n",
])  # fmt: skip
def test_adding_a_faculty_preserves_config_comments_encoding_and_other_faculties(tmp_path, text, encoding):
    path = config_path(tmp_path)
    path.write_bytes(text.encode(encoding))
    before = next_config(tmp_path)
    plan = plan_faculties(['The "New" School'], before, before, tmp_path)
    path.write_bytes(with_faculties(path.read_bytes(), before.faculties, plan.added, tmp_path))
    after = next_config(tmp_path)
    assert after == replace(before, faculties=(*before.faculties, *plan.added))
    assert (after.faculties[-1].name, after.faculties[-1].programs) == ('The "New" School', {})
    edited = path.read_bytes().decode(encoding)
    assert edited.startswith(text.removeprefix("faculties = []  "))
    assert edited.count("\r\n") == (edited.count("\n") if "\r" in text else 0)


def test_faculty_cannot_be_added_to_an_inline_toml_array(tmp_path):
    added = new_cluster(tmp_path).faculties[1:]
    with pytest.raises(ConfigError, match="inline array"):
        with_faculties(b"faculties = [{id = 1}]\n", (), added, tmp_path)


def test_ids_of_removed_and_stopped_faculties_are_not_reused(tmp_path):
    stored = new_cluster(tmp_path, faculties=3)
    (tmp_path / "faculty-4").mkdir()
    ensure_keys(stored, [principal("faculty:5")])
    running = new_cluster(tmp_path, faculties=1, base_port=21_000)
    plan = plan_faculties(["Law", "ciencias", "Ingeniería"], running, stored, tmp_path)
    assert [(new.id, new.name, new.endpoint[-5:]) for new in plan.added] == [
        (6, "Law", "21106"), (2, "Ciencias", "21102"),
    ]  # fmt: skip
    assert [faculty.id for faculty in plan.stored.faculties] == [1, 2, 3, 6]
    assert plan.stored.faculty(6).endpoint.endswith(":20106")


@pytest.mark.parametrize(("existing", "new", "message"), [(2, 61, "the limit is 60"), (86, 2, "ids go up to 87")])
def test_no_faculty_is_added_if_the_new_ones_would_exceed_a_limit(tmp_path, existing, new, message):
    config = new_cluster(tmp_path, faculties=existing)
    with pytest.raises(FacultiesNotAdded, match=message):
        plan_faculties([f"College {number}" for number in range(new)], config, config, tmp_path)


def test_adding_a_faculty_fails_if_its_port_is_taken_or_the_open_file_limit_is_low(tmp_path, monkeypatch):
    faculties = new_cluster(tmp_path, base_port=free_base_port()).faculties
    check_host(faculties)
    address = http_address(faculties[1].http)
    with socket.create_server(address), pytest.raises(FacultiesNotAdded, match=f"Ciencias cannot .*:{address[1]}"):
        check_host(faculties)
    monkeypatch.setattr("resource.getrlimit", lambda _: (1_024, 1_024))
    with pytest.raises(FacultiesNotAdded, match="open file limit"):
        check_host(faculties)


def test_faculties_are_grouped_to_fit_the_open_file_limit(monkeypatch):
    monkeypatch.setattr("resource.getrlimit", lambda _: (1_024, 2_048))
    separate = {f"faculty-{number}": ["faculty", str(number), "--dir", "d"] for number in range(1, 6)}
    commands, members = launcher.faculty_processes(separate, shared=True)
    assert {name: arguments[1:-2] for name, arguments in commands.items()} == {
        "faculties": ["1", "2"], "faculties-3": ["3", "4"], "faculty-5": ["5"],
    }  # fmt: skip
    assert members == {"faculties": ["faculty-1", "faculty-2"], "faculties-3": ["faculty-3", "faculty-4"]}
    assert launcher.faculty_processes(separate, shared=False) == (separate, {})


def test_only_an_operator_with_an_unrevoked_key_is_recognized_as_operator(tmp_path):
    config = new_cluster(tmp_path)
    ensure_keys(config)
    names = "operator:local", "operator:ana", "auditor:local", "faculty:1"
    assert [is_operator(config, principal(name)) for name in names] == [True, False, False, False]
    revoke_keys(config.keys, principal("operator:local"))
    assert not is_operator(config, principal("operator:local"))


def test_printed_steps_for_adding_a_faculty_give_a_valid_configuration_and_keys(tmp_path):
    config = new_cluster(tmp_path)
    offer = offer_faculties(ClusterOptions(tmp_path), config, {"Law": 1})
    assert not offer.can_add
    with config_path(tmp_path).open("a") as file:
        file.write(offer.steps.tables)
    assert next_config(tmp_path).faculty(3).name == "Law"
    for command in offer.steps.key_commands:
        process = aulario(*command.replace("'", "").split()[1:])
        assert (process.returncode, process.stderr) == (0, "")
    assert {path.stem for path in (config.keys / "secret").glob("*.toml")} == {"faculty-3", "program-3-all"}
    assert offer.steps.start_command == f"aulario faculty 3 --dir {tmp_path}"
