"""Planning new faculties, and adding them to the text of aulario.toml."""

from dataclasses import replace

import pytest

from nodes.config.cluster import LoggedSettings
from ops.cluster import launcher
from ops.config.directory import prepare_cluster
from ops.lists.faculty_lookup import FacultyResolver
from ops.services.imports.new_faculties import plan_new_faculties


def new_cluster(directory, **options):
    return prepare_cluster(directory, overrides={}, **{"faculties": 2, "base_port": 20_000} | options)


@pytest.mark.parametrize(
    ("unknown", "new", "typos"),
    [
        ({"CALS": 3, "CEMS": 2, "CESS": 1}, ["CALS", "CEMS", "CESS"], {}),
        (
            {"Ingeneria": 1, "Facultad de Cienicas": 1},
            [],
            {"Ingeneria": "Ingeniería", "Facultad de Cienicas": "Ciencias"},
        ),
        ({"Nursng": 1, "Nursing": 9, "NURSING ": 2}, ["Nursing"], {"Nursng": "Nursing"}),
        ({"College of Arts": 2, "College of Law": 1}, ["College of Arts", "College of Law"], {}),
        ({"Campus A": 2, "Campus B": 1, "Zone10": 1, "Zone11": 1}, ["Campus A", "Campus B", "Zone10", "Zone11"], {}),
        ({"Ciencias Sociales": 1}, ["Ciencias Sociales"], {}),
        ({"": 1, "99": 1, "--": 1, "x" * 201: 1}, [], {}),
        ({"Arts\ufe0f": 2, "Arts": 1, "CAS\ufe0f": 1}, ["Arts"], {}),
    ],
)
def test_unknown_names_are_split_into_new_faculties_and_typos(unknown, new, typos):
    assert FacultyResolver({1: "Ingeniería", 2: "Ciencias", 3: "CAS"}).find_new_faculties_and_typos(unknown) == (
        new,
        typos,
    )


def test_confirmed_faculty_name_is_added_although_it_resembles_an_existing_one():
    assert FacultyResolver({1: "Medicina"}).find_new_faculties_and_typos({"Medicine": 1}, ["medicine"]) == (
        ["Medicine"],
        {},
    )


def test_new_faculties_get_ids_that_no_faculty_has_had(tmp_path):
    config = replace(new_cluster(tmp_path), logged=LoggedSettings(True, None, {3: "Nursing"}))
    assert plan_new_faculties(config, [1, 5], {"Law": 1, "Music": 1}).names_by_new_id == {6: "Law", 7: "Music"}
    assert plan_new_faculties(config, [], {"Law": 1}).names_by_new_id == {4: "Law"}


@pytest.mark.parametrize(("is_known", "count", "message"), [(True, 61, "limit is 60"), (False, 1, "not running")])
def test_no_faculty_is_offered_over_the_limit_or_without_a_running_cluster(tmp_path, is_known, count, message):
    config = replace(new_cluster(tmp_path), logged=LoggedSettings(is_known))
    offer = plan_new_faculties(config, [], {f"College {number}": 1 for number in range(count)})
    assert not offer.can_add
    assert message in offer.error


def test_faculties_are_grouped_to_fit_the_open_file_limit(monkeypatch):
    monkeypatch.setattr("resource.getrlimit", lambda _: (1_024, 2_048))
    separate = {f"faculty-{number}": ["faculty", str(number), "--dir", "d"] for number in range(1, 6)}
    commands, members = launcher.group_faculties_into_processes(separate, shared=True)
    assert {name: arguments[1:-2] for name, arguments in commands.items()} == {
        "faculties": ["1", "2"],
        "faculties-3": ["3", "4"],
        "faculty-5": ["5"],
    }
    assert members == {"faculties": ["faculty-1", "faculty-2"], "faculties-3": ["faculty-3", "faculty-4"]}
    assert launcher.group_faculties_into_processes(separate, shared=False) == (separate, {})
