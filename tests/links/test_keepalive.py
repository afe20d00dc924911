"""With the manual's kernel settings, nginx leaves a lost machine, but waits for a slow one."""

import json
import signal
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPSConnection
from pathlib import Path

import pytest

from nodes.replication.status_client import fetch_status
from tests.certificates import client_context
from tests.links import network
from tests.links.machines import ADDRESSES
from tests.links.production import INTERFACE_PORT, production_cluster
from tests.links.proxies import FRONT_ADDRESS
from tests.process.running_cluster import WITHIN_S, wait_for
from tests.web.nginx import HOST, documented_config, start_nginx

A, B = (f"{ADDRESSES[machine]}:{INTERFACE_PORT}" for machine in "ab")
IMPORT_ROWS = 500
PROBES_MIN = 4
"""More keepalive probes than a lost machine gets."""


@pytest.fixture
def cluster(tmp_path):
    with production_cluster(tmp_path) as running:
        running.make_primary("b")
        running.apply_kernel_settings()
        yield running


@contextmanager
def proxy(file, directory):
    """Run nginx in front of the interfaces. It names the machines that it tried, and its own timeouts never expire."""
    settings = "proxy_read_timeout 1h; proxy_send_timeout 1h; add_header Tried $upstream_addr always;"
    replacements = {"listen 443 ssl;": f"listen 443 ssl; {settings}", "/etc/nginx": str(directory)}
    if file == "front.conf":
        replacements |= {"a.example.edu:8443": A, "b.example.edu:8443": B, "name aulario-web;": f"name {HOST};"}
        replacements |= {"aulario-ca.crt": "rooms.pem", "/front.": "/rooms.", "rooms.crt": "rooms.pem"}
    else:
        replacements["/etc/ssl/certs/ca-certificates.crt"] = str(directory / "rooms.pem")
    with start_nginx(directory, documented_config(file, replacements), "root") as process:
        try:
            yield
        finally:
            process.terminate()


def call_api(cluster, method, path, body=None):
    """Return the response's status and the machines that nginx tried."""
    headers = {"Host": HOST, "Authorization": f"Bearer {cluster.token}", "Content-Type": "application/json"}
    with closing(HTTPSConnection(FRONT_ADDRESS, timeout=WITHIN_S, context=client_context())) as connection:
        connection.request(method, f"/api{path}", body and json.dumps(body), headers)
        response = connection.getresponse()
        return response.status, response.getheader("Tried").split(", ")


def import_list(cluster, name):
    rows = []
    for number in range(IMPORT_ROWS):
        _, hours = cluster.new_booking()
        rows.append({"faculty": 1, "program": name, "group": str(number), "hours": hours})
    return call_api(cluster, "PUT", f"/terms/{cluster.machines.config().term}/sections?list={name}", {"sections": rows})


def start_import_and_freeze(cluster, pool, name):
    """Freeze a's interface in the middle of an import, and return the import's future."""
    server_b = cluster.machines.config().server("b")
    seq_before = fetch_status(server_b.http)["commit"]
    future = pool.submit(import_list, cluster, name)
    wait_for(lambda: future.done() or fetch_status(server_b.http)["commit"] > seq_before, "the import's start")
    cluster.send_signal("web-a", signal.SIGSTOP)
    assert not future.done(), f"the import ended too early: {future.result()}"
    return future


def count_keepalive_probes():
    names, values = Path("/proc/thread-self/net/netstat").read_text().splitlines()[:2]
    return int(values.split()[names.split().index("TCPKeepAlive")])


@pytest.mark.parametrize("file", ["load-balancer.conf", pytest.param("front.conf", marks=pytest.mark.prove)])
def test_import_stays_on_a_slow_machine_and_leaves_a_lost_one(cluster, file, tmp_path):
    with ThreadPoolExecutor(1) as pool, proxy(file, tmp_path):
        slow_import = start_import_and_freeze(cluster, pool, "Slow")
        probes_min = count_keepalive_probes() + PROBES_MIN
        wait_for(lambda: slow_import.done() or count_keepalive_probes() >= probes_min, "keepalive probes")
        cluster.send_signal("web-a", signal.SIGCONT)
        assert slow_import.result() == (200, [A])

        lost_import = start_import_and_freeze(cluster, pool, "Lost")
        cluster.machines.unplug("a")
        assert lost_import.result() == (200, [A, B])


@pytest.mark.prove
def test_request_leaves_a_machine_that_is_lost_before_it_acknowledges_the_request(cluster, tmp_path):
    # The handshake's packets are small enough to arrive, but the request's are not.
    rule = f"tcp dport {INTERFACE_PORT} meta length > 1400 drop"
    table = f"table inet loss {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}\n"
    with cluster.machines.on("a"):
        network.run(["nft", "-f", "-"], table)
    with proxy("load-balancer.conf", tmp_path):
        assert call_api(cluster, "GET", f"/requests?program={'x' * 2_000}")[1] == [A, B]
