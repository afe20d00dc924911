"""With an operator's key, commands book although no faculty process can be reached."""

import json
import shutil
import socket
from contextlib import ExitStack
from dataclasses import replace

import pytest

from nodes.config.file import render_toml
from nodes.keys.secret_keys import secret_path
from nodes.rooms.principals import OPERATOR
from tests.process.running_cluster import aulario, metrics

ANA = {"SUDO_USER": "ana"}


@pytest.fixture
def machine(running, tmp_path):
    """The configuration of a machine that has its own copy of the keys."""
    shutil.copytree(running.config.keys, tmp_path / "keys")
    return replace(running.config, keys=tmp_path / "keys")


@pytest.fixture
def cut_off(machine):
    """The configuration of a machine that reaches the servers, but not faculty 1."""
    with socket.socket() as unused_socket:
        unused_socket.bind(("127.0.0.1", 0))
        faculty = replace(machine.faculty(1), endpoint=f"tcp://127.0.0.1:{unused_socket.getsockname()[1]}")
        yield replace(machine, faculties=(faculty,))


@pytest.fixture
def run(term, tmp_path):
    def run_with(config, *arguments):
        path = tmp_path / "aulario.toml"
        path.write_text(render_toml(config, tmp_path))
        return aulario(*arguments, "--faculty", 1, "--term", term, "-o", "json", "--config", path, environ=ANA)

    return run_with


@pytest.fixture
def courses(term, tmp_path):
    path = tmp_path / "courses.csv"
    path.write_text(f"Course,Hours\nÁlgebra {term},Mo 8-10\nBiology {term},Tu 8-10\n")
    return path


def booked_by(running, term):
    listing = aulario("allocations", "--term", term, "-o", "json", "--dir", running.directory)
    return [json.loads(line).get("person") for line in listing.stdout.splitlines()]


def direct_results(running):
    series = 'aulario_direct_results_total{faculty="1",pattern="command",status="ACCEPTED"}'
    return metrics(running.active()["http"])[series]


def test_request_goes_to_the_primary_only_if_its_faculty_is_unreachable(running, term, run, machine, cut_off):
    before = direct_results(running)
    first = run(machine, "request", "Optics", 1, 0)
    assert (first.returncode, first.stderr) == (0, "")
    command = "request", "Acoustics", 1, 0, "--transaction-id", term
    second = run(cut_off, *command)
    assert second.returncode == 0, second.stdout
    assert f"could not connect to faculty 1 at {cut_off.faculty(1).endpoint}; sent straight" in second.stderr
    assert set(booked_by(running, term)) == {None, "ana"}
    assert direct_results(running) == before + 1
    retry = run(machine, *command)
    assert json.loads(retry.stdout)["aulas"] == json.loads(second.stdout)["aulas"]
    assert len(booked_by(running, term)) == 2


def test_import_names_its_user_and_needs_no_faculty(running, term, run, cut_off, courses):
    before = direct_results(running)
    result = run(cut_off, "import", courses, "--yes")
    assert result.returncode == 0, result.stderr
    assert booked_by(running, term) == ["ana", "ana"]
    assert direct_results(running) == before + 2


def test_typo_of_an_imported_name_is_noticed_through_the_faculty(running, term, run, machine, courses, clients):
    assert run(machine, "import", courses, "--yes").returncode == 0

    def ask(program):
        request = {"transaction_id": program, "programa": program, "salones": 1, "laboratorios": 0, "revisar": True}
        return clients.request(running.config.faculty(1).endpoint, request | {"semestre": term})

    refusal = ask(f"algebra {term}")
    assert (refusal["code"], refusal["parecido"]) == ("SIMILAR_NAME", f"Álgebra {term}")
    assert ask(f"Álgebra {term}")["status"] == "ACCEPTED", "the faculty must not suggest the typo in return"


@pytest.mark.parametrize("has_rules", [False, True])
def test_direct_request_is_compared_with_unused_configured_names(term, run, cut_off, tmp_path, has_rules):
    name = f"Óptica {term}"
    config = replace(cut_off, faculties=(replace(cut_off.faculty(1), programs={name: name}),))
    assert run(config, "request", f"First {term}", 1, 0).returncode == 0
    if has_rules:  # an operator then bypasses the faculty at once
        rules = aulario("term", "rules", term, "--open-to", "operators", "--config", tmp_path / "aulario.toml")
        assert rules.returncode == 0, rules.stderr
    result = run(config, "request", f"optica {term}", 1, 0)
    assert result.returncode == 0, result.stderr
    assert f"the existing program {name} has a name similar" in " ".join(result.stderr.split())
    assert "similar" not in run(config, "request", f"optica {term}", 2, 0).stderr, "the name is known by now"


def test_resent_request_notes_the_unreachable_faculty_once(term, run, cut_off):
    assert run(cut_off, "request", f"Música {term}", 1, 0).returncode == 0
    result = run(cut_off, "request", f"musica {term}", 1, 0)
    assert (result.returncode, "has a name similar" in " ".join(result.stderr.split())) == (0, True)
    assert result.stderr.count("could not connect to faculty") == 1


def test_without_an_operators_key_commands_need_the_faculty(running, term, run, machine, cut_off, courses):
    secret_path(machine.keys, OPERATOR).unlink()
    request = run(cut_off, "request", "Optics", 1, 0)
    assert (request.returncode, json.loads(request.stdout)["code"]) == (3, "NOT_REACHED")
    refused = run(cut_off, "import", courses, "--yes")
    assert (refused.returncode, "aulario faculty 1 --config" in refused.stderr) == (3, True), refused.stderr
    assert run(machine, "import", courses, "--yes").returncode == 0
    assert booked_by(running, term) == [None, None]


def test_revoked_operators_key_is_not_used(run, cut_off):
    [allowed_key] = (cut_off.keys / "allowed").glob("operator*local*")
    allowed_key.unlink()
    request = run(cut_off, "request", "Optics", 1, 0)
    assert (request.returncode, json.loads(request.stdout)["code"]) == (3, "NOT_REACHED")


@pytest.mark.parametrize("hears_backup", [False, True])
def test_import_finds_the_primary_without_its_heartbeats(running, term, run, cut_off, courses, hears_backup):
    servers = []
    with ExitStack() as stack:
        for server in cut_off.servers:
            if hears_backup and server.name != running.active()["name"]:
                servers.append(server)
                continue
            unused_socket = stack.enter_context(socket.socket())
            unused_socket.bind(("127.0.0.1", 0))
            servers.append(replace(server, heartbeats=f"tcp://127.0.0.1:{unused_socket.getsockname()[1]}"))
        result = run(replace(cut_off, servers=tuple(servers)), "import", courses, "--yes")
    assert result.returncode == 0, result.stderr
    assert booked_by(running, term) == ["ana", "ana"]
