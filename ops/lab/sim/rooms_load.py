"""Simulated rooms workload whose clients send commands directly to the replicas.

Each client runs one transaction at a time, retries on the other node, and also sends duplicate and conflicting
requests. Every reply is checked against the earlier ones.
"""

import random
from dataclasses import dataclass
from typing import Any

from es.replication.effects import Refusal
from es.testing.cluster import SimulatedCluster
from ops.lab.sim.client_journal import ClientJournal
from ops.lab.sim.small_rooms_config import has_no_held_rooms
from projections.rooms import commands
from projections.rooms.commands import Answer, CloseTerm, Proposal, Release, Reserve, Result
from projections.rooms.events import NAME

OPEN_TERMS = 2
CLIENTS = 10
FACULTIES = 4
REGISTRAR = "operator:registrar"
RETRY_US = (150_000, 500_000)
THINK_US = (0, 40_000)
TERM_US = (600_000, 1_500_000)


@dataclass(slots=True)
class SimulatedClient:
    """State of one client. `command` is the outstanding command; `plan` is how it will answer a proposal."""

    name: int
    faculty_id: int
    target: str
    number: int = 0
    attempt: int = 0
    command: commands.Command | None = None
    plan: str = "accept"


class RoomsLoad:
    """A workload of `CLIENTS` faculty clients and one registrar that periodically closes a term.

    With `one_round_trip`, a client that plans to accept its proposal says so in its request.
    """

    def __init__(self, seed: int, *, one_round_trip: bool = False) -> None:
        self.one_round_trip = one_round_trip
        self.random = random.Random(f"rooms {seed}")
        self.clients = [
            SimulatedClient(name, name % FACULTIES + 1, self.random.choice("ab")) for name in range(CLIENTS)
        ]
        self.registrar = SimulatedClient(CLIENTS, 0, "a")
        self.terms = [f"term-{number}" for number in range(OPEN_TERMS)]
        self.terms_created = OPEN_TERMS
        self.transactions = 0
        self.commands = 0
        self.stopped = False
        self.journal = ClientJournal()
        self.cluster: SimulatedCluster

    # -- Load interface

    def start(self, cluster: SimulatedCluster) -> None:
        """Start each client and the registrar after a random delay."""
        self.cluster = cluster
        self.journal.checker = cluster.checker
        for client in self.clients:
            cluster.call_later(self.random.randint(0, 100_000), self._begin_transaction, client)
        cluster.call_later(self.random.randint(*TERM_US), self._close_term)

    def stop(self) -> None:
        """Stop starting transactions, but finish those in progress."""
        self.stopped = True

    def idle(self) -> bool:
        """Return whether no client is waiting and no rooms are on hold."""
        is_busy = any(client.command is not None for client in (*self.clients, self.registrar))
        return not is_busy and has_no_held_rooms(self.cluster)

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        """Check a reply to any attempt, and advance the client if it answers the outstanding command."""
        if isinstance(answer, Refusal):
            return
        name, number, command, sent_at_seq = waiter
        self.journal.check(command, answer, seq, sent_at_seq)
        client = self.registrar if name == CLIENTS else self.clients[name]
        if client.number == number and client.command is not None and getattr(answer, "code", "") != commands.BUSY:
            client.target = node
            self._advance_transaction(client, client.command, answer)

    def check(self, cluster: SimulatedCluster) -> None:
        """Check the log, and every reply that clients received against it (I5, I9)."""
        self.journal.check_log(cluster.nodes["a"].log)

    # -- steps of a transaction

    def _begin_transaction(self, client: SimulatedClient) -> None:
        if self.stopped:
            return
        rng = self.random
        self.transactions += 1
        client.plan = rng.choices(("accept", "reject", "never"), (70, 15, 15))[0]
        reserve = Reserve(
            transaction_id=f"{client.name}-{self.transactions}",
            faculty_id=client.faculty_id,
            faculty=f"faculty {client.faculty_id}",
            program_id=client.name,
            program=f"program {client.name}",
            term=rng.choice(self.terms),
            classrooms=rng.randint(1, 3),
            labs=rng.randint(0, 2),
            partial=rng.random() < 0.3,
            accept=self.one_round_trip and client.plan == "accept",
        )
        self._issue_command(client, reserve)

    def _issue_command(self, client: SimulatedClient, command: commands.Command) -> None:
        client.number += 1
        client.command = command
        self.commands += 1
        self.journal.record_command(command)
        self._send_attempt(client)

    def _send_attempt(self, client: SimulatedClient) -> None:
        client.attempt += 1
        waiter = client.name, client.number, client.command, self.cluster.checker.acknowledged_seq
        self.cluster.request(client.target, waiter, NAME, client.command)
        self.cluster.call_later(
            self.random.randint(*RETRY_US), self._retry_if_unanswered, client, client.number, client.attempt
        )

    def _retry_if_unanswered(self, client: SimulatedClient, number: int, attempt: int) -> None:
        if (client.number, client.attempt) == (number, attempt) and client.command is not None:
            client.target = "b" if client.target == "a" else "a"
            self._send_attempt(client)

    def _advance_transaction(self, client: SimulatedClient, command: commands.Command, answer: Any) -> None:
        """Send the transaction's next command, or schedule a new transaction."""
        if isinstance(answer, Proposal) and client.plan == "never":
            return  # `_retry_if_unanswered` keeps retrying until the hold expires
        client.command = None
        if isinstance(command, CloseTerm):
            if answer.code == commands.UNKNOWN_TERM:  # an in-flight request may still open it: close it later
                self.terms.insert(0, command.term)
            return
        step = self._choose_next_command(client, command, answer)
        delay_us = self.random.randint(*THINK_US)
        if step is None:
            self.cluster.call_later(delay_us, self._begin_transaction, client)
        else:
            self._issue_command(client, step)

    def _choose_next_command(
        self, client: SimulatedClient, command: commands.Command, answer: Any
    ) -> commands.Command | None:
        chance = self.random.random()
        match command, answer:
            case Reserve(), Proposal():
                return Answer(command.transaction_id, client.faculty_id, client.plan == "accept")
            case ((Reserve() | Answer()), Result(status=commands.ACCEPTED)) if chance < 0.5:
                actor = f"faculty:{client.faculty_id}" if chance < 0.4 else REGISTRAR
                return Release(command.transaction_id, client.faculty_id, actor, "the roof leaks")
            case ((Reserve() | Answer() | Release()), Result()) if chance < 0.7:
                return self._random_follow_up_command(command.transaction_id, client.faculty_id)
        return None

    def _random_follow_up_command(self, transaction_id: str, faculty_id: int) -> commands.Command:
        """Return a follow-up to a finished transaction: a duplicate request, a conflicting one or a late answer."""
        original = self.journal.reserves[faculty_id, transaction_id]
        kind = self.random.randrange(3)
        if kind == 0:
            return original
        if kind == 1:
            return original._replace(classrooms=original.classrooms + 1)
        return Answer(transaction_id, faculty_id, self.random.random() < 0.5)

    # -- the registrar

    def _close_term(self) -> None:
        if self.stopped:
            return
        self.cluster.call_later(self.random.randint(*TERM_US), self._close_term)
        if self.registrar.command is None:
            term = self.terms.pop(0)
            if len(self.terms) < OPEN_TERMS:
                self.terms.append(f"term-{self.terms_created}")
                self.terms_created += 1
            self._issue_command(self.registrar, CloseTerm(term, REGISTRAR, drops_meetings=True))
