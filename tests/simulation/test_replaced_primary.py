"""A primary that has been replaced gives no final answer from its uncommitted state."""

import runpy
from pathlib import Path

import pytest

from es.replication.effects import Refusal
from es.replication.timing import Timing
from es.testing.cluster import Workload
from es.testing.fault_profile import CALM
from es.testing.faulty_cluster import FaultyCluster
from es.testing.world import WITNESS
from projections.chat.group_membership import CreateGroup, CreateUser, GroupRegistry, RegistryAnswer, RegistryCommand

Lockers = runpy.run_path(str(Path(__file__).parents[2] / "docs/examples/lockers/lockers.py"))["Lockers"]


class Clients(Workload):
    def __init__(self):
        self.answers = []

    def receive(self, waiter, answer, node, seq):
        if not isinstance(answer, Refusal):
            self.answers.append((node, answer))


def start_cluster(new_machine):
    clients = Clients()
    cluster = FaultyCluster(1, lambda: [new_machine()], clients, Timing(), CALM)
    cluster.run_until(lambda: cluster.serving_primaries() == ["a"] and cluster.is_in_sync(), 5_000_000, "a is primary")
    cluster.run_for(500_000)

    def ask(node, command):
        cluster.request(node, "client", new_machine().name, command)
        cluster.run_for(100_000)

    return cluster, ask, clients.answers


def chat(request):
    return RegistryCommand("operator:local", request)


@pytest.mark.parametrize(
    ("new_machine", "on_a", "on_b", "request_", "answer"),
    [
        (lambda: Lockers(1), "takes the last locker", None, "request", 1),
        (GroupRegistry, None, chat(CreateGroup("one")), chat(CreateUser("ana", ("one",))), RegistryAnswer("OK")),
    ],
    ids=("lockers", "chat"),
)
def test_only_the_new_primary_replies_after_the_old_one_is_partitioned(new_machine, on_a, on_b, request_, answer):
    cluster, ask, answers = start_cluster(new_machine)
    cluster.cut([link for other in ("b", WITNESS) for link in (("a", other), (other, "a"))], 60_000_000)
    if on_a is not None:
        ask("a", on_a)
    cluster.run_until(lambda: "b" in cluster.serving_primaries(), 5_000_000, "b is primary")
    cluster.run_for(3_000_000)
    if on_b is not None:
        ask("b", on_b)
    answers.clear()
    ask("a", request_)
    ask("b", request_)
    assert answers == [("b", answer)]


def test_a_denied_locker_request_stays_denied_after_a_locker_is_returned():
    lockers = Lockers(1)
    for seq, request_id in enumerate(("first", "second"), 1):
        [event] = lockers.decide(request_id, 0).events
        lockers.evolve(event, seq, 0)
    later_us = lockers.next_deadline()
    [returned] = lockers.due(later_us, 1)
    lockers.evolve(returned, 3, later_us)
    restored = lockers.fresh()
    restored.restore(lockers.to_plain())
    assert [restored.decide(name, later_us).answer for name in ("second", "third")] == ["no locker is free", 1]
