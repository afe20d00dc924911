"""ZeroMQ programs survive the loss of the witness's machine with the standby faculties of docs/operate/install.md."""

import shlex
import shutil
import sys
import tomllib
from collections import Counter
from contextlib import contextmanager

import pytest
import zmq

from nodes.replication.status_client import fetch_status
from tests.links.machines import commands_in, machines_in
from tests.process.running_cluster import REPOSITORY, wait_for
from tests.process.wire_client import JSON, LATER, Req, new_id

FIRST = "tcp://10.0.0.13:6000"
STANDBY = "tcp://10.0.0.11:6000"
*PREPARE, START, CHECK = commands_in("install.md", "Run standby faculties")


@pytest.fixture
def machines(tmp_path):
    with machines_in(tmp_path) as new_machines:
        new_machines.install()
        for machine, text in PREPARE:
            new_machines.run(machine, text if text.startswith("scp") else shlex.join(["sh", "-c", text]))
        yield new_machines


@contextmanager
def running_standby(machines):
    process = machines.spawn(*START)
    try:
        wait_for(lambda: (fetch_status("http://10.0.0.11:9709") or {}).get("follows"), "the standby")
        yield
    finally:
        process.kill()
        process.wait()


@contextmanager
def program_socket(machines, address):
    """Connect to faculty 1 with the key of its programs."""
    keys = machines.home("b") / "cluster/keys"
    own = tomllib.loads((keys / "secret/program-1-all.toml").read_text())
    faculty = tomllib.loads(next(keys.glob("allowed/faculty-1.*.toml")).read_text())

    def set_keys(socket, _):
        socket.curve_serverkey = faculty["curve_public"].encode()
        socket.curve_publickey = own["curve_public"].encode()
        socket.curve_secretkey = own["curve_secret"].encode()

    with zmq.Context() as context:
        client = Req(context, address, JSON, set_keys)
        try:
            yield client
        finally:
            client.close()


def ask(machines, address, request):
    """Send a request until it has a result. Return its status or code, and its classrooms."""

    def definite_reply():
        reply = client.ask(request)
        return None if (reply["status"], reply.get("code")) in LATER else reply

    with program_socket(machines, address) as client:
        reply = wait_for(definite_reply, f"a result from {address}")
    return reply.get("code") or reply["status"], reply.get("aulas")


def request_of(program):
    return {"transaction_id": new_id(), "programa": program, "salones": 1, "laboratorios": 0}


def booked_programs(machines):
    """Return the transaction id and the program of each booking, with their number."""
    return Counter((row["transaction_id"], row["program"]) for row in machines.allocations("a"))


def once_each(requests):
    return Counter((request["transaction_id"], request["programa"]) for request in requests)


def test_program_books_while_the_witness_machine_is_lost_and_no_retry_is_booked_twice(machines):
    with running_standby(machines):
        machines.run(*CHECK)
        answered = [request_of(program) for program in ("Arte", "Cine", "Ingeniería Civil")]
        results = [ask(machines, FIRST, request) for request in answered]
        unanswered = request_of("Danza")
        with program_socket(machines, FIRST) as client:
            client.send(unanswered)
            wait_for(lambda: once_each([unanswered]) <= booked_programs(machines), "the booking")
            machines.unplug("witness")
        machines.kill("witness")

        assert [ask(machines, STANDBY, request) for request in answered] == results
        new = request_of("Teatro")
        results += [ask(machines, STANDBY, request) for request in (unanswered, new)]
        assert {status for status, _ in results} == {"ACCEPTED"}
        for change in ({"salones": 2}, {"programa": "Cine"}):
            assert ask(machines, STANDBY, answered[0] | change)[0] == "CONFLICT"
        requests = [*answered, unanswered, new]
        assert booked_programs(machines) == once_each(requests)

        example = [sys.executable, str(REPOSITORY / "docs/examples/ask_for_rooms.py"), "cluster", STANDBY]
        assert machines.run("b", shlex.join(example)) == "ACCEPTED\n"
        assert [program for _, program in (booked_programs(machines) - once_each(requests)).elements()] == ["Biología"]

        # The machine returns without the faculty's directory, and the other server becomes the primary.
        shutil.rmtree(machines.home("witness") / "cluster/faculty-1")
        machines.plug_in("witness")
        machines.run("witness", "aulario up")
        machines.wait_until_ready()
        machines.run("a", "aulario switchover")
        assert [ask(machines, FIRST, request) for request in requests] == results
        assert booked_programs(machines).total() == len(requests) + 1


def test_new_programs_keep_their_names_whatever_ids_the_standby_has(machines):
    shutil.copytree(machines.home("witness") / "cluster/faculty-1", machines.home("a") / "standby/faculty-1")
    # The standby also gives the id of Ingeniería de Sistemas to a new program.
    registry = machines.home("a") / "standby/faculty-1/programs.json"
    registry.write_text(registry.read_text().replace("Ingeniería de Sistemas", "Danza"))
    order = [
        (FIRST, "Ingeniería de Sistemas"),
        (FIRST, "Arte"),
        (STANDBY, "Danza"),
        (STANDBY, "Cine"),
        (FIRST, "Cine"),
        (STANDBY, "Arte"),
        (FIRST, "Danza"),
    ]
    requests = [(address, request_of(program)) for address, program in order]
    with running_standby(machines):
        results = [ask(machines, address, request) for address, request in requests]
        assert {status for status, _ in results} == {"ACCEPTED"}
        for address in (FIRST, STANDBY):
            assert [ask(machines, address, request) for _, request in requests] == results
    assert booked_programs(machines) == once_each(request for _, request in requests)
    machines.run("a", "aulario audit check")
