"""When any one process dies or freezes at a bad moment, service continues and no result is lost or duplicated."""

import itertools
import os
import shutil
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from nodes.replication.status_client import fetch_status
from nodes.rooms.clients.sender import Sender
from nodes.rooms.principals import OPERATOR
from nodes.rooms.wire.messages import OpenRequest
from ops.cluster.status_polling import why_cluster_not_ready
from ops.log.reader import open_log_readonly
from ops.services.plans import Actor
from ops.services.terms.list_commands import plan_room_lists
from ops.services.terms.opening import TermRoomList
from projections.rooms.domain.catalog import Catalog, Room
from projections.rooms.history.store import RequestHistory
from tests.process.running_cluster import RunningCluster, aulario, metrics, wait_for
from tests.process.verdict import Journal, events_of, is_written
from tests.process.wire_client import LATER, Clients, Dealer, ack, new_id, sol

CLUSTER = ("--faculties", 2, "--restart", "--full-exchange")
HAS_CONFIGURED_ROOMS = True
SETTINGS = {
    "AULARIO_TIMING_PROFILE": "slow",
    "AULARIO_TIMING_SHRINK_MS": "1500",
    "AULARIO_TIMING_ACK_TIMEOUT_MS": "300000",  # no hold expires while a process restarts, however slowly
}
PATTERNS = ("async", "lbb")

per_pattern = pytest.mark.parametrize("pattern", PATTERNS)


def _workers(server: dict[str, Any]) -> list[int]:
    """The process ids of a server's workers."""
    pids: list[int] = wait_for(lambda: fetch_status(server["http"]), "the server's status")["workers"]
    return pids


def _assert_serves(healed: RunningCluster, clients: Clients, journal: Journal, term: str) -> None:
    """Check that a client of each messaging pattern gets rooms from the primary."""
    for pattern in PATTERNS:
        client, request = clients.peer(pattern, healed.active()["requests"]), sol(term, 1, 0)
        assert client.ask(request)["tipo"] == "PROP"
        assert journal.saw(request["faculty_id"], client.ask(ack(request)))["status"] == "ACCEPTED"


# -- workers


@pytest.mark.parametrize("killed", ["one", "all"])
def test_a_request_is_answered_although_its_worker_is_killed(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str, killed: str
) -> None:
    server = healed.active()
    wait_for(lambda: len(_workers(server)) == 2, "both workers")
    workers = _workers(server)
    for pid in workers:
        healed.kill(pid, signal.SIGSTOP)  # a frozen worker holds its request
    requests = [sol(term, 7, 2) for _ in workers]
    peers = [clients.req(server["requests"]) for _ in workers]
    for peer, request in zip(peers, requests, strict=True):
        peer.send(request)
    # DEALER requests bypass the workers, so this reply proves that both requests have been dispatched.
    barrier = sol(term, 1, 0)
    assert clients.dealer(server["requests"]).ask(barrier)["tipo"] == "PROP"
    deaths_before = metrics(server["http"])['rsm_ignored_total{why="worker died"}']
    victims = workers if killed == "all" else workers[:1]
    for pid in victims:
        healed.kill(pid)
    for pid in set(workers) - set(victims):
        healed.kill(pid, signal.SIGCONT)

    for peer, request in zip(peers, requests, strict=True):
        (proposal,) = peer.answers()
        assert (proposal["tipo"], proposal["transaction_id"]) == ("PROP", request["transaction_id"])
        assert journal.saw(request["faculty_id"], peer.ask(ack(request)))["status"] == "ACCEPTED"
        types = [event["type"] for event in events_of(Path(server["data"]), request["transaction_id"])]
        assert types == ["Reserved", "Confirmed"]
    wait_for(lambda: len(_workers(server)) == 2 and not set(victims) & set(_workers(server)), "new workers")
    assert metrics(server["http"])['rsm_ignored_total{why="worker died"}'] == deaths_before + len(victims)


