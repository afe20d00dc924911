"""Simulated clients that send one command at a time and retry on the next server until they get a reply."""

import random
from dataclasses import dataclass
from typing import Any

from es.testing.cluster import SimulatedCluster

RETRY_US = (150_000, 500_000)
THINK_US = (0, 40_000)


@dataclass(slots=True)
class RetryingClient:
    """State of one simulated client. `command` is None while no reply is outstanding."""

    name: int
    target: str
    number: int = 0
    attempt: int = 0
    command: Any = None


class RetryingClients:
    """Base class for workloads (`es.testing.cluster.Workload`) with retrying clients.

    Subclasses supply the commands.
    """

    application: str

    def __init__(self, drawn: random.Random, clients: int) -> None:
        self.random = drawn
        self.clients = [RetryingClient(name, drawn.choice("ab")) for name in range(clients)]
        self.stopped = False
        self.commands = 0
        self.cluster: SimulatedCluster

    def next_command(self, client: RetryingClient) -> Any:
        """Return the command that the client sends next."""
        raise NotImplementedError

    def start(self, cluster: SimulatedCluster) -> None:
        """Start each client after a random delay."""
        self.cluster = cluster
        for client in self.clients:
            cluster.call_later(self.random.randint(0, 100_000), self._send_next_command, client)

    def stop(self) -> None:
        """Stop issuing new commands. Outstanding ones are retried until they are answered."""
        self.stopped = True

    def idle(self) -> bool:
        """Return whether no client is waiting for a reply."""
        return all(client.command is None for client in self.clients)

    def record_answer(self, name: int, number: int, node: str) -> None:
        """Record a reply from `node` and schedule the client's next command. Ignore replies to earlier commands."""
        client = self.clients[name]
        if client.number == number and client.command is not None:
            client.command, client.target = None, node
            self.cluster.call_later(self.random.randint(*THINK_US), self._send_next_command, client)

    def _send_next_command(self, client: RetryingClient) -> None:
        if not self.stopped:
            client.number += 1
            self.commands += 1
            client.command = self.next_command(client)
            self._send(client)

    def _send(self, client: RetryingClient) -> None:
        client.attempt += 1
        waiter = client.name, client.number, client.command
        self.cluster.request(client.target, waiter, self.application, client.command)
        self.cluster.call_later(
            self.random.randint(*RETRY_US), self._retry_if_unanswered, client, client.number, client.attempt
        )

    def _retry_if_unanswered(self, client: RetryingClient, number: int, attempt: int) -> None:
        if (client.number, client.attempt) == (number, attempt) and client.command is not None:
            servers = list(self.cluster.nodes)
            client.target = servers[(servers.index(client.target) + 1) % len(servers)]
            self._send(client)
