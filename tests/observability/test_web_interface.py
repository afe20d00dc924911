"""What a web interface reports about its start and about the waits of its clients."""

import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from nodes.config.web_interfaces import web_interfaces
from nodes.replication.status_client import fetch_status
from ops.cluster.diagnosis.observations import observe_locally
from ops.cluster.diagnosis.verdict import diagnose
from ops.cluster.status_web import fetch_web_statuses
from tests.api.client import running_api
from tests.observability.live_figures import TOLERANCE_S, failover_wait_s
from tests.process.running_cluster import cluster, metrics, wait_for

pytestmark = pytest.mark.timing


def test_new_interface_is_starting_until_it_has_had_time_to_reach_the_primary(tmp_path):
    with cluster(tmp_path / "c", "--faculties", 1, "--profile", "slow") as running:
        config, status = running.config, running.complete_status()
        status |= observe_locally(config, running.directory, "--dir c")

        def causes():
            [interface] = fetch_web_statuses(config, was_started=True)
            diagnosis = diagnose(status | {"web_interfaces": [interface]})
            return interface["alive"] and [cause.message for cause in diagnosis.causes if not cause.warning]

        # Frozen servers keep the interface in the state that otherwise lasts for a moment.
        for server in status["servers"]:
            running.kill(server["pid"], signal.SIGSTOP)
        running.start_process("web")
        assert wait_for(causes, "the interface") == ["web-a waits: the web interface is starting"]
        wait_for(lambda: "web-a cannot connect to server-" in str(causes()), "the lasting fault")


def test_failover_wait_is_that_of_the_client_and_ignores_a_long_poll(tmp_path):
    with running_api(tmp_path / "c", "--faculties", 1) as api, ThreadPoolExecutor(1) as pool:
        running, token = api.cluster, api.token("program:1/*")
        http = web_interfaces(running.config)[0].http
        calls = (
            lambda: api.call("PUT", "/faculties/1/requests/choir", {"program": "Choir"}, token=token),
            lambda: api.call("GET", "/requests"),
        )
        for call in calls:
            running.wait_ready()
            primary = running.active()
            wait_for(lambda name=primary["name"]: fetch_status(http)["follows"] == name, "a heartbeat")
            poll = pool.submit(api.call, "GET", f"/events?after={primary['commit']}&wait=5")
            time.sleep(3 * TOLERANCE_S)  # so that the poll lasts distinctly longer than the failover
            running.kill(primary["pid"], signal.SIGSTOP)
            began_s = time.monotonic()
            assert call().status in (200, 201)
            waited_s = time.monotonic() - began_s
            assert poll.result().status == 200
            assert failover_wait_s(http) == pytest.approx(waited_s, abs=TOLERANCE_S)
            running.thaw()
        assert sum(name.startswith("aulario_failover_wait_seconds") for name in metrics(http)) == len(calls)
