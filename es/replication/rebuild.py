"""Rebuild the register on a replacement witness while the servers keep running (R19). This module is internal."""

from __future__ import annotations

from collections.abc import Collection

from es.replication.messages import RebuildAnswer, RebuildChallenge, Register
from es.replication.witness import KnownRegisters, members_to_consult, rebuild_register


class Rebuild:
    """Collect the servers' copies of the register. `answers` has the latest answer of each server, by name."""

    def __init__(self, challenge: RebuildChallenge, names: Collection[str]) -> None:
        self.challenge = challenge
        self.names = frozenset(names)
        self.answers: dict[str, RebuildAnswer] = {}

    @property
    def missing_servers(self) -> list[str]:
        """The names of the servers that have not answered the challenge."""
        return sorted(name for name in self.names if name not in self.answers)

    @property
    def lost_servers(self) -> list[str]:
        """The names of the servers whose former disk may have had a newer register. Empty until all have answered."""
        if self.missing_servers:
            return []
        answers = list(self.answers.values())
        needed_members = members_to_consult([KnownRegisters(answer.register, answer.proposed) for answer in answers])
        if not needed_members:  # no disk has a register
            return sorted(self.names)
        return sorted({member.node for member in needed_members - {answer.member for answer in answers}})

    def matches_challenge(self, answer: RebuildAnswer) -> bool:
        """Return whether `answer` was given to this witness."""
        return (answer.generation, answer.witness_id) == (self.challenge.generation, self.challenge.witness_id)

    def rebuilt_register(self) -> Register | None:
        """Return the new register, or None if an answer is missing. Raise ValueError if the history has forked."""
        if self.missing_servers or self.lost_servers:
            return None
        registers = [answer.register for answer in self.answers.values() if answer.register is not None]
        return rebuild_register(registers)._replace(witness_generation=self.challenge.generation)
