"""Simulated chat workload: operators and restarting lock services send commands and retry until answered.

Every acknowledged change must be in the log, and the log must pass the chat registry's checker.
"""

import random
from collections.abc import Sequence
from typing import Any, Final

from es.replication.effects import Refusal
from es.testing.checker import InvariantViolation
from es.testing.cluster import SimulatedCluster
from es.testing.retrying_clients import RetryingClient, RetryingClients
from projections.chat.checker import check_registry
from projections.chat.group_membership import (
    NAME,
    BeginEpoch,
    CreateGroup,
    CreateUser,
    DestroyGroup,
    DestroyUser,
    GroupRegistry,
    Join,
    Leave,
    RegistryAnswer,
    RegistryCommand,
    Request,
)

CLIENTS: Final = 8
COMMON: Final = 6
"""Number of shared groups, and of shared users, that all clients create and delete."""


class ChatLoad(RetryingClients):
    """A workload (`es.testing.cluster.Workload`) of random chat registry commands."""

    application = NAME

    def __init__(self, seed: int) -> None:
        super().__init__(random.Random(f"chat {seed}"), CLIENTS)
        self.memberships: set[tuple[str, str]] = set()
        """Acknowledged (user, group) memberships that no command removes."""

        self.epochs: dict[str, int] = {}

    def next_command(self, client: RetryingClient) -> RegistryCommand:
        """Return a random command that creates, deletes or changes chat users and groups, or starts a lock epoch."""
        unique_name = f"{client.name}.{client.number}"
        group = f"group {self.random.randrange(COMMON)}"
        user = f"user-{self.random.randrange(COMMON)}"
        candidates: Sequence[Request] = [
            CreateGroup(f"own {client.name}"),
            CreateUser(f"own-{unique_name}", (f"own {client.name}",)),
            BeginEpoch(unique_name),
            CreateGroup(group),
            DestroyGroup(group),
            CreateUser(user, (group,)),
            DestroyUser(user),
            Join(user, group),
            Leave(user, group),
        ]
        return RegistryCommand(f"operator:{client.name}", self.random.choice(candidates))

    def receive(self, waiter: Any, answer: Any, node: str, seq: int | None) -> None:
        """Check a reply from the chat registry, even if it answers an attempt that has since been retried."""
        if isinstance(answer, Refusal):
            return
        assert isinstance(answer, RegistryAnswer)
        name, number, command = waiter
        if answer.code == "OK":
            self._record_reply(command.request, answer)
        self.record_answer(name, number, node)

    def _record_reply(self, request: Request, answer: RegistryAnswer) -> None:
        if isinstance(request, CreateUser) and request.user.startswith("own-"):
            self.memberships.add((request.user, request.groups[0]))
        elif isinstance(request, BeginEpoch):
            first_epoch = self.epochs.setdefault(request.life, answer.epoch)
            if first_epoch != answer.epoch or len({*self.epochs.values()}) < len(self.epochs):
                raise InvariantViolation("epoch", f"{request.life} got conflicting epoch {answer.epoch}: {self.epochs}")

    def check(self, cluster: SimulatedCluster) -> None:
        """Check the log, and that every acknowledged membership exists in the final state."""
        batches = [*cluster.nodes["a"].log.batches()]
        for violation in check_registry(batches):
            raise InvariantViolation(violation.rule, f"seq {violation.seq}: {violation.sentence}")
        replica = cluster.nodes["a"].replica
        state = None if replica is None else replica.node.fold.machines[NAME]
        assert isinstance(state, GroupRegistry)
        for user, group in self.memberships:
            if group not in state.users.get(user, ()):
                raise InvariantViolation("member", f"{user} was added to {group!r} but is not a member")
