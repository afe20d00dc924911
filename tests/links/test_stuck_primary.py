"""Real servers replace a stuck primary that receives no write (R21)."""

import json

import pytest

from nodes.replication.status_client import fetch_status
from tests.links.machines import machines_in
from tests.links.stuck_primary import WITHOUT_WITNESS, install_three_servers, primary_blocked
from tests.process.running_cluster import wait_for
from tests.web.client import Client


@pytest.fixture
def machines(tmp_path):
    with machines_in(tmp_path) as new_machines:
        yield new_machines


def book(machines, token, name):
    """Return whether the API on machine b accepted a booking."""
    body = json.dumps({"program": name, "hours": ["MO 08:00-09:00"]}).encode()
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
    with machines.on("b"):
        response = Client("http://127.0.0.1:9680").request("PUT", f"/api/faculties/1/requests/{name}", body, headers)
    return response.status == 200 and json.loads(response.text)["status"] == "ACCEPTED"


def is_active(server):
    status = fetch_status(server.http)
    return status is not None and status["active"]


def test_r21_a_stuck_primary_is_replaced_without_traffic(machines):
    config = install_three_servers(machines, min_copies=1)
    assert is_active(config.server("a"))
    with primary_blocked(machines, config, WITHOUT_WITNESS):
        wait_for(lambda: is_active(config.server("b")), "the takeover")
    machines.wait_until_ready()


def test_r21_a_stuck_primary_is_replaced_with_only_api_traffic(machines):
    config = install_three_servers(machines, min_copies=1, web_machines=["b"])
    token = machines.run("a", "aulario web token new sis --as 'program:1/*'").strip()
    wait_for(lambda: fetch_status(config.server("b").web_http), "the web interface")
    wait_for(lambda: book(machines, token, "before"), "the first booking")
    assert is_active(config.server("a"))
    with primary_blocked(machines, config, WITHOUT_WITNESS):
        wait_for(lambda: book(machines, token, "during"), "a booking during the fault")
        assert is_active(config.server("b"))
    machines.wait_until_ready()
    assert sorted(row["program"] for row in machines.allocations("a")) == ["before", "during"]