def test_a_worker_that_hangs_is_replaced_and_its_request_answered(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    server = healed.active()
    wait_for(lambda: len(_workers(server)) == 2, "both workers")
    for pid in _workers(server):
        healed.kill(pid, signal.SIGSTOP)
    stuck_before = metrics(server["http"])['rsm_ignored_total{why="worker stuck"}']
    client, request = clients.req(server["requests"]), sol(term, 7, 2)
    assert client.ask(request)["tipo"] == "PROP"
    assert journal.saw(request["faculty_id"], client.ask(ack(request)))["status"] == "ACCEPTED"
    assert metrics(server["http"])['rsm_ignored_total{why="worker stuck"}'] > stuck_before


# -- a faculty


@per_pattern
def test_terminated_faculty_answers_waiting_programs_with_unknown(
    healed: RunningCluster, clients: Clients, term: str, pattern: str
) -> None:
    faculty = healed.faculty(pattern)
    for server in healed.complete_status()["servers"]:
        healed.kill(server["pid"], signal.SIGSTOP)
    program = clients.req(faculty["endpoint"])
    program.send({"programa": "Historia", "salones": 1, "laboratorios": 0, "semestre": term})
    wait_for(lambda: (fetch_status(faculty["http"]) or {}).get("in_flight"), "the program waits")
    healed.kill(faculty["pid"], signal.SIGTERM)
    (res,) = program.answers()
    assert (res["status"], "retry with" in res["reason"]) == ("UNKNOWN", True)
    wait_for(lambda: healed.faculty(pattern)["pid"] != faculty["pid"], "it is started again")


# -- the witness


def test_service_goes_on_while_the_witness_is_dead(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    server, witness = healed.active(), healed.ready["witness"]
    healed.kill(healed.complete_status()["witness"]["pid"])
    assert not healed.status()["witness"]["alive"]
    for faculty in healed.ready["faculties"]:
        request = {"programa": "Teología", "salones": 7, "laboratorios": 2, "semestre": term}
        res = journal.saw(faculty["id"], clients.request(faculty["endpoint"], request))
        assert (res["status"], res["recibo"]["copias"]) == ("ACCEPTED", 2)
        assert res["recibo"]["epoch"] == server["epoch"], "no role can change without the witness"
    healed.wait_alive(witness["http"])
    for _ in range(2):  # roles change again; this also leaves both servers connected to the witness for later tests
        healed.wait_ready()
        assert aulario("switchover", "--dir", healed.directory).returncode == 0


# -- the primary


def test_a_primary_that_was_frozen_is_fenced_and_each_transaction_has_one_result(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    frozen, passive = healed.active(), healed.passive()
    old = clients.dealer(frozen["requests"])
    held, fresh = sol(term, 7, 2), sol(term, 3, 1)
    proposal = old.ask(held)
    healed.kill(frozen["pid"], signal.SIGSTOP)
    old.send(ack(held, "REJECT"), fresh)  # it will read both when it wakes up
    wait_for(lambda: healed.server(passive["name"])["active"], "the backup serves")
    new = clients.dealer(passive["requests"])
    res = journal.saw(held["faculty_id"], new.ask(ack(held)))
    assert (res["status"], res["aulas"]) == ("ACCEPTED", proposal["aulas"])
    healed.kill(frozen["pid"], signal.SIGCONT)

    healed.wait_ready()
    assert healed.active()["name"] == passive["name"]
    assert healed.server(frozen["name"])["pid"] == frozen["pid"], "it was fenced, not restarted"
    late = clients.dealer(frozen["requests"]).ask(sol(term, 1, 0))
    assert (late["status"], late["code"]) == ("UNAVAILABLE", "NOT_ACTIVE")
    late_replies = [
        (reply["status"], reply.get("code")) if reply["tipo"] == "RES" else reply["tipo"] for reply in old.everything()
    ]
    assert set(late_replies) <= {("UNAVAILABLE", "NOT_ACTIVE")}, "the fenced primary decides nothing"
    assert journal.saw(held["faculty_id"], new.ask(held))["status"] == "ACCEPTED"
    assert new.ask(fresh)["tipo"] == "PROP"
    assert journal.saw(fresh["faculty_id"], new.ask(ack(fresh)))["status"] == "ACCEPTED"


def test_accepted_requests_survive_killing_both_servers_at_once(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    dealer = clients.dealer(healed.active()["requests"])
    requests = [sol(term, 1, 0) for _ in range(60)]
    _complete_all(dealer, requests[:40], journal)
    dealer.send_array(requests[40:])  # and these are under way
    dealer.answer(requests[40]["transaction_id"])
    for server in healed.complete_status()["servers"]:
        os.kill(server["pid"], signal.SIGKILL)

    healed.wait_ready()
    serving = clients.dealer(healed.active()["requests"])
    for request in requests[:40]:
        assert journal.saw(request["faculty_id"], serving.ask(request))["status"] == "ACCEPTED"
    for request in requests[40:]:
        assert serving.ask(request)["tipo"] == "PROP"
        assert journal.saw(request["faculty_id"], serving.ask(ack(request)))["status"] == "ACCEPTED"
    _assert_serves(healed, clients, journal, term)


def _complete_all(dealer: Dealer, requests: list[dict[str, Any]], journal: Journal) -> None:
    """Send the requests and accept their proposals."""
    dealer.send_array(requests)
    for request in requests:
        assert dealer.answer(request["transaction_id"])["tipo"] == "PROP"
    dealer.send_array([ack(request) for request in requests])
    for request in requests:
        res = dealer.answer(request["transaction_id"])
        assert journal.saw(request["faculty_id"], res)["status"] == "ACCEPTED"


@pytest.mark.prove
def test_request_is_accepted_whichever_single_process_is_killed(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    victims = ("active", "passive", "witness", "worker", "faculty")
    for victim, faculty in itertools.product(victims, healed.ready["faculties"]):
        healed.wait_ready()
        request = {"programa": victim, "salones": 1, "laboratorios": 0, "semestre": term, "transaction_id": new_id()}
        program = clients.req(faculty["endpoint"])
        program.send(request)
        os.kill(_pid_of(healed, victim, faculty["id"]), signal.SIGKILL)
        res = clients.request(faculty["endpoint"], request)
        assert (res["status"], res.get("code")) not in LATER
        assert journal.saw(faculty["id"], res)["status"] == "ACCEPTED", victim


def _pid_of(healed: RunningCluster, victim: str, faculty_id: int) -> int:
    status = healed.complete_status()
    pids: dict[str, int] = {
        "active": next(server["pid"] for server in status["servers"] if server["active"]),
        "passive": next(server["pid"] for server in status["servers"] if not server["active"]),
        "witness": status["witness"]["pid"],
        "worker": _workers(healed.active())[0],
        "faculty": next(faculty["pid"] for faculty in status["faculties"] if faculty["id"] == faculty_id),
    }
    return pids[victim]


def test_status_waits_until_all_servers_are_in_sync(healed: RunningCluster) -> None:
    passive = healed.passive()
    healed.kill(passive["pid"], signal.SIGSTOP)
    timed_out = aulario("status", "--wait", 1, "--dir", healed.directory)
    assert timed_out.returncode == 3
    assert f"not ready within 1 s: no answer from server-{passive['name']}" in timed_out.stderr
    healed.kill(passive["pid"])
    assert aulario("status", "--wait", "--dir", healed.directory).returncode == 0
    assert why_cluster_not_ready(healed.status()) is None


def test_status_names_a_key_that_this_machine_does_not_allow(healed: RunningCluster, tmp_path: Path) -> None:
    shutil.copytree(healed.directory / "keys", tmp_path / "keys")
    config = Path(shutil.copy(healed.directory / "aulario.toml", tmp_path))
    (key,) = (tmp_path / "keys/allowed").glob("server-b.*")
    key.unlink()
    command = f"aulario keys allow {key.name} --config {config}"
    # Faculties may still report a server that an earlier test had frozen.
    wait_for(lambda: aulario("status", "--config", config).stderr.count("\n") == 2, "one cause and its step")
    assert command in aulario("status", "--config", config).stderr
    (tmp_path / "keys/revoked").mkdir(exist_ok=True)
    (tmp_path / "keys/revoked/server-b").touch()
    assert aulario("status", "--config", config).stderr.startswith("server-b uses a revoked key\n")


def test_a_rename_reaches_all_terms_or_none_if_the_primary_is_killed(healed: RunningCluster, term: str) -> None:
    terms = [f"{term}-{number}" for number in range(3)]
    oak, curie = (Room(name, "classroom", "Main", 40) for name in ("Oak", "Curie"))
    sender = Sender(healed.config)
    for name in terms:
        assert sender.send(OpenRequest(new_id(), name, (oak,)), OPERATOR).receipt
    primary, backup = healed.active(), healed.passive()
    lists = [TermRoomList(name, Catalog.in_given_order([curie]), (("Oak", "Curie"),)) for name in terms]
    with open_log_readonly(Path(primary["data"])) as log:
        plan = plan_room_lists(RequestHistory.of(log.batches()), Actor.with_key(OPERATOR), lists)

    healed.kill(backup["pid"], signal.SIGSTOP)  # so that the primary dies after deciding, but before it can commit
    with ThreadPoolExecutor() as pool:
        reply = pool.submit(sender.send, plan.command, plan.role)
        wait_for(lambda: is_written(Path(primary["data"]), plan.command.transaction_id, primary["seq"]), "a decision")
        healed.kill(primary["pid"])
        healed.thaw()
        reply.result()
    healed.wait_ready()
    assert sender.send(plan.command, plan.role).receipt
    sender.close_connections()

    history = RequestHistory()
    renamed_counts = []
    with open_log_readonly(Path(healed.active()["data"])) as log:
        for batch in log.batches():
            history.apply(batch)
            renamed_counts.append(
                sum(name in history.terms and "Curie" in history.terms[name].catalog.ids for name in terms)
            )
    assert (set(renamed_counts), renamed_counts[-1]) == ({0, 3}, 3)


# -- switchover


def _switchovers(server: dict[str, Any]) -> float:
    return metrics(server["http"])['rsm_failovers_total{kind="switchover"}']


def test_switchover_makes_the_backup_primary(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    before, successor = healed.active(), healed.passive()
    switchovers_before = _switchovers(successor)
    result = aulario("switchover", "--dir", healed.directory)
    assert result.stdout.startswith(f"server {successor['name']} is now the primary"), result.stderr
    assert healed.active()["name"] == successor["name"]
    assert _switchovers(successor) == switchovers_before + 1
    healed.wait_in_sync()
    assert healed.passive()["pid"] == before["pid"], "it goes on as the backup"
    _assert_serves(healed, clients, journal, term)


def test_terminated_primary_hands_over_before_exiting(
    healed: RunningCluster, clients: Clients, journal: Journal, term: str
) -> None:
    before, successor = healed.active(), healed.passive()
    switchovers_before = _switchovers(successor)
    healed.kill(before["pid"], signal.SIGTERM)
    wait_for(lambda: healed.active()["name"] == successor["name"], "the successor is primary")
    assert _switchovers(successor) == switchovers_before + 1
    _assert_serves(healed, clients, journal, term)
