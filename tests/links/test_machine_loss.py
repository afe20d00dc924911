"""People and programs behind the proxies of docs/operate/web-access.md keep working when any one machine is lost."""

import os
import signal
import socket

import pytest

from nodes.replication.status_client import fetch_status
from tests.links.campus import SERVERS, campus_in
from tests.process.running_cluster import wait_for


@pytest.fixture
def campus(tmp_path):
    with campus_in(tmp_path) as new_campus:
        yield new_campus


@pytest.mark.timing
@pytest.mark.parametrize("machine", [*SERVERS, "witness"])
def test_people_keep_working_when_a_machine_is_lost(campus, machine):
    if machine == "b":  # lose the primary, but not the import's web interface
        campus.machines.run("a", "aulario switchover")
        campus.machines.wait_until_ready()
    outage = campus.lose(machine)
    campus.check_replay(machine)
    if machine == "a":  # the import was running in this machine's web interface
        assert outage.import_retries > 0


@pytest.mark.prove
def test_each_machine_is_lost_in_turn_while_people_work(campus):
    for machine in (*SERVERS, "witness"):
        campus.lose(machine)
        campus.check_replay(machine)
        if machine in SERVERS:
            campus.replace(machine)


def test_forms_and_imports_avoid_a_machine_whose_server_hangs(campus):
    server = campus.machines.config().server("a")
    page = campus.open_form(campus.proxies.client(retries=False))
    os.kill(fetch_status(server.http)["pid"], signal.SIGSTOP)  # if it died, `up` would stop the web interface
    wait_for(lambda: campus.machines.status("b")["witness"]["primary"] == "b", "the failover")
    campus.machines.run("b", "aulario web token new newer --as visitor")  # an event that a's interface cannot read
    wait_for(lambda: (fetch_status(server.web_http) or {}).get("ready") is False, "an interface that is not ready")

    campus.submit_form(page)
    with socket.socket(socket.AF_UNIX) as connection:  # a user whom the proxy signed in
        connection.connect(str(campus.machines.home("a") / "cluster/web.sock"))
        connection.sendall(b"GET /hoy HTTP/1.0\r\nHost: localhost\r\nX-Remote-User: reader\r\n\r\n")
        assert connection.recv(100).split()[1] == b"503"
    campus.proxies.kill("front")  # so that it forgets that a has failed
    campus.proxies.start_front()
    campus.import_list(campus.proxies.client(retries=False), faculty_id=2, row_count=5)
    campus.check_replay("a")
    campus.proxies.kill("b")
    assert campus.proxies.client(retries=False).get("/entrar").status == 200  # a page that needs no primary


def test_forms_and_imports_avoid_a_hung_web_interface(campus):
    client = campus.proxies.client(retries=False)
    client.timeout_s = 45  # less than nginx would wait without its check
    page = campus.open_form(client)
    os.kill(fetch_status(campus.machines.config().server("a").web_http)["pid"], signal.SIGSTOP)
    campus.submit_form(page)
    campus.import_list(client, faculty_id=2, row_count=5)
    campus.check_replay("a")
