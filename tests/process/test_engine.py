"""A cluster that stores its log in NATS (docs/operate/nats.md). Pass `--engine` to run all cluster tests on NATS."""

import shutil
import signal

from ops.cluster.jetstream_setup import SERVE
from ops.config.directory import read_process_ids
from tests.process.running_cluster import RunningCluster, aulario, metrics, wait_for
from tests.process.verdict import Journal
from tests.process.wire_client import Clients, ack, sol

CLUSTER = ("--faculties", 2, "--engine")
"""Each test leaves a cluster that runs, and in the end both logs must be equal."""

SETTINGS = {"AULARIO_TIMING_PROFILE": "slow", "AULARIO_TIMING_ACK_TIMEOUT_MS": "300000"}
"""No hold expires while NATS is frozen."""


def test_accepted_result_survives_losing_the_primary_and_its_data_directory(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    first, request = healed.active(), sol(term, 7, 2)
    client = clients.peer("async", first["requests"])
    assert client.ask(request)["tipo"] == "PROP"
    result = journal.saw(request["faculty_id"], client.ask(ack(request)))
    assert (result["status"], result["recibo"]["copias"]) == ("ACCEPTED", 2)
    healed.kill(first["pid"])
    second = healed.active()
    assert second["name"] != first["name"]
    journal.saw(request["faculty_id"], clients.peer("async", second["requests"]).ask(request))
    shutil.rmtree(first["data"])
    process = aulario("init", "--only", first["name"], "--dir", healed.directory)
    assert process.returncode == 0, process.stderr
    healed.start_process("server", first["name"])
    wait_for(lambda: healed.server(first["name"])["ready"], "the new directory has everything")


def test_servers_report_a_frozen_nats_and_resume_afterwards(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    leader, request, pid = healed.active(), sol(term, 1, 0), read_process_ids(healed.directory)[SERVE]
    healed.kill(pid, signal.SIGSTOP)
    client = clients.dealer(leader["requests"])
    client.send(request)
    reason = wait_for(lambda: healed.server(leader["name"])["waits_for"], "it says what it waits for")
    assert "the engine, which is not acknowledging writes" in reason
    wait_for(lambda: metrics(leader["http"])[f'rsm_engine_up{{node="{leader["name"]}"}}'] == 0, "the alert")
    assert not healed.server(leader["name"])["ready"]
    healed.kill(pid, signal.SIGCONT)
    assert client.answer(request["transaction_id"])["tipo"] == "PROP"
    assert journal.saw(request["faculty_id"], client.ask(ack(request)))["status"] == "ACCEPTED"
    assert healed.active()["name"] == leader["name"]
